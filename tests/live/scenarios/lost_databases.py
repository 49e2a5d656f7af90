"""A node that lacks the files of a database is named and not elected. Databases that are dropped or moved are not."""

import glob
import os
import re
import shutil
import signal
import time

import named_problems
from checks import hold, wait_says
from helpers.mistakes import fails
from helpers.shop import LOST, WAIT_S, checkpoint, folder_of, found
from session import Session
from shell import stays, wait_for
from trial import scenario
from wal import is_well

BARE = "it deletes the files of a database"
TWO_SURVEYS_S = 36


def delete_files(node, pattern="*"):
    for path in glob.glob(os.path.join(folder_of(node), pattern)):
        os.remove(path)


def check_rows(node):
    hold(f"{node.name} has the rows", node.value("SELECT count(*) FROM orders", database="shop") == "100")


@scenario(durability=(), bare=BARE)
def database_lost(stage, note):
    """status names a primary that has lost a database's files, and its commands repair it: a switchover, then a rebuild"""
    primary, standby = found(stage)
    witness, = primary.cluster.witnesses
    delete_files(primary)
    fails(primary, "not a valid data directory", database="shop")
    note(named_problems.wait(witness, LOST, primary, WAIT_S, quotes=["shop"])["text"])
    named_problems.wait(witness, "client_errors", primary, quotes=["1 login to database shop"])
    hold("status exits with 25", witness.rmctl("status", check=False).returncode == 25)
    hold("no rebuild is offered yet", "node reinit" not in witness.status_text())
    hold("nothing has moved by itself", primary.cluster.primary() is primary)
    named_problems.follow(witness, "database_on_standby", primary)
    check_rows(standby)
    named_problems.wait(witness, "database_on_primary", primary, command=True)
    hold("the outlook warns", f"NOT SURVIVABLE: {primary.name} lacks the files" in " ".join(witness.status_text().split()))
    named_problems.follow(witness, "database_on_primary", primary)
    primary.cluster.wait_settled()
    check_rows(primary)
    is_well(witness)


@scenario(durability=(), bare=BARE)
def database_lost_beside_table(stage, _note):
    """no rebuild is offered for a standby that lacks a database, but has the only copy of a table that the primary has lost"""
    primary, standby = found(stage)
    os.remove(os.path.join(primary.data, primary.value("SELECT pg_relation_filepath('orders')", database="shop")))
    fails(primary, "could not open file", "TABLE orders", database="shop")
    shutil.rmtree(folder_of(standby, "app"))
    row = named_problems.wait(primary, "database_on_primary", standby, WAIT_S)
    hold(f"the command is withheld: {row}", not row["command"] and "errors from its data files" in row["text"])
    hold("status names the primary", "data_suspect" in named_problems.names(primary, primary))
    check_rows(standby)


@scenario(durability=(), root=True, bare=BARE)
def database_lost_is_not_elected(stage, _note):
    """a failover prefers the standby that has all databases, and one that lacks some needs a code, even if no other is left"""
    primary, damaged, sound = found(stage, data=3, witnesses=2)
    cluster, witness = primary.cluster, primary.cluster.witnesses[0]

    def next_primary():
        return next((row["node_id"] for row in witness.status()["candidates"] if row["rank"] == 1), None)

    wait_for("the usual order", lambda: next_primary() == damaged.number, WAIT_S)
    shutil.rmtree(folder_of(damaged))
    fails(damaged, "does not exist", database="shop")
    named_problems.wait(witness, LOST, damaged, WAIT_S, quotes=["shop"])
    named_problems.wait(witness, "client_errors", damaged, quotes=["directory of the database is missing"])
    hold("it is no candidate", next_primary() == sound.number)
    primary.host.freeze()
    hold("the sound standby is elected", cluster.wait_primary(primary, WAIT_S) is sound)
    check_rows(sound)

    wait_for("a synchronous standby alone", lambda: [row["k"] for row in witness.status()["requirements"]] == [1], WAIT_S)
    delete_files(sound, "[0-9]*")
    named_problems.wait(witness, LOST, sound, WAIT_S, quotes=["shop"])
    offered = named_problems.names(witness) & {"database_on_standby", "database_on_primary"}
    hold(f"no command is offered while no node has the files: {offered}", not offered)
    wait_for("a synchronous standby", lambda: [[damaged.name]] == sound.sql(
        "SELECT application_name FROM pg_stat_replication WHERE sync_state <> 'async'"), WAIT_S)
    sound.host.freeze()
    damaged.stop_daemon(signal.SIGKILL)
    damaged.start_daemon()
    wait_says(damaged, "rmctl standby promote", "lacks the files of a database, so only an operator", deadline_s=WAIT_S)
    stays("the failover waits", damaged.in_recovery, 3, 0.5)
    code = re.search(r"--confirm=\w+", damaged.rmctl("standby", "promote", check=False).stderr)
    damaged.rmctl("standby", "promote", code.group(), timeout_s=WAIT_S)
    wait_for("the last standby to be promoted", lambda: damaged.in_recovery() is False, WAIT_S)


