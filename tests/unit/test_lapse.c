/* test_lapse.c - after an override of synchronous_standby_names, the log counts on no standby until END (G3.17). */
#include "unit.h"

#include "agreed_steps.h"
#include "core/log/coverage.h"
#include "core/node/memory.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;

static enum apply_result apply(struct command command)
{
    return agreed_apply(&cluster, &command);
}

static struct command lapse_by(int32_t node_id)
{
    struct command command = agreed_by(&cluster, node_id, COMMAND_LAPSE);

    command.lapse = cluster.primary.token;
    return command;
}

static bool standbys_suffice(void)
{
    const struct directory_id standbys[] = { agreed_directory(B), agreed_directory(C) };

    return requirements_met(&cluster, standbys, ARRAY_LEN(standbys));
}

static void the_requirement_must_be_met_again(void)
{
    agreed_four(&cluster, 1);
    const struct command earlier_end = agreed_end(&cluster);
    CU_ASSERT_EQUAL(apply(lapse_by(B)), APPLY_REFUSED);
    CU_ASSERT_TRUE(standbys_suffice());
    CU_ASSERT_EQUAL(apply(lapse_by(A)), APPLY_OK);
    CU_ASSERT_EQUAL(apply(lapse_by(A)), APPLY_NOTHING);
    CU_ASSERT_EQUAL(apply(earlier_end), APPLY_REFUSED);
    CU_ASSERT_TRUE(!standbys_suffice() && cluster_requirement(&cluster)->k == 1);
    CU_ASSERT_EQUAL(apply(agreed_end(&cluster)), APPLY_OK);
    CU_ASSERT_TRUE(standbys_suffice());
    CU_ASSERT_EQUAL(apply(agreed_add(&cluster, *cluster_requirement(&cluster))), APPLY_OK);
    agreed_do_fence(&cluster);
    CU_ASSERT_EQUAL(apply(lapse_by(A)), APPLY_OK);
    CU_ASSERT_FALSE(standbys_suffice());
}

static bool proposes_after(const char *overridden)
{
    struct pg_status seen = { .state = PG_PRIMARY, .at_us = NOW, .timeline = cluster.primary.timeline };

    (void)text_copy(seen.overridden, sizeof seen.overridden, overridden);
    node_observe_status(&view, &cluster, &seen, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    return plan.command_count > 0 && plan.commands[0].kind == COMMAND_LAPSE;
}

static void the_primary_proposes_until_it_has_settled(void)
{
    agreed_four(&cluster, 1);
    view = standby_view(&cluster, A, NULL);
    CU_ASSERT_FALSE(proposes_after("primary_conninfo"));
    CU_ASSERT_TRUE(proposes_after("synchronous_standby_names"));
    CU_ASSERT_TRUE(proposes_after(""));
    CU_ASSERT_EQUAL(apply(lapse_by(A)), APPLY_OK);
    CU_ASSERT_FALSE(proposes_after("synchronous_standby_names"));
    CU_ASSERT_EQUAL(apply(agreed_end(&cluster)), APPLY_OK); /* it was under way at the second override */
    CU_ASSERT_TRUE(proposes_after(""));
    CU_ASSERT_EQUAL(apply(lapse_by(A)), APPLY_OK);
    view.sync.settled = cluster.requirement_version;
    CU_ASSERT_FALSE(proposes_after(""));
    CU_ASSERT_EQUAL(apply(agreed_end(&cluster)), APPLY_OK);
    CU_ASSERT_FALSE(proposes_after(""));
}

static const struct unit_test tests[] = {
    { "the requirement must be met again", the_requirement_must_be_met_again },
    { "the primary proposes until it has settled", the_primary_proposes_until_it_has_settled },
};
const struct unit_suite suite_lapse = UNIT_SUITE("lapse", tests);
