/*
 * node_view.h - this node as `rmctl node status` and `rmctl node check` need it, from the daemon's answer to
 * node_status.
 */
#ifndef RAFTMGR_CLI_NODE_VIEW_H
#define RAFTMGR_CLI_NODE_VIEW_H

#include "cli/command.h"
#include "cli/replies.h"

struct node_view {
    const struct settings *settings;
    const struct status *status;       /* of the cluster; borrowed from the reply, as the next two */
    const struct status_member *self;  /* this node's row in it */
    const struct server_reply *server; /* details of the running PostgreSQL; NULL: not known, and `unknown` says why */
    bool runs;                         /* its PostgreSQL accepts connections */
    char unknown[TEXT_SIZE];
    int64_t remote_id; /* --remote-node-id */
};

/* Asks the daemon, and takes its answer apart. The view borrows from the answer, which the caller releases, also after
 * an error. size: the size of the data is wanted. */
int node_view_ask(struct cli *cli, bool size, struct node_reply *ret_answer, struct node_view *ret_view,
                  struct err *err);
/* Takes the answer apart. ERR_CONFIG: this node is not a member of a cluster. */
int node_view_make(const struct node_reply *answer, const struct settings *settings, struct node_view *ret_view,
                   struct err *err);

/* This standby receives its WAL from this node, or should. */
bool node_view_is_below(const struct node_view *view, const struct status_member *member);
/* The row of the node from which this one receives its WAL, or should; NULL: from none. */
const struct status_member *node_view_upstream(const struct node_view *view);
/* The names of the slots that this node lacks; the caller releases the list. */
json_t *node_view_missing_slots(const struct node_view *view);
/* The number of slots that are not in use, although they should be. On a standby the slots of the other nodes wait for
 * its promotion. */
size_t node_view_inactive_slots(const struct node_view *view);
/* How old the data of this standby is, in seconds; -1: not known. */
int64_t node_view_lag_s(const struct node_view *view);

#endif
