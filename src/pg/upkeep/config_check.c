/* config_check.c - see config_check.h. */
#include "pg/upkeep/config_check.h"

#include <signal.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/discreet.h"
#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "fence/protocol.h"
#include "pg/connections/programs.h"
#include "pg/files/last_start.h"
#include "pg/files/libraries.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"
#include "pg/files/tls_files.h"
#include "pg/upkeep/upkeep.h"

#define CHECK_EVERY_MS 2000
#define PROGRAM_EVERY_US 5000000 /* starting a program costs more than a query */
#define PROGRAM_MS 10000
#define TLS_SETTINGS "ssl_cert_file ssl_key_file ssl_ca_file ssl_crl_file ssl_sni ssl"
#define INSUFFICIENT_PRIVILEGE "42501"

/* The fence module is named on the command line, and gives the setting the value of the files back. PostgreSQL then
 * shows another value in the files, but not that the line is gone. */
#define LIBRARIES_OF_FILES                                                                                             \
    "(s.name = 'shared_preload_libraries' AND current_setting('" FENCE_STATE_SETTING "', true) IS NOT NULL)"

/*
 * A setting that needs a restart is shown with an error as well, but is none: pending_restart tells them apart. The
 * copy has the value in effect for it, because no server has run with the new one yet.
 *
 * The command line may set the five parameters of parameters.h. PostgreSQL does not show then that the files have other
 * values. A restart gives a standby a higher value only, because it keeps that of its primary.
 * A primary may still have the higher value from its time as a standby. Unless the lower one was set for all nodes,
 * nobody has asked for the restart that would lower it.
 *
 * PostgreSQL leaves pending_restart on if a new line is removed again before the restart. Such a change is `withdrawn`.
 *
 * A rule of pg_hba.conf that has a type is loaded. Its error is only a remark: hostssl while TLS is off.
 *
 * Each scan of pg_settings formats all settings, so the parts after `f` share one. `f` keeps its own, because reading
 * pg_file_settings updates pending_restart.
 */
#define CHECK_WITH                                                                                                     \
    "WITH f AS MATERIALIZED (SELECT f.*, s.setting AS present, coalesce(s.pending_restart, false) AS waits"            \
    ", CASE WHEN " LIBRARIES_OF_FILES " THEN 'configuration file' ELSE s.source END AS source"                         \
    " FROM pg_file_settings AS f LEFT JOIN pg_settings AS s ON lower(s.name) = lower(f.name)),"                        \
    " guc AS (TABLE pg_settings),"                                                                                     \
    " bad AS (SELECT * FROM f WHERE error IS NOT NULL AND NOT waits AND error !~ 'without restarting the server$'),"   \
    " own AS (SELECT DISTINCT ON (lower(name)) name, CASE WHEN waits AND source <> 'command line' THEN present"        \
    "   ELSE setting END AS value FROM f"                                                                              \
    "  WHERE name IS NOT NULL AND sourcefile !~ '/raftmgr\\.[a-z]+\\.conf$'"                                           \
    "  ORDER BY lower(name), seqno DESC),"                                                                             \
    " removed AS (SELECT name, setting FROM guc AS s WHERE ((pending_restart AND source = 'configuration "             \
    "file')"                                                                                                           \
    "  OR (" LIBRARIES_OF_FILES " AND setting <> ''))"                                                                 \
    "  AND lower(name) NOT IN (SELECT lower(name) FROM f WHERE name IS NOT NULL))"                                     \
    ", withdrawn AS (SELECT name FROM guc WHERE pending_restart AND name NOT IN (SELECT name FROM removed)"            \
    "  AND lower(name) NOT IN (SELECT lower(name) FROM f WHERE name IS NOT NULL))"                                     \
    ", five AS (SELECT name, source, setting::numeric AS now, CASE WHEN value ~ '^[0-9]+$' THEN value::numeric END"    \
    "  AS own, source = 'command line' AND name NOT IN (SELECT lower(name) FROM f"                                     \
    "   WHERE sourcefile LIKE '%/" SHARED_FILE "') AS inherited"                                                       \
    "  FROM (SELECT s.*, coalesce((SELECT setting FROM f WHERE lower(f.name) = s.name ORDER BY seqno DESC"             \
    "  LIMIT 1), boot_val) AS value FROM guc AS s WHERE name IN " PARAMETERS_SQL ") AS s)"
