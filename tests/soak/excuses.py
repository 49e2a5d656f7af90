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
SHARE = {"failure_timeout": 0.7, "lease_ttl": 0.4, "stall_timeout": 0.5}
DEFAULT_S = {"failure_timeout": 1, "lease_ttl": 2.5, "stall_timeout": 20}


@dataclass
class Harm:
    kind: str | None
    node: str
    seconds: float = 0


def excuse(harms, primary, members, module, limits_s):
    """Why these harms may end the primary's sessions; None if they may not. module: the fence module is in force."""
    own = [harm for harm in harms if harm.node == primary and harm.kind != "standby" or harm.kind in ("link", "majority")]
    away = {harm.node if harm.kind != "standby" else id(harm) for harm in harms if harm.kind and harm not in own}
    if any(harm.kind == "end" for harm in own):
        return "they end without a manager too"
    # Without the module, only a stop keeps a primary silent whose lease ends.
    if not module and (len(away) > 1 or away and (members == 2 or any(harm.kind for harm in own))):
        return "without the fence module, the primary may have lost its majority for longer than lease_ttl"
    counted = {"failure_timeout": ("silence", "link"), "stall_timeout": ("stall", "daemon"),
               "lease_ttl": () if module else ("silence", "link", "daemon", "majority")}
    for name, kinds in counted.items():
        if (seconds := sum(harm.seconds for harm in own if harm.kind in kinds)) > SHARE[name] * limits_s[name]:
            return f"{seconds:.1f} s are near or beyond {name}"
    return None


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
            if why := excuse(self.harms, bystander.node.name, len(self.cluster.nodes), self.module, limits_s):
                self.tell(f"the sessions are not judged: {why}")
                bystander.close()
            else:
                self.judge(bystander)
        self.bystander, self.harms, self.names, self.losses = None, [], [], []

    def judge(self, bystander):
        self.judged += 1
        if lost := bystander.lost(self.cluster.primary()):
            self.lose(f"lost on {bystander.node.name}: {', '.join(lost)} ({bystander.reasons[lost[0]]})")
        if self.losses:
            self.complaints.append(f"after {', '.join(self.names)}: {'; '.join(self.losses)}")
        self.tell(self.complaints[-1] if self.losses else "the sessions have lived")
