/* pg_status.h - what the adapter observes of a PostgreSQL instance. The actions on it are in instance.h. */
#ifndef RAFTMGR_CORE_SERVER_PG_STATUS_H
#define RAFTMGR_CORE_SERVER_PG_STATUS_H

#include "core/data/copy_status.h"
#include "core/data/volume.h"
#include "core/problems/crashes.h"
#include "core/problems/lock_queue.h"
#include "core/server/module_status.h"
#include "core/server/reach_status.h"
#include "core/server/walsender.h"
#include "core/wal/history.h"
#include "core/wal/wal_status.h"

enum pg_state {
    PG_UNKNOWN = 0,  /* there was no status query yet, or the host lacks the memory or descriptors for one */
    PG_ABSENT = 1,   /* the data directory is missing, empty, or a clone that did not finish */
    PG_STOPPED = 2,  /* no PostgreSQL process of the directory is left */
    PG_ORPHANS = 3,  /* the postmaster is gone, but other processes of the directory still run */
    PG_STARTING = 4, /* a postmaster runs and does not accept connections yet */
    PG_STANDBY = 5,  /* runs in recovery */
    PG_PRIMARY = 6,  /* runs read-write */
};

/* The content of raftmgr's own settings file in the data directory. A durable rename replaces the whole file. */
struct pg_conf {
    /* upstream: node id whose conninfo stands in primary_conninfo; 0 = none (detached); below 0: see source.h */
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
    /* the slots of these standbys, not read back */
    uint32_t sync_slot_count;
    char sync_slots[MEMBERS_MAX][NAME_SIZE];
    char awaited_slots[MEMBERS_MAX * 44]; /* those that consumers of failover slots wait for; "": sync_slots */
    bool no_archive;                      /* restore_command is off; `source` differs then, and this is not read back */
    bool connects_once;           /* the server does not connect again by itself (node/roles/follower.c); read back */
    bool copy_slots;              /* a standby copies the primary's logical failover slots */
    bool keeps_copies;            /* it sends feedback for such slots, also while it does not copy them */
    uint64_t requirement_version; /* of the requirement in the log: noted in the file as a comment, read back */
    struct token token;           /* the token under which the file was written: noted and read back as well */
    bool agent_only;              /* only raftmgrd itself can connect (after a start in place: R22) */
    uint32_t apply_delay_ms;      /* recovery_min_apply_delay */
    uint64_t cloned_for;          /* this data was cloned for the reinit with this `at`: noted, read back; 0: none */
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
    bool unreadable;         /* ABSENT: a read of pg_control has failed, which says nothing about the data */
    bool was_primary;        /* it runs as a primary, or pg_control says that it did ("shut down", "in production") */
    bool signal_replaced;    /* it may have run as a primary while no daemon watched (pg/files/signal_files.h) */
    bool unstarted_copy;     /* a backup that has not run yet: its pg_control is that of the server it was taken from */
    bool answering;          /* a new connection and a trivial query worked when last tried (STANDBY, PRIMARY) */
    bool hung;               /* the postmaster does not answer, or a commit in an open session does not return */
    int64_t answered_at_us;  /* CLOCK_BOOTTIME when the server last did both; 0 = never */
    bool write_failed;       /* PRIMARY: the write-path check failed with an error (read-only, no space, I/O error) */
    bool read_only;          /* PRIMARY: default_transaction_read_only is on for all clients */
    int32_t archive_hangs;   /* PRIMARY: the process of an archive_command that does not return; 0: none */
    bool no_xids;            /* PRIMARY: the same check found that no transaction IDs are left */
    bool commit_refused;     /* PRIMARY: it failed, and not only for a lock, a cancel or a right of raftmgr's role */
    bool commits_stand;      /* PRIMARY: a commit waits for a standby, and none has ended since the query before */
    bool full;               /* PRIMARY: only reserved connections are left */
    char problem[TEXT_SIZE]; /* why not answering or not writable, for people */
    bool login_refused;      /* the server has refused the newest connection, and `problem` says why */
    bool misled;             /* conninfo leads to another server, so the state comes from the files */
    bool resting;            /* nobody has written for a while (pg/status/rest.h) */
    bool from_files;         /* STANDBY, PRIMARY: no session answers, so positions and walsenders are out of date */

