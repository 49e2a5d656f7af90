/*
 * stall.h - does a primary still get on, and do its clients commit? Nothing ends their sessions before it has asked.
 *
 * raftmgrd's own session may hang or be missing while the server works. So the WAL that reaches its standbys counts
 * too.
 */
#ifndef RAFTMGR_CORE_NODE_STALL_H
#define RAFTMGR_CORE_NODE_STALL_H

#include "core/log/cluster.h"

struct node_view;

struct stall_memory {
    struct lsn sent;         /* the most WAL that a standby has received from this server */
    int64_t sent_at_us;      /* when that last grew */
    int64_t observed_at_us;  /* the turn before this one */
    int64_t awake_at_us;     /* when raftmgrd itself has last come back from a stall */
    int64_t committed_at_us; /* a client has committed after this moment; 0: none was seen to */
};

/* Call it before each decision. */
void stall_observe(struct node_view *view, int64_t now_us);
/* For how long the primary's clients have had to wait, slow disk or not; 0: they do not. */
int64_t stall_waited_us(const struct node_view *view, int64_t now_us);
/* The server hangs, and has shown no progress for stall_timeout. */
bool stall_is_overdue(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* A client has committed since this moment, and within stall_timeout. */
bool stall_clients_commit(const struct node_view *view, const struct cluster *cluster, int64_t since_us,
                          int64_t now_us);

#endif
