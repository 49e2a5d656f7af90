"""A case is a table of named values. This file draws one from a seed, reads one from a text, and prints it.

Each name has a random stream of its own, so a new draw changes no other. The first value of each draw is the plain one:
a text that does not name a draw means that value, and shrinking goes towards it.
"""

import random

import parameters
from lasting_faults import FAULTS

STEPS = 5
NEWEST = 19
PARAMETER_CHANGES = 0.3     # the chance of each setting of PostgreSQL to differ from its default


def chance(yes):
    return {"no": 1 - yes, "yes": yes}


INSTALLATION = {
    "major": {"15": 2, "13": 2, "14": 1, "16": 1, "17": 3, "18": 3, "19": 2},
    "nodes": {"2": 4, "3": 5, "4": 1},
    "witness": {"yes": 3, "no": 2},
    "untrusted": chance(0.5),                   # the witness, as in the README
    "durability": {"quorum": 3, "strict": 1, "async": 1},
    "synchronous_count": {"1": 5, "2": 1},
    "module": {"on": 2, "off": 1},
    "rejoin": {"rewind": 5, "clone": 1},
    "adopted": chance(0.4),
    "archive": {"none": 4, "script": 4, "careful-script": 2, "pgbackrest": 2, "streamed": 2},
    "archive_set_by": {"file": 1, "rmctl": 1},
    "archive_mode": {"on": 5, "always": 1},
    "restore_command": chance(0.5),
    "segment_mb": {"1": 5, "4": 2, "16": 1},
    "checksums": {"yes": 2, "no": 1},
    "pooler": chance(0.15),
    "slot": {"none": 4, "physical": 1, "logical": 1, "subscriber": 0},
    "tablespace": chance(0.25),
    "stall_timeout": {"default": 2, "2s": 1},   # so that a stall of a step can outlast it
    "links": chance(0.2),                       # the hosts are at different sites: LINKS
    "state_on_disk": chance(0.5),               # the state directory freezes and slows down with the data
}
# What lasts for days in real installations, and holds whenever an operation begins: untidy.py.
STATES = {
    "down": chance(0.3),                        # a standby's host is off
    "new_table": {"no": 2, "copying": 1, "catching-up": 1.5},   # of a subscription: new_tables.py
    "late_copies": chance(0.6),                 # the standbys see the slot of that table too late for a copy
    "leftovers": chance(0.5),                   # the operator follows the advice about slots only after the last operation
    "settings": {"default": 2, "feedback": 1, "short-delay": 1, "both": 1},     # hot_standby_feedback; a delay of a minute
    "one_host": chance(0.4),                    # a consumer knows only the host on which its slot was created
    "previous_release": chance(0.4),            # it has founded the cluster
}
# Only the kind `pairs` draws these, so the seeds of the other kinds keep their cases. Each of them turns `week` on.
FEATURES = {
    "failover_slots": {"0": 2, "1": 3, "3": 3, "60": 3, "200": 0},
    "plain_slots": {"0": 4, "1": 3, "3": 3, "60": 2.5, "200": 0},
    "consumers": {"running": 4, "idle": 3, "away": 3, "one-leaves": 3},    # of the logical slots: consumers.py
    "physical_slots": chance(0.5),              # two other programs stream WAL
    "delayed": chance(0.45),                    # one more data node, which applies WAL after an hour
    "cascaded": chance(0.4),                    # n3 streams from n2
    "standby_cluster": chance(0.3),
    "parameter": chance(0.35),                  # max_connections is raised before the first step, and lowered before the last
    **STATES,
    "week": {"no": 0, "yes": 1},                # an operator looks at the cluster after each step: week.py
}
FAILOVER_SLOTS_MAJOR = 17
# Of the link between each host and the switch, in each direction. A round trip between two hosts passes four such ways.
LINK = {"delay_ms": {"0": 2, "2": 1, "8": 3, "20": 1}, "loss_percent": {"0": 3, "0.1": 1, "0.5": 2},
        "mbit": {"0": 3, "200": 1, "50": 2}}
