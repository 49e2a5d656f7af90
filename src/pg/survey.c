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
#include "base/path.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/adapter.h"
#include "pg/connections/postmaster.h"
#include "pg/connections/rights.h"
#include "pg/survey_databases.h"
#include "pg/survey_ends.h"

#define EVERY_US INT64_C(15000000)
#define UNWATCHED_US INT64_C(60000000)
#define FIRST_US INT64_C(3000000)     /* a server that was just started or promoted has more urgent work */
#define REST_FACTOR 50                /* a slow survey is repeated less often, */
#define REST_MAX_US INT64_C(45000000) /* but still about once a minute */
#define QUERY_US INT64_C(5000000)
#define SURVEY_US INT64_C(180000000)
#define SQL_SIZE 4096
#define INSUFFICIENT_PRIVILEGE "42501"
#define INVALID_PARAMETER_VALUE "22023"
#define LOGICAL_ON_DEMAND_VERSION "190000"

#define UNLOGGED_SQL "SELECT datname FROM pg_database WHERE oid = ANY ('{%s}') ORDER BY 1"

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
    " AND sourcefile !~ '/raftmgr[.](postgresql|limit|tls)[.]conf$' ORDER BY lower(name), seqno DESC) AS f"
#define SETTINGS_SQL                                                                                                   \
    "SELECT f.name, CASE WHEN s.source = 'configuration file' AND f.name <> 'archive_command' THEN s.setting"          \
    " ELSE f.setting END FROM " FILES_SQL " LEFT JOIN pg_settings AS s ON lower(s.name) = f.name"                      \
    " WHERE (s.name IS NOT NULL OR f.name ~ '[.]')" /* an unknown name may be a word of a broken line */               \
    " AND f.name !~ '" OWN_SETTINGS "' AND (CASE s.source WHEN 'configuration file' THEN s.setting ELSE f.setting"     \
    " END IS DISTINCT FROM s.boot_val) ORDER BY 1"
#define EXTENSIONS_SQL "SELECT name, default_version FROM pg_available_extensions() ORDER BY 1"
#define ARCHIVER_SQL                                                                                                   \
    "SELECT '', current_setting('archive_command') !~ '^\\s*((/usr)?(/bin/)?true|:|cd [.]|exit 0|)\\s*$'"              \
    " OR coalesce(current_setting('archive_library', true), '') <> '' WHERE current_setting('archive_mode') <> 'off'"
#define LOGICAL_SQL                                                                                                    \
    "SELECT 'wal_level', current_setting('wal_level') = 'logical'"                                                     \
    " OR current_setting('server_version_num')::int >= " LOGICAL_ON_DEMAND_VERSION " WHERE pg_is_in_recovery()"        \
    " OR EXISTS (SELECT FROM pg_get_replication_slots() WHERE slot_type = 'logical')"
#define CHECKSUMS_SQL "SELECT 'data_checksums', current_setting('data_checksums') = 'on'"
#define UNSAFE_SQL                                                                                                     \
    "SELECT current_setting('fsync'), current_setting('full_page_writes'), current_setting('data_checksums')"
#define UNCONFIRMED "(off?|local|f.*|no?|0)$'"
#define SERVER_COMMIT_SQL                                                                                              \
    "SELECT 'the whole server' FROM (SELECT setting FROM pg_file_settings WHERE lower(name) = 'synchronous_commit'"    \
    " ORDER BY seqno DESC LIMIT 1) AS f WHERE setting ~* '^" UNCONFIRMED
#define ROLE_SETTING_SQL                                                                                               \
    "SELECT concat_ws(' in ', 'role ' || nullif(setrole, 0)::regrole, 'database ' || datname, CASE WHEN setrole = 0"   \
    " AND setdatabase = 0 THEN 'all roles' END) FROM pg_db_role_setting LEFT JOIN pg_database ON oid = setdatabase"    \
    ", unnest(setconfig) AS c WHERE c ~* "
#define ROLE_COMMIT_SQL ROLE_SETTING_SQL "'^synchronous_commit=" UNCONFIRMED " ORDER BY 1"
#define READ_ONLY_SQL ROLE_SETTING_SQL "'^default_transaction_read_only=(on|t|y|1)' ORDER BY 1"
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
    USE_FINDINGS,
    USE_UNSAFE,
    USE_IDS,
    USE_ENDS,
    USE_TRAIT,
    USE_UNCONFIRMED,
    USE_READ_ONLY,
    USE_SUBSCRIPTION,
    USE_ANALYZED,
    USE_UNLOGGED,
    USE_LOCALE
};

