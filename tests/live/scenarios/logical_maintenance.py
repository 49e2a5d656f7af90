"""Routine work loses no failover slot, and leaves no copy of a dropped one."""

import time

import named_problems
from acks import Writer
from checks import expect, hold, wait_says
from disturbances import Disk
from helpers.logical import (COPY_S, NATIVE, NATIVE_BINDIR, WITH_EXTENSION, ExtensionCluster, NativeCluster,
                             found_with_subscriber, has_copy, has_slot, insert, keep_local, power_off, slot_state, wait_copies,
                             wait_survivable)
from session import Session
from shell import stays, wait_for
from trial import scenario, variant

COMMAND_S = 120


def switch_to(node):
    return node.rmctl("switchover", node.name, timeout_s=COMMAND_S).stderr


def reboot(node):
    """Follows "Reboot a host" in the manual."""
    wait_survivable(node, 2 * COPY_S)
    power_off(node)
    insert(node.cluster.wait_primary(not_node=node))
    node.boot()
    node.cluster.wait_settled()


def changes(node, slot, function="get"):
    return node.value(f"SELECT count(*) FROM pg_logical_slot_{function}_changes('{slot}', NULL, NULL) WHERE data LIKE '%INSERT%'",
                      database="app", timeout_s=30)


def create_slot(node, name):
    node.sql(f"SELECT pg_create_logical_replication_slot('{name}', 'test_decoding', failover => true)", database="app")


def wait_dropped(node, name):
    wait_for(f"{name} to disappear from {node.name}", lambda: not has_slot(node, name), 25, 0.3)
    wait_for("the drop in the log", lambda: node.host.count_in(f"slot={name}", "daemon.log"), 15, 0.2)


@variant("logical_there_and_back_extension", **WITH_EXTENSION)
@scenario(quick=bool(NATIVE_BINDIR), **NATIVE)
def logical_there_and_back(stage, _note, kind=NativeCluster):
    """a switchover and back keep the failover slot of a stopped subscriber"""
    cluster, subscription = found_with_subscriber(stage, kind)
    subscription.check_rows()
    subscription.settle_copies()
    subscription.disable()
    said = ""
    for node in reversed(cluster.data_nodes):
        said += switch_to(node)
        insert(node)
    subscription.enable()
    subscription.check_rows()
    hold(f"no warning of a slot in: {said}", "left behind" not in said)
    wait_for("the slot to be ready", lambda: slot_state(cluster.primary()) == "ready", 10, 0.2)


@variant("logical_reboots_extension", **WITH_EXTENSION)
@scenario(**NATIVE)
def logical_reboots(stage, note, kind=NativeCluster):
    """reboots and restarts keep a failover slot; after a rebuild, the check for scripts and a switchover wait for its copy"""
    cluster, subscription = found_with_subscriber(stage, kind)
    first, second = cluster.data_nodes
    if kind is ExtensionCluster:
        cluster.config_set("accepted_losses", "slots")
    for change in (subscription.disable, subscription.enable):
        change()
        for node in (first, second):
            reboot(node)
            subscription.follow_report()
    subscription.check_rows()
    first.rmctl("restart", "--all", "--force", timeout_s=COMMAND_S)
    subscription.follow_report()
    subscription.check_rows(second)
    for rebuilt, move in ((first, lambda: reboot(second)), (second, lambda: switch_to(second))):
        subscription.disable()
        insert(cluster.primary())
        rebuilt.rmctl("node", "reinit", rebuilt.name, timeout_s=COMMAND_S)
        subscription.enable()
        subscription.check_rows()
        wait_for("the consumer to be seen", lambda: slot_state(first) != "no_copy" != slot_state(second), 10, 0.1)
        note(f"after the rebuild: {slot_state(rebuilt)}")
        move()
        subscription.follow_report()
        subscription.check_rows(rebuilt)
    events = first.rmctl("cluster", "event", "--all").stdout
    doubted = events.count("raftmgr_slot_ahead") if kind is ExtensionCluster else 0
    hold("no event about a slot, except for copies that were doubted", events.count("raftmgr_slot_") == 2 * doubted)


