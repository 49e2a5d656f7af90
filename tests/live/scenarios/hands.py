"""What people do beside raftmgr: servers stopped and started by hand, daemons ended in the middle of something."""

import glob
import os
import signal

from checks import hold
from helpers.damaged_wal import WAIT_S, Commits
from helpers.logs import actions, log_lines
from helpers.stops import process_of
from patience import STANDBY_HELD
from shell import Failure, now_us, run, wait_for
from trial import scenario

SETTLE_S = 60


def pg_ctl(node, *words):
    """As an operator would type it; what comes of it is not ours to judge."""
    node.host.run([os.path.join(node.cluster.pg, "pg_ctl"), "-D", node.data, "-t", "20", "-l",
                   node.host.path("log", "by-hand.log"), *words], check=False, timeout_s=60)


@scenario()
def servers_by_hand(trial):
    """pg_ctl stop and restart on standby and primary: a standby comes back, a stopped primary is replaced"""
    cluster = trial.cluster
    for words in (("-m", "fast", "stop"), ("-m", "immediate", "stop"), ("-m", "fast", "restart"),
                  ("-m", "immediate", "restart")):
        trial.fault(now_us())
        pg_ctl(trial.standbys[0], *words)
        trial.no_failover()
    for words in (("-m", "fast", "stop"), ("-m", "fast", "restart"), ("-m", "immediate", "restart")):
        primary = cluster.wait_settled(SETTLE_S)
        begun_us = trial.fault(now_us())
        pg_ctl(primary, *words)
        trial.writes_again()
        now = cluster.wait_settled(SETTLE_S)
        trial.note(f"{' '.join(words[1:])}: {primary.name} to {now.name} in {trial.load.outage_us(begun_us) // 1000} ms")


def begin_held_shutdown(node, *words):
    """Runs pg_ctl beside the test, with a checkpointer that is suspended. Returns both once raftmgrd has begun its stop."""
    checkpointer, before = process_of(node, "checkpointer"), actions(node, "stop")
    node.host.signal(checkpointer, signal.SIGSTOP)
    command = node.host.start([os.path.join(node.cluster.pg, "pg_ctl"), "-D", node.data, "-l",
                               node.host.path("log", "by-hand.log"), *words], "pg_ctl.log")
    wait_for("raftmgrd's stop", lambda: actions(node, "stop") > before, WAIT_S, 0.01)
    return command, checkpointer


@scenario(durability=(), bare="it times the standby's restart", patient=STANDBY_HELD)
def restart_overtakes_stop(stage, note):
    """pg_ctl restart has a standby running again before raftmgrd sees the old server end: the next failover is not delayed"""
    commits = Commits(stage, **STANDBY_HELD.timeouts)
    cluster, standby = commits.cluster, commits.standby
    cluster.wait_settled()
    command, checkpointer = begin_held_shutdown(standby, "restart")
    standby.daemon.send_signal(signal.SIGSTOP)
    standby.host.signal(checkpointer, signal.SIGCONT)
    command.wait(WAIT_S)
    standby.daemon.send_signal(signal.SIGCONT)
    wait_for("the standby to stream", lambda: commits.primary.sql(
        "SELECT 1 FROM pg_stat_replication WHERE sync_state = 'quorum'"), WAIT_S, 0.2)
    wait_for('"survivable"', lambda: commits.witness.status()["survivable"]["one_more_failure"], 15, 0.2)
    commits.write()
    begun_us = commits.primary.host.kill()
    commits.check(cluster.wait_primary(commits.primary, 15))
    note(f"the failover took {(now_us() - begun_us) // 1000} ms")


@scenario(durability=(), bare="it suspends a process of the standby")
def held_stop_yields(stage, note):
    """a standby's shutdown hangs, and strict needs its report: status promises nothing, and the failover ends the wait"""
    commits = Commits(stage, durability="strict", stall_timeout="6s")    # so long a primary without a successor is awaited
    cluster, standby = commits.cluster, commits.standby
    cluster.wait_settled()
    commits.write()
    begin_held_shutdown(standby, "stop")
    wait_for("the stop in status", lambda: "stopping" in commits.witness.status_text(), WAIT_S, 0.1)
    hold("no failover is promised", not commits.witness.status()["survivable"]["one_more_failure"])
    begun_us = commits.primary.host.kill()
    wait_for("the promotion", lambda: standby.in_recovery() is False, 20, 0.1)
    note(f"the failover took {(now_us() - begun_us) // 1000} ms")
    commits.check(standby)


def interrupt(node, action, begin, number=signal.SIGTERM):
    """Ends the daemon as soon as the action has begun, and starts it again."""
    before = actions(node, action)
    begin()
    wait_for(f"{node.name} to {action}", lambda: actions(node, action) > before, SETTLE_S, 0.002)
    node.stop_daemon(number)
    node.start_daemon()


@scenario(fresh=True, root=True, rejoin="clone")
def interrupted(trial):
    """the daemon is ended in the middle of start, clone, rewind and promotion, by SIGTERM and SIGKILL: all goes on"""
    cluster = trial.cluster
    trial.fault(now_us())
    for number in (signal.SIGTERM, signal.SIGKILL):
        standby = trial.standbys[0]
        interrupt(standby, "start as standby", standby.kill_postmaster, number)
        cluster.wait_settled(SETTLE_S)

        def wiped(standby=standby):
            standby.host.kill()
            run(["rm", "-rf", standby.data])
            standby.boot()
        interrupt(standby, "clone", wiped, number)
        cluster.wait_settled(SETTLE_S)
        for path in glob.glob(standby.data + ".old-*"):  # what the first try had copied
            run(["rm", "-rf", path])
        trial.no_failover()

    for number in (signal.SIGTERM, signal.SIGKILL):
        primary = cluster.wait_settled(SETTLE_S)
        trial.writes_again()
        winner = next(node for node in cluster.data_nodes if node is not primary)
        trial.fault(now_us())
        primary.host.cut([winner.host])  # so that it has what nobody else has
        primary.sql("SET synchronous_commit = local; CREATE TABLE IF NOT EXISTS mine AS SELECT 1 AS n;"
                    " INSERT INTO mine VALUES (2)")
        interrupt(winner, "promote", primary.host.kill, number)
        cluster.wait_primary(not_node=primary)  # until then the winner would fetch the rest of the old primary's WAL
        primary.host.heal()
        interrupt(primary, "rewind", primary.boot, number)
        trial.note(f"the primary is {cluster.wait_settled(SETTLE_S).name}")
    trial.primary = primary


@scenario(quick=True)
def settings_overridden(trial):
    """ALTER SYSTEM SET synchronous_standby_names = '' on the primary: undone at the next status query, and told"""
    primary = trial.primary
    wanted = primary.value("SHOW synchronous_standby_names")
    if not wanted:
        raise Failure("the test needs a synchronous standby")
    trial.fault(now_us())
    primary.sql("ALTER SYSTEM SET synchronous_standby_names = ''")
    primary.sql("SELECT pg_reload_conf()")
    wait_for("the event", lambda: log_lines(primary, "pg.settings_overridden") == 1, SETTLE_S, 0.05)
    wait_for("the setting to come back", lambda: primary.value("SHOW synchronous_standby_names") == wanted, SETTLE_S, 0.05)
    trial.note(f"restored {(now_us() - trial.fault_us) // 1000} ms after ALTER SYSTEM began")
    with open(os.path.join(primary.data, "postgresql.auto.conf"), encoding="utf-8") as file:
        if "synchronous_standby_names" in file.read():
            raise Failure("postgresql.auto.conf still overrides the setting")
    trial.no_failover()
