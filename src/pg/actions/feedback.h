/* feedback.h - sends hot standby feedback in place of a server that does not stream. */
#ifndef RAFTMGR_PG_ACTIONS_FEEDBACK_H
#define RAFTMGR_PG_ACTIONS_FEEDBACK_H

#include "pg/actions/action.h"

/* The state of the action has to begin with this. */
struct feedback {
    struct server_address upstream;
    unsigned attempts;     /* to connect, each to another address of the upstream */
    uint64_t catalog_xmin; /* with its epoch; 0: none */
};

/* Returns a standby's message that releases all rows of tables. catalog_xmin has its epoch, and 0 means none. */
struct conn_message feedback_message(uint64_t catalog_xmin);
/* A step that sends such a message through this node's slot on the upstream. A failure does not end the action. */
int feedback_send(struct action *action, struct err *err);
void feedback_release(struct feedback *feedback);

#endif
