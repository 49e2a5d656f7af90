/* slots.c - see slots.h. */
#include "core/node/care/slots.h"

#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/gap.h"
#include "core/node/facts/logical_primary.h"
#include "core/node/facts/logical_standby.h"
#include "core/node/facts/slots.h"
#include "core/node/facts/source_watch.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/steps.h"
#include "core/wal/wal_limit.h"

#define ERRAND_US INT64_C(300000000)
#define ERRAND_DOUBLED_MAX 10
#define URGENT_EVERY_US INT64_C(1000000)
#define RESTING_EVERY_US INT64_C(120000000)
#define FREE_EVERY_US INT64_C(3000000)
#define FETCH_AFTER_US INT64_C(2000000) /* mostly the primary is just archiving what a new clone lacks */
#define DECODING_STANDBY_VERSION 160000 /* from this version on a client can read a logical slot on a standby */

_Static_assert(REMOVED_MAX <= MEMBERS_MAX, "an action has room for the slots of so many removed nodes");

struct planner {
    const struct cluster *cluster;
    const struct node_view *view;
    const struct wal_status *wal;
    int64_t now_us;
    bool standby;
    const struct wal_report *primary; /* on a standby: the present primary's list of slots; NULL: none */
    int64_t vacant;                   /* so many more slots can be made, after those that the cluster needs */
    uint32_t shared_count;
    bool urgent;
    struct slot_plan *plan;
};

/* -- orders ------------------------------------------------------------------------------------------------------- */

static void slots_order(struct planner *planner, const char *name, enum slot_deed deed, struct lsn to)
{
    struct slot_plan *plan = planner->plan;

    assert(plan->count < SLOT_ORDERS_MAX);
    struct slot_order *order = &plan->orders[plan->count++];
    *order = (struct slot_order){ .deed = deed, .to = to };
    (void)text_copy(order->name, sizeof order->name, name);
    planner->urgent = planner->urgent || (deed != SLOT_KEEP && deed != SLOT_ADVANCE && deed != SLOT_CONFIRM);
}

/* Has the name noted as shared, together with the order that was just given for it, if there is one. */
static void slots_share(struct planner *planner, const char *name, bool noted)
{
    struct slot_plan *plan = planner->plan;

    if (plan->count == 0 || strcmp(plan->orders[plan->count - 1].name, name) != 0)
        slots_order(planner, name, SLOT_KEEP, (struct lsn){ 0 });
    plan->orders[plan->count - 1].shared = true;
    planner->shared_count++;
    planner->urgent = planner->urgent || !noted;
}

static bool slots_is_idle(const struct planner *planner, const struct slot_status *slot)
{
    return !slot->active && planner->now_us - slot->idle_since_us >= SLOT_IDLE_US;
}

static bool slots_must_give_up(struct planner *planner, struct lsn from)
{
    bool passed = wal_limit_is_passed(&planner->wal->room, from, planner->view->pg.end);

    planner->plan->checkpoint = planner->plan->checkpoint || passed;
    planner->urgent = planner->urgent || passed;
    return passed;
}

/*
 * Moves a slot (NULL: a new one) to the position that its client has elsewhere. Beyond the limit it gives up half of
 * what it may hold. It goes back only while that is less: the WAL that it gave up is there until the next checkpoint.
 */
static void slots_follow(struct planner *planner, const char *name, const struct slot_status *slot, struct lsn wanted)
{
    const struct pg_status *pg = &planner->view->pg;
    const struct wal_room *room = &planner->wal->room;
    uint64_t half = wal_limit(room) / 2;
    struct lsn from = slot && !slot->lost ? slot->from : (struct lsn){ 0 };
    struct lsn to = lsn_max(wanted, wanted.at == planner->plan->fetch_from.at ? wanted : room->oldest);

    if (to.at > pg->replayed.at)
        to = pg->replayed;
    bool back = wal_segment_of(room, to).at < wal_segment_of(room, from).at && pg->end.at - to.at <= half;
    if (!back)
        to = lsn_max(to, from);
    if (slots_must_give_up(planner, to))
        to.at = pg->end.at - half < pg->replayed.at ? pg->end.at - half : pg->replayed.at;
    if (from.at == 0 || back || slot->holds_xmin)
        slots_order(planner, name, SLOT_PLACE, to);
    else if (to.at > from.at)
        slots_order(planner, name, SLOT_ADVANCE, to);
}