    int64_t got_on_at_us;    /* hung: when its disk or processors were last busy (pg/status/progress.h); 0: never */
    int64_t worked_at_us;    /* hung: when its checkpointer last advanced; 0: never */
    uint64_t next_xid;       /* PRIMARY: one more than the newest transaction ID that has ended */
    uint64_t waiting_commit; /* PRIMARY: a number for the oldest commit that waits for a standby; 0: none does */
    bool clients_silent;     /* PRIMARY: no client backend has just been active, and none waits for a standby */
    int64_t stands_since_us; /* hung: since when the postmaster itself has neither answered nor run; 0: it does */
    int64_t committed_at_us; /* PRIMARY: a client has committed after this moment; 0: none was seen to */
    int64_t failing_at_us;   /* PRIMARY: when writing transactions were last seen to abort repeatedly; 0: never */
    uint32_t login_ms;       /* so long raftmgrd's last login took, if that is unusual; else 0 */
    enum login login;
    char login_error[TEXT_SIZE]; /* in the words of the server or of libpq */
    enum listening listening;
    char listening_at[NAME_SIZE + 16]; /* "192.0.2.11 port 5432", for people */

    enum volumes_state volumes;
    char volume_problem[TEXT_SIZE]; /* unless they are complete: the fault and its remedy, for people */
    enum volume_way volume_way;     /* what the following command does. Complete volumes may have one too */
    char volume_command[TEXT_SIZE];
    bool identity_read;           /* STOPPED: the data directory's identity was read with this status, */
    struct directory_id identity; /* and is this; 0: it has none, as a restored backup */

    uint64_t system_identifier;
    uint32_t version_number; /* server_version_num, 0 = unknown */
    uint32_t programs_major; /* of this host's PostgreSQL programs, 0 = unknown */
    int64_t postmaster_started_us;

    struct timeline timeline;                 /* of the last whole record on disk */
    struct history history;                   /* of that timeline */
    const struct history_rows *whole_history; /* all rows, if `history` has dropped some: see wal_file_history() */
    struct lsn end;           /* PRIMARY: pg_current_wal_flush_lsn, which may lie within a record; STANDBY: of the last
                                 whole record; STOPPED: latest checkpoint's position, a lower bound */
    struct lsn torn_end;      /* STANDBY, STOPPED with end_final: a record that begins at `end` is there up to here. If
                                 its timeline ends before that, the server waits for the rest for ever. 0: none */
    bool end_final;           /* STANDBY without receiver and startup waiting for more WAL: `end` is the end of WAL on
                                 disk. STOPPED: likewise, after a clean shutdown of a primary or a STOP with read_end */
    struct lsn flushed;       /* the server has flushed whole records so far, whatever its files show; 0: not known */
    struct lsn unrecoverable; /* PRIMARY: a crash recovery would need WAL here that pg_wal lacks; 0: none is known */
    bool wal_broken;          /* STOPPED, after a STOP with read_end: the WAL ends before the data is consistent */
    bool unopened;            /* STANDBY from_files: it has read all its WAL, and still accepts no connections */
    bool needs_wal;           /* STARTING, STOPPED: a rewound or restored server needs WAL to become consistent */
    bool in_backup;           /* STARTING, STOPPED: recovery has not reached the end of its backup or rewind */
    bool restore_hangs;       /* STARTING: one call of restore_command has run for a long time */
    bool restore_broken;      /* restore_command cannot run, so it is not known which WAL the archive has */
    bool can_rewind_again;    /* ABSENT: a rewind was interrupted, and another one can follow */
    enum set_aside set_aside; /* ABSENT */
    struct stored_wal stored; /* STOPPED, unless was_primary or needs_wal; STANDBY, unless it knows its end */
    struct lsn replayed;
    bool replay_paused;
    bool replay_delayed; /* STANDBY: startup waits for recovery_min_apply_delay, */
    bool replay_starved; /* or for more WAL: it has replayed all that it has found, */
    bool replay_blocked; /* or for a query that conflicts with the next record */
    bool end_hidden; /* STANDBY, STOPPED: the server does not know the end of its WAL: ACT_RECEIVE or a tail has added
                        some, or it is delayed and has started since. ACT_STOP with read_end finds it */
    char low_parameter[NAME_SIZE]; /* replay has stopped, because this setting is lower than on the primary; "": no */
    bool receiver;                 /* a WAL receiver process is there */
    bool receiver_streaming;       /* and it streams */
    bool receiver_unproved;        /* from_files: or it only tries to connect, which no session can tell */
    bool has_received;             /* STANDBY: this server has asked an upstream for WAL since its start */
    bool history_gone;             /* the upstream has answered that it lacks a history file that this standby needs */
    bool log_names_wal;            /* no_wal_reason names a file of the WAL. A local error can do that too */
    struct lsn log_segment;        /* log_names_wal: where that file begins; 0: it is no segment */
    char no_wal_reason[TEXT_SIZE]; /* why no WAL has come from the upstream for a while, for people */
    int64_t replay_lag_us;         /* STANDBY: age of the last replayed commit while behind, 0 when level */

