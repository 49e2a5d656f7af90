"""What clients of the old primary can read while it stops: no row that the failover then loses."""

from helpers.sessions import MAKE_TABLE, LocalSessions
from shell import Failure
from trial import scenario, variant

LEASE = {"failure_timeout": "1s", "lease_ttl": "2s"}


@variant("reads-last-long", "with 50 cuts", given={"cuts": 50}, long=True)
@scenario(root=True, **LEASE, unfenced="it tests the order in which the guard ends processes")
def reads_last(trial, cuts=6):
    """a primary that is cut off shows its local clients no row that the failover loses"""
    # Cuts the primary off from everything but its local clients, again and again. Compares what they have read.
    cluster = trial.cluster
    trial.primary.sql(MAKE_TABLE, database="app")
    for number in range(cuts):
        primary = cluster.wait_settled()
        local = LocalSessions(primary, number)
        try:
            trial.fault(primary.host.cut([node.host for node in cluster.others(primary)] + [cluster.client]))
            new = cluster.wait_primary(not_node=primary)
            local.wait_ended()
        finally:
            local.kill()
        lost = local.ids() - {int(row[0]) for row in new.sql("SELECT id FROM read_rows", database="app")}
        if lost:
            raise Failure(f"cut {number + 1}: clients of {primary.name} read rows that {new.name} does not have: "
                          f"{sorted(lost)}")
        primary.host.heal()
    trial.note(f"{cuts} cuts")
