/* test_logical_standby.c - when a standby copies, keeps and drops failover slots, and what is said of them (G12.3). */
#include "unit.h"

#include "agreed_following.h"
#include "core/assess/slot_outlook.h"
#include "core/node/care/slots.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/steps/retain.h"
#include "standby_copy.h"

static bool has_problem(enum problem_name name)
{
    standby.problems.count = 0;
    logical_list_problems(&cluster, &view, &standby.problems);
    return problems_named(&standby.problems, name) != NULL;
}

static enum slot_deed mark(void)
{
    struct slot_plan plan = { 0 };

    logical_plan_start(&cluster, &view, &plan);
    return plan.count == 1 ? plan.orders[0].deed : plan.others;
}

static const char *state_after(int seconds)
{
    struct assessment members = { .count = 2 };
    struct slot_outlook outlook;

    view.pg.at_us += seconds * SECOND;
    logical_observe_standby(&view, &cluster);
    standby = (struct report){ .receiver_streaming = true, .upstream = view.pg.conf.upstream };
    wal_report_make(&view.pg, &standby.wal);
    logical_report(&view, &standby.wal);
    members.members[0] =
        (struct assessed){ .member = &cluster.members[0], .report = &primary, .verdict = VERDICT_PRIMARY };
    members.members[1] =
        (struct assessed){ .member = &cluster.members[1], .report = &standby, .verdict = VERDICT_READY };
    slot_outlook_make(&cluster, &members, &outlook);
    return outlook.count == 1 ? slot_state_name(outlook.slots[0].state) : "";
}

static void copying_waits_for_the_stream_and_the_list(void)
{
    begin(FATE_PRESENT);
    CU_ASSERT_TRUE(logical_copies(&cluster, &view) && !has_problem(PROBLEM_SLOT_ON_STANDBY));
    view.pg.receiver_streaming = false;
    CU_ASSERT_TRUE(!logical_copies(&cluster, &view) && logical_keeps_copies(&cluster, &view));
    view.pg.conf.copy_slots = true;
    CU_ASSERT_TRUE(logical_copies(&cluster, &view));
    cluster.slots.token.no--;
    CU_ASSERT_FALSE(logical_copies(&cluster, &view));
}

static void only_the_copy_of_a_dropped_slot_is_removed(void)
{
    begin(FATE_DROPPED);
    CU_ASSERT_TRUE(logical_copies(&cluster, &view) && logical_has_dropped_copy(&cluster, &view));
    CU_ASSERT_FALSE(has_problem(PROBLEM_SLOT_ON_STANDBY));
    view.pg.wal.slot_count = 0;
    CU_ASSERT_FALSE(logical_copies(&cluster, &view) || logical_keeps_copies(&cluster, &view));
    begin(FATE_LOST);
    CU_ASSERT_TRUE(logical_keeps_copies(&cluster, &view) && has_problem(PROBLEM_SLOT_ON_STANDBY));
    primary.failover_slots = true;
    CU_ASSERT_FALSE(logical_copies(&cluster, &view));
    copy->lost = true;
    CU_ASSERT_TRUE(logical_copies(&cluster, &view) && !has_problem(PROBLEM_SLOT_ON_STANDBY));
}

static void a_copy_of_unknown_origin_is_kept_and_reported(void)
{
    begin(FATE_DROPPED);
    cluster.slots.count = 0;
    CU_ASSERT_TRUE(!logical_copies(&cluster, &view) && has_problem(PROBLEM_SLOT_ON_STANDBY));
    view.pg.conf.copy_slots = true; /* the same primary had the slot a moment ago */
    CU_ASSERT_TRUE(logical_copies(&cluster, &view) && !has_problem(PROBLEM_SLOT_ON_STANDBY));
}

static void an_original_is_dropped_by_name(void)
{
    for (enum slot_fate fate = FATE_PRESENT; fate <= FATE_DROPPED; fate++) {
        begin(fate);
        primary.failover_slots = true;
        CU_ASSERT_FALSE(logical_is_obsolete(&cluster, &view, copy));
        copy->synced = false;
        CU_ASSERT_EQUAL(logical_is_obsolete(&cluster, &view, copy), fate != FATE_LOST);
        cluster.slots.token.no--;
        CU_ASSERT_EQUAL(logical_is_obsolete(&cluster, &view, copy), fate == FATE_PRESENT);
        copy->by_extension = true;
        CU_ASSERT_FALSE(logical_is_obsolete(&cluster, &view, copy));
    }
}

