"""Logical replication out of the cluster: a subscription goes on after a failover (PostgreSQL 17 and later)."""

from acks import stored_ids
from cluster import server_major
from helpers.logical import LogicalCluster
from shell import Failure, now_us, wait_for
from trial import Trial, scenario

FAILOVER_SLOTS_MAJOR = 17
COPIED = "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'live' AND synced AND NOT temporary"
COPY_S = 60         # a standby looks for changed slots every 0.2 to 30 s
DELIVERY_S = 40     # a subscriber tries a lost connection again every 5 s
FAILOVERS = 2       # the second one needs the slot on the node that had it first


def subscribe(cluster, primary, options):
    """Another server, which subscribes to the writers' table. It finds the primary among all data nodes."""
    subscriber = cluster.stranger(len(cluster.nodes) + 1, "subscriber")
    subscriber.configure()
    cluster.initdb(subscriber)
    hosts = ",".join(node.host.address for node in cluster.data_nodes)
    primary.sql("CREATE PUBLICATION live FOR TABLE live_rows; GRANT SELECT ON live_rows TO repmgr", database="app")
    subscriber.sql(f"CREATE SUBSCRIPTION live CONNECTION 'host={hosts} port={primary.pg_port} dbname=app user=repmgr"
                   f" password={cluster.password} connect_timeout=2 target_session_attrs=read-write'"
                   f" PUBLICATION live {options}", database="app", timeout_s=30)
    return subscriber


def wait_delivery(trial, subscriber):
    """Waits until the subscriber has a row that was sent from now on; returns the seconds that took."""
    begun_us = now_us()
    trial.writes_again()
    row = next(row for row in trial.main.acks() if row.sent_us > begun_us)
    wait_for(f"row {row.id} at the subscriber",
             lambda: subscriber.sql(f"SELECT 1 FROM live_rows WHERE id = {row.id}", database="app"), DELIVERY_S, 0.1)
    return (now_us() - begun_us) / 1e6


def wait_copy(trial):
    """Waits until the standby has a copy of the slot that outlives a promotion."""
    trial.primary = trial.cluster.wait_settled()
    standby = trial.cluster.others(trial.primary, *trial.cluster.witnesses)[0]
    wait_for(f"the slot's copy on {standby.name}", lambda: standby.value(COPIED) == "1", COPY_S, 0.2)
    return standby


def lose_standby(trial, subscriber):
    """The subscriber must not wait for ever for a standby that is lost."""
    wait_copy(trial).host.kill()
    trial.note(f"without the standby: delivered after {wait_delivery(trial, subscriber):.1f} s")
    trial.heal()


def survivable(cluster):
    return ((cluster.status() or {}).get("survivable") or {}).get("one_more_failure")


def lose_primary(trial, subscriber):
    wait_copy(trial)
    wait_for("one more failure to be survivable", lambda: survivable(trial.cluster), COPY_S, 0.1)
    trial.fault(trial.primary.host.kill())
    trial.failover()
    trial.note(f"failover: delivered after {wait_delivery(trial, subscriber):.1f} s")
    trial.heal()


def check_rows(trial, subscriber):
    """The subscriber gets the rows that the cluster has: none is missing, and none was taken back by a failover."""
    def same():
        wanted = stored_ids(trial.cluster.primary(), trial.load.writers)
        found = stored_ids(subscriber, trial.load.writers)
        if wanted != found:
            raise Failure(f"the subscriber lacks {len(wanted - found)} rows, and has {len(found - wanted)} too many")
        return True
    wait_for("the same rows at the subscriber", same, DELIVERY_S, 0.5)


@scenario(durability=(), root=True, bare="it has a subscriber of its own")
def logical_slot(stage, note):
    """a subscription outlives failovers and a lost standby; before PostgreSQL 17, status says that it would not"""
    cluster = stage.cluster = stage.new_cluster(kind=LogicalCluster)
    cluster.found()
    trial = Trial(cluster, "quorum", note)
    trial.fault(now_us())
    copied = server_major() >= FAILOVER_SLOTS_MAJOR
    try:
        subscriber = subscribe(cluster, trial.primary, "WITH (failover = true)" if copied else "")
        wait_delivery(trial, subscriber)
        if copied:
            lose_standby(trial, subscriber)
            for _ in range(FAILOVERS):
                lose_primary(trial, subscriber)
        else:
            wait_for("status to name the slot", lambda: "lose the logical slot 'live'" in trial.primary.status_text(), 20)
        trial.finish(next_failure=False)  # before PostgreSQL 17, a failover loses the subscriber's slot
        check_rows(trial, subscriber)
        trial.renew_load()
        trial.finish()
    finally:
        trial.stop()
