"""Failover slots in large numbers, and beside consumers that stay away, delayed standbys and a demotion."""

import signal

import named_problems
import regions
from checks import expect, hold
from helpers import tenants
from helpers.logical import COPY_S, NATIVE, has_slot, insert, power_off
from helpers.tenants import TenantCluster, tenant
from shell import stays, wait_for
from trial import scenario

COMMAND_S = 120
MANY = 200


def found(stage, count, **shape):
    cluster = stage.cluster = stage.new_cluster(kind=TenantCluster, **shape)
    cluster.found()
    tenants.create(cluster.primary(), range(count))
    tenants.wait_copied(cluster)
    return cluster


def switch_to(node):
    return node.rmctl("switchover", node.name, timeout_s=COMMAND_S).stderr


def wait_states(node, **counts):
    wait_for(f"the states {counts}", lambda: {state: len(names) for state, names in tenants.states(node).items()} == counts,
             COPY_S, 1)


@scenario(**NATIVE)
def logical_many_slots(stage, _note):
    """planned work keeps 200 failover slots and the copy of a backup tool's slot, and a failover names each slot that it loses"""
    cluster = found(stage, MANY)
    first, second = cluster.data_nodes
    wait_states(first, ready=MANY)
    first.sql("SELECT pg_create_physical_replication_slot('barman', true)")
    wait_for("the copy of the physical slot", lambda: has_slot(second, "barman"), 30, 0.5)
    first.sql("SELECT pg_drop_replication_slot('barman')")
    wait_for("that copy to go", lambda: not has_slot(second, "barman"), 30, 0.5)
    hold("the switchover leaves no slot behind", "left behind" not in switch_to(second))
    tenants.create(second, [MANY])
    tenants.wait_copied(cluster)
    wait_states(first, ready=MANY + 1)
    second.rmctl("status", "--survivable")
    lost = range(MANY + 1, MANY + 61)
    worker = int(first.value("SELECT pid FROM pg_stat_activity WHERE backend_type = 'slotsync worker'"))
    wait_for("the worker to sleep", lambda: first.sql(f"SELECT 1 FROM pg_stat_activity WHERE pid = {worker}"
                                                      " AND wait_event_type = 'Activity'"), 20)
    first.host.signal(worker, signal.SIGSTOP)   # so these slots get no copies
    tenants.create(second, lost)
    wait_for("status to list the new slots", lambda: sum(map(len, tenants.states(first).values())) == MANY + 61, 20, 0.5)
    expect(second.status_text(), "A failover would lose 57 more logical slots", tenant(lost[-1]))
    second.host.kill()
    first.host.signal(worker, signal.SIGCONT)
    cluster.wait_primary(not_node=second)
    wait_for("the lost slots in status", lambda: tenants.states(first).get("lost") == set(map(tenant, lost)), 20, 0.5)
    hold("the others are there", len(tenants.usable(first)) == MANY + 1)
    done = first.rmctl("status", check=False)
    hold("status fails", done.returncode == 25)
    expect(done.stdout, "lacks 44 more logical slots", *map(tenant, lost))
    expect(first.rmctl("cluster", "event", "--all").stdout, "raftmgr_slot_lost", "repmgrd_failover_promote")
    for number in lost:
        first.rmctl("slot", "forget", tenant(number))
    named_problems.wait_gone(first, "slot_lost")


@scenario(**NATIVE)
def logical_consumer_stays_away(stage, _note):
    """after a switchover, a consumer that stays away holds up no other copy, and later gets all that it had not confirmed"""
    cluster = found(stage, 2)
    first, second = cluster.data_nodes
    source = f"{first.conninfo} dbname=app password={cluster.password}"
    consumer = cluster.client.start([f"{cluster.pg}/pg_recvlogical", "-d", source, "-S", tenant(0), "--start", "--no-loop",
                                     "-f", "/dev/null", "--fsync-interval=1"], "receiver.log")
    wait_for("the consumer", lambda: has_slot(first, tenant(0), "active"), 15, 0.3)
    insert(first, 3)
    switch_to(second)
    consumer.wait(30)
    position = f"SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = '{tenant(0)}'"
    confirmed = first.value(position)
    hold("the former primary's slot is ahead", has_slot(second, tenant(0), f"confirmed_flush_lsn < '{confirmed}'"))
    count = "SELECT count(*) FROM live_rows"
    before = int(second.value(count, database="app"))
    insert(second, 5)
    tenants.create(second, [2])
    tenants.wait_copied(cluster, condition=f"slot_name <> '{tenant(0)}'")
    hold("the slot is where its consumer has left it", second.value(position) == confirmed == first.value(position))
    rows = int(second.value(count, database="app")) - before
    changes = second.value(f"SELECT count(*) FROM pg_logical_slot_peek_changes('{tenant(0)}', NULL, NULL)"
                           " WHERE data LIKE 'table public.live_rows: INSERT%'", database="app", timeout_s=30)
    hold(f"its consumer gets the {rows} rows since the switchover, and not {changes}", int(changes) == rows)
    wait_states(second, ready=3)


