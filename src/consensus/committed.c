/*
 * committed.c - notices that the Raft log has become shorter, whatever the cause (G7.1).
 *
 * A log whose newest segment is missing, zeroed or outdated looks sound to libraft. But its member could help to elect
 * a leader that lacks committed entries, or go back to a configuration in which it was the only voter. So the file
 * "committed" names an index up to which entries were committed and stored here. Raft never removes such entries.
 *
 * Any lower bound is safe. So the file is written late and beside the loop, and a damaged one is ignored.
 */
#include <stdlib.h>

#include "base/memory.h"
#include "base/path.h"
#include "base/state_file.h"
#include "consensus/private.h"

#define SAVE_AFTER_MS 1000 /* so that the write does not compete with those of a failover */

struct committed_save {
    uv_work_t work;
    struct consensus *consensus; /* NULL: it has been closed meanwhile */
    struct path path;
    uint64_t index;
};

static struct path committed_path(const struct consensus *consensus)
{
    return path_of("%s/committed", consensus->directory);
}

bool committed_is_held(struct consensus *consensus, raft_index last_index)
{
    AUTO(buf) text = { 0 };

    if (state_file_read(committed_path(consensus).text, &text, NULL) == 0)
        (void)state_file_number(&text, "index", &consensus->committed.index);
    return last_index >= consensus->committed.index;
}

static void committed_write(uv_work_t *work)
{
    const struct committed_save *save = work->data;

    (void)state_file_write_checked(save->path.text, text_of("index %" PRIx64 "\n", save->index).text, NULL);
}

static void committed_end_save(uv_work_t *work, int status)
{
    struct committed_save *save = work->data;

    (void)status;
    if (save->consensus)
        save->consensus->committed.save = NULL;
    free(save);
}

void committed_keep(struct consensus *consensus)
{
    const struct raft *raft = &consensus->raft;
    struct committed *mark = &consensus->committed;
    uint64_t index = raft->commit_index < raft->last_stored ? raft->commit_index : raft->last_stored;

    /* Empty entries count too: after a crash, libraft would number them in the place of a lost segment. */
    if (index <= mark->index || mark->save)
        return;
    if (mark->due_at == 0)
        mark->due_at = uv_now(consensus->loop) + SAVE_AFTER_MS;
    if (uv_now(consensus->loop) < mark->due_at)
        return;
    struct committed_save *save = memory_new(sizeof *save);
    *save = (struct committed_save){
        .work.data = save, .consensus = consensus, .path = committed_path(consensus), .index = index
    };
    *mark = (struct committed){ .index = index, .save = save };
    (void)uv_queue_work(consensus->loop, &save->work, committed_write, committed_end_save);
}

void committed_release(struct consensus *consensus)
{
    if (consensus->committed.save)
        consensus->committed.save->consensus = NULL;
}