/* C streams from the primary, so B can stream from C. */
static void hear_upstream(void)
{
    static struct report upstream;

    upstream = (struct report){ .node_id = C, .token = cluster.token, .pg_state = PG_STANDBY, .upstream = A };
    upstream.directory = cluster.members[2].directory;
    upstream.following = upstream.receiver_streaming = true;
    view.reports[2] = &upstream;
    cluster.policy.durability = DURABILITY_ASYNC;
}

static void a_start_marks_what_the_successor_has(void)
{
    begin(FATE_PRESENT);
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_COPY);
    primary.wal.slot_count = 0;
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_OWN);
    view.primary = NULL;
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_COPY);
    cluster.slots.count = 0;
    CU_ASSERT_EQUAL(mark(), SLOT_KEEP);
    begin(FATE_PRESENT);
    cluster.slots.count = 0;
    cluster.members[1].replication.upstream = C;
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_COPY); /* a synchronous standby streams from the primary */
    cluster.requirements[0].count = 0;
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_COPY); /* and so does one whose upstream is down */
    hear_upstream();
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_OWN);
}

static void a_copy_is_awaited_only_while_it_can_come(void)
{
    begin(FATE_PRESENT);
    CU_ASSERT_STRING_EQUAL(state_after(1), "ready");
    copy->unfinished = true;
    CU_ASSERT_STRING_EQUAL(state_after(1), "copying");
    CU_ASSERT_STRING_EQUAL(state_after(49), "copying");
    CU_ASSERT_TRUE(slot_outlook_find_coming(&primary, &standby, true) && !has_problem(PROBLEM_SLOT_NOT_COPIED));
    CU_ASSERT_STRING_EQUAL(state_after(1), "no_copy");
    CU_ASSERT_TRUE(!slot_outlook_find_coming(&primary, &standby, true) && has_problem(PROBLEM_SLOT_NOT_COPIED));
    original->consumed = false;
    CU_ASSERT_STRING_EQUAL(state_after(1), "no_copy");
    original->consumed = true;
    view.pg.conf.upstream = C;
    CU_ASSERT_STRING_EQUAL(state_after(1), "no_copy");
    original->failover = false;
    CU_ASSERT_STRING_EQUAL(state_after(1), "no_failover");
    cluster.slots.slots[0].ahead = true;
    CU_ASSERT_STRING_EQUAL(state_after(1), "ahead");
    primary.pg_state = PG_STOPPED;
    CU_ASSERT_STRING_EQUAL(state_after(1), "unknown");
    begin(FATE_LOST);
    CU_ASSERT_STRING_EQUAL(state_after(1), "lost");
}

static void a_copy_is_hurried_when_its_consumer_has_left(void)
{
    begin(FATE_PRESENT);
    view.pg.conf.copy_slots = true;
    CU_ASSERT_STRING_EQUAL(state_after(1), "ready");
    CU_ASSERT_FALSE(logical_find_lag(&cluster, &view) || slot_outlook_find_stale(&cluster, &primary, &standby));
    original->confirmed.at++;
    CU_ASSERT_TRUE(logical_find_lag(&cluster, &view) && slot_outlook_find_stale(&cluster, &primary, &standby));
    original->active = true;
    CU_ASSERT_FALSE(logical_find_lag(&cluster, &view) || slot_outlook_find_stale(&cluster, &primary, &standby));
    primary.wal.slot_count = 0;
    CU_ASSERT_TRUE(logical_find_lag(&cluster, &view) && slot_outlook_find_stale(&cluster, &primary, &standby));
}

static void an_old_copy_counts_after_the_replay(void)
{
    begin(FATE_PRESENT);
    primary.end.at = 500;
    CU_ASSERT_STRING_EQUAL(state_after(1), "ready");
    original->from.at = 400;
    CU_ASSERT_STRING_EQUAL(state_after(1), "copying");
    view.pg.replayed.at = primary.end.at++;
    CU_ASSERT_STRING_EQUAL(state_after(1), "ready");
}

