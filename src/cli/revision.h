/*
 * revision.h - rmctl meets a raftmgrd of another release: after an upgrade, the old daemon runs until it is restarted.
 */
#ifndef RAFTMGR_CLI_REVISION_H
#define RAFTMGR_CLI_REVISION_H

#include "base/err.h"
#include "cli/replies.h"

/* The revision of the control socket (core/messages/control_protocol.h) in the oldest release that rmctl supports. */
#define REVISION_OLDEST 5
#define REVISION_OLDEST_RELEASE "0.9.0"

/* The revision that a daemon needs for this request. 0: any daemon may get it, because an upgrade depends on it. */
int64_t revision_needed(const char *request, json_t *arguments);

/* Fails with ERR_REFUSED if a daemon of this revision is too old for the request. The hint has size HINT_SIZE. */
int revision_check(int64_t daemon_revision, const char *request, json_t *arguments, char *ret_hint, struct err *err);

/* Adds to the hint (size HINT_SIZE) which side is older, and what to do. Nothing if the revisions are equal. */
void revision_add_hint(int64_t daemon_revision, char *hint);

#endif
