"""Status reports the errors that clients get through the server's fault, whatever the cause, and none of their own."""

import os
import shutil
import time

import named_problems
from checks import hold
from cluster import server_major
from helpers import mistakes
from helpers.clones import restart_with
from helpers.mistakes import HIDDEN, IN_WORKER, NO_FILE, fails
from shell import wait_for
from trial import scenario, variant
from wal import is_well

BARE = "it damages files, and compares all notes of status"
SHOWN_S = 30
QUIET_S = 300   # FENCE_ERRORS_QUIET_S
SECRET = "secret_of_a_client"
CHECKS = ("/primary", "/replica", "/health", "/readiness")
ROWS = 32       # FENCE_ERROR_ROWS


def found(stage, **shape):
    cluster = stage.new_cluster(fence_module="on", **shape)
    cluster.found()
    cluster.claim_tested = True
    for node in cluster.data_nodes:
        restart_with(node, http_listen=f"{node.host.address}:8008")
    primary = cluster.wait_settled()
    return primary, cluster.others(primary, *cluster.witnesses)[0]


def get(node, path, *options):
    return node.host.run(["curl", "-s", *options, f"http://{node.host.address}:8008{path}"]).stdout


def health(*nodes):
    return [get(node, path, "-o", "/dev/null", "-w", "%{http_code}") for node in nodes for path in CHECKS]


