"""From PostgreSQL 17 on, a logical slot survives a failover without any option, unless it is listed as an exception."""

import signal
import time

from checks import failed, hold
from helpers.logical import (COPY_S, DELIVERY_S, NATIVE, NativeCluster, found_with_subscriber, has_slot, ids_on, insert,
                             keep_local, wait_copies)
from injectors import block_port
from patience import WRITES_ALONE
from session import Session
from shell import stays, wait_for
from trial import scenario, variant

QUIET_S = 1.5
CREATE = "SELECT pg_create_logical_replication_slot('{}', 'test_decoding'{})"
READ = "SELECT count(*) FROM pg_logical_slot_get_changes('{}', NULL, NULL) WHERE data LIKE 'table public.live_rows: INSERT%'"
COPIER = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'slotsync worker'"
UNCONFIRMED = "SET synchronous_commit = local; INSERT INTO live_rows VALUES (1, 0, '')"


@scenario(**NATIVE, patient=WRITES_ALONE)
def plain_slots_survive(stage, _note):
    """a plain subscription and a slot that SQL reads get no row that a failover loses, and go on after it"""
    cluster, subscription = found_with_subscriber(stage)
    first, second = cluster.data_nodes
    hold("the subscription has no option", subscription.sql("SELECT 1 FROM pg_subscription WHERE NOT subfailover"))
    first.sql(CREATE.format("polled", ""), database="app")
    wait_copies(cluster, "polled", consume=lambda: first.sql(READ.format("polled"), database="app"))
    block_port(first.host, f"{first.pg_port} ip saddr {second.host.address}", established=True)
    first.sql(UNCONFIRMED, database="app")
    poll = first.host.start([*first.psql("app"), "-c", READ.format("polled")], "poll.log")
    stays("both consumers without that row", lambda: poll.poll() is None and 1 not in ids_on(subscription.server), QUIET_S, 0.3)
    first.host.kill()
    cluster.wait_primary(not_node=first)
    first.host.heal()
    first.boot()
    cluster.wait_settled()
    subscription.check_rows(second)
    hold("SQL reads the new row", int(second.value(READ.format("polled"), database="app", timeout_s=DELIVERY_S)) > 0)


@scenario(**NATIVE, patient=WRITES_ALONE)
def plain_slots_listed(stage, _note):
    """a slot is converted before its first use, or while it is idle; listed and temporary ones stay as they are"""
    cluster = stage.cluster = stage.new_cluster(kind=NativeCluster)
    cluster.found()
    primary, standby = cluster.data_nodes

    def failover_slots():
        return {name for name, in primary.sql("SELECT slot_name FROM pg_replication_slots WHERE failover")}
    failed(primary.rmctl("config", "set", "--postgresql", "raftmgr.local_slots", "Audit", check=False), "names of slots")
    keep_local(cluster, "audit, test_*")
    with Session(primary) as session:
        for name in ("audit", "audit_2", "aud", "test_1", "idle"):
            session.sql(CREATE.format(name, ""))
        session.sql(CREATE.format("passing", ", true"))
        hold("the first read finds a failover slot", session.sql(
            f"{CREATE.format('read', '')}; {READ.format('read')}; SELECT failover FROM pg_replication_slots"
            " WHERE slot_name = 'read'")[-1] == ["t"])
        converted = {"audit_2", "aud", "idle", "read"}
        wait_for("the conversions", lambda: failover_slots() == converted, DELIVERY_S, 0.2)
        stays("the other slots", lambda: failover_slots() == converted, QUIET_S, 0.3)
    keep_local(cluster, "audit")
    wait_for("the slot that has left the list", lambda: has_slot(primary, "test_1", "failover"), DELIVERY_S, 0.2)
    insert(primary)
    block_port(primary.host, f"{primary.pg_port} ip saddr {standby.host.address}", established=True)
    primary.sql(UNCONFIRMED, database="app")
    hold("an exception waits for no standby", primary.value(READ.format("audit"), database="app", timeout_s=QUIET_S) == "2")
    primary.host.heal()
    cluster.wait_settled()


@scenario(**NATIVE, patient=WRITES_ALONE)
def plain_slot_database_dropped(stage, _note):
    """a standby survives the drop of a database whose idle slot it is still trying to copy, and copies the other slots"""
    cluster, subscription = found_with_subscriber(stage)
    primary, standby = cluster.data_nodes
    keep_local(cluster, "forgotten")
    for database in ("tenant", "other"):
        primary.sql(f"CREATE DATABASE {database}", timeout_s=DELIVERY_S)
    primary.sql(CREATE.format("forgotten", ""), database="tenant")
    subscription.check_rows()
    subscription.move_copies()  # the standby can no longer keep what the idle slot needs
    keep_local(cluster, "")
    wait_for("the unfinished copy", lambda: has_slot(standby, "forgotten", "temporary"), COPY_S, 0.2)
    before, copier = standby.postmaster(), standby.value(COPIER)

    def wait_dropped(database):
        wait_for("the drop on the standby", lambda: not standby.sql(f"SELECT 1 FROM pg_database WHERE datname = '{database}'"),
                 DELIVERY_S, 0.2)
    primary.sql("DROP DATABASE other", timeout_s=DELIVERY_S)
    wait_dropped("other")
    hold("another database does not disturb the copying", standby.value(COPIER) == copier)
    standby.host.signal(int(copier), signal.SIGSTOP)    # it sleeps for up to 30 s, and could wake up just in time
    try:
        primary.sql("DROP DATABASE tenant", timeout_s=DELIVERY_S)
        stays("the standby's replay", lambda: not standby.host.count_in("is active for PID", "log", "postgresql.log"),
              QUIET_S, 0.3)
    finally:
        standby.host.signal(int(copier), signal.SIGCONT)
    wait_dropped("tenant")
    hold("the standby has kept running", standby.postmaster() == before)
    hold("the copy is gone", not has_slot(standby, "forgotten"))
    subscription.move_copies()


@variant("plain_slot_alone_single", "on a cluster of one node", given={"single": True})
@scenario(**NATIVE)
def plain_slot_alone(stage, note, single=False):
    """pg_recvlogical and a reader by SQL go on while the only standby is down"""
    cluster = stage.cluster = stage.new_cluster(kind=NativeCluster, **({"data": 1, "witnesses": 0} if single else {}))
    cluster.found()
    primary = cluster.primary()
    primary.sql(CREATE.format("polled", ""), database="app")
    cluster.client.start([f"{cluster.pg}/pg_recvlogical", "--create-slot", "--start", "-S", "streamed", "-f", "-", "-d",
                          f"{primary.conninfo} dbname=app password={cluster.password}"], "changes.log")
    wait_for("the stream", lambda: has_slot(primary, "streamed", "active AND confirmed_flush_lsn IS NOT NULL"), DELIVERY_S, 0.2)
    for standby in cluster.data_nodes[1:]:
        standby.host.kill()
    insert(primary)
    begun = time.monotonic()
    hold("SQL reads the row", primary.value(READ.format("polled"), database="app", timeout_s=DELIVERY_S) == "1")
    wait_for("the row in the stream", lambda: cluster.client.count_in("live_rows: INSERT", "changes.log"), DELIVERY_S, 0.1)
    note(f"{time.monotonic() - begun:.1f} s after the commit")
