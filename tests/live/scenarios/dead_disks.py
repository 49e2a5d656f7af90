"""The primary's data, WAL and tablespace are on different disks. A dead one ends in a failover, and a busy one costs nothing."""

import contextlib
import os
import shutil
import threading

import named_problems
from checks import hold
from cluster import Cluster
from disturbances import dirty_pages
from helpers.disks import trial_on
from helpers.host_faults import HTTP, OWN_DISKS, add_tablespace, is_offered, left_alone
from injectors import FaultyDisk
from session import Session
from shell import Failure, ms, now_us, run, stays, wait_for, write_file
from trial import SETTLE_S, scenario, variant

SYNC_EVERY_S = 15   # the disk trial reaches the device so often
STALL_S = 5
UNCACHED_ROWS = 300000   # more than CREATE TABLE AS leaves in shared_buffers
NOTICED_S = SYNC_EVERY_S + STALL_S + 30


class WalApart(Cluster):
    def initdb_options(self, node):
        return ["--waldir", node.host.path("wal")]


class XfsDisk(FaultyDisk):
    """XFS goes on working from the kernel's cache for much longer than ext4, whose journal soon waits for the device."""

    def create(self, image, path, size_mb):
        super().create(image, path, size_mb)
        run(["umount", self.mounts.pop()])
        run(["mkfs.xfs", "-q", "-f", self.host.path("backing", "image")])
        self.mount("-o", "loop", self.host.path("backing", "image"), path)
        os.mkdir(os.path.join(path, "lost+found"))


class BtrfsDisk(FaultyDisk):
    """Its files show a device that has no counters."""

    def __init__(self, node, **options):
        super().__init__(node, **options)
        self.device = os.stat(run(["findmnt", "-no", "SOURCE", self.path]).stdout.strip()).st_rdev

    def create(self, image, path, size_mb):
        super().create(image, path, size_mb)
        run(["umount", self.mounts.pop()])
        run(["mkfs.btrfs", "-q", "-f", "-m", "single", self.host.path("backing", "image")])
        self.mount("-o", "loop,nodatacow", self.host.path("backing", "image"), path)
        os.mkdir(os.path.join(path, "lost+found"))


def switch_counters(disk, value):
    """Sets queue/iostats of the test's own loop device."""
    with open(f"/sys/dev/block/{os.major(disk.device)}:{os.minor(disk.device)}/queue/iostats", "w", encoding="ascii") as file:
        file.write(f"{value}\n")


@contextlib.contextmanager
def own_disk(stage, note, place="data", kind="ext4", state=False, **kernel):
    """Yields a trial without clients, and the disk on which its primary has the data, the WAL or a tablespace.

    counters=False: the disk's counters are off from the start. wchan=False: the kernel names no wait.
    """
    if not shutil.which(f"mkfs.{kind}"):
        note(f"left out: {kind}, for mkfs.{kind} is missing")
        kind = "ext4"
    cluster = stage.new_cluster(kind=WalApart, **HTTP)
    first = cluster.data_nodes[0]
    disk = {"ext4": FaultyDisk, "xfs": XfsDisk, "btrfs": BtrfsDisk}[kind](
        first, data=place == "data", state=state, size_mb=600)
    if place == "wal":
        os.symlink(first.host.mkdir("pg/pg_wal", 0o700), first.host.path("wal"))
    if not kernel.get("wchan", True):
        write_file(first.host.path("wchan"), "0", 0o644)
        first.host.variables["RAFTMGR_LIVE_NO_WCHAN"] = first.host.path("wchan")
    with contextlib.ExitStack() as ending:
        ending.callback(switch_counters, disk, 1)   # the setting would stay for the next user of the device
        switch_counters(disk, int(kernel.get("counters", True)))
        trial = ending.enter_context(trial_on(cluster, note))
        ending.callback(disk.relieve)
        cluster.config_set("stall_timeout", f"{STALL_S}s")
        trial.load.stop()
        if place == "tablespace":
            add_tablespace(trial, {first: first.host.path("pg", "space")})
        yield trial, disk


def keep_working(session):
    """A client that reads its table and commits, until its session ends."""
    with contextlib.suppress(Failure, OSError):
        while True:
            session.sql("INSERT INTO public.kept SELECT count(*) FROM public.kept")
            session.sql("SELECT pg_sleep(0.5)")


