/*
 * wal_status.h - what holds WAL on a server: replication slots and the archive, and how much room there is for it.
 * Also what members tell each other about this.
 */
#ifndef RAFTMGR_CORE_WAL_WAL_STATUS_H
#define RAFTMGR_CORE_WAL_WAL_STATUS_H

#include "core/wal/slot_rows.h"

#define FAILOVER_SLOTS_MAJOR 17 /* from this version on standbys can copy logical slots */
#define PHYSICAL_SLOTS_MAX 48   /* of one server; raftmgr's own come first */
#define SHARED_SLOTS_MAX 24     /* physical slots of other programs in a report */
#define SERVER_SLOTS_MAX (PHYSICAL_SLOTS_MAX + LOGICAL_SLOTS_MAX)
#define REPORTED_SLOTS_MAX (SHARED_SLOTS_MAX + LOGICAL_SLOTS_MAX)

#define SLOT_NAME_LETTERS "abcdefghijklmnopqrstuvwxyz0123456789_"
#define REWIND_SLOT "raftmgr_rewind"   /* on the primary: the WAL for its own rewind */
#define ARCHIVE_SLOT "raftmgr_archive" /* on a standby: the WAL that the primary has not archived */

enum slot_kind {
    SLOT_OF_NODE,    /* repmgr_slot_<node id>, of a member or not */
    SLOT_OF_RAFTMGR, /* one of the two above */
    SLOT_PHYSICAL,   /* of another program */
    SLOT_LOGICAL,
};

/* A replication slot that is not temporary. */
struct slot_status {
    char name[NAME_SIZE];
    enum slot_kind kind;
    bool active;           /* a client other than raftmgrd streams through it */
    bool used;             /* one has done so since the server started, as far as this daemon has seen */
    bool lost;             /* PostgreSQL has invalidated it */
    bool holds_xmin;       /* it keeps VACUUM from removing rows, of tables or of the catalog */
    bool only_catalog;     /* it keeps those of the catalog only */
    bool failover;         /* LOGICAL: standbys can copy it, */
    bool synced;           /* and this is such a copy */
    bool by_extension;     /* LOGICAL: pg_failover_slots copies it, and does not mark its copies */
    bool decodable;        /* by_extension: this server's promotion has found that decoding skips no commit */
    bool unfinished;       /* LOGICAL: it is still being created */
    bool copies_rows;      /* LOGICAL: a subscription is seen to copy the rows of this slot's table */
    bool shared;           /* PHYSICAL: it was made as a copy of the primary's, or this server had it as the primary */
    bool whole;            /* `from` does not lie within a record */
    struct lsn from;       /* restart_lsn; 0: it holds no WAL */
    int64_t idle_since_us; /* since when no client was seen; 0: it is active */
    struct lsn confirmed;  /* LOGICAL: confirmed_flush_lsn */
    int64_t read_at_us;    /* LOGICAL: when it was first seen, was last active, or has last moved */
    int64_t moved_at_us;   /* LOGICAL: when it was first seen, or `confirmed` has last changed */
};

/* pg_wal and its file system, at one moment. */
struct wal_room {
    uint64_t total_bytes; /* 0: not known */
    uint64_t free_bytes;
    uint64_t passing_bytes; /* of the temporary files of queries on the same file system */
    uint64_t wal_bytes;     /* of all segments */
    uint64_t segment_bytes;
    uint64_t checkpoint_bytes; /* max_wal_size */
    struct lsn oldest;         /* where the oldest segment begins */
    struct lsn whole_from;     /* from here on it has each complete segment of the server's history */
    struct lsn foreign_from; /* other programs' physical slots hold WAL from here on; UINT64_MAX: none; 0: not known */
    struct lsn redo;         /* the server itself needs the WAL from here on */
};

/* The segments from `from` up to `to`, which is excluded. Both are 0 if there are none. */
struct wal_range {
    struct lsn from, to;
};

enum archive_mode { ARCHIVE_OFF, ARCHIVE_ON, ARCHIVE_ALWAYS };

/* How far the WAL of the primary's history is in the archive. All positions are beginnings of segments. */
struct archive_mark {
    struct timeline timeline;  /* of the primary that says so; 0: nothing is known */
    struct timeline histories; /* the archive has the history files up to this number, */
    struct lsn wal;            /* and the segments before this position, */
    struct lsn gap_from;       /* but for some from here */
    struct lsn gap_to;         /* to here, which no primary had; 0: there is no gap */
    char doubted[NAME_SIZE];   /* the archive refuses this file, and may not have it whole; "": there is none */
    struct lsn doubted_to;     /* a base backup from here on needs no such file */
    struct timeline doubter;   /* of the primary that keeps the file */
};

/* What a member keeps in its state directory. */
struct archive_record {
    struct archive_mark mark;
    bool own;
};

