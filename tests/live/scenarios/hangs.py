"""A daemon that hangs or crashes ends and says where. One that only waits is left alone, and can always be restarted."""

import contextlib
import os
import re
import signal
import subprocess

from cgroups import Controller
from checks import expect, hold
from cluster import Cluster
from disturbances import Disk
from helpers.disks import trial_on
from helpers.hangs import (END_S, LIBRARY, LIMIT_S, SHORT_LIMIT, TURN, check_record, functions, install_library, log_of, order,
                           preload, read_report)
from helpers.volumes import stamps, volume
from place import process_state
from shell import Failure, now_us, read_file, stays, wait_for, write_file
from trial import scenario

ALONE = "its daemons belong to no cluster"
PRELOADS = "it preloads a library into the daemons"
HTTP_PORT = 8008
REOPEN_S = 3    # a port that another program holds is tried again only after 5 s
STRACE = "/usr/bin/strace"
BEYOND_S = 4    # the twins last so much longer than the control
END_SESSIONS = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'repmgr' AND datname = 'repmgr'"

# Each fault with the signal that provokes it, the signal that ends the daemon, its event, and a function of its backtrace.
FAULTS = {
    "deadlock": (None, signal.SIGABRT, "hung", TURN),
    "deadlock without signals": (None, signal.SIGABRT, "hung", TURN),
    "deadlock in a call": (signal.SIGHUP, signal.SIGABRT, "hung", "node_config_read"),
    "deadlock at the end": (signal.SIGTERM, signal.SIGABRT, "hung", "uv_loop_close"),
    "deadlock, and the handler hangs": (None, signal.SIGABRT, "hung", None),
    "spin": (None, signal.SIGABRT, "hung", TURN),
    "bad pointer": (None, signal.SIGSEGV, "crashed", TURN),
    "bad pointer, and the handler hangs": (None, signal.SIGALRM, "crashed", None),
    "overflow": (None, signal.SIGSEGV, "crashed", None),
    "assertion": (None, signal.SIGABRT, "crashed", TURN),
}


def lone_daemons(stage, names):
    """Returns a witness for each name, configured but not started. Each runs its loop while it waits to be registered."""
    cluster = stage.new_cluster(data=0, witnesses=len(names), **SHORT_LIMIT)
    library = install_library(stage, cluster.place)
    for node in cluster.nodes:
        preload(node, library)
        node.configure()
    cluster.make_secret()
    return dict(zip(names, cluster.nodes))


def start_all(nodes):
    for node in nodes:
        node.start_daemon()
    for node in nodes:
        node.cluster.wait_control(node)


def wait_end(node, number):
    wait_for(f"the end of {node.name}'s daemon", lambda: not node.daemon_runs(), END_S)
    if node.daemon.returncode != -number:
        raise Failure(f"the daemon has ended with {node.daemon.returncode}, not by {number!r}:\n{log_of(node)[-2000:]}")


@scenario(durability=(), root=True, bare=ALONE)
def hangs_and_crashes(stage, _note):
    """each kind of hang and crash ends the daemon, and leaves a backtrace in its log and in rmctl report"""
    nodes = lone_daemons(stage, FAULTS)
    for fault in ("assertion", "deadlock"):
        nodes[fault].configure(log_file=nodes[fault].host.path("log", "raftmgrd.log"), log_level="ERROR")
    start_all(nodes.values())
    for fault, (provocation, *_) in FAULTS.items():
        order(nodes[fault], fault)
        if provocation:
            nodes[fault].daemon.send_signal(provocation)
    problems = []
    for fault, (_, number, event, function) in FAULTS.items():
        try:
            if problems:    # the time has passed for all of them
                hold("the daemon has ended", not nodes[fault].daemon_runs())
            wait_end(nodes[fault], number)
            check_record(log_of(nodes[fault]), event, function)
        except Failure as failure:
            problems.append(f"{fault}: {failure}")
    if problems:
        raise Failure("\n".join(problems))
    hold("the overflow has a backtrace", log_of(nodes["overflow"]).count(f"place={LIBRARY}+") > 10)
    hold("no log has the secret", not any(read_file(node.host.path("secret")).strip() in log_of(node) for node in nodes.values()))
    report = read_report(nodes["assertion"])
    expect(report("raftmgrd.log"), "hang_in_turn: Assertion failed", f"function={TURN}+0x")
    check_record(read_report(nodes["spin"])("backtrace.log"), "hung", TURN)


