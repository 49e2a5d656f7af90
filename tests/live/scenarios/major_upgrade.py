"""rmctl upgrade: the cluster goes to a new major version of PostgreSQL, under load."""

import contextlib
import glob
import os
import re

import majors
from acks import longest_gap, wait_caught_up
from checks import expect, failed
from cluster import bindir_of_major
from helpers.emergencies import go_on_alone
from helpers.major_upgrades import needs
from helpers.poolers import Bench, Pooler
from lived.neighbours import FAILOVER_SLOTS_MAJOR, has_slot
from shell import Failure, ms, now_us, wait_for, write_file
from trial import Trial, scenario, variant

DELAY_S = 40
WAIT_S = 120


@contextlib.contextmanager
def under_load(cluster, note):
    """Writers run meanwhile. Afterwards no acknowledged row is lost, also by a failover, and all nodes have equal data."""
    before = majors.digests(cluster.primary())
    trial = Trial(cluster, "quorum", note)
    try:
        trial.fault(now_us())
        yield trial
        trial.writes_again()
        note(f"writes paused for {ms(longest_gap(trial.main.rows(), trial.fault_us, now_us())[0])}")
        trial.finish()
    finally:
        trial.stop()
    if cluster.lived_in:
        cluster.application.stop()
    majors.check_equal(cluster, before)
    majors.check_amcheck(cluster)


def dry_run_fails(cluster, major, *parts, options=("--force",)):
    failed(cluster.primary().rmctl(*majors.words(major, "--dry-run", *options), check=False, timeout_s=majors.UPGRADE_S), *parts)


def inode(node):
    """Of a table's file."""
    return os.stat(os.path.join(node.data, node.value("SELECT pg_relation_filepath('kept.items')", database="app"))).st_ino


def leftovers(cluster):
    """What a candidate has beside the data and in the tablespace."""
    return [path for node in cluster.data_nodes for pattern in ("*next*", "*parcel*", "*scratch*", "volumes/*next*")
            for path in glob.glob(node.host.path(pattern)) + glob.glob(node.host.path(f".{pattern}"))]


def check_parcels(nodes, kept):
    """A parcel outlasts the switch only for a delayed standby, and then shares no file with the running server."""
    for node in nodes:
        parcels = glob.glob(node.host.path("*parcel")) + glob.glob(node.host.path("*scratch"))
        catalog = os.path.join(node.data, node.value("SELECT pg_relation_filepath('pg_proc')", database="app"))
        if len(parcels) != kept or os.stat(catalog).st_nlink != 1:
            raise Failure(f"{node.name} has {parcels}, and {os.stat(catalog).st_nlink} names for {catalog}")


def wait_nothing_left(cluster, new):
    def gone():
        if found := leftovers(cluster) + glob.glob(f"{cluster.place.directory}/*/volumes/space/PG_{new}_*"):
            raise Failure(f"there are {found}")
        return True
    wait_for("the candidates to go", gone, WAIT_S, 0.2)


