/* listening.c - see listening.h. */
#include "core/node/node.h"

/* An address that comes late after a boot is no reason for a failover. */
#define ADDRESS_PATIENCE_US INT64_C(10000000)
#define LINK_PATIENCE_US INT64_C(3000000) /* a card negotiates its link for so long */
/* Each daemon logs in anew this often, so by then a standby has found a firewall rule that it shares. */
#define NEXT_LOGIN_US INT64_C(5000000)

bool listening_fails_alone(const struct node_view *view, const struct report *standby)
{
    return view->listening.unreached_long && standby && standby->pg_state == PG_STANDBY && standby->pg_answering &&
           !standby->pg_from_files && standby->service.shut_out &&
           !problems_find(&standby->problems, PROBLEM_KIND_LOGIN);
}

/*
 * Returns whether the failed connections of this member point to a fault of this host. While a standby streams, they do
 * so only if its own port is open. Otherwise the same firewall rule may have reached both hosts. A host that cannot
 * even connect to itself cannot test that port, so the standby's own logins count then.
 */
static bool listening_shuts_out(const struct node_view *view, uint32_t index)
{
    const struct report *report = view->reports[index];

    return report->service.shut_out && (!report->receiver_streaming || view->service.open_standbys >> index & 1 ||
                                        listening_fails_alone(view, report));
}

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

uint32_t listening_count_shut_out(const struct node_view *view)
{
    uint32_t count = 0;
    bool standby = false;

    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct report *report = view->reports[i];
        if (!report)
            continue;
        standby = standby || report->pg_state == PG_STANDBY;
        if (listening_shuts_out(view, i))
            count++;
        else if (report->pg_state == PG_STANDBY ||
                 contact_report_find(&report->contact, view->node_id).port == PORT_OPEN)
            return 0;
    }
    return view->pg.hung || !standby ? 0 : count;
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

enum listening listening_fault(const struct listening_memory *memory)
{
    return memory->since_us != 0 ? memory->last : LISTENING_UNKNOWN;
}

static bool listening_lasts(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us)
{
    int64_t patience_us = assess_current_us(cluster) +
                          (memory->last == LISTENING_NO_ADDRESS ? ADDRESS_PATIENCE_US : 0) +
                          (memory->last == LISTENING_NO_LINK ? LINK_PATIENCE_US : 0);

    return memory->since_us != 0 && now_us - memory->since_us >= patience_us;
}

bool listening_needs_restart(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us)
{
    return listening_lasts(memory, cluster, now_us) && memory->last == LISTENING_NOT && !memory->restarted;
}

bool listening_is_beyond_help(const struct listening_memory *memory, const struct cluster *cluster, int64_t now_us)
{
    return listening_lasts(memory, cluster, now_us) && !listening_needs_restart(memory, cluster, now_us);
}
