/* inspector.c - the details of this host's PostgreSQL. See inspector.h. */
#include "daemon/keepers/inspector.h"

#include "base/clock.h"

#define REUSE_US 1000000
#define SIZE_REUSE_US 60000000

const struct server_details *inspector_details(struct inspector *inspector, bool with_size, int64_t now_us)
{
    bool measured = inspector->measured_us != 0 && now_us - inspector->measured_us < SIZE_REUSE_US;

    if (inspector->busy)
        return NULL;
    if (inspector->answered_us != 0 && now_us - inspector->answered_us < REUSE_US && (measured || !with_size))
        return &inspector->latest;
    inspector->busy = true;
    inspector->measures = with_size && !measured;
    pg_details(inspector->pg, inspector->measures);
    return NULL;
}

void inspector_done(struct inspector *inspector, const struct server_details *details)
{
    int64_t size_bytes = inspector->measures ? details->size_bytes : inspector->latest.size_bytes;

    inspector->busy = false;
    inspector->latest = *details;
    inspector->latest.size_bytes = size_bytes;
    inspector->answered_us = clock_boot_us();
    if (inspector->measures)
        inspector->measured_us = inspector->answered_us;
    crank_wake(inspector->crank);
}
