/*
 * source_view.h - what is shown of a standby cluster: its source, and how each node follows it.
 *
 * All of it comes from the members' recent reports and from cluster.following. The link to the source is never shown,
 * because it may contain a password. As in overview.h, a number that is not known is NOT_KNOWN.
 */
#ifndef RAFTMGR_VIEW_SOURCE_VIEW_H
#define RAFTMGR_VIEW_SOURCE_VIEW_H

#include <jansson.h>

#include "view/overview.h"

/* How far replay was behind the source when that last answered. */
struct source_lag {
    int64_t bytes, ms;
    int64_t age_ms; /* of these figures */
};

struct follower_view {
    const struct source_report *report; /* NULL: the node is silent or a witness, or this is no standby cluster */
    bool follows;                       /* it takes WAL from the source or its archive */
    bool promotable;
    int64_t contact_ms; /* since the source last answered it */
    struct source_lag lag;
};

struct source_view {
    bool archive;
    const char *host;     /* of the newest answer; NULL: not known, or an archive */
    struct wal_point end; /* the source's position in that answer */
    int64_t contact_ms;
    uint32_t following;    /* number of nodes */
    struct source_lag lag; /* of the promotable node that is least behind */
};

struct follower_view source_view_follower(const struct status_facts *facts, const struct member *member);
struct source_view source_view_make(const struct status_facts *facts);

/*
 * Returns the node that answers as Patroni's standby leader, or 0: the following node with the lowest ID. While no node
 * follows, the lowest one with consistent data takes its place, so that readers outlast an outage of the source.
 */
int32_t source_view_leader(const struct status_facts *facts);

/* The public name of the operation in progress, such as "demotion". NULL: there is none, or the cluster only follows.
 */
const char *source_view_operation(const struct cluster *cluster);

/* Fills in the replication of a data node of a standby cluster. */
void source_view_add_member(const struct status_facts *facts, struct overview_member *row);
/* Asks for an archive while the cluster follows, and for a backup after its promotion. */
void source_view_add_notes(struct overview *overview);

/* source_json.c: `source` and `members[].source` of the status object. NULL where these are null. */
json_t *source_json(const struct status_facts *facts);
json_t *source_json_member(const struct status_facts *facts, const struct member *member);

#endif