@scenario(durability=(), bare=BARE)
def databases_come_and_go(stage, note):
    """databases that are created, dropped, moved, rewritten or invalid are not called lost, nor on a delayed or paused standby"""
    primary, standby, delayed = found(stage, data=3, witnesses=0)
    with Session(primary, "postgres", WAIT_S) as session:
        session.sql("SET allow_in_place_tablespaces = on")
        session.sql("CREATE TABLESPACE other LOCATION ''")
        session.sql("CREATE DATABASE invalid")
        session.sql("CREATE DATABASE late")
        session.sql("UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'invalid'")
        checkpoint(primary, standby, delayed)
        for node in (primary, standby, delayed):
            shutil.rmtree(folder_of(node, "invalid"))
        primary.rmctl("member", "set", delayed.name, "recovery_min_apply_delay", "1h")
        wait_for("the delay", lambda: delayed.value("SHOW recovery_min_apply_delay") != "0", WAIT_S)
        session.sql("DROP DATABASE late")

        def nothing_is_lost():
            shown = named_problems.names(primary) & {LOST, "client_errors"}
            hold(f"status shows no loss: {primary.status_text() if shown else ''}", not shown)
            return True

        rounds, end = 0, time.monotonic() + TWO_SURVEYS_S
        while time.monotonic() < end:
            rounds += 1
            standby.sql("SELECT pg_wal_replay_pause()" if rounds % 3 == 1 else "SELECT pg_wal_replay_resume()")
            for statement in ("CREATE DATABASE brief", "ALTER DATABASE shop SET TABLESPACE other", "DROP DATABASE brief",
                              "ALTER DATABASE shop SET TABLESPACE pg_default"):
                session.sql(statement)
                nothing_is_lost()
            primary.sql("VACUUM FULL pg_class", database="shop")
        standby.sql("SELECT pg_wal_replay_resume()")
        session.sql("ALTER DATABASE shop SET TABLESPACE other")
        stays("no loss", nothing_is_lost, 3, 0.5)
        note(f"{rounds} rounds")

    checkpoint(primary, standby)
    moved, = glob.glob(f"{standby.data}/pg_tblspc/*/PG_*/*/PG_VERSION")
    os.rename(moved, moved + ".away")
    named_problems.wait(primary, LOST, standby, WAIT_S, quotes=["database shop,"])
    named = [row["node_id"] for row in named_problems.rows(primary) if row["name"] == LOST]
    hold("only that node is named", named == [standby.number])
    os.rename(moved + ".away", moved)
    named_problems.wait_gone(primary, LOST, within_s=WAIT_S)


@scenario(durability=(), bare=BARE)
def database_dropped_slowly(stage, _note):
    """a database is not called lost while its row is being deleted, but it is if that transaction rolls back"""
    primary, standby = found(stage)

    def survey_now():
        primary.rmctl("switchover", standby.name, "--dry-run", check=False, timeout_s=WAIT_S)

    with Session(primary, "postgres", WAIT_S) as session:
        # DROP DATABASE did this before PostgreSQL 15.4, and could take long to remove the files.
        session.sql("BEGIN")
        session.sql("DELETE FROM pg_database WHERE datname = 'shop'")
        checkpoint(primary, standby)
        for node in (primary, standby):
            delete_files(node)
        survey_now()
        stays("no loss", lambda: LOST not in named_problems.names(primary), 10, 1)
        session.sql("ROLLBACK")
    checkpoint(primary, standby)
    survey_now()
    for node in (primary, standby):
        named_problems.wait(primary, LOST, node, WAIT_S, quotes=["shop"])
