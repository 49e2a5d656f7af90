"""From PostgreSQL 17 on, a logical slot survives a failover without any option, unless it is listed as an exception."""

from checks import failed, hold
from helpers.logical import (DELIVERY_S, NATIVE, NativeCluster, found_with_subscriber, has_slot, ids_on, insert, keep_local,
                             wait_copies)
from injectors import block_port
from patience import WRITES_ALONE
from session import Session
from shell import stays, wait_for
from trial import scenario

QUIET_S = 1.5
CREATE = "SELECT pg_create_logical_replication_slot('{}', 'test_decoding'{})"
READ = "SELECT count(*) FROM pg_logical_slot_get_changes('{}', NULL, NULL) WHERE data LIKE 'table public.live_rows: INSERT%'"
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
