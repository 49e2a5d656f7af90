"""What the benchmark asks of a failover manager: three hosts with PostgreSQL, of which one standby confirms each commit."""

import os
from abc import ABC, abstractmethod
from contextlib import suppress

from cluster import Cluster, Node
from helpers.routes import HAPROXY
from peers.database import Database
from place import Host, Namespaces
from shell import Failure, run, wait_for, write_file

NODES = 3
# What `rmctl dsn` prints with default settings. The peers' clients get the same.
TIMEOUTS = "connect_timeout=2 keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=1000"
# A client that knows one address, and nothing of the cluster.
PLAIN = "user=writer dbname=app target_session_attrs=any"
BEHIND = "SELECT bool_or(pg_current_wal_lsn() - replay_lsn > 1048576) FROM pg_stat_replication"


def package_version(package: str) -> str:
    return run(["dpkg-query", "-W", "-f", "${source:Upstream-Version}", package]).stdout


class Contender(ABC):
    """A cluster on hosts of its own. It uses the nodes of the live tests for their hosts and servers."""

    programs: tuple[str, ...] = ()  # that have to be installed
    manager = ""                    # the name of its daemon's process
    rejoins_by_hand = False
    synchronous = True
    witnesses = 0                   # so many of the three hosts only vote
    by_default = False              # it gets no optional route, such as a virtual address

    def __init__(self, place: Namespaces, build: str, database: Database, tuned: bool) -> None:
        self.place = place
        self.database = database
        self.tuned = tuned
        self.cluster = Cluster(place, build, data=NODES - self.witnesses, witnesses=self.witnesses)
        self.nodes: list[Node] = self.cluster.data_nodes
        self.found_s = 45 + 2 * database.scale  # for each step of the founding
        self.serial = 0  # of the next writer
        for node in self.cluster.nodes:
            self.furnish(node.host)
            node.write_local_conf()

    @staticmethod
    def furnish(host: Host) -> None:
        """No program finds or leaves a file outside its host, and no library of the tests slows a write down."""
        host.variables.update(HOME=host.directory, XDG_RUNTIME_DIR=host.mkdir("run", 0o711), PGHOST=host.mkdir("sockets"),
                              LD_PRELOAD="")

    def write(self, host: Host, name: str, text: str) -> str:
        write_file(host.path(name), text, 0o600, self.place.owner)
        return host.path(name)

    def pg(self, program: str) -> str:
        return os.path.join(self.cluster.pg, program)

    @staticmethod
    def pids_of(node: Node, program: str) -> list[int]:
        """The processes of a node's host with this name."""
        found = []
        for pid in node.host.pids():
            with suppress(OSError), open(f"/proc/{pid}/comm", encoding="utf-8", errors="replace") as file:
                found += [pid] * (file.read().strip() == program)
        return found

    @abstractmethod
    def version(self) -> str:
        """The manager's name and version."""

    @abstractmethod
    def found(self) -> None:
        """Starts the cluster from a copy of the database."""

    @abstractmethod
    def is_ready(self, primary: Node) -> bool:
        """The manager itself says that it could fail over."""

    @abstractmethod
    def switchover(self, primary: Node, target: Node) -> list[str]:
        """The command, for the target's host."""

    @abstractmethod
    def boot(self, node: Node) -> None:
        """Starts what the host's init system would start."""

    def replace(self, _old: Node, _fault: str) -> bool:
        """Returns whether it has replaced the primary in this call. A manager does that by itself instead."""
        return False

    def rejoin(self, node: Node, primary: Node) -> None:
        """What an operator must do after a failure of the node. primary: the node itself, if it was not replaced."""

    def dsn(self) -> str:
        return f"host={','.join(node.host.address for node in self.nodes)} user=writer dbname=app {TIMEOUTS}"

    def open_routes(self) -> dict[str, str]:
        """Starts the routes that it has beside the connection string. Returns their connection strings by their names."""
        return {}

    def start_haproxy(self, config: str) -> str:
        client = self.cluster.client
        client.start([HAPROXY, "-db", "-f", self.write(client, "haproxy.cfg", config)], "haproxy.log", "clients")
        return f"host={client.address} port=5000 {PLAIN}"

    def standbys(self, primary: Node) -> list[tuple[Node, bool]]:
        """Those that stream, each with whether it is synchronous. The best target of a switchover comes first."""
        rows = primary.sql("SELECT host(client_addr), sync_state IN ('sync', 'quorum') FROM pg_stat_replication"
                           " WHERE state = 'streaming' ORDER BY 2 DESC, replay_lsn DESC NULLS LAST")
        return [(node, synchronous == "t") for address, synchronous in rows for node in self.nodes
                if node.host.address == address]

    def is_redundant(self, primary: Node) -> bool:
        """All other servers stream and answer queries, and commits wait for one of them."""
        standbys = self.standbys(primary)
        return len({node for node, _ in standbys}) == len(self.nodes) - 1 and standbys[0][1] == self.synchronous and \
            all(node.in_recovery() for node, _ in standbys)

    def wait_ready(self, deadline_s: float) -> Node:
        """Returns the primary."""
        def ready() -> Node:
            writable = self.cluster.writable_nodes()
            if len(writable) != 1:
                raise Failure(f"writable are {[node.name for node in writable]}")
            if not self.is_redundant(writable[0]):
                raise Failure("a standby is missing, or none is synchronous")
            if writable[0].value(BEHIND) != "f":
                raise Failure("a standby still replays the last trial")
            if not self.is_ready(writable[0]):
                raise Failure("the manager is not ready")
            return writable[0]
        return wait_for("a whole cluster", ready, deadline_s, 0.3)
