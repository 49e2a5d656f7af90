/* rebuild.c - notes how an operator's order or a clone has ended. */
#include "core/node/observe/observe.h"

#define ERRAND_TRIES 6 /* while the source does not answer: a failover takes less time */

void node_observe_order(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    struct order_memory *memory = &view->order;
    bool refused = result->code == -(int)ERR_NO_SPACE || result->code == -(int)ERR_REFUSED;

    if (view->acting_order == 0)
        return;
    if (memory->at != view->acting_order)
        *memory = (struct order_memory){ .at = view->acting_order };
    if (result->code == -(int)ERR_CANCELED) {
        memory->cancels++;
        return;
    }
    (void)text_copy(memory->failure, sizeof memory->failure, result->text);
    if (result->code != 0 && result->loss.code != 0 && refused) {
        memory->hopeless = true;
    } else if (!act_is_errand(result->kind)) {
        /* A clone is tried again and again, unless the node can go on with the data that it has, or the source is
         * damaged. */
        memory->hopeless = (refused && result->unchanged && view->reworked.no != 0) || result->source_damaged;
    } else if (result->code == 0) {
        memory->done = true;
    } else {
        memory->failed_at_us = now_us;
        memory->hopeless = ++memory->failures >= ERRAND_TRIES || result->code != -(int)ERR_DB_CONN;
    }
}

/* A clone that has gone on after a finding has set that data aside. */
static void keeping_observe_loss(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    struct sole_copies *sole = &view->sole;
    const struct sole_copy found = { result->loss, view->acting_order, now_us };
    const bool replaced = result->code == 0 && (result->kind == ACT_CLONE || result->kind == ACT_REWIND);

    if (replaced) {
        sole->data = (struct sole_copy){ 0 };
        sole->holds_rewind = false;
    }
    if (result->loss.state == LOSS_UNEXAMINED || (replaced && result->loss.code == 0))
        return;
    if (result->kind == ACT_REMOVE_OLD || replaced) {
        sole->old_data = found;
        return;
    }
    sole->data = found;
    sole->data_under = view->acting_token;
    sole->holds_rewind = found.loss.code != 0 && (result->kind == ACT_REWIND || sole->holds_rewind);
}

void keeping_observe_result(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    struct damaged_source *source = &view->damaged_source;

    keeping_observe_loss(view, result, now_us);
    if (result->kind == ACT_CLONE && result->code == 0)
        source->under.no = 0;
    if (!result->source_damaged)
        return;
    *source = (struct damaged_source){ .under = view->acting_token, .at_us = now_us };
    (void)text_copy(source->text, sizeof source->text, result->text);
}

void keeping_observe_state(struct node_view *view, const struct member *self)
{
    const struct reinit *order = self ? &self->reinit : NULL;
    struct sole_copies *sole = &view->sole;

    if (!order || !reinit_is_open(order) || order->task != REINIT_CLEANUP ||
        !(order->permits & reinit_loss_permit(REINIT_CLEANUP)) || sole->finished.loss.code == 0 ||
        sole->finished.order == order->at)
        return;
    sole->accepted = sole->finished.loss.code;
    sole->finished = (struct sole_copy){ 0 };
    view->work.failures[WORK_FINISH] = 0;
}

/* An operator who restarts the server may have repaired the primary. A server that never starts causes no loop. */
void keeping_observe_status(struct node_view *view, const struct pg_status *seen)
{
    struct sole_copies *sole = &view->sole;

    if (sole->has_served && seen->state == PG_STOPPED)
        sole->holds_rewind = false;
    sole->has_served = sole->holds_rewind && (sole->has_served || seen->state == PG_STANDBY);
}
