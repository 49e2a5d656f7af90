/*
 * lease.h - all lease arithmetic: how long a node may be primary, and when its lease has certainly ended.
 *
 * The lease holder counts from the moment when it *first sent* a renewal that a majority granted. A voter counts from
 * the moment of receipt, on its own CLOCK_BOOTTIME. The clock rates of two hosts may differ by up to LEASE_DRIFT, so
 * the holder subtracts this drift. Therefore:
 *
 *     holder's end = sent + length - drift <= receipt + length = the end at every voter that granted
 *
 * A majority that reports "my grants have ended" contains at least one of these voters (R11, R12, R24).
 *
 * A grant is not written to disk, so a voter forgets it when it restarts. A restarted voter therefore counts as if it
 * had granted a lease of lease_max at its start. lease_max falls only when no longer lease is in force, so no grant
 * counts for longer than that either.
 */
#ifndef RAFTMGR_LEASE_H
#define RAFTMGR_LEASE_H

#include "core/log/cluster.h"
#include "core/messages/report.h"

#define LEASE_DRIFT 100  /* the holder subtracts one part in LEASE_DRIFT of the lease's length */
#define LEASE_RENEWALS 5 /* renewals begun per lease length, at least */
#define LEASE_SIGNS 4    /* and per failure_timeout: without renewals the other members suspect the primary */

/* A voter's memory. */
struct lease_voter {
    int64_t start_us;         /* when this daemon started */
    int64_t granted_until_us; /* latest end of all grants since this start; 0: none */
    int64_t granted_at_us;    /* its newest grant */
    /* The same for grants in advance, which do not delay the election that they were made for. */
    struct token advance_token;
    int64_t advance_until_us, advance_at_us;
};

/*
 * Returns whether this node may collect grants for the fenced token before the election (G1.14). They become a lease
 * only if the node is elected, and then save it a round trip.
 */
bool lease_may_be_advanced(const struct cluster *cluster, int32_t node_id);

void lease_voter_init(struct lease_voter *voter, int64_t now_us);

/*
 * Answers one renewal. The voter grants it only if
 * - it has applied its own HELLO (`hello`),
 * - the asking node is the primary of the current token in its applied state, and this token is not fenced; or it
 *   asks in advance for the token of the open fence,
 * - the length is at most lease_max.
 */
struct lease_reply lease_voter_answer(struct lease_voter *voter, const struct cluster *cluster, int32_t self_node_id,
                                      bool hello, const struct lease_ask *ask, int64_t now_us);

/* When all grants of this voter have ended, including forgotten ones. It is final once the fence is applied. */
int64_t lease_voter_over_at(const struct lease_voter *voter, const struct cluster *cluster);
/*
 * When the guard of the latest lease holder stops PostgreSQL, as this voter knows it from its own latest grant; 0: it
 * has granted nothing since its start. Only an estimate: the holder may have renewed its lease by other voters.
 */
int64_t lease_voter_guard_at(const struct lease_voter *voter, const struct cluster *cluster);

#define LEASE_EARLIER 10

/* A renewal that a newer one has followed. The fields are those of struct lease_holder. */
struct lease_round {
    uint64_t round;
    bool blank;
    int64_t sent_us, length_us, kill_time_us;
    uint64_t config_version;
    uint32_t grant_count;
    int32_t grants[MEMBERS_MAX];
};

/*
 * The lease holder's side. The newest renewal is open: until a majority has granted it, it is repeated under the same
 * number. Late grants still count for the last few renewals before it, each from its own beginning. So the lease
 * survives round trips that are longer than the interval between renewals.
 */
struct lease_holder {
    struct token token;      /* 0: has no lease, and asks for none */
    int32_t candidate;       /* this node, if it has asked in advance: another one may be elected under the token */
    bool in_advance;         /* the open renewal was begun before the election */
    uint64_t round;          /* number of the open renewal */
    uint64_t blank_round;    /* the last one that went out without a position (assess/lag_limit.h) */
    uint32_t tries;          /* how often renewals were sent under this token */
    uint32_t vain_tries;     /* and since a majority has last granted one */
    int64_t sent_us;         /* when the open renewal was sent first: the lease counts from then */
    int64_t repeated_us;     /* and when it was sent last */
    int64_t length_us;       /* of the open renewal */
    int64_t wanted_us;       /* of the next renewals, where that is not lease_ttl (node/state/leave.h); otherwise 0 */
    int64_t kill_time_us;    /* guard_kill_time when it was begun */
    uint64_t config_version; /* the voters whose grants count for the open renewal */
    uint32_t grant_count;
    int32_t grants[MEMBERS_MAX]; /* node ids that granted the open renewal */
    int64_t end_us;              /* valid before this moment; 0: never had one */
    int64_t held_length_us;      /* length of the newest renewal that a majority granted, */
    int64_t held_kill_time_us;   /* and its guard_kill_time: changed settings apply from the next renewal on */
    uint64_t held_config;        /* config_version of the renewal that has set end_us */
    bool refused;                /* a voter knows a newer token: stop at once */
    int64_t slow_at_us;          /* when a renewal was last overdue; 0: never */
    struct lease_round earlier[LEASE_EARLIER]; /* by round modulo LEASE_EARLIER */
};

/* Gives up the lease and any open renewal. */
void lease_drop(struct lease_holder *holder);
/* Begins a renewal under the primary's token, or repeats the open one. Fills in the message for every voter, this node
 * included. */
void lease_renew(struct lease_holder *holder, const struct cluster *cluster, int32_t self_node_id, uint64_t start_no,
                 bool healthy, int64_t now_us, struct lease_ask *ret_ask);
/* Completes that message with a result of lag_limit_report(). */
void lease_add_position(struct lease_holder *holder, struct lsn position, struct lease_ask *ask);
/* Counts a reply. A reply to a forgotten renewal, to an earlier start of this daemon, or from a non-voter has no
 * effect. */
void lease_take(struct lease_holder *holder, const struct cluster *cluster, uint64_t start_no,
                const struct lease_reply *reply);
/* When this renewal was first sent; 0: it is forgotten. */
int64_t lease_sent_at_us(const struct lease_holder *holder, uint64_t round);
bool lease_valid(const struct lease_holder *holder, const struct cluster *cluster, int64_t now_us);
/* When lease_renew() is due. */
int64_t lease_due_us(const struct lease_holder *holder, const struct cluster *cluster);
/* The guard's deadline: guard_kill_time before the lease's end. */
int64_t lease_kill_at_us(const struct lease_holder *holder);
/*
 * Where no commit waits for a standby, the guard begins with a fast shutdown, this long before its deadline: half of
 * guard_kill_time at most. It never begins before the holder gives up.
 */
int64_t lease_fast_time_us(const struct lease_holder *holder);
/* From this moment on the holder itself stops PostgreSQL, while there is still time for an orderly shutdown. */
int64_t lease_give_up_at_us(const struct lease_holder *holder);

#endif
