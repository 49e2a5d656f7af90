/*
 * start_file.h - the configuration file that raftmgrd starts PostgreSQL with.
 *
 * PostgreSQL does not start with an error in its configuration files, and a reload then changes nothing at all. So a
 * typo in postgresql.conf would prevent every change that a failover needs. The start file avoids this. It includes the
 * operator's postgresql.conf, and while that has an error, a copy of the last configuration that PostgreSQL accepted.
 * The shared parameters and raftmgr's settings file follow, so that no postgresql.conf overrides them.
 */
#ifndef RAFTMGR_PG_FILES_START_FILE_H
#define RAFTMGR_PG_FILES_START_FILE_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/path.h"
#include "pg/files/config.h"
#include "pg/files/data_directory.h"
#include "pg/files/parameters.h"

#define START_FILE "raftmgr.start.conf"
#define START_FILE_PARAMETERS "# Parameters of the operator: " /* and five values: a line of the copy */

/* The path of the start file. */
struct path start_file_path(const struct pg_config *config);
/* That file, or else postgresql.conf: what the next start reads. */
struct path start_file_or_main(const struct pg_config *config);

/* The path of the copy. */
struct path start_file_accepted_path(const struct pg_config *config);

/* Writes the start file. accepted: it includes the copy instead of the operator's postgresql.conf. ERR_NOT_FOUND: there
 * is no copy. Otherwise the values of ALTER SYSTEM come back, too. */
int start_file_write(const struct pg_config *config, bool accepted, struct err *err);

/* Finds the operator's postgresql.conf, which the start file at this path names. Size FILE_PATH_SIZE. ERR_CORRUPT. */
int start_file_find_main(const char *start_file, char *ret_path, struct err *err);

/* For the text of another node's start file: finds the operator's postgresql.conf, and tells whether the copy is
 * included in its place. */
bool start_file_text_find_main(const char *text, char *ret_path, size_t size);
bool start_file_text_uses_accepted(const char *text);

/*
 * PostgreSQL reads postgresql.auto.conf after every other file. So a value of ALTER SYSTEM with which no server starts
 * would also keep it from starting with the copy. The file is called raftmgr.auto.conf for the time of such a start.
 * The copy has its values, as they were in effect.
 */
void start_file_leave_out_alter_system(const struct pg_config *config);
void start_file_bring_back_alter_system(const struct pg_config *config);

/* Writes the start file if there is none. */
int start_file_ensure(const struct pg_config *config, struct err *err);

/* This server runs, and was not started with the start file: it reads postgresql.conf itself. */
bool start_file_is_bypassed(pid_t postmaster);

/* The start file includes the copy. */
bool start_file_uses_accepted(const struct pg_config *config);

/* The operator's values, as they were when the configuration was copied. Without a copy, those that all nodes share,
 * and 0 for the others. */
void start_file_read_parameters(const struct pg_config *config, struct parameters *ret);

/* Keeps these lines of settings as the copy, if they differ from it. */
int start_file_save_accepted(const struct pg_config *config, const char *lines, struct err *err);

#endif
