"""The trials of the second table: a healthy primary is disturbed, and its clients say what that has cost them."""

import contextlib
import fcntl
import multiprocessing
import os
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

import disturbances
from cluster import Node
from peers.contender import Contender
from peers.costs import Cost, Costs
from peers.database import LONG_S, Database
from peers.faults import BEGIN_S, Caps, happens
from peers.probes import Probes
from peers.series import Entry, Series, machine
from shell import Failure, now_us, wait_for

DISK_MB = 8192
SLOW_MB_PER_S = 10
POOL_PLACES = 10
USED_UP_S = 12      # longer than a manager's loop: Patroni looks every 10 s
AFTER_S = 5         # in which a manager may still act on a short disturbance
WHOLE_S = 90
# These load the machine, so no other trial runs beside them. They outlast a manager's patience themselves.
SLOW_CHECKPOINT, BULK_LOAD = HEAVY = ("slow-checkpoint", "bulk-load")


@dataclass(frozen=True)
class Plan:
    build: str
    rows: list[str]
    rounds: int
    bulk_scale: int
    dirty_mb: int
    one_by_one: bool
    end: float      # by time.monotonic(): no trial begins after it
    logs: str
    keep: bool

    def size(self, row: str) -> int:
        return {BULK_LOAD: self.bulk_scale, SLOW_CHECKPOINT: self.dirty_mb}.get(row, 0)


def last(seconds: float, end: Callable[[], object]) -> None:
    try:
        time.sleep(seconds)
    finally:
        end()


class DisturbedSeries(Series):
    """With own_disks, each node has file systems of its own, which can be frozen, throttled and filled."""

    def __init__(self, entry: Entry, database: Database, logs: str, keep: bool, own_disks: bool) -> None:
        super().__init__(entry, database, Caps(WHOLE_S, 0, WHOLE_S, routes=False), logs, keep)
        self.own_disks = own_disks
        self.disks: dict[Node, disturbances.Disk] = {}
        self.run_directories: dict[Node, disturbances.RunDirectories] = {}
        self.limits: dict[Node, disturbances.ProcessLimit] = {}

    def equip(self, contender: Contender) -> None:
        nodes = contender.nodes if self.own_disks else []
        self.disks = {node: disturbances.Disk(node, DISK_MB) for node in nodes}
        self.run_directories = {node: disturbances.RunDirectories(node) for node in nodes}
        self.limits = {}

    # --- the disturbances. Each returns when it is over, and raises Failure if its own client was cut off ---

    @staticmethod
    def bulk_load(primary: Node, scale: int) -> None:
        if disturbances.start_bulk_load(primary, scale).wait(LONG_S):
            raise Failure("pgbench -i has failed")

    def slow_checkpoint(self, primary: Node, _size: int) -> None:
        for disk in self.disks.values():
            disk.throttle(SLOW_MB_PER_S)
        try:
            primary.sql("CHECKPOINT", timeout_s=LONG_S)
        finally:
            for disk in self.disks.values():
                disk.relieve()

    def use_up_processes(self, primary: Node, _size: int) -> None:
        if primary not in self.limits:
            self.limits[primary] = disturbances.ProcessLimit(primary.host, self.contender.pids_of(primary, "etcd"))
        relieve = self.limits[primary].allow(POOL_PLACES)
        pool = disturbances.Pool(primary)
        last(USED_UP_S, lambda: (pool.close(), relieve()))
        if pool.ended:
            raise Failure(f"{pool.ended} sessions of the pool were ended")

    def disturb(self, row: str, primary: Node, size: int) -> None:
        contender = self.contender
        timed = {
            "disk-frozen": (3, lambda: self.disks[primary].freeze()),  # pylint: disable=unnecessary-lambda
            "locks": (USED_UP_S, lambda: disturbances.use_up_locks(primary)),
            "run-full": (USED_UP_S, lambda: self.run_directories[primary].fill()),  # pylint: disable=unnecessary-lambda
            "manager-2s": (2, lambda: disturbances.suspend(contender.pids_of(primary, contender.manager))),
            "host-0.6s": (0.6, lambda: disturbances.stand_still(primary.host)),
            "host-2s": (2, lambda: disturbances.stand_still(primary.host)),
            "network-10s": (10, lambda: disturbances.unplug([node.host for node in contender.nodes])),
        }
        if row in timed:
            last(timed[row][0], timed[row][1]())
        else:
            {BULK_LOAD: self.bulk_load, SLOW_CHECKPOINT: self.slow_checkpoint, "processes": self.use_up_processes}[row](
                primary, size)

    # --- a trial ---

    @staticmethod
    def server_of(node: Node) -> str:
        """It differs after a restart, also after one of the postmaster's own."""
        return node.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'")

    def measure(self, cost: Cost, primary: Node, probes: Probes) -> None:
        def writes_since(moment_us: int) -> bool:
            return bool((row := probes.newest("server")) and row.sent_us > moment_us)
        if cost.row == "manager-2s" and not self.contender.pids_of(primary, self.contender.manager):
            raise Failure(f"there is no {self.contender.manager} on {primary.name}")
        if cost.row == SLOW_CHECKPOINT:
            disturbances.dirty_pages(primary, cost.size)
        bystander, server, ready_us = disturbances.Bystander(primary), self.server_of(primary), now_us()
        wait_for("a commit", lambda: writes_since(ready_us), BEGIN_S, 0.02)
        timeline, begun_us = probes.newest("server").timeline, now_us()
        try:
            self.disturb(cost.row, primary, cost.size)
        except Failure as failure:
            cost.cut_off = " ".join(str(failure).split())[-200:]
        ended_us = now_us()
        time.sleep(1 if cost.row in HEAVY else AFTER_S)
        calm_us = now_us()
        happens(lambda: writes_since(calm_us), WHOLE_S, 0.02)
        cost.lasted_s = (ended_us - begun_us) / 1e6
        cost.gap_s = probes.longest_wait_s("server", begun_us, now_us())
        try:
            present = self.contender.wait_ready(WHOLE_S)
        except Failure as failure:
            present, cost.problem = probes.primary(), " ".join(str(failure).split())[-400:]
        cost.lost = bystander.lost(present)
        if present is not primary or probes.newest("server").timeline != timeline:
            cost.moved = "failover"
        elif primary.in_recovery() is not False or self.server_of(primary) != server:
            cost.moved = "restart"

    def try_row(self, cost: Cost) -> None:
        """Fills the cost in. Whatever the contender does is a result."""
        began, probes = time.monotonic(), None
        try:
            primary = self.whole_cluster()
            cost.version = self.contender.version()
            probes = Probes(self.contender, {}, primary)
            self.measure(cost, primary, probes)
        except Failure as failure:
            cost.problem = " ".join(str(failure).split())[-400:]
        finally:
            if probes:
                probes.stop()
        if cost.problem:
            self.close()
        cost.took_s = time.monotonic() - began


