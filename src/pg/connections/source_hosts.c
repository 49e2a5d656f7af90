/* source_hosts.c - see source_hosts.h. */
#include "pg/connections/source_hosts.h"

#include <poll.h>
#include <stdlib.h>

#include "base/clock.h"
#include "core/wal/wal_held.h"
#include "pg/connections/clear_password.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/known_servers.h"

#define ANSWER_US INT64_C(5000000)
#define OTHERS_US INT64_C(300000) /* for the other hosts, once a primary has answered */
#define TOO_MANY_CONNECTIONS ":  53300: "
#define SQLSTATE_LENGTH 5
static const char session_options[] = "-c statement_timeout=10s -c search_path=pg_catalog " CONNINFO_READ_COMMITTED;

enum {
    COLUMN_PRIMARY,
    COLUMN_SYSTEM,
    COLUMN_END,
    COLUMN_TIMELINE,
    COLUMN_CHECKPOINT,
    COLUMN_RECEIVES,
    COLUMN_UPTIME,
    COLUMN_CLOCK,
    COLUMN_SEGMENT,
    COLUMN_HINTS,
    COLUMN_CHECKSUMS,
    COLUMN_UNLIMITED,
    COLUMN_SYNCHRONOUS,
    COLUMN_IDLE_SLOTS
};

static const char host_sql[] =
    "SELECT writes, system_identifier, CASE WHEN writes THEN pg_current_wal_flush_lsn()"
    " ELSE greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) END - '0/0',"
    " CASE WHEN writes THEN ('x' || left(pg_walfile_name(pg_current_wal_insert_lsn()), 8))::bit(32)::int8"
    " ELSE greatest(timeline_id, min_recovery_end_timeline, (SELECT received_tli FROM pg_stat_wal_receiver)) END,"
    " timeline_id, EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming'),"
    " (1000 * extract(epoch FROM now() - pg_postmaster_start_time()))::int8, (1000 * extract(epoch FROM now()))::int8,"
    " bytes_per_wal_segment, data_page_checksum_version > 0 OR current_setting('wal_log_hints')::bool,"
    " current_setting('data_checksums') = 'on',"
    " current_setting('max_slot_wal_keep_size', true) = '-1', current_setting('synchronous_standby_names'),"
    " (SELECT string_agg(slot_name, ' ') FROM pg_get_replication_slots() WHERE slot_name ^@ '" SOURCE_SLOT_START "'"
    " AND NOT active AND coalesce(xmin, catalog_xmin) IS NOT NULL)"
    " FROM pg_control_system(), pg_control_checkpoint(), pg_control_recovery(), pg_control_init(),"
    " (SELECT NOT pg_is_in_recovery() AS writes OFFSET 0) AS role";

/* Copies one item of a list with commas, and returns how many it has. A single item applies to all hosts. */
static size_t source_take_item(const char *conninfo, const char *key, size_t index, char *ret, size_t size)
{
    char list[CONNINFO_SIZE];
    char *rest = list;
    size_t count = 0;

    conninfo_value(conninfo, key, list, sizeof list);
    for (; rest; count++) {
        const char *item = strsep(&rest, ",");
        if (count == 0 || count == index)
            (void)text_copy(ret, size, item);
    }
    return count;
}

