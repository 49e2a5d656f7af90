/* keeping.c - see keeping.h. */
#include "core/node/keeping.h"

#include "core/node/node.h"

#define SOURCE_TOLD_US INT64_C(86400000000) /* a standby that streams cannot see whether the source was repaired */
#define SOURCELESS_US INT64_C(60000000)     /* a failover that takes longer may be waiting for this data */
#define TAKE_BACK_TRIES 3

static enum last_copy keeping_find(const struct node_turn *turn, enum give_up what)
{
    struct comparison_report own = { 0 };

    if (turn->view->pg.state == PG_ABSENT || reinit_clones(&turn->self->reinit))
        return LAST_COPY_NO;
    /* The log may still describe the data that a clone has replaced. */
    if (what != GIVE_UP_SERVER && !directory_is(turn->view->directory, turn->self->directory) &&
        !directory_is_unpermitted(turn->view->directory))
        return LAST_COPY_NO;
    comparison_report(turn->view, turn->cluster, &own);
    return last_copy_find(what, turn->self, &own, node_primary_report(turn));
}

bool node_is_last_copy(const struct node_turn *turn, enum give_up what)
{
    return keeping_find(turn, what) != LAST_COPY_NO;
}

static bool keeping_shuns_source(const struct node_view *view, const struct cluster *cluster)
{
    return view->damaged_source.under.no != 0 && token_is(view->damaged_source.under, cluster->token);
}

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
    else if (kind == ACT_CLONE && keeping_shuns_source(turn->view, turn->cluster) &&
             !reinit_clones(&turn->self->reinit))
        reason = "its clone has failed on a damaged page of the source, and is not repeated. Repair the source, "
                 "then " RUN_REINIT;
    if (reason)
        node_because_of(turn, WHY_STANDBY_LAST_COPY, PROBLEM_STANDBY_KEEPS_DATA, reason);
    return reason != NULL;
}

/* An automatic clone is tried again, unless it cannot succeed. */
static bool keeping_clone_is_over(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool sourceless = turn->cluster->operation.kind == OPERATION_FAILOVER &&
                            view->operation_seen == turn->cluster->operation.at &&
                            turn->now_us - view->operation_since_us >= SOURCELESS_US;

    if (reinit_clones(&turn->self->reinit))
        return sourceless;
    return sourceless || view->pg.set_aside == SET_ASIDE_BY_ORDER || view->rejoin != REJOIN_CLONE ||
           keeping_shuns_source(view, turn->cluster);
}

void node_take_data_back(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool fails = view->failed_kind == ACT_TAKE_BACK && view->failed_count >= TAKE_BACK_TRIES;

    if (view->pg.state != PG_ABSENT || view->pg.set_aside == SET_ASIDE_NOTHING || !keeping_clone_is_over(turn) ||
        turn->plan->action.kind == ACT_KILL || (fails && turn->plan->action.kind != ACT_NONE))
        return;
    turn->plan->forget_directory = false;
    (void)node_want(turn, ACT_TAKE_BACK, LONG_TIMEOUT_US, NULL);
    if (!fails) /* otherwise status says that the node has no data, and offers a rebuild */
        node_because(turn, WHY_STANDBY_START, "returns to the data that it had before the clone");
}

void keeping_observe_result(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    struct damaged_source *source = &view->damaged_source;

    if (result->kind == ACT_CLONE && result->code == 0)
        source->under.no = 0;
    if (!result->source_damaged)
        return;
    *source = (struct damaged_source){ .under = view->acting_token, .at_us = now_us };
    (void)text_copy(source->text, sizeof source->text, result->text);
}

void keeping_list_problems(const struct node_view *view, const struct cluster *cluster, struct problems *problems)
{
    if (comparison_is_fragile(view))
        problems_add(problems, PROBLEM_RESTART_WOULD_LOSE_DATA,
                     "do not stop or restart its PostgreSQL before you have copied what you need: WAL that it has "
                     "replayed may have been overwritten, so it may never start again");
    if (keeping_shuns_source(view, cluster) &&
        (!view->pg.receiver_streaming || view->pg.at_us - view->damaged_source.at_us < SOURCE_TOLD_US))
        problems_add(problems, PROBLEM_CLONE_SOURCE_DAMAGED, "its clone has failed: %s", view->damaged_source.text);
}
