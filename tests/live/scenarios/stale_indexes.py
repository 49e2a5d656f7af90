"""No query uses an index that the new version of PostgreSQL computes differently."""

import gates
import majors
from checks import expect, hold
from cluster import bindir_of_major
from helpers.major_upgrades import WAIT_S, begin, needs
from shell import Failure, wait_for
from trial import scenario, variant
from wal import SmallWalCluster

# Each word gets another stem, or loses another accent, in 18 or in 19.
DATA = """
CREATE EXTENSION unaccent; CREATE EXTENSION btree_gist; CREATE EXTENSION amcheck;
CREATE FUNCTION plain(text) RETURNS text LANGUAGE sql IMMUTABLE AS $$SELECT public.unaccent('public.unaccent', $1)$$;
CREATE TABLE words (id int PRIMARY KEY, t text) PARTITION BY HASH (id);
CREATE TABLE all_words PARTITION OF words FOR VALUES WITH (MODULUS 1, REMAINDER 0);
INSERT INTO words SELECT row_number() OVER (), t
    FROM unnest('{university,organization,huizen,Lehrerinnen,Haeuser,divano}'::text[]) t;
CREATE INDEX english ON words USING gin (to_tsvector('english', t));
CREATE INDEX german ON words USING gin (to_tsvector('german', t));
CREATE INDEX dutch ON words USING gin (to_tsvector('dutch', t));
CREATE INDEX simple ON all_words USING gin (to_tsvector('simple', t)); CREATE INDEX lowered ON all_words (lower(t));
CREATE TABLE names (t text, EXCLUDE USING gist (plain(t) WITH =)); CREATE UNIQUE INDEX one_name ON names (plain(t));
INSERT INTO names VALUES ('Müller'), (U&'\\+01D400');
"""
STORED = """
CREATE TABLE texts (t text, stems tsvector GENERATED ALWAYS AS (to_tsvector('english', t)) STORED,
                    words tsvector GENERATED ALWAYS AS (to_tsvector('simple', t)) STORED);
CREATE TABLE no_texts (stems tsvector); INSERT INTO texts VALUES ('university');
"""
SEARCHES = {**{language: f"SELECT count(*) FROM words w WHERE NOT EXISTS (SELECT FROM words WHERE id + 0 = w.id AND "
                         f"to_tsvector('{language}', t) @@ to_tsquery('{language}', w.t) OFFSET 0)"
               for language in ("english", "german", "dutch")},
            "unaccent": "SELECT count(*) FROM names n WHERE NOT EXISTS (SELECT FROM names WHERE plain(t) = plain(n.t) OFFSET 0)"}
INVALID = "SELECT indexrelid::regclass FROM pg_index WHERE NOT indisvalid"


def check_searches(nodes):
    for node in nodes:
        missed = {name: count for name, query in SEARCHES.items()
                  if (count := node.value(f"SET enable_seqscan = off; {query}", database="app")) != "0"}
        hold(f"searches on {node.name} miss no row: {missed}", not missed)


def fails(node, statement):
    try:
        node.sql(statement, database="app")
    except Failure as failure:
        return str(failure)
    return ""


def found(stage, old, new):
    """Returns the cluster, or None if one of the versions is not here."""
    if majors.lacking(old, new):
        return None
    cluster = stage.new_cluster(2, 1, kind=SmallWalCluster)
    cluster.pg = bindir_of_major(old)
    gates.install(cluster)
    cluster.found()
    return cluster


@variant("stale-indexes-19", "from 18 to 19", {"old": 18, "new": 19})
@scenario(durability=None, root=True, bare="it has data of its own")
def stale_indexes(stage, note, old=17, new=18):
    """searches are right before the indexes are rebuilt and afterwards; sound indexes stay in use, and constraints hold"""
    if not (cluster := found(stage, old, new)):
        return note(majors.lacking(old, new))
    primary = cluster.primary()
    primary.sql(DATA, database="app")
    for node in cluster.data_nodes:
        gates.close(node, "chores")
    end = begin(primary, *majors.words(new, "--accept", "module"))
    gates.wait_phase(cluster, "committed")
    primary = majors.take_over(cluster, new)
    gates.reached(primary, "chores")
    check_searches(cluster.data_nodes)
    invalid = {row[0] for row in primary.sql(INVALID, database="app")}
    hold(f"only stale indexes are out of use: {invalid}", len(invalid) == 5 and not invalid & {"simple", "lowered"})
    expect(fails(primary, "INSERT INTO names VALUES ('Muller')"), "violates")

    for node in cluster.data_nodes:
        gates.enter(node, "chores", 0)
    status, said = end()
    hold(f"the upgrade succeeds: {said}", status == 0)
    expect(said, "app.public.one_name", "queries do without them")
    for node in cluster.data_nodes:
        wait_for("valid indexes", lambda node=node: not node.sql(INVALID, database="app"), WAIT_S)
    check_searches(cluster.data_nodes)
    primary.sql("SELECT bt_index_check('one_name', true)", database="app")
    primary.sql("INSERT INTO names VALUES ('Muller') ON CONFLICT (plain(t)) DO NOTHING", database="app")
    return None


@scenario(durability=None, root=True, bare="it has data of its own")
@needs(17, 18)
def stale_values(stage, _note):
    """stored stems stop an upgrade until they are accepted by name; empty tables and the configuration simple do not"""
    primary = found(stage, 17, 18).primary()
    primary.sql(STORED, database="app")
    done = primary.rmctl(*majors.words(18, "--dry-run", "--force"), check=False, timeout_s=WAIT_S)
    hold(f"the check refuses: {done.stderr}", done.returncode != 0)
    expect(done.stderr, "rows: app.public.texts.stems; plan", "--accept stored-values")
    primary.rmctl(*majors.words(18, "--dry-run", "--accept", "stored-values"), timeout_s=WAIT_S)


KINDS = r"""
CREATE EXTENSION ltree; CREATE EXTENSION fuzzystrmatch; CREATE EXTENSION pg_trgm; CREATE EXTENSION citext;
CREATE TABLE things (path ltree, t text, c citext);
CREATE INDEX paths ON things USING gist (path); CREATE INDEX sounds ON things (soundex(t));
CREATE INDEX digits ON things (regexp_replace(t, '\D', '')); CREATE INDEX normal ON things (normalize(t));
CREATE INDEX sound_path ON things (path); CREATE INDEX sound_trigrams ON things USING gin (t gin_trgm_ops);
CREATE INDEX sound_citext ON things (c); CREATE INDEX sound_pattern ON things (regexp_replace(t, '\d', ''));
CREATE TABLE parts (t text) PARTITION BY HASH (soundex(t)); CREATE TABLE sound_parts (t text) PARTITION BY HASH (length(t));
"""


@scenario(durability=None, root=True, bare="it has data of its own")
@needs(13, 19)
def stale_kinds(stage, _note):
    """from 13 to 19, the dry run names each kind that changes with the C library's locales, and none of their twins"""
    primary = found(stage, 13, 19).primary()
    primary.sql(KINDS, database="app")
    said = primary.rmctl(*majors.words(19, "--dry-run", "--accept", "stored-values"), timeout_s=WAIT_S).stderr
    expect(said, *(f"app.public.{name}" for name in ("paths", "sounds", "digits", "normal", "parts (its partition key)")))
    hold(f"no sound object is named: {said}", "sound_" not in said)
