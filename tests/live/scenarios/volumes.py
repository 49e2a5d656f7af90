"""The identity of a node's data covers pg_wal and each tablespace, and does not come back with a backup."""

import glob
import os
import shutil
import signal

from checks import hold
from helpers.logs import log_lines
from helpers.volumes import (OWN_CLUSTER, PATIENCE_S, VolumesCluster, add_tablespaces, copy_of, follow, identity,
                             share_path_of_volumes, stamps, unmount, volume, wait_start_refused, waits_for_data)
from shell import run, stays, wait_for, write_file
from trial import scenario, variant

RAN_WITHOUT = "has run without a volume"
MANY = 60
BEFORE_TURN_S = 8   # one of so many has its turn every 30 s


def mount(node, name="space"):
    shutil.rmtree(volume(node, name))
    os.rename(volume(node, name) + ".away", volume(node, name))


@scenario(**OWN_CLUSTER)
def volume_is_late(stage, _note):
    """a standby does not start without its tablespace; when that is mounted, it takes over with every row"""
    cluster = stage.new_cluster(kind=VolumesCluster, rejoin="clone")
    first, second = cluster.data_nodes
    before = identity(second)
    second.host.kill()
    unmount(second)
    second.boot()
    wait_start_refused(second, "is missing or empty")
    cluster.insert()
    mount(second)
    cluster.wait_settled()
    for node in cluster.data_nodes:
        node.host.kill()
    unmount(second)
    second.boot()
    waits_for_data(cluster)
    mount(second)
    cluster.check_rows(cluster.wait_primary(first, PATIENCE_S))
    hold("the standby was not cloned", identity(second) == before)


@scenario(**OWN_CLUSTER)
def volume_is_wrong(stage, _note):
    """an emptied, unreadable, foreign, older or unlinked volume prevents the start, and the right one costs nothing"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    first, second = cluster.data_nodes
    before = identity(second)
    wait_for("the stamps", lambda: stamps(first) and stamps(second), PATIENCE_S)
    older = {name: copy_of(second, name, "older") for name in ("space", "wal")}
    cluster.insert()
    cluster.checkpoint()
    emptied = copy_of(second, "space", "emptied")
    run(["find", emptied, "-mindepth", "2", "-delete"])
    cases = [(name, copy, "an older copy") for name, copy in older.items()]
    cases += [(name, copy_of(first, name, "foreign"), "belongs to other data") for name in older]
    unstamped = older["space"] + ".unstamped"
    run(["cp", "-a", older["space"], unstamped])
    run(["find", unstamped, "-name", "pgsql_tmp*", "-delete"])
    cases.append(("space", unstamped, "was emptied or replaced"))
    for name, substitute, words in [*cases, ("space", emptied, "was emptied"), ("wal", None, "was emptied")]:
        second.host.kill()
        unmount(second, name, substitute)
        second.boot()
        wait_start_refused(second, words)
        second.host.kill()
        mount(second, name)
    os.chmod(volume(second), 0)
    second.boot()
    wait_start_refused(second, "cannot be read")
    second.host.kill()
    os.chmod(volume(second), 0o700)
    link = glob.glob(os.path.join(second.data, "pg_tblspc", "*"))[0]
    os.unlink(link)
    second.boot()
    wait_start_refused(second, "has lost its link")
    follow(second, r"ln -s \S+ \S+")
    cluster.wait_settled()
    cluster.check_rows()
    hold("the standby was not cloned", identity(second) == before)


@variant("volume-is-exchanged", "a fresh copy takes its place", {"exchanged": True})
@scenario(**OWN_CLUSTER)
def volume_vanishes(stage, _note, exchanged=False):
    """a standby loses its tablespace just before a failover: it is not elected, not even with the volume, until a clone"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    first, second = cluster.data_nodes
    second.daemon.send_signal(signal.SIGSTOP)
    unmount(second, substitute=volume(second) if exchanged else None)
    # The next rows may crash the standby before it has written anything there, which would be harmless.
    first.sql("CREATE TABLE misplaced TABLESPACE space AS SELECT 1", database="app")
    cluster.insert()
    first.host.kill()
    second.daemon.send_signal(signal.SIGCONT)
    waits_for_data(cluster)
    wait_start_refused(second, RAN_WITHOUT)
    second.host.kill()
    mount(second)
    second.boot()
    advice = wait_start_refused(second, RAN_WITHOUT)
    first.boot()
    cluster.wait_settled(nodes=cluster.others(second))
    first.rmctl(*advice, timeout_s=2 * PATIENCE_S)
    cluster.wait_settled()
    cluster.check_rows()


