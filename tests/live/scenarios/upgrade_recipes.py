"""The manual's recipes for a major upgrade and for a clone from pgBackRest, from its own text, after a switchover."""

import glob
import os
import re
import shutil

import majors
import restoring
from checks import expect, hold
from cluster import bindir_of_major
from helpers.major_upgrades import WAIT_S, Cases, begin, needs
from manual import section
from restoring import BARE, check_marks, mark
from shell import Failure, wait_for, write_file
from trial import scenario
from wal import SmallWalCluster, switch_to

OLD, NEW = 15, 17
PGBACKREST = """[global]
repo1-path={repository}
repo1-bundle=y
compress-type=lz4
log-level-file=off
lock-path={host}/lock
spool-path={host}/spool
[main]
pg1-path={data}
pg1-port={port}
pg1-socket-path={host}/sockets
pg1-user=postgres
"""


def follow_manual(node, store):
    """Gives the node its pgbackrest.conf, the settings for a clone, and the script for post_upgrade."""
    conf, script = node.host.path("pgbackrest.conf"), node.host.path("post-upgrade")
    write_file(conf, PGBACKREST.format(repository=store, host=node.host.directory, data=node.data, port=node.pg_port), 0o600,
               node.cluster.place.owner)
    node.host.variables.update(PGBACKREST_CONFIG=conf, PATH=f"{node.cluster.tools}:{node.host.environment()['PATH']}")
    lines = re.findall(r"^      (.*)", section("upgrading.md", "A major version of PostgreSQL"), re.M)
    write_file(script, "\n".join(lines).replace("/etc/pgbackrest.conf", conf) + "\n", 0o755)
    clone = section("reference/backup-tools.md", "Clone from a backup")
    node.settings.update(re.findall(r"^    (\w+) = '(pgbackrest .*)'$", clone, re.M),
                         post_upgrade=script)
    hold("the manual has the script and both settings", lines and {"clone_command", "restore_command"} <= set(node.settings))


def found(stage, major):
    cluster = stage.new_cluster(3, 0, kind=SmallWalCluster)
    cluster.pg = bindir_of_major(major) if major else cluster.pg
    cluster.conf = "archive_mode = on\narchive_command = 'pgbackrest --stanza=main archive-push %p'\n"
    store = cluster.place.host("store")
    cluster.tools = store.mkdir("tools")
    if os.path.exists(newer := os.path.join(bindir_of_major(NEW) if major else cluster.pg, "pgbackrest")):
        os.symlink(newer, os.path.join(cluster.tools, "pgbackrest"))
    repository = store.mkdir("repository")
    for node in cluster.nodes:
        follow_manual(node, repository)
    change = cluster.before_first_start
    cluster.before_first_start = lambda node: (change(node), pgbackrest(node, "--no-online", "stanza-create"))
    # Only the last node gets these, and only when it has joined: there is no backup yet.
    commands = {node: {name: node.settings.pop(name) for name in ("clone_command", "restore_command")} for node in cluster.nodes}
    cluster.found()
    last = cluster.nodes[-1]
    last.stop_daemon()
    last.configure(**commands[last])
    last.start_daemon()
    cluster.wait_settled()
    restoring.make_marks(cluster)
    switch_to(cluster, cluster.data_nodes[1])
    back_up(cluster)
    return cluster


def pgbackrest(node, *words):
    node.host.run(["pgbackrest", "--stanza=main", *words], timeout_s=WAIT_S)


def back_up(cluster):
    pgbackrest(cluster.primary(), "--start-fast", "--type=full", "backup")


def made_by(node):
    """The first word of the label of the backup that the node's data comes from. pg_rewind writes none."""
    with open(os.path.join(node.data, "backup_label.old"), encoding="utf-8") as file:
        label = re.search(r"^LABEL: (\w+)", file.read(), re.M)
    return label.group(1) if label else "pg_rewind"


def reinit(cluster, node, maker):
    cluster.primary().rmctl("node", "reinit", node.name, timeout_s=WAIT_S)
    cluster.wait_settled(WAIT_S)
    hold(f"the copy is of {maker}", made_by(node) == maker)


def clone_by_hand(cluster, node, maker, *options):
    node.host.kill()
    shutil.rmtree(node.data)
    try:
        offline = "--no-upstream-connection" in options
        said = (node.rmctl("standby", "clone", *options, timeout_s=WAIT_S) if offline else
                cluster.clone(node, cluster.primary(), "--fast-checkpoint", *options)).stderr
        if offline:  # the copy has the configuration of the node that was backed up
            node.host.run(["sh", "-c", f"cat {node.host.path('local.conf')} >>{node.data}/postgresql.conf"])
    finally:
        node.boot()
    cluster.wait_settled()
    hold(f"the copy is of {maker}", made_by(node) == maker)
    return said


