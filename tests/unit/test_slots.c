/* test_slots.c - the orders for replication slots, and what status says about slots and the archive. G7.10, G8. */
#include "unit.h"

#include "core/node/care/slots.h"
#include "core/node/care/wal_care.h"
#include "core/node/facts/others_wal.h"
#include "core/node/facts/slots.h"
#include "core/node/observe/observe.h"
#include "core/node/report/wal_report.h"
#include "node_views.h"

#define MB (UINT64_C(1) << 20)
#define END (1000 * MB)
#define SLOT_OF_C "repmgr_slot_3"

static struct cluster cluster;
static struct node_view view;
static struct report primary;
static struct slot_plan plan;
static bool urgent;

/* A is the primary. This node has WAL from 700 MB to 1000 MB, and room for 700 MB of it. */
static void begin_as(int32_t node_id)
{
    active(&cluster);
    view = (struct node_view){ .node_id = node_id, .primary = node_id == A ? NULL : &primary };
    primary = (struct report){ .node_id = A, .token = cluster.token, .pg_state = PG_PRIMARY, .wal.listed = true };
    view.pg.state = node_id == A ? PG_PRIMARY : PG_STANDBY;
    view.pg.at_us = NOW;
    view.pg.timeline.no = 3;
    view.pg.end.at = view.pg.replayed.at = END;
    view.pg.wal = (struct wal_status){ .known = true, .slots_max = 10, .keep_bytes = -1 };
    view.pg.wal.room = (struct wal_room){ .total_bytes = 2000 * MB,
                                          .free_bytes = 656 * MB,
                                          .wal_bytes = 300 * MB,
                                          .segment_bytes = 16 * MB,
                                          .checkpoint_bytes = 64 * MB,
                                          .oldest = { 700 * MB },
                                          .redo = { 980 * MB } };
}

static void shrink_limit_to_100_mb(void)
{
    view.pg.wal.room.free_bytes = 56 * MB;
}

static struct slot_status *has(const char *name, uint64_t from_mb)
{
    struct slot_status *slot = &view.pg.wal.slots[view.pg.wal.slot_count++];

    *slot = (struct slot_status){ .kind = slot_kind_of(name), .from = { from_mb * MB }, .idle_since_us = NOW - SECOND };
    (void)text_copy(slot->name, sizeof slot->name, name);
    return slot;
}

static struct slot_status *has_copy(const char *name, uint64_t from_mb)
{
    struct slot_status *slot = has(name, from_mb);

    slot->shared = true;
    view.pg.wal.shared_count++;
    return slot;
}

static struct reported_slot *lists(struct report *report, const char *name, uint64_t from_mb)
{
    struct reported_slot *slot = &report->wal.slots[report->wal.slot_count++];

    *slot = (struct reported_slot){ .from = { from_mb * MB } };
    (void)text_copy(slot->name, sizeof slot->name, name);
    return slot;
}

static void c_streams_at(uint64_t mb)
{
    primary.walsender_count = 1;
    primary.walsenders[0].node_id = C;
    primary.walsenders[0].streaming = true;
    primary.walsenders[0].flushed.at = mb * MB;
}

static uint32_t place_of(int32_t node_id)
{
    return (uint32_t)(cluster_member(&cluster, node_id) - cluster.members);
}

static struct slot_order order_for(const char *name)
{
    urgent = slots_plan(&cluster, &view, NOW, &plan);
    for (uint32_t i = 0; i < plan.count; i++)
        if (strcmp(plan.orders[i].name, name) == 0)
            return plan.orders[i];
    return (struct slot_order){ .deed = SLOT_KEEP };
}

static bool is_ordered(const char *name, enum slot_deed deed, uint64_t to_mb)
{
    struct slot_order order = order_for(name);

    return order.deed == deed && order.to.at == to_mb * MB;
}

static bool has_problem(enum problem_name name)
{
    static struct problems problems;

    problems.count = 0;
    wal_report_problems(&cluster, &view, &problems);
    return problems_named(&problems, name) != NULL;
}

static bool says(const char *text)
{
    static struct problems problems;

    problems.count = 0;
    wal_report_problems(&cluster, &view, &problems);
    for (uint32_t i = 0; i < problems.count; i++)
        if (strstr(problems.list[i].text, text))
            return true;
    return false;
}

