/*
 * rules_settings.c - SETTINGS: all that operators have set is replaced in one step. FILE_VALUES: a member goes back to
 * its file.
 *
 * The log does not know what a member's file says of a setting that an operator has set. So a setting that SETTINGS
 * gives back keeps its value until the member tells that of its file, by FILE_VALUES or by its next HELLO.
 */
#include "core/log/blank.h"
#include "core/log/rules.h"
#include "core/settings/shared_rules.h"

void fields_settings(struct walk *walk, struct command *command)
{
    struct command_settings *settings = &command->settings;

    walk_u64(walk, &settings->based_on);
    walk_policy(walk, &settings->policy);
    walk_common(walk, &settings->common);
    walk_shared(walk, &settings->shared);
    walk_small(walk, &settings->member_count, MEMBERS_MAX);
    for (uint32_t i = 0; i < settings->member_count; i++)
        walk_values(walk, &settings->members[i]);
    walk_text(walk, settings->change, sizeof settings->change);
}

void fields_file_values(struct walk *walk, struct command *command)
{
    walk_values(walk, &command->file_values);
}

static bool settings_are_stale(const struct cluster *cluster, const struct command_settings *settings)
{
    bool stale = settings->based_on >= cluster->version || settings->based_on < cluster->policy_version ||
                 settings->based_on < cluster->shared.version || settings->member_count != cluster->member_count;

    for (uint32_t i = 0; i < cluster->member_count && !stale; i++)
        stale = cluster->members[i].raft_id != settings->members[i].raft_id ||
                cluster->members[i].set_version > settings->based_on;
    return stale;
}

/* An untrusted witness cannot see whether a secret has changed, and must come to the same result. */
static bool shared_may_differ(const struct cluster *cluster, const struct command_settings *settings)
{
    struct borrowed now = shared_lend(&cluster->shared);

    return now.length != settings->shared.length ||
           (now.length > 0 && memcmp(now.bytes, settings->shared.bytes, now.length) != 0) ||
           blank_finds_secret(&cluster->shared);
}

enum apply_result rules_settings(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_settings *settings = &command->settings;

    if (settings_are_stale(cluster, settings))
        return rules_refuse(reason, "the settings or the members have changed at the same time: try again");
    if (rules_take_policy(cluster, &settings->policy, reason) != APPLY_OK)
        return APPLY_REFUSED;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member_values *values = &settings->members[i];
        struct member *member = &cluster->members[i];
        if (rules_check_settings(cluster, member, values->which, reason) != APPLY_OK)
            return APPLY_REFUSED;
        member_take_values(member, values);
        member->given_back = (member->given_back | member->set_by_operator) & MEMBER_SET_LASTING & ~values->which;
        member->set_by_operator = (member->set_by_operator & MEMBER_SET_ADDRESS) | values->which;
        member->set_version = cluster->version;
    }
    if (shared_may_differ(cluster, settings)) {
        cluster->shared.version = cluster->version;
        shared_take(&cluster->shared, settings->shared);
        if (!rules_shared_fit(cluster))
            return rules_refuse(reason, "%s", rules_shared_room(cluster));
    }
    cluster->common = settings->common;
    rules_record(cluster, command, 0, RECORD_CONFIG, "%s", settings->change);
    return APPLY_OK;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the signature of all rules */
enum apply_result rules_file_values(struct cluster *cluster, const struct command *command, char *reason)
{
    struct member *member = rules_member(cluster, cluster_member_by_raft(cluster, command->raft_id)->node_id);
    struct member_values values = command->file_values;

    (void)reason;
    values.which = member->given_back & ~member->set_by_operator;
    if (member->given_back == 0)
        return APPLY_NOTHING;
    member_take_values(member, &values);
    member->given_back = 0;
    return APPLY_OK;
}
