"""A source that raftmgr manages comes to no harm from a standby cluster."""

from regions import FOLLOW_S, OWN, check_follows, conninfo, standby_cluster
from shell import stays, wait_for
from trial import scenario
from wal import position, write_segments

STREAMS = "SELECT slot_name FROM pg_replication_slots WHERE active AND slot_name ~ 'follower_'"


@scenario(**OWN)
def source_standby_is_left(stage, _note):
    """The slot on a standby that the node has left keeps only the WAL since the primary's last checkpoint."""
    source = stage.new_cluster(2, 0)
    source.found()
    primary, standby = source.data_nodes
    region = standby_cluster(source, 1, 0, ("--source", conninfo([standby])))
    slot = wait_for("the stream", lambda: standby.sql(STREAMS), FOLLOW_S)[0][0]
    stays("the stream", lambda: standby.sql(STREAMS), 5)    # until the source's raftmgrd has seen it
    region.nodes[0].rmctl("cluster", "follow", "--source", conninfo(source.data_nodes), timeout_s=FOLLOW_S)
    wait_for("the move", lambda: primary.sql(STREAMS), FOLLOW_S)
    write_segments(primary, 4)
    mark = int(primary.value("SELECT pg_current_wal_lsn() - '0/0'"))
    primary.sql("CHECKPOINT", timeout_s=FOLLOW_S)
    check_follows(region, primary)
    wait_for("the standby to release its WAL", lambda: position(standby, slot) >= mark, FOLLOW_S, 0.5)
    write_segments(primary, 4)
    check_follows(region, primary)
    stays("the WAL for a rewind", lambda: position(standby, slot) <= position(primary, "raftmgr_rewind"), 6)
