-- Records the present collation version of each database, which ends PostgreSQL's warnings about a mismatch.
-- Run it only after you have rebuilt the indexes: see "Debian 12 to 13" in upgrading.md. It needs PostgreSQL 15 or later.
-- If a column has a collation of its own, PostgreSQL's warning names the ALTER COLLATION command for that one.
\set ON_ERROR_STOP on
SELECT format('ALTER DATABASE %I REFRESH COLLATION VERSION', datname) FROM pg_database WHERE datcollversion IS NOT NULL \gexec