/* A member's logical slots, and its copies of the primary's, need their catalog rows for as long as their WAL. */
static void slots_release_rows(struct planner *planner, const struct slot_status *slot, const struct member *member)
{
    if (member && slot->only_catalog)
        return;
    slots_order(planner, slot->name, SLOT_PLACE, (struct lsn){ 0 });
    planner->plan->orders[planner->plan->count - 1].keeps_catalog = member != NULL;
}

/* A new slot for a node that stays away would only hold WAL that is of no use to it. */
static void slots_plan_for_absent(struct planner *planner, const struct slot_status *slot, const struct member *member)
{
    bool reports = member && planner->view->reports[member - planner->cluster->members];
    bool over = slot->lost || slots_must_give_up(planner, slot->from);
    struct lsn none = { 0 };

    if (over && !member)
        slots_order(planner, slot->name, SLOT_DROP, none);
    else if (reports && (over || slot->from.at == 0))
        slots_order(planner, slot->name, SLOT_RENEW, none);
    else if (over)
        slots_order(planner, slot->name, SLOT_EMPTY, none);
    else if (slot->holds_xmin && slots_is_idle(planner, slot))
        slots_release_rows(planner, slot, member);
}

/* A slot without a member may be that of a clone whose node joins in a moment, or of a node that comes back. */
static void slots_plan_for_node(struct planner *planner, const struct slot_status *slot)
{
    const struct member *member = slots_find_member(planner->cluster, slot->name);
    struct lsn released = member ? slots_released_by(planner->cluster, planner->view, member) : (struct lsn){ 0 };

    if (released.at != 0)
        slots_follow(planner, slot->name, slot, lsn_max(released, slot->lost ? (struct lsn){ 0 } : slot->from));
    else
        slots_plan_for_absent(planner, slot, member);
}

/* -- slots of other programs -------------------------------------------------------------------------------------- */

static void slots_copy(struct planner *planner, const struct reported_slot *original, const struct slot_status *slot)
{
    if (original->from.at != 0)
        slots_follow(planner, original->name, slot, original->from);
    else if (!slot || slot->lost || slot->from.at != 0 || slot->holds_xmin)
        slots_order(planner, original->name, SLOT_EMPTY, (struct lsn){ 0 });
    slots_share(planner, original->name, slot && slot->shared);
}

/* A slot that a client has used on this standby is that client's, whatever the primary has under its name. */
static void slots_plan_on_standby(struct planner *planner, const struct slot_status *slot)
{
    const struct reported_slot *original = planner->primary ? slots_find_reported(planner->primary, slot->name) : NULL;

    if (slot->used && (slot->active || !source_is_slot(slot->name))) /* a standby cluster moves on to the primary */
        return;
    if (original && !original->logical) {
        slots_copy(planner, original, slot);
        return;
    }
    if (!slot->shared)
        return;
    if (planner->primary && !planner->primary->more_slots)
        slots_order(planner, slot->name, SLOT_DROP, (struct lsn){ 0 });
    else if (slot->from.at != 0 && !slot->lost)
        slots_follow(planner, slot->name, slot, slot->from);
    slots_share(planner, slot->name, true);
}

