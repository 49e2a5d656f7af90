"""The only way for a scenario to get longer timeouts than users get.

A longer timeout hides a needless failover. So a scenario must say which of its own steps needs the time. A failover on a
quiet machine is a fault of raftmgr, and no reason.
"""

import re

import manual
from shell import Hopeless, duration_us

TIMEOUTS = ("failure_timeout", "stall_timeout", "lease_ttl", "guard_kill_time", "raft_election_timeout")
DEFAULTS = {name: re.search(rf'^POLICY\({name},.*?"(.*?)"', manual.read("src", "core", "settings", "settings.def"), re.M)[1]
            for name in TIMEOUTS}


def check_timeouts(settings, granted):
    """Fails if a timeout of these settings is longer than the one that was granted, or else than its default."""
    for name, limit in {**DEFAULTS, **granted}.items():
        if settings.get(name) and duration_us(settings[name]) > duration_us(limit):
            raise Hopeless(f"{name} = {settings[name]} is longer than {limit}. If the scenario needs that, give it "
                           f'patient=Patience("the reason", {name}="{settings[name]}")')


class Patience:
    """The value of @scenario(patient=...): a reason, and the timeouts that each cluster of the scenario gets."""

    def __init__(self, why, **timeouts):
        if not why or not timeouts or not set(timeouts) <= set(TIMEOUTS):
            raise ValueError(f"Patience needs a reason, and one or more of {', '.join(TIMEOUTS)}")
        self.why = why
        self.timeouts = timeouts

    def __str__(self):
        return f"{self.why} ({', '.join(f'{name} = {value}' for name, value in self.timeouts.items())})"


# Reasons that scenarios of several files share.
WRITES_ALONE = Patience("the primary must write for seconds after its last renewal of the lease", failure_timeout="4s",
                        lease_ttl="6s")
STANDBY_HELD = Patience("a standby that the test holds up must stay synchronous", failure_timeout="4s", lease_ttl="6s")
COMMITS_WAIT = Patience("commits must wait for one suspended standby during the whole test", failure_timeout="30s",
                        lease_ttl="60s")
HOST_COPIED = Patience("a host stays frozen while the test copies its data", failure_timeout="4s", lease_ttl="6s")
EARLY_RELEASE = Patience("releases before 0.4.0 take any short stall for a failure", failure_timeout="4s", lease_ttl="8s")
