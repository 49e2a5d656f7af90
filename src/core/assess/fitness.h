/*
 * fitness.h - what a node's problems would mean for its clients if it became the primary (G6).
 *
 * An error tells a client that something is wrong, so a node that only causes errors is better than no primary. A wrong
 * result tells nobody, and spreads: a unique index that is searched in the wrong order admits duplicates. So only an
 * operator can choose such a node. The WAL of both kinds of nodes counts like any other.
 */
#ifndef RAFTMGR_CORE_ASSESS_FITNESS_H
#define RAFTMGR_CORE_ASSESS_FITNESS_H

#include "core/messages/report.h"

enum flaw_weight {
    FLAW_NONE,
    FLAW_SETUP,         /* an edit or a package repairs it */
    FLAW_DATA,          /* a part of the data cannot be read, or is in doubt */
    FLAW_WRONG_RESULTS, /* it is not elected without an operator */
};

/* A row of fitness.def. */
struct flaw {
    enum problem_name problem;
    enum flaw_weight weight;
    const char *phrase;
};

/* Returns the row of this problem, or NULL if it does not count in an election. */
const struct flaw *fitness_find_flaw(enum problem_name problem);
/* Returns the heavier one of two rows. Each may be NULL. */
const struct flaw *fitness_pick_worse(const struct flaw *left, const struct flaw *right);
/* Returns the node id of the member that has this problem, which may be another one than its reporter. */
int32_t fitness_find_subject(const struct problem *problem, int32_t reporter, bool is_primary);
/* Returns the worst flaw that a member reports of itself, or NULL. The report may be NULL. */
const struct flaw *fitness_find_own(const struct report *report);
/* The same, if it would give wrong results. */
const struct flaw *fitness_find_bar(const struct report *report);

static inline enum flaw_weight fitness_weigh(const struct flaw *flaw)
{
    return flaw ? flaw->weight : FLAW_NONE;
}

#endif
