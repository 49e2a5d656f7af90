/*
 * instance.h - the status of a PostgreSQL instance, and the actions on it.
 *
 * This is the interface between the deciding code and the adapter (src/pg/), or the simulator's fake PostgreSQL. The
 * deciding code reads pg_status and returns a pg_action. pg_result reports how the action ended.
 */
#ifndef RAFTMGR_INSTANCE_H
#define RAFTMGR_INSTANCE_H

#include "core/data/data_loss.h"
#include "core/server/holders.h"
#include "core/server/pg_status.h"
#include "core/wal/slot_plan.h"
#include "core/wal/tail.h"

enum act_kind {
    ACT_NONE = 0,
    ACT_ADOPT = 1,         /* begin to manage a running server: own settings file, include line, auto.conf, signal */
    ACT_START_STANDBY = 2, /* start with standby.signal and `conf`; done when it accepts connections */
    ACT_START_PRIMARY = 3, /* start in place without promotion, `conf` in force from the first connection on */
    ACT_STOP = 4,          /* fast, then immediate after stop_fast_us, then SIGKILL; done when that server is gone */
    ACT_KILL = 5,          /* immediate and SIGKILL at once; done when no process is left */
    ACT_CONFIGURE = 6,     /* write `conf`, reload, done when a new connection sees it */
    ACT_DETACH = 7,        /* like CONFIGURE with upstream 0, and the WAL receiver is ended; done when none is left */
    ACT_PROMOTE = 8,       /* histories for unknown timelines below `timeline`, reload, promote, check the number */
    ACT_REWIND = 9, /* save the diverged tail, pg_rewind from `source_conninfo`, leave it stopped with standby.signal */
    ACT_CLONE = 10, /* pg_basebackup from `source_conninfo` into an empty or set-aside directory, leave it stopped */
    ACT_SLOTS = 11, /* create `slots`, carry out `slot_plan`, drop `dropped`, end `foreign_walsender` */
    ACT_CHECKPOINT = 12, /* CHECKPOINT */
    ACT_RECEIVE = 13, /* receive WAL by the upstream and slot of `conf`, in place of the server; ends after a while */
    ACT_CHECK_CLONE = 14, /* the checks of CLONE, while the server may run; changes nothing */
    ACT_REMOVE_OLD = 15,  /* remove what clones and rewinds have kept */
    ACT_TAKE_BACK = 16,   /* put the data back that an unfinished clone has set aside; reports show it as CLONE */
};

