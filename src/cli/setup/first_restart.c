/* first_restart.c - see first_restart.h. */
#include "cli/setup/first_restart.h"

#include <unistd.h>

#include "base/shell.h"
#include "cli/control.h"
#include "cli/say.h"
#include "pg/connections/programs.h"
#include "pg/files/fence_module.h"
#include "pg/other_server.h"

/* Returns whether a restart would load the module. Warns if the library is missing. */
static bool first_restart_helps(const struct settings *settings)
{
    char path[PATH_SIZE];
    struct err absent = { 0 };

    const unsigned major = programs_major(settings->data_directory);
    if (!settings->fence_module || major == 0)
        return false;
    if (fence_module_find(major, path, &absent) == 0)
        return true;
    say(SAY_WARNING,
        "PostgreSQL runs without the fence module, because %s: install raftmgr for this version of PostgreSQL",
        absent.text);
    return false;
}

void first_restart_announce(const struct cli *cli)
{
    if (!first_restart_helps(&cli->settings))
        return;
    say(SAY_WARNING, "PostgreSQL needs one restart to load the fence module, which disconnects its clients. raftmgr "
                     "does that five minutes after the last node has joined, unless restart_after_update is off");
    say_advice(SAY_HINT, advice_anywhere("rmctl restart %s --at +2h", shell_word(cli->settings.node_name).text),
               "without --at, this restarts it now. To choose a later time, run");
}

static bool first_restart_is_agreed(void)
{
    char answer[16];

    if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
        return false;
    fputs("PostgreSQL is in use, and needs one restart to load the fence module. Disconnect its clients now? "
          "(yes/no): ",
          stderr);
    return fgets(answer, sizeof answer, stdin) && strcmp(answer, "yes\n") == 0;
}

void first_restart(struct cli *cli)
{
    int wait_ms = cli->options.timeout_s * 1000;
    json_auto_t *result = NULL;
    struct err err = { 0 };

    if (!first_restart_helps(&cli->settings))
        return;
    const bool is_unused = other_server_is_unused(&cli->settings, cli->settings.conninfo);
    if (!is_unused && !first_restart_is_agreed()) {
        first_restart_announce(cli);
        return;
    }
    json_t *arguments = json_pack("{s:s, s:i}", "node_name", "", "timeout_ms", wait_ms);
    if (control_command(cli, "restart", arguments, wait_ms + CONTROL_WAIT_EXTRA_MS, &result, &err) < 0)
        say(SAY_WARNING, "PostgreSQL was to be restarted for the fence module: %s. See \"rmctl status\"", err.text);
    else
        say(SAY_NOTICE, "PostgreSQL %swas restarted to load the fence module", is_unused ? "had no clients, and " : "");
    cli->hint[0] = '\0';
}