int source_hosts_split(struct source_hosts *hosts, const char *conninfo, const char *own, struct err *err)
{
    struct conninfo_facts given;
    struct conninfo_facts ours = { 0 };
    char port[ADDRESS_SIZE];

    /* libpq's error would quote a part of the string, which may be the password. */
    if (conninfo_read(conninfo, &given, NULL) < 0 || !(given.host[0] || given.hostaddr[0]))
        return err_set(err, ERR_CONFIG, "the source must be a connection string with a host, such as \"host=db1,db2\"");
    (void)conninfo_read(own, &ours, NULL);
    const size_t count = source_take_item(conninfo, given.host[0] ? "host" : "hostaddr", 0, port, sizeof port);
    const size_t ports = source_take_item(conninfo, "port", 0, port, sizeof port);
    if (count > SOURCE_HOSTS_MAX || (ports != 1 && ports != count))
        return err_set(err, ERR_CONFIG, "the source may have %d hosts, with one port for all or one for each",
                       SOURCE_HOSTS_MAX);
    for (hosts->count = 0; hosts->count < count; hosts->count++) {
        struct source_look *look = &hosts->list[hosts->count].look;
        const struct conninfo_pair pairs[] = {
            { "host", given.host },
            { "hostaddr", given.hostaddr },
            { "port", port },
            { "user", given.user[0] ? given.user : ours.user },
            { "dbname", given.dbname[0] ? given.dbname : ours.dbname },
            { "target_session_attrs", NULL }, /* a demoted server supplies its last WAL as a standby */
        };
        AUTO(buf) text = { .max = CONNINFO_SIZE - 1 };
        hosts->list[hosts->count].synchronous_names = hosts->list[hosts->count].idle_slots = "";
        (void)source_take_item(conninfo, "host", hosts->count, given.host, sizeof given.host);
        (void)source_take_item(conninfo, "hostaddr", hosts->count, given.hostaddr, sizeof given.hostaddr);
        (void)source_take_item(conninfo, "port", hosts->count, port, sizeof port);
        int failed = conninfo_change(conninfo, pairs, ARRAY_LEN(pairs), &text, err);
        if (failed)
            return failed;
        (void)snprintf(look->conninfo, sizeof look->conninfo, "%.*s", (int)text.length, (const char *)text.bytes);
        conninfo_take_own_files(look->conninfo, own);
        known_server_add_demands(look->conninfo);
        (void)text_print(look->host, sizeof look->host, "%s:%s", given.host[0] ? given.host : given.hostaddr,
                         port[0] ? port : "5432");
    }
    return 0;
}

static PGconn *source_open(server_open_fn *open, const char *conninfo, const char *passfile, const char *user,
                           const char *replication)
{
    const char *const keys[] = { "dbname",           "passfile",         "user",
                                 "replication",      "options",          "connect_timeout",
                                 "tcp_user_timeout", "application_name", NULL };
    const char *const values[] = {
        conninfo, passfile, user, replication, session_options, "5", "5000", "raftmgr", NULL
    };

    return known_server_open(open, keys, values);
}

PGconn *source_connect(const char *conninfo, const char *passfile, const char *user)
{
    return source_open(PQconnectdbParams, conninfo, passfile, user, user ? "true" : NULL);
}

/* A failed login has no SQLSTATE unless it was begun verbosely, so the second attempt follows each refusal. */
PGconn *source_connect_even_if_full(const char *conninfo, const char *passfile)
{
    PGconn *connection = source_connect(conninfo, passfile, NULL);

    if (PQstatus(connection) == CONNECTION_OK)
        return connection;
    PQfinish(connection);
    return source_open(PQconnectdbParams, conninfo, passfile, NULL, "database");
}

void source_host_fail(struct source_host *host, enum source_answer answer, const PGconn *connection)
{
    static const char failed[] = " failed: ";
    const char *message = PQerrorMessage(connection);
    const char *reason = strstr(message, failed) ? strstr(message, failed) + strlen(failed) : message;

    host->awaited = 0;
    host->look.answer = answer;
    (void)text_print(host->look.error, sizeof host->look.error, "%s: %.*s", host->look.host, (int)strcspn(reason, "\n"),
                     reason);
    char *state = strstr(host->look.error, ":  ");
    if (!state)
        return;
    state += strlen(":  ");
    if (strspn(state, "0123456789ABCDEFPX") == SQLSTATE_LENGTH && strncmp(state + SQLSTATE_LENGTH, ": ", 2) == 0)
        memmove(state, state + SQLSTATE_LENGTH + 2, strlen(state + SQLSTATE_LENGTH + 2) + 1);
}

/* Only a verbose message has the SQLSTATE of a failed login. source_host_fail() removes it from the text. */
static void source_host_open(const struct source_hosts *hosts, struct source_host *host)
{
    PQfinish(host->connection);
    host->connection = source_open(PQconnectStartParams, host->look.conninfo, hosts->passfile, NULL,
                                   host->walsender ? "database" : NULL);
    (void)PQsetErrorVerbosity(host->connection, PQERRORS_VERBOSE);
    host->awaited = POLLOUT;
    if (PQstatus(host->connection) == CONNECTION_BAD)
        source_host_fail(host, ANSWER_NONE, host->connection);
}

