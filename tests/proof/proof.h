/*
 * proof.h - the bounds and the vocabulary of the proofs in this folder, which CBMC checks (`make prove`).
 *
 * Each function prove_NAME() is one proof. ANY_VALUE() and nondet_TYPE() stand for all values of a type, so the
 * verifier tries every input that ASSUME() permits. Most proofs are steps of an induction: they begin in any state
 * that meets an invariant, make one call, and claim the invariant again. So they hold for any number of calls.
 */
#ifndef RAFTMGR_TEST_PROOF_H
#define RAFTMGR_TEST_PROOF_H

#include "core/lease/lease.h"

#define MS INT64_C(1000)
#define TIME_MAX_US (INT64_C(1) << 60) /* a clock's reading: 36,000 years after the boot */
#define LENGTH_MIN_US (200 * MS)       /* the short lease of the shortest failure_timeout */
#define LENGTH_MAX_US (LEASE_MS_MAX * MS)
#define KILL_TIME_MIN_US (50 * MS) /* the range of guard_kill_time */
#define KILL_TIME_MAX_US (10000 * MS)
#define NODES 8 /* members with the node ids 1 to NODES; voters_max is at most 7, and a change adds one */

/* The verifier defines these functions. Other compilers only check the syntax of this folder. */
#ifndef __CPROVER__
void __CPROVER_assume(bool condition);
void __CPROVER_assert(bool condition, const char *text);
void __CPROVER_havoc_object(void *object);
#endif
bool nondet_bool(void);
int32_t nondet_int32(void);
uint32_t nondet_uint32(void);
int64_t nondet_int64(void);
uint64_t nondet_uint64(void);

#define ASSUME(condition) __CPROVER_assume(condition)
#define ANY_VALUE(variable) __CPROVER_havoc_object(&(variable))
/* Contradictory assumptions would prove anything. So a second run, with REACH, must find a way to each claim. */
#ifdef REACH
#define CLAIM(condition, text) __CPROVER_assert(false, "claim: " text)
#else
#define CLAIM(condition, text) __CPROVER_assert(condition, "claim: " text)
#endif

/* A macro, because each call in a condition is a branch that the verifier has to follow. */
#define WITHIN(value, least, most) ((least) <= (value) && (value) <= (most))

static inline int64_t any_within(int64_t least, int64_t most)
{
    const int64_t value = nondet_int64();

    ASSUME(WITHIN(value, least, most));
    return value;
}

/* The end of the lease that a renewal gives. holder.c proves that it is so, and overlap.c that this is early enough. */
static inline int64_t counted_end_us(int64_t sent_us, int64_t length_us)
{
    return sent_us + length_us - length_us / LEASE_DRIFT;
}

/* Sets of nodes are bits. */
static inline uint32_t node_bit(int32_t node_id)
{
    return 1U << (uint32_t)(node_id & (NODES - 1));
}

/* The agreed state as one member has applied it. cluster_take_any() replaces it by any other one within the bounds. */
extern struct cluster applied;
void cluster_take_any(void);
/* Returns whether the nodes in this set are more than half of the voters in `applied`. */
bool cluster_is_majority(uint32_t nodes);

#endif
