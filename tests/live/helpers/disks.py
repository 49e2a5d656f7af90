"""Helpers for scenarios that run on small disks, and fill them."""

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from shell import Failure, run
from trial import Trial
from wal import SmallWalCluster

STATE_MB = 24
DATA_MB = 300
CHANGES = 50        # that few fit into the segment that is open
CLERKS = 8          # who send them at the same time
WAL_MB = 96


class SmallDisks:
    """Gives a directory of each node a small file system of its own."""

    def __init__(self, nodes, owner, name="state", size_mb=STATE_MB):
        self.paths = []
        for node in nodes:
            path = node.host.path(name)
            os.makedirs(path, exist_ok=True)
            run(["mount", "-t", "tmpfs", "-o", f"size={size_mb}m,mode=700", "raftmgr-live", path])
            os.chown(path, *owner)
            self.paths.append(path)

    def close(self):
        """Also where something still uses them."""
        for path in self.paths:
            run(["umount", "-l", path], check=False)


@contextmanager
def trial_on(cluster, note, *disks):
    """Founds the cluster on these SmallDisks, and yields a trial. The disks go when it ends, however it ends."""
    trial = None
    try:
        cluster.found()
        trial = Trial(cluster, "quorum", note)
        yield trial
        cluster.after_scenario(note)
    finally:
        if trial:
            trial.stop()
        for node in cluster.nodes:
            node.host.kill()
        for disk in disks:
            disk.close()


def fill(path):
    """Takes all room that is left."""
    with open(path, "ab", buffering=0) as file:
        try:
            while True:
                file.write(b"\0" * 4096)
        except OSError:
            pass


def churn(node, count):
    """Adds so many small changes to the log, several at a time."""
    def send(number):
        try:
            node.ask("config_set", name="maximum_lag_on_failover", value=f"{1 + number % 100}MB")
        except Failure as failure:  # of two at a time, the later one is in the log too, and refused when it is applied
            if "REFUSED" not in str(failure):
                raise

    def applied():
        return node.status()["raft"]["applied_index"]
    wanted = applied() + count
    with ThreadPoolExecutor(CLERKS) as clerks:
        while applied() < wanted:  # without a leader, changes are refused at once
            list(clerks.map(send, range(CHANGES)))


class WalDiskCluster(SmallWalCluster):
    """pg_wal is on a file system of its own on each host."""

    def initdb_options(self, node):
        return [*super().initdb_options(node), "--waldir", node.host.path("wal", "pg_wal")]

    def found(self):
        for node in self.data_nodes[1:]:
            node.settings["waldir"] = node.host.path("wal", "pg_wal")
        super().found()
