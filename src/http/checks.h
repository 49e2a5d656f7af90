/*
 * checks.h - the paths that load balancers ask, and the answers for a node in a given state. Paths and status codes are
 * those of Patroni, so that configurations for it work unchanged.
 */
#ifndef RAFTMGR_HTTP_CHECKS_H
#define RAFTMGR_HTTP_CHECKS_H

#include "view/overview.h"

/* The state of this node, as far as the answers depend on it. */
struct check_node {
    bool primary;   /* it serves as that, and its lease is valid or the cluster is paused */
    bool read_only; /* but clients cannot write by default */
    bool running;   /* its PostgreSQL accepts connections */
    bool standby;   /* it runs as a standby */
    bool unfit;     /* it would give wrong results, so it is not offered for reads either */
    bool drained;   /* noloadbalance: as a standby, it is not offered for reads */
    bool stale;     /* likewise, because a serving primary is far ahead of it */
    bool streaming;
    bool synchronous;
    bool witness;
    bool standby_leader;        /* see source_view_leader() */
    bool follower_ready;        /* in a standby cluster: it follows, or only the source keeps it from that */
    bool backs_failover;        /* one more failure is survivable, and this node can play its part in the failover */
    bool config_error;          /* PostgreSQL rejects a configuration file of this node */
    int64_t lag_bytes;          /* standby: not replayed yet of the WAL that the primary is known to have; NOT_KNOWN */
    int64_t missing_bytes;      /* not received yet; likewise */
    uint64_t readiness_lag_max; /* maximum_lag_on_failover */
};

/* Takes the state from what the status shows. */
void check_node_make(const struct status_facts *facts, struct check_node *ret_node);

/* The parameters of a request. */
struct check_query {
    const char *lag;  /* the most bytes that a standby may be behind; NULL: not given */
    const char *mode; /* for the readiness checks. "write": what is received need not be replayed; NULL: not given */
    const char *replication_state; /* "streaming", or "in archive recovery"; likewise */
    const char *config;            /* for the readiness checks. "valid": config_error fails them; likewise */
    bool other_tags;               /* the node lacks a tag that was asked for */
};

/* The status code for a path: 200 yes, 503 no, 404 there is no such path, 400 `lag` is not a size. */
unsigned check_status(const struct check_node *node, const char *path, const struct check_query *query);

#endif
