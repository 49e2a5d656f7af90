/* lapse.c - notes that the synchronous standbys were overridden. roles/lapse.c tells the log (G3.17). */
#include "core/node/facts/facts.h"
#include "core/node/observe/observe.h"

static void lapse_observe_override(struct node_view *view, const struct cluster *cluster)
{
    const char *setting = view->pg.overridden;

    if (view->pg.state != PG_PRIMARY ||
        (strcmp(setting, "synchronous_standby_names") != 0 && strcmp(setting, "raftmgr.written") != 0))
        return;
    /* A daemon that has just started may not have applied its server's election yet. */
    view->lapsed_under = view->hello ? cluster->primary.token : view->pg.conf.token;
}

void node_observe_lapse(struct node_view *view, const struct cluster *cluster)
{
    lapse_observe_override(view, cluster);
    if (view->hello && view->sync.settled == cluster->requirement_version && !lapse_is_unrecorded(cluster))
        view->lapsed_under = (struct token){ 0 };
}
