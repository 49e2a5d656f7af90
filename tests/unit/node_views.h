/* node_views.h - what one member may see of its PostgreSQL, lease and guard, for the tests of node_decide(). */
#ifndef RAFTMGR_NODE_VIEWS_H
#define RAFTMGR_NODE_VIEWS_H

#include "core/node/memory.h"
#include "core/node/steps/conf.h"
#include "node_states.h"
#define SECOND 1000000LL
#define NOW (1000 * SECOND)

/* --- what a member may see ---------------------------------------------------------------------------------------- */

/* Takes the next choice out of a number that counts through all of them. */
static inline uint32_t choose(uint64_t *choices, uint32_t count)
{
    uint32_t choice = (uint32_t)(*choices % count);

    *choices /= count;
    return choice;
}

static inline void choose_lease(uint64_t *choices, const struct cluster *cluster, struct node_view *view)
{
    struct lease_holder *lease = &view->lease;
    uint32_t choice = choose(choices, 5);

    if (choice == 0)
        return;
    lease->token = cluster->token;
    lease->end_us = choice == 2 ? NOW : NOW + 4 * SECOND;
    lease->held_kill_time_us = cluster->policy.guard_kill_time_ms * 1000LL;
    lease->refused = choice == 3;
    lease->token.no -= choice == 4; /* of the former token */
}

static inline void choose_guard(uint64_t *choices, struct node_view *view)
{
    static const enum guard_wish modes[] = { WISH_PRIMARY, WISH_STANDBY, WISH_PRIMARY, WISH_PRIMARY, WISH_PAUSED };
    uint32_t choice = choose(choices, 5);

    view->guard_alive = choice != 0;
    view->guard_mode = modes[choice];
    view->guard_kill_at_us = choice == 2 ? NOW : NOW + 3 * SECOND;
}

/* As the log describes both ends. */
static inline void point_at(const struct cluster *cluster, int32_t node_id, int32_t upstream, struct pg_conf *conf)
{
    static const struct node_view view;
    struct node_turn turn = { .cluster = cluster, .view = &view, .self = cluster_member(cluster, node_id) };

    node_conf_from(&turn, cluster_member(cluster, upstream), conf);
}

static inline void choose_conf(uint64_t *choices, const struct cluster *cluster, int32_t node_id,
                               struct pg_status *seen)
{
    struct pg_conf *conf = &seen->conf;
    uint32_t choice = choose(choices, 6);

    seen->conf_present = choice != 0;
    seen->conf_loaded = choice != 1;
    conf->token = cluster->token;
    sync_set_conf(cluster, node_id, conf);
    seen->receiver = choice == 2;
    if (choice == 2 || choice == 3)
        point_at(cluster, node_id, cluster->primary.node_id == node_id ? C : cluster->primary.node_id, conf);
    if (choice == 3)
        conf->token.no--;
    if (choice == 4)
        conf->requirement_version--;
}

static inline void choose_wal(uint64_t *choices, const struct cluster *cluster, struct pg_status *seen)
{
    const uint32_t timelines[] = { cluster->primary.from_timeline.no, cluster->primary.timeline.no,
                                   cluster->timeline_max.no + 1 };
    uint32_t choice = choose(choices, 3);

    seen->timeline.no = timelines[choose(choices, 3)];
    seen->end_final = choice != 0;
    seen->end.at = choice == 1 ? 999 : 1000;
}

/* --- what it remembers: by the events that it went through -------------------------------------------------------- */

static inline void begin(const struct cluster *cluster, struct node_view *view, enum act_kind kind, int64_t at_us)
{
    static struct node_plan plan;

    plan.action.kind = kind;
    plan.action.token = cluster->token;
    node_observe_start(view, cluster, &plan, at_us);
}

/* An action, and the status query after it: the server is down then. */
static inline void went_through(const struct cluster *cluster, struct node_view *view, struct pg_result result,
                                int64_t at_us)
{
    const struct pg_status down = { .state = PG_STOPPED, .at_us = at_us };

    begin(cluster, view, result.kind, at_us);
    (void)node_observe_result(view, cluster, &result, at_us);
    node_observe_status(view, cluster, &down, at_us);
}

#define PASTS 5

