/* fill.h - values from chance for the tests of the codecs. Made on zeroed storage, to be compared as bytes. */
#ifndef RAFTMGR_TEST_FILL_H
#define RAFTMGR_TEST_FILL_H

#include "base/rand.h"
#include "core/log/command.h"
#include "unit.h"

static struct rand chance;

static inline void fill_bytes(void *to, size_t size)
{
    uint8_t *bytes = to;

    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(rand_below(&chance, 255) + 1);
}

static inline void fill_text(char *text, size_t size)
{
    size_t length = rand_below(&chance, 4) == 0 ? size - 1 : (size_t)rand_below(&chance, size);

    memset(text, 0, size);
    fill_bytes(text, length);
}

/* Any of 0..last, sometimes the greatest. */
static inline uint32_t number_to(uint32_t last)
{
    return rand_below(&chance, 4) == 0 ? last : (uint32_t)rand_below(&chance, last + 1u);
}

/* Each of the fields, named once more here than in the codec: four at a time, to keep it short. */
#define FILL(x, a) fill_bytes(&(x)->a, sizeof(x)->a)
#define FILL2(x, a, b) FILL(x, a), FILL(x, b)
#define FILL4(x, a, b, c, d) FILL2(x, a, b), FILL2(x, c, d)

static inline void fill_policy(struct policy *policy)
{
    memset(policy, 0, sizeof *policy);
    FILL4(policy, failure_timeout_ms, lease_ttl_ms, guard_kill_time_ms, raft_election_timeout_ms);
    FILL4(policy, raft_heartbeat_ms, primary_start_timeout_ms, synchronous_count, maximum_lag_on_failover_bytes);
    FILL2(policy, voters_max, voter_replace_after_ms);
    policy->durability = number_to(DURABILITY_STRICT);
    policy->fence_wait = number_to(FENCE_WAIT_NONE);
    policy->start_alone = number_to(START_ALONE_YES);
    policy->synchronous_locations = number_to(SYNCHRONOUS_OTHER);
}

static inline void fill_replication(struct replication *replication)
{
    replication->nosync = number_to(1);
    replication->vote = (enum vote_wish)number_to(VOTE_LEARNER);
    replication->upstream = (int32_t)number_to(9);
    replication->apply_delay_ms = number_to(1) ? 1 + number_to(APPLY_DELAY_MAX_MS - 1) : 0;
}

static inline void fill_profile(struct node_profile *profile)
{
    FILL(profile, priority);
    profile->manual = number_to(1);
    fill_replication(&profile->replication);
    fill_text(profile->address, sizeof profile->address);
    fill_text(profile->conninfo, sizeof profile->conninfo);
    fill_text(profile->location, sizeof profile->location);
    fill_text(profile->replication_user, sizeof profile->replication_user);
    fill_text(profile->config_file, sizeof profile->config_file);
}

static inline void fill_permit(struct permit *permit)
{
    FILL4(permit, pass.key, pass.answer, node_id, until_us);
    permit->state = (enum permit_state)number_to(PERMIT_WITHDRAWN);
    permit->left_behind = number_to(1);
    permit->once = number_to(1);
    permit->witness = number_to(1);
    if (permit->left_behind && permit->node_id != 0)
        FILL(permit, foreign_above);
}

static inline void fill_member(struct member *member)
{
    memset(member, 0, sizeof *member);
    FILL4(member, node_id, raft_id, priority, directory);
    FILL2(member, start_no, slot_no);
    FILL(member, set_version);
    member->kind = (enum node_kind)number_to(NODE_WITNESS);
    member->voter = number_to(1);
    member->registered = number_to(1);
    member->manual = number_to(1);
    fill_replication(&member->replication);
    member->written_off = number_to(1);
    member->being_removed = number_to(1);
    member->nominated = number_to(1);
    member->disconnected = number_to(1);
    member->set_by_operator = number_to(MEMBER_SET_ALL);
    fill_text(member->name, sizeof member->name);
    fill_text(member->address, sizeof member->address);
    fill_text(member->conninfo, sizeof member->conninfo);
    fill_text(member->location, sizeof member->location);
    fill_text(member->replication_user, sizeof member->replication_user);
    fill_text(member->config_file, sizeof member->config_file);
}

static inline void fill_requirement(struct requirement *requirement, uint32_t directories_max)
{
    memset(requirement, 0, sizeof *requirement);
    FILL2(requirement, version, token);
    FILL(requirement, k);
    requirement->count = number_to(directories_max);
    fill_bytes(requirement->directories, requirement->count * sizeof requirement->directories[0]);
}

