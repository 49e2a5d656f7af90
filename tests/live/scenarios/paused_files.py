"""File systems that are slow or pause cost no lease, no session and no failover, and status keeps answering."""

import contextlib
import glob
import itertools
import os
import re
import signal
import subprocess
import sys

from checks import hold, wait_says
from disturbances import Bystander, client_session
from helpers.damaged_wal import WAIT_S, Commits, await_marker, boot, recycle_wal, shut_down
from helpers.disks import trial_on
from helpers.host_faults import HTTP, OWN_DISKS, STALL_S, is_offered, left_alone
from helpers.routes import HTTP_PORT
from helpers.volumes_apart import BINDFS, UNIONFS, VOLUMES, ClusterApart, FlushingMount, NodeApart, PausingMount
from injectors import FaultyDisk
from patience import Patience
from place import process_state
from session import Session
from shell import Failure, now_us, read_file, run, stays, wait_for
from trial import scenario, variant
from wal import SmallWalCluster

PAUSE_S = 6     # longer than a lease, and than the time between two logins
ANSWER_S = 3
HANG_S = 35     # longer than the lease thread stands in for a loop that waits for a file
INSERT = "INSERT INTO public.t VALUES (1)"
GUARD_ALONE = "without the module, a lost lease ends all sessions"
# Opens a file, and executes another program when it is told to. That closes the file, which waits for its file system.
STRANGER = ("import os, sys; file = open(sys.argv[1], 'w'); print(flush=True); input(); print(flush=True);"
            " os.execv('/bin/true', ['true'])")
STRACE = "/usr/bin/strace"
FILE_CALLS = "%file,%fstat,%fstatfs,read,pread64,write,pwrite64,getdents64,fsync,fdatasync,sendfile,flock,close"
CALL_ON_FILE = (r'\w+\((AT_FDCWD<[^>]*>, |\d+<anon_inode:inotify>, )?(\d+<|")/'
                r'(?!proc\b|sys/|dev/(?!shm/[^/">]+/)|memfd:)')    # a directory in /dev/shm is the test's own


def answers(trial, node):
    """rmctl and the health check answer in time, and the primary has its lease."""
    path = "primary" if node is trial.primary else "liveness"
    check = trial.cluster.client.run(["curl", "-sSf", "-m", str(ANSWER_S), f"http://{node.host.address}:{HTTP_PORT}/{path}"],
                                     check=False)
    status = node.rmctl("status", check=False, timeout_s=ANSWER_S).stdout
    if check.returncode != 0 or node.name not in status:
        raise Failure(f"on {node.name}, /{path} gives '{check.stderr.strip()}', and status says: {status}")
    return trial.primary.ask("status")["lease"]["valid"]


@contextlib.contextmanager
def nobody_notices(trial, what, log=("log", "raftmgrd.log")):
    bystander, lost = Bystander(trial.primary), trial.primary.host.count_in("lease.lost", *log)
    trial.fault(now_us())
    try:
        yield
        trial.writes_again()
        bystander.check()
        trial.no_failover()
        if trial.primary.host.count_in("lease.lost", *log) != lost:
            raise Failure("the primary has lost its lease")
    except (Failure, OSError) as failure:
        raise Failure(f"{what}: {failure}") from failure


@variant("each_volume_pauses_unfenced", "without the fence module", unfenced=GUARD_ALONE)
@scenario(durability=(), root=True, bare=OWN_DISKS, program=BINDFS)
def each_volume_pauses(stage, note):
    """each directory pauses in turn, on the primary and on the standby, while an operator makes raftmgrd read its files"""
    with trial_on(stage.new_cluster(kind=ClusterApart, **HTTP), note) as trial:
        witness = trial.cluster.witnesses[0]
        for node, volume in ((node, volume) for node in trial.cluster.data_nodes for volume in VOLUMES):
            with nobody_notices(trial, f"{volume} pauses on {node.name}"), node.volumes[volume].paused():
                node.daemon.send_signal(signal.SIGHUP)
                witness.host.start([trial.cluster.program("rmctl"), "-f", witness.conf, "switchover", "--dry-run"], "dry.log")
                stays("the lease", lambda node=node: answers(trial, node), PAUSE_S, 0.5)
        trial.check_records()


@scenario(durability=(), root=True, bare=OWN_DISKS, program=BINDFS)
def long_pause(stage, note):
    """a pause beyond stall_timeout ends in a failover only if clients cannot commit, and that waits for no log or archive"""
    spare = ("log", "archive", "certificates", "etc")
    cluster = stage.new_cluster(kind=ClusterApart, volumes=(*spare, "wal"), stall_timeout=f"{STALL_S}s", **HTTP)
    with trial_on(cluster, note) as trial:
        primary, standby = trial.primary, trial.standbys[0]
        trial.silence(15)   # for some seconds after a reload, the loop itself reads the configuration
        with nobody_notices(trial, "clients commit"), contextlib.ExitStack() as pauses:
            for volume in spare:
                pauses.enter_context(primary.volumes[volume].paused())
            stays("the lease", lambda: answers(trial, primary), 4 * STALL_S, 1)
            trial.writes_again()
        with standby.volumes["log"].paused(), standby.volumes["archive"].paused(), primary.volumes["wal"].paused():
            trial.fault(now_us())
            trial.failover(4 * STALL_S)
        cluster.wait_settled()
        trial.check_records()


