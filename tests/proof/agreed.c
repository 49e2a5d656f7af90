/*
 * agreed.c - any agreed state, as far as the lease reads it.
 *
 * The whole state would make each formula too big. So the other fields are zero: if the lease begins to read one, give
 * it a value in cluster_take_any(). For the same reason cluster_member() is a model, which returns a copy of two
 * fields, and cluster_is_async() gives any answer. The other lookups are those of the product.
 */
#include "proof.h"

const struct member *cluster_member_in_place(const struct cluster *cluster, int32_t node_id);
#define cluster_member cluster_member_in_place
#include "core/log/members.c" /* NOLINT(bugprone-suspicious-include) */
#undef cluster_member

#define MS_MASK 0x1FFFF
_Static_assert(LEASE_MS_MAX <= MS_MASK, "the mask must not narrow a setting");

struct cluster applied;
static bool listed[NODES], votes[NODES];
static enum node_kind kinds[NODES];

const struct member *cluster_member(const struct cluster *cluster, int32_t node_id)
{
    static struct member copy;

    (void)cluster;
    if (!WITHIN(node_id, 1, NODES) || !listed[node_id - 1])
        return NULL;
    copy.kind = kinds[node_id - 1];
    copy.voter = votes[node_id - 1];
    return &copy;
}

bool cluster_is_async(const struct cluster *cluster)
{
    (void)cluster;
    return nondet_bool();
}

/* The mask tells the verifier at once that the upper bits are zero, which shortens each multiplication. */
static uint32_t any_ms(int64_t least_us, int64_t most_us)
{
    const uint32_t ms = nondet_uint32() & MS_MASK;

    ASSUME(WITHIN(ms, least_us / MS, most_us / MS));
    return ms;
}

void cluster_take_any(void)
{
    applied.format = nondet_uint32();
    applied.config_version = nondet_uint64();
    applied.token.no = nondet_uint64();
    applied.primary.token.no = nondet_uint64();
    ASSUME(applied.token.no >= applied.primary.token.no && applied.token.no != 0);
    applied.primary.node_id = nondet_int32();
    applied.primary.phase = (enum primary_phase)any_within(PRIMARY_NONE, PRIMARY_ACTIVE);
    applied.operation.kind = (enum operation_kind)any_within(OPERATION_NONE, OPERATION_FOLLOW);
    applied.lease_max_ms = any_ms(LENGTH_MIN_US, LENGTH_MAX_US);
    applied.policy.lease_ttl_ms = any_ms(LENGTH_MIN_US, LENGTH_MAX_US);
    applied.policy.guard_kill_time_ms = any_ms(KILL_TIME_MIN_US, KILL_TIME_MAX_US);
    applied.policy.failure_timeout_ms = any_ms(0, LENGTH_MAX_US);
    applied.member_count = NODES;
    for (uint32_t i = 0; i < NODES; i++) {
        listed[i] = nondet_bool();
        votes[i] = listed[i] && nondet_bool();
        kinds[i] = nondet_bool() ? NODE_DATA : NODE_WITNESS;
        applied.members[i].voter = votes[i];
    }
}

bool cluster_is_majority(uint32_t nodes)
{
    uint8_t inside = 0, outside = 0;

    for (int32_t i = 0; i < NODES; i++) {
        const bool named = nodes & node_bit(i + 1);
        inside += votes[i] && named;
        outside += votes[i] && !named;
    }
    return inside > outside;
}