#define CHECK_SELECT                                                                                                   \
    " SELECT current_setting('config_file')"                                                                           \
    ", (SELECT concat(CASE error WHEN 'setting could not be applied' THEN 'invalid value for parameter' ELSE error "   \
    "END"                                                                                                              \
    "  , ' \"' || name || '\"', ' in file \"' || sourcefile || '\", line ' || sourceline) FROM bad ORDER BY seqno "    \
    "LIMIT 1)"                                                                                                         \
    ", (SELECT bool_or(error <> 'setting could not be applied') FROM bad)"                                             \
    ", (SELECT '" START_FILE_PARAMETERS "' || string_agg(coalesce((SELECT setting FROM f WHERE lower(f.name) = s.name" \
    "   ORDER BY seqno DESC LIMIT 1), boot_val), ' ' ORDER BY name) || E'\\n' FROM guc AS s"                           \
    "   WHERE name IN " PARAMETERS_SQL                                                                                 \
    ") || (SELECT string_agg(name || ' = ''' || replace(replace(replace(value, E'\\\\', E'\\\\\\\\'), '''', ''''''), " \
    "E'\\n'"                                                                                                           \
    "  , E'\\\\n') || '''', E'\\n' ORDER BY lower(name)) FROM (TABLE own UNION ALL TABLE removed) AS a)"               \
    ", current_setting('hba_file')"                                                                                    \
    ", (SELECT concat_ws(' ', line_number, error) FROM pg_hba_file_rules WHERE error IS NOT NULL"                      \
    "  AND type IS NULL ORDER BY line_number LIMIT 1)"                                                                 \
    ", (SELECT string_agg(name, ' ' ORDER BY name) FROM (SELECT name FROM five WHERE source = 'command line'"          \
    "  AND (own > now OR (own < now AND NOT inherited AND NOT pg_is_in_recovery()))"                                   \
    "  UNION SELECT name FROM removed AS s WHERE " LIBRARIES_OF_FILES ") AS p)"                                        \
    ", (SELECT bool_or(own < now AND NOT inherited) FROM five) AND NOT pg_is_in_recovery()"                            \
    ", (SELECT string_agg(name, ' ' ORDER BY name) FROM guc AS s WHERE pending_restart"                                \
    "  AND name NOT IN (TABLE withdrawn) AND (" LIBRARIES_OF_FILES " OR source <> 'command line'))"                    \
    ", coalesce((SELECT setting ~* '^(on|1|t.*|y.*)$' FROM f WHERE lower(name) = 'ssl'"                                \
    " AND sourcefile !~ '/raftmgr[.]tls[.]conf$' ORDER BY seqno DESC LIMIT 1), false)"                                 \
    ", (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint"                                             \
    ", current_setting('ident_file')"                                                                                  \
    ", (WITH RECURSIVE me AS (SELECT usesysid AS id FROM pg_stat_get_activity(pg_backend_pid())),"                     \
    "  g(id) AS (TABLE me UNION SELECT roleid FROM pg_auth_members JOIN g ON member = id)"                             \
    "  SELECT string_agg(name, E'\\n' ORDER BY name) FROM (SELECT '+' || pg_get_userbyid(id) FROM g"                   \
    "  UNION SELECT u FROM me, pg_hba_file_rules, unnest(user_name) AS u WHERE CASE WHEN u LIKE '/%'"                  \
    "  AND current_setting('server_version_num')::int >= 160000 THEN pg_get_userbyid(id) ~ substr(u, 2) END)"          \
    "  AS n(name))"                                                                                                    \
    ", (SELECT name || ' ' || now FROM five WHERE own < now AND inherited"                                             \
    "  ORDER BY name <> 'max_prepared_transactions' LIMIT 1)"                                                          \
    ", (SELECT ' ' || string_agg(name, ' ') || ' ' FROM withdrawn)"                                                    \
    ", (SELECT setting FROM f WHERE lower(name) = 'shared_preload_libraries' AND waits AND EXISTS"                     \
    "  (SELECT FROM guc WHERE name = 'dynamic_library_path' AND setting = '$libdir') ORDER BY seqno DESC LIMIT 1)"

