"""The run marker tells a primary that has only kept running from one that was started in single-user mode (G3.24)."""

import glob
import os
import re
import shutil
import signal
import subprocess
import time

from checks import hold
from disturbances import Disk
from helpers.backups import with_backups
from helpers.damaged_wal import (BARE, PASS_SEGMENTS, MARKER, WAIT_S, Commits, await_marker, boot, recycle_wal, run_by_hand,
                                 run_confirmed, run_program, markers, shut_down, write_by_hand,
                                 write_in_single_user_mode)
from helpers.host_faults import OWN_DISKS
from shell import run, stays, wait_for, write_file
from streamed import BarmanBackup
from trial import scenario, variant

BY_HAND = "it stops its servers by hand"
STRACE = "/usr/bin/strace"
UNWATCHED = "has run without raftmgrd"
WATCHED_S = 8  # long enough for a daemon to begin the marker


def begin_single_user_mode(node, *statements):
    """Runs the statements and a checkpoint. Returns the process, which then waits for more."""
    done = node.host.path("single.done")
    write_file(node.host.path("single.sql"), "\n".join((*statements, "CHECKPOINT", f"COPY (SELECT 1) TO '{done}'", "")), 0o644)
    os.unlink(os.path.join(node.data, "standby.signal"))
    node.host.start(["sh", "-c", 'tail -n +1 -f single.sql | "$0" --single -D "$1" -c synchronous_standby_names= postgres',
                     os.path.join(node.cluster.pg, "postgres"), node.data], "single.log")
    wait_for("the checkpoint in single-user mode", lambda: os.path.exists(done), WAIT_S)
    with open(os.path.join(node.data, "postmaster.pid"), encoding="utf-8") as file:
        return -int(file.readline())


def remove_slots(node):
    for slot in glob.glob(f"{node.data}/pg_replslot/*"):
        shutil.rmtree(slot)


def await_decision(commits):
    """Returns the nodes that accept writes, or True if status names a run without raftmgrd."""
    return wait_for("a decision", lambda: commits.cluster.writable_nodes() or UNWATCHED in commits.witness.status_text(),
                    WAIT_S, 0.3)


@scenario(quick=True, durability=(), bare=BY_HAND)
def marker_ends_at_each_start(stage, _note):
    """PostgreSQL keeps the marker while it runs and when it ends, and removes it at each kind of start"""
    cluster = stage.new_cluster(1, 0)
    cluster.found()
    node = cluster.nodes[0]
    name = await_marker(node)[0]
    folder, copy = os.path.join(node.data, MARKER), node.host.path("marker")
    run(["cp", "-a", folder, copy])
    node.sql("SELECT pg_create_physical_replication_slot('passing', true)")
    recycle_wal(node)
    node.host.run([os.path.join(cluster.pg, "pg_basebackup"), "-h", node.host.path("sockets"), "-p", str(node.pg_port), "-U",
                   "postgres", "-D", node.host.path("backup"), "-c", "fast", "--no-sync"])
    hold("a base backup has no marker", not os.listdir(node.host.path("backup", "pg_replslot")))
    node.rmctl("pause")
    shut_down(node)
    hold("work, checkpoints and a shutdown keep the marker", markers(node) == [name])
    for what, start in (("a postmaster", lambda: run_by_hand(node)),
                        ("single-user mode", lambda: write_in_single_user_mode(node, "SELECT 1")),
                        ("single-user mode that has not ended", lambda: begin_single_user_mode(node))):
        start()
        hold(f"{what} removes the marker", not os.path.exists(folder))
        run(["cp", "-a", copy, folder])
    node.host.kill()
    write_file(os.path.join(node.data, "standby.signal"), "", 0o600, cluster.place.owner)
    write_in_single_user_mode(node, "SELECT 1")
    hold("a crash recovery removes the marker", not os.path.exists(folder))


def take_hot_snapshot(node):
    """Copies the data and the state while the server runs. Returns a function that reverts the host to them."""
    folders = (node.data, node.host.path("state"))
    node.host.freeze()
    for folder in folders:
        run(["cp", "-a", folder, f"{folder}.snapshot"])
    node.host.thaw()

    def revert():
        for folder in folders:
            shutil.rmtree(folder)
            os.rename(f"{folder}.snapshot", folder)
        os.unlink(os.path.join(node.data, "postmaster.pid"))
    return revert


