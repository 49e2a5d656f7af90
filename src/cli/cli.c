/* cli.c - one call of rmctl: parses the command line, runs the command, and prints errors. */
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/host_cluster.h"
#include "cli/choice.h"
#include "cli/command.h"
#include "cli/control.h"
#include "cli/old_path.h"
#include "cli/repmgr.h"
#include "cli/rights/apart.h"
#include "cli/rights/entry.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/connections/known_servers.h"
#include "pg/files/generation_file.h"
#include "pg/node_config.h"

#include <unistd.h>

#define SEARCHED 3 /* the rest is only searched under the name repmgr */

static const char *const search[] = { "./raftmgr.conf", "/etc/raftmgr/raftmgr.conf", "/etc/raftmgr.conf",
                                      "./repmgr.conf", "/etc/repmgr.conf" };

/* Prints each error and warning. repmgr's parameters share a line, since a migrated file has many. */
static void print_notes(const struct settings_reader *reader, const char *path)
{
    unsigned lost = 0;

    for (uint32_t i = 0; i < reader->note_count; i++) {
        lost += reader->notes[i].level == NOTE_LOST;
        if (reader->notes[i].level <= NOTE_WARNING)
            say(reader->notes[i].level == NOTE_ERROR ? SAY_ERROR : SAY_WARNING, "%s", reader->notes[i].text);
    }
    if (lost)
        say(SAY_WARNING, "%u of repmgr's parameters in '%s' would do something in repmgr and have no effect here", lost,
            path);
    if (lost)
        say(SAY_HINT, "\"rmctl config check\" names them, and what replaces them");
}

static int find_config(struct cli *cli, const char *path, struct err *err)
{
    if (!path && (cli->cluster[0] || !file_exists(search[0])) && choice_make(cli, err) < 0)
        return -(int)err->code;
    const struct path chosen = host_cluster_config(cli->cluster);
    if (!path && cli->cluster[0])
        path = chosen.text;
    for (size_t i = 0; !path && i < (cli->as_repmgr ? ARRAY_LEN(search) : SEARCHED); i++)
        if (file_exists(search[i]))
            path = search[i];
    if (!path) {
        (void)text_copy(cli->hint, sizeof cli->hint,
                        getenv("RAFTMGR_CONTAINER")
                            ? CONTROL_CONTAINER_HINT
                            : "specify one with -f FILE. On a new host, \"rmctl init\" writes it");
        return err_set(err, ERR_CONFIG, "no configuration file: there is no %s, %s or %s", search[0], search[1],
                       search[2]);
    }
    /* Absolute, because messages show the path, and the user may be in another directory. */
    int failed = node_config_path(path, cli->config_given, err);
    if (failed)
        return failed;
    if (access(path, F_OK) < 0)
        return err_set(err, ERR_CONFIG, "configuration file '%s' cannot be found: %s", path, strerror(errno));
    choice_follow_config(cli, cli->config_given);
    char *resolved = realpath(path, NULL); /* a pipe has no such path */
    bool fits = text_copy(cli->config_path, sizeof cli->config_path, resolved ? resolved : cli->config_given);
    free(resolved);
    return fits ? 0 : err_set(err, ERR_CONFIG, "the path of configuration file '%s' is too long", path);
}

int cli_find_config(struct cli *cli, struct err *err)
{
    return find_config(cli, cli->options.config_file, err);
}

/* Root calls this in a child process, so that only the settings remain of what it has read. */
static int read_settings(const void *context, void *settings, struct err *err)
{
    const struct cli *cli = context;
    struct settings_reader *reader = malloc(sizeof *reader);
    if (!reader)
        return err_set(err, ERR_MEMORY, "out of memory");
    const bool as_written = cli->only_asks || cli->makes_node;
    int failed = (as_written ? node_config_read_file : node_config_read)(cli->config_given, settings, reader, err);
    if (!failed && cli->makes_node)
        failed = generation_file_apply(settings, err);
    if (failed && node_config_read_literally(cli->config_given, settings)) {
        say(SAY_WARNING, "the configuration is taken literally, and may be misread: %s", err->text);
        failed = 0;
    } else if (!failed || reader->error_count > 1) {
        print_notes(reader, cli->config_path);
    }
    free(reader);
    return failed;
}

int cli_load_settings(struct cli *cli, struct err *err)
{
    const char *path = cli->options.config_file;
    char other[PATH_SIZE];

    if (cli->config_path[0])
        return 0;
    int failed = find_config(cli, path ? old_path_replace(path, other) : NULL, err);
    if (failed)
        return failed;
    const enum node_user_sign sign = cli->only_asks || cli->reports ? NODE_USER_BY_SOCKET : NODE_USER_BY_STATE;
    entry_begin_unless_closed(cli->config_given, sign);
    failed = rights_must_drop() ? apart_fill(read_settings, cli, &cli->settings, sizeof cli->settings, err)
                                : read_settings(cli, &cli->settings, err);
    say_name_node(failed ? "" : cli->settings.node_name);
    if (failed && access(cli->config_path, R_OK) < 0 && errno == EACCES) {
        err->code = ERR_CONFIG;
        (void)snprintf(cli->hint, sizeof cli->hint,
                       rights_of_root()
                           ? "the user of raftmgrd must be able to read the file"
                           : "let this user read the file, or run rmctl as the user of raftmgrd, or as root");
    }
    entry_finish(cli->config_given, &cli->settings, sign);
    known_servers_use(failed ? "" : cli->settings.state_directory);
    return failed ? err_wrap(err, "configuration file '%s'", cli->config_path) : 0;
}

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

void cli_advise(struct cli *cli, struct advice advice, const char *sentence)
{
    cli->advice = advice;
    advice_print(cli->hint, sizeof cli->hint, &advice, "%s", sentence);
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
