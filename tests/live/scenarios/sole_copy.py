"""No rewind, rebuild or cleanup destroys what only one copy has, and a sound cluster does not notice the comparison."""

import glob
import os
import shutil

import named_problems
from checks import hold
from helpers.damaged_wal import PASS_SEGMENTS, Commits, run_program, write_in_single_user_mode
from helpers.logs import actions
from helpers.mistakes import fails
from helpers.rewinds import Rewinds, come_back_rewound, diverge
from session import Session
from shell import wait_for
from trial import scenario, variant
from wal import is_well, run_with_code

BARE = "it damages the files of tables"
WAIT_S = 90
ROWS = 5000
XACT_FILE_BYTES = 262144
TABLE = ("CREATE TABLE {0} (id int PRIMARY KEY, note text) WITH (autovacuum_enabled = off);"
         f" INSERT INTO {{0}} SELECT g, md5(g::text) FROM generate_series(1, {ROWS}) g")


def found(stage, *tables, checksums=True, prepare=None, **settings):
    cluster = stage.new_cluster(fence_module="on", **settings)
    cluster.before_first_start = prepare or cluster.before_first_start
    initdb = cluster.initdb
    cluster.initdb = lambda node: initdb(node, checksums)
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.wait_settled()
    standby, = cluster.others(primary, *cluster.witnesses)
    primary.sql("CREATE DATABASE shop", timeout_s=WAIT_S)
    for table in tables:
        primary.sql(TABLE.format(table), database="shop")
    flush(primary, standby)
    return primary, standby


def await_replay(primary, standby):
    end = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the replay", lambda: standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", WAIT_S)


def flush(primary, standby):
    primary.sql("CHECKPOINT", timeout_s=WAIT_S)
    await_replay(primary, standby)
    standby.sql("CHECKPOINT", timeout_s=WAIT_S)


def file_of(node, table):
    return os.path.join(node.data, node.value(f"SELECT pg_relation_filepath('{table}')", database="shop"))


def restart(node):
    """The server forgets its buffers."""
    node.rmctl("restart", node.name, timeout_s=WAIT_S)
    node.cluster.wait_settled(WAIT_S)


def halve(path):
    os.truncate(path, os.path.getsize(path) // 16384 * 8192)


def change_value(path):
    with open(path, "r+b") as file:
        file.seek(8180)
        file.write(b"!")


def has_all_rows(node, table="orders"):
    query = f"SELECT count(*) FROM {table} WHERE id <= {ROWS} AND note = md5(id::text)"
    wait_for(f"{node.name} to answer", lambda: node.in_recovery() is not None, WAIT_S)
    return node.value(query, database="shop") == str(ROWS)


def check_held(former, primary, *quotes):
    row = named_problems.wait(primary, "sole_copy", former, WAIT_S, quotes=quotes)
    hold("the former primary still has every row", has_all_rows(former))
    hold("status exits with 25", primary.rmctl("status", check=False).returncode == 25)
    return row["text"]


@variant("sole_copy_regrown", "also after inserts have filled the file again", given={"regrows": True})
@scenario(durability=(), root=True, bare=BARE)
def sole_copy_rewind(stage, note, regrows=False):
    """no rewind cuts a table to the size that it has on a damaged primary, and only the code discards the sound copy"""
    former, primary = found(stage, "orders")
    halve(file_of(primary, "orders"))
    restart(primary)
    diverge(former.cluster, former)
    if regrows:
        primary.sql(f"INSERT INTO orders SELECT g, md5(g::text) FROM generate_series({ROWS + 1}, {3 * ROWS}) g",
                    database="shop")
    former.boot()
    note(check_held(former, primary, "orders", "shop"))
    former.stop_daemon()
    former.start_daemon()
    check_held(former, primary, "orders")
    run_with_code(primary, "node", "reinit", former.name, "--discard-old-data", "--force")
    former.cluster.wait_settled(WAIT_S)
    named_problems.wait_gone(primary, "sole_copy")


@scenario(durability=(), root=True, bare=BARE)
def sole_copy_of_database(stage, note):
    """no rewind removes a database that the new primary has lost. Once that is dropped there, a restart rejoins"""
    former, primary = found(stage, "orders")
    diverge(former.cluster, former)
    primary.sql("CHECKPOINT")
    shutil.rmtree(os.path.dirname(file_of(primary, "orders")))
    former.boot()
    note(check_held(former, primary, "shop"))
    primary.sql("DROP DATABASE shop", timeout_s=WAIT_S)
    primary.rmctl("restart", former.name, check=False, timeout_s=WAIT_S)
    former.cluster.wait_settled(WAIT_S)
    named_problems.wait_gone(primary, "sole_copy")


@variant("sole_copy_unchecked", "without data checksums", given={"checksums": False})
@scenario(durability=(), root=True, bare=BARE)
def sole_copy_of_page(stage, note, checksums=True):
    """no rewind copies a damaged page over the sound one, and neither does a rebuild with its cleanup"""
    former, primary = found(stage, "orders", checksums=checksums)
    cluster = former.cluster
    change_value(file_of(primary, "orders"))
    restart(primary)
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], WAIT_S, 0.2)
    former.write_alone("DELETE FROM orders WHERE id = 2; INSERT INTO orders VALUES (2, md5('2'))",
                       database="shop")
    former.host.kill()
    cluster.wait_primary(not_node=former, deadline_s=WAIT_S)
    former.host.heal()
    former.boot()
    note(check_held(former, primary, "orders"))
    if checksums:
        return  # a base backup fails on that page
    primary.rmctl("node", "reinit", former.name, timeout_s=WAIT_S)
    done = former.rmctl("node", "cleanup", "--force", check=False, timeout_s=WAIT_S)
    hold(f"the cleanup on the host refuses: {done.stderr}", done.returncode == 1 and "--confirm=" in done.stderr)
    run_with_code(primary, "node", "cleanup", former.name)
    hold("the old data is gone", not [name for name in os.listdir(os.path.dirname(former.data)) if ".old-" in name])


