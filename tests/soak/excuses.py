"""Did the sessions of the primary have to end? The rule, and the bystander that tells whether they did.

A period lasts from one whole cluster to the next. Each event of it is a harm of one of these kinds:

    None        it harms no member
    end         it ends the sessions of its node, also without a manager
    standby     a standby is away, whichever node the step names
    silence     its host answers nothing
    link        two data nodes do not reach each other
    stall       its server stalls, and its host answers
    daemon      its daemon stalls or is dead
    restart     its daemon restarts in good order
    majority    the primary reaches no majority, and nobody else does
"""

from dataclasses import dataclass

from disturbances import Bystander
from shell import now_us

# Of each limit, so much of a harm must be lived through. The rest is for the last sign of life before it, and the first after it.
SHARE = {"failure_timeout": 0.7, "lease_ttl": 0.4, "stall_timeout": 0.7}
DEFAULT_S = {"failure_timeout": 1, "lease_ttl": 2.5, "stall_timeout": 20}


@dataclass
class Harm:
    kind: str | None
    node: str
    seconds: float = 0


def excuse(harms, primary, members, module, limits_s):
    """What of Bystander.THINGS these harms may cost, and why. module: the fence module is in force."""
    def beyond(name, some):
        seconds = sum(harm.seconds for harm in some)
        return seconds > SHARE[name] * limits_s[name] and f"{seconds:.1f} s are near or beyond {name}"

    def own(*kinds):
        return [harm for harm in harms if harm.kind in kinds and (harm.node == primary or harm.kind in ("link", "majority"))]
    mine = own("end", "silence", "link", "stall", "daemon", "restart", "majority")
    others = [harm for harm in harms if harm.kind and harm not in mine]
    away = {harm.node if harm.kind != "standby" else id(harm) for harm in others}
    outvoted = len(away) > 1 or away and (members == 2 or mine)
    why = own("end") and "they end without a manager too" or \
        beyond("failure_timeout", own("silence", "link")) or beyond("stall_timeout", own("stall", "daemon"))
    if not why and not module:  # only a stop keeps such a primary silent when its lease ends
        why = beyond("lease_ttl", own("silence", "link", "daemon", "majority")) or outvoted and "it may have lost its majority"
    if why:
        return Bystander.THINGS, why
    # A primary that gets no lease for so long may have been replaced, and its clients have to learn of that.
    if why := beyond("stall_timeout", own("silence", "link", "daemon", "majority") + (others if outvoted else [])):
        return ("session", "transaction"), why
    return (), ""


class Watch:
    """Keeps a bystander on the primary for each period in which sessions may have to live."""

    def __init__(self, cluster, tell):
        self.cluster = cluster
        self.tell = tell
        self.bystander = None
        self.module = False
        self.harms = []
        self.names = []     # of the events
        self.losses = []    # that they have seen themselves
        self.judged = 0     # periods without an excuse
        self.complaints = []

    def begin(self, primary):
        """The cluster is whole."""
        self.module = primary.runs_module()
        self.bystander = Bystander(primary)

    def note(self, name, kind, node):
        """A harm begins. Returns what notes its end."""
        harm, begun_us = Harm(kind, node.name), now_us()
        self.harms.append(harm)
        self.names.append(f"{name} on {node.name}")

        def end():
            harm.seconds = (now_us() - begun_us) / 1e6
        return end

    def lose(self, text):
        self.losses.append(text)

    def conclude(self):
        """The cluster is whole again."""
        if bystander := self.bystander:
            limits_s = {**DEFAULT_S, **self.cluster.limits_s}
            excused, why = excuse(self.harms, bystander.node.name, len(self.cluster.nodes), self.module, limits_s)
            if excused:
                self.tell(f"not judged: {', '.join(excused)}; {why}")
            if excused != Bystander.THINGS:
                self.judge(bystander, excused)
            bystander.close()
        self.bystander, self.harms, self.names, self.losses = None, [], [], []

    def judge(self, bystander, excused):
        self.judged += 1
        if lost := [thing for thing in bystander.lost(self.cluster.primary()) if thing not in excused]:
            self.lose(f"lost on {bystander.node.name}: {', '.join(lost)} ({bystander.reasons[lost[0]]})")
        if self.losses:
            self.complaints.append(f"after {', '.join(self.names)}: {'; '.join(self.losses)}")
        self.tell(self.complaints[-1] if self.losses else "the sessions have lived")
