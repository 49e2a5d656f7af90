/* unreadable.c - see unreadable.h. */
#include "daemon/common/unreadable.h"

#include "daemon/common/event_log.h"

#define TELL_EVERY_US INT64_C(60000000)

bool unreadable_note(struct unreadable *unreadable, uint64_t raft_id, const char *error, int64_t now_us)
{
    unreadable->count++;
    if (unreadable->told_at_us != 0 && now_us - unreadable->told_at_us < TELL_EVERY_US)
        return false;
    event_log(EVENT_PEER_UNREADABLE, "raft_id=%" PRIu64 " count=%" PRIu64 " error=%s", raft_id, unreadable->count,
              log_quoted(error).text);
    *unreadable = (struct unreadable){ .told_at_us = now_us };
    return true;
}
