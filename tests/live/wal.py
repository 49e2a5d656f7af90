"""A cluster with small WAL segments, for scenarios about slots and the archive, and what these ask of it."""

import os
from contextlib import contextmanager

from cluster import Cluster
from helpers.rewinds import slot_rounds
from shell import Failure, Hopeless, wait_for

BARE = "it has slots and an archive of its own"
CONF = """
max_wal_size = 8MB
min_wal_size = 2MB
autovacuum = off
"""
SAID_S = 90
SWITCH_S = 90


class SmallWalCluster(Cluster):
    """Its segments have 1 MB. `conf` is added to postgresql.conf of the first node, and so of all."""

    conf = ""

    def initdb_options(self, _node):
        return ["--wal-segsize=1"]

    def before_first_start(self, node):
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write(CONF + self.conf)


def new_cluster(stage, conf="", data=2, witnesses=1, kind=SmallWalCluster):
    cluster = stage.new_cluster(data, witnesses, kind=kind, debug=True)  # for slot_rounds()
    cluster.conf = conf
    return cluster


def write_segments(node, count):
    """Fills so many segments, with one row of the table `public.marks` in each."""
    node.sql("CREATE TABLE IF NOT EXISTS public.marks (n int)", timeout_s=30)
    node.host.run(node.psql("repmgr") + ["-qv", "ON_ERROR_STOP=1"] +
                  ["-c", "INSERT INTO public.marks VALUES (1)", "-c", "SELECT pg_switch_wal()"] * count, timeout_s=120)


def slots(node):
    """For each slot: its position as a number or None, and whether it holds an xmin."""
    rows = node.sql("SELECT slot_name, restart_lsn - '0/0', xmin IS NOT NULL OR catalog_xmin IS NOT NULL"
                    " FROM pg_replication_slots WHERE wal_status IS DISTINCT FROM 'lost'")
    return {name: (int(position) if position else None, held == "t") for name, position, held in rows}


def position(node, name):
    return slots(node).get(name, (None, False))[0]


def remove_unheld_wal(primary, standbys):
    """Lets raftmgrd move the standbys' slots. Then each server removes the WAL that no slot holds."""
    before = {node: slot_rounds(node) for node in standbys}

    def looked():
        # Uses some transaction IDs, because a standby at rest looks after its slots only every two minutes.
        primary.sql("BEGIN; SELECT txid_current(); ROLLBACK;" * 4)
        return all(slot_rounds(node) > count for node, count in before.items())
    wait_for("the standbys to look after their slots", looked, SAID_S, 0.5)
    for node in (primary, *standbys) * 2:
        node.sql("CHECKPOINT", timeout_s=30)


def is_well(node):
    """Waits until `rmctl status` ends with 0."""
    def well():
        if node.rmctl("status", check=False).returncode != 0:
            raise Failure(node.status_text())
        return True
    wait_for("status to show no problem", well, SAID_S, 0.5)


def switch_when_ready(target):
    """Switches over as soon as the conditions are met, which takes a moment if the target has only just come back."""
    def done():
        ended = target.rmctl("propose-switchover", "--to", target.name, check=False, timeout_s=SWITCH_S)
        if ended.returncode != 0:
            raise (Failure if "was not started" in ended.stderr else Hopeless)(f"the switchover failed: {ended.stderr}")
        return True
    wait_for(f"a switchover to {target.name}", done, SWITCH_S, 0.2)


def switch_to(cluster, target):
    """Switches over once a dry run passes. Returns the primary of the settled cluster."""
    wait_for(f"{target.name} to be ready", lambda: target.rmctl("propose-switchover", "--to", target.name, "--dry-run"),
             SWITCH_S, 0.5)
    target.rmctl("propose-switchover", "--to", target.name, timeout_s=SWITCH_S)
    return cluster.wait_settled()


@contextmanager
def mounted(cluster, disks):
    """Frees the SmallDisks, however the scenario ends."""
    try:
        yield
    finally:
        for node in cluster.nodes:
            node.host.kill()
        disks.close()


def run_with_code(node, *words):
    """Runs a command that must refuse to give up commits, and then the confirmed command that it prints."""
    done = node.rmctl(*words, check=False, timeout_s=SAID_S)
    advised = [line.split()[1:] for line in done.stderr.splitlines() if line.lstrip().startswith("rmctl ")]
    if done.returncode == 0 or "only copy" not in " ".join(done.stderr.split()) or not advised:
        raise Failure(f"rmctl {' '.join(words)} does not ask for a code: {done.stderr}")
    node.rmctl(*advised[-1], timeout_s=SAID_S)