@scenario(durability=None, program="pgbackrest", bare=BARE)
def clone_recipe(stage, _note):
    """a clone from pgBackRest after a switchover streams; a backup that does not fit, or lacks WAL, gives way to the primary"""
    cluster = found(stage, None)
    primary, node = cluster.primary(), cluster.data_nodes[2]
    target = mark(cluster, "kept")
    with Cases() as case:
        with case("by raftmgrd"):
            reinit(cluster, node, "pgBackRest")
        with case("by rmctl, without a source"):
            clone_by_hand(cluster, node, "pgBackRest", "--no-upstream-connection")
        mark(cluster, "accident")
        back_up(cluster)
        node.host.kill()
        restoring.restore(primary, "--to", target, "--without", node.name)
        restoring.restore(primary, "--commit", "--confirm", restoring.commit_code(primary))
        node.boot()
        with case("a node that has missed a restore"):
            cluster.wait_settled()
            hold("it has copied the primary", made_by(node) == "raftmgr")
        with case("rmctl names a way past a command that fails"):
            command = node.settings["clone_command"]
            node.host.kill()
            shutil.rmtree(node.data)
            node.configure(clone_command=f"{command} --set=20000101-000000F")
            refused = cluster.clone(node, cluster.primary(), "--fast-checkpoint", check=False)
            # With this option, a newer pgBackRest does not refuse the abandoned backup itself.
            node.configure(clone_command=f"{command} --target-timeline=current")
            os.makedirs(node.data, exist_ok=True)
            expect(refused.stderr, "pgbackrest failed", "remove clone_command from raftmgr.conf")
        with case("a backup of the abandoned history, by rmctl"):
            expect(clone_by_hand(cluster, node, "raftmgr"), "not part of the cluster's history", "using pg_basebackup")
            check_marks(cluster, "kept")


@scenario(durability=None, bare=BARE)
def clone_from_useless_backup(stage, _note):
    """a backup of another system, one whose WAL is gone, and a command that keeps failing: each leads to a copy of the primary"""
    cluster = stage.new_cluster(kind=restoring.ArchivingCluster)
    node, backup = cluster.data_nodes[1], cluster.store.path("nightly")
    cluster.found()
    primary = cluster.primary()
    node.stop_daemon()
    node.configure(clone_command=f"cp -a {backup}/. %d")
    node.start_daemon()
    cluster.wait_settled()
    old = cluster.back_up()
    with Cases() as case:
        with case("a command that fails"):
            reinit(cluster, node, "raftmgr")
        with case("WAL that is gone"):
            os.rename(old, backup)
            primary.pass_wal(10)
            cluster.wait_archived()
            wait_for("the primary to remove WAL", lambda: primary.sql("CHECKPOINT") or not glob.glob(
                f"{primary.data}/pg_wal/{min(os.path.basename(name) for name in glob.glob(cluster.archive + '/*.backup'))[:24]}"),
                     WAIT_S, 0.5)
            reinit(cluster, node, "raftmgr")
        with case("another system"):
            shutil.rmtree(backup)
            cluster.store.run([os.path.join(cluster.pg, "initdb"), "--no-sync", "-D", backup])
            before = len(glob.glob(node.data + ".old-*"))
            reinit(cluster, node, "raftmgr")
            hold("only the node's own data is kept", len(glob.glob(node.data + ".old-*")) == before + 1)


@scenario(durability=None, root=True, program="pgbackrest", bare=BARE)
@needs(OLD, NEW)
def major_recipe(stage, _note):
    """the commands of docs/upgrading.md and its script; a node that was left out comes back without a new backup"""
    cluster = found(stage, OLD)
    primary, away = cluster.primary(), cluster.data_nodes[2]
    mark(cluster, "old")
    away.host.kill()
    cluster.wait_settled(nodes=cluster.others(away))
    commands = re.findall(r"^    rmctl (upgrade .*?)(?:  +#.*)?$", section("upgrading.md", "A major version of PostgreSQL"), re.M)
    hold(f"the manual has a dry run, the upgrade and its end: {commands}", len(commands) == 3)
    for command in commands:
        if "--finish" in command:
            away.boot()
            majors.take_over(cluster, NEW)
            back_up(cluster)
        more = ["--bindir", bindir_of_major(NEW), "--without", away.name] if "--to" in command else []
        status, said = begin(primary, *command.replace("18", str(NEW)).split(), *more)()
        if status != 0:
            raise Failure(f"rmctl {command}: {said}")
    hold("the old data is gone", not glob.glob(primary.data + ".before-*"))
    mark(cluster, "new")
    reinit(cluster, away, "pgBackRest")
    check_marks(cluster, "old new")