/* Each case changes one thing about a standby whose copy has this fate. */
#define WITH(fate, ...) (begin(FATE_##fate), __VA_ARGS__)
#define LISTED cluster.slots.slots[0]
#define OBSOLETE(fate, ...) (WITH(fate, copy->synced = false, __VA_ARGS__), logical_is_obsolete(&cluster, &view, copy))

static void only_the_present_primary_makes_a_slot_obsolete(void)
{
    CU_ASSERT(OBSOLETE(PRESENT, UNCHANGED) && !OBSOLETE(PRESENT, view.primary = NULL));
    CU_ASSERT(!OBSOLETE(PRESENT, primary.node_id = B) && !OBSOLETE(PRESENT, primary.pg_state = PG_STOPPED));
    CU_ASSERT(!OBSOLETE(PRESENT, primary.wal.listed = false) && !OBSOLETE(PRESENT, primary.token.no--));
    CU_ASSERT(!OBSOLETE(PRESENT, copy->failover = false) && !OBSOLETE(PRESENT, copy->active = true));
    CU_ASSERT(!OBSOLETE(PRESENT, original->failover = LISTED.failover = false));
    CU_ASSERT(!OBSOLETE(DROPPED, cluster.slots.count = 0));
}

#define KEEPS(fate, ...) (WITH(fate, __VA_ARGS__), logical_keeps_copies(&cluster, &view))

static void feedback_stays_on_while_a_copy_may_be_needed(void)
{
    CU_ASSERT(KEEPS(PRESENT, primary.failover_slots = false) && !KEEPS(PRESENT, view.node_id = A));
    CU_ASSERT(!KEEPS(PRESENT, primary.failover_slots = LISTED.failover = false));
    CU_ASSERT(
        !KEEPS(DROPPED, agreed_standby_cluster(&cluster), view.pg.conf.keeps_copies = primary.failover_slots = true));
    CU_ASSERT(KEEPS(DROPPED, primary.failover_slots = true));
    CU_ASSERT(KEEPS(DROPPED, primary.pg_state = PG_STOPPED, view.pg.conf.keeps_copies = true));
    CU_ASSERT(!KEEPS(LOST, view.pg.failover_slots = false));
    CU_ASSERT(KEEPS(LOST, view.pg.failover_slots = view.pg.wal.known = false));
}

#define COPIES(fate, ...) (WITH(fate, __VA_ARGS__), logical_copies(&cluster, &view))

static void copying_does_not_change_while_a_side_is_unknown(void)
{
    CU_ASSERT(!COPIES(PRESENT, view.pg.wal.known = false) && !COPIES(PRESENT, view.primary = NULL));
    CU_ASSERT(COPIES(PRESENT, view.primary = NULL, view.pg.conf.copy_slots = true));
    CU_ASSERT(!COPIES(PRESENT, view.pg.conf.copy_slots = true, view.pg.state = PG_STOPPED));
    CU_ASSERT(!COPIES(PRESENT, view.pg.conf.copy_slots = true, view.pg.conf.token.no--));
    CU_ASSERT(!COPIES(PRESENT, view.pg.conf.upstream = C));
    CU_ASSERT(COPIES(PRESENT, cluster.slots.count = 0, cluster.slots.token.no--));
    CU_ASSERT(COPIES(LOST, primary.failover_slots = true, copy->synced = false));
    CU_ASSERT(!COPIES(DROPPED, copy->synced = false) && COPIES(DROPPED, cluster.slots.count = 0, copy->lost = true));
    CU_ASSERT(WITH(DROPPED, copy->lost = true, logical_has_dropped_copy(&cluster, &view)));
}

#define STRANDED(...) (WITH(DROPPED, cluster.slots.count = 0, __VA_ARGS__), logical_is_stranded(&cluster, &view, copy))

static void a_slot_is_stranded_only_if_nothing_will_remove_it(void)
{
    CU_ASSERT(!STRANDED(view.primary = NULL) && !STRANDED(copy->failover = false) &&
              !STRANDED(copy->by_extension = true));
    CU_ASSERT(STRANDED(view.pg.conf.copy_slots = true, copy->synced = false));
    CU_ASSERT(STRANDED(view.pg.conf.copy_slots = view.pg.conf.cascaded = true));
    CU_ASSERT(!STRANDED(original->name[0] = 'a', primary.wal.slot_count = primary.wal.more_logical = true));
    CU_ASSERT(STRANDED(original->name[0] = 'x', primary.wal.slot_count = primary.wal.more_logical = true));
    CU_ASSERT(STRANDED(copy->synced = false, (void)text_copy(copy->name, NAME_SIZE, "pg_1_sync_2_3")));
    CU_ASSERT(!STRANDED(primary.wal.slot_count = 1) && !STRANDED(copy->kind = SLOT_PHYSICAL));
}

