/* survey_ends.h - the questions of the survey about what ends by itself (core/problems/ends.h), and what their rows
 * mean. */
#ifndef RAFTMGR_PG_SURVEY_ENDS_H
#define RAFTMGR_PG_SURVEY_ENDS_H

#include <libpq-fe.h>

#include "core/problems/ends.h"
#include "pg/files/config.h"

/* The first column of each row says what it is. */
#define ENDS_TLS_SQL                                                                                                   \
    "SELECT 'tls', current_setting('ssl_cert_file'), current_setting('ssl_ca_file'), current_setting('ssl_crl_file')"  \
    ", (extract(epoch FROM pg_conf_load_time()) * 1e6)::bigint WHERE current_setting('ssl')::boolean"
#define ENDS_ROLES_SQL                                                                                                 \
    "SELECT 'role', rolname, quote_ident(rolname), greatest(1, floor(extract(epoch FROM rolvaliduntil)))"              \
    ", rolname = session_user FROM pg_roles WHERE rolvaliduntil < 'infinity'"                                          \
    " AND (rolname = session_user OR rolreplication OR rolsuper)"
#define ENDS_IDS_SQL                                                                                                   \
    "(SELECT 'transaction', datname, age(datfrozenxid), current_setting('autovacuum_freeze_max_age')"                  \
    ", datallowconn FROM pg_database ORDER BY 3 DESC, NOT datallowconn, oid DESC LIMIT 1)"                             \
    " UNION ALL (SELECT 'multixact', datname, mxid_age(datminmxid)"                                                    \
    ", current_setting('autovacuum_multixact_freeze_max_age'), datallowconn FROM pg_database"                          \
    " ORDER BY 3 DESC, NOT datallowconn, oid DESC LIMIT 1)"
/* A file has 32 pages. From PostgreSQL 19 on, members do not run out. */
#define ENDS_MEMBERS_SQL                                                                                               \
    "SELECT 'multixact_member', '', count(*) * 32 * (current_setting('block_size')::int / 20 * 4), 0"                  \
    " FROM pg_ls_dir('pg_multixact/members', true, false) HAVING current_setting('server_version_num')::int < 190000"
/* VACUUM's own snapshot holds nothing back. */
#define ENDS_HOLDER_SQL                                                                                                \
    "SELECT 'holder', * FROM (SELECT 'session', pid::text, greatest(age(backend_xid), age(backend_xmin))"              \
    ", extract(epoch FROM now() - xact_start)::bigint FROM pg_stat_get_activity(NULL) WHERE pid <> pg_backend_pid()"   \
    " AND backend_type <> 'autovacuum worker' AND pid NOT IN (SELECT pid FROM pg_stat_get_progress_info('VACUUM'))"    \
    " UNION ALL SELECT 'prepared', quote_literal(gid) || ' in ' || database, age(transaction)"                         \
    ", extract(epoch FROM now() - prepared)::bigint FROM pg_prepared_xacts"                                            \
    " UNION ALL SELECT 'slot', slot_name::text, greatest(age(xmin), age(catalog_xmin)), 0 FROM "                       \
    "pg_get_replication_slots())"                                                                                      \
    " AS h(kind, name, age, seconds) WHERE age IS NOT NULL ORDER BY age DESC, kind = 'session' LIMIT 1"

/* before: of the last survey. */
void survey_ends_take(const struct pg_config *config, const struct ends *before, const PGresult *rows, int row,
                      struct ends *ends);

#endif
