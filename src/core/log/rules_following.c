/* rules_following.c - FOLLOW and TAKE_OVER: how a cluster begins and ends to follow a source. See following.h. */
#include "core/log/rules.h"

#define TIMELINES_SKIPPED 100 /* by a forced promotion, because the source may take the next numbers too */
#define TIMELINE_LAST (UINT32_MAX - 100000)

/* --- bytes --- */

void walk_source_link(struct walk *walk, struct source_link *link)
{
    walk_text(walk, link->conninfo, sizeof link->conninfo);
    walk_text(walk, link->archive, sizeof link->archive);
    walk_text(walk, link->tag, sizeof link->tag);
}

static void walk_hold(struct walk *walk, struct hold *hold)
{
    walk_bool(walk, &hold->on);
    walk_bool(walk, &hold->skips_archive);
    walk_i32(walk, &hold->node_id);
    walk_i32(walk, &hold->from);
    walk_timeline(walk, &hold->until.timeline);
    walk_lsn(walk, &hold->until.lsn);
}

static void walk_consent(struct walk *walk, struct consent *consent)
{
    walk_timeline(walk, &consent->timeline);
    walk_small(walk, &consent->count, MEMBERS_MAX);
    for (uint32_t i = 0; i < consent->count; i++)
        walk_directory(walk, &consent->directories[i]);
}

void walk_following(struct walk *walk, struct following *following)
{
    walk_source_link(walk, &following->link);
    walk_u64(walk, &following->link_at);
    walk_hold(walk, &following->hold);
    walk_consent(walk, &following->consent);
    walk_i32(walk, &following->repairing);
    walk_u64(walk, &following->repairing_at);
    walk_lsn(walk, &following->demoted_at);
}

void fields_follow(struct walk *walk, struct command *command)
{
    struct command_follow *follow = &command->follow;

    WALK_ENUM(walk, &follow->step, STEP_RELEASE);
    walk_token(walk, &follow->token);
    walk_source_link(walk, &follow->link);
    walk_u32(walk, &follow->timeout_ms);
    walk_u64(walk, &follow->based_on);
    walk_lsn(walk, &follow->checkpoint);
    walk_hold(walk, &follow->hold);
    walk_consent(walk, &follow->consent);
}

void fields_take_over(struct walk *walk, struct command *command)
{
    struct command_take_over *take_over = &command->take_over;

    walk_token(walk, &take_over->token);
    walk_i32(walk, &take_over->node_id);
    walk_directory(walk, &take_over->directory);
    walk_timeline(walk, &take_over->end.timeline);
    walk_lsn(walk, &take_over->end.lsn);
    walk_timeline(walk, &take_over->seen);
    walk_bool(walk, &take_over->forced);
    walk_requirement(walk, &take_over->requirement);
}

/* --- what other rules ask --- */

enum apply_result rules_check_following(const struct cluster *cluster, enum command_kind kind, char *reason)
{
    static const enum command_kind need_primary[] = {
        COMMAND_SWITCHOVER, COMMAND_PAUSE,       COMMAND_CHANGE,   COMMAND_REPLACE, COMMAND_NOMINATE,
        COMMAND_WRITE_OFF,  COMMAND_ACCEPT_LOSS, COMMAND_HOST_OFF, COMMAND_LAPSE,   COMMAND_CLEANUP,
    };

    for (size_t i = 0; i < ARRAY_LEN(need_primary) && cluster_follows(cluster); i++)
        if (kind == need_primary[i])
            return rules_refuse(reason,
                                "this is a standby cluster, which has no primary until \"rmctl cluster promote\"");
    return APPLY_OK;
}

enum apply_result rules_following_release(struct cluster *cluster, const struct member *leaving, char *reason)
{
    if (cluster->following.repairing == leaving->node_id)
        cluster->following.repairing = 0;
    if (cluster->primary.node_id != leaving->node_id)
        return APPLY_OK;
    for (const struct member *other = cluster->members; other < cluster->members + cluster->member_count; other++) {
        if (other == leaving || other->kind != NODE_DATA || !other->registered || other->being_removed)
            continue;
        cluster->primary.node_id = cluster->operation.from = other->node_id;
        cluster->known_timelines[cluster->known_timeline_count - 1].node_id = other->node_id;
        return APPLY_OK;
    }
    return rules_refuse(reason, "node \"%s\" is the last node with data", leaving->name);
}

/* --- FOLLOW --- */