enum {
    COLUMN_CONFIG_FILE,
    COLUMN_ERROR,
    COLUMN_BLOCKS,
    COLUMN_LINES,
    COLUMN_HBA_FILE,
    COLUMN_HBA_ERROR,
    COLUMN_PARAMETERS,
    COLUMN_LOWERED,
    COLUMN_PENDING,
    COLUMN_TLS,
    COLUMN_STARTED,
    COLUMN_IDENT_FILE,
    COLUMN_GROUPS,
    COLUMN_INHERITED,
    COLUMN_WITHDRAWN,
    COLUMN_NEW_LIBRARIES,
};

const char *config_check_sql(void)
{
    static char sql[sizeof CHECK_WITH + sizeof CHECK_SELECT]; /* C promises no single literal of this length */

    (void)text_print(sql, sizeof sql, "%s%s", CHECK_WITH, CHECK_SELECT);
    return sql;
}

bool config_check_is_due(const struct probe *probe)
{
    const struct config_check *check = &probe->upkeep->config_check;
    const int64_t every_us = rest_pace_ms(&probe->rest, CHECK_EVERY_MS, REST_CONFIG_MS) * INT64_C(1000);

    if (check->refused || clock_boot_us() - check->checked_at_us < every_us)
        return false;
    return check->checked_at_us == 0 || config_watch_has_news(probe, check->complete ? check->checked_at_us : 0);
}

void config_check_begin(struct probe *probe)
{
    probe->upkeep->config_check.checked_at_us = clock_boot_us();
    probe->upkeep->config_check.complete = false;
    hba_share_begin(probe);
}

static void config_check_note(struct probe *probe, const char *error, bool kept)
{
    struct pg_status *status = &probe->status;

    (void)text_print(status->config_error, sizeof status->config_error, "%s", error);
    status->config_culprit[0] = '\0';
    status->config_kept = kept;
}

/* Names the first of these settings (blank separated) that `rmctl config set --postgresql` has set. */
static void config_check_note_with_remedy(struct probe *probe, const char *error, const char *settings)
{
    char name[NAME_SIZE] = "";
    char value[PATH_SIZE] = "";
    AUTO(buf) shared = { 0 };

    const struct path path = path_of("%s/" SHARED_FILE, probe->config->data_directory);
    const char *at = file_read_text(path.text, SETTINGS_BYTES_MAX, &shared, NULL) == 0 ? settings : "";
    for (; *(at += strspn(at, " ")) && !value[0]; at += strcspn(at, " ")) {
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at, " "), at);
        settings_text_find((const char *)shared.bytes, name, value, sizeof value);
    }
    config_check_note(probe, error, true);
    (void)text_copy(probe->status.config_culprit, sizeof probe->status.config_culprit, value[0] ? name : "");
}

void config_check_note_start(struct probe *probe, const char *error)
{
    last_start_note_error(probe->config, error);
    probe->upkeep->config_check.checked_at_us = probe->upkeep->config_check.tested_at_us = 0;
    if (error[0])
        config_check_note_with_remedy(probe, error, probe->upkeep->config_check.pending);
    else
        config_check_note(probe, "", false);
}

/* The error of a start lasts while the files have values that only a start tries. */
static void config_check_start_error(struct probe *probe)
{
    char error[TEXT_SIZE];
    char suspects[2 * TEXT_SIZE];
    bool tls = last_start_read_error(probe->config, error) && last_start_has_other_tls(probe->config);

    if (!error[0])
        return;
    (void)snprintf(suspects, sizeof suspects, "%s%s", probe->upkeep->config_check.pending, tls ? " " TLS_SETTINGS : "");
    if (suspects[0] || (probe->status.inherited[0] && probe->status.state == PG_PRIMARY))
        config_check_note_with_remedy(probe, error, suspects);
    else
        last_start_note_error(probe->config, "");
}

