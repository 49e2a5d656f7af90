/*
 * change.c - rmctl upgrade and rmctl restore.
 *
 * Each puts an order into the log, and then only watches the status (change_watch.c). So it may be ended at any time,
 * and the same command without an option watches again.
 */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/moment.h"
#include "base/path.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/losses.h"
#include "cli/operate/change_watch.h"
#include "cli/operate/config.h"
#include "cli/operate/restore_time.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "core/data/losses.h"

#define STEPS OPTIONS(OPTION_TO, OPTION_LOOK, OPTION_COMMIT, OPTION_CANCEL, OPTION_FINISH, OPTION_DRILL)
#define NEED_TO_OR_DRILL OPTIONS(OPTION_ON, OPTION_BACKUP, OPTION_NEW_BINDIR)
#define NEED_TO                                                                                                        \
    OPTIONS(OPTION_HOLD, OPTION_MAX_PAUSE, OPTION_ACCEPT, OPTION_FORCE, OPTION_UPDATE_EXTENSIONS, OPTION_FROM,         \
            OPTION_TIMELINE, OPTION_IMPORT)

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static int change_check_options(const struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    int steps = options_count_given(options, STEPS);

    if (steps > 1)
        return err_set(err, ERR_USAGE, "give only one of --to, --look, --commit, --cancel, --finish and --drill");
    if (((options->amcheck || options->if_primary) && !options->drill) ||
        (options->accept_incomplete && !options->commit))
        return err_set(err, ERR_USAGE,
                       "--amcheck and --if-primary need --drill, and --accept-incomplete needs --commit");
    bool needs_to = options_count_given(options, NEED_TO) > 0 ||
                    (!options->drill && options_count_given(options, NEED_TO_OR_DRILL) > 0);
    if (!options->to && (needs_to || (options->dry_run && (steps == 0 || options->look))))
        return err_set(err, ERR_USAGE, "these options need --to");
    if ((options->code && !options->commit) || (options->without && !options->to && !options->commit))
        return err_set(err, ERR_USAGE, "--confirm needs --commit, and --without needs that or --to");
    if (options->argument_count > 0 && !options->look)
        return err_set(err, ERR_USAGE, "specify the target with --to. Only --look takes an argument: a query");
    if ((options->on || options->backup) && options->from)
        return err_set(err, ERR_USAGE,
                       "--from makes the copy on that node, from its own data: leave out --on and --backup");
    if (options->new_bindir && options->new_bindir[0] != '/')
        return err_set(err, ERR_USAGE, "--bindir needs an absolute path");
    return 0;
}

/* The worker knows where the candidate is, and starts it if need be. It becomes psql. */
static int change_look(struct cli *cli, enum change_kind kind, struct err *err)
{
    AUTO(status) status = { 0 };
    char words[2][NAME_SIZE];

    int failed = status_ask(cli, &status, cli->hint, err);
    if (failed)
        return failed;
    const struct status_change *change = &status.change;
    if (!change->is_held || strcmp(change->kind, change_kind_name(kind)) != 0)
        return err_set(err, ERR_REFUSED, "no %s is ready for --look%s%s", change_kind_name(kind),
                       change->open ? ": " : "", change->open ? change->text : "");
    if (change->maker != cli->settings.node_id)
        return err_set(err, ERR_REFUSED, "the copy is on node \"%s\": run this command there",
                       status_member_by_id(&status, change->maker)->node_name);
    if (change->error[0])
        say(SAY_WARNING, "%s%s",
            change->incomplete[0] ? "" : "this is the copy of an earlier --to. The last step has failed ",
            change->error);
    failed = rights_check_owner(cli->settings.state_directory, err);
    if (failed)
        return failed;
    struct path program = path_of("%s/raftmgr-worker", path_parent(file_read_link("/proc/self/exe").text).text);
    (void)text_print(words[0], sizeof words[0], "change=%" PRId64, change->number);
    (void)text_print(words[1], sizeof words[1], "kind=%d", (int)kind);
    if (cli->options.argument_count > 0)
        (void)setenv("RAFTMGR_QUERY", cli->options.arguments[0], 1);
    if (cli->options.dbname)
        (void)setenv("RAFTMGR_DATABASE", cli->options.dbname, 1);
    (void)execl(program.text, program.text, "-f", cli->config_given, "look", words[0], words[1], (char *)NULL);
    return err_set_errno(err, errno, "could not start %s", program.text);
}

