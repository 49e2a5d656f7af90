/*
 * keep.c - the reasons for which a node keeps its data, although it would be rewound or cloned.
 *
 * The primary may lack commits (G3.16), the data may be the last copy (G3.25), or an untrusted witness may have split
 * the log (G10.4, core/log/trail.h). Only an operator's order overrules them.
 */
#include "core/node/steps/keep.h"

#include "core/node/facts/confirmed.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/keeping.h"
#include "core/node/steps/steps.h"

bool node_refuses_copy(struct node_turn *turn, enum act_kind kind)
{
    const enum last_copy evidence = keeping_find(turn, kind == ACT_REWIND ? GIVE_UP_WAL : GIVE_UP_DATA);
    const char *reason = NULL;

    /* A damaged page of the primary is no reason, because it may have been repaired. If it has not, the clone fails on
     * it, and the node takes back the data that the clone has set aside. */
    if (evidence == LAST_COPY_OF_WAL)
        reason = "it is not cloned while the primary could not recover from a crash";
    else if (evidence != LAST_COPY_NO && evidence != LAST_COPY_OF_PAGES)
        reason = "it may have commits that the primary lacks: that server was started without a comparison, and has "
                 "removed the WAL for one. Compare their data, copy what you need, and only then rebuild this node";
    else if (keeping_holds_rewind(turn->view, turn->cluster) && !reinit_clones(&turn->self->reinit))
        reason = "it is not rewound, because that would destroy what the primary lacks. Copy what you need from it, "
                 "then " RUN_REINIT;
    else if (kind == ACT_CLONE && keeping_shuns_source(turn->view, turn->cluster) &&
             !reinit_clones(&turn->self->reinit))
        reason = "its clone has failed on a damaged page of the source, and is not repeated. Repair the source, "
                 "then " RUN_REINIT;
    if (reason)
        node_because_of(turn, WHY_STANDBY_LAST_COPY, PROBLEM_STANDBY_KEEPS_DATA, reason);
    return reason != NULL;
}

/* The finding is remembered, since the status of a stopped server does not show all its WAL. */
bool node_keeps_commits(struct node_turn *turn)
{
    const struct member *self = turn->self;
    const struct report *primary = node_primary_report(turn);

    if (self->written_off || !confirmed_has_directory(turn->view, self->directory))
        return false;
    if (!member_keeps_commits(self) && !confirmed_are_missed(turn->view) && !turn->plan->forked &&
        !(primary && (confirmed_position_is_lost(turn, primary) || confirmed_end_is_lost(turn, primary))))
        return false;
    if (!member_keeps_commits(self) && !turn->plan->keeps_commits)
        node_propose(turn, COMMAND_KEEP)->keep = self->directory;
    turn->plan->keeps_commits = true;
    node_because(turn, WHY_STANDBY_KEEPS_COMMITS, NULL);
    return true;
}

bool node_keeps_data(struct node_turn *turn)
{
    if (turn->view->pg.state == PG_ABSENT || reinit_clones(&turn->self->reinit))
        return false;
    if (node_keeps_commits(turn) || node_refuses_copy(turn, ACT_REWIND))
        return true;
    if (trail_judge(turn->cluster, &turn->view->trail) == TRAIL_PASSED)
        return false;
    node_because_of(turn, WHY_STANDBY_DIVERGED, PROBLEM_STANDBY_KEEPS_DATA,
                    "it may have acknowledged commits that the primary lacks, and only an untrusted witness says "
                    "otherwise: copy what you need from it, then " RUN_REINIT);
    return true;
}
