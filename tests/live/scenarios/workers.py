"""A daemon and a worker of different releases, as between the installation of a package and the restart."""

import glob
import os
import shutil
from unittest import mock

import majors
from cluster import bindir_of_major
from helpers.major_upgrades import needs
from helpers.rewinds import Rewinds
from releases import FORMAT_3, PATIENCE_S, RELEASE_9, TODAY, MixedCluster, programs_of
from shell import Failure, wait_for
from trial import scenario

WORKER = "raftmgr-worker"
OLD, NEW = 15, 17
BARE = "it is founded by an earlier release"
ADVICE = "raftmgr-worker is missing beside raftmgrd, or is an earlier version: install that of"


def put_worker(node, release):
    """None: the host has no worker."""
    path = node.host.path("bin", WORKER)
    if release:
        shutil.copy(os.path.join(programs_of(release), WORKER), path + ".new")
        os.replace(path + ".new", path)
    else:
        os.unlink(path)


def lose_diverged_primary(cluster):
    """Its host is lost with WAL of its own, and stays off."""
    node = cluster.wait_settled(PATIENCE_S)
    node.write_alone("CREATE TABLE own AS SELECT 1", database="app")
    node.host.kill()
    cluster.wait_primary(not_node=node, deadline_s=PATIENCE_S)
    node.host.heal()
    return node


def check_rewound(cluster, node):
    """It streams again with the data that it had."""
    cluster.wait_settled(PATIENCE_S)
    if glob.glob(node.data + ".*") or not glob.glob(node.host.path("state", "diverged", "*", "0*")):
        raise Failure(f"{node.name} was cloned, or has not kept its diverged WAL")


def check_said(cluster, cause):
    """Another host's status has the advice and the cause."""
    text = cluster.primary().status_text()
    if ADVICE not in text or cause not in text:
        raise Failure(text)
    return True


@scenario(durability=(), root=True, long=True, bare=BARE)
def worker_of_another_release(stage, note):
    """the worker repeats a rewind that 0.9.0 has begun; without its worker, or with an earlier one, a daemon says so and waits"""
    cluster = stage.cluster = stage.new_cluster(kind=MixedCluster, release=RELEASE_9)
    programs = Rewinds(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory)
    cluster.found()
    cluster.start_load()

    node = lose_diverged_primary(cluster)
    put_worker(node, TODAY)
    programs.hold()
    node.boot()
    programs.wait_held()
    programs.hurry()
    cluster.replace(node, TODAY)
    check_rewound(cluster, node)

    node = lose_diverged_primary(cluster)
    cluster.install(node, TODAY)
    put_worker(node, None)
    node.boot()
    for release, cause in ((FORMAT_3, "no such file"), (TODAY, "exited with status")):
        wait_for(f"status to name the worker: {cause}", lambda cause=cause: check_said(cluster, cause), PATIENCE_S, 0.5)
        if os.path.exists(node.host.path("state", "unfinished")):
            raise Failure(f"the data of {node.name} was changed")
        put_worker(node, release)
    check_rewound(cluster, node)
    note(cluster.check_rows())


@scenario(durability=(), root=True, long=True, bare=BARE)
@needs(OLD, NEW)
def worker_of_later_release(stage, note):
    """the daemons of 0.9.0 have today's worker: they clone a node, and take the cluster to a new major version"""
    with mock.patch.dict(os.environ, PG_BINDIR=bindir_of_major(OLD)):
        cluster = stage.cluster = stage.new_cluster(kind=MixedCluster, release=RELEASE_9)
    cluster.found()
    for node in cluster.nodes:
        put_worker(node, TODAY)
    cluster.start_load()
    primary = cluster.primary()
    standby = next(node for node in cluster.data_nodes if node is not primary)
    primary.rmctl("node", "reinit", standby.name, "--discard-old-data", timeout_s=PATIENCE_S)
    cluster.wait_settled(PATIENCE_S)
    majors.upgrade(cluster, NEW)
    cluster.primary().rmctl("upgrade", "--finish", timeout_s=PATIENCE_S)
    wait_for("the old data to go", lambda: not any(glob.glob(node.data + ".*") for node in cluster.data_nodes), PATIENCE_S)
    note(cluster.check_rows())
