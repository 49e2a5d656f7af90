/*
 * ini.h - the syntax of repmgr.conf, which is postgresql.conf's.
 *
 * A line is `name = value`, `name value`, or a comment. A value is 'quoted' ('' and \' for a quote, backslash escapes
 * as in PostgreSQL), or one word. `include`, `include_if_exists` and `include_dir` name other files, relative to the
 * file that includes them. The caller decides which names are valid, and which of two equal names counts.
 */
#ifndef RAFTMGR_INI_H
#define RAFTMGR_INI_H

#include "base/err.h"

#define INI_BYTES_MAX (1024u << 10) /* of one file */
#define INI_NAME_SIZE 128
#define INI_VALUE_SIZE 4096
#define INI_DEPTH_MAX 10   /* files that include each other */
#define INI_FILES_MAX 4096 /* that one reading opens */

/* One `name = value`; everything borrowed until the call returns. */
struct ini_entry {
    const char *name;
    const char *value;
    const char *file;
    uint32_t line;
};

/* Receives an entry. A negative code stops the parser, which returns the code. */
typedef int ini_accept(void *context, const struct ini_entry *entry, struct err *err);

/* Reads text; include lines are passed on like any other line. Pure. ERR_CONFIG "file:line: what is wrong". */
int ini_parse(const char *text, size_t length, const char *file, ini_accept *accept, void *context, struct err *err);

/* Reads a file and those that it includes, in the order of the lines, as they are meant (ini_tidy.h). ERR_CONFIG (as
 * above, a loop of includes, an unreadable include), ERR_NOT_FOUND if path does not exist, ERR_SYSTEM if it cannot be
 * read. */
int ini_load(const char *path, ini_accept *accept, void *context, struct err *err);
/* The same with the syntax above alone: a value without single quotes takes any character. */
int ini_load_literally(const char *path, ini_accept *accept, void *context, struct err *err);

/* Takes the characters after a backslash in quotes, as PostgreSQL does: b f n r t, up to three octal digits, or the
 * character itself. There is at least one. */
char ini_unescape(const char **at, const char *end);

#endif
