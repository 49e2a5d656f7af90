/*
 * rules_change.c - CHANGE and ADVANCE: an upgrade or a restore from its opening to its end (G9). See change.h.
 *
 * Each command names the phase that it was decided in, so none of them counts late or twice. COMMIT is in
 * rules_generation.c, and what the nodes report in rules_part.c.
 */
#include "base/shell.h"
#include "core/log/generation.h"
#include "core/log/rules.h"

#define STOP_MS 120000 /* as the time limit of a switchover: half for the checkpoint, half for the shutdown */

/* -- the operator -------------------------------------------------------------------------------------------------- */

/* Those who take part must be able to go on as the cluster. */
static enum apply_result change_check_parts(struct cluster *cluster, char *reason)
{
    const struct member *maker = cluster_member(cluster, cluster->change.maker);
    uint32_t needed = 0;
    bool leads = false;

    if (!maker || !part_takes_part(&maker->part))
        return rules_refuse(reason, "%s makes the new data, so it has to take part",
                            rules_node(cluster, cluster->change.maker).text);
    cluster->change.part_count = change_count_parts(cluster);
    if (change_only_tries(cluster, &cluster->change.wish))
        return APPLY_OK;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        needed += change_needs(cluster, member);
        leads = leads || (change_needs(cluster, member) && member->replication.apply_delay_ms == 0);
    }
    if (!leads)
        return rules_refuse(reason, "only delayed standbys would take part, and none of them can become the primary: "
                                    "begin again with a node that has no delay, or remove a delay with "
                                    "\"rmctl member set\"");
    if (cluster->policy.durability == DURABILITY_STRICT && needed <= cluster_requirement(cluster)->k)
        return rules_refuse(reason,
                            "too few standbys would take part for durability = strict: begin again with more of "
                            "them, or run \"rmctl config set durability quorum\"");
    return APPLY_OK;
}

static enum apply_result change_open(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_change *wanted = &command->change;
    bool upgrade = wanted->wish.kind == CHANGE_UPGRADE;

    if (cluster->pause != PAUSE_OFF && upgrade)
        return rules_refuse(reason, "failover is paused: run \"rmctl unpause\" first");
    if (upgrade && (cluster->operation.kind != OPERATION_NONE || wanted->maker != cluster->primary.node_id))
        return rules_refuse(reason, "a failover or switchover is in progress: wait until it has ended");
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct member *member = &cluster->members[i];
        member->part.failure[0] = '\0';
        if (member->kind != NODE_DATA || !member->registered || change_is_without(wanted, member->node_id) ||
            (change_only_tries(cluster, &wanted->wish) && member->node_id != wanted->maker))
            continue;
        if (member->being_removed || part_is_behind(&member->part) || member->part.work == PART_UNDO)
            return rules_refuse(
                reason, "node \"%s\" %s: wait for that, or add --without %s", member->name,
                member->being_removed ? "is being removed" : "has not ended the last upgrade or restore", member->name);
        member->part.work = PART_ASKED;
    }
    cluster->change = (struct change){ .at = cluster->version,
                                       .wish = wanted->wish,
                                       .maker = wanted->maker,
                                       .token = upgrade ? cluster->token : (struct token){ 0 },
                                       .since_us = command->wall_us };
    rules_change_enter(cluster, upgrade ? PHASE_CHECKING : PHASE_FETCHING);
    if (!wanted->wish.dry_run && !wish_is_drill(&wanted->wish))
        rules_change_record(cluster, command, true, "is prepared", "");
    return change_check_parts(cluster, reason);
}

static enum apply_result change_retarget(struct cluster *cluster, const struct command_change *wanted, char *reason)
{
    struct change *change = &cluster->change;
    struct member *maker = rules_member(cluster, change->maker);
    const char *name = change_kind_name(change->wish.kind);

    if (change->phase != PHASE_HELD || wanted->wish.kind != CHANGE_RESTORE || wanted->maker != change->maker ||
        change_only_tries(cluster, &wanted->wish) || !maker || !part_takes_part(&maker->part))
        return rules_refuse(reason, "%s %s is open: \"rmctl %s\" shows it, and \"rmctl %s --cancel\" cancels it",
                            change->wish.kind == CHANGE_UPGRADE ? "an" : "a", name, shell_word(name).text,
                            shell_word(name).text);
    maker->part.work = PART_ASKED;
    change->wish = wanted->wish;
    change->failure[0] = change->notes[0] = '\0';
    rules_change_enter(cluster, PHASE_FETCHING);
    return APPLY_OK;
}

static enum apply_result change_go(struct cluster *cluster, const struct command *command, char *reason)
{
    struct change *change = &cluster->change;
    const struct member *maker = cluster_member(cluster, change->maker);