/* The important ones come first: a question that times out ends the survey, and the list of traits may fill up. */
static const struct question {
    const char *sql;
    enum answer_use use;
    enum trait_kind kind;
} questions[] = {
    { .sql = CONN_QUIET_SQL },
    { .sql = "SET lock_timeout = '1s'" },
    { .sql = STUCK_SENDER_SQL, .use = USE_STUCK_SENDER },
    { .sql = FINDINGS_SQL, .use = USE_FINDINGS },
    { .sql = UNSAFE_SQL, .use = USE_UNSAFE },
    { .sql = ENDS_IDS_SQL, .use = USE_IDS },
    { .sql = ENDS_MEMBERS_SQL, .use = USE_IDS },
    { .sql = ENDS_HOLDER_SQL, .use = USE_IDS },
    { .sql = ARCHIVER_SQL, .use = USE_TRAIT, .kind = TRAIT_ARCHIVER },
    { .sql = LOGICAL_SQL, .use = USE_TRAIT, .kind = TRAIT_LOGICAL },
    { .sql = CHECKSUMS_SQL, .use = USE_TRAIT, .kind = TRAIT_CHECKSUMS },
    { .sql = SETTINGS_SQL, .use = USE_TRAIT, .kind = TRAIT_SETTING },
    { .sql = EXTENSIONS_SQL, .use = USE_TRAIT, .kind = TRAIT_EXTENSION },
    { .sql = SERVER_COMMIT_SQL, .use = USE_UNCONFIRMED },
    { .sql = ROLE_COMMIT_SQL, .use = USE_UNCONFIRMED },
    { .sql = READ_ONLY_SQL, .use = USE_READ_ONLY },
    { .sql = SUBSCRIPTIONS_SQL, .use = USE_SUBSCRIPTION },
    { .sql = ANALYZED_SQL, .use = USE_ANALYZED },
    { .sql = ENDS_TLS_SQL, .use = USE_ENDS },
    { .sql = ENDS_ROLES_SQL, .use = USE_ENDS },
    { .use = USE_UNLOGGED },
    { .sql = LOCALES_SQL, .use = USE_LOCALE },
};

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
            text_list_add(found->limits, TRAITS_NAMES_SIZE, "%s", limits[i].name);
    }
}

/* A question that has failed has found nothing out, so the earlier answer stays. */
static void survey_keep_answer(const struct traits *earlier, enum answer_use use, struct traits *found)
{
    if (use == USE_UNSAFE) {
        found->unsafe = earlier->unsafe;
        found->has_checksums = earlier->has_checksums;
    } else if (use == USE_IDS) {
        for (enum id_kind kind = ID_TRANSACTION; kind < ID_KINDS; kind++)
            if (!found->ends.ids[kind].known)
                found->ends.ids[kind] = earlier->ends.ids[kind];
    } else if (use == USE_ENDS) {
        memcpy(found->ends.list, earlier->ends.list, sizeof found->ends.list);
        found->ends.now_s = clock_wall_us() / 1000000;
    } else if (use == USE_TRAIT) {
        found->count = earlier->count;
        memcpy(found->list, earlier->list, sizeof found->list);
        found->outdated = earlier->outdated || !earlier->known;
    } else if (use == USE_UNCONFIRMED) {
        memcpy(found->unconfirmed, earlier->unconfirmed, TRAITS_NAMES_SIZE);
    } else if (use == USE_READ_ONLY) {
        memcpy(found->read_only, earlier->read_only, TRAITS_NAMES_SIZE);
    } else if (use == USE_SUBSCRIPTION) {
        memcpy(found->subscriptions, earlier->subscriptions, TRAITS_NAMES_SIZE);
    } else if (use == USE_ANALYZED) {
        found->unanalyzed = earlier->unanalyzed;
    } else if (use == USE_UNLOGGED) {
        memcpy(found->unlogged, earlier->unlogged, TRAITS_NAMES_SIZE);
    } else if (use == USE_LOCALE) {
        memcpy(found->locale_error, earlier->locale_error, TRAITS_NAMES_SIZE);
    }
}

