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
#include "pg/files/data_directory.h"
#include "pg/files/received.h"
#include "pg/status/wal_end.h"

#define CHECK_EVERY_MS 3

bool read_end_find_start(const struct control *control, struct wal_point *ret)
{
    *ret = lsn_cmp(control->minimum, control->redo) > 0
               ? (struct wal_point){ control->minimum_timeline, control->minimum }
               : (struct wal_point){ control->timeline, control->redo };
    return control->backup_start.at == 0 && ret->timeline.no != 0 && ret->lsn.at != 0;
}

static int read_end_await(struct action *action, struct err *err)
{
    const struct wal_end *found = &action->probe->wal_end;

    if (found->waldump)
        return action_later(action, CHECK_EVERY_MS, read_end_await);
    return found->end.at != 0 ? 0 : err_set(err, ERR_COMMAND, "pg_waldump did not find the end of the WAL");
}

int step_read_end(struct action *action, struct err *err)
{
    const char *data_directory = action->config->data_directory;
    struct control control;
    struct wal_point from;

    action->result.read_wal = true;
    if (file_exists(path_of("%s/backup_label", data_directory).text))
        return err_set(err, ERR_REFUSED, "the data directory is a copy whose server has not started yet");
    int failed = data_directory_check_wal(data_directory, err);
    if (!failed)
        failed = received_give(data_directory, err);
    if (!failed)
        failed = control_read_whole(data_directory, &control, err);
    if (failed)
        return failed;
    if (!read_end_find_start(&control, &from))
        return err_set(err, ERR_REFUSED,
                       "the data directory is not consistent before its server has replayed more WAL");
    /* The next start replays from the redo position, so damage behind it matters too. */
    if (action->what.kind == ACT_STOP && from.timeline.no == control.timeline.no)
        from.lsn = control.redo;
    wal_end_read(action->probe, from.timeline, from.lsn);
    return read_end_await(action, err);
}
