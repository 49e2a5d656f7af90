/*
 * manager.h - one whole member as a single value, and its main cycle: observe, decide, perform, sleep until an event.
 *
 * The functions below report each event to the manager, and only note it. The caller then calls manager_turn(), which
 * decides and acts through the ports. The simulator runs this same code. Other parts of the daemon read
 * manager_snapshot(), and change a manager only by these functions.
 */
#ifndef RAFTMGR_MEMBER_MANAGER_H
#define RAFTMGR_MEMBER_MANAGER_H

#include "base/err.h"
#include "core/assess/lag_limit.h"
#include "core/joining/admit.h"
#include "core/log/codec.h"
#include "core/settings/in_force.h"
#include "member/ports.h"

struct manager_config {
    struct member self; /* from the node's file; raft_id from the cluster; start_no of this start */
    enum rejoin rejoin;
    int32_t disconnect_after_s;    /* child_nodes_check_interval */
    struct directory_id directory; /* found in the data directory; 0: none */
    struct archive_record archive; /* found in the state directory */
    struct trail_mark trail;       /* likewise */
    struct high_water high_water;  /* likewise */
    int32_t daemon_pid;            /* for people */
    uint32_t epoch;                /* of the cluster, as this daemon knows it from its own files (R18) */
    struct stays stays;            /* for its BEGIN_ANEW, if that epoch is newer than the log's */
    bool removed;                  /* the cluster has removed this member: only its server is cared for */
    bool pause_noted;              /* by an earlier daemon: ports.note_pause() */
    const struct cluster *logged;  /* what the Raft log said at the start, agreed or not; NULL: not known */
    struct release release;        /* zero: this one. Tests play an older release */
    int64_t now_us;
};

struct manager;

/* What others may read of a manager. The pointers are valid, and show the newest state, as long as the manager lives.
 */
struct manager_snapshot {
    const struct cluster *cluster; /* as applied; cluster_id 0 until the log says more */
    const struct node_view *node;
    const struct raft_status *raft;
    const struct assessment *members; /* as of the last turn */
    const struct lease_voter *voter;
    const struct releases *releases;
    const struct border_memory *border;
    const struct report *report;           /* the newest own report */
    const struct pg_result *failed_action; /* the newest one, until an action succeeds; NULL: none */
    const struct traits *traits;           /* of its server; NULL: it has none */
    const struct outage *outage;           /* around the newest change of the primary */
    int64_t started_us;
    int64_t leaderless_since_us; /* 0: a Raft leader is known */
    bool prepare_stop;           /* a switchover waits for manager_prepared() */
};

enum problem_source {
#define SOURCE(name, kind) SOURCE_##name,
#include "member/sources.def"
#undef SOURCE
    SOURCE_COUNT
};

/* A manager for the life of the process. It can be read and told of problems; all else needs manager_init() first. */
struct manager *manager_new(void);
void manager_init(struct manager *manager, const struct manager_config *config, const struct ports *ports);
struct manager_snapshot manager_snapshot(const struct manager *manager);

/* Sets what a person should repair at this source. This member reports it until it is replaced, or ended by "". */
void manager_problem(struct manager *manager, enum problem_source source, const char *text);
const char *manager_problem_text(const struct manager *manager, enum problem_source source);
/* Likewise what keeps clients from committing here: see service_tell(). */
void manager_hindrance(struct manager *manager, enum hindrance kind, const char *text);
/* Whether the hindrance of the disk is only named, because the disk may be busy and no client is known to suffer. */
void manager_spare_disk(struct manager *manager, bool spared);
/* Whether virtual_address is in force for this node. */
void manager_has_address(struct manager *manager, bool has);
/* Where this node's rules of pg_hba.conf and pg_ident.conf are. They are borrowed, and read in each turn. */
void manager_logins(struct manager *manager, const struct login_rules *rules);
/* Likewise the traits of its server. */
void manager_traits(struct manager *manager, const struct traits *traits);
/* Likewise whether it runs with the shared parameters. */
void manager_in_force(struct manager *manager, const struct in_force *in_force);
/* What this member's report asks and answers from now on. */
void manager_check(struct manager *manager, const struct value_check *check);
/* What it says of this node's file, and of the role's password. */
void manager_common(struct manager *manager, struct common_report common);
void manager_password(struct manager *manager, const struct password_report *password);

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
/* Whether another daemon may connect to this one. */
struct admit_answer manager_admit(const struct manager *manager, const struct admit_call *call, int64_t now_us);
/* A message of another daemon. It is dropped if the sender is not a member, or claims to be another member. */
void manager_message(struct manager *manager, uint64_t from_raft_id, const struct message *message, int64_t now_us);
/* A message of that daemon has a format below FORMAT_OPERABLE, so it runs an earlier release. */
void manager_note_earlier(struct manager *manager, uint64_t raft_id, int64_t now_us);
/* That member is an untrusted witness, by the applied state or by this member's log. */
bool manager_distrusts(const struct manager *manager, uint64_t raft_id);
/* If it is one: tells by an event and a problem what it has tried, such as "a request for a password". */
void manager_accuse(struct manager *manager, uint64_t raft_id, const char *attempt, int64_t now_us);
void manager_pg_status(struct manager *manager, const struct pg_status *seen, int64_t now_us);
void manager_acted(struct manager *manager, const struct pg_result *result, int64_t now_us);
/* What the worker's task does now, for people; and its end. */
void manager_work_progress(struct manager *manager, const char *text);
void manager_worked(struct manager *manager, const struct work_result *result, int64_t now_us);
/* The result of ports.try_upstream(): why the connection failed; "": it could stream, or that is not known. */
void manager_tried_upstream(struct manager *manager, const char *reason, int64_t now_us);
/* The result of ports.knock(), and that of ports.try_port(). */
void manager_knocked(struct manager *manager, bool answered, int64_t now_us);
void manager_tried_port(struct manager *manager, enum port_state found, int64_t now_us);
/* Somebody looks at the status here. True: that request should wait a moment, until all comparisons are up to date. */
bool manager_watch(struct manager *manager, int64_t now_us);
/* Somebody has just looked at the status on any member. */
bool manager_is_watched(const struct manager *manager, int64_t now_us);
/* Asks all data nodes to try the others now. Their reports show the result once trials_done has the returned number. */
uint64_t manager_ask_for_trials(struct manager *manager);
/* The guard: whether it runs, and what its page says (a restarted daemon finds it armed). */
void manager_guard(struct manager *manager, bool alive, enum guard_wish mode, int64_t kill_at_us, int64_t now_us);
/* A connection to another member has opened. It receives this member's report at once. */
void manager_peer_up(struct manager *manager);
/* From now on, a planned stop of the primary waits for manager_prepared(). */
void manager_await_preparations(struct manager *manager, bool holds_clients);
/* While this is set, a restart or the shutdown of the host does not stop the server. */
void manager_has_readers(struct manager *manager, bool has);
/* The preparations for a planned stop are over. refusal: why the server must not stop; NULL: it may. */
void manager_prepared(struct manager *manager, const char *refusal, int64_t now_us);
/* An operator restarts this node's PostgreSQL, and waits until until_us. */
void manager_restart_server(struct manager *manager, int64_t until_us);
/* This node holds the only vote, and starts no primary before this data node has reported; NULL: it does not wait. */
const struct member *manager_find_awaited(const struct manager *manager, int64_t now_us);
/* An operator ends that wait. */
void manager_start_alone(struct manager *manager, int64_t now_us);
/* An operator has a base backup that begins here or later. Only for a primary that has taken over the archive. */
int manager_confirm_backup(struct manager *manager, struct lsn begin, struct err *err);
/* The host shuts down: PostgreSQL is stopped, and stays so. */
void manager_host_stops(struct manager *manager);
/* Whether event_notification_command is set on this node. The other members learn that. */
void manager_notifies(struct manager *manager, bool notifies);

