/* flaps.c - see flaps.h. */
#include "core/leader/flaps.h"

#define PROBATION_US INT64_C(10000000) /* after the second loss, and so much more after each further one */
#define PROBATIONS_MAX 3
#define FORGOTTEN_US INT64_C(60000000) /* so long after its return, a standby counts as steady */

bool flaps_observe(struct flaps *flaps, const struct cluster *cluster, const struct member *member,
                   const struct report *primary, int64_t now_us)
{
    bool streams = false;
    bool silent = false;
    struct lsn flushed = { 0 };

    if (flaps->raft_id != member->raft_id || !token_is(flaps->token, cluster->token))
        *flaps = (struct flaps){ .raft_id = member->raft_id, .token = cluster->token };
    if (!primary || primary->pg_state != PG_PRIMARY || primary->pg_from_files ||
        !token_is(primary->token, cluster->token))
        return false;
    for (uint32_t i = 0; i < primary->walsender_count; i++) {
        if (primary->walsenders[i].node_id != member->node_id)
            continue;
        streams = streams || primary->walsenders[i].streaming;
        silent = silent || primary->walsenders[i].hangs;
        flushed = lsn_max(flushed, primary->walsenders[i].flushed);
    }
    if (silent && !streams && !flaps->silent) {
        flaps->silent = true;
        flaps->losses += flaps->losses <= PROBATIONS_MAX;
    }
    if (!streams) {
        flaps->back_at_us = 0;
        return flaps->losses > 0;
    }
    if (flaps->back_at_us == 0) {
        flaps->back_at_us = now_us;
        flaps->owed = primary->end;
    }
    if (flaps->losses == 0 || lsn_cmp(flushed, flaps->owed) < 0)
        return flaps->losses > 0;
    flaps->silent = false;
    if (now_us - flaps->back_at_us >= FORGOTTEN_US)
        flaps->losses = 0;
    return flaps->losses > 1 && now_us - flaps->back_at_us < (flaps->losses - 1) * PROBATION_US;
}
