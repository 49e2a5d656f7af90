"""Helpers for scenarios that mount, copy and remove volumes."""

import glob
import os
import re
import shutil

from checks import hold
from cluster import Cluster
from session import Session
from shell import Failure, run, wait_for

PATIENCE_S = 60
ROWS = 1000
OWN_CLUSTER = {"durability": (), "bare": "it lays out its own volumes"}


def volume(node, name="space"):
    return node.host.path("volumes", name)


class VolumesCluster(Cluster):
    """On each host, pg_wal and the tablespace of the table "kept" have directories outside the data directory."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.rows = 0
        for node, other in (self.data_nodes, reversed(self.data_nodes)):
            node.host.mkdir("volumes", 0o700)
            node.settings.update(waldir=volume(node, "wal"), tablespace_mapping=f"{volume(other)}={volume(node)}")
        self.found()
        self.insert()
        self.checkpoint()

    def initdb_options(self, node):
        return ["--waldir", volume(node, "wal")]

    def initdb(self, node, checksums=True):
        super().initdb(node, checksums)
        node.host.run(["mkdir", volume(node)])
        node.sql(f"CREATE TABLESPACE space LOCATION '{volume(node)}'")
        node.sql("CREATE TABLE kept TABLESPACE space AS SELECT 0 AS number", database="app")

    def insert(self):
        self.primary().sql(f"INSERT INTO kept SELECT generate_series(1, {ROWS})", database="app", timeout_s=PATIENCE_S)
        self.rows += ROWS

    def checkpoint(self):
        """Afterwards no recovery would write the rows again."""
        primary = self.primary()
        primary.sql("CHECKPOINT")
        end = primary.value("SELECT pg_current_wal_flush_lsn()")
        standby = self.others(primary, *self.witnesses)[0]
        wait_for("replay", lambda: standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", PATIENCE_S)
        standby.sql("CHECKPOINT")

    def check_rows(self, *nodes):
        for node in nodes or self.data_nodes:
            wait_for(f"{self.rows} rows on {node.name}", lambda node=node: node.value(
                "SELECT count(*) FROM kept WHERE number > 0", database="app") == str(self.rows), PATIENCE_S, 0.1)


def share_path_of_volumes(cluster: Cluster) -> str:
    """Returns one path at which each data node sees its own volumes, as real hosts do. Call it before any program starts."""
    path = cluster.client.mkdir("volumes")
    for node in cluster.data_nodes:
        node.host.with_names = ["unshare", "--mount", "--propagation=private", "sh", "-c",
                                f'mount --bind "$0" {path} && exec "$@"', node.host.mkdir("volumes")]
    return path


def add_tablespaces(cluster: Cluster, path: str, count: int) -> None:
    """Creates so many tablespaces below that path, each with a table."""
    with Session(cluster.primary(), timeout_s=PATIENCE_S) as session:
        for number in range(count):
            for node in cluster.data_nodes:
                node.host.mkdir(f"volumes/s{number}", 0o700)
            session.sql(f"CREATE TABLESPACE s{number} LOCATION '{path}/s{number}'")
            session.sql(f"CREATE TABLE t{number} TABLESPACE s{number} AS SELECT 1")


def identity(node):
    with open(os.path.join(node.data, "raftmgr.id"), encoding="ascii") as file:
        return re.search(r"^directory (\w+)", file.read(), re.M).group(1)


def stamps(node, name="space"):
    return glob.glob(os.path.join(volume(node, name), "**", "pgsql_tmp.raftmgr-*"), recursive=True)


def wait_start_refused(node, words):
    """Waits until status names the fault, and the server is down. Returns the command that status advises."""
    def told():
        if node.postmaster():
            raise Failure(f"{node.name} runs PostgreSQL: {node.status_text()}")
        shown = node.status_text()
        advice = re.search(rf"{words}.*?rmctl (node reinit {node.name}( --[\w-]+)*)", shown)
        if not advice or "failure: survivable" in shown:
            raise Failure(shown)
        return advice.group(1).split()
    return wait_for(f"status to say '{words}'", told, PATIENCE_S / 2, 0.2)


def follow(node, pattern):
    """Runs the shell command that status names for this node's files."""
    def named():
        shown = node.status_text()
        if not (commands := [text for text in re.findall(pattern, shown) if node.host.directory in text]):
            raise Failure(shown)
        return commands[0]
    node.host.run(["sh", "-c", wait_for(f"status to name '{pattern}'", named, PATIENCE_S / 2, 0.2)])


def waits_for_data(cluster):
    def told():
        return cluster.writable_nodes() or "failover accept-loss" in str(cluster.witnesses[0].status())
    wait_for("the failover to wait", told, PATIENCE_S, 0.2)
    hold("no server accepts writes without the acknowledged rows", not cluster.writable_nodes())


def unmount(node, name="space", substitute=None):
    """Leaves the bare mount point, or a copy of another directory."""
    path = volume(node, name)
    run(["cp", "-a", substitute, path + ".next"] if substitute else node.host.wrap(["mkdir", path + ".next"]))
    os.rename(path, path + ".away")
    os.rename(path + ".next", path)


def copy_of(node, name, suffix):
    """Copies the volume of a running server, whose files may vanish meanwhile."""
    copy = f"{volume(node, name)}.{suffix}"

    def copied():
        shutil.rmtree(copy, ignore_errors=True)
        return run(["cp", "-a", volume(node, name), copy])
    wait_for("a copy", copied, PATIENCE_S)
    return copy


def copy_files(node, path, meanwhile=lambda: None):
    """Takes a backup by the low-level API that excludes only whole names. Returns its last segment."""
    with Session(node, "repmgr") as session:
        session.sql("SELECT pg_backup_start('files', true)")
        node.host.run(["sh", "-c", f"mkdir -pm 700 {path} {path}/pg_wal && tar -C {node.data} --exclude=pg_wal"
                       f" --exclude=pgsql_tmp --exclude='postmaster.*' --exclude='pg_replslot/*' -c . | tar -C {path} -x"])
        meanwhile()
        last, label = session.sql("SELECT pg_walfile_name(lsn), replace(labelfile, E'\\n', '~') FROM pg_backup_stop()")[0]
    node.host.run(["sh", "-c", 'printf %s "$1" >"$0"', f"{path}/backup_label", label.replace("~", "\n")])
    return last
