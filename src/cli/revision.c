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
    { "primary_register", "dry_run", 1 },
    { "standby_register", "dry_run", 1 },
    { "witness_register", "dry_run", 1 },
    { "standby_register", "upstream_node_id", 1 },
    { "switchover", "to_location", 1 },
    { "member_set", "dry_run", 2 },
    { "pause", "dry_run", 2 },
    { "unpause", "dry_run", 2 },
    { "member_invite", "untrusted", 3 },
    { "restore", "drill", 4 },
    { "switchover", "accept", 6 },
    { "cluster_demote", "accept", 6 },
    { "member_invite", "trusted", 7 },
    { "member_distrust", "force", 7 },
};

int64_t revision_of_status(const struct status *status)
{
    return status->has_revision ? status->revision : status->has_requirements;
}

int64_t revision_of_argument(const char *request, const char *argument)
{
    for (size_t i = 0; i < ARRAY_LEN(later_arguments); i++)
        if (!strcmp(later_arguments[i].request, request) && !strcmp(later_arguments[i].argument, argument))
            return later_arguments[i].revision;
    return 0;
}

int64_t revision_needed(const char *request, json_t *arguments, const char **ret_argument)
{
    int64_t needed = 0;

    for (void *at = json_object_iter(arguments); at; at = json_object_iter_next(arguments, at)) {
        const json_t *value = json_object_iter_value(at);
        bool set = json_is_true(value) || json_integer_value(value) != 0 || json_string_length(value) > 0;
        int64_t revision = revision_of_argument(request, json_object_iter_key(at));
        if (set && revision > needed) {
            needed = revision;
            *ret_argument = json_object_iter_key(at);
        }
    }
    return needed;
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

int revision_refuse(const char *what, char *ret_hint, struct err *err)
{
    (void)text_copy(ret_hint, HINT_SIZE, RESTART_DAEMON);
    return err_set(err, ERR_REFUSED, "raftmgrd on this host is older than this rmctl, and does not know %s", what);
}
