/* services.c - root starts, stops, enables and disables raftmgrd, and ends repmgrd's service. */
#include "cli/host/daemon_service.h"
#include "cli/host/system.h"
#include "cli/rights/stand_in.h"
#include "cli/root/parts.h"

int root_daemon_unit(const struct root_call *call, struct err *err)
{
    const char *verb = call->words[0];
    struct path unit;

    if (strcmp(verb, "daemon-reload") == 0)
        return system_control(verb, NULL, err);
    if (!root_word_is(verb, "start|stop|enable|disable"))
        return root_refuse(err);
    int failed = root_find_daemon_unit(call, &unit, err);
    return failed ? failed : system_control(verb, unit.text, err);
}

/* Root takes the operator's command from its own reading of the file. "check" fails if that file is not root's alone.
 */
int root_daemon_command(const struct root_call *call, struct err *err)
{
    const char *verb = call->words[0];
    struct path unit;

    if (!root_word_is(verb, "start|stop") || !root_word_is(call->words[1], "run|check"))
        return root_refuse(err);
    const struct settings *own = root_read_own_config(call);
    if (strcmp(call->words[1], "check") == 0)
        return own ? 0 : root_refuse(err);
    if (call->facts->cli->options.dry_run)
        return root_refuse(err);
    const char *command = own ? daemon_configured(own, strcmp(verb, "start") == 0) : "";
    /* A daemon that it starts in the background must outlive the command's terminal. */
    const char *const apart[] = { "setsid", "--wait", "sh", "-c", command, NULL };
    if (command[0] && !daemon_calls_repmgr(command))
        return system_run(stand_in_has_terminal() ? apart : apart + 2, err);
    int failed = root_find_daemon_unit(call, &unit, err);
    return failed ? failed : system_run((const char *const[]){ "systemctl", verb, unit.text, NULL }, err);
}

/* Also stops the service, because systemd would take it for active, and an upgrade of its package would restart it. */
int root_end_repmgrd(const struct root_call *call, struct err *err)
{
    if (host_cluster_is_named(call->facts->cli->cluster))
        return root_refuse(err);
    int failed = system_control("disable", "repmgrd", err);
    if (!failed)
        (void)system_control("stop", "repmgrd", NULL);
    return failed;
}