LINKS = {f"link{number}.{name}": weights for number in range(1, 6) for name, weights in LINK.items()}
LOAD = {
    "load": {"trickle": 3, "none": 2, "heavy": 1, "light": 0},
    "load.large_records": chance(0.2),
    "load.ddl": chance(0.3),
    "load.prepared": chance(0.3),
    "load.subtransactions": chance(0.3),
    "load.long_queries": chance(0.25),
}
EVENTS = {
    "crash": 10, "backend-killed": 3, "power-cut": 14, "blackout": 2, "stopped-by-hand": 2, "site-lost": 3,
    "cable": 6, "partition": 5, "deaf": 2, "replication-cut": 2,
    "freeze": 4, "disk-hangs": 2, "daemon-stalls": 2, "daemon-killed": 3, "daemon-restarted": 2,
    "switchover": 7, "restart": 3, "restart-all": 1, "reinit": 1, "sessions-ended": 2,
    "config-tool": 10, "alter-system": 4, "config-set": 2, "reboot": 0, "failover": 0, "pause": 0, "demotion": 0,
}
OPERATIONS = {"switchover": 4, "failover": 4, "reboot": 3, "restart-all": 3, "reinit": 3, "pause": 3, "demotion": 2}
DISTURBANCES = {
    "bulk-load": 3, "slow-checkpoint": 3, "disk-frozen": 6, "processes-used-up": 3, "locks-used-up": 3, "run-full": 3,
    "temporary-file": 2, "host-pauses": 4, "network-away": 4, "majority-away": 1, "standby-flaps": 3,
}
LOGICAL_EVENTS = {"reboot": 5, "switchover": 5, "reinit": 3, "restart-all": 1, "crash": 3, "power-cut": 3, "partition": 3,
                  "replication-cut": 2}
ON_DISKS = ("bulk-load", "slow-checkpoint", "disk-frozen", "temporary-file")
STEP = {
    "who": {"primary": 14, "standby": 4, "leader": 1, "last": 1},
    "which": {"0": 1, "1": 1, "2": 1},          # of the standbys, for `who` and `hold`
    "when": {"whole": 6, "at-once": 3, "fence": 1, "elect": 1, "promotion": 1, "writes": 4, "rejoin": 2},
    "after_ms": {"0": 4, "50": 2, "400": 3, "2000": 1},
    "lasts_ms": {"long": 6, "300": 1, "1200": 1, "3000": 1},
    "amid": {"nothing": 10, "large-record": 6, "checkpoint": 1, "vacuum-full": 1, "new-segment": 1, "base-backup": 1},
    "hold": {"nothing": 12, "postmaster": 2, "daemon": 1, "walreceiver": 1, "startup": 1},
    "tool": chance(0.35),                       # a configuration tool has just run
    "lag": chance(0.4),                         # the primary sends no WAL for a moment before the event
    "statement": {"reset-all": 1, "primary_conninfo": 1, "restart_after_crash": 1, "synchronous_standby_names": 1},
}
# After the steps.
CHANGE = {
    "change": {"none": 17, "restore": 1.6, "drill": 0.9, "upgrade": 0.5},
    "change.fault": {"sound": 5, "slow": 5, "stuck": 2, "lacks-one": 1, "lacks-nine": 1, "unreadable": 2, "cut-short": 1,
                     "garbled": 1, "backup-garbled": 1, "backup-cut-short": 1, "stray-timeline": 3, "foreign-backup": 1,
                     "foreign-segment": 1},
    "change.on": {"primary": 1, "standby": 1},
    "change.backups": {"1": 2, "2": 1},         # the second one is from after the steps
    "change.format": {"plain": 2, "tar": 1},
    "change.target": {"latest": 4, "time": 3, "lsn": 1, "name": 1},
    "change.mark": {"12": 2, "7": 2, "1": 1},   # the target lies behind this one of twelve rows
    "change.disaster": chance(0.35),            # all nodes have lost their data
    "change.then": {"commit": 3, "cancel": 1, "undo": 3},
    "change.amcheck": chance(0.3),
    "change.to": {"next": 1, "newest": 1},
    "change.when": {"last": 1, "first": 0},     # with `week`, the steps can follow it
}
# In place of the steps: one fault that is never repaired.
LASTING = {
    "lasting": {"none": 1, **dict.fromkeys(FAULTS, 0)},
    "lasting.who": {"primary": 5, "standby": 2.5, "witness": 2.5, "leader": 1},
    "lasting.from": {"all": 2, "data": 1, "one": 1},    # the members at the other end of a faulty link
    "lasting.failover": {"automatic": 14, "manual": 5, "priority-0": 1},
    "lasting.after_ms": {"4000": 4, "0": 1},    # at first, the primary still leads Raft
    "lasting.pool": chance(0.5),                # beside the new clients, others keep their sessions open
    "lasting.setting": chance(0.5),             # after the fault, an operator changes a setting of the cluster
    "lasting.second": {"primary": 3, "standby": 2, "leader": 1},    # the host that is lost if status says "survivable"
}
UNUSED_BY = {
    "none": tuple(CHANGE),
    "restore": ("change.amcheck", "change.to"),
    "drill": ("change.target", "change.mark", "change.disaster", "change.then", "change.to"),
    "upgrade": ("change.backups", "change.format", "change.target", "change.mark", "change.disaster", "change.amcheck"),
}
BACKUP_NEWEST = 18          # no pgBackRest of `make pg18` knows a later version