/* A program that knows one host goes on with it when that becomes a standby. The primary's slot follows it there. */
static void slots_plan_on_primary(struct planner *planner, const struct slot_status *slot)
{
    struct lsn least = { 0 };

    for (uint32_t i = 0; i < planner->cluster->member_count; i++) {
        const struct report *report = planner->view->reports[i];
        const struct reported_slot *there = report ? slots_find_reported(&report->wal, slot->name) : NULL;
        if (there && there->used && !there->logical && report->following && (!least.at || there->from.at < least.at))
            least = there->from;
    }
    if (!slot->used && !slot->lost && slots_is_idle(planner, slot) && least.at > slot->from.at)
        slots_follow(planner, slot->name, slot, least);
    slots_share(planner, slot->name, slot->shared);
}

/*
 * A former primary has left this logical slot, and its client has got a new one. No client can read the rest here. The
 * slot holds WAL and old rows, and would take the new one's place at the next promotion.
 */
static bool slots_is_superseded(const struct planner *planner, const struct slot_status *slot)
{
    const struct pg_status *pg = &planner->view->pg;

    if (slot->failover)
        return logical_is_obsolete(planner->cluster, planner->view, slot);
    const struct reported_slot *next = planner->primary ? slots_find_reported(planner->primary, slot->name) : NULL;
    if (!next || !next->logical || pg->history.count == 0 || pg->version_number >= DECODING_STANDBY_VERSION ||
        pg->timeline.no != planner->cluster->primary.timeline.no)
        return false;
    struct lsn fork = pg->history.rows[pg->history.count - 1].end;
    return !slot->used && !slot->active && slot->from.at < fork.at && next->from.at >= fork.at;
}

static void slots_plan_logical(struct planner *planner, const struct slot_status *slot)
{
    const struct lsn confirmed = logical_find_confirmed(planner->cluster, planner->view, slot);

    if (logical_would_mislead(planner->cluster, planner->view, slot))
        slots_order(planner, slot->name, SLOT_DISCARD, (struct lsn){ 0 });
    else if (confirmed.at != 0)
        slots_order(planner, slot->name, SLOT_CONFIRM, confirmed);
    else if (slots_is_superseded(planner, slot))
        slots_order(planner, slot->name, SLOT_DROP, (struct lsn){ 0 });
}

/* If the server has more physical slots than its list, one that seems to be missing may belong to a client. */
static void slots_plan_missing_copies(struct planner *planner)
{
    for (uint32_t i = 0; planner->primary && !planner->wal->more_slots && i < planner->primary->slot_count; i++) {
        const struct reported_slot *original = &planner->primary->slots[i];
        bool foreign =
            !original->logical && slot_name_is_valid(original->name) && slot_kind_of(original->name) == SLOT_PHYSICAL;
        if (foreign && !slots_find(planner->wal, original->name) && planner->vacant-- > 0)
            slots_copy(planner, original, NULL);
    }
}

/* -- raftmgr's own ------------------------------------------------------------------------------------------------ */

/* A new primary keeps the slot until its archiver holds that WAL. */
static void slots_plan_archive(struct planner *planner)
{
    const struct archive_status *archive = &planner->wal->archive;
    const struct slot_status *slot = slots_find(planner->wal, ARCHIVE_SLOT);
    bool taken_over = archive->own && archive->mark.timeline.no == planner->view->pg.timeline.no;
    bool needed = archive->mode != ARCHIVE_OFF && archive->mark.wal.at != 0 && (planner->standby || !taken_over);

    if (slot && !needed)
        slots_order(planner, ARCHIVE_SLOT, SLOT_DROP, (struct lsn){ 0 });
    if (!needed || !planner->standby || (!slot && planner->vacant-- <= 0))
        return;
    if (planner->primary && archive->lacks_since_us != 0 &&
        planner->now_us - archive->lacks_since_us >= FETCH_AFTER_US &&
        planner->view->pg.end.at - archive->mark.wal.at <= wal_limit(&planner->wal->room) / 2) {
        planner->plan->fetch_from = archive->mark.wal;
        planner->urgent = true;
    }
    const struct wal_range gap = gap_find(planner->view);
    bool holds_gap = planner->plan->keeps_wal && gap.to.at != 0 && gap.from.at < archive->mark.wal.at;
    slots_follow(planner, ARCHIVE_SLOT, slot, holds_gap ? gap.from : archive->mark.wal);
}

