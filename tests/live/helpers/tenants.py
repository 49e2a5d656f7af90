"""One logical slot for each of many tenants. One statement consumes them all, which costs far less than their walsenders."""

from helpers.logical import COPY_S, NativeCluster, insert
from shell import wait_for

STATEMENT_S = 120


class TenantCluster(NativeCluster):
    """Its servers have room for a slot of each tenant."""

    more_settings = "max_replication_slots = 600\n"


def tenant(number):
    return f"tenant_{number:03}"


def create(primary, numbers, failover=True):
    names = ",".join(map(tenant, numbers))
    primary.sql(f"SELECT count(pg_create_logical_replication_slot(name, 'test_decoding', failover => {failover}))"
                f" FROM unnest('{{{names}}}'::name[]) AS name", database="app", timeout_s=STATEMENT_S)


def consume(primary, condition="true"):
    """Confirms all changes for the tenants' slots that meet the condition."""
    primary.sql("SELECT count(pg_replication_slot_advance(slot_name, pg_current_wal_flush_lsn())) FROM pg_replication_slots"
                f" WHERE slot_name ~ '^tenant_' AND {condition}", database="app", timeout_s=STATEMENT_S)


def usable(node, condition="true"):
    """The names of the tenants' slots on this node that a consumer could use, after a promotion if need be."""
    return {name for name, in node.sql("SELECT slot_name FROM pg_replication_slots WHERE slot_name ~ '^tenant_' AND NOT temporary"
                                       f" AND invalidation_reason IS NULL AND {condition}")}


def wait_copied(cluster, standbys=None, condition="true"):
    """Consumes the slots that meet the condition, until each standby has copies that are beyond the present end of WAL."""
    primary = cluster.wait_primary()
    wanted = usable(primary, condition)
    position = primary.value("SELECT pg_current_wal_lsn()")

    def copied():
        insert(primary)
        primary.sql("SELECT pg_log_standby_snapshot()")
        consume(primary, condition)
        return all(wanted <= usable(node, f"confirmed_flush_lsn > '{position}'")
                   for node in standbys or cluster.data_nodes)
    wait_for(f"the copies of {len(wanted)} slots", copied, 2 * COPY_S, 2)


def states(node):
    """The names of the logical slots in status, by their states."""
    found = {}
    for slot in node.status()["logical_slots"]:
        found.setdefault(slot["state"], set()).add(slot["name"])
    return found
