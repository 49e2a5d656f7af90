/*
 * instance.h - the status of a PostgreSQL instance, and the actions on it.
 *
 * This is the interface between the deciding code and the adapter (src/pg/), or the simulator's fake PostgreSQL. The
 * deciding code reads pg_status and returns a pg_action. pg_result reports how the action ended.
 */
#ifndef RAFTMGR_INSTANCE_H
#define RAFTMGR_INSTANCE_H

#include "core/history.h"
#include "core/module_status.h"
#include "core/wal_status.h"
#include "core/walsender.h"

enum pg_state {
    PG_UNKNOWN = 0,  /* there was no status query yet */
    PG_ABSENT = 1,   /* the data directory is missing, empty, or a clone that did not finish */
    PG_STOPPED = 2,  /* no PostgreSQL process of the directory is left */
    PG_ORPHANS = 3,  /* the postmaster is gone, but other processes of the directory still run */
    PG_STARTING = 4, /* a postmaster runs and does not accept connections yet */
    PG_STANDBY = 5,  /* runs in recovery */
    PG_PRIMARY = 6,  /* runs read-write */
};

/* Does the server listen at the address of `conninfo`? A firewall, a refused login or a name service is not asked. */
enum listening {
    LISTENING_UNKNOWN = 0,
    LISTENING_YES,
    LISTENING_NOT,        /* this host has the address, and nothing answers there */
    LISTENING_NO_ADDRESS, /* this host does not have the address, and nothing answers there */
};

/* The content of raftmgr's own settings file in the data directory. A durable rename replaces the whole file. */
struct pg_conf {
    /* upstream: node id whose conninfo stands in primary_conninfo; 0 = none (detached) */
    int32_t upstream;
    bool cascaded; /* the upstream is another standby that follows the primary under the same token */
    char upstream_conninfo[CONNINFO_SIZE]; /* as registered; the adapter adds user, application_name, passfile */
    char slot[NAME_SIZE];                  /* primary_slot_name */
    char name[NAME_SIZE];                  /* application_name: this node's name in the log; "": node_name */
    uint64_t source; /* a hash of upstream_conninfo and name: noted in the file, read back; 0: none */
    /* synchronous_standby_names: ANY sync_count (names...); sync_count 0 = empty */
    uint32_t sync_count;
    uint32_t sync_name_count;
    char sync_names[MEMBERS_MAX][NAME_SIZE];
    /* synchronized_standby_slots: the slots of these standbys, not read back */
    uint32_t sync_slot_count;
    char sync_slots[MEMBERS_MAX][NAME_SIZE];
    bool copy_slots;              /* a standby keeps copies of the primary's logical failover slots */
    uint64_t requirement_version; /* of the requirement in the log: noted in the file as a comment, read back */
    struct token token;           /* the token under which the file was written: noted and read back as well */
    bool agent_only;              /* only raftmgrd itself can connect (after a start in place: R22) */
    uint32_t apply_delay_ms;      /* recovery_min_apply_delay */
};

/* How many replication slots and walsenders other programs leave for the cluster's standbys. */
struct standby_room {
    bool known;
    int32_t slots, walsenders;
};

struct pg_status {
    enum pg_state state;
    int64_t at_us;           /* CLOCK_BOOTTIME when this status query began: it does not show later changes */
    bool stopping;           /* STARTING, STANDBY, PRIMARY: it shuts down, and may wait for its sessions to end */
    bool clean;              /* STOPPED: pg_control says "shut down" or "shut down in recovery" */
    bool was_primary;        /* it runs as a primary, or pg_control says that it did ("shut down", "in production") */
    bool unstarted_copy;     /* a backup that has not run yet: its pg_control is that of the server it was taken from */
    bool answering;          /* a new connection and a trivial query worked when last tried (STANDBY, PRIMARY) */
    bool hung;               /* the postmaster does not answer, or a commit in an open session does not return */
    int64_t answered_at_us;  /* CLOCK_BOOTTIME when the server last did both; 0 = never */
    bool write_failed;       /* PRIMARY: the write-path check failed with an error (read-only, no space, I/O error) */
    bool read_only;          /* PRIMARY: default_transaction_read_only is on for all clients */
    int32_t archive_hangs;   /* PRIMARY: the process of an archive_command that does not return; 0: none */
    bool no_xids;            /* PRIMARY: the same check found that no transaction IDs are left */
    int64_t full_since_us;   /* the data directory has been full since (CLOCK_BOOTTIME); 0: not full, or unknown */
    char problem[TEXT_SIZE]; /* why not answering or not writable, for people */
    bool login_refused;      /* the server has refused the newest connection, and `problem` says why */
    bool resting;            /* nobody has written for a while (pg/status/rest.h) */
    bool from_files;         /* STANDBY, PRIMARY: no session answers, so positions and walsenders are out of date */

