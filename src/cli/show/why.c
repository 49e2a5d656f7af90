/*
 * why.c - rmctl why: explains why a node is the primary, which node would be the next one, and what the loss of each
 * host would mean.
 */
#include "cli/show/why.h"

#include "base/path.h"
#include "cli/control.h"
#include "cli/show/status_parts.h"
#include "core/problems/problem_table.h"

static void print_changes(const struct why_reply *answer, const struct status *status, const struct page *page)
{
    int64_t primary = status->primary.node_id;
    char first[64];

    if (status->source.given)
        page_put(page, PAGE_PLAIN, "",
                 "This is a standby cluster, so it has no primary until an operator runs \"rmctl cluster promote\". "
                 "The events that led to this:");
    else if (!primary)
        page_put(page, PAGE_WARNING, "", "There is no primary.");
    else if (status->outdated)
        page_put(page, PAGE_PLAIN, "",
                 "%s is the last known primary. The events that led to this:", status_node_name(status, primary).text);
    else if (status->operation.given)
        page_put(page, PAGE_WARNING, "", "A %s %s. The events that led to this:", status->operation.kind,
                 status->operation.needs_operator ? "waits for an operator" : "is in progress");
    else
        page_put(page, PAGE_PLAIN, "",
                 "%s is the primary. The events that led to this:", status_node_name(status, primary).text);
    EACH (change, answer->changes) {
        (void)snprintf(first, sizeof first, "  %.19s  ", change->at);
        page_put(page, PAGE_PLAIN, first, "%s", change->text);
    }
    if (answer->changes.count == 0)
        page_put(page, PAGE_PLAIN, "  ", "The cluster no longer keeps these events.%s",
                 status->source.given ? "" : " They are in the table repmgr.events.");
    if (status->silence.replaced.given)
        page_put(page, PAGE_WARNING, "", "%s", status->silence.replaced.text);
}

/* The events above are those of the last failover alone, and may have come before the reason of a crash was known. */
static void print_crashes(const struct status *status, const struct page *page)
{
    EACH (problem, status->named_problems) {
        const enum problem_name name = problem_find_name(problem->name);
        if (name == PROBLEM_POSTGRES_KEEPS_CRASHING)
            page_put(page, PAGE_WARNING, "", "%s: %s", status_node_name(status, problem->node_id).text, problem->text);
        else if (name == PROBLEM_POSTGRES_CRASHED || name == PROBLEM_FAILOVERS_REPEAT)
            page_put(page, PAGE_WARNING, "", "%s", problem->text);
    }
}

static void print_outage(const struct why_outage *outage, const struct page *page)
{
    if (!outage->given)
        return;
    page_put(page, PAGE_PLAIN, "", "The outage lasted %.2f s, as this node saw it:", (double)outage->ms / 1000);
    EACH (step, outage->steps)
        if (step->ms > 0)
            page_put(page, PAGE_PLAIN, text_of("%8.3f s  ", (double)step->ms / 1000).text, "%s", step->text);
}

/* Why this node would not be elected. During a failover the standbys receive no more WAL. */
static const char *why_not_elected(const struct status_candidate *candidate, const struct status *status)
{
    if (candidate->has_why)
        return candidate->why;
    return status->operation.given ? "another node is preferred"
                                   : "another node is preferred, unless this one has more WAL by then";
}

static void print_candidates(const struct status *status, const struct page *page)
{
    int64_t primary = status->primary.node_id;
    int64_t next = 0;

    for (size_t i = 0; i < status->candidates.count; i++)
        if (status->candidates.at[i].rank == 1)
            next = status->candidates.at[i].node_id;
    if (next)
        page_put(page, PAGE_PLAIN, "", "The next primary would be %s.", status_node_name(status, next).text);
    else
        page_put(page, PAGE_WARNING, "", "No other node can become primary now.");
    EACH (candidate, status->candidates) {
        int64_t node_id = candidate->node_id;
        if (node_id == next || (node_id == primary && !status->operation.given))
            continue;
        page_put(page, PAGE_PLAIN, text_of("  Not %s: ", status_node_name(status, node_id).text).text, "%s",
                 why_not_elected(candidate, status));
    }
}

/* name: of the node or location that would be lost. */
static void print_loss(const struct why_loss *loss, const char *name, bool standby, const struct page *page)
{
    const char *data = loss->node.given || !loss->has_keeps_commits ? ""
                       : loss->keeps_commits                        ? ", with every acknowledged commit"
                                                                    : ", and acknowledged commits may be lost";
    char first[NODE_TEXT_SIZE + 8];

    (void)snprintf(first, sizeof first, "  %.100s: ", name);
    if (loss->node.given && !loss->reachable)
        page_put(page, PAGE_WARNING, first, "does not answer now");
    else if (standby && loss->has_problem)
        page_put(page, PAGE_WARNING, first, "\"rmctl cluster promote\" would fail: %s", loss->problem);
    else if (standby)
        page_put(page, PAGE_PLAIN, first, "the cluster can still be promoted");
    else if (loss->promote_on.given && !loss->node.given)
        page_put(page, PAGE_WARNING, first,
                 "clients cannot write: %s. %s can be promoted%s, by \"rmctl standby promote\" on that node",
                 loss->problem, loss->promote_on.node_name, data);
    else if (loss->has_problem)
        page_put(page, PAGE_WARNING, first, "clients cannot write: %s", loss->problem);
    else if (loss->primary_stays)
        page_put(page, PAGE_PLAIN, first, "writes continue");
    else if (loss->new_primary.given)
        page_put(page, PAGE_PLAIN, first, "%s takes over%s", loss->new_primary.node_name, data);
    else
        page_put(page, PAGE_PLAIN, first, "a standby takes over after it has copied WAL from another one%s", data);
}

void why_text_print(const struct why_reply *answer, const struct page *page)
{
    const struct status *status = &answer->status;

    status_print_cut_off(status, page);
    if (status->outdated)
        page_put(page, PAGE_WARNING, "",
                 "This node does not receive the decisions of the other members. They may have changed the primary or "
                 "the synchronous standbys.");
    print_changes(answer, status, page);
    print_crashes(status, page);
    print_outage(&answer->outage, page);
    if (status->source.given)
        status_print_source(status, page);
    else
        print_candidates(status, page);
    page_put(page, PAGE_PLAIN, "", "If a host stops now:");
    EACH (loss, answer->losses)
        print_loss(loss, loss->node.node_name, status->source.given, page);
    if (answer->location_losses.count > 0)
        page_put(page, PAGE_PLAIN, "", "If a whole location is lost now:");
    EACH (loss, answer->location_losses)
        print_loss(loss, loss->location, status->source.given, page);
}

int run_why(struct cli *cli, struct err *err)
{
    AUTO(why_reply) answer = { 0 };
    json_auto_t *result = NULL;

    cli->only_asks = true;
    int failed = control_command(cli, "why", NULL, CONTROL_WAIT_MS, &result, err);
    why_reply_read(result, &answer);
    if (!failed && !cli->options.json)
        why_text_print(&answer, &(struct page){ .out = stdout, .colour = page_wants_colour(stdout) });
    return failed;
}
