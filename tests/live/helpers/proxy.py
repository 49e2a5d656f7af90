"""A raftmgr-proxy on a host of a test, and sessions through it."""

import concurrent.futures
import ctypes
import os
import signal
import socket
import ssl
import struct
import threading
import time

from cable import CLONE_NEWNET
from session import Session
from shell import Failure, Hopeless, read_file, wait_for, write_file

WRITE_PORT, READ_PORT, POOLED_PORT = 7432, 7433, 7434
READY_S = 30
CANCEL_CODE, TLS_CODE = 80877102, 80877103


def socket_on(host):
    """A TCP socket in the network of this host."""
    def make():
        with open(f"/run/netns/{host.namespace}", "rb") as file:
            if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), CLONE_NEWNET):
                raise OSError(ctypes.get_errno(), "setns")
        return socket.socket()
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        return thread.submit(make).result()


def later(function, *arguments):
    """Calls the function in a thread of its own, and returns its future."""
    thread = concurrent.futures.ThreadPoolExecutor(1)
    future = thread.submit(function, *arguments)
    thread.shutdown(wait=False)
    return future


class Through(Session):
    """A session of the application's user from a host, to an address that this host reaches."""

    def __init__(self, host, target, **options):
        self.target = target
        super().__init__(host, **{"user": "writer", "timeout_s": 60, **options})

    def new_socket(self):
        return socket_on(self.node)

    def address(self):
        return self.target

    def server(self):
        return self.value("SELECT host(inet_server_addr())")

    def is_open(self):
        try:
            return self.value("SELECT 1") == "1"
        except Failure:
            return False

    def cancel(self):
        """As drivers do it: by a new connection to the same address, whose end they await."""
        with socket_on(self.node) as other:
            other.settimeout(READY_S)
            other.connect(self.target)
            other.sendall(struct.pack("!II", 8 + len(self.key), CANCEL_CODE) + self.key)
            other.recv(1)


class SlowLogin(Through):
    """It logs in 0.6 s after the server's first answer, like a driver that has to load its code for TLS."""

    def send(self, kind, body):
        if not kind:
            self.socket.sendall(struct.pack("!II", 8, TLS_CODE))
            encrypts = self.socket.recv(1) == b"S"
            time.sleep(0.6)
            if encrypts:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                self.input.close()
                self.socket = context.wrap_socket(self.socket)
                self.input = self.socket.makefile("rb")
        super().send(kind, body)


class Requests(threading.Thread):
    """Commits or reads one row after another until the `with` ends, each by a new connection unless `kept`."""

    def __init__(self, proxy, port=WRITE_PORT, kept=False):
        super().__init__(daemon=True)
        self.connect, self.kept = lambda: proxy.session(port), kept
        self.statement = "SELECT 1" if port == READ_PORT else "INSERT INTO live_rows VALUES (-txid_current(), 0, 'request')"
        self.done, self.errors, self.ends = 0, [], threading.Event()

    def run(self):
        while not self.ends.wait(0.005):
            try:
                with self.connect() as session:
                    while True:
                        session.sql("BEGIN")
                        session.sql(self.statement)
                        session.sql("COMMIT")
                        self.done += 1
                        if not self.kept or self.ends.wait(0.005):
                            break
            except Failure as error:
                self.errors.append(str(error))

    def go_on(self):
        wanted = self.done + 5
        wait_for("further requests", lambda: self.done >= wanted, READY_S)

    def __enter__(self):
        self.start()
        self.go_on()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join(READY_S)


class Proxy:
    """It has the default settings, and the cluster's invitation unless `cluster` is None or another word."""

    serial = 0

    def __init__(self, followed, host=None, **settings):
        Proxy.serial += 1
        self.followed = followed
        self.host = host or followed.client
        self.name = f"proxy-{Proxy.serial}"
        self.state = self.host.mkdir(self.name, 0o700)
        self.conf = self.host.path(f"{self.name}.conf")
        self.settings = {"name": self.name, "state_directory": self.state}
        self.processes = []
        self.configure(**settings, **{} if "cluster" in settings else {"cluster": invitation(followed)})
        self.process = self.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait()

    def configure(self, **settings):
        self.settings.update(settings)
        write_file(self.conf, "".join(f"{name} = '{value}'\n" for name, value in self.settings.items() if value is not None))

    def start(self, *options):
        self.processes.append(self.host.start([self.followed.program("raftmgr-proxy"), "-f", self.conf, *options],
                                              f"{self.name}.log", group="clients"))
        return self.processes[-1]

    def restart(self, number=signal.SIGTERM):
        self.process.send_signal(number)
        self.process.wait()
        starts = self.logged("proxy.start")
        self.process = self.start()
        self.wait_log("proxy.start", starts)

    def reload(self):
        starts = self.logged("proxy.start")
        self.process.send_signal(signal.SIGHUP)
        self.wait_log("proxy.start", starts)

    def logged(self, text):
        return self.host.count_in(text, f"{self.name}.log")

    def wait_log(self, text, more_than=0):
        def found():
            if self.process.poll() is not None:
                raise Hopeless(f"the proxy has ended: {read_file(self.host.path(f'{self.name}.log'))[-2000:]}")
            return self.logged(text) > more_than
        wait_for(f"the proxy to log '{text}'", found, READY_S)

    def is_ready(self):
        return os.path.exists(os.path.join(self.state, "ready"))

    def status(self):
        path = os.path.join(self.state, "status")
        return read_file(path) if os.path.exists(path) else ""

    def wait_status(self, text):
        def found():
            if text not in self.status():
                raise Failure(self.status())
            return True
        wait_for(f"the proxy to say '{text}'", found, READY_S)

    def wait_ready(self):
        self.wait_log("proxy.start")
        self.wait_status("the primary is")
        wait_for("the proxy to be ready", self.is_ready, READY_S)
        return self

    def session(self, port=WRITE_PORT, **options):
        return Through(self.host, ("127.0.0.1", port), **options)

    def server(self, port=WRITE_PORT):
        """The address of the server that a new session gets."""
        with self.session(port) as session:
            return session.server()

    def wait_reads_at(self, *nodes):
        wanted = {node.host.address for node in nodes}
        wait_for(f"reads to go to {wanted}", lambda: {self.server(READ_PORT) for _ in range(6)} == wanted, READY_S, 0.1)


def invitation(cluster):
    return cluster.primary().rmctl("proxy", "invite").stdout.strip()
