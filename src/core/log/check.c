/* check.c - the invariants of the agreed state, by subject. See check.h. */
#include "core/log/check.h"

#include "core/epoch.h"

/* -- one state ---------------------------------------------------------------------------------------------------- */

static const char *check_member(const struct cluster *cluster, const struct member *member)
{
    if (member->node_id <= 0 || member->name[0] == '\0')
        return "a member has no node id above 0, or no name";
    if (member->raft_id == 0 || member->raft_id > cluster->raft_id_last)
        return "a member has a raft id that was not given out";
    if (cluster_member(cluster, member->node_id) != member ||
        cluster_member_by_raft(cluster, member->raft_id) != member)
        return "two members have one node id or raft id";
    if (cluster_member_by_name(cluster, member->name) != member)
        return "two members have one name";
    if (member->directory.no != 0 && cluster_member_by_directory(cluster, member->directory) != member)
        return "two members have one data directory";
    if (member->directory.no != 0 && (member->kind != NODE_DATA || member->start_no == 0))
        return "a witness, or a member whose daemon has never started, has a data directory";
    if (member->voter && !member->registered)
        return "a member that is not registered is a voter";
    if (member->keys.untrusted && member->kind != NODE_WITNESS)
        return "a member with data is untrusted";
    return NULL;
}

static const char *check_members(const struct cluster *cluster)
{
    if (cluster->member_count == 0 || cluster->member_count > MEMBERS_MAX)
        return "the cluster has no members, or too many";
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const char *broken = check_member(cluster, &cluster->members[i]);
        if (broken)
            return broken;
    }
    return cluster_voters(cluster) == 0 ? "the cluster has no voter" : NULL;
}

/* A fence increases the token by one, and the next election gives this token to the winner (R13). */
static const char *check_primary(const struct cluster *cluster)
{
    const struct primary *primary = &cluster->primary;
    const struct member *member = cluster_member(cluster, primary->node_id);

    if (primary->phase == PRIMARY_NONE || !member || member->kind != NODE_DATA || !member->registered)
        return "the primary is no registered data node";
    if (primary->token.no == 0 || token_is_newer(primary->token, cluster->token) ||
        cluster->token.no - primary->token.no > 1)
        return "the primary's token does not fit the cluster's";
    if (primary->directory.no == 0)
        return "the primary has no data directory";
    if (!cluster_fenced(cluster) && !directory_is(primary->directory, member->directory))
        return "the primary has another data directory than the one it was elected with";
    return NULL;
}

static const char *check_operation(const struct cluster *cluster)
{
    const struct operation *operation = &cluster->operation;
    bool replaced = cluster_fenced(cluster) || cluster->primary.phase == PRIMARY_ELECTED;

    if (cluster_fenced(cluster) && operation->kind != OPERATION_FAILOVER && !cluster_follows(cluster))
        return "the primary is fenced, and no failover is open";
    if (cluster_follows(cluster) && !cluster_fenced(cluster))
        return "a standby cluster is not fenced";
    if (replaced ? operation->kind == OPERATION_NONE : operation->kind == OPERATION_FAILOVER)
        return "the operation does not fit the primary's phase";
    if (operation->kind != OPERATION_NONE && !cluster_member(cluster, operation->from))
        return "the operation replaces a node that is no member";
    if (operation->kind == OPERATION_SWITCHOVER && !cluster_member(cluster, operation->to))
        return "the switchover's target is no member";
    if (operation->kind != OPERATION_NONE && cluster->pause == PAUSE_ON)
        return "an operation is open in a pause";
    return NULL;
}

/* How many names rules_merge_requirements() or an election may put into one requirement, the primary's own included. */
static uint32_t names_together(const struct cluster *cluster)
{
    uint32_t count = 1;

    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        for (uint32_t j = 0; j < cluster->requirements[i].count; j++)
            count += i == 0 || !requirement_names(&cluster->requirements[0], cluster->requirements[i].directories[j]);
    return count;
}

