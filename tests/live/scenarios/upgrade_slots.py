"""A major upgrade with many logical slots preserves each one whose consumer has all changes, and raises no false alarm."""

import os

import majors
import named_problems
from checks import expect, hold
from cluster import bindir_of_major
from helpers.logical import LISTED_S, LogicalCluster, insert
from helpers.major_upgrades import WAIT_S, Cases, needs
from shell import stays, wait_for
from trial import scenario

OWN = {"durability": None, "root": True, "bare": "it has slots of its own"}
STREAMING = "SELECT count(*) FROM pg_replication_slots JOIN pg_stat_replication ON pid = active_pid" \
            " WHERE slot_type = 'logical' AND state = 'streaming'"
LOGICAL = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical' AND NOT temporary ORDER BY 1"


class RoomyCluster(LogicalCluster):
    """Its servers have room for hundreds of slots and consumers."""

    more_settings = "max_replication_slots = 220\nmax_wal_senders = 220\n"


def found(stage, major):
    cluster = stage.new_cluster(2, 1, kind=RoomyCluster)
    cluster.pg = bindir_of_major(major)
    cluster.found()
    return cluster


def make_slots(primary, prefix, count, more=""):
    """Returns their names."""
    names = [f"{prefix}_{number:03}" for number in range(count)]
    primary.sql(f"SELECT pg_create_logical_replication_slot(name, 'test_decoding'{more})"
                f" FROM unnest(ARRAY{names}) name", database="app", timeout_s=WAIT_S)
    return names


def consume(primary, names):
    for name in names:
        primary.host.start([os.path.join(primary.cluster.pg, "pg_recvlogical"), "-h", primary.host.path("sockets"),
                            "-p", str(primary.pg_port), "-U", "postgres", "-d", "app", "--slot", name, "--start", "--no-loop",
                            "--fsync-interval=1", "-f", primary.host.path(name)], "consumers.log")
    wait_for("the consumers", lambda: primary.value(STREAMING) == str(len(names)), WAIT_S, 0.5)


def check_upgraded(cluster, said, names):
    """Exactly these slots are left, each continues where it was, and nobody is told to doubt them."""
    primary = cluster.primary()
    with Cases() as case:
        with case("the slots"):
            kept = [name for name, in primary.sql(LOGICAL)]
            hold(f"{len(names)} slots are preserved, and not {len(kept)}: {said}", kept == names)
            insert(primary)
            counts = primary.sql("SELECT DISTINCT (SELECT count(*) FROM pg_logical_slot_peek_changes(slot_name, NULL, NULL)"
                                 f" WHERE data ~ 'live_rows') FROM ({LOGICAL}) slots", database="app", timeout_s=WAIT_S)
            hold(f"each has only the new row: {counts}", counts == [["1"]])
        with case("the alarm"):
            stays("no doubt about a consumer", lambda: "slot_consumer_ahead" not in named_problems.names(primary), LISTED_S, 0.5)
            done = primary.rmctl("status", check=False)
            hold(f"status exits with 0: {done.stdout}", done.returncode == 0)
            hold(f"the command waits for no problem: {said}", "timed out" not in said)


@scenario(**OWN)
@needs(15, 17)
def major_recreated_slots(stage, _note):
    """from 15 to 17, the slots of 70 consumers are recreated, and 130 without a consumer are lost and counted"""
    cluster = found(stage, 15)
    primary = cluster.primary()
    make_slots(primary, "idle", 130)
    names = make_slots(primary, "tenant", 70)
    consume(primary, names)
    insert(primary)
    said = majors.upgrade(cluster, 17, "--accept", "slots")
    check_upgraded(cluster, said, names)
    expect(said, "had not confirmed all changes: idle_000", "idle_021 and 108 more", "miss no change: tenant_000")


@scenario(**OWN)
@needs(17, 18)
def major_moved_slots(stage, _note):
    """from 17 to 18, 200 failover slots with consumers move along"""
    cluster = found(stage, 17)
    primary, standby = cluster.data_nodes
    names = make_slots(primary, "tenant", 200, ", false, false, true")
    consume(primary, names)

    def is_copied():
        insert(primary)
        primary.sql("SELECT pg_log_standby_snapshot()")
        return len(standby.sql(LOGICAL)) == len(names)
    wait_for("the standby's copies", is_copied, 2 * WAIT_S, 2)
    check_upgraded(cluster, majors.upgrade(cluster, 18), names)