/* Puts the copy or the operator's files into effect. */
static bool config_check_use(struct probe *probe, bool accepted)
{
    probe->upkeep->config_check.switched_at_us = clock_boot_us();
    return start_file_write(probe->config, accepted, NULL) == 0 && probe_signal_postmaster(probe, SIGHUP);
}

const char *config_check_find_reason(const char *errors)
{
    const char *at = strstr(errors, "LOG:  ");

    /* PostgreSQL also logs each include_if_exists whose file is missing, which is no error. */
    while (at && strstr(at, "LOG:  skipping missing configuration file") == at)
        at = strstr(at + 1, "LOG:  ");
    if (!at)
        at = strstr(errors, "FATAL:  ");
    return at ? strstr(at, ":  ") + 3 : errors;
}

void config_check_reason(const char *errors, char *ret, size_t size)
{
    discreet_config_error(config_check_find_reason(errors), ret, size);
}

static void config_check_tested(void *ctx, const struct child_end *end)
{
    struct probe *probe = ctx;
    char error[TEXT_SIZE];

    probe->upkeep->config_check.program = NULL;
    if (!end->problem[0]) {
        /* The error of a start stays, until the next check knows what these files would change. */
        if (config_check_use(probe, false) && !last_start_read_error(probe->config, error))
            config_check_note(probe, "", false);
        return;
    }
    last_start_note_error(probe->config, ""); /* the program names that error, with its line */
    config_check_reason(end->errors, error, sizeof error);
    config_check_note(probe, error, true);
}

/* While the copy is in effect, the server does not read the operator's files. So a program of PostgreSQL does. */
static void config_check_test_operators_files(struct probe *probe)
{
    struct config_check *check = &probe->upkeep->config_check;
    char program[PROGRAM_PATH_SIZE];
    int64_t now_us = clock_boot_us();

    if (check->program || now_us - check->tested_at_us < PROGRAM_EVERY_US)
        return;
    check->tested_at_us = now_us;
    const struct path config = text_of("config_file=%s", settings_file_main_path(probe->config).text);
    const char *argv[] = { programs_path(probe->bindir, "postgres", program),
                           "-D",
                           probe->config->data_directory,
                           "-c",
                           config.text,
                           "-C",
                           "data_directory",
                           NULL };
    struct child_spec spec = { .argv = argv, .env = { "LC_ALL=C" }, .timeout_ms = PROGRAM_MS };
    check->program = child_run(probe->pool, &spec, config_check_tested, probe);
}

/* Notes an error in pg_hba.conf. PostgreSQL keeps the former rules, but a server would not start with the error. */
static void config_check_hba(struct probe *probe, const PGresult *rows)
{
    const char *file = PQgetvalue(rows, 0, COLUMN_HBA_FILE);
    const char *line_error = PQgetvalue(rows, 0, COLUMN_HBA_ERROR);
    char error[TEXT_SIZE] = "";
    char reason[TEXT_SIZE];
    char *words;

    long line = strtol(line_error, &words, 10);
    discreet_config_error(words + (*words == ' '), reason, sizeof reason);
    /* raftmgr's file has one more line at its top, and for the agent alone it has other lines. */
    line -= strcmp(file, probe->hba.operators_file) != 0;
    if (line_error[0])
        (void)text_print(error, sizeof error,
                         probe->status.conf.agent_only ? "%s in file \"%s\"" : "%s in file \"%s\", line %ld", reason,
                         probe->hba.operators_file, line);
    if (hba_judged(&probe->hba, probe->postmaster.pid, probe->status.conf.agent_only, error))
        (void)probe_signal_postmaster(probe, SIGHUP);
    if (error[0])
        config_check_note(probe, error, true);
}

