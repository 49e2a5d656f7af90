/*
 * survey.c - see survey.h.
 *
 * It connects to no database of an application: pg_hba.conf need not admit raftmgr there. Shared catalogs and the names
 * of files tell enough. Each question is a query of its own, so that a missing right costs only that answer.
 */
#include "pg/survey.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/text.h"
#include "pg/adapter.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"
#include "pg/files/data_directory.h"
#include "pg/survey_ends.h"

#define EVERY_US INT64_C(15000000)
#define FIRST_US INT64_C(3000000) /* a server that was just started or promoted has more urgent work */
#define REST_FACTOR 50            /* a survey of very many files is repeated less often, */
#define REST_MAX_US INT64_C(600000000)
#define CONNECT_MS 5000
#define QUERY_MS 5000
#define PROGRAM_MS 60000
#define SQL_SIZE 4096
#define INSUFFICIENT_PRIVILEGE "42501"
#define INVALID_PARAMETER_VALUE "22023"
#define DATABASE_COLLATION_VERSION 150000 /* from this version on a database has a provider and a version */
#define LOGICAL_ON_DEMAND_VERSION "190000"

/* Only unlogged relations have a file with this ending. The directory's name is the database's number. */
static const char unlogged_script[] =
    "cd \"$1\" && find -L base pg_tblspc -name '*_init' | sed -n 's,.*/\\([0-9][0-9]*\\)/[^/]*$,\\1,p' | sort -u |"
    " head -n 100 | paste -s -d , -";
#define UNLOGGED_SQL "SELECT datname FROM pg_database WHERE oid = ANY ('{%.*s}') ORDER BY 1"

/* Those of a host, and those that raftmgr sets by the server's role. */
#define OWN_SETTINGS                                                                                                   \
    "_(file|directory|directories|dir)$|^(recovery_|primary_|unix_socket_|raftmgr[.]|syslog_|wal_receiver_)"           \
    "|^(listen_addresses|port|cluster_name|log_filename|krb_server_keyfile|ssl_passphrase_command|hot_standby"         \
    "|restore_command|archive_cleanup_command|synchronous_standby_names|synchronized_standby_slots|wal_log_hints"      \
    "|sync_replication_slots|hot_standby_feedback|restart_after_crash|wal_retrieve_retry_interval|wal_sender_.*)$"

/* raftmgr's session overrides some settings, and pg_settings lacks those of applications: then the file's text counts.
 */
#define FILES_SQL                                                                                                      \
    "(SELECT DISTINCT ON (lower(name)) lower(name) AS name, setting FROM pg_file_settings WHERE name IS NOT NULL"      \
    " AND sourcefile !~ '/raftmgr[.](postgresql|limit)[.]conf$' ORDER BY lower(name), seqno DESC) AS f"
#define SETTINGS_SQL                                                                                                   \
    "SELECT f.name, CASE WHEN s.source = 'configuration file' AND f.name <> 'archive_command' THEN s.setting"          \
    " ELSE f.setting END FROM " FILES_SQL " LEFT JOIN pg_settings AS s ON lower(s.name) = f.name"                      \
    " WHERE f.name !~ '" OWN_SETTINGS "' AND (CASE s.source WHEN 'configuration file' THEN s.setting ELSE f.setting"   \
    " END IS DISTINCT FROM s.boot_val) ORDER BY 1"
#define EXTENSIONS_SQL "SELECT name, default_version FROM pg_available_extensions() ORDER BY 1"
#define COLLATION_SQL                                                                                                  \
    "SELECT DISTINCT ON (1) CASE datlocprovider WHEN 'c' THEN 'libc' ELSE 'ICU' END, v FROM pg_database"               \
    ", pg_database_collation_actual_version(oid) AS v WHERE v IS NOT NULL AND datlocprovider <> 'b' ORDER BY 1, oid"
#define OLD_COLLATION_SQL                                                                                              \
    "SELECT 'libc', pg_collation_actual_version(oid) FROM pg_collation WHERE collprovider = 'c'"                       \
    " AND collcollate !~* '^(c|posix)([.]|$)' AND EXISTS (SELECT FROM pg_database"                                     \
    " WHERE datcollate !~* '^(c|posix)([.]|$)') ORDER BY oid LIMIT 1"
#define ARCHIVER_SQL                                                                                                   \
    "SELECT '', current_setting('archive_command') !~ '^\\s*((/usr)?(/bin/)?true|:|cd [.]|exit 0|)\\s*$'"              \
    " OR coalesce(current_setting('archive_library', true), '') <> '' WHERE current_setting('archive_mode') <> 'off'"
