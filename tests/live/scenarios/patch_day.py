"""PostgreSQL is updated under running servers, with the two minor versions that `make test-patch-day` unpacks."""

import glob
import os
import re
import shutil
from pathlib import Path

import named_problems
from acks import Load, lost_rows
from checks import expect, hold
from helpers.logical import LogicalCluster
from shell import Failure, build_directory, now_us, stays, wait_for
from trial import scenario, variant

MINORS = os.path.join(build_directory(), "minors")
NEW_POSTGRES = (glob.glob(f"{MINORS}/new/usr/lib/postgresql/*/bin/postgres") or [f"{MINORS}/new"])[0]
OPTIONS = {"long": True, "durability": (), "program": MINORS + "/new/usr/lib/postgresql/{major}/bin/postgres",
           "bare": "each host has its own PostgreSQL binaries"}
WAIT_S = 120
QUIET_S = 10
TRIGGER = ("CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';"
           "CREATE TRIGGER pass BEFORE INSERT ON live_rows FOR EACH ROW EXECUTE FUNCTION pass()")


def install(node, version):
    """Replaces each file by a rename, as dpkg does. Returns the directory of the binaries."""
    def replace(source, target):
        os.replace(shutil.copy(source, target + ".dpkg-new"), target)
    for part in ("usr/lib/postgresql", "usr/share/postgresql"):
        shutil.copytree(os.path.join(MINORS, version, part), node.host.path(part), copy_function=replace,
                        ignore=shutil.ignore_patterns("bitcode", "man"), dirs_exist_ok=True)
    return glob.glob(node.host.path("usr/lib/postgresql/*/bin"))[0]


def begin(stage, **settings):
    """Returns a cluster of the old version, and a writer whose table has a trigger."""
    cluster = stage.new_cluster(kind=LogicalCluster, **settings)
    for node in reversed(cluster.data_nodes):
        cluster.pg = node.settings["pg_bindir"] = install(node, "old")
    cluster.found()
    cluster.primary().sql(TRIGGER, database="app")
    load = Load(cluster, 0, pinned=False, pause_ms=50, limit_ms=2000)
    load.main.wait_acks(5, now_us(), WAIT_S)
    return cluster, load


def runs_functions(node):
    return node.host.run([*node.psql("app"), "-c", "DO 'BEGIN END'"], check=False).returncode == 0


def update_all(cluster):
    for node in reversed(cluster.data_nodes):
        install(node, "new")
    if runs_functions(cluster.data_nodes[0]):
        raise Failure("these two versions are compatible: choose others with OLD and NEW")


def postmasters(cluster):
    return {node.postmaster() for node in cluster.data_nodes}


def strand_standby(cluster):
    cluster.primary().sql("SELECT pg_terminate_backend(pid) FROM pg_stat_replication")


def check_status(primary):
    """Status says what fails right below its verdict, and monitoring raises an alarm."""
    shown, nagios = (primary.rmctl("status", *options, check=False) for options in ((), ("--nagios",)))
    fails = f"Triggers and functions can fail in new sessions on {primary.name}"
    expect(shown.stdout, f"The cluster accepts writes on {primary.name}. {fails}")
    expect(nagios.stdout, "CRITICAL", fails)
    hold("the exit codes are 25 and 2", (shown.returncode, nagios.returncode) == (25, 2))


def check_end(cluster, load, note, moved=False):
    """Both servers work, and no row is lost. moved: an operator's command has switched over."""
    first, second = cluster.data_nodes
    wait_for("PL/pgSQL to work on all nodes", lambda: runs_functions(first) and runs_functions(second), WAIT_S, 1)
    wait_for("status to exit with 0", lambda: first.rmctl("status", check=False).returncode == 0, WAIT_S, 1)
    servers = postmasters(cluster)
    stays("the same servers", lambda: postmasters(cluster) == servers, QUIET_S, 0.5)
    load.main.wait_acks(5, now_us(), WAIT_S)
    load.stop()
    events = [event["event"] for event in first.ask("cluster_event", limit=0)["events"]]
    expected = second if moved else first
    if cluster.primary() is not expected or any("failover" in event for event in events) or lost_rows(cluster, load):
        raise Failure(f"the wrong node is the primary, or rows are lost: {events}")
    note(f"longest pause of writes: {load.outage_us() / 1e6:.1f} s")


