/*
 * cluster_event.c - rmctl cluster event.
 *
 * The daemon knows the newest events, also while no PostgreSQL runs. If they do not fill the request, rmctl adds the
 * rows of repmgr.events. It connects with the password of its user, so the status socket reveals nothing of the table.
 * Root acts as the owner of the data directory, as for `cluster cleanup`.
 */
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "cli/control.h"
#include "cli/rights/login.h"
#include "cli/say.h"
#include "cli/show/csv.h"
#include "cli/table.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/known_servers.h"
#include "pg/repmgr/event_table.h"
#include "pg/repmgr/schema.h"

/* Joins the daemon's events and the rows of the table. Both come with the newest first. */
struct event_merge {
    const json_t *kept; /* the daemon's events */
    size_t next;        /* the first of them that is not in `events` yet */
    json_t *events;
    size_t limit;
};

/* repmgr shows the time zone of its session, and no zone. */
static const char *event_time(const json_t *event, char text[32])
{
    clock_local_text(result_number(event, "at_us", 0), text, 32);
    return text;
}

static void print_csv(const json_t *events)
{
    char at[32];

    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        printf("%" PRId64 ",", result_number(event, "node_id", 0));
        csv_field(result_text(event, "node_name"), stdout);
        putchar(',');
        csv_field(result_text(event, "event"), stdout);
        printf(",%s,%s\n", result_true(event, "successful") ? "t" : "f", event_time(event, at));
    }
}

static void print_table(const json_t *events, bool compact)
{
    static const char *const full[] = { "Node ID", "Name", "Event", "OK", "Timestamp", "Details", NULL };
    static const char *const small[] = { "Node ID", "Name", "Event", "OK", "Timestamp", NULL };
    AUTO(table) table;
    char at[32];

    table_init(&table, compact ? small : full);
    for (size_t i = 0; i < json_array_size(events); i++) {
        const json_t *event = json_array_get(events, i);
        table_put(&table, "%" PRId64, result_number(event, "node_id", 0));
        table_put(&table, "%s", result_text(event, "node_name"));
        table_put(&table, "%s", result_text(event, "event"));
        table_put(&table, "%s", result_true(event, "successful") ? "t" : "f");
        table_put(&table, "%s", event_time(event, at));
        if (!compact)
            table_put(&table, "%s", result_text(event, "details"));
    }
    table_draw(&table, compact ? TABLE_TRAILING : TABLE_PLAIN, stdout);
    putchar('\n');
}

static void event_merge_append(struct event_merge *merge, json_t *event)
{
    if (json_array_size(merge->events) < merge->limit)
        (void)json_array_append(merge->events, event);
}

/* Appends the daemon's events from this time on. */
static void event_merge_kept(struct event_merge *merge, int64_t from_us)
{
    for (; merge->next < json_array_size(merge->kept); merge->next++) {
        json_t *event = json_array_get(merge->kept, merge->next);
        if (result_number(event, "at_us", 0) < from_us)
            return;
        event_merge_append(merge, event);
    }
}

/* The same rule by which the primary avoids a second row for an event (pg/repmgr/schema.h). */
static bool event_merge_has(const struct event_merge *merge, const struct event_table_row *row)
{
    for (size_t i = 0; i < json_array_size(merge->kept); i++) {
        const json_t *event = json_array_get(merge->kept, i);
        if (result_number(event, "node_id", 0) == row->node_id && !strcmp(result_text(event, "event"), row->event) &&
            llabs(result_number(event, "at_us", 0) - row->at_us) <= SCHEMA_SAME_US)
            return true;
    }
    return false;
}

static void event_merge_row(void *ctx, const struct event_table_row *row)
{
    struct event_merge *merge = ctx;

    if (event_merge_has(merge, row))
        return;
    event_merge_kept(merge, row->at_us - SCHEMA_SAME_US);
    json_t *event =
        json_pack("{s:i, s:s, s:s, s:b, s:s, s:I, s:s}", "node_id", (int)row->node_id, "node_name", row->node_name,
                  "event", row->event, "successful", row->successful, "timestamp", clock_wall_text(row->at_us).text,
                  "at_us", (json_int_t)row->at_us, "details", row->details);
    event_merge_append(merge, event);
    json_decref(event);
}

static void event_note_demand(const char *conninfo, int64_t level)
{
    if (level >= PROTECTION_PLAIN && level <= PROTECTION_PROVED && known_server_find(conninfo) == PROTECTION_UNKNOWN)
        known_server_note(SERVERS_OF_MEMBERS, conninfo, (enum protection)level);
}

/* Reads the table on the primary, because a standby may be behind; if that fails, on this node. result: the daemon's.
 * Returns the number of rows. */
