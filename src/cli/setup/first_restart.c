/* first_restart.c - see first_restart.h. */
#include "cli/setup/first_restart.h"

#include "cli/control.h"
#include "cli/say.h"
#include "pg/other_server.h"

void first_restart(struct cli *cli)
{
    int wait_ms = cli->options.timeout_s * 1000;
    json_auto_t *result = NULL;
    struct err err = { 0 };

    if (!cli->settings.fence_module)
        return;
    if (!other_server_is_unused(&cli->settings, cli->settings.conninfo)) {
        say(SAY_HINT, "PostgreSQL is in use: \"rmctl restart\" on this host loads the fence module, when it suits you");
        return;
    }
    json_t *arguments = json_pack("{s:s, s:i}", "node_name", "", "timeout_ms", wait_ms);
    if (control_command(cli, "restart", arguments, wait_ms + CONTROL_WAIT_EXTRA_MS, &result, &err) < 0)
        say(SAY_WARNING, "PostgreSQL was to be restarted for the fence module: %s. See \"rmctl status\"", err.text);
    else
        say(SAY_NOTICE, "PostgreSQL had no clients, and was restarted to load the fence module");
    cli->hint[0] = '\0';
}