@scenario(durability=(), root=True, bare=BARE)
def sole_copy_after_undo(stage, _note):
    """the repetition of an interrupted rewind removes no file of which the primary has a damaged page"""
    former, primary = found(stage, "orders")
    cluster = former.cluster
    change_value(file_of(primary, "orders"))
    restart(primary)
    sound = file_of(former, "orders")
    with open(sound, "rb") as file:
        page = file.read(8192)
    wait_for("a failover to be possible", lambda: cluster.status()["survivable"]["one_more_failure"], WAIT_S, 0.2)
    former.write_alone(f"DELETE FROM orders WHERE id = {ROWS}", database="shop")
    former.host.kill()
    cluster.wait_primary(not_node=former, deadline_s=WAIT_S)
    former.host.heal()
    rewinds = Rewinds(cluster)
    rewinds.fail_at_end()
    former.configure(pg_bindir=rewinds.directory)
    former.boot()
    named_problems.wait(primary, "sole_copy", former, WAIT_S, quotes=["orders"])
    with open(sound, "rb") as file:
        hold("the sound page is still there", file.read(8192)[-64:] == page[-64:])


@scenario(durability=(), bare=BARE)
def sole_copy_rebuild(stage, _note):
    """a rebuild and a cleanup refuse to delete a table that the primary has lost, although nobody has noticed that"""
    primary, standby = found(stage, "orders", "items")
    halve(file_of(primary, "orders"))
    for more in (["--dry-run"], ["--force"]):
        done = primary.rmctl("node", "reinit", standby.name, "--discard-old-data", *more, check=False, timeout_s=WAIT_S)
        hold(f"it is refused: {done.stderr}", done.returncode == 1 and '"orders"' in done.stderr)
    hold("the standby has every row", has_all_rows(standby))
    code = done.stderr.split("--confirm=")[1].split()[0]
    os.remove(file_of(primary, "items"))
    done = primary.rmctl("node", "reinit", standby.name, "--discard-old-data", f"--confirm={code}", check=False,
                         timeout_s=WAIT_S)
    hold(f"the code covers no further loss: {done.stderr}", done.returncode == 1 and "1 more" in done.stderr)
    hold("the standby still has every row", has_all_rows(standby, "items"))
    primary.cluster.wait_settled(WAIT_S)
    primary.sql("DROP TABLE items", database="shop")
    restart(primary)  # its buffers still have the rows
    primary.rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)
    named_problems.wait(primary, "old_sole_copy", standby, quotes=["orders"])
    # Now neither the size of the file nor the statistics show the loss.
    primary.sql(f"INSERT INTO orders SELECT g, '' FROM generate_series({ROWS + 1}, {4 * ROWS}) g", database="shop")
    primary.sql("VACUUM orders", database="shop")
    flush(primary, standby)
    run_with_code(primary, "node", "cleanup", standby.name)
    named_problems.wait_gone(primary, "old_sole_copy")


