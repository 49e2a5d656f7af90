"""Helpers for scenarios that replace postgresql.conf under a running server."""

import os
import re
import signal

from cluster import Cluster
from shell import Failure, read_file, wait_for, write_file

PATIENCE_S = 30
BARE = "it replaces the server's configuration"
ADOPTED = {"durability": (), "bare": BARE, "unfenced": "the module needs a restart, and these servers have had none"}
KEPT = ("synchronous_standby_names", "synchronous_commit", "primary_conninfo", "primary_slot_name", "work_mem")
HOSTILE = "synchronous_standby_names = ''\nsynchronous_commit = local\nprimary_conninfo = 'port=1'\nwork_mem = 1MB\n"
INSERT = "INSERT INTO live_rows VALUES ({}, 0, 'by hand')"


def main_file(node):
    return os.path.join(node.settings.get("config_directory") or node.data, "postgresql.conf")


def template(node):
    """The file as a configuration tool has it: without raftmgr's lines."""
    return re.sub(r"^include.*raftmgr\..*\n", "", read_file(main_file(node)), flags=re.M)


def reload(node):
    before = node.value("SELECT pg_conf_load_time()")
    os.kill(node.postmaster(), signal.SIGHUP)
    wait_for(f"{node.name} to reload", lambda: node.value("SELECT pg_conf_load_time()") != before, PATIENCE_S)


def changes(node, names=KEPT):
    return re.findall(rf'parameter "(?:{"|".join(names)})" (?:changed|removed).*',
                      read_file(node.host.path("log", "postgresql.log")), re.I)


class Watch:
    """Holds that no reload has changed these values on these nodes since it was made."""

    def __init__(self, nodes, names=KEPT):
        self.names = names
        self.before = {node: len(changes(node, names)) for node in nodes}

    def check(self, after):
        for node, count in self.before.items():
            if found := changes(node, self.names)[count:]:
                raise Failure(f"after {after}, on {node.name}: {found}")


def adopt(cluster):
    """Founds the cluster on servers that run already, and restarts none."""
    first = cluster.nodes[0]
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    for node in cluster.data_nodes[1:]:
        cluster.start_replica(node, first)
    cluster.begin(first)
    for node in cluster.nodes[1:]:
        cluster.register(node)
    cluster.wait_settled()
    if any(node.value("SHOW config_file") != main_file(node) for node in cluster.data_nodes):
        raise Failure("the test needs servers that raftmgrd has not started")
    return cluster


def adopted(stage, kind=Cluster):
    return adopt(stage.new_cluster(kind=kind))


def lock(node, text):
    """The file is in a directory of root. An ordinary user gets one without the right to write."""
    locked = node.host.path("locked")
    os.mkdir(locked)
    write_file(os.path.join(locked, "postgresql.conf"), text + HOSTILE, 0o444)
    os.chmod(locked, 0o555)
    os.symlink(os.path.join(locked, "postgresql.conf"), main_file(node) + ".new")
    os.replace(main_file(node) + ".new", main_file(node))
