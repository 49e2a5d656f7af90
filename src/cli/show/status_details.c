/* status_details.c - the additional parts of "rmctl status -v": lease, Raft, guard, positions and the last events. */
#include "cli/control.h"
#include "cli/show/status_parts.h"
#include "cli/table.h"
#include "core/words/units.h"

#define LABEL "%-18s"
#define MOMENT_SECONDS 19 /* length of a time stamp up to its seconds */

static void print_primary(const struct status *status, FILE *out)
{
    const struct status_primary *primary = &status->primary;
    const char *phase = primary->phase;

    if (!status->primary.given) {
        fprintf(out, LABEL "none\n", "Primary:");
        return;
    }
    fprintf(out, LABEL "%s, %s since %.*s UTC (%s)\n", "Primary:", primary->node_name, *phase ? phase : "-",
            MOMENT_SECONDS, primary->since, duration_text(primary->since_ms).text);
    fprintf(out, LABEL "%" PRId64 ", timeline %" PRId64 "\n", "Token:", primary->token, primary->timeline);
}

static void print_lease(const struct status *status, FILE *out)
{
    const struct status_lease *lease = &status->lease;
    int granted = 0;

    if (!status->lease.given)
        return;
    for (size_t i = 0; i < lease->grants.count; i++)
        granted += lease->grants.at[i].granted;
    fprintf(out, LABEL "%s's, %s", "Lease:", status_node_name(status, lease->node_id).text,
            lease->valid ? "valid" : "NOT VALID");
    if (lease->endless)
        fprintf(out, ", without end while paused");
    else if (lease->valid)
        fprintf(out, ", %s left", duration_text(lease->left_ms).text);
    if (lease->grants.count)
        fprintf(out, ", granted by %d of %zu", granted, lease->grants.count);
    fputc('\n', out);
}

static void print_raft(const struct status *status, FILE *out)
{
    const struct status_raft *raft = &status->raft;
    const struct status_cluster *cluster = &status->cluster;
    int64_t leader = raft->leader;

    if (status->raft.given)
        fprintf(out, LABEL "%s, term %" PRId64 ", %" PRId64 " entries, %" PRId64 " applied here\n",
                "Raft leader:", leader ? status_node_name(status, leader).text : "NONE KNOWN", raft->term,
                raft->commit_index, raft->applied_index);
    if (status->cluster.given)
        fprintf(out, LABEL "%s\n", "Cluster:", cluster->id);
    if (status->format.given)
        fprintf(out, LABEL "%" PRId64 "\n", "Format:", status->format.agreed);
    if (status->keys.given)
        fprintf(out, LABEL "%s\n", "Keys:", status->keys.in_force ? "active" : "not active");
}

static void print_here(const struct status *status, FILE *out)
{
    const struct status_node *node = &status->node;
    const struct status_guard *guard = &status->guard;

    fprintf(out, LABEL "%s (ID: %" PRId64 "), %s, version %s\n", "This node:", node->node_name, node->node_id,
            node->kind, node->daemon_version);
    if (guard->has_kill_in_ms) {
        fprintf(out, LABEL "pid %" PRId64 ", stops PostgreSQL if no renewal comes for %s\n", "Guard:", guard->pid,
                duration_text(guard->kill_in_ms).text);
    }
    if (guard->has_problem)
        fprintf(out, LABEL "%s\n", "Guard:", guard->problem);
}

static void put_position(const struct status *status, const struct status_member *member, struct table *table)
{
    char lease[48] = "";
    char age[48] = "never";
    int64_t id = member->node_id;
    int64_t timeline = member->timeline;
    const struct status_raft *raft = &status->raft;

    if (member->has_lease_left_ms)
        (void)text_copy(lease, sizeof lease, duration_text(member->lease_left_ms).text);
    if (member->has_age_ms)
        (void)text_copy(age, sizeof age, duration_text(member->age_ms).text);
    if (id == status->node.node_id)
        (void)text_copy(age, sizeof age, "here");
    table_put(table, "%" PRId64, id);
    table_put(table, "%s", raft->leader == id ? "leader" : member->raft);
    if (timeline)
        table_put(table, "%" PRId64, timeline);
    else
        table_put(table, "%s", "");
    table_put(table, "%s", member->lsn);
    table_put(table, "%s", lease);
    table_put(table, "%s", !member->has_guard_armed ? "" : member->guard_armed ? "armed" : "off");
    table_put(table, "%s", age);
    table_put(table, "%s", member->daemon_version);
}

static void print_positions(const struct status *status, FILE *out)
{
    static const char *const headings[] = { "ID",    "Raft",        "Timeline", "LSN", "Lease",
                                            "Guard", "Last report", "Version",  NULL };
    AUTO(table) table;

    table_init(&table, headings);
    for (size_t i = 0; i < status->members.count; i++)
        put_position(status, &status->members.at[i], &table);
    if (!table.count)
        return;
    fputc('\n', out);
    table_draw(&table, TABLE_TRIMMED, out);
}

static void print_history(const struct status *status, const struct page *page)
{
    char first[NODE_TEXT_SIZE];

    EACH (one, status->history) {
        if (one == status->history.at)
            fprintf(page->out, "\nLast events:\n");
        (void)snprintf(first, sizeof first, "  %.*s  ", MOMENT_SECONDS, one->at);
        page_put(page, PAGE_PLAIN, first, "%s: %s, token %" PRId64 "%s%s", one->event,
                 status_node_name(status, one->node_id).text, one->token, one->has_text ? ": " : "", one->text);
    }
}

void status_details(const struct status *status, const struct page *page)
{
    fputc('\n', page->out);
    if (status->cluster.given) {
        print_primary(status, page->out);
        print_lease(status, page->out);
        print_raft(status, page->out);
    }
    print_here(status, page->out);
    if (!status->cluster.given)
        return;
    print_positions(status, page->out);
    print_history(status, page);
}