@variant("uncached_wal_unfenced", "without the fence module", unfenced=GUARD_ALONE)
@scenario(durability=(), root=True, bare=OWN_DISKS)
def uncached_wal(stage, note):
    """the primary's block device completes no read while its WAL, or each file, is out of the cache: queries go on"""
    cluster = stage.new_cluster(**HTTP)
    disk = FaultyDisk(cluster.nodes[0], state=True, size_mb=600)
    with trial_on(cluster, note) as trial, client_session(trial.primary, "reader") as reader:
        trial.primary.pass_wal(80)
        for only_wal in (True, False):
            with nobody_notices(trial, "reads hang", log=("daemon.log",)), contextlib.ExitStack() as pause:
                reader.sql("SELECT 1")  # after a reload, an idle session reads the configuration files with its next query
                pause.callback(disk.hang_reads(only_wal))
                stays("the answers", lambda: answers(trial, trial.primary) and reader.sql("SELECT 1"), PAUSE_S, 0.5)
        trial.check_records()


@scenario(durability=(), root=True, bare=OWN_DISKS)
def uncached_beside_returning_standby(stage, note):
    """a standby asks for recycled WAL while the primary's disk completes no read of seldom used files: commits go on"""
    cluster = stage.new_cluster(kind=SmallWalCluster)
    cluster.conf = "max_slot_wal_keep_size = 4MB\n"
    disk = FaultyDisk(cluster.data_nodes[0], size_mb=400)
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as ending:
        primary, standby = trial.primary, trial.standbys[0]
        trial.load.stop()
        primary.sql("CREATE TABLE public.t (n int)", "app")
        standby.host.kill()
        wait_for("a commit", lambda: primary.sql(INSERT, "app") or True, WAIT_S)

        def has_lost_slot():
            primary.pass_wal(30)
            primary.sql("CHECKPOINT")
            return primary.value("SELECT count(restart_lsn) FROM pg_replication_slots") == "0"

        wait_for("the loss of the slot", has_lost_slot, WAIT_S, 2)
        session = ending.enter_context(Session(primary, "app", timeout_s=ANSWER_S))
        session.sql(INSERT)
        stays("the commits", lambda: session.sql(INSERT) or True, PAUSE_S, 0.5)
        cold = glob.glob(f"{primary.data}/pg_replslot/*/state")
        run(["sync", "-f", disk.path])
        ending.callback(disk.relieve)
        disk.hang_reads_of(cold)
        standby.boot()
        stays("the commits", lambda: session.sql(INSERT) or True, HANG_S, 0.5)
        hold("the daemon answers", "accepts writes on n1" in primary.status_text())


def split_file_calls(lines):
    """Returns the traced calls on files that lie between the marks of disk_calls_mark(), and those that do not."""
    covered, bare, inside = [], [], False
    for line in lines:
        if line.startswith(("getpgid(0)", "getppid()")):
            inside = line.startswith("getpgid")
        elif re.match(CALL_ON_FILE, line) and "AT_STATX_DONT_SYNC" not in line:
            (covered if inside else bare).append(line)
    return covered, bare


class NodeWithoutArchive(NodeApart):
    def write_local_conf(self, more=""):
        super().write_local_conf("archive_mode = off\nrestore_command = ''\n" + more)


class ClusterWithoutArchive(ClusterApart):
    node_type = NodeWithoutArchive


@scenario(durability=(), root=True, bare=OWN_DISKS, program=BINDFS)
def slots_lost_beside_hung_tablespace(stage, _note):
    """a paused primary without its slots boots while a tablespace hangs: its daemon answers, and it serves afterwards"""
    commits = Commits(stage, kind=ClusterWithoutArchive, volumes=("space",))
    primary, standby = commits.primary, commits.standby
    primary.host.run([*primary.psql("repmgr"), "-c", "ALTER DATABASE app SET TABLESPACE space"])
    await_marker(primary)
    primary.rmctl("pause")
    primary.stop_daemon()
    commits.write()
    shut_down(standby)
    recycle_wal(primary)
    shut_down(commits.witness, primary)
    with primary.volumes["space"].paused():
        boot(commits.witness, standby, primary)
        wait_says(commits.witness, "does not answer")
        stays("its answers", lambda: primary.name in primary.rmctl("status", check=False, timeout_s=ANSWER_S).stdout,
              PAUSE_S, 0.5)
    wait_for("the primary", lambda: commits.cluster.writable_nodes() == [primary], WAIT_S, 0.3)
    commits.check(primary)


@scenario(root=True, fresh=True, program=STRACE, **HTTP,
          patient=Patience("strace slows the daemon down", failure_timeout="10s", lease_ttl="20s"))
