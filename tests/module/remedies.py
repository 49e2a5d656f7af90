"""Sequences, subscriptions and logical slots beside PostGIS and pg_stat_statements, which hook into the same places.

The primary subscribes to itself, from the database `mirror`. PostGIS is first loaded late, and then preloaded.
"""

import contextlib
import signal

from checks import hold
from client import ANSWER_S, Client
from cluster import server_major
from helpers.logical import FAILOVER_SLOTS_MAJOR, has_slot, keep_local, wait_copies
from shell import stays, wait_for

HELD_S = 2      # PostgreSQL by itself confirms a row within a second
RESTART_S = 120
TABLE = """
CREATE EXTENSION postgis; CREATE EXTENSION pg_stat_statements;
CREATE TABLE places (id int PRIMARY KEY, place geometry(Point, 4326)); CREATE INDEX ON places USING gist (place);
"""
SOURCE = "CREATE SEQUENCE numbers; CREATE PUBLICATION places FOR TABLE places; GRANT ALL ON numbers TO writer"
CREATE_SLOT = "SELECT pg_create_logical_replication_slot('{}', '{}')"
DRAW = "SELECT ST_X(ST_Point(nextval('numbers'), 0))"
INSERT = "INSERT INTO places SELECT count(*), ST_SetSRID(ST_Point(count(*), 1), 4326) FROM places"
PLACES = "SELECT id, ST_AsText(place) FROM places WHERE place && ST_MakeEnvelope(-1, 0, 99, 2, 4326) ORDER BY id"
READ = "SELECT count(*) FROM pg_logical_slot_get_changes('{}', NULL, NULL) WHERE data LIKE 'table public.places: INSERT%'"


def restart(cluster, libraries):
    primary = cluster.primary()
    for node in reversed(cluster.data_nodes):
        node.sql("ALTER SYSTEM SET wal_level = logical")
        node.sql(f"ALTER SYSTEM SET shared_preload_libraries = {', '.join(map(repr, libraries))}")
        node.rmctl("restart", timeout_s=RESTART_S)
        hold("the restart keeps the primary", cluster.wait_settled() is primary)


@contextlib.contextmanager
def standby_held(primary):
    receiver = int(primary.cluster.others(primary)[0].value("SELECT pid FROM pg_stat_wal_receiver"))
    primary.host.signal(receiver, signal.SIGSTOP)
    try:
        yield
    finally:
        primary.host.signal(receiver, signal.SIGCONT)


def wait_mirrored(primary):
    wait_for("the rows in the mirror", lambda: primary.sql(PLACES, database="mirror") == primary.sql(PLACES, database="app"),
             ANSWER_S, 0.2)


def subscribe(primary):
    """The slot is an exception, so that only the subscriber waits for the standby."""
    keep_local(primary.cluster, "mirror")
    primary.sql("CREATE DATABASE mirror", timeout_s=RESTART_S)
    primary.sql(TABLE + SOURCE, database="app", timeout_s=RESTART_S)
    primary.sql(TABLE, database="mirror", timeout_s=RESTART_S)
    primary.sql(INSERT, database="app")
    primary.sql(CREATE_SLOT.format("mirror", "pgoutput"), database="app", timeout_s=ANSWER_S)
    primary.sql(f"CREATE SUBSCRIPTION mirror CONNECTION 'host={primary.host.path('sockets')} port={primary.pg_port}"
                " user=postgres dbname=app' PUBLICATION places WITH (create_slot = false)", database="mirror")
    wait_for("the first copy", lambda: primary.sql("SELECT 1 FROM pg_subscription_rel WHERE srsubstate IN ('s', 'r')",
                                                   database="mirror"), ANSWER_S, 0.2)


def check_sequence(primary):
    with contextlib.closing(Client(primary, "writer")) as client:
        client.ask(DRAW)
        with standby_held(primary):
            hold("a value that the standby has needs no wait", client.ask(DRAW))
            primary.sql("BEGIN; SELECT nextval('numbers') FROM generate_series(1, 40); ROLLBACK", database="app")
            client.send(DRAW)
            hold("a value that the standby lacks does not leave", not client.has_word(HELD_S))
        drawn = client.expect()
    hold("it is the sequence's last value", drawn == primary.value("SELECT last_value FROM numbers", database="app"))
    counted = "SELECT sum(calls) FROM pg_stat_statements WHERE query LIKE 'SELECT ST_X(%'"
    hold("pg_stat_statements has counted each draw", int(primary.value(counted, database="app")) == 3)


def check_subscription(primary):
    def is_confirmed():
        return has_slot(primary, "mirror", f"confirmed_flush_lsn >= '{position}'")
    primary.sql(INSERT, database="app")
    wait_mirrored(primary)
    with standby_held(primary):
        primary.sql(f"SET synchronous_commit = local; {INSERT}", database="app")
        position = primary.value("SELECT pg_current_wal_lsn()")
        wait_mirrored(primary)
        stays("the row unconfirmed", lambda: not is_confirmed(), HELD_S, 0.2)
    wait_for("the confirmation", is_confirmed, ANSWER_S, 0.2)


def check_slot(primary, name):
    primary.sql(CREATE_SLOT.format(name, "test_decoding"), database="app", timeout_s=ANSWER_S)
    wait_copies(primary.cluster, name, consume=lambda: primary.sql(READ.format(name), database="app", timeout_s=ANSWER_S))
    with contextlib.closing(Client(primary, "postgres")) as reader:
        reader.ask(PLACES)
        with standby_held(primary):
            primary.sql(f"SET synchronous_commit = local; {INSERT}", database="app")
            reader.send(READ.format(name))
            hold("a row that the standby lacks is not decoded", not reader.has_word(HELD_S))
        hold("it is decoded afterwards", reader.expect() == "1")


def play(primary):
    """Returns a summary."""
    has_failover_slots = server_major() >= FAILOVER_SLOTS_MAJOR
    for name, libraries in {"late": ["pg_stat_statements"], "preloaded": ["postgis-3", "pg_stat_statements"]}.items():
        restart(primary.cluster, libraries)
        if name == "late":
            subscribe(primary)
        primary.sql("SELECT pg_stat_statements_reset()", database="app")
        check_sequence(primary)
        check_subscription(primary)
        if has_failover_slots:
            check_slot(primary, name)
    postgis = primary.value("SELECT postgis_lib_version()", database="app")
    return f"sequences{', slots' if has_failover_slots else ''} and a subscription, with PostGIS {postgis}"