@variant("data-disk-dies-on-ext4", "also on ext4", {"kind": "ext4"})
@variant("data-disk-dies-uncounted", "without counters, if a write to the cache hangs",
         {"kind": "ext4", "counters": False, "client": True})
@variant("data-disk-dies-without-wchan", "and the kernel names no wait", {"wchan": False})
@variant("data-disk-dies-with-state", "and if the state directory is on that disk", {"kind": "ext4", "state": True})
@variant("data-disk-dies-uncached", "and while a client waits for its table", {"client": True})
@variant("data-disk-dies-uncached-on-ext4", "the same on ext4", {"client": True, "kind": "ext4"})
@variant("wal-disk-dies", "the WAL's disk dies instead", {"place": "wal"})
@variant("wal-disk-dies-on-ext4", "the same on ext4", {"place": "wal", "kind": "ext4"})
@variant("tablespace-disk-dies", "a tablespace's disk dies, and a client waits for it", {"place": "tablespace", "client": True})
@variant("tablespace-disk-dies-on-ext4", "the same on ext4", {"place": "tablespace", "client": True, "kind": "ext4"})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def data_disk_dies(stage, note, client=False, **where):
    """the data disk dies while the WAL's disk works, so that raftmgrd's test commits succeed: a standby takes over"""
    with own_disk(stage, note, **{"kind": "xfs", **where}) as (trial, disk), contextlib.ExitStack() as ending:
        primary, standby = trial.primary, trial.standbys[0]
        space = "TABLESPACE space" * (where.get("place") == "tablespace")
        primary.sql(f"CREATE TABLE public.kept {space} AS SELECT generate_series(1, {UNCACHED_ROWS if client else 100})", "app")
        primary.sql("CHECKPOINT")
        session = ending.enter_context(Session(primary, timeout_s=2 * NOTICED_S))
        begun = now_us()
        if client:
            disk.evict()
        disk.die()
        if client:
            threading.Thread(target=keep_working, args=[session], daemon=True).start()
        wait_for("a failover", lambda: standby.in_recovery() is False, NOTICED_S, 0.5)
        note(f"the standby was promoted after {ms(now_us() - begun)}")
        disk.relieve()
        trial.cluster.wait_settled(SETTLE_S)


