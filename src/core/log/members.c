/* members.c - finds members in the agreed state, and counts the voters. See cluster.h. */
#include "core/log/cluster.h"

#include "base/text.h"

const struct member *cluster_member(const struct cluster *cluster, int32_t node_id)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].node_id == node_id)
            return &cluster->members[i];
    return NULL;
}

const struct member *cluster_member_by_raft(const struct cluster *cluster, uint64_t raft_id)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].raft_id == raft_id)
            return &cluster->members[i];
    return NULL;
}

const struct member *cluster_member_by_directory(const struct cluster *cluster, struct directory_id directory)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (directory.no != 0 && directory_is(cluster->members[i].directory, directory))
            return &cluster->members[i];
    return NULL;
}

/* PostgreSQL compares synchronous_standby_names with application_name in this way: upper and lower case are equal. */
const struct member *cluster_member_by_name(const struct cluster *cluster, const char *name)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (text_is_same(cluster->members[i].name, name))
            return &cluster->members[i];
    return NULL;
}

bool cluster_requires(const struct cluster *cluster, const struct member *member)
{
    bool required = false;

    for (uint32_t i = 0; i < cluster->requirement_count; i++)
        required =
            required || (member->directory.no != 0 && requirement_names(&cluster->requirements[i], member->directory));
    return required;
}

bool member_may_confirm(const struct member *member)
{
    return !member->replication.nosync && member->replication.apply_delay_ms == 0;
}

void member_profile(const struct member *member, struct node_profile *ret_profile)
{
    memset(ret_profile, 0, sizeof *ret_profile);
    ret_profile->priority = member->priority;
    ret_profile->manual = member->manual;
    ret_profile->replication = member->replication;
    (void)text_copy(ret_profile->address, sizeof ret_profile->address, member->address);
    (void)text_copy(ret_profile->conninfo, sizeof ret_profile->conninfo, member->conninfo);
    (void)text_copy(ret_profile->location, sizeof ret_profile->location, member->location);
    (void)text_copy(ret_profile->replication_user, sizeof ret_profile->replication_user, member->replication_user);
    (void)text_copy(ret_profile->config_file, sizeof ret_profile->config_file, member->config_file);
}

void member_take_profile(struct member *member, const struct node_profile *profile)
{
    member->priority = profile->priority;
    member->manual = profile->manual;
    member->replication = profile->replication;
    (void)text_copy(member->address, sizeof member->address, profile->address);
    /* A data node would log in there, with its password. */
    (void)text_copy(member->conninfo, sizeof member->conninfo, member->keys.untrusted ? "" : profile->conninfo);
    (void)text_copy(member->location, sizeof member->location, profile->location);
    (void)text_copy(member->replication_user, sizeof member->replication_user, profile->replication_user);
    (void)text_copy(member->config_file, sizeof member->config_file, profile->config_file);
}

void slot_name(int32_t node_id, uint64_t slot_no, char *ret_slot)
{
    if (slot_no == 0)
        (void)snprintf(ret_slot, NAME_SIZE, "repmgr_slot_%" PRId32, node_id);
    else
        (void)snprintf(ret_slot, NAME_SIZE, "repmgr_slot_%" PRId32 "_%" PRIu64, node_id, slot_no);
}

struct label member_slot(const struct member *member)
{
    struct label slot;

    slot_name(member->node_id, member->slot_no, slot.text);
    return slot;
}

bool cluster_fenced(const struct cluster *cluster)
{
    return cluster->primary.phase != PRIMARY_NONE && token_is_newer(cluster->token, cluster->primary.token);
}

bool cluster_is_primary(const struct cluster *cluster, int32_t node_id)
{
    return cluster->primary.phase != PRIMARY_NONE && cluster->primary.node_id == node_id && !cluster_fenced(cluster);
}

uint32_t cluster_voters(const struct cluster *cluster)
{
    uint32_t voters = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        voters += cluster->members[i].voter;
    return voters;
}

uint32_t cluster_majority(const struct cluster *cluster)
{
    return cluster_voters(cluster) / 2 + 1;
}

uint32_t cluster_voters_wanted(const struct cluster *cluster, uint32_t members)
{
    uint32_t all = 0, most = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        all += members >> i & 1;
        most += (members >> i & 1) && cluster->members[i].replication.vote != VOTE_LEARNER;
    }
    if (most < VOTERS_MIN) /* fewer voters could not replace a lost primary */
        most = all < VOTERS_MIN ? all : VOTERS_MIN;
    if (most > cluster->policy.voters_max)
        most = cluster->policy.voters_max;
    return most % 2 == 0 && most > 0 ? most - 1 : most;
}
