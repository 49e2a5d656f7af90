/* server.c - what the adapter says about this member's PostgreSQL: its status, and how an action has ended. */
#include "base/path.h"
#include "core/node/facts/damage.h"
#include "core/node/facts/facts.h"
#include "core/node/observe/observe.h"
#include "member/parts.h"

static void note_state(struct manager *manager, const struct pg_status *seen)
{
    if (seen->state == manager->pg_state)
        return;
    manager_event(manager, EVENT_PG_STATE, "node=%d from=%s to=%s timeline=%" PRIu32 " end=%" PRIX64,
                  manager->node.node_id, pg_state_name(manager->pg_state), pg_state_name(seen->state),
                  seen->timeline.no, seen->end.at);
    manager->pg_state = seen->state;
}

/* Logs that a connection uses a member's name but not this member's slot. The connection is about to be terminated. */
static void note_foreign_walsender(struct manager *manager)
{
    const struct walsender_status *foreign = sync_set_foreign(&manager->cluster, &manager->node.pg);

    if (foreign)
        manager_event(manager, EVENT_WALSENDER_CONFLICT, "node=%d name=%s pid=%" PRId32,
                      cluster_member_by_name(&manager->cluster, foreign->name)->node_id, foreign->name, foreign->pid);
}

static void note_config_error(struct manager *manager, const struct pg_status *seen)
{
    if (strcmp(seen->config_error, manager->node.pg.config_error) != 0)
        manager_event(manager, EVENT_PG_CONFIG_ERROR, "node=%d error=%s", manager->node.node_id,
                      log_quoted(seen->config_error).text);
}

static void tell_override(struct manager *manager, const char *name)
{
    if (!name[0] || manager->overridden[0])
        return;
    (void)text_copy(manager->overridden, sizeof manager->overridden, name);
    manager_event(manager, EVENT_PG_OVERRIDDEN, "node=%d setting=%s", manager->node.node_id, name);
}

/* The time of an override begins with the last query that did not show it. */
static void note_override(struct manager *manager, const struct pg_status *seen)
{
    int32_t node_id = manager->node.node_id;

    tell_override(manager, seen->overridden);
    if (seen->overridden[0] || !seen->conf_loaded || seen->reload_unchecked)
        return;
    if (manager->overridden[0])
        manager_event(manager, EVENT_PG_RESTORED, "node=%d setting=%s ms=%" PRId64, node_id, manager->overridden,
                      (seen->at_us - manager->as_written_us) / 1000);
    manager->overridden[0] = '\0';
    manager->as_written_us = seen->at_us;
}

/* Logs the base backups that one status has, and the other has not. */
static void note_backups(struct manager *manager, enum event event, const struct copy_status *with,
                         const struct copy_status *without)
{
    for (uint32_t i = 0; i < with->backup_count; i++) {
        bool both = false;
        for (uint32_t j = 0; j < without->backup_count; j++)
            both = both || without->backups[j].pid == with->backups[i].pid;
        if (!both)
            manager_event(manager, event, "node=%d name=%s address=%s", manager->node.node_id,
                          log_quoted(with->backups[i].name).text, with->backups[i].address);
    }
}

static void note_dropped_slots(struct manager *manager, const struct pg_status *seen)
{
    const struct wal_status *before = &manager->node.pg.wal;

    if (seen->state != PG_STANDBY || !seen->wal.known)
        return;
    for (const struct slot_status *slot = before->slots; slot < before->slots + before->slot_count; slot++)
        if (slot->kind == SLOT_LOGICAL && !slot->unfinished && slots_lack(&seen->wal, slot->name))
            manager_event(manager, EVENT_PG_SLOT_DROPPED, "node=%d slot=%s", manager->node.node_id, slot->name);
}

/* Saves a high-water mark that has risen, and reports WAL that falls short of it. */
static void note_high_water(struct manager *manager)
{
    struct node_view *node = &manager->node;
    char damage[TEXT_SIZE];

    if (node->high_water_unsaved && manager->ports.save_high_water)
        manager->ports.save_high_water(manager->ports.ctx, &node->high_water);
    node->high_water_unsaved = false;
    if ((high_water_describe(node, damage) || comparison_describe(node, damage)) &&
        !manager_problem_text(manager, SOURCE_WAL_DAMAGE)[0])
        manager_event(manager, EVENT_PG_WAL_DAMAGED, "node=%d reason=%s", node->node_id, log_quoted(damage).text);
    manager_problem(manager, SOURCE_WAL_DAMAGE, damage);
}

/* ACT_RECEIVE lasts for minutes. An earlier failure is over as soon as the primary sends WAL to the present one. */
static void note_receiving(struct manager *manager)
{
    const struct report *primary = manager->node.primary;

    if (!primary || manager->failed_action.kind != ACT_RECEIVE || !node_acts(&manager->node, ACT_RECEIVE))
        return;
    for (uint32_t i = 0; i < primary->walsender_count; i++)
        if (primary->walsenders[i].node_id == manager->node.node_id && primary->walsenders[i].streaming)
            manager_problem(manager, SOURCE_ACTION, "");
}

