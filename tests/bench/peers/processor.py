"""The processor time of whole hosts, by their control groups: at rest, and at a fixed rate of transactions.

A manager's own processes are only a part of its cost, because PostgreSQL also spends time on its checks. All clusters run
side by side and are measured in the same seconds, so a change in the machine's speed affects them alike.
"""

import contextlib
import os
import statistics
import time

from cluster import Node
from peers.contender import NODES, Contender
from peers.costs import PLAIN
from peers.database import Database, pgbench
from peers.series import Entry, machine
from place import Namespaces
from shell import Failure

RATE = 50               # transactions a second in each cluster
SETTLE_S, WARM_UP_S = 20, 5
LOADED_SHARE_MAX = 0.02  # of two cores, for all members together
REST, LOADED = "at rest", f"{RATE} commits/s"


def found(entry: Entry, database: Database, stack: contextlib.ExitStack) -> tuple[Contender, Node]:
    place = Namespaces("raftmgr-processor")
    stack.callback(place.close)
    contender = entry.kind(place, entry.build, database, entry.tuned)
    contender.by_default = True
    contender.found()
    return contender, contender.wait_ready(contender.found_s)


def sample(contenders: dict[str, Contender], seconds: int) -> dict[str, float]:
    """Returns each contender's milliseconds of processor time per second and host."""
    def used_us() -> dict[str, int]:
        return {name: sum(node.host.groups["programs"].used_us() for node in contender.nodes)
                for name, contender in contenders.items()}
    before, began = used_us(), time.monotonic()
    time.sleep(seconds)
    return {name: (used - before[name]) / 1000 / NODES / (time.monotonic() - began) for name, used in used_us().items()}


def measure(entries: dict[str, Entry], build: str, rounds: int, seconds: int) -> dict[str, list[dict[str, float]]]:
    """Returns the samples of each load."""
    database = Database(0, build, "monitored")
    database.prepare()
    with contextlib.ExitStack() as stack:
        founded = {name: found(entry, database, stack) for name, entry in entries.items()}
        contenders = {name: contender for name, (contender, _) in founded.items()}
        for _, primary in founded.values():
            primary.sql("CREATE TABLE ticks (); GRANT ALL ON ticks TO writer", database="app")
        time.sleep(SETTLE_S)
        samples = {REST: [sample(contenders, seconds) for _ in range(rounds)]}
        clients = []
        for contender, primary in founded.values():
            host = contender.cluster.client
            script = contender.write(host, "tick.sql", "INSERT INTO ticks DEFAULT VALUES\n")
            clients.append(host.start([*pgbench(primary), "-n", "-T", "86400", "-R", str(RATE), "-f", script],
                                      "pgbench.log", "clients"))
        time.sleep(WARM_UP_S)
        samples[LOADED] = [sample(contenders, seconds) for _ in range(rounds)]
        if any(client.poll() is not None for client in clients):
            raise Failure("pgbench has lost its session, so the loads were not equal")
    return samples


def show(samples: dict[str, list[dict[str, float]]]) -> bool:
    """Prints the table, and returns whether raftmgr meets the goals that these contenders allow to judge."""
    medians = {load: {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}
               for load, rounds in samples.items()}
    print(f"\nMilliseconds of processor time per second and host: the median, and each round ({machine()}, "
          f"load average {os.getloadavg()[0]:.1f})\n\n| | {' | '.join(samples)} |\n|---|---|---|")
    for name in medians[REST]:
        cells = [f"{medians[load][name]:.1f} ({', '.join(f'{one[name]:.1f}' for one in rounds)})"
                 for load, rounds in samples.items()]
        print(f"| {name} | {' | '.join(cells)} |")
    if not {PLAIN, "patroni", "raftmgr"} <= set(medians[REST]):
        return True
    added = {load: {name: cost - costs[PLAIN] for name, cost in costs.items()} for load, costs in medians.items()}
    ratio = added[REST]["raftmgr"] / added[REST]["patroni"]
    share = added[LOADED]["raftmgr"] * NODES / 2000
    print(f"\nAt rest, raftmgr adds {ratio:.2f} of what Patroni and etcd add: {'met' if ratio < 1 else 'MISSED'}")
    print(f"Under load, its members take {share:.1%} of two cores: {'met' if share <= LOADED_SHARE_MAX else 'MISSED'}")
    return ratio < 1 and share <= LOADED_SHARE_MAX