def starve(node):
    """Leaves the host a twentieth of a processor."""
    group = Controller(node.host, "cpu", "cpu")
    group.write(("cpu.cfs_quota_us", "5000"), ("cpu.max", "5000"))
    return group


@scenario(durability=(), root=True, bare=ALONE, program=STRACE)
def hang_twins(stage, _note):
    """a daemon that is paused, stopped, traced, starved or starting, or waits for a disk, outlasts hang_timeout"""
    nodes = lone_daemons(stage, ("control", "paused", "stopped", "traced", "frozen", "mount", "starved", "off", "starting"))
    frozen, starved, traced = nodes["frozen"], nodes["starved"], nodes["traced"]
    disk = Disk(frozen, 64, with_state=True)
    nodes["off"].configure(hang_timeout=0)
    order(nodes["starting"], "slow start")
    nodes["starting"].start_daemon()
    start_all([node for name, node in nodes.items() if name != "starting"])
    with contextlib.ExitStack() as ends:
        quota = starve(starved)
        ends.callback(quota.remove)
        ends.callback(starved.host.kill)
        tracer = ends.enter_context(subprocess.Popen([STRACE, "-qq", "-o", os.devnull, "-p", str(traced.daemon.pid)]))
        ends.callback(tracer.terminate)
        wait_for("strace to attach", lambda: "TracerPid:\t0" not in read_file(f"/proc/{traced.daemon.pid}/status"), END_S)
        ends.callback(disk.freeze())
        frozen.configure(log_file=frozen.host.path("pg", "new.log"))
        for name, fault in (("traced", "deadlock"), ("off", "deadlock"), ("starved", "long turn"), ("mount", "slow call")):
            order(nodes[name], fault)
        for name in ("frozen", "mount"):
            nodes[name].daemon.send_signal(signal.SIGHUP)
        nodes["paused"].host.freeze()
        nodes["stopped"].daemon.send_signal(signal.SIGSTOP)
        wait_for("the loop to wait for the disk", lambda: process_state(frozen.daemon.pid) == "D", END_S)
        control = nodes.pop("control")
        order(control, "deadlock")
        threads = read_report(nodes["stopped"])("threads.txt")
        expect(threads, f"thread={nodes['stopped'].daemon.pid} loop=yes state=T")
        wait_end(control, signal.SIGABRT)
        stays("the twins", lambda: all(node.daemon_runs() for node in nodes.values()), BEYOND_S, 0.2)
        hold("each deadlock has begun", not any(os.path.exists(nodes[name].host.path("fault")) for name in ("traced", "off")))
        disk.thaw()
        nodes["paused"].host.thaw()
        nodes["stopped"].daemon.send_signal(signal.SIGCONT)
        for name in ("starved", "mount", "starting"):
            order(nodes[name], "")
        for name in ("paused", "stopped", "frozen", "mount", "starved", "starting"):
            nodes[name].cluster.wait_control(nodes[name])
        stays("the twins", lambda: all(node.daemon_runs() for node in nodes.values()), 2, 0.2)
        hold("no twin was taken for a hang", not any("daemon.hung" in log_of(node) for node in nodes.values()))


def preloaded_cluster(stage, **settings):
    cluster = stage.new_cluster(**SHORT_LIMIT, **settings)
    library = install_library(stage, cluster.place)
    for node in cluster.nodes:
        preload(node, library)
    return cluster


