/*
 * server.h - a fake PostgreSQL: WAL, timelines, streaming, synchronous commit, starts and stops, as far as the protocol
 * depends on them, with the traps of the real one (R4 to R9).
 *
 * WAL is a tree of branches. Each start of a server as a primary makes a branch of its own, so that two servers which
 * wrote different things at the same position of the same timeline number stay different here, even where PostgreSQL
 * could not tell. A data directory holds one branch up to an end, and its ancestors up to where it forked.
 */
#ifndef RAFTMGR_SIM_SERVER_H
#define RAFTMGR_SIM_SERVER_H

#include "core/server/instance.h"
#include "damage.h"
#include "logical.h"
#include "module.h"
#include "torn.h"
#include "wal.h"

#define BRANCHES_MAX 1024
#define SENDERS_MAX 12
#define CLIENTS 2
#define CHECKPOINT_RECORD 114
#define FIRST_WAL_END 0x3000000
#define SYSTEM_OWN 7u
#define SYSTEM_OTHER 8u
#define TIMELINES_MAX 2048 /* numbers whose history files are kept track of */

struct host;
struct world;
struct moment;

/* synchronous_standby_names as one process has it: ANY k of hosts by bit. */
struct sync_set {
    uint32_t k;
    uint32_t names;
};

struct sender {
    bool used, streaming, diverged, in_flight;
    uint64_t connection;
    uint32_t to;
    int32_t pid;
    int64_t started_us, replied_us, received_us;
    uint64_t flushed;
    uint64_t whole;      /* the newest `flushed` that is not within a torn record */
    uint64_t asked_at;   /* the standby has asked from here, beyond its fork (torn.h); 0: it has not */
    bool reload_pending; /* it was signalled and has not read the settings yet */
    uint32_t replies;    /* taken in since then */
    struct sync_set view;
    char slot[NAME_SIZE];
};

struct receiver {
    bool running;
    bool beside; /* it is pg_receivewal (ACT_RECEIVE): the server does not know of it */
    uint64_t connection;
    uint32_t from;
    uint64_t asked_at; /* as in its sender */
    int64_t received_us;
};

enum server_state { SERVER_DOWN, SERVER_STARTING, SERVER_STANDBY, SERVER_PRIMARY, SERVER_STOPPING };

/* What hangs: logins only, while open sessions go on; the disk, so that no commit returns and no shutdown ends; all. */
enum hang { HANG_LOGINS, HANG_DISK, HANG_WHOLLY, HANG_COUNT };

/* pg_upgrade has the data directory: without standby.signal, and later without its control file. */
enum lent { LENT_NO, LENT_RUNS, LENT_RENAMED };

struct client {
    uint64_t waits_for; /* end of its commit; 0: none */
    int32_t branch;
    int64_t since_us;
};

