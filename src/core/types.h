/*
 * types.h - the basic types of the cluster. Each kind of number has its own struct, so that the compiler refuses to mix
 * them up.
 */
#ifndef RAFTMGR_TYPES_H
#define RAFTMGR_TYPES_H

#include "base/base.h"

#define MEMBERS_MAX 16
#define NAME_SIZE 64
#define ADDRESS_SIZE 128
#define CONNINFO_SIZE 1024
#define PATH_SIZE 1024
#define TEXT_SIZE 256
#define ARCHIVE_SETTING_SIZE 8192 /* of an archive_command or restore_command that raftmgr runs itself */
#define ARCHIVE_TEXT_SIZE 16384   /* of a command that is derived from one, which is never twice as long */
/* In a text about one node. Status puts the node's name in the place of NODE. */
#define RUN_REINIT "run \"rmctl node reinit NODE\""
#define HISTORY_MAX 32 /* timelines of a server's history that are compared; older ones are common by construction */

/* A position in the write-ahead log (PostgreSQL: pg_lsn). 0 means unknown. */
struct lsn {
    uint64_t at;
};

/* A PostgreSQL timeline. 0 means unknown. */
struct timeline {
    uint32_t no;
};

struct wal_point {
    struct timeline timeline;
    struct lsn lsn;
};

#define LSN_FORMAT "%" PRIX32 "/%" PRIX32
#define LSN_PARTS(lsn) (uint32_t)((lsn).at >> 32), (uint32_t)(lsn).at

/* A fencing token: an epoch, and a count in the lowest 28 bits (core/epoch.h). It only grows. 0 means none. */
struct token {
    uint64_t no;
};

/* The identity of a data directory; clone, rewind and restore give it a new one. 0 means none. */
struct directory_id {
    uint64_t no;
};

enum node_kind { NODE_DATA = 0, NODE_WITNESS = 1 };

static inline int lsn_cmp(struct lsn left, struct lsn right)
{
    return left.at < right.at ? -1 : left.at > right.at;
}

static inline struct lsn lsn_max(struct lsn left, struct lsn right)
{
    return left.at > right.at ? left : right;
}

static inline bool token_is(struct token left, struct token right)
{
    return left.no == right.no;
}

static inline bool token_is_newer(struct token left, struct token right)
{
    return left.no > right.no;
}

/* Used instead of an identity: this server was a primary without permission. No member ever has this identity. */
#define DIRECTORY_UNPERMITTED UINT64_MAX

static inline bool directory_is(struct directory_id left, struct directory_id right)
{
    return left.no == right.no;
}

static inline bool directory_is_unpermitted(struct directory_id directory)
{
    return directory.no == DIRECTORY_UNPERMITTED;
}

/* Bytes that a command or a message does not own: they are its maker's, or a part of the encoding that was read. */
struct borrowed {
    const void *bytes;
    size_t length;
};

/* One row of a timeline history: up to this position the server's WAL is of this timeline. */
struct history_row {
    struct timeline timeline;
    struct lsn end;
    uint64_t stamp; /* the checksum of the record after `end`, which has the time of the promotion; 0: not known */
};

/* The timelines of a server before its present one, oldest first (a .history file's rows). */
struct history {
    uint32_t count;
    struct history_row rows[HISTORY_MAX];
};

/* Any number of such rows. They are borrowed. */
struct history_rows {
    const struct history_row *rows;
    size_t count;
};

/*
 * How far the WAL of a stopped server goes. Its control file may show much less. Only `rmctl standby promote` uses
 * this (R18). An election has the end of WAL read under its fence.
 */
struct stored_wal {
    bool reading;             /* the answer is not there yet */
    struct timeline timeline; /* of the last record; 0: not known */
    struct lsn end;
};

#endif
