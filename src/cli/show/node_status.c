/* node_status.c - rmctl node status. */
#include <errno.h>
#include <signal.h>

#include "base/text.h"
#include "base/utf8.h"
#include "cli/say.h"
#include "cli/show/csv.h"
#include "cli/show/node_checks.h"
#include "core/words/units.h"
#include "pg/connections/postmaster.h"
#include "pg/files/wal.h"

/* -- --is-shutdown-cleanly ---------------------------------------------------------------------------------------- */

/* From the files of the data directory, so that it works without the daemon and the server. */
static const char *shutdown_state(const char *data_directory, struct control *control)
{
    struct postmaster_file file;
    struct err err;

    if (control_read(data_directory, control, &err) < 0)
        return "UNKNOWN";
    bool running = postmaster_read(data_directory, &file) && (kill(file.pid, 0) == 0 || errno == EPERM);
    if (control->state == CONTROL_SHUTTING_DOWN)
        return running ? "SHUTTING_DOWN" : "UNCLEAN_SHUTDOWN";
    if (running)
        return "UP";
    return control->state == CONTROL_SHUT_DOWN || control->state == CONTROL_SHUT_DOWN_IN_RECOVERY ? "SHUTDOWN"
                                                                                                  : "UNCLEAN_SHUTDOWN";
}

static void print_shutdown_state(const struct settings *settings)
{
    struct control control = { 0 };
    const char *state = shutdown_state(settings->data_directory, &control);

    printf("--state=%s", state);
    if (!strcmp(state, "SHUTDOWN"))
        printf(" --last-checkpoint-lsn=%" PRIX64 "/%" PRIX64, control.checkpoint.at >> 32,
               control.checkpoint.at & UINT32_MAX);
    putchar('\n');
}

/* -- rows --------------------------------------------------------------------------------------------------------- */

/* One line of the text; in CSV the same key and value. */
static void put_row(bool csv, const char *key, const char *format, ...) PRINTF_LIKE(3, 4);

static void put_row(bool csv, const char *key, const char *format, ...)
{
    char value[CONNINFO_SIZE + TEXT_SIZE];

    TEXT_PRINT_ARGUMENTS(value, sizeof value, format);
    utf8_make_printable(value, "");
    if (csv)
        csv_row(key, value, stdout);
    else
        printf("\t%s: %s\n", key, value);
}

static void put_server(const struct node_view *view, bool csv, bool verbose)
{
    int64_t version = view->self->server_version;
    char size[32] = "unknown";

    if (version)
        put_row(csv, "PostgreSQL version", "%" PRId64 ".%" PRId64, version / 10000, version % 10000);
    else
        put_row(csv, "PostgreSQL version", "unknown");
    if (view->server && view->server->has_size_bytes)
        (void)text_copy(size, sizeof size, size_pretty((uint64_t)view->server->size_bytes).text);
    put_row(csv, "Total data size", "%s", size);
    put_row(csv, "Conninfo", "%s", view->self->conninfo);
    if (verbose)
        put_row(csv, "System identifier", "%s", view->status->cluster.system_identifier);
    put_row(csv, "Role", "%s", view->self->role);
}

static void put_archiving(const struct node_view *view, bool csv)
{
    const char *command = view->server->archive_command;
    int64_t ready = view->server->archive_ready;

    if (view->server->archives_never)
        put_row(csv, "WAL archiving", "off");
    else if (view->self->runs_as_standby && !view->server->archives_always)
        put_row(csv, "WAL archiving",
                "disabled (on standbys \"archive_mode\" must be set to \"always\" to be effective)");
    else
        put_row(csv, "WAL archiving", "enabled");
    if (view->server->archives_never)
        command = "(none)";
    else if (!view->server->has_archive_command)
        command = "(only PostgreSQL's user and root may see it)";
    put_row(csv, "Archive command", "%s", command);
    if (csv || !view->server->archives_never)
        put_row(csv, "WALs pending archiving", csv ? "%" PRId64 : "%" PRId64 " pending files", ready);
}

static void put_replication(const struct node_view *view, bool csv)
{
    size_t slots = view->server->slots.count;
    size_t inactive = node_view_inactive_slots(view);
    json_auto_t *missing = node_view_missing_slots(view);
    char more[32] = "";

    if (inactive)
        (void)snprintf(more, sizeof more, "; %zu inactive", inactive);
    put_row(csv, "Replication connections", "%" PRId64 " (of maximal %" PRId64 ")", view->server->walsenders,
            view->server->walsenders_max);
    put_row(csv, "Replication slots", "%zu physical (of maximal %" PRId64 "; %zu missing)%s", slots,
            view->server->slots_max, json_array_size(missing), more);
}