@scenario(durability=(), root=True, bare=PRELOADS)
def lease_thread_hangs(stage, note):
    """the lease thread is deadlocked on the primary while it has the loop's lock, and overflows its stack on the standby"""
    with trial_on(preloaded_cluster(stage), note) as trial:
        primary, standby = trial.primary, trial.standbys[0]
        server = standby.postmaster()
        order(standby, "overflow of the lease thread")
        standby.daemon.send_signal(signal.SIGHUP)
        wait_end(standby, signal.SIGSEGV)
        check_record(log_of(standby), "crashed", None)
        hold("the standby's server keeps running", standby.postmaster() == server)
        standby.start_daemon()
        trial.no_failover()
        order(primary, "deadlock of the lease thread")
        trial.fault(now_us())
        primary.daemon.send_signal(signal.SIGHUP)
        wait_end(primary, signal.SIGABRT)
        check_record(log_of(primary), "hung", "disk_calls_deputize", thread=r"\d+")
        hold("the loop waits for its lock", "disk_calls_watch" in functions(log_of(primary), "loop"))
        primary.start_daemon()
        trial.finish(next_failure=False)


def stopped_child(node):
    return wait_for("a child to stop", lambda: [pid for pid in node.host.pids() if process_state(pid) == "T"], END_S)[0]


@scenario(durability=(), root=True, bare=PRELOADS)
def guard_parent_is_slow(stage, note):
    """the process that starts a new guard takes longer than hang_timeout to exit: the daemon waits, and loses no commit"""
    with trial_on(preloaded_cluster(stage), note) as trial:
        trial.fault(now_us())
        for node in (trial.standbys[0], trial.primary):
            (guard,) = node.guard_pids()
            order(node, "slow parent of the guard")
            node.host.signal(guard, signal.SIGKILL)
            parent = stopped_child(node)
            stays(f"the daemon of {node.name}", node.daemon_runs, LIMIT_S + BEYOND_S, 0.2)
            trial.writes_again()
            node.host.signal(parent, signal.SIGCONT)
            trial.cluster.wait_settled()
            hold("there is one guard again", len(node.guard_pids()) == 1)
        trial.check_records()


@scenario(durability=(), root=True, bare=PRELOADS, program="curl")
def child_holds_http_port(stage, note):
    """a reload changes http_listen while a child has a copy of the old socket: the port opens as soon as it is free"""
    with trial_on(preloaded_cluster(stage, http_listen=f"0.0.0.0:{HTTP_PORT}"), note) as trial:
        node = trial.primary
        address = f"{node.host.address}:{HTTP_PORT}"
        order(node, "slow child")
        child = stopped_child(node)
        node.configure(http_listen=address)
        node.daemon.send_signal(signal.SIGHUP)
        wait_for("the port to be in use", lambda: "already in use" in str(node.ask("status")), END_S)
        node.host.signal(child, signal.SIGCONT)
        request = ["curl", "--fail", "--max-time", "1", f"http://{address}/primary"]
        wait_for("the port to open", lambda: node.host.run(request, check=False).returncode == 0, REOPEN_S)
        trial.no_failover()


