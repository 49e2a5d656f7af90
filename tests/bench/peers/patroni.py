"""Patroni in synchronous mode, with a member of etcd on each host."""

import json
import re
from functools import cached_property

from cluster import Node
from helpers.routes import HAPROXY, HTTP_PORT
from patroni_region import PATRONI, PATRONI_PACKAGE, haproxy_example, unpack_patroni
from peers.contender import Contender, package_version
from shell import wait_for

ETCD_PORT = 2379
ETCD_PEER_PORT = 2380
# The least that Patroni's manual allows, since 3.1. With primary_start_timeout 0, a crash causes a failover.
TUNED = {"ttl": 20, "loop_wait": 1, "retry_timeout": 3, "primary_start_timeout": 0}
CHECKS_TUNED = "inter 500ms fall 3 rise 1"


class Patroni(Contender):
    programs = (PATRONI_PACKAGE, PATRONI, "/usr/bin/etcd", HAPROXY)  # the installed Patroni only brings the libraries
    manager = "patroni"

    @cached_property
    def command(self) -> list[str]:
        return unpack_patroni(self.cluster.place)

    def version(self) -> str:
        number = self.cluster.client.run([*self.command, "--version"]).stdout.split()[1]
        return f"Patroni {number} with etcd {package_version('etcd-server')}"

    def configure(self, node: Node) -> None:
        """YAML includes JSON. The watchdog is off, since it would reset the machine that runs the benchmark."""
        address = node.host.address
        login = {"username": "repmgr", "password": self.cluster.password}
        parameters = {name: value for name, value in self.database.parameters.items() if name != "listen_addresses"}
        etcd = {"hosts": [f"{other.host.address}:{ETCD_PORT}" for other in self.cluster.nodes]}
        if self.tuned:  # it never waits for the member on a lost host
            etcd = {"hosts": [f"{address}:{ETCD_PORT}"], "use_proxies": True}
        self.write(node.host, "patroni.yml", json.dumps({
            "scope": "bench", "name": node.name, "etcd3": etcd, "watchdog": {"mode": "off"},
            "restapi": {"listen": f"{address}:{HTTP_PORT}", "connect_address": f"{address}:{HTTP_PORT}"},
            "bootstrap": {"dcs": {"synchronous_mode": True, **(TUNED if self.tuned else {}),
                                  "postgresql": {"use_pg_rewind": True, "parameters": parameters}}},
            "postgresql": {"listen": f"{address}:{node.pg_port}", "connect_address": f"{address}:{node.pg_port}",
                           "data_dir": node.data, "bin_dir": self.cluster.pg, "pgpass": node.host.path("pgpass"),
                           "authentication": {"superuser": login, "replication": login},
                           "basebackup": {"checkpoint": "fast"}, "remove_data_directory_on_rewind_failure": True}}))

    def start_etcd(self, node: Node) -> None:
        peers = {other.name: f"http://{other.host.address}:{ETCD_PEER_PORT}" for other in self.cluster.nodes}
        clients = f"http://{node.host.address}:{ETCD_PORT}"
        node.host.start(["etcd", "--name", node.name, "--data-dir", node.host.path("etcd"),
                         "--listen-client-urls", clients, "--advertise-client-urls", clients,
                         "--listen-peer-urls", peers[node.name], "--initial-advertise-peer-urls", peers[node.name],
                         "--initial-cluster", ",".join(f"{name}={url}" for name, url in peers.items())], "etcd.log")

    def start_patroni(self, node: Node) -> None:
        node.host.start([*self.command, node.host.path("patroni.yml")], "patroni.log")

    def ask(self, node: Node, path: str, port: int = HTTP_PORT) -> str:
        url = f"http://{node.host.address}:{port}{path}"
        return self.cluster.client.run(["curl", "-sSf", "-m", "5", url]).stdout

    def found(self) -> None:
        first = self.nodes[0]
        for node in self.nodes:
            self.configure(node)
        for node in self.cluster.nodes:
            self.start_etcd(node)
        self.database.copy_to(first)
        wait_for("etcd's members to agree on a version, without which Patroni ends", lambda: all(
            "not_decided" not in self.ask(node, "/version", ETCD_PORT) for node in self.cluster.nodes), self.found_s, 0.2)
        self.start_patroni(first)
        wait_for("Patroni to lead", lambda: self.ask(first, "/primary"), self.found_s, 0.3)
        for node in self.nodes[1:]:
            self.start_patroni(node)

    def is_ready(self, primary: Node) -> bool:
        members = json.loads(self.ask(primary, "/cluster"))["members"]
        roles = sorted(member["role"] for member in members)
        return roles == ["leader", *["replica"] * (len(self.nodes) - 2), "sync_standby"] and \
            all(member["state"] in ("running", "streaming") for member in members)

    def switchover(self, primary: Node, target: Node) -> list[str]:
        """What patronictl sends, without the time that it needs to start."""
        return ["curl", "-sSf", "-d", json.dumps({"leader": primary.name, "candidate": target.name}),
                f"http://{primary.host.address}:{HTTP_PORT}/switchover"]

    def boot(self, node: Node) -> None:
        self.start_etcd(node)
        if node.is_data:
            self.start_patroni(node)

    def haproxy_config(self) -> str:
        """Patroni's own example, with the addresses of these servers."""
        text = haproxy_example(self.place)
        lines = re.findall(r"(?m)^ +server \S+ \S+ (.*)port \d+\n", text)
        return re.sub(r"(?m)^ +server .*\n", "", text) + "".join(
            f"    server {node.name} {node.host.address}:{node.pg_port} {lines[0]}port {HTTP_PORT}\n" for node in self.nodes)

    def open_routes(self) -> dict[str, str]:
        config = self.haproxy_config()
        return {"haproxy": self.start_haproxy(re.sub(r"inter .* rise \d+", CHECKS_TUNED, config) if self.tuned else config)}
