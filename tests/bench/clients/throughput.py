"""pgbench's reads through raftmgr-proxy, through plain HAProxy, and directly. All lead to the same server."""

import re
import statistics
import sys
from collections.abc import Iterator

from clients.managed import OurProxy
from cluster import Node
from helpers.routes import HAPROXY
from peers.database import pgbench
from shell import Failure, read_file, wait_for

SHARE_MIN = 0.95
CONNECT_S = 300
FEW = 100  # sessions
HAPROXY_PORT = 5000
HAPROXY_CONFIG = """global
    maxconn {sessions}
listen plain
    mode tcp
    bind 127.0.0.1:{port}
    timeout connect 30s
    timeout client 30m
    timeout server 30m
    server primary {server}
"""
Rates = dict[str, list[float]]  # transactions a second of each route, in each round


def rate(primary: Node, address: tuple[str, int], sessions: int, seconds: int) -> float:
    """pgbench counts the time to connect as a part of its duration, so the rate comes from its reports of progress."""
    client = primary.cluster.client
    log = client.path("pgbench.log")
    open(log, "wb").close()
    process = client.start(["env", "PGSSLMODE=disable", *pgbench(primary), "-h", address[0], "-p", str(address[1]), "-n", "-S",
                            "-M", "prepared", "-c", str(sessions), "-T", "86400", "-P", "1"], "pgbench.log", "clients")

    def measured() -> float:
        """Leaves out the time until the sessions have run two statements each on average, and one report more."""
        reports = [(float(at), float(tps)) for at, tps in re.findall(r"progress: ([\d.]+) s, ([\d.]+) tps", read_file(log))]
        spans = [(at - before, (at - before) * tps) for (before, _), (at, tps) in zip([(0.0, 0.0), *reports], reports)]
        done = 0.0
        while spans and done < 2 * sessions:
            done += spans.pop(0)[1]
        spans = spans[1:] if sessions > FEW else spans
        length = sum(span for span, _ in spans)
        return sum(count for _, count in spans) / length if length >= seconds - 0.1 else 0
    try:
        found = wait_for("pgbench", lambda: process.poll() is not None or measured(), CONNECT_S + seconds, 0.2)
        if process.poll() is not None or "abort" in read_file(log):
            raise Failure(f"pgbench has failed: {read_file(log)[-500:]}")
    finally:
        process.kill()
        process.wait()
    wait_for("its sessions to end", lambda: primary.value(
        "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pgbench'", timeout_s=CONNECT_S) == "0", CONNECT_S)
    return float(found)


def measure(contender: OurProxy, primary: Node, sizes: list[int], rounds: int, seconds: int) -> Iterator[tuple[int, Rates]]:
    client = contender.cluster.client
    primary.rmctl("pause")  # thousands of busy sessions on a few cores could cause a failover
    client.run([*pgbench(primary), "-i", "-q"])
    config = HAPROXY_CONFIG.format(sessions=max(sizes) + 100, port=HAPROXY_PORT,
                                   server=f"{primary.host.address}:{primary.pg_port}")
    client.start([HAPROXY, "-db", "-f", contender.write(client, "haproxy.cfg", config)], "haproxy.log")
    routes = {"raftmgr-proxy": ("127.0.0.1", contender.open_address()[0]), "HAProxy": ("127.0.0.1", HAPROXY_PORT),
              "direct": (primary.host.address, primary.pg_port)}
    for sessions in sizes:
        rates: Rates = {route: [] for route in routes}
        for number in range(rounds):
            for route in list(routes)[::-1 if number % 2 else 1]:  # a drift of the machine's speed favours none
                if route == "direct" and number and sessions > FEW:  # it is no part of the goal, and connecting takes long
                    continue
                rates[route].append(rate(primary, routes[route], sessions, seconds))
            print(f"{sessions} sessions:", *(f"{route} {found[-1]:.0f}" for route, found in rates.items()), file=sys.stderr)
        yield sessions, rates


def show(results: dict[int, Rates]) -> bool:
    """Prints the table, and returns whether the goal is met."""
    print("\nTransactions a second: the median of the rounds, and their range\n\n"
          "| sessions | direct | HAProxy | raftmgr-proxy | of HAProxy's | goal |\n|---|---|---|---|---|---|")
    met = []
    for sessions, rates in results.items():
        shares = [ours / theirs for ours, theirs in zip(rates["raftmgr-proxy"], rates["HAProxy"])]
        met.append(statistics.median(shares) >= SHARE_MIN)
        cells = [f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})" for values, form in
                 (*((rates[route], ",.0f") for route in ("direct", "HAProxy", "raftmgr-proxy")), (shares, ".2f"))]
        print(f"| {sessions:,} | {' | '.join(cells)} | {'met' if met[-1] else 'MISSED'} |")
    return all(met)
