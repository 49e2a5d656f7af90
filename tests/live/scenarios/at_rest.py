"""A cluster at rest does little, and notices each change as soon as a busy one does."""

import os
import signal
import time

from disturbances import client_session
from shell import Failure, now_us, wait_for, write_file
from trial import scenario

CALM_S = 12     # after a change, the checks of the configuration go on for some seconds
SLACK_S = 2     # for a busy machine
IDLE = "its application would keep the cluster from resting"


def names(node):
    return {problem["name"] for problem in node.ask("status")["named_problems"]}


@scenario(durability=(), bare=IDLE)
def noticed_at_rest(stage, note):
    """each fault that a periodic check exists for is noticed within that check's interval, also after a quiet time"""
    cluster = stage.new_cluster()
    cluster.found()
    primary, witness = cluster.primary(), cluster.witnesses[0]
    primary.rmctl("config", "set", "--postgresql", "work_mem", "5MB")
    folder = primary.host.mkdir("conf.d")
    primary.write_local_conf(f"include_dir = '{folder}'\n")

    def noticed(what, harm, seen, limit_s, repair=None):
        time.sleep(CALM_S)
        if seen():
            raise Failure(f"{what} is reported before it happens")
        harm()
        begun_us = now_us()
        wait_for(f"{what} to be noticed", seen, limit_s + SLACK_S, 0.1)
        note(f"{what}: {(now_us() - begun_us) / 1e6:.1f} s")
        if repair:
            repair()
            wait_for(f"the end of {what}", lambda: not seen(), 20, 0.2)

    def sql(statement):
        return lambda: primary.host.run([*primary.psql("repmgr"), "-c", "SET default_transaction_read_only = off",
                                         "-c", statement])

    def hindrance(name):
        return lambda: witness.ask("status")["hindrance"] == name
    wrong = os.path.join(folder, "new.conf")
    noticed("an error in a new file", lambda: write_file(wrong, "temp_buffers = much\n"),
            lambda: "new.conf" in witness.status_text(), 4, lambda: os.unlink(wrong))
    noticed("an override", sql("ALTER SYSTEM SET work_mem = '6MB'"),
            lambda: primary.host.count_in("pg.settings_overridden", "daemon.log"), 1)
    noticed("read-only for all roles", sql("ALTER ROLE ALL SET default_transaction_read_only = on"), hindrance("commit"),
            5 + 2, sql("ALTER ROLE ALL RESET default_transaction_read_only"))
    noticed("a refused login", sql("ALTER ROLE repmgr NOLOGIN"), lambda: "own_login_fails" in names(witness), 5 + 6,
            sql("ALTER ROLE repmgr LOGIN"))
    noticed("a stalled postmaster", lambda: primary.kill_postmaster(signal.SIGSTOP), hindrance("stall"), 2 + 4,
            lambda: primary.kill_postmaster(signal.SIGCONT))


@scenario(durability=(), bare=IDLE)
def little_work_at_rest(stage, note):
    """at rest the status session stays and few processes start, yet the first rmctl status shows a new warning"""
    cluster = stage.new_cluster()
    cluster.found()
    primary = cluster.primary()
    cluster.data_nodes[1].rmctl("config", "set", "--postgresql", "log_connections", "on")
    with client_session(primary, "observer") as session:
        def sample():
            return (primary.host.count_in("connection received", "log", "postgresql.log"),
                    session.sql("SELECT pid FROM pg_stat_activity WHERE application_name ~ 'upstream'"))
        time.sleep(2 * CALM_S)
        session.sql("ALTER ROLE writer SET synchronous_commit = off")
        before = sample()
        time.sleep(20)
        after = sample()
    if after[0] - before[0] > 10 or not before[1] or after[1] != before[1]:
        raise Failure(f"connections and the status session have gone from {before} to {after} within 20 s")
    if "role writer" not in " ".join(cluster.witnesses[0].rmctl("status", check=False).stdout.split()):
        raise Failure("the first status lacks a setting that is 20 s old")
    note(f"{after[0] - before[0]} connections in 20 s")