def all_draws(step_chances, events, more=None):
    """The weights of the values, by the name of the draw."""
    draws = {**INSTALLATION, **LINKS, **LOAD, **CHANGE, **LASTING,
             **{name: {**dict.fromkeys(weights, 0), next(iter(weights)): 1} for name, weights in FEATURES.items()}}
    for name, (_, *values) in parameters.DRAWN.items():
        draws[f"pg.{name}"] = {"default": 1 - PARAMETER_CHANGES, **{value: PARAMETER_CHANGES / len(values) for value in values}}
    for number, happens in zip(range(1, STEPS + 1), step_chances):
        draws[f"{number}.what"] = {"nothing": (1 - happens) * sum(events.values()),
                                   **{event: weight * happens for event, weight in events.items()}}
        draws.update({f"{number}.{name}": weights for name, weights in STEP.items()})
    return {**draws, **(more or {})}


DRAWS = all_draws((1, 1, 0.8, 0.4, 0.15), {**EVENTS, **DISTURBANCES})
NO_CHANGE = {"change": {"none": 1}}
# What --kind chooses.
KINDS = {
    "all": DRAWS,
    "plain": {**DRAWS, **NO_CHANGE},
    "disturbances": all_draws((1, 1, 0.5, 0, 0), {**DISTURBANCES, "daemon-stalls": 4, "daemon-killed": 4, "disk-hangs": 2}, {
        **NO_CHANGE, "stall_timeout": {"default": 1}, "module": {"on": 5, "off": 1}, "adopted": chance(0.1),
        **{f"{number}.when": {"whole": 1} for number in range(1, STEPS + 1)}}),
    "changes": all_draws((0.55, 0.15, 0, 0, 0), {**EVENTS, **{name: 2 * weight for name, weight in DISTURBANCES.items()}}, {
        "change": {name: weight for name, weight in CHANGE["change"].items() if name != "none"},
        "archive": {**INSTALLATION["archive"], "pgbackrest": 1},
        "nodes": {"2": 5, "3": 1}, "segment_mb": {"1": 7, "4": 1}, "load": {"trickle": 8, "none": 11, "heavy": 1}}),
    "logical": {
        name: weights if name[0].isdigit() or name in ("durability", "module", "load.ddl") else {next(iter(weights)): 1}
        for name, weights in all_draws((1, 1, 0.7, 0.2, 0), LOGICAL_EVENTS).items()} | {
        "slot": {"subscriber": 1}, "major": {"18": 3, "17": 1}, "nodes": {"2": 2, "3": 1},
        **{f"{number}.{name}": {next(iter(STEP[name])): 1}
           for number in range(1, STEPS + 1) for name in ("hold", "tool", "amid")}},
    "lasting": {
        **{name: {next(iter(weights)): 1} for name, weights in DRAWS.items()}, **LASTING,
        **{name: INSTALLATION[name] for name in ("major", "untrusted", "durability", "state_on_disk")},
        "lasting": {name: fault.weight for name, fault in FAULTS.items()},
        "nodes": {"2": 13, "3": 4, "4": 3}, "witness": {"yes": 1, "no": 1}, "module": {"on": 5, "off": 1}},
    "pairs": {
        **{name: {next(iter(weights)): 1} for name, weights in DRAWS.items()}, **FEATURES,
        **{f"{number}.{name}": weights for number in range(1, 5) for name, weights in (
            ("what", OPERATIONS), ("which", {"0": 1, "1": 1}), ("lasts_ms", {"long": 1, "300": 1}))},
        **{name: chance(0.45) for name in ("untrusted", "adopted", "checksums", "pooler", "tablespace", "restore_command")},
        "major": {"18": 1}, "load": {"light": 1}, "nodes": {"2": 4, "3": 1}, "witness": {"yes": 2, "no": 1},
        "durability": {"quorum": 4, "strict": 3, "async": 3}, "module": {"on": 3, "off": 2}, "rejoin": {"rewind": 3, "clone": 2},
        "archive": {"none": 1, "script": 2, "pgbackrest": 3, "streamed": 3}, "change.on": CHANGE["change.on"],
        "change": {"none": 2, "restore": 1, "upgrade": 1}, "change.when": {"last": 1, "first": 1}},
}
PLAIN = {name: next(iter(weights)) for name, weights in DRAWS.items()}


