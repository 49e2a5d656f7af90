/*
 * unfinished.h - the mark of a clone or rewind that has begun to change the data directory and has not ended.
 *
 * It is the file "unfinished" in the state directory, because these programs replace the data directory. Its text is
 * "rewind TOKEN" or "clone TOKEN DEVICE INODE". The two numbers name the directory that was made for the copy; they are
 * missing until that directory is made.
 */
#ifndef RAFTMGR_PG_FILES_UNFINISHED_H
#define RAFTMGR_PG_FILES_UNFINISHED_H

#include "base/err.h"
#include "core/server/instance.h"
#include "pg/files/config.h"
#include "pg/files/data_directory.h"

#define UNFINISHED_WHAT_SIZE 16
#define UNFINISHED_CLONE_LABEL "raftmgr base backup" /* pg_basebackup's label for raftmgr's copies */

/* Makes the mark: what is under way ("clone", "rewind"), and under which token. Durable before it returns. */
int unfinished_mark(const struct pg_config *config, const char *what, struct token token, struct err *err);
int unfinished_clear(const struct pg_config *config, struct err *err);
/* ERR_STALE when a newer raftmgr has made a mark that this one cannot read. */
int unfinished_check(const struct pg_config *config, struct err *err);
/* True when there is such a mark; *ret_what has size UNFINISHED_WHAT_SIZE. */
bool unfinished_read(const struct pg_config *config, char *ret_what, struct token *ret_token);

/* Makes the directory for the copy (clone_paths.h) where it is missing, and notes it in the mark of the clone with that
 * token. Durable before it returns. ERR_SYSTEM. */
int unfinished_begin_clone(const struct pg_config *config, struct token token, struct err *err);

/* Lets the mark of a clone name the data directory itself, before the copy inside of it is moved up. */
int unfinished_move_mark(const struct pg_config *config, struct err *err);

/* True when the mark of a clone names this directory. */
bool unfinished_names(const struct pg_config *config, const char *directory);

/* True when the directory for the copy is the one that the mark of a clone names, whatever is in it. */
bool unfinished_has_place(const struct pg_config *config);

/* True when there is an unfinished clone that raftmgr made. Only such a clone may be removed; all other
 * data is renamed and never deleted. Three things must hold: the mark names this very directory, which was empty when
 * the mark was made; the copy carries raftmgr's label; and it has not been started (PostgreSQL renames the label then).
 */
bool unfinished_is_our_clone(const struct pg_config *config);

#endif
