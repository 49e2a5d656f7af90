"""Errors that clients cause themselves, many of them with the code or the words of a fault of the server."""

import named_problems
from checks import hold
from session import Session
from shell import Failure

SERVER_CODES = ("XX000", "XX001", "XX002", "58000", "58030", "58P01", "53100", "53000", "53200", "42501", "3D000", "F0000")
NO_FILE = "No such file"

SCHEMA = """
CREATE TABLE checked (id int PRIMARY KEY CHECK (id > 0)); INSERT INTO checked VALUES (1); GRANT ALL ON checked TO writer;
CREATE TABLE private (id int);
CREATE UNLOGGED TABLE fleeting AS SELECT 1 AS id; GRANT ALL ON fleeting TO writer;
CREATE EXTENSION dblink; CREATE EXTENSION postgres_fdw; CREATE EXTENSION pageinspect;
CREATE FUNCTION fail(code text) RETURNS int LANGUAGE plpgsql PARALLEL SAFE AS $$
BEGIN RAISE 'could not open file "base/1/2": %', code USING ERRCODE = code; END $$;
CREATE VIEW failing AS SELECT fail('XX001');
CREATE SERVER self FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '{sockets}', port '{port}', dbname 'app');
CREATE USER MAPPING FOR postgres SERVER self;
CREATE FOREIGN TABLE far_failing (fail int) SERVER self OPTIONS (table_name 'failing');
CREATE ROLE limited LOGIN CONNECTION LIMIT 0;
CREATE ROLE loader LOGIN; ALTER ROLE loader SET local_preload_libraries = nothing;
CREATE ROLE absent NOLOGIN
"""
IN_WORKER = ("SELECT set_config(name, 'on', true) FROM pg_settings"
             " WHERE name IN ('force_parallel_mode', 'debug_parallel_query'); ")

# Each statement, and words of its error, unless they differ between the versions.
OF_USER = {
    "SELEC": "syntax error",
    "TABLE nothing": "does not exist",
    "TABLE private": "permission denied",
    "INSERT INTO checked VALUES (1)": "duplicate key",
    "INSERT INTO checked VALUES (-1)": "check constraint",
    "SELECT 1 / 0": "division by zero",
    "SELECT 'x'::int": "invalid input",
    "SET LOCAL statement_timeout = 20; SELECT pg_sleep(5)": "canceling",
    "SELECT repeat('x', 2000000000)": "",
    "SELECT pg_describe_object(1, 1, 1)": "class",
    "SELECT * FROM pg_get_multixact_members('4000000')": "MultiXactId",
    "SELECT pg_read_file('PG_VERSION')": "permission denied",
    "LOAD '$libdir/plugins/nothing'": NO_FILE,
    "CREATE TEXT SEARCH DICTIONARY d (TEMPLATE = simple, STOPWORDS = nothing)": NO_FILE,
    "CREATE COLLATION c (LOCALE = 'no_THING')": "could not create locale",
    "BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '00000003-0000001B-1'": "snapshot",
    IN_WORKER + "SELECT fail('XX001')": "XX001",
    **{f"SELECT fail('{code}')": code for code in SERVER_CODES},
}
OF_SUPERUSER = {
    "COPY private FROM '/nothing'": NO_FILE,
    "COPY (SELECT generate_series(1, 10000)) TO '/dev/full'": "No space left",
    "COPY private FROM PROGRAM 'false'": "failed",
    "SELECT pg_read_file('base/1/2')": NO_FILE,
    "SELECT pg_ls_dir('nothing')": NO_FILE,
    "SELECT lo_import('/nothing')": NO_FILE,
    "LOAD 'nothing'": NO_FILE,
    "DO $$ BEGIN LOAD 'nothing'; EXCEPTION WHEN OTHERS THEN RAISE; END $$": NO_FILE,
    "CREATE FUNCTION f() RETURNS int LANGUAGE c AS 'nothing'": NO_FILE,
    "CREATE FUNCTION f() RETURNS int LANGUAGE c AS 'plpgsql', 'nothing'": "could not find function",
    "CREATE EXTENSION none_such": "none_such",
    "CREATE TABLESPACE t LOCATION '/nothing'": "does not exist",
    "SELECT pg_create_logical_replication_slot('s', 'nothing')": "",
    "SET LOCAL temp_file_limit = 0; SET LOCAL work_mem = 64; SELECT count(*) FROM generate_series(1, 100000)": "temp_file_limit",
    "SELECT tuple_data_split('private'::regclass, '', 1, 1, 'x')": "t_bits",
    "TABLE far_failing": "XX001",
    "SELECT * FROM dblink('self', 'SELECT fail(''58030'')') AS t (n int)": "58030",
    "SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(5)": "",
}
# With these, PostgreSQL itself calls sound data corrupted.
LYING = """
CREATE FUNCTION peek(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE AS $$
BEGIN EXECUTE 'SELECT count(*) FROM public.own WHERE n = 1' INTO n; RETURN n; END $$;
CREATE FUNCTION use_after_truncate() RETURNS text LANGUAGE plpgsql AS $$
DECLARE value text; BEGIN SELECT t INTO value FROM own; TRUNCATE own; RETURN md5(value); END $$
"""
FILLED = "TABLE own AS SELECT 1 AS n, string_agg(md5(n::text), '') AS t FROM generate_series(1, 999) AS n; "
OF_SOUND_DATA = (
    f"CREATE TEMP {FILLED}SELECT use_after_truncate()",
    f"CREATE {FILLED}SELECT use_after_truncate()",
    f"CREATE {FILLED}CREATE INDEX ON own (peek(n)); DROP TABLE own",
    f"DO $$ BEGIN CREATE {FILLED}CREATE INDEX ON own (peek(n)); EXCEPTION WHEN OTHERS THEN COMMIT; RAISE; END $$",
)
LOGINS = (
    ({"database": "nothing"}, "does not exist"),
    ({"database": "template0"}, "not currently accepting"),
    ({"user": "nobody"}, "does not exist"),
    ({"user": "absent"}, "not permitted"),
    ({"user": "limited"}, "too many connections"),
    ({"user": "loader"}, NO_FILE),
    ({"user": "writer", "replication": "database"}, ""),
    ({"user": "writer", "options": "-c nothing=1"}, "unrecognized"),
    ({"user": "writer", "options": "--no-such-switch"}, ""),
    ({"user": "writer", "options": "-c lc_time=no_THING"}, "invalid value"),
    ({"user": "writer", "client_encoding": "nothing"}, "invalid value"),
    ({"user": "writer", "options": "-c local_preload_libraries=nothing"}, NO_FILE),
    ({"user": "writer", "options": "-c local_preload_libraries=/nothing"}, "not allowed"),
    ({"options": "-c session_preload_libraries=nothing"}, NO_FILE),
    ({"session_preload_libraries": "nothing"}, NO_FILE),
)
HIDDEN = {"options": "-c log_min_messages=panic"}


