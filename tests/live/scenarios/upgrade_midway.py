"""A host changes its release in the middle of something: a rewind, a clone, or a restart that takes its time."""

import glob
import shutil

from helpers.clones import Backups
from helpers.logs import RESTART_S, daemon_log
from helpers.releases import wait_format
from helpers.rewinds import Rewinds
from patience import EARLY_RELEASE
from place import alive
from releases import FORMAT_0, FORMAT_1, NEWEST, PATIENCE_S, RELEASE_9, TODAY, MixedCluster
from shell import Failure, stays, wait_for
from trial import scenario, variant

BARE = "it is founded by an earlier release"


def found(stage, release, replaced):
    """A cluster of this release under load, with one program of PostgreSQL replaced."""
    cluster = stage.cluster = stage.new_cluster(kind=MixedCluster, release=release)
    programs = replaced(cluster)
    for node in cluster.data_nodes:
        node.settings.update(pg_bindir=programs.directory, rejoin="clone")
    cluster.found()
    cluster.start_load()
    return cluster, programs


def upgrade_all(cluster, release, first):
    """As the manual says for this release. The daemon of `first` ends first."""
    primary = cluster.primary()
    primary.rmctl("pause")
    for node in [first] + cluster.others(first, primary) + [primary]:
        if release == FORMAT_0:  # PostgreSQL and its guard must end too
            node.host.kill()
            cluster.install(node, TODAY)
            node.boot()
        else:
            cluster.replace(node, TODAY)
    wait_format(cluster, NEWEST)
    cluster.wait_primary(deadline_s=PATIENCE_S).rmctl("unpause")


@variant("upgrade-0-in-rewind", "from 02c6a0d: the node may be cloned", given={"release": FORMAT_0})
@scenario(durability=(), root=True, long=True, bare=BARE, unfenced="the earlier release has no module", patient=EARLY_RELEASE)
def upgrade_1_in_rewind(stage, note, release=FORMAT_1):
    """33cd4d1 is replaced in the middle of a rewind: the node is rewound again"""
    # pg_rewind has changed the data, and its daemon does not know it yet.
    cluster, programs = found(stage, release, Rewinds)
    node = cluster.primary()
    programs.hold()
    node.write_alone("CREATE TABLE own AS SELECT 1", database="app")
    node.host.kill()
    cluster.wait_primary(not_node=node, deadline_s=PATIENCE_S)
    node.host.heal()
    node.boot()
    programs.wait_held()
    programs.hurry()
    upgrade_all(cluster, release, node)
    cluster.wait_settled(PATIENCE_S)
    cloned = glob.glob(node.data + ".old-*")
    if cloned and release != FORMAT_0:
        raise Failure(f"the rewind could have been repeated, but {node.name} was cloned")
    note("cloned" if cloned else "rewound again")
    note(cluster.check_rows())


def begin_clone(stage, release):
    """The standby has lost its data, and is half way through a clone."""
    cluster, programs = found(stage, release, Backups)
    node = next(node for node in cluster.data_nodes if node is not cluster.primary())
    programs.crawl()
    node.host.kill()
    shutil.rmtree(node.data)
    node.boot()
    programs.half_way(node)
    return cluster, programs, node


def end_clone(cluster, node, note):
    """The copies that were given up are gone, and all rows are there."""
    cluster.wait_settled(PATIENCE_S)
    left = glob.glob(node.data + ".*")
    if left:
        raise Failure(f"left beside the data directory: {left}")
    note(cluster.check_rows())


@scenario(durability=(), root=True, long=True, bare=BARE)
def upgrade_9_in_clone(stage, note):
    """0.9.0 is replaced in the middle of a clone, and comes back in the middle of the next one"""
    cluster, programs, node = begin_clone(stage, RELEASE_9)
    before = set(programs.pids(node))
    cluster.replace(node, TODAY)
    wait_for("another clone", lambda: set(programs.pids(node)) - before, PATIENCE_S)
    programs.half_way(node)
    programs.hurry()
    cluster.replace(node, RELEASE_9)
    end_clone(cluster, node, note)


@scenario(durability=(), root=True, long=True, bare=BARE, unfenced="the earlier release has no module", patient=EARLY_RELEASE)
def upgrade_0_in_clone(stage, note):
    """02c6a0d is replaced in the middle of a clone: the clone begins anew"""
    cluster, programs, node = begin_clone(stage, FORMAT_0)
    programs.hurry()
    upgrade_all(cluster, FORMAT_0, node)
    end_clone(cluster, node, note)


@scenario(durability=(), root=True, long=True, bare=BARE)
def upgrade_9_slow_way_back(stage, note):
    """the primary alone is upgraded, and takes 10 s to go back to 0.9.0: its guard is replaced, its server is not"""
    cluster = stage.cluster = stage.new_cluster(kind=MixedCluster, release=RELEASE_9)
    cluster.found()
    cluster.start_load()
    primary = cluster.primary()
    servers, old_guard = cluster.postmasters(), primary.guard_pids()
    cluster.replace(primary, TODAY)
    wait_for("the new guard", lambda: 'guard.renewed node=1 error=""' in daemon_log(primary), PATIENCE_S)
    guard = primary.guard_pids()
    if len(guard) != 1 or guard == old_guard:
        raise Failure(f"the guards are {guard}, and were {old_guard}")
    cluster.wait_settled(PATIENCE_S)
    primary.stop_daemon()
    stays("the primary's server", lambda: cluster.postmasters() == servers, RESTART_S)
    cluster.replace(primary, RELEASE_9)
    if cluster.wait_settled(PATIENCE_S) is not primary or cluster.postmasters() != servers:
        raise Failure("PostgreSQL was restarted")
    if not alive(guard[0]):
        raise Failure(f"the guard {guard} has ended")
    note(cluster.check_rows())
