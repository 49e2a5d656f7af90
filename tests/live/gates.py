"""Stops a node just before a task of an upgrade or a restore, so that a test can hit that very task."""

import os
import random
import time

from shell import wait_for, write_file

GATE_S = 180
STOP = "stop"   # no task of the worker: the primary is about to stop
GATE = """#!/bin/sh
# $2 is raftmgr.conf of the node, and $3 the task.
host=$(dirname "$2")
if [ -e "$host/gate-$3" ]; then
    touch "$host/at-$3"
    while [ -e "$host/gate-$3" ]; do sleep 0.005; done
fi
[ "$3" = stop ] || exec "$0.real" "$@"
"""


def install(cluster):
    """Call it before the cluster is founded."""
    worker = cluster.program("raftmgr-worker")
    os.rename(worker, worker + ".real")
    write_file(worker, GATE, 0o755, cluster.place.owner)
    for node in cluster.data_nodes:
        node.settings["pre_demote"] = f"{worker} -f {node.conf} {STOP}"


def close(node, task):
    if os.path.exists(node.host.path(f"at-{task}")):
        os.unlink(node.host.path(f"at-{task}"))
    write_file(node.host.path(f"gate-{task}"), "", 0o644, node.host.place.owner)


def reached(node, task):
    wait_for(f"{node.name} to come to the task {task}", lambda: os.path.exists(node.host.path(f"at-{task}")), GATE_S, 0.02)


def enter(node, task, lasts_s):
    """Lets the node into the task, and returns at a moment by chance within its first seconds. Returns that for a note."""
    delay_s = random.uniform(0, lasts_s)
    os.unlink(node.host.path(f"gate-{task}"))
    time.sleep(delay_s)
    return f"{task} after {delay_s:.2f} s"


def change_of(cluster):
    return (cluster.status() or {}).get("change") or {}


def wait_phase(cluster, *phases):
    """Returns the status's `change` as soon as it has one of these phases."""
    return wait_for(f"one of the phases {phases}", lambda: (change := change_of(cluster)).get("phase") in phases and change,
                    GATE_S, 0.1)


def wait_done(cluster, meanwhile=lambda: None):
    """Until no node has anything left to do for the last change."""
    def done():
        meanwhile()
        change = change_of(cluster)
        return change and all(node["state"] == "done" for node in change["nodes"]) and not change["chores_due"]
    wait_for("all nodes to have done their part", done, GATE_S, 0.2)
