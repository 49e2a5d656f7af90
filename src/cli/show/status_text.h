/*
 * status_text.h - the status object (docs/reference/status.md) as text for people.
 *
 * Pure: reads only the object. Missing members are left out or shown as "-", so that the status of an older or newer
 * daemon can be printed too.
 */
#ifndef RAFTMGR_CLI_STATUS_TEXT_H
#define RAFTMGR_CLI_STATUS_TEXT_H

#include "cli/replies.h"
#include "cli/show/page.h"

/*
 * Prints the overall state, the problems, the operation in progress, and whether the cluster survives one more failure.
 * Then comes a row for each node. verbose: adds lease, Raft, guard and events.
 */
void status_text(const struct status *status, bool verbose, const struct page *to);

#endif
