/* test_standby_steps.c - each condition under which a standby is reconfigured, restarted, rewound or cloned. */
#include "comparison_bench.h"
#include "core/node/care/care.h"
#include "core/node/facts/damage.h"
#include "core/node/gate/gate.h"
#include "core/node/observe/observe.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/copy.h"
#include "core/node/steps/keep.h"
#include "core/node/steps/steps.h"

#define UNCHANGED (void)0

static struct cluster *const cluster = &bench.cluster;

/* B runs with the settings that it wants, and may be cloned. */
static void begin_settled(void)
{
    struct pg_conf conf;

    begin_standby(PG_STANDBY);
    node_conf_stream(new_turn(), &conf);
    view.pg.conf = conf;
    view.pg.conf_loaded = other.checkpointed = true;
    view.wal.directory = view.directory;
    view.rejoin = REJOIN_CLONE;
}

/* Each case changes something about that standby. */
#define WITH(...) (begin_settled(), __VA_ARGS__)
#define RECONFIGURES(...) WITH(__VA_ARGS__, node_keep_standby(new_turn()), plan.action.kind == ACT_CONFIGURE)

/* The standby has begun to stream from a primary with failover slots. */
static void copy_slots(void)
{
    other.wal.listed = other.failover_slots = true;
    view.pg.wal.known = view.pg.receiver_streaming = view.pg.conf.keeps_copies = true;
}

static void each_setting_that_differs_is_written_again(void)
{
    CU_ASSERT(!RECONFIGURES(UNCHANGED) && RECONFIGURES(view.pg.conf.apply_delay_ms = 1000));
    CU_ASSERT(RECONFIGURES(other.wal.listed = view.pg.conf.keeps_copies = true));
    CU_ASSERT(!RECONFIGURES(copy_slots(), view.pg.conf.copy_slots = true) && RECONFIGURES(copy_slots()));
}

static void only_a_start_marks_slots_and_waits_for_saved_wal(void)
{
    static const enum act_kind kinds[] = { ACT_START_STANDBY, ACT_CONFIGURE };

    begin_settled();
    cluster->slots = (struct slot_list){ .count = 1, .slots = { { .name = "sales", .failover = true } } };
    view.comparison.saving = SAVING_MEND;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        struct node_turn *turn = new_turn();
        CU_ASSERT_EQUAL(node_want(turn, kinds[i], SECOND_US, NULL)->slot_plan.count, kinds[i] == ACT_START_STANDBY);
        node_pace_action(turn);
        CU_ASSERT_EQUAL(plan.action.kind, kinds[i] == ACT_START_STANDBY ? ACT_NONE : kinds[i]);
    }
}

static void lose_wal(void)
{
    view.wal_gone_under = cluster->token;
}

#define RESTARTS(...)                                                                                                  \
    WITH(view.restart = RESTART_STOP, __VA_ARGS__, node_decide(cluster, &view, now_us, &plan),                         \
         plan.why == WHY_SERVER_RESTARTS)

static void an_ordered_restart_replaces_no_other_stop(void)
{
    CU_ASSERT(RESTARTS(UNCHANGED) && plan.action.kind == ACT_STOP);
    CU_ASSERT(!RESTARTS(cluster->operation.kind = OPERATION_SWITCHOVER));
    CU_ASSERT(!RESTARTS(view.pg.state = PG_PRIMARY) && plan.action.kind == ACT_KILL);
    CU_ASSERT(!RESTARTS(lose_wal()) && plan.action.kind == ACT_STOP);
    CU_ASSERT(!RESTARTS(view.pg.state = PG_STOPPED));
}

static bool mark_rises(void)
{
    view.pg.flushed.at = 9000;
    high_water_observe_status(&view, cluster);
    return view.high_water.end.lsn.at == 9000;
}

static void the_mark_does_not_rise_over_evidence(void)
{
    CU_ASSERT(WITH(mark_rises()) && !WITH(view.high_water.forked = true, mark_rises()));
    CU_ASSERT((begin_recycled(B, true, true), view.hello = false, !mark_rises()));
}

static void short_wal_is_described_before_the_comparison(void)
{
    char text[TEXT_SIZE];

    CU_ASSERT(WITH(view.wal.short_at.at = 1000, high_water_describe(&view, text)));
}

#define REPLACES(...) WITH(__VA_ARGS__, node_replaces_damaged(new_turn()))

static void only_damage_that_no_stream_repairs_needs_a_clone(void)
{
    CU_ASSERT(REPLACES(view.wal.broken = true) &&
              !REPLACES(view.wal.broken = true, view.high_water.forked = true, view.pg.state = PG_STOPPED));
    CU_ASSERT(REPLACES(view.high_water.wrote = true, view.wal.short_at.at = 1000));
    CU_ASSERT(!REPLACES(view.high_water.wrote = true) && !REPLACES(view.wal.short_at.at = 1000));
}

#define UNSTICKS(...)                                                                                                  \
    WITH(view.wal.stuck.lasts = true, __VA_ARGS__, node_restarts_stuck(new_turn()) && plan.action.kind == ACT_STOP)

static void stuck_replay_restarts_only_a_compared_server_that_can_start(void)
{
    CU_ASSERT(UNSTICKS(answer(&other, B, MATCH_SAME)) && !UNSTICKS(UNCHANGED));
    CU_ASSERT(!UNSTICKS(answer(&other, B, MATCH_SAME), view.comparison.overwritten = true));
}

