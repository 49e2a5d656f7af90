/* warnings.c - see warnings.h. */
#include "cli/warnings.h"

#include "cli/control.h"
#include "cli/say.h"
#include "core/problems/risks.h"
#include "pg/files/named_paths.h"

#define ANSWER_MS 3000

void warnings_print(const struct problems *problems)
{
    for (uint32_t i = 0; i < problems->count; i++)
        say(SAY_WARNING, "%s", problems->list[i].text);
}

void warnings_of_reply(const struct node_reply *reply, int32_t node_id)
{
    /* Only the daemon can look up programs, because the server inherits its PATH. */
    static const enum problem_name of_archive[] = { PROBLEM_ARCHIVE_PROGRAM_MISSING, PROBLEM_ARCHIVE_PROGRAM_FAILS,
                                                    PROBLEM_RESTORE_PROGRAM_MISSING, PROBLEM_RESTORE_COMMAND_FAILS };
    struct problems problems = { 0 };

    risks_list_settings((struct unsafe_settings){ reply->server.fsync_off, reply->server.full_page_writes_off },
                        &problems);
    warnings_print(&problems);
    for (size_t i = 0; i < reply->status.named_problems.count; i++) {
        const struct status_problem *problem = &reply->status.named_problems.at[i];
        for (size_t k = 0; k < ARRAY_LEN(of_archive); k++)
            if (problem->node_id == node_id && strcmp(problem->name, problem_row(of_archive[k])->name) == 0)
                say(SAY_WARNING, "%s", problem->text);
    }
}

/* PostgreSQL accepts each unique prefix of "off", "false" and "no". */
static bool warnings_is_off(const char *value)
{
    return value[0] && (strchr("0fFnN", value[0]) || strncasecmp(value, "of", 2) == 0);
}

static void warnings_take_setting(void *context, const char *file, const char *name, const char *value)
{
    struct unsafe_settings *unsafe = context;

    (void)file;
    if (strcmp(name, "fsync") == 0)
        unsafe->fsync_off = warnings_is_off(value);
    else if (strcmp(name, "full_page_writes") == 0)
        unsafe->full_page_writes_off = warnings_is_off(value);
}

void warnings_of_node(const struct settings *settings)
{
    struct unsafe_settings written = { 0 };
    struct pg_config config = { 0 };
    AUTO(node_reply) reply = { 0 };
    json_auto_t *result = NULL;
    char path[PATH_SIZE];
    char hint[HINT_SIZE];
    struct err ignored;

    if (settings->node_kind != NODE_DATA)
        return;
    pg_config_take(&config, settings);
    named_paths_each_setting(&config, warnings_take_setting, &written);
    (void)control_ask(control_socket_path(settings, path), "node_status", NULL, ANSWER_MS, &result, hint, &ignored);
    node_reply_read(result, &reply);
    reply.server.fsync_off |= written.fsync_off;
    reply.server.full_page_writes_off |= written.full_page_writes_off;
    warnings_of_reply(&reply, settings->node_id);
}
