/* catch_up.c - points a standby at the member that has its missing WAL. See state/catch_up.h. */
#include "core/node/facts/catch_up.h"
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

#define STOP_FAST_US INT64_C(10000000)

/* A server that is not consistent yet cannot confirm new settings, so it changes its upstream by a restart. */
static void catch_up_redirect_start(struct node_turn *turn, const struct member *source)
{
    const struct pg_status *pg = &turn->view->pg;
    struct pg_action *action = &turn->plan->action;

    if (!node_follows(turn->cluster, pg))
        return;
    if (source && action->kind == ACT_START_STANDBY && action->conf.upstream != 0) {
        node_conf_from(turn, source, &action->conf);
        action->conf.cascaded = true;
    } else if (pg->state == PG_STARTING && action->kind == ACT_NONE &&
               (source ? pg->conf.upstream != source->node_id : pg->conf.cascaded)) {
        node_want(turn, ACT_STOP, STOP_TIMEOUT_US, NULL)->stop_fast_us = STOP_FAST_US;
        node_because(turn, WHY_STANDBY_START, "restarts to get missing WAL from another node");
    }
}

void node_catch_up(struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const struct member *source = catch_up_source(turn->cluster, view);
    char detail[TEXT_SIZE];

    catch_up_redirect_start(turn, source);
    const enum act_kind kind = turn->plan->action.kind;
    if (kind != ACT_NONE && kind != ACT_CONFIGURE && kind != ACT_SLOTS)
        return;
    if (source) {
        (void)text_print(detail, sizeof detail, "catches up from %s, which has WAL that the primary lacks",
                         source->name);
        node_because(turn, WHY_STANDBY_FOLLOW, detail);
    } else if (token_is(view->wal_gone_under, turn->cluster->primary.token) ||
               (view->wal_gone_under.no != 0 && node_follows(turn->cluster, &view->pg))) {
        /* The finding outlasts a change of the primary, until the server receives WAL again. */
        if (!node_refuses_copy(turn, ACT_CLONE))
            node_because(turn, WHY_STANDBY_WAL_GONE, NULL);
    }
}
