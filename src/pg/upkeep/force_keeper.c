/* force_keeper.c - see force_keeper.h. */
#include "pg/upkeep/force_keeper.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/path.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/files/control.h"
#include "pg/files/passing_line.h"
#include "pg/files/settings_file.h"
#include "pg/files/shared_file.h"
#include "pg/files/start_file.h"
#include "pg/upkeep/upkeep.h"

#define ASK_EVERY_MS 2000
#define ASK_SOON_MS 100
#define REPAIR_US 3000000 /* a difference that lasts longer is named */
#define QUIET_S 2         /* a file that is younger may not be whole yet */

/* pg_settings lacks the parameters of applications. The arguments: the time of the file, and the names. */
#define SHOWN_SQL                                                                                                      \
    "SELECT n, coalesce(setting, CASE WHEN strpos(n, '.') > 0 THEN concat(current_setting(n, true)) END), unit"        \
    ", vartype, source, pending_restart"                                                                               \
    ", coalesce(sourcefile ~ '/raftmgr[.](shared-parameters|accepted-|limit)[^/]*$', source !~ '^(default|env|com)')"  \
    ", extract(epoch FROM pg_conf_load_time()) * 1e9 >= %" PRId64                                                      \
    " FROM unnest('{%s}'::text[]) AS n LEFT JOIN pg_settings ON lower(name) = n"

enum {
    COLUMN_NAME,
    COLUMN_SETTING,
    COLUMN_UNIT,
    COLUMN_TYPE,
    COLUMN_SOURCE,
    COLUMN_PENDING,
    COLUMN_OURS,
    COLUMN_LOADED
};

static int64_t force_keeper_ns(struct timespec time)
{
    return time.tv_sec * INT64_C(1000000000) + time.tv_nsec;
}

enum pin force_keeper_pin(struct probe *probe)
{
    return !probe->away && probe->postmaster.pid && start_file_is_bypassed(probe->postmaster.pid) ? PIN_PUT : PIN_KEEP;
}

/* For the start latch, and for the time between ALTER SYSTEM RESET ALL and the next pin. Only then their place
 * matters. True: a server that reads postgresql.conf itself has got the lines back. */
static bool force_keeper_include(struct probe *probe, enum pin pin)
{
    struct force_keeper *keeper = &probe->upkeep->force_keeper;
    struct stat file;

    const struct path path = settings_file_main_path(probe->config);
    if (stat(path.text, &file) < 0 || force_keeper_ns(file.st_ctim) == keeper->included_ns ||
        llabs(clock_wall_us() / 1000000 - file.st_ctime) <= QUIET_S)
        return false;
    bool lacked = pin == PIN_PUT && settings_file_lacks_include(probe->config);
    int failed = settings_file_write_include(probe->config, pin == PIN_PUT, NULL);
    keeper->found.lacks_include = failed && failed != -ERR_REFUSED;
    keeper->included_ns = failed ? 0 : force_keeper_ns(file.st_ctim);
    return lacked && !failed;
}

/* An edit of synchronous_commit counts after a reload, like any other. Two reloads may have the same second. */
static bool force_keeper_follow_commit(struct probe *probe, bool changed)
{
    struct force_keeper *keeper = &probe->upkeep->force_keeper;
    int64_t loaded_s = probe->answer.loaded_s;
    bool rewritten = false;

    if (probe->status.conf.sync_count == 0)
        keeper->found.commit_overruled = false;
    else if (changed || loaded_s != keeper->loaded_s || llabs(clock_wall_us() / 1000000 - loaded_s) <= QUIET_S)
        keeper->loaded_s =
            settings_file_keep_commit(probe->config, &keeper->found.commit_overruled, &rewritten) ? loaded_s : -1;
    return rewritten;
}

/* raftmgrd itself may override summarize_wal for a moment (upkeep.h). */
static bool force_keeper_guards(const void *ctx, const char *name)
{
    const struct upkeep *upkeep = ctx;
    struct shared_parameter row;

    return shared_find(&upkeep->force_keeper.shared, name, &row) &&
           (upkeep->summaries_off_until_us == 0 || strcmp(name, passing_no_summaries.setting) != 0);
}

