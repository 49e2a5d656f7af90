"""Logical replication in failures: no consumer has a silent gap, and none stops while commits go on."""

import named_problems
from checks import expect, hold, refused, wait_says
from cluster import server_major
from helpers.logical import (DELIVERY_S, EXTENSION, FAILOVER_SLOTS_MAJOR, NATIVE, OWN_CLUSTER, WITH_EXTENSION, ExtensionCluster,
                             LogicalCluster, NativeCluster, Subscription, found_with_subscriber, has_slot, ids_on, insert,
                             is_named, keep_local, plain_server, publish, wait_copies, wait_survivable)
from injectors import filter_input, lose_host
from shell import now_us, stays, wait_for
from trial import Trial, scenario, variant

FAILOVERS = 2       # the second one needs the slot on the node that had it first


def wait_delivery(trial, subscription):
    """Waits until the subscriber has any row that was sent from now on; returns the seconds that took."""
    begun_us = now_us()
    trial.writes_again()

    def delivered():
        return ids_on(subscription.server) & {row.id for row in trial.main.acks() if row.sent_us > begun_us}
    wait_for("a new row at the subscriber", delivered, DELIVERY_S, 0.2)
    return (now_us() - begun_us) / 1e6


@variant("logical_slot_extension", **WITH_EXTENSION)
@scenario(**NATIVE)
def logical_slot(stage, note, kind=NativeCluster):
    """the guide's subscription outlives a lost standby, and failovers after which the old primary's host is silent"""
    cluster, subscription = found_with_subscriber(stage, kind)
    trial = Trial(cluster, "quorum", note)
    try:
        trial.fault(trial.standbys[0].host.kill())
        note(f"without the standby: delivered after {wait_delivery(trial, subscription):.1f} s")
        for _ in range(FAILOVERS):
            trial.heal()
            trial.primary = cluster.wait_settled()
            subscription.follow_report()
            wait_survivable(trial.primary)
            trial.fault(now_us())
            plug = lose_host(trial.primary.host)
            trial.failover()
            note(f"failover: delivered after {wait_delivery(trial, subscription):.1f} s")
            plug()
            trial.primary.host.kill()
        trial.finish()
        subscription.follow_report()
        subscription.check_rows()
    finally:
        trial.stop()


@variant("logical_busy_extension", **WITH_EXTENSION)
@scenario(**NATIVE)
def logical_busy(stage, note, kind=NativeCluster):
    """a slot that was copied during a transaction delivers its commit after a failover, or its subscriber fails"""
    cluster, subscription = found_with_subscriber(stage, kind)
    first, second = cluster.data_nodes
    subscription.disable_within_transaction()
    first.host.kill()
    subscription.enable()
    cluster.wait_primary(not_node=first)
    if kind is ExtensionCluster:
        wait_for("the doubted slot to go", lambda: not has_slot(second, "sales"), DELIVERY_S, 0.2)
        note(f"the commit was skipped: {1 not in ids_on(subscription.server)}")
        before = ids_on(subscription.server)
        stays("the subscriber's failure", lambda: insert(second) or ids_on(subscription.server) == before, 6, 1)
        named_problems.wait(second, "slot_lost", quotes=["sales"])
        expect(second.rmctl("cluster", "event").stdout, "raftmgr_slot_ahead", "pg_failover_slots")
        subscription.resynchronize()
    subscription.check_rows(second)
    hold("no report about the slot", not is_named(second))


@scenario(**{**OWN_CLUSTER, "program": EXTENSION})
def logical_harmless_copies(stage, _note):
    """with pg_failover_slots, a switchover needs the risk accepted; the copy from a quiet primary stays, and is not named"""
    cluster, subscription = found_with_subscriber(stage, ExtensionCluster)
    first, second = cluster.data_nodes
    cluster.accepts_losses = False
    refused(second, ["switchover"], "--accept slots")
    subscription.settle_copies()
    subscription.disable()
    insert(first)
    wait_survivable(first)
    first.host.kill()
    subscription.enable()
    subscription.check_rows(cluster.wait_primary(not_node=first))
    hold("no report after a quiet primary", not is_named(second))