@scenario(root=True, **OWN_CLUSTER)
def many_tablespaces(stage, note):
    """few of many stamps advance between checkpoints, yet a fault of any tablespace is noticed before its turn"""
    cluster = stage.new_cluster()
    path = share_path_of_volumes(cluster)
    cluster.found()
    primary, standby = cluster.data_nodes
    add_tablespaces(cluster, path, MANY)
    wait_for("all stamps", lambda: all(len(stamps(node, "")) == MANY for node in cluster.data_nodes), PATIENCE_S, 0.2)
    before = set(stamps(primary, ""))
    primary.sql("CHECKPOINT")
    wait_for("all stamps to advance", lambda: not before & set(stamps(primary, "")), BEFORE_TURN_S, 0.2)
    before = set(stamps(primary, ""))
    stays("silence about tablespaces", lambda: "tablespace" not in primary.status_text(), BEFORE_TURN_S, 1)
    advanced = len(before - set(stamps(primary, "")))
    hold(f"some stamps advance, but few ({advanced})", 0 < advanced < MANY / 2)
    for name in ("s17", "s43"):
        directory = os.path.dirname(stamps(primary, name)[0])
        os.chmod(directory, 0o500)
        wait_for("the fault", lambda: "a tablespace takes no writes" in primary.status_text(), BEFORE_TURN_S, 0.2)
        stays("the fault", lambda: "a tablespace takes no writes" in primary.status_text(), BEFORE_TURN_S / 2, 0.5)
        os.chmod(directory, 0o700)
        wait_for("its end", lambda: "takes no writes" not in primary.status_text(), BEFORE_TURN_S, 0.2)
    unmount(standby, "s29", substitute=volume(standby, "s29"))
    wait_for("the stop", lambda: not standby.postmaster(), BEFORE_TURN_S)
    wait_start_refused(standby, RAN_WITHOUT)
    note(f"{advanced} of {MANY} stamps advanced in {BEFORE_TURN_S} s")


@scenario(**OWN_CLUSTER)
def primary_loses_volume(stage, _note):
    """a primary that loses a volume is replaced, and a switchover to a standby that has just lost one promotes nothing"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    for name in ("space", "wal"):
        old = cluster.primary()
        wait_for("the stamp", lambda name=name, old=old: stamps(old, name), PATIENCE_S)
        unmount(old, name)
        new = cluster.wait_primary(old, PATIENCE_S)
        cluster.wait_settled(nodes=cluster.others(old))
        cluster.check_rows(new)
        new.rmctl(*wait_start_refused(old, volume(old, name)), timeout_s=2 * PATIENCE_S)
        cluster.wait_settled()
    wait_for("the stamp", lambda: stamps(old), PATIENCE_S)
    unmount(old)
    new.rmctl("propose-switchover", "--to", old.name, check=False, timeout_s=2 * PATIENCE_S)
    wait_start_refused(old, RAN_WITHOUT)
    hold("the primary stays", cluster.wait_settled(nodes=cluster.others(old)) is new)
    cluster.check_rows(new)


def program(node, name, *words):
    return node.host.run([os.path.join(node.cluster.pg, name), *words])


def base_backup(node):
    """Returns a function that restores it."""
    backup = node.host.path("backup")
    program(node, "pg_basebackup", "-h", node.host.path("sockets"), "-p", str(node.pg_port), "-U", "postgres", "-c", "fast",
            "-D", backup, "-T", f"{volume(node)}={backup}-space")
    program(node, "pg_verifybackup", backup)

    def restore():
        os.rename(node.data, node.data + ".broken")
        os.rename(backup, node.data)
    return restore


def pgbackrest_backup(node):
    """Likewise. The restore reuses the files that are there."""
    conf = node.host.path("pgbackrest.conf")
    write_file(conf, f"[global]\nrepo1-path={node.host.mkdir('repo')}\nlock-path={node.host.mkdir('locks')}\n"
               f"spool-path={node.host.mkdir('spool')}\nlog-level-file=off\nstart-fast=y\ncompress-type=none\n"
               f"[main]\npg1-path={node.data}\npg1-port={node.pg_port}\npg1-user=postgres\n"
               f"pg1-socket-path={node.host.path('sockets')}\n", 0o644)
    command = ["pgbackrest", f"--config={conf}", "--stanza=main"]
    node.host.run([*command, "stanza-create"])
    node.write_local_conf(f"archive_mode = on\narchive_command = '{' '.join(command)} archive-push %p'\n")
    node.rmctl("restart", timeout_s=PATIENCE_S)
    node.cluster.wait_settled()
    node.host.run([*command, "--archive-copy", "backup"])
    return lambda: node.host.run([*command, "--delta", "--link-all", "restore"])


@variant("backup-replaces-standby", "of the standby, while its raftmgrd keeps running", {"index": 1, "reboots": False})
@variant("pgbackrest-replaces-primary", "by pgBackRest", {"back_up": pgbackrest_backup}, program="pgbackrest")
@scenario(**OWN_CLUSTER)
def backup_replaces_primary(stage, _note, index=0, reboots=True, back_up=base_backup):
    """a node's own backup is restored by hand: it gets a new identity, and the failover waits for the other node"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    node, other = cluster.data_nodes[index], cluster.data_nodes[1 - index]
    before, restore = identity(node), back_up(node)
    cluster.insert()
    node.daemon.send_signal(signal.SIGSTOP)
    other.host.kill()
    node.pg_ctl("stop", "-m", "immediate")
    if reboots:
        node.host.kill()
    restore()
    if reboots:
        node.boot()
    else:
        node.daemon.send_signal(signal.SIGCONT)
    wait_for("the start", node.postmaster, PATIENCE_S)
    hold("the copy has a new identity", identity(node) != before)
    waits_for_data(cluster)
    other.boot()
    cluster.wait_settled()
    cluster.check_rows()


