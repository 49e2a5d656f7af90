/* test_logical_advice.c - which slots of a standby status names, and which it advises to drop. */
#include "unit.h"

#include "agreed_following.h"
#include "standby_copy.h"

/* The slot has been idle for a minute. It holds no WAL unless `from` is set. */
static bool warns(enum problem_name name)
{
    view.pg.at_us = 61 * SECOND;
    view.pg.replayed.at = 9000;
    view.pg.wal.keep_bytes = -1;
    standby.problems.count = 0;
    wal_report_problems(&cluster, &view, &standby.problems);
    return problems_named(&standby.problems, name) != NULL;
}

#define HOLDS_WAL(...) (begin(FATE_PRESENT), copy->from.at = 1, __VA_ARGS__, warns(PROBLEM_SLOT_HOLDS_WAL))
#define UNUSED(fate, ...) (begin(fate), copy->synced = false, __VA_ARGS__, warns(PROBLEM_SLOT_UNUSED))

static void a_copy_is_not_blamed_for_the_wal_of_its_original(void)
{
    CU_ASSERT(!HOLDS_WAL(copy->synced = true) && HOLDS_WAL(copy->synced = false));
    CU_ASSERT(!HOLDS_WAL(copy->synced = false, copy->kind = SLOT_PHYSICAL, copy->shared = true));
    CU_ASSERT(HOLDS_WAL(view.pg.state = PG_PRIMARY));
}

static void only_an_idle_logical_slot_of_a_standby_is_called_unused(void)
{
    CU_ASSERT(UNUSED(FATE_PRESENT, copy->idle_since_us = SECOND));
    CU_ASSERT(!UNUSED(FATE_PRESENT, copy->idle_since_us = 60 * SECOND));
    CU_ASSERT(!UNUSED(FATE_PRESENT, copy->kind = SLOT_PHYSICAL));
    CU_ASSERT(!UNUSED(FATE_PRESENT, view.pg.state = PG_PRIMARY));
    CU_ASSERT(!UNUSED(FATE_PRESENT, copy->used = true));
    CU_ASSERT(!UNUSED(FATE_LOST, copy->idle_since_us = SECOND)); /* it may be the only one that is left */
    CU_ASSERT(!UNUSED(FATE_LOST, view.primary = NULL) &&
              UNUSED(FATE_LOST, view.primary = NULL, copy->failover = false));
}

static bool advises_drop(enum problem_name name)
{
    return strstr(problems_named(&standby.problems, name)->text, "pg_drop_replication_slot") != NULL;
}

static void the_last_slot_of_a_table_is_not_given_up(void)
{
    const char *const name = "pg_1_sync_2_3";

    CU_ASSERT(UNUSED(FATE_LOST, copy->failover = false) && advises_drop(PROBLEM_SLOT_UNUSED));
    CU_ASSERT(UNUSED(FATE_LOST, copy->failover = false, (void)text_copy(copy->name, NAME_SIZE, name)) &&
              !advises_drop(PROBLEM_SLOT_UNUSED));
    CU_ASSERT(UNUSED(FATE_LOST, agreed_standby_cluster(&cluster), view.primary = NULL,
                     (void)text_copy(copy->name, NAME_SIZE, name)) &&
              !advises_drop(PROBLEM_SLOT_UNUSED));
    CU_ASSERT(HOLDS_WAL(copy->synced = false, (void)text_copy(copy->name, NAME_SIZE, name)) &&
              !advises_drop(PROBLEM_SLOT_HOLDS_WAL));
}

#define OWN(...) UNUSED(FATE_PRESENT, copy->failover = false, copy->used = true, __VA_ARGS__)

static void a_slot_that_stops_the_copying_is_named(void)
{
    CU_ASSERT(OWN(UNCHANGED) && advises_drop(PROBLEM_SLOT_UNUSED) && OWN(copy->kind = SLOT_PHYSICAL));
    CU_ASSERT(!OWN(copy->active = true) && advises_drop(PROBLEM_SLOT_NOT_COPIED));
    CU_ASSERT(!OWN(original->failover = false) && !OWN(original->name[0] = 'x') && !OWN(view.primary = NULL));
    CU_ASSERT(!OWN(view.pg.conf.cascaded = true) && !OWN(cluster.members[1].replication.apply_delay_ms = 1));
    CU_ASSERT(!OWN(copy->kind = SLOT_PHYSICAL, copy->shared = true, copy->used = false));
}

#define PHYSICAL_LEFT(...)                                                                                             \
    (begin(FATE_PRESENT), agreed_standby_cluster(&cluster), view.primary = NULL,                                       \
     *copy = (struct slot_status){ .name = "barman", .kind = SLOT_PHYSICAL, .shared = true, .from = { 9000 } },        \
     __VA_ARGS__, warns(PROBLEM_SLOT_COPY_ABANDONED))

static void a_demoted_node_names_the_slot_of_a_backup_tool(void)
{
    CU_ASSERT(PHYSICAL_LEFT(UNCHANGED) && !PHYSICAL_LEFT(agreed_four(&cluster, 1)));
    CU_ASSERT(!PHYSICAL_LEFT(copy->shared = false) && !PHYSICAL_LEFT(copy->used = true));
    CU_ASSERT(!PHYSICAL_LEFT(copy->idle_since_us = 60 * SECOND) && !PHYSICAL_LEFT(copy->from.at = 0));
    CU_ASSERT(!PHYSICAL_LEFT((void)text_copy(copy->name, NAME_SIZE, SOURCE_SLOT_START "west_1")));
}

static const struct unit_test tests[] = {
    { "a copy is not blamed for the WAL of its original", a_copy_is_not_blamed_for_the_wal_of_its_original },
    { "only an idle logical slot of a standby is called unused",
      only_an_idle_logical_slot_of_a_standby_is_called_unused },
    { "the last slot of a table is not given up", the_last_slot_of_a_table_is_not_given_up },
    { "a slot that stops the copying is named", a_slot_that_stops_the_copying_is_named },
    { "a demoted node names the slot of a backup tool", a_demoted_node_names_the_slot_of_a_backup_tool },
};
const struct unit_suite suite_logical_advice = UNIT_SUITE("logical_advice", tests);