def vacuum_removes_rows(primary):
    primary.sql("INSERT INTO passing SELECT generate_series(1, 1000); DELETE FROM passing", database="app")

    def removed():
        primary.sql("VACUUM passing", database="app")
        return primary.value("SELECT pg_relation_size('passing')", database="app") == "0"
    wait_for("VACUUM to remove the rows", removed, 40, 1)


@scenario(**NATIVE)
def logical_delayed_standby(stage, _note):
    """a standby that gets a delay stops copying slots and holding back VACUUM, and status says how it releases its copies"""
    cluster = found(stage, 2, data=3, witnesses=0)
    primary, standby, delayed = cluster.data_nodes
    primary.sql("CREATE TABLE passing (id int)", database="app")
    primary.rmctl("member", "set", delayed.name, "recovery_min_apply_delay", "1h")
    vacuum_removes_rows(primary)
    hold("only the other standby sends feedback",
         [node.value("SHOW hot_standby_feedback") for node in (standby, delayed)] == ["on", "off"])
    named_problems.follow(primary, "slot_copy_abandoned", delayed)
    wait_for("its copies to go", lambda: not tenants.usable(delayed), 30, 0.5)
    tenants.wait_copied(cluster, [standby])
    wait_states(primary, ready=2)
    primary.rmctl("status")
    primary.rmctl("member", "set", delayed.name, "recovery_min_apply_delay", "0")
    tenants.wait_copied(cluster)


def copy_by_job(source, node):
    """Calls pg_sync_replication_slots() until the copy has passed the source's present end of WAL."""
    end = source.value("SELECT pg_current_wal_lsn()")

    def advanced():
        insert(source)
        source.sql("CHECKPOINT", timeout_s=30)
        tenants.consume(source)
        node.sql("SELECT pg_sync_replication_slots()")
        return has_slot(node, tenant(0), f"synced AND NOT temporary AND restart_lsn > '{end}'")
    wait_for("the copy to advance", advanced, COPY_S, 0.5)


@scenario(**NATIVE)
def logical_copies_by_job(stage, _note):
    """a node of a demoted cluster keeps a copy that pg_sync_replication_slots() advances, also in a restart"""
    cluster = found(stage, 1)
    node = cluster.data_nodes[1]
    region = regions.standby_cluster(cluster, data=1, witnesses=0,
                                     copy_data=lambda new: (regions.clone(new), cluster.permit(new)))
    source = regions.switch(cluster, region)
    regions.check_follows(cluster, source)
    named_problems.wait(node, "slot_copy_abandoned", node)
    tenants.create(source, [0])
    node.sql("ALTER SYSTEM SET hot_standby_feedback = on")
    node.sql("SELECT pg_reload_conf()")
    copy_by_job(source, node)
    named_problems.wait_gone(node, "slot_copy_abandoned", node)
    node.sql("CHECKPOINT")
    node.rmctl("restart", node.name, timeout_s=COMMAND_S)
    copy_by_job(source, node)
    stage.place.cluster = region


@scenario(**NATIVE)
def logical_copies_after_demotion(stage, _note):
    """each node of a demoted cluster names the failover slots that it has kept, and the advice removes them"""
    cluster = found(stage, 1)
    switch_to(cluster.data_nodes[1])    # the primary's slot has begun as a copy
    region = regions.standby_cluster(cluster, data=1, witnesses=0)
    regions.check_follows(cluster, regions.switch(cluster, region))
    asked = cluster.data_nodes[0]
    named_problems.follow(asked, "slot_copy_abandoned", asked)
    for node in cluster.data_nodes:
        # A VACUUM at the new source may have invalidated the slot meanwhile. Either way, the advice is to drop it.
        wait_for(f"status to name the slot on {node.name}",
                 lambda about=node: named_problems.names(asked, about) & {"slot_unused", "slot_invalidated"}, COPY_S, 1)
        node.sql(f"SELECT pg_drop_replication_slot('{tenant(0)}')")
    wait_for("status to pass", lambda: asked.rmctl("status"), 30, 0.5)
    stage.place.cluster = region    # the checks after a scenario need the side that has the primary


@scenario(**NATIVE)
def logical_cascade_without_upstream(stage, _note):
    """with async, a restart keeps the copies of a cascaded standby while its upstream is down, and releases them afterwards"""
    cluster = found(stage, 1, data=3, witnesses=0, durability="async")
    primary, upstream, cascaded = cluster.data_nodes
    power_off(upstream)
    primary.rmctl("member", "set", cascaded.name, "upstream_node_id", str(upstream.number))
    insert(primary)
    primary.rmctl("restart", cascaded.name, "--force", timeout_s=COMMAND_S)
    stays("its copy", lambda: has_slot(cascaded, tenant(0), "synced AND NOT temporary"), 8, 1)
    upstream.boot()
    named_problems.wait(primary, "slot_copy_abandoned", cascaded, COPY_S)
    named_problems.follow(primary, "slot_copy_abandoned", cascaded)
    wait_for("its copy to go", lambda: not tenants.usable(cascaded), 30, 0.5)
    primary.rmctl("member", "set", cascaded.name, "upstream_node_id", "0")
    cluster.wait_settled()
