/* listening.c - see listening.h. */
#include "core/node/node.h"

/* An address that comes late after a boot is no reason for a failover. */
#define ADDRESS_PATIENCE_US INT64_C(10000000)

/* Standbys use the same `conninfo`. If one of them comes in, the address only means something else on this host. */
static bool listening_is_heard(const struct node_view *view)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *report = view->reports[i];
        if (report && report->upstream == view->node_id && report->receiver_streaming && !report->pg_from_files)
            return true;
    }
    return false;
}

void listening_observe(struct node_view *view, const struct pg_status *seen, bool ended, int64_t now_us)
{
    struct listening_memory *memory = &view->listening;
    bool serves = seen->state == PG_PRIMARY || seen->state == PG_STANDBY;

    if (ended)
        memory->restarted = memory->last == LISTENING_NOT;
    if (seen->listening == LISTENING_YES) {
        *memory = (struct listening_memory){ .last = LISTENING_YES };
    } else if (!serves || seen->listening == LISTENING_UNKNOWN || listening_is_heard(view)) {
        memory->since_us = 0;
    } else if (memory->since_us == 0 || memory->last != seen->listening) {
        memory->since_us = now_us;
        memory->last = seen->listening;
        memory->restarted = memory->restarted && seen->listening == LISTENING_NOT;
    }
}

enum listening listening_fault(const struct listening_memory *memory)
{
    return memory->since_us != 0 ? memory->last : LISTENING_UNKNOWN;
}

void node_keep_listening(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    const struct listening_memory *memory = &view->listening;
    enum listening fault = listening_fault(memory);
    int64_t patience_us =
        (int64_t)cluster->policy.failure_timeout_ms * 1000 + (fault == LISTENING_NO_ADDRESS ? ADDRESS_PATIENCE_US : 0);
    bool settled = cluster->operation.kind == OPERATION_NONE && cluster->primary.phase == PRIMARY_ACTIVE &&
                   cluster->pause == PAUSE_OFF;
    bool restarts = view->restart != RESTART_NONE && turn->now_us < view->restart_until_us;

    if (fault == LISTENING_UNKNOWN || turn->now_us - memory->since_us < patience_us || !settled || restarts ||
        view->host_stops || turn->plan->trouble != TROUBLE_NONE || node_acts(view, ACT_REWIND))
        return;
    if (fault == LISTENING_NOT && !memory->restarted)
        turn->plan->restart = true;
    else if (cluster_is_primary(cluster, view->node_id) &&
             (memory->asked_under.no == 0 || token_is(memory->asked_under, cluster->token)))
        turn->plan->trouble = TROUBLE_UNHEARD;
}
