/*
 * manager.h - one whole member as a single value, and its main cycle: observe, decide, perform, sleep until an event.
 *
 * The functions below report each event to the manager, and only note it. The caller then calls manager_turn(), which
 * decides and acts through the ports. The simulator runs this same code.
 */
#ifndef RAFTMGR_MEMBER_MANAGER_H
#define RAFTMGR_MEMBER_MANAGER_H

#include "base/err.h"
#include "core/assess/lag_limit.h"
#include "core/log/codec.h"
#include "member/ports.h"

struct manager_config {
    struct member self; /* from the node's file; raft_id from the cluster; start_no of this start */
    enum rejoin rejoin;
    int32_t disconnect_after_s;    /* child_nodes_check_interval */
    struct directory_id directory; /* found in the data directory; 0: none */
    int32_t daemon_pid;            /* for people */
    uint32_t epoch;                /* of the cluster, as this daemon knows it from its own files (R18) */
    bool removed;                  /* the cluster has removed this member: only its server is cared for */
    const struct cluster *logged;  /* what the Raft log said at the start, agreed or not; NULL: not known */
    int64_t now_us;
};

struct received_report {
    uint64_t raft_id;
    struct report report;
    int64_t at_us; /* receipt; 0: never */
};

/* Whether this node could stream from each of the others, if that became the primary: upstreams.c. */
struct upstream_trials {
    uint32_t index; /* of the member that was tried last, or is being tried */
    bool trying;
    uint64_t wanted, begun, done; /* numbers of rounds in which all others are tried at once */
    uint32_t due;                 /* members that the round has yet to try, as bits by index */
    int64_t next_at_us;
    struct upstream_failure {
        int32_t node_id; /* members move up when another one is removed: the row counts for this node only */
        uint32_t count;  /* in a row */
        char reason[TEXT_SIZE];
    } failures[MEMBERS_MAX]; /* by index of the member */
};

struct manager {
    struct ports ports;
    struct manager_config config;
    struct cluster cluster;
    struct node_view node;
    struct leader_view lead;
    struct lease_voter voter;
    struct received_report peers[MEMBERS_MAX];
    struct node_plan node_plan; /* the newest plans: for status */
    struct leader_plan leader_plan;
    struct report report;                /* the newest own report */
    uint8_t reported[MESSAGE_BYTES_MAX]; /* the newest one sent, without moving figures: shows changes */
    size_t reported_length;
    int64_t reported_at_us;
    char overridden[NAME_SIZE];           /* the setting that another program has changed; "": none */
    int64_t as_written_us;                /* when a status query last showed the settings as raftmgr wrote them */
    char problem[TEXT_SIZE];              /* the newest failed action, until one succeeds */
    char post_promote_problem[TEXT_SIZE]; /* why the command post_promote has failed; "": it has not */
    char role_change_problem[TEXT_SIZE];  /* likewise for on_role_change */
    char pooler_problem[TEXT_SIZE];       /* why a PgBouncer cannot be paused or led; "": all answer */
    char certificate_problem[TEXT_SIZE];  /* a new TLS certificate cannot be loaded, or is needed soon; "": neither */
    char http_problem[TEXT_SIZE];         /* why the address http_listen cannot be used; "": it can */
    struct upstream_trials upstreams;
    uint64_t action_id;
    int64_t refusal_at_us;            /* last event about a command that may not be proposed; 0: never */
    int64_t hello_at_us;              /* when HELLO was last proposed */
    struct lag_holder lag;            /* this server's WAL position, sent with each lease renewal */
    struct reported_lsn reported_lsn; /* the primary's WAL position, as this voter last received it */
    int64_t started_us;
    enum pg_state pg_state; /* last logged */
    bool lease_logged;
    bool leaving; /* the daemon ends: the others suspect the primary only after its lease has ended */
};

void manager_init(struct manager *manager, const struct manager_config *config, const struct ports *ports);

/*
 * Applies the next agreed command, or a whole state from a snapshot (also at start). Returns -ERR_STALE, and changes
 * nothing, if this version cannot read it. Then this member has to stop and must not skip the command: other members
 * can read it, and the states would differ from then on.
 */
