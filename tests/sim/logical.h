/*
 * logical.h - the failover slots of a fake PostgreSQL 17 or later, and the process that copies them to a standby.
 *
 * A slot is only a position: nothing is decoded, and no slot is invalidated. The copying process and the wait for
 * standbys follow the settings that raftmgr has written. consumers.h has the clients of these slots.
 */
#ifndef RAFTMGR_TESTS_SIM_LOGICAL_H
#define RAFTMGR_TESTS_SIM_LOGICAL_H

#include "core/server/instance.h"

#define SIMULATED_SLOTS 60 /* a set of slots fits into 64 bits */

struct host;
struct world;

enum logical_state {
    LOGICAL_ABSENT,
    LOGICAL_TEMPORARY, /* a new copy, which is usable once the primary's slot has passed `confirmed` */
    LOGICAL_PERSISTENT,
};

struct logical_slot {
    enum logical_state state;
    bool synced; /* it is a copy, or was one before a promotion */
    bool active, used;
    uint64_t confirmed;
    uint64_t saved; /* a crash sets `confirmed` back to this position */
    int64_t moved_at_us;
    int64_t read_at_us; /* when it was last active, by the host's clock */
};

struct logical_server {
    struct logical_slot slots[SIMULATED_SLOTS];
    /* The settings that the server has loaded. */
    bool copies;                                 /* sync_replication_slots */
    char awaited[MEMBERS_MAX * (NAME_SIZE + 1)]; /* synchronized_standby_slots */
    /* The copying process. */
    int64_t wakes_at_us;
    int64_t nap_us; /* 0: it has ended, and is started again at wakes_at_us */
    int64_t saved_at_us;
};

struct logical_name {
    char text[NAME_SIZE];
};

struct logical_name logical_name(uint32_t index);

/* The following functions do nothing in a run without slots. */

/* The server starts, or reloads its settings. */
void logical_load(struct host *host);
/* Lets the server copy or save its slots, if that is due. */
void logical_tick(struct host *host);
/* The server's processes are about to end. */
void logical_end(struct host *host);
/* The server stops copying, because it is promoted. */
void logical_promote(struct host *host);
/* Carries out the orders of a start or of ACT_SLOTS. */
void logical_order(struct host *host, const struct slot_plan *plan);
/* Adds the slots to a status. */
void logical_look(const struct host *host, struct pg_status *seen);
/* A rewind, a clone or a backup has replaced the data directory. None of them brings slots along. */
void logical_clear(struct host *host);

/* Returns how far the running primary may send WAL to consumers. */
uint64_t logical_find_sendable(const struct host *host);
/* Returns, as bits, the slots that an upgrade preserves: those that have confirmed all changes before the seal. */
uint64_t logical_find_drained(const struct host *host, uint64_t seal);
/* New data has replaced the old, with these slots at its end. A standby's copies remain copies. */
void logical_switch(struct host *host, uint64_t preserved, bool is_maker);

#endif
