"""A failover has lost commits after all. The node that has them keeps its data, and says so."""

import os
import shutil
import signal

from patience import HOST_COPIED
from place import send
from scenarios.hands import actions, log_lines
from scenarios.torn import ROWS, commit_rows, found, rows_on
from shell import Failure, run, wait_for
from trial import FAILOVER_S, scenario
from wal import BARE, SAID_S, is_well, says, run_with_code

KEEPS = "has confirmed commits that the primary lacks"
CRITICAL = 2


def take_snapshot(node):
    """Returns a function that sets the data directory back to it, as a hypervisor would.

    The high-water mark is set back too. Otherwise the node would not be elected, and no commit would be lost.
    """
    paths = [path for path in (node.data, node.host.path("state", "high-water")) if os.path.exists(path)]
    copy = node.host.mkdir("snapshot")
    node.host.freeze()
    run(["cp", "-a", *paths, copy])
    node.host.thaw()

    def set_back():
        shutil.rmtree(node.data)
        for path in paths:
            os.replace(os.path.join(copy, os.path.basename(path)), path)
    return set_back


def check_keeps(node, asked):
    """The node has the rows, and the status and the Nagios line of another one say so."""
    says(asked, KEEPS, f"rmctl node reinit {node.name}")
    nagios = asked.rmctl("status", "--nagios", check=False)
    if nagios.returncode != CRITICAL or f"{node.name} {KEEPS}" not in nagios.stdout:
        raise Failure(f"Nagios gets {nagios.returncode}: {nagios.stdout}")
    wait_for(f"the rows on {node.name}", lambda: rows_on(node) == ROWS, FAILOVER_S)
    if actions(node, "rewind") or actions(node, "clone") or not log_lines(node, "pg.commits_lost"):
        raise Failure(f"{node.name} should have kept its data, and logged that:\n{node.log_tail(30)}")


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
    if "raftmgr_commits_lost" not in first.rmctl("cluster", "event").stdout:
        raise Failure("no event of the cluster names the loss")
    second.host.kill()
    says(witness, KEEPS)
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
