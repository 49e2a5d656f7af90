"""A promotion, and the first commit after it, wait for no process that sleeps, is stuck or is suspended."""

import os
import shutil
import signal

import named_problems
from cluster import server_major
from helpers.archives import set_end_command
from helpers.backups import INCREMENTAL_MAJOR, add_row, back_up, start_copy, tool, wait_rows
from helpers.stops import last_stop_ms, process_of, run_session, stream
from shell import Failure, now_us, wait_for
from trial import scenario
from wal import is_well, new_cluster, remove_unheld_wal, switch_to, write_segments

BARE = "it brings the settings and processes that hold a promotion up"
WAIT_S = 90
PROMPT_MS = 8000        # each wait that is staged here would take 20 s or more
ERROR_SLEEP_MS = 10000  # of the summarizer, which passes no barrier meanwhile
BARRIER_MAJOR = 15      # the replay of DROP DATABASE waits for each process
SLOT_SYNC_MAJOR = 17
END_BARRIER_MAJOR = 19  # so does the end of recovery
SUMMARIES = "summarize_wal = on\narchive_mode = on\narchive_command = 'true'\n"


def found(stage, conf="", **shape):
    cluster = new_cluster(stage, conf, **shape)
    cluster.found()
    return cluster


def waits_in(node, kind):
    return node.value(f"SELECT coalesce(max(wait_event), '') FROM pg_stat_activity WHERE backend_type = '{kind}'")


def await_event(node, kind, *events):
    wait_for(f"the {kind} of {node.name} to wait in {events}", lambda: waits_in(node, kind) in events, WAIT_S, 0.1)


