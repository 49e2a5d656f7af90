/*
 * copy_config.h - configuration files for a restored copy that has none, and the end of a restore.
 *
 * On Debian the configuration is outside the data directory, so a base backup lacks it. The host's own files would aim
 * the copy at the data directory, the port and the archive of the live server. With the files from here it is alone.
 */
#ifndef RAFTMGR_PG_FILES_COPY_CONFIG_H
#define RAFTMGR_PG_FILES_COPY_CONFIG_H

#include "base/err.h"
#include "pg/files/config.h"

#define COPY_CONFIG_PORT "5499"

struct copy_config {
    bool written;               /* false: the directory has a postgresql.conf */
    bool has_parameters;        /* pg_control has shown the values that recovery needs */
    char suspended[TEXT_SIZE];  /* the names of the lines of postgresql.auto.conf that are comments now */
    char other_data[PATH_SIZE]; /* its own postgresql.conf sets data_directory to this other place; "": no */
};

/* Writes postgresql.conf, pg_hba.conf and pg_ident.conf, unless there is a postgresql.conf. */
int copy_config_write(const char *data_directory, struct copy_config *ret, struct err *err);

/* The directory's postgresql.conf is from copy_config_write(). */
bool copy_config_exists(const char *data_directory);

/* Takes all of that back, for a server whose configuration is elsewhere. */
int copy_config_remove(const char *data_directory, struct err *err);

/* Removes the recovery target from postgresql.conf and postgresql.auto.conf, where it would end the next restore. */
int copy_config_forget_target(const struct pg_config *config, struct err *err);

#endif
