/* programs.h - finds PostgreSQL's programs. */
#ifndef RAFTMGR_PG_CONNECTIONS_PROGRAMS_H
#define RAFTMGR_PG_CONNECTIONS_PROGRAMS_H

#include "base/err.h"
#include "core/types.h"

/* Finds the directory of PostgreSQL's programs: the given one; else /usr/lib/postgresql/NN/bin for the data directory's
 * PG_VERSION, or for the newest version if there is no PG_VERSION; else the directory in PATH that has pg_ctl.
 * ERR_CONFIG when none is found. Size PATH_SIZE. */
int programs_find(const char *given, const char *data_directory, char *ret_bindir, struct err *err);

/* The path of one of these programs; returns path. Size PROGRAM_PATH_SIZE. */
#define PROGRAM_PATH_SIZE (PATH_SIZE + 32)
const char *programs_path(const char *bindir, const char *name, char *path);

/* The major version in PG_VERSION; 0 when there is no data directory. */
unsigned programs_major(const char *data_directory);

/* The major version in the answer of a PostgreSQL program to --version ("pg_ctl (PostgreSQL) 17.1 (Debian ...)"); 0 for
 * any other text. */
unsigned programs_parse_version(const char *text);

/* The major version of the programs in a directory. Runs pg_ctl and waits for it, some milliseconds. ERR_COMMAND when
 * its answer names no version. */
int programs_version(const char *bindir, unsigned *ret_major, struct err *err);

/* ERR_CONFIG when the data directory has another major version than these programs: no server can start with it. */
int programs_match(const char *data_directory, const char *bindir, unsigned major, struct err *err);

#endif
