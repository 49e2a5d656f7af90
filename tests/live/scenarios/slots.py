"""Slots that raftmgrd moves hold no old rows, and those of other programs outlive a change of the primary."""

import glob
import os
import signal

from checks import wait_says
from cluster import server_major
from helpers.logical import keep_local
from shell import Failure, stays, wait_for
from trial import scenario
from wal import BARE, is_well, new_cluster, position, remove_unheld_wal, slots, switch_to, write_segments

VACUUM_S = 60       # the slot of an absent standby keeps its xmin for 30 s
MOVE_S = 60         # raftmgrd moves slots every 20 s
IDLE_TIMEOUT_MAJOR = 18


def vacuum_removes_rows(primary, after):
    primary.sql("DROP TABLE IF EXISTS public.dead; CREATE TABLE public.dead AS SELECT generate_series(1, 1000)",
                timeout_s=30)
    primary.sql("DELETE FROM public.dead", timeout_s=30)

    def removed():
        primary.sql("SELECT txid_current()")
        primary.sql("VACUUM public.dead")
        if primary.value("SELECT pg_relation_size('public.dead')") != "0":
            raise Failure(f"the primary's slots are {slots(primary)}")
        return True
    wait_for(f"VACUUM to remove dead rows after {after}", removed, VACUUM_S, 1)


def await_xmin(primary, node):
    wait_for(f"the feedback of {node.name}", lambda: slots(primary)[f"repmgr_slot_{node.number}"][1], MOVE_S, 0.2)


@scenario(durability=(), bare=BARE)
def vacuum_goes_on(stage, note):
    """with hot_standby_feedback, VACUUM works after a switchover, with a cascade, and while a standby is away"""
    cluster = new_cluster(stage, "hot_standby_feedback = on\n", data=3, witnesses=0)
    first, second, third = cluster.data_nodes
    cluster.found()
    await_xmin(first, third)
    switch_to(cluster, second)
    vacuum_removes_rows(second, "a switchover")
    note("switchover")

    await_xmin(second, third)
    second.rmctl("member", "set", third.name, "upstream_node_id", str(first.number))
    await_xmin(first, third)
    vacuum_removes_rows(second, "a cascade has begun")
    note("cascade")

    second.rmctl("member", "set", third.name, "upstream_node_id", "0")
    cluster.wait_settled()
    await_xmin(second, third)
    third.host.kill()
    write_segments(second, 3)
    kept = position(second, "repmgr_slot_3")
    vacuum_removes_rows(second, "the loss of a standby")
    if position(second, "repmgr_slot_3") != kept:
        raise Failure(f"the slot has lost its WAL together with its xmin: {slots(second)}, and not {kept}")
    third.boot()
    cluster.wait_settled()


@scenario(durability=(), bare=BARE)
def invalid_slots(stage, note):
    """a standby's slot that PostgreSQL has invalidated is replaced, and its other slots still move"""
    idle = server_major() >= IDLE_TIMEOUT_MAJOR
    cluster = new_cluster(stage, data=3, witnesses=0)
    first, second, third = cluster.data_nodes
    cluster.found()
    wait_for("the standby's slots", lambda: position(second, "repmgr_slot_3"), MOVE_S)
    third.host.kill()
    wait_says(second, "n3: no heartbeat from its raftmgrd")
    wait_for("the end of its stream", lambda: first.value("SELECT count(*) FROM pg_stat_replication") == "1", MOVE_S, 0.5)
    setting = "idle_replication_slot_timeout = '1s'" if idle else "max_slot_wal_keep_size = '2MB'"
    second.sql(f"ALTER SYSTEM SET {setting}")
    second.sql("SELECT pg_reload_conf()")

    def invalidated():
        write_segments(first, 4)
        first.sql("CHECKPOINT")
        second.sql("CHECKPOINT")
        return position(second, "repmgr_slot_3") is None
    wait_for("the slot to be invalidated", invalidated, MOVE_S, 0.5)
    second.sql("ALTER SYSTEM RESET ALL")
    second.sql("SELECT pg_reload_conf()")
    note(setting)
    write_segments(first, 12)
    mark = int(first.value("SELECT pg_current_wal_lsn() - '0/0'"))
    write_segments(first, 1)
    wait_for("the other slot to move, and the invalid one to hold nothing", lambda: (
        (position(second, "repmgr_slot_1") or 0) >= mark and slots(second).get("repmgr_slot_3") == (None, False)), MOVE_S, 0.5)
    third.boot()
    cluster.wait_settled()
    wait_for("the slot to hold WAL again", lambda: position(second, "repmgr_slot_3"), MOVE_S, 0.5)


