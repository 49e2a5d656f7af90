/* border.c - see border.h. */
#include "core/leader/border.h"

#include "core/leader/leader.h"
#include "core/log/compatibility.h"

static bool border_has_old_format(const struct cluster *cluster)
{
    return format_or_newest(cluster->format) < FORMAT_OPERABLE;
}

bool border_can_roll(const struct cluster *cluster)
{
    return cluster->cluster_id == 0 || (!border_has_old_format(cluster) && !compatibility_is_old(cluster));
}

bool border_is_prepared(const struct cluster *cluster)
{
    /* A standby cluster cannot be paused. It has no lease to lose either, and its servers follow without a daemon. */
    if (border_has_old_format(cluster) && cluster_follows(cluster))
        return true;
    return border_can_roll(cluster) || cluster->pause == PAUSE_ON;
}

bool border_holds(const struct cluster *cluster)
{
    return cluster->cluster_id != 0 && (border_has_old_format(cluster) || !border_is_prepared(cluster));
}

void border_describe_step(const struct cluster *cluster, char *ret_text, size_t size)
{
    const bool first = cluster->origin == ORIGIN_FORMAT0_OPEN;

    if (border_has_old_format(cluster))
        (void)text_print(ret_text, size,
                         "this release cannot operate format %" PRIu32 ", and failover is not paused. With the earlier "
                         "release, run \"rmctl pause\"%s. Then upgrade all hosts, and unpause the cluster",
                         first ? 0 : cluster->format, first ? ", and stop PostgreSQL and its guard" : "");
    else
        (void)text_print(ret_text, size,
                         "this release lacks the behavior of compatibility = %s. Check your scripts, and with the "
                         "earlier release, run \"rmctl config set compatibility 0.6\"",
                         compatibility_name(compatibility_of(cluster)));
}

void border_observe(struct border_memory *memory, uint64_t raft_id, bool earlier, int64_t now_us)
{
    struct border_peer *place = memory->peers;

    for (struct border_peer *peer = memory->peers; peer < memory->peers + MEMBERS_MAX; peer++)
        if (place->raft_id != raft_id && (peer->raft_id == raft_id || peer->heard_at_us < place->heard_at_us))
            place = peer;
    *place = (struct border_peer){ .raft_id = raft_id, .heard_at_us = now_us, .earlier = earlier };
}

enum border_standing border_find_standing(const struct border_memory *memory, uint64_t raft_id, int64_t now_us)
{
    for (const struct border_peer *peer = memory->peers; peer < memory->peers + MEMBERS_MAX; peer++)
        if (peer->raft_id == raft_id && now_us - peer->heard_at_us < BORDER_SILENCE_US)
            return peer->earlier ? BORDER_EARLIER : BORDER_READY;
    return BORDER_UNHEARD;
}

bool border_make_entry(const struct cluster *cluster, struct command *ret_command)
{
    if (border_can_roll(cluster))
        return false;
    memset(ret_command, 0, sizeof *ret_command);
    if (border_has_old_format(cluster)) {
        ret_command->kind = COMMAND_FORMAT;
        ret_command->format = FORMAT_NEWEST;
        return true;
    }
    /* The value has no effect any more. Left in the state, it would keep out each daemon that starts after the pause.
     */
    ret_command->kind = COMMAND_POLICY;
    ret_command->format = cluster->format;
    ret_command->policy.policy = cluster->policy;
    ret_command->policy.policy.compatibility = COMPATIBILITY_0_6;
    ret_command->policy.policy_version = cluster->policy_version;
    (void)text_print(ret_command->policy.change, sizeof ret_command->policy.change,
                     "the upgrade has changed compatibility from %s to 0.6. Check your scripts: see "
                     "\"Scripts for earlier releases\" in the manual",
                     compatibility_name(compatibility_of(cluster)));
    return true;
}

uint64_t border_find_start_no(const struct cluster *cluster, uint64_t raft_id)
{
    const struct member *member = cluster_member_by_raft(cluster, raft_id);

    return member ? member->start_no : 0;
}

struct border_count {
    uint32_t voters, ready_voters, unheard, earlier;
};

/* Raft's servers count, and not the members, because a forced promotion has already left the lost ones out. */
static struct border_count border_count_servers(const struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;
    struct border_count count = { 0 };

    for (uint32_t i = 0; i < view->raft.server_count; i++) {
        const struct raft_server_status *server = &view->raft.servers[i];
        const enum border_standing standing = server->raft_id == view->raft_id
                                                  ? BORDER_READY
                                                  : border_find_standing(&view->border, server->raft_id, turn->now_us);
        count.voters += server->role == RAFT_ROLE_VOTER;
        count.ready_voters += server->role == RAFT_ROLE_VOTER && standing == BORDER_READY;
        count.unheard += standing == BORDER_UNHEARD;
        count.earlier += standing == BORDER_EARLIER;
    }
    return count;
}

bool leader_convert(struct leader_turn *turn)
{
    const struct cluster *cluster = turn->cluster;
    const struct leader_view *view = turn->view;

    if (border_can_roll(cluster) || view->imagines || cluster_distrusts(cluster, view->raft_id) ||
        border_find_start_no(cluster, view->raft_id) == 0)
        return false;
    const struct border_count count = border_count_servers(turn);
    if (count.earlier > 0 || count.ready_voters <= count.voters / 2)
        return false;
    /* Waiting for all members would block a cluster with a lost one for ever. */
    if (count.unheard == 0 || turn->now_us - view->leader_since_us >= BORDER_SILENCE_US)
        turn->plan->command_count += border_make_entry(cluster, &turn->plan->commands[turn->plan->command_count]);
    else if (view->hello)
        return false;
    leader_because(turn, WHY_FORMAT, NULL);
    return true;
}
