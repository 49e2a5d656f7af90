/* call.c - one call of rmctl: parses the command line, runs the command, and prints errors. */
#include <errno.h>

#include "base/clock.h"
#include "cli/choice.h"
#include "cli/command.h"
#include "cli/control.h"
#include "cli/repmgr.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

static int configure_messages(const struct options *options, struct err *err)
{
    enum say_level least = options->quiet ? SAY_ERROR : SAY_INFO;

    if (options->log_level && (!say_level_of(options->log_level, &least) || least > SAY_ERROR))
        return err_set(err, ERR_USAGE, "there is no log level '%s'", options->log_level);
    if (options->dry_run && least > SAY_INFO && !options->quiet)
        least = SAY_INFO;
    say_configure(least, options->terse);
    say_show_checks(options->verbose || options->dry_run || least == SAY_DEBUG);
    return 0;
}

/* The settings in the form of repmgr --dump-config. */
static int dump_config(struct cli *cli, struct err *err)
{
    char value[SETTING_TEXT_SIZE];

    if (cli_load_settings(cli, err) < 0)
        return -(int)err->code;
    for (size_t i = 0; settings_row(i); i++) {
        settings_get(&cli->settings, settings_row(i), value, sizeof value);
        printf("%s|%s\n", settings_row(i)->name, value);
    }
    return 0;
}

/* The command line is wrong: the hint names the right command, if it is known, or else the help. */
static int usage_failed(const struct cli *cli, const struct err *err)
{
    char path[64];

    command_path(cli->command, path, sizeof path);
    say(SAY_ERROR, "%s", err->text);
    if (cli->hint[0])
        say(SAY_HINT, "%s", cli->hint);
    else
        say(SAY_HINT, "try \"%s --help\"", path);
    return err_exit_status(ERR_USAGE);
}

/* Under the name repmgr the help lists all commands, because most of the daily ones are not repmgr's. */
static void print_help(const struct cli *cli, FILE *out)
{
    if (cli->command == &command_top && !cli->options.all && !cli->as_repmgr)
        command_short_help(out);
    else
        command_help(cli->command, out);
}

int cli_main(int argc, char **argv)
{
    static struct cli cli; /* too large for the stack */
    struct err err = { .code = ERR_OK };

    int failed = command_parse(&cli, argc, argv, &err);
    cli.as_repmgr = argc > 0 && strcmp(basename(argv[0]), "repmgr") == 0;
    if (!failed)
        failed = configure_messages(&cli.options, &err);
    if (!failed)
        failed = choice_read(&cli, &err);
    if (failed)
        return usage_failed(&cli, &err);
    if (cli.options.version) {
        printf(cli.as_repmgr ? "repmgr " REPMGR_VERSION " (raftmgr %s)\n" : "rmctl (raftmgr) %s\n", RAFTMGR_VERSION);
        return 0;
    }
    if (cli.options.version_number) {
        puts(REPMGR_VERSION_NUMBER);
        return 0;
    }
    if (cli.options.help) {
        print_help(&cli, stdout);
        return 0;
    }
    if (cli.command->children && !cli.options.dump_config) {
        print_help(&cli, stderr);
        return err_exit_status(ERR_USAGE);
    }
    if (!cli.options.dump_config)
        repmgr_say_unneeded(&cli);
    int64_t begun_us = clock_boot_us();
    int status = rights_begin(&cli, &err);
    if (status == 0)
        status = cli.options.dump_config ? dump_config(&cli, &err) : cli.command->run(&cli, &err);
    int number = fflush(stdout) == 0 ? EIO : errno; /* an earlier write may have failed, and left nothing to flush */
    control_settle(&cli, begun_us, status == 0);
    rights_end();
    if (status >= 0 && !ferror(stdout))
        return status;
    if (status >= 0)
        status = err_set_errno(&err, number, "could not write to standard output");
    if (status == -(int)ERR_USAGE && !cli.hint[0])
        return usage_failed(&cli, &err);
    say_text(SAY_ERROR, err.text, &err.advice);
    if (cli.hint[0])
        say_text(SAY_HINT, cli.hint, cli.advice.command[0] ? &cli.advice : &err.advice);
    return err_exit_status((enum err_code) - status);
}
