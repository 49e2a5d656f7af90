/*
 * change.c - a data node's part in an upgrade or a restore (log/change.h, G9): which task its worker does, and when.
 *
 * Some tasks need the data directory for themselves. While one of those is due, the node has no role: its server is
 * stopped first, and nothing starts it. The other tasks run beside the role. The agreed state says what is due, so a
 * daemon that has died simply runs the task again.
 */
#include "core/log/generation.h"
#include "core/node/facts/facts.h"
#include "core/node/roles/roles.h"
#include "core/node/state/plan.h"
#include "core/node/steps/conf.h"
#include "core/node/steps/steps.h"

#define AGAIN_US INT64_C(500000) /* after a failure; it doubles */
#define AGAIN_DOUBLED_MAX 7
#define OLD_STOP_US INT64_C(200000) /* for a server whose data is about to be set aside */

static bool is_same_task(struct work_key left, struct work_key right)
{
    return left.task == right.task && left.step == right.step;
}

/* A delayed standby takes the parcel from any node that has it, and tries another one after a failure. */
static int32_t find_source(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t index = (i + turn->view->work.failures[WORK_BUILD]) % cluster->member_count;
        if (cluster->members[index].part.parcel && turn->view->reports[index])
            return cluster->members[index].node_id;
    }
    return cluster->primary.node_id;
}

/* COMMIT has decided which standbys are late, and none becomes so afterwards. */
static bool has_late_member(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].part.data == DATA_LATE)
            return true;
    return false;
}

/* What a restore to the end of the WAL must reach: all that was archived, and all that a node still has. */
static struct past_branch find_present_branch(const struct node_turn *turn)
{
    const struct node_view *view = turn->view;
    struct past_branch branch = generation_branch(turn->cluster);

    if (view->work.archived.timeline.no == branch.timeline.no)
        branch.end = view->work.archived.lsn;
    if (view->pg.system_identifier == branch.system_identifier && view->pg.timeline.no == branch.timeline.no)
        branch.end = lsn_max(branch.end, view->pg.end);
    for (uint32_t i = 0; i < turn->cluster->member_count; i++) {
        const struct report *report = view->reports[i];
        if (report && report->system_identifier == branch.system_identifier &&
            report->timeline.no == branch.timeline.no)
            branch.end = lsn_max(branch.end, report->end);
    }
    return branch;
}

static void order_fill(const struct node_turn *turn, struct work_key key, struct work_order *order)
{
    const struct cluster *cluster = turn->cluster;
    const struct change *change = &cluster->change;
    const struct generation *generation = &cluster->generation;
    bool open = work_is_of_change(cluster, key) || key.task == WORK_DISCARD;
    struct shared_parameter parameter;

    *order = (struct work_order){
        .task = key.task,
        .step = key.step,
        .change = open ? change->at : generation->change_at,
        .wish = open ? change->wish : generation->wish,
        .maker = open && change->maker == turn->self->node_id,
        .all_compare = (open ? change->wish.kind : generation->wish.kind) == CHANGE_UPGRADE,
        .none_late = key.task == WORK_SWITCH && !has_late_member(cluster),
        .seal = open ? change->seal : generation->seal,
        .made = open ? change->made : generation->made,
        .source = open ? change->maker : find_source(turn),
        .generation = generation->no,
        .cluster_id = cluster->cluster_id,
        .directory = turn->self->part.data == DATA_TO_SWITCH ? turn->self->directory : (struct directory_id){ 0 },
        .accepted_loss = key.task == WORK_FINISH ? turn->view->sole.accepted : 0,
        .branch_count = generation->branch_count + 1,
    };
    memcpy(order->branches, generation->branches, sizeof generation->branches);
    order->branches[generation->branch_count] = find_present_branch(turn);
    /* Format 3 has noted the end of the last generation only there. */
    if (generation->branch_count > 0 &&
        generation->branches[generation->branch_count - 1].timeline.no == generation->seal.timeline.no)
        order->branches[generation->branch_count - 1].end = generation->seal.lsn;
    if (!cluster_fenced(cluster))
        (void)text_copy(order->primary, sizeof order->primary,
                        cluster_member(cluster, cluster->primary.node_id)->conninfo);
    if (key.task == WORK_FETCH && shared_find(&cluster->shared, "archive_command", &parameter))
        (void)text_copy(order->archive_command, sizeof order->archive_command, parameter.value);
    if (key.task == WORK_FETCH && shared_find(&cluster->shared, "restore_command", &parameter))
        (void)text_copy(order->restore_command, sizeof order->restore_command, parameter.value);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].kind != NODE_DATA || &cluster->members[i] == turn->self)
            continue;
        (void)text_append(order->slots, sizeof order->slots, order->slots[0] ? "," : "");
        (void)text_append(order->slots, sizeof order->slots, member_slot(&cluster->members[i]).text);
    }
}