/* Takes a new token, so that each node detaches, and no earlier report or comparison counts. */
static void following_renew_fence(struct cluster *cluster)
{
    cluster->primary.token = cluster->token;
    cluster->token.no++;
    cluster->operation.at = cluster->version;
}

static void following_require(struct cluster *cluster, struct requirement requirement)
{
    requirement.version = ++cluster->requirement_version;
    requirement.token = cluster->primary.token;
    cluster->requirements[0] = requirement;
    cluster->requirement_count = 1;
}

static void following_begin(struct cluster *cluster, const struct command *command)
{
    cluster->operation =
        (struct operation){ .kind = OPERATION_FOLLOW, .from = cluster->primary.node_id, .since_us = command->wall_us };
    following_renew_fence(cluster);
    following_require(cluster, (struct requirement){ 0 });
    cluster->primary.phase = PRIMARY_ELECTED;
    cluster->primary.from_timeline = cluster->primary.timeline;
    cluster->lease_max_ms = cluster->policy.lease_ttl_ms; /* nobody holds a lease */
    for (uint32_t i = 0; i < cluster->member_count; i++)
        cluster->members[i].preserved = (struct preserved){ 0 };
}

/* Keeps the first tag, since slots with it may exist or be declared at the source. */
static enum apply_result following_take_link(struct cluster *cluster, const struct source_link *link, char *reason)
{
    struct following *following = &cluster->following;

    if (!link->conninfo[0] == !link->archive[0] || !source_tag_is_valid(link->tag))
        return rules_refuse(reason, "a source needs either a connection string or an archive, and a valid tag");
    if (following->link.tag[0] && strcmp(following->link.tag, link->tag) != 0)
        return rules_refuse(reason, "the tag of this cluster's slots cannot change");
    following->link = *link;
    following->link_at = cluster->version;
    following->hold = (struct hold){ 0 };
    following->consent = (struct consent){ 0 };
    return APPLY_OK;
}

enum apply_result rules_found_following(struct cluster *cluster, const struct command *command, char *reason)
{
    following_begin(cluster, command);
    rules_record(cluster, command, command->found.node_id, RECORD_FOLLOW, "%s", "the cluster follows a source");
    return following_take_link(cluster, &command->found.link, reason);
}

static enum apply_result following_stop(struct cluster *cluster, const struct command *command, char *reason)
{
    const int32_t primary = cluster->primary.node_id;

    if (cluster->operation.kind != OPERATION_NONE || change_is_open(&cluster->change) ||
        command->follow.based_on != cluster->following.link_at)
        return rules_refuse(reason, "a failover, a switchover, an upgrade or a restore is in progress");
    if (cluster->pause != PAUSE_OFF)
        return rules_refuse(reason, "failover is paused: run \"rmctl unpause\" first");
    cluster->operation = (struct operation){
        .kind = OPERATION_SWITCHOVER,
        .from = primary,
        .to = primary,
        .at = cluster->version,
        .timeout_ms = command->follow.timeout_ms,
        .since_us = command->wall_us,
        .overrides = overrides_kept(cluster),
    };
    rules_record(cluster, command, primary, RECORD_FOLLOW, "an operator demotes the cluster: %s stops",
                 rules_node(cluster, primary).text);
    return following_take_link(cluster, &command->follow.link, reason);
}

static enum apply_result following_seal(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct lsn checkpoint = command->follow.checkpoint;

    if (!cluster_demotes(cluster) || primary->start_no != command->follow.based_on || checkpoint.at == 0 ||
        change_is_open(&cluster->change))
        return rules_refuse(reason, "the primary has not been stopped for a demotion");
    following_begin(cluster, command);
    cluster->following.demoted_at = checkpoint;
    cluster->following.repairing = 0;
    rules_record(cluster, command, primary->node_id, RECORD_DEMOTE,
                 "the cluster follows a source; its shutdown checkpoint is at " LSN_FORMAT, LSN_PARTS(checkpoint));
    return APPLY_OK;
}

static enum apply_result following_pass_repair(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct member *proposer = cluster_member_by_raft(cluster, command->raft_id);
    const bool claims = command->follow.step == STEP_CLAIM;
    struct following *following = &cluster->following;

    if (command->follow.based_on != following->repairing_at || (following->repairing == 0) != claims ||
        (claims && (following->hold.on || proposer->kind != NODE_DATA || proposer->being_removed)))
        return rules_refuse(reason, "another node is being repaired, or a promotion is in progress");
    following->repairing = claims ? proposer->node_id : 0;
    following->repairing_at = cluster->version;
    return APPLY_OK;
}

