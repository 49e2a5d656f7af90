/*
 * settings_file.h - raftmgr's settings file in the data directory, and what it needs in the other configuration files.
 *
 * The files are small; each call writes and syncs at once.
 */
#ifndef RAFTMGR_PG_FILES_SETTINGS_FILE_H
#define RAFTMGR_PG_FILES_SETTINGS_FILE_H

#include "base/buf.h"
#include "base/err.h"
#include "base/path.h"
#include "core/server/instance.h"
#include "pg/files/auto_conf.h"
#include "pg/files/config.h"
#include "pg/files/data_directory.h"

/* Writes the settings file, the latch, and the include line in postgresql.conf if that can be written. raftmgr's
 * settings in postgresql.auto.conf stay there: see settings_file_strip_auto_conf(). */
int settings_file_write(const struct pg_config *config, const struct pg_conf *conf, uint64_t *ret_written,
                        struct err *err);

/* The same for a server that is about to be rewound: it has no upstream, and keeps the operator's restore_command. */
int settings_file_write_for_rewind(const struct pg_config *config, const struct pg_conf *conf, uint64_t *ret_written,
                                   struct err *err);

/* The server gets no WAL, until the file is written again. The file still says which upstream it had. */
int settings_file_cut_off(const struct pg_config *config, struct err *err);

/* Reads the settings file back. ERR_NOT_FOUND, ERR_CORRUPT. */
int settings_file_read(const struct pg_config *config, struct pg_conf *ret_conf, uint64_t *ret_written,
                       struct err *err);

/* The primary_conninfo in the settings file; empty if there is none. Size SETTINGS_CONNINFO_MAX. */
void settings_file_read_conninfo(const struct pg_config *config, char *conninfo);

/* Writes the latch file if config->start_latch is on. */
int settings_file_write_latch(const struct pg_config *config, struct err *err);
struct path settings_file_latch_path(const struct pg_config *config);

/* Removes raftmgr's settings from postgresql.auto.conf, and wraps its restore_command. is_new: raftmgr has not run on
 * this data, so that command is removed too. ret_first: NAME_SIZE bytes for the first of them, or NULL. */
int settings_file_keep_auto_conf(const struct pg_config *config, enum pin pin, bool is_new, char *ret_first,
                                 struct err *err);
/* It also removes the pin. Only while no server runs. */
int settings_file_strip_auto_conf(const struct pg_config *config, struct err *err);

/* The same for the settings whose lower-case name matches. Sets *ret_changed if there were any. */
int settings_file_edit_auto_conf(const struct pg_config *config, bool (*matches)(const void *ctx, const char *name),
                                 const void *ctx, bool *ret_changed, struct err *err);

/* Has postgresql.conf include raftmgr's settings file, and the file of the shared parameters if there is one. last:
 * also moves these lines behind all other settings. */
int settings_file_write_include(const struct pg_config *config, bool last, struct err *err);
/* postgresql.conf cannot be read, or does not end with those lines. */
bool settings_file_lacks_include(const struct pg_config *config);

/*
 * While commits wait for a standby, the settings file has synchronous_commit, so that postgresql.conf cannot turn it
 * off. This takes over another value that waits. *ret_overruled: postgresql.conf has one that does not. Sets
 * *ret_changed if the server has to load the file. False: it could not be written.
 */
bool settings_file_keep_commit(const struct pg_config *config, bool *ret_overruled, bool *ret_changed);
/* Makes sure that the file includes the settings of pg/server_tls.h, without a new number. */
int settings_file_include_tls(const struct pg_config *config);
/* Updates the wrapped restore_command (restore_filter.h) after the operator has changed the command, in a file or by
 * ALTER SYSTEM. If *ret_changed, the server needs a reload. */
int settings_file_keep_restore(const struct pg_config *config, bool *ret_changed);

/* Replaces a file and keeps its mode. If the path is a link, its target is replaced. */
int settings_file_replace(const char *path, const struct buf *text, struct err *err);
/* The same for a file that other programs write too. After the slow part it looks again whether the file has the text
 * `old`. ERR_REFUSED: it has not, and stays. */
int settings_file_swap(const char *path, const char *old, const struct buf *text, struct err *err);

/* The path of the settings file. */
struct path settings_file_path(const struct pg_config *config);
/* The path of postgresql.conf. */
struct path settings_file_main_path(const struct pg_config *config);
/* The path of the file "environment" beside it (environment.h). */
struct path settings_file_environment_path(const struct pg_config *config);
/* postgresql.conf is outside the data directory, as on Debian. */
bool settings_file_config_is_apart(const struct pg_config *config);

/* Before PostgreSQL 15, pg_rewind looks for postgresql.conf, and so for restore_command, in the data directory alone.
 * If the file is elsewhere and the data directory has none, makes one there that includes it. */
int settings_file_add_stand_in(const struct pg_config *config, const char *included, struct err *err);
/* Removes that file; leaves any other postgresql.conf alone. */
int settings_file_remove_stand_in(const struct pg_config *config, struct err *err);
/* This text of a postgresql.conf is that of the stand-in. */
bool settings_file_is_stand_in(const char *text);

#endif
