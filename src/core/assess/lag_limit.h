/*
 * lag_limit.h - how far the replaced primary had come when it last renewed its lease. With durability = async, the lag
 * of a standby (maximum_lag_on_failover) is measured from this position.
 *
 * Each lease renewal reports how far the WAL of the lease holder is on disk. A voter that grants the renewal remembers
 * the newest report. A voter that has applied the fence grants nothing more. Any majority of such voters shares a voter
 * with the majority that granted the last renewal. So the newest report of a majority is at least as new as that
 * renewal (G4). Reports of an unhealthy primary count as well, because they renewed its lease all the same. A renewal
 * that is repeated may report a later position than at first. Both are at least as new as the lease that it renews.
 *
 * A voter forgets these reports when it restarts. It counts again once it has granted a renewal that reports a
 * position. It also counts if the token was given out after its HELLO: then it cannot have granted a renewal under this
 * token before it restarted.
 *
 * A new voter has granted nothing either. It counts until the voters change again. The leader changes one vote at a
 * time, after a renewal by the voters of before (leader_voters_settled()). So each majority with the new voter still
 * shares another voter with the majority that granted that renewal, or a later one. A renewal without a position
 * does not count for this: the voters that know the last one could all lose their votes.
 *
 * If no majority knows the position, no standby is within any lag limit. Only the old primary itself can then be
 * elected, by its own data.
 */
#ifndef RAFTMGR_CORE_ASSESS_LAG_LIMIT_H
#define RAFTMGR_CORE_ASSESS_LAG_LIMIT_H

#include "core/log/cluster.h"
#include "core/messages/report.h"

#define LAG_BLIND UINT64_MAX /* in place of a position: the primary may have written any amount since */

/* What the lease holder remembers of its own server's positions. */
struct lag_holder {
    struct token token;
    struct lsn lsn;     /* greatest position under that token since this daemon started; 0: none */
    int64_t seen_at_us; /* last moment when certainly nothing beyond `lsn` had been written; 0: none is known */
};

/*
 * The position that a lease renewal reports if it is sent now.
 *
 * 0: nothing new. The server has not been promoted, or it died before this daemon started.
 * LAG_BLIND: the server's position has been unknown for two failure_timeouts, or since this daemon started. Only an
 * exact position ends this state. To find the server stopped is not enough.
 */
struct lsn lag_limit_report(struct lag_holder *holder, const struct cluster *cluster, const struct pg_status *pg,
                            int64_t now_us);

/*
 * The voter's side. Call it after each change of the applied state. `hello`: the voter's own HELLO had been applied
 * before that change.
 */
void lag_limit_applied(struct reported_lsn *word, const struct cluster *cluster, bool hello);
/* The same for the change that gave this voter its vote, after its own HELLO. */
void lag_limit_voted(struct reported_lsn *word, const struct cluster *cluster);
/* Remembers the position that a renewal reported. This voter has granted the renewal. */
void lag_limit_granted(struct reported_lsn *word, const struct lease_ask *ask);

/*
 * The leader's side, while a fence is in force: the newest position that a majority of the voters knows. Each of these
 * voters has applied the fence. Returns false if no majority knows one, or if the primary may have written any amount.
 *
 * *ret_lsn is 0 if the primary never reported a position. It had not been promoted when it last renewed its lease, so
 * it had written nothing beyond the data that it was elected with.
 *
 * peers[] goes by index in cluster->members; NULL: no report has been received. The age of a report does not matter,
 * since the voter grants nothing after it.
 */
bool lag_limit_known(const struct cluster *cluster, const struct report *const peers[MEMBERS_MAX], struct lsn *ret_lsn);

#endif