#define LOGICAL_SQL                                                                                                    \
    "SELECT 'wal_level', current_setting('wal_level') = 'logical'"                                                     \
    " OR current_setting('server_version_num')::int >= " LOGICAL_ON_DEMAND_VERSION " WHERE pg_is_in_recovery()"        \
    " OR EXISTS (SELECT FROM pg_get_replication_slots() WHERE slot_type = 'logical')"
#define UNCONFIRMED "(off?|local|f.*|no?|0)$'"
#define SERVER_COMMIT_SQL                                                                                              \
    "SELECT 'the whole server' FROM " FILES_SQL " WHERE name = 'synchronous_commit' AND setting ~* '^" UNCONFIRMED
#define ROLE_COMMIT_SQL                                                                                                \
    "SELECT concat_ws(' in ', 'role ' || nullif(setrole, 0)::regrole, 'database ' || datname, CASE WHEN setrole = 0"   \
    " AND setdatabase = 0 THEN 'all roles' END) FROM pg_db_role_setting LEFT JOIN pg_database ON oid = setdatabase"    \
    ", unnest(setconfig) AS c WHERE c ~* '^synchronous_commit=" UNCONFIRMED " ORDER BY 1"
#define SUBSCRIPTIONS_SQL                                                                                              \
    "SELECT subname FROM pg_subscription WHERE subenabled AND subsynccommit ~* '^" UNCONFIRMED " ORDER BY 1"
/* Each ANALYZE of a whole database includes the shared catalogs. */
#define ANALYZED_SQL                                                                                                   \
    "SELECT coalesce(ceil(extract(epoch FROM pg_stat_get_last_analyze_time('pg_tablespace'::regclass))), 0)"           \
    " WHERE current_setting('autovacuum')::boolean"
/* A setting of this session loads a locale as a new connection would. */
#define LOCALES_SQL                                                                                                    \
    "SELECT set_config('lc_time', l, true) FROM (SELECT DISTINCT unnest(ARRAY[datcollate::text, datctype::text]) AS l" \
    " FROM pg_database WHERE datallowconn) AS d"

/* The checkpointer has told the walsender of a lost slot to end. That hangs in its last message, if the client takes
 * nothing, and no timeout of PostgreSQL counts there. A second SIGTERM ends it. */
#define STUCK_SENDER_SQL                                                                                               \
    "SELECT active_pid FROM pg_get_replication_slots() JOIN pg_stat_get_activity(NULL) ON pid = active_pid"            \
    " WHERE wal_status IN ('unreserved', 'lost') AND wait_event = 'ClientWrite' AND EXISTS (SELECT"                    \
    " FROM pg_stat_get_activity(NULL) WHERE backend_type = 'checkpointer' AND wait_event = 'ReplicationSlotDrop')"

enum answer_use {
    USE_NONE,
    USE_STUCK_SENDER,
    USE_ENDS,
    USE_TRAIT,
    USE_UNCONFIRMED,
    USE_SUBSCRIPTION,
    USE_ANALYZED,
    USE_LOCALE
};

/* The list of traits may fill up, so the important ones come first. */
static const struct question {
    const char *sql;
    enum answer_use use;
    enum trait_kind kind;
    const char *old_sql; /* before DATABASE_COLLATION_VERSION; NULL: the same */
} questions[] = {
    { .sql = CONN_QUIET_SQL },
    { .sql = "SET lock_timeout = '1s'" },
    { .sql = STUCK_SENDER_SQL, .use = USE_STUCK_SENDER },
    { .sql = ARCHIVER_SQL, .use = USE_TRAIT, .kind = TRAIT_ARCHIVER },
    { .sql = LOGICAL_SQL, .use = USE_TRAIT, .kind = TRAIT_LOGICAL },
    { .sql = COLLATION_SQL, .use = USE_TRAIT, .kind = TRAIT_COLLATION, .old_sql = OLD_COLLATION_SQL },
    { .sql = SETTINGS_SQL, .use = USE_TRAIT, .kind = TRAIT_SETTING },
    { .sql = EXTENSIONS_SQL, .use = USE_TRAIT, .kind = TRAIT_EXTENSION },
    { .sql = SERVER_COMMIT_SQL, .use = USE_UNCONFIRMED },
    { .sql = ROLE_COMMIT_SQL, .use = USE_UNCONFIRMED },
    { .sql = SUBSCRIPTIONS_SQL, .use = USE_SUBSCRIPTION },
    { .sql = ANALYZED_SQL, .use = USE_ANALYZED },
    { .sql = ENDS_TLS_SQL, .use = USE_ENDS },
    { .sql = ENDS_ROLES_SQL, .use = USE_ENDS },
    { .sql = ENDS_IDS_SQL, .use = USE_ENDS },
    { .sql = ENDS_MEMBERS_SQL, .use = USE_ENDS },
    { .sql = ENDS_HOLDER_SQL, .use = USE_ENDS },
    { .sql = LOCALES_SQL, .use = USE_LOCALE },
};

