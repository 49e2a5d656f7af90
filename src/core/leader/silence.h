/*
 * silence.h - what a member knows about a primary from which it hears nothing: is its host silent, does only its
 * raftmgrd stand still, or was this member itself away? And how long have such silences been?
 *
 * A member that misses the primary's daemon *knocks*: it asks the primary's PostgreSQL for the first answer of a
 * connection. That needs only the port from which standbys stream, and no login. A frozen host does not answer,
 * although its kernel may accept connections. All of this only delays a FENCE, so no promise of safety rests on it.
 */
#ifndef RAFTMGR_CORE_LEADER_SILENCE_H
#define RAFTMGR_CORE_LEADER_SILENCE_H

#include "core/assess/assess.h"

/* Part of struct leader_view. All moments are 0 until they have happened. */
struct silence {
    /* This member's own absence: it has stood still, or has heard no majority. */
    int64_t turned_at_us;
    bool had_majority;
    int64_t away_since_us;    /* 0: it is not away */
    int64_t back_at_us;       /* the end of the newest absence */
    int64_t excused_until_us; /* the others have until then to be heard, and their reports may be old */
    int64_t streams_due_us;   /* and standbys to stream again */

    /* The primary of this token. */
    struct token token;
    bool watched;           /* at the last turn it was at rest, and its daemon had not announced its end */
    int64_t signed_at_us;   /* the newest renewal that any voter has granted to its healthy server */
    int64_t heard_at_us;    /* the newest sign of its daemon, healthy or not */
    int64_t answered_at_us; /* the newest answer of its server to any member's knock */
    int64_t stops_at_us;    /* when its guard stops the server, unless the lease is renewed */
    int64_t long_lease_us;  /* the end of its lease, if it has asked for a longer one than the module needs; else 0 */
    struct lsn received;    /* the most WAL that a standby has received from it, */
    int64_t received_at_us; /* and when that last grew while its daemon was silent */
    bool graced;            /* the fence module puts that off */

    int64_t knock_trip_us; /* how long the network takes to bring the answer to a knock */
    bool knocking;
    int64_t knocked_at_us;
    int64_t own_answer_at_us;

    /* Silences that have ended. They count when the same daemon reports again: a boot has ended all sessions anyway. */
    struct {
        uint64_t start_no;
        int64_t host_us, daemon_us;
        int64_t after_us; /* the last of them began then */
    } measured;
    struct silence_record record;
    int64_t host_at_us, daemon_at_us; /* when its two longest silences ended */
    struct {
        uint64_t start_no; /* of the daemon of record.replaced */
        int64_t heard_at_us, fenced_at_us;
    } awaited;
};

/* A turn begins. seen_at_us: this member's own newest sign of a healthy primary. */
void silence_observe(struct silence *silence, const struct cluster *cluster,
                     const struct peer_report peers[MEMBERS_MAX], int64_t seen_at_us, int64_t now_us);

/* When this member knocks next; INT64_MAX: it has no reason to. */
int64_t silence_knock_at_us(const struct silence *silence, const struct cluster *cluster,
                            const struct peer_report peers[MEMBERS_MAX], int32_t node_id);
void silence_observe_knock(struct silence *silence, int64_t now_us);
void silence_observe_answer(struct silence *silence, bool answered, int64_t now_us);

/* How long after the last sign of its daemon a running server has answered, with a margin. */
int64_t silence_first_answer_us(const struct silence *silence, const struct cluster *cluster);
/* Until when the answers or the WAL of the primary's server speak for it. That ends when its guard stops it. */
int64_t silence_vouched_until_us(const struct silence *silence, const struct cluster *cluster);

/* Fills in all but grace_ms. */
void silence_report(const struct silence *silence, const struct cluster *cluster, int64_t now_us,
                    struct silence_report *ret_report);

#endif
