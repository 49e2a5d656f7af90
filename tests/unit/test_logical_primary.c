/* test_logical_primary.c - the list of logical slots, and the standbys that their consumers wait for (G12.1, G12.2). */
#include "unit.h"

#include "core/node/node.h"
#include "standby_view.h"

#define SECOND INT64_C(1000000)
#define END (UINT64_C(1) << 30)
#define BOTH "repmgr_slot_2,repmgr_slot_3"

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;

static enum apply_result apply(struct command command)
{
    return agreed_apply(&cluster, &command);
}

static void become(int32_t node_id, bool has_slot)
{
    view = standby_view(&cluster, node_id, NULL);
    view.pg = (struct pg_status){ .state = PG_PRIMARY, .at_us = SECOND, .end = { END }, .failover_slots = has_slot };
    view.primary_since_us = SECOND;
    view.pg.wal.known = view.pg.conf_loaded = true;
    view.pg.wal.slot_count = has_slot;
    view.pg.wal.slots[0] =
        (struct slot_status){ .name = "sales", .kind = SLOT_LOGICAL, .failover = true, .synced = node_id != A };
}

static void streams(int32_t node_id, uint64_t flushed)
{
    view.pg.walsenders[view.pg.walsender_count++] =
        (struct walsender_status){ .pid = node_id, .slot_node = node_id, .streaming = true, .flushed = { flushed } };
}

static const char *load_awaited(void)
{
    view.pg.conf = (struct pg_conf){ 0 };
    logical_conf_awaited(&cluster, &view, &view.pg.conf);
    return view.pg.conf.awaited_slots;
}

/* Plays one status query a second, and commits the proposals. Returns how many there were. */
static uint32_t pass(int seconds)
{
    struct node_turn turn = {
        .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, view.node_id), .plan = &plan
    };
    uint32_t count = 0;

    for (int i = 0; i < seconds; i++) {
        struct command command = agreed_by(&cluster, view.node_id, COMMAND_SLOTS);
        view.pg.at_us += SECOND;
        logical_observe_primary(&view, &cluster);
        plan.command_count = 0;
        logical_list_slots(&turn);
        command.slots = plan.commands[0].slots;
        if (plan.command_count > 0) {
            CU_ASSERT_EQUAL(apply(command), APPLY_OK);
            CU_ASSERT_EQUAL(apply(command), APPLY_NOTHING);
        }
        count += plan.command_count;
    }
    return count;
}

static void begin(bool async)
{
    agreed_four(&cluster, 1);
    if (async) {
        cluster.policy.durability = DURABILITY_ASYNC;
        cluster.requirements[0].k = cluster.requirements[0].count = 0;
    }
    become(A, true);
    CU_ASSERT_EQUAL(pass(3), 1);
}

static void fail_over(bool has_slot, bool accepted)
{
    struct requirement next = { 0 };

    if (!cluster_is_async(&cluster))
        next = (struct requirement){ .k = 1, .count = 2, .directories = { agreed_directory(A), agreed_directory(C) } };
    agreed_do_fence(&cluster);
    CU_ASSERT_EQUAL(apply(agreed_by(&cluster, A, COMMAND_SLOTS)), APPLY_REFUSED);
    cluster.operation.overrides.accepted = accepted;
    CU_ASSERT_EQUAL(apply(agreed_elect(&cluster, B, next)), APPLY_OK);
    CU_ASSERT_EQUAL(apply(agreed_promoted(&cluster)), APPLY_OK);
    become(B, has_slot);
    CU_ASSERT_EQUAL(pass(1), 1);
}

static enum apply_result forget(const char *name, uint64_t version)
{
    struct command command = agreed_by(&cluster, W, COMMAND_FORGET_SLOT);

    (void)text_copy(command.forget_slot.name, NAME_SIZE, name);
    command.forget_slot.version = version;
    return apply(command);
}

static bool is_named(enum record_kind kind)
{
    const struct record *record = cluster_find_record(&cluster, cluster.primary.node_id, kind, 0);

    return record && strstr(record->text, "sales");
}

static void nothing_is_listed_needlessly(void)
{
    agreed_four(&cluster, 1);
    become(A, false);
    streams(B, END);
    CU_ASSERT_TRUE(pass(2) == 0 && !load_awaited()[0]);
    become(A, true);
    view.pg.wal.slots[0].unfinished = true;
    CU_ASSERT_EQUAL(pass(1), 0);
    become(A, true);
    (void)text_copy(view.pg.wal.slots[0].name, NAME_SIZE, "pg_16390_sync_16384_7");
    CU_ASSERT_TRUE(pass(1) == 0 && !slot_copies_table("pg_1_sync_sales"));
    become(A, true);
    cluster.format = 6;
    CU_ASSERT_EQUAL(pass(1), 0);
}

static void a_dropped_slot_is_listed_until_its_copies_are_gone(void)
{
    static const struct report without = { .wal.listed = true };

    begin(false);
    become(A, false);
    view.pg.wal.more_slots = true;
    CU_ASSERT_EQUAL(pass(1), 0);
    view.pg.wal.more_slots = false;
    view.reports[1] = &without;
    CU_ASSERT_TRUE(pass(3) == 1 && cluster.slots.slots[0].fate == FATE_DROPPED && !is_named(RECORD_SLOT_LOST));
    view.reports[2] = &without;
    CU_ASSERT_TRUE(pass(3) == 1 && cluster.slots.count == 0);
}