/*
 * Proposes a command of an operator: fills in proposer, start number and wall clock, and proposes it or forwards it to
 * the leader. Returns 0, -ERR_NOT_LEADER when no leader is known, or -ERR_REFUSED when it may not be proposed (core/
 * proposal.h). Whether it took effect is read from the state.
 */
int manager_submit(struct manager *manager, struct command *command, int64_t now_us, struct err *err);

/* Would the state that this member knows accept the command now? 0, or -ERR_REFUSED with the reason for people. */
int manager_try(const struct manager *manager, const struct command *command, struct err *err);

/* Another member says that this one is no member any more, and that no majority needs it (admit_peer()). */
void manager_removed(struct manager *manager);
/* That was by a forced promotion. stays: its standby goes on (core/joining/returning.h). */
void manager_left_behind(struct manager *manager, bool stays);

/* The daemon has been told to end, and the next one may take restart_ms to begin. The primary takes a long lease. */
void manager_leave(struct manager *manager, uint32_t restart_ms, int64_t now_us);
/* After manager_leave(): nothing is left to wait for. */
bool manager_may_end(const struct manager *manager, int64_t now_us);
/* The daemon is about to end, and PostgreSQL stays. Reports this to the other members, which then count the primary as
 * healthy until its lease ends. manager_turn() must not be called afterwards. */
void manager_farewell(struct manager *manager, int64_t now_us);

/*
 * The agreed state. Before this member's own HELLO is applied, this is only what its Raft log says. That log may lack
 * entries, and the other members may not have agreed to its newest ones. So people see this state, and it only
 * decides whether a server without a guard has to stop (core/node/gate/unguarded.h).
 */
const struct cluster *manager_known_cluster(const struct manager *manager);

/* The newest report of this member, and its age; NULL: none was received. This node's own report is as new as the last
 * turn. core/assess/assess.h says whether a report is current. */
const struct report *manager_report_of(const struct manager *manager, const struct member *member, int64_t now_us,
                                       int64_t *ret_age_us);
/* The same, if it is recent. Without a majority, no HELLO of a restarted daemon is committed: its report is recent, and
 * never current. */
const struct report *manager_recent_report(const struct manager *manager, const struct member *member, int64_t now_us);

/* This node is the active primary, its server takes writes, and its lease is valid, or the cluster is paused. */
bool manager_serves_writes(const struct manager *manager, int64_t now_us);

/* What the Raft leader would decide. That depends on state and reports alone, so each member can compute it. */
void manager_plan_as_leader(const struct manager *manager, int64_t now_us, struct leader_plan *ret_plan);

/* In place of a turn, while the daemon waits for its disk: renews the lease and reports, as the last turn has decided.
 * It may be called from within a port. It uses only the ports send, guard and event. False: the wait is too long. */
bool manager_keep_up(struct manager *manager, int64_t now_us);
/* Decides and acts. Returns when it wants to be called again at the latest (CLOCK_BOOTTIME, microseconds). */
int64_t manager_turn(struct manager *manager, int64_t now_us);

#endif