@scenario(**OWN_CLUSTER)
def logical_slot_lost(stage, _note):
    """status and an event name a slot that a failover has lost, until it is created again; a dropped slot is not named"""
    cluster = stage.cluster = stage.new_cluster(kind=LogicalCluster)
    cluster.found()
    first, second = cluster.data_nodes
    native = server_major() >= FAILOVER_SLOTS_MAJOR
    keep_local(cluster, "dropped, plain")
    subscription = Subscription(cluster)
    subscription.disable()
    for name, option in (("dropped", ""), ("plain", ""), *[("spare", ", failover => true")] * native):
        first.sql(f"SELECT pg_create_logical_replication_slot('{name}', 'pgoutput'{option})")
    insert(first)
    if native:
        second.rmctl("node", "reinit", second.name, timeout_s=90)
    wait_says(second, "lose the logical slot 'sales'", "'dropped'")
    first.sql("SELECT pg_drop_replication_slot('dropped')")
    wait_for("the drop to be seen", lambda: "'dropped'" not in second.status_text(), 10, 0.3)
    wait_survivable(second)
    first.host.kill()
    cluster.wait_primary(not_node=first)
    problem = "slot_lost" if native else "slot_left_behind"
    named_problems.wait(cluster.witnesses[0], problem, quotes=["sales"])
    wait_for("the event", lambda: "raftmgr_slot_lost" in second.rmctl("cluster", "event").stdout, 30, 0.3)  # status is quicker
    expect(second.rmctl("cluster", "event").stdout, "slots: plain, sales")
    subscription.resynchronize()
    wait_for("that report to end", lambda: not any("sales" in row["text"] for row in named_problems.rows(second)), 10, 0.2)
    named_problems.follow(second, "slot_left_behind")
    if native:
        named_problems.follow(second, "slot_lost")
    subscription.check_rows()


def wait_awaited(primary):
    """Gives the primary the three status queries in which it learns that its standby has all that consumers have."""
    wait_survivable(primary)
    stays("the primary", lambda: insert(primary) is None, 4, 0.5)


@variant("logical_async_extension", **WITH_EXTENSION)
@scenario(**NATIVE)
def logical_async(stage, _note, kind=NativeCluster):
    """with async, a subscriber gets no commit that a failover loses; without a standby it goes on, and a failover names it"""
    cluster, subscription = found_with_subscriber(stage, kind, durability="async")
    first, second = cluster.data_nodes
    subscription.settle_copies()
    wait_awaited(first)
    first.host.cut([second.host])
    insert(first, 500)
    stays("the subscriber without these rows", lambda: len(ids_on(subscription.server)) < 500, 1.5, 0.3)
    first.host.kill()
    subscription.check_rows(cluster.wait_primary(not_node=first))
    hold("no report about the slot", "slot_consumer_ahead" not in named_problems.names(second))
    first.host.heal()
    first.boot()
    cluster.wait_settled()
    wait_copies(cluster)
    wait_awaited(second)
    second.host.cut([first.host])
    insert(second, 500)
    subscription.check_rows(second, 20)
    second.host.kill()
    cluster.wait_primary(not_node=second)
    problem = "slot_lost" if kind is ExtensionCluster else "slot_consumer_ahead"
    named_problems.wait(first, problem, quotes=["sales"])
    expect(first.rmctl("cluster", "event").stdout, "raftmgr_slot_ahead")
    if kind is NativeCluster:
        named_problems.follow(first, "slot_consumer_ahead")
    subscription.resynchronize()
    named_problems.wait_gone(first, problem)
    subscription.check_rows(first)


