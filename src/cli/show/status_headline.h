/* status_headline.h - collects the facts for the verdict (core/problems/headline.h) from a daemon's status object. */
#ifndef RAFTMGR_CLI_SHOW_STATUS_HEADLINE_H
#define RAFTMGR_CLI_SHOW_STATUS_HEADLINE_H

#include "cli/replies.h"
#include "core/problems/headline.h"

/* The verdict from which the exit status, the line for Nagios and the first line of the text come. */
struct headline status_headline(const struct status *status);
/* The same, as if no server had the problem restart_pending. */
struct headline status_headline_without_restarts(const struct status *status);
/* Writes the first problem with its node, or "" if there is none. */
void status_first_problem(const struct status *status, char *text, size_t size);
/* Writes the first critical problem with its node. Returns false if there is none. */
bool status_critical_problem(const struct status *status, char *text, size_t size);

#endif
