"""PostgreSQL crashes with WAL that no standby has received, and its host lives: the elected node takes that tail."""

import glob

from helpers.logs import actions, log_lines
from lived.neighbours import has_slot
from patience import STANDBY_HELD
from shell import Failure, now_us, wait_for
from trial import SETTLE_S, scenario

LONG_US = 4_000_000
SWITCH = "SELECT pg_switch_wal()"
TABLE = "CREATE TABLE unsent AS SELECT generate_series(1, 1000)"


def filler(megabytes):
    return f"SELECT count(pg_logical_emit_message(true, 'live', repeat('x', 1 << 20))) FROM generate_series(1, {megabytes})"


def crash_with_tail(trial, *statements):
    """Returns the next primary, once the cluster is whole again."""
    old = trial.primary
    senders = " ".join(pid for pid, in old.sql("SELECT pid FROM pg_stat_replication"))
    commands = [f"\\! kill -STOP {senders}", "SET synchronous_commit = local", *statements, f"\\! kill -KILL {old.postmaster()}"]
    trial.fault(now_us())
    old.host.run([*old.psql("app"), *(word for command in commands for word in ("-c", command))])
    new = trial.failover()
    trial.cluster.wait_settled()
    return new


def has_table(node):
    return node.value("SELECT to_regclass('unsent') IS NOT NULL", database="app") == "t"


def check_taken(trial, *statements):
    rewinds = actions(trial.primary, "rewind")
    trial.keeps_all = True
    new = crash_with_tail(trial, *statements)
    if not has_table(new):
        raise Failure(f"{new.name} lacks what only {trial.primary.name} had:\n{new.log_tail(40)}")
    if actions(trial.primary, "rewind") != rewinds:
        raise Failure(f"{trial.primary.name} was rewound")
    return new


def check_missed(trial, reason, *statements):
    rewinds = actions(trial.primary, "rewind")
    new = crash_with_tail(trial, *statements)
    if has_table(new) or not log_lines(new, reason):
        raise Failure(f"{new.name} should have gone on without the tail, since {reason}:\n{new.log_tail(40)}")
    if actions(trial.primary, "rewind") == rewinds:
        raise Failure(f"{trial.primary.name} was not rewound")


@scenario(quick=True, durability=("quorum", "async"))
def tail_taken(trial):
    """the new primary has what no standby had received: no row is lost, and the old primary needs no rewind"""
    check_taken(trial, TABLE)


@scenario(durability=("strict",), data=3, witnesses=0, patient=STANDBY_HELD)
def tail_of_segments(trial):
    """likewise for a tail over several segments that ends with a switch, whose file is then the same on both nodes"""
    trial.primary.sql("SELECT pg_create_physical_replication_slot('keeps', true)")
    wait_for("the copies of the slot", lambda: all(has_slot(node, "keeps") for node in trial.standbys), SETTLE_S, 0.2)
    segment_mb = int(trial.primary.value("SELECT bytes_per_wal_segment >> 20 FROM pg_control_init()"))
    new = check_taken(trial, SWITCH, filler(segment_mb + 1), TABLE, SWITCH)
    with open(max(glob.glob(f"{new.data}/pg_wal/*.history")), encoding="ascii") as history:
        timeline, fork = history.read().strip().splitlines()[-1].split("\t")[:2]
    # A client may have written after the switch.
    last = new.value(f"SELECT pg_walfile_name('{fork}'::pg_lsn - ('{fork}'::pg_lsn - '0/0'::pg_lsn) % {segment_mb << 20} - 1)")
    name = f"{int(timeline):08X}{last[8:]}"
    new.host.run(["cmp", *(f"{node.data}/pg_wal/{name}" for node in (new, trial.primary))])
    new.sql("SELECT pg_drop_replication_slot('keeps')")
    wait_for("the copies to go", lambda: not any(has_slot(node, "keeps") for node in trial.cluster.data_nodes), SETTLE_S, 0.2)


# With the default limit of the lag, one report of the filler has the old primary elected again.
@scenario(durability=("async",), data=3, witnesses=0, maximum_lag_on_failover="1GB")
def tail_too_long(trial):
    """a tail over the limit: the failover goes on with its first part, and the old primary is rewound"""
    check_missed(trial, "it has more than 32 MB", filler(40), TABLE)


@scenario(data=3, witnesses=0, root=True)
def tail_unreachable(trial):
    """the old primary's daemon takes no new connection: the failover waits half a second, and goes on without the tail"""
    host, port = trial.primary.host, trial.primary.peer_port
    host.inside(["nft", "add table inet tail; add chain inet tail in { type filter hook input priority 0; };"
                 f" add rule inet tail in tcp dport {port} tcp flags syn drop"])
    try:
        check_missed(trial, "it has not arrived in time", TABLE)
        trial.outage_below(LONG_US)
    finally:
        host.inside(["nft", "delete table inet tail"])
