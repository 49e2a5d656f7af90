"""The primary's data and its WAL are on different disks. A dead data disk ends in a failover, and a busy one costs nothing."""

import contextlib
import os
import shutil

from cluster import Cluster
from disturbances import dirty_pages
from helpers.disks import trial_on
from helpers.host_faults import HTTP, OWN_DISKS, is_offered, left_alone
from injectors import FaultyDisk
from session import Session
from shell import ms, now_us, run, wait_for
from trial import SETTLE_S, scenario, variant

SYNC_EVERY_S = 15   # the disk trial reaches the device so often
STALL_S = 5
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


@contextlib.contextmanager
def data_disk(stage, note, kind=FaultyDisk, state=False):
    """Yields a trial without clients, and the data disk of its primary."""
    cluster = stage.new_cluster(kind=WalApart, **HTTP)
    disk = kind(cluster.data_nodes[0], state=state, size_mb=600)
    with trial_on(cluster, note) as trial, contextlib.ExitStack() as ending:
        ending.callback(disk.relieve)
        cluster.config_set("stall_timeout", f"{STALL_S}s")
        trial.load.stop()
        yield trial, disk


@variant("data-disk-dies-on-ext4", "also on ext4", {"xfs": False})
@variant("data-disk-dies-with-state", "and if the state directory is on that disk", {"xfs": False, "state": True})
@scenario(durability=(), root=True, bare=OWN_DISKS)
def data_disk_dies(stage, note, xfs=True, state=False):
    """the data disk dies while the WAL's disk works, so that raftmgrd's test commits succeed: a standby takes over"""
    if xfs and not shutil.which("mkfs.xfs"):
        note("left out: XFS, for mkfs.xfs is missing")
        xfs = False
    with data_disk(stage, note, XfsDisk if xfs else FaultyDisk, state) as (trial, disk):
        primary, standby = trial.primary, trial.standbys[0]
        primary.sql("CREATE TABLE public.kept AS SELECT generate_series(1, 100); CHECKPOINT")
        begun = now_us()
        disk.die()
        wait_for("a failover", lambda: standby.in_recovery() is False, NOTICED_S, 0.5)
        note(f"the standby was promoted after {ms(now_us() - begun)}")
        disk.relieve()
        trial.cluster.wait_settled(SETTLE_S)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def data_disk_is_busy(stage, note):
    """a checkpoint saturates the data disk, and raftmgrd's writes wait behind another program's: no session ends"""
    with data_disk(stage, note) as (trial, disk):
        with left_alone(trial):
            dirty_pages(trial.primary, 20)
            disk.throttle(1)
            with Session(trial.primary, timeout_s=2 * SETTLE_S) as session:
                session.sql("CHECKPOINT")
            disk.write_beside()
            disk.hang_writes()
            is_offered(trial, SYNC_EVERY_S + 3 * STALL_S)
            disk.relieve()