def use_few_buffers(node):
    with open(os.path.join(node.data, "postgresql.conf"), "a", encoding="ascii") as file:
        file.write("shared_buffers = 2MB\n")


@scenario(durability=(), bare=BARE)
def sole_copy_of_new_rows(stage, _note):
    """rows count whose pages are written, while their commit is only in the standby's WAL"""
    primary, standby = found(stage, prepare=use_few_buffers)
    primary.sql(TABLE.format("orders"), database="shop")
    primary.sql("CREATE TABLE large AS SELECT g, md5(g::text) FROM generate_series(1, 100000) g;"
                " UPDATE large SET g = 0", database="shop", timeout_s=WAIT_S)
    await_replay(primary, standby)
    halve(file_of(primary, "orders"))
    done = primary.rmctl("node", "reinit", standby.name, "--discard-old-data", check=False, timeout_s=WAIT_S)
    hold(f"it is refused: {done.stderr}", done.returncode == 1 and '"orders"' in done.stderr)
    hold("the standby has every row", has_all_rows(standby))


@variant("sound_copy_after_crash", "but not after a crash without pg_resetwal", given={"resets": False})
@scenario(durability=(), bare=BARE)
def sole_copy_after_reset(stage, note, resets=True):
    """the comparison alone, without any daemon, keeps commits that pg_resetwal has removed and whose numbers are used again"""
    commits = Commits(stage)
    primary, standby = commits.primary, commits.standby
    flush(primary, standby)
    commits.write()
    commits.cut_power()
    if resets:
        run_program(primary, "pg_resetwal", "-f")
    write_in_single_user_mode(primary, "CREATE TABLE later (n int)", *["INSERT INTO later VALUES (1)"] * 500, *PASS_SEGMENTS)
    for segment in sorted(glob.glob(f"{primary.data}/pg_wal/{'?' * 24}"))[:2]:
        os.remove(segment)
    shutil.move(standby.data, f"{primary.data}.old-1")
    done = primary.rmctl("node", "cleanup", "--force", check=False, timeout_s=WAIT_S)
    note(done.stderr.splitlines()[0])
    hold(f"only a loss is refused: {done.stderr}", (done.returncode, '"kept"' in done.stderr) == (int(resets), resets))
    hold("the old data stays with the loss", os.path.exists(f"{primary.data}.old-1") == resets)


def change_much(run, side):
    """Statements that remove or shorten files. Each side of a fork has its own tables."""
    for statement in (f"DROP TABLE dropped_{side}", f"TRUNCATE emptied_{side}", f"VACUUM FULL rewritten_{side}",
                      f"DELETE FROM cut_{side} WHERE id > 100", f"VACUUM cut_{side}",
                      f"DELETE FROM refilled_{side}", f"VACUUM refilled_{side}",
                      f"INSERT INTO refilled_{side} SELECT g, 'new' FROM generate_series(1, {ROWS}) g",
                      "UPDATE orders SET note = note WHERE id % 3 = 0", "VACUUM orders", "REINDEX INDEX orders_pkey",
                      TABLE.format(f"new_{side}"), f"CREATE UNLOGGED TABLE loose_{side} AS TABLE orders",
                      f"DROP DATABASE other_{side}", f"CREATE DATABASE newer_{side}"):
        run(statement)


def found_for_changes(stage, sides, **settings):
    tables = [f"{name}_{side}" for side in sides for name in ("dropped", "emptied", "rewritten", "cut", "refilled")]
    primary, standby = found(stage, "orders", *tables, **settings)
    # A failed build leaves pages that no standby has.
    fails(primary, "division by zero", f"CREATE INDEX CONCURRENTLY ON orders USING gin ((ARRAY[1 / (id - {ROWS})]))",
          database="shop")
    for side in sides:
        primary.sql(f"CREATE DATABASE other_{side}", timeout_s=WAIT_S)
    flush(primary, standby)
    return primary, standby


@variant("sound_copy_unchecked", "without data checksums", given={"checksums": False})
@scenario(durability=(), root=True, bare=BARE)
def sound_copy_rewind(stage, _note, checksums=True):
    """a former primary rejoins by itself after tables and databases were dropped, cut and made on both sides of the fork"""
    former, primary = found_for_changes(stage, "ab", checksums=checksums, durability="strict")
    cluster = former.cluster
    with Session(former, "shop", name="live") as session:
        session.sql("SET synchronous_commit = local")
        former.host.cut([primary.host])
        change_much(session.sql, "a")
    former.host.kill()
    cluster.wait_primary(not_node=former, deadline_s=WAIT_S)
    former.host.heal()
    with Session(primary, "shop", name="live") as session:
        session.sql("SET synchronous_commit = local")
        change_much(session.sql, "b")
    come_back_rewound(cluster, former)
    hold("one rewind was enough", actions(former, "rewind") == 1)
    hold("it has the rows", has_all_rows(former) and has_all_rows(former, "dropped_a"))
    is_well(primary)