#define MARKED(deed, fate, ...) CU_ASSERT((WITH(fate, __VA_ARGS__), mark() == SLOT_##deed))

static void cascade(int32_t upstream)
{
    cluster.members[1].replication.upstream = upstream;
    cluster.requirements[0].count = 0;
}

/* The cluster follows a source without sync_replication_slots. 0: it has never been demoted. */
static void follow_since(uint64_t demoted_at)
{
    agreed_standby_cluster(&cluster);
    cluster.following.demoted_at.at = demoted_at;
    view.pg.wal.copies_nothing = true;
    view.primary = NULL;
}

static bool others_are_released(void)
{
    struct slot_plan plan = { 0 };

    logical_plan_start(&cluster, &view, &plan);
    return plan.count == 0 && plan.others == SLOT_MARK_OWN;
}

static void only_a_direct_standby_marks_copies(void)
{
    MARKED(KEEP, PRESENT, view.node_id = A);
    MARKED(KEEP, PRESENT, view.node_id = 77);
    MARKED(KEEP, PRESENT, agreed_standby_cluster(&cluster));
    MARKED(MARK_COPY, PRESENT, cascade(0));
    MARKED(MARK_COPY, PRESENT, cascade(A));
    MARKED(MARK_OWN, PRESENT, cascade(C), hear_upstream());
    /* The copy of a dropped slot would keep it on the primary only for a moment. */
    CU_ASSERT((WITH(DROPPED, cascade(C), hear_upstream()), logical_has_dropped_copy(&cluster, &view)));
    CU_ASSERT(others_are_released());
    MARKED(MARK_COPY, PRESENT, cascade(C), cluster.policy.durability = DURABILITY_ASYNC);
    MARKED(MARK_COPY, PRESENT, agreed_do_fence(&cluster), cascade(C));
    MARKED(MARK_COPY, PRESENT, primary.wal.slot_count = primary.wal.listed = false);
    MARKED(MARK_COPY, PRESENT, original->name[0] = 'a', original->failover = false, primary.wal.more_logical = true);
    MARKED(MARK_OWN, PRESENT, cluster.members[1].replication.apply_delay_ms = 1);
    MARKED(MARK_OWN, PRESENT, follow_since(500));
    MARKED(KEEP, PRESENT, follow_since(0));
    MARKED(MARK_OWN, LOST, view.primary = NULL);
    MARKED(KEEP, PRESENT, LISTED.failover = false);
    MARKED(KEEP, PRESENT, cluster.slots.count = 0, original->failover = false);
    MARKED(KEEP, PRESENT, cluster.slots.count = 0, original->name[0] = '/');
}

#define LAG(...) (WITH(PRESENT, view.pg.conf.copy_slots = true, __VA_ARGS__), logical_find_lag(&cluster, &view))

static void the_copying_is_woken_for_each_new_chance(void)
{
    const uint64_t without_copy = LAG(copy->synced = false);

    CU_ASSERT(without_copy != 0 && LAG(copy->synced = false, original->from.at++) != without_copy);
    CU_ASSERT(!LAG(copy->synced = false, view.pg.conf.copy_slots = false) && !LAG(view.primary = NULL));
    CU_ASSERT(!LAG(copy->synced = original->failover = false) && !LAG(primary.wal.slot_count = copy->synced = false));
    CU_ASSERT(LAG(view.pg.wal.slot_count = 0) != 0);
}

#define OBSERVED(...)                                                                                                  \
    (WITH(PRESENT, copy->unfinished = true, primary.end.at = 500, __VA_ARGS__),                                        \
     logical_observe_standby(&view, &cluster))

