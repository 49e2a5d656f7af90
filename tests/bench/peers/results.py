"""The file of results: one line of JSON for each trial."""

import dataclasses
import json
import os
import statistics
from dataclasses import dataclass, field
from typing import NamedTuple

FAULTS = {"killed": "PostgreSQL killed", "lost": "host lost", "frozen": "host frozen", "switchover": "switchover"}
BUSY_LOADS = ("busy", "busy-8GB")  # by max_wal_size: PostgreSQL's default, and that of a tuned server
LOADS = ("idle", *BUSY_LOADS)
ROUTES = {"server": "at the server", "string": "string", "address": "address", "pgbouncer": "PgBouncer", "haproxy": "HAProxy"}


class Time(NamedTuple):
    seconds: float
    capped: bool  # the trial stopped waiting: the true time is longer

    def __str__(self) -> str:
        return f"{'>' if self.capped else ''}{self.seconds:.{2 if self.seconds < 10 else 1}f}"


def median(times: list[Time]) -> Time | None:
    """It is a lower bound too if a capped time could have moved it."""
    if not times:
        return None
    ordered = sorted(times)
    return Time(statistics.median(time.seconds for time in times), any(time.capped for time in ordered[:len(times) // 2 + 1]))


def worst(times: list[Time]) -> Time:
    return Time(max(times).seconds, any(time.capped for time in times))


@dataclass
class Result:
    contender: str
    load: str
    fault: str
    round: int
    scale: int
    machine: str
    version: str = ""
    outages: dict[str, Time] = field(default_factory=dict)  # by route
    later_wait_s: float | None = None   # the longest one at the server between the outage and full redundancy
    redundancy: Time | None = None
    login: Time | None = None           # a new connection by the string, while its first host is lost
    by_hand: bool = False               # an operator's commands have brought the old primary back
    lost: int | None = None             # acknowledged rows; None: no primary could be asked
    two_primaries_s: float = 0
    problem: str = ""                   # what ended the trial early
    took_s: float = 0


class Results:
    def __init__(self, path: str) -> None:
        self.path = path
        self.all: list[Result] = []
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                self.all = [self.parse(line, number) for number, line in enumerate(file, 1)]

    def parse(self, line: str, number: int) -> Result:
        try:
            result = Result(**json.loads(line))
            result.outages = {route: Time(*time) for route, time in result.outages.items()}
            result.redundancy = result.redundancy and Time(*result.redundancy)
            result.login = result.login and Time(*result.login)
        except (ValueError, TypeError, AttributeError) as error:
            raise ValueError(f"line {number} of {self.path} is no result: {error}") from error
        return result

    def add(self, result: Result) -> None:
        self.all.append(result)
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(json.dumps(dataclasses.asdict(result)) + "\n")

    def of(self, contender: str, load: str, fault: str) -> list[Result]:
        """The trials that came as far as their fault."""
        return [result for result in self.all
                if (result.contender, result.load, result.fault) == (contender, load, fault) and result.outages]

    def contenders(self) -> list[str]:
        """Ours come first."""
        return sorted({result.contender for result in self.all},
                      key=lambda name: (is_peer(name), name.startswith("baseline"), name))

    def times(self, contender: str, load: str, fault: str, what: str) -> list[Time]:
        """what: a route, "redundancy" or "login"."""
        found = [result.outages.get(what) if what in ROUTES else getattr(result, what)
                 for result in self.of(contender, load, fault)]
        return [time for time in found if time]

    def median(self, contender: str, load: str, fault: str, what: str = "server") -> Time | None:
        return median(self.times(contender, load, fault, what))


def is_peer(contender: str) -> bool:
    return not contender.startswith(("raftmgr", "baseline", "script"))
