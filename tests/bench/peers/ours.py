"""raftmgr, with the fence module and the virtual address if its build has them."""

import os
import time

from cluster import Node
from helpers.poolers import Pooler
from helpers.routes import HAPROXY, HTTP_PORT, VIRTUAL, address_string, example_text, start_holder
from peers.contender import PLAIN, Contender

TUNED_WITH_MODULE = {"failure_timeout": "300ms", "guard_kill_time": "50ms"}
TUNED_WITHOUT_MODULE = {"failure_timeout": "500ms", "lease_ttl": "1s"}
VM_LEASE_S = 10


class Raftmgr(Contender):
    programs = (HAPROXY, "/usr/sbin/pgbouncer")
    manager = "raftmgrd"

    @property
    def has_module(self) -> bool:
        return any(name.startswith("raftmgr-fence-") for name in os.listdir(self.cluster.bin))

    @property
    def has_address(self) -> bool:
        return not self.by_default and os.path.exists(self.cluster.program("raftmgr-address"))

    def version(self) -> str:
        number = self.cluster.client.run([self.cluster.program("rmctl"), "--version"]).stdout.split()[2]
        return f"raftmgr {number} {'with' if self.has_module else 'without'} the fence module"

    def found(self) -> None:
        cluster, first = self.cluster, self.nodes[0]
        cluster.settings["http_listen"] = f"0.0.0.0:{HTTP_PORT}"
        if self.has_module:
            cluster.settings["fence_module"] = "on"
        if self.has_address:
            cluster.settings["virtual_address"] = VIRTUAL
        if self.tuned:
            cluster.settings.update(TUNED_WITH_MODULE if self.has_module else TUNED_WITHOUT_MODULE)
        for node in cluster.nodes:
            node.configure(join=[] if node is first else [first])
            if self.has_address:
                start_holder(node)
        self.database.copy_to(first)
        cluster.start_plain(first)
        cluster.begin(first)
        for node in cluster.nodes[1:]:
            cluster.join(node)

    def is_ready(self, primary: Node) -> bool:
        return self.cluster.settled() and self.cluster.leader() not in (None, primary) and \
            self.cluster.status()["survivable"]["one_more_failure"]

    def switchover(self, primary: Node, target: Node) -> list[str]:
        return [self.cluster.program("rmctl"), "-f", target.conf, "propose-switchover", "--to", target.name]

    def boot(self, node: Node) -> None:
        node.boot()
        if self.has_address:
            start_holder(node)

    def dsn(self) -> str:
        return self.nodes[0].rmctl("dsn", "-U", "writer", "-d", "app").stdout.strip()

    def open_routes(self) -> dict[str, str]:
        routes = {"address": address_string(VIRTUAL)} if self.has_address else {}
        return {**routes, "pgbouncer": f"{Pooler(self.cluster).conninfo} {PLAIN}",
                "haproxy": self.start_haproxy(example_text(self.cluster, "haproxy.cfg"))}


class RaftmgrAsync(Raftmgr):
    """Commits wait for no standby."""

    synchronous = False

    def found(self) -> None:
        self.cluster.settings["durability"] = "async"
        super().found()


class RaftmgrVm(Raftmgr):
    """It has the timeouts of the production checklist."""

    def found(self) -> None:
        super().found()
        self.nodes[0].rmctl("config", "set", "timeouts", "vm")
        time.sleep(VM_LEASE_S)  # the primary may have taken a long lease during the change
