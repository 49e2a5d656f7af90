/* fault.h - everything that happens to a simulated cluster: by its operator (operator.c) and at random (fault.c). */
#ifndef RAFTMGR_SIM_FAULT_H
#define RAFTMGR_SIM_FAULT_H

#include "core/log/cluster.h"

struct command;
struct host;
struct moment;
struct profile;
struct world;

enum fault {
    FAULT_ISOLATE,
    FAULT_SPLIT,
    FAULT_ONE_WAY,
    FAULT_CUT_WAL,
    FAULT_CUT_PEERS,
    FAULT_BAD_NET,
    FAULT_DAEMON_CRASH,
    FAULT_DAEMON_PAUSE,
    FAULT_FREEZE,
    FAULT_POWER,
    FAULT_ALL_POWER,
    FAULT_POSTGRES,
    FAULT_ORPHANS,
    FAULT_AUTOSTART,
    FAULT_GUARD,
    FAULT_REPLAY,
    FAULT_HUNG,
    FAULT_READ_ONLY,
    FAULT_SLOW_WAL,
    FAULT_SLOW_DISK,
    FAULT_ACTIONS,
    FAULT_RECYCLE,
    FAULT_WALL_CLOCK,
    FAULT_SWITCHOVER,
    FAULT_PAUSE,
    FAULT_POLICY,
    FAULT_LEADER,
    FAULT_BY_HAND,
    FAULT_WIPE,
    FAULT_OTHER_SYSTEM,
    FAULT_CLOSED,
    FAULT_COUNT
};

/* operator.c */
void profile_draw(struct world *world);
void operator_moment(struct world *world);
/* A member whose daemon answers, or the leader; NULL: there is none. */
struct host *operator_through(struct world *world, bool leading);
bool operator_submit(struct host *through, struct command *command);

/* removal.c */
void removal_moment(struct world *world);
/* Tells the host's daemon if it was removed. If it knows that for a while, it joins again. */
void removal_visit_host(struct host *host);
/* The host goes over to another epoch, and keeps the addresses of these members. */
void removal_leave_members(struct host *host, const struct cluster *cluster);

/* replication.c: nosync, delayed and cascaded members. */
void replication_draw(struct world *world);
void replication_moment(struct world *world);
/* An operator changes the settings in `which` (enum member_setting) of this member. False: no daemon answers. */
bool replication_set(struct world *world, const struct member *member, uint32_t which, struct replication wanted);

/* sites.c: hosts at several locations. */
void sites_draw(struct world *world);
void sites_moment(struct world *world);
/* The hosts at the location of this one, as bits. All are numbers in world->hosts. */
uint32_t sites_find_hosts(const struct world *world, uint32_t host);
/* Messages between these two hosts are under way for so long, one way. */
void sites_set_distance(struct profile *profile, uint32_t one, uint32_t other, int64_t distance_us);
/* How long a message is under way between these hosts, because of the distance of their locations. */
int64_t sites_delay(struct world *world, uint32_t from, uint32_t to);

/* twins.c */
void twins_moment(struct world *world);

/* fault.c */
void fault_moment(struct world *world, const struct moment *moment);
void fault_heal(struct world *world);
/* These hosts (bits) lose their power for some time, or their connections to all others. */
void fault_lose_hosts(struct world *world, uint32_t hosts, bool power);
void fault_strike(struct host *host); /* the protocol has just reached a critical moment here */
/*
 * False during an open failover: a promotion by hand could destroy the only node with the data, and an operator would
 * then have to decide about the loss. Also false for the primary.
 */
bool fault_may_promote(const struct host *host);

#endif
