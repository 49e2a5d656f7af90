"""The harmless twins of volumes.py: data that is complete keeps running, whatever happens to raftmgr's own files."""

import glob
import os
import shutil
from pathlib import Path

import named_problems
import restoring
from checks import hold
from helpers.logs import log_lines
from helpers.volumes import (OWN_CLUSTER, PATIENCE_S, VolumesCluster, copy_files, copy_of, follow, identity, stamps, unmount,
                             volume, wait_start_refused, waits_for_data)
from shell import run, stays, wait_for
from trial import scenario, variant
from wal import is_well

MKDIR = r"mkdir -p \S+(?: && chown \S+ \S+)?"
ACCEPT = r'"(rm \S+)"'


def reboot(cluster, meanwhile=lambda node: None):
    """Cuts the power of all hosts, and calls the function for each data node before they boot."""
    for node in reversed(cluster.nodes):
        node.host.kill()
    for node in cluster.data_nodes:
        meanwhile(node)
    for node in cluster.nodes:
        node.boot()


def check_no_alarm(cluster):
    for node in cluster.data_nodes:
        hold(f"{node.name} has refused no volume", not log_lines(node, "NO_VOLUME"))


def await_record(node):
    """Waits until the record of the volumes is as new as the last checkpoint."""
    checkpoint = int(node.value("SELECT checkpoint_lsn - '0/0' FROM pg_control_checkpoint()"))
    record = Path(node.data, "global", "pgsql_tmp.raftmgr-volumes")
    wait_for("the record", lambda: record.exists() and f"checkpoint {checkpoint:x}\n" in record.read_text("utf-8"),
             PATIENCE_S)


def remove_stamps(node):
    run(["find", node.host.path("volumes"), "-name", "pgsql_tmp*", "-delete"], check=False)


def remove_data_files(node):
    """Removes each file that raftmgr has put into the data directory."""
    run(["find", node.data, "-name", "*raftmgr*", "-delete"], check=False)


def remove_notes(node):
    """Empties the runtime directory, and leaves only the membership in the state directory."""
    for path in [*Path(node.host.path("run")).iterdir(), *Path(node.host.path("state")).iterdir()]:
        if not path.is_dir() and path.name not in ("member", "start", "key"):
            path.unlink(missing_ok=True)


@variant("own-data-files-removed", "each of raftmgr's files in the data directory", {"remove": remove_data_files})
@variant("own-notes-removed", "the notes in the state and runtime directories", {"remove": remove_notes})
@scenario(**OWN_CLUSTER)
def stamps_removed(stage, _note, remove=remove_stamps):
    """a cleanup removes the stamps on all hosts: no server stops, and all start if it comes during a power cut"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    before = [identity(node) for node in cluster.data_nodes]
    servers = [node.postmaster() for node in cluster.data_nodes]
    for node in cluster.data_nodes:
        await_record(node)
        remove(node)
    stays("the servers", lambda: [node.postmaster() for node in cluster.data_nodes] == servers, 6, 0.3)
    cluster.wait_settled()
    cluster.insert()
    reboot(cluster, remove)
    cluster.wait_settled()
    cluster.check_rows()
    hold("the data has kept its identity", [identity(node) for node in cluster.data_nodes] == before)
    check_no_alarm(cluster)


@scenario(**OWN_CLUSTER)
def copy_without_identity(stage, _note):
    """a copy of the data directory that lacks raftmgr.id does not get the identity of its original"""
    cluster = stage.new_cluster()
    cluster.found()
    first, second = cluster.data_nodes
    before = identity(second)
    for node in (second, first):
        node.host.kill()
    os.rename(second.data, second.data + ".original")
    run(["cp", "-a", second.data + ".original", second.data])
    os.unlink(os.path.join(second.data, "raftmgr.id"))
    second.boot()
    wait_for("the start", second.in_recovery, PATIENCE_S)
    hold("the copy has a new identity", identity(second) != before)
    waits_for_data(cluster)
    first.boot()
    cluster.wait_settled()


def stop(node):
    node.stop_daemon()
    node.pg_ctl("stop", "-m", "fast")


@scenario(**OWN_CLUSTER)
def volumes_move_unstamped(stage, _note):
    """tar moves both volumes without pgsql_tmp*, and the server starts; an older copy that is made alike is refused"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    node = cluster.data_nodes[1]
    older = copy_of(node, "space", "older")
    cluster.insert()
    cluster.checkpoint()
    await_record(node)
    stop(node)
    for name in ("space", "wal"):
        unmount(node, name)
        path = volume(node, name)
        node.host.run(["sh", "-c", f"tar -C {path}.away --exclude='pgsql_tmp*' -c . | tar -C {path} -x"])
        shutil.rmtree(path + ".away")
    node.start_daemon()
    cluster.wait_settled()
    cluster.check_rows()
    check_no_alarm(cluster)
    cluster.insert()
    cluster.checkpoint()
    await_record(node)
    stop(node)
    unmount(node, substitute=older)
    remove_stamps(node)
    node.start_daemon()
    wait_start_refused(node, "was emptied or replaced")
    hold("no loss is offered while the primary runs", "pgsql_tmp" not in node.status_text())
    node.stop_daemon()
    wipe(node)
    node.host.run(["cp", "-r", f"{older}/.", volume(node)])  # The old files get new modification times.
    remove_stamps(node)
    node.start_daemon()
    stays("the refusal", lambda: not node.postmaster(), 5, 0.3)
    wait_start_refused(node, "was emptied or replaced")


