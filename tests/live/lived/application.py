"""An application with a role of its own, which knows the cluster by the string of `rmctl dsn`.

During a trial it writes all the time, and the first line of status is noted beside it. The checks: it can log in and
write afterwards, and status has told what it saw.
"""

import itertools
import os
import re
import threading

from acks import Client, longest_gap
from shell import Failure, duration_us, ms, now_us, run, wait_for

LOGIN_S = 15
LOOK_S = 1
PAUSE_MS = 200
# Status needs time to notice a loss, and the client to give up a lost host: tcp_user_timeout, then connect_timeout.
SILENT_US = 12_000_000
DENIED_US = 4_000_000       # so long status may say that there are no writes, while the client writes
ACCEPTS = re.compile(r"The cluster accepts writes on (\S+?)\.( |$)")
# A line that names a route, or new clients, says nothing about the writer's open session.
DENIES = ("THE CLUSTER ACCEPTS NO WRITES.", "THE CLUSTER ACCEPTS NO WRITES:")


def first_line(node):
    """What rmctl status says first, or an empty text. It runs beside the host, so that no fault of the host hits it."""
    if not node.daemon_runs() or node.host.frozen:
        return ""
    uid, gid = node.host.place.owner
    try:
        said = run([node.cluster.program("rmctl"), "-f", node.conf, "status"], False, 3, user=uid, group=gid, cwd="/")
    except Failure:
        return ""
    return said.stdout.partition("\n")[0]


def longest_run(moments):
    """For how long the writer wrote without a break. Status may say the same in several short outages, and be right each time."""
    longest, begun_us = 0, None
    for before, moment in zip(moments, moments[1:]):
        begun_us = moment if moment - before > LOOK_S * 1e6 else begun_us or before
        longest = max(longest, moment - begun_us)
    return longest


class Application:
    """It logs in with SCRAM, and verifies the certificate of the server."""

    SCHEMA = ("CREATE ROLE shop LOGIN PASSWORD 'shop'", "CREATE SCHEMA AUTHORIZATION shop",
              "CREATE TABLE shop.live_rows (LIKE public.live_rows INCLUDING ALL)", "ALTER TABLE shop.live_rows OWNER TO shop")

    def __init__(self, cluster):
        self.cluster = cluster
        self.rule = f"hostssl app shop {cluster.client.address}/32 scram-sha-256"
        self.serials = itertools.count(1)
        self.writer = None
        self.known = []     # the names of the nodes in the writer's string
        self.lines = {}     # of each node: (moment, first line of status)
        self.watcher = None
        self.stopping = threading.Event()

    def conninfo(self):
        asked = self.cluster.primary() or self.cluster.nodes[0]
        dsn = asked.rmctl("dsn", "-U", "shop", "-d", "app").stdout.strip()
        return f"{dsn} password=shop sslmode=verify-full sslrootcert={self.cluster.authority.certificate}"

    def start(self):
        serial = next(self.serials)
        self.writer = Client(self.cluster.client, f"application-{serial}", serial)
        self.writer.start_writer({"dsn": self.conninfo()}, "--application", "--pause-ms", str(PAUSE_MS))
        self.known = [node.host.address for node in self.cluster.data_nodes]
        self.lines = {}
        self.stopping.clear()
        self.watcher = threading.Thread(target=self.watch, daemon=True)
        self.watcher.start()

    def watch(self):
        while not self.stopping.wait(LOOK_S):
            for node in list(self.cluster.nodes):
                line = first_line(node)
                accepts = ACCEPTS.match(line)
                primary = accepts and self.cluster.node(accepts.group(1))
                if primary and primary.host.address not in self.known:
                    line = ""  # a host that is newer than the writer's string
                self.lines.setdefault(node.name, []).append((now_us(), line))

    def stop(self):
        if self.watcher:
            self.stopping.set()
            self.watcher.join()
            self.watcher = None
            self.writer.process.kill()
            self.writer.process.wait()

    def write(self):
        """Logs in and writes a row. Returns the node that took it."""
        row = f"INSERT INTO live_rows VALUES ({-now_us()}, 0, 'dsn') RETURNING host(inet_server_addr()), inet_server_port()"
        done = self.cluster.client.run([os.path.join(self.cluster.pg, "psql"), "-XAtq", "-d", self.conninfo(), "-c", row],
                                       False, LOGIN_S)
        if done.returncode != 0:
            raise Failure(" ".join(done.stderr.split()))
        return next(node for node in self.cluster.data_nodes if done.stdout.strip() == f"{node.host.address}|{node.pg_port}")

    def check_login(self):
        """The application logs in and writes."""
        wait_for("the application to write", self.write, LOGIN_S, 1)

    def agrees_now(self):
        try:
            saw = f"writes on {self.write().name}"
        except Failure:
            saw = "cannot write"
        for node in self.cluster.nodes:
            line = first_line(node)
            accepts = ACCEPTS.match(line)
            if node.daemon_runs() and saw != (f"writes on {accepts.group(1)}" if accepts else "cannot write"):
                raise Failure(f"the application {saw}, and {node.name} says: {line}")
        return True

    def disagreements(self):
        """The times in which a node kept saying what the writer's record contradicts."""
        rows, acks = self.writer.rows(), self.writer.acks()
        timeouts = sum(duration_us(self.cluster.settings.get(name, 0)) for name in ("failure_timeout", "lease_ttl"))
        lease_us = duration_us(self.cluster.settings.get("lease_ttl", 0))  # a failover says that it waits for this
        for name, lines in self.lines.items():
            for line, group in itertools.groupby(lines, key=lambda look: look[1]):
                moments = [moment for moment, _ in group]
                gap = longest_gap(rows, moments[0], moments[-1])[0]
                written = longest_run([row.sent_us for row in acks if moments[0] <= row.sent_us and row.done_us <= moments[-1]])
                if ACCEPTS.match(line) and gap > SILENT_US + timeouts:
                    yield f"the application could not write for {ms(gap)}, while {name} said: {line}"
                if line.startswith(DENIES) and written > max(DENIED_US, lease_us):
                    yield f"the application wrote for {ms(written)}, while {name} said: {line}"

    def check_status(self):
        """The first line of status agreed with what the application saw: during the trial, and now."""
        found = list(self.disagreements()) if self.writer else []
        self.writer = None
        try:
            wait_for("status to agree with the application", self.agrees_now, LOGIN_S, 1)
        except Failure as failure:
            found.append(str(failure))
        if found:
            raise Failure("; ".join(found))