static int upgrade_add_wish(const struct options *options, json_t *arguments, struct err *err)
{
    char *end = NULL;
    long major = strtol(or_empty(options->to), &end, 10);
    uint64_t pause_ms = 0;
    const struct path accepted = losses_given(options);
    uint32_t bits;

    if (losses_read(accepted.text, &bits, err) < 0)
        return -ERR_USAGE;
    if (bits != 0)
        (void)json_object_set_new(arguments, "accept", json_string(accepted.text));
    if (*end || major <= 0 || major > INT32_MAX)
        return err_set(err, ERR_USAGE, "--to needs a major version of PostgreSQL, such as 18");
    if (options->max_pause &&
        (!settings_read_duration(options->max_pause, &pause_ms) || pause_ms < 1000 || pause_ms > INT32_MAX))
        return err_set(err, ERR_USAGE, "--max-pause needs a time of a second or more, such as 60s or 5min");
    return json_object_update_new(arguments,
                                  json_pack("{s:I, s:I, s:b, s:b, s:b}", "major", (json_int_t)major, "max_pause_ms",
                                            (json_int_t)pause_ms, "hold", options->hold, "force", options->force,
                                            "update_extensions", options->update_extensions));
}

static int restore_add_wish(struct cli *cli, json_t *arguments, struct err *err)
{
    const struct options *options = &cli->options;
    char exact[MOMENT_TEXT_SIZE];
    int64_t at_us = 0;
    int failed = options->to ? restore_time_read(cli, options->to, &at_us, err) : 0;

    if (!failed &&
        json_object_update_new(arguments,
                               json_pack("{s:s, s:s, s:b, s:s, s:i, s:b, s:b, s:b}", "target",
                                         at_us != 0 ? moment_exact_text(at_us, exact) : or_empty(options->to),
                                         "node_name", or_empty(options->from ? options->from : options->on),
                                         "from_delayed", options->from != NULL, "backup", or_empty(options->backup),
                                         "timeline", options->timeline, "drill", options->drill, "amcheck",
                                         options->amcheck, "name_backup", !options->no_wait && !options->import)) < 0)
        failed = err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return failed;
}

/* A cluster that was founded for the restore finds the archive by these settings. */
static int restore_import(struct cli *cli, struct err *err)
{
    bool json = cli->options.json;

    cli->options.arguments[0] = cli->options.import;
    cli->options.json = false; /* only the order has a result */
    int failed = run_config_import(cli, err);
    cli->options.json = json;
    return failed;
}

/* A script cannot answer. */
static bool restore_may_ask(const struct cli *cli)
{
    bool attended = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO);

    return attended && options_count_given(&cli->options, OPTIONS(OPTION_DRY_RUN, OPTION_JSON, OPTION_QUIET)) == 0;
}

/* The backups from before a restore lead to the present only as long as the archive has all of both histories. */
static int restore_confirm_finish(struct cli *cli, struct err *err)
{
    AUTO(status) status = { 0 };
    char answer[NAME_SIZE];
    bool kept = false;

    (void)status_ask(cli, &status, cli->hint, NULL);
    cli->hint[0] = '\0';
    EACH (node, status.change.nodes)
        kept = kept || node->keeps_old_data;
    if (!kept || strcmp(status.drill.proved, status.change.since) >= 0)
        return 0;
    say(SAY_WARNING, "without the old data, you depend on your backups and the WAL archive, and no restore test "
                     "has verified them since the restore: take a new backup, and run \"rmctl restore --drill\"");
    if (!restore_may_ask(cli))
        return 0;
    fputs("Delete the old data now, without that test? (yes/no): ", stderr);
    if (fgets(answer, sizeof answer, stdin) && strcmp(answer, "yes\n") == 0)
        return 0;
    return err_set(err, ERR_REFUSED, "the old data is kept");
}

