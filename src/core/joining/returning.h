/*
 * returning.h - the way back of a node that a forced promotion has left behind (G6.20).
 *
 * Its daemon has left the old epoch for good. Whenever a member of a later one calls it, it asks that member for
 * admission, and says where its WAL ends. The Raft leader admits it if no WAL is given up that an operator has not
 * seen.
 */
#ifndef RAFTMGR_CORE_JOINING_RETURNING_H
#define RAFTMGR_CORE_JOINING_RETURNING_H

#include "core/node/decide.h"

#define RETURNING_TEXT_SIZE (MEMBERS_MAX * TEXT_SIZE)

/* What the node says of its WAL. */
struct returning {
    struct history history;
    struct left_wal wal; /* without own_bytes */
};

enum returning_verdict {
    RETURNING_ADMIT,
    RETURNING_LATER, /* there is no primary to compare it with */
    RETURNING_NEWS,  /* it needs an operator, and the log has to learn that */
    RETURNING_WAITS, /* for an operator */
};

/* On that node. False: its server is being stopped, or its WAL is being read. */
bool returning_describe(const struct node_view *view, struct returning *ret);
/* On the Raft leader. `primary` is the current report of the primary, or NULL. RETURNING_NEWS sets *ret_news. */
enum returning_verdict returning_judge(const struct cluster *cluster, const struct report *primary,
                                       const struct command_join *join, const struct returning *returning,
                                       struct command *ret_news);
/* One line for each host that waits for an operator, with what it would give up; "": none waits. */
void returning_list(const struct cluster *cluster, char ret_text[RETURNING_TEXT_SIZE]);

#endif
