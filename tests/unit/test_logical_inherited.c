/* test_logical_inherited.c - a delayed standby advances the copies that 0.7.0 has made, until its next start. */
#include "unit.h"

#include "core/node/decide.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/steps/retain.h"
#include "standby_view.h"

#define DELAY_MS 3600000

static struct cluster cluster;
static struct node_view view;
static struct report primary;

/* B has a delay, and its running server copies the slot of A. */
static void begin(void)
{
    agreed_four(&cluster, 1);
    cluster.format = FORMAT_OPERABLE;
    cluster.members[1].replication.apply_delay_ms = DELAY_MS;
    cluster.slots = (struct slot_list){ .token = cluster.token, .count = 1 };
    cluster.slots.slots[0] = (struct listed_slot){ .name = "sales", .failover = true };
    primary = (struct report){ .node_id = A, .token = cluster.token, .pg_state = PG_PRIMARY, .wal.listed = true };
    primary.wal.slot_count = primary.failover_slots = true;
    primary.wal.slots[0] = (struct reported_slot){ .name = "sales", .logical = true, .failover = true };
    view = standby_view(&cluster, B, &primary);
    view.pg = (struct pg_status){ .state = PG_STANDBY, .conf = { .upstream = A, .token = cluster.token } };
    view.pg.conf.apply_delay_ms = DELAY_MS;
    view.pg.conf_present = view.pg.conf.copy_slots = view.pg.receiver_streaming = view.pg.wal.known = true;
    view.pg.version_number = primary.version_number = 180000;
    view.pg.wal.slot_count = 1;
    view.pg.wal.slots[0] =
        (struct slot_status){ .name = "sales", .kind = SLOT_LOGICAL, .failover = true, .synced = true };
}

#define COPIES(...) (begin(), __VA_ARGS__, logical_copies(&cluster, &view))

static void only_a_server_that_has_copies_goes_on(void)
{
    CU_ASSERT(COPIES((void)0));
    CU_ASSERT(!COPIES(view.pg.wal.slot_count = 0));
    CU_ASSERT(!COPIES(view.pg.conf.copy_slots = false));
    CU_ASSERT(!COPIES(view.pg.conf.apply_delay_ms = 0)); /* it has just got its delay */
}

static void the_next_start_releases_them(void)
{
    static struct slot_plan plan;

    CU_ASSERT(!COPIES(view.pg.state = PG_STOPPED));
    logical_plan_start(&cluster, &view, &plan);
    CU_ASSERT(plan.count == 0 && plan.others == SLOT_MARK_OWN);
}

static const struct unit_test tests[] = {
    { "only a server that has copies goes on", only_a_server_that_has_copies_goes_on },
    { "the next start releases them", the_next_start_releases_them },
};
const struct unit_suite suite_logical_inherited = UNIT_SUITE("logical_inherited", tests);
