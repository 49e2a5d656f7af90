/*
 * history_keeper.h - writes the history file of this node's timeline again if it is missing or damaged.
 *
 * PostgreSQL runs without that file. But a promotion would then create a history without the earlier timelines, so that
 * pg_rewind finds no common ancestor, and no earlier backup can be restored to the new timeline. The log knows where
 * each recent timeline begins.
 *
 * A promotion would also copy a position with a flipped bit. The sound nodes would then see a fork that does not exist,
 * and report lost commits (G3.16).
 */
#ifndef RAFTMGR_DAEMON_HISTORY_KEEPER_H
#define RAFTMGR_DAEMON_HISTORY_KEEPER_H

#include "core/settings/settings.h"
#include "member/manager.h"

struct history_keeper {
    /* The file was last checked for these. Each promotion has a new token, so a check precedes it. */
    struct token token;
    struct timeline timeline;
    uint64_t operation_at; /* a switchover stops the primary before the token changes */
    int64_t next_at_us;
};

/* Call after every turn of a data node's manager. */
void history_keeper_turn(struct history_keeper *keeper, const struct manager *manager, const struct settings *settings,
                         int64_t now_us);

#endif