static void a_standby_keeps_wal_for_nodes_that_are_away(void)
{
    begin_as(B);
    (void)has("repmgr_slot_1", 710);
    (void)has(SLOT_OF_C, 710);
    CU_ASSERT(is_ordered("repmgr_slot_1", SLOT_ADVANCE, 1000) && is_ordered(SLOT_OF_C, SLOT_KEEP, 0) && !urgent);
    CU_ASSERT(has_problem(PROBLEM_SLOT_HOLDS_WAL) && says("repmgr_slot_3") && says("rmctl member remove") &&
              !says("repmgr_slot_1"));
    c_streams_at(900);
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_ADVANCE, 900) && !says(""));
    view.primary = NULL;
    CU_ASSERT(is_ordered("repmgr_slot_1", SLOT_KEEP, 0) && is_ordered(SLOT_OF_C, SLOT_KEEP, 0));
}

static bool frees_wal(void)
{
    (void)slots_plan(&cluster, &view, NOW, &plan);
    return slots_plan_frees_wal(&view.pg.wal, &plan);
}

static void a_move_that_frees_a_segment_comes_sooner(void)
{
    begin_as(B);
    struct slot_status *slot = has("repmgr_slot_1", 992);
    CU_ASSERT(is_ordered("repmgr_slot_1", SLOT_ADVANCE, 1000) && !frees_wal());
    slot->from.at--;
    CU_ASSERT(frees_wal());

    begin_as(A);
    slot = has(SLOT_OF_C, 990);
    slot->active = true;
    struct slot_status *rewind = has(REWIND_SLOT, 976);
    CU_ASSERT(!frees_wal());
    rewind->from.at--;
    CU_ASSERT(frees_wal());
    slot->from = view.pg.wal.room.redo; /* that node lacks the checkpoint */
    CU_ASSERT(!frees_wal());
}

static void a_moved_slot_holds_no_xmin(void)
{
    begin_as(B);
    has(SLOT_OF_C, 900)->holds_xmin = true;
    c_streams_at(800);
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_PLACE, 900) && urgent);

    begin_as(A);
    struct slot_status *slot = has(SLOT_OF_C, 900);
    slot->holds_xmin = true;
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_KEEP, 0)); /* it may connect again in a moment */
    view.cascaded[place_of(C)].at = 950 * MB;
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_PLACE, 950));
    view.cascaded[place_of(C)].at = 0;
    slot->idle_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_PLACE, 0));
    slot->active = true;
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_KEEP, 0));
}

static void slots_are_given_up_beyond_the_limit(void)
{
    for (int32_t node_id = A; node_id <= B; node_id++) {
        begin_as(node_id);
        (void)has(SLOT_OF_C, 710);
        (void)has("repmgr_slot_9", 710);
        (void)has("repmgr_slot_8", 950);
        (void)has("theirs", 710);
        CU_ASSERT(is_ordered("repmgr_slot_9", SLOT_KEEP, 0) && !plan.checkpoint && says("register its host"));
        shrink_limit_to_100_mb();
        CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_EMPTY, 0) && is_ordered("repmgr_slot_9", SLOT_DROP, 0));
        CU_ASSERT(is_ordered("repmgr_slot_8", SLOT_KEEP, 0) && is_ordered("theirs", SLOT_KEEP, 0));
        CU_ASSERT(urgent && plan.checkpoint && plan.keep_bytes <= 100 * MB && plan.keep_bytes >= 90 * MB);
    }
}

static void passing_files_cost_no_slot(void)
{
    struct wal_room *room = &view.pg.wal.room;

    begin_as(A);
    view.pg.wal.keep_bytes = 650 * MB;
    has("theirs", 710)->kind = SLOT_LOGICAL;
    room->free_bytes = 200 * MB;
    CU_ASSERT(is_ordered("theirs", SLOT_KEEP, 0) && plan.keep_bytes == 650 * MB);
    room->free_bytes = MB;
    room->passing_bytes = 655 * MB;
    CU_ASSERT(is_ordered("theirs", SLOT_KEEP, 0) && plan.keep_bytes == 650 * MB);
    room->passing_bytes = 100 * MB;
    CU_ASSERT(is_ordered("theirs", SLOT_KEEP, 0) && plan.keep_bytes < 150 * MB);
}

