/* service_status.c - rmctl service status: repmgr's table of the daemons. */
#include "cli/control.h"
#include "cli/show/cluster_view.h"
#include "cli/show/csv.h"
#include "cli/table.h"

#define NOT_SEEN (-1)

/* What is known of a daemon, in the numbers of repmgr's CSV. */
struct service {
    int running; /* 1; 0: it has ended; -1: it does not answer */
    int paused;
    int64_t pid;
    int64_t seen_s; /* since its last sign of the primary; NOT_SEEN: none, or it is the primary's */
};

static struct service service_of(const struct status *status, const struct cluster_row *row)
{
    const struct status_member *member = row->node;
    struct service service = { .running = -1, .paused = -1, .pid = -1, .seen_s = NOT_SEEN };

    if (member->daemon_ended) {
        service.running = 0;
    } else if (member->reachable) {
        service.running = 1;
        service.paused = status->paused;
        service.pid = member->has_daemon_pid ? member->daemon_pid : -1;
        if (member->streaming)
            service.seen_s = 0;
        else if (member->source.has_contact_ms)
            service.seen_s = member->source.contact_ms / 1000;
        else if (!member->is_primary && member->has_primary_seen_ms)
            service.seen_s = member->primary_seen_ms / 1000;
    }
    return service;
}

static void service_put(const struct service *service, bool compact, struct table *table)
{
    bool runs = service->running == 1;

    table_put(table, "%s", runs ? "running" : service->running == 0 ? "not running" : "n/a");
    if (runs)
        table_put(table, "%" PRId64, service->pid);
    else
        table_put(table, "n/a");
    table_put(table, "%s", !runs ? "n/a" : service->paused ? "yes" : "no");
    if (service->seen_s == NOT_SEEN)
        table_put(table, "n/a");
    else
        table_put(table, compact ? "%" PRId64 " sec(s) ago" : "%" PRId64 " second(s) ago", service->seen_s);
}

void service_view_table(const struct cluster_view *view, const struct status *status, bool compact, bool detail,
                        FILE *out)
{
    const char *headings[TABLE_COLUMNS_MAX] = { "ID", "Name", "Role", "Status", "Upstream" };
    const char *const own[] = { "repmgrd", "PID", "Paused?", compact ? "Upstr. last" : "Upstream last seen" };
    size_t count = 5;
    AUTO(table) table;

    if (detail) {
        headings[count++] = "Location";
        headings[count++] = compact ? "Prio." : "Priority";
    }
    for (size_t i = 0; i < ARRAY_LEN(own); i++)
        headings[count++] = own[i];
    table_init(&table, headings);
    for (size_t i = 0; i < view->count; i++) {
        const struct cluster_row *row = &view->rows[i];
        struct service service = service_of(status, row);
        cluster_view_put_row(row, detail, &table);
        service_put(&service, compact, &table);
    }
    table_draw(&table, TABLE_TRAILING, out);
}

void service_view_csv(const struct cluster_view *view, const struct status *status, FILE *out)
{
    for (size_t i = 0; i < view->count; i++) {
        const struct cluster_row *row = &view->rows[i];
        struct service service = service_of(status, row);
        fprintf(out, "%" PRId64 ",", row->node->node_id);
        csv_field(row->node->node_name, out);
        fprintf(out, ",%s,%d,%d,%" PRId64 ",%d,%" PRId64 ",%" PRId64 ",", row->node->role, row->available == 0,
                service.running, service.pid, service.paused, cluster_row_priority(row), service.seen_s);
        csv_field(row->node->location, out);
        fputc('\n', out);
    }
}

/* As in repmgr, the exit status is 0 also if a node has a problem. */
int run_service_status(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    struct cluster_view view;
    AUTO(status) status = { 0 };

    int failed = cluster_view_ask(cli, &view, &status, err);
    if (failed)
        return failed;
    if (options->csv)
        service_view_csv(&view, &status, stdout);
    else if (!options->json)
        service_view_table(&view, &status, options->compact, options->detail, stdout);
    cluster_view_say_issues(&view, options);
    return 0;
}
