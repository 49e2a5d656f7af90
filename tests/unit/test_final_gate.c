/*
 * test_final_gate.c - the gate drops what would let a server write without the right to, or would give up a last copy.
 * It never delays fencing, and no rule relies on it.
 */
#include "agreed_following.h"
#include "comparison_bench.h"
#include "core/node/care/slots.h"
#include "core/node/facts/keeping.h"
#include "core/node/facts/slots.h"
#include "core/node/gate/gate.h"

static struct member *self(void)
{
    return &bench.cluster.members[cluster_member(&bench.cluster, B) - bench.cluster.members];
}

/* A WAL receiver has overwritten what the running standby B has replayed. */
static void begin_fragile(void)
{
    begin_standby(PG_STANDBY);
    view.comparison.overwritten = true;
}

static void begin_keeper(void)
{
    begin_standby(PG_STOPPED);
    self()->kept = self()->directory;
}

static void begin_damaged_source(void)
{
    begin_standby(PG_STOPPED);
    other.comparison.unrecoverable = true;
}

static void begin_damaged_page(void)
{
    begin_standby(PG_STOPPED);
    problems_add(&other.problems, PROBLEM_CHECKSUM_FAILURES, "PostgreSQL has read a damaged page");
}

/* Returns whether the gate drops this action, which a rule has planned for this reason. */
static bool gate_drops(struct pg_action action, enum why why)
{
    struct node_turn *turn = new_turn();

    plan.action = action;
    plan.why = why;
    plan.forget_directory = true;
    node_final_gate(turn);
    if (plan.withheld == ACT_NONE) {
        CU_ASSERT(plan.action.kind == action.kind && plan.why == why && plan.problem == PROBLEM_NONE);
        return false;
    }
    CU_ASSERT(plan.withheld == action.kind && plan.action.kind == ACT_NONE && !plan.forget_directory);
    CU_ASSERT(plan.why == WHY_STANDBY_LAST_COPY && plan.problem == PROBLEM_STANDBY_KEEPS_DATA);
    return true;
}

#define DROPS(act, ...) (__VA_ARGS__, gate_drops((struct pg_action){ .kind = ACT_##act }, WHY_STANDBY_REWIND))

static void a_last_copy_is_neither_stopped_nor_replaced(void)
{
    CU_ASSERT(DROPS(STOP, begin_fragile()) && !DROPS(STOP, begin_standby(PG_STANDBY)));
    CU_ASSERT(DROPS(REWIND, begin_keeper()) && !DROPS(REWIND, begin_standby(PG_STOPPED)));
    CU_ASSERT(DROPS(CLONE, begin_keeper()) && !DROPS(CLONE, begin_standby(PG_STOPPED)));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.comparison.restartable = true));
    CU_ASSERT(!DROPS(STOP, begin_keeper(), view.pg.state = PG_STANDBY));
    CU_ASSERT(!DROPS(DETACH, begin_fragile()) && !DROPS(START_STANDBY, begin_keeper()));
}

static const struct data_loss table = { LOSS_FOUND, 0x1234, "has the only copy of a table" };

/* The worker has refused this action, which was begun for this order. */
static void refuse(enum act_kind kind, uint64_t order)
{
    const struct pg_result result = { .kind = kind, .code = -ERR_REFUSED, .unchanged = true, .loss = table };

    view.acting_token = bench.cluster.token;
    view.acting_order = order;
    (void)node_observe_result(&view, &bench.cluster, &result, 1);
}

static void begin_refused(enum act_kind kind)
{
    begin_standby(PG_STOPPED);
    refuse(kind, kind == ACT_REWIND ? 0 : 5);
}

static void a_refused_rewind_is_not_repeated(void)
{
    CU_ASSERT(DROPS(CLONE, begin_refused(ACT_REWIND)) && keeping_holds_rewind(&view, &bench.cluster));
    CU_ASSERT(!DROPS(CLONE, begin_refused(ACT_REWIND), bench.cluster.token.no++));
    CU_ASSERT(!DROPS(CLONE, begin_refused(ACT_CHECK_CLONE)) && !DROPS(CLONE, begin_refused(ACT_REMOVE_OLD)));
}

