/*
 * wal_status.h - what holds WAL on a server: replication slots and the archive, and how much room there is for it.
 * Also what members tell each other about this, and the orders for slots.
 */
#ifndef RAFTMGR_CORE_WAL_STATUS_H
#define RAFTMGR_CORE_WAL_STATUS_H

#include "core/types.h"

#define SERVER_SLOTS_MAX 48   /* of one server; raftmgr's own come first, logical ones last */
#define REPORTED_SLOTS_MAX 24 /* slots of other programs in a report */
#define SLOT_ORDERS_MAX (SERVER_SLOTS_MAX + REPORTED_SLOTS_MAX + 1)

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
    bool shared;           /* PHYSICAL: it was made as a copy of the primary's, or this server had it as the primary */
    bool whole;            /* `from` does not lie within a record */
    struct lsn from;       /* restart_lsn; 0: it holds no WAL */
    int64_t idle_since_us; /* since when no client was seen; 0: it is active */
    struct lsn confirmed;  /* LOGICAL: confirmed_flush_lsn */
    int64_t read_at_us;    /* LOGICAL: when it was first seen, was last active, or has last moved */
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

/* A status query shows the mode. The rest is what the member has made of earlier ones (node/wal_care.h). */
struct archive_status {
    enum archive_mode mode;
    struct archive_mark mark;
    bool own;                  /* this server made the mark, as the primary */
    int64_t lacks_since_us;    /* standby: since when it lacks segments from the mark on; 0: it has them all */
    bool has_spare;            /* the state directory has a copy of the file that the mark doubts */
    struct wal_range searched; /* the gap for which pg_wal was last searched (node/gap.h), */
    struct wal_range held;     /* and the first to the last segment of it that were found */
    uint32_t waiting;          /* files that wait for the archiver */
    int64_t stalled_since_us;  /* since when files wait, and none was archived; 0: the archiver gets on */
    char failed[NAME_SIZE];    /* the file that it has failed to archive since then; "": none */
    char error[TEXT_SIZE];     /* why raftmgrd cannot hand WAL to the archiver; "": it can */
};

struct wal_status {
    bool known;      /* a session has shown the slots */
    bool more_slots; /* than the list has */
    uint32_t slot_count;
    struct slot_status slots[SERVER_SLOTS_MAX];
    bool slots_expire;     /* idle_replication_slot_timeout is set */
    uint32_t slots_max;    /* max_replication_slots */
    uint32_t shared_count; /* names that are noted as shared, with or without such a slot */
    int64_t keep_bytes;    /* max_slot_wal_keep_size; negative: no limit */
    struct wal_room room;
    struct archive_status archive;
};

struct reported_slot {
    char name[NAME_SIZE];
    bool logical;
    bool failover; /* logical: on the primary, standbys can copy it. On a standby, it is such a copy */
    bool used;
    bool active;   /* format 7, logical, on the primary: its consumer is connected */
    bool consumed; /* likewise: its consumer has read it a moment ago, or may be about to reconnect */
    struct lsn from;
    struct lsn confirmed; /* format 7, logical */
};

struct wal_report {
    bool listed;     /* the server answers, and these are the slots of other programs */
    bool more_slots; /* it has further physical ones */
    uint32_t slot_count;
    struct reported_slot slots[REPORTED_SLOTS_MAX];
    bool archives;               /* archive_mode is not off */
    bool has_unarchived;         /* standby: it has all WAL that the primary has not archived */
    struct lsn oldest;           /* primary: its pg_wal has nothing before this; 0: not known */
    struct archive_mark archive; /* only from the server that made it */
    struct lsn whole_from;       /* format 5: it has each segment of its history from here on; 0: not known */
    struct wal_range held;       /* format 5: the part of the archive's gap that it has */
    bool copies_overdue;         /* format 7, standby: a copy of a failover slot takes too long to be waited for */
};

enum slot_deed {
    SLOT_KEEP,
    SLOT_DROP,
    SLOT_EMPTY,     /* it is made anew, and holds no WAL until a client uses it */
    SLOT_RENEW,     /* it is made anew, and holds the WAL from the last checkpoint on */
    SLOT_ADVANCE,   /* forward to `to` */
    SLOT_PLACE,     /* it is made if it is missing or lost, is set to `to` in either direction, and loses its xmin */
    SLOT_MARK_COPY, /* before a start: the failover slot becomes a copy of the primary's */
    SLOT_MARK_OWN,  /* before a start: it is not a copy, so PostgreSQL does not remove it */
};

/* No order changes a slot while a client uses it. */
struct slot_order {
    char name[NAME_SIZE];
    enum slot_deed deed;
    bool shared;        /* the name is noted before anything is done; names without such an order are forgotten */
    bool keeps_catalog; /* PLACE: the slot keeps its catalog_xmin */
    struct lsn to;      /* PLACE: 0 leaves its position */
};

struct slot_plan {
    bool complete; /* false: the slots were not known, and the notes of shared names stay */
    uint32_t count;
    struct slot_order orders[SLOT_ORDERS_MAX];
    uint64_t keep_bytes;          /* for max_slot_wal_keep_size, unless the operator has set it; 0: leave it */
    struct lsn fetch_from;        /* the missing segments from here on are fetched from another member; 0: none */
    struct lsn fetch_to;          /* up to here; 0: without a limit */
    int32_t fetch_node;           /* that member; 0: the primary */
    bool keeps_wal;               /* the server must remove no WAL, whatever its slots and their limit say */
    struct archive_record record; /* is saved first: the slot for the archive follows it */
    bool saves_record;
    bool checkpoint;     /* WAL is given up, and a checkpoint has to remove it */
    uint64_t copies_lag; /* unless this is 0, the process that copies logical slots is woken (node/logical.h) */
};

/* Whose a physical slot of this name is. */
enum slot_kind slot_kind_of(const char *name);
/* PostgreSQL allows this name. It needs no quoting. */
bool slot_name_is_valid(const char *name);
/* Returns whether a subscription has created this slot for the first copy of a table, after which it drops the slot. */
bool slot_copies_table(const char *name);
/* Returns whether this is a logical slot that is complete and has not been invalidated. */
bool slot_is_usable_logical(const struct slot_status *slot);
/* Returns whether a standby's logical slot follows that of the primary. */
bool slot_is_copy(const struct slot_status *slot);
/* These return the slot with this name, or NULL. */
const struct slot_status *slots_find(const struct wal_status *wal, const char *name);
const struct reported_slot *slots_find_reported(const struct wal_report *report, const char *name);
/* The beginning of the segment that holds this position. */
struct lsn wal_segment_of(const struct wal_room *room, struct lsn at);

#endif