@variant("single-user-left-running", "also if that process still runs when raftmgrd starts", {"killed": False})
@variant("single-user-killed-in-pause", "also during a pause", {"paused": True})
@variant("single-user-after-revert", "also after a revert to a snapshot that has the marker", {"paused": True, "reverted": True},
         root=True)
@scenario(durability=(), bare=BARE)
def single_user_killed(stage, _note, killed=True, paused=False, reverted=False):
    """pg_resetwal and single-user mode that ends with a crash: the primary does not serve again without the rows"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    await_marker(primary)
    if paused:
        primary.rmctl("pause")
    primary.sql("CHECKPOINT")
    revert = take_hot_snapshot(primary) if reverted else lambda: run_program(primary, "pg_resetwal", "-f")
    commits.write()
    commits.cut_power()
    revert()
    remove_slots(primary)
    hold("the marker is there before single-user mode", markers(primary))
    process = begin_single_user_mode(primary, *PASS_SEGMENTS)
    if killed:
        primary.host.signal(process, signal.SIGKILL)
        primary.host.kill()
    boot(*commits.cluster.nodes)
    await_decision(commits)
    for node in commits.cluster.writable_nodes():
        commits.check(node)
    if paused:
        commits.witness.rmctl("unpause")
    commits.check_waits(UNWATCHED, f"{standby.name} has reported", "waits for an operator")
    run_confirmed(standby, "standby", "promote")
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))


def remove_old_wal(node):
    """Deletes the segments before the last checkpoint, whatever a slot says."""
    control = node.host.run([os.path.join(node.cluster.pg, "pg_controldata"), node.data]).stdout
    node.host.run([os.path.join(node.cluster.pg, "pg_archivecleanup"), f"{node.data}/pg_wal",
                   re.search(r"REDO WAL file: +(\w+)", control)[1]])


@variant("reset-with-new-slots", "also with new slots, and a standby that boots late", {"renewed": True})
@variant("reset-by-hand-with-slots", "also after a run with a postmaster, and a standby that boots late", {"single": False})
@scenario(durability=(), bare=BARE)
def reset_with_slots(stage, _note, renewed=False, single=True):
    """pg_resetwal, single-user mode and pg_archivecleanup leave the slots: the failover waits, and no rebuild is offered"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    await_marker(primary)
    primary.sql("CHECKPOINT")
    commits.write()
    commits.cut_power()
    run_program(primary, "pg_resetwal", "-f")
    slot = f"repmgr_slot_{standby.number}"
    (write_in_single_user_mode if single else write_by_hand)(primary, *PASS_SEGMENTS)
    if renewed:
        remove_slots(primary)
        write_in_single_user_mode(primary, f"SELECT pg_create_physical_replication_slot('{slot}', true)")
    hold("the slot is there", os.path.exists(f"{primary.data}/pg_replslot/{slot}/state"))
    remove_old_wal(primary)
    boot(primary, commits.witness)
    if renewed or not single:
        await_decision(commits)
        commits.check_waits(UNWATCHED)
    standby.boot()
    await_decision(commits)
    commits.check_waits(UNWATCHED, f"{standby.name} has reported", "waits for an operator")
    hold("no rebuild of the standby is offered", f"node reinit {standby.name}" not in commits.witness.status_text())
    run_confirmed(standby, "standby", "promote")
    commits.check(commits.cluster.wait_primary(deadline_s=WAIT_S))