enum apply_result rules_follow(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_follow *follow = &command->follow;

    if (!token_is(follow->token, cluster->token))
        return rules_refuse(reason, "the cluster has changed meanwhile: try again");
    if (follow->step != STEP_STOP && follow->step != STEP_SEAL && !cluster_follows(cluster))
        return rules_refuse(reason, "this cluster follows no source");
    switch (follow->step) {
    case STEP_STOP:
        return following_stop(cluster, command, reason);
    case STEP_SEAL:
        return following_seal(cluster, command, reason);
    case STEP_SET:
        following_renew_fence(cluster);
        rules_record(cluster, command, 0, RECORD_FOLLOW, "%s", "an operator has changed the source");
        return following_take_link(cluster, &follow->link, reason);
    case STEP_HOLD:
        following_renew_fence(cluster);
        cluster->following.hold = follow->hold;
        return APPLY_OK;
    case STEP_CONSENT:
        following_renew_fence(cluster);
        cluster->following.consent = follow->consent;
        rules_record(cluster, command, 0, RECORD_FOLLOW,
                     "an operator gives up the WAL that the source's timeline %" PRIu32 " lacks",
                     follow->consent.timeline.no);
        return APPLY_OK;
    case STEP_CLAIM:
    case STEP_RELEASE:
        break;
    }
    return following_pass_repair(cluster, command, reason);
}

/* --- TAKE_OVER --- */

/* The winner's history becomes the cluster's own. All higher timelines that were seen stay foreign. */
static void take_over_timelines(struct cluster *cluster, const struct command_take_over *take_over)
{
    if (take_over->seen.no > cluster->timeline_max.no)
        cluster->timeline_max = take_over->seen;
    cluster->timeline_max.no += take_over->forced ? TIMELINES_SKIPPED : 0;
    cluster->timeline_old.no = take_over->end.timeline.no - 1;
    memset(cluster->known_timelines, 0, sizeof cluster->known_timelines);
    cluster->known_timelines[0] =
        (struct known_timeline){ .timeline = take_over->end.timeline, .node_id = take_over->node_id };
    cluster->known_timeline_count = 1;
}

/* Leaves the state of a failover just after its election, so the ordinary rules promote the winner, or replace it. */
enum apply_result rules_take_over(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_take_over *take_over = &command->take_over;
    const struct wal_point end = take_over->end;
    struct member *winner = rules_member(cluster, take_over->node_id);

    if (!cluster_follows(cluster) || !cluster->following.hold.on || !token_is(take_over->token, cluster->token))
        return rules_refuse(reason, "the nodes are not detached from the source for this promotion");
    if (!winner || winner->kind != NODE_DATA || !winner->registered || winner->written_off || winner->being_removed ||
        winner->directory.no == 0 || !directory_is(winner->directory, take_over->directory))
        return rules_refuse(reason, "node %d cannot become primary with this data directory", take_over->node_id);
    if (end.timeline.no == 0 || take_over->seen.no < end.timeline.no || take_over->seen.no > TIMELINE_LAST)
        return rules_refuse(reason, "no timeline can follow timeline %" PRIu32, take_over->seen.no);
    take_over_timelines(cluster, take_over);
    cluster->primary = (struct primary){
        .node_id = winner->node_id,
        .phase = PRIMARY_ELECTED,
        .directory = winner->directory,
        .token = cluster->token,
        .timeline = rules_give_timeline(cluster, winner->node_id, end.timeline, end.lsn),
        .from_timeline = end.timeline,
        .position = end.lsn,
        .permitted_at = cluster->version,
        .since_us = command->wall_us,
    };
    cluster->operation = (struct operation){
        .kind = OPERATION_FAILOVER,
        .from = winner->node_id,
        .at = cluster->version,
        .since_us = command->wall_us,
        .reason = "an operator promotes the standby cluster",
        .overrides = { .timeline = end.timeline, .lsn = end.lsn },
    };
    following_require(cluster, take_over->requirement);
    if (reinit_clones(&winner->reinit))
        rules_end_reinit(cluster, command, winner, "a promotion has needed its data");
    rules_record(cluster, command, winner->node_id, RECORD_TAKE_OVER,
                 "%s promotion of the standby cluster: %s continues from " LSN_FORMAT " on timeline %" PRIu32,
                 take_over->forced ? "forced" : "planned", rules_node(cluster, winner->node_id).text,
                 LSN_PARTS(end.lsn), cluster->primary.timeline.no);
    return APPLY_OK;
}
