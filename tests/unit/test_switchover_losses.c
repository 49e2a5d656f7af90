/* test_switchover_losses.c - what a switchover would lose, and how the cluster remembers that it is accepted. */
#include "core/operate/switchover_losses.h"

#include "core/settings/manifest.h"
#include "unit.h"

#define SLOTS (1U << LOSS_SLOTS)
#define UNLOGGED (1U << LOSS_UNLOGGED)

static struct report primary, target;

static void finds_what_the_target_lacks(void)
{
    struct reported_slot *slot = &primary.wal.slots[0];

    primary.wal.listed = target.wal.listed = true;
    CU_ASSERT_EQUAL(switchover_losses_find(NULL, &target, false), 0);
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, false), 0);
    primary.wal.slot_count = 1;
    *slot = (struct reported_slot){ .name = "orders", .from = { 1 } };
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, false), 0); /* a physical one */
    slot->logical = true;
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, NULL, true), SLOTS);
    slot->from.at = 0; /* it has been invalidated */
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, false), 0);
    slot->from.at = 1;
    slot->failover = true;
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, false), SLOTS);
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, true), 0);
    target.wal.slots[target.wal.slot_count++] = *slot;
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, false), 0);
    primary.version_number = 160009; /* the copy is that of pg_failover_slots */
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, true), SLOTS);
    primary.version_number = 170005;
    problems_add(&primary.problems, PROBLEM_UNLOGGED_TABLES, "in database app");
    CU_ASSERT_EQUAL(switchover_losses_find(&primary, &target, false), UNLOGGED);
}

static void reads_only_its_own_names(void)
{
    static struct shared_parameters shared;
    uint32_t bits = 1;

    CU_ASSERT(losses_read_of_switchover("none", &bits, NULL) == 0 && bits == 0);
    CU_ASSERT(losses_read_of_switchover("slots,unlogged", &bits, NULL) == 0 && bits == (SLOTS | UNLOGGED));
    CU_ASSERT_STRING_EQUAL(losses_text(bits).text, "unlogged,slots");
    CU_ASSERT_EQUAL(losses_read_of_switchover("origins", &bits, NULL), -ERR_USAGE);
    CU_ASSERT_EQUAL(losses_read_of_switchover("all", &bits, NULL), -ERR_USAGE);
    CU_ASSERT_EQUAL(losses_accepted_in(&shared), 0);
    CU_ASSERT(shared_set(&shared, ACCEPTED_LOSSES_PARAMETER, "slots"));
    CU_ASSERT_EQUAL(losses_accepted_in(&shared), SLOTS);
    CU_ASSERT(shared_set(&shared, ACCEPTED_LOSSES_PARAMETER, "slots,future"));
    CU_ASSERT_EQUAL(losses_accepted_in(&shared), 0);
    CU_ASSERT_FALSE(manifest_is_parameter(ACCEPTED_LOSSES_PARAMETER));
}

static const struct unit_test tests[] = {
    { "a loss is what the target lacks, and a restart would keep", finds_what_the_target_lacks },
    { "only the names of a switchover's losses are accepted", reads_only_its_own_names },
};

const struct unit_suite suite_switchover_losses = UNIT_SUITE("switchover_losses", tests);
