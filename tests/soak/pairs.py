"""The pairs of features, states and operations, and the choice of seeds that cover them. No server runs here."""

import collections
import itertools

import draws

SEEDS = range(1, 4001)
# A feature is a value of a draw. That something is absent counts only where the absence changes raftmgr's behaviour.
FEATURES = {
    "nodes": "2 3", "witness": "yes no", "untrusted": "yes", "durability": "quorum strict async", "module": "on off",
    "rejoin": "clone", "adopted": "yes", "archive": "script pgbackrest streamed", "checksums": "yes no", "pooler": "yes",
    "tablespace": "yes", "failover_slots": "1 3 60", "plain_slots": "1 3 60", "consumers": "running idle away one-leaves",
    "physical_slots": "yes", "delayed": "yes", "cascaded": "yes", "standby_cluster": "yes", "parameter": "yes",
}
# A state must meet each operation. It need not meet each feature, which would take twice as many cases.
STATES = [f"{name}={value}" for name, values in draws.STATES.items() for value in list(values)[1:]]
LEAVE_SLOTS = ("switchover", "reboot", "restart-all", "raising")    # they move the primary, and rewind no node
OPERATIONS = (*draws.OPERATIONS, "upgrade", "restore")
SLOTS = ("failover_slots", "plain_slots", "consumers", "physical_slots", "new_table", "late_copies", "leftovers", "one_host")
# No case has these pairs, for these reasons.
EXCLUDED = {
    ("untrusted=yes", "witness=no"): "only a witness can be untrusted",
    ("cascaded=yes", "nodes=2"): "a cascade needs three data nodes",
    ("durability=strict", "nodes=2"): "the product refuses a rebuild, and the check before a reboot, without a second standby",
    ("archive=streamed", "restore"): "the soak restores only from an archive that archive_command fills",
}


def on_major(values, major, majors):
    """Lets the steps of a seed run on this version. An upgrade comes from the one before, unless that would cost the failover
    slots: then it goes to the next one."""
    values = {**values, "major": str(major)}
    earlier, later = [each for each in majors if each < major], [each for each in majors if each > major]
    if values["change"] != "upgrade":
        return values
    if earlier and (not later or earlier[-1] >= draws.FAILOVER_SLOTS_MAJOR):
        return {**values, "major": str(earlier[-1]), "change.when": "first"}
    return {**values, "change.when": "last"} if later else {**values, "change": "none"}


def features_of(case):
    has_consumers = case["failover_slots"] != "0" or case["plain_slots"] != "0"
    return [f"{name}={case[name]}" for name, values in FEATURES.items()
            if case[name] in values.split() and (name != "consumers" or has_consumers)]


def pairs_of(features, operations):
    """Features count as a pair only if an operation has met them."""
    if not operations:
        return set()
    return {*itertools.combinations(sorted(features), 2), *itertools.product(features, operations)}


def planned(case):
    work = [each if isinstance(each, str) else each["what"] for each in draws.agenda(case)]
    first = work.index("upgrade") if "upgrade" in work and case["change.when"] == "first" else 0   # on the wanted version
    states = [state for name in draws.STATES if (state := f"{name}={case[name]}") in STATES]
    return pairs_of(features_of(case), set(work[first:]) & set(OPERATIONS)) | {
        (state, name) for at, name in enumerate(work) for state in states
        if at >= first and name in OPERATIONS and (state != "leftovers=yes" or at > 0 and work[at - 1] in LEAVE_SLOTS)}


def all_pairs(only_slots):
    features = [f"{name}={value}" for name, values in FEATURES.items() for value in values.split()]
    names = {pair: [each.partition("=")[0] for each in pair]
             for pair in pairs_of(features, OPERATIONS) | set(itertools.product(STATES, OPERATIONS))}
    return {pair for pair, (one, other) in names.items() if one != other and (not only_slots or one in SLOTS or other in SLOTS)}


def listing(pairs):
    """One line for each second half, which is the operation if there is one."""
    firsts = collections.defaultdict(list)
    for first, second in sorted(pairs):
        firsts[second].append(first)
    return [f"    {second} with {', '.join(found)}" for second, found in sorted(firsts.items())]


class Cover:
    """candidates: the cases that may be chosen, by their names."""

    def __init__(self, candidates, major, only_slots=False):
        self.candidates = dict(candidates)
        self.major = major
        self.excluded = {pair: why for pair, why in EXCLUDED.items() if pair in all_pairs(only_slots)}
        self.wanted = all_pairs(only_slots) - set(EXCLUDED)
        self.missing = set(self.wanted)
        self.refusals = {}  # the message, by the pair

    def choose(self):
        """Takes the case that adds the most missing pairs, until none adds any. No case is chosen twice."""
        chosen, left = {}, set(self.missing)
        gains = {name: planned(case) & left for name, case in self.candidates.items()}
        while gains := {name: gain for name, pairs in gains.items() if (gain := pairs & left)}:
            best = max(gains, key=lambda name: len(gains[name]))
            left -= gains[best]
            chosen[best] = self.candidates.pop(best)
        return chosen

    def add(self, case, result):
        """Counts what a case has really done. result is None if it has not run."""
        ran = [(name, states) for name, major, states in (result or {}).get("ran", ())
               if major == self.major or name == "upgrade"]
        self.missing -= {(state, name) for name, states in ran for state in states}
        features = features_of(case)
        if not any(name.startswith("lowering") for name, _ in ran):
            features = [each for each in features if each != "parameter=yes"]
        self.missing -= pairs_of(features, {name for name, _ in ran} & set(OPERATIONS))
        for operation, message in (result or {}).get("refused", {}).items():
            self.refusals.update({(feature, operation): message
                                  for feature in features + [f"{name}={case[name]}" for name in draws.STATES]})

    def report(self):
        """Lines for people."""
        refused = collections.defaultdict(set)
        for pair in self.missing & set(self.refusals):
            refused[self.refusals[pair]].add(pair)
        lines = [f"left out, because {why}: {' with '.join(pair)}" for pair, why in self.excluded.items()]
        for message, pairs in sorted(refused.items()):
            lines += [f"refused by the product ({message}):", *listing(pairs)]
        if others := self.missing - set(self.refusals):
            lines += ["not run:", *listing(others)]
        return [*lines, f"{len(self.wanted - self.missing)} of {len(self.wanted)} pairs have run on PostgreSQL {self.major}"]