def loop_touches_no_file(trial):
    """through reloads, a switchover and a crash, the loop's thread touches files only where the lease thread stands in"""
    node, cluster = trial.primary, trial.cluster
    trace = node.host.path("trace")
    node.host.variables["RAFTMGR_MARK_CALLS"] = "1"
    node.stop_daemon()
    node.start_daemon()
    trial.no_failover()
    with subprocess.Popen([STRACE, "-qq", "-y", "-e", f"trace=getpgid,getppid,{FILE_CALLS}", "-o", trace,
                           "-p", str(node.daemon.pid)]) as tracer:
        try:
            wait_for("strace to attach", lambda: not node.host.count_in("TracerPid:\t0", f"/proc/{node.daemon.pid}/status"), 10)
            trial.fault(now_us())
            node.daemon.send_signal(signal.SIGHUP)
            node.rmctl("config", "set", "--postgresql", "work_mem", "5MB", timeout_s=120)
            for path in ("ui", "metrics", "status"):
                cluster.client.run(["curl", "-sSf", f"http://{node.host.address}:{HTTP_PORT}/{path}"])
            node.rmctl("switchover", "--timeout", "200", timeout_s=240)
            primary, promotions = cluster.wait_settled(), node.host.count_in("command=promoted", "daemon.log")
            primary.kill_postmaster()   # it is elected again if the traced daemon reports too late
            wait_for("a promotion", lambda: node.host.count_in("command=promoted", "daemon.log") > promotions, 120)
        finally:
            tracer.terminate()
    with open(trace, encoding="utf-8", errors="replace") as file:
        covered, bare = split_file_calls(itertools.dropwhile(lambda line: not line.startswith("getpgid"), file))
    if bare or len(covered) < 100:
        raise Failure(f"{len(covered)} calls were covered, and {len(bare)} could hold up the lease:\n" + "".join(bare[:20]))
    trial.note(f"{len(covered)} calls")


@scenario(durability=(), bare="it needs only a daemon that starts programs")
def signal_during_spawn(stage, _note):
    """a signal that arrives just when the loop takes its lock back, as after the start of a program, stops no daemon"""
    cluster = stage.new_cluster()
    cluster.found()
    standby = cluster.data_nodes[1]
    server = standby.postmaster()
    standby.host.variables.update(RAFTMGR_MARK_CALLS="1", RAFTMGR_LIVE_SIGNALS="1")
    standby.stop_daemon()
    standby.start_daemon()
    cluster.wait_settled()
    standby.kill_postmaster()
    wait_for("a new server", lambda: standby.postmaster() not in (None, server), 60)
    cluster.wait_settled()


@scenario(durability=(), root=True, bare=OWN_DISKS, program=UNIONFS)
def log_mount_stalls(stage, note):
    """the mount under the primary's log_file stalls: no session ends, and afterwards the log can be rotated by a rename"""
    cluster = stage.new_cluster(**HTTP)
    first = cluster.data_nodes[0]
    mount = FlushingMount(first.host, "events")
    log = first.settings["log_file"] = f"{mount.path}/raftmgrd.log"
    with trial_on(cluster, note) as trial:
        cluster.config_set("stall_timeout", "5s")
        with left_alone(trial), mount.paused():
            is_offered(trial, 40)
        os.rename(log, f"{log}.1")
        size = os.path.getsize(f"{log}.1")
        cluster.config_set("stall_timeout", "20s")
        wait_for("a line in the renamed log", lambda: os.path.getsize(f"{log}.1") > size, ANSWER_S)
        hold("there is no new log before a reload", not os.path.exists(log))


@scenario(root=True, fresh=True, bare=OWN_DISKS, unfenced="the guard alone must stop the server", program=BINDFS)
def stranger_hangs_in_exec(trial):
    """an unrelated program hangs in execve(), which locks its files in /proc: the guard still stops a primary without a lease"""
    mount = PausingMount(trial.cluster.client, "share")
    with subprocess.Popen([sys.executable, "-c", STRANGER, f"{mount.path}/file"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, bufsize=0) as stranger:
        stranger.stdout.readline()
        trial.primary.rmctl("restart")  # the guard meets the processes by their numbers, and so the stranger first
        trial.no_failover()
        with mount.paused():
            wait_for("bindfs to stop", lambda: process_state(mount.server.pid) == "T", ANSWER_S)
            stranger.stdin.write(b"\n")
            stranger.stdout.readline()
            stays("the program's hang", lambda: stranger.poll() is None, 1, 0.1)
            # Linux 7.3 flushes the file before it leaves the old program and takes the lock.
            if read_file(f"/proc/{stranger.pid}/cmdline"):
                trial.note("on this kernel, the program hangs before it locks its files in /proc")
            trial.fault(trial.primary.stop_daemon(signal.SIGKILL))
            trial.all_silent(trial.primary)
            trial.failover()
            hold("the program still hangs", stranger.poll() is None)