/* Returns whether the upkeep of slots cancels a cleanup that has run so long. */
static bool cancels_cleanup(int64_t seconds)
{
    struct node_turn *turn = new_turn();

    view.acting = ACT_REMOVE_OLD;
    view.acting_order = 5;
    view.acted_at_us = 0;
    view.acting_since_us = turn->now_us - seconds * 1000000;
    self()->reinit = (struct reinit){ .at = 5, .task = REINIT_CLEANUP, .step = REINIT_ORDERED };
    view.slots_at_us = turn->now_us - 3600 * INT64_C(1000000);
    (void)node_keep_slots(turn, WHY_STANDBY_SLOTS);
    node_pace_action(turn);
    return plan.cancel;
}

static void a_long_comparison_comes_to_its_end(void)
{
    const struct pg_result canceled = { .kind = ACT_REMOVE_OLD, .code = -ERR_CANCELED };

    begin_standby(PG_STANDBY);
    view.slots_for = node_slots(&bench.cluster, B);
    CU_ASSERT(!cancels_cleanup(290) && cancels_cleanup(310));
    (void)node_observe_result(&view, &bench.cluster, &canceled, 1);
    CU_ASSERT(!cancels_cleanup(590) && cancels_cleanup(610));
    view.slots_for++;
    CU_ASSERT(cancels_cleanup(1));
}

static void observe_state(enum pg_state state)
{
    static struct pg_status seen;

    seen = view.pg;
    seen.state = state;
    node_observe_status(&view, &bench.cluster, &seen, 1);
}

static void a_restart_repeats_a_refused_rewind(void)
{
    begin_refused(ACT_REWIND);
    observe_state(PG_STARTING);
    observe_state(PG_STOPPED);
    observe_state(PG_STANDBY);
    observe_state(PG_STARTING); /* a shutdown looks like that */
    CU_ASSERT(keeping_holds_rewind(&view, &bench.cluster));
    observe_state(PG_STOPPED);
    CU_ASSERT(!keeping_holds_rewind(&view, &bench.cluster));
}

static uint32_t accepted_by(enum reinit_task task, bool has_code)
{
    self()->reinit = (struct reinit){ 6, task, REINIT_ORDERED, has_code ? reinit_loss_permit(task) : 0, "" };
    return keeping_accepted_loss(new_turn());
}

static void a_code_covers_only_the_loss_that_was_reported(void)
{
    begin_refused(ACT_CHECK_CLONE);
    CU_ASSERT(accepted_by(REINIT_CLONE, true) == table.code && accepted_by(REINIT_CLONE, false) == 0);
    CU_ASSERT(accepted_by(REINIT_CLEANUP, true) == 0);
    refuse(ACT_CLONE, 6); /* the order itself has found more */
    CU_ASSERT(accepted_by(REINIT_CLONE, true) == 0 && view.order.hopeless);
    begin_refused(ACT_REMOVE_OLD);
    CU_ASSERT(accepted_by(REINIT_CLEANUP, true) == table.code && accepted_by(REINIT_CLONE, true) == 0);
    begin_standby(PG_STOPPED); /* a new daemon */
    CU_ASSERT(accepted_by(REINIT_CLONE, true) == 0);
    begin_keeper();
    CU_ASSERT(accepted_by(REINIT_CLONE, true) == LOSS_ANY && accepted_by(REINIT_CLONE, false) == 0);
}

static void a_damaged_primary_prevents_only_a_full_copy(void)
{
    CU_ASSERT(DROPS(CLONE, begin_damaged_source()) && !DROPS(REWIND, begin_damaged_source()));
    CU_ASSERT(gate_drops((struct pg_action){ .kind = ACT_REWIND, .may_copy = true }, WHY_STANDBY_REWIND));
    CU_ASSERT(!DROPS(CLONE, begin_damaged_source(), view.pg.state = PG_ABSENT));
    CU_ASSERT(!DROPS(CLONE, begin_damaged_page()) && !DROPS(REWIND, begin_damaged_page()));
    CU_ASSERT(gate_drops((struct pg_action){ .kind = ACT_REWIND, .may_copy = true }, WHY_STANDBY_REWIND));
}

