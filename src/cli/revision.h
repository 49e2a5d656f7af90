/*
 * revision.h - rmctl meets a raftmgrd of another release: after an upgrade, the old daemon runs until it is restarted.
 */
#ifndef RAFTMGR_CLI_REVISION_H
#define RAFTMGR_CLI_REVISION_H

#include "base/err.h"
#include "cli/replies.h"

/* The revision of the control socket (core/messages/control_protocol.h) of the daemon that has made this status. */
int64_t revision_of_status(const struct status *status);

/* The first revision that understands this argument of this request; 0: each one that knows the request. */
int64_t revision_of_argument(const char *request, const char *argument);

/* The highest of these among the arguments that are set, which *ret_argument then names. */
int64_t revision_needed(const char *request, json_t *arguments, const char **ret_argument);

/* Adds to the hint (size HINT_SIZE) which side is older, and what to do. Nothing if the revisions are equal. */
void revision_add_hint(int64_t daemon_revision, char *hint);

/* Fails with ERR_REFUSED, because the daemon is too old for `what`. */
int revision_refuse(const char *what, char *ret_hint, struct err *err);

#endif