int force_keeper_write(struct probe *probe, const struct shared_parameters *shared, bool *ret_changed, struct err *err)
{
    struct force_keeper *keeper = &probe->upkeep->force_keeper;
    struct auto_conf_edit edit = { .pin = force_keeper_pin(probe),
                                   .matches = force_keeper_guards,
                                   .ctx = probe->upkeep };
    bool known = keeper->written && keeper->shared.version == shared->version;

    sync_keeper_repair(probe);
    int failed = shared_file_write(probe->config, shared, !keeper->written, ret_changed, err);
    keeper->written = !failed;
    shared_copy(&keeper->shared, shared);
    int refused = auto_conf_edit(probe->config->data_directory, &edit, failed ? NULL : err);
    if (edit.removed[0] && known) {
        (void)text_copy(keeper->found.overridden, sizeof keeper->found.overridden, edit.removed);
        keeper->asked_version = 0; /* an answer that is under way is older */
    }
    *ret_changed = *ret_changed || (edit.removed[0] && !refused);
    bool runs = !probe->away && probe->postmaster.pid;
    bool repaired = (runs && force_keeper_include(probe, edit.pin)) || (edit.pin_added && !refused);
    if (((runs && force_keeper_follow_commit(probe, *ret_changed)) || *ret_changed || repaired) &&
        probe_find_postmaster(probe))
        (void)probe_signal_postmaster(probe, SIGHUP);
    if (!shared->text[0])
        keeper->found = (struct in_force){ .commit_overruled = keeper->found.commit_overruled,
                                           .lacks_include = keeper->found.lacks_include };
    return failed ? failed : refused;
}

void force_keeper_forget(struct force_keeper *keeper)
{
    keeper->found.version = keeper->asked_version = 0;
    keeper->found.on_command_line[0] = keeper->found.in_files[0] = keeper->found.left_higher[0] = '\0';
    keeper->found.raised_count = 0;
    keeper->differs_since_us = 0;
}

bool force_keeper_is_due(const struct probe *probe)
{
    const struct force_keeper *keeper = &probe->upkeep->force_keeper;
    bool soon = keeper->asked_version != keeper->shared.version ||
                (keeper->differs_since_us != 0 && !keeper->found.in_files[0]);
    unsigned every_ms = soon ? ASK_SOON_MS : rest_pace_ms(&probe->rest, ASK_EVERY_MS, REST_CONFIG_MS);

    return keeper->shared.text[0] && clock_boot_us() - keeper->asked_at_us >= every_ms * INT64_C(1000) &&
           (soon || keeper->found.version != keeper->shared.version || keeper->found.raised_count > 0 ||
            config_watch_has_news(probe, keeper->asked_at_us));
}

const char *force_keeper_ask(struct probe *probe)
{
    struct force_keeper *keeper = &probe->upkeep->force_keeper;
    char names[SHARED_TEXT_SIZE];
    struct shared_parameter row;
    struct stat file = { 0 };

    names[0] = '\0';
    for (const char *at = keeper->shared.text; (at = shared_next(at, &row)) != NULL;) {
        if (shared_file_refusal(row.name, row.value) || !force_keeper_guards(probe->upkeep, row.name))
            continue;
        (void)text_append(names, sizeof names, names[0] ? "," : "");
        (void)text_append(names, sizeof names, row.name);
    }
    (void)stat(path_of("%s/" SHARED_FILE, probe->config->data_directory).text, &file);
    (void)text_print(keeper->sql, sizeof keeper->sql, SHOWN_SQL,
                     keeper->written ? force_keeper_ns(file.st_mtim) : INT64_MAX, names);
    keeper->asked_at_us = clock_boot_us();
    keeper->asked_version = keeper->shared.version;
    return keeper->sql;
}

/* The server has had a chance to take this value. An invalid one leaves the source as it was, and so does the copy of
 * an earlier configuration. */
static bool force_keeper_is_loaded(const struct probe *probe, const struct shared_parameter *row, bool file_loaded)
{
    const char *error = probe->status.config_error;
    struct shared_parameter before;

    if (error[0] && strstr(error, row->name))
        return false;
    if (shared_find(&probe->upkeep->force_keeper.loaded, row->name, &before) && strcmp(before.value, row->value) == 0)
        return true;
    return file_loaded && !(error[0] && start_file_uses_accepted(probe->config));
}

