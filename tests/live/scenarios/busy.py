"""What keeps an outage short on a busy server, and the daemon out of the way on an idle one."""

import os
import signal
from pathlib import Path

from helpers.sessions import crowd
from patience import STANDBY_HELD
from place import may_raise_priority
from shell import Failure, now_us, wait_for, write_file
from trial import scenario

SLOW_S = 0.5
PATIENCE_S = 30
SPARES = 12
IDLE = 36
BARE = "it reads the servers' logs"


def log_since(node):
    """Returns a function that gives what the server has logged from now on."""
    path = node.host.path("log", "postgresql.log")
    begin = os.path.getsize(path)

    def read():
        with open(path, encoding="utf-8", errors="replace") as file:
            file.seek(begin)
            return file.read()
    return read


def make_spares(standby):
    """Empty segments behind the end of its WAL, as a restartpoint leaves them. Returns their names."""
    names = [name for name, in standby.cluster.primary().sql(
        "SELECT pg_walfile_name(pg_current_wal_lsn() + n * setting::numeric) FROM pg_settings,"
        f" generate_series(1, {SPARES}) AS n WHERE name = 'wal_segment_size'")]
    size = standby.value("SELECT setting FROM pg_settings WHERE name = 'wal_segment_size'")
    standby.host.run(["truncate", f"--size={size}", *(f"{standby.data}/pg_wal/{name}" for name in names)])
    return names