@scenario(**NATIVE)
def logical_copy_delayed(stage, _note):
    """if an open transaction delays the copy of a slot, a switchover waits for a while, and then needs the loss accepted"""
    cluster, subscription = found_with_subscriber(stage)
    first, second = cluster.data_nodes
    writer = Writer(cluster, 0, cluster.data_nodes, pause_ms=100)
    with Session(first) as session:
        session.sql("BEGIN; SELECT txid_current()")
        second.rmctl("node", "reinit", second.name, timeout_s=COMMAND_S)
        expect(second.rmctl("status", "--survivable", check=False).stdout, "NOT SURVIVABLE", "still copying")
        expect(second.rmctl("switchover", second.name, "--timeout=24", timeout_s=COMMAND_S).stderr, "left behind", "sales")
    writer.stop()
    named_problems.follow(second, "slot_on_standby")
    subscription.check_rows(first)


@scenario(**NATIVE)
def logical_slot_dropped(stage, _note):
    """the copy of a dropped slot disappears, also that of the last slot, and from a standby that was down"""
    cluster, subscription = found_with_subscriber(stage)
    primary, standby = cluster.data_nodes
    subscription.disable()
    stays("the copy of an idle slot", lambda: has_copy(standby), 8, 1)     # the copying process sleeps longer and longer
    subscription.sql("DROP SUBSCRIPTION sales")
    wait_dropped(standby, "sales")
    create_slot(primary, "nightly")
    wait_copies(cluster, "nightly", consume=lambda: changes(primary, "nightly"))
    power_off(standby)
    primary.sql("SELECT pg_drop_replication_slot('nightly')")
    standby.boot()
    wait_dropped(standby, "nightly")
    wait_for("the standby's own settings", lambda: standby.value("SHOW hot_standby_feedback") == "off", 15, 0.3)
    wait_survivable(primary)
    hold("status lists no slot", primary.status()["logical_slots"] == [])


@scenario(**NATIVE)
def logical_only_slot(stage, _note):
    """a slot that the new primary lacks stays on the former one, blocks no script beforehand, and comes back by a switchover"""
    cluster, subscription = found_with_subscriber(stage)
    first, second = cluster.data_nodes
    for name in ("nightly", "needless"):
        create_slot(first, name)
    insert(first, 7)
    second.rmctl("node", "reinit", second.name, timeout_s=COMMAND_S)
    wait_copies(cluster)
    hold("an idle slot gets no copy", not has_copy(second, "nightly"))
    wait_survivable(first, 15)
    wanted = changes(first, "nightly", "peek")
    expect(switch_to(second), "left behind", "nightly")
    stays("the only slot", lambda: has_slot(first, "nightly"), 5, 1)
    named_problems.wait(second, "slot_on_standby", first, quotes=["nightly"])
    expect(second.rmctl("cluster", "event").stdout, "raftmgr_slot_lost", "nightly")
    subscription.check_rows()
    position = second.value("SELECT pg_current_wal_lsn()")
    wait_for("the other copy to advance",
             lambda: insert(second) or has_slot(first, "sales", f"confirmed_flush_lsn > '{position}'"), COPY_S, 1)
    expect(second.rmctl("slot", "forget", "sales").stderr, "nothing was changed")
    expect(second.rmctl("slot", "forget", "nightly", "--dry-run").stderr, "would end")
    second.rmctl("slot", "forget", "needless")
    wait_dropped(first, "needless")
    named_problems.follow(second, "slot_on_standby")
    expect(first.rmctl("restart", "--all", "--force", timeout_s=COMMAND_S).stderr, "restarts in place")
    subscription.check_rows(first)
    hold("the slot has its old and new changes", int(changes(first, "nightly")) > int(wanted) >= 7)


@scenario(**NATIVE)
def logical_slot_converted(stage, _note):
    """status prints the statement that turns a listed exception into a failover slot"""
    cluster = stage.cluster = stage.new_cluster(kind=NativeCluster)
    cluster.found()
    primary = cluster.primary()
    keep_local(cluster, "sales")
    primary.sql("SELECT pg_create_logical_replication_slot('sales', 'test_decoding')", database="app")
    statement = "ALTER_REPLICATION_SLOT sales (FAILOVER true)"
    wait_says(primary, statement)
    wait_survivable(primary, 5)
    primary.sql(statement, database="dbname=postgres replication=database")
    wait_copies(cluster, consume=lambda: changes(primary, "sales"))
    wait_for("the slot to be ready", lambda: slot_state(primary) == "ready", 10, 0.2)


