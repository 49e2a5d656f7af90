/*
 * status_text.c - the state of the cluster at a glance, in 80 columns. See status_text.h. The details of the verbose
 * output: status_details.c.
 */
#include "cli/show/status_text.h"

#include "base/err.h"
#include "cli/control.h"
#include "cli/show/status_parts.h"
#include "cli/table.h"
#include "core/units.h"

const char *status_node_name(const json_t *status, int64_t node_id, char *text)
{
    const char *name = result_text(result_member(status, node_id), "node_name");

    if (*name)
        (void)snprintf(text, NODE_TEXT_SIZE, "%s", name);
    else
        (void)snprintf(text, NODE_TEXT_SIZE, "node %" PRId64, node_id);
    return text;
}

/* This node does not know whether the cluster accepts writes: says why, and what it knew last. */
static void print_unknown(const json_t *status, const struct page *page)
{
    char name[NODE_TEXT_SIZE];
    char age[48];
    int64_t primary = result_number(json_object_get(status, "primary"), "node_id", 0);
    bool cut_off = result_has(status, "cut_off_ms");
    bool started = !result_true(json_object_get(status, "node"), "hello_applied");

    status_node_name(status, primary, name);
    duration_text(result_number(status, "cut_off_ms", 0), age, sizeof age);
    if (started && cut_off)
        page_put(page, PAGE_BAD, "",
                 "This node is a member of the cluster. Since it started, it has found no majority of the members for "
                 "%s. Other nodes may know more.",
                 age);
    else if (started)
        page_put(page, PAGE_WARNING, "", "This node is a member of the cluster, and has just started.");
    else if (cut_off)
        page_put(page, PAGE_BAD, "", "This node has been cut off from the cluster for %s. Other nodes may know more.",
                 age);
    else
        page_put(page, PAGE_WARNING, "",
                 "The primary's raftmgrd does not answer. Its PostgreSQL may go on, because failover is paused: start "
                 "raftmgrd on %s.",
                 name);
    if (primary && (cut_off || started))
        page_put(page, PAGE_PLAIN, "Last known primary: ", "%s", name);
}

static void print_verdict(const json_t *status, const struct page *page)
{
    char name[NODE_TEXT_SIZE];
    const json_t *primary = json_object_get(status, "primary");
    const json_t *operation = json_object_get(status, "operation");
    const char *state = result_text(status, "state");

    if (!result_has(status, "cluster"))
        page_put(page, PAGE_WARNING, "", "This node is not part of a cluster yet.");
    else if (!strcmp(state, "removed") || !strcmp(state, "damaged") || !strcmp(state, "joining"))
        page_put(page, PAGE_BAD, "", "This node does not take part in the cluster (%s).", state);
    else if (!result_has(status, "writable"))
        print_unknown(status, page);
    else if (result_true(status, "writable"))
        page_put(page, PAGE_GOOD, "", "The cluster accepts writes on %s.",
                 status_node_name(status, result_number(primary, "node_id", 0), name));
    else if (result_has(status, "operation"))
        page_put(page, PAGE_BAD, "", "THE CLUSTER ACCEPTS NO WRITES: a %s is in progress.",
                 result_text(operation, "kind"));
    else
        page_put(page, PAGE_BAD, "", "THE CLUSTER ACCEPTS NO WRITES.");
    if (result_true(status, "paused"))
        page_put(page, PAGE_WARNING, "", "FAILOVER IS PAUSED. \"rmctl unpause\" ends the pause.");
}

static void print_list(const json_t *texts, const char *first, const struct page *page)
{
    for (size_t i = 0; i < json_array_size(texts); i++)
        if (json_is_string(json_array_get(texts, i)))
            page_put(page, PAGE_PLAIN, first, "%s", json_string_value(json_array_get(texts, i)));
}