struct pg_action {
    uint64_t id; /* given by the manager; comes back in the result */
    enum act_kind kind;
    int64_t timeout_us; /* the action fails with ERR_TIMEOUT after this */
    struct pg_conf conf;
    int64_t confirm_us;   /* START: how long the running server may take to confirm its settings; 0: timeout_us */
    int64_t stop_fast_us; /* STOP: how long a fast shutdown may take */
    bool rest_archiver;   /* CHECKPOINT, STOP: the archiver begins no further file; its backlog is for the next start */
    bool hands_over;      /* CHECKPOINT, STOP: for a switchover. slots[0] is the target's */
    bool spares_short;    /* STOP: a primary first lets short work end (short_work.h) */
    bool ends_idle;       /* STOP: no client waits yet, so idle sessions may end first, and a checkpoint may follow */
    bool planned;         /* CHECKPOINT, STOP: somebody waits. What holds it up is ended (holders.h), */
    bool clients_wait;    /* and no standby but the target is waited for */
    int64_t decoders_us;  /* STOP, for an upgrade: so long the consumers of logical slots may take for the last WAL */
    bool read_end;        /* STOP: then find the end of WAL on disk; with hands_over, unless the stop was clean */
    bool ends_sessions;   /* CONFIGURE: of all clients, since one of them holds up the replay */
    bool stopped;         /* PROMOTE: the server is stopped. Start it first, as a standby with `conf` */
    struct timeline timeline;             /* PROMOTE: the reserved number. START_STANDBY, REWIND: the primary's */
    struct timeline seen;                 /* the server's own, in the status that the action was decided on */
    struct lsn position;                  /* PROMOTE: replay must have reached this before the order to promote */
    struct lsn bridge_below;              /* PROMOTE: but only if its WAL, with the tail, ends below this position */
    struct tail_wish tail;                /* PROMOTE */
    struct token token;                   /* names the directory for a diverged tail: diverged/<token>/ */
    char source_conninfo[CONNINFO_SIZE];  /* REWIND, CLONE, REMOVE_OLD: the primary, */
    bool from_standby;                    /* CLONE: or a standby that follows it */
    char primary_conninfo[CONNINFO_SIZE]; /* then the data is compared with this one, since that standby may lag */
    int32_t source_id;                    /* its node id, for people */
    char source_name[NAME_SIZE];          /* likewise; "": it is no member */
    uint64_t cluster_id;                  /* TAKE_BACK: for the identity of the data */
    uint64_t order;                       /* the `at` of the operator's order that this is done for; 0: none */
    bool discard, moves_foreign, forgets_mounts; /* CLONE, CHECK_CLONE: see enum reinit_permit */
    uint32_t accepted_loss;                      /* CLONE, CHECK_CLONE, REMOVE_OLD: see data_loss_permits() */
    bool compares_pages;                         /* CHECK_CLONE: no clone follows that would */
    bool with_diverged;                          /* REMOVE_OLD: likewise */
    struct lsn fork; /* REWIND: WAL from here on is not the primary's; 0: not known. It is only cut off if the server
                        has not applied it */
    bool may_copy;   /* REWIND: a base backup may take the place of pg_rewind because it is faster */
    struct wal_range unarchived;   /* REWIND: the archive and the primary lack these segments, so they must survive */
    bool keeps_wal;                /* START_STANDBY: the server removes no WAL until ACT_SLOTS allows it */
    struct history source_history; /* REWIND: the primary's */
    enum twin twin;                /* REWIND: how much the server's own timeline at `fork` looks like the primary's */
    uint32_t slot_count;
    char slots[MEMBERS_MAX][NAME_SIZE];
    uint32_t dropped_count;
    char dropped[MEMBERS_MAX][NAME_SIZE];   /* SLOTS: of removed nodes */
    struct connection_id foreign_walsender; /* SLOTS: a foreign connection to terminate; pid 0: none */
    bool no_backup;     /* CLONE: the last copy from a backup was of no use, so this one is of the source */
    bool last_try;      /* CLONE: if the command for a backup fails again, the source is copied */
    bool strange;       /* CLONE: the old data belongs to another PostgreSQL system: its settings files are not kept */
    bool cut_wal;       /* START_STANDBY: if pg_status.needs_wal, the WAL from `end` on is removed before the start */
    struct lsn torn_at; /* START_STANDBY: the torn record at this end of WAL is removed before the start; 0: none */
    bool new_segment;   /* CHECKPOINT: the current segment may be damaged, so the checkpoint goes into the next one */
    struct directory_id directory; /* of the present data. START_STANDBY puts its saved WAL back, and CLONE notes it */
    bool may_be_reset;    /* START_STANDBY, PROMOTE: it is known to lack WAL, so only an accepted loss can elect it */
    bool drops_histories; /* START_STANDBY: the history files of timelines of which it has no WAL are removed */
    bool once; /* CLONE: refused (ERR_REJOIN) while data set aside by an earlier clone under this token still exists */
    struct slot_plan slot_plan; /* SLOTS, START_STANDBY. The last field: see PG_ACTION_CLEARED */
};

/* A new action clears so many bytes. The rest are orders for slots, of which most are unused. */
#define PG_ACTION_CLEARED offsetof(struct pg_action, slot_plan.orders)

struct pg_result {
    uint64_t id;
    enum act_kind kind;
    int code;               /* 0 or a negative err_code */
    char text[TEXT_SIZE];   /* the error */
    bool clean;             /* STOP: ended by a fast shutdown */
    struct lsn end;         /* STOP: end of the shutdown checkpoint, where clean */
    bool unchanged;         /* REWIND, CLONE: it failed early, or had nothing to do: the data has not changed */
    bool read_wal;          /* STOP: it has come as far as reading the WAL from disk */
    bool from_backup;       /* REWIND, CLONE: the copy is not of the source */
    bool source_damaged;    /* REWIND, CLONE: the copy has failed on a page with a wrong checksum */
    struct data_loss loss;  /* what a comparison has found, if there was one. After a CLONE it is in the old data */
    struct timeline taken;  /* nothing was done: the archive (PROMOTE) or a promotion by hand (START) has this one */
    bool ended_in_recovery; /* START_STANDBY: the server stopped by itself during recovery, without an external cause */
    char held_by[HOLDERS_TEXT_SIZE]; /* CHECKPOINT, STOP, PROMOTE: what has held it up, and what became of that */
    struct tail_result tail;         /* PROMOTE */
    char removed[NAME_SIZE];         /* CONFIGURE: a setting of raftmgr that was in postgresql.auto.conf; "": none */
};

/* An errand for an operator. It leaves the server alone, so its failure is no problem of the node. */
static inline bool act_is_errand(enum act_kind kind)
{
    return kind == ACT_CHECK_CLONE || kind == ACT_REMOVE_OLD;
}

/* The name of an action for logs and status ("start standby"). */
const char *act_name(enum act_kind kind);
const char *pg_state_name(enum pg_state state);

/* Settings wait for a restart that has an effect: wal_log_hints has none beside data checksums. */
bool pg_waits_for_restart(const struct pg_status *pg);

/* What status and the commands say while pg_status.misled is set. */
#define MISLED_TEXT                                                                                                    \
    "conninfo leads to another server, and not to this node's own. Correct conninfo in raftmgr.conf, and restart "     \
    "raftmgrd"

#endif
