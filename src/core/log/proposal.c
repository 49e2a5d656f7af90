/* proposal.c - checks the proposer and the limits of a command. See proposal.h. */
#include "core/log/proposal.h"

#include "core/settings/settings.h"

/* A daemon counts its starts one by one, but some of them may never have reached the log. A larger gap is an error. It
 * could use up the numbers, and then every later HELLO of the member would be refused. */
#define STARTS_MISSED_MAX ((uint64_t)UINT32_MAX)

static int check_start(const struct cluster *cluster, const struct command *command, struct err *err)
{
    const struct member *member = cluster_member_by_raft(cluster, command->raft_id);
    uint64_t last = member ? member->start_no : 0;

    if (command->start_no == 0 || (command->start_no > last && command->start_no - last > STARTS_MISSED_MAX))
        return err_set(err, ERR_REFUSED, "start number %" PRIu64 " does not follow start number %" PRIu64,
                       command->start_no, last);
    return 0;
}

static int check_profile(const struct node_profile *profile, uint64_t raft_id, struct err *err)
{
    if (profile->priority < 0)
        return err_set(err, ERR_REFUSED, "priority %d of raft id %" PRIu64 " is out of range", profile->priority,
                       raft_id);
    if (!text_is_line(profile->address) || !text_is_line(profile->location) || !text_is_line(profile->conninfo) ||
        !text_is_line(profile->replication_user) || !text_is_line(profile->config_file))
        return err_set(err, ERR_REFUSED, "a setting of raft id %" PRIu64 " contains a line break", raft_id);
    return 0;
}

static int check_name(int32_t node_id, const char *name, struct err *err)
{
    if (!name_is_plain(name))
        return err_set(err, ERR_REFUSED, "the name of node %d " NAME_RULE, node_id);
    return 0;
}

static int check_requirement(const struct requirement *requirement, struct err *err)
{
    uint32_t k_max = (uint32_t)settings_find("synchronous_count")->max;

    if (requirement->k > k_max)
        return err_set(err, ERR_REFUSED, "%" PRIu32 " standbys cannot be required (at most %" PRIu32 ")",
                       requirement->k, k_max);
    return 0;
}

static int check_values(const struct member_values *values, struct err *err)
{
    if (values->priority < 0 || !text_is_line(values->location))
        return err_set(err, ERR_REFUSED, "a setting of raft id %" PRIu64 " is not valid", values->raft_id);
    return 0;
}

static int check_settings(const struct command_settings *settings, struct err *err)
{
    int failed = settings_policy_check(&settings->policy, err);

    for (uint32_t i = 0; i < settings->member_count && !failed; i++)
        failed = check_values(&settings->members[i], err);
    return failed ? failed : common_check(&settings->common, err);
}

/* The limits of a command's numbers and names. The command's rule decides whether it fits the agreed state. */
static int check_bounds(const struct command *command, struct err *err)
{
    int failed = 0;

    switch (command->kind) {
    case COMMAND_FOUND:
        failed = check_name(command->found.node_id, command->found.name, err);
        failed = failed ? failed : check_profile(&command->found.profile, command->raft_id, err);
        return failed ? failed : settings_policy_check(&command->found.policy, err);
    case COMMAND_HELLO:
        return check_profile(&command->hello.profile, command->raft_id, err);
    case COMMAND_JOIN:
        failed = check_name(command->join.node_id, command->join.name, err);
        return failed ? failed : check_profile(&command->join.profile, command->raft_id, err);
    case COMMAND_MEMBER_SET:
        if (command->member_set.priority < 0 || !text_is_line(command->member_set.location) ||
            !text_is_line(command->member_set.address))
            return err_set(err, ERR_REFUSED, "a setting of node %d is not valid", command->member_set.node_id);
        return 0;
    case COMMAND_CLEANUP:
        if (command->cleanup.standby_id < 0 || command->cleanup.keep_days < 0)
            return err_set(err, ERR_REFUSED, "a number of a cleanup is negative");
        return 0;
    case COMMAND_POLICY:
        return settings_policy_check(&command->policy.policy, err);
    case COMMAND_SETTINGS:
        return check_settings(&command->settings, err);
    case COMMAND_FILE_VALUES:
        return check_values(&command->file_values, err);
    case COMMAND_ELECT:
        return check_requirement(&command->elect.requirement, err);
    case COMMAND_TAKE_OVER:
        return check_requirement(&command->take_over.requirement, err);
    case COMMAND_FOLLOW:
        if (!text_is_line(command->follow.link.conninfo) || !text_is_line(command->follow.link.archive) ||
            command->follow.timeout_ms > SWITCHOVER_MS_MAX)
            return err_set(err, ERR_REFUSED, "the source contains a line break, or the time limit is too long");
        return 0;
    case COMMAND_ADVANCE:
        return check_requirement(&command->advance.requirement, err);
    case COMMAND_CHANGE:
        if (!text_is_line(command->change.wish.bindir) || !text_is_line(command->change.wish.backup) ||
            !text_is_line(command->change.wish.target_name))
            return err_set(err, ERR_REFUSED, "a path or a name contains a line break");
        return 0;
    case COMMAND_ADD:
        return check_requirement(&command->add.requirement, err);
    case COMMAND_SWITCHOVER:
        if (command->switchover.timeout_ms > SWITCHOVER_MS_MAX)
            return err_set(err, ERR_REFUSED, "a switchover of %" PRIu32 " ms is too long",
                           command->switchover.timeout_ms);
        return 0;
    default:
        return 0;
    }
}

