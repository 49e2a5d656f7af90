/* unfit.c - see unfit.h. */
#include "control/unfit.h"

#include "core/assess/fitness.h"

static bool unfit_counts(const struct problem *problem)
{
    return problem->node_id == 0 && fitness_weigh(fitness_find_flaw(problem->name)) == FLAW_WRONG_RESULTS;
}

void unfit_warn(struct request *request, const struct member *member, const struct report *report)
{
    for (uint32_t i = 0; report && i < report->problems.count; i++) {
        const struct problem *problem = &report->problems.list[i];
        if (!unfit_counts(problem))
            continue;
        request_tell(request, "WARNING", "node \"%s\" %s. As the primary, %s", member->name,
                     fitness_find_flaw(problem->name)->phrase,
                     problem->name == PROBLEM_COLLATION_DIFFERS
                         ? "it can miss rows and admit duplicate keys. Keep applications stopped until you have run "
                           "REINDEX there"
                         : "it refuses the clients of that database, and only other nodes have its rows");
    }
}

uint64_t unfit_add_to_code(uint64_t sum, const struct report *report)
{
    for (uint32_t i = 0; report && i < report->problems.count; i++)
        if (unfit_counts(&report->problems.list[i]))
            sum = confirm_add(sum, problem_digest(report->problems.list[i].text));
    return sum;
}

void unfit_make_code(const struct cluster *cluster, const struct report *report, char ret_code[CONFIRM_SIZE])
{
    const uint64_t sum = confirm_add(confirm_add(CONFIRM_BEGIN, cluster->cluster_id), cluster->primary.token.no);

    confirm_text(unfit_add_to_code(confirm_add(sum, (uint64_t)report->node_id), report), ret_code);
}
