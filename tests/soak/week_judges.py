"""The judges of what an operator notices in the week after the work. They read only rmctl's output and PostgreSQL's views.

A judge adds its complaints to the play and goes on, so that one fault does not hide the next. What a judge has waited for in vain
goes into `play.given_up`, and is not awaited again.
"""

import re
import shlex
import time

from consumers import FAILOVER, PHYSICAL, PLAIN, SUBSCRIBED, left_on, slots_on, usable_on
from drawn_cluster import SHORT_DELAY_S
from helpers.logical import ids_on
from shell import Failure
from sight import Sight, describe, key_of, slots_in, some, unmentioned

LIMITS_S = {
    "named": 20,    # for the report of a lost slot, and for the end of a report that is out of date
    "passing": 30,  # in addition, for a problem that says that it passes
    "alarm": 45,    # for exit status 0. A standby that has flapped is not synchronous for 30 s
    "advice": 25,   # for the end of a problem after its command
    "copies": 75,   # the manual says 30 s. Before that, status may need 30 s to name a slot that is in the way
    "vacuum": 30,
    "kept": 75,     # status names an unused slot after 30 s. A position may pass through three nodes, in 20 s each
    "consumers": 45,
}
LOOK_S = 1
SNAPSHOT_MAJOR = 16
DROP = re.compile(r"SELECT pg_drop_replication_slot\('\w+'\)")
# These warnings are true of each case in which they appear.
TRUE_WARNINGS = re.compile("unlogged|it is the only synchronous standby")
SUBSCRIBERS_SENDER = "(walsender repmgr app "   # its title. The other consumers log in as postgres
PARAMETER = "max_connections"
LATE = ("slot_unused", "slot_invalidated")
AFTER_FAULTS = ("postgres_keeps_crashing", "process_keeps_failing")   # they outlast the faults that the play has staged
ABANDONED = "slot_copy_abandoned"
FOLLOWED_NOTES = (ABANDONED, "parameter_left_higher")   # the operator always runs their commands


def remaining(play, limit, find, more_s=0):
    """Calls find() until it returns nothing, or the time is over. Returns its last result. A server may restart meanwhile."""
    end = time.monotonic() + play.limits_s[limit] + more_s
    while True:
        late = time.monotonic() >= end
        try:
            if not (found := find()) or late:
                return found
        except Failure:
            if late:
                raise
        play.pause(LOOK_S)


def position_of(primary):
    return int(primary.value("SELECT pg_current_wal_lsn() - '0/0'"))


def let_time_pass(primary, standbys=()):
    """Does what a week would: it commits, logs the snapshot that lets slots move, and ends the nap of the slots' worker."""
    primary.sql("SELECT txid_current()", timeout_s=30)
    primary.sql("SELECT pg_log_standby_snapshot()" if primary.cluster.major >= SNAPSHOT_MAJOR else "CHECKPOINT", timeout_s=30)
    for node in standbys:
        node.sql("SELECT pg_reload_conf()")


# --- slots: none is lost needlessly or silently ---

NEW_SLOT_S = 3      # raftmgrd polls for slots, so status cannot warn of one that was created a moment ago


class Before:
    """What the operator could know before the work."""

    def __init__(self, play):
        self.primary = play.cluster.primary()
        self.usable = {node: usable_on(node) for node in play.cluster.data_nodes}
        self.left = {node: left_on(node) for node in play.cluster.data_nodes if node is not self.primary}
        self.connected = {name for name, slot in slots_on(self.primary).items() if slot.active}
        self.needed = set(play.tables.needed) if play.tables else set()    # by the subscriber
        self.warnings = ""
        if play.consumers.all or play.tables:
            logical = self.usable[self.primary] & (play.consumers.names(FAILOVER, PLAIN) | self.needed)
            play.until(lambda: logical <= {slot["name"] for slot in Sight(play.cluster).status["logical_slots"] or ()},
                       NEW_SLOT_S, 0.2)
            self.warnings = Sight(play.cluster).risks()


