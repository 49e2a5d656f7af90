"""PostgreSQL without a manager: what a disturbance costs if nobody acts."""

import os

from cluster import Node, server_version
from peers.contender import Contender
from shell import Failure


class Plain(Contender):
    def version(self) -> str:
        return f"PostgreSQL {server_version().split()[2]} without a manager"

    def make_data(self, first: Node) -> None:
        self.database.copy_to(first)

    def found(self) -> None:
        first = self.nodes[0]
        self.make_data(first)
        self.cluster.start_plain(first)
        for node in self.nodes[1:]:
            self.cluster.start_replica(node, first)
        first.sql("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (*)'")
        first.sql("SELECT pg_reload_conf()")

    def is_ready(self, primary: Node) -> bool:
        return True

    def switchover(self, primary: Node, target: Node) -> list[str]:
        raise Failure("without a manager there is no switchover")

    def boot(self, node: Node) -> None:
        self.cluster.start_plain(node)


class PlainEncrypted(Plain):
    """Clients and standbys use TLS, as those of raftmgr do by default."""

    def make_data(self, first: Node) -> None:
        super().make_data(first)
        key, certificate, conf = (os.path.join(first.data, name) for name in ("server.key", "server.crt", "postgresql.conf"))
        first.host.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc", "-subj", "/CN=db", "-keyout", key,
                        "-out", certificate])
        with open(conf, "a", encoding="utf-8") as file:
            file.write("ssl = on\n")
