"""Helpers for scenarios that compare what status claims with what clients see."""

import os

from shell import Failure, now_us, stays, wait_for

SHOWN_S = 40
IDLE = "no client may write during the fault"
SURVIVABLE = "One more failure: survivable"


def all_say(nodes, *texts):
    """Waits until the status of each node contains all these texts."""
    def told():
        for node in nodes:
            shown = node.status_text()
            if not all(text in shown for text in texts):
                raise Failure(f"on {node.name}: {shown}")
        return True
    wait_for(f"status to say {texts}", told, SHOWN_S, 0.5)


def never_says(nodes, text, duration_s):
    def silent():
        for node in nodes:
            if text in (shown := node.status_text()):
                raise Failure(f"on {node.name}: {shown}")
        return True
    stays(f"a status without '{text}'", silent, duration_s, 0.5)


def new_client_commits(node):
    psql = [os.path.join(node.cluster.pg, "psql"), "-X", "-h", node.host.address, "-U", "writer", "-d", "app"]
    return node.cluster.client.run(["env", "PGCONNECT_TIMEOUT=8", *psql, "-c", "CREATE TEMP TABLE t ()"])


def resume_load(trial):
    trial.heal()
    trial.cluster.wait_settled()
    trial.begin_load()
    trial.fault(now_us())


def await_row(node, name):
    """Returns the first row of `waits` in the node's status, as soon as it has this name."""
    def found():
        rows = node.status().get("waits")
        if not rows or rows[0]["name"] != name:
            raise Failure(node.status_text())
        return rows[0]
    return wait_for(f"status to show the wait {name}", found, SHOWN_S, 0.3)