static void a_lost_slot_holds_wal_again_when_its_node_reports(void)
{
    begin_as(A);
    struct slot_status *slot = has(SLOT_OF_C, 900);
    slot->lost = true;
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_EMPTY, 0));
    *slot = (struct slot_status){ .name = SLOT_OF_C, .idle_since_us = NOW - SLOT_IDLE_US };
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_KEEP, 0) && has_problem(PROBLEM_MEMBER_SLOT_LOST));
    view.reports[place_of(C)] = &primary;
    CU_ASSERT(is_ordered(SLOT_OF_C, SLOT_RENEW, 0));
    CU_ASSERT_FALSE(has_problem(PROBLEM_SLOT_INVALIDATED));
    has("backup", 900)->lost = true;
    CU_ASSERT(has_problem(PROBLEM_SLOT_INVALIDATED));
}

static void a_standby_copies_the_primarys_physical_slots(void)
{
    begin_as(B);
    struct reported_slot *original = lists(&primary, "backup", 800);
    (void)lists(&primary, "unused", 0);
    (void)lists(&primary, "x'y", 800);
    lists(&primary, "feed", 800)->logical = true;
    CU_ASSERT(is_ordered("backup", SLOT_PLACE, 800) && order_for("backup").shared);
    CU_ASSERT(is_ordered("unused", SLOT_EMPTY, 0) && plan.count == 2);
    view.pg.wal.slots_max = 0;
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0));

    (void)has_copy("backup", 800);
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0) && !urgent);
    original->from.at = 900 * MB;
    CU_ASSERT(is_ordered("backup", SLOT_ADVANCE, 900) && !urgent);
    original->from.at = 100 * MB;
    CU_ASSERT(is_ordered("backup", SLOT_PLACE, 700));
    original->from.at = 0;
    CU_ASSERT(is_ordered("backup", SLOT_EMPTY, 0));
}

static void a_copy_that_gave_wal_up_does_not_go_back(void)
{
    begin_as(B);
    shrink_limit_to_100_mb();
    (void)lists(&primary, "backup", 710);
    struct slot_status *slot = has_copy("backup", 710);
    CU_ASSERT(is_ordered("backup", SLOT_ADVANCE, 950) && plan.checkpoint);
    slot->from.at = 950 * MB;
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0) && !urgent);
}

static void only_copies_go_with_the_primarys_slot(void)
{
    begin_as(B);
    struct slot_status *slot = has_copy("backup", 800);
    (void)has("local", 800);
    CU_ASSERT(is_ordered("backup", SLOT_DROP, 0) && is_ordered("local", SLOT_KEEP, 0));
    primary.wal.more_slots = true;
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0) && order_for("backup").shared);
    primary.wal = (struct wal_report){ 0 }; /* its server has stopped, or its program is older */
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0));
    primary.wal.listed = true;
    primary.token.no--;
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0));
    primary.token.no++;
    slot->used = true;
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0) && !order_for("backup").shared);
}

static void the_primarys_slot_follows_a_client_of_a_standby(void)
{
    static struct report standby = { .following = true };

    begin_as(A);
    struct slot_status *slot = has("backup", 800);
    CU_ASSERT(order_for("backup").shared && urgent);
    slot->idle_since_us = NOW - SLOT_IDLE_US;
    view.reports[place_of(B)] = &standby;
    struct reported_slot *there = lists(&standby, "backup", 900);
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0));
    there->used = true;
    CU_ASSERT(is_ordered("backup", SLOT_ADVANCE, 900));
    slot->used = true; /* each server has a client of its own */
    CU_ASSERT(is_ordered("backup", SLOT_KEEP, 0));
}