def upgrade_lived_in(stage, note, old, new, pooled=False, **shape):
    cluster = majors.found(stage, old, **shape)
    inodes = [inode(node) for node in cluster.data_nodes if wait_caught_up(cluster, [node])]
    slots_move = old >= FAILOVER_SLOTS_MAJOR
    with under_load(cluster, note) as trial:
        pooler = pooled and Pooler(cluster)
        bench = pooler and Bench(pooler)
        said = majors.upgrade(cluster, new, "--update-extensions", *([] if slots_move else ["--force"]))
        if pooler:
            note(f"the longest transaction through PgBouncer took {ms(max(bench.stop()))}")
            pooler.close()
        expect(said, f"logical slots {'move along' if slots_move else 'are lost'}", cluster.subscriber.SLOT, "new base backup")
        note(re.search(r"expects writes to pause for about [\d.]+ ?\w+", said).group(0))
        primary = cluster.primary()
        if primary is not trial.primary or not has_slot(primary, cluster.subscriber.SLOT):
            raise Failure(f"{trial.primary.name} should be the primary again, with its slot: {said}")
        if inodes != [inode(node) for node in cluster.data_nodes]:
            raise Failure("a node has a copy of a table, and not its own file")
        check_parcels(cluster.data_nodes, kept=False)
        wait_for("statistics", lambda: primary.value(
            "SELECT last_analyze IS NOT NULL FROM pg_stat_user_tables WHERE relname = 'items'", database="app") == "t",
                 WAIT_S, 0.5)
        if stale := primary.sql("SELECT name FROM pg_available_extensions WHERE installed_version <> default_version",
                                database="app"):
            raise Failure(f"these extensions are not updated: {stale}")
    if "rmctl upgrade --finish" not in cluster.primary().rmctl("restore", "--finish", check=False, timeout_s=WAIT_S).stderr:
        raise Failure("rmctl restore --finish has not refused to finish an upgrade")
    wait_for("the end of the upgrade", lambda: cluster.primary().rmctl("upgrade", "--finish", timeout_s=WAIT_S), WAIT_S, 1)
    if old_folders := glob.glob(f"{cluster.place.directory}/*/volumes/space/PG_{old}_*"):
        raise Failure(f"the old data is still in {old_folders}")


@scenario(durability=None, root=True, lived_in=True)
@needs(13, 15)
def major_13_to_15(stage, note):
    """from 13 to 15 under load: equal data on all nodes, no damage, a failover, and a restore from a new backup"""
    upgrade_lived_in(stage, note, 13, 15)


@scenario(durability=None, root=True, lived_in=True)
@needs(15, 17)
def major_15_to_17(stage, note):
    """the same from 15 to 17, with two nodes and a witness; `make test` runs it"""
    upgrade_lived_in(stage, note, 15, 17, data=2, witnesses=1)


@scenario(durability=None, root=True, lived_in=True, program="pgbouncer")
@needs(15, 18)
def major_15_to_18(stage, note):
    """the same from 15 to 18, and no client of PgBouncer gets an error"""
    upgrade_lived_in(stage, note, 15, 18, pooled=True)


@scenario(durability=None, root=True, lived_in=True)
@needs(17, 18)
def major_17_to_18(stage, note):
    """the same from 17 to 18, and the logical slot moves along"""
    upgrade_lived_in(stage, note, 17, 18)


def refuses_data(cluster, new):
    """Each fault of the data is named with its object."""
    primary = cluster.primary()
    for harm, repair, *parts in (
            ("INSERT INTO scratch VALUES (1)", "TRUNCATE scratch", "unlogged", "app.public.scratch", "--force"),
            ("SELECT pg_create_logical_replication_slot('idle', 'pgoutput')", "SELECT pg_drop_replication_slot('idle')",
             "logical slots", "idle"),
            ("CREATE EXTENSION adminpack", "DROP EXTENSION adminpack", "lacks the extension adminpack"),
            ("CREATE TABLE acl (item aclitem)", "DROP TABLE acl", "aclitem", "public.acl.item"),
            ("CREATE VIEW outdated AS SELECT buffers_backend FROM pg_stat_bgwriter", "DROP VIEW outdated",
             "schema of database app", "buffers_backend")):
        primary.sql(harm, database="app")
        wait_caught_up(cluster, cluster.data_nodes)
        dry_run_fails(cluster, new, *parts, options=() if "scratch" in harm or "slot" in harm else ("--force",))
        primary.sql(repair, database="app")
    wait_caught_up(cluster, cluster.data_nodes)