@scenario(**NATIVE)
def logical_slot_of_standby(stage, _note):
    """a standby that is down keeps its own logical slot, and holds back VACUUM of the catalog only"""
    cluster = stage.cluster = stage.new_cluster(kind=NativeCluster)
    cluster.more_settings = "hot_standby_feedback = on\n"
    cluster.found()
    primary, standby = cluster.data_nodes
    receiver = [f"{cluster.pg}/pg_recvlogical", "-d", f"{standby.conninfo} dbname=app password={cluster.password}", "-S", "own"]
    creation = cluster.client.start([*receiver, "--create-slot"], "receiver.log")
    wait_for("the slot", lambda: primary.sql("SELECT pg_log_standby_snapshot()") and creation.poll() == 0, 20, 0.3)
    wait_for("its feedback", lambda: has_slot(primary, "repmgr_slot_2", "catalog_xmin IS NOT NULL AND xmin IS NOT NULL"), 20, 0.3)
    power_off(standby)
    wait_for("the rows of tables to be released", lambda: has_slot(primary, "repmgr_slot_2", "xmin IS NULL"), 60, 1)
    for statement in ("CREATE TABLE passing (id int)", "DROP TABLE passing", "VACUUM pg_class, pg_attribute, pg_type"):
        primary.sql(statement, database="app")
    insert(primary, 3)
    end = primary.value("SELECT pg_current_wal_lsn()")
    standby.boot()
    cluster.wait_settled()
    hold("the slot delivers the rows",
         cluster.client.run([*receiver, "--start", "--no-loop", "-f", "-", "-E", end]).stdout.count("INSERT") == 3)


@variant("logical_never_copied_restart", "and does not make a rolling restart fail", {"restarts": True})
@scenario(**NATIVE)
def logical_never_copied(stage, note, restarts=False):
    """the wait for a copy that never comes does not use up the timeout of a switchover to a slow disk"""
    cluster = stage.cluster = stage.new_cluster(kind=NativeCluster)
    primary, standby = cluster.data_nodes
    disk = Disk(standby)
    cluster.found()
    create_slot(primary, "sales")
    insert(primary)
    standby.rmctl("node", "reinit", standby.name, timeout_s=COMMAND_S)
    cluster.wait_settled()
    source = f"{primary.conninfo} dbname=app password={cluster.password}"
    cluster.client.start([f"{cluster.pg}/pg_recvlogical", "-d", source, "-S", "sales", "--start", "-f", "/dev/null",
                          "--fsync-interval=0", "--status-interval=0"], "receiver.log")
    wait_for("the consumer", lambda: has_slot(primary, "sales", "active"), 15, 0.3)
    stays("the standby without a copy", lambda: not has_copy(standby), 3, 1)
    if restarts:
        wait_survivable(primary, 2 * COPY_S)
        primary.rmctl("restart", "--all", "--force", "--timeout=20", timeout_s=COMMAND_S)
        hold("the primary has the slot", has_slot(cluster.wait_primary(), "sales"))
        return
    disk.throttle(2)
    begun = time.monotonic()
    expect(standby.rmctl("switchover", standby.name, "--timeout=24", timeout_s=COMMAND_S).stderr, "left behind")
    note(f"{time.monotonic() - begun:.1f} s")
    disk.relieve()


@scenario(**NATIVE)
def logical_name_taken(stage, _note):
    """a used slot on the former primary is named once a failover slot has its name, and the advice lets the copying go on"""
    cluster = stage.cluster = stage.new_cluster(kind=NativeCluster)
    cluster.found()
    first, second = cluster.data_nodes
    keep_local(cluster, "audit")
    first.sql("SELECT pg_create_logical_replication_slot('audit', 'test_decoding')", database="app")
    switch_to(second)
    cluster.wait_settled()
    consumer = cluster.client.start([f"{cluster.pg}/pg_recvlogical", "-S", "audit", "--start", "-f", "/dev/null", "-d",
                                     f"{first.conninfo} dbname=app password={cluster.password}"], "receiver.log")
    wait_for("the consumer", lambda: has_slot(first, "audit", "active"), 15, 0.3)
    stays("the consumer", lambda: has_slot(first, "audit", "active"), 3, 1)
    consumer.kill()
    stays("no advice for a slot whose consumer pauses", lambda: "slot_unused" not in named_problems.names(second), 33, 3)
    create_slot(second, "audit")
    statement = "SELECT pg_drop_replication_slot('audit')"
    named_problems.wait(second, "slot_unused", first, quotes=[statement])
    first.sql(statement)
    wait_copies(cluster, "audit", consume=lambda: changes(second, "audit"))