    uint32_t walsender_count;
    struct walsender_status walsenders[MEMBERS_MAX];
    struct standby_room room; /* STANDBY */
    struct module_status module;
    struct crash crash;
    struct lock_queue lock_queue; /* STANDBY, PRIMARY, unless from_files */
    struct copy_status copy;
    uint32_t unlisted_backups;         /* that the server sends, and for which `copy` has no room */
    int64_t summarizer_fails_since_us; /* the WAL summarizer has had an error then, and has not caught up since; */
    int64_t summarizer_failed_at_us;   /* when it was last seen after one. Both 0: it works, or is off */

    bool conf_present;                  /* raftmgr's own settings file is there and readable */
    struct pg_conf conf;                /* what it says; upstream_conninfo and name are not read back */
    char overridden[NAME_SIZE];         /* a setting of raftmgr that another program has changed; "": none */
    bool conf_loaded;                   /* a connection opened after the last write of that file has seen its values */
    bool reload_unchecked;              /* the server has reloaded, and no new connection has shown the result yet */
    char config_culprit[NAME_SIZE];     /* the shared parameter that causes config_error; empty: none is known */
    char config_error[TEXT_SIZE];       /* an error in the configuration files of PostgreSQL; empty: none is known */
    bool config_kept;                   /* nevertheless the server loads settings of raftmgr */
    char pending_restart[TEXT_SIZE];    /* names of settings that wait for a restart, blank separated */
    char pending_parameters[TEXT_SIZE]; /* likewise: those of pg/files/parameters.h that the command line sets now */
    bool updated;                       /* another postgres binary is installed than the one that runs */
    char missing_library[NAME_SIZE];    /* one that the next start would preload, and that is not installed; "": none */
    char broken_library[NAME_SIZE];     /* an installed library that only that binary can load; "": none */
    bool lowered;                       /* PRIMARY: one of these is lower in the files than in effect */
    char inherited[TEXT_SIZE];          /* "name value" of one that only the command line keeps so high */
    bool has_end_command;               /* recovery_end_command is set */
    bool can_rewind;                    /* wal_log_hints or data checksums are on */
    bool failover_slots;                /* PRIMARY: it has logical slots that standbys can copy (PostgreSQL 17) */
    char lost_slot[NAME_SIZE];          /* PRIMARY: a logical slot that no standby copies; "": none */
    struct wal_status wal;              /* the last field: see wal_status_size() */
};

static inline bool pg_status_takes_queries(const struct pg_status *status)
{
    return status->answering && !status->from_files && (status->state == PG_PRIMARY || status->state == PG_STANDBY);
}

/* Sessions that wait for locks have taken the connections. */
static inline bool pg_status_is_full_of_waiters(const struct pg_status *status)
{
    return (status->full || status->login == LOGIN_FULL) && !status->from_files &&
           lock_queue_fills_server(&status->lock_queue);
}

#endif