def losses(play, work, before):
    """Returns the slots that the work has lost. Each needs a reason and a report, and planned work must have warned of it."""
    cluster, consumers = play.cluster, play.consumers
    primary = cluster.primary()
    lost = (set(consumers.all) | before.needed) - usable_on(primary)
    logical = lost & (consumers.names(FAILOVER, PLAIN) | before.needed) & before.usable[before.primary]
    if work.name == "demotion":     # it has warned of them, and the operator may have dropped them
        return lost
    if work.name == "upgrade":
        safe = before.connected - (before.needed if len(before.needed) > 1 else set())    # the held table stops them both
    else:
        safe = before.usable.get(primary, set()) - (consumers.names(PLAIN) if primary is not before.primary else set())
    if lost:
        play.tell(f"{primary.name} lacks {some(lost)}")
    if work.name != "restore" and (needless := lost & safe):
        play.complain("slots", f"{work.name} has lost {some(needless)}, which {primary.name} had in good order")
    if work.planned and not work.accepts_losses and (sudden := unmentioned(logical, before.warnings)):
        play.complain("alarm", f"{work.name} has lost {some(sudden)}, and nothing had warned of that")

    def unreported():
        """A consumer that knows one host has lost nothing while it reads on from there."""
        reading = {each.name for each in consumers.strays(primary) if each.session}
        return unmentioned(logical - reading, f"{Sight(cluster).reports()}\n{work.said if work.name == 'upgrade' else ''}")
    if silent := remaining(play, "named", unreported):
        play.complain("slots", f"{work.name} has lost {some(silent)}, and status does not say so")
    return lost | before.left.get(primary, set())   # an older slot of the same name is not the one that was left behind


# --- alarm: planned work raises no false one ---

def is_true(play, row, harmed):
    """Whether a problem speaks only of slots that are harmed, that the case has left on a standby, or that nobody reads."""
    if row["name"] in ("slot_unused", "slot_invalidated"):
        harmed = harmed | {name for name in slots_in(row["text"]) if name.startswith(PLAIN) or re.match(SUBSCRIBED, name)}
        harmed |= play.consumers.names(PLAIN)
    if row["name"] == "slot_holds_wal":
        harmed = harmed | play.consumers.names(FAILOVER, PLAIN, present=False)
    return ("slot" in row["name"] or row["name"] == "more_problems") and bool(harmed) and slots_in(row["text"]) <= harmed


def alarm(play, cluster, work, harmed, expected=()):
    """After planned work, each warning of the command and each lasting problem of status must be true.

    harmed: the slots that the work has lost or left behind. expected: the names of problems that the manual announces.
    """
    def untrue():
        return [row for row in Sight(cluster).problems
                if not (cluster.down and row["node_id"] == cluster.down.number) and
                key_of(row) not in play.given_up and row["name"] not in (*expected, *AFTER_FAULTS) and
                not is_true(play, row, harmed) and
                not (PARAMETER in row["text"] and PARAMETER in work.announced)]
    false = remaining(play, "named", untrue)
    if any(row["passes"] for row in false):
        false = remaining(play, "passing", untrue)
    if not work.planned:
        return
    if false:
        play.complain("alarm", f"after {work.name}, status on {cluster.nodes[0].host.name} says: {describe(false)}")
    for line in re.findall(r"WARNING: (.*?)(?= ?\b(?:INFO|NOTICE|WARNING|ERROR|HINT|DETAIL): |$)", " ".join(work.said.split())):
        if "timed out" in line:
            wrong = work.lingers and not ("a new problem" in line and (harmed or false or play.given_up))
        elif work.down and re.search(rf"\b{work.down.name}\b", line) and "slot" not in line:
            wrong = False
        elif "was held up" in line and work.stuck:
            wrong = not all(slots_in(part) & work.stuck or SUBSCRIBERS_SENDER in part for part in line.split("; "))
        elif work.accepts_losses or TRUE_WARNINGS.search(line) or PARAMETER in line and PARAMETER in work.announced:
            wrong = False
        else:
            wrong = not ("slot" in line and harmed and slots_in(line) <= harmed)
        if wrong:
            play.complain("alarm", f"{work.name} has warned: {line}")


