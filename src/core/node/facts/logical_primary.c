/* logical_primary.c - which standbys the consumers of logical slots wait for, and how far a slot may move. */
#include "core/node/facts/logical_primary.h"

#include "core/node/facts/walsenders.h"

#define RECONNECT_US INT64_C(10000000) /* a subscriber reconnects every 5 s */

const struct walsender_status *logical_find_stream(const struct cluster *cluster, const struct node_view *view,
                                                   const struct member *member)
{
    for (uint32_t i = 0; member && i < view->pg.walsender_count; i++) {
        const struct walsender_status *walsender = &view->pg.walsenders[i];
        if (walsender->slot_node == member->node_id && sync_set_is_own(member, walsender) &&
            node_walsender_streams(view, cluster, walsender))
            return walsender;
    }
    return NULL;
}

/*
 * PostgreSQL lets consumers wait for all listed standbys, whereas a commit needs only k of them. So those that do not
 * stream are left out while k others do. A consumer then still receives only what the cluster could acknowledge.
 * Returns bits by index in cluster->members.
 */
static uint32_t logical_choose_synchronous(const struct cluster *cluster, const struct node_view *view, uint32_t named)
{
    uint32_t streaming = 0;
    uint32_t count = 0;

    if (view->pg.state != PG_PRIMARY || !view->pg.failover_slots)
        return named;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t streams = named >> i & 1 && logical_find_stream(cluster, view, &cluster->members[i]);
        streaming |= streams << i;
        count += streams;
    }
    return count >= cluster_requirement(cluster)->k ? streaming : named;
}

void logical_conf_awaited(const struct cluster *cluster, const struct node_view *view, struct pg_conf *conf)
{
    const struct requirement *newest = cluster_requirement(cluster);
    uint32_t named = 0;
    uint32_t chosen = 0;

    if ((!view->pg.failover_slots && cluster->slots.awaited_count == 0) || !cluster_is_primary(cluster, view->node_id))
        return;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member->node_id == view->node_id || member->directory.no == 0)
            continue;
        named |= (uint32_t)(newest->k > 0 && requirement_names(newest, member->directory)) << i;
        chosen |= (uint32_t)(slot_list_find_awaited(&cluster->slots, member->directory) != NULL) << i;
    }
    chosen |= logical_choose_synchronous(cluster, view, named);
    for (uint32_t i = 0; i < cluster->member_count && chosen != named; i++)
        if (chosen >> i & 1)
            text_add(conf->awaited_slots, sizeof conf->awaited_slots, ",", "%s",
                     member_slot(&cluster->members[i]).text);
}

/*
 * A promoted copy is older than its original was. Another node can have a later position, and PostgreSQL then copies
 * no further slot to that node until the consumer has passed it. If the consumer stays away, the slot is moved there.
 * That skips nothing: the consumer has confirmed the position, and it lies on this primary's history (G12.6).
 */
struct lsn logical_find_confirmed(const struct cluster *cluster, const struct node_view *view,
                                  const struct slot_status *slot)
{
    const struct pg_status *pg = &view->pg;
    struct lsn confirmed = { 0 };

    if (!slot->synced || !slot->failover || slot->active || !slot_is_usable_logical(slot) || pg->history.count == 0)
        return confirmed;
    if (view->primary_since_us == 0 || pg->at_us - view->primary_since_us < RECONNECT_US)
        return confirmed;
    const struct lsn fork = pg->history.rows[pg->history.count - 1].end;
    for (uint32_t i = 0; i < cluster->member_count && slot->confirmed.at < fork.at; i++) {
        const struct report *report = view->reports[i];
        if (!report || !report->following || report->upstream != view->node_id ||
            report->timeline.no != pg->timeline.no)
            continue;
        const struct reported_slot *copy = slots_find_reported(&report->wal, slot->name);
        if (copy && copy->failover && copy->confirmed.at > slot->confirmed.at && copy->confirmed.at <= fork.at)
            confirmed = lsn_max(confirmed, copy->confirmed);
    }
    return confirmed;
}

/* The log has the doubt before the slot goes, so the list then calls that slot lost, and not dropped (G12.5). */
bool logical_would_mislead(const struct cluster *cluster, const struct node_view *view, const struct slot_status *slot)
{
    const struct listed_slot *known = slot->by_extension ? slot_list_find(&cluster->slots, slot->name) : NULL;

    return known && known->ahead && known->fate == FATE_PRESENT && view->pg.state == PG_PRIMARY &&
           cluster_is_primary(cluster, view->node_id) && token_is(cluster->slots.token, cluster->token);
}