def draw(seed, draws=None):
    """All values of a seed. They may not fit together yet: see fit()."""
    return {name: random.Random(f"{seed}/{name}").choices(list(weights), list(weights.values()))[0] if len(weights) > 1
            else next(iter(weights)) for name, weights in (draws or DRAWS).items()}


def parse(lines):
    """The values of lines `name=value`. A setting of PostgreSQL and a time may have any value."""
    values = {}
    for line in filter(None, (line.partition("#")[0].strip() for line in lines)):
        name, _, value = (part.strip() for part in line.partition("="))
        if name not in DRAWS:
            raise ValueError(f"there is no draw '{name}'")
        if value not in DRAWS[name] and not (name.startswith("pg.") and value) and not (name.endswith("_ms") and value.isdigit()):
            raise ValueError(f"{name} is one of: {', '.join(DRAWS[name])}")
        values[name] = value
    return values


def fit(values):
    """A whole case. What cannot be, or has no effect, becomes plain. So the rest are the draws that may matter."""
    case = {**PLAIN, **values}

    def plain(*names):
        case.update({name: PLAIN[name] for name in names})
    major = int(case["major"])
    plain(*(f"pg.{name}" for name, (since, *_) in parameters.DRAWN.items() if major < since))
    fit_lasting(case, plain)
    fit_features(case, plain)
    if case["archive"] == "pgbackrest" and major + (case["change"] == "upgrade") > BACKUP_NEWEST:
        case["archive"] = "script"
    fit_change(case, plain)
    fit_disturbances(case, plain)
    if case["archive"] in ("none", "streamed"):
        plain("archive_set_by", "restore_command")
    if case["archive"] == "careful-script":                 # backup-tools.md asks for it
        case["restore_command"] = "yes"
    if case["archive"] != "script":
        plain("archive_mode")
    if case["nodes"] == "2" or case["durability"] == "async":
        plain("synchronous_count")
    if case["witness"] == "no":
        plain("untrusted")
    hosts = int(case["nodes"]) + (case["witness"] == "yes") if case["links"] == "yes" else 0
    plain(*list(LINKS)[hosts * len(LINK):])
    padding_mbit = 8 * int(case["segment_mb"]) * int(case["nodes"]) / 3     # each switch sends a whole segment
    if case["pg.archive_timeout"] == "3s" and any(0 < int(case[f"link{n + 1}.mbit"]) < 2 * padding_mbit for n in range(hosts)):
        plain("pg.archive_timeout")                         # a standby could not catch up
    if case["slot"] == "subscriber" and not survives_a_loss(case):  # the check before a reboot would never pass
        case["nodes"] = "3"
    if case["slot"] in ("logical", "subscriber"):
        case["pg.wal_level"] = "logical"
    if case["load"] == "none":
        plain(*(name for name in LOAD if name != "load"))
    first = True
    for number in range(1, STEPS + 1):
        plain(*(f"{number}.{name}" for name in unused(step_of(case, number), first)))
        if (what := case[f"{number}.what"]) != "nothing":
            first = what in DISTURBANCES or what == "site-lost"
    return case


def fit_features(case, plain):
    whats = {step["what"] for step in steps(case)}
    if case["lasting"] != "none":
        plain(*FEATURES)
    if "demotion" in whats:
        case["standby_cluster"] = "yes"
    if any(case[name] != PLAIN[name] for name in FEATURES):
        case["week"] = "yes"
    if case["week"] == "no":
        plain("change.when")
        return
    plain("slot", "change.disaster")
    if int(case["major"]) < FAILOVER_SLOTS_MAJOR:
        case.update(plain_slots=max(case["plain_slots"], case["failover_slots"], key=int), failover_slots="0")
    fit_states(case, plain)
    if case["failover_slots"] == case["plain_slots"] == "0":
        plain("consumers")
    if has_logical_slots(case):
        case["pg.wal_level"] = "logical"
    if case["nodes"] == "2" and (case["cascaded"] == "yes" or not survives_a_loss(case)):
        case["nodes"] = "3"