static void fencing_is_never_held_back(void)
{
    CU_ASSERT(!DROPS(KILL, begin_fragile()));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.pg.state = PG_PRIMARY));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.acting = ACT_PROMOTE));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.unseen = ACT_PROMOTE));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), elected_b(&bench.cluster)));
}

static void follow_with_consent(bool consents)
{
    struct consent *consent = &bench.cluster.following.consent;

    agreed_standby_cluster(&bench.cluster);
    view.directory = view.comparison.directory = self()->directory;
    view.source.look.end.timeline.no = consent->timeline.no = 9;
    consent->directories[0] = self()->directory;
    consent->count = consents;
}

static void only_the_listed_cases_are_exempt(void)
{
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.host_stops = true));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.pg.stopping = true));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.removed = true));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), view.pg.system_identifier = bench.cluster.system_identifier + 1));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), self()->written_off = true));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), self()->reinit = (struct reinit){ .at = 1, .step = REINIT_CHECKED }));
    CU_ASSERT(!DROPS(CLONE, begin_keeper(), self()->reinit = (struct reinit){ .at = 1, .step = REINIT_CHECKED }));
    CU_ASSERT(!DROPS(STOP, begin_fragile(), follow_with_consent(true)));
    CU_ASSERT(DROPS(STOP, begin_fragile(), follow_with_consent(false)));
    CU_ASSERT(DROPS(STOP, begin_fragile(), view.restart = RESTART_STOP));
    CU_ASSERT(DROPS(CLONE, begin_keeper(), view.host_stops = true));
    begin_fragile();
    CU_ASSERT(!gate_drops((struct pg_action){ .kind = ACT_STOP }, WHY_CHANGE_STOPS));
}

/* The reasons for which a rule stops, rewinds or clones an ordinary standby. */
enum trigger { NO_TRIGGER, LOW_PARAMETER, ORDERED_RESTART, WAL_GONE, DIVERGED, NO_LOGIN, BROKEN_WAL, TRIGGER_COUNT };

static void apply_trigger(enum trigger trigger)
{
    view.rejoin = REJOIN_CLONE;
    view.pg.can_rewind = other.checkpointed = true;
    other.token = bench.cluster.token;
    answer(&other, B, MATCH_SAME);
    if (trigger == LOW_PARAMETER)
        (void)text_copy(view.pg.low_parameter, sizeof view.pg.low_parameter, "max_connections");
    if (trigger == ORDERED_RESTART)
        view.restart = RESTART_STOP;
    if (trigger == WAL_GONE)
        view.wal_gone_under = bench.cluster.primary.token;
    if (trigger == DIVERGED)
        view.diverged_under = bench.cluster.primary.token;
    if (trigger == DIVERGED || trigger == NO_LOGIN)
        view.pg.conf.token.no = 0;
    if (trigger == NO_LOGIN)
        view.closed_under = bench.cluster.token;
    if (trigger == BROKEN_WAL)
        view.wal = (struct wal_memory){ .directory = view.directory, .broken = true };
}

static bool plan_gives_up(void)
{
    return plan.action.kind == ACT_STOP || plan.action.kind == ACT_REWIND || plan.action.kind == ACT_CLONE;
}

static void begin_running(void)
{
    begin_standby(PG_STANDBY);
}

static void begin_stopped(void)
{
    begin_standby(PG_STOPPED);
}

/* Plans in each state of the cluster, and returns how many of these plans stop, rewind or clone. */
static uint32_t count_plans_that_give_up(void (*begin)(void), enum trigger trigger)
{
    static void (*const agreed[])(struct cluster *cluster) = { active, paused, switching, fenced, elected_a };
    uint32_t count = 0;

    for (size_t i = 0; i < ARRAY_LEN(agreed); i++) {
        begin();
        const struct directory_id kept = self()->kept;
        agreed[i](&bench.cluster);
        self()->kept = kept;
        apply_trigger(trigger);
        node_decide(&bench.cluster, &view, now_us, &plan);
        CU_ASSERT_EQUAL(plan.withheld, ACT_NONE);
        count += plan_gives_up();
    }
    return count;
}