/* A status query shows the mode. The rest is what the member has made of earlier ones (node/state/wal_care.h). */
struct archive_status {
    enum archive_mode mode;
    struct archive_mark mark;
    bool own;                  /* this server made the mark, as the primary */
    int64_t lacks_since_us;    /* standby: since when it lacks segments from the mark on; 0: it has them all */
    bool has_spare;            /* the state directory has a copy of the file that the mark doubts */
    struct wal_range searched; /* the gap for which pg_wal was last searched (node/facts/gap.h), */
    struct wal_range held;     /* and the first to the last segment of it that were found */
    uint32_t waiting;          /* files that wait for the archiver */
    int64_t stalled_since_us;  /* since when files wait, and none was archived; 0: the archiver gets on */
    char failed[NAME_SIZE];    /* the file that it has failed to archive since then; "": none */
    char error[TEXT_SIZE];     /* why raftmgrd cannot hand WAL to the archiver; "": it can */
};

struct wal_status {
    bool known;            /* a session has shown the slots */
    bool more_slots;       /* the server has more physical ones than the list, */
    bool more_logical;     /* or more logical ones; */
    uint32_t unlisted;     /* so many of both kinds */
    bool slots_expire;     /* idle_replication_slot_timeout is set */
    bool copies_nothing;   /* a session has shown that sync_replication_slots is off */
    uint32_t slots_max;    /* max_replication_slots */
    uint32_t shared_count; /* names that are noted as shared, with or without such a slot */
    int64_t keep_bytes;    /* max_slot_wal_keep_size; negative: no limit */
    struct wal_room room;
    struct archive_status archive;
    uint32_t slot_count;
    struct slot_status slots[SERVER_SLOTS_MAX]; /* the physical ones, and then the logical ones by name */
};

struct reported_slot {
    char name[NAME_SIZE];
    bool logical;
    bool failover; /* logical: on the primary, standbys can copy it. On a standby, it is such a copy */
    bool used;     /* for the primary's slot of a table: its subscription may need it, see slot_is_dispensable() */
    bool active;   /* logical, on the primary: its consumer is connected */
    bool consumed; /* likewise: its consumer has read it a moment ago, or may be about to reconnect */
    struct lsn from;
    struct lsn confirmed; /* logical */
};

struct wal_report {
    bool listed;                 /* the server answers, and these are the slots of other programs */
    bool more_slots;             /* it has further physical ones */
    bool more_logical;           /* it may have further logical ones, whose names sort after those in the list */
    bool archives;               /* archive_mode is not off */
    bool has_unarchived;         /* standby: it has all WAL that the primary has not archived */
    struct lsn oldest;           /* primary: its pg_wal has nothing before this; 0: not known */
    struct archive_mark archive; /* only from the server that made it */
    struct lsn whole_from;       /* it has each segment of its history from here on; 0: not known */
    struct wal_range held;       /* the part of the archive's gap that it has */
    bool copies_overdue;         /* standby: a copy of a failover slot takes too long to be waited for */
    uint32_t slot_count;
    struct reported_slot
        slots[REPORTED_SLOTS_MAX]; /* in the order of the server's list; not cleared beyond slot_count */
};

/* Whose a physical slot of this name is. */
enum slot_kind slot_kind_of(const char *name);
/* PostgreSQL allows this name. It needs no quoting. */
bool slot_name_is_valid(const char *name);
/* Returns whether a subscription has created this slot for the first copy of a table, after which it drops the slot. */
bool slot_copies_table(const char *name);
/* Returns whether this is a logical slot that is complete and has not been invalidated. */
bool slot_is_usable_logical(const struct slot_status *slot);
/*
 * Returns whether it is usable, and its consumer may need it. The log lists these slots. A subscription that loses a
 * table's slot begins again only while it copies the rows (srsubstate d). After that, the table would stand still.
 */
bool slot_has_consumer(const struct slot_status *slot);
/* Returns whether the primary has seen that a subscription is still copying the rows of this slot's table. */
bool slot_is_dispensable(const struct reported_slot *slot);
/* Returns whether a server with this version number copies logical slots only by pg_failover_slots. 0 is not known. */
bool slots_need_extension(uint32_t version_number);
/* Returns whether a standby's logical slot follows that of the primary. */
bool slot_is_copy(const struct slot_status *slot);
/* These return the slot with this name, or NULL. */
const struct slot_status *slots_find(const struct wal_status *wal, const char *name);
const struct reported_slot *slots_find_reported(const struct wal_report *report, const char *name);
/* These return whether the server surely has no such logical slot. A list that was cut off proves nothing about its
 * rest. */
bool slots_lack(const struct wal_status *wal, const char *name);
bool slots_report_lacks(const struct wal_report *report, const char *name);
/* Returns how many bytes of a status are in use. Most of its list of slots is not, and need not be copied. */
size_t wal_status_size(const struct wal_status *wal);
/* The beginning of the segment that holds this position. */
struct lsn wal_segment_of(const struct wal_room *room, struct lsn at);

#endif