/* A demoted primary may need its slot for a rewind until it streams from the source. */
static bool slots_await_source(const struct planner *planner)
{
    return cluster_follows(planner->cluster) && !node_follows(planner->cluster, &planner->view->pg);
}

/* After a planned switch, the cluster that used this slot has become the source, and would never advance it. */
static bool slots_is_of_new_source(const struct planner *planner, const struct slot_status *slot)
{
    return cluster_follows(planner->cluster) && planner->view->source.look.primary &&
           planner->view->pg.receiver_streaming && source_is_slot(slot->name) && slot->kind == SLOT_PHYSICAL &&
           !slot->active && slot->from.at != 0 && planner->view->pg.history.count > 0 &&
           slot->from.at <= planner->view->pg.history.rows[planner->view->pg.history.count - 1].end.at;
}

static void slots_plan_one(struct planner *planner, const struct slot_status *slot)
{
    const struct wal_status *wal = planner->wal;
    uint64_t end = planner->view->pg.end.at;

    /* Only PostgreSQL's own limit takes WAL from a client, and only at a checkpoint. */
    if (wal_limit_is_passed(&wal->room, slot->from, planner->view->pg.end) && !slot->lost && wal->keep_bytes >= 0 &&
        end - slot->from.at > (uint64_t)wal->keep_bytes)
        planner->plan->checkpoint = true;
    if (slot->kind == SLOT_OF_NODE && !slot->active)
        slots_plan_for_node(planner, slot);
    else if (slots_is_of_new_source(planner, slot))
        slots_order(planner, slot->name, SLOT_DROP, slot->from); /* a demotion may be reserving it again */
    else if (slot->kind == SLOT_PHYSICAL && planner->standby)
        slots_plan_on_standby(planner, slot);
    else if (slot->kind == SLOT_PHYSICAL)
        slots_plan_on_primary(planner, slot);
    else if (slot->kind == SLOT_LOGICAL)
        slots_plan_logical(planner, slot);
    else if (strcmp(slot->name, REWIND_SLOT) == 0 && ((planner->standby && !slots_await_source(planner)) || slot->lost))
        slots_order(planner, slot->name, SLOT_DROP, (struct lsn){ 0 });
}

static int64_t slots_count_vacant(const struct cluster *cluster, const struct node_view *view)
{
    const struct wal_status *wal = &view->pg.wal;
    int64_t vacant = (int64_t)wal->slots_max - wal->slot_count - wal->unlisted;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        vacant -=
            member->kind == NODE_DATA && member->node_id != view->node_id && !slots_find(wal, member_slot(member).text);
    }
    return vacant;
}

/* The slot of another program cannot be made again. Other files may go as they have come, so they cost it nothing yet.
 */
static uint64_t slots_find_keep(const struct planner *planner)
{
    const struct wal_status *wal = planner->wal;
    uint64_t keep = wal_limit_setting(&wal->room, wal->keep_bytes);

    if (keep == 0 || wal->keep_bytes < 0 || keep >= (uint64_t)wal->keep_bytes || wal_limit_is_pressing(&wal->room))
        return keep;
    for (uint32_t i = 0; i < wal->slot_count; i++) {
        const struct slot_status *slot = &wal->slots[i];
        bool foreign = slot->kind == SLOT_LOGICAL || slot->kind == SLOT_PHYSICAL;
        if (foreign && !slot->lost && slot->from.at != 0 && slot->from.at + keep / 2 < planner->view->pg.end.at)
            return (uint64_t)wal->keep_bytes;
    }
    return keep;
}