static void a_lost_slot_is_named_until_it_is_back_or_forgotten(void)
{
    begin(false);
    fail_over(false, true);
    CU_ASSERT_TRUE(pass(3) == 0 && cluster.slots.slots[0].fate == FATE_LOST && is_named(RECORD_SLOT_LOST));
    become(B, true);
    CU_ASSERT_TRUE(pass(3) == 1 && cluster.slots.slots[0].fate == FATE_PRESENT && !cluster.slots.slots[0].ahead);
    begin(false);
    fail_over(false, false);
    CU_ASSERT_EQUAL(forget("sales", 0), APPLY_REFUSED);
    CU_ASSERT_EQUAL(forget("it's", cluster.slots.version), APPLY_REFUSED);
    CU_ASSERT_TRUE(forget("sales", cluster.slots.version) == APPLY_OK && cluster.slots.slots[0].fate == FATE_DROPPED);
    CU_ASSERT_TRUE(forget("older", cluster.slots.version) == APPLY_OK && cluster.slots.slots[1].fate == FATE_DROPPED);
}

static void a_slot_that_is_read_on_a_standby_is_not_lost(void)
{
    static const struct report reads = { .following = true,
                                         .wal = { .slot_count = 1, .slots = { { .name = "sales", .used = true } } } };

    begin(false);
    fail_over(false, false);
    view.reports[0] = &reads;
    CU_ASSERT_EQUAL(pass(1), 0);
    cluster.slots.slots[0].failover = false;
    CU_ASSERT_TRUE(pass(1) == 1 && cluster.slots.count == 0);
}

static void only_an_accepted_loss_exposes_a_synchronous_cluster(void)
{
    for (int accepted = 0; accepted < 2; accepted++) {
        begin(false);
        fail_over(true, accepted);
        CU_ASSERT_TRUE(pass(3) == 0 && cluster.slots.slots[0].ahead == accepted &&
                       is_named(RECORD_SLOT_AHEAD) == accepted);
    }
    view.pg.wal.slots[0].synced = false;
    CU_ASSERT_TRUE(pass(1) == 1 && !cluster.slots.slots[0].ahead);
}

static void consumers_wait_for_at_least_k_standbys(void)
{
    begin(false);
    CU_ASSERT_STRING_EQUAL(load_awaited(), "");
    streams(B, END);
    CU_ASSERT_STRING_EQUAL(load_awaited(), "repmgr_slot_2");
    cluster.requirements[0].k = 2;
    CU_ASSERT_STRING_EQUAL(load_awaited(), "");
}

static void with_async_consumers_wait_for_streaming_candidates(void)
{
    begin(true);
    streams(B, END);
    streams(C, 1);
    CU_ASSERT_STRING_EQUAL(load_awaited(), ""); /* the log comes first */
    CU_ASSERT_TRUE(pass(1) == 1 && strcmp(load_awaited(), "repmgr_slot_2") == 0);
    view.pg.walsenders[1].flushed.at = END;
    cluster.members[2].priority = 0;
    CU_ASSERT_EQUAL(pass(1), 0);
    cluster.members[2].priority = 100;
    CU_ASSERT_TRUE(pass(1) == 1 && strcmp(load_awaited(), BOTH) == 0);
    view.pg.walsender_count = 1;
    CU_ASSERT_TRUE(pass(1) == 1 && strcmp(load_awaited(), "repmgr_slot_2") == 0);
    view.pg.walsender_count = 0;
    CU_ASSERT_EQUAL(pass(4), 0);
    CU_ASSERT_TRUE(pass(1) == 1 && !load_awaited()[0]);
}

static void with_async_the_winner_must_cover_the_consumers(void)
{
    enum { ABSENT, NOT_LOADED, BEHIND, COVERS };

    for (int standby = ABSENT; standby <= COVERS; standby++) {
        begin(true);
        if (standby != ABSENT)
            streams(B, END - (standby == BEHIND));
        (void)pass(1);
        if (standby != NOT_LOADED)
            (void)load_awaited();
        (void)pass(3);
        fail_over(true, false);
        CU_ASSERT_EQUAL(is_named(RECORD_SLOT_AHEAD), standby != COVERS);
    }
}

static void with_async_a_pause_releases_the_consumers(void)
{
    begin(true);
    streams(B, END);
    CU_ASSERT_TRUE(pass(1) == 1 && load_awaited()[0]);
    struct command late = agreed_by(&cluster, A, COMMAND_SLOTS);
    struct command pause = agreed_by(&cluster, W, COMMAND_PAUSE);
    late.slots = cluster.slots;
    pause.pause = (struct command_pause){ .state = PAUSE_ON, .pause_version = cluster.pause_version };
    CU_ASSERT_TRUE(apply(pause) == APPLY_OK && apply(late) == APPLY_NOTHING);
    CU_ASSERT_TRUE(!load_awaited()[0] && pass(3) == 0);
    cluster.pause = PAUSE_ENDING;
    CU_ASSERT_TRUE(pass(1) == 1 && load_awaited()[0]);
}

static const struct unit_test tests[] = {
    { "nothing is listed needlessly", nothing_is_listed_needlessly },
    { "a dropped slot is listed until its copies are gone", a_dropped_slot_is_listed_until_its_copies_are_gone },
    { "a lost slot is named until it is back or forgotten", a_lost_slot_is_named_until_it_is_back_or_forgotten },
    { "a slot that is read on a standby is not lost", a_slot_that_is_read_on_a_standby_is_not_lost },
    { "only an accepted loss exposes a synchronous cluster", only_an_accepted_loss_exposes_a_synchronous_cluster },
    { "consumers wait for at least k standbys", consumers_wait_for_at_least_k_standbys },
    { "with async consumers wait for streaming candidates", with_async_consumers_wait_for_streaming_candidates },
    { "with async the winner must cover the consumers", with_async_the_winner_must_cover_the_consumers },
    { "with async a pause releases the consumers", with_async_a_pause_releases_the_consumers },
};
const struct unit_suite suite_logical_primary = UNIT_SUITE("logical_primary", tests);
