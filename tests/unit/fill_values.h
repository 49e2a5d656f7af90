/* fill_values.h - the source of chance, and the values that commands and the state share. See fill.h. */
#ifndef RAFTMGR_TEST_FILL_VALUES_H
#define RAFTMGR_TEST_FILL_VALUES_H

#include "core/log/command.h"
#include "core/messages/report.h"
#include "core/problems/hindrance.h"
#include "seeded.h"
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

/* Lives until the next call. */
static inline struct borrowed fill_borrowed(size_t size)
{
    static char text[SHARED_TEXT_SIZE_OLD];

    fill_text(text, size);
    return (struct borrowed){ text[0] ? text : NULL, strlen(text) };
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
    policy->stall_timeout_ms = STALL_MS_DEFAULT; /* the only value that each format keeps */
    policy->durability = number_to(DURABILITY_STRICT);
    policy->fence_wait = number_to(FENCE_WAIT_NONE);
    policy->start_alone = number_to(START_ALONE_YES);
    policy->synchronous_locations = number_to(SYNCHRONOUS_OTHER);
}

static inline void fill_service(struct service_report *service, uint32_t format)
{
    FILL2(service, hindered, asks);
    service->unsure = number_to(1);
    service->shut_out = number_to(1);
    service->has_address = number_to(1);
    if (format >= 4)
        FILL(service, spared);
    service->repairs = format >= 4 && number_to(1);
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
    member->set_by_operator = number_to(MEMBER_SET_ALL_OF_4);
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

static inline void fill_comparison(struct comparison_report *comparison)
{
    FILL2(&comparison->last, timeline, end);
    FILL(&comparison->last, checksum);
    comparison->stuck = number_to(1);
    comparison->watched = number_to(1);
    comparison->foreign = number_to(1);
    comparison->unrecoverable = number_to(1);
    comparison->count = number_to(MEMBERS_MAX);
    for (uint32_t i = 0; i < comparison->count; i++) {
        FILL2(&comparison->answers[i], node_id, record);
        comparison->answers[i].match = (enum wal_match)number_to(MATCH_DAMAGED);
    }
}

static inline void fill_wal_check(struct wal_check *check)
{
    FILL2(check, end.timeline, end.lsn);
    check->is_short = number_to(1);
    check->broken = number_to(1);
    check->unstartable = number_to(1);
    check->unopened = number_to(1);
}

static inline void fill_contact(struct contact_report *contact)
{
    contact->held_up = number_to(1);
    contact->count = number_to(MEMBERS_MAX);
    for (uint32_t i = 0; i < contact->count; i++) {
        FILL2(&contact->rows[i], node_id, round_trip_ms);
        contact->rows[i].silent = number_to(1);
        contact->rows[i].unstored = number_to(1);
        contact->rows[i].port = number_to(PORT_BLOCKED);
    }
}

#endif