static void the_time_for_a_copy_runs_while_the_standby_streams(void)
{
    const struct logical_memory *memory = &view.logical;

    CU_ASSERT((OBSERVED(view.pg.receiver_streaming = false), memory->attached_at.at == 0 && memory->missing != 0));
    view.pg.at_us = SECOND;
    logical_observe_standby(&view, &cluster);
    CU_ASSERT_EQUAL(memory->missing_since_us, SECOND);
    CU_ASSERT((OBSERVED(view.pg.state = PG_STOPPED), memory->attached_at.at == 0 && memory->missing == 0));
    CU_ASSERT((OBSERVED(view.pg.conf.token.no--), memory->attached_at.at == 0));
    CU_ASSERT((OBSERVED(original->failover = false), memory->missing == 0));
    CU_ASSERT((OBSERVED(original->consumed = false), memory->missing == 0));
    CU_ASSERT((OBSERVED(view.logical.missing = 1, view.primary = NULL), memory->missing == 1));
    CU_ASSERT((OBSERVED(view.logical.missing = 1, view.primary = NULL, view.pg.conf.token.no--), memory->missing == 0));
    CU_ASSERT(
        (OBSERVED(view.logical.missing = 1, view.primary = NULL, view.pg.state = PG_STOPPED), memory->missing == 0));
}

#define OVERDUE(...) (OBSERVED(__VA_ARGS__), view.pg.at_us += 50 * SECOND, has_problem(PROBLEM_SLOT_NOT_COPIED))

static void only_a_copy_that_should_be_there_is_overdue(void)
{
    CU_ASSERT(OVERDUE(UNCHANGED) && !OVERDUE(view.pg.version_number = 160000) && !OVERDUE(view.node_id = 77));
    CU_ASSERT(!OVERDUE(view.pg.conf.cascaded = true) && !OVERDUE(cluster.members[1].replication.apply_delay_ms = 1));
    CU_ASSERT(OVERDUE(UNCHANGED));
    copy->unfinished = false;
    CU_ASSERT(!has_problem(PROBLEM_SLOT_NOT_COPIED) && !OVERDUE(view.primary = NULL));
    begin(FATE_PRESENT);
    CU_ASSERT(strcmp(state_after(99), "ready") == 0 && !standby.wal.copies_overdue);
}

static const struct reported_slot *report_row(bool logical, bool failover)
{
    standby.wal = (struct wal_report){ .slot_count = 1, .slots = { { .logical = logical, .failover = failover } } };
    (void)text_copy(standby.wal.slots[0].name, NAME_SIZE, copy->name);
    logical_report(&view, &standby.wal);
    return &standby.wal.slots[0];
}

static void be_old_primary(void)
{
    view.pg.state = PG_PRIMARY;
    view.pg.at_us = 99 * SECOND;
}

#define CONSUMED(logical, ...) (WITH(PRESENT, be_old_primary(), __VA_ARGS__), report_row(logical, true)->consumed)

static void a_report_tells_of_consumers_and_of_usable_copies(void)
{
    CU_ASSERT(!CONSUMED(true, UNCHANGED) && CONSUMED(true, copy->active = true) &&
              !CONSUMED(false, copy->active = true));
    CU_ASSERT(CONSUMED(true, copy->read_at_us = 90 * SECOND) && CONSUMED(true, view.primary_since_us = 90 * SECOND));
    CU_ASSERT(!CONSUMED(true, copy->active = true, view.pg.state = PG_STANDBY));
    CU_ASSERT(!CONSUMED(true, copy->active = true, (void)text_copy(copy->name, NAME_SIZE, "pg_1_sync_2_3")));
    CU_ASSERT(WITH(PRESENT, !report_row(true, false)->failover));
    CU_ASSERT(WITH(PRESENT, be_old_primary(), copy->synced = false, report_row(true, true)->failover));
    CU_ASSERT(WITH(PRESENT, view.primary = NULL, report_row(true, true)->failover));
    CU_ASSERT(WITH(LOST, report_row(true, true)->failover));
}

#define COMING(...)                                                                                                    \
    (WITH(PRESENT, copy->unfinished = true, (void)state_after(1), __VA_ARGS__),                                        \
     slot_outlook_find_coming(&primary, &standby, true) != NULL)
#define STALE(fate, ...)                                                                                               \
    (WITH(fate, (void)state_after(1), __VA_ARGS__), slot_outlook_find_stale(&cluster, &primary, &standby) != NULL)

