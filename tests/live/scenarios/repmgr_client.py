"""The client of repmgr 5.3 reads the schema that raftmgr keeps: it has to print the truth, as rmctl does."""

import time

from helpers.repmgr import client
from shell import Failure, wait_for
from trial import scenario

SAME_S = 15     # the client waits 2 s for each host that is down
ACTIVE_S = 4    # failure_timeout is 1 s
NODE_STATUS = 25  # the exit status for a node that has a problem
SLOTS = "Replication slots"

# The client's own words about a configuration file that has more than its own parameters.
NOT_ISSUES = ("unknown name/value pair", "problems were found in the configuration file")


def cells(text):
    """The lines of a table or of CSV as lists of cells; other lines as they are."""
    lines = [line for line in text.splitlines() if line.strip() and not line.startswith("---")]
    return [[cell.strip() for cell in line.split("|")] for line in lines]


def issues(done):
    """What is named below "following issues were detected"."""
    return [" ".join(line.split()) for line in done.stderr.splitlines()
            if line.startswith("  - ") and not any(words in line for words in NOT_ISSUES)]


def same(node, *words):
    """Holds that rmctl prints the same as repmgr's client: each field, the issues and the exit status."""
    def compare():
        theirs = client(node, *words)
        ours = node.rmctl(*words, check=False)
        for what, their, our in (("fields", cells(theirs.stdout), cells(ours.stdout)),
                                 ("issues", issues(theirs), issues(ours)),
                                 ("status", theirs.returncode, ours.returncode)):
            if their != our:
                raise Failure(f"{' '.join(words)} on {node.name}: repmgr and rmctl differ in {what}:\n{their}\n{our}")
        return theirs
    return wait_for("both to print the same", compare, SAME_S, 0.2)


def fields(done):
    """What is printed as "key: value", but for positions, which go on."""
    found = dict(line.strip().split(": ", 1) for line in done.stdout.splitlines() if ": " in line)
    return {key: value for key, value in found.items() if not key.endswith(" LSN")}


def slot_line(action, count, inactive):
    """What `node status` or `node check` prints for these numbers of slots."""
    if action == "status":
        return f"{count} physical (of maximal 10; 0 missing)" + (f"; {inactive} inactive" if inactive else "")
    if inactive:
        return f"CRITICAL ({inactive} of {count} physical replication slots are inactive)"
    return f"OK ({count} of {count} physical replication slots are active)"


def slot_verdicts(node, action):
    """The line about slots and the exit status: first the client's, then rmctl's. repmgr-schema.md has the reason.

    The client counts raftmgr_rewind, and calls each slot inactive that no standby uses."""
    slots = dict(node.sql("SELECT slot_name, active FROM pg_replication_slots"))
    theirs = (slot_line(action, len(slots), list(slots.values()).count("f")), NODE_STATUS)
    slots.pop("raftmgr_rewind", None)
    if node.in_recovery():
        ready = f"OK ({len(slots)} physical replication slots are ready for a failover)"
        return theirs, (slot_line(action, len(slots), 0) if action == "status" else ready, 0)
    inactive = list(slots.values()).count("f")
    return theirs, (slot_line(action, len(slots), inactive), NODE_STATUS if inactive else 0)


def same_fields(node, action):
    """Holds that `node ACTION` prints the same fields in both programs, but for the known difference in the slots."""
    def compare():
        runs = client(node, "node", action), node.rmctl("node", action, check=False)
        theirs, ours = (fields(done) for done in runs)
        verdicts = (theirs.pop(SLOTS, None), runs[0].returncode), (ours.pop(SLOTS, None), runs[1].returncode)
        if not theirs or theirs != ours:
            raise Failure(f"node {action} on {node.name}: repmgr and rmctl differ:\n{theirs}\n{ours}")
        wanted = slot_verdicts(node, action)
        if verdicts != wanted:
            raise Failure(f"node {action} on {node.name}: slots and exit statuses are\n{verdicts}, not\n{wanted}")
        return True
    wait_for("both to print the same", compare, SAME_S, 0.2)


def same_checks(node):
    """Each check but that of the slots has the same exit status in both programs, as Nagios sees it."""
    def compare(check):
        words = ("node", "check", "--" + check, "--nagios")
        theirs, ours = client(node, *words), node.rmctl(*words, check=False)
        if theirs.returncode != ours.returncode:
            raise Failure(f"--{check} on {node.name}: repmgr and rmctl differ:\n{theirs}\n{ours}")
        return True
    for check in ("role", "replication-lag", "archive-ready", "upstream", "downstream", "missing-slots"):
        wait_for("both to end with the same exit status", lambda check=check: compare(check), SAME_S, 0.2)


def read_everywhere(nodes):
    """All that reads the state of the cluster, asked on these nodes."""
    # The client shows the timeline of the last checkpoint.
    for node in nodes:
        node.sql("CHECKPOINT")
    for node in nodes:
        for words in ("cluster show", "cluster show --csv", "cluster show --compact", "cluster event",
                      "cluster event --all", "service status", "service status --csv"):
            same(node, *words.split())
        same_fields(node, "status")
        same_fields(node, "check")
        same_checks(node)


