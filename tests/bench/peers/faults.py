"""One trial: a fault on a whole cluster, its repair, and what the writers saw."""

import time
from collections.abc import Callable
from dataclasses import dataclass
from subprocess import Popen

from acks import Row
from cluster import Node
from peers.contender import Contender
from peers.database import Work
from peers.probes import Probes
from peers.results import Result, Time
from shell import Failure, now_us, wait_for

HOST_FAULTS = ("lost", "frozen")
BEGIN_S = 60
STEADY_US = 1_000_000   # an outage has ended when a route has been served for so long
DYING_US = 100_000      # sessions outlive their postmaster by a moment
AGAIN_US = 2_000_000    # after a switchover that was refused


@dataclass(frozen=True)
class Caps:
    """Seconds after which a trial stops waiting."""

    outage: float       # for a primary
    route: float        # for the other routes, once there is a primary. A failed host returns then at the latest
    redundancy: float
    routes: bool = True  # False: there are none beside the server and the string


def happens(condition: Callable[[], object], cap_s: float, poll_s: float = 0.05) -> bool:
    try:
        return bool(wait_for("it", condition, cap_s, poll_s))
    except Failure:
        return False


class Trial:
    def __init__(self, contender: Contender, routes: dict[str, str], primary: Node, fault: str, caps: Caps) -> None:
        self.contender = contender
        self.old = primary
        self.fault = fault
        self.caps = caps
        self.work = Work(contender.cluster, contender.database.scale)
        self.probes = Probes(contender, routes, primary)
        self.timeline = self.fault_us = self.asked_us = 0
        self.command: Popen[bytes] | None = None

    def prepare(self) -> None:
        def all_write(since_us: int) -> None:
            for route in self.probes.routes:
                wait_for(f"a commit by the route '{route}'",
                         lambda route=route: (row := self.probes.newest(route)) and row.sent_us > since_us, BEGIN_S)
        all_write(0)
        self.timeline = self.probes.newest("server").timeline
        self.work.begin(self.old)
        all_write(now_us() + STEADY_US)
        if self.probes.newest("server").timeline != self.timeline:
            raise Failure("it failed over before the fault")

    def ask_for_switchover(self) -> None:
        """Again and again, while the manager refuses: a standby may be too far behind."""
        if self.command is None or (self.command.poll() and now_us() > self.asked_us + AGAIN_US):
            self.asked_us = now_us()
            for target, _ in self.contender.standbys(self.old)[:1]:
                self.command = target.host.start(self.contender.switchover(self.old, target), "switchover.log")

    def strike(self) -> int:
        if self.fault == "killed":
            return self.old.kill_postmaster()
        if self.fault == "switchover":
            return now_us()
        moment = self.old.host.freeze()
        if self.fault == "lost":
            self.old.host.link(False)
            self.old.host.kill()
        return moment

    def repair(self) -> None:
        if self.fault == "frozen":
            self.old.host.thaw()
        if self.fault == "lost":
            self.old.host.inside(["ip", "-4", "address", "flush", "dev", "eth0", "dynamic"])
            self.old.host.link(True)
            self.contender.boot(self.old)
        if self.fault != "switchover":
            self.contender.rejoin(self.old, self.probes.primary())

    def is_after(self, row: Row) -> bool:
        """After a crash, a manager may start the same primary again."""
        return row.timeline > self.timeline or (self.fault == "killed" and row.sent_us > self.fault_us + DYING_US)

    def is_served(self, route: str) -> bool:
        return self.is_after(self.probes.newest(route))

    def has_primary(self) -> bool:
        if self.fault == "switchover" and not self.is_served("server"):
            self.ask_for_switchover()
        return self.is_served("server")

    def all_served(self) -> bool:
        return all(map(self.is_served, self.probes.routes))

    def outage(self, route: str, given_up_us: int) -> tuple[Time, int]:
        """Also returns the moment up to which it was counted."""
        back_us = min((row.done_us for row in self.probes.acks(route) if self.is_after(row)), default=given_up_us)
        if back_us < given_up_us:
            return Time(self.probes.longest_wait_s(route, self.fault_us, back_us + STEADY_US), False), back_us + STEADY_US
        if self.fault == "switchover" and not self.is_served("server"):
            return Time((given_up_us - self.fault_us) / 1e6, True), given_up_us
        return Time(self.probes.longest_wait_s(route, self.fault_us, given_up_us), True), given_up_us

    def time_login(self) -> Time:
        begun_us = now_us()
        self.contender.cluster.client.run([self.contender.pg("psql"), "-X", "-c", "", self.probes.string])
        return Time((now_us() - begun_us) / 1e6, False)

    def measure(self, result: Result) -> None:
        self.prepare()
        self.fault_us = repaired_us = self.strike()
        scripted = self.contender.replace(self.old, self.fault)
        has_primary = happens(self.all_served if scripted else self.has_primary, self.caps.outage)
        if has_primary:
            self.work.follow(self.probes.primary())
        if has_primary and self.fault in HOST_FAULTS:
            happens(self.all_served, self.caps.route)
        given_up_us = now_us()
        if has_primary and self.fault == "lost":
            result.login = self.time_login()
        if self.fault in HOST_FAULTS:
            repaired_us = now_us()
        self.repair()
        whole = scripted or happens(lambda: self.contender.is_redundant(self.probes.primary()), self.caps.redundancy, 0.25)
        if has_primary and not scripted:
            result.redundancy = Time((now_us() - repaired_us) / 1e6, not whole)
        if has_primary and self.fault not in HOST_FAULTS:
            happens(self.all_served, self.caps.route)
            given_up_us = now_us()
        time.sleep(STEADY_US / 1e6)
        end_us = now_us()
        self.close()
        self.count(result, given_up_us, end_us)

    def count(self, result: Result, given_up_us: int, end_us: int) -> None:
        for route in self.probes.routes:
            result.outages[route], counted_us = self.outage(route, given_up_us)
            if route == "server" and not result.outages[route].capped:
                result.later_wait_s = self.probes.longest_wait_s(route, counted_us, end_us)
        result.two_primaries_s = self.probes.two_primaries_s()
        result.lost = self.probes.count_lost(self.probes.primary())

    def close(self) -> None:
        self.probes.stop()
        self.work.stop()
