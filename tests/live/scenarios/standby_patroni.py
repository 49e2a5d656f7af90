"""A standby cluster as the way from Patroni to raftmgr."""

import patroni_region
from acks import Writer, stored_ids
from checks import hold
from regions import (FOLLOW_S, OWN, TAG, ask, check_follows, confirmed, insert, last_checkpoint, rows, standby_cluster,
                     wait_rows)
from shell import now_us, wait_for
from trial import scenario, variant


@variant("source_patroni_forced", "with a forced promotion at the end", {"planned": False})
@scenario(root=True, program=patroni_region.PATRONI, **OWN)
def source_patroni(stage, _note, planned=True):
    """It follows Patroni across a switchover and a failover under load, and then takes over."""
    slots = {f"rmctl_follower_{TAG}_{number}": {"type": "physical"} for number in (1, 2)}
    source = patroni_region.source(stage, slots=slots, primary_start_timeout=0)
    first, second = source.nodes
    region = standby_cluster(source)
    writer = Writer(source, 1, source.nodes, pause_ms=20, limit_ms=2000)
    writer.wait_acks(10)
    patroni_region.ask(first, "/switchover", "POST", {"leader": first.name, "candidate": second.name})
    wait_for("the old primary to stream", lambda: first.sql("SELECT 1 FROM pg_stat_wal_receiver"), FOLLOW_S)
    writer.wait_acks(50, now_us(), FOLLOW_S)
    second.host.kill()
    writer.wait_acks(20, now_us(), FOLLOW_S)
    writer.stop()
    check_follows(region, first)
    written = stored_ids(first, [writer])
    if planned:
        patroni_region.ask(first, "/config", "PATCH", {"pause": True})
        wait_for("the pause", lambda: '"pause": true' in patroni_region.ask(first, "/patroni"), FOLLOW_S)
        first.pg_ctl("-w", "stop")
        ask(region.nodes[0], "cluster", "promote", "--source-end", last_checkpoint(first))
    else:
        first.host.kill()
        confirmed(region.nodes[0], "cluster", "promote")
    hold("all rows have moved", written and stored_ids(region.primary(), [writer]) == written)
    insert(region.primary(), 1, "new")
    wait_rows(region.data_nodes, rows(region.primary()))