static const char *check_requirements(const struct cluster *cluster)
{
    bool written_off = cluster->operation.overrides.written_off;
    uint64_t version = 0;

    if (cluster->requirement_count == 0 || cluster->requirement_count > REQUIREMENTS_MAX)
        return "there is no durability requirement, or too many";
    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        const struct requirement *requirement = &cluster->requirements[i];
        if (!requirement_distinct(requirement))
            return "a durability requirement counts a data directory twice, or none";
        /* A directory that was written off leaves a gap until the election (WRITE_OFF). */
        if (requirement->k > requirement->count && !(cluster_fenced(cluster) && written_off))
            return "a durability requirement asks for more data directories than it names";
        if (requirement_names(requirement, cluster->primary.directory))
            return "a durability requirement names the primary itself";
        if (requirement->version <= version)
            return "the durability requirements are out of order";
        version = requirement->version;
    }
    if (version != cluster->requirement_version)
        return "the newest durability requirement has another version than the cluster knows";
    if (names_together(cluster) > DIRECTORIES_MAX)
        return "the durability requirements name too many data directories";
    return NULL;
}

/* Each election gives out a number above all that were given out or seen (R9). */
static const char *check_timelines(const struct cluster *cluster)
{
    const struct known_timeline *newest = NULL;
    uint32_t last = cluster->timeline_old.no;

    if (cluster->known_timeline_count == 0 || cluster->known_timeline_count > KNOWN_TIMELINES_MAX)
        return "no timeline is known, or too many";
    for (uint32_t i = 0; i < cluster->known_timeline_count; i++) {
        newest = &cluster->known_timelines[i];
        if (newest->timeline.no <= last || newest->timeline.no > cluster->timeline_max.no)
            return "the timelines that were given out are not in order";
        last = newest->timeline.no;
    }
    if (newest->timeline.no != cluster->primary.timeline.no || newest->node_id != cluster->primary.node_id)
        return "the newest timeline was not given to the primary";
    return NULL;
}

static const char *check_versions(const struct cluster *cluster)
{
    const uint64_t versions[] = { cluster->config_version, cluster->policy_version,       cluster->pause_version,
                                  cluster->operation.at,   cluster->primary.permitted_at, cluster->shared.version };

    for (size_t i = 0; i < ARRAY_LEN(versions); i++)
        if (versions[i] > cluster->version)
            return "something changed under a version that is still to come";
    if (cluster->lease_max_ms < cluster->policy.lease_ttl_ms)
        return "a lease may be longer than the longest one";
    if (!shared_is_sound(&cluster->shared))
        return "the parameters of PostgreSQL are damaged";
    return NULL;
}

/* G9.2, G9.3 */
static const char *check_change(const struct cluster *cluster)
{
    const struct change *change = &cluster->change;

    if (change->sealed &&
        (!change_is_open(change) || !cluster_fenced(cluster) || !token_is(change->token, cluster->token)))
        return "a primary was elected, though an upgrade or a restore holds the election back";
    if (change->phase == PHASE_STOPPING && cluster->operation.kind == OPERATION_NONE)
        return "an upgrade or a restore waits for a stop that nobody has ordered";
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (part_takes_part(&member->part) && (!change_is_open(change) || part_is_behind(&member->part)))
            return "a member takes part in an upgrade or a restore, and may not";
        if (member->part.data > DATA_TO_SWITCH && member->directory.no != 0)
            return "a data directory of an earlier generation counts";
        if ((part_is_behind(&member->part) || member->part.work == PART_UNDO) &&
            cluster_is_primary(cluster, member->node_id))
            return "the primary's data directory is not ready for a server";
    }
    return NULL;
}

const char *cluster_check(const struct cluster *cluster)
{
    static const char *(*const checks[])(const struct cluster *cluster) = {
        check_members,   check_primary,  check_operation, check_requirements,
        check_timelines, check_versions, check_change,
    };

    if (cluster->cluster_id == 0)
        return cluster->member_count || cluster->requirement_count || cluster->token.no || cluster->primary.token.no
                   ? "the cluster is not founded, and has members, requirements or a token"
                   : NULL;
    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        const char *broken = checks[i](cluster);
        if (broken)
            return broken;
    }
    return NULL;
}

