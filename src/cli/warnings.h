/* warnings.h - prints the risks of this node (core/problems/risks.h) as warnings. They never change an exit status. */
#ifndef RAFTMGR_CLI_WARNINGS_H
#define RAFTMGR_CLI_WARNINGS_H

#include "cli/replies.h"
#include "core/problems/problems.h"
#include "core/settings/settings.h"

void warnings_print(const struct problems *problems);

/* Warns of what the daemon's answer to node_status shows. */
void warnings_of_reply(const struct node_reply *reply, int32_t node_id);

/* Asks the daemon if it runs, and also reads PostgreSQL's files, which apply from the next reload or start. */
void warnings_of_node(const struct settings *settings);

#endif
