"""Helpers for scenarios that restore a cluster in Debian's layout."""

import os
import re
import shutil

from helpers.clones import ARCHIVE, ArchivedCluster, rows
from helpers.hosts import FILES, PLACES
from shell import Failure, wait_for, write_file
from wal import switch_to

RULE = "host app clerk all trust"
RECOVERY_S = 30


def switch_and_archive(cluster, target):
    """A switchover, and a row in a segment that the archive then has."""
    switch_to(cluster, target)
    target.sql("INSERT INTO public.used VALUES (2)")
    segment = target.value("SELECT pg_walfile_name(pg_switch_wal())")
    wait_for(f"the archive to have {segment}", lambda: segment in os.listdir(cluster.archive), RECOVERY_S)
    return target.status()["primary"]["timeline"]


def history(cluster, timeline):
    return os.path.join(cluster.archive, f"{timeline:08X}.history")


def restores_all(cluster, primary):
    """The backup, recovered with PostgreSQL's default target, has the rows of the primary."""
    copy = cluster.stranger(9, "copy")
    shutil.copytree(cluster.backup, copy.data, symlinks=True)
    copy.write_local_conf(f"restore_command = 'cp {cluster.archive}/%f %p'\n")
    write_file(os.path.join(copy.data, "recovery.signal"), "")
    for directory, names, files in os.walk(copy.data):
        for name in [".", *names, *files]:
            os.chown(os.path.join(directory, name), *cluster.place.owner)
    copy.host.run([cluster.program("rmctl"), "detach", copy.data])
    cluster.start_plain(copy)
    wait_for("the end of the recovery", lambda: copy.in_recovery() is False, RECOVERY_S)
    if rows(copy) != rows(primary):
        raise Failure(f"the restored server has {rows(copy)} rows, and not the {rows(primary)} of the cluster")
    copy.pg_ctl("-m", "fast", "stop")


class RestorableDebian(ArchivedCluster):
    """The configuration is outside of the data directory, and the nodes archive by shared parameters."""

    def start_plain(self, node):
        etc = node.host.path("etc")
        if not os.listdir(etc):
            for name in FILES:
                shutil.move(os.path.join(node.data, name), etc)
            self.name_places(node)
        node.pg_ctl("-w", "-l", node.host.path("log", "start.log"), "-o", f"-c config_file={etc}/postgresql.conf", "start")

    def name_places(self, node):
        with open(node.host.path("etc", "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(PLACES.format(data=node.data, etc=node.host.path("etc")))

    @staticmethod
    def forget_join(node):
        node.configure(join=[])

    def found_first(self):
        first = self.nodes[0]
        for node in self.nodes:
            node.configure(join=[] if node is first else [first],
                           config_directory=node.host.mkdir("etc") if node.is_data else None)
        self.initdb(first)
        self.begin(first)
        for name, value in (*re.findall(r"(\w+) = '?(.*?)'?$", ARCHIVE.format(archive=self.archive), re.M),
                            ("max_connections", "150")):
            first.rmctl("config", "set", "--postgresql", name, value)
        wait_for("the server to see its parameters", lambda: "max_connections" in first.status_text(), RECOVERY_S, 0.2)
        first.rmctl("restart", timeout_s=90)
        self.wait_settled(nodes=[first])
        os.truncate(first.host.path("log", "postgresql.log"), 0)
        return first

    def join(self, node):
        if node.is_data:
            node.host.run(["cp", "-a", self.nodes[0].host.path("etc"), node.host.directory])
            self.name_places(node)
        return super().join(node)


def never_changed(node, name):
    with open(node.host.path("log", "postgresql.log"), encoding="utf-8") as file:
        lines = [line for line in file if f'parameter "{name}"' in line]
    if lines:
        raise Failure(f"{name} was changed: {lines}")