static uint64_t source_number(const PGresult *rows, int column)
{
    return strtoull(PQgetvalue(rows, 0, column), NULL, 10);
}

static void source_host_take(struct source_host *host, const PGresult *rows)
{
    struct source_look *look = &host->look;

    look->answer = ANSWER_GIVEN;
    look->primary = value_is_true(rows, 0, COLUMN_PRIMARY);
    look->system_identifier = source_number(rows, COLUMN_SYSTEM);
    look->end.lsn.at = source_number(rows, COLUMN_END);
    look->end.timeline.no = (uint32_t)source_number(rows, COLUMN_TIMELINE);
    look->checkpointed = source_number(rows, COLUMN_CHECKPOINT) == look->end.timeline.no;
    look->receives = value_is_true(rows, 0, COLUMN_RECEIVES);
    look->uptime_ms = source_number(rows, COLUMN_UPTIME);
    look->can_rewind = value_is_true(rows, 0, COLUMN_HINTS);
    look->has_checksums = value_is_true(rows, 0, COLUMN_CHECKSUMS);
    look->unlimited = value_is_true(rows, 0, COLUMN_UNLIMITED);
    host->clock_ms = (int64_t)source_number(rows, COLUMN_CLOCK);
    host->segment_bytes = source_number(rows, COLUMN_SEGMENT);
    PQclear(host->answer);
    host->answer = PQcopyResult(rows, PG_COPYRES_ATTRS | PG_COPYRES_TUPLES);
    assert(host->answer); /* out of memory */
    host->synchronous_names = PQgetvalue(host->answer, 0, COLUMN_SYNCHRONOUS);
    host->idle_slots = PQgetvalue(host->answer, 0, COLUMN_IDLE_SLOTS);
}

static void source_host_read(struct source_host *host)
{
    if (!PQconsumeInput(host->connection))
        source_host_fail(host, ANSWER_NONE, host->connection);
    while (host->awaited && !PQisBusy(host->connection)) {
        AUTO_ROWS rows = PQgetResult(host->connection);
        if (!rows)
            host->awaited = 0;
        else if (PQntuples(rows) == 1)
            source_host_take(host, rows);
        else
            source_host_fail(host, ANSWER_REFUSES, host->connection);
    }
}

/* A server that starts or stops counts as down. The message of any server has two blanks after its severity. */
static bool source_host_refuses(const struct source_host *host)
{
    const char *const keys[] = { "dbname", "connect_timeout", NULL };
    const char *const values[] = { host->look.conninfo, "2", NULL };

    return PQconnectionUsedPassword(host->connection) ||
           (strstr(PQerrorMessage(host->connection), ":  ") && PQpingParams(keys, values, 1) == PQPING_OK);
}

/* Connects once more before it reports a refusal, because the server may have ended its start just before the ping. */
static void source_host_retry_or_fail(struct source_host *host)
{
    const bool refuses = source_host_refuses(host);

    if (refuses && !host->retried && !PQconnectionUsedPassword(host->connection) && PQresetStart(host->connection)) {
        host->retried = true;
        host->asked = false;
        host->awaited = POLLOUT;
        return;
    }
    source_host_fail(host, refuses ? ANSWER_REFUSES : ANSWER_NONE, host->connection);
}

