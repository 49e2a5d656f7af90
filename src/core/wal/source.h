/*
 * source.h - the source of a standby cluster: a server or a WAL archive that this cluster follows but does not manage.
 *
 * Each data node asks the source itself. The node writes a question, raftmgr-worker takes a look, and source_judge()
 * says what the look means. log/following.h has the agreed state, and node/roles/follower.c the consequences.
 */
#ifndef RAFTMGR_CORE_WAL_SOURCE_H
#define RAFTMGR_CORE_WAL_SOURCE_H

#include "base/text.h"
#include "core/wal/history.h"
#include "core/wal/wal_record.h"

#define UPSTREAM_SOURCE (-1)                /* in pg_conf.upstream: the server streams from the source, */
#define UPSTREAM_ARCHIVE (-2)               /* or reads its archive. upstream_conninfo is then the restore_command */
#define SOURCE_ARCHIVE_MAJOR 14             /* an earlier server cannot change restore_command without a restart */
#define SOURCE_SLOT_START "rmctl_follower_" /* any cluster moves such slots, so no user may have chosen this */
#define SOURCE_TAG_SIZE 17
#define SOURCE_GAP_PROBES 7
/* Drops the slots whose names begin with the argument. */
#define SOURCE_DROP_SQL "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name ^@ '%s'"

/* How the source is reached. Exactly one of the first two is set, and either may contain a password. */
struct source_link {
    char conninfo[CONNINFO_SIZE]; /* may list several hosts */
    char archive[CONNINFO_SIZE];  /* a restore_command */
    char tag[SOURCE_TAG_SIZE];    /* sets this cluster's slots and names apart from all others at the source */
};

struct source_question {
    struct source_link link;
    char slot[NAME_SIZE];    /* "": the look changes nothing at the source */
    char host[ADDRESS_SIZE]; /* the host to prefer among equals: the one that this node uses */
    uint64_t cluster_id;     /* for `own_member`; 0: that is not checked */
    uint64_t system_identifier;
    struct wal_point end; /* of this node's WAL; 0: it has no data */
    struct history history;
    struct lsn torn_end; /* see pg_status */
    bool compares;       /* `end` is exact, and the WAL before it is compared with the source's */
    bool tries_stream;   /* a replication connection is tried too */
    bool prepares_copy;  /* a rewind or clone follows, which needs the slot and a checkpoint */
    uint32_t round;      /* archive: counts the looks, so that each asks for other segments behind a possible gap */
    struct lsn later;    /* archive: what the last look has found behind a gap; 0: nothing */
    int32_t reserves[MEMBERS_MAX]; /* a demotion follows: these nodes get a slot on each host. 0 ends the list */
};

enum source_answer { ANSWER_NONE = 0, ANSWER_REFUSES = 1, ANSWER_GIVEN = 2 };

/* What the best host of the source, or the archive, has answered. */
struct source_look {
    enum source_answer answer;
    char error[TEXT_SIZE];
    char host[ADDRESS_SIZE];      /* "db1:5432" */
    char conninfo[CONNINFO_SIZE]; /* of that host alone */
    uint64_t system_identifier;
    uint32_t major; /* 0: not known */
    bool primary;
    bool receives;   /* a standby that streams */
    bool own_member; /* it is a server of the cluster that asks */
    struct wal_point end;
    struct history history;
    uint64_t uptime_ms;
    enum wal_match match;          /* of the WAL before the end of this node, or before the fork */
    bool lacks_wal;                /* it has removed the WAL that follows there */
    bool recovered_to_target;      /* its history says that the fork comes from a point-in-time recovery */
    bool forks_at_segment;         /* the fork is at the end of a segment, where backups and archives end */
    bool checkpointed;             /* it has a checkpoint on its timeline, which pg_rewind needs */
    bool can_rewind;               /* it has data checksums or wal_log_hints */
    bool has_checksums;            /* it has data checksums */
    bool adds_checksums;           /* and this node has none, so a rewind would make its pages unreadable */
    bool counts_us;                /* synchronous_standby_names matches this node */
    bool unlimited;                /* max_slot_wal_keep_size sets no limit */
    struct lsn replayed;           /* by this node's server, just after `end` was read; 0: not known */
    uint64_t commit_age_ms;        /* of the last commit that it has replayed, plus 1; 0: not known */
    bool has_more;                 /* archive: it has a segment that this node has not replayed */
    struct timeline stray;         /* archive: its newest timeline, if that forks before this node's end */
    struct lsn later;              /* archive: with lacks_wal, a position behind the gap that it has */
    bool incomplete;               /* one of the listed hosts has given no answer */
    char idle_slot[NAME_SIZE];     /* an unused slot of this cluster that holds back VACUUM on `host`; "": none */
    char unreserved[ADDRESS_SIZE]; /* a host on which the slots for `reserves` could not be created; "": none */
};

