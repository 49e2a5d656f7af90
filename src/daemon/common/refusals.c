/* refusals.c - see refusals.h. */
#include "daemon/common/refusals.h"

#include "daemon/common/event_log.h"

#define REMEMBER_US INT64_C(60000000)

void refusals_note(struct refusals *refusals, uint64_t raft_id, const char *reason, int64_t now_us)
{
    struct refusal *free_row = NULL;

    for (struct refusal *row = refusals->told; row < refusals->told + REFUSALS_MAX; row++) {
        if (row->told_at_us == 0 || now_us - row->told_at_us >= REMEMBER_US)
            free_row = row;
        else if (row->raft_id == raft_id && strncmp(row->reason, reason, sizeof row->reason - 1) == 0)
            return;
    }
    if (!free_row)
        return;
    *free_row = (struct refusal){ .told_at_us = now_us, .raft_id = raft_id };
    (void)text_copy(free_row->reason, sizeof free_row->reason, reason);
    event_log(EVENT_PEER_REFUSED, "raft_id=%" PRIu64 " reason=%s", raft_id, log_quoted(reason).text);
}
