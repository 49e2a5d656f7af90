/*
 * preserve_files.h - this node's own files (own_files.h), kept while a rewind or clone replaces the data directory.
 *
 * Both programs bring the source's configuration, which has the source's port and keys, for example. So this node's
 * files are copied to <state directory>/kept-<token>/ before, and back afterwards. The mark of an unfinished program
 * names that token. So a second attempt does not save files that the first attempt has already overwritten.
 *
 * The logs, and what would hinder pg_rewind, are moved to "<data directory>.own-<token>" during a rewind. If the file
 * system does not allow that, pg_rewind replaces the logs, and a hindrance comes back as a copy.
 */
#ifndef RAFTMGR_PG_FILES_PRESERVE_FILES_H
#define RAFTMGR_PG_FILES_PRESERVE_FILES_H

#include "base/err.h"
#include "pg/files/config.h"
#include "pg/files/data_directory.h"

/* Copies the *.conf files at the top level of one directory over those of another, with their modes. Makes the other
 * directory if it is missing. */
int preserve_files_copy_confs(const char *from, const char *to, struct err *err);

/* Saves the files, unless there is a mark (unfinished.h) or no data. The data directory stays as it is. */
int preserve_files_save(const struct pg_config *config, struct token token, struct err *err);
/* Removes what was saved under this token. */
int preserve_files_forget(const struct pg_config *config, struct token token, struct err *err);

/* Makes the mark for `what` ("clone", "rewind"), and with `save` saves the files before. *ret_token is the token of the
 * copies that count: the token of an existing mark, or else the given one. */
int preserve_files_begin(const struct pg_config *config, const char *what, struct token token, bool save,
                         struct token *ret_token, struct err *err);

/* This node's postgresql.conf was saved under this token. */
bool preserve_files_has_main_conf(const struct pg_config *config, struct token token);

/* Moves the logs and the hindrances aside, just before the rewind. */
int preserve_files_clear_way(const struct pg_config *config, struct token token, struct err *err);

/* Puts the files of this token back, if there are any. What the source has at their paths goes. May be repeated. */
int preserve_files_restore(const struct pg_config *config, struct token token, struct err *err);

#endif
