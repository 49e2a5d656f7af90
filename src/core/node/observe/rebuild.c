/* rebuild.c - notes how an operator's order or a clone has ended. */
#include "core/node/observe/observe.h"

#define ERRAND_TRIES 6 /* while the source does not answer: a failover takes less time */

void node_observe_order(struct node_view *view, const struct pg_result *result, int64_t now_us)
{
    struct order_memory *memory = &view->order;
    bool refused = result->code == -(int)ERR_NO_SPACE || result->code == -(int)ERR_REFUSED;

    if (view->acting_order == 0 || result->code == -(int)ERR_CANCELED)
        return;
    if (memory->at != view->acting_order)
        *memory = (struct order_memory){ .at = view->acting_order };
    (void)text_copy(memory->failure, sizeof memory->failure, result->text);
    if (!act_is_errand(result->kind)) {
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
