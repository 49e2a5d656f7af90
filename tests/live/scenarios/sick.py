"""When a running server counts as sick: it hangs. A server that refuses logins and commits is healthy."""

import os
import signal

import named_problems
from checks import expect
from helpers.sessions import HELD_S, Session, restart_daemon, take_connections
from shell import Failure, now_us, wait_for
from trial import scenario

REPLACED_US = 10_000_000


@scenario()
def catalog_locked(trial):
    """a superuser locks pg_authid on the primary, and its daemon restarts meanwhile: no failover, and writes go on"""
    trial.fault(now_us())
    session = Session(trial.primary)
    session.run("BEGIN; LOCK TABLE pg_authid IN ACCESS EXCLUSIVE MODE")
    trial.silence(HELD_S)
    trial.outage_below(1_000_000)
    restart_daemon(trial.primary)
    trial.silence(HELD_S)
    trial.outage_below(1_000_000)
    session.close()
    trial.no_failover()


@scenario(bare="no client could log in", stall_timeout="3s")
def sessions_and_logins_hang(trial):
    """the daemon's session hangs and so does each login, as behind a stuck lock: the primary is replaced once nobody commits"""
    old, standby = trial.primary, trial.standbys[0]
    path = os.path.join(old.data, "postgresql.auto.conf")
    size, fences = os.path.getsize(path), standby.host.count_in("command=fence", "daemon.log")
    # A status query comes next. A test commit would be noticed by itself.
    rows = wait_for("the daemon's test commit", lambda: old.sql(
        "SELECT pid FROM pg_stat_activity WHERE application_name LIKE 'raftmgrd %' AND state = 'idle'"
        " AND query LIKE '%pg_logical_emit_message%' AND backend_start > now() - interval '10s'"), 60, 0.01)
    old.host.signal(int(rows[0][0]), signal.SIGSTOP)
    with open(path, "a", encoding="utf-8") as file:
        file.write("post_auth_delay = 30\n")
    old.host.signal(old.postmaster(), signal.SIGHUP)
    trial.fault(now_us())
    try:
        trial.silence(HELD_S + 3)
        if standby.host.count_in("command=fence", "daemon.log") > fences:
            raise Failure("the primary was replaced while its clients committed")
        trial.load.stop()
        # On a crowded host the session has 16 s, and then the login.
        wait_for("a failover", lambda: standby.host.count_in("command=fence", "daemon.log") > fences, 45, 0.01)
    finally:
        os.truncate(path, size)
    trial.begin_load()
    trial.failover()


@scenario()
def connections_taken(trial):
    """superusers take all connections of the primary, and its daemon restarts: no failover, and writes go on"""
    trial.fault(now_us())
    sessions = take_connections(trial.primary)
    trial.primary.stop_daemon()
    sessions += take_connections(trial.primary)  # the daemon's own place, too
    trial.primary.start_daemon()
    trial.silence(HELD_S)
    trial.outage_below(1_000_000)
    wait_for("the daemon to have a session all the same", lambda: "streaming" in str(trial.primary.status()), HELD_S)
    for session in sessions:
        session.close()
    trial.note(f"{len(sessions)} sessions")
    trial.no_failover()


@scenario()
def socket_deleted(trial):
    """the file of the primary's socket is deleted, and clients still come in over TCP: no failover, and writes go on"""
    path = os.path.join(trial.primary.host.path("sockets"), f".s.PGSQL.{trial.primary.pg_port}")
    trial.fault(now_us())
    os.rename(path, path + "-away")
    trial.silence(HELD_S)
    os.rename(path + "-away", path)
    trial.outage_below(1_000_000)
    trial.no_failover()


@scenario(stall_timeout="3s")
def disk_hung(trial):
    """no write and no sync of the primary's PostgreSQL returns any more: it is replaced soon after stall_timeout"""
    trial.fault(trial.primary.host.hang_disk())
    trial.failover()
    trial.writes_again()
    trial.outage_below(REPLACED_US)


@scenario()
def standby_disk_hung(trial):
    """the same on the only standby: commits go on without it, and status names it"""
    trial.fault(trial.standbys[0].host.hang_disk())
    goes_on_without(trial)
    trial.standbys[0].host.free_disk()
    trial.no_failover()


@scenario()
def standby_server_hung(trial):
    """SIGSTOP of all processes of the only standby's server: the same"""
    standby = trial.standbys[0]
    pids = standby.postgres_pids()
    trial.fault(now_us())
    for pid in pids:
        standby.host.signal(pid, signal.SIGSTOP)
    try:
        goes_on_without(trial)
    finally:
        for pid in pids:
            standby.host.signal(pid, signal.SIGCONT)
    trial.no_failover()


@scenario()
def archive_lost(trial):
    """the archive is lost together with the primary, and restore_command hangs: the standby takes over all the same"""
    standby = trial.standbys[0]
    standby.write_local_conf("restore_command = 'sleep 1000'\n")
    standby.sql("SELECT pg_reload_conf()")
    wait_for("the setting", lambda: standby.value("SELECT current_setting('restore_command') ~ 'sleep'") == "t", HELD_S)
    trial.lose_primary()
    trial.writes_again()
    trial.outage_below(REPLACED_US)
    standby.write_local_conf()


def goes_on_without(trial):
    """The only standby confirms nothing: the primary goes on alone after about failure_timeout, and status says so."""
    trial.writes_again()
    trial.outage_below(REPLACED_US)
    name = trial.standbys[0].name
    wait_for(f"status to name a problem of {name}", lambda: named_problems.text(trial.primary, trial.cluster.node(name)), HELD_S)
    trial.note(named_problems.text(trial.primary, trial.cluster.node(name)))


@scenario(durability=(), bare="it has settings of its own")
def restart_awaits_replay(stage, _note):
    """a query holds up replay on a standby: restart --all names that as the reason for its wait"""
    cluster = stage.new_cluster(2, 0)
    cluster.found()
    primary, standby = cluster.data_nodes
    standby.sql("ALTER SYSTEM SET max_standby_streaming_delay = '20min'")
    standby.sql("SELECT pg_reload_conf()")
    primary.sql("CREATE TABLE held ()", database="postgres")
    wait_for("the table", lambda: standby.sql("SELECT 1 FROM pg_class WHERE relname = 'held'", database="postgres"), 20)
    session = Session(standby)
    session.run("BEGIN; TABLE held")
    primary.sql("DROP TABLE held", database="postgres")
    dropped = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("status to show that commit",
             lambda: primary.value(f"SELECT '{primary.status()['members'][0]['lsn']}' >= '{dropped}'::pg_lsn") == "t", 20, 0.2)
    said = primary.rmctl("restart", "--all", "--timeout=3", check=False).stderr
    session.close()
    expect(said, f'node "{standby.name}" has not replayed', "max_standby_streaming_delay")


@scenario(fresh=True)
def views_locked(trial):
    """a superuser locks statistics views on the primary, and the standby is lost: commits continue without it"""
    session = Session(trial.primary, database="repmgr")
    session.run("BEGIN; LOCK pg_stat_wal_receiver, pg_settings, pg_stat_replication, pg_replication_slots, pg_stat_activity")
    lost_us = trial.fault(trial.standbys[0].host.kill())
    wait_for("commits without the standby", lambda: any(row.sent_us > lost_us + 500_000 for row in trial.main.acks()), 20, 0.5)
    session.close()
    trial.standbys[0].boot()
    trial.no_failover()
