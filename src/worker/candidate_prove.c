/* candidate_prove.c - what is asked of the running candidate. See candidate.h. */
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/discreet.h"
#include "base/file.h"
#include "pg/connections/client.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/programs.h"
#include "pg/files/conflict_slot.h"
#include "pg/files/control.h"
#include "pg/files/hba.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/slot_file.h"
#include "pg/files/wal.h"
#include "worker/candidate.h"
#include "worker/layout.h"

#define POLL_US 5000
#define STALL_US (300 * INT64_C(1000000))
#define REFUSED "the candidate has refused a query"

static int prove_conninfo(const struct work *work, const char *user, const char *dbname, char *ret, struct err *err)
{
    const struct path sockets = candidate_socket_directory(work);
    const struct conninfo_pair pairs[] = {
        { "host", sockets.text }, { "port", CANDIDATE_PORT }, { "user", user }, { "dbname", dbname }
    };
    AUTO(buf) text = { .max = CONNINFO_SIZE };

    int failed = conninfo_change("", pairs, ARRAY_LEN(pairs), &text, err);
    buf_put_u8(&text, 0);
    if (failed || text.failed)
        return err_set(err, ERR_TOO_BIG, "the path '%s' is too long", sockets.text);
    (void)text_copy(ret, CONNINFO_SIZE, (const char *)text.bytes);
    return 0;
}

static PGconn *prove_connect(const char *conninfo, const char *replication, struct err *err)
{
    const char *const keys[] = { "dbname", "replication", "options", NULL };
    const char *const values[] = { conninfo, replication,
                                   "-c search_path= -c statement_timeout=0 " CONNINFO_READ_COMMITTED, NULL };

    return client_connect(keys, values, "the candidate", err);
}

/* Any role that may log in can say who is a superuser. */
int candidate_conninfo(const struct work *work, const struct places *places, char *ret_conninfo, struct err *err)
{
    const struct passwd *entry = getpwuid(geteuid());
    struct conninfo_facts own = { 0 };

    (void)places;
    (void)conninfo_read(work->config.conninfo, &own, NULL);
    const char *const users[] = { entry ? entry->pw_name : "postgres", own.user, "postgres" };
    const char *const databases[] = { "postgres", own.dbname, "template1" };
    for (size_t i = 0; i < ARRAY_LEN(users) * ARRAY_LEN(databases); i++) {
        const char *user = users[i % ARRAY_LEN(users)];
        const char *dbname = databases[i / ARRAY_LEN(users)];
        AUTO_CONNECTION connection =
            prove_conninfo(work, user, dbname, ret_conninfo, err) == 0 ? prove_connect(ret_conninfo, "", err) : NULL;
        if (!connection)
            continue;
        AUTO_ROWS rows =
            client_query(connection, "SELECT rolname FROM pg_roles WHERE rolsuper AND rolcanlogin ORDER BY oid", 0,
                         NULL, REFUSED, err);
        if (!rows)
            return -ERR_DB_QUERY;
        return prove_conninfo(work, PQntuples(rows) > 0 ? PQgetvalue(rows, 0, 0) : user, dbname, ret_conninfo, err);
    }
    return -ERR_DB_CONN;
}

static void prove_note_rules(void *ctx, const char *file, const char *name, const char *value)
{
    (void)file;
    if (strcmp(name, "hba_file") == 0 && value[0] == '/')
        *(struct path *)ctx = path_of("%s", value);
}

/* The view reads the server's file as it is now. The server keeps the rules that it has loaded. */
int candidate_check_rules(const struct work *work, const struct places *places, PGconn *connection, struct err *err)
{
    struct layout *layout;
    AUTO(buf) rules = { .max = SETTINGS_BYTES_MAX };

    int failed = layout_read(work, &layout, err);
    if (failed)
        return failed;
    const struct pg_config source = places_config_source(work, layout);
    const struct path main_conf = settings_file_main_path(&source);
    struct path file = path_of("%s/pg_hba.conf", path_parent(main_conf.text).text);
    if (!file_exists(file.text))
        file = path_of("%s/pg_hba.conf", source.data_directory);
    named_paths_each_setting(&source, prove_note_rules, &file);
    if (!file_exists(file.text) && programs_major(layout->places[PLACE_DATA].present.text) == 0)
        return 0; /* a line of another host has named it */
    failed = hba_read(file.text, &rules, err);
    if (!failed)
        failed = candidate_put_file(places, "pg_hba.conf", rules.bytes, rules.length, err);
    AUTO_ROWS rows = failed ? NULL
                            : client_query(connection,
                                           "SELECT line_number, error FROM pg_hba_file_rules"
                                           " WHERE error !~ '^hostssl record cannot match|^hostssl requires'",
                                           0, NULL, REFUSED, err);
    (void)candidate_put_file(places, "pg_hba.conf", CANDIDATE_RULES, strlen(CANDIDATE_RULES), NULL);
    if (!rows || PQntuples(rows) == 0)
        return failed ? failed : rows ? 0 : -ERR_DB_QUERY;
    char reason[TEXT_SIZE];
    discreet_config_error(PQgetvalue(rows, 0, 1), reason, sizeof reason);
    return err_set(err, ERR_CONFIG, "PostgreSQL %u refuses a rule in '%s', near line %s: %s; correct it", places->major,
                   file.text, PQgetvalue(rows, 0, 0), reason);
}

