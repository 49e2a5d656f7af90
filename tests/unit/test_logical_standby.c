/* test_logical_standby.c - when a standby copies, keeps and drops failover slots, and what is said of them (G12.3). */
#include "unit.h"

#include "core/assess/slot_outlook.h"
#include "core/node/wal_report.h"
#include "standby_view.h"

#define SECOND INT64_C(1000000)

static struct cluster cluster;
static struct node_view view;
static struct report primary;
static struct report standby;
static struct slot_status *const copy = &view.pg.wal.slots[0];
static struct reported_slot *const original = &primary.wal.slots[0];

/* B streams from A, and has a copy of the slot. A has the slot only with FATE_PRESENT. */
static void begin(enum slot_fate fate)
{
    agreed_four(&cluster, 1);
    cluster.slots = (struct slot_list){ .token = cluster.token, .count = 1 };
    cluster.slots.slots[0] = (struct listed_slot){ .name = "sales", .fate = fate, .failover = true };
    primary = (struct report){ .node_id = A, .token = cluster.token, .pg_state = PG_PRIMARY, .wal.listed = true };
    primary.wal.slot_count = primary.failover_slots = fate == FATE_PRESENT;
    *original = (struct reported_slot){ .name = "sales", .logical = true, .failover = true, .consumed = true };
    view = standby_view(&cluster, B, &primary);
    view.pg = (struct pg_status){ .state = PG_STANDBY, .conf = { .upstream = A, .token = cluster.token } };
    view.pg.conf_present = view.pg.receiver_streaming = view.pg.wal.known = view.pg.failover_slots = true;
    view.pg.version_number = primary.version_number = 180000;
    view.pg.wal.slot_count = 1;
    *copy = (struct slot_status){ .name = "sales", .kind = SLOT_LOGICAL, .failover = true, .synced = true };
}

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
    return plan.count == 1 ? plan.orders[0].deed : SLOT_KEEP;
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
    CU_ASSERT_EQUAL(mark(), SLOT_MARK_OWN);
}

static void a_copy_is_awaited_only_while_it_can_come(void)
{
    begin(FATE_PRESENT);
    CU_ASSERT_STRING_EQUAL(state_after(1), "ready");
    copy->unfinished = true;
    CU_ASSERT_STRING_EQUAL(state_after(1), "copying");
    CU_ASSERT_STRING_EQUAL(state_after(49), "copying");
    CU_ASSERT_TRUE(slot_outlook_find_coming(&primary, &standby) && !has_problem(PROBLEM_SLOT_NOT_COPIED));
    CU_ASSERT_STRING_EQUAL(state_after(1), "no_copy");
    CU_ASSERT_TRUE(!slot_outlook_find_coming(&primary, &standby) && has_problem(PROBLEM_SLOT_NOT_COPIED));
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

static const struct unit_test tests[] = {
    { "an old copy counts after the replay", an_old_copy_counts_after_the_replay },
    { "copying waits for the stream and the list", copying_waits_for_the_stream_and_the_list },
    { "only the copy of a dropped slot is removed", only_the_copy_of_a_dropped_slot_is_removed },
    { "a copy of unknown origin is kept and reported", a_copy_of_unknown_origin_is_kept_and_reported },
    { "an original is dropped by name", an_original_is_dropped_by_name },
    { "a start marks what the successor has", a_start_marks_what_the_successor_has },
    { "a copy is awaited only while it can come", a_copy_is_awaited_only_while_it_can_come },
    { "a copy is hurried when its consumer has left", a_copy_is_hurried_when_its_consumer_has_left },
};
const struct unit_suite suite_logical_standby = UNIT_SUITE("logical_standby", tests);
