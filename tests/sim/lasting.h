/*
 * lasting.h - runs with one fault that is never repaired, on a cluster with the default timeouts.
 *
 * The other runs repair everything before they judge, so they cannot find an outage that never ends. Here clients must
 * commit again while the fault lasts (OUTAGE), status must agree with them (TRUTH), and "survivable" must hold (CLAIM).
 * Each command that status prints must be able to help (remedies.h).
 */
#ifndef RAFTMGR_TESTS_SIM_LASTING_H
#define RAFTMGR_TESTS_SIM_LASTING_H

#include "core/messages/reach.h"

#define FOR_GOOD_US (INT64_C(86400) * 1000000) /* the end of a fault that lasts */

struct host;
struct world;

/* The faults of a host that only these runs have. */
struct lasting {
    bool log_hangs;                      /* no write of the Raft log completes */
    bool senders_hang;                   /* the WAL senders wait for a read: they send nothing, and keep their slots */
    bool start_fails;                    /* of PostgreSQL */
    bool hangs_again;                    /* the disk answers for a moment now and then */
    uint32_t small_only;                 /* the hosts, by bit, from which no WAL and no entry of the log arrives */
    uint32_t lost_permille[MEMBERS_MAX]; /* of the packets that it sends to each host */
    bool loses_packets;                  /* many, on all its links, and the other links lose none */
    uint64_t stopped_run;                /* a signal has stopped the WAL receiver of this run of its server; 0: none */
    struct link_counts counts[MEMBERS_MAX]; /* of its messages to each host */
};

/* Replaces the drawn settings and faults, if this is such a run. */
void lasting_draw(struct world *world);
/* Plays a run that has begun to its end. */
void lasting_run(struct world *world);

/* lasting_faults.c. Draws a fault, and lets it strike this host. Returns true if it is a fault of links. */
bool lasting_strike(struct host *victim);
bool lasting_receiver_is_stopped(const struct host *host);
/* The ports `count_packets` and `find_stopped_process`. */
struct link_counts lasting_count_packets(void *ctx, uint64_t raft_id);
int32_t lasting_find_stopped_process(void *ctx);

/* one_sided.c. Draws a fault of its own kind for this host, and plays the rest of the run. */
void one_sided_run(struct host *victim);

#endif