/* The startup process looks for more WAL only when it has replayed all that there is. */
static int prove_await_end(PGconn *connection, struct lsn *ret_end, struct err *err)
{
    int64_t until_us = clock_boot_us() + STALL_US;

    for (bool waited = false; clock_boot_us() < until_us; (void)usleep(waited ? 0 : POLL_US)) {
        AUTO_ROWS rows = client_query(connection,
                                      "SELECT pg_last_wal_replay_lsn() - '0/0', EXISTS (SELECT FROM pg_stat_activity"
                                      " WHERE backend_type = 'startup' AND wait_event IN"
                                      " ('RecoveryRetrieveRetryInterval', 'RecoveryWalStream'))",
                                      0, NULL, REFUSED, err);
        if (!rows)
            return -ERR_DB_QUERY;
        uint64_t at = strtoull(PQgetvalue(rows, 0, 0), NULL, 10);
        until_us = at == ret_end->at ? until_us : clock_boot_us() + STALL_US;
        ret_end->at = at;
        if (waited)
            return 0;
        waited = PQgetvalue(rows, 0, 1)[0] == 't';
    }
    return err_set(err, ERR_TIMEOUT, "the candidate does not come to the end of its WAL");
}

static int prove_read_timeline(const char *conninfo, struct timeline *ret, struct err *err)
{
    AUTO_CONNECTION connection = prove_connect(conninfo, "true", err);
    AUTO_ROWS rows = connection ? PQexec(connection, "IDENTIFY_SYSTEM") : NULL;

    if (!connection)
        return -ERR_DB_CONN;
    if (PQresultStatus(rows) != PGRES_TUPLES_OK || PQntuples(rows) != 1)
        return client_set_error(err, ERR_DB_QUERY, REFUSED, PQerrorMessage(connection));
    ret->no = (uint32_t)strtoul(PQgetvalue(rows, 0, 1), NULL, 10);
    return 0;
}

static int prove_make_slot(PGconn *connection, const char *name, struct err *err)
{
    AUTO_ROWS rows = client_query(connection,
                                  "SELECT pg_create_physical_replication_slot($1, true)"
                                  " WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1)",
                                  1, &name, "could not make a slot in the candidate", err);

    return rows ? 0 : -ERR_DB_QUERY;
}

int candidate_make_slots(const struct work *work, PGconn *connection, struct err *err)
{
    char names[sizeof work->order.slots];
    struct slot_file slot;
    int failed = 0;

    (void)text_copy(names, sizeof names, work->order.slots);
    for (char *rest = names, *name; !failed && (name = strsep(&rest, ","));)
        failed = name[0] ? prove_make_slot(connection, name, err) : 0;
    for (AUTO(folder) folder = folder_of(path_of("%s/pg_replslot", work->config.data_directory).text);
         !failed && folder_next(&folder);)
        if (slot_file_read(work->config.data_directory, folder.name, &slot) && !slot.is_logical && slot.lasts &&
            !conflict_slot_is(work->config.data_directory, folder.name))
            failed = prove_make_slot(connection, folder.name, err);
    return failed;
}

static bool prove_is_unopened(const struct places *places)
{
    struct postmaster_file file;

    return postmaster_read(places->data.text, &file) && file.status == POSTMASTER_STARTING;
}

/* The shutdown notes where the replay stands, since the maker has left no restartpoint to be made. */
static int prove_read_end(struct work *work, const struct places *places, struct wal_point *ret_end, struct err *err)
{
    struct control control;

    int failed = candidate_stop(work, places, err);
    if (!failed)
        failed = control_read_whole(places->data.text, &control, err);
    if (failed)
        return failed;
    if (control.state != CONTROL_SHUT_DOWN_IN_RECOVERY)
        return candidate_explain(places, "has ended", err);
    *ret_end = (struct wal_point){ control.minimum_timeline, control.minimum };
    return 0;
}

static int prove_ask(struct work *work, const struct places *places, struct wal_point *ret_end, struct err *err)
{
    char conninfo[CONNINFO_SIZE];
    AUTO_CONNECTION connection =
        candidate_conninfo(work, places, conninfo, err) == 0 ? prove_connect(conninfo, "", err) : NULL;

    *ret_end = (struct wal_point){ 0 };
    if (!connection && prove_is_unopened(places))
        return prove_read_end(work, places, ret_end, err);
    int failed = connection ? prove_await_end(connection, &ret_end->lsn, err) : -ERR_DB_CONN;
    if (!failed)
        failed = prove_read_timeline(conninfo, &ret_end->timeline, err);
    if (!failed)
        failed = candidate_check_rules(work, places, connection, err);
    return failed ? failed : candidate_make_slots(work, connection, err);
}

/* Without this note, the promotion would archive the last segment as a partial one of an earlier generation's timeline.
 */
static int prove_keep_from_archive(const struct places *places, struct wal_point end, struct err *err)
{
    uint64_t segment_bytes;

    int failed = wal_segment_bytes(places->data.text, &segment_bytes, err);
    if (failed)
        return failed;
    const struct path note = path_of("%s/pg_wal/archive_status/%s.done", places->data.text,
                                     wal_file_name(end.timeline, (struct lsn){ end.lsn.at - 1 }, segment_bytes).text);
    return file_exists(note.text) ? 0 : data_directory_write(places->data.text, note.text, "", 0, err);
}

int candidate_prove(struct work *work, const struct places *places, struct wal_point *ret_end, struct err *err)
{
    work_progress("test-starting a server on the new data");
    int failed = candidate_stop(work, places, err);
    if (!failed)
        failed = candidate_start(work, places, NULL, err);
    if (failed)
        return failed;
    failed = prove_ask(work, places, ret_end, err);
    if (!failed)
        failed = prove_keep_from_archive(places, *ret_end, err);
    int stopped = candidate_stop(work, places, failed ? NULL : err);
    return failed ? failed : stopped;
}