def await_wal(primary, standby):
    end = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for(f"the WAL on {standby.name}", lambda: standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", WAIT_S)


def lose(old, winner, note, lose_host=None, heal=None, limit_ms=PROMPT_MS):
    """The host of `old` is lost. The first promotion of `winner`, and a commit there, are prompt. `old` comes back."""
    cluster, postmaster = old.cluster, winner.postmaster()
    begun = winner.host.count_in('action="promote"', "daemon.log")
    (lose_host or old.host.kill)()
    wait_for("the promotion to begin", lambda: winner.host.count_in('action="promote"', "daemon.log") > begun, WAIT_S, 0.02)
    begun_us = now_us()
    wait_for(f"{winner.name} to be the primary", lambda: winner.in_recovery() is False, WAIT_S, 0.05)
    wait_for("the first commit", lambda: add_row(winner), WAIT_S, 0.05)
    took_ms = (now_us() - begun_us) // 1000
    if took_ms > limit_ms or winner.postmaster() != postmaster:
        raise Failure(f"the first commit has taken {took_ms} ms, or a restart: {winner.log_tail()}")
    note(f"{winner.name} has committed {took_ms} ms after its promotion began")
    if heal:
        heal()
    old.boot()
    cluster.wait_settled(WAIT_S)


def check_summaries_on(node):
    wait_for(f"summarize_wal on {node.name}", lambda: node.value("SHOW summarize_wal") == "on" and
             not node.host.count_in("summarize_wal", "data", "postgresql.auto.conf"), WAIT_S, 0.2)


class Backups:
    """A full backup, and incremental ones upon it."""

    def __init__(self, source):
        self.copy, self.chain, self.rows = source.cluster.stranger(9, "copy"), [], None
        self.add(source)

    def add(self, primary):
        self.rows = add_row(primary)
        directory = self.copy.host.path(f"backup-{len(self.chain)}")
        back_up(self.copy, primary, directory, *(f"--incremental={last}/backup_manifest" for last in self.chain[-1:]))
        self.chain.append(directory)

    def check(self):
        tool(self.copy, "pg_combinebackup", "--no-sync", "-o", self.copy.data, *self.chain)
        tool(self.copy, "pg_verifybackup", self.copy.data)
        start_copy(self.copy)
        wait_rows(self.copy, self.rows)
        self.copy.pg_ctl("-m", "fast", "stop")


def lull(node):
    """Each reload without new WAL doubles the summarizer's sleep, up to 30 s."""
    summarizer = process_of(node, "walsummarizer")
    for _ in range(12):
        node.host.signal(summarizer, signal.SIGHUP)
        await_event(node, "walsummarizer", "WalSummarizerWal")
    return summarizer


@scenario(durability=(), bare=BARE, root=True, min_pg=INCREMENTAL_MAJOR)
def summarizer_sleeps(stage, note):
    """summarize_wal and an archive: no failover waits, the summaries get no gap, and a daemon that dies leaves them on"""
    cluster = found(stage, SUMMARIES)
    first, second = cluster.data_nodes
    backups = Backups(first)
    add_row(first)
    summarizer = lull(second)
    lose(first, second, note)
    check_summaries_on(second)
    if process_of(second, "walsummarizer") != summarizer:
        raise Failure("the summarizer was restarted")
    backups.add(second)

    add_row(second)
    set_end_command(first, f"kill -9 {first.daemon.pid}; true")
    second.host.kill()
    wait_for("the daemon to die in the promotion", lambda: not first.daemon_runs(), WAIT_S, 0.1)
    if not first.host.count_in("summarize_wal", "data", "postgresql.auto.conf"):
        raise Failure("the daemon has died too late")
    first.start_daemon()
    second.boot()
    primary = cluster.wait_settled(WAIT_S)
    check_summaries_on(first)
    backups.check()
    is_well(primary)


@scenario(durability=(), bare=BARE, root=True, min_pg=INCREMENTAL_MAJOR)
def summarizer_is_stuck(stage, note):
    """it cannot write: status names it, the node is promoted and hands over promptly, and the next backup is whole or refused"""
    cluster = found(stage, SUMMARIES)
    first, second = cluster.data_nodes
    backups = Backups(first)
    summaries = second.host.path("data", "pg_wal", "summaries")
    os.chmod(summaries, 0o500)
    add_row(first)
    first.sql("CHECKPOINT")
    await_event(second, "walsummarizer", "WalSummarizerError")
    lose(first, second, note, limit_ms=PROMPT_MS + (ERROR_SLEEP_MS if server_major() >= END_BARRIER_MAJOR else 0))
    named_problems.wait(first, "summarizer_stuck")

    # Its sleep begins anew, shortly before the shutdown.
    errors = second.host.count_in("could not create file", "log", "postgresql.log")
    wait_for("the next error", lambda: second.host.count_in("could not create file", "log", "postgresql.log") > errors, WAIT_S)
    switch_to(cluster, first)
    if second.host.count_in(f'pg.held_up node={second.number} action="stop"', "daemon.log"):
        raise Failure(f"the stop was held up, and took {last_stop_ms(second)} ms: {second.log_tail(40)}")
    if second.host.count_in("logger) was ended", "daemon.log"):
        raise Failure("the logging collector was taken for a session")
    check_summaries_on(second)
    os.chmod(summaries, 0o700)
    is_well(first)
    switch_to(cluster, second)
    try:
        backups.add(second)
    except Failure as failure:
        if "WAL summaries are required" not in str(failure):
            raise
        note("the incremental backup was refused")
    else:
        backups.check()


@scenario(durability=(), bare=BARE, root=True, min_pg=INCREMENTAL_MAJOR)
def summarizer_goes_back_to_fork(stage, note):
    """a segment of an old timeline past its fork sends a restarted summarizer to WAL that is gone: it gets on without a gap"""
    cluster = found(stage, SUMMARIES)
    first, second = cluster.data_nodes
    switch_to(cluster, second)
    fork = second.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
    wal = first.host.path("data", "pg_wal")

    def fork_is_gone():
        write_segments(second, 4)
        remove_unheld_wal(second, [first])
        first.host.signal(process_of(first, "walsummarizer"), signal.SIGHUP)
        return all(name[8:] > fork[8:] for name in os.listdir(wal) if len(name) == len(fork))
    wait_for("the fork's segment to go", fork_is_gone, WAIT_S)
    backups = Backups(second)
    add_row(second)
    await_wal(second, first)
    newest = second.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
    spare = os.path.join(wal, "00000001" + newest[8:])  # as a restartpoint during a promotion leaves it
    shutil.copy(os.path.join(wal, newest), spare)
    os.chown(spare, *cluster.place.owner)
    first.host.signal(process_of(first, "walsummarizer"), signal.SIGTERM)
    await_event(first, "walsummarizer", "WalSummarizerError")
    if not first.host.count_in(f"{fork} has already been removed", "log", "postgresql.log"):
        raise Failure("the summarizer has failed for another reason")
    await_event(first, "walsummarizer", "WalSummarizerWal")
    lose(second, first, note)
    backups.add(first)
    backups.check()


@scenario(durability=(), bare=BARE, root=True, min_pg=INCREMENTAL_MAJOR)
def summarizer_lacks_wal(stage, note):
    """a segment that it needs is gone for good: what status advises lets it get on, and frees the WAL"""
    cluster = found(stage, "archive_mode = on\narchive_command = 'true'\n")
    primary, standby = cluster.data_nodes
    oldest = standby.host.path("data", "pg_wal", primary.value("SELECT pg_walfile_name(pg_current_wal_lsn())"))
    write_segments(primary, 1)
    needed = standby.host.path("data", "pg_wal", primary.value("SELECT pg_walfile_name(pg_current_wal_lsn() + 1)"))
    write_segments(primary, 2)
    await_wal(primary, standby)
    os.remove(needed)
    primary.rmctl("config", "set", "--postgresql", "summarize_wal", "on")
    named_problems.wait(primary, "summarizer_stuck")

    def wal_is_freed():
        write_segments(primary, 1)
        remove_unheld_wal(primary, [standby])
        return not os.path.exists(oldest)
    primary.rmctl("config", "set", "--postgresql", "summarize_wal", "off")
    wait_for("the old WAL to go", wal_is_freed, WAIT_S)
    primary.rmctl("config", "set", "--postgresql", "summarize_wal", "on")
    await_event(standby, "walsummarizer", "WalSummarizerWal")
    is_well(primary)
    backups = Backups(primary)
    lull(standby)
    lose(primary, standby, note)
    backups.add(standby)
    backups.check()


def freeze_copy(node):
    """A base backup whose client takes no more bytes."""
    client = stream(node, "frozen", "pg_basebackup", "-c", "fast", "-X", "none", "-Ft", "-r", "10M", "-D", "-")
    client.send_signal(signal.SIGSTOP)
    wait_for("the copy to stand", lambda: node.sql(
        "SELECT 1 FROM pg_stat_activity WHERE application_name = 'frozen' AND wait_event = 'ClientWrite'"), WAIT_S, 0.1)
    return client


@scenario(durability=(), bare=BARE, root=True)
def processes_hold_up_promotion(stage, note):
    """a suspended checkpointer, a spread restartpoint, and a frozen copy and a program beside DROP DATABASE hold up no commit"""
    cluster = found(stage, "checkpoint_timeout = 1h\nmax_standby_streaming_delay = -1\n")
    first, second = cluster.data_nodes
    second.host.signal(process_of(second, "checkpointer"), signal.SIGSTOP)
    lose(first, second, note)

    second.sql("CREATE TABLE wide AS SELECT repeat('x', 500) FROM generate_series(1, 6000); CHECKPOINT")

    def spreads():
        write_segments(second, 1)
        return waits_in(first, "checkpointer") == "CheckpointWriteDelay"
    if server_major() >= BARRIER_MAJOR:  # earlier ones do not show it
        wait_for("a restartpoint", spreads, WAIT_S, 0.2)
    lose(second, first, note)

    if server_major() < BARRIER_MAJOR:
        note(f"left out: DROP DATABASE, for it needs PostgreSQL {BARRIER_MAJOR}")
        return
    first.sql("CREATE DATABASE dropped", timeout_s=WAIT_S)
    await_wal(first, second)
    client = freeze_copy(second)
    run_session(second, "COPY (SELECT 1) TO PROGRAM 'sleep 1000'")
    first.sql("DROP DATABASE dropped", timeout_s=WAIT_S)
    await_event(second, "startup", "ProcSignalBarrier")
    lose(first, second, note)
    client.kill()


@scenario(durability=(), bare=BARE, root=True, min_pg=SLOT_SYNC_MAJOR)
def slot_sync_holds_up_promotion(stage, note):
    """the slot sync worker asks a primary that is gone, or is suspended; and a frozen copy meets the end of recovery"""
    cluster = found(stage, "" if server_major() >= END_BARRIER_MAJOR else "wal_level = logical\n")
    first, second = cluster.data_nodes
    first.sql("SELECT pg_create_logical_replication_slot('live', 'pgoutput', failover => true)", database="app", timeout_s=WAIT_S)

    def await_copy(primary, standby):
        def copied():
            primary.sql("SELECT pg_log_standby_snapshot(), pg_replication_slot_advance('live', pg_current_wal_flush_lsn())",
                        database="app")
            return standby.sql("SELECT 1 FROM pg_replication_slots WHERE synced AND NOT temporary")
        wait_for(f"the slot's copy on {standby.name}", copied, WAIT_S, 0.5)

    def vanish():
        first.host.cut([second.host, *(node.host for node in cluster.witnesses)])
        first.host.kill()
        second.host.signal(worker, signal.SIGUSR1)  # it asks at once
        await_event(second, "slotsync worker", "LibpqwalreceiverReceive")
    await_copy(first, second)
    worker, client = process_of(second, "slotsync worker"), freeze_copy(second)
    lose(first, second, note, vanish, first.host.heal)
    client.kill()
    first.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = 'live' AND NOT synced",
              database="app")
    await_copy(second, first)
    first.host.signal(process_of(first, "slotsync worker"), signal.SIGSTOP)
    lose(second, first, note)


@scenario(durability=(), bare=BARE, root=True)
def query_holds_up_follower(stage, note):
    """strict: a query on the only other standby conflicts with the last WAL. It is ended once commits wait for that standby"""
    cluster = found(stage, "max_standby_streaming_delay = -1\n", data=3, witnesses=0)
    cluster.config_set("durability", "strict")
    primary, winner, follower = cluster.data_nodes
    primary.rmctl("member", "set", follower.name, "priority", "0")
    cluster.wait_settled()
    primary.sql("CREATE TABLE report ()", database="app")
    await_wal(primary, follower)
    query, _ = run_session(follower, "SELECT pg_sleep(1000), (SELECT count(*) FROM report)")
    primary.sql("DROP TABLE report", database="app")
    await_event(follower, "startup", "relation")
    add_row(primary)
    await_wal(primary, winner)
    if query.poll() is not None:
        raise Failure("the query was ended while its server streamed")
    lose(primary, winner, note)
