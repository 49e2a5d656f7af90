/*
 * join.h - asks the members of `join` for admission to their cluster, one after the other, until one of them admits
 * this node.
 */
#ifndef RAFTMGR_DAEMON_JOIN_H
#define RAFTMGR_DAEMON_JOIN_H

#include <uv.h>

#include "core/joining/returning.h"
#include "daemon/common/crank.h"
#include "daemon/membership/keys.h"

struct join {
    /* Set before join_start(). */
    uv_loop_t *loop;
    struct net *const *net;
    const struct identity *identity;
    struct keys *keys;
    struct manager *manager;
    const struct pg_status *pg_status;
    struct crank *crank;
    /* A member has admitted this node, which has this identity from now on. */
    void (*admitted)(void *ctx, const struct identity *identity);
    void *ctx;

    char problem[TEXT_SIZE * 2]; /* why this node is not admitted, for status; "": no problem is known */
    bool unreached;              /* that problem is a failed connection, and no refusal */

    uv_timer_t timer;
    bool started, stopped;
    bool asking;
    bool force;
    int64_t until_us;                  /* a member asks only until then; 0: this node is none */
    uint64_t asker;                    /* a random number of this daemon */
    const char *next;                  /* in settings->join */
    char leader[ADDRESS_SIZE];         /* the next address to ask, if a member named it */
    char asked[ADDRESS_SIZE];          /* the address that was asked last */
    char worst_problem[TEXT_SIZE * 2]; /* the most important problem in this pass through `join` */
    bool refused;                      /* `worst_problem` is a member's refusal, not a failed connection */

    bool returns;                       /* it asks by join_return(), and no operator has ordered it */
    char returned[RETURNING_TEXT_SIZE]; /* the hosts that wait for an operator, as the Raft leader has listed them */
    uint64_t returned_version;
    uint64_t take_back; /* the version that an operator has confirmed here; 0: none */
};

/*
 * For a node that is no member and has no setting join, as the founder of a cluster. If its data belongs to a cluster,
 * it has lost its state, and status must say how it joins again instead of advising to found a cluster.
 */
void join_explain_lost_state(struct join *join, bool knows_members);
/* force: `standby register --force`. May be called again, with or without force. */
void join_start(struct join *join, bool force);
/* This node was removed, and a member of a later epoch has called from this address: asks there
 * (core/joining/returning.h). */
void join_return(struct join *join, const char *caller);
/* Logs why this node is not admitted, and notes it for status. Repeating it does nothing. */
void join_refuse(struct join *join, const char *problem);
/* Safe to call at any time. An answer may still arrive later, so *join stays valid until the loop ends. */
void join_stop(struct join *join);

#endif