    enum listening listening;
    char listening_at[NAME_SIZE + 16]; /* "192.0.2.11 port 5432", for people */

    uint64_t system_identifier;
    uint32_t version_number; /* server_version_num, 0 = unknown */
    uint32_t programs_major; /* of this host's PostgreSQL programs, 0 = unknown */
    int64_t postmaster_started_us;

    struct timeline timeline; /* of the last record on disk */
    struct history history;   /* of that timeline */
    struct lsn end;           /* PRIMARY: pg_current_wal_flush_lsn; STANDBY: greatest of flushed and replayed; STOPPED:
                                 latest checkpoint's position, a lower bound */
    bool end_final;           /* STANDBY without receiver and startup waiting for more WAL: `end` is the end of WAL on
                                 disk. STOPPED: likewise, after a clean shutdown of a primary or a STOP with read_end */
    bool needs_wal;           /* STARTING, STOPPED: a rewound or restored server needs WAL to become consistent */
    bool can_rewind_again;    /* ABSENT: a rewind was interrupted, and another one can follow */
    struct stored_wal stored; /* STOPPED, unless was_primary or needs_wal */
    struct lsn replayed;
    bool replay_paused;
    bool replay_delayed; /* STANDBY: startup waits for recovery_min_apply_delay, */
    bool replay_starved; /* or for more WAL: it has replayed all that it has found */
    bool end_hidden;     /* STANDBY, STOPPED: a delayed server does not know the end of its WAL, because ACT_RECEIVE has
                            added some, or because it has started since. ACT_STOP with read_end finds it */
    char low_parameter[NAME_SIZE]; /* replay has stopped, because this setting is lower than on the primary; "": no */
    bool receiver;                 /* a WAL receiver process is there */
    bool receiver_streaming;       /* and it streams */
    bool wal_gone;                 /* the upstream has removed WAL that this standby needs */
    char no_wal_reason[TEXT_SIZE]; /* why no WAL has come from the upstream for a while, for people */
    int64_t replay_lag_us;         /* STANDBY: age of the last replayed commit while behind, 0 when level */

    uint32_t walsender_count;
    struct walsender_status walsenders[MEMBERS_MAX];
    struct standby_room room; /* STANDBY */
    struct wal_status wal;
    struct module_status module;

    bool conf_present;                  /* raftmgr's own settings file is there and readable */
    struct pg_conf conf;                /* what it says; upstream_conninfo and name are not read back */
    char overridden[NAME_SIZE];         /* a setting of raftmgr that another program has changed; "": none */
    bool conf_loaded;                   /* a connection opened after the last write of that file has seen its values */
    char config_error[TEXT_SIZE];       /* an error in the configuration files of PostgreSQL; empty: none is known */
    bool config_kept;                   /* nevertheless the server loads settings of raftmgr */
    char pending_restart[TEXT_SIZE];    /* names of settings that wait for a restart, blank separated */
    char pending_parameters[TEXT_SIZE]; /* likewise: those of pg/files/parameters.h that the command line sets now */
    bool lowered;                       /* PRIMARY: one of these is lower in the files than in effect */
    bool can_rewind;                    /* wal_log_hints or data checksums are on */
    bool failover_slots;                /* PRIMARY: it has logical slots that standbys can copy (PostgreSQL 17) */
    char lost_slot[NAME_SIZE];          /* PRIMARY: a logical slot that no standby copies; "": none */
};