    if (!change_is_held(cluster))
        return rules_refuse(reason, "the %s does not wait for --commit", change_kind_name(change->wish.kind));
    if (change->wish.kind == CHANGE_UPGRADE) {
        change->wish.hold = false;
        rules_change_enter(cluster, PHASE_BUILDING);
        return APPLY_OK;
    }
    if (maker && maker->part.work != PART_CHECKED)
        return rules_refuse(reason, "the copy has not reached its target: name another one with --to");
    /* Without a primary, the end of a pause is complete only with the next election or with COMMIT. */
    if (cluster->pause == PAUSE_ON)
        return rules_refuse(reason, "failover is paused: run \"rmctl unpause\" first");
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct member *member = &cluster->members[i];
        member->part.failure[0] = '\0';
        if (part_takes_part(&member->part) && change_is_without(&command->change, member->node_id))
            member->part.work = PART_DISCARD;
    }
    change->failure[0] = '\0';
    rules_change_enter(cluster, PHASE_MAKING);
    rules_change_record(cluster, command, true, "was confirmed by an operator", "the other nodes copy it");
    return change_check_parts(cluster, reason);
}

enum apply_result rules_change(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_change *wanted = &command->change;
    const struct change *change = &cluster->change;
    bool cancels = wanted->step == CHANGE_CANCEL && change_is_open(change) && wanted->phase_at >= change->at;

    if (cancels) {
        rules_change_cancel(cluster, command, "an operator has canceled it");
        return APPLY_OK;
    }
    if (wanted->phase_at != change->phase_at)
        return rules_refuse(reason, "the %s has advanced meanwhile", change_kind_name(change->wish.kind));
    switch (wanted->step) {
    case CHANGE_OPEN:
        if (change_gives_way(cluster, &wanted->wish))
            rules_change_cancel(cluster, command, "an operator has begun other work");
        return change_is_open(change) ? change_retarget(cluster, wanted, reason)
                                      : change_open(cluster, command, reason);
    case CHANGE_GO:
        return change_go(cluster, command, reason);
    case CHANGE_FINISH:
        return rules_generation_finish(cluster, command, reason);
    default:
        return rules_refuse(reason, "no upgrade or restore is open");
    }
}

/* -- the leader ---------------------------------------------------------------------------------------------------- */

/* The primary stops as in a switchover to itself. That of a restore may be fenced already. */
static enum apply_result advance_stop(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct change *change = &cluster->change;
    bool upgrade = change->wish.kind == CHANGE_UPGRADE;
    bool ready = upgrade ? change->phase == PHASE_CHECKING && !change_find_unchecked(cluster) &&
                               token_is(change->token, cluster->token)
                         : change->phase == PHASE_BUILDING && !change_find_unbuilt(cluster);
    bool idle = cluster->operation.kind == OPERATION_NONE && cluster->pause == PAUSE_OFF;

    if (!ready || !(idle || (!upgrade && cluster_fenced(cluster))))
        return rules_refuse(reason, "a node is not ready, or the primary is being replaced");
    if (idle)
        cluster->operation = (struct operation){
            .kind = OPERATION_SWITCHOVER,
            .from = cluster->primary.node_id,
            .to = cluster->primary.node_id,
            .at = cluster->version,
            .timeout_ms = STOP_MS,
            .since_us = command->wall_us,
            .overrides = overrides_kept(cluster),
        };
    rules_change_enter(cluster, PHASE_STOPPING);
    rules_change_record(cluster, command, true, "stops the primary", "writes pause");
    return APPLY_OK;
}

/* The old writer is over. From a switchover, this fences it under the token that it has reported its stop for. */
static enum apply_result advance_seal(struct cluster *cluster, const struct command_advance *advance, char *reason)
{
    struct change *change = &cluster->change;
    struct operation *operation = &cluster->operation;
    const struct member *old = cluster_member(cluster, cluster->primary.node_id);
    bool upgrade = change->wish.kind == CHANGE_UPGRADE;

    if (change->phase != PHASE_STOPPING || change->sealed || (upgrade && advance->seal.lsn.at == 0))
        return rules_refuse(reason, "the primary has not been stopped for this");
    if (!cluster_fenced(cluster)) {
        if (old->start_no != advance->stopped_start_no)
            return rules_refuse(reason, "the daemon of the old primary has restarted after it reported the stop");
        cluster->token.no++;
        operation->kind = OPERATION_FAILOVER;
        operation->to = 0;
        operation->at = cluster->version;
    }
    (void)text_copy(operation->reason, sizeof operation->reason,
                    upgrade ? "an operator upgrades PostgreSQL" : "an operator restores the data");
    change->sealed = true;
    change->seal = advance->seal;
    change->token = cluster->token;
    rules_change_enter(cluster, upgrade ? PHASE_MAKING : PHASE_STOPPING);
    return APPLY_OK;
}

enum apply_result rules_advance(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_advance *advance = &command->advance;

    if (!change_is_open(&cluster->change) || advance->phase_at != cluster->change.phase_at ||
        !token_is(advance->token, cluster->token))
        return rules_refuse(reason, "the %s has advanced meanwhile", change_kind_name(cluster->change.wish.kind));
    switch (advance->step) {
    case ADVANCE_STOP:
        return advance_stop(cluster, command, reason);
    case ADVANCE_SEAL:
        return advance_seal(cluster, advance, reason);
    case ADVANCE_COMMIT:
        return rules_generation_commit(cluster, command, reason);
    default:
        rules_change_give_up(cluster, command, advance->reason);
        return APPLY_OK;
    }
}