static void print_problems(const json_t *status, const struct page *page)
{
    const json_t *members = json_object_get(status, "members");
    const json_t *problems = json_object_get(status, "problems");
    char first[NODE_TEXT_SIZE];
    size_t count = json_array_size(problems);

    for (size_t i = 0; i < json_array_size(members); i++)
        count += json_array_size(json_object_get(json_array_get(members, i), "problems"));
    if (!count)
        return;
    page_put(page, PAGE_WARNING, "", "Problems:");
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        (void)snprintf(first, sizeof first, "  %s: ", result_text(member, "node_name"));
        print_list(json_object_get(member, "problems"), first, page);
    }
    print_list(problems, "  ", page);
}

static void print_operation(const json_t *status, const struct page *page)
{
    const json_t *operation = json_object_get(status, "operation");
    int64_t from = result_number(operation, "from", 0);
    int64_t to = result_number(operation, "node_id", 0);
    char from_name[NODE_TEXT_SIZE];
    char to_name[NODE_TEXT_SIZE];
    char age[48];
    char name[48];
    char left[64] = "";

    if (!result_has(status, "operation"))
        return;
    duration_text(result_number(operation, "since_ms", 0), age, sizeof age);
    if (result_has(operation, "deadline_ms")) {
        duration_text(result_number(operation, "deadline_ms", 0), name, sizeof name);
        (void)snprintf(left, sizeof left, "%s left, ", name);
    }
    page_put(page, PAGE_WARNING, "In progress: ", "%s%s%s%s%s (%s, %srunning for %s)", result_text(operation, "kind"),
             from ? " from " : "", from ? status_node_name(status, from, from_name) : "", to ? " to " : "",
             to ? status_node_name(status, to, to_name) : "", result_text(operation, "phase"), left, age);
    if (result_has(operation, "waiting_for"))
        page_put(page, PAGE_PLAIN, "  Now: ", "%s", result_text(operation, "waiting_for"));
    print_list(json_object_get(operation, "why"), "  - ", page);
}

static void print_outlook(const json_t *status, const struct page *page)
{
    const json_t *survivable = json_object_get(status, "survivable");

    if (!result_has(status, "survivable"))
        return;
    if (result_true(survivable, "one_more_failure"))
        page_put(page, PAGE_PLAIN, "", "One more failure: survivable.");
    else
        page_put(page, PAGE_WARNING, "One more failure: ", "NOT SURVIVABLE: %s", result_text(survivable, "why"));
    if (result_has(survivable, "lost_slot"))
        page_put(page, PAGE_PLAIN, "",
                 "A failover would lose the logical slot '%s': standbys copy only slots with failover = true, from "
                 "PostgreSQL 17 on.",
                 result_text(survivable, "lost_slot"));
}

/* "0 B, 0 ms"; empty for the primary and for a witness. */
static void lag_text(const json_t *member, char *text, size_t size)
{
    char bytes[32];
    char age[48];

    text[0] = '\0';
    if (result_has(member, "lag_bytes")) {
        bytes_text(result_number(member, "lag_bytes", 0), bytes, sizeof bytes);
        (void)snprintf(text, size, "%s", bytes);
    }
    if (result_has(member, "lag_ms")) {
        size_t used = strlen(text);
        duration_text(result_number(member, "lag_ms", 0), age, sizeof age);
        (void)snprintf(text + used, size - used, "%s%s", used ? ", " : "", age);
    }
}

/* During a failover the standbys are disconnected on purpose. This is not a problem. */
static const char *receives_text(const json_t *status, const json_t *member)
{
    bool expected = result_has(status, "operation");

    if (strcmp(result_text(member, "role"), "standby") != 0 || result_has(status, "cut_off_ms"))
        return "";
    if (result_true(member, "synchronous"))
        return result_true(member, "streaming") ? "synchronous" : expected ? "no" : "NOT NOW";
    return result_true(member, "streaming") ? "yes" : "no";
}

static void print_members(const json_t *status, const struct page *page)
{
    static const char *const headings[] = { "ID", "Node", "Role", "State", "Receives WAL", "Lag", NULL };
    AUTO(table) table;
    const json_t *members = json_object_get(status, "members");
    char lag[96];

    table_init(&table, headings);
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        lag_text(member, lag, sizeof lag);
        table_put(&table, "%" PRId64, result_number(member, "node_id", 0));
        table_put(&table, "%.24s", result_text(member, "node_name"));
        table_put(&table, "%s", result_text(member, "role"));
        table_put(&table, "%s", result_true(member, "reachable") ? result_text(member, "state") : "UNREACHABLE");
        table_put(&table, "%s", receives_text(status, member));
        table_put(&table, "%s", lag);
    }
    if (!table.count)
        return;
    fputc('\n', page->out);
    table_draw(&table, TABLE_TRIMMED, page->out);
    fputc('\n', page->out);
}

