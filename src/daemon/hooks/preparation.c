/* preparation.c - see preparation.h. */
#include "daemon/hooks/preparation.h"

#include <stdlib.h>

struct preparation {
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    struct pre_demote *pre_demote;
    struct poolers *poolers;
};

struct preparation *preparation_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                    struct crank *crank)
{
    struct preparation *preparation = calloc(1, sizeof *preparation);

    assert(preparation);
    preparation->settings = settings;
    preparation->manager = manager;
    preparation->crank = crank;
    preparation->pre_demote = pre_demote_new(loop, settings, manager, crank);
    preparation->poolers = poolers_new(loop, settings, manager, crank);
    return preparation;
}

/* The restart that stops the primary, by the time at which its server was started; 0: none. */
static uint64_t preparation_restart(const struct node_view *node)
{
    bool stops = node->restart == RESTART_PREPARE || node->restart == RESTART_STOP;

    return stops ? (uint64_t)node->pg.postmaster_started_us : 0;
}

void preparation_turn(struct preparation *preparation, int64_t now_us)
{
    struct manager *manager = preparation->manager;
    uint64_t pause_for = preparation_restart(manager_snapshot(manager).node);
    bool asked = manager_snapshot(manager).node->restart == RESTART_PREPARE;
    const char *refusal = NULL;

    manager_await_preparations(manager, preparation->settings->pgbouncer[0] || preparation->settings->pre_demote[0]);
    if (manager_snapshot(manager).prepare_stop) {
        asked = pre_demote_is_over(preparation->pre_demote, &refusal);
        pause_for = asked && !refusal ? manager_snapshot(manager).cluster->operation.at : 0;
    }
    bool paused = poolers_turn(preparation->poolers, pause_for, now_us);
    if (!asked || !paused)
        return;
    manager_prepared(manager, refusal, now_us);
    crank_wake(preparation->crank);
}

void preparation_close(struct preparation *preparation)
{
    if (!preparation)
        return;
    pre_demote_close(preparation->pre_demote);
    poolers_close(preparation->poolers);
    free(preparation);
}
