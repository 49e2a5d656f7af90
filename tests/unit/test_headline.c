/* test_headline.c - rmctl, the status object and the metrics agree on the verdict and on the names of problems. */
#include <stdlib.h>

#include "base/json_text.h"
#include "cli/show/status_headline.h"
#include "http/metrics.h"
#include "status_world.h"
#include "view/status_json.h"

static struct world world;

static bool all_judge(enum headline_level level)
{
    AUTO(status) status = { 0 };

    world_link(&world);
    json_auto_t *json = status_json(&world.facts);
    const json_t *verdict = json_object_get(json, "verdict");
    status_read(json, &status);
    const struct headline headline = status_headline(&status);
    return headline.level == level && strcmp(json_text(json_object_get(verdict, "text")), headline.text) == 0 &&
           strcmp(json_text(json_object_get(verdict, "level")), headline_level_name(level)) == 0;
}

static void the_gravest_problem_decides(void)
{
    world_make(&world);
    struct problems *problems = &world_hear(&world, C, 0)->problems;
    problems_add(problems, PROBLEM_OLD_DATA_KEPT, "one");
    CU_ASSERT(all_judge(LEVEL_WELL));
    world.manager.cluster.pause = PAUSE_ON;
    CU_ASSERT(all_judge(LEVEL_AT_RISK));
    problems_add(problems, PROBLEM_SLOT_UNUSED, "two");
    CU_ASSERT(all_judge(LEVEL_TROUBLED));
    problems_add(problems, PROBLEM_COMMITS_LOST, "three");
    CU_ASSERT(all_judge(LEVEL_CRITICAL));
}

static void each_outage_is_critical(void)
{
    for (uint32_t i = 0; i < HINDRANCE_COUNT; i++) {
        world_make(&world);
        world_hear(&world, A, 0)->service.hindered = 1U << i;
        CU_ASSERT(all_judge(LEVEL_CRITICAL));
    }
    agreed_do_fence(&world.manager.cluster);
    CU_ASSERT(all_judge(LEVEL_CRITICAL));
    world.facts.down = true;
    CU_ASSERT(all_judge(LEVEL_CRITICAL));
}

static void a_name_has_one_series(void)
{
    static const char series[] = "problem=\"slot_unused\",severity=\"warning\",member=\"node3\"} 1\n";

    world_make(&world);
    struct problems *problems = &world_hear(&world, C, 0)->problems;
    problems_add(problems, PROBLEM_SLOT_UNUSED, "one");
    problems_add(problems, PROBLEM_SLOT_UNUSED, "two");
    char *text = metrics_text(&world.facts);
    const char *first = strstr(text, series);
    CU_ASSERT(first && !strstr(first + 1, series));
    free(text);
}

static const struct unit_test tests[] = {
    { "the gravest problem decides", the_gravest_problem_decides },
    { "each outage is critical", each_outage_is_critical },
    { "a name has one series", a_name_has_one_series },
};
const struct unit_suite suite_headline = UNIT_SUITE("headline", tests);