enum act_kind {
    ACT_NONE = 0,
    ACT_ADOPT = 1,         /* begin to manage a running server: own settings file, include line, auto.conf, signal */
    ACT_START_STANDBY = 2, /* start with standby.signal and `conf`; done when it accepts connections */
    ACT_START_PRIMARY = 3, /* start in place without promotion, `conf` in force from the first connection on */
    ACT_STOP = 4,          /* fast, then immediate after stop_fast_us, then SIGKILL; done when no process is left */
    ACT_KILL = 5,          /* immediate and SIGKILL at once; done when no process is left */
    ACT_CONFIGURE = 6,     /* write `conf`, reload, done when a new connection sees it */
    ACT_DETACH = 7,        /* like CONFIGURE with upstream 0, and the WAL receiver is ended; done when none is left */
    ACT_PROMOTE = 8,       /* histories for unknown timelines below `timeline`, reload, promote, check the number */
    ACT_REWIND = 9, /* save the diverged tail, pg_rewind from `source_conninfo`, leave it stopped with standby.signal */
    ACT_CLONE = 10, /* pg_basebackup from `source_conninfo` into an empty or set-aside directory, leave it stopped */
    ACT_SLOTS = 11, /* create `slots`, carry out `slot_plan`, drop `dropped`, end `foreign_walsender` */
    ACT_CHECKPOINT = 12, /* CHECKPOINT */
    ACT_RECEIVE = 13, /* receive WAL by the upstream and slot of `conf`, in place of the server; ends after a while */
};

struct pg_action {
    uint64_t id; /* given by the manager; comes back in the result */
    enum act_kind kind;
    int64_t timeout_us; /* the action fails with ERR_TIMEOUT after this */
    struct pg_conf conf;
    int64_t confirm_us;   /* START: how long the running server may take to confirm its settings; 0: timeout_us */
    int64_t stop_fast_us; /* STOP: how long a fast shutdown may take */
    bool rest_archiver;   /* CHECKPOINT, STOP: the archiver begins no further file; its backlog is for the next start */
    bool hands_over;      /* CHECKPOINT, STOP: for a switchover. source_conninfo and slots[0] are the target's */
    bool read_end;        /* STOP: then find the end of WAL on disk */
    bool stopped;         /* PROMOTE: the server is stopped. Start it first, as a standby with `conf` */
    struct timeline timeline;            /* PROMOTE: the reserved number. START_STANDBY, REWIND: the primary's */
    struct timeline seen;                /* the server's own, in the status that the action was decided on */
    bool consecutive;                    /* PROMOTE: it asks the archive for that number, and bridges skipped ones */
    struct token token;                  /* names the directory for a diverged tail: diverged/<token>/ */
    char source_conninfo[CONNINFO_SIZE]; /* REWIND, CLONE: the primary, */
    bool from_standby;                   /* CLONE: or a standby that follows it */
    struct lsn fork; /* REWIND: WAL from here on is not the primary's; 0: not known. It is only cut off if the server
                        has not applied it */
    struct history source_history; /* REWIND: the primary's */
    enum twin twin;                /* REWIND: how much the server's own timeline at `fork` looks like the primary's */
    uint32_t slot_count;
    char slots[MEMBERS_MAX][NAME_SIZE];
    struct slot_plan slot_plan; /* SLOTS */
    uint32_t dropped_count;
    char dropped[MEMBERS_MAX][NAME_SIZE];   /* SLOTS: of removed nodes */
    struct connection_id foreign_walsender; /* SLOTS: a foreign connection to terminate; pid 0: none */
    bool strange; /* CLONE: the old data belongs to another PostgreSQL system: its settings files are not kept */
    bool cut_wal; /* START_STANDBY: if pg_status.needs_wal, the WAL from `end` on is removed before the start */
    bool once; /* CLONE: refused (ERR_REJOIN) while data set aside by an earlier clone under this token still exists */
};

struct pg_result {
    uint64_t id;
    enum act_kind kind;
    int code;               /* 0 or a negative err_code */
    char text[TEXT_SIZE];   /* the error */
    bool clean;             /* STOP: ended by a fast shutdown */
    struct lsn end;         /* STOP: end of the shutdown checkpoint, where clean */
    bool unchanged;         /* REWIND, CLONE: it failed early, or had nothing to do: the data has not changed */
    struct timeline taken;  /* nothing was done: the archive (PROMOTE) or a promotion by hand (START) has this one */
    bool ended_in_recovery; /* START_STANDBY: the server stopped by itself during recovery, without an external cause */
};

/* The name of an action for logs and status ("start standby"). */
const char *act_name(enum act_kind kind);
const char *pg_state_name(enum pg_state state);

/* Settings wait for a restart that has an effect: wal_log_hints has none beside data checksums. */
bool pg_waits_for_restart(const struct pg_status *pg);

#endif
