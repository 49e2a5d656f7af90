/* command.c - reads the command line of a move from Patroni, and chooses the check, the move or the way back. */
#include "cli/patroni/command.h"

#include <errno.h>
#include <fnmatch.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "cli/choice.h"
#include "cli/control.h"
#include "cli/patroni/move.h"
#include "cli/rights/apart.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

#define FILE_BYTES_MAX (4U << 20)
#define LOCK_TRIES 50
#define LOCK_PAUSE_MS 100

static bool command_is_for_patroni(const struct options *options)
{
    const char *path = options->argument_count > 0 ? options->arguments[0] : "";
    bool is_yaml = fnmatch("*.y?(a)ml", path, FNM_EXTMATCH) == 0;
    AUTO(buf) text = { 0 };
    struct stat found;

    if (options->undo)
        return true;
    if (stat(path, &found) < 0 || !S_ISREG(found.st_mode) || file_read_text(path, FILE_BYTES_MAX, &text, NULL) < 0)
        return (is_yaml || file_is_directory(path)) && !options->config_file && !options->superuser;
    for (char *rest = (char *)text.bytes, *line; (line = strsep(&rest, "\n"));) {
        line += strspn(line, " \t{\"");
        line[strcspn(line, "#")] = '\0';
        if (fnmatch("@(node_id|include?(_*))[ \t=']*", line, FNM_EXTMATCH | FNM_CASEFOLD) == 0 && !strchr(line, ':'))
            return false;
        is_yaml = is_yaml || fnmatch("@(scope|restapi|postgresql)?(\"):*", line, FNM_EXTMATCH) == 0;
    }
    return is_yaml;
}

static int command_judge_file(void *context, struct buf *ret, struct err *err)
{
    (void)ret;
    (void)err;
    return command_is_for_patroni(context);
}

/* Root reads the file in another process, because it may be a link to a secret. */
bool patroni_is_meant(const struct options *options)
{
    return rights_must_drop() ? apart_run(0, command_judge_file, (void *)options, NULL, NULL) > 0
                              : command_is_for_patroni(options);
}

static int command_check_options(const struct options *options, struct err *err)
{
    if (options->config_file || options->superuser)
        return err_set(err, ERR_USAGE, "-f and --superuser are only for the move from repmgr");
    if (options->json && (!options->dry_run || options->undo))
        return err_set(err, ERR_USAGE, "--json needs --dry-run, and cannot be used with --undo");
    if (options->peer_port > UINT16_MAX)
        return err_set(err, ERR_USAGE, "a port is a number up to %d", UINT16_MAX);
    if (geteuid() != 0)
        return err_set(err, ERR_REFUSED, "run this command as root, because it stops and starts services");
    return 0;
}

/* Removes libpq's variables, because root's could lead to another server or replace the role's password. */
static void command_clean_environment(void)
{
    for (char **variable = environ; *variable;) {
        const struct path name = text_of("%.*s", (int)strcspn(*variable, "="), *variable);
        if (strncmp(name.text, "PG", 2) != 0 || !getenv(name.text) || unsetenv(name.text) < 0)
            variable++;
    }
}

/* The lock lasts until this process ends. */
static int command_lock(const struct cli *cli, struct err *err)
{
    const char *cluster = cli->cluster[0] ? cli->cluster : HOST_CLUSTER_DEFAULT;
    int lock = file_open(path_of("/run/raftmgr.migrate.%s.lock", cluster).text, 0600, err);

    /* Root's process of a command that was just killed may still be finishing an operation. */
    for (int tries = 1; lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) < 0; tries++) {
        if (tries == LOCK_TRIES)
            return err_set(err, ERR_REFUSED, "the same command is still running on this host: end it first");
        (void)poll(NULL, 0, LOCK_PAUSE_MS);
    }
    return lock < 0 ? lock : 0;
}

static int command_open(struct move *move, struct err *err)
{
    struct cli *cli = move->cli;
    const char *given = cli->options.argument_count > 0 ? cli->options.arguments[0] : NULL;

    if (given && access(given, F_OK) < 0)
        return err_set_errno(err, errno, "could not find '%s'", given);
    int failed = cli->options.dry_run ? 0 : command_lock(cli, err);
    if (!failed)
        failed = move_record_read(cli->cluster, &move->store, &move->record, err);
    if (failed)
        return failed;
    move->has_begun = move->record.given;
    if (!move->has_begun) {
        move->record.version = MOVE_RECORD_VERSION;
        move->record.file = move_keep(move, given ? path_in(system_real_path(".").text, given).text : "");
    } else if (given && !file_is_same(given, move->record.file)) {
        return err_set(err, ERR_REFUSED, "this host has a move from '%s' already: name a further one with --cluster",
                       move->record.file);
    }
    (void)umask(022);
    command_clean_environment();
    if (chdir("/") < 0)
        return err_set_errno(err, errno, "could not enter the root directory");
    if (!cli->options.undo || move->has_begun)
        choice_follow_config(cli, host_cluster_config(cli->cluster).text);
    failed = move->has_begun ? system_find_user(move->record.user, &move->owner, err) : 0;
    if (!failed && move->has_begun)
        move_leave_root(move);
    return failed;
}

