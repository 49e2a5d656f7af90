"""Errors of real extensions and languages do not count as the server's fault, but the loss of PostGIS's library does."""

import named_problems
from helpers.mistakes import HIDDEN, IN_WORKER, NO_FILE, SERVER_CODES, check_uncounted, fails

SCHEMA = """
CREATE EXTENSION postgis; CREATE EXTENSION plpython3u; CREATE EXTENSION plperl;
CREATE FUNCTION python_fail(code text) RETURNS int LANGUAGE plpython3u AS 'plpy.error("own " + code, sqlstate=code)';
CREATE FUNCTION python_end(code text) RETURNS int LANGUAGE plpython3u AS 'plpy.fatal("own " + code, sqlstate=code)';
CREATE FUNCTION perl_fail(text) RETURNS int LANGUAGE plperl AS 'elog(ERROR, "own $_[0]")';
"""
PROVOKED = {
    "SELECT 'POINT(1'::geometry": "parse error",
    "SELECT ST_GeomFromWKB('\\x0101')": "WKB",
    "SELECT ST_Transform(ST_Point(1, 2), 4326)": "SRID",
    "SELECT ST_Distance('SRID=4326;POINT(1 2)'::geometry, 'SRID=3857;POINT(1 2)'::geometry)": "SRID",
    "SELECT ST_LineInterpolatePoint('POINT(1 2)'::geometry, 0.5)": "line",
    "SELECT ST_GeomFromGeoJSON('{')": "",
    IN_WORKER + "SELECT ST_GeomFromText(concat('POINT(', n)) FROM generate_series(1, 2) AS n": "parse error",
    "DO LANGUAGE plperl 'die \"could not read block 0\"'": "could not read",
    "SELECT perl_fail('XX001')": "own",
    "SELECT python_end('XX001')": "own",
    **{f"SELECT python_fail('{code}')": "own" for code in SERVER_CODES},
}


def play(primary):
    primary.sql(SCHEMA, database="app", timeout_s=120)
    for statement, words in PROVOKED.items():
        for login in ({"user": "writer"}, HIDDEN):
            fails(primary, words, statement, timeout_s=60, **login)
    check_uncounted(primary)
    # Other tests share the installation, so the catalog loses the library in place of the host.
    primary.sql("UPDATE pg_proc SET probin = '$libdir/postgis-2.5' WHERE proname = 'st_point'", database="app")
    fails(primary, NO_FILE, "SELECT ST_Point(1, 2)", user="writer")
    named_problems.wait(primary, "client_errors", primary, quotes=["1 statement in database app", NO_FILE])
    return f"{2 * len(PROVOKED)} errors of clients were not counted, and the missing library was"
