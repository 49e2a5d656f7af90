/* any_parts.h - single commands that fit the state, for any_command.h. */
#ifndef RAFTMGR_TEST_ANY_PARTS_H
#define RAFTMGR_TEST_ANY_PARTS_H

#include "agreed_following.h"
#include "agreed_members.h"
#include "agreed_settings.h"
#include "core/log/coverage.h"
#include "core/settings/manifest.h"
#include "seeded.h"

/* The primary is not its own synchronous standby. */
static inline struct requirement any_requirement(struct rand *chance, const struct cluster *cluster)
{
    struct requirement requirement = { 0 };

    for (int32_t node = A; node <= D; node++)
        if (rand_below(chance, 2) == 0 && !directory_is(agreed_directory(node), cluster->primary.directory))
            requirement.directories[requirement.count++] = agreed_directory(node);
    requirement.k = (uint32_t)rand_below(chance, requirement.count + 1u);
    return requirement;
}

/* An election that keeps what was promised. */
static inline struct command any_election(struct rand *chance, const struct cluster *cluster, int32_t winner)
{
    struct requirement requirement;

    elect_requirement(cluster, cluster_member(cluster, winner)->directory, NULL, 0, &requirement);
    struct command command = cluster->operation.kind == OPERATION_SWITCHOVER
                                 ? agreed_elect_over(cluster, winner, requirement)
                                 : agreed_elect(cluster, winner, requirement);
    command.elect.position.at += rand_below(chance, 2);
    return command;
}

static inline struct command any_override(struct rand *chance, const struct cluster *cluster, enum command_kind kind,
                                          int32_t on)
{
    struct command command = agreed_override(cluster, kind, on, 1000 + rand_below(chance, 2));

    command.override.timeline = cluster->primary.timeline;
    return command;
}

/* The primary may both raise and lower it. */
static inline struct command any_lease_max(const struct cluster *cluster, uint32_t lease_ms)
{
    struct command command = agreed_by(cluster, cluster->primary.node_id, COMMAND_LEASE_MAX);

    command.lease_max = (struct command_lease_max){ lease_ms, cluster->policy_version };
    return command;
}

/* A first key or a next one. The proposer is chosen later, so the former key fits only now and then. */
static inline struct command any_key(struct rand *chance, const struct cluster *cluster, int32_t on)
{
    struct command command = { .kind = COMMAND_KEY, .key.former = cluster_member(cluster, on)->keys.key };

    command.key.key.bytes[0] = (uint8_t)(1 + rand_below(chance, 2));
    command.key.secret.key.bytes[0] = (uint8_t)rand_below(chance, 3);
    return command;
}

static inline struct command any_permit(struct rand *chance, const struct cluster *cluster)
{
    struct command command = { .kind = COMMAND_PERMIT, .permit.former = cluster->admissions.secret.key };

    command.permit.change = (enum permit_change)rand_below(chance, 3);
    command.permit.permit.pass.key.bytes[0] = (uint8_t)rand_below(chance, 40);
    command.permit.permit.until_us = INT64_MAX;
    return command;
}

static inline struct command any_schedule(struct rand *chance, const struct cluster *cluster, int32_t on)
{
    struct command command = { .kind = COMMAND_SCHEDULE, .schedule.version = cluster->schedule.version };

    command.schedule.step = (enum schedule_step)rand_below(chance, SCHEDULE_END + 1);
    command.schedule.job = (struct job){ .id = cluster->schedule.jobs[rand_below(chance, 2)].id,
                                         .at_us = 1 + (int64_t)rand_below(chance, 9),
                                         .node_id = on,
                                         .timeout_s = 60 };
    return command;
}

/* It sets a value of some members, and gives the others back. */
static inline struct command any_settings(struct rand *chance, const struct cluster *cluster)
{
    struct command command = { .kind = COMMAND_SETTINGS };

    manifest_keep_all(cluster, &command.settings);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        command.settings.members[i].which = rand_below(chance, 2) ? MEMBER_SET_VOTE : 0;
    return command;
}

static inline struct command any_change(struct rand *chance, const struct cluster *cluster, enum command_kind kind,
                                        int32_t on)
{
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    uint64_t phase_at = cluster->change.phase_at;
    uint32_t step = (uint32_t)rand_below(chance, 4);

    if (kind == COMMAND_CHANGE)
        return (struct command){ .kind = kind,
                                 .change = { (enum change_step)step,
                                             phase_at,
                                             { .kind = (enum change_kind)rand_below(chance, 2) },
                                             .maker = on } };
    if (kind == COMMAND_ADVANCE)
        return (struct command){ .kind = kind,
                                 .advance = { .step = (enum advance_step)step,
                                              phase_at,
                                              cluster->token,
                                              primary->start_no,
                                              { cluster->primary.timeline, { 1 } },
                                              on } };
    return (struct command){ .kind = kind,
                             .part = { (enum work_task)(1 + rand_below(chance, WORK_FINISH)),
                                       phase_at,
                                       step == 0,
                                       { .made = { 1, 1, 18, .base = { { 1 }, { 1 } } } } } };
}

static inline struct command any_password(struct rand *chance, const struct cluster *cluster)
{
    struct command command = { .kind = COMMAND_PASSWORD, .password.change.id = cluster->password.offered.id };

    command.password.step = (enum password_step)rand_below(chance, 3);
    command.password.former = command.password.change.id;
    command.password.change.id += command.password.step == PASSWORD_OFFER;
    command.password.token = cluster->primary.token;
    return command;
}

/* Prefers the step that leads on, so that a walk enters and leaves a standby cluster often enough. */
static inline struct command any_follow(struct rand *chance, const struct cluster *cluster, int32_t on)
{
    const enum follow_step next = cluster_follows(cluster)   ? STEP_HOLD
                                  : cluster_demotes(cluster) ? STEP_SEAL
                                                             : STEP_STOP;

    return agreed_follow(cluster, on,
                         rand_below(chance, 3) ? next : (enum follow_step)rand_below(chance, STEP_RELEASE + 1));
}

#endif