static void wal_that_is_not_archived_is_kept(void)
{
    struct archive_status *archive = &view.pg.wal.archive;

    begin_as(B);
    *archive = (struct archive_status){ .mode = ARCHIVE_ON, .mark = { .timeline = { 1 }, .wal = { 800 * MB } } };
    (void)has(REWIND_SLOT, 900);
    CU_ASSERT(is_ordered(ARCHIVE_SLOT, SLOT_PLACE, 800) && is_ordered(REWIND_SLOT, SLOT_DROP, 0));
    (void)has(ARCHIVE_SLOT, 720);
    CU_ASSERT(is_ordered(ARCHIVE_SLOT, SLOT_ADVANCE, 800));
    archive->mark.wal.at = 672 * MB; /* from before the clone */
    archive->lacks_since_us = NOW - 5 * SECOND;
    CU_ASSERT(is_ordered(ARCHIVE_SLOT, SLOT_PLACE, 672) && plan.fetch_from.at == 672 * MB);
    archive->mark.wal.at = 100 * MB;
    CU_ASSERT(is_ordered(ARCHIVE_SLOT, SLOT_PLACE, 700) && plan.fetch_from.at == 0);
    view.pg.state = PG_PRIMARY;
    CU_ASSERT(is_ordered(ARCHIVE_SLOT, SLOT_KEEP, 0));
    archive->own = true;
    archive->mark.timeline = view.pg.timeline;
    CU_ASSERT(is_ordered(ARCHIVE_SLOT, SLOT_DROP, 0));
}

static void only_the_maker_of_a_mark_reports_it(void)
{
    begin_as(B);
    view.pg.wal.archive.mark.timeline.no = 1;
    primary.wal = (struct wal_report){ 0 };
    wal_report_make(&view.pg, &primary.wal);
    CU_ASSERT_EQUAL(wal_report_heard_mark(&view)->timeline.no, 0); /* it does not archive */
    view.pg.wal.archive.mode = ARCHIVE_ON;
    wal_report_make(&view.pg, &primary.wal);
    CU_ASSERT_PTR_NULL(wal_report_heard_mark(&view));
    view.pg.wal.archive.own = true;
    wal_report_make(&view.pg, &primary.wal);
    CU_ASSERT_EQUAL(wal_report_heard_mark(&view)->timeline.no, 1);
}

static void a_server_that_may_have_other_wal_keeps_its_mark(void)
{
    begin_as(B);
    view.pg.wal.archive.mark = (struct archive_mark){ .timeline = { 3 }, .wal = { 800 * MB } };
    primary.wal = (struct wal_report){ .archives = true, .archive = { .timeline = { 4 }, .wal = { END } } };
    wal_care_observe(&view, NOW);
    CU_ASSERT_EQUAL(view.pg.wal.archive.mark.wal.at, 800 * MB);
    view.pg.conf_present = true;
    view.pg.conf = (struct pg_conf){ .upstream = C, .token = cluster.token }; /* it copies WAL under a fence */
    wal_care_observe(&view, NOW);
    CU_ASSERT_EQUAL(view.pg.wal.archive.mark.wal.at, 800 * MB);
    view.pg.conf = (struct pg_conf){ .upstream = A, .token = cluster.token };
    wal_care_observe(&view, NOW);
    CU_ASSERT_EQUAL(view.pg.wal.archive.mark.wal.at, END);
}

static void status_names_what_endangers_the_archive(void)
{
    struct archive_status *archive = &view.pg.wal.archive;

    begin_as(A);
    *archive =
        (struct archive_status){ .mode = ARCHIVE_ON, .own = true, .failed = "F", .stalled_since_us = NOW - SECOND };
    CU_ASSERT_FALSE(says(""));
    archive->stalled_since_us = NOW - 20 * SECOND;
    CU_ASSERT(has_problem(PROBLEM_ARCHIVING_FAILS));
    archive->mark.gap_to.at = END;
    CU_ASSERT(says("new base backup"));

    begin_as(A);
    *archive = (struct archive_status){ .mode = ARCHIVE_ON, .own = true, .stalled_since_us = 1 };
    CU_ASSERT(has_problem(PROBLEM_ARCHIVING_STALLS));
    *archive = (struct archive_status){ .mode = ARCHIVE_ON, .own = true, .error = "no space" };
    CU_ASSERT(has_problem(PROBLEM_ARCHIVE_BACKLOG_FAILS));

    begin_as(B);
    archive->mark.wal.at = END;
    CU_ASSERT(has_problem(PROBLEM_ARCHIVE_MODE_OFF));
    archive->mode = ARCHIVE_ON;
    archive->lacks_since_us = NOW - SECOND;
    CU_ASSERT_FALSE(says(""));
    archive->lacks_since_us = NOW - 60 * SECOND;
    CU_ASSERT(has_problem(PROBLEM_UNARCHIVED_WAL_MISSING));
}