int manager_apply(struct manager *manager, const uint8_t *bytes, size_t length, int64_t now_us, struct err *err);
int manager_restore(struct manager *manager, const uint8_t *bytes, size_t length, int64_t now_us, struct err *err);
/* Raft: role, leader, servers. Called on every change. */
void manager_raft(struct manager *manager, const struct raft_status *seen, int64_t now_us);
/* How a proposal ended: committed, or refused or unknown. */
void manager_proposed(struct manager *manager, uint64_t ticket, bool committed, int64_t now_us);
/*
 * Whether this raft id may open a Raft stream to this member. Members may. A raft id that is newer than all that this
 * member knows also may, while no known leader reports. A member that lags may have to receive the log from a leader
 * that it does not know yet.
 */
bool manager_admits_stream(const struct manager *manager, uint64_t raft_id, int64_t now_us);
/* A message of another daemon. It is dropped if the sender is not a member, or claims to be another member. */
void manager_message(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us);
void manager_pg_status(struct manager *manager, const struct pg_status *seen, int64_t now_us);
void manager_acted(struct manager *manager, const struct pg_result *result, int64_t now_us);
/* The result of ports.try_upstream(): why the connection failed; "": it could stream, or that is not known. */
void manager_tried_upstream(struct manager *manager, const char *reason, int64_t now_us);
/* Asks all data nodes to try the others now. Their reports show the result once trials_done has the returned number. */
uint64_t manager_ask_for_trials(struct manager *manager);
/* The guard: whether it runs, and what its page says (a restarted daemon finds it armed). */
void manager_guard(struct manager *manager, bool alive, enum guard_wish mode, int64_t kill_at_us, int64_t now_us);

/*
 * Proposes a command of an operator: fills in proposer, start number and wall clock, and proposes it or forwards it to
 * the leader. Returns 0, -ERR_NOT_LEADER when no leader is known, or -ERR_REFUSED when it may not be proposed (core/
 * proposal.h). Whether it took effect is read from the state.
 */
int manager_submit(struct manager *manager, struct command *command, int64_t now_us, struct err *err);

/* Would the state that this member knows accept the command now? 0, or -ERR_REFUSED with the reason for people. */
int manager_try(const struct manager *manager, const struct command *command, struct err *err);

/* Another member says that this one is no member any more, and that no majority needs it (manager_expels()). */
void manager_removed(struct manager *manager);
/* Whether this raft id was a member, and can never be one again. False while the Raft group may still need it. */
bool manager_expels(const struct manager *manager, uint64_t raft_id);

/*
 * The daemon is about to end, and PostgreSQL stays. Reports this to the other members, which then count the primary as
 * healthy until its lease ends. manager_turn() must not be called afterwards.
 */
void manager_farewell(struct manager *manager, int64_t now_us);

/*
 * The agreed state. Before this member's own HELLO is applied, this is only what its Raft log says. That log may lack
 * entries, and the other members may not have agreed to its newest ones. So people see this state, and no decision uses
 * it.
 */
const struct cluster *manager_known_cluster(const struct manager *manager);

/*
 * The newest report of this member, and its age; NULL: none was received. This node's own report is as new as the last
 * turn. core/assess/assess.h says whether a report is current.
 */
const struct report *manager_report_of(const struct manager *manager, const struct member *member, int64_t now_us,
                                       int64_t *ret_age_us);
/* The same, if it is recent. Without a majority, no HELLO of a restarted daemon is committed: its report is recent, and
 * never current. */
const struct report *manager_recent_report(const struct manager *manager, const struct member *member, int64_t now_us);

/* This node is the active primary, its server takes writes, and its lease is valid, or the cluster is paused. */
bool manager_serves_writes(const struct manager *manager, int64_t now_us);

/* Decides and acts. Returns when it wants to be called again at the latest (CLOCK_BOOTTIME, microseconds). */
int64_t manager_turn(struct manager *manager, int64_t now_us);

#endif
