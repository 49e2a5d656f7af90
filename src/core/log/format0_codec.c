/*
 * format0_codec.c - the bytes of format 0. See format0.h.
 *
 * Numbers, texts and events are written as in format 1.
 */
#include "core/log/codec_walk.h"
#include "core/log/format0.h"

#define FIRST_BYTE 1
#define COMMAND_HEAD_BYTES 26 /* first byte, kind, raft id, start number, wall clock */
#define POLICY_END 91         /* where the settings end in a snapshot */
#define LEASE_MIN_MS 500

/* Format 0 lacks these settings. */
#define VOTERS_MAX_DEFAULT 5
#define VOTER_REPLACE_AFTER_DEFAULT_MS 60000

static void format0_walk_policy(struct walk *walk, struct policy *policy)
{
    walk_u32(walk, &policy->failure_timeout_ms);
    walk_u32(walk, &policy->lease_ttl_ms);
    walk_u32(walk, &policy->guard_kill_time_ms);
    walk_u32(walk, &policy->raft_election_timeout_ms);
    walk_u32(walk, &policy->raft_heartbeat_ms);
    walk_u32(walk, &policy->primary_start_timeout_ms);
    walk_small(walk, &policy->durability, DURABILITY_STRICT);
    walk_u32(walk, &policy->synchronous_count);
    walk_u64(walk, &policy->maximum_lag_on_failover_bytes);
    walk_small(walk, &policy->fence_wait, FENCE_WAIT_NONE);
    if (walk->to)
        return;
    policy->stall_timeout_ms = STALL_MS_DEFAULT;
    policy->voters_max = VOTERS_MAX_DEFAULT;
    policy->voter_replace_after_ms = VOTER_REPLACE_AFTER_DEFAULT_MS;
}

static void format0_walk_member(struct walk *walk, struct member *member)
{
    walk_i32(walk, &member->node_id);
    walk_u64(walk, &member->raft_id);
    WALK_ENUM(walk, &member->kind, NODE_WITNESS);
    walk_i32(walk, &member->priority);
    walk_bool(walk, &member->voter);
    walk_bool(walk, &member->registered);
    walk_bool(walk, &member->manual);
    walk_bool(walk, &member->written_off);
    walk_text(walk, member->name, sizeof member->name);
    walk_text(walk, member->address, sizeof member->address);
    walk_text(walk, member->conninfo, sizeof member->conninfo);
    walk_text(walk, member->location, sizeof member->location);
    walk_text(walk, member->replication_user, sizeof member->replication_user);
    walk_text(walk, member->config_file, sizeof member->config_file);
    walk_directory(walk, &member->directory);
    walk_u64(walk, &member->start_no);
    walk_u64(walk, &member->slot_no);
}

static void format0_walk_requirement(struct walk *walk, struct requirement *requirement)
{
    walk_u64(walk, &requirement->version);
    walk_token(walk, &requirement->token);
    walk_u32(walk, &requirement->k);
    walk_small(walk, &requirement->count, DIRECTORIES_MAX);
    for (uint32_t i = 0; i < requirement->count; i++)
        walk_directory(walk, &requirement->directories[i]);
}

bool format0_command_decode(const uint8_t *bytes, size_t length, struct format0_command *ret_command)
{
    struct walk walk = walk_reader(bytes, length);
    struct format0_command *command = memset(ret_command, 0, sizeof *ret_command);

    WALK_ENUM(&walk, &command->kind, COMMAND_HOST_OFF);
    walk_u64(&walk, &command->raft_id);
    walk_u64(&walk, &command->start_no);
    walk_i64(&walk, &command->wall_us);
    walk_i32(&walk, &command->node_id);
    walk_token(&walk, &command->token);
    walk_u64(&walk, &command->expect);
    walk_bool(&walk, &command->flag);
    walk_u64(&walk, &command->cluster_id);
    walk_u64(&walk, &command->system_identifier);
    walk_u32(&walk, &command->number);
    walk_timeline(&walk, &command->timeline);
    walk_lsn(&walk, &command->lsn);
    walk_directory(&walk, &command->directory);
    walk_u64(&walk, &command->stopped_start_no);
    walk_text(&walk, command->text, sizeof command->text);
    if (command->kind == COMMAND_FOUND || command->kind == COMMAND_HELLO || command->kind == COMMAND_JOIN)
        format0_walk_member(&walk, &command->member);
    if (command->kind == COMMAND_FOUND || command->kind == COMMAND_POLICY)
        format0_walk_policy(&walk, &command->policy);
    if (command->kind == COMMAND_ELECT || command->kind == COMMAND_ADD)
        format0_walk_requirement(&walk, &command->requirement);
    return walk_end(&walk, "command", NULL) == 0 && bytes[0] == FIRST_BYTE && command->kind >= COMMAND_FOUND;
}

