/*
 * compare.h - finds what only one copy of the data has, for the gate in core/data/data_loss.h. It blocks, and changes
 * nothing.
 *
 * It looks for files, pages, rows and commits that the own copy has from the history that both share, and that the
 * keeper lacks or cannot read. What the keeper has dropped, vacuumed or replaced is no loss, and neither is what the
 * own copy has written after the fork.
 */
#ifndef RAFTMGR_PG_COMPARE_COMPARE_H
#define RAFTMGR_PG_COMPARE_COMPARE_H

#include "base/buf.h"
#include "base/err.h"
#include "core/data/data_loss.h"

struct changed_files;
struct pg_conn;

/* Which pages are compared. */
enum compare_scope {
    COMPARE_SIZES,   /* those that the keeper's files lack, or that it has taken for empty */
    COMPARE_REWOUND, /* also those that pg_rewind, and the replay after it, overwrite */
    COMPARE_ALL,
};

struct compare_order {
    const char *own; /* a data directory */
    bool own_runs;
    struct pg_conn *server;  /* the keeper, */
    const char *directory;   /* or else its data directory on this host. Neither: there is no complete copy */
    const char *keeper_name; /* for people: "the primary's data" */
    enum compare_scope scope;
    const struct changed_files *whole; /* all pages of these are compared, whatever the scope is; may be NULL */
    struct lsn fork;      /* the own WAL differs from here on, if the histories show no earlier place; 0: not known */
    bool mixed;           /* a rewind has changed a part of the own files */
    bool replaced;        /* an upgrade or a restore has made the keeper */
    const char *doubted;  /* what earlier comparisons have put into ret_lost; may be NULL */
    struct buf *ret_lost; /* gets a line for each relation with a loss; may be NULL */
    void (*tick)(void *ctx); /* a sign of life, at most once a second; may be NULL */
    void *ctx;
};

/* Returns whether the directory has any page. If not, nothing can be lost, and no keeper is needed. */
bool compare_has_pages(const char *own);
/* Always sets *ret_loss. It fails only if the connection ends (ERR_DB_CONN), and the loss is unexamined then. */
int compare_copies(const struct compare_order *order, struct data_loss *ret_loss, struct err *err);

#endif