/* The Raft leader decides these, or its own daemon does. No member has a reason to send one to it. */
static bool proposal_is_leaders(const struct command *command)
{
    switch (command->kind) {
    case COMMAND_FOUND:
    case COMMAND_JOIN:
    case COMMAND_VOTER:
    case COMMAND_FENCE:
    case COMMAND_ELECT:
    case COMMAND_RESTART:
    case COMMAND_ADD:
    case COMMAND_END:
    case COMMAND_CONNECTION:
    case COMMAND_FORMAT:
    case COMMAND_ADVANCE:
    case COMMAND_BEGIN_ANEW:
    case COMMAND_LOG_KEY:
    case COMMAND_RETURN:
        return true;
    case COMMAND_REMOVE:
        return command->remove.finish;
    case COMMAND_FOLLOW:
        return command->follow.step == STEP_SEAL;
    case COMMAND_SCHEDULE:
        return command->schedule.step == SCHEDULE_BEGIN;
    default:
        return false;
    }
}

/* These tell what the sender's PostgreSQL has done or needs. */
static bool proposal_needs_server(const struct command *command)
{
    enum command_kind kind = command->kind;

    return kind == COMMAND_DIRECTORY || kind == COMMAND_PROMOTED || kind == COMMAND_RESERVE ||
           kind == COMMAND_LEASE_MAX || kind == COMMAND_CALL_OFF || kind == COMMAND_DETACH || kind == COMMAND_PART ||
           kind == COMMAND_KEEP || kind == COMMAND_LAPSE || kind == COMMAND_SLOTS;
}

int proposal_check_sender(const struct member *sender, const struct command *command, struct err *err)
{
    if (proposal_is_leaders(command))
        return err_set(err, ERR_REFUSED, "only the Raft leader decides this");
    if (sender->kind == NODE_WITNESS && proposal_needs_server(command))
        return err_set(err, ERR_REFUSED, "node %d is a witness, and has no PostgreSQL", sender->node_id);
    if (command->kind == COMMAND_REGISTER && command->registration.node_id != sender->node_id)
        return err_set(err, ERR_REFUSED, "node %d cannot register node %d", sender->node_id,
                       command->registration.node_id);
    return 0;
}

/* Only FORMAT may be the first entry that a program without the next format cannot read. */
static int proposal_check_agreed(const struct cluster *cluster, const struct command *command, struct err *err)
{
    const uint32_t agreed = format_or_newest(cluster->format);

    if (command->kind == COMMAND_FOUND || command->kind == COMMAND_FORMAT ||
        (command->format <= agreed && command_since(command->kind) <= agreed))
        return 0;
    return err_set(err, ERR_REFUSED, "the command does not fit the agreed format %" PRIu32, agreed);
}

int proposal_check(const struct cluster *cluster, const struct command *command, uint64_t proposer_raft_id,
                   struct err *err)
{
    if (command->raft_id != proposer_raft_id)
        return err_set(err, ERR_REFUSED, "raft id %" PRIu64 " sent a command in the name of raft id %" PRIu64,
                       proposer_raft_id, command->raft_id);
    const struct member *proposer = cluster_member_by_raft(cluster, proposer_raft_id);
    if (command->kind == COMMAND_PERMIT && proposer && proposer->kind == NODE_WITNESS)
        return err_set(err, ERR_REFUSED,
                       "a witness does not decide who may join: run this command on a node with data");
    int failed = proposal_check_agreed(cluster, command, err);
    failed = failed ? failed : check_start(cluster, command, err);
    return failed ? failed : check_bounds(command, err);
}