/* Makes the answers so far the server's traits. */
static void survey_adopt(struct pg *pg)
{
    struct survey *survey = &pg->survey;

    survey_compare_limits(pg->probe.postmaster.pid, &survey->found);
    if (pg->probe.answer.read_only && !pg->probe.status.read_only)
        text_list_add(survey->found.read_only, TRAITS_NAMES_SIZE, "each role and database that does not turn it off");
    for (unsigned i = 0; i < ARRAY_LEN(questions); i++)
        if (i >= survey->question || survey->failed_uses & 1U << questions[i].use)
            survey_keep_answer(&survey->traits, questions[i].use, &survey->found);
    survey->found.archive = survey->traits.archive;
    survey->found.round = survey->traits.round;
    survey->found.findings = survey->traits.findings;
    memcpy(survey->found.lost_databases, survey->traits.lost_databases, sizeof survey->found.lost_databases);
    survey->traits = survey->found;
    survey->traits.known = true;
}

static void survey_ended(void *ctx, const struct pg_result *result)
{
    struct pg *pg = ctx;
    struct survey *survey = &pg->survey;
    bool complete = result->code == 0 && survey->failed_uses == 0;
    int64_t now_us = clock_boot_us();
    int64_t rest_us = (now_us - pg->asides[ASIDE_SURVEY].begun_us - survey->paused_us) * REST_FACTOR;

    survey->round = survey->begun_round;
    survey->traits.put_off = false;
    survey->complete_at_us = complete ? pg->asides[ASIDE_SURVEY].begun_us : 0;
    if (survey->has_answers)
        survey_adopt(pg);
    survey->traits.databases_unchecked = survey->found.databases_unchecked;
    rest_us = complete && rest_us > EVERY_US ? rest_us : EVERY_US;
    survey->next_at_us = now_us + (rest_us < REST_MAX_US ? rest_us : REST_MAX_US);
    pg_refresh(pg);
}

/* The promotion has written the history file of the timeline. */
static bool survey_is_promoted_after(const struct pg *pg, int64_t moment_s)
{
    struct stat file;

    const struct path path = history_path(pg->config.data_directory, pg->probe.status.timeline);
    return stat(path.text, &file) == 0 && file.st_mtime > moment_s;
}

static void survey_take_unsafe(struct traits *found, const PGresult *rows)
{
    found->unsafe.fsync_off = strcmp(PQgetvalue(rows, 0, 0), "off") == 0;
    found->unsafe.full_page_writes_off = strcmp(PQgetvalue(rows, 0, 1), "off") == 0;
    found->has_checksums = strcmp(PQgetvalue(rows, 0, 2), "on") == 0;
}

static void survey_take_row(struct pg *pg, const struct question *question, const PGresult *rows, int row)
{
    struct traits *found = &pg->survey.found;
    const char *first = PQgetvalue(rows, row, 0);

    if (question->use == USE_TRAIT)
        traits_add(found, question->kind, first[0] ? first : "-", PQgetvalue(rows, row, 1));
    else if (question->use == USE_STUCK_SENDER)
        postmaster_end_child(pg->probe.postmaster.pid, (pid_t)strtol(first, NULL, 10));
    else if (question->use == USE_UNSAFE)
        survey_take_unsafe(found, rows);
    else if (question->use == USE_ENDS || question->use == USE_IDS)
        survey_ends_take(&pg->config, &pg->survey.traits.ends, rows, row, &found->ends);
    else if (question->use == USE_UNCONFIRMED)
        text_list_add(found->unconfirmed, TRAITS_NAMES_SIZE, "%s", first);
    else if (question->use == USE_READ_ONLY)
        text_list_add(found->read_only, TRAITS_NAMES_SIZE, "%s", first);
    else if (question->use == USE_SUBSCRIPTION)
        text_list_add(found->subscriptions, TRAITS_NAMES_SIZE, "%s", first);
    else if (question->use == USE_UNLOGGED)
        text_list_add(found->unlogged, TRAITS_NAMES_SIZE, "%s", first);
    else if (question->use == USE_ANALYZED)
        found->unanalyzed = survey_is_promoted_after(pg, strtoll(first, NULL, 10));
}

static int survey_ask(struct action *action, struct err *err);