static void each_rule_asks_before_the_gate(void)
{
    for (enum trigger trigger = NO_TRIGGER; trigger < TRIGGER_COUNT; trigger++) {
        const uint32_t ordinary =
            count_plans_that_give_up(begin_running, trigger) + count_plans_that_give_up(begin_stopped, trigger);
        CU_ASSERT((ordinary > 0) == (trigger != NO_TRIGGER));
        CU_ASSERT_EQUAL(count_plans_that_give_up(begin_fragile, trigger), 0);
        (void)count_plans_that_give_up(begin_keeper, trigger);
        (void)count_plans_that_give_up(begin_damaged_source, trigger);
        (void)count_plans_that_give_up(begin_damaged_page, trigger);
    }
}

/* B is to fetch WAL from C, whose history leaves B's timeline within B's last, incomplete record. */
static bool is_stopped_for_a_torn_record(void (*begin)(void))
{
    begin();
    fenced(&bench.cluster);
    other.node_id = view.fetch_from = C;
    other.history = (struct history){ .count = 1, .rows = { { .timeline = known.timeline, .end = known.end } } };
    view.primary = NULL;
    view.reports[cluster_member(&bench.cluster, C) - bench.cluster.members] = &other;
    view.pg.torn_end.at = known.end.at + 1000;
    node_decide(&bench.cluster, &view, now_us, &plan);
    CU_ASSERT_EQUAL(plan.withheld, ACT_NONE);
    return plan.action.kind == ACT_STOP;
}

static void a_fragile_standby_is_not_stopped_for_a_torn_record(void)
{
    CU_ASSERT(is_stopped_for_a_torn_record(begin_running) && !is_stopped_for_a_torn_record(begin_fragile));
}

/* The primary of this state has applied its HELLO, and has a lease and an armed guard. */
static void begin_entitled(void (*agree)(struct cluster *cluster))
{
    begin_standby(PG_STOPPED);
    agree(&bench.cluster);
    view.node_id = bench.cluster.primary.node_id;
    view.raft_id = cluster_member(&bench.cluster, view.node_id)->raft_id;
    view.hello = view.guard_alive = true;
    view.stopped_at = bench.cluster.primary.permitted_at - 1;
    view.lease = (struct lease_holder){ .token = bench.cluster.token, .end_us = now_us + 1 };
    view.guard_mode = WISH_PRIMARY;
    view.guard_kill_at_us = now_us + 1;
}

/* Returns whether the gate drops this action, and names `missing` as the reason. NULL: whether it lets it pass. */
static bool gate_finds(enum act_kind kind, uint64_t token_lag, uint64_t conf_lag, const char *missing)
{
    struct node_turn *turn = new_turn();

    plan.action.kind = kind;
    plan.action.token.no = bench.cluster.token.no - token_lag;
    plan.action.conf.token.no = bench.cluster.token.no - conf_lag;
    node_final_gate(turn);
    if (!missing)
        return plan.action.kind == kind && plan.withheld == ACT_NONE && plan.waiting[0] == '\0';
    return plan.action.kind == ACT_NONE && plan.withheld == kind && strstr(plan.waiting, missing);
}

#define PROMOTION(missing, ...) (begin_entitled(elected_b), __VA_ARGS__, gate_finds(ACT_PROMOTE, 0, 0, missing))
#define START(missing, ...) (begin_entitled(active), __VA_ARGS__, gate_finds(ACT_START_PRIMARY, 0, 0, missing))
#define BOTH(missing, ...) (PROMOTION(missing, __VA_ARGS__) && START(missing, __VA_ARGS__))

static void only_a_current_member_may_write(void)
{
    CU_ASSERT(BOTH(NULL, (void)0));
    CU_ASSERT(BOTH("no current member", view.hello = false));
    CU_ASSERT(BOTH("no current member", view.removed = true));
    CU_ASSERT(BOTH("no current member", view.raft_id += 100));
    CU_ASSERT(BOTH("no current member", view.node_id = 999));
}

