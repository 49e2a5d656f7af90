/*
 * environment.h - the environment of the server, and of the programs that raftmgr runs for it.
 *
 * archive_command and restore_command get their variables from there. They come from this process, and from the file
 * "environment" beside postgresql.conf, which Debian's pg_ctlcluster reads too.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_ENVIRONMENT_H
#define RAFTMGR_PG_CONNECTIONS_ENVIRONMENT_H

#include "base/err.h"

struct environment {
    char **pairs; /* "NAME=value", NULL-terminated */
    size_t count;
};

/* All variables but those that are meant for raftmgrd alone, and then all of the file. A missing file is an empty one,
 * and a file with an error counts up to that line. */
void environment_of_server(struct environment *ret, const char *file, const char *data_directory);

/* All variables, and those of the file that would not change a connection of raftmgr. file: NULL for none. */
void environment_of_program(struct environment *ret, const char *file);

/* Adds "NAME=value" in place of a variable of that name. */
void environment_put(struct environment *environment, const char *pair);

/* ERR_CONFIG or ERR_SYSTEM if the file is there and cannot be read to its end. */
int environment_check_file(const char *file, struct err *err);

/* Accepts zeroed storage. */
void environment_release(struct environment *environment);

#endif
