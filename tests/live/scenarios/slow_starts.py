"""Slow starts: a server that has not written postmaster.pid yet (R54), and WAL that takes long to read."""

import os
import signal
import time

from checks import hold
from place import alive
from programs import Programs
from shell import now_us, wait_for
from trial import scenario, variant

BARE = "it has programs of its own"
WAIT_S = 60
END_S = 10
START_S, STALL_S = 10, 6    # primary_start_timeout and stall_timeout
PROMOTION_S = 4
# Each waits until the FIFO is opened for writing: the server in its dynamic loader, the wrapper in a child process.
IN_LOADER = 'echo $$ >{pid}; LD_PRELOAD={fifo} exec {real} "$@"'
IN_WRAPPER = '(: <{fifo}; exec {real} "$@") & echo $! >{pid}; wait $!; exit'


def hold_start(stage, how):
    """Founds a cluster, and holds the next start of its standby. Returns that node and the process that waits."""
    cluster = stage.new_cluster()
    node = cluster.data_nodes[1]
    programs = Programs(cluster, "postgres")
    node.settings.update(pg_bindir=programs.directory)
    cluster.found()
    pid, fifo = node.host.path("held.pid"), node.host.path("held")
    node.host.run(["mkfifo", fifo])
    held = how.format(pid=pid, fifo=fifo, real=programs.real)
    programs.write(f'case "$*" in *" -C "*) ;; -D*) [ -e {pid} ] || {{ {held}; }} ;; esac\nexec {programs.real} "$@"')
    node.kill_postmaster(signal.SIGINT)
    wait_for("the launch", lambda: os.path.exists(pid) and os.path.getsize(pid), WAIT_S)
    cluster.wait_control(node)  # the daemon has finished the turn of the launch
    with open(pid, encoding="ascii") as file:
        return node, int(file.read())


@variant("reinit_during_wrapper", "with a slow wrapper around postgres", given={"how": IN_WRAPPER})
@scenario(durability=(), bare=BARE)
def reinit_during_launch(stage, _note, how=IN_LOADER):
    """node reinit cancels a start whose server has no postmaster.pid yet: that server cannot come up in the clone"""
    node, held = hold_start(stage, how)
    node.rmctl("node", "reinit", node.name, timeout_s=WAIT_S)
    hold("the server of the canceled start has ended", not alive(held))
    hold("no server is taken for a primary", not node.host.count_in("UNPERMITTED_PRIMARY", "daemon.log"))
    node.cluster.wait_settled()


@variant("daemon_stopped_during_launch", "with SIGTERM", given={"number": signal.SIGTERM})
@scenario(durability=(), bare=BARE)
def daemon_killed_during_launch(stage, _note, number=signal.SIGKILL):
    """a server that an earlier daemon has launched cannot come up behind the back of the next one"""
    node, held = hold_start(stage, IN_WRAPPER)
    node.stop_daemon(number)
    node.start_daemon()
    node.cluster.wait_control(node)
    wait_for("the end of the earlier daemon's server", lambda: not alive(held), END_S)
    node.cluster.wait_settled()


@scenario(durability=(), bare=BARE)
def launch_ends_without_daemon(stage, _note):
    """rmctl clones nothing over a server that a dead daemon has launched, and the next daemon keeps it once it is up"""
    node, held = hold_start(stage, IN_LOADER)
    primary = node.cluster.data_nodes[0]
    node.stop_daemon(signal.SIGKILL)
    wait_for("the server's program", lambda: os.readlink(f"/proc/{held}/exe").endswith("/postgres"), WAIT_S)
    done = node.rmctl("standby", "clone", "-d", primary.conninfo, "--force", "--fast-checkpoint", check=False, timeout_s=WAIT_S)
    hold(f"the clone is refused: {done.stderr}", done.returncode != 0 and "that server first" in done.stderr)
    os.close(os.open(node.host.path("held"), os.O_WRONLY | os.O_NONBLOCK))
    wait_for("the standby", node.in_recovery, WAIT_S)
    node.start_daemon()
    node.cluster.wait_settled()
    hold("the same server runs", node.postmaster() == held)


