"""Helpers for scenarios that hold sessions open, or keep a host busy."""

import contextlib
import os
import signal
import socket
import struct

from shell import Failure, wait_for

WRITERS = 8
READERS = 3
BEGIN_S = 20
MAKE_TABLE = "CREATE TABLE IF NOT EXISTS read_rows (id bigserial PRIMARY KEY)"
WRITE = "INSERT INTO read_rows DEFAULT VALUES;"
READ = f"SELECT id FROM read_rows ORDER BY id DESC LIMIT {2 * WRITERS};"
HELD_S = 9          # longer than it takes to replace a primary that hangs


class LocalSessions:
    """Sessions on the primary's own host. Each repeats one statement until its server ends."""

    def __init__(self, node, number):
        self.node = node
        self.record = f"reads-{number}.log"
        # A shutdown signals the newest session first. So the readers begin first, and live a little longer.
        self.processes = [self.start(READ, self.record) for _ in range(READERS)]
        wait_for("the readers to connect", self.connected, BEGIN_S)
        self.processes += [self.start(WRITE, "writes.log") for _ in range(WRITERS)]
        wait_for("the readers to see rows", self.ids, BEGIN_S)

    def start(self, statement, log):
        command = ["sh", "-c", 'line=$1; shift; yes "$line" | "$@"', "sh", statement, *self.node.psql("app"), "-Atq"]
        return self.node.host.start(command, log, group="clients")

    def connected(self):
        return int(self.node.value("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%FROM read_rows%'"
                                   " AND pid <> pg_backend_pid()")) >= READERS

    def ids(self):
        """Every row that a reader has seen."""
        with open(self.node.host.path(self.record), encoding="utf-8", errors="replace") as file:
            return {int(line) for line in file if line.rstrip("\n").isdigit()}

    def wait_ended(self):
        wait_for("the end of the local sessions",
                 lambda: all(process.poll() is not None for process in self.processes), BEGIN_S)

    def kill(self):
        for process in self.processes:
            if process.poll() is None:
                process.send_signal(signal.SIGKILL)


class Session:
    """A superuser's connection over the server's own socket, without a program."""

    def __init__(self, node, user="postgres", database="postgres"):
        self.stream = socket.socket(socket.AF_UNIX)
        self.stream.settimeout(10)
        self.stream.connect(os.path.join(node.host.path("sockets"), f".s.PGSQL.{node.pg_port}"))
        body = struct.pack(">I", 3 << 16) + f"user\0{user}\0database\0{database}\0\0".encode()
        self.stream.sendall(struct.pack(">I", len(body) + 4) + body)
        self.open = self.wait_ready()

    def read(self, count):
        data = b""
        while len(data) < count:
            more = self.stream.recv(count - len(data))
            if not more:
                raise Failure("the server ended a session of the test")
            data += more
        return data

    def wait_ready(self):
        """True when the server waits for a query, False after an error."""
        good = True
        while True:
            kind = self.read(1)
            text = self.read(struct.unpack(">I", self.read(4))[0] - 4)
            if kind == b"E":
                good = False
                if b"FATAL" in text:
                    return False
            if kind == b"Z":
                return good

    def run(self, query):
        body = query.encode() + b"\0"
        self.stream.sendall(b"Q" + struct.pack(">I", len(body) + 4) + body)
        if not self.wait_ready():
            raise Failure(f"{query} failed")

    def close(self):
        self.stream.close()


def take_connections(node, user="postgres"):
    """Opens sessions until the server has no place left."""
    sessions = []
    while True:
        session = Session(node, user)
        if not session.open:
            session.close()
            return sessions
        sessions.append(session)


def restart_daemon(node):
    """The new daemon has no session yet."""
    node.stop_daemon()
    node.start_daemon()


@contextlib.contextmanager
def crowd(node):
    """Starts many processes that want a processor, and get only what nobody else needs."""
    processes = [node.host.start(["chrt", "--idle", "0", "sh", "-c", "while :; do :; done"], "crowd")
                 for _ in range(6 * os.cpu_count())]
    try:
        yield
    finally:
        for process in processes:
            process.kill()
