/* fill.h - values from chance for the tests of the codecs. Made on zeroed storage, to be compared as bytes. */
#ifndef RAFTMGR_TEST_FILL_H
#define RAFTMGR_TEST_FILL_H

#include "fill_change.h"
#include "fill_following.h"
#include "fill_slots.h"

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

static inline void fill_operation(struct operation *operation, uint32_t format)
{
    memset(operation, 0, sizeof *operation);
    FILL4(operation, from, to, at, timeout_ms);
    FILL(operation, since_us);
    operation->kind = (enum operation_kind)number_to(format >= 6 ? OPERATION_FOLLOW : OPERATION_SWITCHOVER);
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

static inline void fill_job(struct job *job)
{
    FILL4(job, id, at_us, node_id, primary);
    FILL2(job, runner, runner_start_no);
    FILL(job, timeout_s);
    job->kind = (enum job_kind)number_to(JOB_RESTART_ALL);
    job->force = number_to(1);
    fill_text(job->location, sizeof job->location);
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
    for (uint32_t i = 0; i < cluster->known_timeline_count && cluster->format >= 5; i++)
        FILL(&cluster->known_timelines[i], floor);
    fill_operation(&cluster->operation, cluster->format);
    if (cluster->format >= 6)
        fill_following(&cluster->following);
    if (cluster->format >= 7)
        fill_slot_list(&cluster->slots, cluster->format);
    cluster->pause = (enum pause_state)number_to(PAUSE_ENDING);
    cluster->pause_version = rand_next(&chance);
    cluster->shared.version = rand_next(&chance);
    fill_text(cluster->shared.text, SHARED_TEXT_SIZE_OLD);
    cluster->inherited_rules = cluster->format >= 3 && number_to(1);
    for (uint32_t i = 0; i < cluster->member_count && cluster->format >= 4; i++)
        FILL(cluster, members[i].kept);
    for (uint32_t i = 0; i < cluster->member_count && cluster->format >= 5; i++)
        FILL4(&cluster->members[i].preserved, directory, newest, confirmed, all);
    if (cluster->format >= 5) {
        cluster->members[0].replication.noloadbalance = number_to(1);
        cluster->members[0].set_by_operator = number_to(MEMBER_SET_ALL);
    }
    if (cluster->format >= 3) {
        fill_text(cluster->common.pgbouncer, sizeof cluster->common.pgbouncer);
        FILL2(&cluster->password, offered.id, current.id);
        FILL(&cluster->password, done_under);
        FILL2(cluster, log_key.no, log_key.key);
        cluster->admissions.spoiled = number_to(1);
        cluster->members[0].keys.untrusted = number_to(1);
        for (; cluster->trail.count < cluster->member_count; cluster->trail.count++)
            FILL(cluster, trail.stamps[cluster->trail.count]);
        for (uint32_t i = 0; i < cluster->member_count; i++)
            cluster->members[i].given_back = number_to(MEMBER_SET_LASTING & MEMBER_SET_ALL_OF_4);
        if (members_max > 2)
            fill_cluster_change(cluster);
    }
    cluster->schedule.version = cluster->format >= 3 ? rand_next(&chance) : 0;
    cluster->schedule.count = cluster->format >= 3 ? number_to(members_max < JOBS_MAX ? members_max : JOBS_MAX) : 0;
    for (uint32_t i = 0; i < cluster->schedule.count; i++)
        fill_job(&cluster->schedule.jobs[i]);
    uint32_t kept = number_to(2 * members_max > RECORDS_MAX ? RECORDS_MAX : 2 * members_max);
    cluster->record_count = kept == RECORDS_MAX ? RECORDS_MAX + rand_below(&chance, 100) : kept;
    for (uint32_t i = 0; i < kept; i++)
        fill_record(&cluster->records[i], cluster->format);
    for (uint32_t i = 0; cluster->format >= 2 && i < cluster->member_count; i++) {
        FILL(cluster, members[i].keys.key);
        FILL(cluster, admissions.secret.key);
        struct permit *permit = &cluster->admissions.permits[cluster->admissions.permit_count++];
        fill_permit(permit);
        for (; cluster->format >= 3 && permit->holder_count < i; permit->holder_count++)
            FILL(permit, holders[permit->holder_count]);
    }
}

static inline void fill_common_and_warm(struct report *report)
{
    report->common.named = number_to(UINT8_MAX); /* the other bits are those of the cache */
    report->common.with_value = number_to(UINT8_MAX);
    report->warm.state = (enum warm_state)number_to(WARM_DONE);
    report->warm.percent = number_to(100);
    report->warm.due_mb = number_to(WARM_DUE_MB_MAX);
    report->warm.busy = number_to(1);
    report->warm.hurried = number_to(1);
    report->warm.awaits = number_to(MEMBERS_MAX);
}

#endif