def refuses_host(cluster, new):
    """A fault of one standby's host is named with that node."""
    node = cluster.others(cluster.primary())[0]
    node.write_local_conf("vacuum_defer_cleanup_age = 0\n")
    dry_run_fails(cluster, new, node.name, "vacuum_defer_cleanup_age", "local.conf")
    node.write_local_conf("shared_preload_libraries = 'adminpack'\n")
    dry_run_fails(cluster, new, node.name, "adminpack")
    node.write_local_conf()
    path = os.path.join(node.data, "pg_hba.conf")
    with open(path, encoding="utf-8") as file:
        rules = file.read()
    write_file(path, "local template1 postgres reject\n" + rules, 0o600, cluster.place.owner)
    node.sql("SELECT pg_reload_conf()")
    dry_run_fails(cluster, new, node.name, "superuser postgres", "pg_hba.conf")
    write_file(path, rules, 0o600, cluster.place.owner)
    node.sql("SELECT pg_reload_conf()")
    module = cluster.program(f"raftmgr-fence-{new}.so")
    os.rename(module, module + ".away")
    if cluster.has_module:
        dry_run_fails(cluster, new, "fence module", "--force", options=())
    os.rename(module + ".away", module)


@scenario(durability=None, root=True, bare="the subscriber's slot would be the first cause of each refusal")
@needs(15, 18)
def major_refusals(stage, _note):
    """a dry run names node, cause and remedy of each obstacle, passes without them, and leaves nothing behind"""
    cluster = majors.new_cluster(stage, 15, data=2, witnesses=1)
    cluster.before_first_start = lambda node: write_file(
        os.path.join(node.data, "postgresql.auto.conf"), "wal_level = logical\nmax_prepared_transactions = 2\n", 0o600,
        cluster.place.owner)
    cluster.found()
    majors.fill(cluster, 1000)
    primary = cluster.primary()
    token = cluster.status()["primary"]["token"]
    refuses_data(cluster, 18)
    refuses_host(cluster, 18)
    primary.sql("BEGIN; PREPARE TRANSACTION 'half done'")
    dry_run_fails(cluster, 18, primary.name, "half done", "COMMIT PREPARED")
    primary.sql("ROLLBACK PREPARED 'half done'")
    dry_run_fails(cluster, 18, "--max-pause", options=("--max-pause", "1s"))
    standby = cluster.data_nodes[1]
    for checksums in ("--disable", "--enable"):
        standby.stop_daemon()
        standby.pg_ctl("stop")
        standby.host.run([os.path.join(cluster.pg, "pg_checksums"), checksums, "--no-sync", "-D", standby.data])
        standby.start_daemon()
        cluster.wait_settled()
        if checksums == "--disable":
            dry_run_fails(cluster, 18, standby.name, "no data checksums", "reinit")
    done = primary.rmctl(*majors.words(18, "--dry-run"), timeout_s=majors.UPGRADE_S)
    expect(done.stdout + done.stderr, "pause", "amcheck", "--update-extensions")
    wait_nothing_left(cluster, 18)
    if cluster.status()["primary"]["token"] != token:
        raise Failure("a dry run has disturbed the primary")


@scenario(durability=None, root=True, lived_in=True)
@needs(17, 18)
def major_hold(stage, note):
    """--hold waits with the new version open for a look; --cancel goes back with all rows, and --commit goes on"""
    cluster = majors.found(stage, 17)
    rows = cluster.primary().value("SELECT count(*) FROM kept.items", database="app")
    with under_load(cluster, note) as trial:
        for ending in ("--cancel", "--commit"):
            primary = cluster.primary()
            primary.rmctl(*majors.words(18, "--hold", "--force"), timeout_s=majors.UPGRADE_S)
            if cluster.writable_nodes():
                raise Failure("a server takes writes while the upgrade is held")
            expect(primary.rmctl("upgrade", "--look", "SHOW server_version", timeout_s=WAIT_S).stdout, "18.")
            primary.rmctl("upgrade", ending, timeout_s=majors.UPGRADE_S)
            if ending == "--cancel":
                cluster.wait_settled(WAIT_S)
                trial.writes_again()
                wait_nothing_left(cluster, 18)
                if {majors.major_of(node) for node in cluster.data_nodes} != {17}:
                    raise Failure("a node does not run the old version after --cancel")
                majors.check_amcheck(cluster)
        majors.take_over(cluster, 18)
    if cluster.primary().value("SELECT count(*) FROM kept.items", database="app") != rows:
        raise Failure("rows are missing")