static void only_the_primary_of_the_log_may_write(void)
{
    CU_ASSERT(BOTH("role", view.node_id = C, view.raft_id = cluster_member(&bench.cluster, C)->raft_id));
    CU_ASSERT(BOTH("role", agreed_do_fence(&bench.cluster)));
    CU_ASSERT(BOTH("role", begin_entitled(agreed_standby_cluster), (void)0));
    CU_ASSERT(PROMOTION("role", begin_entitled(promoted_b)));
    CU_ASSERT(START("role", begin_entitled(elected_b)));
}

static void only_the_current_token_lets_a_server_write(void)
{
    begin_entitled(elected_b);
    CU_ASSERT(gate_finds(ACT_PROMOTE, 1, 0, "token") && gate_finds(ACT_PROMOTE, 0, 1, "token"));
    begin_entitled(promoted_b);
    CU_ASSERT(gate_finds(ACT_START_PRIMARY, 1, 0, "token") && gate_finds(ACT_START_PRIMARY, 0, 1, "token"));
    CU_ASSERT(START("another start", view.stopped_at++));
    /* An elected node may be stopped and started as a standby before its promotion. */
    CU_ASSERT(PROMOTION(NULL, view.stopped_at += 2));
}

static void no_server_writes_without_lease_and_guard(void)
{
    CU_ASSERT(BOTH("no lease", view.lease.end_us = now_us));
    CU_ASSERT(BOTH("no lease", view.lease.refused = true));
    CU_ASSERT(BOTH("no lease", view.lease.token.no--));
    CU_ASSERT(BOTH("guard", view.guard_alive = false));
    CU_ASSERT(BOTH("guard", view.guard_kill_at_us = now_us));
    CU_ASSERT(BOTH("guard", view.guard_mode = WISH_STANDBY));
    CU_ASSERT(BOTH("guard", view.guard_mode = WISH_PAUSED));
    /* A standby needs none of this. */
    begin_standby(PG_STOPPED);
    CU_ASSERT(gate_finds(ACT_START_STANDBY, 0, 0, NULL));
}

static void unusual_clusters_may_write_too(void)
{
    CU_ASSERT(START(NULL, begin_entitled(paused), view.lease.end_us = 0, view.guard_mode = WISH_PAUSED));
    CU_ASSERT(START("guard", begin_entitled(paused)));
    CU_ASSERT(START(NULL, begin_entitled(unpausing)));
    CU_ASSERT(START("no lease", begin_entitled(unpausing), view.lease.end_us = 0));
    CU_ASSERT(START(NULL, begin_entitled(alone)));
    CU_ASSERT(START(NULL, begin_entitled(switching))); /* after it has refused the switchover */
    CU_ASSERT(PROMOTION(NULL, begin_entitled(switched)));
    CU_ASSERT(PROMOTION(NULL, begin_entitled(elected_a)));
    CU_ASSERT(BOTH(NULL, bench.cluster.policy.durability = DURABILITY_ASYNC));
}

static const struct unit_test tests[] = {
    { "a long comparison comes to its end", a_long_comparison_comes_to_its_end },
    { "a restart repeats a refused rewind", a_restart_repeats_a_refused_rewind },
    { "a refused rewind is not repeated", a_refused_rewind_is_not_repeated },
    { "a code covers only the loss that was reported", a_code_covers_only_the_loss_that_was_reported },
    { "only a current member may write", only_a_current_member_may_write },
    { "only the primary of the log may write", only_the_primary_of_the_log_may_write },
    { "only the current token lets a server write", only_the_current_token_lets_a_server_write },
    { "no server writes without lease and guard", no_server_writes_without_lease_and_guard },
    { "unusual clusters may write too", unusual_clusters_may_write_too },
    { "a last copy is neither stopped nor replaced", a_last_copy_is_neither_stopped_nor_replaced },
    { "a damaged primary prevents only a full copy", a_damaged_primary_prevents_only_a_full_copy },
    { "fencing is never held back", fencing_is_never_held_back },
    { "only the listed cases are exempt", only_the_listed_cases_are_exempt },
    { "each rule asks before the gate", each_rule_asks_before_the_gate },
    { "a fragile standby is not stopped for a torn record", a_fragile_standby_is_not_stopped_for_a_torn_record },
};
const struct unit_suite suite_final_gate = UNIT_SUITE("final_gate", tests);
