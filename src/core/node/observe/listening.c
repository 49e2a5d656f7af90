/* listening.c - notes whether clients reach the server. See state/listening.h. */
#include "core/node/facts/listening.h"
#include "core/node/observe/observe.h"

/* Each daemon logs in anew this often, so by then a standby has found a firewall rule that it shares. */
#define NEXT_LOGIN_US INT64_C(5000000)

/* Standbys use the same `conninfo`. If one of them comes in, the address only means something else on this host. A
 * stream does not count if the standby's new connections fail. */
static bool listening_is_heard(const struct node_view *view)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *report = view->reports[i];
        if (report && report->upstream == view->node_id && report->receiver_streaming && !report->pg_from_files &&
            (!listening_shuts_out(view, i) || view->pg.hung))
            return true;
    }
    return false;
}

/* A standby runs and wants this server's WAL. */
static bool listening_is_sought(const struct node_view *view)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *report = view->reports[i];
        if (report && report->upstream == view->node_id && report->pg_state == PG_STANDBY && !report->pg_from_files)
            return true;
    }
    return false;
}

void listening_observe(struct node_view *view, const struct pg_status *seen, bool ended, int64_t now_us)
{
    struct listening_memory *memory = &view->listening;
    bool serves = seen->state == PG_PRIMARY || seen->state == PG_STANDBY;
    bool sought = listening_is_sought(view) || (seen->state == PG_PRIMARY && listening_count_shut_out(view) > 0);
    bool blocked = seen->listening == LISTENING_YES && seen->login == LOGIN_UNREACHED && sought;
    enum listening found = blocked ? LISTENING_BLOCKED : seen->listening;

    if (seen->login != LOGIN_UNREACHED || seen->state != PG_PRIMARY)
        memory->unreached_us = 0;
    else if (memory->unreached_us == 0)
        memory->unreached_us = now_us;
    memory->unreached_long = memory->unreached_us != 0 && now_us - memory->unreached_us >= NEXT_LOGIN_US;
    if (ended)
        memory->restarted = memory->last == LISTENING_NOT;
    if (found == LISTENING_YES) {
        memory->last = LISTENING_YES;
        memory->since_us = 0;
        memory->restarted = false;
    } else if (!serves || found == LISTENING_UNKNOWN || (listening_is_heard(view) && found != LISTENING_NO_LINK)) {
        memory->since_us = 0;
    } else if (memory->since_us == 0 || memory->last != found) {
        memory->since_us = now_us;
        memory->last = found;
        memory->restarted = memory->restarted && found == LISTENING_NOT;
    }
}
