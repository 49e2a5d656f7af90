/*
 * read_ahead.h - lets a thread read the files that a periodic login or program is about to need.
 *
 * libpq reads its files in the caller's thread, and the start of a program waits until the kernel has loaded it.
 * Periodic work therefore begins only when these files have just answered, and are in the kernel's cache.
 */
#ifndef RAFTMGR_PG_FILES_READ_AHEAD_H
#define RAFTMGR_PG_FILES_READ_AHEAD_H

#include "pg/files/config.h"

struct read_ahead;

/*
 * Call it until it returns true. *job is NULL at first and afterwards; to give up, pass it to background_drop().
 * Without a bindir it reads only the files of a login, and with one also psql and the server's configuration.
 */
bool read_ahead_is_done(struct read_ahead **job, const struct pg_config *config, const char *bindir);

/* Reads the beginning of a regular file, in the caller's thread. */
void read_ahead_file(const char *path);

#endif
