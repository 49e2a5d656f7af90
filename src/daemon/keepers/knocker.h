/* knocker.h - the manager's port `knock`: a greeting to the primary's PostgreSQL. Witnesses have one too. */
#ifndef RAFTMGR_DAEMON_KEEPERS_KNOCKER_H
#define RAFTMGR_DAEMON_KEEPERS_KNOCKER_H

#include "daemon/common/crank.h"
#include "member/manager.h"
#include "pg/connections/greeting.h"
#include "pg/connections/server_address.h"

struct knocker_target {
    char conninfo[CONNINFO_SIZE];
    struct server_address address;
    unsigned failures; /* trials of its port in a row. Each one uses the next address of its name */
};

struct knocker {
    /* Set by the owner. */
    struct pool pool;
    struct manager *manager;
    struct crank *crank;

    struct knocker_target primary; /* of knocks */
    struct knocker_target tried;   /* of the newest trial of a port */
    struct greeting *trial;        /* NULL: none runs */
    struct greeting *greeting;     /* under way, */
    struct greeting *repeat;       /* and a short one beside it */
    int64_t repeat_ms;
};

/* Looks the primary's name up in advance: a knock has no time for that. */
void knocker_turn(struct knocker *knocker);
void knocker_knock(struct knocker *knocker, const char *conninfo, int64_t timeout_us);
/* See ports.try_port(). */
void knocker_try_port(struct knocker *knocker, const char *conninfo, int64_t timeout_us);
void knocker_close(struct knocker *knocker);

#endif
