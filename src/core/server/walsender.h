/* walsender.h - the connections of a server, as its status shows them. */
#ifndef RAFTMGR_CORE_SERVER_WALSENDER_H
#define RAFTMGR_CORE_SERVER_WALSENDER_H

#include "core/types.h"

/* A connection to the server. The pid alone is not enough, because a later process may have the same one. */
struct connection_id {
    int32_t pid;        /* 0: none */
    int64_t started_us; /* backend_start, microseconds of the server's clock */
};

/* A walsender, as pg_stat_replication shows it. */
struct walsender_status {
    char name[NAME_SIZE]; /* application_name */
    int32_t pid;
    int64_t started_us; /* backend_start, microseconds of the server's clock: tells a new connection from an old one */
    bool streaming;
    bool reads;           /* it waits for the disk */
    bool synchronous;     /* sync_priority > 0 */
    struct lsn flushed;   /* flush_lsn */
    struct lsn replayed;  /* replay_lsn */
    struct lsn whole;     /* the standby has whole records at least up to here; `flushed` may lie within one */
    int64_t replied_us;   /* reply_time, the standby's clock: only compared for change */
    int64_t lag_us;       /* replay_lag, 0 when unknown or none */
    int32_t slot_node;    /* the node whose slot it holds; -1: not a node's slot, 0: unknown */
    uint64_t slot_no;     /* the number after the node id in the slot's name, 0: none (member_slot()) */
    char slot[NAME_SIZE]; /* "": none */
    char address[48];     /* client_addr; "": a Unix socket, or unknown */
};

#endif
