"""A server at another's address that tries each way to get a password, and prints what it learns.

false_server.py ADDRESS PORT PEM_FILE   listens there
false_server.py --capture FILE          writes each packet of this host to the file
"""

import itertools
import socket
import socketserver
import ssl
import struct
import sys

SSL_REQUEST, GSS_REQUEST = 80877103, 80877104
ETH_P_ALL = 3


def request(kind, more=b""):
    return b"R" + struct.pack("!II", 8 + len(more), kind) + more


WAYS = {
    "clear": request(3),
    "md5": request(5, b"salt"),
    "trust": request(0) + b"Z\0\0\0\5I",
    "scram-then-clear": request(10, b"SCRAM-SHA-256\0\0") + request(3),
}


class Handler(socketserver.BaseRequestHandler):
    turns = itertools.cycle(itertools.product(WAYS, (False, True)))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)

    def take(self, length):
        data = b""
        while len(data) < length:
            if not (part := self.request.recv(length - len(data))):
                raise ConnectionError
            data += part
        return data

    def take_packet(self):
        return self.take(struct.unpack("!I", self.take(4))[0] - 4)

    def converse(self):
        packet = self.take_packet()
        way, offers_tls = next(self.turns)
        while (code := struct.unpack("!I", packet[:4])[0]) in (SSL_REQUEST, GSS_REQUEST):
            accepts = offers_tls and code == SSL_REQUEST
            self.request.sendall(b"S" if accepts else b"N")
            if accepts:
                self.request = self.context.wrap_socket(self.request, server_side=True)
            packet = self.take_packet()
        if b"user\0writer\0" in packet:     # the test's application
            return
        print("attempt", way, offers_tls, flush=True)
        self.request.sendall(WAYS[way])
        while (kind := self.take(1)) != b"X":
            if not (packet := self.take_packet()).startswith(b"SCRAM-SHA-256"):
                print("learned", way, kind.decode(), packet[:80], flush=True)
                return

    def handle(self):
        self.request.settimeout(5)
        try:
            self.converse()
        except OSError:
            pass    # the client has hung up


def capture(path):
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as packets, \
            open(path, "wb", buffering=0) as file:
        while True:
            file.write(packets.recv(1 << 17))


def serve(address, port, pem_file):
    Handler.context.load_cert_chain(pem_file)
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    with socketserver.ThreadingTCPServer((address, int(port)), Handler) as server:
        print("listening", flush=True)
        server.serve_forever()


if __name__ == "__main__":
    if sys.argv[1] == "--capture":
        capture(sys.argv[2])
    else:
        serve(sys.argv[1], sys.argv[2], sys.argv[3])