@variant("slow_check_is_awaited", "also if the check of its WAL is slow", given={"program": "pg_waldump"})
@variant("slow_start_is_overdue", "but not if the time is over", given={"timeout_s": 5, "delay_s": 2 * WAIT_S})
@scenario(durability=(), bare=BARE)
def slow_start_is_awaited(stage, _note, program="postgres", timeout_s=2 * WAIT_S, delay_s=8):
    """within primary_start_timeout, a crashed primary that starts slowly is not replaced"""
    cluster = stage.new_cluster()
    node, standby = cluster.data_nodes
    programs = Programs(cluster, program)
    node.settings.update(pg_bindir=programs.directory)
    cluster.found()
    cluster.config_set("primary_start_timeout", f"{timeout_s}s")
    mark = node.host.path("delayed")
    programs.write(f'case "$*" in *" -C "*|*--version*) ;; *) mkdir {mark} && sleep {delay_s} ;; esac 2>/dev/null\n'
                   f'exec {programs.real} "$@"')
    node.kill_postmaster(signal.SIGKILL)
    wait_for("the delay", lambda: os.path.exists(mark), WAIT_S)
    wait_for("a primary", lambda: False in (node.in_recovery(), standby.in_recovery()), WAIT_S, 0.2)
    hold("the time decides which node serves", cluster.wait_settled() is (node if delay_s < timeout_s else standby))


def found_with_time_to_start(stage):
    """Founds a cluster that gives a crashed primary START_S. Returns that node, its standby and its programs."""
    cluster = stage.new_cluster(stall_timeout=f"{STALL_S}s")
    node, standby = cluster.data_nodes
    programs = Programs(cluster, "postgres")
    node.settings.update(pg_bindir=programs.directory)
    cluster.found()
    cluster.config_set("primary_start_timeout", f"{START_S}s")
    return node, standby, programs


def before_each_start(programs, command):
    programs.write(f'case "$*" in *" -C "*|*--version*) ;; *) {command} ;; esac\nexec {programs.real} "$@"')


@scenario(durability=(), bare=BARE)
def slow_start_outlasts_pause(stage, _note):
    """a start that has taken longer than its limit during a pause gets primary_start_timeout after the pause"""
    node, standby, programs = found_with_time_to_start(stage)
    cluster, mark = node.cluster, node.host.path("held")
    node.rmctl("pause")
    before_each_start(programs, f"mkdir {mark}.once && touch {mark}; while [ -e {mark} ]; do sleep 0.1; done")
    node.kill_postmaster(signal.SIGKILL)
    wait_for("the start", lambda: os.path.exists(mark), WAIT_S)
    time.sleep(START_S + STALL_S + 1)
    standby.rmctl("unpause")
    time.sleep(START_S / 5)
    os.remove(mark)
    hold("the primary keeps its role", cluster.wait_settled() is node)


@scenario(durability=(), bare=BARE)
def failing_starts_are_given_up(stage, note):
    """a primary whose starts all fail is replaced after primary_start_timeout, and within stall_timeout more"""
    node, standby, programs = found_with_time_to_start(stage)
    before_each_start(programs, "exit 1")
    killed_us = node.kill_postmaster(signal.SIGKILL)
    wait_for("the failover", lambda: standby.in_recovery() is False, WAIT_S, 0.2)
    took_s = (now_us() - killed_us) / 1e6
    note(f"replaced after {took_s:.1f} s")
    hold(f"the failover comes in time: {took_s:.1f} s", START_S < took_s < START_S + STALL_S + PROMOTION_S)
    programs.hurry()
    node.cluster.wait_settled()


@scenario(durability=(), bare=BARE)
def slow_wal_is_read(stage, _note):
    """reading the WAL of a crashed primary takes 70 s during a pause: the server starts again on its timeline"""
    cluster = stage.new_cluster()
    node, standby = cluster.data_nodes
    programs = Programs(cluster, "pg_waldump")
    node.settings.update(pg_bindir=programs.directory)
    cluster.found()
    node.rmctl("pause")
    standby.host.kill()
    node.host.kill()
    programs.write(f'sleep 70; exec {programs.real} "$@"')
    node.boot()
    wait_for("the primary's start", lambda: node.in_recovery() is False, 2 * WAIT_S, 1)
    hold("its WAL was not called unreadable", not node.host.count_in("cannot be read", "daemon.log"))
    programs.hurry()
    standby.boot()
    node.rmctl("unpause")
    cluster.wait_settled()
    hold("there was no failover", node.value("SELECT timeline_id FROM pg_control_checkpoint()") == "1")