def keep_reading(disk):
    """Another program reads from the device, until the disk is relieved."""
    name = os.path.basename(os.path.realpath(f"/sys/dev/block/{os.major(disk.device)}:{os.minor(disk.device)}"))

    def work():
        with open(f"/dev/{name}", "rb", buffering=0) as device:
            while not disk.ending.wait(0.2):
                os.posix_fadvise(device.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
                os.pread(device.fileno(), 512, 0)
    disk.start_thread(work)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def data_disk_only_reads(stage, note):
    """the data disk completes reads and no write: status names it, and a standby takes over only when a client is stuck"""
    with own_disk(stage, note, kind="xfs") as (trial, disk), contextlib.ExitStack() as ending:
        primary, witness = trial.primary, trial.cluster.witnesses[0]
        session = ending.enter_context(Session(primary, timeout_s=2 * NOTICED_S))
        primary.sql("CHECKPOINT")
        run(["sync", "-f", disk.path])
        keep_reading(disk)
        disk.hang_writes()
        named_problems.wait(witness, "disk_failing", primary, NOTICED_S)
        named_problems.wait(witness, "primary_keeps_fault", primary, NOTICED_S, command=True)
        is_offered(trial, 2 * STALL_S)
        session.send(b"Q", b"SELECT pg_create_physical_replication_slot('late')\0")   # it syncs a file
        wait_for("a failover", lambda: trial.standbys[0].in_recovery() is False, NOTICED_S, 0.5)
        disk.relieve()
        trial.cluster.wait_settled(SETTLE_S)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def unused_tablespace_dies(stage, note):
    """no client waits for a tablespace whose disk is dead: status names it, and no session ends"""
    with own_disk(stage, note, "tablespace") as (trial, disk):
        trial.primary.sql("CHECKPOINT")
        with left_alone(trial):
            disk.die()
            named_problems.wait(trial.cluster.witnesses[0], "tablespace_failing", within_s=NOTICED_S)
            is_offered(trial, 3 * STALL_S)
            disk.relieve()


@scenario(durability=(), root=True, bare=OWN_DISKS)
def tablespace_dies_everywhere(stage, note):
    """the storage of a tablespace hangs on both nodes, and a client waits for it: a failover would not help, so none comes"""
    cluster = stage.new_cluster(**HTTP)
    disks = {node: FaultyDisk(node, data=False, size_mb=400) for node in cluster.data_nodes}
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as ending:
        for disk in disks.values():
            ending.callback(disk.relieve)
        cluster.config_set("stall_timeout", f"{STALL_S}s")
        trial.load.stop()
        add_tablespace(trial, {node: node.host.path("pg", "space") for node in disks})
        trial.primary.sql(f"CREATE TABLE public.kept TABLESPACE space AS SELECT generate_series(1, {UNCACHED_ROWS})", "app")
        trial.primary.sql("CHECKPOINT")
        session = ending.enter_context(Session(trial.primary, timeout_s=2 * NOTICED_S))
        disks[trial.primary].evict()
        for disk in disks.values():
            disk.die()
        threading.Thread(target=keep_working, args=[session], daemon=True).start()
        named_problems.wait(cluster.witnesses[0], "tablespace_failing", trial.primary, NOTICED_S)
        is_offered(trial, SYNC_EVERY_S + 2 * STALL_S)


@variant("data-and-state-frozen-without-wchan", "and the kernel names no wait", {"wchan": False})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def data_and_state_frozen(stage, note, wchan=True):
    """a volume with the data and the state directory is frozen for long, and the WAL is elsewhere: the primary stays"""
    with own_disk(stage, note, state=True, wchan=wchan) as (trial, disk):
        postmaster = trial.primary.postmaster()
        disk.freeze()
        stays("the standby", trial.standbys[0].in_recovery, 5 * STALL_S, 0.5)
        disk.thaw()
        hold("the server has kept running", trial.primary.postmaster() == postmaster)


@variant("tablespace-frozen-without-wchan", "and the kernel names no wait", {"wchan": False})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def tablespace_frozen(stage, note, wchan=True):
    """a tablespace is frozen for long, and a client waits for it: no session ends"""
    with own_disk(stage, note, "tablespace", wchan=wchan) as (trial, disk):
        with left_alone(trial), Session(trial.primary) as session:
            disk.freeze()
            session.send(b"Q", b"CREATE TABLE public.late TABLESPACE space AS SELECT 1\0")
            is_offered(trial, 5 * STALL_S)
            disk.thaw()


@variant("busy-disk-loses-counters", "but they are turned off only while the disk is busy", {"later": True})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def busy_disk_without_counters(stage, note, later=False):
    """a checkpoint saturates a data disk whose counters are turned off: no session ends"""
    with own_disk(stage, note, kind="xfs", counters=later) as (trial, disk):
        with left_alone(trial):
            dirty_pages(trial.primary, 30)
            disk.throttle(0.4)
            with Session(trial.primary) as session:
                session.send(b"Q", b"CHECKPOINT\0")
                is_offered(trial, STALL_S)
                switch_counters(disk, 0)
                is_offered(trial, 2 * SYNC_EVERY_S + 3 * STALL_S)
            disk.relieve()


@scenario(durability=(), root=True, bare=OWN_DISKS)
def btrfs_disk_is_busy(stage, note):
    """a checkpoint saturates a data disk of which Linux shows no counters: no session ends"""
    with own_disk(stage, note, kind="btrfs") as (trial, disk):
        with left_alone(trial):
            dirty_pages(trial.primary, 24)
            disk.throttle(0.4)
            with Session(trial.primary) as session:
                session.send(b"Q", b"CHECKPOINT\0")
                is_offered(trial, SYNC_EVERY_S + 4 * STALL_S)
            disk.relieve()


@scenario(durability=(), root=True, bare=OWN_DISKS)
def data_disk_is_busy(stage, note):
    """a checkpoint saturates the data disk, and raftmgrd's writes wait behind another program's: no session ends"""
    with own_disk(stage, note) as (trial, disk):
        with left_alone(trial):
            dirty_pages(trial.primary, 20)
            disk.throttle(1)
            with Session(trial.primary, timeout_s=2 * SETTLE_S) as session:
                session.sql("CHECKPOINT")
            disk.write_beside()
            disk.hang_writes()
            is_offered(trial, SYNC_EVERY_S + 3 * STALL_S)
            disk.relieve()