bool slots_plan(const struct cluster *cluster, const struct node_view *view, int64_t now_us, struct slot_plan *ret)
{
    const struct report *primary = view->primary;
    struct planner planner = {
        .cluster = cluster,
        .view = view,
        .wal = &view->pg.wal,
        .now_us = now_us,
        .standby = view->pg.state == PG_STANDBY,
        .plan = ret,
    };

    ret->count = 0;
    ret->keep_bytes = 0;
    ret->fetch_from.at = ret->fetch_to.at = 0;
    ret->fetch_node = 0;
    ret->keeps_wal = gap_keeps_wal(view) || source_keeps_wal(view, cluster, now_us);
    ret->checkpoint = false;
    ret->copies_lag = logical_find_lag(cluster, view);
    ret->complete = slots_are_known(&view->pg);
    ret->record = (struct archive_record){ view->pg.wal.archive.mark, view->pg.wal.archive.own };
    ret->saves_record =
        ret->complete && (view->pg.wal.archive.mode != ARCHIVE_OFF || ret->record.mark.timeline.no == 0);
    if (!ret->complete)
        return false;
    if (planner.standby && primary && primary->wal.listed && primary->pg_state == PG_PRIMARY &&
        token_is(primary->token, cluster->primary.token))
        planner.primary = &primary->wal;
    planner.vacant = slots_count_vacant(cluster, view);
    ret->keep_bytes = slots_find_keep(&planner);
    for (uint32_t i = 0; i < planner.wal->slot_count; i++)
        slots_plan_one(&planner, &planner.wal->slots[i]);
    slots_plan_archive(&planner);
    slots_plan_missing_copies(&planner);
    bool fetches = gap_plan_fetch(cluster, view, now_us, ret);
    return planner.urgent || fetches || ret->keeps_wal != view->keeps_wal ||
           planner.shared_count != planner.wal->shared_count;
}

/* -- the action --------------------------------------------------------------------------------------------------- */

/*
 * The slots of removed nodes are dropped once. Later, a slot with such a name may belong to a clone whose node joins in
 * a moment. If the node is a member again, its new slot replaces the old one.
 */
static void slots_drop_removed(const struct node_turn *turn, struct pg_action *action)
{
    const struct cluster *cluster = turn->cluster;

    if (turn->view->slots_for == node_slots(cluster, turn->view->node_id))
        return;
    for (uint64_t i = 0; i < cluster->removed_count && i < REMOVED_MAX; i++)
        if (!cluster_member(cluster, cluster->removed[i].node_id))
            slot_name(cluster->removed[i].node_id, cluster->removed[i].slot_no,
                      action->dropped[action->dropped_count++]);
}

/* The slot for the rewind follows a checkpoint that all other nodes have received. */
static bool slots_rewind_frees_wal(const struct wal_status *wal)
{
    const struct slot_status *slot = slots_find(wal, REWIND_SLOT);

    for (uint32_t i = 0; i < wal->slot_count; i++)
        if (wal->slots[i].kind == SLOT_OF_NODE && wal->slots[i].from.at != 0 &&
            wal->slots[i].from.at <= wal->room.redo.at)
            return false;
    return slot && slot->from.at != 0 && slot->from.at < wal_segment_of(&wal->room, wal->room.redo).at;
}

bool slots_plan_frees_wal(const struct wal_status *wal, const struct slot_plan *plan)
{
    if (!plan->complete || wal->room.segment_bytes == 0)
        return false;
    for (uint32_t i = 0; i < plan->count; i++) {
        const struct slot_order *order = &plan->orders[i];
        const struct slot_status *slot = slots_find(wal, order->name);
        if (order->deed == SLOT_ADVANCE && slot && slot->from.at < wal_segment_of(&wal->room, order->to).at)
            return true;
    }
    return slots_rewind_frees_wal(wal);
}

