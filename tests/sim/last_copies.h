/*
 * last_copies.h - faults that make a standby the last copy of something, and the checker LAST (G3.25).
 *
 * One episode runs at a time, and only in the profile that has them. No acknowledged commit is lost in any of them.
 */
#ifndef RAFTMGR_TESTS_SIM_LAST_COPIES_H
#define RAFTMGR_TESTS_SIM_LAST_COPIES_H

#include "member/ports.h"
#include "profile.h"
#include "wal.h"

struct host;

enum episode_kind {
    EPISODE_NONE,
    /*
     * The standby has replayed WAL that the primary lacks, on the primary's timeline. If it is not detached in time,
     * its receiver overwrites that WAL. It then needs a restart for a parameter, and an operator orders one too.
     */
    EPISODE_FORK,
    EPISODE_UNRECOVERABLE, /* the primary could not recover from a crash, and the standby needs a clone */
};

struct episode {
    enum episode_kind kind;
    struct host *standby, *primary;
    struct directory_id directory; /* of the standby */
    uint64_t run;                  /* of its server */
    int64_t strikes_us;            /* the receiver overwrites, or the standby's stream ends; 0: that is over */
    int64_t struck_us;             /* when that happened, by the standby's clock; 0: it has not */
    int64_t until_us;
    uint64_t fork;
    bool overwritten; /* pg_wal has other WAL after the fork than the server has replayed */
    bool has_saved;   /* the worker can put the replayed WAL back */
    uint32_t counted; /* by bit of enum reached */
};

struct saving_fake {
    enum saving task;
    int64_t ends_us;
    struct err result;
};

struct last_copies {
    bool on;
    struct episode episode;
    struct saving_fake savings[HOSTS_MAX];
};

void last_copies_draw(struct world *world);
void last_copies_moment(struct world *world);
/* Adds the ports that save WAL. */
void last_copies_add_ports(const struct host *host, struct ports *ports);
/* Adds the episode's signs to a status. */
void last_copies_look(const struct host *host, struct pg_status *seen);
/* Returns the record that pg_wal has in place of this one. */
struct wal_lookup last_copies_overlay(const struct host *host, struct wal_lookup found);
/* Returns whether the episode keeps this standby from streaming. */
bool last_copies_blocks(const struct host *host);

/* The checker: the final gate has not had to act, and this action gives up no last copy. */
void last_copies_check_plan(const struct host *host);
void last_copies_check_action(const struct host *host, const struct pg_action *action);

#endif
