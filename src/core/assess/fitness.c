/* fitness.c - see fitness.h. */
#include "core/assess/fitness.h"

static const struct flaw flaws[] = {
#define FLAW(name, weight, phrase) { PROBLEM_##name, FLAW_##weight, phrase },
#include "core/assess/fitness.def"
};

const struct flaw *fitness_find_flaw(enum problem_name problem)
{
    for (size_t i = 0; i < ARRAY_LEN(flaws); i++)
        if (flaws[i].problem == problem)
            return &flaws[i];
    return NULL;
}

const struct flaw *fitness_pick_worse(const struct flaw *left, const struct flaw *right)
{
    return !left || (right && right < left) ? right : left;
}

int32_t fitness_find_subject(const struct problem *problem, int32_t reporter, bool is_primary)
{
    /* A standby reports its own rule with "reject", and names the primary that lacks it (logins.h). */
    return problem->node_id == 0 || (problem->kind == PROBLEM_KIND_HBA && !is_primary) ? reporter : problem->node_id;
}

const struct flaw *fitness_find_own(const struct report *report)
{
    const struct flaw *worst = NULL;

    for (uint32_t i = 0; report && i < report->problems.count; i++)
        if (report->problems.list[i].node_id == 0)
            worst = fitness_pick_worse(worst, fitness_find_flaw(report->problems.list[i].name));
    return worst;
}

const struct flaw *fitness_find_bar(const struct report *report)
{
    const struct flaw *worst = fitness_find_own(report);

    return fitness_weigh(worst) == FLAW_WRONG_RESULTS ? worst : NULL;
}
