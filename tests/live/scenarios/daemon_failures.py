"""A daemon that cannot start, or that has crashed, does not say so only in its log."""

import ctypes
import os
import re
import signal

import named_problems
from checks import expect, hold
from helpers.logs import daemon_log
from helpers.monitoring import as_agent
from shell import run, stays, wait_for
from trial import scenario

END_S = 20
NO_DAEMON = 27


def fail_to_start(node):
    """Returns what `rmctl status` prints after the start has failed."""
    node.start_daemon()
    wait_for("the start to fail", lambda: not node.daemon_runs(), END_S)
    done = node.rmctl("status", check=False)
    hold("status says that no daemon runs", done.returncode == NO_DAEMON)
    return " ".join(done.stderr.split())


@scenario(root=True, fresh=True)
def start_error_quoted(trial):
    """rmctl quotes the error of a daemon that cannot start, but not after a clean stop, nor that of a second daemon"""
    node = trial.standbys[0]
    state = node.host.path("state")
    node.stop_daemon()
    run(["mount", "--bind", "-o", "ro", state, state])
    try:
        said = fail_to_start(node)
    finally:
        run(["umount", "--lazy", state])
    expect(said, "raftmgrd has failed at 20", "Read-only file system")
    hold("neither a start nor another owner is advised", "systemctl" not in said and "must belong" not in said)
    hold("another user does not get the text", "Read-only" not in as_agent(node, "status").stderr)

    mode = os.stat(node.host.path("secret")).st_mode
    os.chmod(node.host.path("secret"), 0)
    expect(fail_to_start(node), "raftmgrd has failed at", "secret")
    os.chmod(node.host.path("secret"), mode)

    node.start_daemon()
    trial.cluster.wait_control(node)
    second = node.host.run([trial.cluster.program("raftmgrd"), "-f", node.conf], check=False)
    expect(second.stderr, "another raftmgrd")
    node.stop_daemon()
    said = node.rmctl("status", check=False).stderr
    hold("a daemon that was stopped has no error", "has failed" not in said and "Start it with" in said)
    node.start_daemon()


@scenario(root=True, fresh=True)
def crash_noted(trial):
    """each node's status notes a daemon's crash for a day, and still exits with 0. A restart is no crash"""
    cluster, node = trial.cluster, trial.standbys[0]
    http = f"{node.host.address}:{node.pg_port + 100}"
    backtrace = node.host.path("run", "backtrace.log")
    node.configure(http_listen=http)

    def start():
        node.start_daemon()
        cluster.wait_control(node)
        cluster.wait_settled()

    def metric(name):
        def ask():
            metrics = node.host.run(["curl", "-s", f"http://{http}/metrics"], False).stdout
            return re.search(rf"^{name}{{.*}} (\d+)$", metrics, re.M)
        return int(wait_for(name, ask, END_S, 0.3).group(1))

    node.stop_daemon()
    start()
    stays("a status without the note", lambda: "daemon_crashed" not in named_problems.names(trial.primary, node), 2, 0.5)
    hold("the metric shows no crash", metric("raftmgr_daemon_crash_timestamp_seconds") == 0)

    node.stop_daemon(signal.SIGSEGV)
    expect(node.rmctl("status", check=False).stderr, "crashed")
    start()
    for asked in cluster.nodes:
        named_problems.wait(asked, "daemon_crashed", node)
    wait_for("exit status 0", lambda: trial.primary.rmctl("status", check=False).returncode == 0, END_S, 0.5)
    crashed = int(os.stat(backtrace).st_mtime)
    hold("the metric has the time of the crash", metric("raftmgr_daemon_crash_timestamp_seconds") == crashed)
    hold("the daemon is young", metric("raftmgr_daemon_uptime_seconds") < 120)

    node.stop_daemon()
    os.utime(backtrace, (crashed - 86401,) * 2)
    start()
    named_problems.wait_gone(trial.primary, "daemon_crashed", node)
    trial.no_failover()


@scenario(root=True, fresh=True)
def log_thread_crashes(trial):
    """the thread that writes the log file crashes: the log has the record all the same"""
    node = trial.cluster.witnesses[0]
    tasks = f"/proc/{node.daemon.pid}/task"

    def reads_pipe(thread):
        with open(f"{tasks}/{thread}/wchan", encoding="ascii") as file:
            return "pipe_read" in file.read()

    thread = wait_for("the thread of the log", lambda: next(filter(reads_pipe, os.listdir(tasks)), None), END_S)
    ctypes.CDLL(None).tgkill(node.daemon.pid, int(thread), signal.SIGSEGV)
    node.daemon.wait(END_S)
    expect(daemon_log(node), "daemon.crashed", f"daemon.frame thread={thread}")
    node.start_daemon()
    trial.no_failover()
