"""Helpers for scenarios that look for problems with PostgreSQL's settings."""

import os

import named_problems
from shell import Failure, wait_for

NAMED_S = 10        # status queries the files every two seconds
ORDINARY_US = 8_000_000     # three times the usual outage, for a busy machine


def first_line(node, line, name="postgresql.conf"):
    """Puts a line at the top of a node's configuration file; returns what takes it out again."""
    path = os.path.join(node.data, name)
    with open(path, encoding="utf-8") as file:
        before = file.read()

    def write(text):
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
    write(f"{line}\n{before}")
    return lambda: write(before)


def named(cluster, node, *texts, deadline_s=NAMED_S):
    """Waits until status names a problem of this node with all these words."""
    return wait_for(f"a problem of {node.name} that names {texts}",
                    lambda: all(text in named_problems.text(cluster, node) for text in texts), deadline_s, 0.1)


def not_named(cluster, node, text, deadline_s=NAMED_S * 2):
    wait_for(f"{node.name} to be without '{text}'", lambda: text not in named_problems.text(cluster, node), deadline_s, 0.1)


def found_without_checksums(stage):
    """A cluster whose first server is as initdb makes it: without checksums, and wal_log_hints waits for a restart."""
    cluster = stage.new_cluster(data=2, witnesses=1, fence_module="off")  # the module would need a restart
    first = cluster.nodes[0]
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first, checksums=False)
    said = " ".join(cluster.begin(first).split())
    if "pg_rewind cannot repair the node" not in said:
        raise Failure(f"primary register does not warn: {said}")
    named_problems.wait(cluster, "hints_not_active", first)
    if not first.status()["members"][0]["restart"]:
        raise Failure('"rmctl restart --all" would leave out a node whose problem asks for a restart')
    for node in cluster.nodes[1:]:
        cluster.join(node)
    cluster.wait_settled()
    return cluster