static void status_expects_a_copy_only_if_nothing_prevents_it(void)
{
    CU_ASSERT(COMING(UNCHANGED) && !COMING(original->failover = false) && !COMING(standby.wal.listed = false));
    CU_ASSERT(!COMING(standby.wal.more_logical = true) && !COMING(standby.receiver_streaming = false));
    CU_ASSERT(!COMING(problems_add(&standby.problems, PROBLEM_WAL_LEVEL_DIFFERS, "replica")));
    CU_ASSERT(STALE(DROPPED, UNCHANGED) && !STALE(LOST, UNCHANGED) && !STALE(DROPPED, cluster.slots.count = 0));
    CU_ASSERT(!STALE(DROPPED, standby.wal.slots[0].failover = false));
}

static struct slot_outlook outlook;

/* B has a usable copy. Returns the slot's state if C has this verdict and this report. */
static enum slot_state state_beside(enum verdict verdict, const struct report *third)
{
    const struct assessment members = {
        .count = 3,
        .members = { { .member = &cluster.members[0], .report = view.primary, .verdict = VERDICT_PRIMARY },
                     { .member = &cluster.members[2], .report = third, .verdict = verdict },
                     { .member = &cluster.members[1], .report = &standby, .verdict = VERDICT_READY } },
    };

    slot_outlook_make(&cluster, &members, &outlook);
    return outlook.slots[0].state;
}

static void a_slot_is_ready_if_each_candidate_has_a_copy(void)
{
    static struct report third = { .upstream = A, .wal.listed = true };

    WITH(PRESENT, (void)state_after(1));
    CU_ASSERT(state_beside(VERDICT_READY, &third) == SLOT_STATE_NO_COPY && outlook.count == 1);
    CU_ASSERT(state_beside(VERDICT_PRIORITY, &third) == SLOT_STATE_READY &&
              state_beside(VERDICT_READY, NULL) == SLOT_STATE_READY);
    third.receiver_streaming = true;
    CU_ASSERT_EQUAL(state_beside(VERDICT_READY, &third), SLOT_STATE_COPYING);
    third.wal.listed = false;
    CU_ASSERT_EQUAL(state_beside(VERDICT_READY, &third), SLOT_STATE_READY);
    standby.wal.listed = false;
    CU_ASSERT_EQUAL(state_beside(VERDICT_READY, &third), SLOT_STATE_NO_COPY);
    view.primary = NULL;
    CU_ASSERT_EQUAL(state_beside(VERDICT_READY, &third), SLOT_STATE_UNKNOWN);
}

#define SHOWN(fate, ...) (WITH(fate, __VA_ARGS__), state_after(1)[0] != '\0')

static void only_the_slots_of_consumers_are_shown(void)
{
    CU_ASSERT(SHOWN(PRESENT, cluster.slots.count = 0) && !SHOWN(DROPPED, UNCHANGED));
    CU_ASSERT(!SHOWN(PRESENT, cluster.slots.count = 0, original->logical = false));
    CU_ASSERT(!SHOWN(PRESENT, cluster.slots.count = 0, original->name[0] = '/'));
    CU_ASSERT(!SHOWN(PRESENT, cluster.slots.count = 0, (void)text_copy(original->name, NAME_SIZE, "pg_1_sync_2_3")));
    CU_ASSERT(!slot_copies_table("my_1_sync_2_3") && !slot_copies_table("pg_1_sink_2_3"));
}

static void a_long_name_leaves_room_for_the_command(void)
{
    begin(FATE_DROPPED);
    memset(copy->name, 'x', NAME_SIZE - 1);
    CU_ASSERT_FATAL(has_problem(PROBLEM_SLOT_ON_STANDBY));
    CU_ASSERT_STRING_EQUAL(problem_advice(&standby.problems.list[0], "node2").command, "rmctl switchover node2");
}

static void the_plan_drops_an_original_that_the_successor_has(void)
{
    static struct slot_plan plan;

    begin(FATE_PRESENT);
    CU_ASSERT(!slots_plan(&cluster, &view, SECOND, &plan) && plan.count == 0);
    copy->synced = false;
    CU_ASSERT(slots_plan(&cluster, &view, SECOND, &plan) && plan.count == 1 && plan.orders[0].deed == SLOT_DROP);
}

static bool tends_slots_after(int seconds)
{
    static struct node_plan plan;
    struct node_turn turn = {
        .cluster = &cluster, .view = &view, .self = &cluster.members[1], .now_us = (1 + seconds) * SECOND, .plan = &plan
    };

    view.slots_at_us = SECOND;
    view.slots_for = node_slots(&cluster, B);
    return node_keep_slots(&turn, WHY_STANDBY_SLOTS);
}