/* After the head, format 1 has the cluster's id, which is never 0. Format 0 has fields that FOUND does not use. */
bool format0_is_found(const uint8_t *bytes, size_t length)
{
    struct format0_command command;

    if (!format0_command_decode(bytes, length, &command) || command.kind != COMMAND_FOUND)
        return false;
    struct cursor cursor = cursor_of(bytes + COMMAND_HEAD_BYTES, length - COMMAND_HEAD_BYTES);
    return cursor_u64(&cursor) == 0;
}

/* At this place, format 1 has voters_max, which is at most 7. Format 0 has the longest lease. */
bool format0_may_be_state(const uint8_t *bytes, size_t length)
{
    if (length < POLICY_END || bytes[0] != FIRST_BYTE)
        return false;
    struct cursor cursor = cursor_of(bytes + POLICY_END, length - POLICY_END);
    return cursor_u32(&cursor) >= LEASE_MIN_MS;
}

static void format0_walk_primary(struct walk *walk, struct primary *primary)
{
    walk_i32(walk, &primary->node_id);
    WALK_ENUM(walk, &primary->phase, PRIMARY_ACTIVE);
    walk_directory(walk, &primary->directory);
    walk_token(walk, &primary->token);
    walk_timeline(walk, &primary->timeline);
    walk_timeline(walk, &primary->from_timeline);
    walk_lsn(walk, &primary->position);
    walk_u64(walk, &primary->permitted_at);
    walk_i64(walk, &primary->since_us);
}

static void format0_walk_timelines(struct walk *walk, struct cluster *cluster)
{
    walk_timeline(walk, &cluster->timeline_max);
    walk_timeline(walk, &cluster->timeline_old);
    walk_small(walk, &cluster->known_timeline_count, KNOWN_TIMELINES_MAX);
    for (uint32_t i = 0; i < cluster->known_timeline_count; i++) {
        struct known_timeline *given = &cluster->known_timelines[i];
        walk_timeline(walk, &given->timeline);
        walk_i32(walk, &given->node_id);
        walk_timeline(walk, &given->parent);
        walk_lsn(walk, &given->begin);
    }
}

static void format0_walk_operation(struct walk *walk, struct operation *operation)
{
    WALK_ENUM(walk, &operation->kind, OPERATION_SWITCHOVER);
    walk_i32(walk, &operation->from);
    walk_i32(walk, &operation->to);
    walk_u64(walk, &operation->at);
    walk_u32(walk, &operation->timeout_ms);
    walk_i64(walk, &operation->since_us);
    walk_text(walk, operation->reason, sizeof operation->reason);
    walk_bool(walk, &operation->overrides.host_off);
    walk_bool(walk, &operation->overrides.accepted);
    walk_bool(walk, &operation->overrides.written_off);
    walk_timeline(walk, &operation->overrides.timeline);
    walk_lsn(walk, &operation->overrides.lsn);
}

static void format0_walk_cluster(struct walk *walk, struct cluster *cluster)
{
    walk_u64(walk, &cluster->cluster_id);
    walk_u64(walk, &cluster->system_identifier);
    walk_u32(walk, &cluster->epoch);
    walk_u64(walk, &cluster->version);
    walk_u64(walk, &cluster->config_version);
    walk_u64(walk, &cluster->policy_version);
    walk_u64(walk, &cluster->raft_id_last);
    format0_walk_policy(walk, &cluster->policy);
    walk_u32(walk, &cluster->lease_max_ms);
    walk_small(walk, &cluster->member_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        format0_walk_member(walk, &cluster->members[i]);
    walk_token(walk, &cluster->token);
    format0_walk_primary(walk, &cluster->primary);
    walk_u64(walk, &cluster->requirement_version);
    walk_small(walk, &cluster->requirement_count, REQUIREMENTS_MAX);
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        format0_walk_requirement(walk, &cluster->requirements[i]);
    format0_walk_timelines(walk, cluster);
    format0_walk_operation(walk, &cluster->operation);
    WALK_ENUM(walk, &cluster->pause, PAUSE_ENDING);
    walk_u64(walk, &cluster->pause_version);
    walk_records(walk, cluster);
}

void format0_cluster_encode(const struct cluster *cluster, struct buf *to)
{
    struct walk walk = walk_writer(to, FIRST_BYTE);

    format0_walk_cluster(&walk, (struct cluster *)cluster); /* a writer changes nothing */
}

bool format0_cluster_decode(const uint8_t *bytes, size_t length, struct cluster *ret_cluster)
{
    struct walk walk = walk_reader(bytes, length);
    struct cluster cluster;

    memset(&cluster, 0, sizeof cluster);
    format0_walk_cluster(&walk, &cluster);
    if (walk_end(&walk, "snapshot", NULL) < 0 || bytes[0] != FIRST_BYTE)
        return false;
    cluster.format = 1;
    cluster.origin = ORIGIN_FORMAT0_OPEN;
    *ret_cluster = cluster;
    return true;
}
