/* repair.c - counts the starts that end in recovery, and the repairs. See state/repair.h. */
#include "core/node/facts/repair.h"
#include "core/node/observe/observe.h"

static void note_start(struct repair *repair, const struct pg_result *result)
{
    if (result->code == 0)
        *repair = (struct repair){ 0 };
    else if (result->ended_in_recovery && repair->ended < REPAIR_TRIES)
        repair->ended++;
}

static void note_rework(struct repair *repair, enum act_kind kind, struct token under)
{
    *repair = (struct repair){ .ended = repair->ended, .under = under, .tried = kind };
}

/* A source that takes no connection says nothing about this server, so that rewind is no try. */
static void note_rewind(struct repair *repair, const struct pg_result *result, struct token under)
{
    /* A rewind for diverged WAL does not count as a repair: another rewind may still help. */
    bool mending = repair_due(repair);

    if (result->code == 0) {
        repair->ended = 0;
        if (mending)
            note_rework(repair, ACT_REWIND, under);
    } else if (mending && result->code != -(int)ERR_DB_CONN && ++repair->rewind_failed >= REPAIR_REWINDS) {
        note_rework(repair, ACT_REWIND, under);
    }
}

static void note_clone(struct repair *repair, const struct pg_result *result, struct token under)
{
    if (result->code == 0)
        repair->ended = 0;
    /* ERR_REJOIN: the node has already been cloned under this token. */
    if (result->code == 0 || result->code == -(int)ERR_REJOIN)
        note_rework(repair, ACT_CLONE, under);
}

void repair_note(struct repair *repair, const struct pg_result *result, struct token under)
{
    if (result->code == -(int)ERR_CANCELED)
        return;
    switch (result->kind) {
    case ACT_START_STANDBY:
    case ACT_START_PRIMARY:
        note_start(repair, result);
        break;
    case ACT_REWIND:
        note_rewind(repair, result, under);
        break;
    case ACT_CLONE:
        note_clone(repair, result, under);
        break;
    default:
        break;
    }
}
