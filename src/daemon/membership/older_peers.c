/* older_peers.c - see older_peers.h. */
#include "daemon/membership/older_peers.h"

#include "base/text.h"

#define REMEMBER_US INT64_C(5000000) /* a daemon that is refused calls again within a second */

void older_peers_note_state(struct net *net, const struct cluster *cluster)
{
    if (net && cluster->origin != ORIGIN_LATER)
        net_keep_apart(net);
}

/* The row of this member, or else the one that was used longest ago. */
static struct older_peer *older_peers_find(struct older_peers *peers, uint64_t raft_id)
{
    struct older_peer *oldest = peers->callers;

    for (struct older_peer *row = peers->callers; row < peers->callers + MEMBERS_MAX; row++) {
        if (row->raft_id == raft_id)
            return row;
        if (row->called_at_us < oldest->called_at_us)
            oldest = row;
    }
    return oldest;
}

bool older_peers_admit(struct older_peers *peers, struct net *net, const struct net_hello *hello, int64_t now_us,
                       char *ret_reason, size_t size)
{
    struct older_peer *row = older_peers_find(peers, hello->raft_id);

    /* A node that has just joined has no log yet. It learns from the members how to greet them. */
    if (hello->apart)
        net_keep_apart(net);
    if (hello->apart && row->raft_id == hello->raft_id)
        row->called_at_us = 0;
    if (hello->apart || !net_is_apart(net))
        return true;
    *row = (struct older_peer){ .raft_id = hello->raft_id, .called_at_us = now_us };
    (void)text_print(ret_reason, size,
                     "this raftmgrd is too old for the other node, which runs version %s: upgrade this node",
                     RAFTMGR_VERSION);
    return false;
}

void older_peers_turn(const struct older_peers *peers, struct net *net, struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    char names[TEXT_SIZE / 2] = "";
    char text[TEXT_SIZE] = "";
    uint32_t count = 0;

    older_peers_note_state(net, manager_snapshot(manager).cluster);
    for (const struct older_peer *row = peers->callers; row < peers->callers + MEMBERS_MAX; row++) {
        const struct member *member = cluster_member_by_raft(cluster, row->raft_id);
        if (!member || row->called_at_us == 0 || now_us - row->called_at_us > REMEMBER_US)
            continue;
        (void)text_append(names, sizeof names, count++ > 0 ? ", " : "");
        (void)text_append(names, sizeof names, member->name);
    }
    if (count > 0)
        (void)text_print(text, sizeof text,
                         "%s %s an older version of raftmgr, which cannot work with this one: install version %s there",
                         names, count == 1 ? "runs" : "run", RAFTMGR_VERSION);
    manager_problem(manager, SOURCE_OLDER_PEERS, text);
}
