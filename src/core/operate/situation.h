/*
 * situation.h - a failover that waits: which members it misses, what would be lost without them, and which override an
 * operator may give now (G6). The log checks an override once more when it applies it (core/log/override.h).
 */
#ifndef RAFTMGR_CORE_OPERATE_SITUATION_H
#define RAFTMGR_CORE_OPERATE_SITUATION_H

#include "core/operate/sight.h"

struct situation {
    const struct sight *sight;
    const struct cluster *cluster;
    const struct leader_plan *plan;
    const struct member *from; /* the primary that is replaced */
    const struct member *best; /* the member with the most WAL; NULL: no member has reported */
    struct timeline timeline;  /* end of WAL of `best`: all WAL up to here is kept */
    struct lsn lsn;
    bool undoes_restore; /* the data of `best` is from before the last restore (G9.5) */
};

enum override_obstacle {
    OVERRIDE_POSSIBLE,
    OVERRIDE_WRITER,       /* the old primary may still acknowledge commits, so the loss is not known yet */
    OVERRIDE_COVERED,      /* the members that report have all acknowledged commits */
    OVERRIDE_NO_DATA,      /* no member has reported its end of WAL */
    OVERRIDE_REPORTED,     /* write-off: the member is not missing */
    OVERRIDE_OTHER_HOST,   /* host-off: the member is not the old primary */
    OVERRIDE_HOST_ANSWERS, /* host-off: its daemon does */
    OVERRIDE_NOT_AWAITED,  /* host-off: nothing waits for it to stop */
};

/* A failover is open, and no node is elected. */
bool situation_is_open(const struct cluster *cluster);
/* It must be open. `plan` is what the Raft leader decides from the same reports. The result borrows from both. */
struct situation situation_find(const struct sight *sight, const struct leader_plan *plan);
/* The same for an operator who wants to promote the node with the id `chosen`: see ranking_most_advanced(). */
struct situation situation_find_for(const struct sight *sight, const struct leader_plan *plan, int32_t chosen);

/* The member may hold acknowledged commits, and its WAL does not count in the election. */
bool situation_misses(const struct situation *situation, const struct member *member);
/* The highest position on the old primary's timeline that any member has reported. */
struct lsn situation_last_known(const struct situation *situation);

/*
 * kind: COMMAND_WRITE_OFF or COMMAND_HOST_OFF of `target`, or COMMAND_ACCEPT_LOSS, which needs none. If the override is
 * possible, *ret_command is set, but for the text of the loss.
 */
enum override_obstacle situation_override(const struct situation *situation, enum command_kind kind,
                                          const struct member *target, struct command *ret_command);

#endif
