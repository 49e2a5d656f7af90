/* pause.c - rmctl pause and unpause. */
#include "cli/control.h"
#include "cli/revision.h"
#include "cli/say.h"

/* repmgr lists the nodes. */
static int show_pause(struct cli *cli, const char *verb, struct err *err)
{
    AUTO(status) status = { 0 };
    json_auto_t *result = NULL;
    int failed = status_command(cli, &status, err);

    if (!failed && status.revision >= REVISION_OLDEST) /* an older daemon might act */
        failed = control_ask(cli->settings.control_socket, verb, json_pack("{s:b}", "dry_run", 1), CONTROL_WAIT_MS,
                             &result, cli->hint, err);
    if (failed)
        return failed;
    EACH (member, status.members)
        say(SAY_INFO, "would %s node %" PRId64 " (%s)", verb, member->node_id, member->node_name);
    return 0;
}

static int set_pause(struct cli *cli, bool paused, struct err *err)
{
    json_auto_t *result = NULL;

    if (cli->options.dry_run)
        return show_pause(cli, paused ? "pause" : "unpause", err);
    int failed = control_command(cli, paused ? "pause" : "unpause", NULL, CONTROL_WAIT_MS, &result, err);

    if (failed)
        return failed;
    if (json_is_false(json_object_get(result, "changed")))
        say(SAY_NOTICE, paused ? "failover was paused already" : "failover was not paused");
    else
        say(SAY_NOTICE,
            paused ? "failover is paused: if the primary fails, no standby replaces it until you run \"rmctl unpause\""
                   : "failover is no longer paused");
    return 0;
}

int run_pause(struct cli *cli, struct err *err)
{
    return set_pause(cli, true, err);
}

int run_unpause(struct cli *cli, struct err *err)
{
    return set_pause(cli, false, err);
}
