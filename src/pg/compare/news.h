/*
 * news.h - what the WAL of the two copies says about relations, pages and transactions.
 *
 * The own WAL is read from its last checkpoint on, because its files may lack these changes, and after the fork,
 * because those rows are given up on purpose. The keeper's is read from where the two part, because it has the reasons
 * for what is gone, and in any case from its last checkpoint on.
 */
#ifndef RAFTMGR_PG_COMPARE_NEWS_H
#define RAFTMGR_PG_COMPARE_NEWS_H

#include "pg/compare/wal_walk.h"

#define NO_FORK UINT64_MAX

/* A database in one tablespace has such a row too, with the file 0. */
struct relation_news {
    bool gone;      /* dropped, or made only after the two have parted */
    bool young;     /* made since the keeper's checkpoint, so the files of its catalog may not show it */
    bool truncated; /* to so many blocks, at least once: */
    uint32_t length;
    uint32_t last_block; /* a row of `blocks` plus 1, which begins a list; 0: none */
};

struct block_news {
    uint32_t earlier_block; /* continues that list */
    bool filled;            /* the change at shared_at has left rows in it */
    bool diverged;          /* the own copy has changed it after the fork */
    bool begun_anew;        /* the change at kept_at has taken it for empty */
    bool imaged;            /* the keeper's WAL has a whole image of it */
    bool unwritten;         /* the keeper has changed it since its checkpoint */
    uint64_t shared_at;     /* its last change in the own WAL before the fork; 0: none */
    uint64_t kept_at;       /* the keeper's first change after the two have parted; 0: none */
};

enum xid_news { XID_DIVERGED, XID_OWN_COMMIT, XID_YOUNG_COMMIT, XID_KINDS };

/* 64 transactions, from 64 times the block of its key on. */
struct xid_row {
    uint64_t bits[XID_KINDS];
};

struct news {
    struct map relations, blocks, xids;
    uint64_t fork;         /* the own WAL from here on is not the keeper's; 0: they have nothing in common */
    uint64_t own_end;      /* so far the own WAL was read */
    bool own_is_whole;     /* that covers all that its files show */
    uint64_t parted;       /* the fork, or the end of the own WAL; 0: not known */
    uint64_t parted_after; /* the record before that; 0: not known */
    bool met, interrupted; /* the keeper's WAL was read from there on; but a later part was missing */
    bool multixacts;       /* pg_multixact has changed */
    uint32_t oldest_xid;   /* the keeper has cut pg_xact there; 0: not in this WAL */
    uint64_t kept_redo;
    struct wal_walk kept;
    void (*tick)(void *ctx); /* is called now and then */
    void *ctx;
};

void news_init(struct news *news, uint64_t fork);
void news_release(struct news *news);
void news_read_own(struct news *news, struct side *own);
/* Reads the keeper's WAL to its end. A later call reads what has been added. */
void news_read_kept(struct news *news, struct side *keeper);

/* These never return NULL. */
const struct relation_news *news_of_relation(const struct news *news, struct relation relation);
const struct block_news *news_of_block(const struct news *news, struct relation relation, uint32_t block);
bool news_has_xid(const struct news *news, enum xid_news kind, uint32_t xid);

static inline struct map_key relation_key(struct relation relation, uint32_t block)
{
    return (struct map_key){ relation.space, relation.database, relation.file, block };
}

#endif
