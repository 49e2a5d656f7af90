"""One loss of the primary for which status had an estimate, and how long no server acknowledged a commit after it."""

import bisect
import os

from place import alive
from shell import now_us

FACTOR = 2
SURE_MS = 2500              # beyond the limit: more than a lease or a Raft election that a busy machine has cost
PATIENCE_US = 12_000_000    # beyond the limit; then the harm is ended, and the outage was at least so long


class Starvation:
    """For how long processes of a case were ready to run, and had no processor. Hosts of users do not share two cores."""

    def __init__(self, cgroup):
        self.path = os.path.join(cgroup.path, "cpu.pressure")
        self.samples = []

    def sample(self):
        try:
            with open(self.path, encoding="ascii") as file:
                total_us = int(file.readline().rpartition("=")[2])
        except OSError:     # a kernel that does not count it: all time counts
            total_us = 0
        self.samples.append((now_us(), total_us))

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
        elif now_us() > self.begun_us + FACTOR * self.estimate_ms * 1000 + PATIENCE_US:
            self.end(now_us(), False)
        return self.result is not None

    def end(self, moment_us, whole):
        """whole: writes are back. Otherwise the next event has come, and the outage so far is all that can be judged."""
        self.result = {"step": self.step["number"], "what": self.step["what"], "estimate_ms": self.estimate_ms, "whole": whole,
                       "ms": (moment_us - self.begun_us) // 1000, "starved_ms": self.starvation.until(moment_us) // 1000}


def too_long(outage, margin_ms=0):
    return outage["ms"] - outage["starved_ms"] > FACTOR * outage["estimate_ms"] + margin_ms


def describe(outage):
    return (f"step {outage['step']}, {outage['what']}: no commit for {'' if outage['whole'] else 'at least '}{outage['ms']} ms"
            f" ({outage['starved_ms']} ms of it without a processor); status had estimated {outage['estimate_ms']} ms")