/* Notes a value that a standby has only because its primary has it, or had it. In the first case a restart would give
 * it the same value again. */
static bool force_keeper_note_raised(const struct probe *probe, const struct shared_parameter *row, const char *shown,
                                     struct in_force *found)
{
    _Static_assert(RAISED_MAX == PARAMETERS, "each parameter has room");
    struct control control;

    if (probe->status.state != PG_STANDBY || control_read(probe->config->data_directory, &control, NULL) < 0)
        return false;
    const uint32_t required = parameters_get(&control.required, row->name);
    const unsigned long wanted = strtoul(row->value, NULL, 0);
    const unsigned long present = strtoul(shown, NULL, 10);
    if (required != 0 && required <= wanted && wanted < present) {
        text_list_add(found->left_higher, TRAITS_NAMES_SIZE, "%s", row->name);
        return true;
    }
    if (required <= wanted || required != present)
        return false;
    struct raised_parameter *raised = &found->raised[found->raised_count++];
    (void)text_copy(raised->name, sizeof raised->name, row->name);
    raised->value = required;
    return true;
}

static void force_keeper_compare(struct probe *probe, const PGresult *rows, int i, struct in_force *found)
{
    const struct shared_parameters *shared = &probe->upkeep->force_keeper.shared;
    struct shared_parameter row;

    if (PQgetisnull(rows, i, COLUMN_SETTING) || !shared_find(shared, PQgetvalue(rows, i, COLUMN_NAME), &row))
        return;
    const struct shown_value shown = {
        .setting = PQgetvalue(rows, i, COLUMN_SETTING),
        .unit = PQgetvalue(rows, i, COLUMN_UNIT),
        .type = PQgetvalue(rows, i, COLUMN_TYPE),
        .source = PQgetvalue(rows, i, COLUMN_SOURCE),
        .pending_restart = PQgetvalue(rows, i, COLUMN_PENDING)[0] == 't',
        .from_cluster = PQgetvalue(rows, i, COLUMN_OURS)[0] == 't' &&
                        force_keeper_is_loaded(probe, &row, PQgetvalue(rows, i, COLUMN_LOADED)[0] == 't'),
    };
    enum difference difference = in_force_judge(row.value, &shown);
    if (difference != DIFFERENCE_NONE)
        in_force_note(&found->differing, shared, row.name);
    if (difference == DIFFERENCE_NONE || difference == DIFFERENCE_RESTART)
        return;
    if (difference == DIFFERENCE_FILES || !force_keeper_note_raised(probe, &row, shown.setting, found))
        text_list_add(difference == DIFFERENCE_FILES ? found->in_files : found->on_command_line, TRAITS_NAMES_SIZE,
                      "%s", row.name);
    /* An error is logged as such, and raftmgrd's own command line is no override. */
    bool foreign = difference == DIFFERENCE_FILES ? !probe->status.config_error[0] : force_keeper_pin(probe) == PIN_PUT;
    if (foreign && !found->overridden[0])
        (void)text_copy(found->overridden, sizeof found->overridden, row.name);
}

void force_keeper_answered(struct probe *probe, const struct conn_answer *answer)
{
    struct force_keeper *keeper = &probe->upkeep->force_keeper;
    struct in_force found = { .version = keeper->shared.version,
                              .commit_overruled = keeper->found.commit_overruled,
                              .lacks_include = keeper->found.lacks_include };
    int64_t now_us = clock_boot_us();

    if (!answer->rows || keeper->asked_version != keeper->shared.version)
        return;
    for (int i = 0; i < PQntuples(answer->rows); i++)
        force_keeper_compare(probe, answer->rows, i, &found);
    if (!found.in_files[0]) {
        keeper->differs_since_us = 0;
        shared_copy(&keeper->loaded, &keeper->shared);
    } else if (keeper->differs_since_us == 0) {
        keeper->differs_since_us = now_us;
        (void)probe_signal_postmaster(probe, SIGHUP); /* the files may be right again */
    }
    if (!found.in_files[0] || now_us - keeper->differs_since_us >= REPAIR_US)
        keeper->found = found;
}
