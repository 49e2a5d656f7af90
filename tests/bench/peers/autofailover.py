"""pg_auto_failover, with its monitor on a fourth host. No fault hits that host."""

import json

from cluster import Node
from peers.contender import Contender, package_version
from place import Host
from shell import wait_for

PG_AUTOCTL = "/usr/bin/pg_autoctl"
# Its manual sets no limits. A node reports once a second, so it must have two to count as silent. Milliseconds:
MONITOR_TUNED = {"health_check_period": 500, "health_check_timeout": 1000, "health_check_max_retries": 1,
                 "health_check_retry_delay": 100, "node_considered_unhealthy_timeout": 2000, "primary_demote_timeout": 3000,
                 "startup_grace_period": 1000}
# Seconds. A primary that is cut off must stop before primary_demote_timeout ends.
NODE_TUNED = {"timeout.network_partition_timeout": 2, "timeout.postgresql_restart_failure_timeout": 1,
              "timeout.postgresql_restart_failure_max_retries": 1, "replication.maximum_backup_rate": "1024M"}


class AutoFailover(Contender):
    programs = (PG_AUTOCTL,)
    monitor: Host

    def version(self) -> str:
        return f"pg_auto_failover {package_version('pg-auto-failover-cli')}"

    @staticmethod
    def command(host: Host, *words: str) -> list[str]:
        """The variable moves the server's socket from /var/run/postgresql to the host."""
        return ["env", f"PG_REGRESS_SOCK_DIR={host.path('sockets')}", PG_AUTOCTL, *words, "--pgdata", host.path("data")]

    def create(self, host: Host, *words: str) -> None:
        """Without --hostname it would look for its address by a route to the internet."""
        host.run(self.command(host, "create", *words, "--hostname", host.address, "--pgport", "5432",
                              "--pgctl", self.pg("pg_ctl"), "--auth", "trust", "--no-ssl"), timeout_s=self.found_s)

    def start(self, host: Host) -> None:
        host.start(self.command(host, "run"), "pg_autoctl.log")

    def states(self) -> list[tuple[str, str, int]]:
        rows = json.loads(self.monitor.run(self.command(self.monitor, "show", "state", "--json")).stdout)
        return sorted((row["current_group_state"], row["assigned_group_state"], row["health"]) for row in rows)

    def found(self) -> None:
        self.monitor = self.place.host("monitor")
        self.furnish(self.monitor)
        self.create(self.monitor, "monitor")
        with open(self.monitor.path("data", "postgresql.conf"), "a", encoding="utf-8") as file:
            file.writelines(f"pgautofailover.{name} = {value}\n" for name, value in MONITOR_TUNED.items() if self.tuned)
        self.start(self.monitor)
        url = f"postgres://autoctl_node@{self.monitor.address}:5432/pg_auto_failover"
        wait_for("the monitor", lambda: self.monitor.run([self.pg("pg_isready"), "-d", url]), self.found_s, 0.2)
        self.database.copy_to(self.nodes[0])
        for node in self.nodes:
            self.create(node.host, "postgres", "--name", node.name, "--monitor", url, "--dbname", "app", "--username", "postgres",
                        "--pghost", node.host.path("sockets"))
            for name, value in NODE_TUNED.items() if self.tuned else ():
                node.host.run(self.command(node.host, "config", "set", name, str(value)))
            self.boot(node)

    def is_ready(self, primary: Node) -> bool:
        return self.states() == [(state, state, 1) for state in ("primary", "secondary", "secondary")]

    def switchover(self, primary: Node, target: Node) -> list[str]:
        """The monitor chooses the target."""
        return self.command(target.host, "perform", "switchover")

    def boot(self, node: Node) -> None:
        self.start(node.host)