def due(name: str, entry: Entry, rows: list[str], plan: Plan, costs: Costs) -> Iterator[Cost]:
    for number in range(1, plan.rounds + 1):
        for row in rows:
            if len(costs.of(name, row)) < number and time.monotonic() < plan.end and (entry.kind.manager or row != "manager-2s"):
                yield Cost(name, row, number, plan.size(row), machine())


def run_contender(name: str, entry: Entry, plan: Plan, costs: Costs, turn: int) -> None:
    """turn: a file that it has locked as shared. It is alone on the machine while it has the exclusive lock."""
    def play(series: DisturbedSeries, rows: list[str]) -> None:
        for cost in due(name, entry, rows, plan, costs):
            series.try_row(cost)
            costs.add(cost)
            print(f"{cost}\n", end="", file=sys.stderr, flush=True)

    def new_series(load: str, own_disks: bool) -> contextlib.closing[DisturbedSeries]:
        return contextlib.closing(DisturbedSeries(entry, Database(0, plan.build, load), f"{plan.logs}/{name}-disturbed",
                                                  plan.keep, own_disks))
    os.setsid()     # a terminal's interrupt reaches it once, by measure()
    with contextlib.suppress(KeyboardInterrupt):
        with new_series("idle", True) as series:
            fcntl.flock(turn, fcntl.LOCK_EX if plan.one_by_one else fcntl.LOCK_SH)
            play(series, [row for row in plan.rows if row not in HEAVY])
            fcntl.flock(turn, fcntl.LOCK_EX)
            play(series, [row for row in plan.rows if row == SLOW_CHECKPOINT])
        with new_series("busy-8GB", False) as series:
            play(series, [row for row in plan.rows if row == BULK_LOAD])


def measure(entries: dict[str, Entry], plan: Plan, costs: Costs) -> None:
    """Each contender has a process, which appends to the file of costs."""
    workers = []
    Database(0, plan.build, "idle").prepare()
    try:
        for name, entry in entries.items():
            with open(costs.path, "a", encoding="utf-8") as turn:
                if not plan.one_by_one:
                    fcntl.flock(turn, fcntl.LOCK_SH)
                workers.append(multiprocessing.get_context("fork").Process(
                    target=run_contender, args=(name, entry, plan, costs, turn.fileno())))
                workers[-1].start()
        for worker in workers:
            worker.join()
    finally:
        for worker in workers:
            worker.terminate()
        for worker in workers:
            worker.join()
    if failed := [name for name, worker in zip(entries, workers) if worker.exitcode]:
        raise Failure(f"the trials of {', '.join(failed)} have ended with an error")