static inline void fill_record(struct record *record, uint32_t format)
{
    memset(record, 0, sizeof *record);
    FILL2(record, wall_us, node_id);
    FILL(record, token);
    record->successful = number_to(1);
    record->kind = (enum record_kind)(1 + number_to((format >= 2 ? RECORD_KINDS : RECORD_FORMAT) - 2));
    FILL(record, former_primary);
    fill_text(record->text, sizeof record->text);
    if (format >= 2)
        return;
    if (record->kind == RECORD_STANDBY_SWITCHOVER || record->kind == RECORD_FAILOVER_PROMOTE) {
        memset(record->text, 0, sizeof record->text);
        (void)snprintf(record->text, sizeof record->text, "(ID: 1) (ID: %d) marked", record->former_primary);
    } else {
        record->former_primary = 0;
    }
}

static inline void fill_operation(struct operation *operation)
{
    memset(operation, 0, sizeof *operation);
    FILL4(operation, from, to, at, timeout_ms);
    FILL(operation, since_us);
    operation->kind = (enum operation_kind)number_to(OPERATION_SWITCHOVER);
    fill_text(operation->reason, sizeof operation->reason);
    operation->overrides.host_off = number_to(1);
    operation->overrides.accepted = number_to(1);
    operation->overrides.written_off = number_to(1);
    FILL2(operation, overrides.timeline, overrides.lsn);
}

static inline void fill_primary(struct primary *primary)
{
    memset(primary, 0, sizeof *primary);
    FILL4(primary, node_id, directory, token, timeline);
    FILL4(primary, from_timeline, position, permitted_at, since_us);
    primary->phase = (enum primary_phase)number_to(PRIMARY_ACTIVE);
}

static inline void fill_cluster(struct cluster *cluster, uint32_t members_max)
{
    memset(cluster, 0, sizeof *cluster);
    cluster->format = FORMAT_OLDEST + number_to(FORMAT_NEWEST - FORMAT_OLDEST);
    FILL4(cluster, cluster_id, system_identifier, epoch, version);
    FILL4(cluster, config_version, policy_version, raft_id_last, lease_max_ms);
    FILL2(cluster, token, requirement_version);
    FILL2(cluster, timeline_max, timeline_old);
    FILL(cluster, timeline_before_epoch);
    fill_policy(&cluster->policy);
    cluster->member_count = 1 + number_to(members_max - 1);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        fill_member(&cluster->members[i]);
    cluster->removed_count = number_to(REMOVED_MAX);
    for (uint32_t i = 0; i < cluster->removed_count; i++)
        FILL2(&cluster->removed[i], node_id, slot_no);
    fill_primary(&cluster->primary);
    cluster->primary.token.no %= cluster->token.no;
    cluster->requirement_count = 1 + number_to(REQUIREMENTS_MAX - 1);
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        fill_requirement(&cluster->requirements[i],
                         i == 0 ? DIRECTORIES_MAX : DIRECTORIES_MAX - cluster->requirements[0].count);
    cluster->known_timeline_count = number_to(KNOWN_TIMELINES_MAX);
    for (uint32_t i = 0; i < cluster->known_timeline_count; i++)
        FILL4(&cluster->known_timelines[i], timeline, node_id, parent, begin);
    for (uint32_t i = 0; i < cluster->known_timeline_count && cluster->format >= 3; i++)
        FILL(&cluster->known_timelines[i], stamp);
    fill_operation(&cluster->operation);
    cluster->pause = (enum pause_state)number_to(PAUSE_ENDING);
    cluster->pause_version = rand_next(&chance);
    cluster->shared.version = rand_next(&chance);
    fill_text(cluster->shared.text, sizeof cluster->shared.text);
    cluster->inherited_rules = cluster->format >= 3 && number_to(1);
    uint32_t kept = number_to(2 * members_max > RECORDS_MAX ? RECORDS_MAX : 2 * members_max);
    cluster->record_count = kept == RECORDS_MAX ? RECORDS_MAX + rand_below(&chance, 100) : kept;
    for (uint32_t i = 0; i < kept; i++)
        fill_record(&cluster->records[i], cluster->format);
    for (uint32_t i = 0; cluster->format >= 2 && i < cluster->member_count; i++) {
        FILL(cluster, members[i].keys.key);
        FILL(cluster, admissions.secret.key);
        fill_permit(&cluster->admissions.permits[cluster->admissions.permit_count++]);
    }
}

#endif
