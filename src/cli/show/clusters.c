/* clusters.c - rmctl clusters: one row for each cluster of this host. */

#include "base/host_cluster.h"
#include "base/text.h"
#include "cli/control.h"
#include "cli/host/neighbours.h"
#include "cli/show/page.h"
#include "cli/show/status_nagios.h"
#include "cli/table.h"
#include "core/words/units.h"

static json_t *clusters_text(const char *text)
{
    return text[0] ? json_string(text) : NULL;
}

static void clusters_add_problem(json_t *problems, const char *about, const char *problem)
{
    char text[8 * TEXT_SIZE];

    (void)text_print(text, sizeof text, "%s%s%s", about, about[0] ? ": " : "", problem);
    host_cluster_advise_in(text, sizeof text);
    (void)json_array_append_new(problems, json_string(text));
}

static json_t *clusters_find_problems(const struct status *status)
{
    json_t *problems = json_array();

    if (status->given && !status->cluster.given)
        clusters_add_problem(problems, "this node is not part of a cluster", status->state);
    else if (status->given && !status->writable && !(status->source.given && status->has_writable))
        clusters_add_problem(problems, "",
                             status->has_writable ? "the cluster accepts no writes"
                                                  : "this node does not know whether the cluster accepts writes");
    else if (status->source.given && !status->source.following)
        clusters_add_problem(problems, "", "this standby cluster does not follow its source");
    EACH (problem, status->problems)
        clusters_add_problem(problems, "", *problem);
    EACH (member, status->members) {
        if (!member->reachable && !member->problems.count)
            clusters_add_problem(problems, member->node_name, "it cannot be reached");
        EACH (problem, member->problems)
            clusters_add_problem(problems, member->node_name, *problem);
    }
    return problems;
}

static json_t *clusters_ask(const char *name)
{
    AUTO(status) status = { 0 };
    struct err err = { 0 };
    int64_t lag_bytes = -1;

    int failed = neighbours_ask_status(name, &status, &err);
    int64_t major = status_primary_member(&status)->server_version / 10000;
    host_cluster_use(name);
    json_t *problems = clusters_find_problems(&status);
    if (failed)
        clusters_add_problem(problems, failed == -(int)ERR_DAEMON ? "see \"systemctl status raftmgrd\"" : "", err.text);
    host_cluster_use("");
    EACH (member, status.members)
        if (member->has_lag_bytes && !member->apply_delay_ms && member->lag_bytes > lag_bytes)
            lag_bytes = member->lag_bytes;
    EACH (member, status.members)
        if (member->source.given && member->server_version)
            major = member->server_version / 10000;
    const char *change = status.change.open ? status.change.kind : status.operation.kind;
    return json_pack("{s:s, s:s, s:s, s:i, s:o?, s:o?, s:o?, s:o?, s:o?, s:o?, s:o?, s:o?, s:o, s:O?}", "name", name,
                     "config_file", host_cluster_config(name).text, "unit", host_cluster_unit(name, "raftmgrd").text,
                     "exit_status", failed ? err_exit_status(ERR_DAEMON) : status_exit(&status), "error",
                     clusters_text(failed ? err.text : ""), "node_name", clusters_text(status.node.node_name), "role",
                     clusters_text(status_own_member(&status)->role), "primary",
                     clusters_text(status.primary.node_name), "writable",
                     status.has_writable ? json_boolean(status.writable) : NULL, "major",
                     major ? json_integer(major) : NULL, "lag_bytes", lag_bytes < 0 ? NULL : json_integer(lag_bytes),
                     "change", clusters_text(!change[0] && status.paused ? "pause" : change), "problems", problems,
                     "source", status.source.json);
}

static void clusters_put_row(const json_t *row, struct table *table)
{
    char major[16] = "";
    char lag[32] = "";
    const bool standby = result_has(row, "source");

    if (result_has(row, "major"))
        (void)text_print(major, sizeof major, "%" PRId64, result_number(row, "major", 0));
    if (result_has(row, "lag_bytes"))
        (void)text_copy(lag, sizeof lag, bytes_text(result_number(row, "lag_bytes", 0)).text);
    table_put(table, "%s", result_text(row, "name"));
    table_put(table, "%s", result_has(row, "error") ? "no answer" : result_text(row, "role"));
    table_put(table, "%s", standby ? "(standby cluster)" : result_text(row, "primary"));
    table_put(table, "%s",
              !result_has(row, "writable")   ? "?"
              : result_true(row, "writable") ? "yes"
              : standby                      ? "no"
                                             : "NO");
    table_put(table, "%s", major);
    table_put(table, "%s", standby && !lag[0] ? "unknown" : lag);
    table_put(table, "%s", result_text(row, "change"));
    table_put(table, "%zu", json_array_size(json_object_get(row, "problems")));
}

static void clusters_print(const json_t *rows, bool verbose)
{
    static const char *const headings[] = { "Cluster", "This node",   "Primary",  "Writes", "Major",
                                            "Lag",     "In progress", "Problems", NULL };
    const struct page page = { .out = stdout, .colour = page_wants_colour(stdout) };
    AUTO(table) table;

    table_init(&table, headings);
    for (size_t i = 0; i < json_array_size(rows); i++)
        clusters_put_row(json_array_get(rows, i), &table);
    table_draw(&table, TABLE_TRIMMED, stdout);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const json_t *problems = json_object_get(row, "problems");
        for (size_t j = 0; j < json_array_size(problems) && (verbose || j == 0); j++)
            page_put(&page, PAGE_WARNING, text_of("%s: ", result_text(row, "name")).text, "%s",
                     json_string_value(json_array_get(problems, j)));
    }
}

int run_clusters(struct cli *cli, struct err *err)
{
    char name[HOST_CLUSTER_SIZE] = "";
    json_t *rows = json_array();
    json_auto_t *result = json_pack("{s:o}", "clusters", rows);
    int worst = 0;

    if (!result)
        return err_set(err, ERR_MEMORY, "out of memory");
    while (host_cluster_next(name)) {
        json_t *row = clusters_ask(name);
        int status = (int)result_number(row, "exit_status", err_exit_status(ERR_DAEMON));
        worst = status > worst ? status : worst;
        (void)json_array_append_new(rows, row);
    }
    if (json_array_size(rows) == 0)
        worst =
            err_set(err, ERR_CONFIG,
                    "this host has no cluster: there is no raftmgr.conf in " HOST_CLUSTER_ROOT " or in a folder of it");
    if (cli->options.json) {
        (void)json_dumpf(result, stdout, JSON_INDENT(2));
        (void)putchar('\n');
    } else if (worst >= 0) {
        clusters_print(rows, cli->options.verbose);
    }
    return worst;
}
