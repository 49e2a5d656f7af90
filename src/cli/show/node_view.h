/*
 * node_view.h - this node as `rmctl node status` and `rmctl node check` need it, from the daemon's answer to
 * node_status.
 */
#ifndef RAFTMGR_CLI_NODE_VIEW_H
#define RAFTMGR_CLI_NODE_VIEW_H

#include <jansson.h>

#include "cli/command.h"

struct node_view {
    const struct settings *settings;
    const json_t *status;  /* of the cluster, as all that follows borrowed from the answer */
    const json_t *self;    /* this node's row in it */
    const json_t *server;  /* details of the running PostgreSQL; NULL: not known, and `unknown` says why */
    const json_t *primary; /* the row of the primary; NULL: there is none */
    const char *name;
    int64_t id;
    const char *role; /* as agreed: primary, standby, witness */
    bool is_primary;
    bool is_witness;
    bool runs; /* its PostgreSQL accepts connections */
    bool in_recovery;
    char unknown[TEXT_SIZE];
    int64_t remote_id; /* --remote-node-id */
};

/* Asks the daemon, and takes its answer apart. The view borrows from the answer, which the caller releases, also after
 * an error. size: the size of the data is wanted. */
int node_view_ask(struct cli *cli, bool size, json_t **ret_answer, struct node_view *ret_view, struct err *err);
/* Takes the answer apart. ERR_CONFIG: this node is not a member of a cluster. */
int node_view_make(const json_t *answer, const struct settings *settings, struct node_view *ret_view, struct err *err);

/* This standby receives its WAL from this node, or should. */
bool node_view_is_below(const struct node_view *view, const json_t *member);
/* The row of the node from which this one receives its WAL, or should; NULL: from none. */
const json_t *node_view_upstream(const struct node_view *view);
/* The names of the slots that this node lacks; the caller releases the list. */
json_t *node_view_missing_slots(const struct node_view *view);
/* The number of slots that are not in use, although they should be. On a standby the slots of the other nodes wait for
 * its promotion. */
size_t node_view_inactive_slots(const struct node_view *view);
/* How old the data of this standby is, in seconds; -1: not known. */
int64_t node_view_lag_s(const struct node_view *view);

#endif
