/*
 * stall.h - does a primary still get on, and do its clients commit? Nothing ends their sessions before it has asked.
 *
 * raftmgrd's own session may hang or be missing while the server works. So the WAL that reaches its standbys counts
 * too.
 */
#ifndef RAFTMGR_CORE_NODE_STALL_H
#define RAFTMGR_CORE_NODE_STALL_H

#include "core/log/cluster.h"
#include "core/report_parts.h"
#include "core/wait.h"

struct node_view;

struct stall_memory {
    struct lsn sent;         /* the most WAL that a standby has received from this server */
    int64_t sent_at_us;      /* when that last grew */
    int64_t observed_at_us;  /* the turn before this one */
    int64_t awake_at_us;     /* when raftmgrd itself has last come back from a stall */
    int64_t committed_at_us; /* a client has committed after this moment; 0: none was seen to */
    struct lsn flushed;      /* the server's own flush position, */
    int64_t flushed_at_us;   /* and when it last grew */
    uint64_t next_xid;       /* at that moment */
    int64_t ended_at_us;     /* when a transaction has last ended together with a flush, whoever ran it */
    int64_t stood_at_us;     /* when it was last in a stall long enough for its standbys to disconnect */
    int64_t frozen_at_us;    /* the same without any sign of progress, */
    int64_t frozen_since_us; /* and since when such stalls have followed each other closely */
    uint32_t streams;        /* how many synchronous standbys stream, */
    int64_t lost_at_us;      /* and when that number last fell; 0: WAL has been flushed since */
};

/* Call it before each decision. */
void stall_observe(struct node_view *view, int64_t now_us);
/* For how long the primary's clients have had to wait, slow disk or not; 0: they do not. */
int64_t stall_waited_us(const struct node_view *view, int64_t now_us);
/* Until when a server that hangs is left alone, if its present signs of progress go on without a commit. */
struct wait stall_find_wait(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* Whether this primary may itself be the reason why a synchronous standby confirms nothing. */
enum primary_doubt stall_find_doubt(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* The server hangs, and that wait is over. */
bool stall_is_overdue(const struct node_view *view, const struct cluster *cluster, int64_t now_us);
/* A client has committed since this moment, and within stall_timeout. */
bool stall_clients_commit(const struct node_view *view, const struct cluster *cluster, int64_t since_us,
                          int64_t now_us);

#endif
