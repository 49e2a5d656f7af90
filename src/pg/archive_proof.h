/*
 * archive_proof.h - finds out whether the archive has a file of pg_wal whole.
 *
 * The archive is read in two ways: by each path with %f that archive_command has, and by the operator's
 * restore_command. Only an equal copy proves something.
 */
#ifndef RAFTMGR_PG_ARCHIVE_PROOF_H
#define RAFTMGR_PG_ARCHIVE_PROOF_H

#include "core/wal/archive.h"

struct pg;

struct proof_run {
    char name[NAME_SIZE]; /* of the file; "": no proof is under way */
    enum archive_proof result;
};

/* Begins the comparison of this file, unless it is under way. A later call gives the result, once. */
enum archive_proof archive_proof_poll(struct pg *pg, const char *name);
void archive_proof_end(struct pg *pg);

#endif
