/*
 * overlap.c - joins the claims of holder.c and voter.c: when a majority reports its grants as ended, the lease is over.
 *
 * The lease rests on one renewal that a majority has granted. A voter of that majority is among those that report.
 * It has granted before its FENCE, since it grants for its current token only. So it has waited for the whole length.
 */
#include "proof.h"

#define RATE_PARTS 100 /* guarantees.md assumes that the rates of two clocks differ by one part in 100 at most */
#define ROUNDING_US 2  /* each clock is read in whole microseconds */

/* The voters may have changed by one since the renewal (G1.5). */
void prove_majorities_meet(void)
{
    const uint32_t granted = nondet_uint32(), reported = nondet_uint32();
    const int32_t changed = nondet_int32();
    uint32_t reports = 0;
    bool shared = false;

    cluster_take_any();
    ASSUME(cluster_is_majority(granted));
    for (int32_t i = 0; i < NODES; i++) {
        const bool voted = applied.members[i].voter;
        applied.members[i].voter = i == changed ? !voted : voted;
        const bool counts = applied.members[i].voter && (reported & node_bit(i + 1));
        reports += counts;
        shared |= counts && voted && (granted & node_bit(i + 1));
    }
    if (reports >= cluster_majority(&applied))
        CLAIM(shared, "a majority that reports has a voter that granted");
}

/* All times are durations up to the present. The request may have been under way for any part of them. */
void prove_lease_ends_first(void)
{
    const int64_t length_us = any_within(LENGTH_MIN_US, LENGTH_MAX_US);
    const int64_t since_sent_us = any_within(0, TIME_MAX_US);       /* on the holder's clock */
    const int64_t since_receipt_us = any_within(0, since_sent_us);  /* likewise */
    const int64_t voter_waited_us = any_within(0, 2 * TIME_MAX_US); /* the same period on the voter's clock */

    ASSUME(voter_waited_us <= since_receipt_us + since_receipt_us / RATE_PARTS + ROUNDING_US);
    if (voter_waited_us >= length_us)
        CLAIM(since_sent_us >= counted_end_us(0, length_us), "the lease has ended when the voter's grant ends");
}
