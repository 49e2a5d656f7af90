/*
 * sync_set.h - the synchronous standbys while a primary is active (R1, R2, R6 to R8). Which requirement should there
 * be? Has the primary put the newest requirement into effect, so that the older one can end?
 */
#ifndef RAFTMGR_CORE_ASSESS_SYNC_SET_H
#define RAFTMGR_CORE_ASSESS_SYNC_SET_H

#include "core/assess/assess.h"
#include "core/log/cluster.h"
#include "core/messages/report.h"

/*
 * On the leader: the requirement that the primary should have now. A standby that the newest requirement names stays
 * until it is lost. Another standby enters once it streams and has caught up with the primary. Returns true and fills
 * *ret_requirement (version and token left zero) if it differs from the newest requirement in the log.
 */
bool sync_set_wanted(const struct cluster *cluster, const struct assessment *assessment,
                     struct requirement *ret_requirement);

/*
 * With synchronous_locations = other: this member is at the location of `primary`. Such a standby confirms commits only
 * while too few standbys at other locations can.
 */
bool sync_set_is_near(const struct cluster *cluster, const struct member *primary, const struct member *member);
/* The newest requirement names such a standby. */
bool sync_set_names_near(const struct cluster *cluster);
/* With durability = strict, and with `primary` as the primary: the confirmations of this standby count. */
bool sync_set_strict_counts(const struct cluster *cluster, const struct member *primary, const struct member *member);
/* With durability = strict: S does not name this standby, but would if too few of its own confirmed commits. */
bool sync_set_strict_may_add(const struct cluster *cluster, const struct member *member);

/*
 * The primary has had no confirmation from this standby for failure_timeout. The standby's daemon may still report that
 * it receives WAL, because only its disk or its WAL receiver hangs.
 */
bool sync_set_is_silent(const struct cluster *cluster, const struct assessed *row);
/* The primary does not send its newest WAL to this standby yet. to_confirm: or S cannot take it in yet. */
bool sync_set_catches_up(const struct cluster *cluster, const struct assessed *row, const struct report *primary,
                         bool to_confirm);
/* A standby of S says that its server is down, and the primary's current report does not show that yet. */
bool sync_set_awaits_primary(const struct cluster *cluster, const struct assessment *assessment);

/* On the primary: the progress of the change to the newest requirement. Zero-initialised; one for each daemon. */
struct sync_progress {
    uint64_t version;       /* the requirement that is being put into effect */
    uint64_t settled;       /* the newest version whose change is complete */
    bool effective;         /* every walsender has shown that it uses the new settings */
    struct lsn position;    /* a position that was written after that; k of S must flush it */
    bool checkpoint_needed; /* the old k was 0: backends begin to wait only after the checkpointer saw the reload */
    bool checkpoint_done;
    uint32_t replied_count; /* walsenders' replies when the settings were first seen loaded */
    struct {
        int32_t pid;
        int64_t started_us;
        int64_t replied_us;
        uint32_t changes;
    } replied[MEMBERS_MAX];
};

/*
 * Updates the progress from one status of the primary. `settled` becomes the newest version when the change is
 * complete: all walsenders use the new settings, and k of S have flushed a position that was written after that.
 */
void sync_set_observe(struct sync_progress *progress, const struct cluster *cluster, const struct pg_status *seen);

/*
 * This walsender uses the member's name. Does it really belong to the member? Then it holds the member's slot. A slot
 * admits one connection. A server that the node had before it joined again does not know the name of the new slot.
 */
bool sync_set_is_own(const struct member *member, const struct walsender_status *walsender);
/*
 * A foreign connection: PostgreSQL counts it as a member's because of its name, but it does not hold the member's slot.
 * It would acknowledge WAL that the member lacks, or count twice (R7). NULL: none. Borrowed from *seen.
 */
const struct walsender_status *sync_set_foreign(const struct cluster *cluster, const struct pg_status *seen);
/* The newest requirement names a readmitted node, and its former server still streams through the former slot. */
bool sync_set_names_former(const struct cluster *cluster, const struct pg_status *seen);

/* Fills in the synchronous standbys that this node's server must have in its settings: the newest {S, k}, as names. */
void sync_set_conf(const struct cluster *cluster, int32_t self_node_id, struct pg_conf *conf);

/*
 * No member has been a synchronous standby since the founding. Until one is, the founder's server keeps the synchronous
 * standbys that it had: they may be nodes that have not moved to raftmgr yet.
 */
bool sync_set_is_inherited(const struct cluster *cluster);
/*
 * Puts those into *conf. Before the server is adopted, they are the connected standbys that its own setting names, and
 * seen->conf.sync_count says for how many a commit waits. Afterwards the settings file has them.
 */
void sync_set_inherit(const struct pg_status *seen, struct pg_conf *conf);

#endif
