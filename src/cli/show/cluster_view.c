/* cluster_view.c - repmgr's cluster show from the status object. See cluster_view.h. */
#include "cli/show/cluster_view.h"

#include "base/text.h"

#include "cli/say.h"
#include "cli/table.h"

static void cluster_view_add_issue(struct cluster_view *view, const char *format, ...) PRINTF_LIKE(2, 3);

static void cluster_view_add_issue(struct cluster_view *view, const char *format, ...)
{
    if (view->issue_count == ISSUES_MAX)
        return;
    TEXT_PRINT_ARGUMENTS(view->issues[view->issue_count++], ISSUE_SIZE, format);
}

static bool node_runs(const struct status_member *node)
{
    return node->reachable && (node->runs_as_primary || node->runs_as_standby);
}

/* Its server accepts connections; a witness: its daemon is reachable. */
static bool node_is_connected(const struct status_member *node)
{
    return node->is_witness ? node->reachable : node_runs(node) && node->answering;
}

static const char *status_words(const struct status_member *node)
{
    if (node_is_connected(node) && node->is_witness)
        return node->active ? "* running" : "! running";
    if (node_is_connected(node) && node->is_primary)
        return node->runs_as_standby ? "! running as standby" : node->active ? "* running" : "! running";
    if (node_is_connected(node))
        return !node->runs_as_standby ? "! running as primary" : node->active ? "  running" : "! running";
    if (node_runs(node))
        return node->active ? "? running" : "! running";
    return node->active ? "? unreachable" : "- failed";
}

static void status_issues(const struct status_member *node, struct cluster_view *view)
{
    const char *role = node->is_primary ? "primary" : "standby";

    if (!node_is_connected(node)) {
        view->unreachable = true;
        cluster_view_add_issue(view, "unable to connect to node \"%s\" (ID: %" PRId64 ")", node->node_name,
                               node->node_id);
        if (!node->is_witness && !node_runs(node) && node->active)
            cluster_view_add_issue(view,
                                   "node \"%s\" (ID: %" PRId64 ") is registered as an active %s but is unreachable",
                                   node->node_name, node->node_id, role);
    } else if (node->is_witness) {
        return;
    } else if (node->is_primary && node->runs_as_standby) {
        cluster_view_add_issue(view, "node \"%s\" (ID: %" PRId64 ") is registered as %sprimary but running as standby",
                               node->node_name, node->node_id, node->active ? "" : "an inactive ");
    } else if (!node->is_primary && !node->runs_as_standby) {
        if (node->active)
            cluster_view_add_issue(view,
                                   "node \"%s\" (ID: %" PRId64 ") is registered as standby but running as primary",
                                   node->node_name, node->node_id);
        else
            cluster_view_add_issue(
                view, "node \"%s\" (ID: %" PRId64 ") is running as primary but the repmgr node record is inactive",
                node->node_name, node->node_id);
    } else if (!node->active) {
        cluster_view_add_issue(view, "node \"%s\" (ID: %" PRId64 ") is running but the repmgr node record is inactive",
                               node->node_name, node->node_id);
    }
    if (node->replay_paused)
        cluster_view_add_issue(view,
                               "WAL replay is paused on node \"%s\" (ID: %" PRId64
                               ") with WAL replay pending; this node cannot be "
                               "manually promoted until WAL replay is resumed",
                               node->node_name, node->node_id);
}

/* The Upstream column of a standby or witness. */
static void judge_upstream(const struct status_member *node, const struct status_member *up,
                           const struct status *status, char *text, size_t size, struct cluster_view *view)
{
    const char *attached = node->attached;
    int64_t reported = node->is_witness ? up->node_id : node->upstream;
    const char *mark = "";

    if (!node_is_connected(node)) {
        mark = "? ";
    } else if (!reported) {
        cluster_view_add_issue(view, "node \"%s\" (ID: %" PRId64 ") reports it has no upstream (expected: \"%s\")",
                               node->node_name, node->node_id, up->node_name);
        (void)text_copy(text, size, "!");
        return;
    } else if (reported != up->node_id) {
        const struct status_member *member = status_member_by_id(status, reported);
        const char *other = member->given ? member->node_name : "unknown";
        cluster_view_add_issue(
            view, "node \"%s\" (ID: %" PRId64 ") reports a different upstream (reported: \"%s\", expected \"%s\")",
            node->node_name, node->node_id, other, up->node_name);
        (void)snprintf(text, size, "! %s", other);
        return;
    } else if (!node_is_connected(up)) {
        mark = "? ";
        cluster_view_add_issue(
            view, "unable to connect to node \"%s\" (ID: %" PRId64 ")'s upstream node \"%s\" (ID: %" PRId64 ")",
            node->node_name, node->node_id, up->node_name, up->node_id);
        if (!node->is_witness)
            cluster_view_add_issue(view,
                                   "unable to determine if node \"%s\" (ID: %" PRId64
                                   ") is attached to its upstream node \"%s\" (ID: "
                                   "%" PRId64 ")",
                                   node->node_name, node->node_id, up->node_name, up->node_id);
    } else if (!node->is_witness && !*attached) {
        mark = "! ";
        cluster_view_add_issue(
            view, "node \"%s\" (ID: %" PRId64 ") is not attached to its upstream node \"%s\" (ID: %" PRId64 ")",
            node->node_name, node->node_id, up->node_name, up->node_id);
    } else if (!node->is_witness && !node->upstream_sends) {
        mark = "? ";
        cluster_view_add_issue(view,
                               "node \"%s\" (ID: %" PRId64 ") attached to its upstream node \"%s\" (ID: %" PRId64
                               ") in state \"%s\"",
                               node->node_name, node->node_id, up->node_name, up->node_id, attached);
    }
    (void)snprintf(text, size, "%s%s", mark, up->node_name);
}

