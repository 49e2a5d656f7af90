/*
 * consumers.h - the consumers of failover slots, their operator (consumers.c), and the checker G12 (check_slots.c).
 *
 * Each slot has one consumer, which confirms at once what it receives. The operator creates the slots, drops some, and
 * resynchronizes a consumer only if status names its slot. All draws come from a random source of their own.
 */
#ifndef RAFTMGR_TESTS_SIM_CONSUMERS_H
#define RAFTMGR_TESTS_SIM_CONSUMERS_H

#include "logical.h"
#include "unit/seeded.h"
#include "wal.h"

struct moment;

enum consumer_state {
    CONSUMER_NONE,     /* it has no slot, or the operator has given that up */
    CONSUMER_NEW,      /* its slot is too new for a promise (G12.2) */
    CONSUMER_PROMISED, /* G12 applies */
};

struct consumer {
    enum consumer_state state;
    struct wal received;  /* end 0: nothing yet */
    bool harmed;          /* it has gone on after WAL that was lost, or has skipped some */
    bool stays_away;      /* it runs only for its first seconds */
    int64_t away_from_us; /* it is not connected between these two times */
    int64_t away_until_us;
    int64_t created_us;
    uint32_t epoch;
    bool is_unlisted;       /* the log with which that epoch has begun does not have its slot */
    uint64_t created_under; /* the token of the primary on which the slot was created */
    uint64_t judged_under;  /* the last token for which the checker has counted it */
    int64_t next_us;        /* the operator does nothing for it before this time */
};

struct consumers {
    struct rand rand;
    uint32_t count; /* 0: this run has no logical slots */
    struct consumer of[SIMULATED_SLOTS];
};

/* consumers.c */
void consumers_draw(struct world *world);
/* Returns the major version with which the cluster is founded. */
uint32_t consumers_first_major(const struct world *world);
/* Returns how long the first fault waits, so that the standbys have copies by then. */
int64_t consumers_lead_us(const struct world *world);
void consumers_moment(struct host *host, const struct moment *moment);
/* Each running consumer receives what this server may send, if that is a primary. */
void consumers_serve(struct host *host);

/* check_slots.c */
/* Returns the agreed primary if its server runs under the present token, and otherwise NULL. */
struct host *check_slots_find_primary(struct world *world);
/* Returns whether status reports this slot as lost, or its consumer as ahead. */
bool check_slots_is_named(const struct world *world, uint32_t index);
/* Judges the slots once the present primary has listed them. At the end of a run, it must have done so. */
void check_slots(struct world *world, bool at_end);

#endif