@scenario(durability=(), bare=BARE)
def sound_copy_rebuild(stage, _note):
    """a rebuild and a cleanup need no code after such statements, also when their WAL is gone"""
    primary, standby = found_for_changes(stage, "ab")

    def change_without_wal(side):
        change_much(lambda statement: primary.sql(statement, database="shop", timeout_s=WAIT_S), side)
        primary.pass_wal(48)
        primary.sql("CHECKPOINT", timeout_s=WAIT_S)

    primary.rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)
    change_without_wal("a")
    flush(primary, standby)
    primary.rmctl("node", "cleanup", standby.name, timeout_s=WAIT_S)
    standby.sql("SELECT pg_wal_replay_pause()")
    change_without_wal("b")
    primary.rmctl("node", "reinit", standby.name, "--discard-old-data", "--dry-run", timeout_s=WAIT_S)
    primary.rmctl("node", "reinit", standby.name, "--discard-old-data", timeout_s=WAIT_S)
    primary.cluster.wait_settled(WAIT_S)
    is_well(primary)


def skip_transactions(node):
    """The next few hundred transactions fill the first file of pg_xact."""
    os.truncate(os.path.join(node.data, "pg_xact", "0000"), XACT_FILE_BYTES)
    run_program(node, "pg_resetwal", "-x", str(XACT_FILE_BYTES * 4 - 500))


@scenario(durability=(), bare=BARE)
def sound_copy_vacuumed(stage, _note):
    """no code is needed when VACUUM has just removed a file of pg_xact, or has emptied a queue once more"""
    primary, standby = found(stage, "queue", prepare=skip_transactions)
    primary.sql("DO $$ BEGIN FOR i IN 1..600 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$", timeout_s=WAIT_S)
    flush(primary, standby)
    standby.sql("SELECT pg_wal_replay_pause()")
    primary.sql("ALTER DATABASE template0 ALLOW_CONNECTIONS true")
    for database, in primary.sql("SELECT datname FROM pg_database"):
        primary.sql("VACUUM FREEZE", database=database, timeout_s=WAIT_S)
    hold("the file is gone", not os.path.exists(os.path.join(primary.data, "pg_xact", "0000")))
    primary.rmctl("node", "reinit", standby.name, "--discard-old-data", "--dry-run", timeout_s=WAIT_S)
    standby.sql("SELECT pg_wal_replay_resume()")

    def empty():
        primary.sql("DELETE FROM queue", database="shop")
        wait_for("VACUUM to cut the queue", lambda: primary.sql("VACUUM queue", database="shop") or primary.value(
            "SELECT pg_relation_size('queue')", database="shop") == "0", WAIT_S)

    empty()
    primary.sql(f"INSERT INTO queue SELECT g, '' FROM generate_series(1, {ROWS}) g", database="shop")
    flush(primary, standby)
    primary.rmctl("node", "reinit", standby.name, timeout_s=WAIT_S)
    empty()
    for _ in range(2):
        primary.pass_wal(32)
        flush(primary, standby)
    primary.rmctl("node", "cleanup", standby.name, timeout_s=WAIT_S)


@scenario(durability=(), bare=BARE)
def sound_copy_beside_late_source(stage, _note):
    """a rebuild from a standby at the same location needs no code, although that standby has replayed less"""
    cluster = stage.new_cluster(data=3, witnesses=0)
    for node, location in zip(cluster.nodes, ("north", "south", "south")):
        node.configure(location=location)
    cluster.found()
    cluster.claim_tested = True
    primary = cluster.wait_settled()
    source, rebuilt = cluster.others(primary)
    primary.sql("CREATE TABLE orders (id int)", database="app")
    flush(primary, source)
    source.sql("SELECT pg_wal_replay_pause()")
    primary.sql(f"INSERT INTO orders SELECT generate_series(1, {ROWS})", database="app")
    flush(primary, rebuilt)
    primary.rmctl("node", "reinit", rebuilt.name, "--discard-old-data", "--dry-run", timeout_s=WAIT_S)
    source.sql("SELECT pg_wal_replay_resume()")