static int survey_answered(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct pg *pg = action->ctx;
    struct survey *survey = &pg->survey;
    const struct question *question = &questions[survey->question++];

    if (question->use == USE_LOCALE && strcmp(answer->sqlstate, INVALID_PARAMETER_VALUE) == 0) {
        const char *locale = strrchr(answer->problem, ':');
        (void)text_print(survey->found.locale_error, TRAITS_NAMES_SIZE, "%s",
                         locale ? locale + strspn(locale, ": ") : answer->problem);
    } else if (answer->problem[0] && strcmp(answer->sqlstate, INSUFFICIENT_PRIVILEGE) != 0) {
        survey->failed_uses |= 1U << question->use;
        if (question->use == USE_NONE || !conn_is_idle(action->conn))
            return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
        return survey_ask(action, err);
    }
    survey->has_answers = survey->has_answers || question->use != USE_NONE;
    if (question->use == USE_FINDINGS && answer->rows)
        damage_keeper_take(&survey->damage, answer->rows, conn_version(action->conn));
    for (int row = 0; question->use != USE_NONE && answer->rows && row < PQntuples(answer->rows); row++)
        survey_take_row(pg, question, answer->rows, row);
    return survey_ask(action, err);
}

static int survey_ask(struct action *action, struct err *err)
{
    struct survey *survey = &((struct pg *)action->ctx)->survey;
    char sql[SQL_SIZE];

    (void)err;
    if (survey->question < survey->last_question && questions[survey->question].use == USE_UNLOGGED) {
        survey->unlogged.unnamed = false;
        if (survey->unlogged.oids[0]) {
            (void)text_print(sql, sizeof sql, UNLOGGED_SQL, survey->unlogged.oids);
            return action_query_within(action, sql, QUERY_US, survey_answered);
        }
        survey->question++;
    }
    if (survey->question >= survey->last_question)
        return 0;
    return action_query_within(action, questions[survey->question].sql, QUERY_US, survey_answered);
}

/* The first questions only set the session up. */
static int survey_set_up(struct action *action, struct err *err)
{
    struct survey *survey = &((struct pg *)action->ctx)->survey;

    survey->last_question = 0;
    while (questions[survey->last_question].use == USE_NONE)
        survey->last_question++;
    return survey_ask(action, err);
}

static int survey_ask_all(struct action *action, struct err *err)
{
    ((struct pg *)action->ctx)->survey.last_question = ARRAY_LEN(questions);
    return survey_ask(action, err);
}

/* The check of the configuration rests after a refusal, until its right has come. */
static int survey_have_rights(struct action *action, const struct conn_answer *answer, struct err *err)
{
    struct pg *pg = action->ctx;
    struct rights rights;

    if (rights_read(answer->rows, &rights)) {
        rights_tell(&rights, &pg->survey.found.rights);
        pg->upkeep.config_check.refused = pg->upkeep.config_check.refused && rights.lacks[RIGHT_FILE_VIEWS];
    } else if (strcmp(answer->sqlstate, INSUFFICIENT_PRIVILEGE) != 0) {
        return err_set(err, ERR_DB_QUERY, "%s", answer->problem);
    }
    return 0;
}

/* The first question is for a superuser alone. Another role is asked for its rights instead. */
static int survey_ask_for_rights(struct action *action, struct err *err)
{
    struct survey *survey = &((struct pg *)action->ctx)->survey;
    AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };

    (void)err;
    survey->question = rights_is_superuser(conn_pq(action->conn)) ? 0 : 1;
    if (survey->question == 0)
        return 0;
    rights_query("current_user", &sql);
    return action_query_within(action, (const char *)sql.bytes, QUERY_US, survey_have_rights);
}

static const struct step survey_steps[] = {
    { "reading files", action_read_ahead, ALWAYS },
    { "connecting", action_connect_once, ALWAYS },
    { "asking for the rights", survey_ask_for_rights, ALWAYS },
    { "setting the session up", survey_set_up, ALWAYS },
    { "looking for the files of the databases", survey_check_databases, ALWAYS },
    { "asking", survey_ask_all, ALWAYS },
};
static const struct procedure survey_procedure = { survey_steps, ARRAY_LEN(survey_steps), 0, NULL };

/* Status names a file of the server that expires, and a reload may have brought its successor in. */
static bool survey_is_overtaken(const struct pg *pg)
{
    const struct ends *ends = &pg->survey.traits.ends;
    bool named = false;

    for (enum end_kind kind = END_SERVER_CERTIFICATE; kind < END_CLIENT_CERTIFICATE; kind++)
        named = named || end_is_near(&ends->list[kind], ends->now_s);
    return named && !pg->survey.traits.outdated && pg->survey.loaded_us != pg->probe.answer.loaded_us;
}

