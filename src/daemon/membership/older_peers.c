/* older_peers.c - see older_peers.h. */
#include "daemon/membership/older_peers.h"

#include "base/text.h"

void older_peers_note_state(struct net *net, const struct cluster *cluster)
{
    if (net && cluster->origin != ORIGIN_LATER)
        net_keep_apart(net);
}

bool older_peers_admit(struct net *net, const struct net_hello *hello, char *ret_reason, size_t size)
{
    /* A node that has just joined has no log yet. It learns from the members how to greet them. */
    if (hello->apart)
        net_keep_apart(net);
    if (hello->apart || !net_is_apart(net))
        return true;
    (void)text_print(ret_reason, size,
                     "this raftmgrd is too old for the other node, which runs version %s: upgrade this node",
                     RAFTMGR_VERSION);
    return false;
}