static int64_t again_at_us(const struct work_memory *memory, enum work_task task)
{
    uint32_t failures = memory->failures[task];

    if (failures == 0)
        return 0;
    return memory->failed_at_us[task] + (AGAIN_US << (failures < AGAIN_DOUBLED_MAX ? failures : AGAIN_DOUBLED_MAX));
}

/* Has this task run, and then reports its result. Any other one gives way. WORK_NONE: nothing is due. */
static void work_want(struct node_turn *turn, struct work_key key, bool owns)
{
    const struct work_memory *memory = &turn->view->work;
    struct node_plan *plan = turn->plan;
    bool of_change = work_is_of_change(turn->cluster, key);

    if (memory->running.task != WORK_NONE) {
        plan->work_cancel = !memory->canceled && !is_same_task(memory->running, key);
    } else if (key.task == WORK_NONE) {
        return;
    } else if (is_same_task(memory->ended, key) && (memory->result.code == 0 || of_change)) {
        if (plan->command_count < PLAN_COMMANDS)
            node_propose(turn, COMMAND_PART)->part =
                (struct command_part){ key.task, key.step, memory->result.code != 0, memory->result };
    } else if (!of_change && turn->now_us < again_at_us(memory, key.task)) {
        if (again_at_us(memory, key.task) < plan->wake_at_us)
            plan->wake_at_us = again_at_us(memory, key.task);
    } else if (!turn->view->host_stops) {
        plan->work_begins = true;
        plan->work_owns = owns;
        order_fill(turn, key, &plan->work);
    }
}

/* -- tasks that need the data directory ---------------------------------------------------------------------------- */

/* The node has no role. Its server is stopped, and then the task runs, if there is one. Returns true. */
static bool hold_for(struct node_turn *turn, enum work_task task, uint64_t step, int64_t stop_fast_us)
{
    const struct node_view *view = turn->view;
    const struct work_key key = { task, step };
    bool down = view->pg.state != PG_UNKNOWN && !node_pg_runs(&view->pg) && view->acting == ACT_NONE;
    bool stale = view->work.owns && view->pg.at_us < view->work.ended_at_us;

    if (cluster_fenced(turn->cluster) && turn->cluster->primary.node_id == view->node_id)
        turn->plan->fence.stopped = down || (token_is(view->fence.token, turn->cluster->token) && view->fence.stopped);
    turn->plan->guard = WISH_STANDBY;
    node_because(turn, task == WORK_NONE ? WHY_CHANGE_WAITS : WHY_CHANGE_WORKS,
                 task != WORK_NONE && is_same_task(view->work.running, key) ? view->work.progress : NULL);
    if (work_owns_data(&view->work) || down || (stale && is_same_task(view->work.ended, key))) {
        work_want(turn, key, true);
        return true;
    }
    work_want(turn, (struct work_key){ 0 }, false);
    if (node_may_become_primary(view) || view->pg.state == PG_ORPHANS)
        node_kill(turn, WHY_CHANGE_STOPS);
    else if (node_pg_runs(&view->pg) || (view->acting != ACT_NONE && view->acted_at_us == 0))
        node_want(turn, ACT_STOP, stop_fast_us + STOP_TIMEOUT_US, NULL)->stop_fast_us = stop_fast_us;
    node_because(turn, WHY_CHANGE_STOPS, NULL);
    return true;
}

