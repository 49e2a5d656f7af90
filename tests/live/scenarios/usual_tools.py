"""Restarts, shutdowns and copies that an administrator makes with the usual tools."""

import signal
import time
from pathlib import Path

from checks import expect, hold
from shell import now_us, wait_for
from trial import scenario, variant

WAIT_S = 60


def fill_unlogged(node):
    """Leaves one row in an unlogged table."""
    node.sql("DROP TABLE IF EXISTS cache; CREATE UNLOGGED TABLE cache AS SELECT 1", database="postgres")


def check_unlogged(node):
    """Checks that this row is still there."""
    hold("the unlogged table has its row", node.sql("TABLE cache", database="postgres") == [["1"]])


def before_daemon(node, *commands):
    """Runs pg_ctl while the daemon is suspended, so that it wins the race for the start. Returns the last result."""
    node.daemon.send_signal(signal.SIGSTOP)
    try:
        return [node.pg_ctl("-l", node.host.path("log", "by-hand.log"), *command.split(), check=False)
                for command in commands][-1]
    finally:
        node.daemon.send_signal(signal.SIGCONT)


@scenario(fresh=True)
def started_by_hand_in_pause(trial):
    """pg_ctl starts a server before raftmgrd does, in a pause: each node returns to its role without a failover"""
    trial.primary.rmctl("pause")
    trial.fault(now_us())
    for node in (trial.primary, trial.standbys[0]):
        for mode in ("fast", "immediate"):
            before_daemon(node, f"stop -m {mode}", "start -t 5")
            trial.no_failover()
            trial.writes_again()
    trial.standbys[0].rmctl("restart")
    trial.primary.rmctl("unpause")


@scenario(fence_module="on")
def restarted_by_hand_in_pause(trial):
    """pg_ctl restart fails with a message on the primary, which keeps its unlogged rows, and works on a standby"""
    primary, standby = trial.primary, trial.standbys[0]
    fill_unlogged(primary)
    primary.rmctl("pause")
    trial.fault(now_us())
    hold("pg_ctl fails on the primary", before_daemon(primary, "restart").returncode != 0)
    hold("its log names the right command", primary.host.count_in("rmctl restart", "log", "by-hand.log"))
    trial.no_failover()
    check_unlogged(primary)
    hold("pg_ctl works on the standby", before_daemon(standby, "restart").returncode == 0)
    trial.no_failover()
    standby.rmctl("restart")
    primary.rmctl("unpause")


@variant("unlogged_over_plain_shutdown", "without a switchover at shutdown", shutdown_switchover="off")
@scenario(fresh=True)
def unlogged_over_shutdown(trial):
    """all hosts shut down at nearly the same moment: no node is promoted, so the unlogged tables keep their rows"""
    cluster = trial.cluster
    fill_unlogged(trial.primary)
    trial.fault(now_us())
    for head_start_s in (0, 0.3):
        trial.primary.daemon.send_signal(signal.SIGPWR)
        time.sleep(head_start_s)
        for node in cluster.others(trial.primary):
            node.daemon.send_signal(signal.SIGPWR)
        wait_for("the end of all daemons", lambda: not any(node.daemon_runs() for node in cluster.nodes), WAIT_S)
        for node in cluster.nodes:
            node.host.kill()
        trial.heal()
        check_unlogged(cluster.wait_settled())
        trial.no_failover()


@scenario(durability=(), bare="it reads the server's messages in English", fence_module="on")
def closed_like_starting(stage, _note):
    """a restarted primary refuses clients as a starting server does until its standby is back, with its own pg_hba.conf"""
    cluster = stage.new_cluster(durability="strict")
    cluster.found()
    primary, standby = cluster.data_nodes
    standby.host.kill()
    primary.rmctl("pause")
    primary.pg_ctl("stop", "-W")

    def is_refused():
        return "waiting for its synchronous standbys" in primary.host.run(primary.psql("app"), check=False).stderr
    wait_for("the refusal", is_refused, WAIT_S)
    ready = primary.host.run([f"{cluster.pg}/pg_isready", *primary.psql("app")[2:]], check=False)
    expect(ready.stdout, "rejecting connections")
    primary.stop_daemon()
    primary.start_daemon()
    wait_for("the new daemon", lambda: primary.rmctl("node", "check", "--role"), WAIT_S)
    hold("the server stays closed under a new daemon", is_refused())
    standby.boot()
    cluster.wait_settled()
    hold("it reads the operator's file", primary.value("SHOW hba_file") == f"{primary.data}/pg_hba.conf")
    hold("no restart is pending", not primary.sql("SELECT name FROM pg_settings WHERE pending_restart"))
    for text in ("no pg_hba.conf entry", '"hba_file" cannot be changed'):
        hold(f"the log lacks '{text}'", not primary.host.count_in(text, "log", "postgresql.log"))


@scenario(durability=(), bare="it sets up archiving itself")
def detach_warns_of_archive(stage, _note):
    """rmctl detach warns exactly if the copy will archive, whichever files say so"""
    cluster = stage.new_cluster(1, 0)
    cluster.found()
    node = cluster.primary()
    copy = Path(node.host.path("copy"))
    node.host.run([f"{cluster.pg}/pg_basebackup", *node.psql("")[2:-2], "-N", "-c", "fast", "-D", str(copy)])
    for file, lines, warns in (("postgresql.conf", "archive_command = 'true'", False),
                               ("postgresql.conf", "archive_mode = on", True),
                               ("more.conf", "archive_command = ''", True),
                               ("postgresql.conf", "include 'more.conf'", False),
                               ("postgresql.auto.conf", "archive_mode = always\nArchive_Command 'true'", True),
                               ("postgresql.auto.conf", "archive_mode = off", False)):
        with open(copy / file, "a", encoding="utf-8") as text:
            text.write(lines + "\n")
        said = node.rmctl("detach", str(copy)).stderr
        hold(f"after {lines} in {file}, the warning is {warns}: {said}", ("archive_mode = off" in said) == warns)