void survey_end(struct pg *pg)
{
    struct survey *survey = &pg->survey;

    conn_drop(survey->conn);
    child_kill(survey->child);
    survey->conn = NULL;
    survey->child = NULL;
    survey->begun_us = 0;
}

/* The server inherits its limits from raftmgrd. One that another unit has started may have higher ones. */
static void survey_compare_limits(pid_t postmaster, struct traits *found)
{
    static const struct {
        unsigned resource;
        const char *name;
    } limits[] = { { RLIMIT_NOFILE, "LimitNOFILE" }, { RLIMIT_STACK, "LimitSTACK" }, { RLIMIT_CORE, "LimitCORE" } };

    for (size_t i = 0; i < ARRAY_LEN(limits) && postmaster > 0; i++) {
        struct rlimit server;
        struct rlimit own;
        if (prlimit(postmaster, limits[i].resource, NULL, &server) == 0 && getrlimit(limits[i].resource, &own) == 0 &&
            server.rlim_cur > own.rlim_cur)
            traits_add_name(found->limits, limits[i].name);
    }
}

/* The earlier traits stay if the survey is not complete. */
static void survey_finish(struct pg *pg, bool complete)
{
    struct survey *survey = &pg->survey;
    int64_t now_us = clock_boot_us();
    int64_t rest_us = (now_us - survey->begun_us) * REST_FACTOR;

    survey->traits.round = survey->found.round;
    if (complete) {
        survey_compare_limits(pg->probe.postmaster.pid, &survey->found);
        survey->traits = survey->found;
        survey->traits.known = true;
    }
    rest_us = complete && rest_us > EVERY_US ? rest_us : EVERY_US;
    survey->next_at_us = now_us + (rest_us < REST_MAX_US ? rest_us : REST_MAX_US);
    survey_end(pg);
    pg_refresh(pg);
}

/* The promotion has written the history file of the timeline. */
static bool survey_is_promoted_after(const struct pg *pg, int64_t moment_s)
{
    char path[FILE_PATH_SIZE];
    struct stat file;

    (void)text_print(path, sizeof path, "%s/pg_wal/%08" PRIX32 ".history", pg->config.data_directory,
                     pg->probe.status.timeline.no);
    return stat(path, &file) == 0 && file.st_mtime > moment_s;
}

static void survey_take_row(struct pg *pg, const struct question *question, const PGresult *rows, int row)
{
    struct traits *found = &pg->survey.found;
    const char *first = PQgetvalue(rows, row, 0);

    if (question->use == USE_TRAIT)
        traits_add(found, question->kind, first[0] ? first : "-", PQgetvalue(rows, row, 1));
    else if (question->use == USE_STUCK_SENDER)
        postmaster_end_child(pg->probe.postmaster.pid, (pid_t)strtol(first, NULL, 10));
    else if (question->use == USE_ENDS)
        survey_ends_take(&pg->config, &pg->survey.traits.ends, rows, row, &found->ends);
    else if (question->use == USE_UNCONFIRMED)
        traits_add_name(found->unconfirmed, first);
    else if (question->use == USE_SUBSCRIPTION)
        traits_add_name(found->subscriptions, first);
    else if (question->use == USE_ANALYZED)
        found->unanalyzed = survey_is_promoted_after(pg, strtoll(first, NULL, 10));
}

static void survey_have_unlogged(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;

    for (int row = 0; answer->rows && row < PQntuples(answer->rows); row++)
        traits_add_name(pg->survey.found.unlogged, PQgetvalue(answer->rows, row, 0));
    survey_finish(pg, !answer->problem[0]);
}

static void survey_have_files(void *ctx, const struct child_end *end)
{
    struct pg *pg = ctx;
    int length = (int)strspn(end->output, "0123456789,");
    char sql[SQL_SIZE];

    pg->survey.child = NULL;
    if (length == 0 || !conn_is_idle(pg->survey.conn)) {
        survey_finish(pg, length == 0);
        return;
    }
    (void)text_print(sql, sizeof sql, UNLOGGED_SQL, length, end->output);
    conn_query(pg->survey.conn, sql, QUERY_MS, survey_have_unlogged, pg);
}

