/* keeping.c - warns of a server that may not start again, of a damaged source of a clone, and of a sole copy. */
#include "core/node/facts/keeping.h"
#include "core/node/facts/comparison.h"
#include "core/node/report/report.h"

#define SOURCE_TOLD_US INT64_C(86400000000) /* a standby that streams cannot see whether the source was repaired */
#define UNKNOWN_TOLD_US INT64_C(600000000)

/* That two copies cannot be compared is no damage, so it is shown only while an operator may need its code. */
static bool keeping_tells(const struct node_view *view, const struct sole_copy *sole)
{
    return sole->loss.state == LOSS_FOUND ||
           (sole->loss.state == LOSS_UNKNOWN && view->pg.at_us - sole->at_us < UNKNOWN_TOLD_US);
}

static void keeping_add_loss(const struct data_loss *loss, enum problem_name name, struct problems *problems)
{
    const uint32_t count = problems->count;

    problems_add(problems, name, "its %s %s", name == PROBLEM_SOLE_COPY ? "data" : "old data", loss->text);
    if (problems->count > count || problems->list[count - 1].name == name)
        problems->list[problems->count - 1].repair = loss->code;
}

void keeping_list_problems(const struct node_view *view, const struct cluster *cluster, struct problems *problems)
{
    const struct sole_copies *sole = &view->sole;
    const struct member *self = cluster_member(cluster, view->node_id);
    const struct sole_copy *old = self && self->part.old == OLD_TO_REMOVE ? &sole->finished : &sole->old_data;

    if (keeping_tells(view, &sole->data) && token_is(sole->data_under, cluster->token))
        keeping_add_loss(&sole->data.loss, PROBLEM_SOLE_COPY, problems);
    if (keeping_tells(view, old))
        keeping_add_loss(&old->loss, PROBLEM_OLD_SOLE_COPY, problems);
    if (comparison_is_fragile(view))
        problems_add(problems, PROBLEM_RESTART_WOULD_LOSE_DATA,
                     "do not stop or restart its PostgreSQL before you have copied what you need: WAL that it has "
                     "replayed may have been overwritten, so it may never start again");
    if (keeping_shuns_source(view, cluster) &&
        (!view->pg.receiver_streaming || view->pg.at_us - view->damaged_source.at_us < SOURCE_TOLD_US))
        problems_add(problems, PROBLEM_CLONE_SOURCE_DAMAGED, "its clone has failed: %s", view->damaged_source.text);
}