@scenario(durability=None, root=True)
@needs(15, 18)
def major_delayed(stage, note):
    """a delayed standby keeps its delay: it stays on the old version until it has reached the end, and links its own files"""
    cluster = majors.found(stage, 15)
    delayed = cluster.data_nodes[2]
    wait_caught_up(cluster, [delayed])
    before = inode(delayed)
    delayed.stop_daemon()
    delayed.configure(recovery_min_apply_delay=f"{DELAY_S}s")
    delayed.start_daemon()
    wait_for("the delay", lambda: delayed.value("SHOW recovery_min_apply_delay") == f"{DELAY_S}s", WAIT_S)
    with under_load(cluster, note):
        cluster.primary().rmctl(*majors.words(18, "--force"), timeout_s=majors.UPGRADE_S)
        if majors.major_of(delayed) != 15:
            raise Failure("the delayed standby has given up its delay")
        check_parcels(cluster.data_nodes[:2], kept=True)
        majors.take_over(cluster, 18)
        if inode(delayed) != before or delayed.value("SHOW recovery_min_apply_delay") != f"{DELAY_S}s":
            raise Failure("the delayed standby was cloned, or has lost its delay")
        delayed.stop_daemon()
        delayed.configure(recovery_min_apply_delay=None)
        delayed.start_daemon()


@scenario(durability=None, root=True)
@needs(15, 18)
def major_without(stage, note):
    """a node that is away hinders an upgrade until --without names it; when it is back, it gets the new version"""
    cluster = majors.found(stage, 15)
    away = cluster.data_nodes[2]
    with under_load(cluster, note) as trial:
        trial.load.pinned(away).stop()
        away.host.kill()
        present = cluster.others(away)
        cluster.wait_settled(nodes=present)
        dry_run_fails(cluster, 18, away.name, "--without")
        majors.upgrade(cluster, 18, "--force", "--without", away.name, nodes=present)
        away.boot()
        wait_for(f"{away.name} to run the new version", lambda: majors.major_of(away) == 18, WAIT_S, 0.5)


@scenario(durability=None, root=True, bare="only the catalog matters")
@needs(17, 18)
def major_composite_values(stage, note):
    """stored composite values survive, or the upgrade is refused because the new release lacks their versions"""
    cluster = majors.found(stage, 17, data=2, witnesses=1, rows=1000)
    primary = cluster.primary()
    primary.sql("CREATE TYPE pair AS (a int, b text); CREATE DOMAIN pairs AS pair[];"
                " CREATE TABLE kept.nested AS SELECT ARRAY[(1, 'one')::pair]::pairs AS value", database="app")
    with open(f"{bindir_of_major(18)}/postgres", "rb") as program:
        knows = b"composite_type_mismatch" in program.read()
    if not knows and primary.sql("SELECT 1 FROM pg_attribute WHERE attoptions::text ~ 'pg_attver' LIMIT 1"):
        dry_run_fails(cluster, 18, "newest minor release", "kept.nested.value")
        primary.sql("ALTER TABLE kept.nested ALTER value TYPE text", database="app")
        note("refused until the values were text")
    before = majors.digests(primary)
    majors.upgrade(cluster, 18)
    majors.check_equal(cluster, before)
    expect(primary.value("SELECT attoptions FROM pg_attribute WHERE attrelid = 'kept.part0'::regclass AND attnum = 1",
                         database="app"), "n_distinct=-1")


HOOK = ("{gate}.sh && test -e {gate} &&"
        " echo $RAFTMGR_ROLE $RAFTMGR_OLD_MAJOR $RAFTMGR_NEW_MAJOR $RAFTMGR_OLD_DATA_DIRECTORY >>{record}")


