"""How long no server acknowledged a commit after a loss of the primary, and whether the hosts lacked a processor."""

import bisect
import collections
import os
import threading

from place import alive
from shell import now_us

FACTOR = 2
LIMIT_MS = 20_000           # whatever status has estimated
SURE_MS = 2500              # beyond the limit: more than a lease or a Raft election that a busy machine has cost
PATIENCE_US = 12_000_000    # beyond the limit; then the harm is ended, and the outage was at least so long
STARVED_MS = 500            # of one second: half of failure_timeout
SAMPLES_PER_S = 4


def stalled_us(cgroup, kind):
    """The total of a line of cpu.pressure. "some": a process waited for a processor. "full": none of the group ran meanwhile."""
    try:
        with open(os.path.join(cgroup.path, "cpu.pressure"), encoding="ascii") as file:
            return next((int(line.rpartition("=")[2]) for line in file if line.startswith(kind)), 0)
    except OSError:     # the kernel does not count it, so nothing is excused
        return 0


class Pressure:
    """Finds the second in which a host of the place was longest without a processor."""

    def __init__(self, place):
        self.worst_ms = 0
        self.ending = threading.Event()
        threading.Thread(target=self.watch, args=(place,), daemon=True).start()

    def watch(self, place):
        totals = collections.defaultdict(lambda: collections.deque(maxlen=SAMPLES_PER_S + 1))
        while not self.ending.wait(1 / SAMPLES_PER_S):
            for host in list(place.hosts):
                totals[host].append(stalled_us(host.groups["programs"], "full"))
                self.worst_ms = max(self.worst_ms, (totals[host][-1] - totals[host][0]) // 1000)

    def stop(self):
        self.ending.set()
        return self.worst_ms


class Starvation:
    """For how long processes of a case were ready to run, and had no processor. Hosts of users do not share two cores."""

    def __init__(self, cgroup):
        self.cgroup = cgroup
        self.samples = []

    def sample(self):
        self.samples.append((now_us(), stalled_us(self.cgroup, "some")))

    def until(self, moment_us):
        """From the first sample to the first one after this moment."""
        return self.samples[min(bisect.bisect(self.samples, (moment_us, 0)), len(self.samples) - 1)][1] - self.samples[0][1]


class Outage:
    """It begins with the harm. It ends with the first commit on another node, or on a new server of the same node."""

    def __init__(self, step, node, estimate_ms):
        self.step = step
        self.node = node
        self.estimate_ms = estimate_ms
        self.old_pids = node.postgres_pids()
        self.gone_us = None
        self.starvation = Starvation(node.host.place.cgroup)
        self.begun_us = None
        self.result = None

    def begin(self):
        self.starvation.sample()
        self.begun_us = now_us()

    def watch(self, acks):
        """Returns whether it is over."""
        self.starvation.sample()
        if self.gone_us is None and not any(map(alive, self.old_pids)):
            self.gone_us = now_us()
        ends = [row.done_us for row in acks if row.sent_us > self.begun_us and
                (row.host != self.node.name or self.gone_us and row.sent_us > self.gone_us)]
        if ends:
            self.end(min(ends), True)
        elif now_us() > self.begun_us + limit_ms(self.estimate_ms) * 1000 + PATIENCE_US:
            self.end(now_us(), False)
        return self.result is not None

    def end(self, moment_us, whole):
        """whole: writes are back. Otherwise the next event has come, and the outage so far is all that can be judged."""
        self.result = {"step": self.step["number"], "what": self.step["what"], "estimate_ms": self.estimate_ms, "whole": whole,
                       "ms": (moment_us - self.begun_us) // 1000, "starved_ms": self.starvation.until(moment_us) // 1000}


def limit_ms(estimate_ms):
    """An estimate of 0 means that status had none."""
    return min(FACTOR * estimate_ms or LIMIT_MS, LIMIT_MS)


def too_long(outage, margin_ms=0):
    return outage["ms"] - outage["starved_ms"] > limit_ms(outage["estimate_ms"]) + margin_ms


def describe(outage):
    return (f"step {outage['step']}, {outage['what']}: no commit for {'' if outage['whole'] else 'at least '}{outage['ms']} ms"
            f" ({outage['starved_ms']} ms of it without a processor); status had estimated {outage['estimate_ms']} ms")
