/*
 * tables.h - a table is damaged on one node without anybody noticing, and the checker SOUND (G3.26).
 *
 * The fake worker knows which copies are sound, and asks the real gate. An operator rebuilds and cleans up at random,
 * and sometimes gives the code that status shows. One episode runs at a time, and only in the profile that has them.
 */
#ifndef RAFTMGR_TESTS_SIM_TABLES_H
#define RAFTMGR_TESTS_SIM_TABLES_H

#include "profile.h"

struct host;

struct tables {
    bool on;
    uint32_t episode; /* counts them */
    int64_t until_us; /* then the operator repairs the table; 0: no episode runs */
    struct {
        bool damaged;
        bool old_is_sound; /* a clone has set a sound copy aside */
        bool confirmed;    /* the operator has given the code for this node in this episode */
    } hosts[HOSTS_MAX];
};

void tables_draw(struct world *world);
void tables_moment(struct world *world);
/* The comparison of the host's running action, whose result gets the finding. `source` is NULL for a cleanup. */
bool tables_permit(struct host *host, const struct host *source);
/* The action gives the data up, or sets it aside. This is the checker. */
void tables_give_up(struct host *host);
/* The host has become a copy of the source. */
void tables_take(struct host *host, const struct host *source);

#endif
