"""Evidence of damage is found in time, lasts until a repair, and cannot be raised by a user or a full quota."""

import os
import shutil

import named_problems
from checks import hold
from cluster import server_major
from helpers import mistakes
from helpers.clones import COPY_S
from helpers.mistakes import fails
from helpers.shop import LOST, WAIT_S, checkpoint, folder_of, found
from session import Session
from shell import Failure, stays, wait_for, write_file
from trial import scenario, variant
from wal import is_well, switch_to

BARE = "it damages files, and compares all notes of status"
PAGES, SUSPECT, UNLOGGED = "checksum_failures", "data_suspect", "unlogged_tables"


def survey(asked, target):
    """A dry run makes all nodes survey their servers."""
    asked.rmctl("switchover", target.name, "--dry-run", check=False, timeout_s=WAIT_S)


def wrap_find(node, script):
    """From now on the node's search for unlogged tables first runs this script."""
    folder = node.host.mkdir("wrappers")
    write_file(f"{folder}/find", f'#!/bin/sh\n{script}\nexec {shutil.which("find")} "$@"\n', 0o755)
    if "PATH" not in node.host.variables:
        node.host.variables["PATH"] = f"{folder}:{node.cluster.place.search_path}"
        node.stop_daemon()
        node.start_daemon()
        node.cluster.wait_settled()


@scenario(durability=(), bare=BARE)
def lost_beside_slow_search(stage, _note):
    """a slow search for unlogged tables delays no report of a lost database, and no copy of that loss is offered"""
    primary, standby = found(stage)
    primary.sql("CREATE UNLOGGED TABLE public.fleeting AS SELECT 1")
    wrap_find(primary, "sleep 6")
    named_problems.wait(primary, UNLOGGED, primary, WAIT_S)
    for node in (standby, primary):
        shutil.rmtree(folder_of(node))

    def both_are_named():
        rows = named_problems.rows(primary)
        offered.update(row["name"] for row in rows if row["name"] in ("database_on_primary", "database_on_standby"))
        return sum(row["name"] == LOST for row in rows) == 2

    offered = set()
    wait_for("both losses", both_are_named, WAIT_S, 0.2)
    hold(f"no command was offered meanwhile: {offered}", not offered)


@variant("search-times-out", "or that times out", {"script": "sleep 70"}, long=True)
@scenario(durability=(), bare=BARE)
def search_fails(stage, _note, script="exit 1"):
    """a search for unlogged tables that fails keeps the note, and one that succeeds without a table ends it"""
    primary, standby = found(stage)
    primary.sql("CREATE UNLOGGED TABLE fleeting AS SELECT 1", database="shop")
    wrap_find(primary, "")
    named_problems.wait(primary, UNLOGGED, primary, WAIT_S, quotes=["shop"])
    wrap_find(primary, script)
    survey(primary, standby)
    stays("the note", lambda: "database shop" in str(named_problems.rows(primary)), 70 if "sleep" in script else 3, 1)
    wrap_find(primary, "")
    primary.sql("DROP TABLE fleeting; CHECKPOINT", database="shop")
    survey(primary, standby)
    named_problems.wait_gone(primary, UNLOGGED, within_s=WAIT_S)
    wrap_find(primary, "exit 1")
    for _ in range(2):
        survey(primary, standby)
    named_problems.wait(primary, UNLOGGED, primary, quotes=["has failed"])


