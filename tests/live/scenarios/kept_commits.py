"""A failover has lost commits after all. The node that has them keeps its data, and says so."""

import signal

from checks import wait_says
from helpers.torn_wal import KEEPS, check_keeps, commit_rows, found, take_snapshot
from patience import HOST_COPIED
from place import send
from shell import wait_for
from trial import FAILOVER_S, scenario
from wal import BARE, SAID_S, is_well, run_with_code


@scenario(durability=None, root=True, bare=BARE, patient=HOST_COPIED)
def commits_kept(stage, _note):
    """the old primary is elected again with an old snapshot: its standby keeps the commits until an operator decides"""
    cluster = found(stage, 2, 1, rejoin="clone")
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
    second.boot()
    check_keeps(second, first)
    wait_for("an event that names the loss", lambda: "raftmgr_commits_lost" in first.rmctl("cluster", "event").stdout, SAID_S)
    second.host.kill()
    wait_says(witness, KEEPS)
    second.boot()
    check_keeps(second, witness)
    run_with_code(first, "node", "reinit", second.name)
    cluster.wait_settled()
    is_well(first)


@scenario(durability=None, root=True, bare=BARE, patient=HOST_COPIED)
def commits_kept_by_primary(stage, _note):
    """the only standby is set back to a snapshot, and is elected: the old primary keeps the commits"""
    cluster = found(stage, 2, 1, durability="strict")
    (first, second), witness = cluster.data_nodes, cluster.witnesses[0]
    first.sql("CREATE TABLE public.marks (n int)")
    set_back = take_snapshot(second)
    commit_rows(first)
    flushed = first.value("SELECT pg_current_wal_flush_lsn()")

    def reported():
        replayed = next(member for member in first.status()["members"] if member["node_id"] == second.number)["replayed_lsn"]
        return first.value(f"SELECT '{replayed}'::pg_lsn >= '{flushed}'") == "t"
    wait_for("the standby's report", reported, FAILOVER_S)
    second.host.kill()
    first.host.freeze()
    set_back()
    second.boot()
    cluster.wait_primary(first, SAID_S)
    first.host.thaw()
    check_keeps(first, witness)
    cluster.claim_tested = True
