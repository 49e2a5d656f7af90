/*
 * rights_functions.h - two functions that run as a superuser, for what PostgreSQL has no right that is narrow enough.
 *
 * Their caller owns the database, and chooses the settings of its session. So they fix search_path, and their texts
 * have no backslash, which standard_conforming_strings would change.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_RIGHTS_FUNCTIONS_H
#define RAFTMGR_PG_CONNECTIONS_RIGHTS_FUNCTIONS_H

#include <stddef.h> /* ISO C wants a declaration in each file */

/* The first line of raftmgr's copy of pg_hba.conf. The path of the operator's file follows. */
#define HBA_COPY_FROM "# Written by raftmgrd from: "

/* A condition: the role may call this function. It raises no error, whatever is missing. */
#define RIGHTS_MAY_CALL(role, name)                                                                                    \
    "EXISTS (SELECT FROM pg_proc AS p JOIN pg_namespace AS n ON n.oid = pronamespace JOIN pg_roles AS o"               \
    " ON o.oid = proowner WHERE nspname = 'raftmgr' AND proname = '" name "' AND o.rolsuper"                           \
    " AND has_schema_privilege(" role ", n.oid, 'USAGE') AND has_function_privilege(" role ", p.oid, 'EXECUTE'))"

/* A function that is replaced would keep its owner. */
#define RIGHTS_FUNCTION(signature, returns, language, body)                                                            \
    "CREATE SCHEMA IF NOT EXISTS raftmgr; GRANT USAGE ON SCHEMA raftmgr TO $role;"                                     \
    " DROP FUNCTION IF EXISTS raftmgr." signature "; CREATE FUNCTION raftmgr." signature " RETURNS " returns           \
    " LANGUAGE " language " STRICT SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $body$" body "$body$;"    \
    " REVOKE ALL ON FUNCTION raftmgr." signature " FROM PUBLIC;"                                                       \
    " GRANT EXECUTE ON FUNCTION raftmgr." signature " TO $role"

/* PostgreSQL 13 and 14 have no role pg_checkpoint. */
#define RIGHTS_CHECKPOINT_FUNCTION RIGHTS_FUNCTION("checkpoint()", "void", "sql", "CHECKPOINT")

/*
 * A clone copies the configuration, which Debian keeps outside of the data directory. pg_read_server_files would also
 * open the cluster's secret and every key of the user postgres. This function reads only below the directories of
 * postgresql.conf, pg_hba.conf and pg_ident.conf: files that end in ".conf", and files whose name one of them includes.
 * A path that ends in a slash gives the names in that directory. A file that is missing has the content NULL.
 */
#define RIGHTS_CONFIGURATION_FUNCTION                                                                                  \
    RIGHTS_FUNCTION(                                                                                                   \
        "read_configuration(path text)", "TABLE (name text, content bytea)", "plpgsql",                                \
        "\nDECLARE"                                                                                                    \
        "\n  hba text := current_setting('hba_file');"                                                                 \
        "\n  head bytea := pg_read_binary_file(hba, 0, 4096, true);"                                                   \
        "\n  mark CONSTANT bytea := '" HBA_COPY_FROM "';"                                                              \
        "\n  rules text[];"                                                                                            \
        "\n  files text[];"                                                                                            \
        "\nBEGIN"                                                                                                      \
        "\n  IF position(mark IN head) = 1 THEN"                                                                       \
        "\n    head := substr(head, length(mark) + 1);"                                                                \
        "\n    hba := convert_from(substr(head, 1, position(decode('0a', 'hex') IN head) - 1),"                        \
        " getdatabaseencoding());"                                                                                     \
        "\n  END IF;"                                                                                                  \
        "\n  rules := ARRAY[current_setting('config_file'), hba, current_setting('ident_file')];"                      \
        "\n  WITH RECURSIVE named (file, depth) AS ("                                                                  \
        "\n    (SELECT unnest(rules), 0 UNION SELECT sourcefile, 0 FROM pg_file_settings)"                             \
        "\n    UNION SELECT f, depth + 1 FROM named,"                                                                  \
        "\n      encode(pg_read_binary_file(file, 0, 4194304, true), 'escape') AS whole,"                              \
        "\n      regexp_matches(regexp_replace(whole, '#.*', '', 'gn'),"                                               \
        "\n        '(?:@|include(?:_if_exists)?[[:space:]=]+)[\"'']?([^[:space:],\"'']+)', 'gi') AS m,"                \
        "\n      concat(CASE WHEN m[1] !~ '^/' THEN substring(file FROM '^.*/') END, m[1]) AS f"                       \
        "\n    WHERE depth < 10 AND NOT (pg_stat_file(f, true)).isdir)"                                                \
        "\n  SELECT array_agg(file) INTO files FROM named;"                                                            \
        "\n  IF path ~ '/[.][.](/|$)' OR NOT EXISTS (SELECT FROM unnest(files) AS f"                                   \
        "\n      WHERE (f = ANY (rules) OR f ~ '/postgresql[.]conf$')"                                                 \
        " AND starts_with(path, substring(f FROM '^.*/'))) THEN"                                                       \
        "\n    RAISE insufficient_privilege USING MESSAGE = path || ' is not in a directory of the configuration';"    \
        "\n  ELSIF path ~ '/$' THEN"                                                                                   \
        "\n    RETURN QUERY SELECT pg_ls_dir(path, true, false), NULL::bytea;"                                         \
        "\n  ELSIF path ~ '[.]conf$' OR (pg_stat_file(path, true)).size IS NULL OR substring(path FROM '[^/]*$')"      \
        "\n      IN (SELECT substring(f FROM '[^/]*$') FROM unnest(files) AS f) THEN"                                  \
        "\n    RETURN QUERY SELECT path, pg_read_binary_file(path, 0, 4194304, true);"                                 \
        "\n  ELSE"                                                                                                     \
        "\n    RAISE insufficient_privilege USING MESSAGE = path || ' is no configuration file';"                      \
        "\n  END IF;"                                                                                                  \
        "\nEND\n")

#endif
