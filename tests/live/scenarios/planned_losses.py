"""Planned work keeps what a plain restart keeps, unless the operator has accepted the loss by name."""

import signal

from checks import expect, hold, refused
from cluster import server_major
from shell import wait_for, write_file
from trial import scenario

BARE = "it makes the slots and the unlogged tables that it counts"
WAIT_S = 90
CARTS = "CREATE UNLOGGED TABLE carts (id int PRIMARY KEY, note text)"
FILL = "INSERT INTO carts SELECT generate_series(1, 1000)"
SLOT = "SELECT pg_create_logical_replication_slot('orders', 'test_decoding')"
KEPT = "SELECT (SELECT count(*) FROM carts), (SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'orders')"
UNLOGGED_SEQUENCES_MAJOR = 15


def found(stage):
    cluster = stage.new_cluster()
    cluster.accepts_losses = False
    cluster.found()
    cluster.primary().sql(CARTS, database="app")
    return cluster, cluster.primary(), cluster.data_nodes[1]


def restart_for(cluster, name, value):
    primary = cluster.primary()
    primary.rmctl("config", "set", "--postgresql", name, value)
    said = primary.rmctl("restart", "--pending", timeout_s=WAIT_S).stderr
    return cluster.wait_settled(), said


def before_reboot(node, *words):
    return node.rmctl("status", "--before-reboot", *words, check=False)


# From PostgreSQL 17 on, standbys can have a copy of the slot.
@scenario(durability=(), bare=BARE, max_pg=16)
def planned_losses(stage, _note):
    """a rolling restart keeps unlogged rows and a logical slot; a switchover and a reboot need each loss accepted"""
    cluster, first, second = found(stage)
    primary, _ = restart_for(cluster, "wal_level", "logical")
    hold("an empty unlogged table does not keep a restart from switching over", primary is second)
    wait_for("the check before a reboot", lambda: before_reboot(second).returncode == 0, WAIT_S, 0.5)
    second.sql(FILL, database="app")
    second.sql(SLOT, database="app")
    primary, said = restart_for(cluster, "shared_buffers", "24MB")
    hold(f"the restart keeps the rows and the slot: {said}", primary.sql(KEPT, database="app") == [["1000", "1"]])
    hold("the new value is in force", primary is second and primary.value("SHOW shared_buffers") == "24MB")

    wait_for("the standby's host to be free for a reboot", lambda: before_reboot(first).returncode == 0, WAIT_S, 0.5)
    done = before_reboot(second)
    hold("the primary's is not", done.returncode == 25)
    expect(done.stderr, "empty unlogged tables and leave logical slots behind", "--accept unlogged,slots")
    hold("unless both are accepted", before_reboot(second, "--accept", "unlogged,slots").returncode == 0)
    refused(first, ["switchover", "--accept", "unlogged"], "would leave logical slots behind")
    refused(first, ["switchover", "--accept", "rows"], "unlogged and slots")
    refused(first, ["switchover", "--at", "+1h", "--accept", "slots"], "accepted_losses")
    refused(first, ["config", "set", "accepted_losses", "everything"], "unlogged and slots")
    first.rmctl("config", "set", "accepted_losses", "slots")
    refused(first, ["standby", "switchover"], "would empty unlogged tables", "accepted_losses unlogged,slots", "in database app")
    hold("nothing is lost by a refusal", second.sql(KEPT, database="app") == [["1000", "1"]])
    first.rmctl("switchover", "--accept", "unlogged", timeout_s=WAIT_S)
    hold("the accepted switchover runs", cluster.wait_settled() is first)
    second.sql("SELECT pg_drop_replication_slot('orders')")


@scenario(durability=(), bare=BARE)
def accepted_losses(stage, _note):
    """a row of a moment ago refuses a switchover, but not a shutdown; the cluster's acceptance lasts, and is exported"""
    cluster, first, second = found(stage)
    first.sql(FILL, database="app")
    refused(second, ["switchover"], "would empty unlogged tables")
    first.sql("TRUNCATE carts", database="app")
    second.rmctl("switchover", "--dry-run")
    if server_major() >= UNLOGGED_SEQUENCES_MAJOR:
        first.sql("CREATE UNLOGGED SEQUENCE tickets; SELECT nextval('tickets')", database="app")
        refused(second, ["switchover", "--dry-run"], "would empty unlogged tables")
    first.sql(FILL, database="app")
    first.daemon.send_signal(signal.SIGPWR)
    wait_for("the end of the daemon", lambda: not first.daemon_runs(), WAIT_S)
    hold("a host that shuts down hands over", cluster.wait_primary(first) is second and
         "switchover" in second.rmctl("cluster", "event").stdout)
    first.start_daemon()
    cluster.wait_settled()

    second.sql(FILL, database="app")
    second.rmctl("config", "set", "accepted_losses", "unlogged")
    exported = second.rmctl("config", "export").stdout
    expect(exported, "\naccepted_losses = 'unlogged'\n")
    hold("no server gets the setting", second.value("SELECT current_setting('raftmgr.accepted_losses', true) IS NULL") == "t")
    second.rmctl("config", "reset", "accepted_losses")
    refused(first, ["switchover"], "would empty unlogged tables")
    write_file(second.host.path("cluster.conf"), exported, owner=cluster.place.owner)
    second.rmctl("config", "import", second.host.path("cluster.conf"))
    hold("a rolling restart switches over again", restart_for(cluster, "shared_buffers", "24MB")[0] is first)