@variant("patch-day-strict", "with durability = strict, and a standby that cannot reconnect", {"strict": True})
@scenario(**OPTIONS)
def patch_day(stage, note, strict=False):
    """an update breaks the libraries of all servers, and the cluster restarts them in place"""
    cluster, load = begin(stage, durability="strict" if strict else "quorum")
    primary, servers = cluster.primary(), postmasters(cluster)
    primary.sql("SELECT pg_create_logical_replication_slot('capture', 'pgoutput')")
    primary.sql("CREATE UNLOGGED TABLE cache AS SELECT generate_series(1, 1000)")
    update_all(cluster)
    if strict:
        strand_standby(cluster)
    wait_for("all servers to restart", lambda: not postmasters(cluster) & {None, *servers}, WAIT_S, 0.5)
    primary = cluster.wait_settled()
    hold("the unlogged rows are there", primary.value("SELECT count(*) FROM cache") == "1000")
    primary.sql("SELECT pg_drop_replication_slot('capture')")
    check_end(cluster, load, note)


def break_library(node, name):
    """Installs the new binary with the old libraries, except for one that needs the new binary."""
    root = Path(node.settings["pg_bindir"]).parent
    for source, target in (("lib/plpgsql.so", f"lib/{name}.so"), ("bin/postgres", "bin/postgres")):
        os.replace(shutil.copy(Path(NEW_POSTGRES).parents[1] / source, root / "new"), root / target)


@scenario(**OPTIONS)
def patch_day_one_library(stage, note):
    """a broken library causes a restart although no session has loaded it, unless it is preloaded"""
    cluster, load = begin(stage)
    primary = cluster.primary()
    primary.write_local_conf("shared_preload_libraries = 'auto_explain'\n")
    primary.rmctl("restart", timeout_s=WAIT_S)
    primary.write_local_conf()
    servers = postmasters(cluster)
    break_library(primary, "auto_explain")
    stays("the same servers", lambda: postmasters(cluster) == servers, QUIET_S, 0.5)
    hold("no failure of triggers is claimed", "can fail" not in primary.status_text())
    break_library(primary, "amcheck")
    wait_for("a restart", lambda: primary.postmaster() not in {None, *servers}, WAIT_S / 3, 0.5)
    check_end(cluster, load, note)


@scenario(**OPTIONS)
def patch_day_by_hand(stage, note):
    """with restart_after_update = off nothing restarts, and the one command that status prints repairs all nodes"""
    cluster, load = begin(stage, durability="strict", restart_after_update="off")
    primary, servers = cluster.primary(), postmasters(cluster)
    update_all(cluster)
    wait_for("status to report the library", lambda: primary.status_text().count("plpgsql.so") == 2, WAIT_S, 0.5)
    check_status(primary)
    strand_standby(cluster)
    stays("the same servers", lambda: postmasters(cluster) == servers, QUIET_S, 0.5)
    shown = primary.rmctl("status", check=False).stdout
    commands = re.findall(r"^ +rmctl ((?:restart|node) ?.*)", shown, re.M)
    if commands != ["restart --pending"]:
        raise Failure(f"status should advise one rolling restart: {shown}")
    named_problems.follow(primary, "library_broken")
    check_end(cluster, load, note, moved=True)


@scenario(**OPTIONS)
def patch_day_harmless(stage, note):
    """an update that breaks no library restarts servers only with restart_after_update = always"""
    cluster, load = begin(stage)
    primary, standby = cluster.data_nodes
    servers = postmasters(cluster)
    install(standby, "old")
    wait_for("advice with the standby's name", lambda: f"rmctl restart {standby.name}" in primary.status_text(), WAIT_S, 0.5)
    install(primary, "old")
    stays("the same servers", lambda: postmasters(cluster) == servers, QUIET_S, 0.5)
    cluster.config_set("restart_after_update", "always")
    wait_for("all servers to restart", lambda: not postmasters(cluster) & servers, WAIT_S, 0.5)
    check_end(cluster, load, note)


@scenario(**OPTIONS)
def patch_day_other_major(stage, note):
    """binaries of another major version could not start the server, so nothing restarts until the right ones are there"""
    cluster, load = begin(stage)
    servers = postmasters(cluster)
    for node in cluster.data_nodes:
        binary = Path(install(node, "new"), "postgres")
        binary.write_bytes(re.sub(rb"(postgres \(PostgreSQL\)) \d\d", rb"\1 99", binary.read_bytes()))
    stays("the same servers", lambda: postmasters(cluster) == servers, 2 * QUIET_S, 0.5)
    update_all(cluster)
    check_end(cluster, load, note)
