/* test_slots_rest.c - the regular pass over the slots waits only on a server at rest that has nothing to repair. */
#include "unit.h"

#include "core/node/care/slots.h"
#include "core/node/facts/slots.h"
#include "node_views.h"

static struct cluster cluster;
static struct node_view view;
static struct slot_plan plan;

static void begin_plain(void)
{
    const char *const names[] = { "repmgr_slot_2", "repmgr_slot_3", REWIND_SLOT };

    active(&cluster);
    view = (struct node_view){ .node_id = A, .pg = { .state = PG_PRIMARY, .resting = true, .wal.keep_bytes = 4096 } };
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct slot_status *slot = &view.pg.wal.slots[view.pg.wal.slot_count++];
        slot->kind = slot_kind_of(names[i]);
        (void)text_copy(slot->name, sizeof slot->name, names[i]);
    }
    plan = (struct slot_plan){ .complete = true, .keep_bytes = 4096, .count = 1, .orders[0].deed = SLOT_ADVANCE };
}

#define RESTS_AFTER(change) (begin_plain(), (change), slots_may_rest(&cluster, &view, &plan))

static void each_difference_ends_the_rest(void)
{
    CU_ASSERT(RESTS_AFTER(plan.count = 1));
    CU_ASSERT(RESTS_AFTER(plan.keep_bytes = 0));
    CU_ASSERT(RESTS_AFTER(plan.orders[0].deed = SLOT_KEEP));
    CU_ASSERT(RESTS_AFTER((view.pg.state = PG_STANDBY, view.pg.wal.slot_count--)));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.resting = false));
    CU_ASSERT_FALSE(RESTS_AFTER(view.slots_failed = true));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.wal.slots_expire = true));
    CU_ASSERT_FALSE(RESTS_AFTER(plan.complete = false));
    CU_ASSERT_FALSE(RESTS_AFTER(plan.keep_bytes = 1024));
    CU_ASSERT_FALSE(RESTS_AFTER(plan.orders[0].deed = SLOT_DROP));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.wal.slots[0].lost = true));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.wal.slots[0].name[0] = 'x'));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.wal.slot_count--));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.wal.slots[view.pg.wal.slot_count++].kind = SLOT_LOGICAL));
    CU_ASSERT_FALSE(RESTS_AFTER(view.pg.wal.slots[view.pg.wal.slot_count++].kind = SLOT_PHYSICAL));
}

static bool is_due(int64_t last_us, int64_t now_us)
{
    static struct node_plan decided;
    struct node_turn turn = {
        .cluster = &cluster, .view = &view, .self = &cluster.members[0], .now_us = now_us, .plan = &decided
    };

    view.pg.wal.known = true;
    view.slots_at_us = last_us;
    view.slots_for = node_slots(&cluster, A);
    return node_keep_slots(&turn, WHY_PRIMARY);
}

static void the_rest_lasts_two_minutes(void)
{
    begin_plain();
    CU_ASSERT(!is_due(NOW, NOW + 3 * SECOND) && !is_due(NOW, NOW + 119 * SECOND) && is_due(NOW, NOW + 120 * SECOND));
    CU_ASSERT(is_due(0, SECOND / 2)); /* the first pass, on a host that has just booted */
}

static void urgent_orders_and_old_wal_come_before_the_regular_pass(void)
{
    begin_plain();
    view.keeps_wal = true;
    CU_ASSERT(is_due(NOW, NOW + SECOND));
    begin_plain();
    view.pg.wal.room = (struct wal_room){ .segment_bytes = 1024, .redo = { 5000 } };
    view.pg.wal.slots[2].from.at = 1000;
    CU_ASSERT(!is_due(NOW, NOW + 2 * SECOND) && is_due(NOW, NOW + 3 * SECOND));
}

static void a_former_primary_keeps_wal_until_it_hears_the_mark(void)
{
    begin_plain();
    view.pg.state = PG_STANDBY;
    view.pg.end.at = 5000;
    CU_ASSERT(((void)slots_plan(&cluster, &view, NOW, &plan), !plan.keeps_wal));
    view.pg.wal.archive.own = true;
    CU_ASSERT(((void)slots_plan(&cluster, &view, NOW, &plan), plan.keeps_wal));
}

static const struct unit_test tests[] = {
    { "each difference ends the rest", each_difference_ends_the_rest },
    { "the rest lasts two minutes", the_rest_lasts_two_minutes },
    { "urgent orders and old WAL come before the regular pass",
      urgent_orders_and_old_wal_come_before_the_regular_pass },
    { "a former primary keeps WAL until it hears the mark", a_former_primary_keeps_wal_until_it_hears_the_mark },
};
const struct unit_suite suite_slots_rest = UNIT_SUITE("slots_rest", tests);