def all_clear(play, cluster, what):
    """The operator has done all that status asks for, so it exits with 0."""
    def amiss():
        play.follow_commands(cluster, lambda row: row["name"] in LATE)     # status names these late, and in batches
        sight = Sight(cluster)
        known = [row for row in sight.problems if key_of(row) in play.given_up or row["name"] in AFTER_FAULTS]
        return sight.exit_status != 0 and (not known or len(known) < len(sight.problems)) and sight
    if sight := remaining(play, "alarm", amiss):
        play.complain("alarm", f"after {what} and all remedies, status on {sight.node.host.name} exits with {sight.exit_status}:"
                               f" {describe(sight.problems) or sight.node.status_text()}")
        play.given_up |= set(map(key_of, sight.problems))


# --- advice: the command that status prints for a problem ends it ---

def remedy_of(row):
    """The command of a problem, or the SQL in its text. None if it has neither."""
    return row["command"] or next(iter(DROP.findall(row["text"])), None)


def removal_of(row):
    """The other command that a problem offers: the one that gives its slot up."""
    slots = re.findall(r"slot ([a-z0-9_]+)", row["text"])
    if "rmctl slot forget" in row["text"]:
        return f"rmctl slot forget {slots[0]}"
    return f"SELECT pg_drop_replication_slot('{slots[0]}')" if "srsubstate" in row["text"] else row["command"]


def paste(play, cluster, row, command):
    """Runs a command on the host that status names, and again with the confirmation code if it asks for one."""
    node = cluster.node(row["run_on"]) or cluster.node(row["node_id"]) or cluster.primary() or cluster.nodes[0]
    play.tell(f"on {node.host.name}, for {row['name']} ({row['text']}): {command}")
    if DROP.fullmatch(command):
        node.sql(command)
        return
    script = f'rmctl() {{ {shlex.join([cluster.program("rmctl"), "-f", node.conf])} "$@"; }}; {command}'
    variables = {"PGHOST": node.host.path("sockets"), "PGPORT": node.pg_port}
    shell = ["env", *(f"{name}={value}" for name, value in variables.items()), "sh", "-c"]
    done = node.host.run([*shell, script], False, 3 * play.settle_s)
    if code := re.search(r"--confirm=\w+", done.stderr):
        done = node.host.run([*shell, f"{script} {code[0]}"], False, 3 * play.settle_s)
    if done.returncode:
        raise Failure(" ".join(done.stderr.split())[-400:])


def advice(play, cluster, commands):
    """commands: a list of (problem, command). The problems have the same name."""
    def unended():
        shown = set(map(key_of, Sight(cluster).rows))
        return [(row, command) for row, command in commands if key_of(row) in shown]
    errors = {}
    for row, command in commands:
        try:
            paste(play, cluster, row, command)
        except Failure as failure:  # that is no fault if the problem has just ended by itself
            errors[command] = f"fails: {failure}"
        play.pasted.add(row["name"])
    if left := remaining(play, "advice", unended):
        row, command = left[0]
        play.complain("advice", f"for {row['name']} ({row['text']}), status prints '{command}', which"
                                f" {errors.get(command, 'does not end it')}")
        play.given_up |= {key_of(other) for other in Sight(cluster).rows if other["name"] == row["name"]}


# --- vacuum, kept: nothing is held for nobody ---

def feedback_s(play):
    """So long the operator's own settings keep dead rows."""
    return SHORT_DELAY_S if play.cluster.case["settings"] == "both" else 0


