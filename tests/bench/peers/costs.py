"""What disturbances have cost the clients: a file with one line of JSON for each trial, and its table."""

import dataclasses
import json
import os
from collections import Counter
from dataclasses import dataclass, field

from disturbances import Bystander
from peers.goals import OURS
from peers.report import cell, print_list, print_table
from peers.results import Time

ROWS = {
    "bulk-load": "pgbench -i -s {size}",
    "disk-frozen": "the disk is frozen for 3 s",
    "slow-checkpoint": "a checkpoint of {size} MB at 10 MB/s",
    "processes": "a pool uses up processes for 12 s",
    "locks": "a session uses up locks for 12 s",
    "run-full": "/run is full for 12 s",
    "manager-2s": "the manager stands still for 2 s",
    "host-0.6s": "the host stands still for 0.6 s",
    "host-2s": "the host stands still for 2 s",
    "network-10s": "no network for 10 s",
}
BEYOND_LIMIT = ("host-2s",)     # a silence that is longer than failure_timeout
PLAIN = "postgres"
LEGEND = """Disturbances of a healthy primary. Each column counts the trials in which that was kept.
gap: seconds without a commit at the server: the median, and the worst in brackets."""


@dataclass
class Cost:
    contender: str
    row: str
    round: int
    size: int
    machine: str
    version: str = ""
    lost: list[str] = field(default_factory=list)   # of Bystander.THINGS
    moved: str = ""             # "failover" or "restart"
    cut_off: str = ""           # what the disturbance's own client was told
    gap_s: float | None = None  # None: the trial has not come so far
    lasted_s: float = 0
    problem: str = ""           # what ended the trial early, or why the cluster did not become whole
    took_s: float = 0

    @property
    def is_harmed(self) -> bool:
        return bool(self.lost or self.moved or self.cut_off or self.problem)

    def __str__(self) -> str:
        facts = [] if self.gap_s is None else [f"lost {', '.join(self.lost) or 'nothing'}", f"gap {self.gap_s:.2f}"]
        return (f"{self.contender}, {self.row} {self.round} ({self.took_s:.0f} s): " +
                "; ".join(filter(None, [*facts, self.moved, self.cut_off, self.problem])))


class Costs:
    def __init__(self, path: str) -> None:
        self.path = path
        self.all: list[Cost] = []
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                try:
                    self.all = [Cost(**json.loads(line)) for line in file]
                except (ValueError, TypeError) as error:
                    raise ValueError(f"{path} has a line that is no result: {error}") from error

    def add(self, cost: Cost) -> None:
        self.all.append(cost)
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(json.dumps(dataclasses.asdict(cost)) + "\n")

    def of(self, contender: str, row: str) -> list[Cost]:
        """The trials that were measured."""
        return [cost for cost in self.all if (cost.contender, cost.row) == (contender, row) and cost.gap_s is not None]

    def line(self, contender: str, row: str) -> list[str]:
        trials = self.of(contender, row)
        moves = Counter(cost.moved or "cut off" for cost in trials if cost.moved or cost.cut_off)
        return [contender, *(f"{sum(thing not in cost.lost for cost in trials)} of {len(trials)}" for thing in Bystander.THINGS),
                ", ".join(f"{count} {kind}" for kind, count in moves.items()) or "none",
                cell([Time(cost.gap_s, False) for cost in trials])]

    def show(self) -> bool:
        """Returns False if raftmgr has cost its clients something that it did not have to, or has not come through a trial."""
        names = sorted({cost.contender for cost in self.all}, key=lambda name: (name != PLAIN, name.startswith(OURS), name))
        print_list("Measured:", sorted({text for cost in self.all for text in (cost.machine, cost.version) if text}))
        print(f"\n{LEGEND}")
        lines = [["", "", *Bystander.THINGS, "failover or restart", "gap"]]
        for row, text in ROWS.items():
            for at, name in enumerate(name for name in names if self.of(name, row)):
                lines.append(["" if at else text.format(size=self.of(name, row)[0].size), *self.line(name, row)])
        print_table(lines)
        ours = [cost for cost in self.all if cost.contender == OURS and cost.row not in BEYOND_LIMIT and cost.gap_s is not None]
        needless = [cost for cost in ours if cost.is_harmed]
        if ours:
            print(f"\nGoal: no needless failover or restart: {'MISSED' if needless else 'met'}, "
                  f"{len(needless)} in {len(ours)} trials. A host that stands still for 2 s is beyond failure_timeout.")
        print_list("Needless:", list(map(str, needless)))
        broken = [cost for cost in self.all if cost.problem]
        print_list("Trials that ended early, or left the cluster broken:", list(map(str, broken)))
        return not needless and all(self.of(OURS, cost.row) for cost in broken if cost.contender == OURS)
