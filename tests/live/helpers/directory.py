"""An LDAP server that knows one password. Run it with its port and a file; while that exists, it answers nobody."""

import os
import socketserver
import sys
import time

PASSWORD = "right"
BIND_REQUEST, BIND_RESPONSE = 0x60, 0x61
SUCCESS, INVALID_CREDENTIALS = 0, 49


class Bind(socketserver.BaseRequestHandler):
    """Answers one simple bind of less than 128 bytes."""

    def handle(self):
        request = self.request.recv(4096)
        while os.path.exists(sys.argv[2]):
            time.sleep(0.1)
        if len(request) > 5 and request[5] == BIND_REQUEST:
            result = SUCCESS if request.endswith(PASSWORD.encode()) else INVALID_CREDENTIALS
            self.request.sendall(bytes([0x30, 12, 2, 1, request[4], BIND_RESPONSE, 7, 0x0a, 1, result, 4, 0, 4, 0]))
            self.request.recv(4096)


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


if __name__ == "__main__":
    Server(("127.0.0.1", int(sys.argv[1])), Bind).serve_forever()
