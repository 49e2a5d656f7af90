"""A database whose transaction IDs are used up, because VACUUM was hindered for too long."""

from acks import wait_caught_up
from helpers.control_data import SAY_S, XIDS_LEFT, use_up_transaction_ids
from helpers.sessions import HELD_S
from shell import ms, now_us, stays, wait_for
from trial import Trial, scenario


# The pg_resetwal of PostgreSQL 13 moves the oldest transaction too.
@scenario(durability=(), bare="pg_resetwal breaks the archive and the slots", min_pg=14)
def transaction_ids_used_up(stage, note):
    """VACUUM was hindered until no transaction IDs are left: no failover, status says why, and VACUUM ends it"""
    cluster = stage.new_cluster()
    first = cluster.nodes[0]
    for node in cluster.nodes:
        node.configure(join=[] if node is first else [first])
    cluster.initdb(first)
    first.sql("ALTER SYSTEM SET autovacuum_naptime = '2000000s'", database="postgres")
    first.pg_ctl("-w", "stop")
    use_up_transaction_ids(first)
    cluster.start_plain(first)
    cluster.begin(first)
    for node in cluster.nodes[1:]:
        cluster.join(node)
    cluster.wait_settled()
    token = cluster.status()["primary"]["token"]
    first.sql(f"DO $$ BEGIN FOR i IN 1..{XIDS_LEFT} LOOP BEGIN PERFORM pg_logical_emit_message(true, '', '');"
              " EXCEPTION WHEN program_limit_exceeded THEN EXIT; END; END LOOP; END $$", timeout_s=60)
    wait_for("status to name the cause", lambda: "vacuumdb --all" in first.status_text(), SAY_S)
    begun_us = now_us()
    stays("the primary", lambda: cluster.status()["primary"]["token"] == token, HELD_S)
    first.sql("ALTER SYSTEM SET autovacuum_naptime = '1s'")
    first.sql("SELECT pg_reload_conf()")
    wait_for("autovacuum to end the outage", lambda: "accepts writes" in first.status_text(), SAY_S)
    note(f"writes continue {ms(now_us() - begun_us)} after status has named the cause")
    trial = Trial(cluster, "quorum", note)  # PostgreSQL warned its clients before, so that no commit counted
    try:
        trial.fault(now_us())
        # A standby learns the new limit from a checkpoint. If it is promoted earlier, it refuses writes again.
        first.sql("CHECKPOINT", timeout_s=60)
        wait_caught_up(cluster, trial.standbys)
        trial.finish()
    finally:
        trial.stop()
