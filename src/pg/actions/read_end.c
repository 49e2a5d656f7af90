/*
 * read_end.c - the last step of ACT_STOP where it is asked for: finds the end of the stopped server's WAL on disk.
 *
 * The server would find it as well, by replaying all its WAL at the next start. But it may refuse every connection
 * then, and so could not tell anybody. Reading begins where a standby has replayed safely (its minimum recovery point),
 * and at the newest checkpoint of a primary, which has none. A copy that is not consistent yet lacks WAL from its
 * source, so it is not read.
 */
#include "pg/actions/read_end.h"

#include "base/file.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/files/received.h"
#include "pg/status/wal_end.h"

#define CHECK_EVERY_MS 3

static bool read_end_number(const char *controldata, const char *label, struct lsn *ret)
{
    const char *at = strstr(controldata, label);
    uint32_t high;
    uint32_t low;

    if (!at || sscanf(at + strlen(label), " %" SCNx32 "/%" SCNx32, &high, &low) != 2)
        return false;
    ret->at = (uint64_t)high << 32 | low;
    return true;
}

static struct timeline read_end_timeline(const char *controldata, const char *label)
{
    const char *at = strstr(controldata, label);
    struct timeline timeline = { 0 };

    if (at)
        (void)sscanf(at + strlen(label), " %" SCNu32, &timeline.no);
    return timeline;
}

bool read_end_parse(const char *controldata, struct timeline *ret_timeline, struct lsn *ret_from)
{
    struct lsn replayed;
    struct lsn redo;
    struct lsn backup;

    if (!read_end_number(controldata, "Minimum recovery ending location:", &replayed) ||
        !read_end_number(controldata, "Latest checkpoint's REDO location:", &redo) ||
        !read_end_number(controldata, "Backup start location:", &backup) || backup.at != 0)
        return false;
    bool standby = lsn_cmp(replayed, redo) > 0;
    *ret_from = standby ? replayed : redo;
    *ret_timeline = read_end_timeline(controldata, standby ? "Min recovery ending loc's timeline:"
                                                           : "Latest checkpoint's TimeLineID:");
    return ret_timeline->no != 0 && ret_from->at != 0;
}

static int read_end_await(struct action *action, struct err *err)
{
    const struct wal_end *found = &action->probe->wal_end;

    if (found->waldump)
        return action_later(action, CHECK_EVERY_MS, read_end_await);
    return found->end.at != 0 ? 0 : err_set(err, ERR_COMMAND, "pg_waldump did not find the end of the WAL");
}

static int read_end_begin(struct action *action, const struct child_end *end, struct err *err)
{
    struct timeline timeline;
    struct lsn from;

    if (end->problem[0])
        return err_set(err, ERR_COMMAND, "%s", end->problem);
    if (!read_end_parse(end->output, &timeline, &from))
        return err_set(err, ERR_REFUSED,
                       "the data directory is not consistent before its server has replayed more WAL");
    wal_end_read(action->probe, timeline, from);
    return read_end_await(action, err);
}

int step_read_end(struct action *action, struct err *err)
{
    char program[PROGRAM_PATH_SIZE];
    const char *argv[] = { action_program(action, "pg_controldata", program), action->config->data_directory, NULL };

    if (file_exists(path_of("%s/backup_label", action->config->data_directory).text))
        return err_set(err, ERR_REFUSED, "the data directory is a copy whose server has not started yet");
    int failed = data_directory_check_wal(action->config->data_directory, err);
    if (!failed)
        failed = received_give(action->config->data_directory, err);
    if (failed)
        return failed;
    return action_run(action, argv, NULL, read_end_begin);
}
