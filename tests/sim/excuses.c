/* excuses.c - see excuses.h. Without a ceiling, a change that turned a rare gap into the usual case would pass. */
#include "world.h"

#define CHANCE_SEEDS 6 /* added to each ceiling, so that chance does not fail a short search */

/* How many seeds of a thousand may use the excuse: with some margin above the measured share. The profiles with
 * archives have other faults, and so their own figure. */
static const struct {
    const char *name;
    uint32_t permille, with_archives;
} gaps[GAP_COUNT] = {
    [GAP_FORMER_CONFIRMS] = { "G3 (a former server confirms)", 5, 5 },
    [GAP_SHOWN_LOST] = { "READ (seen during a shutdown, and lost)", 10, 35 },
    [GAP_STALE_READ] = { "STALE (no fence module, and the guard is late)", 35, 180 },
    [GAP_LATE_WRITE] = { "G1 (no fence module, and the guard is late)", 120, 450 },
    [GAP_NEW_BACKUP] = { "G8 (a new backup is needed)", 0, 400 },
    [GAP_TWIN_STREAMS] = { "G3 (a standby has followed a promotion by hand)", 5, 5 },
    [GAP_STRANDED] = { "LIVE (rejoin does not allow the repair)", 180, 30 },
    [GAP_DELAYED] = { "LIVE (a delayed standby returns after its delay)", 20, 0 },
    [GAP_PROMOTED_APART] = { "G1 to G3 (an operator has promoted a node beside a running cluster)", 380, 0 },
    [GAP_OTHER_SNAPSHOT] = { "G11 (the promoted node is lost before the others are compared with it)", 0, 0 },
    [GAP_SLOT_UNKNOWN] = { "G12 (the survivor of a forced promotion does not know the slot)", 40, 0 },
};

const char *check_gap_name(enum gap gap)
{
    return gaps[gap].name;
}

void check_excuse(const struct host *host, enum gap gap)
{
    host->world->check.gaps[gap]++;
    world_trace(host, "*** excused: %s", check_gap_name(gap));
}

uint64_t check_gap_ceiling(enum gap gap, const struct named_profile *profile, uint64_t seeds)
{
    bool archives = profile->always & FAMILY_ARCHIVES;

    /* These profiles concentrate on a few faults, and may provoke a gap in each run. */
    if ((profile->faults != 0 && !archives) || (gap == GAP_DELAYED && (profile->always & FAMILY_LONG_DELAYS)))
        return seeds;
    return seeds * (archives ? gaps[gap].with_archives : gaps[gap].permille) / 1000 + CHANCE_SEEDS;
}
