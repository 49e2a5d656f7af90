/* rest.c - see rest.h. */
#include "pg/status/rest.h"

#define REST_AFTER_US INT64_C(10000000)
#define STRETCH_MAX 2

void rest_observe(struct rest *rest, const struct status_answer *before, const struct status_answer *now,
                  int64_t now_us)
{
    /* A standby replays the test commits of its primary. */
    uint32_t own = now->in_recovery ? 2 : rest->own_commits;
    bool same = now->in_recovery == before->in_recovery && now->walsender_count == before->walsender_count &&
                !status_query_lacks_walsender(now, before->walsenders, before->walsender_count) &&
                now->receiver_streaming == now->in_recovery;
    uint64_t used = now->next_xid > before->next_xid ? now->next_xid - before->next_xid : 0;

    /* A new session may answer while the old one still commits. */
    rest->own_commits = used < rest->own_commits ? 1 : 0;
    if (!same || used > own || rest->since_us == 0)
        rest->since_us = now_us;
    rest->resting = now_us - rest->since_us >= REST_AFTER_US;
}

void rest_end(struct rest *rest)
{
    rest->resting = false;
    rest->since_us = 0;
}

unsigned rest_pace_ms(const struct rest *rest, unsigned usual_ms, unsigned resting_ms)
{
    if (!rest->resting || usual_ms >= resting_ms)
        return usual_ms;
    return resting_ms < STRETCH_MAX * usual_ms ? resting_ms : STRETCH_MAX * usual_ms;
}
