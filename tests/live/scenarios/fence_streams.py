"""The fence module holds up no walsender longer than PostgreSQL would, and no pooler longer than the lease is gone."""

import os
import signal

from helpers.fence import ANSWER_S, Session, reader_states, start_reader, wait_closed, wait_waiting
from helpers.poolers import Pooler
from patience import COMMITS_WAIT
from shell import Failure, ms, now_us, wait_for
from trial import scenario

LOGIN_RETRY_S = 15  # PgBouncer's default


@scenario(durability=None, bare="it counts the replication clients")
def frozen_reader_times_out(stage, _note):
    """a replication client freezes while more WAL comes than its socket takes: wal_sender_timeout ends its walsender"""
    cluster = stage.new_cluster(fence_module="on")
    cluster.found()
    primary = cluster.primary()
    reader = start_reader(primary, "pg_receivewal", "-D", cluster.client.mkdir("wal"),
                          options="options='-c wal_sender_timeout=6s'")
    reader.send_signal(signal.SIGSTOP)
    try:
        primary.sql("SELECT count(pg_logical_emit_message(true, 'test', repeat('x', 1000000))) FROM generate_series(1, 30)")
        wait_for("the end of the walsender", lambda: not reader_states(primary), ANSWER_S)
    finally:
        reader.kill()


@scenario(durability=None, bare="it holds the only standby up", patient=COMMITS_WAIT)
def subscriber_holds_up_no_shutdown(stage, _note):
    """a fast shutdown ends a commit that no standby has: the shutdown ends, though a logical client may not get that commit"""
    def decode(node):
        with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="utf-8") as file:
            file.write("wal_level = logical\n")

    cluster = stage.new_cluster(fence_module="on", durability="strict")
    cluster.before_first_start = decode
    cluster.found()
    cluster.claim_tested = True  # a failover would take a minute
    primary, standby = cluster.data_nodes
    start_reader(primary, "pg_recvlogical", "--slot=reader", "--create-slot", "--start", "--file=-")
    standby.host.kill()
    Session(primary).send("CREATE TABLE unconfirmed ()")
    wait_waiting(primary)
    ended = primary.host.count_in("database system is shut down", "log", "postgresql.log")
    postmaster = primary.postmaster()
    primary.kill_postmaster(signal.SIGINT)
    wait_for("the end of the shutdown", lambda: postmaster not in primary.postgres_pids(), ANSWER_S / 2)
    wait_for("the log to say so",
             lambda: primary.host.count_in("database system is shut down", "log", "postgresql.log") > ended, ANSWER_S)


@scenario(root=True, program="pgbouncer", fence_module="on", fence_module_grace="1min")
def pooler_after_a_gap(trial):
    """the primary refuses a login of PgBouncer while it has no lease: clients are served as soon as the lease is back"""
    primary, others = trial.primary, trial.cluster.others(trial.primary)
    client, psql = trial.cluster.client, os.path.join(trial.cluster.pg, "psql")
    pooler = Pooler(trial.cluster)
    try:
        show = [psql, "-XAt", "-c", "SHOW CONFIG", f"{pooler.console} dbname=pgbouncer"]
        wait_for("PgBouncer to have its own settings",
                 lambda: f"server_login_retry|{LOGIN_RETRY_S}|" in client.run(show).stdout, ANSWER_S, 0.5)
        trial.fault(now_us())
        for node in others:
            node.host.freeze()
        try:
            wait_closed(primary)
            client.start([psql, "-X", "-c", "SELECT", pooler.conninfo], "early.log", group="clients")
            pooler.wait_log("has no lease")
        finally:
            for node in others:
                node.host.thaw()
        trial.writes_again(1)
        back_us = now_us()
        pooler.wait_led(primary, 2 * LOGIN_RETRY_S)
        if now_us() - back_us > LOGIN_RETRY_S / 2 * 1e6:
            raise Failure(f"PgBouncer served no client for {ms(now_us() - back_us)} after the lease was back")
        trial.no_failover()
    finally:
        pooler.close()
