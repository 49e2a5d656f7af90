/*
 * promote_archive.c - asks the WAL archive which timelines other servers have put there: a restored copy, or one that
 * was promoted by hand. See promote.h.
 *
 * PostgreSQL would ask by restore_command itself, but a fenced server has none. An archive that does not answer in time
 * counts as empty, since it may have been lost with the old primary.
 */
#include "pg/actions/promote.h"

#define ANSWER_US (1000 * INT64_C(1000))
#define COPY "pg_wal/raftmgr-asked.tmp"

static const char script[] =
#include "pg/actions/promote_archive.sh.inc"
    ;

int promote_ask_archive(struct action *action, const char *name, program_fn fn, struct err *err)
{
    static const struct child_end unknown = { .problem = "there is no way to read the archive" };
    const struct promote *promote = action->state;
    struct archive_file file;
    const char *argv[8 + ARCHIVE_PATHS_MAX] = { "sh", "-c",        script, "sh", action->config->data_directory,
                                                COPY, file.restore };

    archive_reader_find(&promote->archive, name, COPY, &file);
    if (!file.restore[0] && file.path_count == 0)
        return fn(action, &unknown, err);
    for (size_t i = 0; i < file.path_count; i++)
        argv[7 + i] = file.paths[i];
    action->run_limit_us = ANSWER_US;
    return action_run(action, argv, NULL, fn);
}

static int promote_have_answer(struct action *action, const struct child_end *end, struct err *err)
{
    (void)err;
    if (!end->problem[0])
        action->result.taken = action->what.timeline;
    return 0;
}

static int promote_ask_history(struct action *action, const char *archive_command, const char *restore_command,
                               struct err *err)
{
    struct promote *promote = action->state;
    char name[NAME_SIZE];

    archive_reader_open(&promote->archive, action->config, archive_command, restore_command);
    (void)snprintf(name, sizeof name, "%08" PRIX32 ".history", action->what.timeline.no);
    return promote_ask_archive(action, name, promote_have_answer, err);
}

static int promote_have_commands(struct action *action, const struct conn_answer *answer, struct err *err)
{
    if (answer->problem[0] || PQntuples(answer->rows) != 1)
        return promote_ask_history(action, "", "", err);
    return promote_ask_history(action, PQgetvalue(answer->rows, 0, 0), PQgetvalue(answer->rows, 0, 1), err);
}

static int promote_have_session(struct action *action, const struct conn_answer *answer, struct err *err)
{
    if (answer->problem[0])
        return promote_ask_history(action, "", "", err);
    return action_query_within(action, ARCHIVE_READER_SQL, ANSWER_US, promote_have_commands);
}

int promote_check_number(struct action *action, struct err *err)
{
    if (history_exists(action->config->data_directory, action->what.timeline)) {
        action->result.taken = action->what.timeline;
        return 0;
    }
    if (action->probe->status.wal.archive.mode == ARCHIVE_OFF && !promote_may_bridge(action))
        return 0;
    return action->what.stopped ? promote_ask_history(action, "", "", err)
                                : action_connect(action, promote_have_session);
}
