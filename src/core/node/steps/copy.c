/*
 * copy.c - plans a rewind or a clone from the primary. No rule replaces a standby's data in another way (G3.7, G3.11).
 */
#include "core/node/steps/copy.h"

#include "core/node/facts/facts.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/keeping.h"
#include "core/node/facts/lineage.h"
#include "core/node/facts/upstream.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

#define VERSION_NUMBERS_A_MAJOR 10000 /* server_version_num 150018 is PostgreSQL 15 */
#define BACKUP_TRIES 3

/* A copy of the primary would not start with the programs of this host. */
static bool other_major(const struct node_turn *turn, const struct report *primary)
{
    uint32_t major = primary->version_number / VERSION_NUMBERS_A_MAJOR;

    return major != 0 && turn->view->pg.programs_major != 0 && major != turn->view->pg.programs_major;
}

bool standby_fork_is_hidden(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    bool shown = view->foreign_shown || !cluster_owns_wal(turn->cluster, &view->pg.history, view->pg.timeline);

    return turn->plan->forked || continuity_is_suspect(view) || standby_may_be_twin(turn) ||
           (directory_is_unpermitted(view->directory) && !shown);
}

void node_rewind_or_clone(struct node_turn *turn, enum act_kind kind, enum why why)
{
    const struct member *primary = cluster_member(turn->cluster, turn->cluster->primary.node_id);
    const struct report *report = node_primary_report(turn);
    struct pg_conf conf;

    if (node_keeps_data(turn))
        return;
    if (kind == ACT_REWIND && !turn->view->pg.can_rewind_again && standby_fork_is_hidden(turn)) {
        if (turn->view->rejoin != REJOIN_CLONE) {
            node_because(turn, WHY_STANDBY_DIVERGED, "pg_rewind cannot remove what it wrote as a primary");
            return;
        }
        kind = ACT_CLONE;
    }
    if (!report || !primary) {
        node_because(turn, WHY_STANDBY_COMPARE, "the primary has not reported yet");
        return;
    }
    if (node_refuses_copy(turn, kind))
        return;
    if (kind == ACT_CLONE && other_major(turn, report)) {
        node_because(turn, WHY_STANDBY_MAJOR, NULL);
        return;
    }
    if (kind == ACT_REWIND && !report->checkpointed) {
        node_because(turn, why, "waits for the first checkpoint of the new primary");
        return;
    }
    node_conf_follow(turn, &conf);
    struct pg_action *action = node_want(turn, kind, node_limit_us(turn, WAIT_STANDBY_COPIES), &conf);
    const struct member *near = kind == ACT_CLONE ? node_find_near_source(turn, primary) : NULL;
    action->from_standby = near != NULL;
    (void)text_copy(action->primary_conninfo, sizeof action->primary_conninfo, near ? primary->conninfo : "");
    action->no_backup = node_has_unproved_backup(turn);
    action->last_try = turn->view->failed_kind == ACT_CLONE && turn->view->failed_count + 1 >= BACKUP_TRIES;
    /* A base backup in the place of a rewind keeps no old data, so even a damaged page of the primary prevents it. */
    action->may_copy = turn->view->rejoin == REJOIN_CLONE && !node_is_last_copy(turn, GIVE_UP_DATA) &&
                       !node_refuses_copy(turn, ACT_CLONE);
    action->source_id = (near ? near : primary)->node_id;
    (void)text_copy(action->source_name, sizeof action->source_name, (near ? near : primary)->name);
    action->source_history = report->history;
    (void)text_copy(action->source_conninfo, sizeof action->source_conninfo, (near ? near : primary)->conninfo);
    turn->plan->forget_directory = turn->view->acting == ACT_NONE;
    node_because(turn, why, NULL);
}