/* *ret_skips: another node is the primary. */
static int restore_check_primary(struct cli *cli, bool *ret_skips, struct err *err)
{
    AUTO(status) status = { 0 };

    int failed = status_ask(cli, &status, cli->hint, err);
    *ret_skips = !failed && status.primary.node_id != cli->settings.node_id;
    if (*ret_skips)
        say(SAY_NOTICE, "this node is not the primary: nothing is done");
    return failed;
}

/* *ret_number: of the change to watch; 0: nothing was ordered. */
static int change_order(struct cli *cli, enum change_kind kind, int64_t *ret_number, struct err *err)
{
    const struct options *options = &cli->options;
    const char *step = options->to || options->drill ? "open"
                       : options->commit             ? "commit"
                       : options->cancel             ? "cancel"
                                                     : "finish";
    json_auto_t *result = NULL;
    json_t *arguments =
        json_pack("{s:s, s:s, s:s, s:b, s:s*}", "step", step, "without", or_empty(options->without), "bindir",
                  or_empty(options->new_bindir), "dry_run", options->dry_run, "confirm", options->code);

    int failed = arguments ? 0 : err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    if (!failed && (options->to || options->drill))
        failed =
            kind == CHANGE_UPGRADE ? upgrade_add_wish(options, arguments, err) : restore_add_wish(cli, arguments, err);
    if (!failed && options->accept_incomplete)
        (void)json_object_set_new(arguments, "accept_incomplete", json_true());
    if (failed) {
        json_decref(arguments);
        return failed;
    }
    failed = control_command(cli, change_kind_name(kind), arguments, CONTROL_WAIT_MS, &result, err);
    if (failed)
        return failed;
    *ret_number = result_true(result, "committed") ? result_number(result, "number", 0) : 0;
    if (!result_true(result, "committed"))
        say(SAY_NOTICE, "nothing was changed");
    else if (*ret_number == 0)
        say(SAY_NOTICE, "there is no old data");
    if (result_has(result, "confirm"))
        say_advice(SAY_HINT,
                   advice_here("rmctl restore --commit%s%s%s --confirm=%s",
                               options->accept_incomplete ? " --accept-incomplete" : "",
                               options->without ? " --without=" : "",
                               options->without ? shell_word(options->without).text : "",
                               shell_word(result_text(result, "confirm")).text),
                   "to confirm, run");
    return 0;
}

/* This comes before the settings, because root's command then leaves its directory. */
static void restore_resolve_backup(struct options *options)
{
    static char resolved[PATH_MAX];

    if (options->backup && options->backup[0] == '.' && realpath(options->backup, resolved))
        options->backup = resolved;
}

static int change_run(struct cli *cli, enum change_kind kind, struct err *err)
{
    const struct options *options = &cli->options;
    int64_t number = 0;
    bool skips = false;

    cli->keeps_secrets = options->look; /* the copy may fetch WAL from the archive */
    int failed = change_check_options(cli, err);
    restore_resolve_backup(&cli->options);
    if (!failed && options->import)
        config_import_read_ahead(options->import);
    if (!failed)
        failed = cli_load_settings(cli, err);
    if (!failed && options->if_primary)
        failed = restore_check_primary(cli, &skips, err);
    if (!failed && options->import)
        failed = restore_import(cli, err);
    if (!failed && options->finish && kind == CHANGE_RESTORE)
        failed = restore_confirm_finish(cli, err);
    if (failed || skips)
        return failed;
    if (options->look)
        return change_look(cli, kind, err);
    if (options_count_given(options, STEPS) == 0)
        return change_watch(cli, kind, 0, err);
    failed = change_order(cli, kind, &number, err);
    if (failed || number == 0)
        return failed;
    if (!options->no_wait)
        return change_watch(cli, kind, number, err);
    say(SAY_NOTICE, "the request is accepted: \"rmctl %s\" shows the progress", change_kind_name(kind));
    return 0;
}

int run_upgrade(struct cli *cli, struct err *err)
{
    return change_run(cli, CHANGE_UPGRADE, err);
}

int run_restore(struct cli *cli, struct err *err)
{
    return change_run(cli, CHANGE_RESTORE, err);
}
