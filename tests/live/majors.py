"""What tests of a major upgrade share: a cluster of a given version, data of many kinds, the upgrade, and comparisons."""

import os

from acks import wait_caught_up
from cluster import bindir_of_major, bindirs
from shell import Failure, wait_for

UPGRADE_S = 300
CHORES_S = 120
QUERY_S = 120
BACKUP_MAJORS = (17, 18)    # these come with a pgBackRest, which also knows the versions before them
STANZA_UPGRADE = '[ "$RAFTMGR_ROLE" = standby ] || pgbackrest stanza-upgrade'
ODD_DATABASE = "odd name's"

# The tables of the schema "kept" never change afterwards.
DATA = """
CREATE EXTENSION pg_trgm; CREATE EXTENSION amcheck; CREATE SCHEMA kept;
CREATE TABLE kept.items (id serial PRIMARY KEY, name text, body text, place point) {space};
INSERT INTO kept.items (name, body, place)
    SELECT md5(n::text), CASE WHEN n % 500 = 0 THEN (SELECT string_agg(md5(n || '-' || k), '') FROM generate_series(1, 300) k) END,
           point(n, n) FROM generate_series(1, {rows}) n;
CREATE INDEX ON kept.items USING gin (name gin_trgm_ops) WHERE id < 1000; CREATE INDEX ON kept.items USING hash (id);
CREATE INDEX ON kept.items (lower(name)); DELETE FROM kept.items WHERE id % 7 = 0;
CREATE TABLE kept.parts (id int PRIMARY KEY) PARTITION BY HASH (id);
CREATE TABLE kept.part0 PARTITION OF kept.parts FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE kept.part1 PARTITION OF kept.parts FOR VALUES WITH (MODULUS 2, REMAINDER 1);
INSERT INTO kept.parts SELECT generate_series(1, 1000);
ALTER TABLE kept.part0 ALTER id SET (n_distinct = -1);
CREATE MATERIALIZED VIEW kept.sums AS SELECT sum(id) FROM kept.parts;
CREATE TABLE kept.empty (id int); CREATE UNLOGGED TABLE scratch (id int PRIMARY KEY);
CREATE TABLE kept.objects AS SELECT lo_from_bytea(0, 'a large object') AS id;
"""
DIGESTS = """
SELECT name, query_to_xml(format('SELECT count(*) || ''/'' || sum(hashtext(t::text)) AS d FROM ONLY %s t', name), false, true, '')
FROM (SELECT oid::regclass::text FROM pg_class WHERE relkind IN ('r', 'm') AND relpersistence = 'p'
      AND (oid >= 16384 AND relnamespace::regnamespace::text ~ '^({schemas})$' OR relname = 'pg_largeobject')) tables(name)
"""


def lacking(*majors):
    """A note for a scenario that cannot run here, or None."""
    missing = sorted(set(majors) - set(bindirs()))
    return f"left out: it needs 'make {' '.join(f'pg{major}' for major in missing)}'" if missing else None


def new_cluster(stage, major, data=3, witnesses=0, **settings):
    """Hosts for a cluster of this version. They have the fence module of each version that `make helpers` has found."""
    before = os.environ.get("PG_BINDIR")
    os.environ["PG_BINDIR"] = bindir_of_major(major)
    try:
        cluster = stage.new_cluster(data, witnesses, **settings)
    finally:
        del os.environ["PG_BINDIR"]
        os.environ.update({"PG_BINDIR": before} if before else {})
    if cluster.lived_in:
        cluster.repository.use_programs(bindir_of_major(max(set(BACKUP_MAJORS) & set(bindirs()), default=major)))
        cluster.settings.setdefault("post_upgrade", STANZA_UPGRADE.replace("'", "''"))
    return cluster


def found(stage, major, data=3, witnesses=0, rows=20_000, **settings):
    """A settled cluster of this version, with data."""
    cluster = new_cluster(stage, major, data, witnesses, **settings)
    cluster.found()
    fill(cluster, rows)
    return cluster