@scenario(durability=None, long=True, root=True, bare="no pgBackRest here knows the last version")
@needs(13, 17, 19)
def major_twice(stage, note):
    """13 to 17 to 19 without --finish: a table of two segments, unlogged rows, another superuser, and a hook that fails"""
    cluster = majors.new_cluster(stage, 13, data=2, witnesses=1)
    gate = os.path.join(cluster.place.directory, "gate")
    for node in cluster.data_nodes:
        node.settings["post_upgrade"] = HOOK.format(gate=gate, record=node.host.path("hook"))
    cluster.found()
    majors.fill(cluster, 1000)
    primary, standby = cluster.data_nodes
    primary.sql("CREATE ROLE successor SUPERUSER LOGIN")
    primary.host.run([*primary.psql("repmgr"), "-U", "successor", "-v", "ON_ERROR_STOP=1", "-c",
                      "ALTER ROLE postgres RENAME TO boss; CREATE ROLE postgres SUPERUSER LOGIN"])
    primary.sql("CREATE TABLE kept.wide (id int, filler text) WITH (fillfactor = 10); INSERT INTO scratch VALUES (1);"
                " INSERT INTO kept.wide SELECT n, repeat('x', 420) FROM generate_series(1, 132000) n", database="app",
                timeout_s=majors.UPGRADE_S)
    before = majors.digests(primary)

    write_file(gate + ".sh", "#!/bin/sh\n")
    done = primary.rmctl(*majors.words(17, "--force", "--dry-run"), check=False, timeout_s=majors.UPGRADE_S)
    expect(done.stderr, f"post_upgrade cannot run {gate}.sh: Permission denied")
    os.chmod(gate + ".sh", 0o755)
    done = primary.rmctl(*majors.words(17, "--force"), check=False, timeout_s=majors.UPGRADE_S)
    expect(done.stderr, "unlogged tables are emptied: app.public.scratch", "post_upgrade failed")
    write_file(gate, "")
    for node, role in ((primary, "primary"), (standby, "standby")):
        wait_for(f"the hook of {node.name}", lambda node=node: os.path.exists(node.host.path("hook")), WAIT_S, 0.5)
        if node.host.count_in(f"{role} 13 17 {node.data}\n", "hook") != 1:
            raise Failure(f"the hook has got other variables: see {node.host.path('hook')}")
    majors.take_over(cluster, 17)
    primary.rmctl("upgrade", timeout_s=majors.UPGRADE_S)
    said = majors.upgrade(cluster, 19)
    note(re.search(r"expects writes to pause for about [\d.]+ ?\w+", said).group(0))
    if not os.path.exists(os.path.join(standby.data, standby.value("SELECT pg_relation_filepath('kept.wide')", database="app"))
                          + ".1"):
        raise Failure("the table has no second segment")
    majors.check_equal(cluster, before)
    majors.check_amcheck(cluster)
    primary.sql("INSERT INTO scratch VALUES (1)", database="app")


@variant("major-leaves-standby-alone", "with the standby", given={"left": 1})
@scenario(durability=None, root=True, bare="all hosts but one are lost")
@needs(15, 17)
def major_leaves_primary_alone(stage, _note, left=0):
    """the majority is lost for good while an upgrade is held: standby promote goes on with the old version and all rows"""
    cluster = majors.found(stage, 15, data=2, witnesses=1, rows=1000)
    node, before = cluster.data_nodes[left], majors.digests(cluster.primary())
    cluster.primary().rmctl(*majors.words(17, "--hold"), timeout_s=majors.UPGRADE_S)
    for other in cluster.others(node):
        other.host.kill()
    go_on_alone(node)
    if cluster.wait_primary() is not node or majors.major_of(node) != 15 or majors.digests(node) != before:
        raise Failure(f"{node.name} does not serve the data from before the upgrade")