@scenario(**OWN_CLUSTER)
def last_volumes_accepted(stage, _note):
    """the tablespace of each node is refused although it is complete: the command in status ends the outage"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    for node in cluster.data_nodes:
        await_record(node)

    def exchange(node):
        unmount(node, substitute=volume(node))
        remove_stamps(node)
    reboot(cluster, exchange)
    first, second = cluster.data_nodes
    advice = wait_start_refused(second, "was emptied or replaced")
    follow(first, ACCEPT)
    cluster.wait_settled(nodes=cluster.others(second))
    first.rmctl(*advice, timeout_s=2 * PATIENCE_S)
    cluster.wait_settled()
    cluster.check_rows()


def wipe(node):
    run(["find", volume(node), "-mindepth", "1", "-delete"])


@scenario(**OWN_CLUSTER)
def temporary_tablespace_wiped(stage, _note):
    """a tablespace without tables is empty after a boot: all servers start, unless it may have got a table unseen"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    cluster.primary().sql("ALTER TABLE kept SET TABLESPACE pg_default", database="app")
    for _ in range(2):  # The first checkpoint removes the table's former file.
        cluster.checkpoint()
    for node in cluster.data_nodes:
        await_record(node)
    for _ in range(2):
        reboot(cluster, wipe)
        primary = cluster.wait_settled()
    primary.sql("SET temp_tablespaces = space; SET work_mem = 64; SELECT count(DISTINCT n) FROM generate_series(1, 99999) n")
    standby = cluster.others(primary, *cluster.witnesses)[0]
    follow(standby, MKDIR)
    stays("the promise of writes", lambda: "NO WRITES" not in primary.status_text(), 5, 0.5)
    follow(primary, MKDIR)
    is_well(primary)
    check_no_alarm(cluster)
    cluster.checkpoint()
    await_record(standby)
    standby.stop_daemon()
    cluster.insert()
    cluster.checkpoint()
    standby.host.kill()
    wipe(standby)
    standby.boot()
    wait_start_refused(standby, "is missing or empty")
    follow(standby, MKDIR)
    cluster.wait_settled()
    cluster.check_rows()


