/*
 * cluster_cleanup.c - rmctl cluster cleanup: repmgr's messages around pg/repmgr/monitoring.h.
 *
 * The rows are deleted over a connection to the primary, from any node. Then the daemon records the event. Root acts as
 * the owner of the data directory, whose ~/.pgpass has the password.
 */
#include "cli/control.h"
#include "cli/rights/login.h"
#include "cli/say.h"
#include "pg/connections/conninfo.h"
#include "pg/repmgr/monitoring.h"

#include <unistd.h>

static int find_primary(struct cli *cli, struct monitoring_rows *rows, struct err *err)
{
    AUTO(status) status = { 0 };
    int failed = status_ask(cli, &status, cli->hint, err);

    if (failed)
        return failed;
    const struct status_member *primary = status_primary_member(&status);
    if (rows->standby_id && !status_member_by_id(&status, rows->standby_id)->given)
        failed = err_set(err, ERR_NOT_FOUND, "node %" PRId32 " (specified with --node-id) not found", rows->standby_id);
    else if (!primary->given)
        failed = err_set(err, ERR_REFUSED, "the cluster has no primary now");
    else
        failed = conninfo_to_server(cli->settings.conninfo, primary->conninfo, rows->conninfo, err);
    return failed;
}

/* The rows are gone: a failure is only a warning. */
static void record_event(struct cli *cli, const struct monitoring_rows *rows)
{
    json_auto_t *result = NULL;
    struct err err = { 0 };
    json_t *arguments = json_pack("{s:i, s:i}", "node_id", (int)rows->standby_id, "keep_days", (int)rows->keep_days);

    if (control_command(cli, "cluster_cleanup", arguments, CONTROL_WAIT_MS, &result, &err) < 0)
        say(SAY_WARNING, "monitoring records deleted, but the event could not be recorded: %s", err.text);
    else
        say(SAY_NOTICE, "%s", result_text(result, "details"));
}

int run_cluster_cleanup(struct cli *cli, struct err *err)
{
    struct monitoring_rows rows = { .standby_id = cli->options.node_id, .keep_days = cli->options.keep_history };
    int64_t count = 0;
    bool vacuumed = false;
    int failed = cli_load_settings(cli, err);

    if (!failed)
        failed = login_prepare(&cli->settings, err);
    if (!failed)
        failed = find_primary(cli, &rows, err);
    if (failed)
        return failed;
    (void)text_copy(rows.passfile, sizeof rows.passfile, cli->settings.passfile);
    say(SAY_INFO, "connecting to primary server");
    failed = monitoring_count(&rows, &count, err);
    if (!failed && count > 0 && !cli->options.dry_run)
        failed = monitoring_delete(&rows, &vacuumed, err);
    if (failed == -(int)ERR_DB_CONN)
        (void)text_copy(cli->hint, sizeof cli->hint,
                        cli->settings.node_kind == NODE_WITNESS
                            ? "run the command on a data node, or put the password into ~/.pgpass of this user, in a "
                              "line that names the role or the database repmgr"
                            : "the password comes from passfile, or from ~/.pgpass of this user");
    if (failed)
        return failed;
    if (count == 0) {
        say(SAY_INFO, "no monitoring records to delete");
    } else if (cli->options.dry_run) {
        say(SAY_INFO, "would delete %" PRId64 " monitoring record(s)", count);
    } else {
        if (vacuumed)
            say(SAY_INFO, "vacuum of table \"repmgr.monitoring_history\" completed");
        else
            say(SAY_WARNING, "unable to vacuum table \"repmgr.monitoring_history\"");
        record_event(cli, &rows);
    }
    return 0;
}
