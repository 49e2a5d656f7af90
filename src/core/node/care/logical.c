/* logical.c - the primary lists its logical slots in the log, with the standbys that their consumers wait for. */
#include "core/epoch.h"
#include "core/log/generation.h"
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/logical_primary.h"
#include "core/node/facts/slots.h"
#include "core/node/steps/steps.h"

#define CAUGHT_UP_BYTES (16U << 20)
/* Consumers wait so long for the last awaited standby. It may only reconnect, or the primary may be about to fail. */
#define ABSENT_US INT64_C(5000000)

/*
 * Chooses the awaited standbys for durability = async. The settings follow the log, so a primary that is cut off from
 * the majority cannot release its consumers. A paused primary serves without a majority, so it awaits no standby.
 */
static void logical_list_awaited(const struct node_turn *turn, struct slot_list *next)
{
    const struct cluster *cluster = turn->cluster;
    const struct node_view *view = turn->view;
    const struct logical_memory *memory = &view->logical;
    bool loaded = memory->loaded_version == cluster->slots.version && memory->loaded_end.at != 0;
    int64_t since_us =
        memory->streamed_at_us > view->primary_since_us ? memory->streamed_at_us : view->primary_since_us;
    bool patient = memory->streamed_at_us != view->pg.at_us && view->pg.at_us - since_us < ABSENT_US;

    if (cluster->policy.durability != DURABILITY_ASYNC || !view->pg.failover_slots || cluster->pause == PAUSE_ON)
        return;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct awaited_standby *known = slot_list_find_awaited(&cluster->slots, member->directory);
        const struct walsender_status *stream = logical_find_stream(cluster, view, member);
        bool wanted = known ? stream || patient || view->pg.stopping
                            : stream && stream->flushed.at + CAUGHT_UP_BYTES >= view->pg.end.at;
        if (!wanted || member == turn->self || member_may_be_elected(member) != VERDICT_READY)
            continue;
        next->awaited[next->awaited_count++] = (struct awaited_standby){
            .directory = member->directory,
            .covers = known && (known->covers || (loaded && stream && stream->flushed.at >= memory->loaded_end.at)),
        };
    }
}

/*
 * Returns whether a standby may still have the slot. With `used`, a client must have read it there.
 * An absent standby does not count for a table's slot that this primary has made, because a subscription with many
 * tables would fill the list. That standby can only have a copy, which PostgreSQL removes by itself.
 */
static bool logical_is_elsewhere(const struct node_turn *turn, const struct listed_slot *row, bool used)
{
    const char *name = row->name;
    const bool counts_absent = !slot_copies_table(name) || row->synced || row->node_id != turn->view->node_id;

    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = turn->view->reports[i];
        const struct reported_slot *there = report ? slots_find_reported(&report->wal, name) : NULL;
        if (&turn->cluster->members[i] == turn->self || turn->cluster->members[i].kind != NODE_DATA)
            continue;
        if (used ? there && there->used && report->following
                 : (report && report->wal.listed ? !slots_report_lacks(&report->wal, name) : counts_absent))
            return true;
    }
    return false;
}

/*
 * Returns whether a change of the primary may make the consumer of a slot of pg_failover_slots skip commits (G12.5).
 * Each election takes one token. If a token has no list, nothing is known of the copy that its primary may have served.
 */
static bool logical_may_skip(const struct node_turn *turn, const struct slot_status *slot,
                             const struct listed_slot *known)
{
    uint64_t elections = turn->cluster->token.no - turn->cluster->slots.token.no;
    bool is_original = known->fate == FATE_PRESENT && known->node_id == turn->view->node_id;

    return slot->by_extension && (elections > 1 || (elections == 1 && !is_original && !slot->decodable));
}

/*
 * After a forced promotion, this node's log may lack a failover slot that its server has had since before. One that
 * this daemon has not seen may be long past: a cluster that was just converted has no list yet either.
 */
static bool logical_doubts_unlisted(const struct node_turn *turn, const struct slot_status *slot)
{
    const struct cluster *cluster = turn->cluster;
    const struct slot_list *list = &cluster->slots;
    const bool was_forced =
        list->token.no < epoch_token(cluster->epoch, 0) && token_is(turn->view->logical.elected, cluster->token);
    const bool is_older = slot->synced || (slot->failover && slot->from.at < cluster->primary.position.at);

    return (list->exposed || was_forced) && is_older && !generation_upgrades(cluster, list->token);
}

