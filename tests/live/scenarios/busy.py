"""What keeps an outage short on a busy server, and the daemon out of the way on an idle one."""

import os
import re
import signal

from place import may_raise_priority
from shell import Failure, now_us, wait_for
from trial import scenario

SLOW_S = 0.5
PATIENCE_S = 30
WIDE = {"failure_timeout": "4s", "lease_ttl": "8s"}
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


@scenario(bare=BARE, fresh=True, **WIDE)
def busy_switchover(trial):
    """after a long checkpoint, the target catches up and writes its pages, and the primary writes another checkpoint"""
    old, target = trial.primary, trial.standbys[0]
    for node in (old, target):
        node.write_local_conf("log_checkpoints = on\n")
        node.pg_ctl("reload")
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
    if not re.search("restartpoint complete.*received promote request", target_log(), re.DOTALL):
        raise Failure(f"{target.name} has not written its pages before its promotion:\n{target_log()}")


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


def crowd(node):
    """Starts many processes that want a processor, and get only what nobody else needs."""
    return [node.host.start(["chrt", "--idle", "0", "sh", "-c", "while :; do :; done"], "crowd")
            for _ in range(6 * os.cpu_count())]


@scenario(fresh=True, lease_ttl="8s")
def slow_in_a_crowd(trial):
    """on an overloaded host the postmaster needs 3 s for an answer: it stays the primary, until it stops for good"""
    primary = trial.primary
    processes = crowd(primary)
    try:
        trial.silence(2 * SLOW_S)
        trial.fault(primary.kill_postmaster(signal.SIGSTOP))
        trial.silence(3)
        primary.kill_postmaster(signal.SIGCONT)
        trial.no_failover()
        trial.fault(primary.kill_postmaster(signal.SIGSTOP))
        trial.failover()
    finally:
        for process in processes:
            process.kill()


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
