"""The primary dies within a record. No standby waits for the rest, and none counts the part that it has."""

import os
import signal
from contextlib import ExitStack

from helpers.archives import Archive
from helpers.logs import actions
from helpers.torn_wal import (CONF, PAGE, REPLAYED, ROWS, SEGMENT, STREAMS_S, await_rows, commit_rows, found, rows_on,
                              second_failover, tear)
from place import send
from shell import Failure, stays, wait_for
from trial import FAILOVER_S, scenario, variant
from wal import BARE, new_cluster


def check_never_copied(*nodes):
    if copied := [node.name for node in nodes if actions(node, "rewind") or actions(node, "clone")]:
        raise Failure(f"{copied} had no record that the primary lacks, and needed no rewind or clone")


@scenario(quick=True, durability=None, root=True, bare=BARE)
def torn_record(stage, note):
    """a record is torn at the end of a segment: the next failover still keeps each acknowledged row"""
    cluster = found(stage)
    first, *standbys = cluster.nodes
    tear(first, standbys)
    first.kill_postmaster()
    second = cluster.wait_primary(first)
    commit_rows(second)
    await_rows(first)
    third = second_failover(cluster, second, first)
    if rows_on(third) != ROWS:
        raise Failure(f"{third.name} was elected with {rows_on(third)} of {ROWS} acknowledged rows")
    check_never_copied(*standbys)
    note(f"{third.name} has all {ROWS} rows")
    cluster.claim_tested = True


@variant("torn-in-page", "within a segment, where PostgreSQL before 15.11 and its peers waits too", {"unit": PAGE})
@scenario(durability=None, root=True, bare=BARE)
def torn_strict(stage, _note, unit=SEGMENT):
    """with strict, and the first host away, the only standby confirms and replays commits at once"""
    cluster = found(stage, durability="strict")
    first, *standbys = cluster.nodes
    tear(first, standbys, unit)
    first.host.kill()
    second = cluster.wait_primary(first)
    commit_rows(second)
    await_rows(*cluster.others(first, second))
    first.boot()
    await_rows(first)
    check_never_copied(*standbys)


@scenario(durability=None, root=True, bare=BARE)
def torn_with_late_logger(stage, _note):
    """the logging collector outlives the postmaster of a standby with a torn record: one restart is enough"""
    cluster = found(stage)
    first, *standbys = cluster.nodes
    tear(first, standbys)
    starts = {node: actions(node, "start as standby") for node in standbys}
    first.host.kill()
    with ExitStack() as pipes:
        for node in standbys:   # The collector ends when the last writer has closed its pipe.
            pipes.enter_context(open(f"/proc/{node.postmaster()}/fd/2", "wb"))
        second = cluster.wait_primary(first)
        commit_rows(second)
        other, = cluster.others(first, second)
        await_rows(other)
    if (count := actions(other, "start as standby") - starts[other]) != 1:
        raise Failure(f"{other.name} was started {count} times")


def archiving(stage):
    archive = Archive(stage, 3, 0, readable=True)
    archive.cluster.conf += CONF
    archive.found()
    return archive


def put_into_archive(archive, node, position):
    """The old primary has archived this segment just before its end."""
    name = f"00000001{position // SEGMENT >> 12:08X}{position // SEGMENT & 0xFFF:08X}"
    node.host.run(["cp", os.path.join(node.data, "pg_wal", name), archive.folder])


@scenario(durability=None, root=True, bare=BARE)
def torn_in_archive(stage, _note):
    """restore_command does not bring the torn record back"""
    archive = archiving(stage)
    cluster = archive.cluster
    first, *standbys = cluster.nodes
    tear(first, standbys)
    first.host.kill()
    put_into_archive(archive, first, int(standbys[0].value(REPLAYED)))
    second = cluster.wait_primary(first)
    commit_rows(second)
    other, = cluster.others(first, second)
    await_rows(other)
    if int(other.value("SHOW server_version_num")) >= 140000:
        wait_for("restore_command to be back", lambda: other.value("SELECT current_setting('restore_command') <> ''") == "t",
                 STREAMS_S)
    cluster.claim_tested = True


def rests(node, startup):
    """Suspends the startup process if the next thing that it does is to ask the archive."""
    send(startup, signal.SIGSTOP)
    if node.value(f"SELECT wait_event = 'RecoveryRetrieveRetryInterval' FROM pg_stat_activity WHERE pid = {startup}") == "t":
        return True
    send(startup, signal.SIGCONT)
    return False