def fill(cluster, rows):
    """Tables and indexes of many kinds in the database app, and one more database."""
    primary = cluster.primary()
    space = "TABLESPACE space" if primary.sql("SELECT 1 FROM pg_tablespace WHERE spcname = 'space'") else ""
    primary.sql(DATA.format(space=space, rows=rows), database="app", timeout_s=QUERY_S)
    primary.sql("VACUUM kept.items", database="app", timeout_s=QUERY_S)
    primary.sql(f'CREATE DATABASE "{ODD_DATABASE}" {space}', timeout_s=QUERY_S)
    primary.sql("CREATE SCHEMA kept; CREATE TABLE kept.one AS SELECT 1 AS id", database=ODD_DATABASE)


def digests(node, schemas="kept"):
    """The number of rows and a sum of their hashes, by table. schemas is a regular expression."""
    query = f"SELECT name, translate(d::text, e'\\n', '') FROM ({DIGESTS.format(schemas=schemas)}) digests(name, d)"
    return {(database, name): digest for database in ("app", ODD_DATABASE)
            for name, digest in node.sql(query, database=database, timeout_s=QUERY_S)}


def check_equal(cluster, before, nodes=None):
    """Each node has the kept tables as `before` has them, and all others as the primary. Nobody may write meanwhile."""
    nodes = nodes or cluster.data_nodes
    wait_caught_up(cluster, nodes)
    wanted = {**digests(cluster.primary(), "public|shop"), **before}
    for node in nodes:
        has = digests(node, "kept|public|shop")
        if different := sorted(key for key in {*wanted, *has} if wanted.get(key) != has.get(key)):
            raise Failure(f"{node.name} has other rows in {different}")


def check_amcheck(cluster, nodes=None):
    """pg_amcheck finds no damage in any table or index of any node."""
    cluster.primary().sql("ALTER EXTENSION amcheck UPDATE", database="app")  # that of PostgreSQL 13 checks no tables
    for node in sorted(nodes or cluster.data_nodes, key=lambda each: each is not cluster.primary()):
        wait_caught_up(cluster, [node])
        node.host.run([os.path.join(cluster.pg, "pg_amcheck"), "-h", node.host.path("sockets"), "-p", str(node.pg_port), "-U",
                       "postgres", "--heapallindexed", "-d", "app", "-d", ODD_DATABASE,
                       *(["--install-missing"] if node is cluster.primary() else [])], timeout_s=QUERY_S)


def words(major, *options):
    """The arguments of rmctl for an upgrade."""
    return ["upgrade", "--to", str(major), "--bindir", bindir_of_major(major), *options]


def major_of(node):
    """The version of the node's running server."""
    return int(node.value("SHOW server_version_num")) // 10000


def take_over(cluster, major, nodes=None):
    """After an upgrade: waits until these nodes run the new version, and does what is left to the operator."""
    cluster.pg = bindir_of_major(major)
    primary = cluster.wait_settled(UPGRADE_S, nodes)
    for node in nodes or cluster.data_nodes:
        if node.is_data and major_of(node) != major:
            raise Failure(f"{node.name} runs PostgreSQL {major_of(node)}, and not {major}")
    if cluster.lived_in:
        cluster.receiver.begin_anew(primary)
        wait_for("the new version in pgBackRest's stanza", lambda: f"/{major}-" in " ".join(cluster.repository.files("0*")),
                 CHORES_S, 0.5)
        cluster.repository.back_up(primary)
    return primary


def upgrade(cluster, major, *options, nodes=None):
    """Runs rmctl upgrade on the primary's host to its end. Returns what it has said, in one line."""
    done = cluster.primary().rmctl(*words(major, *options), timeout_s=UPGRADE_S)
    take_over(cluster, major, nodes)
    return " ".join((done.stdout + done.stderr).split())
