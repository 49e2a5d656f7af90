/*
 * archive_proof.h - finds out whether the archive has a file of pg_wal whole.
 *
 * The archive is read in two ways: by each path with %f that archive_command has, and by the operator's
 * restore_command. Only an equal copy proves something.
 */
#ifndef RAFTMGR_PG_ARCHIVE_PROOF_H
#define RAFTMGR_PG_ARCHIVE_PROOF_H

#include "pg/connections/child.h"
#include "pg/connections/conn.h"

struct pg;

struct archive_proof {
    char name[NAME_SIZE]; /* of the file; "": no proof is under way */
    char archive_command[CONNINFO_SIZE];
    struct conn *conn;
    struct child *child;
    void (*done)(struct pg *pg, const char *name, bool whole);
};

/* One at a time. done() comes once, never from within this call. */
void archive_proof_begin(struct pg *pg, const char *name, void (*done)(struct pg *pg, const char *name, bool whole));
/* Ends a proof without its done(). */
void archive_proof_end(struct pg *pg);

#endif
