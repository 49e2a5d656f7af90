"""A node with the last copy of lost commits keeps it, whatever happens before that node returns.

Each loss needs two faults: the winner's data directory is set back, and so is its high-water mark.
"""

import signal

from helpers.logs import actions, log_lines
from helpers.torn_wal import ROWS, check_keeps, commit_rows, found, rows_on, take_snapshot
from patience import HOST_COPIED
from place import send
from releases import MixedCluster, has_snapshot
from shell import Failure, wait_for
from trial import FAILOVER_S, scenario
from wal import BARE, SAID_S, is_well, run_with_code


def flushed_on(primary):
    return int(primary.value("SELECT pg_current_wal_flush_lsn() - '0/0'"))


def await_saved(primary, position):
    """Waits until the primary's daemon has saved a confirmed position beyond this one."""
    def saved():
        try:
            with open(primary.host.path("state", "high-water"), encoding="ascii") as file:
                fields = dict(line.split() for line in file if line.startswith("confirmed"))
        except FileNotFoundError:
            return True  # an earlier release has no such file
        return int(fields["confirmed_wal"], 16) > position
    wait_for("the confirmed position on disk", saved, FAILOVER_S)


def lose_commits(stage, witnesses=1, **settings):
    """Both data hosts lose power. The standby boots without the last commits, and is elected."""
    cluster = found(stage, 2, witnesses, **settings)
    first, second = cluster.data_nodes
    first.sql("CREATE TABLE public.marks (n int)")
    set_back = take_snapshot(second)
    before = flushed_on(first)
    second.sql("SELECT pg_wal_replay_pause()")  # a commit waits for the flush only
    commit_rows(first)
    await_saved(first, before)
    second.host.freeze()
    first.host.kill()
    second.host.kill()
    set_back()
    second.boot()
    if rows_on(cluster.wait_primary(first, SAID_S)):
        raise Failure(f"{second.name} should have lost the rows")
    cluster.claim_tested = True
    return cluster


def return_by_snapshot(cluster, node):
    """The node boots when the others have removed the elections from their Raft logs."""
    MixedCluster.fill_log(cluster)
    node.boot()
    wait_for(f"a Raft snapshot on {node.name}", lambda: has_snapshot(node), SAID_S)


def elect_again(cluster, primary):
    """The only running data node is replaced by itself, on a new timeline."""
    witness = cluster.witnesses[0]
    timeline = primary.status()["primary"]["timeline"]
    primary.host.kill()
    wait_for("the failover to begin", lambda: witness.status()["operation"], FAILOVER_S)
    primary.boot()
    wait_for("a later timeline", lambda: cluster.primary() and witness.status()["primary"]["timeline"] > timeline, SAID_S)


@scenario(durability=None, root=True, bare=BARE, patient=HOST_COPIED)
def last_copy_reboot(stage, _note):
    """the old primary boots after the loss, and keeps the commits, also after a promotion by hand"""
    cluster = lose_commits(stage, rejoin="clone")
    first, second = cluster.data_nodes
    first.boot()
    check_keeps(first, second)
    postmaster = first.postmaster()
    first.pg_ctl("promote", "--no-wait")
    wait_for("the server to be replaced", lambda: first.postmaster() not in (None, postmaster), SAID_S)
    check_keeps(first, second)
    run_with_code(second, "node", "reinit", first.name)
    cluster.wait_settled()
    is_well(second)


@scenario(durability=None, root=True, bare=BARE, patient=HOST_COPIED)
def last_copy_snapshot(stage, _note):
    """the old primary gets a Raft snapshot in place of the election, and keeps the commits"""
    cluster = lose_commits(stage)
    first, second = cluster.data_nodes
    return_by_snapshot(cluster, first)
    check_keeps(first, second)


@scenario(durability=None, root=True, bare=BARE, patient=HOST_COPIED)
def last_copy_later_election(stage, _note):
    """the old primary returns after a second election, and keeps the commits"""
    cluster = lose_commits(stage, witnesses=3)
    first, second = cluster.data_nodes
    elect_again(cluster, second)
    first.boot()
    check_keeps(first, second)


@scenario(durability=None, root=True, bare=BARE, patient=HOST_COPIED)
def last_copy_on_standby(stage, _note):
    """the old primary is elected again without the commits: its standby keeps them in spite of a Raft snapshot"""
    cluster = found(stage, 2, 1)
    (first, second), witness = cluster.data_nodes, cluster.witnesses[0]
    first.sql("CREATE TABLE public.marks (n int)")
    set_back = take_snapshot(first)
    commit_rows(first)
    send(second.postmaster(), signal.SIGSTOP)
    first.host.kill()
    wait_for("the failover to begin", lambda: witness.status()["operation"], FAILOVER_S)
    second.host.kill()
    set_back()
    first.boot()
    cluster.wait_primary(second, SAID_S)
    return_by_snapshot(cluster, second)
    check_keeps(second, first)


@scenario(durability=None, root=True, bare=BARE)
def last_copy_no_false_alarm(stage, _note):
    """an old primary with a commit that no standby has confirmed is rewound, also after a Raft snapshot"""
    cluster = found(stage, 2, 1, durability="strict")
    first, second = cluster.data_nodes
    first.sql("CREATE TABLE public.marks (n int)")
    before = flushed_on(first)
    commit_rows(first)
    await_saved(first, before)
    second.host.kill()
    first.sql(f"SET synchronous_commit = local; INSERT INTO public.marks VALUES ({ROWS})")
    wait_for("the primary to miss its standby", lambda: first.rmctl("status", check=False).returncode, SAID_S)
    first.host.kill()
    second.boot()
    cluster.wait_primary(first, SAID_S)
    cluster.claim_tested = True
    return_by_snapshot(cluster, first)
    cluster.wait_settled()
    if not actions(first, "rewind") or log_lines(first, "pg.commits_lost") or rows_on(first) != ROWS:
        raise Failure(f"{first.name} should have been rewound without an alarm:\n{first.log_tail(30)}")
