/* follower_bench.h - node A of a standby cluster, whose server is detached, and the answers that its source gives. */
#ifndef RAFTMGR_TEST_FOLLOWER_BENCH_H
#define RAFTMGR_TEST_FOLLOWER_BENCH_H

#include "agreed_following.h"
#include "core/node/decide.h"
#include "core/node/facts/source_watch.h"
#include "core/node/observe/observe.h"
#include "core/node/report/report.h"
#include "core/node/roles/follower.h"

#define SECOND INT64_C(1000000)
#define OWN_END 9000
#define LAG_MAX 1000

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report other; /* of node B */
static struct source_look look;
static int64_t now_us;

/* The source continues the node's WAL, and node B has consistent data. */
static inline void bench_begin(void)
{
    agreed_standby_cluster(&cluster);
    cluster.policy.maximum_lag_on_failover_bytes = LAG_MAX;
    now_us = 1000 * SECOND;
    view = (struct node_view){ .node_id = A, .raft_id = 1, .start_no = 1, .hello = true, .rejoin = REJOIN_REWIND };
    view.directory = agreed_directory(A);
    view.operation_seen = cluster.operation.at;
    view.pg = (struct pg_status){ .state = PG_STANDBY, .timeline = { AGREED_TIMELINE }, .end = { OWN_END } };
    view.pg.system_identifier = AGREED_SYSTEM;
    view.pg.conf_present = view.pg.conf_loaded = view.pg.end_final = view.pg.replay_starved = view.pg.can_rewind = true;
    other = (struct report){ .node_id = B, .pg_state = PG_STANDBY, .applied = UINT64_MAX, .source.usable = true };
    view.reports[1] = &other;
    look = (struct source_look){ .answer = ANSWER_GIVEN, .host = "far", .conninfo = "host=far", .match = MATCH_SAME };
    look.system_identifier = AGREED_SYSTEM;
    look.end = (struct wal_point){ { AGREED_TIMELINE }, { 20000 } };
    look.uptime_ms = 900000;
    look.primary = look.checkpointed = look.can_rewind = true;
}

/* The source has begun the next timeline at this position, just after the node's stream has ended. */
static inline void bench_fork(uint64_t at)
{
    look.history = (struct history){ .count = 1, .rows = { { .timeline = { AGREED_TIMELINE }, .end = { at } } } };
    look.end.timeline.no = AGREED_TIMELINE + 1;
    view.source.streamed_us = now_us;
}

/* After three seconds the node looks at the source and decides. Its proposals are applied. */
static inline enum act_kind bench_turn(void)
{
    static struct source_inquiry inquiry;

    view.pg.at_us = now_us += 3 * SECOND;
    source_observe(&view, now_us);
    CU_ASSERT_FATAL(source_inquire(&view, &cluster, now_us, &inquiry));
    source_observe_look(&view, &cluster, &inquiry, &look, now_us);
    node_decide(&cluster, &view, now_us, &plan);
    for (uint32_t i = 0; i < plan.command_count; i++) {
        plan.commands[i].raft_id = plan.commands[i].start_no = 1;
        ACCEPTED(&cluster, plan.commands[i]);
    }
    return plan.action.kind;
}

/* Returns whether the node claims the repair, stops its server, and begins a rewind. */
static inline bool bench_rewinds(void)
{
    for (int i = 0; i < 3; i++)
        if (bench_turn() == ACT_STOP)
            view.pg.state = PG_STOPPED;
    return plan.action.kind == ACT_REWIND;
}

static inline struct source_report bench_report(void)
{
    struct source_report report = { 0 };

    source_make_report(&view, &cluster, plan.source, now_us, &report);
    return report;
}

#endif