def wait_active(primary, node, active):
    """nodes.active follows reality. Returns the seconds that it took."""
    begun = time.monotonic()
    wait_for(f"{node.name} to be {'active' if active else 'inactive'} in repmgr.nodes", lambda: primary.sql(
        f"SELECT active FROM repmgr.nodes WHERE node_id = {node.number}") == [["t" if active else "f"]], ACTIVE_S)
    return time.monotonic() - begun


def check_pause(node):
    """The client cannot pause, and says what can. It shows a pause."""
    refused = client(node, "service", "pause")
    if refused.returncode != 26 or "rmctl pause" not in refused.stderr:
        raise Failure(f"service pause: exit status {refused.returncode}: {refused.stderr}")
    for command, paused in (("pause", "1"), ("unpause", "0")):
        node.rmctl(command)
        wait_for(f"{command} to be shown for each node", lambda paused=paused: {paused} == {
            line.split(",")[6] for line in client(node, "service", "status", "--csv").stdout.splitlines()}, ACTIVE_S)


def check_history(primary, standby):
    """The lag of the standby is recorded, and old records can be deleted from each node."""
    def recorded():
        rows = primary.sql("SELECT standby_name, active, replication_lag, communication_time_lag < '3 s'"
                           " FROM repmgr.replication_status")
        return [row[:2] + row[3:] for row in rows] == [[standby.name, "t", "t"]]
    wait_for("the standby's lag in repmgr.replication_status", recorded, ACTIVE_S)
    primary.sql("INSERT INTO repmgr.monitoring_history SELECT primary_node_id, standby_node_id, last_monitor_time - i *"
                " interval '1 day', NULL, '0/1', '0/1', 0, 0 FROM generate_series(2, 4) AS i,"
                " (SELECT * FROM repmgr.monitoring_history LIMIT 1) AS h")
    old = "SELECT count(*) FROM repmgr.monitoring_history WHERE last_monitor_time < now() - interval '1 day'"
    if "would delete 3 " not in standby.rmctl("cluster", "cleanup", "-k", "1", "--dry-run").stderr:
        raise Failure("a dry run of cluster cleanup does not count the old records")
    if primary.value(old) != "3":
        raise Failure("a dry run of cluster cleanup deletes records")
    done = standby.rmctl("cluster", "cleanup", "-k", "1")
    if "monitoring records deleted; records newer than 1 day(s) retained" not in done.stderr or primary.value(old) != "0":
        raise Failure(f"cluster cleanup has left {primary.value(old)} old records: {done.stderr}")


def check_old_history(primary):
    """The primary deletes records of 31 days ago by itself, a thousand at a time."""
    primary.sql("INSERT INTO repmgr.monitoring_history SELECT primary_node_id, standby_node_id, last_monitor_time -"
                " interval '31 days', NULL, '0/1', '0/1', 0, 0 FROM generate_series(1, 2500),"
                " (SELECT * FROM repmgr.monitoring_history LIMIT 1) AS h")
    wait_for("the old records to go", lambda: primary.value(
        "SELECT count(*) FROM repmgr.monitoring_history WHERE last_monitor_time < now() - interval '30 days'") == "0", 15)


def check_configuration(node):
    """The client reads a raftmgr.conf in which each setting is set."""
    settings = node.ask("config_show")
    lines = [f"{name} = '{value}'\n" for part in ("node", "cluster") for name, value in settings[part].items() if value]
    with open(node.host.path("whole.conf"), "w", encoding="utf-8") as file:
        file.writelines(lines)
    done = client(node, "cluster", "show", conf=node.host.path("whole.conf"))
    if done.returncode != 0:
        raise Failure(f"repmgr cannot read a raftmgr.conf with all settings: {done.stderr}")


@scenario(durability=(), repmgr=True, bare="the two programs count the slots of others differently")
def repmgr_client_reads(stage, note):
    """repmgr's client prints what rmctl prints: on each node, with a dead witness, and after a failover"""
    cluster = stage.new_cluster(data=2, witnesses=1, monitoring_history="on",
                      monitor_interval_secs=1)
    cluster.found()
    primary, standby, witness = cluster.nodes
    read_everywhere(cluster.data_nodes)
    check_configuration(primary)
    check_pause(standby)
    check_history(primary, standby)
    refused = witness.rmctl("cluster", "cleanup", check=False)
    if refused.returncode == 0 or "run the command on a data node" not in refused.stderr:
        raise Failure(f"a witness without a password does not name the way out: {refused}")

    witness.host.kill()
    taken = wait_active(primary, witness, False)
    read_everywhere(cluster.data_nodes)
    witness.start_daemon()
    wait_active(primary, witness, True)
    note(f"a dead witness is inactive after {taken:.1f} s")

    standby.host.kill()
    taken = wait_active(primary, standby, False)
    read_everywhere([primary])
    standby.boot()
    note(f"a dead standby after {taken:.1f} s, active {wait_active(primary, standby, True):.1f} s after its boot")
    primary.sql("DELETE FROM repmgr.nodes WHERE node_id = 2")
    wait_active(primary, standby, True)
    cluster.wait_settled()

    primary.host.kill()
    cluster.wait_primary(not_node=primary)
    wait_active(standby, primary, False)
    read_everywhere([standby])
    primary.boot()
    cluster.wait_settled()
    read_everywhere(cluster.data_nodes)
    check_old_history(standby)
