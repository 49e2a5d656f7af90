#!/usr/bin/python3 -B
"""Opens idle connections to a peer port of a test's cluster until it is killed. Prints their number each second.

usage: flood.py ADDRESS PORT CONNECTIONS_A_SECOND
"""

import collections
import socket
import struct
import sys
import time

KEPT_OPEN = 500
TICK_S = 0.005


def main():
    address, rate = (sys.argv[1], int(sys.argv[2])), int(sys.argv[3])
    kept, count, begun, told = collections.deque(), 0, time.monotonic(), 0
    while True:
        passed = time.monotonic() - begun
        while count < passed * rate:
            stream = socket.socket()
            stream.setblocking(False)
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # frees its port at once
            stream.connect_ex(address)
            kept.append(stream)
            count += 1
            if len(kept) > KEPT_OPEN:
                kept.popleft().close()
        if int(passed) > told:
            told = int(passed)
            print(round(count / (time.monotonic() - begun)), flush=True)
        time.sleep(TICK_S)


if __name__ == "__main__":
    main()
