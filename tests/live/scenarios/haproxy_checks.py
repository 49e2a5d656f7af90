"""The health checks of docs/examples/haproxy.cfg, with a real HAProxy and mock nodes on loopback."""

import contextlib
import http.server
import pathlib
import socket
import socketserver
import subprocess
import tempfile
import threading

from checks import hold
from helpers.routes import HAPROXY, TOP, without_privileges
from shell import wait_for
from trial import scenario

WAIT_S = 30
SILENT = None
LOCAL = "127.0.0.1"


class Daemon(http.server.BaseHTTPRequestHandler):
    """Answers /primary by the node's role, and records the state that HAProxy sends, such as "UP 1/2"."""

    def do_GET(self):
        node = self.server.node
        role = node.role
        node.states.append(self.headers["X-Haproxy-Server-State"].split(";")[0])
        with contextlib.suppress(ConnectionError):
            if role is SILENT:
                self.rfile.read()
                return
            body = f'{{"state":"running","role":"{role}"}}'
            status = "200 OK" if role == "primary" else "503 Service Unavailable"
            self.wfile.write(f"HTTP/1.0 {status}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())


class Database(socketserver.BaseRequestHandler):
    """Answers each byte with the node's address."""

    def handle(self):
        with contextlib.suppress(ConnectionError):
            while self.request.recv(1):
                self.request.sendall(self.server.node.address.encode())


class MockNode:
    """A daemon and a database at one address. They run until the ExitStack `stack` closes."""

    def __init__(self, stack, address, role, http_port=0):
        self.stack, self.address, self.role = stack, address, role
        self.states = []
        self.http_port = self.serve(Daemon, http_port)
        self.pg_port = self.serve(Database, 0)

    def serve(self, handler, port):
        server = self.stack.enter_context(socketserver.ThreadingTCPServer((self.address, port), handler))
        server.daemon_threads, server.node = True, self
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.stack.callback(server.shutdown)
        return server.server_address[1]

    def wait_state(self, state, count=1):
        """Waits for so many further checks with this state."""
        known = len(self.states)
        wait_for(f"HAProxy to call {self.address} {state}", lambda: self.states[known:].count(state) >= count, WAIT_S)

    def answers(self, session):
        """Returns whether the session is open and leads to this node."""
        with contextlib.suppress(ConnectionError):
            session.sendall(b"?")
            return session.recv(64).decode() == self.address
        return False


def start_haproxy(stack, first, second):
    """Runs the example's route to the primary on free ports. Returns a function that opens a session."""
    with socket.create_server((LOCAL, 0)) as clients, socket.create_server((LOCAL, 0)) as checks:
        port, check_port = clients.getsockname()[1], checks.getsockname()[1]
    text = pathlib.Path(TOP, "docs/examples/haproxy.cfg").read_text(encoding="utf-8").split("listen standbys")[0]
    text = without_privileges(text)
    for old, new in (("5009\n", f"{check_port}\n"), (" :5000", f" {LOCAL}:{port}"), (":8008", f":{first.http_port}"),
                     ("db1:5432", f"{first.address}:{first.pg_port}"), ("db2:5432", f"{second.address}:{second.pg_port}")):
        hold(f"the example contains {old!r}", old in text)
        text = text.replace(old, new)
    path = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory()), "haproxy.cfg")
    path.write_text(text, encoding="utf-8")
    stack.callback(stack.enter_context(subprocess.Popen([HAPROXY, "-db", "-q", "-f", path])).kill)
    return lambda: stack.enter_context(socket.create_connection((LOCAL, port), WAIT_S))


@scenario(durability=(), program=HAPROXY, bare="its nodes are mocks")
def haproxy_silent_primary(_stage, _note):
    """A silent primary keeps its sessions until it has a successor, and then loses them without a second question."""
    with contextlib.ExitStack() as stack:
        first = MockNode(stack, "127.0.0.2", "primary")
        second = MockNode(stack, "127.0.0.3", "replica", first.http_port)
        connect = start_haproxy(stack, first, second)
        second.wait_state("DOWN")
        # In the second round, the former primary becomes the primary again.
        for old, new in ((first, second), (second, first)):
            old.wait_state("UP")
            session = connect()
            hold("a session reaches the primary", old.answers(session))
            old.role = SILENT
            old.wait_state("UP", 4)
            hold("without a successor, old and new sessions work", old.answers(session) and old.answers(connect()))
            old.states.clear()
            new.role = "primary"
            old.wait_state("DOWN")
            hold("the replaced node's session is closed", not old.answers(session))
            hold(f"the replaced node is not asked a second time: {old.states}", "UP 1/2" not in old.states)
        first.wait_state("UP")
        session = connect()
        hold("the former primary is found again", first.answers(session))
        first.role = "standby_leader"
        first.wait_state("DOWN")
        hold("a demotion of the cluster closes the session", not first.answers(session))