/* The candidates by rank, then the nodes that cannot be elected, with the reason. A working primary is not listed. */
static void print_candidates(const json_t *status, const struct page *page)
{
    const json_t *candidates = json_object_get(status, "candidates");
    size_t count = json_array_size(candidates);
    int64_t working =
        result_true(status, "writable") ? result_number(json_object_get(status, "primary"), "node_id", 0) : 0;
    char names[1024] = "";
    char name[NODE_TEXT_SIZE];

    for (size_t rank = 1; rank <= count; rank++)
        for (size_t i = 0; i < count; i++) {
            const json_t *one = json_array_get(candidates, i);
            size_t used = strlen(names);
            if (result_number(one, "rank", 0) == (int64_t)rank)
                (void)snprintf(names + used, sizeof names - used, "%s%s", used ? ", then " : "",
                               status_node_name(status, result_number(one, "node_id", 0), name));
        }
    if (count)
        page_put(page, PAGE_PLAIN, "Next primary: ", "%s", names[0] ? names : "no node");
    for (size_t i = 0; i < count; i++) {
        const json_t *one = json_array_get(candidates, i);
        int64_t id = result_number(one, "node_id", 0);
        if (!result_number(one, "rank", 0) && id != working)
            page_put(page, PAGE_PLAIN, "  not ", "%s: %s", status_node_name(status, id, name), result_text(one, "why"));
    }
}

/* The names for a list of node ids: "node1, node2". */
static void names_of(const json_t *status, const json_t *ids, char *text, size_t size)
{
    char name[NODE_TEXT_SIZE];

    text[0] = '\0';
    for (size_t i = 0; i < json_array_size(ids); i++) {
        size_t used = strlen(text);
        (void)snprintf(text + used, size - used, "%s%s", i ? ", " : "",
                       status_node_name(status, json_integer_value(json_array_get(ids, i)), name));
    }
}

/* The newest durability requirement, and an older one while it is still in effect. */
static void print_synchronous(const json_t *status, const struct page *page)
{
    char names[1024];
    const json_t *requirements = json_object_get(status, "requirements");

    for (size_t i = 0; i < json_array_size(requirements); i++) {
        const json_t *requirement = json_array_get(requirements, i);
        int64_t k = result_number(requirement, "k", 0);
        const char *state = result_true(requirement, "in_effect") ? "" : "; not in effect yet";
        const char *label = i == 0 ? "Synchronous standbys: " : "  until now: ";
        names_of(status, json_object_get(requirement, "members"), names, sizeof names);
        if (k)
            page_put(page, PAGE_PLAIN, label, "%s (%" PRId64 " must confirm each commit%s)", names, k, state);
        else
            page_put(page, PAGE_PLAIN, label, "none (the primary alone confirms commits%s)", state);
    }
}

void status_text(const json_t *status, bool verbose, const struct page *page)
{
    print_verdict(status, page);
    print_problems(status, page);
    if (result_has(status, "waiting_for"))
        page_put(page, PAGE_PLAIN, "This node waits for: ", "%s", result_text(status, "waiting_for"));
    if (result_has(status, "cluster")) {
        print_operation(status, page);
        print_outlook(status, page);
        print_members(status, page);
        print_synchronous(status, page);
        print_candidates(status, page);
    }
    if (verbose)
        status_details(status, page);
}

int status_exit(const json_t *status)
{
    bool well = result_true(status, "writable") && !result_has(status, "operation") &&
                !json_array_size(json_object_get(status, "problems"));
    const json_t *members = json_object_get(status, "members");

    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        well = well && result_true(member, "reachable") && !json_array_size(json_object_get(member, "problems"));
    }
    return well ? 0 : err_exit_status(ERR_NODE_STATUS);
}