static void logical_list_present(const struct node_turn *turn, const struct slot_status *slot,
                                 const struct listed_slot *known, struct slot_list *next)
{
    const struct slot_list *list = &turn->cluster->slots;
    struct listed_slot *row = &next->slots[next->count++];

    *row = (struct listed_slot){ .node_id = turn->view->node_id, .failover = slot->failover, .synced = slot->synced };
    (void)text_copy(row->name, sizeof row->name, slot->name);
    if (!known)
        row->ahead = logical_doubts_unlisted(turn, slot);
    if (!known || known->fate == FATE_DROPPED)
        return;
    bool recreated =
        token_is(list->token, next->token) && (known->fate == FATE_LOST || (known->synced && !slot->synced));
    /* The election after an upgrade exposes the list, but a slot exists only if its consumer had all changes. */
    bool verified = generation_upgrades(turn->cluster, list->token);
    row->ahead = (known->ahead && !recreated) || (!verified && (list->exposed || logical_may_skip(turn, slot, known)));
}

static void logical_list_missing(const struct node_turn *turn, struct listed_slot row, struct slot_list *next)
{
    const struct slot_list *list = &turn->cluster->slots;
    const struct wal_status *wal = &turn->view->pg.wal;
    const struct slot_status *slot = slots_find(wal, row.name);

    if (slot && slot_is_usable_logical(slot))
        return;
    /* See logical_would_mislead(). Only the extension makes failover slots on these versions. */
    const bool discarded = row.ahead && row.failover && slots_need_extension(turn->view->pg.version_number);
    if (row.fate == FATE_PRESENT && (slot || slots_lack(wal, row.name)))
        row.fate = token_is(list->token, next->token) && !discarded ? FATE_DROPPED : FATE_LOST;
    bool exposed = list->exposed && !generation_upgrades(turn->cluster, list->token);
    row.ahead = row.fate != FATE_DROPPED && (row.ahead || exposed);
    if (row.fate == FATE_DROPPED && !(row.failover && logical_is_elsewhere(turn, &row, false)))
        return;
    /* From PostgreSQL 16 on, a consumer that knows one host continues there when it becomes a standby. */
    if (row.fate == FATE_LOST && !row.failover && logical_is_elsewhere(turn, &row, true))
        return;
    next->slots[next->count++] = row;
}

static bool logical_lists_agree(const struct slot_list *list, const struct slot_list *next)
{
    bool same = list->count == next->count && list->awaited_count == next->awaited_count &&
                (next->count == 0 || token_is(list->token, next->token));

    for (const struct listed_slot *row = next->slots; same && row < next->slots + next->count; row++) {
        const struct listed_slot *known = slot_list_find(list, row->name);
        same = known && known->fate == row->fate && known->failover == row->failover && known->synced == row->synced &&
               known->ahead == row->ahead;
    }
    for (uint32_t i = 0; same && i < next->awaited_count; i++) {
        const struct awaited_standby *known = slot_list_find_awaited(list, next->awaited[i].directory);
        same = known && known->covers == next->awaited[i].covers;
    }
    return same;
}

/* Each listed slot keeps its place, so a new slot never displaces the report about a lost one. */
static void logical_list_rows(const struct node_turn *turn, struct slot_list *next)
{
    const struct slot_list *list = &turn->cluster->slots;
    const struct wal_status *wal = &turn->view->pg.wal;
    uint32_t vacant = cluster_slot_capacity(turn->cluster) - list->count;

    for (const struct slot_status *slot = wal->slots; slot < wal->slots + wal->slot_count; slot++) {
        const struct listed_slot *known = slot_list_find(list, slot->name);
        if (known ? !slot_is_usable_logical(slot) : !slot_has_consumer(slot) || vacant == 0)
            continue;
        vacant -= !known;
        logical_list_present(turn, slot, known, next);
    }
    for (uint32_t i = 0; i < list->count; i++)
        logical_list_missing(turn, list->slots[i], next);
}

void logical_list_slots(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct slot_list *list = &cluster->slots;
    const struct pg_status *pg = &turn->view->pg;

    if (!pg->failover_slots && !pg->lost_slot[0] && list->count == 0 && list->awaited_count == 0)
        return;
    if (!cluster_is_primary(cluster, turn->view->node_id) || cluster->primary.phase != PRIMARY_ACTIVE ||
        pg->state != PG_PRIMARY || !slots_are_known(pg) || turn->plan->command_count > 0)
        return;
    if (node_acts(turn->view, ACT_PROMOTE))
        return;            /* the status does not show yet which slots are decodable */
    struct slot_list next; /* its rows are not cleared, because this runs in every turn */
    memset(&next, 0, offsetof(struct slot_list, slots));
    next.version = list->version;
    next.token = cluster->token;
    logical_list_rows(turn, &next);
    logical_list_awaited(turn, &next);
    if (logical_lists_agree(list, &next))
        return;
    slot_list_sort(&next);
    memcpy(&node_propose(turn, COMMAND_SLOTS)->slots, &next,
           offsetof(struct slot_list, slots) + next.count * sizeof next.slots[0]);
}