/* Returns whether the server has exactly the cluster's own slots, and all of them work. */
static bool slots_are_plain(const struct cluster *cluster, const struct node_view *view)
{
    const struct wal_status *wal = &view->pg.wal;

    for (uint32_t i = 0; i < wal->slot_count; i++)
        if (wal->slots[i].lost || wal->slots[i].kind == SLOT_PHYSICAL || wal->slots[i].kind == SLOT_LOGICAL)
            return false;
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++)
        if (member->kind == NODE_DATA && member->node_id != view->node_id && !slots_find(wal, member_slot(member).text))
            return false;
    return view->pg.state != PG_PRIMARY || slots_find(wal, REWIND_SLOT);
}

bool slots_may_rest(const struct cluster *cluster, const struct node_view *view, const struct slot_plan *plan)
{
    const struct wal_status *wal = &view->pg.wal;

    if (!view->pg.resting || view->slots_failed || wal->slots_expire || !plan->complete)
        return false;
    if (plan->keep_bytes != 0 && plan->keep_bytes != (uint64_t)wal->keep_bytes)
        return false;
    for (uint32_t i = 0; i < plan->count; i++)
        if (plan->orders[i].deed != SLOT_KEEP && plan->orders[i].deed != SLOT_ADVANCE)
            return false;
    return slots_are_plain(cluster, view);
}

static bool slots_pass_is_due(const struct node_turn *turn, int64_t since_us)
{
    struct slot_plan plan;

    if (since_us < SLOTS_EVERY_US)
        return false;
    (void)slots_plan(turn->cluster, turn->view, turn->now_us, &plan);
    return since_us >= RESTING_EVERY_US || !slots_may_rest(turn->cluster, turn->view, &plan);
}

/*
 * These orders cancel an errand, which may be comparing all data, and then begins anew. So those that can wait do so,
 * and twice as long after each interruption.
 */
static bool slots_await_errand(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const uint32_t cancels = view->order.at == view->acting_order ? view->order.cancels : 0;

    return act_is_errand(view->acting) &&
           turn->now_us - view->acting_since_us < ERRAND_US
                                                      << (cancels < ERRAND_DOUBLED_MAX ? cancels : ERRAND_DOUBLED_MAX);
}

/* After a failure the urgent orders wait for the regular turn, so that they do not hold up the node's other work. */
static bool slots_are_due(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    const bool waits = slots_await_errand(turn);
    int64_t since_us = turn->now_us - view->slots_at_us;
    struct slot_plan plan;

    if (view->foreign_walsender_again || view->slots_at_us == 0 || (!waits && slots_pass_is_due(turn, since_us)) ||
        view->slots_for != node_slots(turn->cluster, view->node_id))
        return true;
    if (since_us < URGENT_EVERY_US || view->slots_failed)
        return false;
    if (slots_plan(turn->cluster, view, turn->now_us, &plan))
        return true;
    bool wakes = plan.copies_lag != 0 && plan.copies_lag != view->logical.woken_for;
    return !waits && since_us >= FREE_EVERY_US &&
           (wakes || slot_plan_has(&plan, SLOT_CONFIRM) || slots_plan_frees_wal(&view->pg.wal, &plan));
}

bool node_keep_slots(struct node_turn *turn, enum why why)
{
    const struct node_view *view = turn->view;

    if (!slots_are_due(turn))
        return false;
    struct pg_action *action = node_want(turn, ACT_SLOTS, START_TIMEOUT_US, NULL);
    if (view->foreign_walsender_again)
        action->foreign_walsender = view->foreign_walsender;
    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct member *member = &turn->cluster->members[i];
        if (member->kind == NODE_DATA && member->node_id != view->node_id)
            (void)text_copy(action->slots[action->slot_count++], NAME_SIZE, member_slot(member).text);
    }
    (void)slots_plan(turn->cluster, view, turn->now_us, &action->slot_plan);
    if (action->slot_plan.fetch_node != 0)
        node_conf_from(turn, cluster_member(turn->cluster, action->slot_plan.fetch_node), &action->conf);
    else if (action->slot_plan.fetch_from.at != 0)
        node_conf_follow(turn, &action->conf);
    slots_drop_removed(turn, action);
    node_because(turn, why, NULL);
    return true;
}
