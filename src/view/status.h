/*
 * status.h - the facts that this node has about itself and the cluster, and simple answers from them.
 *
 * The daemon fills them in (daemon_facts()). overview.h makes everything that is shown from them. The status shows what
 * the Raft leader would decide, as computed from this node's own view.
 */
#ifndef RAFTMGR_VIEW_STATUS_H
#define RAFTMGR_VIEW_STATUS_H

#include "base/text.h"
#include "core/operate/verdict.h"
#include "core/problems/backup_watch.h"
#include "member/sight.h"

/* What this node is to the cluster. */
enum standing {
    STANDING_UNFOUNDED, /* there is no cluster yet */
    STANDING_JOINING,   /* not admitted yet */
    STANDING_LEARNER,   /* admitted, not registered */
    STANDING_MEMBER,
    STANDING_REMOVED,
    STANDING_DAMAGED, /* its Raft log has failed */
};

struct proxy_guest;

/* When the backup ended that the restore test with this `proved_us` has used. See change_note_drilled(). */
struct drilled_backup {
    int64_t proved_us, ended_us;
};

struct status_facts {
    const struct settings *settings;
    const struct manager *manager; /* cluster.cluster_id 0 until the log says more */
    uint64_t start_no;             /* number of this daemon's start */
    bool founder;                  /* this node founds the cluster, and the founding is not committed yet */
    bool member;                   /* consensus is open */
    bool down;                     /* consensus has stopped: raft_problem says why */
    bool unwritten;                /* this node has applied entries of the Raft log that are not on its disk yet */
    uint64_t term, commit_index, applied_index;
    char raft_problem[512]; /* "" where there is none */
    const char *join_problem;
    bool join_unreached;            /* that problem is a failed connection, and no refusal */
    const struct ends *http_ends;   /* of the certificate of the HTTP port; may be NULL */
    const struct ends *member_ends; /* of the certificates between the members; may be NULL */
    uint32_t failed_call_count;
    struct failed_call { /* a member's daemon that this one calls in vain */
        int32_t node_id;
        const char *address, *failure;
    } failed_calls[MEMBERS_MAX];
    const struct proxy_guest *proxies;  /* PROXIES_MAX rows (proxy_view.h); may be NULL */
    const struct backup_watch *backups; /* may be NULL */
    struct drilled_backup drilled;
    bool guard_attached, guard_armed;
    int32_t guard_pid;
    int64_t begun_us;        /* when this daemon has started */
    int64_t crashed_wall_us; /* when an earlier one has crashed or hung; 0: none has since the boot */
    int64_t now_us;
    int64_t wall_us;
};

/* The word for `state` in the status object. */
const char *standing_name(enum standing standing);
/* "4.2 s", "12 min 33 s" */
struct label status_duration(int64_t us);
/* The agreed state, or what this node's Raft log says: manager_known_cluster(). */
const struct cluster *status_cluster(const struct status_facts *facts);
/* The member that is or was last the primary. NULL in a standby cluster, which has none. */
const struct member *status_agreed_primary(const struct status_facts *facts);
/* The same facts for the rules of core/operate. */
struct sight status_sight(const struct status_facts *facts);
/* How long this node has known no Raft leader, when that is longer than an election takes; 0: it takes part. */
int64_t status_cut_off_us(const struct status_facts *facts);
/* The same, or how long it has heard from no majority of the voters, if that is longer. */
int64_t status_isolated_us(const struct status_facts *facts);
/* The others may have made decisions that this node does not know: it is isolated, or it does not get the Raft log. */
bool status_may_be_outdated(const struct status_facts *facts);
/* The assessment of a member in the last turn; NULL: the applied state does not have it. */
const struct assessed *status_assessed(const struct status_facts *facts, uint64_t raft_id);
/* This node does not hear from the member, but other members do. */
bool status_runs_unheard(const struct status_facts *facts, const struct member *member);
/* The newest report of a member, or this node's own report; NULL: there is none. *ret_age_us counts from receipt. */
const struct report *status_report(const struct status_facts *facts, const struct member *member, int64_t *ret_age_us);
/* The same, but NULL if the report is too old. */
const struct report *status_fresh(const struct status_facts *facts, const struct member *member);
/* The primary's lease is valid, or needs none while paused; as last said by it. *ret_left_us may be NULL. */
bool status_leased(const struct status_facts *facts, int64_t *ret_left_us);

/*
 * The URL of a path at a member's raftmgrd. It has the host of peer_advertise and this node's own HTTP port, because
 * each node should have the same one. Empty: this node has none.
 */
void status_http_url(const struct status_facts *facts, const struct member *member, const char *path, char *ret_url,
                     size_t size);

/*
 * The server of this node refuses all clients, although it runs as the primary. It was started in place, and its
 * standbys have not confirmed the WAL that it recovered (R22).
 */
bool status_refuses_clients(const struct manager *manager);
/*
 * Before the HELLO of this start, which needs a majority: this node's server goes on as the primary in a pause. The log
 * and the guard's page must both say so.
 */
bool status_goes_on_paused(const struct manager *manager);

enum writes { WRITES_NO, WRITES_YES, WRITES_UNKNOWN };
/*
 * Whether the cluster accepts writes. A node that is cut off does not know it. Nobody knows it while failover is paused
 * and the primary's daemon does not answer, because its PostgreSQL then goes on. Nor does a node know it that has lost
 * only its own link to the primary.
 */
enum writes status_writes(const struct status_facts *facts);
/* What the Raft leader would decide, as computed from this node's view. */
void status_plan(const struct status_facts *facts, struct leader_plan *ret_plan);

#endif
