/*
 * addresses.h - where the daemons of the other members are reached.
 *
 * The agreed state has the address of each member's last HELLO. That is not enough after a restart with another
 * peer_advertise. The others would go on calling the old address, so no leader would ever reach the member, and its
 * HELLO would never get into the log. Therefore the address in the greeting of a newer start counts at once. A
 * restarted daemon does not know the agreed state before a leader reaches it, so the newest addresses are also kept in
 * a file. The file also says to which number each name led, so a restarted daemon needs no name server. A node that was
 * removed, or has lost its log, asks the members at these addresses for admission.
 *
 * A member that goes on alone in a new epoch (R18) goes on calling those that it left behind. One of them may have gone
 * on alone too, and then neither is a member of the other's cluster. By these calls the two clusters meet. A node that
 * joins another epoch also goes on calling the members of its old one. Otherwise the two clusters lose each other when
 * the only node that calls is removed. Two epochs give out the same raft ids, so a member is known by both numbers.
 */
#ifndef RAFTMGR_DAEMON_ADDRESSES_H
#define RAFTMGR_DAEMON_ADDRESSES_H

#include "core/log/cluster.h"
#include "net/net.h"

#define ADDRESSES_MAX (2 * MEMBERS_MAX) /* members, and members of other epochs */

struct addresses {
    const char *directory; /* of the file: state_directory */
    uint32_t count;
    struct known_address {
        uint64_t raft_id;
        uint64_t start_no; /* of the start that named the address */
        uint32_t epoch;    /* in which it is a member, or was last */
        char address[ADDRESS_SIZE];
        char number[ADDRESS_SIZE]; /* its last IP address, with the port; "": not known, or no host name */
    } known[ADDRESSES_MAX];
};

/* Reads the file. Without one, nothing is known. */
void addresses_open(struct addresses *addresses);
/* A member's daemon greets this one, perhaps before this one knows the agreed state. True: it is reached at another
 * address than before. */
bool addresses_greeted(struct addresses *addresses, const struct net_hello *hello);
/* A member of a newer epoch greets this one. True: its address was not known, and it has to be called back. */
bool addresses_met(struct addresses *addresses, const struct net_hello *hello);
/* The agreed state has changed: takes its addresses over, except older ones, and saves the file if one is new.
 * Members of other epochs stay until the cluster has a member at their address. */
void addresses_agreed(struct addresses *addresses, const struct cluster *cluster);
/* The host name in this address led to this IP address, and a member has answered there. */
void addresses_reached(struct addresses *addresses, const char *address, const char *number);
/* Tells the network the numbers of all names. */
void addresses_recall(const struct addresses *addresses, struct net *net);
/* This node joins another cluster. */
void addresses_forget(struct addresses *addresses);
/* The address of this member; `otherwise` if none is known. */
const char *addresses_find(const struct addresses *addresses, uint32_t epoch, uint64_t raft_id, const char *otherwise);
/* Appends an address to the setting `join`, unless it is empty, is there already, or has no room. */
void addresses_append(const char *address, char *join, size_t size);
/* The same for all known addresses but those of this node. Without a raft id, only `own` tells which that is. */
void addresses_append_others(const struct addresses *addresses, uint32_t epoch, uint64_t raft_id, const char *own,
                             char *join, size_t size);

#endif
