"""Helpers for scenarios that read or change a server's control data, history and positions."""

import os

from shell import write_file

SAY_S = 40
STOPS_BEFORE = 2**31 - 1 - 3_000_000    # so many transactions after the oldest one, PostgreSQL refuses to write
XIDS_LEFT = 100_000                     # for the founding of the cluster and its first clients
XIDS_PER_FILE = 32 * 8192 * 4           # of pg_xact
MEMBERS_PER_FILE = 32 * 1636            # of pg_multixact/members


def control_value(node, name):
    """A line of pg_controldata."""
    text = node.host.run([os.path.join(node.cluster.pg, "pg_controldata"), node.data]).stdout
    return next(line.split(":", 1)[1].strip() for line in text.splitlines() if line.startswith(name))


def history(node, timeline):
    """The history file of a timeline in a node's pg_wal."""
    return os.path.join(node.data, "pg_wal", f"{timeline:08X}.history")


def use_up_transaction_ids(node, left=XIDS_LEFT):
    """Sets a stopped server shortly before the end of its transaction IDs, as if VACUUM had been hindered."""
    oldest = int(control_value(node, "Latest checkpoint's oldestXID"))
    following = oldest + STOPS_BEFORE - left
    file = node.host.path("data", "pg_xact", f"{following // XIDS_PER_FILE:04X}")
    write_file(file, "\0" * (XIDS_PER_FILE // 4), 0o600, node.host.place.owner)
    node.host.run([os.path.join(node.cluster.pg, "pg_resetwal"), "-x", str(following), node.data])


def use_up_multixact_members(node, left):
    """Sets a stopped server that has one multixact shortly before the end of their members."""
    following = 2**32 - MEMBERS_PER_FILE - left
    file = node.host.path("data", "pg_multixact", "members", f"{following // MEMBERS_PER_FILE:04X}")
    write_file(file, "\0" * 32 * 8192, 0o600, node.host.place.owner)
    node.host.run([os.path.join(node.cluster.pg, "pg_resetwal"), "-O", str(following), node.data])


def add_member_files(node):
    """The files that these members would have. They are empty, and only their number counts."""
    for number in range(1, 2**32 // MEMBERS_PER_FILE - 1):
        with open(node.host.path("data", "pg_multixact", "members", f"{number:04X}"), "ab") as file:
            os.fchown(file.fileno(), *node.host.place.owner)


def flushed_by(primary, name):
    return int(primary.value("SELECT coalesce(max(flush_lsn - '0/0'), 0)::bigint FROM pg_stat_replication"
                             f" WHERE application_name = '{name}'"))
