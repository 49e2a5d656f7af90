/* status_details.c - the additional parts of "rmctl status -v": lease, Raft, guard, positions and the last events. */
#include "cli/control.h"
#include "cli/show/status_parts.h"
#include "cli/table.h"
#include "core/units.h"

#define LABEL "%-18s"
#define MOMENT_SECONDS 19 /* length of a time stamp up to its seconds */

static void print_primary(const json_t *status, FILE *out)
{
    const json_t *primary = json_object_get(status, "primary");
    const char *phase = result_text(primary, "phase");
    char token[32];
    char age[48];

    if (!result_has(status, "primary")) {
        fprintf(out, LABEL "none\n", "Primary:");
        return;
    }
    token_text(result_number(primary, "token", 0), token, sizeof token);
    duration_text(result_number(primary, "since_ms", 0), age, sizeof age);
    fprintf(out, LABEL "%s, %s since %.*s UTC (%s)\n", "Primary:", result_text(primary, "node_name"),
            *phase ? phase : "-", MOMENT_SECONDS, result_text(primary, "since"), age);
    fprintf(out, LABEL "%s, timeline %" PRId64 "\n", "Token:", token, result_number(primary, "timeline", 0));
}

static void print_lease(const json_t *status, FILE *out)
{
    const json_t *lease = json_object_get(status, "lease");
    char name[NODE_TEXT_SIZE];
    char left[48];
    const json_t *grants = json_object_get(lease, "grants");
    int granted = 0;

    if (!result_has(status, "lease"))
        return;
    for (size_t i = 0; i < json_array_size(grants); i++)
        granted += result_true(json_array_get(grants, i), "granted");
    duration_text(result_number(lease, "left_ms", 0), left, sizeof left);
    fprintf(out, LABEL "%s's, %s", "Lease:", status_node_name(status, result_number(lease, "node_id", 0), name),
            result_true(lease, "valid") ? "valid" : "NOT VALID");
    if (result_true(lease, "endless"))
        fprintf(out, ", without end while paused");
    else if (result_true(lease, "valid"))
        fprintf(out, ", %s left", left);
    if (json_array_size(grants))
        fprintf(out, ", granted by %d of %zu", granted, json_array_size(grants));
    fputc('\n', out);
}

static void print_raft(const json_t *status, FILE *out)
{
    const json_t *raft = json_object_get(status, "raft");
    const json_t *cluster = json_object_get(status, "cluster");
    int64_t leader = result_number(raft, "leader", 0);
    char name[NODE_TEXT_SIZE];

    if (result_has(status, "raft"))
        fprintf(out, LABEL "%s, term %" PRId64 ", %" PRId64 " entries, %" PRId64 " applied here\n",
                "Raft leader:", leader ? status_node_name(status, leader, name) : "NONE KNOWN",
                result_number(raft, "term", 0), result_number(raft, "commit_index", 0),
                result_number(raft, "applied_index", 0));
    if (result_has(status, "cluster"))
        fprintf(out, LABEL "%s\n", "Cluster:", result_text(cluster, "id"));
}

static void print_here(const json_t *status, FILE *out)
{
    const json_t *node = json_object_get(status, "node");
    const json_t *guard = json_object_get(status, "guard");
    char left[48];

    fprintf(out, LABEL "%s (ID: %" PRId64 "), %s, version %s\n", "This node:", result_text(node, "node_name"),
            result_number(node, "node_id", 0), result_text(node, "kind"), result_text(node, "daemon_version"));
    if (result_has(guard, "kill_in_ms")) {
        duration_text(result_number(guard, "kill_in_ms", 0), left, sizeof left);
        fprintf(out, LABEL "pid %" PRId64 ", stops PostgreSQL if no renewal comes for %s\n",
                "Guard:", result_number(guard, "pid", 0), left);
    }
    if (result_has(guard, "problem"))
        fprintf(out, LABEL "%s\n", "Guard:", result_text(guard, "problem"));
}

static void put_position(const json_t *status, const json_t *member, struct table *table)
{
    char lease[48] = "";
    char age[48] = "never";
    int64_t id = result_number(member, "node_id", 0);
    int64_t timeline = result_number(member, "timeline", 0);
    const json_t *raft = json_object_get(status, "raft");

    if (result_has(member, "lease_left_ms"))
        duration_text(result_number(member, "lease_left_ms", 0), lease, sizeof lease);
    if (result_has(member, "age_ms"))
        duration_text(result_number(member, "age_ms", 0), age, sizeof age);
    if (id == result_number(json_object_get(status, "node"), "node_id", 0))
        (void)text_copy(age, sizeof age, "here");
    table_put(table, "%" PRId64, id);
    table_put(table, "%s", result_number(raft, "leader", 0) == id ? "leader" : result_text(member, "raft"));
    if (timeline)
        table_put(table, "%" PRId64, timeline);
    else
        table_put(table, "%s", "");
    table_put(table, "%s", result_text(member, "lsn"));
    table_put(table, "%s", lease);
    table_put(table, "%s",
              !result_has(member, "guard_armed")   ? ""
              : result_true(member, "guard_armed") ? "armed"
                                                   : "off");
    table_put(table, "%s", age);
}

static void print_positions(const json_t *status, FILE *out)
{
    static const char *const headings[] = { "ID", "Raft", "Timeline", "LSN", "Lease", "Guard", "Last report", NULL };
    AUTO(table) table;
    const json_t *members = json_object_get(status, "members");

    table_init(&table, headings);
    for (size_t i = 0; i < json_array_size(members); i++)
        put_position(status, json_array_get(members, i), &table);
    if (!table.count)
        return;
    fputc('\n', out);
    table_draw(&table, TABLE_TRIMMED, out);
}

static void print_history(const json_t *status, const struct page *page)
{
    char first[NODE_TEXT_SIZE];
    char token[32];
    char name[NODE_TEXT_SIZE];
    const json_t *history = json_object_get(status, "history");

    for (size_t i = 0; i < json_array_size(history); i++) {
        const json_t *one = json_array_get(history, i);
        if (!i)
            fprintf(page->out, "\nLast events:\n");
        token_text(result_number(one, "token", 0), token, sizeof token);
        (void)snprintf(first, sizeof first, "  %.*s  ", MOMENT_SECONDS, result_text(one, "at"));
        page_put(page, PAGE_PLAIN, first, "%s: %s, token %s%s%s", result_text(one, "event"),
                 status_node_name(status, result_number(one, "node_id", 0), name), token,
                 result_has(one, "text") ? ": " : "", result_text(one, "text"));
    }
}

void status_details(const json_t *status, const struct page *page)
{
    fputc('\n', page->out);
    if (result_has(status, "cluster")) {
        print_primary(status, page->out);
        print_lease(status, page->out);
        print_raft(status, page->out);
    }
    print_here(status, page->out);
    if (!result_has(status, "cluster"))
        return;
    print_positions(status, page->out);
    print_history(status, page);
}