struct server {
    /* the data directory */
    uint64_t system; /* identifier; an upgrade makes another one */
    uint32_t major;
    enum lent lent;
    bool present, incomplete;
    bool by_rewind;     /* a rewind has made it incomplete, so another one can follow */
    uint64_t oldest;    /* WAL before this position is removed */
    bool lacks_history; /* with wal_gone: what the upstream lacks is a history file */
    bool wal_gone;      /* the upstream has said that it no longer has the WAL that this standby needs */
    struct wal wal;     /* up to the last whole record */
    struct torn torn;   /* behind it */
    struct wal needs;   /* after a rewind: recovery must come so far before the server is consistent; end 0: it is */
    bool clean, was_primary, signal;
    bool cut_off;              /* settings_file_cut_off() */
    uint32_t control_timeline; /* of the newest checkpoint, which pg_rewind takes for that of the server */
    uint64_t checkpoint;
    bool conf_present;
    struct pg_conf conf;
    uint64_t conf_no; /* counts writes of the file */
    uint64_t histories[TIMELINES_MAX / 64];
    uint32_t slot_count;
    char slots[MEMBERS_MAX][NAME_SIZE];
    struct logical_server logical;
    /* its processes */
    enum server_state state, stopping_from;
    bool starting_primary, promoting, by_hand;
    bool bridged; /* the next promotion takes the skipped numbers into its history */
    bool module;  /* the fence module is in force */
    struct module_page page;
    uint64_t run; /* counts starts and ends */
    int64_t started_us;
    bool orphans, orphans_write; /* only those of a primary write. Those of a standby prevent a start */
    uint64_t loaded_no;
    int32_t upstream;
    char slot[NAME_SIZE];
    struct sync_set sync;
    int64_t apply_delay_us;
    bool agent_only;
    bool defined; /* commits wait: the checkpointer has told the backends so */
    uint64_t replayed;
    int64_t delayed_until_us; /* replay has come to the end of WAL then (apply_delay_us) */
    bool replaying, attaching;
    bool tried_source;    /* it has tried to connect to the source since it read its settings */
    bool received;        /* a receiver has run since the start: its flushed position is known */
    bool needs_clone;     /* the upstream no longer has the WAL that ACT_RECEIVE asked for */
    uint64_t added_from;  /* ACT_RECEIVE has added WAL from here on, which the server has not seen yet; 0: no */
    uint64_t tail_from;   /* likewise for a tail, until the server ends */
    struct wal late_tail; /* PLANT_TAIL_LATE */
    struct receiver receiver;
    struct sender senders[SENDERS_MAX];
    struct client clients[CLIENTS];
    uint64_t shutdown_end;
    int64_t answered_us;   /* host's clock */
    int64_t stale_read_us; /* when it last answered a stale read; 0: never */
    /* faults, until these true moments */
    enum hang hang;              /* until hung_until_us */
    bool disk_works;             /* HANG_DISK: it completes writes, though no commit returns */
    bool session;                /* the daemon has had a session since the server started */
    bool end_read;               /* pg_waldump has found the end of WAL since the server stopped */
    bool closed;                 /* its data makes it refuse all logins, also after a restart, */
    bool closed_database;        /* as a primary too: raftmgrd's database is gone. A lock ends with a promotion */
    int64_t closed_until_us;     /* then the operator repairs it on the primary, and standbys receive that */
    int64_t no_address_until_us; /* the host lacks the address of its conninfo */
    /* Faults of the host (core/problems/hindrance.h). */
    bool memory_broken;           /* each new session of this run fails */
    int64_t no_library_until_us;  /* likewise, and no restart helps */
    int64_t no_link_until_us;     /* of the card for the virtual address */
    int64_t no_announce_until_us; /* the host cannot add that address, which only a primary finds out */
    bool localhost_only;          /* listen_addresses does not name that address */
    bool deaf;                    /* for one of these reasons, the running server has no socket there */
    int64_t hung_until_us, read_only_until_us, replay_stuck_until_us, slow_until_us;
};

/* wal.c */
void histories_add(struct server *server, uint32_t timeline);
bool histories_has(const struct server *server, uint32_t timeline);

/* server.c: processes */
void server_start(struct host *host, bool as_primary);
void server_stop_fast(struct host *host);
void server_kill(struct host *host, bool leave_orphans);
void server_promote(struct host *host, bool by_hand);
void server_load(struct host *host);
void server_restore_signal(struct host *host); /* signal_files_restore_standby() */
void server_place_signal(struct host *host);   /* standby.signal, beside a running primary too */
void server_write_conf(struct host *host, const struct pg_conf *conf);
bool server_runs(const struct server *server);
/* No session can tell anything about this running server. */
bool server_mute(const struct host *host);
bool server_fails_sessions(const struct host *host);
/* Why the host cannot have the virtual address; "": it can. */
const char *server_address_problem(const struct host *host);
enum listening server_listening(const struct host *host);
bool server_writable(const struct host *host);
bool server_hangs(const struct host *host, enum hang hang);
/* After a rewind the data directory still lacks WAL without which the server does not accept connections. */
bool server_needs_wal(const struct host *host);
/* It was interrupted in a rewind since the host has booted. */
bool server_can_rewind_again(const struct host *host);
void server_started(struct host *host, const struct moment *moment);
void server_stopping(struct host *host, const struct moment *moment);
void server_promoted(struct host *host, const struct moment *moment);
void server_replayed(struct host *host, const struct moment *moment);
void server_defined(struct host *host, const struct moment *moment);
void server_client(struct host *host, const struct moment *moment);

/* look.c */
void server_look(struct host *host, struct pg_status *ret_seen);

#endif