static void status_names_a_slot_that_is_unused_since_the_promotion(void)
{
    begin_as(A);
    view.pg.wal.room.segment_bytes = MB;
    view.pg.history = (struct history){ .count = 1, .rows = { { .timeline = { 1 }, .end = { 995 * MB } } } };
    view.primary_since_us = NOW - SECOND;
    struct slot_status *slot = has("backup", 994);
    slot->idle_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT_FALSE(says(""));
    view.primary_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT(says("--resume 0000000100000000000003E2:0000000100000000000003E2"));
    slot->from.at = 600 * MB; /* that WAL is gone */
    CU_ASSERT(says("--resume 0000000100000000000002BC:0000000100000000000002BC"));
    view.pg.wal.room.whole_from.at = 768 * MB;
    CU_ASSERT(says("--resume 000000010000000000000300:000000010000000000000300"));
    view.pg.history.rows[view.pg.history.count++] = (struct history_row){ .timeline = { 2 }, .end = { 995 * MB } };
    CU_ASSERT(says("--resume 0000000100000000000003E3:0000000300000000000003E3"));
    view.pg.history.count--;
    slot->from.at = 995 * MB; /* the old timeline has ended with a segment */
    CU_ASSERT(says("--resume 0000000100000000000003E3:0000000300000000000003E3"));
    slot->from.at++;
    CU_ASSERT_FALSE(says(""));
}

static void status_names_a_logical_slot_that_a_standby_has_left(void)
{
    begin_as(B);
    struct slot_status *slot = has("feed", 990);
    slot->kind = SLOT_LOGICAL;
    slot->idle_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT(says("pg_drop_replication_slot('feed')") && is_ordered("feed", SLOT_KEEP, 0));
    slot->synced = true;
    CU_ASSERT_FALSE(says(""));
}

static void a_left_logical_slot_goes_when_its_client_has_a_new_one(void)
{
    begin_as(B);
    view.pg.version_number = 150018;
    view.pg.history = (struct history){ .count = 1, .rows = { { { 1 }, { 995 * MB }, 0 } } };
    struct slot_status *slot = has("feed", 990);
    slot->kind = SLOT_LOGICAL;
    view.pg.timeline = cluster.primary.timeline;
    CU_ASSERT(is_ordered("feed", SLOT_KEEP, 0));
    struct reported_slot *next = lists(&primary, "feed", 992);
    next->logical = true;
    CU_ASSERT(is_ordered("feed", SLOT_KEEP, 0)); /* an extension has copied it there */
    next->from.at = 996 * MB;
    CU_ASSERT(is_ordered("feed", SLOT_DROP, 0));
    view.pg.timeline.no--; /* its last fork is an earlier one */
    CU_ASSERT(is_ordered("feed", SLOT_KEEP, 0));
    view.pg.timeline.no++;
    view.pg.version_number = 160000;
    CU_ASSERT(is_ordered("feed", SLOT_KEEP, 0));
}

static void each_slot_that_a_failover_would_lose_is_named(void)
{
    static struct report standby;
    static struct assessment members = { .count = 2 };
    struct lost_slots lost;

    begin_as(B);
    members.members[0] =
        (struct assessed){ cluster_member(&cluster, A), .report = &primary, .verdict = VERDICT_PRIMARY };
    members.members[1] = (struct assessed){ cluster_member(&cluster, B), .report = &standby, .verdict = VERDICT_READY };
    (void)lists(&primary, "backup", 900);
    lists(&primary, "plain", 900)->logical = true;
    struct reported_slot *copied = lists(&primary, "copied", 900);
    copied->logical = copied->failover = true;
    wal_report_find_lost(&cluster, &members, &lost);
    CU_ASSERT(lost.count == 3 && lost.list[0].missing_on[0] && !lost.list[1].missing_on[0] &&
              lost.list[2].missing_on[0]);
    standby.wal = primary.wal;
    wal_report_find_lost(&cluster, &members, &lost);
    CU_ASSERT(lost.count == 1 && strcmp(lost.list[0].name, "plain") == 0);
}