def wait_replayed(primary, standby):
    end = primary.value("SELECT pg_current_wal_flush_lsn()")
    wait_for("the replay", lambda: standby.value(f"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t", SHOWN_S)


def file_of(node, relation, database="app"):
    return os.path.join(node.data, node.value(f"SELECT pg_relation_filepath('{relation}')", database=database))


def wait_counted(node, count, **wanted):
    """Waits until the node's own status has an error with these fields, so many times."""
    def find():
        rows = node.status()["client_errors"]
        fitting = [row for row in rows if wanted.items() <= row.items() and row["count"] == count]
        hold(f"{count} times {wanted} is among {rows}", fitting)
        return fitting[0]
    return wait_for("the count", find, SHOWN_S)


def lose_table(primary, standby):
    """The table is missing on the standby. A new session notices that, because it has not opened the file yet."""
    primary.sql(f"CREATE TABLE {SECRET} AS SELECT 1 AS id; GRANT ALL ON {SECRET} TO writer", database="app")
    primary.sql("CHECKPOINT", timeout_s=SHOWN_S)
    wait_replayed(primary, standby)
    standby.sql("CHECKPOINT")
    os.remove(file_of(standby, SECRET))


def lose_library(primary):
    """As after the removal of an extension's package."""
    libraries = primary.value("SELECT setting FROM pg_config WHERE name = 'PKGLIBDIR'")
    library = shutil.copy(f"{libraries}/fuzzystrmatch.so", f"{primary.cluster.bin}/{SECRET}.so")
    primary.sql(f"CREATE FUNCTION sound(text) RETURNS text LANGUAGE c PARALLEL SAFE AS '{library}', 'soundex'", database="app")
    os.remove(library)


def zero_index(primary):
    """A page of zeroes has no checksum to fail. A copied database has no page in the server's cache. Returns the path."""
    primary.sql("CREATE DATABASE origin")
    primary.sql("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, 10)", database="origin")
    primary.sql("CREATE DATABASE shop TEMPLATE origin" + " STRATEGY file_copy" * (server_major() >= 15), timeout_s=SHOWN_S)
    with open(file_of(primary, "t_pkey", "shop"), "r+b") as file:
        os.pwrite(file.fileno(), bytes(8192), 8192)
        return file.name


def block_temporary_files(primary):
    folder = os.path.join(primary.data, "base", "pgsql_tmp")
    shutil.rmtree(folder, ignore_errors=True)
    os.mkdir(folder, 0o500)
    os.chown(folder, os.stat(primary.data).st_uid, -1)


@scenario(durability=(), root=True, bare=BARE)
def client_errors(stage, note):
    """seven faults that no rule knows are shown with node, database, count and time, and change no exit status or check"""
    primary, standby = found(stage)
    witness, = primary.cluster.witnesses
    is_well(witness)
    healthy = health(primary, standby)

    lose_table(primary, standby)
    for _ in range(3):
        fails(standby, NO_FILE, f"TABLE {SECRET}", user="writer")
    wait_counted(standby, 3, database="app", sqlstate="58P01", phase="statement")
    row = named_problems.wait(witness, "client_errors", standby, quotes=["3 statements in database app", NO_FILE, " UTC"])
    note(row["text"])
    hold("the primary is not blamed", "client_errors" not in named_problems.names(witness, primary))
    hold("rmctl shows it", row["text"] in witness.status_text())
    hold("the status page shows it", "3 statements in database app" in get(primary, "/ui"))
    series = [line for line in get(standby, "/metrics").splitlines() if line.startswith("raftmgr_client_errors{")]
    hold(f"a metric counts it: {series}", len(series) == 1 and 'database="app"' in series[0] and series[0].endswith(" 3"))

    lose_library(primary)
    call = f"SELECT sound('{SECRET}')"
    fails(primary, NO_FILE, call, user="writer")
    fails(primary, NO_FILE, f"DO $$ BEGIN PERFORM sound(''); EXCEPTION WHEN unique_violation THEN END $$; {call}")
    fails(primary, NO_FILE, call, **HIDDEN)
    wait_counted(primary, 3, database="app", routine="internal_load_library")

    index = zero_index(primary)
    lookup = "SET enable_seqscan = off; SET enable_bitmapscan = off; SELECT * FROM t WHERE id = 1"
    fails(primary, "zero page", lookup, database="shop")
    fails(primary, "zero page", IN_WORKER + lookup, database="shop")
    note(wait_counted(primary, 2, database="shop", sqlstate="XX002")["message"])

    block_temporary_files(primary)
    fails(primary, "Permission denied", "SET work_mem = 64; SELECT count(*) FROM generate_series(1, 100000)", user="writer")
    named_problems.wait(witness, "client_errors", primary, quotes=["temporary file", "Permission denied"])

    primary.sql(f"ALTER DATABASE origin SET session_preload_libraries = {SECRET}")
    fails(primary, NO_FILE, database="origin", user="writer")
    fails(primary, NO_FILE, database="origin", user="writer")
    note(named_problems.wait(witness, "client_errors", primary, quotes=["2 logins to database origin"])["text"])

    for name, words in (("pg_filenode.map", "relation mapping file"), ("PG_VERSION", "not a valid data directory")):
        with open(os.path.join(os.path.dirname(index), name), "r+b") as file:
            file.write(b"broken")
        fails(primary, words, database="shop", user="writer")
        named_problems.wait(witness, "client_errors", primary, quotes=["1 login to database shop", words])

    for node in (primary, standby):
        shown = [str(node.status()), get(node, "/metrics"), get(node, "/ui"), str(node.sql("SHOW raftmgr.client_errors"))]
        hold(f"{node.name} keeps no text of a client", SECRET not in "".join(shown))
    for node in primary.cluster.nodes:
        node.rmctl("status")
    hold("the health checks answer as before", health(primary, standby) == healthy)


@scenario(durability=(), root=True, bare=BARE, long=True)
def client_errors_end(stage, note):
    """errors in more databases than the module has rows are all counted, and the notes end five minutes after the last"""
    primary, _ = found(stage)
    names = [f"tenant{number}" for number in range(ROWS + 2)] + ['a "name"\n with\\ rmctl restart NODE \u00e4']
    for name in reversed(names):
        quoted = '"' + name.replace('"', '""') + '"'
        primary.sql(f"CREATE DATABASE {quoted}", timeout_s=SHOWN_S)
        primary.sql(f"ALTER DATABASE {quoted} SET session_preload_libraries = nothing")
    for name in reversed(names):
        fails(primary, NO_FILE, database=name)
    last = time.monotonic()
    wait_counted(primary, len(names) - ROWS + 1, sqlstate=None)
    wait_counted(primary, 1, database="a??name???with??rmctl?restart?NODE?\u00e4")
    note(named_problems.wait(primary, "client_errors", primary, quotes=["further", f"({len(names) - 6})"])["text"])
    wait_for("the notes to end", lambda: "client_errors" not in named_problems.names(primary), QUIET_S + SHOWN_S, 2)
    hold("they have lasted five minutes", time.monotonic() - last > QUIET_S - 5)
    hold("the metric has ended", "raftmgr_client_errors{" not in get(primary, "/metrics"))
    fails(primary, NO_FILE, database=names[0])
    hold("a new error counts from 1", [wait_counted(primary, 1, database=names[0])] == primary.status()["client_errors"])


@variant("client-mistakes-long", "for ten minutes", {"duration_s": 600}, long=True)
@scenario(durability=(), root=True, bare=BARE)
def client_mistakes(stage, note, duration_s=5):
    """under pgbench, clients that make every ordinary mistake, or imitate a fault, add nothing to status"""
    primary, standby = found(stage)
    primary.rmctl("config", "set", "--postgresql", "wal_level", "logical")
    primary.rmctl("restart", "--all", timeout_s=4 * SHOWN_S)
    if primary.cluster.wait_settled() is not primary:
        primary, standby = standby, primary
    pgbench = [os.path.join(primary.cluster.pg, "pgbench"), *primary.psql("app")[2:-2]]
    primary.host.run([*pgbench, "-i", "-q", "app"], timeout_s=4 * SHOWN_S)
    mistakes.prepare(primary)
    wait_replayed(primary, standby)
    named_problems.wait(primary, "unlogged_tables")
    is_well(primary)
    known, healthy = named_problems.names(primary), health(primary, standby)
    load = primary.host.start([*pgbench, "-c", "2", "-R", "10", "-T", str(duration_s), "app"], "pgbench.log", group="clients")
    made = 0
    while not made or load.poll() is None:
        made += mistakes.make_all(primary, standby)
        mistakes.check_uncounted(primary, standby)
        new = named_problems.names(primary) - known
        hold(f"status shows nothing new: {new}", not new)
        primary.rmctl("status")
        hold("the health checks answer as before", health(primary, standby) == healthy)
        time.sleep(duration_s / 60)     # paces the load
    hold("pgbench has succeeded", load.returncode == 0)
    note(f"{made} mistakes")