def horizon(play):
    """The xmin of each slot on the primary advances. That takes less time to see than its effect on VACUUM."""
    def holders():
        return set(map(tuple, primary.sql("SELECT slot_name, xmin FROM pg_replication_slots WHERE xmin IS NOT NULL")))

    def standing():
        primary.sql("SELECT txid_current()", timeout_s=30)
        return first & holders()
    primary = play.cluster.primary()
    first = holders()
    if first and "vacuum" not in play.given_up and (found := remaining(play, "vacuum", standing, feedback_s(play))):
        play.complain("vacuum", f"after {play.work.name}, the xmin of {some(name for name, _ in found)} on {primary.name}"
                                " stands still")
        play.given_up.add("vacuum")


def vacuum(play, primary):
    """VACUUM removes dead rows. It cuts the table off after the last row that anybody may still see."""
    def has_rows():
        primary.sql("SELECT txid_current()", timeout_s=30)
        primary.sql("VACUUM dead_rows", database="app", timeout_s=30)
        return primary.value("SELECT pg_relation_size('dead_rows')", database="app") != "0"
    if "vacuum" in play.given_up:
        return
    for statement in ("CREATE TABLE dead_rows WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)",
                      "DELETE FROM dead_rows"):
        primary.sql(statement, database="app", timeout_s=30)
    if remaining(play, "vacuum", has_rows, feedback_s(play)):
        holders = primary.sql("SELECT slot_name, age(xmin) FROM pg_replication_slots WHERE xmin IS NOT NULL")
        play.complain("vacuum", f"VACUUM on {primary.host.name} keeps 1000 dead rows. The ages of the slots' xmin are {holders}")
        play.given_up.add("vacuum")
    primary.sql("DROP TABLE dead_rows", database="app", timeout_s=30)


def standing_slots(play, node, primary, mark):
    """The slots of a node that keep WAL from before the mark. Those of a delayed standby cannot pass its replay."""
    wanted = play.consumers.names(FAILOVER, PLAIN, present=False) if primary.cluster is play.cluster else set()
    originals = slots_on(primary)
    delayed = play.cluster.delayed
    if delayed and any(row["name"] in ("source_delayed", "change_node_behind") for row in Sight(play.cluster).rows):
        # The case has asked for a node that needs this WAL later, and status says so.
        # The standbys keep their copies of a standby cluster's slots at the primary's slot for a rewind.
        held = rf"(repmgr_slot|rmctl_follower_\w+)_{delayed.number}|raftmgr_rewind"
        held += r"|rmctl_follower_\w+" * (node is not primary)
        wanted = wanted | {name for name in slots_on(node) if re.fullmatch(held, name)}
        play.given_up.add("wal")
    return {name for name, slot in slots_on(node).items() if (node.host.name, name) not in play.given_up and
            (name not in originals and slot.logical if node is play.cluster.delayed else
             0 < slot.restart < mark and not (name in wanted and (node is primary or not name.startswith(PLAIN))))}


def left_behind(play):
    """Status names each plain slot on a former primary, and the operator drops it as it says."""
    def left():
        play.follow_commands(play.cluster, lambda row: row["name"] in LATE)
        primary = play.cluster.primary()
        return {(node.host.name, name) for node in play.cluster.data_nodes if node is not primary
                for name in left_on(node)} - play.given_up
    if found := remaining(play, "kept", left):
        play.complain("kept", f"after {play.work.name}, nobody reads {some(f'{name} on {host}' for host, name in found)},"
                              " and status does not advise a drop")
        play.given_up |= found | {"wal"}