static void a_lagging_copy_wakes_its_process_once(void)
{
    begin(FATE_PRESENT);
    view.pg.conf.copy_slots = true;
    original->confirmed.at = 500;
    CU_ASSERT(!tends_slots_after(2) && tends_slots_after(3));
    view.logical.woken_for = logical_find_lag(&cluster, &view);
    CU_ASSERT_FALSE(tends_slots_after(3));
    copy->confirmed = original->confirmed;
    CU_ASSERT_FALSE(tends_slots_after(3));
}

#define REPORTED(...)                                                                                                  \
    (begin(FATE_PRESENT), __VA_ARGS__, standby.wal.slot_count = 0, wal_report_make(&view.pg, &standby.wal),            \
     standby.wal.slots[0])

static void a_standby_reports_its_copies_and_a_primary_its_consumers(void)
{
    CU_ASSERT(REPORTED(copy->active = true).failover && !standby.wal.slots[0].active);
    CU_ASSERT(!REPORTED(copy->synced = false).failover);
    CU_ASSERT(REPORTED(view.pg.state = PG_PRIMARY, copy->active = true).active);
    CU_ASSERT(!REPORTED(view.pg.state = PG_PRIMARY).active);
    CU_ASSERT(!REPORTED(view.pg.state = PG_PRIMARY, copy->active = true, copy->kind = SLOT_PHYSICAL).active);
}

/* Returns whether status offers the switchover for this stranded slot only on a condition. */
static bool asks_for_table_state(const char *name, bool listed)
{
    char node[NAME_SIZE] = { 0 };

    begin(FATE_LOST);
    copy->synced = false;
    (void)text_copy(copy->name, NAME_SIZE, name);
    (void)text_copy(cluster.slots.slots[0].name, NAME_SIZE, name);
    cluster.slots.count = listed;
    (void)text_copy(cluster.members[1].name, NAME_SIZE, memset(node, 'n', NAME_SIZE - 1));
    CU_ASSERT_FATAL(has_problem(PROBLEM_SLOT_ON_STANDBY));
    const struct problem *problem = problems_named(&standby.problems, PROBLEM_SLOT_ON_STANDBY);
    CU_ASSERT(strstr(problem_advice(problem, node).command, node) && strstr(problem->text, "rmctl slot forget"));
    return strstr(problem->text, "srsubstate f") != NULL;
}

static void a_table_that_was_begun_again_needs_no_switchover(void)
{
    const char *const longest = "pg_4294967295_sync_4294967295_18446744073709551615";

    CU_ASSERT(asks_for_table_state(longest, false));
    CU_ASSERT(!asks_for_table_state(longest, true) && !asks_for_table_state("sales", false));
}

static void delay(void)
{
    cluster.members[1].replication.apply_delay_ms = view.pg.conf.apply_delay_ms = 3600000;
    view.pg.conf.keeps_copies = true;
}

static void a_delayed_standby_copies_nothing(void)
{
    CU_ASSERT(!COPIES(PRESENT, delay()));                        /* but see test_logical_inherited.c */
    CU_ASSERT(COPIES(PRESENT, cluster.members[1].priority = 0)); /* a switchover may still choose it */
    CU_ASSERT(OBSOLETE(PRESENT, delay()) && !OBSOLETE(LOST, delay()));
    CU_ASSERT(OBSOLETE(PRESENT, delay(), copy->by_extension = true));
    CU_ASSERT(!OBSOLETE(PRESENT, delay(), copy->by_extension = view.pg.conf.copy_slots = true));
}

#define ABANDONED(fate, ...) (WITH(fate, __VA_ARGS__), has_problem(PROBLEM_SLOT_COPY_ABANDONED))

