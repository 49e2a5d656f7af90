"""The writers of one trial. Each route has its own, and all write at the same time."""

import re

from acks import Client, Row, longest_gap, overlap_us, parse_row, stored_ids
from cluster import Node
from peers.contender import Contender
from place import Host
from shell import write_file

PAUSE_MS = 10
NEVER_MS = 86_400_000


class Probe(Client):
    """A writer that gives up only when its connection does. Its record is read once, as it grows."""

    def __init__(self, contender: Contender, host: Host, name: str, conninfo: str, mode: str) -> None:
        super().__init__(host, f"{name}-{contender.serial}", contender.serial)
        contender.serial += 1
        self.acknowledged: list[Row] = []
        self.offset = 0
        write_file(self.record, "", owner=host.place.owner)
        self.start_writer({name: conninfo}, mode, "--pause-ms", str(PAUSE_MS), "--limit-ms", str(NEVER_MS))

    def acks(self) -> list[Row]:
        with open(self.record, "rb") as file:
            file.seek(self.offset)
            lines = [line for line in file if line.endswith(b"\n")]
        self.offset += sum(map(len, lines))
        self.acknowledged += [row for line in lines if (row := parse_row(line.decode())).outcome == "ok"]
        return self.acknowledged


def primary_first(dsn: str, primary: Node) -> str:
    """The worst order for a client: it must pass the failed host over."""
    def reorder(match: re.Match[str]) -> str:
        return "host=" + ",".join(sorted(match[1].split(","), key=lambda host: host != primary.host.address))
    return re.sub(r"host='?([\d.,]+)'?", reorder, dsn)


class Probes:
    """The route "server" has a writer on each host, which writes as soon as its own server lets it."""

    def __init__(self, contender: Contender, routes: dict[str, str], primary: Node) -> None:
        self.cluster = contender.cluster
        self.routes = {"server": [Probe(contender, node.host, node.name, "user=writer dbname=app", "--pinned")
                                  for node in contender.nodes]}
        self.string = primary_first(contender.dsn(), primary)
        for route, conninfo in {"string": self.string, **routes}.items():
            self.routes[route] = [Probe(contender, self.cluster.client, route, conninfo, "--application")]
        self.all = [probe for probes in self.routes.values() for probe in probes]

    def acks(self, route: str) -> list[Row]:
        return [row for probe in self.routes[route] for row in probe.acks()]

    def newest(self, route: str) -> Row | None:
        """The last acknowledgement of the newest timeline."""
        return max((row for probe in self.routes[route] for row in probe.acks()[-1:]),
                   key=lambda row: (row.timeline, row.done_us), default=None)

    def primary(self) -> Node:
        return self.cluster.node(self.newest("server").host)

    def longest_wait_s(self, route: str, from_us: int, to_us: int) -> float:
        """A wait that had begun at from_us counts whole."""
        rows = self.acks(route)
        begun_us = max((row.done_us for row in rows if row.done_us <= from_us), default=from_us)
        return longest_gap(rows, begun_us, to_us)[0] / 1e6

    def two_primaries_s(self) -> float:
        return overlap_us(self.acks("server"))[0] / 1e6

    def count_lost(self, primary: Node) -> int:
        return len({row.id for probe in self.all for row in probe.acks()} - stored_ids(primary, self.all))

    def stop(self) -> None:
        """A writer may be inside libpq, where it ignores a friendly signal."""
        for probe in self.all:
            probe.process.kill()
            probe.process.wait()
