/*
 * check.h - the guarantees of docs/guarantees.md as checkers. They see the whole world, true time included, and stop
 * the run at the first violation. The violation is named after the guarantee:
 *
 *   G1      two valid leases at one instant; two writers; a writer past its lease's end
 *   GATE    only the final gate has prevented a promotion, or a start as primary
 *   G2      a promotion or start without a committed permission; a token that goes back; a token or timeline used twice
 *   G3      an acknowledged commit that the present primary lacks, or that its requirement does not cover
 *   ALARM   a node says that it keeps lost commits, and none is lost; a loss is silent, or its last copy goes (alarm.h)
 *   LAST    a standby that may never start again is stopped, or a last copy is rewound or cloned;
 *           the final gate has had to prevent that (last_copies.h)
 *   SOUND   a rewind, a rebuild or a cleanup destroys the only sound copy of a table without a code (tables.h)
 *   READ    a commit that readers saw on a primary, and that the next primary lacks
 *   G4      with durability=async, a failover that loses more than maximum_lag_on_failover, counted from the position
 *           that the primary reported last; a node that returns gives up WAL of which no operator was told
 *   G5      a switchover that loses a commit, or does not end within its deadline;
 *           a scheduled one runs twice or late (jobs.c)
 *   G7      PostgreSQL started on an unfinished directory;
 *           an ordered clone runs twice, or gives up data that a failover may need (reinit.c)
 *   G8      a restore from a backup and its archive lacks an acknowledged commit, though the operator does what status
 *           says; a node removes a segment that the archive lacks (restore.c)
 *   G11     a standby cluster has a writer, connects to a source that lacks its WAL, or gives up WAL or its last copy
 *           unasked; its promotion loses WAL, or passes as planned without the source's last record (check_source.c)
 *   G12     the primary lacks a failover slot, or WAL that its consumer has received, and status does not name that
 *           slot (check_slots.c)
 *   UNFIT   a node that sorts differently, or lacks a database, is elected without an operator (unfit.c)
 *   ROOM    a disk stays full of WAL that nobody needs (restore.c)
 *   GEN     a server runs on files that another generation, or the worker, has changed or still has (check_change.c)
 *   SEAL    an upgrade lacks an acknowledged commit; a standby builds away from the seal
 *   COPIES  a change is committed while a node that nobody left out has no durable candidate
 *   BACK    after a restore, a primary has WAL beyond the target; no node has the old data before FINISH
 *   LIVE    after healing: no primary, a standby that does not stream, an open operation or change, no acknowledgement
 *   CALM    a healthy cluster replaces its primary
 *   ROLL    `rmctl restart --all` in a healthy cluster stalls, or takes two servers away at once (planned.c)
 *   ADVICE  status names a command that is not known, is refused or changes nothing (advice.h)
 *   CLAIM   "one more failure: survivable" was not true, or a whole cluster does not say so (claim.c)
 *   OUTAGE  while one fault lasts, clients do not commit again within a fixed limit (lasting.h)
 *   TRUTH   meanwhile, the first line of status contradicts the clients
 *   REMEDY  meanwhile, status keeps printing a command that cannot help, or none where one would (remedies.h)
 *   CAUSE   meanwhile, status names the wrong member for packet loss, or none (one_sided.c)
 *   WAIT    meanwhile, status names no row of wait.def, or one whose limit has passed (waits.h)
 *   STALE   a server with the fence module answered without a lease, or after its successor had opened (module.c);
 *           a reader on an open connection missed a commit that a successor had acknowledged (reader.c)
 *   TRUST   an untrusted witness learns a secret, or its command takes effect; an honest one is accused (untrusted.c)
 *   PROXY   while the newest primary serves, a proxy ends its sessions, keeps those of another, or holds new ones
 *   STATE   two nodes differ after the same entry
 *   FORMAT  a newer format is written before every member can read it (versions.c)
 *   RAFT    the simulator's own small Raft is wrong
 *   CIRCLE  time stands still
 */
#ifndef RAFTMGR_SIM_CHECK_H
#define RAFTMGR_SIM_CHECK_H

#include "alarm.h"
#include "core/node/decide.h"
#include "excuses.h"
#include "server.h"

/* The names above. A checker that is not listed cannot report, and one that is listed needs a planted bug. */
#define CHECKERS                                                                                                       \
    "G1", "GATE", "G2", "G3", "ALARM", "LAST", "SOUND", "READ", "G4", "G5", "G7", "G8", "G11", "G12", "ROOM", "GEN",   \
        "SEAL", "COPIES", "BACK", "LIVE", "CALM", "ROLL", "ADVICE", "CLAIM", "OUTAGE", "TRUTH", "WAIT", "STALE",       \
        "TRUST", "REMEDY", "CAUSE", "UNFIT", "PROXY", "STATE", "FORMAT", "RAFT", "CIRCLE"

#define THAW_LATE_US 100000            /* after a thaw, PostgreSQL may run for so long before the guard does */
#define UNDERWAY_BYTES UINT64_C(20000) /* the WAL that a healthy standby has yet to receive */
#define CHECK_HOSTS 8
#define TOKENS_MAX 1024
#define INDEXES_MAX 16384
#define TERMS_MAX 4096
#define UNMANAGED_US (INT64_C(86400) * 1000000) /* "lease" of a server before raftmgr manages it */