def kept(play, primary):
    """Each slot on each node lets go of old WAL, or status names it and the operator drops it. That WAL then goes."""
    sides = [side for side in (play.cluster, play.cluster.region) if side]
    nodes = [node for side in sides for node in side.servers]
    mark, segment = position_of(primary), primary.value("SELECT substr(pg_walfile_name(pg_current_wal_insert_lsn()), 9)")

    def move_on(checkpoint=True):
        primary.sql("SELECT pg_logical_emit_message(false, 'soak', 'x'), pg_switch_wal()")
        if checkpoint:
            primary.sql("CHECKPOINT", timeout_s=30)
        let_time_pass(primary, [node for node in nodes if node is not primary])

    def standing():
        move_on(checkpoint=False)   # the slot for a rewind moves only when all nodes have received the newest one
        found = {node: names for node in nodes if (names := standing_slots(play, node, primary, mark))}
        for side in {node.cluster for node in found}:
            play.follow_commands(side, lambda row: "slot" in row["name"])
        return found

    def old_wal():
        move_on()
        return [node.host.name for node in nodes if node is not play.cluster.delayed and node.sql(
            f"CHECKPOINT; SELECT 1 FROM pg_ls_waldir() WHERE length(name) = 24 AND substr(name, 9) <= '{segment}'", timeout_s=30)]
    move_on()
    for node, names in remaining(play, "kept", standing, SHORT_DELAY_S * play.cluster.has_short_delay).items():
        said = "names it without a remedy" if not unmentioned(names, Sight(node.cluster).reports(node)) else "does not say so"
        play.complain("kept", f"{node.host.name} keeps WAL for {some(names)}, which nobody reads, and status {said}")
        play.given_up |= {(node.host.name, name) for name in names} | {"wal"}
    if "wal" not in play.given_up and not play.consumers.names(FAILOVER, PLAIN, present=False) and \
            (hoarders := remaining(play, "kept", old_wal)):
        play.complain("kept", f"{', '.join(hoarders)} keep the segment {segment} or an older one, although no slot needs it")
        play.given_up.add("wal")


# --- copies: each one advances while its consumer does ---

def copies(play):
    """Each standby that streams from the primary needs a copy. One that a cascaded standby has must advance too."""
    cluster, consumers = play.cluster, play.consumers
    primary = cluster.primary()
    standbys = [node for node in cluster.data_nodes if node not in (primary, play.catching_up)]
    mark = position_of(primary)

    def is_direct(node):
        return node is not cluster.cascaded or primary.name == "n2"

    def behind_on(node):
        there = slots_on(node)
        return {name for name in consumers.names(FAILOVER, PHYSICAL, present=True) if (node, name) not in play.given_up and
                (not (slot := there.get(name)) and (is_direct(node) or name.startswith(PHYSICAL)) or
                 slot and not (slot.usable and (slot.confirmed if slot.logical else slot.restart) >= mark))}

    def behind():
        play.follow_commands(cluster, lambda row: row["name"] in (ABANDONED, *LATE))
        let_time_pass(primary, standbys)
        return {node: names for node in standbys if (names := behind_on(node))}
    if not consumers.names(FAILOVER, PHYSICAL, present=True):
        return
    primary.sql("SELECT pg_logical_emit_message(false, 'soak', 'x'), pg_switch_wal()")
    for node, names in remaining(play, "copies", behind).items():
        play.given_up |= {(node, name) for name in names}
        if stuck := {name for name, slot in slots_on(primary).items()
                     if name in names and (slot.confirmed if slot.logical else slot.restart) < mark}:
            play.complain("consumers", f"the consumers of {some(stuck)} do not advance")
        if silent := unmentioned(names - stuck, Sight(cluster).risks(node)):
            play.complain("copies", f"on {node.name}, the copies of {some(silent)} are missing or stand still, and status does"
                                    " not name them")
        if is_direct(node) and (named := names - stuck - silent):
            play.complain("copies", f"on {node.name}, the copies of {some(named)} are missing or stand still, and no advice of"
                                    " status helps")
        elif not silent:
            play.outcomes.append("status has named a copy that stands still")
            play.tell(f"status names {some(names)}, which stand still on {node.name}")


def delivered(play):
    """Each consumer gets each row since the creation of its slot, also one that has stayed away until now."""
    play.consumers.come_back()
    wanted = ids_on(play.cluster.primary())
    readers = [each for each in play.consumers.all.values() if each.kind != PHYSICAL and each.publication != "quiet"]
    if short := remaining(play, "consumers", lambda: [each for each in readers if not wanted <= each.ids]):
        play.complain("consumers", f"the consumers of {some(each.name for each in short)} miss commits, the first of them"
                                   f" {len(wanted - short[0].ids)} rows")
