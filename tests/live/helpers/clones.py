"""Helpers for scenarios that clone a standby, or rebuild it."""

import glob
import os

from cluster import Cluster
from programs import Programs
from shell import Failure, wait_for, write_file

RATE = "2M"         # a second: a copy takes about 15 s
BEGIN_S = 30
FILES = 200         # so many files of a copy are there when it is killed
# PostgreSQL may archive a file again. It is the same one then, and this has to succeed.
ARCHIVE = """archive_mode = on
archive_command = 'cmp -s %p {archive}/%f || test ! -f {archive}/%f && cp %p {archive}/%f.new && mv {archive}/%f.new {archive}/%f'
"""
# The first run ends half way. The next one goes on, as `pgbackrest --delta` does.
RESTORE = """#!/bin/sh
echo "restoring for $RAFTMGR_SOURCE"
if [ ! -e {place}/tried ]; then
    touch {place}/tried
    cp -a {backup}/base "$1/"
    echo "restore: error: the repository is gone" >&2
    exit 3
fi
cp -a {backup}/. "$1/"
"""
SEGMENTS = 4
PGBACKREST = """[global]
repo1-path={home}/repository
log-path={home}
lock-path={home}/lock
spool-path={home}/spool
[main]
pg1-path={data}
pg1-port={port}
pg1-socket-path={sockets}
pg1-user=postgres
"""
COPY_S = 120


class Backups(Programs):
    """pg_basebackup, made slow, or to linger when all is copied."""

    def __init__(self, cluster):
        super().__init__(cluster, "pg_basebackup")

    def crawl(self):
        self.write(f'exec {self.real} --max-rate={RATE} "$@"')

    def linger(self):
        self.write(f'{self.real} "$@" && sleep 600')

    def pids(self, node):
        """pg_basebackup and the child that receives WAL beside it."""
        found = []
        for pid in node.host.pids():
            try:
                if os.readlink(f"/proc/{pid}/exe") == self.real:
                    found.append(pid)
            except OSError:
                pass
        return found

    def half_way(self, node):
        """The pids once the copy is well under way, and not at its end."""
        def found():
            files = sum(len(names) for _, _, names in os.walk(node.data))
            return self.pids(node) if files > FILES else None
        pids = wait_for(f"a copy to be under way on {node.name}", found, BEGIN_S, 0.02)
        if os.path.exists(control_file(node)):
            raise Failure("the copy was faster than this test")
        return pids


def control_file(node):
    """pg_basebackup copies it last."""
    return os.path.join(node.data, "global", "pg_control")


class ArchivedCluster(Cluster):
    """All hosts reach an archive of WAL and one base backup."""

    def __init__(self, *args, **kwargs):
        super().__init__(*args, **kwargs)
        self.archive = self.make("archive")
        self.backup = os.path.join(self.place.directory, "backup")
        self.script = os.path.join(self.place.directory, "restore.sh")
        write_file(self.script, RESTORE.format(place=self.archive, backup=self.backup), 0o755, self.place.owner)

    def make(self, name):
        path = os.path.join(self.place.directory, name)
        os.mkdir(path, 0o700)
        os.chown(path, *self.place.owner)
        return path

    def configure(self):
        for node in self.nodes:
            node.configure(join=[] if node is self.nodes[0] else [self.nodes[0]])
            if node.is_data:
                node.write_local_conf(ARCHIVE.format(archive=self.archive))

    def back_up(self, node):
        """A base backup, after which the primary drops the WAL that a copy needs: it is in the archive alone."""
        self.make("backup")
        node.host.run(["env", f"PGPASSFILE={node.host.path('passfile')}", os.path.join(self.pg, "pg_basebackup"), "-D",
                       self.backup, "-X", "none", "-c", "fast", "-d", node.conninfo])
        oldest = min(self.segments(node))
        for _ in range(SEGMENTS):
            node.sql("CREATE TABLE IF NOT EXISTS public.used (n int); INSERT INTO public.used VALUES (1);"
                     " SELECT pg_switch_wal()")
        wait_for("the archive to have the WAL", lambda: len(os.listdir(self.archive)) >= SEGMENTS, 30)
        node.sql("CHECKPOINT")
        if oldest in self.segments(node):
            raise Failure(f"the primary still has {oldest}")

    @staticmethod
    def segments(node):
        return [name for name in os.listdir(os.path.join(node.data, "pg_wal")) if len(name) == 24]


def rows(node):
    return node.value("SELECT count(*) FROM public.used")


def restart_with(node, **settings):
    node.configure(join=node.cluster.others(node), **settings)
    node.stop_daemon()
    node.start_daemon()
    node.cluster.wait_control(node)
    wait_for(f"{node.name} to take part", lambda: node.status()["node"]["hello_applied"], COPY_S)


def links(node):
    return [os.readlink(path) for path in glob.glob(node.data + "/pg_tblspc/*") + [node.data + "/pg_wal"] if os.path.islink(path)]


def old_data(node):
    return glob.glob(node.data + ".old-*") + glob.glob(node.data + "/raftmgr.old/*")
