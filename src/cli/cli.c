/* cli.c - what each command may ask of its call: the configuration file, its settings, and a hint. */
#include <errno.h>
#include <stdlib.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "cli/choice.h"
#include "cli/command.h"
#include "cli/control.h"
#include "cli/old_path.h"
#include "cli/rights/apart.h"
#include "cli/rights/descriptors.h"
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
    /* Root's descriptor is closed now, but a report and the worker read the file again. */
    if (rights_of_root() && descriptors_have_path(cli->config_given))
        (void)text_copy(cli->config_given, sizeof cli->config_given, cli->config_path);
    known_servers_use(failed ? "" : cli->settings.state_directory);
    return failed ? err_wrap(err, "configuration file '%s'", cli->config_path) : 0;
}

void cli_advise(struct cli *cli, struct advice advice, const char *sentence)
{
    cli->advice = advice;
    advice_print(cli->hint, sizeof cli->hint, &advice, "%s", sentence);
}