/* Returns whether the running action may end the server. The others only talk to it. */
static bool acts_on_process(const struct node_view *node)
{
    const enum act_kind kind = node->acting;

    return kind != ACT_NONE && kind != ACT_CONFIGURE && kind != ACT_SLOTS && kind != ACT_CHECKPOINT &&
           kind != ACT_RECEIVE && !act_is_errand(kind);
}

void manager_pg_status(struct manager *manager, const struct pg_status *seen, int64_t now_us)
{
    bool foreign_before = manager->node.foreign_walsender_again;
    const bool may_kill = acts_on_process(&manager->node) || manager->node.guard_due_us != 0;
    const bool runs = seen->state == PG_STARTING || seen->state == PG_STANDBY || seen->state == PG_PRIMARY;

    note_state(manager, seen);
    note_config_error(manager, seen);
    note_override(manager, seen);
    note_dropped_slots(manager, seen);
    note_receiving(manager);
    note_backups(manager, EVENT_BACKUP_END, &manager->node.pg.copy, &seen->copy);
    note_backups(manager, EVENT_BACKUP_BEGIN, &seen->copy, &manager->node.pg.copy);
    manager->observes = true;
    confirmed_observe_status(&manager->node, &manager->cluster, seen);
    manager_read_marks(manager, seen);
    node_observe_status(&manager->node, &manager->cluster, seen, now_us);
    manager->observes = false;
    crashes_observe(&manager->crashes, &seen->crash, may_kill || manager->node.stopped_for_lease, runs, now_us);
    note_high_water(manager);
    if (manager->node.foreign_walsender_again && !foreign_before)
        note_foreign_walsender(manager);
    /* This status query began before the newest action ended. Another one has to show the effect of the action. */
    if (manager->node.acted_at_us != 0)
        manager->ports.query_status(manager->ports.ctx);
}

static void note_held_stop(struct manager *manager, const struct pg_result *result, int64_t now_us)
{
    struct held_stop *held = &manager->held_stop;
    const struct pg_status *pg = &manager->node.pg;
    /* A kill cancels the stop when a status shows orphans. Then only that status says how the postmaster has ended. */
    bool unclean = result->code == -(int)ERR_CANCELED ? pg->state == PG_ORPHANS && !pg->clean : !result->clean;
    bool crashed = result->kind == ACT_STOP && unclean;

    /* The check of the WAL before a start is an ACT_STOP too, but its server has stopped earlier. */
    if (!result->held_by[0] && !(crashed && !result->read_wal && manager->node.restart != RESTART_NONE))
        return;
    *held = (struct held_stop){ .no = (uint64_t)now_us, .crashed = crashed };
    (void)text_copy(held->by, sizeof held->by, result->held_by[0] ? result->held_by : "its time was up");
    manager_event(manager, EVENT_PG_HELD_UP, "node=%d action=\"%s\" by=%s", manager->node.node_id,
                  act_name(result->kind), log_quoted(held->by).text);
}

static void note_tail(struct manager *manager, const struct tail_result *tail)
{
    if (tail->node_id != 0)
        manager_event(manager, tail->missed[0] ? EVENT_PG_TAIL_MISSED : EVENT_PG_TAIL_ADDED,
                      "node=%d from=%d bytes=%" PRIu64 " ms=%" PRId64 "%s%s", manager->node.node_id, tail->node_id,
                      tail->bytes, tail->waited_us / 1000, tail->missed[0] ? " reason=" : "",
                      tail->missed[0] ? log_quoted(tail->missed).text : "");
}

void manager_acted(struct manager *manager, const struct pg_result *result, int64_t now_us)
{
    struct node_view *node = &manager->node;

    if (result->id != manager->action_id || node->acted_at_us != 0)
        return;
    tell_override(manager, result->removed); /* perhaps before any query could show it */
    note_held_stop(manager, result, now_us);
    note_tail(manager, &result->tail);
    manager_change_identity(manager, node_observe_result(node, &manager->cluster, result, now_us));
    if (result->code == 0) {
        if (result->kind != ACT_SLOTS)
            manager_event(manager, EVENT_PG_DONE, "node=%d action=\"%s\" ms=%" PRId64, node->node_id,
                          act_name(result->kind), (now_us - node->acting_since_us) / 1000);
    } else if (!node->acting_cancelled) {
        manager_event(manager, EVENT_PG_FAILED, "node=%d action=\"%s\" ms=%" PRId64 " error=%s", node->node_id,
                      act_name(result->kind), (now_us - node->acting_since_us) / 1000, log_quoted(result->text).text);
    }
    if (!act_is_errand(result->kind) && (result->code == 0 || !node->acting_cancelled)) {
        manager_problem(manager, SOURCE_ACTION,
                        result->code == 0 || result->source_damaged
                            ? ""
                            : text_of("%s: %s", act_name(result->kind), result->text).text);
        manager->failed_action = *result;
    }
    manager->ports.query_status(manager->ports.ctx);
}
