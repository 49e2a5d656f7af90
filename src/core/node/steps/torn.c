/*
 * torn.c - keeps WAL that a new timeline has left behind away from a standby's recovery (G3.15).
 *
 * A timeline begins at the end of a whole record. A standby may have a part of the next one, and so may the archive.
 * Recovery that has begun to read it waits for the rest, and asks for the new timeline from there. It gets nothing
 * until the primary has written so far, and then confirms commits behind a hole. No reload ends that, and no restart
 * alone.
 */
#include "core/node/facts/facts.h"
#include "core/node/steps/steps.h"

bool node_drops_torn_record(struct node_turn *turn, const struct history *source, const struct pg_conf *conf)
{
    const struct pg_status *pg = &turn->view->pg;

    if (pg->torn_end.at == 0 || pg->needs_wal || !history_leaves_before(source, pg->timeline, pg->torn_end) ||
        history_leaves_before(source, pg->timeline, pg->end))
        return false;
    /* The server may get further until it has stopped. So the end that counts is read from disk. */
    if (node_read_stopped(turn, WHY_STANDBY_TORN)) {
        struct pg_action *start = node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), conf);
        start->torn_at = pg->end;
        start->timeline = turn->cluster->primary.timeline;
        start->confirm_us = RELOAD_TIMEOUT_US;
    }
    node_because(turn, WHY_STANDBY_TORN, NULL);
    return true;
}