/* -- a step ------------------------------------------------------------------------------------------------------- */

/* A member goes only after it has lost its duties (REMOVE): any other order could lose commits, or a majority. */
static const char *check_removal_step(const struct cluster *before, const struct cluster *after)
{
    uint32_t gone = 0;

    for (uint32_t i = 0; i < before->member_count; i++) {
        const struct member *member = &before->members[i];
        if (cluster_member(after, member->node_id))
            continue;
        gone++;
        if (!member->being_removed || member->voter || cluster_requires(after, member))
            return "a member would be removed that is still needed";
    }
    return gone > 1 ? "two members would be removed at once" : NULL;
}

/* One at a time (R11): two majorities of voters that differ by one have a member in common. */
static const char *check_voters_step(const struct cluster *before, const struct cluster *after)
{
    uint32_t changed = 0;

    for (uint32_t i = 0; i < after->member_count; i++) {
        const struct member *same = cluster_member(before, after->members[i].node_id);
        changed += after->members[i].voter != (same && same->voter);
    }
    if (changed > 1)
        return "more than one voter would change";
    if (changed > 0 && after->config_version != after->version)
        return "a voter would change under the same configuration";
    return NULL;
}

/* A token and a timeline belong to one election (R9, R13). */
static const char *check_primary_step(const struct cluster *before, const struct cluster *after)
{
    const struct primary *old = &before->primary, *now = &after->primary;

    if (token_is(old->token, now->token)) {
        bool same = old->timeline.no == now->timeline.no;
        if (old->node_id != now->node_id || !directory_is(old->directory, now->directory) ||
            (!same && now->phase != PRIMARY_ELECTED))
            return "two primaries would have one token";
        if (same)
            return NULL;
    }
    return now->timeline.no <= before->timeline_max.no ? "a timeline would be given out twice" : NULL;
}

/* A new epoch has one voter, which never trusts the voters of the old one (R18). */
static const char *check_epoch_step(const struct cluster *before, const struct cluster *after)
{
    if (!epoch_is_newer(after->epoch, before->epoch))
        return "an epoch would come back";
    if (after->member_count != 1 || !cluster_fenced(after) || !token_is_newer(after->primary.token, before->token))
        return "a new epoch would not begin with one fenced node";
    return NULL;
}

/* G9.1: only the end of a sealed change replaces the data, and nothing that was said of the old data counts on. */
static const char *check_generation_step(const struct cluster *before, const struct cluster *after)
{
    if (after->generation.no != before->generation.no + 1 || !before->change.sealed ||
        after->change.phase != PHASE_COMMITTED)
        return "the data would be replaced without a sealed upgrade or restore";
    if (!cluster_fenced(after) || !token_is_newer(after->primary.token, before->token))
        return "a new generation would not begin with a new fence";
    return NULL;
}

const char *cluster_check_step(const struct cluster *before, const struct cluster *after)
{
    const struct {
        uint64_t before, after;
    } growing[] = {
        { before->token.no, after->token.no },
        { before->primary.token.no, after->primary.token.no },
        { before->timeline_max.no, after->timeline_max.no },
        { cluster_follows(before) ? 0 : before->timeline_old.no,
          after->timeline_old.no }, /* the source may be on a lower one */
        { before->raft_id_last, after->raft_id_last },
        { before->requirement_version, after->requirement_version },
        { before->record_count, after->record_count },
        { before->format, after->format },
    };

    bool replaced = before->generation.no != after->generation.no;

    if (before->cluster_id != after->cluster_id || (before->system_identifier != after->system_identifier && !replaced))
        return "the cluster would become another one";
    for (size_t i = 0; i < ARRAY_LEN(growing); i++)
        if (growing[i].after < growing[i].before)
            return "a token, a timeline, a raft id or a version would go back";
    if (before->epoch != after->epoch)
        return check_epoch_step(before, after);
    const char *broken = check_removal_step(before, after);
    if (!broken)
        broken = check_voters_step(before, after);
    if (broken || cluster_follows(after))
        return broken;
    return replaced ? check_generation_step(before, after) : check_primary_step(before, after);
}