#define REPAIR(...)                                                                                                    \
    WITH(view.pg.state = PG_STOPPED, __VA_ARGS__, node_rewind_or_clone(turn, ACT_REWIND, WHY_STANDBY_REWIND),          \
         plan.action.kind)

static void a_fork_that_the_history_hides_needs_a_clone(void)
{
    struct node_turn *turn;

    CU_ASSERT(REPAIR(turn = new_turn()) == ACT_REWIND);
    CU_ASSERT(REPAIR(turn = new_turn(), plan.forked = cluster->members[1].written_off = true) == ACT_CLONE);
    CU_ASSERT(REPAIR(turn = new_turn(), view.wal.continuity.suspect = true, view.high_water.continuity.blind.no = 1) ==
              ACT_CLONE);
    CU_ASSERT(REPAIR(turn = new_turn(), cluster->epoch = 1, cluster->timeline_before_epoch.no = AGREED_TIMELINE - 1) ==
              ACT_CLONE);
    CU_ASSERT(REPAIR(turn = new_turn(), view.directory.no = DIRECTORY_UNPERMITTED) == ACT_CLONE);
}

static void a_rewind_copies_only_where_a_clone_could(void)
{
    struct node_turn *turn;

    CU_ASSERT(REPAIR(turn = new_turn()) == ACT_REWIND && plan.action.may_copy);
    CU_ASSERT(REPAIR(turn = new_turn(), view.rejoin = REJOIN_REWIND) == ACT_REWIND && !plan.action.may_copy);
    CU_ASSERT(REPAIR(turn = new_turn(), other.comparison.unrecoverable = true) == ACT_REWIND && !plan.action.may_copy);
    CU_ASSERT(plan.why == WHY_STANDBY_REWIND && plan.problem != PROBLEM_STANDBY_KEEPS_DATA);
}

static void wal_that_the_primary_could_not_compare_is_kept(void)
{
    begin_settled();
    cluster->policy.durability = DURABILITY_ASYNC;
    other.wal.oldest.at = 3000;
    CU_ASSERT_FALSE(node_keeps_data(new_turn()));
    other.comparison.unproved.at = 1000;
    CU_ASSERT(node_keeps_data(new_turn()) && plan.why == WHY_STANDBY_LAST_COPY);
}

static enum act_kind standby_action(struct node_turn *turn)
{
    node_standby(turn);
    node_care_for_role(turn);
    return plan.action.kind;
}

#define WITHOUT_WAL(...) WITH(lose_wal(), __VA_ARGS__, standby_action(new_turn()))

static void missing_wal_replaces_only_whole_data_from_a_running_primary(void)
{
    CU_ASSERT(WITHOUT_WAL(UNCHANGED) == ACT_STOP && WITHOUT_WAL(other.pg_state = PG_STOPPED) != ACT_STOP);
    CU_ASSERT(WITHOUT_WAL(view.pg.state = PG_ORPHANS) == ACT_KILL);
    CU_ASSERT(WITHOUT_WAL(view.pg.state = PG_ABSENT, view.pg.can_rewind_again = true) == ACT_REWIND);
}

static bool gives_up(struct pg_result result, uint64_t reworked)
{
    begin_settled();
    view.acting_order = 5;
    view.reworked.no = reworked;
    result.kind = ACT_CLONE;
    node_observe_order(&view, &result, now_us);
    return view.order.hopeless;
}

static void an_ordered_clone_ends_with_usable_data_or_a_damaged_source(void)
{
    const struct pg_result refused = { .code = -(int)ERR_NO_SPACE, .unchanged = true };

    CU_ASSERT(gives_up(refused, 1) && !gives_up(refused, 0));
    CU_ASSERT(!gives_up((struct pg_result){ .code = refused.code }, 1));
    CU_ASSERT(!gives_up((struct pg_result){ .code = -(int)ERR_DB_CONN, .unchanged = true }, 1));
    CU_ASSERT(gives_up((struct pg_result){ .code = -(int)ERR_DB_CONN, .source_damaged = true }, 0));
}

static const struct unit_test tests[] = {
    { "each setting that differs is written again", each_setting_that_differs_is_written_again },
    { "only a start marks slots and waits for saved WAL", only_a_start_marks_slots_and_waits_for_saved_wal },
    { "an ordered restart replaces no other stop", an_ordered_restart_replaces_no_other_stop },
    { "the mark does not rise over evidence", the_mark_does_not_rise_over_evidence },
    { "short WAL is described before the comparison", short_wal_is_described_before_the_comparison },
    { "only damage that no stream repairs needs a clone", only_damage_that_no_stream_repairs_needs_a_clone },
    { "stuck replay restarts only a compared server that can start",
      stuck_replay_restarts_only_a_compared_server_that_can_start },
    { "a fork that the history hides needs a clone", a_fork_that_the_history_hides_needs_a_clone },
    { "a rewind copies only where a clone could", a_rewind_copies_only_where_a_clone_could },
    { "WAL that the primary could not compare is kept", wal_that_the_primary_could_not_compare_is_kept },
    { "missing WAL replaces only whole data from a running primary",
      missing_wal_replaces_only_whole_data_from_a_running_primary },
    { "an ordered clone ends with usable data or a damaged source",
      an_ordered_clone_ends_with_usable_data_or_a_damaged_source },
};
const struct unit_suite suite_standby_steps = UNIT_SUITE("standby_steps", tests);
