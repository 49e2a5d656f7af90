/*
 * rules_format.c - FORMAT: all members write a newer format from now on.
 *
 * The command is itself written in the new format. An older program cannot read it, and stops there, whatever the rule
 * would say. So the rule has no condition: the leader checks before it proposes (core/leader/upgrade.h).
 */
#include "core/log/rules.h"

#include "core/log/compatibility.h"

void fields_format(struct walk *walk, struct command *command)
{
    (void)walk;
    (void)command;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): the signature of all rules */
enum apply_result rules_format(struct cluster *cluster, const struct command *command, char *reason)
{
    uint32_t format = format_or_newest(command->format);

    (void)reason;
    if (format <= cluster->format)
        return APPLY_NOTHING;
    /* Stores the meanings that the old format implied. The new version refuses a change of the settings that was
     * prepared before, which would undo this one. */
    if ((format == 5 && cluster->format < 4) || (format > 5 && cluster->format < 5)) {
        cluster->policy.compatibility = format == 5 ? COMPATIBILITY_0_3_AND_0_5 : compatibility_of(cluster);
        cluster->policy_version = cluster->version;
    }
    /* An older HELLO could not report noloadbalance, so each data node now tells the value of its file. */
    for (uint32_t i = 0; format >= 5 && cluster->format < 5 && i < cluster->member_count; i++)
        if (cluster->members[i].kind == NODE_DATA)
            cluster->members[i].given_back |= MEMBER_SET_NOLOADBALANCE;
    cluster->format = format;
    rules_record(cluster, command, 0, RECORD_FORMAT,
                 "all members run a version that has format %" PRIu32 ", and the cluster uses it", format);
    return APPLY_OK;
}
