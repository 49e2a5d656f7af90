"""repmgr with repmgrd. It has no setting for durability, so PostgreSQL gets a fixed list of synchronous standbys."""

import os
import shlex
from subprocess import Popen

from cluster import Node, repmgr_client
from peers.contender import Contender, package_version

SSHD = "/usr/sbin/sshd"
SSH_PORT = 2222
# Its manual sets no limits. These are the least whole numbers with which it still tries again.
TUNED = {"monitor_interval_secs": 1, "reconnect_attempts": 1, "reconnect_interval": 1}
TUNED_CONNINFO = " keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=1000"


class Repmgr(Contender):
    programs = (repmgr_client(), SSHD)
    rejoins_by_hand = True
    daemons: dict[Node, Popen[bytes]]

    def version(self) -> str:
        return f"repmgr {package_version('repmgr-common')}"

    def command(self, node: Node, *words: str, program: str = "repmgr") -> list[str]:
        return [self.pg(program), "-f", node.host.path("repmgr.conf"), *words]

    def daemon(self, node: Node) -> list[str]:
        return self.command(node, "--daemonize=false", "--pid-file", node.host.path("run", "repmgrd.pid"), program="repmgrd")

    def configure(self, node: Node) -> None:
        settings = {
            "node_id": node.number, "node_name": node.name, "conninfo": node.conninfo + (TUNED_CONNINFO if self.tuned else ""),
            "data_directory": node.data, "pg_bindir": self.cluster.pg, "repmgr_bindir": self.cluster.pg,
            "pg_ctl_options": f"-l {node.host.path('log', 'start.log')}", "failover": "automatic",
            "promote_command": shlex.join(self.command(node, "standby", "promote")),
            "follow_command": shlex.join(self.command(node, "standby", "follow", "--upstream-node-id=%n")),
            "ssh_options": f"-q -F none -p {SSH_PORT} -i {self.key} -o IdentitiesOnly=yes -o ConnectTimeout=10"
                           f" -o UserKnownHostsFile={self.key}.hosts",
            **(TUNED if self.tuned else {})}
        self.write(node.host, "repmgr.conf", "".join(f"{name}='{value}'\n" for name, value in settings.items()))

    @property
    def key(self) -> str:
        """A switchover logs in at the other hosts. One new key serves for all hosts and for their user."""
        return self.cluster.client.path("key")

    def make_key(self) -> None:
        self.cluster.client.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key])
        with open(f"{self.key}.pub", encoding="ascii") as file:
            self.write(self.cluster.client, "key.hosts", f"* {file.read()}")

    def boot(self, node: Node) -> None:
        """PostgreSQL is not started: it would be a second primary."""
        config = self.write(node.host, "sshd.conf", f"ListenAddress {node.host.address}:{SSH_PORT}\nHostKey {self.key}\n"
                            f"AuthorizedKeysFile {self.key}.pub\nAuthenticationMethods publickey\nStrictModes no\nPidFile none\n")
        node.host.start([SSHD, "-D", "-e", "-f", config], "sshd.log")

    def found(self) -> None:
        first = self.nodes[0]
        self.make_key()
        self.database.copy_to(first)
        with open(os.path.join(first.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write("shared_preload_libraries = 'repmgr'\n"
                       f"synchronous_standby_names = 'ANY 1 ({', '.join(node.name for node in self.nodes)})'\n")
        for node in self.nodes:
            self.configure(node)
            self.boot(node)
            if node is not first:
                node.host.run(self.command(node, "-d", first.conninfo, "standby", "clone", "--fast-checkpoint"),
                              timeout_s=self.found_s)
            self.cluster.start_plain(node)
            node.host.run(self.command(node, "primary" if node is first else "standby", "register"))
        self.daemons = {node: node.host.start(self.daemon(node), "repmgrd.log") for node in self.nodes}

    def is_ready(self, primary: Node) -> bool:
        follows = "SELECT repmgr.repmgrd_is_running() AND NOT repmgr.repmgrd_is_paused() AND" \
                  f" (NOT pg_is_in_recovery() OR repmgr.get_upstream_node_id() = {primary.number})"
        return all(node.value(follows) == "t" for node in self.nodes)

    def switchover(self, primary: Node, target: Node) -> list[str]:
        return self.command(target, "standby", "switchover", "--siblings-follow")

    def rejoin(self, node: Node, primary: Node) -> None:
        """An operator who loses no time. pg_rewind needs a checkpoint of the new primary."""
        self.daemons[node].kill()
        self.daemons[node].wait()
        pg_ctl = [self.pg("pg_ctl"), "-D", node.data, "-l", node.host.path("log", "start.log")]
        steps = [[*pg_ctl, "start"]] if node is primary else [
            [*pg_ctl, "-m", "immediate", "stop"], [self.pg("psql"), "-Xc", "CHECKPOINT", primary.conninfo],
            self.command(node, "-d", primary.conninfo, "node", "rejoin", "--force-rewind")]
        script = "; ".join(shlex.join(step) for step in [*steps, ["exec", *self.daemon(node)]])
        self.daemons[node] = node.host.start(["sh", "-c", script], "repmgrd.log")