def receive(cluster, node):
    """Has pg_receivewal fetch all complete segments through the slot `backup`, and go on where it was before."""
    folder = cluster.client.path("received")
    if not os.path.isdir(folder):
        cluster.client.mkdir("received")
    end = node.value("SELECT pg_current_wal_lsn()")
    write_segments(node, 1)
    cluster.client.run([os.path.join(cluster.pg, "pg_receivewal"), "-D", folder, "--slot", "backup", "--no-loop",
                        "--synchronous", "--endpos", end, "-d", f"{node.conninfo} password={cluster.password}"])
    numbers = {int(os.path.basename(path)[16:], 16) for path in glob.glob(os.path.join(folder, "?" * 24))}
    if numbers and len(numbers) != max(numbers) - min(numbers) + 1:
        raise Failure(f"the backup program lacks segments: it has {sorted(numbers)}")


def follow(primary, standbys):
    def level():
        found = {node.name: position(node, "backup") for node in (primary, *standbys)}
        # pg_receivewal may set its slot back to the start of a segment. A copy within that segment holds the same WAL.
        if None in found.values() or len({at >> 20 for at in found.values()}) != 1 or \
                min(found.values()) < found[primary.name]:
            raise Failure(str(found))
        return True
    wait_for("the copies to have the primary's position", level, MOVE_S, 0.5)


@scenario(durability=(), bare=BARE)
def slot_named_follower(stage, _note):
    """a client of a standby keeps its position while it is away, although its slot's name resembles a standby cluster's"""
    cluster = new_cluster(stage, data=2, witnesses=0)
    first, second = cluster.data_nodes
    cluster.found()
    name = "follower_east_1"
    for slot in (name, "unused"):
        first.sql(f"SELECT pg_create_physical_replication_slot('{slot}', true)")
    wait_for("the copies", lambda: position(second, name) and position(second, "unused"), MOVE_S)
    cluster.client.mkdir("received")
    cluster.client.run(["timeout", "8", os.path.join(cluster.pg, "pg_receivewal"), "-D", cluster.client.path("received"),
                        "--slot", name, "-d", f"{second.conninfo} password={cluster.password}"], check=False)
    kept = position(second, name)
    write_segments(first, 6)
    first.sql("CHECKPOINT")
    write_segments(first, 1)
    for slot in (name, "unused"):
        first.sql(f"SELECT pg_replication_slot_advance('{slot}', pg_current_wal_lsn())")
    wait_for("the primary's own slot to move", lambda: position(first, "raftmgr_rewind") > kept + (4 << 20), MOVE_S, 0.5)
    first.sql("SELECT pg_drop_replication_slot('unused')")
    wait_for("the unused copy to go", lambda: "unused" not in slots(second), MOVE_S, 0.5)
    if position(second, name) != kept:
        raise Failure(f"the client's slot has moved from {kept}: {slots(second)}")


@scenario(durability=(), bare=BARE)
def slots_of_programs(stage, note):
    """pg_receivewal goes on without a gap after a switchover and a failover; its slot goes from all nodes when dropped"""
    cluster = new_cluster(stage, "wal_level = logical\n", data=3, witnesses=0)
    first, second, third = cluster.data_nodes
    cluster.found()
    third.sql("SELECT pg_create_physical_replication_slot('only_here')")
    first.sql("SELECT pg_create_physical_replication_slot('backup', true)")
    receive(cluster, first)
    follow(first, (second, third))
    keep_local(cluster, "feed_*")
    for name in ("feed_a", "feed_b"):
        first.sql(f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput')")
    wait_says(third, "would lose", "'feed_a'", "'feed_b'")
    if "'backup'" in third.status_text():
        raise Failure(f"a slot that all nodes have is named: {third.status_text()}")
    first.sql("SELECT pg_drop_replication_slot('feed_b')")

    write_segments(first, 12)
    remove_unheld_wal(first, (second, third))
    wait_says(first, "the slot backup holds", "start its client")
    switch_to(cluster, second)
    receive(cluster, second)
    follow(second, (first, third))
    wait_says(second, "feed_a", "pg_drop_replication_slot")
    first.sql("SELECT pg_drop_replication_slot('feed_a')")
    note("switchover")

    write_segments(second, 12)
    remove_unheld_wal(second, (first, third))
    second.host.kill()
    primary = cluster.wait_primary(not_node=second, deadline_s=60)
    second.boot()
    cluster.wait_settled(90)
    receive(cluster, primary)
    follow(primary, cluster.others(primary))
    note("failover")

    second.stop_daemon(signal.SIGKILL)
    primary.sql("SELECT pg_drop_replication_slot('backup')")
    second.start_daemon()
    wait_for("the copies to go", lambda: all("backup" not in slots(node) for node in cluster.nodes), MOVE_S, 0.5)
    stays("the slot that was made on a standby", lambda: "only_here" in slots(third), 2, 0.5)
    is_well(primary)