class SpaceOnDisk(Cluster):
    """A tablespace that no commit needs is on a file system of its own, and so is the daemon's log."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.disks = {}
        for node, other in (self.data_nodes, reversed(self.data_nodes)):
            data = node.data
            self.disks[node] = Disk(node, 200)
            node.data = data
            os.symlink(node.host.mkdir("pg/volumes"), node.host.path("volumes"))
            node.settings.update(tablespace_mapping=f"{volume(other)}={volume(node)}", log_file=node.host.path("pg", "log"))

    def initdb(self, node, checksums=True):
        super().initdb(node, checksums)
        node.host.run(["mkdir", volume(node)])
        node.sql(f"CREATE TABLESPACE space LOCATION '{volume(node)}'")
        node.sql("CREATE TABLE kept TABLESPACE space AS SELECT 0 AS number", database="app")


def waits_in(node, call):
    """Whether a thread or a child of the daemon waits for the disk within a function of the kernel that has this word."""
    for pid in node.host.pids():
        with contextlib.suppress(OSError):
            if read_file(f"/proc/{pid}/comm").startswith("raftmgr") and \
                    any(re.search(rf"(?s)percpu_rwsem_wait.*{call}", read_file(f"/proc/{pid}/task/{thread}/stack"))
                        for thread in os.listdir(f"/proc/{pid}/task")):
                return True
    return False


@scenario(durability=(), root=True, bare="it lays out its own volumes")
def restart_beside_frozen_tablespace(stage, note):
    """each daemon is restarted while its stamp and its log wait for a frozen disk: no failover, and the thaw stops nothing"""
    cluster = stage.new_cluster(kind=SpaceOnDisk)
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as thaws:
        servers = [node.postmaster() for node in cluster.data_nodes]
        trial.fault(now_us())
        for node in cluster.data_nodes:
            wait_for("a stamp", lambda node=node: stamps(node), END_S)
            thaws.callback(cluster.disks[node].freeze())
            wait_for("the stamp to wait", lambda node=node: waits_in(node, "rename"), END_S)
            node.stop_daemon()
            node.start_daemon()
            trial.no_failover()
            trial.writes_again()
            seen = set()
            cluster.disks[node].thaw()
            wait_for("the stamp to advance", lambda node=node, seen=seen: seen.update(stamps(node)) or len(seen) > 3, END_S)
        trial.no_failover()
        hold("no server was stopped", servers == [node.postmaster() for node in cluster.data_nodes])
        trial.check_records()


class TrustingCluster(Cluster):
    """The first node's daemon needs no password for its own server."""

    def before_first_start(self, node):
        path = os.path.join(node.data, "pg_hba.conf")
        write_file(path, f"host all repmgr {node.host.address}/32 trust\n{read_file(path)}", 0o600, self.place.owner)


@scenario(durability=(), root=True, bare="its daemon gets another standard error")
def warning_to_stalled_log(stage, note):
    """libpq warns at each login while nobody reads the primary's standard error: it keeps its role, and logs the warning later"""
    cluster = stage.new_cluster(kind=TrustingCluster, stall_timeout=SHORT_LIMIT["stall_timeout"])
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as ends:
        primary = trial.primary
        pipe, home = primary.host.path("pipe"), primary.host.mkdir("home")
        primary.host.run(["mkfifo", pipe])
        stream = os.open(pipe, os.O_RDWR | os.O_NONBLOCK)
        ends.callback(os.close, stream)
        primary.host.variables["PGPASSFILE"] = os.path.join(home, ".pgpass")
        primary.configure(passfile=None)
        primary.stop_daemon()
        command = ["sh", "-c", 'exec "$@" 2>"$0"', pipe, cluster.program("raftmgrd"), "-f", primary.conf]
        primary.daemon = primary.host.start(command, "daemon.log")
        trial.no_failover()
        with contextlib.suppress(BlockingIOError):
            while True:
                os.write(stream, b"\n")
        write_file(os.path.join(home, ".pgpass"), "", 0o644, cluster.place.owner)
        trial.fault(now_us())
        primary.sql(END_SESSIONS)
        stays("the primary", lambda: cluster.witnesses[0].ask("status")["primary"]["token"] == trial.token, LIMIT_S, 0.5)
        trial.writes_again()

        def logged():
            primary.sql(END_SESSIONS)
            with contextlib.suppress(BlockingIOError):
                return re.search(rb"warn library\.message text=.*has group or world access", os.read(stream, 1 << 16))
            return None
        wait_for("the warning in the log", logged, END_S, 1)
        trial.no_failover()
        trial.check_records()
