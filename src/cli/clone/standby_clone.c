/*
 * standby_clone.c - rmctl standby clone: repmgr's checks and messages around the steps of pg/clone/clone.h.
 *
 * The command runs before raftmgrd on this host. The result is a stopped standby. After this node
 * has been admitted, raftmgrd sets the upstream and starts the server. An existing data directory is moved aside, never
 * deleted. If the clone fails, the replication slot that was made for it is dropped.
 */
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/await.h"
#include "cli/clone/clone_call.h"
#include "cli/host/system.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/first_use.h"

static void standby_clone_tell_next(const struct clone_call *call)
{
    char start[SYSTEM_START_SIZE];

    if (call->foreign && clone_call_is_founder(call)) {
        if (!call->register_starts)
            say(SAY_HINT, "after the clone, start raftmgrd: %s", system_start_command(call->cli->config_path, start));
        if (call->cli->options.archive || call->cli->options.source)
            say(SAY_HINT, "to create the standby cluster, run \"rmctl cluster follow\" with the same %s",
                call->cli->options.archive ? "--archive" : "--source");
        else
            say_advice(SAY_HINT, advice_here("rmctl cluster follow"), "to create the standby cluster, run");
        return;
    }
    if ((call->facts.has_node || call->foreign) && clone_call_is_member(call)) {
        say(SAY_HINT, "this node is registered. After the clone, start raftmgrd, which starts PostgreSQL: %s",
            system_start_command(call->cli->config_path, start));
        return;
    }
    if (call->register_starts) {
        say(SAY_HINT, "after the clone, \"rmctl standby register\" starts raftmgrd and PostgreSQL");
        return;
    }
    say(SAY_HINT, "after the clone, start raftmgrd, which starts PostgreSQL: %s",
        system_start_command(call->cli->config_path, start));
    say_advice(SAY_HINT, advice_here("rmctl standby register"), "then, to register this standby, run");
}

static int standby_clone_dry_run(struct clone_call *call, struct err *err)
{
    if (!call->offline && !call->cli->options.conf_only) {
        say(SAY_INFO, "replication slots will be created by user \"%s\"", call->facts.user);
        if (!call->foreign && !call->of_follower)
            say(SAY_NOTICE, "standby will attach to upstream node %d",
                (int)(call->later.upstream_id ? call->later.upstream_id : call->facts.primary_id));
        if (!call->options.fast_checkpoint && !clone_is_restore(&call->options.how))
            say(SAY_HINT, "consider using the -c/--fast-checkpoint option");
    }
    int failed = call->cli->options.conf_only ? 0 : clone_call_show_command(call, "would execute:", err);
    if (failed)
        return failed;
    say(SAY_INFO, "all prerequisites for \"standby clone\" are met");
    standby_clone_tell_next(call);
    return 0;
}

/* A running raftmgrd would start the copy as soon as it looks complete. */
static int standby_clone_keep_daemon_away(const struct clone_call *call, struct err *err)
{
    int failed = await_lock(call->cli, 0, err);

    if (failed == -(int)ERR_REFUSED)
        clone_call_hint_at_running(call, "stop raftmgrd, clone, and start it again");
    return failed;
}

static int standby_clone_make(struct clone_call *call, struct err *err)
{
    int failed = clone_call_copy(call, err);

    say_be_brief(false);
    if (failed)
        return failed;
    clone_settings_save(&call->later, call->cli->settings.state_directory);
    if (call->cli->options.conf_only)
        say(SAY_NOTICE, "the settings for replication are written");
    else
        say(SAY_NOTICE, "standby clone (using %s) complete", clone_method(&call->options.how));
    clone_call_tell_missing_tls(call);
    say(SAY_NOTICE, "this standby needs raftmgrd to take part in the cluster");
    standby_clone_tell_next(call);
    return 0;
}

int run_standby_clone(struct cli *cli, struct err *err)
{
    struct clone_call *call;
    struct clone_files *files;

    struct err cause = { .text = "" };
    cli->makes_node = true;
    cli->keeps_secrets = true;
    int failed = first_use_load_settings(cli, REPMGR_ROLE_STANDBY, err);
    bool register_starts = system_can_start_daemon(cli->config_path);

    if (!failed && rights_check_owner(cli->settings.state_directory, &cause) < 0) {
        (void)snprintf(cli->hint, sizeof cli->hint, "run it as the user that is to own the data directory");
        failed = err_set(err, ERR_REFUSED, "standby clone cannot be run as root: %s", cause.text);
    }
    if (failed)
        return failed;
    call = calloc(1, sizeof *call);
    files = calloc(1, sizeof *files);
    if (!call || !files)
        return err_set(err, ERR_MEMORY, "out of memory");
    call->cli = cli;
    call->files = files;
    call->register_starts = register_starts;
    say_be_brief(!cli->as_repmgr && !cli->options.dry_run && isatty(STDERR_FILENO));
    failed = clone_call_read_options(call, err);
    if (!failed)
        failed = clone_call_check_directory(call, err);
    if (!failed && !call->offline)
        failed = clone_call_check_source(call, err);
    clone_places_recall(&call->places, &call->config);
    if (!failed && !cli->options.conf_only && !call->goes_on)
        failed = clone_places_check(&call->places, &call->config, err);
    if (!failed)
        failed = clone_call_check_rights(call, err);
    if (!failed && !cli->options.conf_only)
        failed = clone_call_check_program(call, err);
    if (!failed && !call->offline)
        failed = clone_call_check_config(call, err);
    if (!failed)
        clone_call_warn_of_archive(call);
    if (!failed)
        failed = standby_clone_keep_daemon_away(call, err);
    if (!failed)
        failed = cli->options.dry_run ? standby_clone_dry_run(call, err) : standby_clone_make(call, err);
    say_be_brief(false);
    clone_files_release(files);
    free(files);
    free(call);
    return failed;
}