static void status_names_more_slots_than_are_copied(void)
{
    begin_as(A);
    for (int i = 0; i < SHARED_SLOTS_MAX; i++)
        (void)has("backup", 990);
    (void)has(SLOT_OF_C, 990);
    CU_ASSERT_FALSE(has_problem(PROBLEM_TOO_MANY_SLOTS));
    (void)has("one_more", 990);
    CU_ASSERT(has_problem(PROBLEM_TOO_MANY_SLOTS));
}

static void a_doubt_that_grows_needs_new_spare_copies(void)
{
    struct archive_status *archive = &view.pg.wal.archive;

    begin_as(B);
    primary.wal.archives = archive->has_spare = true;
    primary.wal.archive = archive->mark =
        (struct archive_mark){ .timeline = { 3 }, .doubted = "000000020000000000000031" };
    wal_care_observe(&view, NOW);
    CU_ASSERT(archive->has_spare);
    (void)text_copy(primary.wal.archive.doubted, sizeof archive->mark.doubted, "000000020000000000000030");
    wal_care_observe(&view, NOW);
    CU_ASSERT_FALSE(archive->has_spare);
}

static void a_report_lists_the_slots_of_other_programs(void)
{
    static const struct {
        struct slot_status slot;
        bool listed;
        uint64_t from;
    } rows[] = {
        { { .name = REWIND_SLOT, .kind = SLOT_OF_RAFTMGR, .from = { 300 } }, false, 0 },
        { { .name = "repmgr_slot_2", .kind = SLOT_OF_NODE, .from = { 500 } }, false, 0 },
        { { .name = "backup", .kind = SLOT_PHYSICAL, .from = { 500 } }, true, 500 },
        { { .name = "lost_backup", .kind = SLOT_PHYSICAL, .lost = true, .from = { 500 } }, true, 0 },
        { { .name = "orders", .kind = SLOT_LOGICAL, .from = { 500 } }, true, 500 },
        { { .name = "lost_orders", .kind = SLOT_LOGICAL, .lost = true }, false, 0 },
        /* The copies of a standby cluster's slot also keep the WAL for a rewind. */
        { { .name = SOURCE_SLOT_START "dr_1", .kind = SLOT_PHYSICAL, .from = { 500 } }, true, 300 },
        { { .name = SOURCE_SLOT_START "dr_2", .kind = SLOT_PHYSICAL, .from = { 200 } }, true, 200 },
    };
    static struct pg_status status = { .state = PG_PRIMARY, .wal = { .known = true, .slot_count = ARRAY_LEN(rows) } };
    struct wal_report made = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        status.wal.slots[i] = rows[i].slot;
    wal_report_make(&status, &made);
    CU_ASSERT(made.listed && !made.more_slots);
    struct wal_report essence = made;
    wal_report_keep_essence(&essence);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct reported_slot *found = slots_find_reported(&made, rows[i].slot.name);
        CU_ASSERT_EQUAL(found != NULL, rows[i].listed);
        if (!found)
            continue;
        CU_ASSERT(found->from.at == rows[i].from && found->logical == (rows[i].slot.kind == SLOT_LOGICAL));
        CU_ASSERT_EQUAL(essence.slots[found - made.slots].from.at, rows[i].from != 0);
    }
}

static void an_absent_member_keeps_its_catalog_rows(void)
{
    begin_as(A);
    struct slot_status *member = has(SLOT_OF_C, 990);
    struct slot_status *stranger = has("repmgr_slot_77", 990);
    member->holds_xmin = stranger->holds_xmin = stranger->only_catalog = true;
    member->idle_since_us = stranger->idle_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT_TRUE(is_ordered(SLOT_OF_C, SLOT_PLACE, 0) && order_for(SLOT_OF_C).keeps_catalog);
    CU_ASSERT_TRUE(is_ordered(stranger->name, SLOT_PLACE, 0) && !order_for(stranger->name).keeps_catalog);
    member->only_catalog = true;
    CU_ASSERT_TRUE(is_ordered(SLOT_OF_C, SLOT_KEEP, 0));
}

