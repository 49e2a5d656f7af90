/* sight.c - see sight.h. */
#include "core/operate/sight.h"

static struct peer_report sight_peer(const struct sight *sight, uint64_t raft_id)
{
    const struct member *member = cluster_member_by_raft(sight->cluster, raft_id);

    return member ? sight->peers[member - sight->cluster->members] : (struct peer_report){ 0 };
}

const struct report *sight_recent(const struct sight *sight, const struct member *member)
{
    if (!member)
        return NULL;
    struct peer_report peer = sight_peer(sight, member->raft_id);
    return assess_is_recent(sight->cluster, peer.age_us) ? peer.report : NULL;
}

int64_t sight_leaderless_us(const struct sight *sight)
{
    return sight->leaderless_since_us != 0 ? sight->now_us - sight->leaderless_since_us : 0;
}

int64_t sight_cut_off_us(const struct sight *sight)
{
    int64_t cut_off_us = sight_leaderless_us(sight);

    return sight->in_raft && cut_off_us > assess_current_us(sight->cluster) ? cut_off_us : 0;
}

int64_t sight_isolated_us(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    int64_t majority_us = INT64_MAX; /* the shortest time in which a majority has reported */

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t heard = 0;
        for (uint32_t j = 0; j < cluster->member_count; j++)
            heard +=
                cluster->members[j].voter && sight->peers[j].report && sight->peers[j].age_us <= sight->peers[i].age_us;
        if (heard >= cluster_majority(cluster) && sight->peers[i].age_us < majority_us)
            majority_us = sight->peers[i].age_us;
    }
    bool unheard = sight->in_raft && majority_us != INT64_MAX && !assess_is_recent(cluster, majority_us);
    return unheard && majority_us > sight_cut_off_us(sight) ? majority_us : sight_cut_off_us(sight);
}

int64_t sight_lease_left_us(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct lease_holder *own = &sight->node->lease;

    if (!primary)
        return 0;
    if (primary->raft_id == sight->node->raft_id)
        return lease_valid(own, cluster, sight->now_us) ? own->end_us - sight->now_us : 0;
    struct peer_report peer = sight_peer(sight, primary->raft_id);
    if (!peer.report || !peer.report->lease_valid || !token_is(peer.report->token, cluster->primary.token))
        return 0;
    return peer.report->lease_left_us > peer.age_us ? peer.report->lease_left_us - peer.age_us : 0;
}

/* Only a session ends `in_place`. Without one, a server that needs no standby is as open as its settings say. */
bool sight_is_closed(const struct node_view *node)
{
    const bool opened = node->pg.from_files && node->pg.conf_present && node->pg.conf.sync_count == 0;

    return (node->in_place && !opened) || node->pg.conf.agent_only;
}

bool sight_shows_writes(const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct report *report = sight_recent(sight, cluster_member(cluster, cluster->primary.node_id));

    if (cluster->primary.phase != PRIMARY_ACTIVE || cluster_fenced(cluster))
        return false;
    if (cluster_is_primary(cluster, sight->node->node_id) && sight_is_closed(sight->node))
        return false;
    if (!report || report->pg_state != PG_PRIMARY)
        return false;
    if (report->trouble == TROUBLE_HUNG || report->trouble == TROUBLE_READ_ONLY || report->trouble == TROUBLE_NO_XIDS)
        return false;
    return cluster->pause != PAUSE_OFF || sight_lease_left_us(sight) > 0;
}

static bool sight_hears(const struct sight *sight, uint64_t raft_id, bool with_self)
{
    if (raft_id == sight->node->raft_id)
        return with_self;
    return sight_recent(sight, cluster_member_by_raft(sight->cluster, raft_id)) != NULL;
}

/* While votes change, the Raft group has other voters than the members table. Both need a majority. */
bool sight_shows_majority(const struct sight *sight, bool with_self)
{
    const struct cluster *cluster = sight->cluster;
    const struct raft_status *raft = sight->raft;
    uint32_t voters = 0;
    uint32_t servers = 0;
    uint32_t answering = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        voters += cluster->members[i].voter && sight_hears(sight, cluster->members[i].raft_id, with_self);
    for (uint32_t i = 0; i < raft->server_count; i++) {
        if (raft->servers[i].role != RAFT_ROLE_VOTER)
            continue;
        servers++;
        answering += sight_hears(sight, raft->servers[i].raft_id, with_self);
    }
    return voters >= cluster_majority(cluster) && (servers == 0 || answering > servers / 2);
}

bool sight_has_one_release(const struct sight *sight, const struct report *own)
{
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct member *other = &sight->cluster->members[i];
        const struct report *report = other->kind == NODE_DATA ? sight_recent(sight, other) : NULL;
        if (report && (report->release.format_max != own->release.format_max ||
                       strcmp(report->release.version, own->release.version) != 0))
            return false;
    }
    return true;
}
