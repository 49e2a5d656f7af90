"""PgBouncers with settings of their operator."""

import os

from cluster import pg_bindir
from helpers.poolers import PROGRAM, SWITCHOVER_S, Pooler
from shell import Failure, now_us, wait_for, write_file
from trial import scenario

PROCESSES = 4
CLIENTS = 24


class SharedPooler(Pooler):
    """Several processes on one port."""

    def start(self):
        with open(self.config, encoding="utf-8") as file:
            text = file.read().replace("[databases]", "so_reuseport = 1\nserver_login_retry = 7\n[databases]")
        write_file(self.config, text, 0o644, self.cluster.place.owner)
        for _ in range(PROCESSES):
            self.process = self.host.start([PROGRAM, self.config], "pgbouncer.log")
        wait_for("all processes", lambda: self.host.count_in("process up", "pgbouncer.log") == PROCESSES, 20)

    def ask_all(self, conninfo, query):
        """What many new connections answer, line by line."""
        script = f"{query};\n\\connect\n" * CLIENTS
        return self.cluster.client.run([os.path.join(pg_bindir(), "psql"), "-XAtq", conninfo], input=script,
                                       timeout_s=SWITCHOVER_S).stdout.splitlines()


@scenario(fresh=True, root=True, program="pgbouncer", bare="its PgBouncer has no certificates")
def pooler_processes(trial):
    """four PgBouncers share a port: after a switchover all lead to the primary, and get their server_login_retry back"""
    target = trial.standbys[0]
    pooler = SharedPooler(trial.cluster)
    trial.fault(now_us())
    target.rmctl("propose-switchover", "--to", target.name, timeout_s=SWITCHOVER_S)

    def all_led():
        return set(pooler.ask_all(pooler.conninfo, "SELECT host(inet_server_addr())")) == {target.host.address}
    wait_for("all processes to lead to the new primary", all_led, 20, 1)

    def restored():
        lines = pooler.ask_all(f"{pooler.console} dbname=pgbouncer", "SHOW CONFIG")
        values = {line.split("|")[1] for line in lines if line.startswith("server_login_retry|")}
        if values != {"7"}:
            raise Failure(f"server_login_retry is {values}")
        return True
    wait_for("the operator's setting", restored, 30, 2)
    pooler.close()
