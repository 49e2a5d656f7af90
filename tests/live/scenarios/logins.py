"""The standbys take no new connection, and the primary's host is lost: the failover must not need one."""

import re

from helpers.server_settings import ORDINARY_US, named
from helpers.sessions import Session, crowd, restart_daemon
from shell import Failure, wait_for
from trial import scenario

HELD_S = 600
KEPT_S = 12
REFUSED_MS = 4000


def hold(node, statement, database="postgres"):
    """A superuser's session that runs a statement and keeps its transaction open."""
    return node.host.start(node.psql(database) + ["-c", f"BEGIN; {statement}; SELECT pg_sleep({HELD_S})"], "held.log")


def refuses(node, database="postgres"):
    """No superuser can log in there."""
    try:
        node.value("SELECT 1", database=database, timeout_s=1)
        return False
    except Failure:
        return True


def fail_over_promptly(trial):
    """The primary's host loses power; another node takes over in the usual time."""
    trial.lose_primary()
    trial.outage_below(ORDINARY_US)


@scenario()
def roles_locked(trial):
    """a lock on pg_authid, which the standby replays, stops all logins there: it takes over all the same"""
    hold(trial.primary, "LOCK TABLE pg_authid IN ACCESS EXCLUSIVE MODE")
    wait_for("the standby to replay the lock", lambda: refuses(trial.standbys[0]), 10)
    fail_over_promptly(trial)


def primary_phase(trial):
    return ((trial.cluster.status() or {}).get("primary") or {}).get("phase")


def kept_without_login(trial, remedy):
    """The new primary goes on although its daemon cannot log in, and status names the command that helps."""
    trial.primary = trial.cluster.node(trial.main.acks()[-1].host)
    named(trial.cluster, trial.primary, remedy)
    trial.silence(KEPT_S)
    trial.writes_again()
    if trial.primary.in_recovery(database="postgres") is not False:
        raise Failure(f"{trial.primary.name} was replaced because raftmgrd cannot log in")


@scenario()
def role_without_login(trial):
    """the role repmgr loses the right to log in, and the standby's daemon its session: the standby takes over"""
    standby = trial.standbys[0]
    trial.primary.sql("ALTER ROLE repmgr NOLOGIN", database="postgres")
    wait_for("the standby to replay it", lambda: standby.value(
        "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'repmgr'", database="postgres") == "f", 10)
    restart_daemon(standby)
    with crowd(standby):  # it gives a slow server four times as long
        fail_over_promptly(trial)
    with open(standby.host.path("daemon.log"), encoding="utf-8", errors="replace") as file:
        waited_ms = int(re.findall(r'pg.failed .* action="(?:detach|configure)" ms=(\d+) error="time is up', file.read())[-1])
    if waited_ms > REFUSED_MS:
        raise Failure(f"{standby.name} has asked for {waited_ms} ms, though its server refused each login")
    kept_without_login(trial, 'ALTER ROLE "repmgr" LOGIN')
    trial.primary.sql("ALTER ROLE repmgr LOGIN", database="postgres")


@scenario()
def standby_connections_taken(trial):
    """superusers take all connections of the standby, and its daemon restarts: it takes over all the same"""
    standby = trial.standbys[0]
    standby.stop_daemon()
    sessions = []
    while not sessions or sessions[-1].open:
        sessions.append(Session(standby))
    standby.start_daemon()
    trial.fault(trial.primary.host.kill())
    wait_for("its promotion", lambda: primary_phase(trial) == "active" and trial.cluster.primary() is standby, 20, 0.05)
    for session in sessions:
        session.close()     # the writer needs a connection, too
    trial.failover()


@scenario()
def repmgr_dropped(trial):
    """the database repmgr is dropped, with all its sessions: the standby takes over, and goes on without a session"""
    trial.primary.sql("DROP DATABASE repmgr WITH (FORCE)", database="postgres")
    wait_for("the standby to replay it", lambda: refuses(trial.standbys[0], "repmgr"), 10)
    fail_over_promptly(trial)
    kept_without_login(trial, 'CREATE DATABASE "repmgr"')
    trial.primary.sql("CREATE DATABASE repmgr OWNER repmgr", database="postgres")
    trial.primary.rmctl("primary", "register", "--force", "--superuser", "postgres")  # rights were in that database


@scenario()
def replay_held(trial):
    """an idle transaction on the standby holds up the replay for ever: it is ended when the standby is elected"""
    standby = trial.standbys[0]
    trial.primary.sql("CREATE TABLE IF NOT EXISTS held AS SELECT 1 AS one", database="app")
    trial.writes_again()
    standby.sql("ALTER SYSTEM SET max_standby_streaming_delay = -1", database="postgres")
    standby.sql("SELECT pg_reload_conf()", database="postgres")
    hold(standby, "SELECT * FROM held", "app")
    wait_for("the transaction", lambda: standby.value(
        "SELECT count(*) FROM pg_locks WHERE relation = (SELECT oid FROM pg_class WHERE relname = 'held')",
        database="app") != "0", 10)
    trial.primary.sql("TRUNCATE held", database="app")
    trial.writes_again()
    fail_over_promptly(trial)
    standby.sql("ALTER SYSTEM RESET max_standby_streaming_delay", database="postgres")


@scenario(fresh=True, bare="it changes a host's own settings on purpose")
def replay_held_without_titles(trial):
    """the same with update_process_title = off, so that no title tells what the standby waits for"""
    standby = trial.standbys[0]
    standby.sql("ALTER SYSTEM SET update_process_title = off", database="postgres")
    standby.rmctl("restart", timeout_s=90)
    trial.cluster.wait_settled()
    replay_held(trial)


@scenario(durability=("async",), fresh=True, bare="hot_standby_feedback would prevent the conflict")
def replay_held_by_snapshot(trial):
    """a query's snapshot holds up the replay: it goes on at once after the query was ended, which does not wake it"""
    standby = trial.standbys[0]
    trial.primary.sql("CREATE TABLE vacuumed AS SELECT generate_series(1, 1000)", database="app")
    wait_for("the table", lambda: standby.sql("SELECT count(*) FROM vacuumed", database="app"), 10)
    hold(standby, "SELECT count(*) FROM vacuumed", "app")
    wait_for("the snapshot", lambda: standby.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 10)
    trial.primary.sql("DELETE FROM vacuumed", database="app")

    def conflict():
        trial.primary.sql("VACUUM (TRUNCATE false) vacuumed", database="app")
        return standby.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'RecoveryConflictSnapshot'")
    wait_for("the conflict", conflict, 10)
    fail_over_promptly(trial)
    # Sessions are ended four times a second while replay waits. raftmgrd's own one comes back each time.
    rounds = standby.host.count_in("upstream 0 FATAL:  terminating connection due to administrator", "log", "postgresql.log")
    if rounds != 1:
        raise Failure(f"the sessions were ended {rounds} times, and not once")
