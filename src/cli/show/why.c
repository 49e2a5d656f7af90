/*
 * why.c - rmctl why: explains why a node is the primary, which node would be the next one, and what the loss of each
 * host would mean.
 */
#include "cli/show/why.h"

#include "cli/control.h"
#include "cli/show/status_parts.h"

static void print_changes(const json_t *answer, const json_t *status, const struct page *page)
{
    const json_t *changes = json_object_get(answer, "changes");
    int64_t primary = result_number(json_object_get(status, "primary"), "node_id", 0);
    char name[NODE_TEXT_SIZE];
    char first[64];

    if (!primary)
        page_put(page, PAGE_WARNING, "", "There is no primary.");
    else if (result_has(status, "operation"))
        page_put(page, PAGE_WARNING, "",
                 "A %s is in progress. How it came about:", result_text(json_object_get(status, "operation"), "kind"));
    else
        page_put(page, PAGE_PLAIN, "",
                 "%s is the primary. How it came about:", status_node_name(status, primary, name));
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        (void)snprintf(first, sizeof first, "  %.19s  ", result_text(change, "at"));
        page_put(page, PAGE_PLAIN, first, "%s", result_text(change, "text"));
    }
    if (json_array_size(changes) == 0)
        page_put(page, PAGE_PLAIN, "  ",
                 "The cluster no longer keeps these events. They are in the table repmgr.events.");
}

/* Why this node would not be elected. During a failover the standbys receive no more WAL. */
static const char *why_not_elected(const json_t *candidate, const json_t *status)
{
    if (result_has(candidate, "why"))
        return result_text(candidate, "why");
    return result_has(status, "operation") ? "another node is preferred"
                                           : "another node is preferred, unless this one has more WAL by then";
}

static void print_candidates(const json_t *status, const struct page *page)
{
    const json_t *candidates = json_object_get(status, "candidates");
    int64_t primary = result_number(json_object_get(status, "primary"), "node_id", 0);
    int64_t next = 0;
    char name[NODE_TEXT_SIZE];
    char first[NODE_TEXT_SIZE + 8];

    for (size_t i = 0; i < json_array_size(candidates); i++)
        if (result_number(json_array_get(candidates, i), "rank", 0) == 1)
            next = result_number(json_array_get(candidates, i), "node_id", 0);
    if (next)
        page_put(page, PAGE_PLAIN, "", "The next primary would be %s.", status_node_name(status, next, name));
    else
        page_put(page, PAGE_WARNING, "", "No other node could become primary.");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *candidate = json_array_get(candidates, i);
        int64_t node_id = result_number(candidate, "node_id", 0);
        if (node_id == next || (node_id == primary && !result_has(status, "operation")))
            continue;
        (void)snprintf(first, sizeof first, "  Not %s: ", status_node_name(status, node_id, name));
        page_put(page, PAGE_PLAIN, first, "%s", why_not_elected(candidate, status));
    }
}

/* name: of the node or location that would be lost. */
static void print_loss(const json_t *loss, const char *name, const struct page *page)
{
    const json_t *winner = json_object_get(loss, "new_primary");
    char first[NODE_TEXT_SIZE + 8];

    (void)snprintf(first, sizeof first, "  %.100s: ", name);
    if (json_is_false(json_object_get(loss, "reachable")))
        page_put(page, PAGE_WARNING, first, "does not answer now");
    else if (result_has(loss, "problem"))
        page_put(page, PAGE_WARNING, first, "clients cannot write: %s", result_text(loss, "problem"));
    else if (result_true(loss, "primary_stays"))
        page_put(page, PAGE_PLAIN, first, "writes go on");
    else if (result_has(loss, "new_primary"))
        page_put(page, PAGE_PLAIN, first, "%s takes over", result_text(winner, "node_name"));
    else
        page_put(page, PAGE_PLAIN, first, "a standby takes over after it has copied WAL from another one");
}

void why_text_print(const json_t *answer, const struct page *page)
{
    const json_t *status = json_object_get(answer, "status");
    const json_t *losses = json_object_get(answer, "losses");
    const json_t *locations = json_object_get(answer, "location_losses");
    const json_t *loss;
    size_t i;

    print_changes(answer, status, page);
    print_candidates(status, page);
    page_put(page, PAGE_PLAIN, "", "If a host stops now:");
    json_array_foreach(losses, i, loss) print_loss(loss, result_text(json_object_get(loss, "node"), "node_name"), page);
    if (json_array_size(locations) > 0)
        page_put(page, PAGE_PLAIN, "", "If a whole location is lost now:");
    json_array_foreach(locations, i, loss) print_loss(loss, result_text(loss, "location"), page);
}

int run_why(struct cli *cli, struct err *err)
{
    json_t *answer = NULL;
    int failed = control_command(cli, "why", NULL, CONTROL_WAIT_MS, &answer, err);

    if (!failed && !cli->options.json)
        why_text_print(answer, &(struct page){ .out = stdout, .colour = page_wants_colour(stdout) });
    json_decref(answer);
    return failed;
}