@scenario(durability=None, root=True, bare=BARE)
def lost_wal_in_archive(stage, _note):
    """the archive has whole records that no standby has received: no standby replays them after the failover"""
    archive = archiving(stage)
    cluster = archive.cluster
    first, *standbys = cluster.nodes
    senders = " ".join(pid for pid, in first.sql("SELECT pid FROM pg_stat_replication"))
    first.sql("SELECT pg_switch_wal()")
    first.sql("INSERT INTO public.marks VALUES (0)")
    position = int(first.value("SELECT pg_current_wal_flush_lsn() - '0/0'"))
    for node in standbys:
        wait_for(f"{node.name} to be level", lambda node=node: int(node.value(REPLAYED)) >= position, STREAMS_S)
    archive.set("down")
    first.host.run([*first.psql("repmgr"), "-c", f"\\! kill -STOP {senders}", "-c", "SET synchronous_commit = local", "-c",
                    "INSERT INTO public.marks VALUES (2)", "-c", "SELECT pg_switch_wal()"])
    startup = int(standbys[1].value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'startup'"))
    first.host.kill()
    standbys[0].daemon.send_signal(signal.SIGSTOP)  # Without a majority, the failover cannot come first.
    wait_for("the standby to rest between two tries", lambda: rests(standbys[1], startup), FAILOVER_S)
    standbys[0].daemon.send_signal(signal.SIGCONT)
    second = cluster.wait_primary(first)
    put_into_archive(archive, first, position)
    wait_for("the standby to follow", lambda: standbys[1].value("SELECT current_setting('primary_conninfo') <> ''") == "t",
             FAILOVER_S)
    send(startup, signal.SIGCONT)
    commit_rows(second)
    await_rows(*cluster.others(first, second))
    check_never_copied(*standbys)
    cluster.claim_tested = True


@scenario(durability=None, root=True, bare=BARE)
def torn_on_stopped(stage, _note):
    """a standby's host is lost too: it returns with the torn record on its disk, and streams"""
    cluster = new_cluster(stage, CONF, 3, 2)
    cluster.found()
    first, second, third = cluster.data_nodes
    cluster.config_set("synchronous_count", 2)
    wait_for("commits to wait for both", lambda: cluster.settled() and
             first.value("SHOW synchronous_standby_names").startswith("ANY 2"), FAILOVER_S)
    tear(first, [second, third])
    first.host.kill()
    third.host.kill()
    cluster.wait_primary(first)
    commit_rows(second)
    for node in (third, first):
        node.boot()
        await_rows(node)
    check_never_copied(third)


@scenario(durability=None, root=True, bare=BARE)
def torn_without_login(stage, _note):
    """the standbys take no login, so their WAL is read from disk: it ends before the torn record"""
    cluster = found(stage)
    first, *standbys = cluster.nodes
    first.sql("ALTER ROLE repmgr NOLOGIN")
    tear(first, standbys)
    for node in standbys:
        node.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'repmgr'")
    first.host.kill()
    second = cluster.wait_primary(first, 2 * FAILOVER_S)
    second.sql("SET synchronous_commit = local; ALTER ROLE repmgr LOGIN")
    commit_rows(second)
    other, = cluster.others(first, second)
    await_rows(other)
    if not actions(second, "stop"):
        raise Failure(f"{second.name} has not read its WAL from disk")
    check_never_copied(*standbys)
    cluster.claim_tested = True


@scenario(durability=None, root=True, bare=BARE)
def torn_without_daemon(stage, _note):
    """the old primary is elected again while the standby's daemon stands still: that server confirms nothing until it goes on"""
    cluster = found(stage, 2, 3, durability="strict")
    first, second = cluster.data_nodes
    tear(first, [second])
    second.daemon.send_signal(signal.SIGSTOP)
    first.host.kill()
    wait_for("the failover to begin", lambda: (cluster.status() or {}).get("operation"), FAILOVER_S)
    first.boot()
    cluster.wait_primary(second)
    if f'"{second.name}"' in first.value("SHOW synchronous_standby_names"):
        raise Failure(f"{second.name} may confirm commits, though nothing has looked at its WAL")
    # The commit lies behind the torn part, so the standby's server asks for it without the WAL before.
    insert = first.host.start([*first.psql("repmgr"), "-c",
                               f"INSERT INTO public.marks SELECT {ROWS} FROM generate_series(1, {ROWS});"
                               f" SELECT pg_logical_emit_message(true, 'live', repeat('x', {3 * SEGMENT}))"], "insert.log")
    stays("the commit to wait", lambda: insert.poll() is None, 4)
    second.daemon.send_signal(signal.SIGCONT)
    insert.wait(FAILOVER_S)
    await_rows(second)
