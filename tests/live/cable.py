#!/usr/bin/env python3
"""A long cable: carries Ethernet frames between two devices, each frame a given time later, and loses some.

cable.py MILLISECONDS LOSS_PERCENT NAMESPACE DEVICE DEVICE

It makes both devices, prints a line, and carries frames until it is killed. The devices end with it.
"""

import collections
import contextlib
import ctypes
import fcntl
import os
import random
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
TAP_WITHOUT_HEADER = 0x0002 | 0x1000
CLONE_NEWNET = 0x40000000
FRAME_MAX = 65536


def open_end(namespace, device):
    """Makes a device in the namespace. What is written to the file that is returned arrives there."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open(f"/run/netns/{namespace}", "rb") as file:
        if libc.setns(file.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), f"could not enter {namespace}")
    end = os.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH", device.encode(), TAP_WITHOUT_HEADER))
    return end


def carry(one, other, delay_s, loss):
    """Frames from each end arrive at the other one after the delay, in their order."""
    under_way = collections.deque()
    while True:
        wait_s = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        for end in select.select([one, other], [], [], wait_s)[0]:
            frame = os.read(end, FRAME_MAX)
            if random.random() >= loss:
                under_way.append((time.monotonic() + delay_s, other if end == one else one, frame))
        while under_way and under_way[0][0] <= time.monotonic():
            _, end, frame = under_way.popleft()
            try:
                os.write(end, frame)
            except OSError:
                pass  # the device is down, or its queue is full: the frame is lost


if __name__ == "__main__":
    ENDS = [open_end(sys.argv[3], name) for name in sys.argv[4:]]
    with contextlib.suppress(PermissionError):  # a busy machine is to add no delay
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    print("made", flush=True)
    carry(*ENDS, float(sys.argv[1]) / 1000, float(sys.argv[2]) / 100)