/* What a node does about the source. The numbers are part of the reports. */
enum source_state {
    FOLLOW_STARTING = 0, /* it starts, compares or connects */
    FOLLOW_STREAMING = 1,
    FOLLOW_ARCHIVE = 2,
    FOLLOW_UNREACHED = 3,
    FOLLOW_REFUSED = 4,
    FOLLOW_NO_PRIMARY = 5, /* only standbys answer, and none has WAL for this node */
    FOLLOW_OTHER_SYSTEM = 6,
    FOLLOW_DIVERGED = 7,  /* the source's history forks before this node's end */
    FOLLOW_DIFFERENT = 8, /* the source has other WAL, or less, under the same timeline */
    FOLLOW_WAL_GONE = 9,
    FOLLOW_UNCOMPARED = 10,
    FOLLOW_STALLED = 11,  /* the source fits, but no WAL arrives */
    FOLLOW_UNUSABLE = 12, /* this node's own data is missing, damaged, or was written to */
    FOLLOW_REPAIRING = 13,
    FOLLOW_HELD = 14,
};

/* The part of a report about the source. It counts only while the cluster follows one. */
struct source_report {
    enum source_state state;
    bool usable; /* this node's data is consistent, so it could be promoted */
    bool fresh;  /* the next two come from a recent look under the report's token */
    enum source_answer answer;
    bool writable;
    bool contradicts;          /* the last comparison has found WAL here that the source lacks */
    bool drained;              /* it has replayed all that the archive has */
    struct lsn fork;           /* DIVERGED: a rewind to here is possible; 0: it is not */
    struct lsn checkpoint;     /* the last record here is a shutdown checkpoint that begins there; 0: it is not */
    char host[ADDRESS_SIZE];   /* of the last answer, */
    struct wal_point end;      /* the source's position in it, */
    int64_t contact_ms;        /* and its age; -1: this daemon has had none */
    int64_t lag_bytes, lag_ms; /* of the replay, at that answer; -1: not known */
};

static inline bool source_is_followed(enum source_state state)
{
    return state == FOLLOW_STREAMING || state == FOLLOW_ARCHIVE;
}

/* The public name of a state, such as "streaming". */
const char *source_state_name(enum source_state state);

/* The name of a node's replication slot at the source, which is also its application_name there. */
struct label source_slot(const char *tag, int32_t node_id);

/* What the names of all these slots begin with. */
struct label source_slot_prefix(const char *tag);

/* How many segments behind a missing one this probe of a look asks the archive. */
uint64_t source_gap_distance(uint32_t round, uint32_t probe);

/* A tag consists of lower-case letters and digits, because it becomes a part of slot names. */
bool source_tag_is_valid(const char *tag);

/* Where the histories of the node and the source part. `at` is the node's end if they do not. */
struct fork source_find_fork(const struct source_question *question, const struct source_look *look);

/* Returns FOLLOW_STREAMING or FOLLOW_ARCHIVE if the node may take WAL from there, and otherwise the obstacle. */
enum source_state source_judge(const struct source_question *question, const struct source_look *look);

/* Returns whether source_slot() could have made this name. */
bool source_is_slot(const char *name);

#endif