/* The survey also ends a WAL sender that holds up a checkpoint, which only one of a slot beyond its limit can do. */
static bool survey_sees_overdue_slot(const struct pg_status *status)
{
    for (const struct slot_status *slot = status->wal.slots; slot < status->wal.slots + status->wal.slot_count; slot++)
        if (slot->active && (slot->lost || (status->wal.keep_bytes >= 0 &&
                                            slot->from.at + (uint64_t)status->wal.keep_bytes < status->end.at)))
            return true;
    return status->wal.unlisted > 0;
}

/* Its other results only feed warnings, so it can wait while nobody looks and no configuration file changes. */
static bool survey_is_due(struct pg *pg, int64_t now_us)
{
    struct survey *survey = &pg->survey;

    if (now_us < survey->next_at_us)
        return false;
    if (!survey->unwatched || survey->traits.outdated || now_us - survey->complete_at_us >= UNWATCHED_US ||
        pg->upkeep.config_watch.changed_at_us >= survey->complete_at_us || survey_sees_overdue_slot(&pg->probe.status))
        return true;
    survey->traits.put_off = true;
    return false;
}

void pg_set_watched(struct pg *pg, bool watched)
{
    pg->survey.unwatched = !watched;
}

static void survey_begin(struct pg *pg, uint64_t round)
{
    struct survey *survey = &pg->survey;

    survey->loaded_us = pg->probe.answer.loaded_us;
    survey->found = (struct traits){ .databases_unchecked = true };
    survey->begun_round = round;
    survey->paused_us = 0;
    survey->failed_uses = 0;
    survey->has_answers = survey->has_news = survey->unlogged.unnamed = false;
    (void)pg_begin_aside(pg, ASIDE_SURVEY, &survey_procedure, SURVEY_US, survey_ended);
}

static void survey_keep_damage(struct pg *pg)
{
    struct survey *survey = &pg->survey;
    const struct damage_record *known = &survey->damage.known;

    /* The survey learns the OID of a new finding's database, and whether a checksum has failed there. */
    if (damage_keeper_turn(&survey->damage, &pg->config, &pg->probe.status))
        survey->has_news = true;
    survey->traits.findings.count = known->findings.count;
    memcpy(survey->traits.findings.list, known->findings.list, known->findings.count * sizeof(struct damage_finding));
    memcpy(survey->traits.lost_databases, known->lost_databases, sizeof survey->traits.lost_databases);
}

const struct traits *pg_survey(struct pg *pg, uint64_t round, bool changed)
{
    struct survey *survey = &pg->survey;
    struct action *task = &pg->asides[ASIDE_SURVEY];
    const struct pg_status *status = &pg->probe.status;
    int64_t now_us = clock_boot_us();

    if (survey->state != status->state || survey->started_us != status->postmaster_started_us) {
        survey->state = status->state;
        survey->started_us = status->postmaster_started_us;
        survey->traits.known = false;
        damage_keeper_note_change(&survey->damage);
        unlogged_search_restart(pg);
        changed = true;
    }
    survey_keep_damage(pg);
    if (changed) {
        action_drop(task);
        survey->traits.outdated = true;
        survey->next_at_us = now_us + FIRST_US;
    }
    bool runs =
        status->answering && !status->from_files && (status->state == PG_PRIMARY || status->state == PG_STANDBY);
    survey->traits.put_off = survey->traits.put_off && runs && !changed;
    bool begins = runs && !task->running &&
                  (survey_is_due(pg, now_us) || survey->round != round || survey->has_news ||
                   survey->unlogged.unnamed || survey_is_overtaken(pg));
    if (begins)
        survey_begin(pg, round);
    if (runs && status->state == PG_PRIMARY)
        unlogged_search_turn(pg, round, begins);
    else
        survey->unlogged.round = round;
    if (!runs) {
        survey->round = round;
        survey->traits.databases_unchecked = false;
    }
    running_look_turn(pg, round, runs);
    survey->traits.running = pg->running_look.jobs;
    if (!runs || (!task->running && survey->round == round && survey->unlogged.round == round &&
                  pg->running_look.round == round))
        survey->traits.round = round;
    survey->traits.unlogged_unknown = survey->unlogged.failing;
    archive_check_turn(pg, round);
    survey->traits.archive = pg->archive_check.faults;
    return &survey->traits;
}