@scenario(bare=BARE, fresh=True)
def busy_switchover(trial):
    """after a long checkpoint the primary writes another one, and the target's spare WAL segments are gone before it promotes"""
    old, target = trial.primary, trial.standbys[0]
    for node in (old, target):
        node.write_local_conf("log_checkpoints = on\nlog_min_messages = debug2\n")
        node.pg_ctl("reload")
    spares = make_spares(target)
    old.sql("CREATE TABLE changed AS SELECT generate_series(1, 100000)", database="app")
    old_log, target_log = log_since(old), log_since(target)
    checkpointer = int(old.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
    old.host.signal(checkpointer, signal.SIGSTOP)
    order = old.host.start([trial.cluster.program("rmctl"), "-f", old.conf, "propose-switchover", "--to", target.name], "order")
    wait_for("the first checkpoint", lambda: old.sql(
        "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'CheckpointStart'"), PATIENCE_S)
    trial.silence(SLOW_S)
    trial.fault(now_us())
    old.host.signal(checkpointer, signal.SIGCONT)
    trial.failover()
    if order.wait(PATIENCE_S) != 0:
        raise Failure(f"the switchover ended with {order.returncode}")
    if old_log().split("fast shutdown")[0].count("checkpoint complete") < 2:
        raise Failure(f"{old.name} has not repeated its checkpoint:\n{old_log()}")
    left = [name for name in spares[SPARES // 2:] if name in target_log() or os.path.exists(f"{target.data}/pg_wal/{name}")]
    if left:
        raise Failure(f"{target.name} has left these segments to its promotion: {left}")
    wait_for("their blocks to be freed", lambda: "pg_wal" not in Path(f"/proc/{target.daemon.pid}/maps").read_text("utf-8"),
             PATIENCE_S)


@scenario(bare=BARE, fresh=True)
def switchover_with_idle_sessions(trial):
    """idle sessions end before the shutdown begins, but not one in a transaction, or one with an advisory lock"""
    old, target = trial.primary, trial.standbys[0]
    write_file(old.host.path("idle.sql"), "SELECT 'rests';\n\\sleep 1000 s\n")
    clients = [old.host.start([os.path.join(trial.cluster.pg, "pgbench"), "-n", "-h", old.host.path("sockets"), "-p",
                               str(old.pg_port), "-U", "postgres", "-c", str(IDLE), "-f", old.host.path("idle.sql"), "app"],
                              "idle.log", group="clients")]
    clients += [old.host.start([*old.psql("app"), "-c", f"{sql}; SELECT 'rests'", "-c", "\\! sleep 60"], "idle.log",
                               group="clients") for sql in ("BEGIN", "SELECT pg_advisory_lock(1)")]
    resting = ("SELECT count(*) FROM pg_stat_activity WHERE query ~ 'rests' AND state ~ 'idle'"
               " AND state_change < now() - '1 s'::interval")
    wait_for("the idle sessions", lambda: int(old.value(resting)) == IDLE + 2, PATIENCE_S, 0.2)
    log = log_since(old)
    trial.fault(now_us())
    target.rmctl("switchover", target.name, timeout_s=2 * PATIENCE_S)
    for client in clients:
        client.kill()
    ended = log().split("fast shutdown")[0].count("terminating connection")
    if ended != IDLE:
        raise Failure(f"{ended} sessions have ended before the shutdown, and not {IDLE}")


@scenario(bare=BARE, fresh=True, data=3, witnesses=0, patient=STANDBY_HELD)
def switchover_past_walsenders(trial):
    """a walsender that outlasts the shutdown checkpoint holds up no election, and its server needs no recovery or rewind"""
    old, (target, other) = trial.primary, trial.standbys
    log, postmaster = log_since(old), old.postmaster()
    receiver = int(other.value("SELECT pid FROM pg_stat_wal_receiver"))
    trial.fault(now_us())
    other.host.signal(receiver, signal.SIGSTOP)
    order = target.host.start([trial.cluster.program("rmctl"), "-f", target.conf, "switchover", target.name], "order")
    wait_for("the election", lambda: target.host.count_in('action="promote"', "daemon.log"), PATIENCE_S, 0.01)
    if postmaster not in old.postgres_pids():
        raise Failure(f"the election has waited for the end of {old.name}'s postmaster")
    if order.wait(PATIENCE_S) != 0:
        raise Failure(f"the switchover ended with {order.returncode}")
    other.host.signal(receiver, signal.SIGCONT)
    if "database system was shut down at" not in log() or old.host.count_in('action="rewind"', "daemon.log"):
        raise Failure(f"{old.name} has needed a recovery or a rewind:\n{log()}")

    trial.cluster.wait_settled()
    wait_for("the way back", lambda: old.rmctl("switchover", old.name, "--dry-run"), PATIENCE_S, 0.2)
    log, receiver = log_since(target), int(old.value("SELECT pid FROM pg_stat_wal_receiver"))
    old.host.signal(receiver, signal.SIGSTOP)
    old.rmctl("switchover", old.name, "--timeout", "8", check=False, timeout_s=PATIENCE_S)
    wait_for(f"{target.name} to go on", lambda: "database system is ready to accept connections" in log(), PATIENCE_S)
    old.host.signal(receiver, signal.SIGCONT)
    if trial.cluster.wait_settled() is not target or "database system was shut down at" not in log():
        raise Failure(f"a target without the shutdown checkpoint was elected, or {target.name} has crashed:\n{log()}")


@scenario(root=True)
def daemon_goes_first(trial):
    """raftmgrd has a higher priority than PostgreSQL, also than a server that it has started"""
    standby = trial.standbys[0]
    trial.fault(now_us())
    if not may_raise_priority():
        trial.note("left out: this machine lets no process raise its priority")
        return
    found = [os.getpriority(os.PRIO_PROCESS, pid) for pid in (standby.daemon.pid, standby.postmaster())]
    if not found[0] < 0 == found[1]:
        raise Failure(f"the nice values of daemon and postmaster are {found}")


@scenario(fresh=True, stall_timeout="8s")
def slow_in_a_crowd(trial):
    """on an overloaded host the postmaster needs 3 s for an answer: it stays the primary, until it stops for good"""
    primary = trial.primary
    with crowd(primary):
        trial.silence(2 * SLOW_S)
        trial.fault(primary.kill_postmaster(signal.SIGSTOP))
        trial.silence(3)
        primary.kill_postmaster(signal.SIGCONT)
        trial.no_failover()
        trial.fault(primary.kill_postmaster(signal.SIGSTOP))
        trial.failover()


@scenario(fresh=True, root=True)
def late_receiver(trial):
    """the standby's WAL receiver needs 2.5 s to end during a failover: its server is promoted without a restart"""
    standby = trial.standbys[0]
    postmaster, receiver = standby.postmaster(), int(standby.value("SELECT pid FROM pg_stat_wal_receiver"))
    detaches = standby.host.count_in('action="detach"', "daemon.log")
    trial.fault(trial.primary.host.freeze())
    standby.host.signal(receiver, signal.SIGSTOP)
    wait_for("the failover to begin", lambda: standby.host.count_in('action="detach"', "daemon.log") > detaches, PATIENCE_S)
    trial.silence(2.5)
    standby.host.signal(receiver, signal.SIGCONT)
    trial.failover()
    if standby.postmaster() != postmaster:
        raise Failure(f"{standby.name} was restarted")
