"""Clones into more than one directory: a mount point, the WAL elsewhere, tablespaces; old data is always kept."""

import glob
import os

from checks import hold
from cluster import Cluster
from programs import Programs
from shell import run, wait_for, write_file
from trial import scenario

CLONE_S = 60


class PlacesCluster(Cluster):
    """The second host's data directory is a mount point. WAL and a tablespace have directories of their own."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.first, self.second = self.data_nodes
        for node in self.data_nodes:
            node.host.mkdir("volumes", 0o700)
        self.second.settings.update(waldir=self.second.host.path("volumes", "wal"), rejoin="clone",
                                    tablespace_mapping=self.mapping(self.first, self.second))
        self.first.settings.update(tablespace_mapping=self.mapping(self.second, self.first))
        self.second.host.mkdir("data", 0o700)
        run(["mount", "--bind", self.second.data, self.second.data])

    @staticmethod
    def mapping(source, target):
        return f"{source.host.path('volumes', 'space')}={target.host.path('volumes', 'space')}"

    def unmount(self):
        run(["umount", "-l", self.second.data], check=False)


def check_places(node, old):
    """The copy is where the settings say, and so many old data directories are kept whole."""
    volumes = node.host.path("volumes")
    hold("pg_wal leads to waldir", os.readlink(os.path.join(node.data, "pg_wal")) == os.path.join(volumes, "wal"))
    links = [os.readlink(path) for path in glob.glob(os.path.join(node.data, "pg_tblspc", "*"))]
    hold(f"the tablespace is on this host, not {links}", links == [os.path.join(volumes, "space")])
    kept = glob.glob(os.path.join(node.data, "raftmgr.old", "pgsql_tmp.*"))
    hold(f"{old} old data directories are kept: {kept}",
         len(kept) == old and all(os.path.exists(os.path.join(path, "PG_VERSION")) for path in kept))
    left = glob.glob(os.path.join(node.data, "raftmgr.copy")) + glob.glob(os.path.join(volumes, "*unfinished"))
    hold(f"nothing unfinished is left: {left}", not left)


def clone_by_daemon(cluster, node):
    """A part of the data is lost: the daemon clones into the same places."""
    node.host.kill()
    os.unlink(os.path.join(node.data, "global", "pg_control"))
    node.boot()
    wait_for("the daemon's clone", lambda: len(glob.glob(os.path.join(node.data, "raftmgr.old", "*"))) == 2, CLONE_S)
    cluster.wait_settled()


def clone_back(cluster, source, node):
    """The old data of the source stays there; that of the node is set aside, its tablespace too."""
    source.rmctl("propose-switchover", "--to", source.name, timeout_s=60)
    cluster.wait_settled()
    node.host.kill()
    cluster.clone(node, source, "--fast-checkpoint", "--force")
    hold("old data does not travel", not glob.glob(os.path.join(node.data, "raftmgr.old", "*")))
    old = glob.glob(node.data + ".old-*")
    hold(f"the old data is beside the new: {old}", len(old) == 1)
    links = glob.glob(os.path.join(old[0], "pg_tblspc", "*"))
    hold("the old data has its own tablespace", len(links) == 1 and ".old-" in os.readlink(links[0]))
    node.boot()
    cluster.wait_settled()


def refuse_the_source(cluster, node, source):
    """All hosts of this test share a file system: without a mapping, the tablespace would be the source's own."""
    node.configure(join=[source], tablespace_mapping=None)
    refused = cluster.clone(node, source, "--force", check=False)
    hold(f"the source's tablespace is refused: {refused.stderr}", "not this node's" in refused.stderr)
    hold("the source still has its rows", source.value("SELECT count(*) FROM in_space") == "1000")
    node.configure(join=[source], tablespace_mapping=cluster.mapping(source, node))


def refuse_a_mount_inside(cluster, node, source):
    """It could not be moved with the rest."""
    inside = os.path.join(node.data, "base")
    run(["mount", "--bind", inside, inside])
    try:
        refused = cluster.clone(node, source, "--force", check=False)
    finally:
        run(["umount", inside])
    hold(f"a mount point inside is refused: {refused.stderr}", "cannot be moved" in refused.stderr)
    hold("the data is where it was", os.path.exists(os.path.join(node.data, "PG_VERSION")))


def fail_once(cluster, node, source):
    """pg_basebackup removes its files when it fails, except those of tablespaces."""
    programs = Programs(cluster, "pg_basebackup")
    programs.write(f'{programs.real} "$@"; rm -rf {node.data}/raftmgr.copy/*; exit 1')
    failed = cluster.clone(node, source, "--fast-checkpoint", "--force", "-b", programs.directory, check=False)
    hold(f"the copy fails: {failed.stderr}", failed.returncode == 14)


def clone_after_a_crash(cluster, node, source):
    """The host was lost when the copy had just been moved up: it is removed, and not kept as old data."""
    node.host.kill()
    found = os.stat(node.data)
    write_file(node.host.path("state", "unfinished"), f"clone 0 {found.st_dev} {found.st_ino}\n", 0o600,
               cluster.place.owner)
    volumes = node.host.path("volumes")
    write_file(node.host.path("state", "clone-places"), f"{volumes}/wal\n{volumes}/space\n", 0o600, cluster.place.owner)
    write_file(os.path.join(node.data, "backup_label"), "LABEL: raftmgr base backup\n", 0o600, cluster.place.owner)
    cluster.clone(node, source, "--fast-checkpoint")
    node.boot()
    cluster.wait_settled()


@scenario(durability=(), root=True, bare="it has places of its own for WAL and a tablespace")
def clone_places(stage, note):
    """a mount point as data directory, WAL and a tablespace elsewhere: cloned by hand and by the daemon, nothing is lost"""
    cluster = stage.new_cluster(kind=PlacesCluster)
    first, second = cluster.first, cluster.second
    try:
        for node in cluster.nodes:
            node.configure(join=[] if node is first else [first])
        cluster.initdb(first)
        first.host.mkdir("volumes/space", 0o700)
        first.sql(f"CREATE TABLESPACE space LOCATION '{first.host.path('volumes', 'space')}'")
        first.sql("CREATE TABLE in_space TABLESPACE space AS SELECT generate_series(1, 1000) AS i")
        cluster.begin(first)

        second.host.run([os.path.join(cluster.pg, "initdb"), "-D", second.data])  # as a package leaves it
        refused = cluster.clone(second, first, check=False)
        hold(f"a clone over data needs --force: {refused.stderr}", "use -F/--force" in refused.stderr)
        refuse_the_source(cluster, second, first)
        refuse_a_mount_inside(cluster, second, first)
        fail_once(cluster, second, first)
        cluster.clone(second, first, "--fast-checkpoint")
        check_places(second, 1)
        left = glob.glob(second.host.path("volumes", "*.old-*"))
        hold(f"nothing of the failed copy is kept: {left}", not left)
        for node in cluster.nodes[1:]:
            node.start_daemon()
            cluster.wait_control(node)
            node.rmctl("standby" if node.is_data else "witness", "register", timeout_s=60)
        cluster.wait_settled()
        note("by hand")
        clone_by_daemon(cluster, second)
        check_places(second, 2)
        note("by the daemon")
        clone_after_a_crash(cluster, second, first)
        check_places(second, 2)
        clone_back(cluster, second, first)
        hold("the rows are there", first.value("SELECT count(*) FROM in_space") == "1000")
        note("and back")
    finally:
        for node in cluster.nodes:
            node.host.kill()
        cluster.unmount()