static void source_host_advance(const struct source_hosts *hosts, struct source_host *host)
{
    if (host->asked) {
        source_host_read(host);
        return;
    }
    const enum clear_password clear =
        clear_password_is_barred(host->look.conninfo) ? clear_password_look(host->connection) : CLEAR_PASSWORD_NO;
    if (clear == CLEAR_PASSWORD_ASKED) {
        source_host_fail(host, ANSWER_REFUSES, host->connection);
        (void)text_print(host->look.error, sizeof host->look.error, "%s: " CLEAR_PASSWORD_TEXT, host->look.host);
    }
    if (clear != CLEAR_PASSWORD_NO)
        return;
    const PostgresPollingStatusType status = PQconnectPoll(host->connection);
    host->awaited = status == PGRES_POLLING_WRITING ? POLLOUT : POLLIN;
    host->asked = status == PGRES_POLLING_OK;
    host->look.major = (uint32_t)PQserverVersion(host->connection) / 10000;
    if (host->asked)
        (void)PQsetErrorVerbosity(host->connection, PQERRORS_DEFAULT);
    /* WAL senders have places of their own, which applications cannot take. */
    if (status == PGRES_POLLING_FAILED && hosts->simple && !host->walsender &&
        strstr(PQerrorMessage(host->connection), TOO_MANY_CONNECTIONS)) {
        host->walsender = true;
        source_host_open(hosts, host);
        return;
    }
    if (status == PGRES_POLLING_FAILED || (host->asked && !PQsendQuery(host->connection, host_sql)))
        source_host_retry_or_fail(host);
}

static void source_hosts_await(struct source_hosts *hosts, const char *preferred)
{
    int64_t end_us = clock_boot_us() + ANSWER_US;

    for (int64_t now_us = clock_boot_us(); now_us < end_us; now_us = clock_boot_us()) {
        struct pollfd watched[SOURCE_HOSTS_MAX];
        bool open = false;
        bool needed = false;
        bool primary = false;
        for (size_t i = 0; i < hosts->count; i++) {
            const struct source_host *host = &hosts->list[i];
            watched[i] =
                (struct pollfd){ .fd = host->awaited ? PQsocket(host->connection) : -1, .events = host->awaited };
            open = open || host->awaited;
            needed = needed || (host->awaited && strcmp(host->look.host, preferred) == 0);
            primary = primary || host->look.primary;
        }
        if (primary && !needed && now_us + OTHERS_US < end_us)
            end_us = now_us + OTHERS_US;
        if (!open || poll(watched, hosts->count, (int)((end_us - now_us) / 1000) + 1) < 0)
            return;
        for (size_t i = 0; i < hosts->count; i++)
            if (watched[i].revents)
                source_host_advance(hosts, &hosts->list[i]);
    }
}

/* A host that refuses the login may be the primary, so it comes before a standby that receives nothing. */
static int source_host_rank(const struct source_look *look, uint64_t system_identifier)
{
    if (look->answer != ANSWER_GIVEN)
        return look->answer == ANSWER_REFUSES ? 3 : 0;
    if (system_identifier != 0 && look->system_identifier != system_identifier)
        return 1;
    if (look->primary)
        return 5;
    return look->receives ? 4 : 2;
}

struct source_host *source_hosts_ask(struct source_hosts *hosts, const char *passfile, const char *preferred,
                                     uint64_t system_identifier)
{
    struct source_host *best = hosts->list;

    hosts->passfile = passfile;
    for (struct source_host *host = hosts->list; host < hosts->list + hosts->count; host++)
        source_host_open(hosts, host);
    source_hosts_await(hosts, preferred);
    for (struct source_host *host = hosts->list; host < hosts->list + hosts->count; host++) {
        struct source_look *look = &host->look;
        if (host->awaited)
            (void)text_print(look->error, sizeof look->error, "%s: no answer in time", look->host);
        int better = source_host_rank(look, system_identifier) - source_host_rank(&best->look, system_identifier);
        if (better == 0 && (look->end.timeline.no != best->look.end.timeline.no || !(look->primary || look->receives)))
            better = wal_point_cmp(look->end, best->look.end);
        if (better > 0 || (better == 0 && strcmp(look->host, preferred) == 0))
            best = host;
    }
    for (size_t i = 0; i < hosts->count; i++)
        best->look.incomplete = best->look.incomplete || hosts->list[i].look.answer != ANSWER_GIVEN;
    return best;
}

void source_hosts_release(struct source_hosts *hosts)
{
    for (size_t i = 0; i < hosts->count; i++) {
        PQfinish(hosts->list[i].connection);
        PQclear(hosts->list[i].answer);
    }
}
