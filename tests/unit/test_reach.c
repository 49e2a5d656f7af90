/* test_reach.c - a member reports which members it reaches, and passes on what the others have reported. */
#include "status_world.h"

#include "unit.h"
#include "view/overview.h"

static struct world world;

static const struct overview_member *row_of(const struct overview *overview, int32_t node_id)
{
    for (uint32_t i = 0; i < overview->member_count; i++)
        if (overview->members[i].member->node_id == node_id)
            return &overview->members[i];
    return NULL;
}

static bool lists(const struct node_list *list, int32_t node_id)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->node_ids[i] == node_id)
            return true;
    return false;
}

/* What a member with these rows would say of itself. The order of its members is another one. */
static void says_it_reaches(struct report *report, int32_t own, int32_t first, int32_t second)
{
    report->reach = (struct reach){ .count = 2, .rows = { { second, false, 0 }, { first, false, 0 } } };
    for (uint32_t i = 0; i < 2; i++)
        if (report->reach.rows[i].node_id == own)
            report->reach.rows[i] = (struct reach_row){ own, true, 3, LINK_UNKNOWN };
}

static void own_row(void)
{
    static struct overview overview;

    world_make(&world);
    world_hear(&world, B, 1000)->pg_answering = false; /* its daemon answers, its server does not */
    (void)world_hear(&world, C, 60000000);             /* too old */
    world_link(&world);
    overview_make(&world.facts, &overview);
    const struct overview_member *own = row_of(&overview, W);
    CU_ASSERT(own->reaches_known && own->reaches_from == 0);
    CU_ASSERT(lists(&own->reaches, A) && lists(&own->reaches, W));
    CU_ASSERT(!lists(&own->reaches, B) && !lists(&own->reaches, C));
    CU_ASSERT_FALSE(row_of(&overview, C)->reaches_known);
}

static void rows_of_others(void)
{
    static struct overview overview;

    world_make(&world);
    says_it_reaches(world_hear(&world, A, 1000), A, A, C);
    struct report *report = world_hear(&world, B, 1000);
    says_it_reaches(report, C, B, C); /* B passes on what C says */
    (void)world_hear(&world, C, 60000000);
    world_link(&world);
    overview_make(&world.facts, &overview);
    const struct overview_member *a = row_of(&overview, A);
    CU_ASSERT(a->reaches_known && a->reaches_from == 0 && lists(&a->reaches, C) && !lists(&a->reaches, B));
    const struct overview_member *c = row_of(&overview, C);
    CU_ASSERT(c->reaches_known && c->reaches_from == B && lists(&c->reaches, B) && !lists(&c->reaches, A));
    /* This member passes on A's row in the order of its own members. */
    const struct reach *reach = &world.manager.report.reach;
    for (uint32_t i = 0; i < reach->count; i++)
        for (uint32_t j = 0; j < reach->count && reach->rows[i].node_id == A; j++)
            CU_ASSERT_EQUAL((reach->rows[i].reached >> j) & 1,
                            reach->rows[j].node_id == A || reach->rows[j].node_id == C);
}

static const struct unit_test tests[] = {
    { "a member reaches daemons that answer, with servers that accept connections", own_row },
    { "it passes on the lists of others", rows_of_others },
};

const struct unit_suite suite_reach = UNIT_SUITE("reach", tests);