@scenario(**NATIVE)
def logical_strict(stage, _note):
    """with strict, one standby that does not stream stops no subscriber, but a commit that no standby has is not sent"""
    cluster, subscription = found_with_subscriber(stage, data=3, witnesses=0, durability="strict")
    primary = cluster.primary()
    leader = wait_for("a standby to lead", lambda: cluster.leader() is not primary and cluster.leader(), 30, 0.3)
    primary.host.cut([cluster.others(primary, leader)[0].host])
    subscription.check_rows(primary, 15)
    before = ids_on(subscription.server)
    filter_input(primary.host, f"ip saddr {leader.host.address} tcp dport {primary.pg_port} drop")
    primary.sql("SET synchronous_commit = local; INSERT INTO live_rows VALUES (1, 0, '')", database="app")
    stays("the subscriber without that row", lambda: ids_on(subscription.server) == before, 6, 0.5)
    primary.host.heal()
    cluster.wait_settled()
    subscription.check_rows()


@scenario(**{**OWN_CLUSTER, "program": EXTENSION})
def logical_sender_held(stage, _note):
    """a primary without a lease disconnects a consumer for which pg_failover_slots awaits the standby"""
    cluster = stage.cluster = stage.new_cluster(kind=ExtensionCluster)
    cluster.found()
    cluster.config_set("stall_timeout", "3s")
    Subscription(cluster).check_rows()
    primary = cluster.primary()
    sender = int(primary.value("SELECT active_pid FROM pg_replication_slots WHERE slot_name = 'sales'"))
    primary.write_alone("INSERT INTO live_rows VALUES (1, 0, '')", database="app")
    wait_for("the WAL sender to end", lambda: sender not in primary.postgres_pids(), 12, 0.2)
    hold("the server still runs", primary.postmaster())


@scenario(**OWN_CLUSTER)
def logical_subscriber_restarts(stage, _note):
    """as a subscriber, a restarted primary confirms no row to the publisher before a standby has it"""
    cluster = stage.cluster = stage.new_cluster(kind=LogicalCluster, durability="strict")
    cluster.found()
    first, second = cluster.data_nodes
    publisher = plain_server(cluster, "publisher")
    publish(publisher)
    first.sql(f"CREATE SUBSCRIPTION feed CONNECTION '{publisher.conninfo} dbname=app password={cluster.password}'"
              " PUBLICATION sales WITH (synchronous_commit = on)", database="app")

    def deliver(node):
        insert(publisher)
        wait_for(f"all rows on {node.name}", lambda: ids_on(node) == ids_on(publisher), DELIVERY_S, 0.3)
    deliver(first)
    first.rmctl("restart", timeout_s=60)
    deliver(first)
    second.host.kill()
    insert(publisher)
    position = publisher.value("SELECT pg_current_wal_lsn()")
    wait_for("the worker to wait", lambda: first.sql("SELECT 1 FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
                                                     " AND backend_type LIKE 'logical%'"), 10, 0.2)
    before = first.postmaster()
    first.rmctl("restart", "--timeout=10", check=False, timeout_s=60)
    wait_for("the restart", lambda: first.postmaster() not in (None, before), 30, 0.2)
    stays("the row unconfirmed", lambda: has_slot(publisher, "feed", f"confirmed_flush_lsn < '{position}'"), 8, 0.5)
    first.host.kill()
    second.boot()
    wait_for("the promotion", lambda: second.in_recovery() is False, 30, 0.3)
    first.boot()
    deliver(cluster.wait_settled())


@scenario(**NATIVE)
def logical_async_paused(stage, _note):
    """with async, a paused primary feeds its subscriber while all other hosts are down"""
    cluster, subscription = found_with_subscriber(stage, durability="async")
    primary = cluster.primary()
    primary.rmctl("pause")
    subscription.check_rows(primary)
    for node in cluster.others(primary):
        node.host.kill()
    subscription.check_rows(primary, 20)
