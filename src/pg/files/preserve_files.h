/*
 * preserve_files.h - this node's own files, kept while a rewind or clone replaces the data directory.
 *
 * Both programs replace this node's *.conf files by the source's, which have the source's port, for example. So this
 * node's files are copied to <state directory>/kept-<token>/ before, and back afterwards. The mark of an unfinished
 * program names that token. So a second attempt does not save files that the first attempt has already overwritten.
 *
 * pg_rewind also replaces all other files in the data directory. It would remove the log of the server that failed, and
 * put the other host's key and certificates in place of this node's. PostgreSQL's settings say where these files are.
 * The TLS files are copied to the same directory. The logs are moved to "<data directory>.own-<token>" during the
 * rewind, and stay there if it is interrupted. If the file system does not allow that, pg_rewind replaces the logs.
 */
#ifndef RAFTMGR_PG_FILES_PRESERVE_FILES_H
#define RAFTMGR_PG_FILES_PRESERVE_FILES_H

#include "base/err.h"
#include "pg/files/config.h"
#include "pg/files/data_directory.h"

/* Copies the *.conf files at the top level of one directory over those of another, with their modes. Makes the other
 * directory if it is missing. */
int preserve_files_copy_confs(const char *from, const char *to, struct err *err);

/* Saves the *.conf files, and makes the mark (unfinished.h) for `what` ("clone", "rewind"). *ret_token is the token of
 * the copies that count: the token of an existing mark, or else the given one. save_confs false: the data directory has
 * no files of this node. */
int preserve_files_begin(const struct pg_config *config, const char *what, struct token token, bool save_confs,
                         struct token *ret_token, struct err *err);

/* This node's postgresql.conf was saved under this token. */
bool preserve_files_has_main_conf(const struct pg_config *config, struct token token);

/* Puts the *.conf files of this token back, if there are any. */
int preserve_files_restore_confs(const struct pg_config *config, struct token token, struct err *err);

#define PRESERVED_FILES 6

struct preserved_files {
    struct token token;
    char paths[PRESERVED_FILES][2 * PATH_SIZE]; /* absolute, inside the data directory; empty: not there */
    bool moved[PRESERVED_FILES];
    char aside[PATH_SIZE + 32]; /* the directory that the logs are moved to */
};

/* The setting that names file number `which`. NULL: there is no setting, and preserve_files_note() knows the path. */
const char *preserve_files_setting(unsigned which);
/* Notes where that file is, by the value of its setting. */
void preserve_files_note(const struct pg_config *config, struct preserved_files *files, unsigned which,
                         const char *value);

/* Copies the TLS files; the data directory stays as it is. files->token is set by the caller. */
int preserve_files_copy_tls(const struct pg_config *config, const struct preserved_files *files, struct err *err);
/* Moves the logs aside, just before the rewind. */
void preserve_files_move_logs(const struct pg_config *config, struct preserved_files *files);
/* Puts all these files back. Files of the source at the paths of the logs must be removed before; files->moved marks
 * these paths. */
int preserve_files_restore(const struct pg_config *config, const struct preserved_files *files, struct err *err);

#endif