/* A delayed standby keeps its delay: it goes on with the old version until it has reached the seal. */
static bool hold_late(struct node_turn *turn)
{
    const struct generation *generation = &turn->cluster->generation;
    const struct pg_status *pg = &turn->view->pg;
    bool detached = pg->conf_present && pg->conf.upstream == 0 && pg->conf_loaded && !pg->receiver;
    struct pg_conf conf;

    if (reinit_clones(&turn->self->reinit))
        return hold_for(turn, WORK_SWITCH, generation->change_at, OLD_STOP_US);
    /* After a failure the server runs again: it may have crashed, or had not come so far. */
    if (turn->view->work.at_seal == generation->change_at && turn->now_us >= again_at_us(&turn->view->work, WORK_BUILD))
        return hold_for(turn, WORK_BUILD, generation->change_at, CHECKPOINT_TIMEOUT_US);
    /* A server that takes no login never says that its WAL ends too early. */
    bool mute = pg->state == PG_STOPPED && token_is(turn->view->closed_under, turn->cluster->token);
    bool alone = pg->state == PG_STANDBY && detached;
    /* If raftmgrd has received WAL for the server, its end shows only when it has replayed all and waits for more. */
    bool at_end = alone && pg->end_hidden ? pg->replay_starved && !pg->from_files : (mute || alone) && pg->end_final;
    bool starved = at_end && lsn_cmp(pg->end, generation->seal.lsn) < 0;
    bool other = pg->system_identifier != 0 &&
                 pg->system_identifier != generation->branches[generation->branch_count - 1].system_identifier;
    if (pg->state == PG_ABSENT || other || starved || turn->view->work.left == generation->change_at) {
        turn->plan->work_left = true;
        return hold_for(turn, WORK_SWITCH, generation->change_at, OLD_STOP_US);
    }
    if (node_may_become_primary(turn->view) || pg->state == PG_ORPHANS)
        return hold_for(turn, WORK_NONE, 0, OLD_STOP_US);
    turn->plan->guard = WISH_STANDBY;
    if (mute && !node_read_stopped(turn, WHY_CHANGE_LATE))
        return true;
    node_conf_detached(turn, &conf);
    if (pg->state == PG_STOPPED)
        node_want(turn, ACT_START_STANDBY, node_limit_us(turn, WAIT_STANDBY_STARTS), &conf)->confirm_us =
            RELOAD_TIMEOUT_US;
    else if (pg->state == PG_STANDBY && (!detached || pg->conf.apply_delay_ms != conf.apply_delay_ms))
        (void)node_want(turn, ACT_DETACH, RELOAD_TIMEOUT_US, &conf);
    node_because(turn, WHY_CHANGE_LATE, NULL);
    return true;
}

/* A standby of an upgrade answers reads until the parcel is there. Its restartpoint is written meanwhile. */
static bool hold_sealed(struct node_turn *turn)
{
    const struct change *change = &turn->cluster->change;
    const struct node_view *view = turn->view;
    bool at_seal = view->work.at_seal == change->at;
    bool lost = view->pg.state == PG_ABSENT || node_other_system(turn->cluster, &view->pg);

    /* Only a restore has a server left here. Writes do not wait for a restartpoint of data that is given up. */
    if (turn->self->part.work == PART_BUILT)
        return hold_for(turn, WORK_NONE, 0, 0);
    if (change->maker == view->node_id)
        return hold_for(turn, WORK_MAKE, change->phase_at, OLD_STOP_US);
    /* Without its data BUILD fails at once, and writes do not wait for the time limit. */
    if (change->phase == PHASE_BUILDING && (at_seal || lost))
        return hold_for(turn, WORK_BUILD, change->phase_at, CHECKPOINT_TIMEOUT_US);
    if (lost)
        return hold_for(turn, WORK_NONE, 0, OLD_STOP_US);
    node_fenced_standby(turn);
    turn->plan->query_status = turn->plan->query_status || !at_seal;
    if (turn->plan->action.kind != ACT_NONE || view->pg.state != PG_STANDBY)
        return true;
    if (at_seal && view->checkpointed_for != turn->cluster->operation.at) {
        (void)node_want(turn, ACT_CHECKPOINT, CHECKPOINT_TIMEOUT_US, NULL);
    } else if (!at_seal && view->pg.replay_blocked && !view->pg.from_files) {
        struct pg_conf conf;
        node_conf_detached(turn, &conf);
        node_want(turn, ACT_CONFIGURE, RELOAD_TIMEOUT_US, &conf)->ends_sessions = true;
        node_because(turn, WHY_CHANGE_WAITS, "ends its queries, which hold up the replay");
    }
    return true;
}

