/* test_logical_primary.c - the list of logical slots, and the standbys that their consumers wait for (G12.1, G12.2). */
#include "unit.h"

#include "core/log/rules.h"
#include "core/node/care/care.h"
#include "core/node/decide.h"
#include "core/node/facts/logical_primary.h"
#include "core/node/observe/observe.h"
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
    view.pg.wal.slots[0].copies_rows = true;
    CU_ASSERT_TRUE(pass(1) == 0 && !slot_copies_table("pg_1_sync_sales"));
    view.pg.wal.slots[0].copies_rows = false;
    CU_ASSERT_TRUE(pass(1) == 1 && cluster.slots.count == 1);
    view.pg.wal.slots[0].copies_rows = true; /* a dropped row would let a former primary drop the slot */
    CU_ASSERT_TRUE(pass(1) == 0 && cluster.slots.slots[0].fate == FATE_PRESENT);
}

static void a_dropped_slot_is_listed_until_its_copies_are_gone(void)
{
    static const struct report without = { .wal.listed = true };

    begin(false);
    become(A, false);
    view.pg.wal.more_logical = true;
    CU_ASSERT_EQUAL(pass(1), 0);
    view.pg.wal.more_logical = false;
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

#define UNCHANGED (void)0
#define LISTED cluster.slots.slots[0]
#define AWAITS(names, ...) CU_ASSERT_STRING_EQUAL((begin(false), streams(B, END), __VA_ARGS__, load_awaited()), names)

static void await(int32_t node_id)
{
    cluster.slots.awaited[cluster.slots.awaited_count++].directory = agreed_directory(node_id);
}

static void consumers_stop_waiting_only_for_a_standby_that_is_replaced(void)
{
    AWAITS("", view.pg.walsenders[0].streaming = false);
    AWAITS("", view.pg.walsenders[0].slot_no++);
    AWAITS("", view.pg.walsenders[0].slot_node = 0);
    AWAITS("", view.pg.state = PG_STOPPED);
    AWAITS("", view.node_id = C, await(A));
    AWAITS("", view.pg.failover_slots = false, await(B));
    AWAITS("", cluster.requirements[0] = REQUIREMENT(1, C));
    AWAITS("repmgr_slot_2", await(A));
    AWAITS("repmgr_slot_3", cluster.requirements[0].k = 0, await(C));
    AWAITS("repmgr_slot_3", cluster.requirements[0].k = 0, await(C), view.pg.failover_slots = false);
}

/* B has just become an awaited standby, and the settings name it. */
static void begin_awaiting(void)
{
    begin(true);
    streams(B, END);
    CU_ASSERT(pass(1) == 1 && load_awaited()[0]);
}

#define COVERS(...) (begin_awaiting(), __VA_ARGS__, (void)pass(3), cluster.slots.awaited[0].covers)

static void a_standby_covers_only_from_settings_that_are_in_force(void)
{
    CU_ASSERT(COVERS(UNCHANGED) && !COVERS(view.pg.conf_loaded = false) && !COVERS(view.acting = ACT_CONFIGURE));
    CU_ASSERT(!COVERS(view.pg.walsender_count = 0));
    begin_awaiting();
    view.pg.from_files = true;
    (void)pass(3);
    view.pg.from_files = false;
    CU_ASSERT_EQUAL(pass(1), 0); /* the first status shows the settings, and only the next one the end of WAL */
    view.pg.walsenders[0].flushed.at--;
    CU_ASSERT_EQUAL(pass(1), 0);
    view.pg.walsenders[0].flushed.at++;
    view.pg.end.at += 100;
    CU_ASSERT(pass(1) == 1 && cluster.slots.awaited[0].covers);
    CU_ASSERT(pass(3) == 0 && cluster.slots.awaited[0].covers);
}

#define STILL_AWAITED(seconds, ...)                                                                                    \
    (begin_awaiting(), __VA_ARGS__, (void)pass(seconds), cluster.slots.awaited_count == 1)

static void a_standby_is_awaited_while_it_may_return(void)
{
    CU_ASSERT(STILL_AWAITED(9, view.pg.walsender_count = 0, view.pg.stopping = true));
    CU_ASSERT(STILL_AWAITED(9, view.pg.walsender_count = 0, view.primary_since_us += 20 * SECOND));
    CU_ASSERT(STILL_AWAITED(1, view.pg.end.at *= 2) && !STILL_AWAITED(1, view.pg.failover_slots = false));
    CU_ASSERT(!STILL_AWAITED(1, view.pg.failover_slots = false, view.pg.wal.slot_count = cluster.slots.count = 0));
    begin(false);
    streams(B, END);
    CU_ASSERT_EQUAL(pass(1), 0);
    begin(true);
    streams(A, END);
    CU_ASSERT_EQUAL(pass(1), 0);
}

#define LISTS(...) (agreed_four(&cluster, 1), become(A, true), __VA_ARGS__, pass(1) == 1)

static void only_the_serving_primary_lists_its_slots(void)
{
    CU_ASSERT(LISTS(UNCHANGED) && LISTS(view.pg.failover_slots = false, view.pg.lost_slot[0] = 's'));
    CU_ASSERT(!LISTS(view.node_id = B) && !LISTS(cluster.primary.phase = PRIMARY_ELECTED));
    CU_ASSERT(!LISTS(view.pg.state = PG_STANDBY) && !LISTS(view.pg.wal.known = false));
    struct node_turn turn = { .cluster = &cluster, .view = &view, .self = &cluster.members[0], .plan = &plan };
    become(A, true);
    plan.command_count = 1;
    logical_list_slots(&turn);
    CU_ASSERT_EQUAL(plan.command_count, 1);
}

static void each_change_of_a_slot_is_listed(void)
{
    begin(false);
    view.pg.wal.slots[0].failover = false;
    CU_ASSERT(pass(1) == 1 && !LISTED.failover);
    view.pg.wal.slots[0].synced = true;
    CU_ASSERT(pass(1) == 1 && LISTED.synced);
    cluster.slots.exposed = true;
    CU_ASSERT(pass(1) == 1 && LISTED.ahead);
    become(A, false);
    CU_ASSERT(pass(1) == 1 && cluster.slots.count == 0); /* no standby has copied it */
    begin_awaiting();
    view.pg.walsender_count = 0;
    view.pg.at_us += 9 * SECOND;
    streams(C, END);
    CU_ASSERT(pass(1) == 1 && directory_is(cluster.slots.awaited[0].directory, agreed_directory(C)));
}

#define AHEAD(...) (begin(false), LISTED.ahead = true, __VA_ARGS__, (void)pass(1), LISTED.ahead)

static void only_a_new_slot_ends_the_doubt_about_its_consumer(void)
{
    CU_ASSERT(AHEAD(UNCHANGED) && !AHEAD(LISTED.fate = FATE_DROPPED) && !AHEAD(become(A, false)));
    CU_ASSERT(AHEAD(LISTED.fate = FATE_LOST, cluster.slots.token.no--) && is_named(RECORD_SLOT_AHEAD));
    CU_ASSERT(AHEAD(cluster.slots.token.no--) && !is_named(RECORD_SLOT_AHEAD));
    CU_ASSERT(AHEAD(cluster.slots.token.no--, cluster.slots.exposed = true) && is_named(RECORD_SLOT_AHEAD));
    CU_ASSERT(AHEAD(LISTED.fate = FATE_LOST, become(A, false), cluster.slots.token.no--) &&
              !is_named(RECORD_SLOT_AHEAD));
    CU_ASSERT(AHEAD(become(A, false), cluster.slots.token.no--) && !is_named(RECORD_SLOT_AHEAD));
    begin(false);
    fail_over(false, true);
    CU_ASSERT(LISTED.ahead && !is_named(RECORD_SLOT_AHEAD));
}

static struct report other;

#define STAYS(state, copied, ...)                                                                                      \
    (begin(false), become(A, false), LISTED.fate = FATE_##state, LISTED.failover = (copied),                           \
     other = (struct report){ .following = true, .wal = { .listed = true, .slots = { { .name = "sales" } } } },        \
     view.reports[1] = view.reports[2] = &other, __VA_ARGS__, (void)pass(1), cluster.slots.count == 1)

static void a_missing_slot_is_listed_by_what_the_standbys_have(void)
{
    CU_ASSERT(!STAYS(DROPPED, true, UNCHANGED) && STAYS(DROPPED, true, other.wal.slot_count = 1));
    CU_ASSERT(STAYS(DROPPED, true, other.wal.listed = false));
    CU_ASSERT(STAYS(LOST, false, UNCHANGED) && STAYS(LOST, false, other.wal.slot_count = 1));
    CU_ASSERT(STAYS(LOST, false, other.wal.slot_count = other.wal.slots[0].used = true, other.following = false));
    CU_ASSERT(STAYS(PRESENT, false, other.wal.slot_count = other.wal.slots[0].used = view.pg.wal.more_logical = true));
}

static void name_after_table(void)
{
    (void)text_copy(LISTED.name, NAME_SIZE, "pg_16390_sync_16384_7");
    (void)text_copy(other.wal.slots[0].name, NAME_SIZE, LISTED.name);
}

static void a_finished_table_waits_for_no_absent_standby(void)
{
    CU_ASSERT(!STAYS(PRESENT, true, name_after_table(), view.reports[1] = NULL));
    CU_ASSERT(!STAYS(PRESENT, true, name_after_table(), other.wal.listed = false));
    CU_ASSERT(STAYS(PRESENT, true, name_after_table(), other.wal.slot_count = 1));
    /* A former primary has such a slot as its own, and drops it only because of this row. */
    CU_ASSERT(STAYS(PRESENT, true, name_after_table(), view.reports[1] = NULL, LISTED.synced = true));
    CU_ASSERT(STAYS(DROPPED, true, name_after_table(), view.reports[1] = NULL, LISTED.node_id = B));
}

static struct command listing;

#define APPLIED(result, by, ...)                                                                                       \
    CU_ASSERT((begin(false), listing = agreed_by(&cluster, by, COMMAND_SLOTS), listing.slots = cluster.slots,          \
               __VA_ARGS__, apply(listing) == APPLY_##result))

static void the_log_takes_only_a_valid_list_of_the_primary(void)
{
    APPLIED(OK, A, UNCHANGED);
    APPLIED(REFUSED, B, UNCHANGED);
    APPLIED(OK, A, cluster.slots.exposed = true);
    CU_ASSERT(!is_named(RECORD_SLOT_AHEAD) && !cluster_find_record(&cluster, A, RECORD_SLOT_LOST, 0));
    APPLIED(REFUSED, A, listing.slots.token.no--);
    APPLIED(REFUSED, A, listing.slots.slots[0].name[0] = '/');
    APPLIED(REFUSED, A, listing.slots.slots[listing.slots.count++] = LISTED);
    APPLIED(OK, A, listing.slots.slots[0].fate = LISTED.fate = FATE_LOST);
    CU_ASSERT(!is_named(RECORD_SLOT_LOST));
    APPLIED(OK, A, listing.slots.slots[0].fate = FATE_LOST, cluster.slots.count = 0);
    CU_ASSERT(!is_named(RECORD_SLOT_LOST));
    APPLIED(OK, A, listing.slots.slots[0].ahead = true, cluster.slots.count = 0);
    CU_ASSERT(!is_named(RECORD_SLOT_AHEAD));
}

static void a_slot_that_exists_is_not_forgotten(void)
{
    begin(false);
    CU_ASSERT(forget("sales", cluster.slots.version) == APPLY_OK && LISTED.fate == FATE_PRESENT);
    cluster.format = 7;
    for (struct slot_list *list = &cluster.slots; list->count < FEW_SLOTS; list->count++)
        (void)text_print(list->slots[list->count].name, NAME_SIZE, "slot_%" PRIu32, list->count);
    CU_ASSERT_EQUAL(forget("other", cluster.slots.version), APPLY_REFUSED);
    CU_ASSERT_EQUAL(forget("sales", cluster.slots.version), APPLY_OK);
}

static bool exposes(enum operation_kind kind, int32_t winner, bool written_off)
{
    begin(!written_off);
    cluster.operation.kind = kind;
    cluster.operation.overrides.written_off = written_off;
    rules_slots_elect(&cluster, agreed_directory(winner));
    return cluster.slots.exposed;
}

static void only_a_failover_to_other_data_exposes_the_consumers(void)
{
    CU_ASSERT(exposes(OPERATION_FAILOVER, B, false) && exposes(OPERATION_FAILOVER, B, true));
    CU_ASSERT(!exposes(OPERATION_SWITCHOVER, B, false) && !exposes(OPERATION_FAILOVER, A, false));
}

static void the_list_follows_a_removal_and_a_new_slot(void)
{
    begin_awaiting();
    cluster.slots.awaited[0].directory.no = 77; /* of a member that was removed */
    CU_ASSERT(pass(1) == 1 && directory_is(cluster.slots.awaited[0].directory, agreed_directory(B)));
    begin(false);
    view.pg.wal.slots[0].name[0] = 'm';
    LISTED.failover = false;
    CU_ASSERT(pass(1) == 1 && cluster.slots.count == 1 && LISTED.name[0] == 'm');
    cluster.slots.token.no--;
    CU_ASSERT(pass(1) == 1 && token_is(cluster.slots.token, cluster.token));
}

static void a_standby_does_not_cover_by_the_settings_of_an_older_list(void)
{
    begin_awaiting();
    view.pg.walsenders[0].flushed.at--;
    CU_ASSERT_EQUAL(pass(3), 0);
    view.pg.walsenders[0].flushed.at++;
    cluster.slots.version++;
    struct node_turn turn = { .cluster = &cluster, .view = &view, .self = &cluster.members[0], .plan = &plan };
    logical_list_slots(&turn);
    CU_ASSERT_EQUAL(plan.command_count, 0);
}

static void a_full_list_names_all_lost_slots_before_it_takes_a_new_one(void)
{
    begin(false);
    for (uint32_t i = 0; i < FEW_SLOTS; i++) {
        cluster.slots.slots[i] = (struct listed_slot){ .failover = true };
        (void)text_print(cluster.slots.slots[i].name, NAME_SIZE, "slot_%02" PRIu32, i);
    }
    cluster.slots.count = FEW_SLOTS;
    cluster.format = 7;
    cluster.slots.token.no--;
    const uint64_t records = cluster.record_count;
    CU_ASSERT(pass(1) == 1 && cluster.slots.count == FEW_SLOTS && !slot_list_find(&cluster.slots, "sales"));
    CU_ASSERT(cluster.slots.slots[FEW_SLOTS - 1].fate == FATE_LOST);
    CU_ASSERT(cluster.record_count > records + 1); /* the names do not fit into one event */
    cluster.format = SLOTS_FORMAT;
    CU_ASSERT(pass(1) == 1 && cluster.slots.count == FEW_SLOTS + 1 && slot_list_find(&cluster.slots, "sales"));
}

static void a_client_without_a_slot_is_no_standby(void)
{
    begin(false);
    streams(B, END);
    streams(C, END);
    view.pg.walsenders[1].slot_node = 0;
    CU_ASSERT_STRING_EQUAL(load_awaited(), "repmgr_slot_2");
}

static void a_pause_leaves_a_list_without_awaited_standbys_alone(void)
{
    begin(false);
    const uint64_t version = cluster.slots.version;
    CU_ASSERT_EQUAL(apply(agreed_pause(&cluster, W, PAUSE_ON)), APPLY_OK);
    CU_ASSERT_EQUAL(cluster.slots.version, version);
}

static void a_list_from_a_stranger_is_refused(void)
{
    char reason[TEXT_SIZE];

    begin(false);
    struct command command = agreed_by(&cluster, A, COMMAND_SLOTS);
    command.slots = cluster.slots;
    command.raft_id = 77;
    CU_ASSERT_EQUAL(rules_slots(&cluster, &command, reason), APPLY_REFUSED);
}

#define COPY view.pg.wal.slots[0]
#define SKIPS(...)                                                                                                     \
    (begin(false), cluster.token.no = cluster.primary.token.no += 2, cluster.slots.token.no++, LISTED.node_id = B,     \
     COPY.by_extension = true, __VA_ARGS__, (void)pass(3), LISTED.ahead)

static void a_copy_of_the_extension_is_named_unless_it_is_decodable(void)
{
    CU_ASSERT_FATAL(SKIPS(UNCHANGED) && is_named(RECORD_SLOT_AHEAD));
    CU_ASSERT(strstr(cluster_find_record(&cluster, A, RECORD_SLOT_AHEAD, 0)->text, "pg_failover_slots") != NULL);
    CU_ASSERT(forget("sales", cluster.slots.version) == APPLY_OK && pass(3) == 0 && !LISTED.ahead);
    CU_ASSERT(!SKIPS(COPY.decodable = true) && !is_named(RECORD_SLOT_AHEAD));
    CU_ASSERT(!SKIPS(COPY.by_extension = false));
    CU_ASSERT(!SKIPS(LISTED.node_id = A));
    CU_ASSERT(SKIPS(LISTED.node_id = A, LISTED.fate = FATE_LOST));
    CU_ASSERT(SKIPS(COPY.decodable = true, cluster.slots.token.no--));
    CU_ASSERT(!SKIPS(cluster.slots.token.no++));
    CU_ASSERT(!SKIPS(view.unseen = ACT_PROMOTE) && !token_is(cluster.slots.token, cluster.token));
}

static void a_doubted_copy_goes_and_stays_reported(void)
{
    CU_ASSERT(!SKIPS(COPY.decodable = true) && !logical_would_mislead(&cluster, &view, &COPY));
    CU_ASSERT(SKIPS(view.pg.version_number = 150018) && logical_would_mislead(&cluster, &view, &COPY));
    COPY.by_extension = false;
    CU_ASSERT_FALSE(logical_would_mislead(&cluster, &view, &COPY));
    view.pg.wal.slot_count = 0;
    (void)pass(3);
    CU_ASSERT(cluster.slots.count == 1 && LISTED.fate == FATE_LOST && is_named(RECORD_SLOT_LOST));
}

static const struct unit_test tests[] = {
    { "a doubted copy of the extension goes, and stays reported", a_doubted_copy_goes_and_stays_reported },
    { "a copy of the extension is named unless it is decodable",
      a_copy_of_the_extension_is_named_unless_it_is_decodable },
    { "the list follows a removal and a new slot", the_list_follows_a_removal_and_a_new_slot },
    { "a standby does not cover by the settings of an older list",
      a_standby_does_not_cover_by_the_settings_of_an_older_list },
    { "a full list names all lost slots before it takes a new one",
      a_full_list_names_all_lost_slots_before_it_takes_a_new_one },
    { "consumers stop waiting only for a standby that is replaced",
      consumers_stop_waiting_only_for_a_standby_that_is_replaced },
    { "a standby covers only from settings that are in force", a_standby_covers_only_from_settings_that_are_in_force },
    { "a standby is awaited while it may return", a_standby_is_awaited_while_it_may_return },
    { "only the serving primary lists its slots", only_the_serving_primary_lists_its_slots },
    { "each change of a slot is listed", each_change_of_a_slot_is_listed },
    { "only a new slot ends the doubt about its consumer", only_a_new_slot_ends_the_doubt_about_its_consumer },
    { "a missing slot is listed by what the standbys have", a_missing_slot_is_listed_by_what_the_standbys_have },
    { "a finished table waits for no absent standby", a_finished_table_waits_for_no_absent_standby },
    { "the log takes only a valid list of the primary", the_log_takes_only_a_valid_list_of_the_primary },
    { "a slot that exists is not forgotten", a_slot_that_exists_is_not_forgotten },
    { "only a failover to other data exposes the consumers", only_a_failover_to_other_data_exposes_the_consumers },
    { "nothing is listed needlessly", nothing_is_listed_needlessly },
    { "a dropped slot is listed until its copies are gone", a_dropped_slot_is_listed_until_its_copies_are_gone },
    { "a lost slot is named until it is back or forgotten", a_lost_slot_is_named_until_it_is_back_or_forgotten },
    { "a slot that is read on a standby is not lost", a_slot_that_is_read_on_a_standby_is_not_lost },
    { "only an accepted loss exposes a synchronous cluster", only_an_accepted_loss_exposes_a_synchronous_cluster },
    { "consumers wait for at least k standbys", consumers_wait_for_at_least_k_standbys },
    { "with async consumers wait for streaming candidates", with_async_consumers_wait_for_streaming_candidates },
    { "with async the winner must cover the consumers", with_async_the_winner_must_cover_the_consumers },
    { "with async a pause releases the consumers", with_async_a_pause_releases_the_consumers },
    { "a client without a slot is no standby", a_client_without_a_slot_is_no_standby },
    { "a pause leaves a list without awaited standbys alone", a_pause_leaves_a_list_without_awaited_standbys_alone },
    { "a list from a stranger is refused", a_list_from_a_stranger_is_refused },
};
const struct unit_suite suite_logical_primary = UNIT_SUITE("logical_primary", tests);