static void a_slot_of_a_forgotten_removal_is_named(void)
{
    begin_as(B);
    (void)has("repmgr_slot_1", 990);
    cluster.removed_count = REMOVED_MAX + 1;
    view.pg.at_us += 3600 * INT64_C(1000000);
    CU_ASSERT_FALSE(has_problem(PROBLEM_SLOT_OF_NO_MEMBER));
    (void)has("repmgr_slot_77", 990);
    view.pg.at_us += 3600 * INT64_C(1000000);
    CU_ASSERT(has_problem(PROBLEM_SLOT_OF_NO_MEMBER) && says("pg_drop_replication_slot('repmgr_slot_77')"));
    cluster.removed_count = REMOVED_MAX; /* no removal is forgotten, so it is the slot of a new clone */
    CU_ASSERT_FALSE(has_problem(PROBLEM_SLOT_OF_NO_MEMBER));
}

static void a_slot_of_patroni_is_named(void)
{
    begin_as(B);
    (void)text_copy(cluster.members[0].name, NAME_SIZE, "Db-1");
    has("db_1_backup", 990)->idle_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT_FALSE(says("node's name"));
    struct slot_status *slot = has("db_1", 990);
    slot->idle_since_us = NOW - SLOT_IDLE_US;
    CU_ASSERT(says("pg_drop_replication_slot('db_1')"));
    slot->used = true; /* by a backup program with that name */
    CU_ASSERT_FALSE(says("node's name"));
}

static const struct unit_test tests[] = {
    { "a doubt that grows needs new spare copies", a_doubt_that_grows_needs_new_spare_copies },
    { "status reports a slot that is unused since the promotion",
      status_names_a_slot_that_is_unused_since_the_promotion },
    { "status names more slots than standbys copy", status_names_more_slots_than_are_copied },
    { "a standby keeps WAL for nodes that are away", a_standby_keeps_wal_for_nodes_that_are_away },
    { "a move that frees a segment comes sooner", a_move_that_frees_a_segment_comes_sooner },
    { "a moved slot holds no xmin", a_moved_slot_holds_no_xmin },
    { "an absent member keeps its catalog rows", an_absent_member_keeps_its_catalog_rows },
    { "slots are given up beyond the limit", slots_are_given_up_beyond_the_limit },
    { "passing files cost no slot", passing_files_cost_no_slot },
    { "a lost slot holds WAL again when its node reports", a_lost_slot_holds_wal_again_when_its_node_reports },
    { "a standby copies the primary's physical slots", a_standby_copies_the_primarys_physical_slots },
    { "a copy that gave WAL up does not go back", a_copy_that_gave_wal_up_does_not_go_back },
    { "only copies go with the primary's slot", only_copies_go_with_the_primarys_slot },
    { "the primary's slot follows a client of a standby", the_primarys_slot_follows_a_client_of_a_standby },
    { "WAL that is not archived is kept", wal_that_is_not_archived_is_kept },
    { "each slot that a failover would lose is named", each_slot_that_a_failover_would_lose_is_named },
    { "only the maker of a mark reports it", only_the_maker_of_a_mark_reports_it },
    { "a server that may have other wal keeps its mark", a_server_that_may_have_other_wal_keeps_its_mark },
    { "a left logical slot goes when its client has a new one",
      a_left_logical_slot_goes_when_its_client_has_a_new_one },
    { "status names what endangers the archive", status_names_what_endangers_the_archive },
    { "status names a logical slot that a standby has left", status_names_a_logical_slot_that_a_standby_has_left },
    { "a report lists the slots of other programs", a_report_lists_the_slots_of_other_programs },
    { "a slot of a forgotten removal is named", a_slot_of_a_forgotten_removal_is_named },
    { "a slot of Patroni is named", a_slot_of_patroni_is_named },
};

const struct unit_suite suite_slots = UNIT_SUITE("slots", tests);
