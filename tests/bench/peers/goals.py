"""raftmgr's goals, judged by the medians of one file of results, and where a peer is better."""

from collections.abc import Iterator
from typing import NamedTuple

from peers.results import BUSY_LOADS, FAULTS, LOADS, ROUTES, Results, Time, is_peer

OURS = "raftmgr"
ASYNC = "raftmgr-async"
VM = "raftmgr-vm"
BASELINES = ("baseline", "baseline-2")
FLOOR_FACTOR = 1.15


class Goal(NamedTuple):
    """Our time is at most factor * other + more_s."""

    text: str
    ours: Time | None
    other: Time | None
    factor: float = 1
    more_s: float = 0

    @property
    def verdict(self) -> str:
        if self.ours is None or self.other is None:
            return "not measured"
        if self.ours.seconds <= self.factor * self.other.seconds + self.more_s:
            return "open" if self.ours.capped else "met"
        return "open" if self.other.capped else "MISSED"

    @property
    def figures(self) -> str:
        if self.ours is None or self.other is None:
            return ""
        if self.more_s:
            return f"{self.ours} s against {self.other} s: {self.ours.seconds - self.other.seconds:+.2f} s"
        return f"{self.ours} s against {self.other} s: ratio {self.ours.seconds / self.other.seconds:.2f}"


def best(results: Results, names: list[str], load: str, fault: str, what: str) -> tuple[Time | None, str]:
    found = [(time, name) for name in names if (time := results.median(name, load, fault, what))]
    return min(found, default=(None, "none"))


def busy_goal(results: Results, load: str, fault: str) -> Goal:
    """The goal is a third of Patroni's outage, unless PostgreSQL's own work leaves no room for that."""
    ours, patroni, floor = (results.median(name, load, fault) for name in (OURS, "patroni-tuned", "script"))
    if floor and (not patroni or FLOOR_FACTOR * floor.seconds > patroni.seconds / 3):
        return Goal(f"{load}, {FAULTS[fault]}: {FLOOR_FACTOR} times the floor", ours, floor, FLOOR_FACTOR)
    return Goal(f"{load}, {FAULTS[fault]}: 1/3 of tuned Patroni", ours, patroni, 1 / 3)


def goals(results: Results) -> Iterator[Goal]:
    median = results.median
    tuned_peers = [name for name in results.contenders() if is_peer(name) and name.endswith("-tuned")]
    for fault in ("lost", "frozen"):
        ours = median(OURS, "idle", fault)
        peer, name = best(results, tuned_peers, "idle", fault, "server")
        yield Goal(f"idle, {FAULTS[fault]}: 1.3 s", ours, Time(1.3, False))
        yield Goal(f"idle, {FAULTS[fault]}: 0.5 s when tuned", median(f"{OURS}-tuned", "idle", fault), Time(0.5, False))
        yield Goal(f"idle, {FAULTS[fault]}: 1/8 of the fastest tuned peer ({name})", ours, peer, 1 / 8)
    for fault, text in FAULTS.items():
        for name in BASELINES:
            yield Goal(f"idle, {text}: no longer than the {name}", median(OURS, "idle", fault), median(name, "idle", fault))
    yield Goal("idle, host lost, timeouts for virtual machines: string 2.5 s more than the server",
               median(VM, "idle", "lost", "string"), median(VM, "idle", "lost"), more_s=2.5)
    yield Goal("idle, host lost, timeouts for virtual machines: a new connection in 2.5 s",
               median(VM, "idle", "lost", "login"), Time(2.5, False))
    yield Goal(f"busy-8GB, {FAULTS['killed']}: full redundancy sooner than tuned Patroni",
               median(OURS, "busy-8GB", "killed", "redundancy"), median("patroni-tuned", "busy-8GB", "killed", "redundancy"))
    for fault in ("killed", "switchover"):
        for load in BUSY_LOADS:
            yield busy_goal(results, load, fault)
    yield Goal("busy-8GB, switchover: no trial slower than tuned Patroni's median",
               max(results.times(OURS, "busy-8GB", "switchover", "server"), default=None),
               median("patroni-tuned", "busy-8GB", "switchover"))
    for fault, parts in (("killed", 3), ("lost", 2)):
        yield Goal(f"busy, {FAULTS[fault]}: full redundancy in 1/{parts} of tuned Patroni's time",
                   median(OURS, "busy", fault, "redundancy"), median("patroni-tuned", "busy", fault, "redundancy"), 1 / parts)
    for load in LOADS:
        for fault, text in FAULTS.items():
            more = {"address": 0.5, "pgbouncer": 0.5, "haproxy": 0.5, **({"string": 1.5} if fault == "lost" else {})}
            for route, more_s in more.items():
                yield Goal(f"{load}, {text}: {ROUTES[route]} {more_s} s more than the server",
                           median(OURS, load, fault, route), median(OURS, load, fault), more_s=more_s)
    for fault, text in FAULTS.items():
        yield Goal(f"busy, {text}: full redundancy as soon as Patroni", median(OURS, "busy", fault, "redundancy"),
                   best(results, ["patroni", "patroni-tuned"], "busy", fault, "redundancy")[0])


def defeats(results: Results) -> Iterator[str]:
    """Each median in which a peer, tuned or not, beats raftmgr with its defaults."""
    peers = list(filter(is_peer, results.contenders()))
    for load in LOADS:
        for fault, text in FAULTS.items():
            for what, label in {**ROUTES, "redundancy": "full redundancy"}.items():
                ours = results.median(OURS, load, fault, what)
                theirs, name = best(results, peers, load, fault, what)
                if ours and theirs and not theirs.capped and (ours.capped or theirs.seconds < ours.seconds):
                    yield f"{load}, {text}, {label}: {name} {theirs} s, raftmgr {ours} s"


def harm(results: Results) -> list[str]:
    """The trials in which raftmgr has broken a promise. Without a synchronous standby, the loss of a host may cost rows."""
    return [f"{result.contender}, {result.load}, {FAULTS[result.fault]}, round {result.round}" for result in results.all
            if result.contender.startswith(OURS) and (result.lost or result.two_primaries_s) and
            (result.contender != ASYNC or result.fault in ("killed", "switchover"))]
