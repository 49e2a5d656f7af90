/* net.h - the network between the hosts: net.c. */
#ifndef RAFTMGR_TESTS_SIM_NET_H
#define RAFTMGR_TESTS_SIM_NET_H

#include "core/log/codec.h"
#include "group.h"

struct moment;

enum traffic { TRAFFIC_PEER, TRAFFIC_RAFT, TRAFFIC_WAL, TRAFFIC_COUNT };

/* A message under way, once for all its copies. */
struct slot {
    uint32_t refs;
    uint64_t from;
    union {
        struct message message;
        struct raft_message raft;
    };
};

bool net_open(const struct world *world, uint32_t from, uint32_t to, enum traffic traffic);
/* How long a message is under way now. */
int64_t net_delay(struct world *world, uint32_t from, uint32_t to);
void net_send(struct host *host, uint64_t raft_id, const struct message *message);
void net_send_raft(struct host *host, const struct raft_message *message);
void net_arrived(struct host *host, const struct moment *moment);
/* Copies only the part in use. The bytes of a forwarded command go into the spare room of `to`. */
void net_copy_message(struct message *to, const struct message *from);

#endif