def fails(node, words, statement=None, **login):
    """Holds that a new session, or its statement, fails with these words."""
    try:
        with Session(node, **login) as session:
            if statement:
                session.sql(statement)
    except Failure as error:
        hold(f"{statement or login} fails with {words!r}, and not with: {error}", words in str(error))
        return
    raise Failure(f"{statement or login} should fail")


def prepare(primary):
    primary.sql(SCHEMA.format(sockets=primary.host.path("sockets"), port=primary.pg_port), database="app")


def make_all(primary, standby):
    """Makes each mistake, also where the log hook does not see it. Returns their number."""
    made = [(primary, words, statement, {"user": "writer"}) for statement, words in OF_USER.items()]
    made += [(primary, words, statement, login) for statement, words in OF_SUPERUSER.items() for login in ({}, HIDDEN)]
    made += [(primary, words, statement, HIDDEN) for statement, words in OF_USER.items() if "permission" not in words]
    made += [(primary, words, None, login) for login, words in LOGINS]
    made += [(standby, "read-only", "INSERT INTO checked VALUES (2)", {"user": "writer"}),
             (standby, "", "TABLE fleeting", {"user": "writer"}),
             (standby, "", "COPY fleeting TO STDOUT", {"user": "writer"})]
    for node, words, statement, login in made:
        fails(node, words, statement, **login)
    client = primary.cluster.client
    done = client.run([primary.psql("app")[0], "-X", f"{primary.conninfo} password=wrong", "-c", "SELECT"], check=False)
    hold(f"a wrong password is refused: {done.stderr}", "password authentication failed" in done.stderr)
    return len(made) + 1


def check_uncounted(*nodes):
    """The modules of these nodes have counted nothing, and status says so."""
    for node in nodes:
        counted = node.sql("SHOW raftmgr.client_errors")
        hold(f"{node.name} has counted no error, but has: {counted}", not any(any(row) for row in counted))
        hold(f"{node.name} shows that it counts", node.status()["client_errors"] == [])
        hold("status shows no error of clients", "client_errors" not in named_problems.names(node))