/* Copies a configuration without errors. A running server goes on without the files for TLS, but none starts. */
static void config_check_accept(struct probe *probe, const PGresult *rows)
{
    struct config_check *check = &probe->upkeep->config_check;
    int64_t started_us = strtoll(PQgetvalue(rows, 0, COLUMN_STARTED), NULL, 10);
    struct err missing = { 0 };

    (void)text_print(check->pending, sizeof check->pending, "%s%s%s", PQgetvalue(rows, 0, COLUMN_PENDING),
                     probe->status.pending_parameters[0] ? " " : "", probe->status.pending_parameters);
    if (PQgetvalue(rows, 0, COLUMN_TLS)[0] == 't' && tls_files_check(probe->config, &missing) < 0) {
        config_check_note_with_remedy(probe, missing.text, TLS_SETTINGS);
        return;
    }
    bool saved = start_file_save_accepted(probe->config, PQgetvalue(rows, 0, COLUMN_LINES), NULL) == 0;
    /* The installation of a library changes no configuration file, so the check is repeated while one is missing. */
    bool searched = libraries_search(&check->search, probe->bindir, PQgetvalue(rows, 0, COLUMN_NEW_LIBRARIES),
                                     probe->status.missing_library);
    check->complete = saved && searched && !probe->status.missing_library[0];
    if (saved && check->saved_for_us != started_us) {
        check->saved_for_us = started_us;
        last_start_save(probe->config, started_us);
    }
    config_check_start_error(probe);
}

/* False: the answer is about a pg_hba.conf that is gone. */
static bool config_check_logins(struct probe *probe, const PGresult *rows)
{
    if (!rows || PQntuples(rows) != 1 || PQnfields(rows) <= COLUMN_GROUPS)
        return !hba_share_answered(probe, NULL, NULL);
    bool gone = hba_share_answered(probe, PQgetvalue(rows, 0, COLUMN_HBA_FILE), PQgetvalue(rows, 0, COLUMN_HBA_ERROR));
    hba_note(&probe->hba, PQgetvalue(rows, 0, COLUMN_HBA_FILE),
             probe->status.conf.agent_only ? NULL : PQgetvalue(rows, 0, COLUMN_GROUPS));
    (void)text_copy(probe->upkeep->hba_share.ident_file, sizeof probe->upkeep->hba_share.ident_file,
                    PQgetvalue(rows, 0, COLUMN_IDENT_FILE));
    return !gone;
}

void config_check_answered(struct probe *probe, const struct conn_answer *answer)
{
    const PGresult *rows = answer->rows;

    probe->upkeep->config_check.refused = strcmp(answer->sqlstate, INSUFFICIENT_PRIVILEGE) == 0;
    if (!config_check_logins(probe, rows) || !rows || PQntuples(rows) != 1 ||
        probe->upkeep->config_check.checked_at_us < probe->upkeep->config_check.switched_at_us)
        return;
    (void)text_copy(probe->status.pending_parameters, sizeof probe->status.pending_parameters,
                    PQgetvalue(rows, 0, COLUMN_PARAMETERS));
    (void)text_copy(probe->status.inherited, sizeof probe->status.inherited, PQgetvalue(rows, 0, COLUMN_INHERITED));
    probe->status.lowered = PQgetvalue(rows, 0, COLUMN_LOWERED)[0] == 't';
    /* A cleaner may have deleted the latch. This server runs, so the new one permits no start by hand. */
    if (!file_exists(settings_file_latch_path(probe->config).text) && probe->config->start_latch &&
        probe_find_postmaster(probe) && settings_file_write_latch(probe->config, NULL) == 0)
        return; /* the next check judges the files with it */
    const struct path start_file = start_file_path(probe->config);
    bool ours = strcmp(PQgetvalue(rows, 0, COLUMN_CONFIG_FILE), start_file.text) == 0;
    if (ours && start_file_uses_accepted(probe->config)) {
        config_check_test_operators_files(probe);
        return;
    }
    char error[TEXT_SIZE];
    discreet_config_error(PQgetvalue(rows, 0, COLUMN_ERROR), error, sizeof error);
    /* An invalid value alone does not keep the server from loading the other settings. */
    bool blocks = PQgetvalue(rows, 0, COLUMN_BLOCKS)[0] == 't';
    (void)text_copy(probe->restart.withdrawn, sizeof probe->restart.withdrawn,
                    error[0] ? "" : PQgetvalue(rows, 0, COLUMN_WITHDRAWN));
    config_check_note(probe, error, !blocks || (ours && config_check_use(probe, true)));
    if (error[0])
        return;
    config_check_accept(probe, rows);
    config_check_hba(probe, rows);
}