static void put_upstream(const struct node_view *view, bool csv)
{
    const struct status_member *upstream = node_view_upstream(view);
    const char *received = view->self->lsn;
    const char *replayed = view->self->replayed_lsn;
    int64_t lag_s = node_view_lag_s(view);
    bool standby = !view->self->is_primary && !view->self->is_witness;

    if (upstream)
        put_row(csv, "Upstream node", "%s (ID: %" PRId64 ")", upstream->node_name, upstream->node_id);
    else if (view->self->source.host[0])
        put_row(csv, "Upstream node", "%s (source)", view->self->source.host);
    else if (view->self->source.given)
        put_row(csv, "Upstream node", "(%s)", view->status->source.is_archive ? "archive" : "source");
    else if (standby || csv)
        put_row(csv, "Upstream node", "(none)");
    if (!standby)
        put_row(csv, "Replication lag", "n/a");
    else if (lag_s < 0)
        put_row(csv, "Replication lag", "unknown");
    else
        put_row(csv, "Replication lag", "%" PRId64 " seconds", lag_s);
    if (!standby && !csv)
        return;
    put_row(csv, "Last received LSN", "%s", standby && *received ? received : "(none)");
    put_row(csv, "Last replayed LSN", "%s", standby && *replayed ? replayed : "(none)");
}

/* The numbers at the end of the CSV, with the names of the slots. */
static void put_numbers(const struct node_view *view)
{
    json_auto_t *missing = node_view_missing_slots(view);
    size_t active = 0;

    for (size_t i = 0; i < view->server->slots.count; i++)
        active += view->server->slots.at[i].active;
    printf("\"max_wal_senders\",%" PRId64 "\n", view->server->walsenders_max);
    printf("\"occupied_wal_senders\",%" PRId64 "\n", view->server->walsenders);
    printf("\"max_replication_slots\",%" PRId64 "\n", view->server->slots_max);
    printf("\"active_replication_slots\",%zu\n", active);
    printf("\"inactive_replication_slots\",%zu", view->server->slots.count - active);
    for (size_t i = 0; i < view->server->slots.count; i++)
        if (!view->server->slots.at[i].active)
            printf(",\"%s\"", view->server->slots.at[i].name);
    printf("\n\"missing_replication_slots\",%zu", json_array_size(missing));
    for (size_t i = 0; i < json_array_size(missing); i++)
        printf(",\"%s\"", json_string_value(json_array_get(missing, i)));
    putchar('\n');
}

static void put_text(const struct node_view *view, bool csv, bool verbose)
{
    if (csv) {
        csv_row("Node name", view->self->node_name, stdout);
        printf("\"Node ID\",\"%" PRId64 "\"\n", view->self->node_id);
    } else {
        printf("Node \"%s\":\n", view->self->node_name);
    }
    if (view->self->is_witness) {
        put_row(csv, "Role", "witness");
        put_row(csv, "PostgreSQL", "none: a witness of raftmgr needs no server");
    } else {
        put_server(view, csv, verbose);
        if (view->server) {
            put_archiving(view, csv);
            put_replication(view, csv);
        }
        put_upstream(view, csv);
        if (csv && view->server)
            put_numbers(view);
    }
    if (!csv)
        putchar('\n');
}

/* -- issues ------------------------------------------------------------------------------------------------------- */

/* What is not well: the problems that the daemons report, and the checks that have failed. */
static json_t *find_issues(const struct node_view *view)
{
    json_t *issues = json_array();
    struct check check;

    for (const struct check_kind *kind = check_kinds; kind->label; kind++) {
        check_make(kind, view, NULL, &check);
        if (check.status == CHECK_WARNING || check.status == CHECK_CRITICAL)
            (void)json_array_append_new(issues, json_string(check.text));
        check_release(&check);
    }
    EACH (problem, view->self->problems)
        (void)json_array_append_new(issues, json_string(*problem));
    return issues;
}

static void print_issues(const json_t *issues, const struct options *options)
{
    if (!json_array_size(issues) || options->csv || options->terse)
        return;
    say(SAY_WARNING, "following issue(s) were detected:");
    for (size_t i = 0; i < json_array_size(issues) && !options->quiet; i++)
        fprintf(stderr, "  - %s\n", json_string_value(json_array_get(issues, i)));
    say(SAY_HINT, "execute \"rmctl node check\" for more details");
}

/* The row of this node, the details of its server, and the issues. */
static void print_json(const struct node_view *view, const json_t *issues)
{
    json_t *whole = json_deep_copy(view->self->json);

    (void)json_object_set_new(whole, "server", view->server ? json_deep_copy(view->server->json) : json_null());
    (void)json_object_set_new(whole, "missing_slots", view->server ? node_view_missing_slots(view) : json_null());
    (void)json_object_set_new(whole, "issues", json_deep_copy(issues));
    json_dumpf(whole, stdout, JSON_INDENT(2));
    putchar('\n');
    json_decref(whole);
}

int run_node_status(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    struct node_view view;
    AUTO(node_reply) answer = { 0 };

    if (options->csv && options->json)
        return err_set(err, ERR_USAGE, "only one of --csv and --json can be used");
    cli->reads_data = options->shut_cleanly;
    int failed = cli_load_settings(cli, err);
    if (!failed && options->shut_cleanly) {
        print_shutdown_state(&cli->settings);
        return 0;
    }
    if (!failed)
        failed = node_view_ask(cli, true, &answer, &view, err);
    if (failed)
        return failed;
    json_t *issues = find_issues(&view);
    if (options->json)
        print_json(&view, issues);
    else
        put_text(&view, options->csv, options->verbose);
    print_issues(issues, options);
    bool well = !json_array_size(issues);
    json_decref(issues);
    return well ? 0 : err_exit_status(ERR_NODE_STATUS);
}
