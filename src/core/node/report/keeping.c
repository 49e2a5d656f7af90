/* keeping.c - warns of a server that may not start again, and of a damaged source of a clone. */
#include "core/node/facts/keeping.h"
#include "core/node/facts/comparison.h"
#include "core/node/report/report.h"

#define SOURCE_TOLD_US INT64_C(86400000000) /* a standby that streams cannot see whether the source was repaired */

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