/* The Upstream column of a data node in a standby cluster. */
static void judge_source(const struct status *status, struct cluster_row *row, struct cluster_view *view)
{
    const struct status_member *node = row->node;
    const char *name = status->source.is_archive ? "(archive)" : "(source)";
    const char *mark = !node_is_connected(node) ? "? " : node->source.following ? "" : "! ";

    if (node_is_connected(node) && !node->source.following)
        cluster_view_add_issue(view, "node \"%s\" (ID: %" PRId64 ") does not follow the source (%s)", node->node_name,
                               node->node_id, node->source.state);
    (void)text_print(row->upstream, sizeof row->upstream, "%s%s", mark,
                     node->source.host[0] ? node->source.host : name);
}

static void make_row(const struct status_member *node, const struct status_member *primary, const struct status *status,
                     struct cluster_view *view)
{
    struct cluster_row *row = &view->rows[view->count++];
    int64_t timeline = node->timeline;

    *row = (struct cluster_row){
        .node = node,
        .available = node_is_connected(node) ? 0 : -1,
        .recovery = node_is_connected(node) ? node->runs_as_standby : -1,
    };
    (void)text_copy(row->status, sizeof row->status, status_words(node));
    if (node->is_witness)
        (void)text_copy(row->timeline, sizeof row->timeline, "n/a");
    else if (node_is_connected(node) && timeline)
        (void)snprintf(row->timeline, sizeof row->timeline, "%" PRId64, timeline);
    else if (node_is_connected(node))
        (void)text_copy(row->timeline, sizeof row->timeline, "?");
    status_issues(node, view);
    view->wrong = view->wrong || strchr("!?-", row->status[0]);
    const struct status_member *above = status_member_by_id(status, node->upstream);
    if (node->source.given)
        judge_source(status, row, view);
    else if (primary && !node->is_primary)
        judge_upstream(node, node->cascaded && above->given ? above : primary, status, row->upstream,
                       sizeof row->upstream, view);
}

void cluster_view_make(const struct status *status, struct cluster_view *ret_view)
{
    const struct status_member *primary = NULL;

    memset(ret_view, 0, sizeof *ret_view);
    EACH (node, status->members)
        if (node->is_primary)
            primary = node;
    EACH (node, status->members)
        if (node->registered && ret_view->count < MEMBERS_MAX)
            make_row(node, primary, status, ret_view);
    ret_view->wrong = ret_view->wrong || ret_view->issue_count;
}

void cluster_view_put_row(const struct cluster_row *row, bool detail, struct table *table)
{
    table_put(table, "%" PRId64, row->node->node_id);
    table_put(table, "%s", row->node->node_name);
    table_put(table, "%s", row->node->role);
    table_put(table, "%s", row->status);
    table_put(table, "%s", row->upstream);
    if (detail) {
        table_put(table, "%s", row->node->location);
        table_put(table, "%" PRId64, cluster_row_priority(row));
    }
}

void cluster_view_table(const struct cluster_view *view, bool compact, FILE *out)
{
    static const char *const full[] = {
        "ID", "Name", "Role", "Status", "Upstream", "Location", "Priority", "Timeline", "Connection string", NULL
    };
    static const char *const small[] = { "ID", "Name", "Role", "Status", "Upstream", "Location", "Prio.", "TLI", NULL };
    AUTO(table) table;

    table_init(&table, compact ? small : full);
    for (size_t i = 0; i < view->count; i++) {
        const struct cluster_row *row = &view->rows[i];
        cluster_view_put_row(row, true, &table);
        table_put(&table, "%s", row->timeline);
        if (!compact)
            table_put(&table, "%s", row->node->conninfo);
    }
    table_draw(&table, compact ? TABLE_TRAILING : TABLE_PLAIN, out);
}

void cluster_view_csv(const struct cluster_view *view, FILE *out)
{
    for (size_t i = 0; i < view->count; i++)
        fprintf(out, "%" PRId64 ",%d,%d\n", view->rows[i].node->node_id, view->rows[i].available,
                view->rows[i].recovery);
}

void cluster_view_say_issues(const struct cluster_view *view, const struct options *options)
{
    if (!view->issue_count || options->terse || options->csv)
        return;
    putchar('\n');
    (void)fflush(stdout);
    say(SAY_WARNING, "following issues were detected");
    if (options->quiet)
        return;
    for (size_t i = 0; i < view->issue_count; i++)
        fprintf(stderr, "  - %s\n", view->issues[i]);
    if (view->unreachable) {
        fputc('\n', stderr);
        say(SAY_HINT, "\"rmctl status\" tells what is known of each node");
    }
}