/* Describes what remains of a move that has begun. Returns false if nothing does. */
static bool command_find_remains(struct move *move, char *ret_text, struct advice *ret_advice)
{
    AUTO(status) status = { 0 };
    struct err ignored;

    if (move_record_step(&move->record) == MOVE_MEMBERS && move_load_settings(move, &ignored) == 0)
        (void)status_ask(move->cli, &status, ret_text, &ignored);
    return move_record_remains(&move->record, status.json, ret_text, ret_advice);
}

static int command_show_progress(struct move *move)
{
    char text[HINT_SIZE];
    struct advice advice;

    if (command_find_remains(move, text, &advice))
        say_advice(SAY_NOTICE, advice, "%s", text);
    else
        say(SAY_NOTICE, "this host has moved already: raftmgr manages it");
    move->report = json_pack("{s:i, s:s, s:s}", "version", 1, "name", move->record.name, "step", move->record.step);
    if (move->cli->options.json)
        report_print(move);
    return 0;
}

static int command_check(struct move *move, struct err *err)
{
    int failed = look_at_host(move, err);

    if (failed)
        report_refusal(move, "unreadable", "%s", err->text);
    pick_put(move->report, "can_move",
             json_boolean(!pick_flag(move->report, "refusals") && !pick_flag(move->report, "needs_acceptance")));
    if (!failed || move->cli->options.json)
        report_print(move);
    if (!failed)
        failed = report_conclude(move, err);
    if (!failed)
        say(SAY_NOTICE, "this host can move; nothing was changed");
    return failed;
}

/* A witness has no Patroni, so it only leaves raftmgr. */
static int command_undo_without_record(struct cli *cli, struct err *err)
{
    const struct path other = move_record_find_cluster();

    if (!cli->cluster[0] && other.text[0])
        return err_set(err, ERR_USAGE, "the move of this host belongs to a named cluster: add --cluster %s",
                       other.text);
    if (!file_exists(host_cluster_config(cli->cluster).text)) {
        say(SAY_NOTICE, "this host has no move from Patroni to undo");
        return 0;
    }
    int failed = cli_load_settings(cli, err);
    if (failed)
        return failed;
    if (cli->settings.node_kind == NODE_WITNESS)
        return err_advise(err, ERR_REFUSED, advice_here("rmctl detach"),
                          "a witness has no Patroni. When the primary has returned, run");
    AUTO(status) status = { 0 };
    char hint[HINT_SIZE];
    if (status_ask(cli, &status, hint, err) == 0 && status_own_member(&status)->is_primary)
        return err_set(err, ERR_REFUSED,
                       "this command has not moved this primary from Patroni. Use \"rmctl switchover\" to make a node "
                       "the primary that it has moved, and remove this one, or see the steps by hand in " PATRONI_PAGE);
    return err_set(err, ERR_REFUSED,
                   "this command has not moved this node from Patroni. When the primary has returned, detach the node "
                   "and start Patroni by hand, and then resume Patroni: see " PATRONI_PAGE);
}

/* "rmctl detach" renames raftmgr.conf, and leaves the record and the block of Patroni. */
static bool command_is_detached(const struct move *move)
{
    enum move_step step = move_record_step(&move->record);

    return move->has_begun && step > MOVE_START && step <= MOVE_DONE &&
           !file_exists(host_cluster_config(move->cli->cluster).text);
}

static int command_run(struct move *move, struct err *err)
{
    struct cli *cli = move->cli;
    char text[HINT_SIZE];
    struct advice advice;

    if (cli->options.undo && !move->has_begun)
        return command_undo_without_record(cli, err);
    if (!cli->options.undo && command_is_detached(move))
        return err_advise(err, ERR_REFUSED, advice_here("rmctl migrate --undo"),
                          "this node has left raftmgr since its move. To return it to Patroni, run");
    if (!cli->options.undo && cli->options.dry_run && move->has_begun)
        return command_show_progress(move);
    int result = cli->options.undo      ? undo_run(move, err)
                 : cli->options.dry_run ? command_check(move, err)
                                        : forward_run(move, err);
    if (result == MOVE_WAITS) {
        say(SAY_NOTICE, "this host waits for %s; repeat the command afterwards", move->waiting);
        return 0;
    }
    if (result == 0 || cli->hint[0] || err->advice.command[0])
        return result;
    if (!move->has_begun)
        (void)text_copy(cli->hint, sizeof cli->hint, "nothing was changed. The steps by hand are in " PATRONI_PAGE);
    else if (cli->options.undo && move_record_step(&move->record) <= MOVE_DONE)
        (void)text_copy(cli->hint, sizeof cli->hint, "repeat the command, or see the steps by hand in " PATRONI_PAGE);
    else if (command_find_remains(move, text, &advice))
        cli_advise(cli, advice, text);
    return result;
}

int patroni_migrate(struct cli *cli, struct err *err)
{
    struct move move = { .cli = cli };

    move_init(&move);
    int failed = command_check_options(&cli->options, err);
    if (!failed)
        failed = command_open(&move, err);
    if (!failed)
        failed = command_run(&move, err);
    move_release(&move);
    return failed;
}
