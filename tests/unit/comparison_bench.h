/* comparison_bench.h - a node with one known record of WAL, and the report of the node that it compares itself with. */
#ifndef RAFTMGR_TEST_COMPARISON_BENCH_H
#define RAFTMGR_TEST_COMPARISON_BENCH_H

#include "core/node/decide.h"
#include "core/node/memory.h"
#include "core/node/state/turn.h"
#include "node_states.h"
#include "ranking_bench.h"
#include "standby_view.h"

#define SECOND_US INT64_C(1000000)

static const struct wal_record known = { .timeline = { AGREED_TIMELINE }, .checksum = 11, .end = { 2000 } };
static struct bench bench;
static struct node_view view;
static struct node_plan plan;
static struct report other;
static int64_t now_us = 1000 * SECOND_US;

static inline struct wal_lookup found(uint32_t checksum)
{
    return (struct wal_lookup){ .result = LOOKUP_FOUND, .record = { known.timeline, checksum, known.end } };
}

static inline void answer(struct report *report, int32_t node_id, enum wal_match match)
{
    report->comparison.count = 1;
    report->comparison.answers[0] = (struct wal_answer){ node_id, match, known };
}

/* B's view. Its settings name the running primary A. */
static inline void begin_standby(enum pg_state state)
{
    active(&bench.cluster);
    other = (struct report){
        .node_id = A, .token = bench.cluster.token, .pg_state = PG_PRIMARY, .timeline = known.timeline, .end = { 5000 }
    };
    view = standby_view(&bench.cluster, B, &other);
    view.pg = (struct pg_status){ .state = state,
                                  .timeline = known.timeline,
                                  .end = known.end,
                                  .conf_present = true,
                                  .has_received = true,
                                  .conf = { .upstream = A, .token = bench.cluster.token } };
    view.comparison = (struct comparison_memory){ .directory = view.directory, .last = known };
    view.high_water =
        (struct high_water){ .directory = view.directory, .end = { known.timeline, known.end }, .record = known };
}

/* A daemon finds the stopped server of this node with more WAL than its mark, and without the marked segment. */
static inline void begin_recycled(int32_t node_id, bool restarted, bool slotless)
{
    begin_standby(PG_STOPPED);
    const struct pg_status pg = view.pg;
    other.node_id = node_id == A ? B : A;
    view = standby_view(&bench.cluster, node_id, node_id == A ? NULL : &other);
    view.pg = pg;
    view.pg.end.at = 9000;
    view.pg.end_final = true;
    view.pg.was_primary = node_id == A;
    view.wal.directory = view.directory;
    view.high_water = (struct high_water){ .directory = view.directory,
                                           .end = { known.timeline, known.end },
                                           .record = known,
                                           .wrote = node_id == A,
                                           .continuity.server_us = SECOND_US };
    view.evidence.expected = known;
    view.evidence.found = (struct wal_lookup){ .result = LOOKUP_MISSING,
                                               .started_us = (restarted ? 9 : 1) * SECOND_US,
                                               .slotless = slotless };
}

/* A turn of that node with an empty plan, for a call of one part of node_decide(). */
static inline struct node_turn *new_turn(void)
{
    static struct node_turn turn;

    memset(&plan, 0, sizeof plan);
    turn = (struct node_turn){ .cluster = &bench.cluster,
                               .view = &view,
                               .self = cluster_member(&bench.cluster, view.node_id),
                               .now_us = now_us,
                               .plan = &plan };
    return &turn;
}

#endif
