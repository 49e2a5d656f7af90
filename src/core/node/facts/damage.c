/* damage.c - says for people how this node's WAL is damaged. */
#include "core/node/facts/damage.h"

#include "core/node/facts/comparison.h"
#include "core/node/facts/high_water.h"

/* Returns whether a stream or the running primary's answer may still clear this suspect standby. */
static bool high_water_awaits_proof(const struct node_view *view)
{
    return view->pg.receiver_streaming || (view->primary && view->primary->pg_state == PG_PRIMARY &&
                                           comparison_ask(view, view->primary) == MATCH_PENDING);
}

bool high_water_describe(const struct node_view *view, char ret_text[TEXT_SIZE])
{
    const struct wal_check check = high_water_check(view);

    ret_text[0] = '\0';
    if (check.broken)
        (void)text_copy(ret_text, TEXT_SIZE, "WAL that its recovery needs is damaged or missing in pg_wal");
    else if (high_water_of(view).forked)
        (void)text_copy(ret_text, TEXT_SIZE,
                        "its WAL differs from the primary's on the same timeline: one of the two was reverted to a "
                        "snapshot, reset, or written to by hand");
    else if (high_water_recall(view).differs)
        (void)text_print(ret_text, TEXT_SIZE,
                         "its WAL does not continue what the node had flushed up to " LSN_FORMAT
                         ": it was replaced, for example by pg_resetwal",
                         LSN_PARTS(view->high_water.end.lsn));
    else if (high_water_of(view).strayed)
        (void)text_copy(ret_text, TEXT_SIZE,
                        "its server has run as a primary without standby.signal, so it has WAL of its own");
    else if (continuity_is_suspect(view) && high_water_awaits_proof(view))
        return false;
    else if (continuity_is_suspect(view))
        (void)text_copy(ret_text, TEXT_SIZE,
                        "its server has run without raftmgrd, and has removed the WAL that raftmgrd saw last. So it "
                        "cannot be compared with the other nodes, and may lack commits, for example after pg_resetwal");
    else if (check.is_short && comparison_ask(view, view->primary) != MATCH_DAMAGED)
        (void)text_print(ret_text, TEXT_SIZE,
                         "its WAL is damaged, missing or outdated: it ends at " LSN_FORMAT
                         ", but the node had flushed it up to " LSN_FORMAT,
                         LSN_PARTS(view->wal.short_at), LSN_PARTS(view->high_water.end.lsn));
    return ret_text[0] != '\0';
}

bool comparison_describe(const struct node_view *view, char ret_text[TEXT_SIZE])
{
    ret_text[0] = '\0';
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct wal_answer *answer = &view->comparison.questions[i].answer;
        if (answer->node_id != 0 && answer->match == MATCH_DAMAGED)
            (void)text_print(ret_text, TEXT_SIZE,
                             "its pg_wal is damaged at " LSN_FORMAT ", so no standby or restore can pass that "
                             "position: take a new base backup",
                             LSN_PARTS(answer->record.end));
    }
    if (view->pg.unrecoverable.at != 0)
        (void)text_print(ret_text, TEXT_SIZE,
                         "its pg_wal is damaged at " LSN_FORMAT ", or files were deleted there. It could not recover "
                         "from a crash until a checkpoint has ended: do not stop it, and take a new base backup",
                         LSN_PARTS(view->pg.unrecoverable));
    return ret_text[0] != '\0';
}