@scenario(durability=(), root=True, bare=BARE)
def users_raise_no_suspicion(stage, note):
    """errors of corruption that a user provokes on sound data, and a file that may not grow, raise no suspicion"""
    primary, standby = found(stage)
    primary.sql("GRANT ALL ON SCHEMA public TO writer; CREATE UNLOGGED TABLE large (t text)", database="app")
    primary.sql(mistakes.LYING, database="app")
    for statement in mistakes.OF_SOUND_DATA:
        try:
            with Session(primary, user="writer") as session:
                session.sql(statement)
        except Failure as error:
            note(str(error))
        else:
            note(f"this version allows: {statement}")
    with Session(primary, timeout_s=WAIT_S) as session:
        primary.host.run(["prlimit", "--pid", session.value("SELECT pg_backend_pid()"), f"--fsize={17 << 20}"])
        try:
            session.sql("INSERT INTO large SELECT repeat('x', 1000) FROM generate_series(1, 30000)")
        except Failure as error:
            note(str(error))
    named_problems.wait(primary, "client_errors", primary, quotes=["File too large"])
    survey(primary, standby)
    hold(f"nothing is suspected: {primary.status_text()}", SUSPECT not in named_problems.names(primary))
    hold("only the limit counts as the server's fault", len(primary.status()["client_errors"]) == 1)

    name = primary.value("SELECT pg_relation_filepath('orders')", database="shop")
    os.remove(os.path.join(primary.data, name))
    fails(primary, "could not open file", "TABLE orders", database="shop")
    named_problems.wait(primary, SUSPECT, primary, quotes=["database shop"])


def damage(node):
    """Corrupts a page of shop, which is not in the server's cache, and removes the database stock."""
    name = os.path.join(node.data, node.value("SELECT pg_relation_filepath('orders')", database="shop"))
    node.rmctl("restart", node.name, timeout_s=COPY_S)
    node.cluster.wait_settled()
    with open(name, "r+b") as file:
        sound = file.read()
        os.pwrite(file.fileno(), b"broken", 8000)
    os.rename((folder := folder_of(node, "stock")), node.host.path("stock"))
    fails(node, "invalid page", "TABLE orders", database="shop")

    def repair():
        with open(name, "r+b") as repaired:
            repaired.write(sound)
        os.rename(node.host.path("stock"), folder)
    return repair


@variant("evidence-ends-with-rebuild", "or until the node is rebuilt", {"rebuilt": True})
@scenario(durability=(), bare=BARE)
def evidence_lasts(stage, _note, rebuilt=False):
    """evidence of damage outlasts a restart of daemon, server and host, and a promotion, until it is repaired in place"""
    primary, standby = found(stage)
    cluster, witness = primary.cluster, primary.cluster.witnesses[0]
    primary.sql("CREATE DATABASE stock" + " STRATEGY file_copy" * (server_major() >= 15), timeout_s=WAIT_S)
    primary.sql("VACUUM FREEZE orders", database="shop")
    checkpoint(primary, standby)
    repair = damage(standby)
    survey(primary, standby)
    for name in (PAGES, SUSPECT, LOST):
        named_problems.wait(witness, name, standby, WAIT_S)

    def is_named(*names):
        missing = set(names) - named_problems.names(standby, standby)
        hold(f"status still shows {missing}", not missing)
        return True

    standby.stop_daemon()
    standby.start_daemon()
    wait_for("the findings", lambda: is_named(PAGES, SUSPECT, LOST), 2.5)  # before the first survey
    standby.host.kill()
    standby.boot()
    cluster.wait_settled()
    standby.sql("SELECT 1", database="shop")
    survey(primary, standby)
    is_named(PAGES, SUSPECT, LOST)
    hold("the sound node is not named", not {PAGES, SUSPECT, LOST} & named_problems.names(witness, primary))
    if rebuilt:
        primary.rmctl("node", "reinit", standby.name, timeout_s=COPY_S)
        cluster.wait_settled()
    else:
        repair()
        survey(primary, standby)
        named_problems.wait_gone(witness, LOST, within_s=WAIT_S)
        switch_to(cluster, standby)
        survey(standby, primary)
        standby.sql("SELECT pg_stat_reset()", database="app")
        survey(standby, primary)
        is_named(PAGES, SUSPECT)
        standby.sql("SELECT pg_stat_reset()", database="shop")
    for name in (PAGES, SUSPECT, LOST):
        named_problems.wait_gone(witness, name, within_s=WAIT_S)
    standby.stop_daemon()
    standby.start_daemon()
    cluster.wait_settled()
    stays("the repair", lambda: not {PAGES, SUSPECT, LOST} & named_problems.names(standby), 4, 0.5)
    is_well(witness)
