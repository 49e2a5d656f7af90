/* service.c - restarts a server, or asks for its replacement, for a fault of its host. See state/service.h. */
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/listening.h"
#include "core/node/state/plan.h"

#define SECOND_US INT64_C(1000000)
#define STANDBYS_LOOK_US (4 * SECOND_US) /* by then a standby has found a fault that it shares */
#define RESTART_AFTER_US (5 * SECOND_US) /* after a primary has asked to hand over */
#define RESTART_EVERY_US (60 * SECOND_US)
#define NEW_ADDRESS_US (60 * SECOND_US) /* an operator sets it up on one host after the other */
#define HANDOVER_US (15 * SECOND_US)    /* the part of a wait that is kept for the handover itself */

/* The faults of its host for which this primary may ask to hand over. */
static uint32_t service_list_due(const struct node_turn *turn, int64_t patience_us)
{
    const struct service *service = &turn->view->service;
    uint32_t due = service->report.hindered & ~hindrances_with_remedy(REMEDY_NONE) & ~service->spent & ~service->held;
    int64_t latest_us = node_limit_us(turn, WAIT_HOST_FAULT) - HANDOVER_US;

    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++) {
        const struct finding *finding = &service->findings[i];
        bool ripe = i == HINDRANCE_NETWORK
                        ? listening_is_beyond_help(&turn->view->listening, turn->cluster, turn->now_us)
                        : turn->now_us - finding->since_us >= patience_us;
        if (service_list_lesser() >> i & 1 && turn->now_us - finding->since_us < latest_us)
            ripe = false;
        if (!ripe || (finding->handovers >= HANDOVERS_MAX && !(service->tried >> i & 1)))
            due &= ~(1U << i);
    }
    if (service->no_address_us != 0 && turn->now_us - service->no_address_us < NEW_ADDRESS_US)
        due &= ~HINDERED(ADDRESS);
    return due;
}

/*
 * Decides on a restart for failing sessions. It comes before a handover where it is known to help, because it keeps
 * logical slots and unlogged rows: it creates shared memory anew, and it runs the binary that an updated library needs.
 * Otherwise it is in vain if a standby has kept the fault through its own, and needless if one can take over in a
 * moment.
 */
static bool service_needs_restart(const struct node_turn *turn, int64_t patience_us)
{
    const struct service *service = &turn->view->service;
    int64_t lasts_us = turn->now_us - service->findings[HINDRANCE_SESSION].since_us;
    const struct pg_status *pg = &turn->view->pg;
    bool cures = pg->state == PG_PRIMARY &&
                 (pg->login == LOGIN_NO_SHARED || (pg->login == LOGIN_LACKS && pg->broken_library[0]));

    if ((service->report.hindered & (HINDERED(SESSION) | HINDERED(DISK))) != HINDERED(SESSION) || service->restarted ||
        (service->held | service->told) & HINDERED(SESSION) || (pg->login == LOGIN_LACKS && !cures) ||
        (service->restarted_us != 0 && turn->now_us - service->restarted_us < RESTART_EVERY_US))
        return false;
    if (pg->state != PG_PRIMARY || cures)
        return lasts_us >= assess_current_us(turn->cluster) + SERVICE_FLICKER_US;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *other = turn->view->reports[i];
        bool runs = other && other->pg_state == PG_STANDBY;
        /* After a rewind it needs this server's WAL to start. */
        bool starts = other && other->acting && !other->pg_needs_wal && lasts_us < RESTART_EVERY_US;
        bool soon = other && other->service.unsure && (runs || starts);
        if (soon || (runs && other->service.hindered & HINDERED(SESSION)))
            return false;
    }
    return lasts_us >= patience_us + RESTART_AFTER_US;
}

void node_keep_serving(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    const struct service *service = &view->service;
    int64_t patience_us = assess_current_us(cluster) + STANDBYS_LOOK_US;
    bool settled = cluster->operation.kind == OPERATION_NONE && cluster->primary.phase == PRIMARY_ACTIVE &&
                   cluster->pause == PAUSE_OFF;
    bool restarts = view->restart != RESTART_NONE && turn->now_us < view->restart_until_us;

    if (!settled || restarts || view->host_stops || turn->plan->trouble != TROUBLE_NONE || node_acts(view, ACT_REWIND))
        return;
    turn->plan->restart =
        (listening_needs_restart(&view->listening, cluster, turn->now_us) && !(service->held & HINDERED(NETWORK))) ||
        service_needs_restart(turn, patience_us);
    if (turn->plan->restart || !cluster_is_primary(cluster, view->node_id) || view->pg.state != PG_PRIMARY)
        return;
    uint32_t forced = hindrances_with_remedy(REMEDY_FAILOVER) | service->tried;
    /* A server that can open no file can neither start nor stop in good order. The trial of the disks tells that. */
    if (service->restarted || service->told & HINDERED(SESSION))
        forced |= HINDERED(SESSION);
    turn->plan->asks = service_list_due(turn, patience_us);
    if (turn->plan->asks & forced)
        turn->plan->trouble = turn->plan->asks & HINDERED(DISK) ? TROUBLE_NO_SPACE : TROUBLE_UNHEARD;
}