static int event_read_table(const struct settings *settings, const json_t *result,
                            const struct event_table_filter *filter, struct event_merge *merge, struct err *err)
{
    const char *primary = result_text(result, "primary_conninfo");
    bool data = settings->node_kind == NODE_DATA;
    const char *servers[] = { primary, data && strcmp(settings->conninfo, primary) != 0 ? settings->conninfo : "" };
    char conninfo[CONNINFO_SIZE];

    if (login_prepare(settings, err) < 0)
        return -(int)err->code;
    event_note_demand(servers[0], result_number(result, "primary_demand", 0));
    event_note_demand(servers[1], result_number(result, "own_demand", 0));
    /* Another user, such as a monitoring agent, may have the password in its own ~/.pgpass. */
    const char *passfile = access(settings->passfile, R_OK) == 0 ? settings->passfile : "";
    int count = err_set(err, ERR_DB_CONN, "this witness does not reach a primary");
    for (size_t i = 0; i < ARRAY_LEN(servers) && count < 0; i++) {
        if (servers[i][0] && conninfo_to_server(settings->conninfo, servers[i], conninfo, err) == 0)
            count = event_table_read(conninfo, passfile, filter, event_merge_row, merge, err);
    }
    return count;
}

/* Adds the rows of the table to the daemon's result, unless that fills the request. On failure the result stays. */
static int event_add_table(const struct settings *settings, const struct event_table_filter *filter, json_t *result,
                           struct err *err)
{
    struct event_merge merge = { .kept = json_object_get(result, "events"),
                                 .limit = filter->limit ? (size_t)filter->limit : SIZE_MAX };

    /* The table of a standby cluster is a copy, so its rows may be about the nodes of the source. */
    if (json_array_size(merge.kept) >= merge.limit || result_true(result, "standby_cluster"))
        return 0;
    merge.events = json_array();
    int count = event_read_table(settings, result, filter, &merge, err);
    if (count < 0) {
        json_decref(merge.events);
        return count;
    }
    event_merge_kept(&merge, INT64_MIN);
    (void)json_object_set_new(result, "events", merge.events);
    (void)json_object_set_new(result, "older", json_boolean(count == EVENT_TABLE_ROWS_MAX));
    return 0;
}

static int event_ask_daemon(struct cli *cli, const struct event_table_filter *filter, json_t **ret_result,
                            struct err *err)
{
    char path[PATH_SIZE];
    json_t *arguments = json_pack("{s:i, s:s, s:i, s:s}", "limit", (int)filter->limit, "event", filter->event,
                                  "node_id", (int)filter->node_id, "node_name", filter->node_name);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return control_ask(control_socket_path(&cli->settings, path), "cluster_event", arguments, CONTROL_WAIT_MS,
                       ret_result, cli->hint, err);
}

/* problem: why the table was not read, or "". */
static void print_result(const struct options *options, json_t *result, const char *problem)
{
    const json_t *events = json_object_get(result, "events");

    if (options->json) {
        (void)json_object_del(result, "primary_conninfo");
        (void)json_object_del(result, "primary_demand");
        (void)json_object_del(result, "own_demand");
        (void)json_object_del(result, "standby_cluster");
        json_dumpf(result, stdout, JSON_INDENT(2));
        putchar('\n');
        return;
    }
    if (!json_array_size(events))
        puts("no matching events found");
    else if (options->csv)
        print_csv(events);
    else
        print_table(events, options->compact);
    if (result_true(result, "older"))
        say(SAY_HINT, "the cluster keeps its newest events only%s",
            result_true(result, "standby_cluster") ? "" : "; older ones are in the table repmgr.events");
    if (problem[0])
        say(result_true(result, "older") ? SAY_DETAIL : SAY_DEBUG, "the table was not read: %s", problem);
}

int run_cluster_event(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    const struct event_table_filter filter = {
        /* As in repmgr, --limit takes precedence over --all. */
        .limit = options->all && !options->given[OPTION_LIMIT] ? 0 : options->limit,
        .node_id = options->node_id,
        .node_name = options->node_name ? options->node_name : "",
        .event = options->event ? options->event : "",
    };
    json_t *result = NULL;
    struct err problem = { 0 };

    if (options->csv && options->json)
        return err_set(err, ERR_USAGE, "only one of --csv and --json can be used");
    if (filter.limit == 0 && !options->all)
        return err_set(err, ERR_USAGE, "--limit must be at least 1; --all lists all events");
    int failed = cli_load_settings(cli, err);
    if (failed)
        return failed;
    failed = event_ask_daemon(cli, &filter, &result, err);
    if (failed == -(int)ERR_NOT_FOUND) /* the table may have events of a node that was removed */
        result = json_object();
    else if (failed)
        return failed;
    bool unread = event_add_table(&cli->settings, &filter, result, &problem) < 0;
    if (json_array_size(json_object_get(result, "events")) > 0)
        failed = 0;
    if (!failed)
        print_result(options, result, unread ? problem.text : "");
    json_decref(result);
    return failed;
}
