"""WAL for a node that is away is kept while there is room, and given up before there is none."""

import os
import re
import signal

from checks import wait_says
from helpers.disks import WAL_MB, SmallDisks, WalDiskCluster, fill
from helpers.emergencies import PROMOTE_S, rejoin
from shell import Failure, wait_for
from trial import scenario
from wal import BARE, is_well, mounted, new_cluster, position, remove_unheld_wal, write_segments

MOVE_S = 60
BATCH = 3           # segments between two checkpoints of the standbys


def on_small_disks(stage, data=3, witnesses=0):
    cluster = new_cluster(stage, "", data, witnesses, WalDiskCluster)
    return cluster, SmallDisks(cluster.data_nodes, cluster.place.owner, "wal", WAL_MB)


def write_megabytes(primary, standbys, count):
    """A standby removes WAL only at a restartpoint, which an idle machine would make in time by itself."""
    for _ in range(count // BATCH):
        write_segments(primary, BATCH)
        for node in (primary, *standbys):
            node.sql("CHECKPOINT", timeout_s=30)


def free_megabytes(node):
    disk = os.statvfs(node.host.path("wal"))
    return disk.f_bavail * disk.f_frsize >> 20


@scenario(durability=(), root=True, bare=BARE)
def standby_lost_for_long(stage, note):
    """a node that was away finds its WAL on the next primary; one that stays away fills no disk, nor does a stray clone"""
    cluster, disks = on_small_disks(stage)
    first, second, third = cluster.data_nodes
    with mounted(cluster, disks):
        cluster.found()
        wait_for("the standby's slots", lambda: position(second, "repmgr_slot_3"), MOVE_S)
        third.host.kill()
        write_megabytes(first, [second], 30)
        wait_says(first, "the slot repmgr_slot_3 holds", "rmctl member remove n3")
        remove_unheld_wal(first, [second])
        second.rmctl("propose-switchover", "--to", second.name, timeout_s=90)
        third.boot()
        cluster.wait_settled()
        note("kept beyond max_wal_size")

        stray = cluster.stranger(9, "stray")
        stray.configure(join=[second])
        cluster.clone(stray, second, "--fast-checkpoint")
        third.host.kill()
        write_megabytes(second, [first], 18)
        wait_says(second, "the slot repmgr_slot_9 holds", "register its host")
        write_megabytes(second, [first], WAL_MB)
        cluster.wait_settled(nodes=[first, second])
        if second.in_recovery() or position(second, "repmgr_slot_9") or position(first, "repmgr_slot_3"):
            raise Failure("the primary has changed, or a slot still holds WAL")
        wait_says(first, "has removed the WAL that it kept for n3")
        note(f"given up, {free_megabytes(second)} MB free")

        third.boot()
        cluster.wait_control(third)
        refused = third.rmctl("standby", "register", "--force", check=False, timeout_s=90)
        if refused.returncode == 0 or "node reinit" not in refused.stderr:
            raise Failure(f"a node that cannot stream is registered: {refused}")


@scenario(durability=(), root=True, bare=BARE)
def wal_limit_without_daemons(stage, note):
    """raftmgrd is killed everywhere during a pause: the slots that only it moves fill no disk; an own limit counts"""
    cluster, disks = on_small_disks(stage, data=2, witnesses=1)
    first, second = cluster.data_nodes
    with mounted(cluster, disks):
        cluster.found()
        wait_for("the standby's slots", lambda: position(second, "repmgr_slot_1"), MOVE_S)
        first.rmctl("pause")
        for node in cluster.nodes:
            node.stop_daemon(signal.SIGKILL)
        write_megabytes(first, [second], WAL_MB + 12)
        note(f"the limit is {second.value('SHOW max_slot_wal_keep_size')}")
        first.write_local_conf("max_slot_wal_keep_size = 1GB\n")
        for node in cluster.nodes:
            node.start_daemon()
        cluster.wait_settled()
        wait_for("the operator's limit", lambda: first.value("SHOW max_slot_wal_keep_size") == "1GB", MOVE_S, 0.5)
        first.rmctl("unpause")
        is_well(first)


@scenario(durability=(), root=True, bare=BARE)
def failover_without_room(stage, note):
    """the WAL for a lost standby has filled the disks of the stopped cluster: a primary comes up without a command"""
    cluster, disks = on_small_disks(stage)
    first, second, third = cluster.data_nodes
    with mounted(cluster, disks):
        cluster.found()
        wait_for("the standby's slots", lambda: position(second, "repmgr_slot_3"), MOVE_S)
        third.host.kill()
        write_megabytes(first, [second], 42)
        rows = first.value("SELECT count(*) FROM public.marks")
        for node in (first, second):
            node.host.kill()
            fill(node.host.path("wal", "filler"))
            node.boot()
        primary = cluster.wait_primary(deadline_s=90)
        note(f"{free_megabytes(primary)} MB free")
        write_megabytes(primary, [], 12)
        cluster.wait_settled(90, nodes=[first, second])
        if int(primary.value("SELECT count(*) FROM public.marks")) != int(rows) + 12:
            raise Failure("rows are lost")


@scenario(durability=(), bare=BARE)
def old_primary_after_promote(stage, note):
    """two nodes: after standby promote and several checkpoints, the old primary comes back without a clone"""
    cluster = new_cluster(stage, data=2, witnesses=0)
    first, second = cluster.data_nodes
    cluster.found()
    write_segments(first, 1)
    wait_for("the standby's slot", lambda: position(second, "repmgr_slot_1"), MOVE_S)
    first.host.kill()
    code = wait_for("the code", lambda: re.search(r"--confirm=(\w+)", "".join(
        getattr(second.rmctl("standby", "promote", check=False), part) for part in ("stdout", "stderr"))), MOVE_S, 0.5)
    second.rmctl("standby", "promote", f"--confirm={code.group(1)}", timeout_s=PROMOTE_S)
    write_megabytes(second, [], 24)
    note("promoted")
    first.boot()
    rejoin(first)
    cluster.wait_settled()
    wait_for("the rows on the old primary", lambda: first.value("SELECT count(*) FROM public.marks") == "25", MOVE_S)
    if position(second, "repmgr_slot_1"):
        raise Failure("the former slot is left")
