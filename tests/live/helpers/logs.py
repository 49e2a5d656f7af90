"""Helpers for scenarios that read a daemon's log, events and status."""

from checks import wait_says
from shell import Failure, wait_for

RESTART_S = 10          # daemon_restart_time
WRITTEN_S = 10
TABLE = "SELECT node_id, event FROM repmgr.events ORDER BY event_timestamp DESC"
TOLD_S = 20  # far above what a member needs to notice that it is alone


def log_lines(node, text):
    """How many lines of the daemon's log have this text."""
    with open(node.host.path("daemon.log"), encoding="utf-8", errors="replace") as file:
        return sum(text in line for line in file)


def actions(node, action):
    """How often a daemon has begun this."""
    return log_lines(node, f'pg.action node={node.number} action="{action}"')


def daemon_log(node):
    """All that the daemons of this node have logged."""
    with open(node.host.path("daemon.log"), encoding="utf-8") as file:
        return file.read()


def listed(node, *words):
    """The node ID and the name of each event that rmctl lists."""
    lines = node.rmctl("cluster", "event", "--csv", *words).stdout.splitlines()
    return [line.split(",")[0:3:2] for line in lines]


def wait_as_table(node, primary):
    """Waits until --all lists each row of the table once, in the order of the table. Returns these rows."""
    def compare():
        ours, rows = listed(node, "--all"), primary.sql(TABLE)
        if ours != rows:
            raise Failure(f"{node.name} lists {len(ours)} events, the table has {len(rows)}:\n{ours}\n{rows}")
        return rows
    return wait_for("rmctl to list the events of the table", compare, WRITTEN_S, 0.2)


def wait_told(node, *texts):
    wait_says(node, *texts, deadline_s=TOLD_S)
