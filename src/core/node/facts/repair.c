/* repair.c - which repair of a server that ends in recovery is due. See state/repair.h. */
#include "core/node/facts/repair.h"

bool repair_due(const struct repair *repair)
{
    return repair->ended >= REPAIR_TRIES;
}

enum act_kind repair_next(const struct repair *repair, struct token under, enum rejoin rejoin, bool can_rewind)
{
    enum act_kind tried = token_is(repair->under, under) ? repair->tried : ACT_NONE;

    if (rejoin == REJOIN_FOLLOW || tried == ACT_CLONE)
        return ACT_NONE;
    if (tried == ACT_NONE && can_rewind)
        return ACT_REWIND;
    return rejoin == REJOIN_CLONE ? ACT_CLONE : ACT_NONE;
}
