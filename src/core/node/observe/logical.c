/* logical.c - notes which standbys the consumers wait for, and which copies of slots lag. See state/logical.h. */
#include "core/node/facts/facts.h"
#include "core/node/facts/logical_primary.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/observe/observe.h"

void logical_observe_primary(struct node_view *view, const struct cluster *cluster)
{
    const struct slot_list *list = &cluster->slots;
    struct logical_memory *memory = &view->logical;

    if (list->awaited_count == 0)
        return;
    for (uint32_t i = 0; i < list->awaited_count; i++)
        if (logical_find_stream(cluster, view, cluster_member_by_directory(cluster, list->awaited[i].directory)))
            memory->streamed_at_us = view->pg.at_us;
    struct pg_conf wanted = { 0 };
    logical_conf_awaited(cluster, view, &wanted);
    bool loaded = view->pg.conf_loaded && !view->pg.from_files && !node_acts(view, ACT_CONFIGURE) &&
                  strcmp(view->pg.conf.awaited_slots, wanted.awaited_slots) == 0;
    if (!loaded || memory->loaded_version != list->version)
        memory->loaded_end.at = 0;
    else if (memory->loaded_end.at == 0)
        memory->loaded_end = view->pg.end;
    memory->loaded_version = loaded ? list->version : 0;
}

/* Watches one copy at a time: of those that lag, the one that has stood still longest. */
static void logical_observe_behind(struct node_view *view, const struct wal_report *primary)
{
    const struct slot_status *oldest = NULL;

    for (uint32_t i = 0; primary && view->pg.receiver_streaming && i < primary->slot_count; i++) {
        const struct slot_status *copy = logical_find_behind(view, &primary->slots[i]);
        if (copy && (!oldest || copy->moved_at_us < oldest->moved_at_us))
            oldest = copy;
    }
    const uint64_t behind = oldest ? node_mix_text(oldest->confirmed.at, oldest->name) : 0;
    if (behind != view->logical.behind)
        view->logical.behind_since_us = view->pg.at_us;
    view->logical.behind = behind;
}

void logical_observe_standby(struct node_view *view, const struct cluster *cluster)
{
    const struct wal_report *primary = logical_find_primary(cluster, view);
    uint64_t missing = 0;

    if (view->pg.state != PG_STANDBY || !token_is(view->pg.conf.token, cluster->token))
        view->logical.attached_at.at = 0;
    else if (primary && view->pg.receiver_streaming && view->logical.attached_at.at == 0)
        view->logical.attached_at = view->primary->end;
    if (view->pg.state == PG_STANDBY && !primary && token_is(view->pg.conf.token, cluster->token))
        return; /* a late report does not start the time again */
    for (uint32_t i = 0; primary && view->pg.state == PG_STANDBY && i < primary->slot_count; i++)
        if (logical_is_missing(view, &primary->slots[i]))
            missing = node_mix_text(missing, primary->slots[i].name);
    if (missing != view->logical.missing || !view->pg.receiver_streaming)
        view->logical.missing_since_us = view->pg.at_us;
    view->logical.missing = missing;
    logical_observe_behind(view, primary);
}
