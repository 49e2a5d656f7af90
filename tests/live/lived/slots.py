"""The check that nothing holds the cluster back: VACUUM removes dead rows, and each slot lets go of old WAL.

A slot has a reason if it moves. A slot of another program that is left on a standby cannot move: status has to name it,
and then the operator drops it.
"""

from shell import Failure, wait_for

VACUUM_S = 30
MOVE_S = 70     # a left logical slot is named after 30 s, and a slot on a standby may have to wait for one on the primary
LOOK_S = 1


class Mark:
    """Rows that have just died, and the position and the transaction that all slots have to pass."""

    def __init__(self, cluster):
        self.failure = None
        try:
            self.primary = cluster.wait_primary()
            self.primary.script("SET default_transaction_read_only = off", "DROP TABLE IF EXISTS dead_rows",
                                "CREATE TABLE dead_rows WITH (autovacuum_enabled = off) AS SELECT generate_series(1, 1000)",
                                "DELETE FROM dead_rows", database="app")
            self.position, self.xid = self.primary.sql("SELECT pg_current_wal_lsn(), txid_current() % 4294967296")[0]
            cluster.receiver.start(self.primary)
            cluster.subscriber.look_after(self.primary)
            checkpoint(cluster, self.primary)
        except Failure as failure:
            self.failure = failure


def checkpoint(cluster, primary):
    """What time would bring: a slot moves only at the end of a segment, at a checkpoint or with a new transaction."""
    primary.script("SELECT txid_current()", "CHECKPOINT", "SELECT pg_switch_wal()")
    for node in cluster.data_nodes:
        if node is not primary:
            node.sql("CHECKPOINT", timeout_s=30)


def vacuumed(primary):
    """VACUUM cuts a table off after its last row that anybody may still see."""
    if primary.script("SET default_transaction_read_only = off", "VACUUM dead_rows", "SELECT pg_relation_size('dead_rows')",
                      database="app") != "0":
        raise Failure("they are dead but not yet removable")
    return True


def slots_behind(node, mark):
    return node.sql("SELECT slot_name, restart_lsn, xmin, catalog_xmin, active FROM pg_replication_slots"
                    f" WHERE wal_status IS DISTINCT FROM 'lost' AND (restart_lsn < '{mark.position}'"
                    f" OR greatest(age(xmin), age(catalog_xmin)) >= age('{mark.xid}'::xid))")


def drop_if_named(cluster, node, name):
    """Drops the subscriber's former slot on a standby, if status names it as a problem of that node."""
    members = (node.status() or {}).get("members") or []
    problems = [text for member in members if member["node_id"] == node.number for text in member["problems"]]
    if name == cluster.subscriber.SLOT and any(name in text for text in problems):
        node.sql(f"SELECT pg_drop_replication_slot('{name}')")


def moved(cluster, mark):
    behind = []
    for node in cluster.data_nodes:
        for name, position, xmin, catalog_xmin, active in slots_behind(node, mark):
            behind.append(f"\n  {node.name}: {name} at {position}, xmin {xmin or '-'}, catalog_xmin {catalog_xmin or '-'}"
                          f"{'' if active == 't' else ', not in use'}")
            if node is not mark.primary:
                drop_if_named(cluster, node, name)
    if behind:
        checkpoint(cluster, mark.primary)
        raise Failure("".join(behind))
    return True


def check(cluster, mark):
    """VACUUM removes dead rows, no slot holds WAL without a reason, and the subscriber is served."""
    if mark.failure:
        raise mark.failure
    complaints = []
    for part in (lambda: wait_for("VACUUM to remove 1000 rows", lambda: vacuumed(mark.primary), VACUUM_S, 1),
                 lambda: wait_for(f"all slots to pass {mark.position} and transaction {mark.xid}",
                                  lambda: moved(cluster, mark), MOVE_S, LOOK_S),
                 lambda: cluster.subscriber.check_rows(mark.primary)):
        try:
            part()
        except Failure as failure:
            complaints.append(str(failure))
    if complaints:
        raise Failure("\n  ".join(complaints))
