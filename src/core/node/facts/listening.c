/* listening.c - judges a server that no client reaches. See state/listening.h. */
#include "core/node/facts/listening.h"

/* An address that comes late after a boot is no reason for a failover. */
#define ADDRESS_PATIENCE_US INT64_C(10000000)
#define LINK_PATIENCE_US INT64_C(3000000) /* a card negotiates its link for so long */

bool listening_fails_alone(const struct node_view *view, const struct report *standby)
{
    return view->listening.unreached_long && standby && standby->pg_state == PG_STANDBY && standby->pg_answering &&
           !standby->pg_from_files && standby->service.shut_out &&
           !problems_find(&standby->problems, PROBLEM_KIND_LOGIN);
}

bool listening_shuts_out(const struct node_view *view, uint32_t index)
{
    const struct report *report = view->reports[index];

    return report->service.shut_out && (!report->receiver_streaming || view->service.open_standbys >> index & 1 ||
                                        listening_fails_alone(view, report));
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
