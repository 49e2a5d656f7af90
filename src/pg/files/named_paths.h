/*
 * named_paths.h - the files and directories that this node's configuration names.
 *
 * The files are read here and not by PostgreSQL, which names no empty file and no directory, and stops at an error. A
 * line that cannot be read is passed over.
 */
#ifndef RAFTMGR_PG_FILES_NAMED_PATHS_H
#define RAFTMGR_PG_FILES_NAMED_PATHS_H

#include "pg/files/config.h"

/* Gets an absolute path, at which nothing need exist, and the setting or directive that names it. */
typedef void named_path_fn(void *context, const char *setting, const char *path);

/* Visits what is included by postgresql.conf, pg_hba.conf, pg_ident.conf and pg_hosts.conf, the files for TLS,
 * log_directory, and the files of raftmgr.conf. Defaults come first, and the value in effect comes last. An empty value
 * gives the data directory. */
void named_paths_visit(const struct pg_config *config, named_path_fn *visit, void *context);

/* Visits the files that archive_command and the other commands name. The daemon's loop must not call this, because it
 * looks each word up, and the archive may be on a network file system that hangs. */
void named_paths_visit_scripts(const struct pg_config *config, named_path_fn *visit, void *context);

/* Gets a line of a configuration file, with its name in lower case. */
typedef void named_setting_fn(void *context, const char *file, const char *name, const char *value);

/* Visits the settings of all files in PostgreSQL's order: a later value wins. */
void named_paths_each_setting(const struct pg_config *config, named_setting_fn *visit, void *context);
/* The same with another first file than postgresql.conf. */
void named_paths_each_setting_from(const struct pg_config *config, const char *first, named_setting_fn *visit,
                                   void *context);

#endif