/* A program reads the directories: they may be large, or on a disk that hangs. */
static void survey_find_unlogged(struct pg *pg)
{
    const char *argv[] = { "sh", "-c", unlogged_script, "sh", pg->config.data_directory, NULL };
    const struct child_spec spec = { .argv = argv, .timeout_ms = PROGRAM_MS, .group = true };

    pg->survey.child = child_run(&pg->pool, &spec, survey_have_files, pg);
}

static void survey_answered(void *ctx, const struct conn_answer *answer);

static void survey_ask(struct pg *pg)
{
    struct survey *survey = &pg->survey;

    if (survey->step < ARRAY_LEN(questions)) {
        const struct question *question = &questions[survey->step];
        bool old = question->old_sql && conn_version(survey->conn) < DATABASE_COLLATION_VERSION;
        conn_query(survey->conn, old ? question->old_sql : question->sql, QUERY_MS, survey_answered, pg);
    } else if (survey->state == PG_PRIMARY) {
        survey_find_unlogged(pg);
    } else {
        survey_finish(pg, true);
    }
}

static void survey_answered(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    struct survey *survey = &pg->survey;
    const struct question *question = &questions[survey->step++];

    if (question->use == USE_LOCALE && strcmp(answer->sqlstate, INVALID_PARAMETER_VALUE) == 0) {
        const char *locale = strrchr(answer->problem, ':');
        (void)text_print(survey->found.locale_error, TRAITS_NAMES_SIZE, "%s",
                         locale ? locale + strspn(locale, ": ") : answer->problem);
    } else if (answer->problem[0] && strcmp(answer->sqlstate, INSUFFICIENT_PRIVILEGE) != 0) {
        survey_finish(pg, false);
        return;
    }
    for (int row = 0; question->use != USE_NONE && answer->rows && row < PQntuples(answer->rows); row++)
        survey_take_row(pg, question, answer->rows, row);
    survey_ask(pg);
}

/* The check of the configuration rests after a refusal, until its right has come. */
static void survey_have_rights(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    struct rights rights;

    if (rights_read(answer->rows, &rights)) {
        rights_tell(&rights, &pg->survey.found.rights);
        pg->upkeep.config_check.refused = pg->upkeep.config_check.refused && rights.lacks[RIGHT_FILE_VIEWS];
    } else if (strcmp(answer->sqlstate, INSUFFICIENT_PRIVILEGE) != 0) {
        survey_finish(pg, false);
        return;
    }
    survey_ask(pg);
}

/* The first question is for a superuser alone. Another role is asked for its rights instead. */
static void survey_opened(void *ctx, const struct conn_answer *answer)
{
    struct pg *pg = ctx;
    AUTO(buf) sql;

    buf_init(&sql, RIGHTS_SQL_MAX);
    if (answer->problem[0]) {
        survey_finish(pg, false);
    } else if (rights_is_superuser(conn_pq(pg->survey.conn))) {
        pg->survey.step = 0;
        survey_ask(pg);
    } else {
        pg->survey.step = 1;
        rights_query("current_user", &sql);
        conn_query(pg->survey.conn, (const char *)sql.bytes, QUERY_MS, survey_have_rights, pg);
    }
}

const struct traits *pg_survey(struct pg *pg, uint64_t round, bool changed)
{
    struct survey *survey = &pg->survey;
    const struct pg_status *status = &pg->probe.status;
    int64_t now_us = clock_boot_us();

    if (survey->state != status->state || survey->started_us != status->postmaster_started_us) {
        survey_end(pg);
        survey->state = status->state;
        survey->started_us = status->postmaster_started_us;
        survey->traits.known = false;
        changed = true;
    }
    if (changed) {
        survey_end(pg);
        survey->next_at_us = now_us + FIRST_US;
    }
    bool runs =
        status->answering && !status->from_files && (status->state == PG_PRIMARY || status->state == PG_STANDBY);
    if (!runs)
        survey->traits.round = round;
    else if (survey->begun_us == 0 && (now_us >= survey->next_at_us || survey->traits.round != round)) {
        survey->begun_us = now_us;
        survey->found = (struct traits){ .round = round };
        survey->conn = conn_open(&pg->pool, &pg->probe.address.target, CONNECT_MS, survey_opened, pg);
    }
    return &survey->traits;
}