/*
 * Even pasts: the server has not been seen running since it was last permitted to start. Odd pasts: it has died since,
 * and each start ends during recovery. In the fourth one its promotion has failed, too. In the
 * fifth one no session has confirmed that it is detached.
 */
static inline void remember(const struct cluster *cluster, int32_t node_id, uint32_t past, struct node_view *view)
{
    static struct cluster before;
    const struct pg_status up = { .state = PG_STANDBY, .at_us = NOW - 100 * SECOND };
    const struct member *self = cluster_member(cluster, node_id);

    *view = (struct node_view){
        .node_id = node_id,
        .raft_id = self->raft_id,
        .start_no = self->start_no,
        .rejoin = REJOIN_CLONE,
        .directory = agreed_directory(node_id),
    };
    before = *cluster;
    before.version = cluster->primary.permitted_at - 1;
    node_observe_state(view, &before);
    node_observe_state(view, cluster);
    before.operation = (struct operation){ 0 }; /* a switchover asks for a checkpoint of its own */
    went_through(&before, view, (struct pg_result){ .kind = ACT_CHECKPOINT }, NOW - 100 * SECOND);
    went_through(cluster, view, (struct pg_result){ .kind = ACT_SLOTS }, NOW);
    if (past == 4)
        went_through(cluster, view, (struct pg_result){ .kind = ACT_DETACH, .code = -(int)ERR_TIMEOUT }, NOW);
    if (past % 2 == 0)
        return;
    node_observe_status(view, cluster, &up, NOW - 100 * SECOND);
    for (int i = 0; i < REPAIR_TRIES; i++)
        went_through(cluster, view,
                     (struct pg_result){ .kind = ACT_START_STANDBY, .code = -1, .ended_in_recovery = true },
                     NOW - 100 * SECOND);
    if (past == 3)
        went_through(cluster, view, (struct pg_result){ .kind = ACT_PROMOTE, .code = -1 }, NOW - 100 * SECOND);
}

#define VIEWS (7ull * 5 * 5 * 6 * 3 * 3 * 2 * 3 * PASTS * 2)

/* One combination of memory and status of this member. `pasts` has the memories that remember() made. */
static inline void choose_from(uint64_t choices, const struct cluster *cluster, const struct node_view pasts[PASTS],
                               struct node_view *view)
{
    static const enum act_kind acts[] = { ACT_NONE, ACT_START_PRIMARY, ACT_PROMOTE };
    struct pg_status seen = {
        .at_us = NOW, .answering = true, .answered_at_us = NOW, .system_identifier = AGREED_SYSTEM
    };
    uint32_t past = choose(&choices, PASTS);

    *view = pasts[past];
    view->want_primary_data = past == 2 || past == 4;
    seen.state = (enum pg_state)choose(&choices, 7);
    choose_conf(&choices, cluster, view->node_id, &seen);
    choose_wal(&choices, cluster, &seen);
    if (choose(&choices, 2)) {
        view->directory = agreed_directory(E);
        node_observe_state(view, cluster);
    }
    /* It has been primary for so long that a restarted daemon's time for its first lease renewal is over. */
    if (seen.state == PG_PRIMARY)
        node_observe_status(view, cluster, &seen, NOW - 100 * SECOND);
    enum act_kind acting = acts[choose(&choices, 3)];
    if (acting != ACT_NONE)
        begin(cluster, view, acting, NOW);
    node_observe_status(view, cluster, &seen, NOW);
    choose_lease(&choices, cluster, view);
    choose_guard(&choices, view);
    view->fetch_from = choose(&choices, 2) ? 0 : C;
    assert(choices == 0);
}

static inline void choose_view(uint64_t choices, const struct cluster *cluster, int32_t node_id, struct node_view *view)
{
    static struct node_view pasts[PASTS];

    remember(cluster, node_id, (uint32_t)(choices % PASTS), &pasts[choices % PASTS]);
    choose_from(choices, cluster, pasts, view);
}

static inline void look_at(const struct cluster *cluster, struct node_view *view, struct node_plan *plan)
{
    static struct pg_status seen;

    choose_view(0, cluster, view->node_id, view);
    seen = view->pg;
    seen.state = PG_PRIMARY;
    node_observe_status(view, cluster, &seen, NOW - 100 * SECOND);
    node_decide(cluster, view, NOW, plan);
}

#endif
