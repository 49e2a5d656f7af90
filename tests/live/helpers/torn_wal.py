"""Helpers for scenarios that tear a WAL record, and check that commits are kept."""

import os
import shutil
import signal

from checks import wait_says
from helpers.logs import actions, log_lines
from place import alive, process_state, send
from session import Session
from shell import Failure, run, wait_for
from trial import FAILOVER_S
from wal import SmallWalCluster

SEGMENT = 1 << 20
PAGE = 8192
ROWS = 20
STREAMS_S = 15
RECEIVED = "SELECT pg_last_wal_receive_lsn() - '0/0'"
REPLAYED = "SELECT pg_last_wal_replay_lsn() - '0/0'"
# With so few buffers, a session writes most of a long record itself. It flushes at the end of each segment.
CONF = "wal_buffers = 32kB\n"
KEEPS = "has confirmed commits that the primary lacks"
CRITICAL = 2


def suspend_at_rest(session, pids):
    """Suspends the processes, unless one is at work. That one might hold a lock which the session needs."""
    for pid in pids:
        send(pid, signal.SIGSTOP)
    wait_for("the signals", lambda: all(not alive(pid) or process_state(pid) == "T" for pid in pids), FAILOVER_S)
    busy = session.sql(f"SELECT FROM pg_stat_activity WHERE pid = ANY (ARRAY{pids}) AND "
                       "coalesce(wait_event_type, '') NOT IN ('Activity', 'Client', 'Timeout')")
    for pid in pids if busy else ():
        send(pid, signal.SIGCONT)
    return not busy


def tear(primary, standbys, unit=SEGMENT):
    """The standbys get a record up to the end of a segment, or of a page. Nothing flushes the rest."""
    primary.sql("CREATE TABLE IF NOT EXISTS public.marks (n int); SELECT pg_switch_wal()")
    primary.sql("INSERT INTO public.marks VALUES (0)")
    kinds = dict(primary.sql("SELECT pid, backend_type FROM pg_stat_activity"))
    go_on = [pid for pid, kind in kinds.items() if kind == "walsender" or (kind == "walwriter" and unit == PAGE)]
    length = SEGMENT + 100_000 if unit == SEGMENT else 100_000
    with Session(primary, "repmgr", FAILOVER_S) as session:
        others = [pid for pid in primary.postgres_pids() if str(pid) not in go_on and pid != session.pid]
        wait_for("the other processes to rest", lambda: suspend_at_rest(session, others), FAILOVER_S)
        session.sql("BEGIN")
        session.sql(f"SELECT pg_logical_emit_message(false, 'live', repeat('x', {length}))")

    def has_part(node):
        for pid in go_on:
            send(int(pid), signal.SIGHUP)  # only a commit would wake them
        received, replayed = int(node.value(RECEIVED)), int(node.value(REPLAYED))
        return received % unit == 0 and received - replayed > 50_000
    for node in standbys:
        wait_for(f"{node.name} to have a part of the record", lambda node=node: has_part(node), FAILOVER_S)


def commit_rows(primary):
    primary.host.run(primary.psql("repmgr") + ["-qv", "ON_ERROR_STOP=1"] +
                     ["-c", f"INSERT INTO public.marks VALUES ({ROWS})"] * ROWS, timeout_s=FAILOVER_S)


def rows_on(node):
    return int(node.value(f"SELECT count(*) FROM public.marks WHERE n = {ROWS}"))


def await_rows(node):
    """The primary writes far less than the torn part had, so only a standby that streams from the fork gets them."""
    wait_for(f"the rows on {node.name}", lambda: rows_on(node) == ROWS, STREAMS_S)


def found(stage, data=3, witnesses=0, **settings):
    cluster = stage.new_cluster(data, witnesses, kind=SmallWalCluster, **settings)
    cluster.conf = CONF
    cluster.found()
    return cluster


def second_failover(cluster, primary, sound):
    """The primary's host is lost, and the standby that surely has the rows reports last."""
    wait_for("status to promise it", lambda: primary.status()["survivable"]["one_more_failure"], FAILOVER_S)
    postmaster = sound.postmaster()
    send(postmaster, signal.SIGSTOP)
    primary.host.kill()
    wait_for("the failover to begin", lambda: sound.status()["operation"], FAILOVER_S)
    send(postmaster, signal.SIGCONT)
    return cluster.wait_primary(primary)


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
    wait_says(asked, KEEPS, f"rmctl node reinit {node.name}")
    nagios = asked.rmctl("status", "--nagios", check=False)
    if nagios.returncode != CRITICAL or f"{node.name} {KEEPS}" not in nagios.stdout:
        raise Failure(f"Nagios gets {nagios.returncode}: {nagios.stdout}")
    wait_for(f"the rows on {node.name}", lambda: rows_on(node) == ROWS, FAILOVER_S)
    if actions(node, "rewind") or actions(node, "clone") or not log_lines(node, "pg.commits_lost"):
        raise Failure(f"{node.name} should have kept its data, and logged that:\n{node.log_tail(30)}")