@scenario(**OWN_CLUSTER)
def tablespace_replayed_again(stage, _note):
    """after a power cut, a standby repeats the life of a tablespace whose location belongs to another one by now"""
    cluster = stage.new_cluster()
    first, second = cluster.data_nodes
    # All hosts see the same files. This location differs on each, because it begins at the working directory.
    location = "/proc/self/cwd/location"
    cluster.found()

    def start(node):
        node.daemon = node.host.start(["env", "-C", node.data, cluster.program("raftmgrd"), "-f", node.conf], "daemon.log")
    for node in cluster.data_nodes:
        node.host.mkdir("volumes", 0o700)
        os.symlink(node.host.mkdir("volumes/space", 0o700), os.path.join(node.data, "location"))
        node.stop_daemon()
        start(node)
        cluster.wait_settled()
    create = f"CREATE TABLESPACE space LOCATION '{location}'"
    for statement in (create, "CREATE TABLE gone TABLESPACE space AS SELECT generate_series(1, 1500000)",
                      "DROP TABLE gone", "DROP TABLESPACE space", create, "CREATE TABLE kept TABLESPACE space AS SELECT 1"):
        first.sql(statement, timeout_s=PATIENCE_S)
    wait_for("the table and its stamp", lambda: second.value("TABLE kept") and stamps(second), PATIENCE_S, 0.2)
    await_record(second)
    for _ in range(2):
        second.host.kill()
        start(second)
        cluster.wait_settled()
        hold("two links share the location", len(glob.glob(f"{second.data}/pg_tblspc/*")) == 2)
        stays("the standby", lambda: second.value("TABLE kept"), 3, 0.5)
    first.sql("DROP TABLE kept")
    first.sql("DROP TABLESPACE space", timeout_s=PATIENCE_S)
    named_problems.wait(second, "volume_repairable")
    check_no_alarm(cluster)


class LinkedWalCluster(restoring.ArchivingCluster):
    """Its first node has pg_wal outside the data directory."""

    def initdb_options(self, node):
        return [*super().initdb_options(node), "--waldir", node.host.path("wal")]


@scenario(min_pg=15, **OWN_CLUSTER)
def backup_has_volume_record(stage, _note):
    """the only node restores a backup that contains the record of its volumes, and serves the restored data"""
    cluster = restoring.new_cluster(stage, 1, 0, kind=LinkedWalCluster)
    node, backup = cluster.nodes[0], os.path.join(cluster.backups, "files")
    node.stop_daemon()
    node.configure(restore_backup_command=f"cp -r {backup}/. %d")
    node.start_daemon()
    cluster.wait_settled()
    node.sql(f"ALTER SYSTEM SET restore_command = 'cp {cluster.archive}/%f %p'")
    await_record(node)
    copy_files(node, backup)
    hold("the backup has the record", glob.glob(f"{backup}/global/pgsql_tmp.raftmgr-*"))
    target = restoring.mark(cluster, "a")
    restoring.mark(cluster, "b")
    restoring.restore(node, "--to", target)
    restoring.commit(cluster, node)
    restoring.check_marks(cluster, "a")
    check_no_alarm(cluster)
    hold("the node has kept its restore_command", cluster.archive in node.value("SHOW restore_command"))


@scenario(root=True, **OWN_CLUSTER)
def clone_into_mounted_wal(stage, _note):
    """the WAL directory is a mount point: a rebuild that discards the old data succeeds at its first attempt"""
    cluster = stage.new_cluster()
    first, second = cluster.data_nodes
    wal = second.host.path("wal")
    second.settings.update(waldir=wal)
    cluster.found()
    run(["mount", "--bind", wal, wal])
    try:
        first.rmctl("node", "reinit", second.name, "--discard-old-data", timeout_s=2 * PATIENCE_S)
        cluster.wait_settled()
        hold("no attempt has failed", not log_lines(second, "could not rename"))
    finally:
        run(["umount", "-l", wal])


@scenario(**OWN_CLUSTER)
def clone_knows_its_wal(stage, _note):
    """a standby loses its data directory before raftmgrd has seen it run: the next clone knows the WAL directory"""
    cluster = stage.new_cluster(rejoin="clone")
    first, second = cluster.data_nodes
    cluster.found()
    second.host.kill()
    shutil.rmtree(second.data)
    second.configure(join=[first], waldir=second.host.path("wal"))
    cluster.clone(second, first, "--fast-checkpoint")
    shutil.rmtree(second.data)
    second.boot()
    cluster.wait_settled()
    hold("no clone was refused", not log_lines(second, "not this node's"))