def has_logical_slots(case):
    return any(case[name] != PLAIN[name] for name in ("failover_slots", "plain_slots", "new_table", "one_host"))


def fit_states(case, plain):
    if int(case["major"]) < FAILOVER_SLOTS_MAJOR:
        plain("new_table", "one_host")
    if case["new_table"] == "no":
        plain("late_copies")
    if case["plain_slots"] == "0":                          # they are what a change of the primary leaves behind
        plain("leftovers")
    if case["settings"] == "feedback" and case["delayed"] == "yes":     # it would rightly stop VACUUM for an hour
        case["settings"] = "both"
    if case["settings"] in ("short-delay", "both"):
        case["delayed"] = "yes"
    if case["settings"] in ("feedback", "both"):
        case["pg.hot_standby_feedback"] = "on"
    if case["durability"] == "strict":                      # a failover would need yet another standby
        plain("down")
    if case["down"] == "yes":                               # five voters survive the loss of a second host
        case.update(nodes="3" if case["delayed"] == "yes" else "4", witness="yes")


def agenda(case):
    """The work of a case with `week`, in its order: the steps, and the names of the other work."""
    found = steps(case)
    if case["parameter"] == "yes":
        lower_at = next((at for at, step in enumerate(found) if step["what"] == "demotion"), max(len(found) - 1, 0))
        found.insert(lower_at, "lowering")
        found.insert(0, "raising")
    if case["change"] != "none":    # only earlier work can leave something behind for it
        found.insert(len(found) if case["change.when"] == "last" else int(case["leftovers"] == "yes"), case["change"])
    return found


def fit_lasting(case, plain):
    if case["lasting"] == "none":
        plain(*LASTING)
        return
    fault = FAULTS[case["lasting"]]
    plain("change", *LOAD, *(f"{number}.what" for number in range(1, STEPS + 1)))
    if case["nodes"] != "3":                                # three voters, or five
        plain("witness")
    if fault.on != "link":
        plain("lasting.from")
    if fault.on != "data":
        plain("state_on_disk")
    if fault.on in ("data", "server") and case["lasting.who"] != "standby":
        plain("lasting.who")
    if fault.only or case["lasting.who"] == "witness" and case["witness"] == "no":
        case["lasting.who"] = fault.only or "standby"


def fit_change(case, plain):
    change, fault = case["change"], case["change.fault"]
    plain(*UNUSED_BY[change])
    if change == "none":
        return
    if case["major"] == "13":                               # it has no pg_amcheck
        plain("change.amcheck")
    if case["segment_mb"] == "16":                          # it fills dozens of them
        plain("segment_mb")
    if change == "upgrade":                                 # it reads no backup, and only the newest WAL
        fault = fault if fault in ("sound", "stuck", "stray-timeline") else "slow"
        case["change.then"] = "undo" if case["change.then"] == "undo" and fault != "stray-timeline" else "commit"
    if case["archive"] in ("none", "streamed") and (change, fault, case["change.then"]) != ("upgrade", "sound", "commit"):
        case["archive"] = "script"
    if case["archive"] == "pgbackrest":                     # it keeps systems apart, and has a format of its own
        fault = "stray-timeline" if fault.startswith("foreign-") else fault
        plain("change.format")
    elif case["tablespace"] == "yes" and change != "upgrade":
        case["change.format"] = "tar"
    if case["change.disaster"] == "yes":
        fault = "unreadable" if fault in ("slow", "stuck") else fault   # WAL that waits is gone with the data
        case["archive_set_by"] = "rmctl" if case["archive"] == "pgbackrest" else case["archive_set_by"]
        plain("change.then")
    if change == "restore" and case["change.then"] == "undo":
        plain("archive_mode")   # a standby archives the segment of the fork, and this script would overwrite the whole one
    if case["change.target"] == "latest":
        plain("change.mark")
    case["change.fault"] = fault


