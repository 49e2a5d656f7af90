/*
 * upgrade.h - may the cluster go over to a newer format, and what does it wait for?
 *
 * After FORMAT no older program can read the log. So each member must be heard, in the start of its daemon that its
 * last HELLO names, and no later start may be known: its HELLO could be on its way into the log.
 */
#ifndef RAFTMGR_CORE_LEADER_UPGRADE_H
#define RAFTMGR_CORE_LEADER_UPGRADE_H

#include "core/assess/assess.h"
#include "core/messages/releases.h"

struct upgrade {
    uint32_t wanted;  /* the newest format that a member is known to have; the agreed one: there is nothing to do */
    uint32_t held_at; /* the setting format_max; 0: not set */
    uint32_t older;   /* members whose program lacks the wanted format, as bits by index */
    uint32_t unheard; /* members of which that is not known now */
    uint32_t next;    /* the format to propose; 0: none */
};

/* The value of the setting format_max; 0: it is not set. */
uint32_t upgrade_held_at(const struct cluster *cluster);

struct upgrade upgrade_assess(const struct cluster *cluster, const struct assessment *members,
                              const struct releases *releases, uint64_t own_raft_id);

#endif