bool node_change_holds(struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct part *part = &turn->self->part;
    const struct work_memory *memory = &turn->view->work;

    if (part->work == PART_UNDO)
        return hold_for(turn, WORK_DISCARD, cluster->change.phase_at, OLD_STOP_US);
    if (part_is_behind(part) && part->data != DATA_LATE)
        return hold_for(turn, WORK_SWITCH, cluster->generation.change_at, OLD_STOP_US);
    /* The newest status is from before the task. */
    bool unseen = work_owns_data(memory) || (memory->owns && turn->view->pg.at_us < memory->ended_at_us);
    bool sealed = cluster->change.sealed && change_needs(cluster, turn->self);
    bool works = memory->running.step == cluster->generation.change_at || memory->ended.task == WORK_SWITCH;
    if (part->data == DATA_LATE && (!unseen || works))
        return hold_late(turn);
    if (sealed)
        return hold_sealed(turn);
    turn->plan->query_status = unseen;
    return unseen && hold_for(turn, WORK_NONE, 0, OLD_STOP_US);
}

/* -- tasks beside the role ----------------------------------------------------------------------------------------- */

static enum work_task find_task_of_change(const struct node_turn *turn)
{
    const struct change *change = &turn->cluster->change;
    const struct part *part = &turn->self->part;
    bool maker = change->maker == turn->self->node_id;

    if (part->work >= PART_DISCARD)
        return WORK_DISCARD;
    if (!part_takes_part(part) || change->sealed)
        return WORK_NONE;
    if (change->phase == PHASE_CHECKING && part->work == PART_ASKED)
        return WORK_CHECK;
    if (maker && (change->phase == PHASE_FETCHING || change->phase == PHASE_MAKING))
        return change->phase == PHASE_FETCHING ? WORK_FETCH : WORK_MAKE;
    return change->phase == PHASE_BUILDING && part->work != PART_BUILT ? WORK_BUILD : WORK_NONE;
}

/* One that keeps failing does not hold up the others. A restored primary first needs today's passwords. */
static enum work_task find_task_of_generation(const struct node_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct work_memory *memory = &turn->view->work;
    bool serves = !cluster_fenced(cluster) && cluster->primary.phase == PRIMARY_ACTIVE;
    bool chores = cluster->generation.chores && cluster_is_primary(cluster, turn->self->node_id) &&
                  turn->view->pg.state == PG_PRIMARY;
    bool restored = cluster->generation.wish.kind == CHANGE_RESTORE;
    const enum work_task due[] = {
        chores && restored ? WORK_CHORES : WORK_NONE,
        serves && !(restored && cluster->generation.chores) && turn->self->part.data == DATA_UNSETTLED ? WORK_SETTLE
                                                                                                       : WORK_NONE,
        chores && serves ? WORK_CHORES : WORK_NONE,
        /* A comparison reads all data, so one that has found a loss is not repeated. */
        turn->self->part.old == OLD_TO_REMOVE && turn->view->sole.finished.loss.state != LOSS_FOUND ? WORK_FINISH
                                                                                                    : WORK_NONE,
    };
    enum work_task found = WORK_NONE;

    for (size_t i = 0; i < ARRAY_LEN(due); i++) {
        if (due[i] != WORK_NONE && due[i] == memory->running.task)
            return due[i];
        if (due[i] != WORK_NONE && found == WORK_NONE && turn->now_us >= again_at_us(memory, due[i]))
            found = due[i];
    }
    return found;
}

void node_change_beside(struct node_turn *turn)
{
    const struct work_memory *memory = &turn->view->work;
    struct work_key key = { find_task_of_change(turn), turn->cluster->change.phase_at };

    if (key.task == WORK_NONE)
        key = (struct work_key){ find_task_of_generation(turn), turn->cluster->generation.change_at };
    /* A clone uses the same places, and a rewind may go on as one. */
    if (!is_same_task(memory->running, key) && key.task == WORK_FINISH &&
        (node_acts(turn->view, ACT_CLONE) || node_acts(turn->view, ACT_REWIND)))
        return;
    work_want(turn, key, false);
}

/* -- what happened ------------------------------------------------------------------------------------------------- */
