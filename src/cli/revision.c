/* revision.c - see revision.h. */
#include "cli/revision.h"

#include "cli/command.h"
#include "core/messages/control_protocol.h"

#define RESTART_DAEMON "restart raftmgrd, so that it runs the installed release: see upgrading.md"

/* Arguments that are younger than their request. An older daemon would pass them over, and do something else. */
static const struct {
    const char *request;
    const char *argument;
    int64_t revision;
} later_arguments[] = {
    { "switchover", "accept", 6 },
    { "cluster_demote", "accept", 6 },
    { "member_invite", "trusted", 7 },
    { "member_distrust", "force", 7 },
};

/* What an operator needs before an old daemon is replaced. */
static const char *const lasting_requests[] = { "status", "pause", "unpause", "config_set" };

/* Returns the row of the youngest argument that is set, or -1. */
static int revision_find_argument(const char *request, const json_t *arguments)
{
    int found = -1;

    for (int i = 0; i < (int)ARRAY_LEN(later_arguments); i++) {
        const json_t *value = json_object_get(arguments, later_arguments[i].argument);
        bool set = json_is_true(value) || json_integer_value(value) != 0 || json_string_length(value) > 0;
        if (set && !strcmp(later_arguments[i].request, request) &&
            (found < 0 || later_arguments[i].revision > later_arguments[found].revision))
            found = i;
    }
    return found;
}

int64_t revision_needed(const char *request, json_t *arguments)
{
    const int row = revision_find_argument(request, arguments);

    if (row >= 0)
        return later_arguments[row].revision;
    for (size_t i = 0; i < ARRAY_LEN(lasting_requests); i++)
        if (!strcmp(lasting_requests[i], request))
            return 0;
    return REVISION_OLDEST;
}

int revision_check(int64_t daemon_revision, const char *request, json_t *arguments, char *ret_hint, struct err *err)
{
    const int row = revision_find_argument(request, arguments);

    if (daemon_revision >= revision_needed(request, arguments))
        return 0;
    if (row >= 0 && daemon_revision >= REVISION_OLDEST) {
        (void)text_copy(ret_hint, HINT_SIZE, RESTART_DAEMON);
        return err_set(err, ERR_REFUSED,
                       "raftmgrd on this host is older than this rmctl, and does not know '%s' for the request '%s'",
                       later_arguments[row].argument, request);
    }
    (void)text_copy(ret_hint, HINT_SIZE,
                    "see upgrading.md before you restart raftmgrd: the cluster may need \"rmctl pause\" first. That "
                    "command, status, unpause and config set still work, and systemctl stops the daemon");
    return err_set(err, ERR_REFUSED,
                   "raftmgrd on this host is older than release " REVISION_OLDEST_RELEASE
                   ", so this rmctl does not send it the request '%s'",
                   request);
}

void revision_add_hint(int64_t daemon_revision, char *hint)
{
    if (daemon_revision == CONTROL_REVISION)
        return;
    (void)text_append(hint, HINT_SIZE, hint[0] ? ". " : "");
    (void)text_append(
        hint, HINT_SIZE,
        daemon_revision < CONTROL_REVISION
            ? "raftmgrd on this host is older than this rmctl. If it lacks what you ask for, " RESTART_DAEMON
            : "this rmctl is older than raftmgrd on this host: use the rmctl of raftmgrd's release");
}
