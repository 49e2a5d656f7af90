"""A session over a node's Unix socket. It stays open between queries, and costs a tenth of a psql."""

import socket
import struct

from shell import Failure

PROTOCOL = 3 << 16


class Session:
    """Simple queries only, and logins by `trust`. Each error, timeout or broken connection is a Failure."""

    family = socket.AF_UNIX

    def __init__(self, node, database="app", timeout_s=10, name="soak", user="postgres", **more):
        self.node = node
        self.warned = False     # the last query got a WARNING
        self.pid = None
        self.key = b""          # for a cancel request
        self.socket = self.new_socket()
        self.socket.settimeout(timeout_s)
        self.input = self.socket.makefile("rb")
        fields = {"user": user, "database": database, "application_name": name, **more}
        login = struct.pack("!I", PROTOCOL) + "".join(f"{key}\0{value}\0" for key, value in fields.items()).encode() + b"\0"
        try:
            self.socket.connect(self.address())
            self.send(b"", login)
            self.answer()
        except (OSError, Failure) as error:
            self.close()
            raise Failure(f"no session on {node.name}: {error}") from error

    def new_socket(self):
        return socket.socket(self.family)

    def address(self):
        return self.node.host.path("sockets", f".s.PGSQL.{self.node.pg_port}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        try:
            self.socket.settimeout(0)
            self.send(b"X", b"")
        except OSError:
            pass    # the server has gone first
        self.input.close()
        self.socket.close()

    def send(self, kind, body):
        self.socket.sendall(kind + struct.pack("!I", len(body) + 4) + body)

    def answer(self):
        rows, error = [], None
        self.warned = False
        while len(head := self.input.read(5)) == 5:
            if head[:1] == b"E" and head[1]:    # a postmaster that cannot fork sends a bare text
                raise Failure((head[1:] + self.input.read1()).decode(errors="replace").strip("\0\n"))
            kind, body = head[:1], self.input.read(struct.unpack("!I", head[1:])[0] - 4)
            if kind == b"D":
                rows.append(columns(body))
            elif kind == b"K":
                self.pid, self.key = struct.unpack_from("!I", body)[0], body
            elif kind in (b"E", b"N"):
                fields = {field[:1]: field[1:].decode(errors="replace") for field in body.split(b"\0")}
                self.warned |= fields.get(b"V") == "WARNING"
                error = error or (fields.get(b"M") if kind == b"E" else None)
            elif kind == b"Z" and not error:
                return rows
            elif kind == b"Z":
                break
        raise Failure(error or "the server has closed the connection")

    def sql(self, query):
        """Rows as lists of text; NULL is empty."""
        try:
            self.send(b"Q", query.encode() + b"\0")
            return self.answer()
        except (OSError, struct.error, Failure) as error:
            raise Failure(f"{self.node.name}: {query[:100]}: {error}") from error

    def value(self, query):
        return self.sql(query)[0][0]


def columns(body):
    values, at = [], 2
    for _ in range(struct.unpack_from("!H", body)[0]):
        length = max(struct.unpack_from("!i", body, at)[0], 0)
        values.append(body[at + 4:at + 4 + length].decode(errors="replace"))
        at += 4 + length
    return values