def create_and_drop(cluster):
    """All hosts see the same files, so these tablespaces lie in the data directories."""
    primary = cluster.primary()
    for _ in range(5):
        primary.host.run(["env", "PGOPTIONS=-c allow_in_place_tablespaces=on", *primary.psql("app"), "-c",
                          "CREATE TABLESPACE brief LOCATION ''"])
        primary.sql("CREATE TABLE brief TABLESPACE brief AS SELECT 1")
        wait_for("the stamps", lambda: all(len(glob.glob(f"{node.data}/pg_tblspc/*/*/pgsql_tmp.raftmgr-*")) == 2
                                           for node in cluster.data_nodes), PATIENCE_S)
        failed = primary.host.run([*primary.psql("app"), "-c", "DROP TABLESPACE space"], check=False)
        hold(f"a tablespace with a table cannot be dropped: {failed.stderr}", "is not empty" in failed.stderr)
        primary.sql("DROP TABLE brief")
        primary.sql("DROP TABLESPACE brief")
    wait_for("the end of the tablespace", lambda: all(len(os.listdir(f"{node.data}/pg_tblspc")) == 1
                                                      for node in cluster.data_nodes), PATIENCE_S)


def move_volumes(node):
    node.stop_daemon()
    node.pg_ctl("stop", "-m", "fast")
    program(node, "pg_checksums", "--check", "-D", node.data)
    for link in [f"{node.data}/pg_wal", *glob.glob(f"{node.data}/pg_tblspc/*")]:
        old = os.readlink(link)
        node.host.run(["cp", "-r", old, old + ".moved"])
        shutil.rmtree(old)
        node.host.run(["ln", "-sfn", old + ".moved", link])
    node.start_daemon()


@scenario(**OWN_CLUSTER)
def stamps_disturb_nothing(stage, _note):
    """tablespaces are created, dropped and moved, and a node is rewound, without an alarm; a detach removes the stamps"""
    cluster = stage.new_cluster(kind=VolumesCluster)
    first, second = cluster.data_nodes
    before = identity(second)
    create_and_drop(cluster)
    move_volumes(second)
    cluster.wait_settled()
    sender = int(first.value("SELECT pid FROM pg_stat_replication"))
    first.daemon.send_signal(signal.SIGSTOP)
    os.kill(sender, signal.SIGSTOP)
    first.host.run([*first.psql("app"), "-U", "repmgr", "-c", "CHECKPOINT"], check=False)
    first.host.kill()
    cluster.wait_primary(first, PATIENCE_S)
    first.boot()
    cluster.wait_settled()
    cluster.insert()
    cluster.check_rows()
    hold("the old primary was rewound", log_lines(first, 'action="rewind"'))
    hold("there was no alarm", identity(second) == before and not any(
        log_lines(node, "NO_VOLUME") for node in cluster.data_nodes))
    wait_for("new stamps", lambda: stamps(first) and stamps(first, "wal"), PATIENCE_S)
    for node in cluster.nodes:
        node.host.kill()
    first.host.run([cluster.program("rmctl"), "detach", first.data])
    hold("no stamp is left", not stamps(first) + stamps(first, "wal") + glob.glob(f"{first.data}/global/pgsql_tmp*"))
