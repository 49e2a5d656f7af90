/*
 * rules_epoch.c - BEGIN_ANEW: one member goes on alone after the majority was lost for good (R18).
 *
 * The rule removes all other members, and opens a failover in which the proposer is the old primary. So its server is
 * stopped, reports its end of WAL, is elected and promoted by the ordinary rules. The others join again (left.h).
 *
 * The lost majority may have committed entries that this log lacks: elections, admissions, and the timelines and raft
 * ids that they gave out. So the next timeline and the next raft id are far above all that are known here.
 *
 * Two operators may let two members begin anew, from the same end of WAL. Then the first timelines of each have numbers
 * of their own (rules_own_timeline()).
 */
#include "core/epoch.h"
#include "core/log/rules.h"

#define LEFT_OUT 100 /* more elections and admissions than the missing entries can hold */

void fields_begin_anew(struct walk *walk, struct command *command)
{
    struct stays *stays = &command->begin_anew.stays;

    walk_u32(walk, &command->begin_anew.epoch);
    walk_directory(walk, &command->begin_anew.directory);
    if (walk->format < 4)
        return;
    walk_small(walk, &stays->count, MEMBERS_MAX);
    for (uint32_t i = 0; i < stays->count; i++)
        walk_u64(walk, &stays->raft_ids[i]);
}

static enum apply_result begin_anew_refused(const struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_begin_anew *begin = &command->begin_anew;
    const struct member *self = cluster_member_by_raft(cluster, command->raft_id);

    if (begin->epoch == cluster->epoch)
        return APPLY_NOTHING;
    /* An operator may begin anew again before the first new epoch is agreed. Then that one is never agreed. */
    if (!epoch_is_newer(begin->epoch, cluster->epoch))
        return rules_refuse(reason, "epoch %" PRIu32 " is not newer than epoch %" PRIu32, epoch_count(begin->epoch),
                            epoch_count(cluster->epoch));
    if (!self || self->kind != NODE_DATA || !self->registered || begin->directory.no == 0)
        return rules_refuse(reason, "only a registered node with data can be promoted by force");
    return APPLY_OK;
}

/* The proposer remains, as the only member and the only voter. From format 2 on, the slots of the others stay: these
 * nodes mostly come back. */
static void keep_proposer(struct cluster *cluster, const struct command *command)
{
    struct member self = *cluster_member_by_raft(cluster, command->raft_id);
    /* The log of a member that also begins anew may be shorter or longer than this one. So the middle of the gap parts
     * the raft ids that this epoch gave out, and may have revoked, from those of that member's next one. */
    uint64_t foreign_above = cluster->raft_id_last + LEFT_OUT / 2;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (cluster->members[i].raft_id == self.raft_id)
            continue;
        rules_leave_behind(cluster, &cluster->members[i], &command->begin_anew.stays);
        if (cluster->format < 2)
            rules_drop_slot(cluster, &cluster->members[i]);
        else
            rules_leave_key_behind(cluster, command, &cluster->members[i], foreign_above);
    }
    self.voter = true;
    self.written_off = self.being_removed = false;
    self.reinit = (struct reinit){ 0 };
    self.directory = command->begin_anew.directory;
    memset(cluster->members, 0, cluster->member_count * sizeof cluster->members[0]);
    cluster->members[0] = self;
    cluster->member_count = 1;
    cluster->config_version = cluster->version;
}

static void leave_timelines_out(struct cluster *cluster, const struct member *self)
{
    cluster->timeline_max = rules_own_timeline(self->raft_id, cluster->timeline_max.no + LEFT_OUT);
    cluster->timeline_old.no = cluster->timeline_max.no - 1;
    cluster->known_timeline_count = 1;
    cluster->known_timelines[0] =
        (struct known_timeline){ .timeline = cluster->timeline_max, .node_id = self->node_id };
}

bool cluster_adopted_timeline(const struct cluster *cluster, struct timeline timeline)
{
    uint32_t before = cluster->timeline_before_epoch.no;

    return cluster->epoch != 0 && timeline.no > before && timeline.no <= before + LEFT_OUT;
}

void rules_fence_survivor(struct cluster *cluster, const struct command *command, const struct member *self)
{
    leave_timelines_out(cluster, self);
    cluster->token.no = epoch_token(cluster->epoch, epoch_token_count(cluster->token.no) + 2);
    cluster->primary = (struct primary){
        .node_id = self->node_id,
        .phase = PRIMARY_ACTIVE,
        .directory = self->directory,
        .token = { cluster->token.no - 1 },
        .timeline = cluster->timeline_max,
        .from_timeline = cluster->timeline_max,
        .permitted_at = cluster->version,
        .since_us = command->wall_us,
    };
    cluster->requirement_count = 1;
    cluster->requirements[0] =
        (struct requirement){ .version = ++cluster->requirement_version, .token = cluster->primary.token };
}

enum apply_result rules_begin_anew(struct cluster *cluster, const struct command *command, char *reason)
{
    enum apply_result refused = begin_anew_refused(cluster, command, reason);

    if (refused != APPLY_OK)
        return refused;
    rules_change_cancel(cluster, command, "the majority was lost for good");
    keep_proposer(cluster, command);
    rules_slots_expose(cluster);
    const struct member *self = &cluster->members[0];
    cluster->raft_id_last += LEFT_OUT;
    if (!cluster_awaits_first_election(cluster))
        cluster->timeline_before_epoch = cluster_follows(cluster) ? cluster->timeline_max : cluster->primary.timeline;
    cluster->epoch = command->begin_anew.epoch;
    rules_fence_survivor(cluster, command, self);
    cluster->pause = PAUSE_OFF;
    cluster->operation = (struct operation){
        .kind = OPERATION_FAILOVER,
        .from = self->node_id,
        .at = cluster->version,
        .since_us = command->wall_us,
        .overrides = { .accepted = true },
    };
    (void)text_copy(cluster->operation.reason, sizeof cluster->operation.reason,
                    rules_wording(cluster, "the majority was lost for good", "the majority was permanently lost"));
    rules_record(cluster, command, self->node_id, RECORD_BEGIN_ANEW,
                 "an operator %s node \"%s\" (ID: %d)%s, because %s",
                 rules_wording(cluster, "let", "forced the promotion of"), self->name, self->node_id,
                 rules_wording(cluster, " go on alone", ""), cluster->operation.reason);
    return APPLY_OK;
}
