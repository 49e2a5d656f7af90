/* handover.c - a primary with a fault of its host gives way to a standby that is better off (node/state/service.h). */
#include "core/leader/care/care.h"

#define HANDOVER_MS 20000u
#define UNREPLAYED_MAX_BYTES (256u << 20)

bool leader_finds_better(const struct report *primary, const struct assessed *row)
{
    if (row->verdict != VERDICT_READY || !assess_is_fit(row->report) || assess_is_unheard(row->report))
        return false;
    /* A primary without a network reaches no standby, so its failed connections then say nothing about this one. */
    if (!(primary->service.asks & HINDERED(NETWORK)) &&
        contact_report_find(&primary->contact, row->member->node_id).port == PORT_BLOCKED)
        return false;
    return primary->service.asks == 0 || hindrances_would_end(&primary->service, &row->report->service);
}

/* It could take the primary's last WAL at once, and the others could follow it. */
static bool handover_is_ready(const struct leader_turn *turn, const struct assessed *row)
{
    const struct assessment *members = &turn->plan->members;

    for (uint32_t i = 0; i < members->count; i++)
        if (members->members[i].report &&
            problems_upstream(&members->members[i].report->problems, row->member->node_id))
            return false;
    return row->streams && !row->member->being_removed && !problems_obstacle(&row->report->problems) &&
           assess_unreplayed(row->report) <= UNREPLAYED_MAX_BYTES;
}

bool leader_hand_over(struct leader_turn *turn, const struct report *primary)
{
    const struct cluster *cluster = turn->cluster;
    const struct assessment *members = &turn->plan->members;
    const struct hindrance_row *reason = hindrance_first(primary->service.asks);
    uint32_t best = MEMBERS_MAX;

    if (!reason || primary->trouble != TROUBLE_NONE || !token_is(primary->token, cluster->token) ||
        !primary->lease_valid || primary->leaving || cluster->pause != PAUSE_OFF)
        return false;
    for (uint32_t i = 0; i < members->count; i++)
        if (leader_finds_better(primary, &members->members[i]) && handover_is_ready(turn, &members->members[i]) &&
            (best == MEMBERS_MAX || ranking_prefers(cluster, members, i, best)))
            best = i;
    if (best == MEMBERS_MAX)
        return false;
    struct command_switchover *switchover = &leader_propose(turn, COMMAND_SWITCHOVER)->switchover;
    switchover->node_id = cluster->members[best].node_id;
    switchover->token = cluster->token;
    switchover->timeout_ms = HANDOVER_MS;
    (void)text_print(switchover->reason, sizeof switchover->reason, "its host has a fault (%s)", reason->name);
    leader_because(turn, WHY_HOST_FAULT, reason->name);
    return true;
}