@variant("sound-without-marker-late", "also if the standby boots late", {"late": True})
@scenario(durability=(), bare=BY_HAND)
def sound_without_marker(stage, _note, late=False):
    """a sound primary has recycled its mark, and has no marker: its standby vouches for it, and no question is asked"""
    commits = Commits(stage)
    cluster, primary, standby = commits.cluster, commits.primary, commits.standby
    await_marker(primary)
    primary.rmctl("pause")
    primary.stop_daemon()
    commits.write()
    oldest = "SELECT min(name) FROM pg_ls_waldir() WHERE length(name) = 24"
    wait_for("the recycling", lambda: recycle_wal(primary) or primary.value(oldest) > commits.segment, WAIT_S)
    shut_down(commits.witness, primary, standby)
    shutil.rmtree(os.path.join(primary.data, MARKER))
    remove_old_wal(primary)
    boot(primary, commits.witness)
    if late:
        await_decision(commits)
    standby.boot()
    commits.check_whole()
    hold("the primary has stayed", cluster.primary() is primary)


def remove_caches(node):
    """Leaves no sign of a session in any database, and makes the last start look as if it had taken five minutes."""
    for cache in glob.glob(f"{node.data}/**/pg_internal.init", recursive=True):
        os.unlink(cache)
    options = os.path.join(node.data, "postmaster.opts")
    os.utime(options, (time.time(), os.stat(options).st_mtime - 300))


@variant("slots-lost-before-crash", "also if it then loses power", {"crashes": True})
@variant("slots-lost-marked-late", "also if an earlier release has started it, which writes no marker", {"late": True})
@scenario(durability=(), bare=BY_HAND)
def slots_lost_without_caches(stage, _note, crashes=False, late=False):
    """a paused primary loses its slots without raftmgrd, and analyzes all databases: it serves again without a question"""
    commits = Commits(stage)
    cluster, primary = commits.cluster, commits.primary
    await_marker(primary)
    primary.rmctl("pause")
    primary.stop_daemon()
    if late:
        shutil.rmtree(os.path.join(primary.data, MARKER))
        primary.start_daemon()
        await_marker(primary)
        primary.stop_daemon()
    commits.write()
    shut_down(commits.standby)
    recycle_wal(primary)
    for database in ("app", "repmgr", "postgres", "template1"):
        primary.host.run([*primary.psql(database), "-c", "SET synchronous_commit = local", "-c", "VACUUM ANALYZE"])
    shut_down(commits.witness)
    if crashes:
        primary.host.kill()
    else:
        shut_down(primary)
    remove_caches(primary)
    boot(*cluster.nodes)
    hold("the primary serves again", await_decision(commits) == [primary])
    commits.check(primary)


@scenario(durability=(), root=True, bare=BY_HAND, program=STRACE)
def slow_slot_file(stage, _note):
    """a paused primary has recycled its mark, and each open() of a slot's file takes 10 s: it serves again"""
    commits = Commits(stage)
    primary = commits.primary
    primary.rmctl("pause")
    primary.stop_daemon()
    commits.write()
    oldest = "SELECT min(name) FROM pg_ls_waldir() WHERE length(name) = 24"
    wait_for("the recycling", lambda: recycle_wal(primary) or primary.value(oldest) > commits.segment, WAIT_S)
    shut_down(commits.witness, primary, commits.standby)
    files = [f"-P{path}" for path in glob.glob(f"{primary.data}/pg_replslot/*/state")]
    hold("the primary has kept its slot", files)
    primary.boot()
    commits.cluster.wait_control(primary)
    with subprocess.Popen([STRACE, "-qq", *files, "-e", "trace=openat", "-e", "inject=openat:delay_enter=10000000", "-o",
                           primary.host.path("trace"), "-p", str(primary.daemon.pid)]) as tracer:
        try:
            wait_for("strace to attach", lambda: not primary.host.count_in("TracerPid:\t0", f"/proc/{primary.daemon.pid}/status"),
                     WAIT_S)
            boot(commits.witness, commits.standby)
            wait_for("the primary", lambda: commits.cluster.writable_nodes() == [primary], WAIT_S, 0.3)
        finally:
            tracer.terminate()
    commits.check(primary)


