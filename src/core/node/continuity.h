/*
 * continuity.h - decides when a missing segment is evidence against a node (G3.24).
 *
 * Normally a segment is missing because the server has recycled it, and a standby that needs it has only fallen behind.
 * But raftmgrd knows that only for WAL that it has watched. If another program has started the server, and the record
 * of the high-water mark is gone afterwards, pg_resetwal or writes to a standby would look the same. The mark notes
 * such a "blind spot" until a stream or a comparison shows that the node has the cluster's WAL.
 */
#ifndef RAFTMGR_CORE_NODE_CONTINUITY_H
#define RAFTMGR_CORE_NODE_CONTINUITY_H

#include "core/log/cluster.h"
#include "core/report.h"

/* Is stored with the high-water mark. */
struct continuity {
    int64_t server_us;     /* postmaster_started_us of the last server that a daemon has watched; 0: not known */
    struct lsn unproved;   /* see struct comparison_report */
    struct timeline blind; /* there is a blind spot on this timeline; 0: there is none */
    bool slotless;         /* the slots that should have kept that WAL were gone too */
};

/* What the daemon remembers in addition. */
struct continuity_memory {
    struct lsn judged; /* the missing record with this end has been judged */
    bool own_start;    /* this daemon has started the server that runs */
    bool suspect;
};

struct node_view;

/* Returns whether the judgement of this new status may depend on by_postmaster (struct wal_lookup), and the databases
 * must be searched for it. */
bool continuity_asks_for_start(const struct node_view *view, const struct cluster *cluster,
                               const struct pg_status *seen);
/* Keeps the result of such a search, or puts the kept one into the evidence. It holds until the end of WAL moves, as it
 * does with every run of the server. A search for each status would leave no time for the peers on a slow disk. */
void continuity_keep_start(struct node_view *view, const struct pg_status *seen, bool asked);
/* Looks for a blind spot after a status query. Returns false if that is not decided yet, so the mark must not rise. */
bool continuity_observe_status(struct node_view *view, const struct cluster *cluster);
/* Before each decision, when the other members' questions are answered: ends or confirms the doubt. */
void continuity_observe_others(struct node_view *view, const struct cluster *cluster);

/* The node has a blind spot where a slot should have kept the WAL. It does not count in an election. */
bool continuity_is_suspect(const struct node_view *view);
/* This record of another node is missing here, and lies in the blind spot. */
bool continuity_hides(const struct node_view *view, struct wal_record record);
/* The primary has removed this standby's last record, and nothing shows that it has ever had that record. */
bool continuity_doubts(const struct node_view *view, const struct cluster *cluster);

#endif