/* Rare states that a checker needs. A search counts them, to show that it has reached them. */
enum reached {
    REACHED_SLOT_KEPT, /* these three count each slot once for each new primary */
    REACHED_SLOT_LOST,
    REACHED_SLOT_AHEAD,
    REACHED_COPYING_STOPS,
    REACHED_SLOT_ADVANCED,
    REACHED_FRAGILE, /* these count once for each episode of last_copies.c */
    REACHED_MENDED,
    REACHED_FORKED,
    REACHED_LAST_WAL,
    REACHED_REWIND_HELD, /* these three are those of tables.c */
    REACHED_ORDER_HELD,
    REACHED_LOSS_CONFIRMED,
    REACHED_COUNT
};

struct check {
    bool failed;
    char name[16];
    char text[512];
    int64_t at_us;
    uint64_t moments, messages, cranks, writes, acks, promotions, restarts, faults;
    uint64_t gaps[GAP_COUNT], reached[REACHED_COUNT];
    struct alarm alarm;
    uint64_t commands[COMMAND_COUNT]; /* applied with effect */
    uint64_t node_why[WHY_COUNT], leader_why[WHY_COUNT];
    enum why last_node_why[CHECK_HOSTS], last_lead_why[CHECK_HOSTS];
    int64_t lease_until_us[CHECK_HOSTS];  /* true time; held now until then */
    uint32_t lease_boot[CHECK_HOSTS];     /* by the daemon of this boot of the host */
    int64_t lease_end_us[CHECK_HOSTS];    /* true end of the longest it ever had; 0: never any */
    uint64_t token_seen[CHECK_HOSTS];     /* newest token that this node ever applied */
    uint64_t stopped_at[CHECK_HOSTS];     /* version it had applied when its PostgreSQL last ended */
    bool unguarded[CHECK_HOSTS];          /* guard and daemon died together, and no guard has had a lease since */
    int64_t logged_pause_us[CHECK_HOSTS]; /* when its daemon last had no HELLO, and a pause in its log */
    int32_t present;                      /* last host that became writable, under the newest token; -1: none */
    uint64_t present_token;
    int64_t disturbed_us; /* of the newest fault */
    int64_t last_ack_us;
    uint32_t last_ack_host;
    uint64_t told_lsn[CHECK_HOSTS]; /* position that it reported when it last renewed its lease */
    bool async;                     /* the cluster was asynchronous at some time: G3 does not apply */
    int64_t switchover_until_us;    /* an undisturbed switchover must be over by then; 0: none */
    int32_t token_owner[TOKENS_MAX];
    uint32_t token_timeline[TOKENS_MAX];
    bool timeline_used[TIMELINES_MAX];
    uint64_t leader_of[TERMS_MAX];
    uint32_t directory_count; /* every identity that a data directory ever had, with its host */
    struct {
        struct directory_id directory;
        uint32_t host;
    } directories[512];
    uint32_t epoch; /* newest one that has begun: hosts of older epochs do not count in the log */
    uint64_t reference_index;
    uint32_t committed[INDEXES_MAX]; /* entry by index, + 1 */
    uint64_t hashes[INDEXES_MAX];
    uint64_t blanked_hashes[INDEXES_MAX];
    struct cluster reference; /* the log, applied as soon as any host has applied it */
};

void check_begin(struct world *world);
void check_end(struct world *world);
void check_fail(struct world *world, const char *name, const char *format, ...) PRINTF_LIKE(3, 4);
/* The host has just thawed, or has lost guard and daemon together: its server may outlive its lease. */
bool check_is_excused(const struct host *host);

void check_leader(const struct host *host);
void check_before_apply(struct host *host, uint64_t index, uint32_t entry);
void check_applied(struct host *host, uint64_t index);
void check_restored(struct host *host, uint64_t index);
void check_daemon_started(struct host *host);
/* This host has just become its own only voter, in a new epoch: all entries of its log are agreed now. */
void check_made_alone(const struct host *host);
void check_cranked(struct host *host);
/* A lease renewal is sent to one voter. */
void check_asked(struct host *host, const struct lease_ask *ask);
void check_guard(const struct host *host);
void check_promote(struct host *host, const struct pg_action *action);
void check_start(struct host *host, bool as_primary);
void check_promoted(struct host *host, uint32_t timeline);
void check_writable(struct host *host);
void check_stopped(struct host *host);
void check_wrote(struct host *host);
/* This host's data directory now has this identity. */
void check_directory(struct host *host, struct directory_id directory);
/* The server of a replaced host continues elsewhere, with the data directories that it had. */
void check_left_behind(struct host *host, const struct host *former);
void check_acked(struct host *host, struct wal commit);
/* A fast shutdown has ended the wait of this commit, so other sessions could read it for a moment. */
void check_shown(struct host *host, struct wal commit);
/* The standby has WAL from a promotion by hand of this upstream, and no daemon has attached it since the election. */
bool check_excuses_twin(const struct host *host, const struct host *upstream);
void check_attached(struct host *host, struct host *upstream);
void check_data_lost(struct host *host);
/* A majority was lost with its disks. No later rewind is to blame for the commits that only they held. */
void check_disks_lost(struct world *world);
/* This host is primary now. Finds acknowledged commits that it lacks, and checks whether their loss is allowed. */
void check_loss(struct host *host);
/* A fault has just happened: a switchover under way no longer has to end in time. */
void check_disturbed(struct world *world);
/* The members vote that should, in the members table and in the Raft group. */
bool check_votes(const struct world *world);
/* True when the cluster is as it should be at rest; else *ret_why says what is missing. */
bool check_at_rest(struct world *world, char *ret_why, size_t size);
/* claim.c. After the end of a run: loses one more host, if the cluster says that it survives that. */
void check_claim(struct world *world);
/* The cluster is at rest. It must say "survivable" if it has three voters, and its data nodes are alike. */
void check_whole_claims(struct world *world);

#endif
