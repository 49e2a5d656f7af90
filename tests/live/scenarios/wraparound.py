"""A database whose transaction IDs or multixact members are used up, because VACUUM was hindered for too long."""

import contextlib
import os

import named_problems
from acks import wait_caught_up
from helpers.control_data import SAY_S, XIDS_LEFT, add_member_files, use_up_multixact_members, use_up_transaction_ids
from helpers.mistakes import fails
from helpers.sessions import HELD_S
from shell import Failure, ms, now_us, stays, wait_for
from trial import Trial, scenario

MULTIXACT = "BEGIN; SELECT FROM parent FOR KEY SHARE; SAVEPOINT a; SELECT FROM parent FOR UPDATE; COMMIT"
SURVEY_S = 90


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


@scenario(durability=(), bare="pg_resetwal breaks the archive and the slots", min_pg=14, max_pg=18)
def multixact_members_used_up(stage, note):
    """no members are left, and autovacuum crawls: status says so, and its steps also reach template0"""
    cluster = stage.new_cluster(1, 0)
    node, = cluster.nodes
    node.configure()
    cluster.initdb(node)
    node.sql(f"CREATE TABLE parent AS SELECT 1 AS id; {MULTIXACT}; TRUNCATE parent; INSERT INTO parent VALUES (1)", "app")
    for setting in ("autovacuum_naptime = '2000000s'", "autovacuum_vacuum_cost_delay = 100", "autovacuum_vacuum_cost_limit = 1"):
        node.sql(f"ALTER SYSTEM SET {setting}")
    node.pg_ctl("-w", "stop")
    use_up_multixact_members(node, left=20)
    cluster.start_plain(node)
    cluster.begin(node)
    add_member_files(node)
    with contextlib.suppress(Failure):
        node.sql("; ".join([MULTIXACT] * 20), "app")
    fails(node, "limit exceeded", MULTIXACT)

    def vacuum():
        node.host.run([os.path.join(cluster.pg, "vacuumdb"), *node.psql("")[2:-2], "--all", "--freeze"], timeout_s=SURVEY_S)

    named_problems.wait(node, "ids_run_out", within_s=SURVEY_S, quotes=["after 0 more multixact members", "--all --freeze"])
    vacuum()
    note(named_problems.wait(node, "ids_run_out", within_s=SURVEY_S, quotes=["template0", "ALLOW_CONNECTIONS"])["text"])
    node.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS true")
    vacuum()
    node.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS false")
    node.sql(MULTIXACT, "app")
    named_problems.wait_gone(node, "ids_run_out", within_s=SURVEY_S)
