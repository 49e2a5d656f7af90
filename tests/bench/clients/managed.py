"""The contenders: two servers and a witness, one address on the application's host, and each manager's planned work."""

import os
import shutil
import signal
import time
from abc import abstractmethod
from pathlib import Path

from cluster import Node
from helpers.proxy import POOLED_PORT, WRITE_PORT, Proxy
from helpers.routes import HAPROXY, HTTP_PORT
from peers.contender import Contender
from peers.ours import Raftmgr, RaftmgrVm
from peers.patroni import Patroni
from shell import wait_for

WORK_S = 120        # for each step of planned work
RESTART_S = 1       # RestartSec of a unit
PASSWORD = "bench"  # only PgBouncer asks for it


class Managed(Contender):
    witnesses = 1
    by_default = True

    @abstractmethod
    def open_address(self) -> tuple[int, int | None]:
        """Starts the proxy on the client's host. Returns its port for writes, and that of its PgBouncer."""

    @abstractmethod
    def shut_down(self, node: Node) -> None:
        """What systemd does to the manager when the host shuts down."""

    @abstractmethod
    def update(self, primary: Node, standby: Node) -> None:
        """Restarts both servers as after a minor update: first the standby, and then the primary in place."""

    @abstractmethod
    def restart_all(self, primary: Node, standby: Node) -> None:
        """Restarts the standby, and switches over."""

    @abstractmethod
    def crash_daemon(self, node: Node) -> None:
        """Kills the manager, and starts it again as systemd does."""

    def switch_over(self, primary: Node, standby: Node) -> None:
        standby.host.run(self.switchover(primary, standby), timeout_s=WORK_S)


class OurProxy(Managed, Raftmgr):
    programs = ("/usr/sbin/pgbouncer", HAPROXY)

    def found(self) -> None:
        """The servers run from a copy of PostgreSQL's programs, which an update can replace."""
        installed = Path(self.cluster.pg).parent
        copy = Path(self.place.directory, *installed.parts[1:])
        shutil.copytree(installed, copy, symlinks=True, ignore=shutil.ignore_patterns("bitcode"))
        share = Path(self.cluster.client.run([self.pg("pg_config"), "--sharedir"]).stdout.strip())
        if not share.is_relative_to(installed):
            shutil.copytree(share, Path(self.place.directory, *share.parts[1:]), ignore=shutil.ignore_patterns("man"))
        self.cluster.pg = str(copy / "bin")
        super().found()
        self.cluster.config_set("restart_after_update", "always")

    def open_address(self) -> tuple[int, int | None]:
        users = self.write(self.cluster.client, "users", f'"writer" "{PASSWORD}"\n')
        Proxy(self.cluster, pgbouncer_listen=f"127.0.0.1:{POOLED_PORT}", pgbouncer_users=users).wait_ready().start("--pgbouncer")
        return WRITE_PORT, POOLED_PORT

    def shut_down(self, node: Node) -> None:
        node.daemon.send_signal(signal.SIGPWR)
        wait_for("the daemon's end", lambda: not node.daemon_runs(), WORK_S)

    def update(self, primary: Node, standby: Node) -> None:
        before = {node.postmaster() for node in self.nodes}
        os.replace(shutil.copy(self.pg("postgres"), self.pg("postgres.dpkg-new")), self.pg("postgres"))
        wait_for("both servers to restart", lambda: not {node.postmaster() for node in self.nodes} & {None, *before}, WORK_S)

    def restart_all(self, primary: Node, standby: Node) -> None:
        primary.rmctl("restart", "--all", timeout_s=WORK_S)

    def crash_daemon(self, node: Node) -> None:
        node.stop_daemon(signal.SIGKILL)
        time.sleep(RESTART_S)
        node.start_daemon()


class OurProxyOnVirtualMachines(OurProxy, RaftmgrVm):
    """It has the timeouts of the production checklist."""


class PatroniHaproxy(Managed, Patroni):
    """The witness's host has only a member of etcd. HAProxy runs Patroni's example, also if Patroni is tuned."""

    def open_address(self) -> tuple[int, int | None]:
        self.start_haproxy(self.haproxy_config())
        return 5000, None

    def end(self, node: Node, program: str, number: int) -> None:
        pids = [child.pid for child in node.host.children if child.pid in self.pids_of(node, program)]
        for pid in pids:
            node.host.signal(pid, number)
        node.host.wait_dead(pids)

    def restart(self, node: Node) -> None:
        """What `patronictl restart` sends."""
        self.cluster.client.run(["curl", "-sSf", "-d", "{}", f"http://{node.host.address}:{HTTP_PORT}/restart"], timeout_s=WORK_S)

    def shut_down(self, node: Node) -> None:
        self.end(node, self.manager, signal.SIGTERM)
        self.end(node, "etcd", signal.SIGTERM)

    def update(self, primary: Node, standby: Node) -> None:
        self.restart(standby)
        self.wait_ready(WORK_S)
        self.restart(primary)

    def restart_all(self, primary: Node, standby: Node) -> None:
        self.restart(standby)
        self.wait_ready(WORK_S)
        self.switch_over(primary, standby)

    def crash_daemon(self, node: Node) -> None:
        self.end(node, self.manager, signal.SIGKILL)
        time.sleep(RESTART_S)
        self.start_patroni(node)
