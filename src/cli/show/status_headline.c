/* status_headline.c - see status_headline.h. */
#include "cli/show/status_headline.h"

#include "base/text.h"

void status_first_problem(const struct status *status, char *text, size_t size)
{
    (void)text_copy(text, size, status->problems.at[0]);
    EACH (member, status->members)
        if (!text[0] && member->problems.count)
            (void)text_print(text, size, "%s: %s", member->node_name, member->problems.at[0]);
    EACH (member, status->members)
        if (!text[0] && !member->reachable)
            (void)text_print(text, size, "%s does not answer", member->node_name);
}

bool status_critical_problem(const struct status *status, char *text, size_t size)
{
    EACH (member, status->members)
        EACH (problem, member->problems)
            if (problem_row(status_name_problem(status, member->node_id, *problem))->severity == SEVERITY_CRITICAL)
                return text_print(text, size, "%s %s", member->node_name, *problem) > 0;
    EACH (problem, status->problems)
        if (problem_row(status_name_problem(status, 0, *problem))->severity == SEVERITY_CRITICAL)
            return text_print(text, size, "%s", *problem) > 0;
    return false;
}

static enum problem_severity gravest_severity(const struct status *status)
{
    char text[TEXT_SIZE];

    if (status_critical_problem(status, text, sizeof text))
        return SEVERITY_CRITICAL;
    status_first_problem(status, text, sizeof text);
    return text[0] ? SEVERITY_WARNING : SEVERITY_NOTE;
}

static bool only_restarts_are_pending(const struct status *status)
{
    EACH (member, status->members) {
        if (!member->reachable)
            return false;
        EACH (problem, member->problems)
            if (status_name_problem(status, member->node_id, *problem) != PROBLEM_RESTART_PENDING)
                return false;
    }
    return status->problems.count == 0;
}

static struct headline headline_with(const struct status *status, enum problem_severity gravest)
{
    return headline_make(&(struct headline_facts){
        .in_cluster = status->cluster.given,
        .apart = status->is_removed || status->is_damaged || status->is_joining ? status->state : "",
        .writes_known = status->has_writable,
        .writes = status->writable,
        .standby = status->source.given,
        .following = status->source.following,
        .primary = status->primary.node_name,
        .primary_cannot_load = status_primary_member(status)->cannot_load,
        .hindrance = status->hindrance,
        .operation = status->operation.kind,
        .part_of = status->operation.part_of,
        .needs_operator = status->operation.needs_operator,
        .paused = status->paused,
        .survivable = status->survivable.one_more_failure,
        .gravest = gravest,
    });
}

struct headline status_headline(const struct status *status)
{
    return headline_with(status, gravest_severity(status));
}

struct headline status_headline_without_restarts(const struct status *status)
{
    return headline_with(status, only_restarts_are_pending(status) ? SEVERITY_NOTE : gravest_severity(status));
}
