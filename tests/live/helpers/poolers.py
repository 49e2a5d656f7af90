"""Helpers for scenarios that switch over behind PgBouncer."""

import copy
import os
import signal

from cluster import pg_bindir
from shell import Failure, now_us, wait_for, write_file

PROGRAM = os.environ.get("PGBOUNCER", "pgbouncer")
PORT = 6432
SWITCHOVER_S = 90
LED_S = 10
CONFIG = """[pgbouncer]
listen_addr = *
listen_port = {port}
unix_socket_dir =
auth_type = trust
auth_file = {users}
admin_users = raftmgr
pool_mode = transaction
ignore_startup_parameters = extra_float_digits
tcp_user_timeout = 5000
tcp_keepidle = 2
tcp_keepintvl = 1
[databases]
app = host={first}
"""
KILLED = "my-app"  # a name that a command must quote


class Pooler:
    """A PgBouncer on a host of its own, with a configuration file for each node that may become primary."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.host = cluster.place.host("pooler")
        owner = cluster.place.owner
        write_file(self.host.path("users"), '"raftmgr" ""\n"writer" ""\n', 0o600, owner)
        self.config = self.host.path("pgbouncer.ini")
        write_file(self.config, CONFIG.format(
            port=PORT, users=self.host.path("users"), first=cluster.data_nodes[0].host.address), 0o644, owner)
        for node in cluster.data_nodes:
            write_file(self.host.path(f"{node.name}.ini"), f"%include {self.config}\n[databases]\n"
                       f"app = host={node.host.address}\n", 0o644, owner)
        self.process = None
        self.start()
        self.configure(pgbouncer=self.console, pgbouncer_config=self.host.path("%a.ini"))
        self.wait_log("RESUME command issued")

    def add_second(self):
        """Another PgBouncer on another host. It reads the same files, since pgbouncer_config is one path for all."""
        second = copy.copy(self)
        second.host = self.cluster.place.host("pooler2")
        second.start()
        self.configure(pgbouncer=[self.console, second.console])
        return second

    def start(self):
        self.process = self.host.start([PROGRAM, self.config], "pgbouncer.log")
        self.wait_log("process up")

    def wait_log(self, text):
        """Waits until PgBouncer has written this into its log."""
        def written():
            with open(self.host.path("pgbouncer.log"), encoding="utf-8", errors="replace") as file:
                return text in file.read()
        wait_for(f"'{text}' in PgBouncer's log", written, LED_S, 0.01)

    def configure(self, **settings):
        """Changes raftmgr.conf on the nodes with PostgreSQL, and reloads it."""
        for node in self.cluster.data_nodes:
            node.configure(**settings)
            if node.daemon_runs():
                node.daemon.send_signal(signal.SIGHUP)

    def asks(self, what):
        """The answer that a client gets through the pooler."""
        return self.cluster.client.run([os.path.join(pg_bindir(), "psql"), "-XAt", "-c", what, self.conninfo],
                                       timeout_s=SWITCHOVER_S).stdout.strip()

    @property
    def console(self):
        return f"host={self.host.address} port={PORT} user=raftmgr"

    @property
    def conninfo(self):
        return f"host={self.host.address} port={PORT} user=writer dbname=app"

    def wait_led(self, node, deadline_s=LED_S):
        """Waits until clients of the pooler reach this node."""
        wait_for(f"the pooler to lead to {node.name}",
                 lambda: self.asks("SELECT host(inet_server_addr())") == node.host.address, deadline_s)

    def close(self):
        self.configure(pgbouncer=None, pgbouncer_config=None)
        self.cluster.place.remove(self.host)


class Bench:
    """pgbench through the pooler, until stop()."""

    def __init__(self, pooler):
        self.client = pooler.cluster.client
        program = os.path.join(pg_bindir(), "pgbench")
        self.client.run([program, "-i", "-q", pooler.conninfo])
        self.log = self.client.path(f"pgbench-{now_us()}")
        self.process = self.client.start([program, "-n", "-c", "8", "-T", "3600", "--log", f"--log-prefix={self.log}",
                                          pooler.conninfo], "pgbench.log")

    def stop(self):
        """Ends it as if its time were over; returns the time of each transaction in microseconds."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGALRM)
        status = self.process.wait(SWITCHOVER_S)
        with open(self.client.path("pgbench.log"), encoding="utf-8") as file:
            printed = file.read()
        if status != 0 or "aborted" in printed:
            raise Failure(f"a client of the pooler got an error: {printed[-1000:]}")
        with open(f"{self.log}.{self.process.pid}", encoding="ascii") as file:
            return [int(line.split()[2]) for line in file]


class ManyDatabases(Pooler):
    """`app`, `quiet` and KILLED follow the primary. `reads` leads to the other node, and `fixed` always to the second."""

    def start(self):
        nodes = self.cluster.data_nodes
        for node, other in (nodes, nodes[::-1]):
            targets = {"app": node, "quiet": node, KILLED: node, "reads": other, "fixed": nodes[1]}
            write_file(self.host.path(f"{node.name}.ini"), f"%include {self.config}\n[databases]\n" + "".join(
                f"{name} = host={target.host.address} dbname=app\n" for name, target in targets.items()))
        super().start()

    def psql(self, database, *commands):
        login = self.console if database == "pgbouncer" else self.conninfo
        return [os.path.join(pg_bindir(), "psql"), "-XAtv", "ON_ERROR_STOP=1", f"{login} dbname='{database}'",
                *(f"--command={command}" for command in commands)]

    def by_hand(self, *commands):
        return self.cluster.client.run(self.psql("pgbouncer", *commands)).stdout

    def sleeper(self, database, node):
        """A client in a long statement on this node."""
        query = f"SELECT pg_sleep(600), {now_us()}"
        process = self.cluster.client.start(self.psql(database, query), "sleeper.log")
        wait_for(f"a statement by {database}", lambda: node.sql(f"SELECT 1 FROM pg_stat_activity WHERE query = '{query}'"), LED_S)
        return process

    def idler(self, database):
        """A client between two transactions. It ends well if its connection still works once the file `go` exists."""
        client = self.cluster.client
        process = client.start(self.psql(database, "SELECT 'idle'", "\\! until [ -e go ]; do sleep 0.2; done", "SELECT 1"),
                               f"{database}.log")
        wait_for(f"a client of {database}", lambda: client.count_in("idle", f"{database}.log"), LED_S)
        return process