def fit_disturbances(case, plain):
    whats = {step["what"] for step in steps(case)}
    if not whats & set(ON_DISKS) and case["lasting"] == "none":
        plain("state_on_disk")
    if whats & set(DISTURBANCES) or not whats & {"disk-hangs", "daemon-stalls", "daemon-killed"}:
        plain("stall_timeout")
    if "locks-used-up" in whats:                            # the autovacuum launcher would take the server with it
        plain("pg.exit_on_error")
    if "temporary-file" in whats:                           # nothing else may fill the little room that is left
        case.update({"pg.max_wal_size": "32MB", "segment_mb": "4"})
        plain("load", "load.large_records", "load.ddl", "pg.wal_keep_size", "pg.min_wal_size")
    for step in steps(case):
        name = f"{step['number']}.lasts_ms"
        if step["what"] in ("network-away", "majority-away") and case["module"] == "off" and case[name] == "long":
            case[name] = "3000"                             # the lease has ended by then


def survives_a_loss(case):
    """Whether the whole cluster of this case commits again, without an operator, after the loss of any one host."""
    nodes = int(case["nodes"])
    needed = 1 + (int(case["synchronous_count"]) if case["durability"] == "strict" else 0)
    voters = nodes + (case["witness"] == "yes") + (case["delayed"] == "yes")
    return voters > 2 and nodes > needed and case["lasting.failover"] == "automatic"


def new_major(case, majors):
    """The version to which a case upgrades, of those that are here."""
    later = [major for major in majors if major > int(case["major"])]
    known = [major for major in later if major <= BACKUP_NEWEST or case["archive"] != "pgbackrest"]
    return known[0 if case["change.to"] == "next" else -1]


def unused(step, first):
    """The draws of a step that have no effect. first: the step before leaves no cue."""
    what = step["what"]
    if what == "nothing":
        return list(STEP)
    if what in DISTURBANCES:
        used = ["after_ms", "tool"] + ["lasts_ms"] * (what not in ("bulk-load", "slow-checkpoint"))
        used += ["who", "which"] * (what in ("disk-frozen", "run-full", "host-pauses") and step["who"] == "standby")
        return [name for name in STEP if name not in used + ["which"] * (what == "standby-flaps")]
    if what == "site-lost":
        return [name for name in STEP if name not in ("which", "after_ms", "tool")]
    names = ["when"] if first or what == "reboot" else []
    if what != "alter-system":
        names.append("statement")
    if what in ("blackout", "switchover", "restart-all", "reinit", "config-tool", "config-set", "failover", "pause",
                "demotion"):
        names.append("who")
    if what not in ("power-cut", "blackout", "cable", "partition", "deaf", "replication-cut", "freeze", "disk-hangs",
                    "daemon-stalls", "daemon-killed", "demotion"):
        names.append("lasts_ms")
    if step["amid"] == "large-record" and (what not in ("crash", "power-cut", "blackout", "cable", "freeze") or
                                           what != "blackout" and step["who"] != "primary"):
        names.append("amid")    # only a sudden end of the primary leaves a record unfinished
    elif step["amid"] == "large-record":
        names.append("lag")
    return names + ["tool"] * (what == "config-tool")


def step_of(case, number):
    return {"number": number, **{name: case[f"{number}.{name}"] for name in ("what", *STEP)}}


def steps(case):
    return [step for number in range(1, STEPS + 1) if (step := step_of(case, number))["what"] != "nothing"]


def unusual(case):
    """The values that are not plain."""
    return {name: value for name, value in case.items() if value != PLAIN[name]}


def text(case):
    """What parse() reads back."""
    return "".join(f"{name}={value}\n" for name, value in unusual(case).items())


def brief(case):
    """One line for people."""
    shape = f"pg{case['major']} {case['nodes']}{'+w' if case['witness'] == 'yes' else ''} {case['durability']}"
    if case["lasting"] != "none":
        return f"{shape}, {case['lasting.failover']}; {case['lasting']} on the {case['lasting.who']}"
    events = " ".join(("; " if step["when"] == "whole" else f"-{step['when']}-> ") + step["what"] for step in steps(case))
    if case["change"] != "none":
        change = f"; {case['change']}{' after a disaster' * (case['change.disaster'] == 'yes')}, {case['change.fault']}"
        events = change + events if case["change.when"] == "first" else events + change
    shape += "".join(f", {name}" + f" {case[name]}" * (case[name] != "yes") for name in FEATURES
                     if name != "week" and case[name] != PLAIN[name])
    return f"{shape}, archive {case['archive']}, load {case['load']}{events.replace(' ;', ';')}"
