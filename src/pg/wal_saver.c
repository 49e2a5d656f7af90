/* wal_saver.c - runs raftmgr-worker beside the actions, to save a standby's WAL (pg/files/saved_wal.h). */
#include "pg/adapter.h"
#include "pg/files/saved_wal.h"

#define LIMIT_MS 600000 /* a start may wait for the copy */

static void wal_saver_ended(void *ctx, const struct child_end *end)
{
    struct pg *pg = ctx;

    pg->saver.child = NULL;
    if (end->problem[0])
        (void)err_set(&pg->saver.result, ERR_COMMAND, "%s", end->problem);
    pg_refresh(pg);
}

void wal_saver_cancel(struct pg *pg)
{
    if (pg->saver.child)
        (void)err_set(&pg->saver.result, ERR_CANCELED, "canceled");
    child_kill(pg->saver.child);
    pg->saver.child = NULL;
}

void wal_saver_end(struct pg *pg)
{
    if (pg->saver.child && pg->saver.task == SAVING_WRITE)
        child_let_go(pg->saver.child);
    else
        child_kill(pg->saver.child);
    pg->saver.child = NULL;
}

void pg_save_wal(struct pg *pg, enum saving task, struct directory_id directory, struct wal_point end)
{
    static const char *const names[] = { [SAVING_WRITE] = "write", [SAVING_DROP] = "drop", [SAVING_MEND] = "mend" };
    const struct label identity = label_of("%" PRIu64, directory.no);
    const struct label timeline = label_of("%" PRIu32, end.timeline.no);
    const struct label position = label_of("%" PRIu64, end.lsn.at);

    assert(task != SAVING_NOTHING);
    child_kill(pg->saver.child);
    pg->saver = (struct wal_saver){ .task = task };
    if (task == SAVING_DROP && !saved_wal_exists(pg->config.data_directory))
        return;
    const struct path program = child_worker_path();
    const char *const argv[] = { program.text,  SAVED_WAL_OPTION, names[task],   pg->config.data_directory,
                                 identity.text, timeline.text,    position.text, NULL };
    pg->saver.child =
        child_run(&pg->pool, &(struct child_spec){ .argv = argv, .timeout_ms = LIMIT_MS }, wal_saver_ended, pg);
}

const struct err *pg_saving_result(const struct pg *pg)
{
    return pg->saver.child ? NULL : &pg->saver.result;
}