@scenario(durability=(), root=True, bare=OWN_DISKS)
def marker_on_frozen_disk(stage, _note):
    """the marker cannot be written yet, as on a full disk, and a snapshot freezes the data: the daemon can still end"""
    cluster = stage.new_cluster(1, 0)
    node = cluster.nodes[0]
    disk = Disk(node, 200)
    cluster.found()
    node.rmctl("pause")
    postmaster, slots = node.postmaster(), os.path.join(node.data, "pg_replslot")
    node.stop_daemon()
    shutil.rmtree(os.path.join(node.data, MARKER), ignore_errors=True)
    os.chmod(slots, 0o500)
    node.start_daemon()
    stays("the daemon", node.daemon_runs, WATCHED_S, 0.3)
    disk.freeze()
    try:
        stays("the daemon", node.daemon_runs, WATCHED_S, 0.3)
        node.stop_daemon()
    finally:
        disk.thaw()
    os.chmod(slots, 0o700)
    node.start_daemon()
    await_marker(node)
    hold("the server was left alone", node.postmaster() == postmaster)


@scenario(durability=(), root=True, bare="it opens its data to the group", program=STRACE)
def marker_keeps_umask(stage, _note):
    """the group may read the data, and the marker's mkdir() is slow: no hook could inherit the umask 0 meanwhile"""
    cluster = stage.new_cluster(1, 0)
    cluster.found()
    node = cluster.nodes[0]
    folder, status = os.path.join(node.data, MARKER), f"/proc/{node.daemon.pid}/status"
    os.chmod(node.data, 0o750)
    with subprocess.Popen([STRACE, "-qqf", "-b", "execve", f"-P{folder}", "-e", "trace=/^mkdir", "-e",
                           "inject=/^mkdir:delay_enter=3000000", "-o", node.host.path("trace"), "-p",
                           str(node.daemon.pid)]) as tracer:
        try:
            wait_for("strace to attach", lambda: not node.host.count_in("TracerPid:\t0", status), WAIT_S)
            node.rmctl("restart", timeout_s=WAIT_S)
            stays("the daemon's umask", lambda: not node.host.count_in("Umask:\t0000", status), WATCHED_S, 0.1)
        finally:
            tracer.terminate()
    await_marker(node)
    hold("the group may read the marker", os.stat(folder).st_mode & 0o777 == 0o750)


@scenario(durability=(), program="pgbackrest", bare=BARE)
def marker_beside_pgbackrest(stage, _note):
    """pgBackRest checks, backs up and restores a primary without a warning, and the copy has no marker"""
    cluster = with_backups(stage)
    primary = cluster.primary()
    marked = await_marker(primary)
    copy = cluster.stranger(9, "test")
    cluster.give_pgbackrest(copy)
    for node, command in ((primary, "check"), (primary, "--type=full --start-fast backup"), (copy, "restore")):
        said = cluster.shell(node, f"pgbackrest --stanza=main {command}")
        hold(f"{command} does not warn: {said}", "WARN" not in said)
    hold("only the primary has the marker", markers(primary) == marked and not os.listdir(f"{copy.data}/pg_replslot"))


@scenario(durability=(), program="barman", bare=BARE)
def marker_beside_barman_and_rewind(stage, _note):
    """neither Barman nor pg_rewind gives a copy the marker of its source"""
    commits = Commits(stage)
    cluster, primary, standby = commits.cluster, commits.primary, commits.standby
    marked = await_marker(primary)
    backup = BarmanBackup(cluster).begin()
    backup.catch_up()
    backup.put_in_place()
    hold("Barman's copy has no marker", not os.listdir(f"{backup.copy.data}/pg_replslot"))
    primary.rmctl("pause")
    standby.stop_daemon()
    standby.sql("ALTER SYSTEM SET wal_keep_size = '1GB'")
    standby.pg_ctl("stop", "-m", "fast")
    run_by_hand(standby, "SELECT pg_promote()", "CHECKPOINT")
    run(["cp", "-a", os.path.join(primary.data, MARKER), os.path.join(standby.data, MARKER)])
    said = standby.host.run([os.path.join(cluster.pg, "pg_rewind"), "-D", standby.data, "--no-sync", "--source-server",
                             f"host={primary.host.path('sockets')} port={primary.pg_port} user=postgres"]).stderr
    hold(f"pg_rewind has rewound: {said}", "rewinding from" in said)
    hold("only its source has the marker", markers(primary) == marked and not os.listdir(f"{standby.data}/pg_replslot"))
