/*
 * offers.h - decides whether status may print a command.
 *
 * A command needs two things. The reports must show that the fault lies where the command acts (evidence.h). And the
 * command's own checks must accept it now, on the host where it is to run. Where the command has a pure function for
 * these checks, the same function is used here. For a restart of several nodes, that is done only for the node that has
 * the problem, because the command waits for the others or leaves them out.
 *
 * The decision goes by the words of the command. So it also covers commands that a sentence only mentions.
 */
#ifndef RAFTMGR_CORE_OPERATE_OFFERS_H
#define RAFTMGR_CORE_OPERATE_OFFERS_H

#include "core/operate/sight.h"

struct offer {
    const char *command;           /* it begins with "rmctl", and ends at the end of the text or at a double quote */
    enum problem_name problem;     /* PROBLEM_NONE: it belongs to a wait or to an operation */
    const struct member *reporter; /* the member that has the problem; NULL: the cluster */
    const struct member *target;   /* the member on which it acts if it names none; may be NULL */
    const struct member *run_on;   /* NULL: it has the same effect on every host */
    bool mentioned;                /* the sentence leaves a choice or an earlier step to the operator */
};

struct offer_verdict {
    const char *obstacle;        /* NULL: it may be printed. Else the unmet condition, such as "a primary is running" */
    const struct member *run_on; /* the host to name with it; NULL: this one will do */
};

struct offer_verdict offer_judge(const struct sight *sight, const struct offer *offer);
/* Status may offer a switchover to this member. */
bool offer_may_switch_to(const struct sight *sight, const struct member *to);
/* Returns the best of these members, or NULL if there is none. */
const struct member *offer_find_successor(const struct sight *sight);

#endif
