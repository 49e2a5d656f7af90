/*
 * path.h - a path as a value, and a walk through a directory.
 *
 * A path that does not fit is never cut, since a shorter one may name another file. It becomes a name that is too long
 * for the kernel, so each call that uses it fails with ENAMETOOLONG.
 */
#ifndef RAFTMGR_BASE_PATH_H
#define RAFTMGR_BASE_PATH_H

#include <dirent.h>

#include "base/err.h"

#define PATH_TEXT_SIZE 2048

struct path {
    char text[PATH_TEXT_SIZE];
};

/* The text of a returned path lives until the end of the statement: unlink(path_of("%s/PG_VERSION", data).text). */
struct path path_of(const char *format, ...) PRINTF_LIKE(1, 2);
/* The same for a text that is no path, such as a line of a file or an option of a program. */
struct path text_of(const char *format, ...) PRINTF_LIKE(1, 2);
/* For a message whose remedy must fit too: a path of more than `most` bytes has "..." in place of its middle. */
struct path path_brief(const char *path, size_t most);
/* A name from a configuration: absolute, or else in this directory. */
struct path path_in(const char *directory, const char *name);
/* The same for the directory of this file. */
struct path path_beside(const char *file, const char *name);
/* All before the last slash; "/" and "." where that is nothing. */
struct path path_parent(const char *path);
/* All after the last slash. Borrowed from `path`. */
const char *path_name(const char *path);
/* `path` is `directory`, or lies below it, by their texts. */
bool path_is_within(const char *path, const char *directory);

/* Visits what include_dir reads, in PostgreSQL's order: NAME.conf, unless it is hidden. The first failure ends that. */
typedef int path_visit_fn(void *context, const char *path, struct err *err);
int folder_each_conf(const char *path, path_visit_fn *visit, void *context, struct err *err);

/* for (AUTO(folder) folder = folder_of(path); folder_next(&folder);) ...; or folder_open(), to learn why it fails. */
struct folder {
    DIR *handle;
    struct path path; /* of the present entry, */
    const char *name; /* its last part, */
    unsigned type;    /* and what it is: DT_DIR, DT_REG, DT_LNK and so on. No link is followed */
    int error;        /* errno, if the walk has ended early */
    size_t length;
};

/* A directory that cannot be opened has no entries, and `error`. */
struct folder folder_of(const char *path);
/* ERR_NOT_FOUND, ERR_SYSTEM. */
int folder_open(struct folder *folder, const char *path, struct err *err);
/* The next entry other than "." and "..". False: there is none, or `error` is set. */
bool folder_next(struct folder *folder);
/* After a walk: `failed`, or else the error that has ended it early. */
int folder_end(const struct folder *folder, int failed, struct err *err);
void folder_release(struct folder *folder);

#endif
