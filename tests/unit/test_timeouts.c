/* test_timeouts.c - a set of timeouts is applied as a whole or not at all. */
#include "core/settings/timeouts.h"

#include "unit.h"

static void all_or_nothing(void)
{
    struct policy policy;
    char warning[2 * TEXT_SIZE];

    settings_policy_init(&policy);
    CU_ASSERT_EQUAL(timeouts_set(&policy, "fast", NULL), -ERR_CONFIG);
    CU_ASSERT_STRING_EQUAL(timeouts_name(&policy), "default");
    CU_ASSERT_EQUAL(timeouts_set(&policy, "vm", NULL), 0);
    CU_ASSERT(policy.lease_ttl_ms == 10000 && policy.failure_timeout_ms == 5000);
    CU_ASSERT_FALSE(settings_policy_warning(&policy, warning, sizeof warning));
    policy.raft_heartbeat_ms = 200; /* too long for the default raft_election_timeout */
    CU_ASSERT_EQUAL(timeouts_set(&policy, "default", NULL), -ERR_CONFIG);
    CU_ASSERT_STRING_EQUAL(timeouts_name(&policy), "vm");
    CU_ASSERT_EQUAL(settings_policy_set(&policy, timeouts_setting(0), "12s", NULL), 0);
    CU_ASSERT_STRING_EQUAL(timeouts_name(&policy), "custom");
}

static const struct unit_test tests[] = {
    { "all or nothing", all_or_nothing },
};

const struct unit_suite suite_timeouts = UNIT_SUITE("timeouts", tests);