static void a_copy_that_nothing_advances_is_named(void)
{
    CU_ASSERT(!ABANDONED(PRESENT, UNCHANGED) && ABANDONED(PRESENT, delay()));
    CU_ASSERT_STRING_EQUAL(problem_advice(&standby.problems.list[0], "node2").command, "rmctl restart node2");
    CU_ASSERT(!ABANDONED(PRESENT, delay(), copy->synced = false) && !ABANDONED(LOST, delay()));
    CU_ASSERT(ABANDONED(PRESENT, cascade(C), view.pg.conf.cascaded = true));
    CU_ASSERT(!ABANDONED(PRESENT, cascade(C)) && !ABANDONED(PRESENT, view.pg.conf.cascaded = true)); /* for a while */
    CU_ASSERT(ABANDONED(PRESENT, follow_since(500), copy->from.at = 500));
    CU_ASSERT(!ABANDONED(PRESENT, follow_since(500), copy->from.at = 501) && !ABANDONED(PRESENT, follow_since(0)));
    CU_ASSERT(
        !ABANDONED(PRESENT, agreed_standby_cluster(&cluster), view.primary = NULL)); /* the operator lets it copy */
}

static bool stalls_after(int seconds)
{
    view.pg.at_us += seconds * SECOND;
    logical_observe_standby(&view, &cluster);
    return has_problem(PROBLEM_SLOT_COPY_STALLED);
}

static void a_copy_that_stands_behind_its_slot_is_named(void)
{
    begin(FATE_PRESENT);
    CU_ASSERT(!stalls_after(1) && !stalls_after(3600)); /* its consumer is idle */
    original->confirmed.at = 500;
    CU_ASSERT(!stalls_after(1) && !stalls_after(49));
    copy->confirmed.at = original->confirmed.at++;
    copy->moved_at_us = view.pg.at_us;
    CU_ASSERT(!stalls_after(1) && !stalls_after(49) && stalls_after(1));
    view.pg.receiver_streaming = false;
    CU_ASSERT_FALSE(stalls_after(1));
}

static const struct unit_test tests[] = {
    { "a table that was begun again needs no switchover", a_table_that_was_begun_again_needs_no_switchover },
    { "a delayed standby copies nothing", a_delayed_standby_copies_nothing },
    { "a copy that nothing advances is named", a_copy_that_nothing_advances_is_named },
    { "a copy that stands behind its slot is named", a_copy_that_stands_behind_its_slot_is_named },
    { "a long name leaves room for the command", a_long_name_leaves_room_for_the_command },
    { "only the present primary makes a slot obsolete", only_the_present_primary_makes_a_slot_obsolete },
    { "feedback stays on while a copy may be needed", feedback_stays_on_while_a_copy_may_be_needed },
    { "copying does not change while a side is unknown", copying_does_not_change_while_a_side_is_unknown },
    { "a slot is stranded only if nothing will remove it", a_slot_is_stranded_only_if_nothing_will_remove_it },
    { "only a direct standby marks copies", only_a_direct_standby_marks_copies },
    { "the copying is woken for each new chance", the_copying_is_woken_for_each_new_chance },
    { "the time for a copy runs while the standby streams", the_time_for_a_copy_runs_while_the_standby_streams },
    { "only a copy that should be there is overdue", only_a_copy_that_should_be_there_is_overdue },
    { "a report tells of consumers and of usable copies", a_report_tells_of_consumers_and_of_usable_copies },
    { "status expects a copy only if nothing prevents it", status_expects_a_copy_only_if_nothing_prevents_it },
    { "a slot is ready if each candidate has a copy", a_slot_is_ready_if_each_candidate_has_a_copy },
    { "only the slots of consumers are shown", only_the_slots_of_consumers_are_shown },
    { "an old copy counts after the replay", an_old_copy_counts_after_the_replay },
    { "copying waits for the stream and the list", copying_waits_for_the_stream_and_the_list },
    { "only the copy of a dropped slot is removed", only_the_copy_of_a_dropped_slot_is_removed },
    { "a copy of unknown origin is kept and reported", a_copy_of_unknown_origin_is_kept_and_reported },
    { "an original is dropped by name", an_original_is_dropped_by_name },
    { "a start marks what the successor has", a_start_marks_what_the_successor_has },
    { "a copy is awaited only while it can come", a_copy_is_awaited_only_while_it_can_come },
    { "a copy is hurried when its consumer has left", a_copy_is_hurried_when_its_consumer_has_left },
    { "the plan drops an original that the successor has", the_plan_drops_an_original_that_the_successor_has },
    { "a lagging copy wakes its process once", a_lagging_copy_wakes_its_process_once },
    { "a standby reports its copies and a primary its consumers",
      a_standby_reports_its_copies_and_a_primary_its_consumers },
};
const struct unit_suite suite_logical_standby = UNIT_SUITE("logical_standby", tests);
