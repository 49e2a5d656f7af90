/* container.h - the decisions of a node in a container: whether it may found a cluster, and when it stops for a
 * corrected configuration. src/container gathers the facts. */
#ifndef RAFTMGR_CORE_HOST_CONTAINER_H
#define RAFTMGR_CORE_HOST_CONTAINER_H

#include "base/base.h"

#define CONTAINER_NODES_MAX 64
#define CONTAINER_TURN_CHECKS 6 /* how many checks a node waits for each node that should stop before it */

/* What a node answers on raftmgrd's port. */
enum greeting_kind {
    GREETING_NONE,   /* it is down, frozen, or another program */
    GREETING_NEW,    /* "new ID": it has neither data nor a cluster */
    GREETING_DATA,   /* "data ID": it has data, but no cluster. The image of 0.8.0 takes this for no answer */
    GREETING_MEMBER, /* raftmgrd runs there */
};

struct greeting {
    enum greeting_kind kind;
    int64_t node_id;
};

/* Reads what a node has sent before it closed the connection. raftmgrd sends nothing, and hangs up on a silent caller
 * after 2 s. A proxy with nothing behind it does so at once, and a frozen node never: then closed_ms is negative. */
struct greeting container_read_greeting(const char *text, int64_t closed_ms);

enum founding_doubt { FOUNDING_CLEAR, FOUNDING_SILENT, FOUNDING_MEMBER, FOUNDING_DATA, FOUNDING_SAME_ID };

/* An empty volume may be a new or a lost one, and only the other nodes know which. So each of them must have said that
 * it is new. An address may have passed to another container, so no id counts twice. *ret_index is the node in doubt.
 */
enum founding_doubt container_find_doubt(int64_t own_id, const struct greeting *others, size_t count,
                                         size_t *ret_index);

struct container_member {
    int64_t node_id;
    bool primary;
    bool serves; /* as a running primary, or as a streaming standby */
    bool start_failed, config_error, config_error_bypassed;
};

/*
 * Returns how many more checks in a row this node must pass before it stops, or -1 if its configuration has no error or
 * the cluster cannot spare it. A server that is of no use stops at once. The others take turns while one more failure
 * is survivable: the standbys by their ids, and then the primary. A turn is limited, because the node ahead may never
 * get a correction.
 */
int container_checks_before_stop(int64_t own_id, const struct container_member *members, size_t count, bool survivable);

#endif
