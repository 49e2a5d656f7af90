/* codec_cluster.c - the whole agreed state as bytes: the content of a snapshot. */
#include "core/log/codec.h"
#include "core/log/codec_walk.h"
#include "core/log/format0.h"

#include <stdlib.h>

_Static_assert(2 * sizeof(struct cluster) <= (size_t)SNAPSHOT_BYTES_MAX, "the whole state must fit into a snapshot");

static void walk_primary(struct walk *walk, struct primary *primary)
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

static void walk_known_timeline(struct walk *walk, struct known_timeline *given)
{
    walk_timeline(walk, &given->timeline);
    walk_i32(walk, &given->node_id);
    walk_timeline(walk, &given->parent);
    walk_lsn(walk, &given->begin);
    if (walk->format >= 3)
        walk_u64(walk, &given->stamp);
    if (walk->format >= 5)
        walk_lsn(walk, &given->floor);
}

static void walk_operation(struct walk *walk, struct operation *operation)
{
    WALK_ENUM(walk, &operation->kind, walk->format >= 6 ? OPERATION_FOLLOW : OPERATION_SWITCHOVER);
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

static void walk_drills(struct walk *walk, struct drills *drills)
{
    walk_i64(walk, &drills->ended_us);
    walk_i32(walk, &drills->node_id);
    walk_text(walk, drills->failure, sizeof drills->failure);
    walk_i64(walk, &drills->proved_us);
    walk_i64(walk, &drills->took_us);
    walk_lsn(walk, &drills->reached);
}

static void walk_removed(struct walk *walk, struct cluster *cluster)
{
    walk_u64(walk, &cluster->removed_count);
    for (uint64_t i = 0; i < cluster->removed_count && i < REMOVED_MAX; i++) {
        walk_i32(walk, &cluster->removed[i].node_id);
        walk_u64(walk, &cluster->removed[i].slot_no);
    }
}

static void walk_cluster(struct walk *walk, struct cluster *cluster)
{
    walk_u64(walk, &cluster->cluster_id);
    walk_u64(walk, &cluster->system_identifier);
    walk_u32(walk, &cluster->epoch);
    walk_u64(walk, &cluster->version);
    walk_u64(walk, &cluster->config_version);
    walk_u64(walk, &cluster->policy_version);
    walk_u64(walk, &cluster->raft_id_last);
    walk_policy(walk, &cluster->policy);
    walk_u32(walk, &cluster->lease_max_ms);
    walk_small(walk, &cluster->member_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        walk_member(walk, &cluster->members[i]);
    walk_removed(walk, cluster);
    walk_token(walk, &cluster->token);
    walk_primary(walk, &cluster->primary);
    walk_u64(walk, &cluster->requirement_version);
    walk_small(walk, &cluster->requirement_count, REQUIREMENTS_MAX);
    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        walk_requirement(walk, &cluster->requirements[i]);
    walk_timeline(walk, &cluster->timeline_max);
    walk_timeline(walk, &cluster->timeline_old);
    walk_timeline(walk, &cluster->timeline_before_epoch);
    walk_small(walk, &cluster->known_timeline_count, KNOWN_TIMELINES_MAX);
    for (uint32_t i = 0; i < cluster->known_timeline_count; i++)
        walk_known_timeline(walk, &cluster->known_timelines[i]);
    walk_operation(walk, &cluster->operation);
    WALK_ENUM(walk, &cluster->pause, PAUSE_ENDING);
    walk_u64(walk, &cluster->pause_version);
    walk_u64(walk, &cluster->shared.version);
    struct borrowed shared = shared_lend(&cluster->shared);
    walk_shared(walk, &shared);
    if (!walk->to)
        shared_take(&cluster->shared, shared);
    walk_records(walk, cluster);
    if (walk->format < 2)
        return;
    bool of_format0 = cluster->origin != ORIGIN_LATER;
    walk_bool(walk, &of_format0);
    cluster->origin = of_format0 ? ORIGIN_FORMAT0_CLOSED : ORIGIN_LATER;
    walk_pass(walk, &cluster->admissions.secret);
    walk_small(walk, &cluster->admissions.permit_count, PERMITS_MAX);
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++)
        walk_permit(walk, &cluster->admissions.permits[i]);
    if (walk->format < 3)
        return;
    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++) {
        struct permit *permit = &cluster->admissions.permits[i];
        walk_small(walk, &permit->holder_count, MEMBERS_MAX);
        for (uint32_t k = 0; k < permit->holder_count; k++)
            walk_i32(walk, &permit->holders[k]);
    }
    walk_bool(walk, &cluster->inherited_rules);
    walk_u64(walk, &cluster->schedule.version);
    walk_small(walk, &cluster->schedule.count, JOBS_MAX);
    for (uint32_t i = 0; i < cluster->schedule.count; i++)
        walk_job(walk, &cluster->schedule.jobs[i]);
    walk_common(walk, &cluster->common);
    walk_password_change(walk, &cluster->password.offered);
    walk_password_change(walk, &cluster->password.current);
    walk_token(walk, &cluster->password.done_under);
    walk_generation(walk, &cluster->generation);
    walk_change(walk, &cluster->change);
    walk_bool(walk, &cluster->admissions.spoiled);
    walk_log_key(walk, &cluster->log_key);
    walk_u64(walk, &cluster->trail.count);
    for (uint64_t i = 0; i < cluster->trail.count && i < TRAIL_STAMPS_MAX; i++)
        walk_u64(walk, &cluster->trail.stamps[i]);
    if (walk->format < 4)
        return;
    walk_drills(walk, &cluster->drills);
    walk_left(walk, &cluster->left);
    if (walk->format >= 6)
        walk_following(walk, &cluster->following);
    if (walk->format >= 7)
        walk_slot_list(walk, &cluster->slots);
}

void cluster_encode(const struct cluster *cluster, struct buf *to)
{
    if (cluster->origin == ORIGIN_FORMAT0_OPEN) {
        format0_cluster_encode(cluster, to);
        return;
    }
    struct walk walk = walk_writer(to, cluster->format);

    walk_cluster(&walk, (struct cluster *)cluster); /* a writer changes nothing */
}

int cluster_decode(const uint8_t *bytes, size_t length, struct cluster *ret_cluster, struct err *err)
{
    struct walk walk = walk_reader(bytes, length);
    struct cluster cluster;

    if (format0_may_be_state(bytes, length) && format0_cluster_decode(bytes, length, ret_cluster))
        return 0;
    memset(&cluster, 0, sizeof cluster);
    cluster.format = walk.format;
    walk_cluster(&walk, &cluster);
    if (walk_end(&walk, "snapshot", err) < 0)
        return -(int)ERR_CORRUPT;
    *ret_cluster = cluster;
    return 0;
}
