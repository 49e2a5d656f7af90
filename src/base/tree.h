/*
 * tree.h - the verbs of the layer for files (file.h) that work on a directory with all that is in it. Each also takes a
 * single file or link.
 *
 * What a removal spares:
 * - What a link leads to. The link itself goes.
 * - Each mount point below the top, with all that is in it. If the top is one, it is emptied, and stays.
 * - Files of other users, and what this user may not remove, unless TREE_ALL is given.
 * - The directories above any of these.
 */
#ifndef RAFTMGR_BASE_TREE_H
#define RAFTMGR_BASE_TREE_H

#include <sys/stat.h>

#include "base/file.h"

#define TREE_SMALL_BYTES_MAX (16U << 20) /* of one file: a list of revoked certificates may be long */
#define TREE_SKIP 1

/* More options for `how`. */
enum tree_how {
    TREE_INSIDE = 1 << 26,   /* only the entries of the top, which may be a link to a directory */
    TREE_FOLLOW = 1 << 27,   /* follows the links that lead out of the tree */
    TREE_READABLE = 1 << 28, /* leaves out what this user may not read */
    TREE_KEEP = 1 << 29,     /* a copy replaces no file */
    TREE_SMALL = 1 << 30,    /* ERR_TOO_BIG for a file above TREE_SMALL_BYTES_MAX */
    /* For a node's configuration and keys. */
    TREE_OWN_FILES = FILE_SYNC | FILE_IF_THERE | TREE_READABLE | TREE_KEEP | TREE_SMALL,
};
/* A removal takes files of other users too, and fails at its end if anything stays. This bit does not fit an enum. */
#define TREE_ALL (1U << 31)
static_assert((unsigned)TREE_INSIDE > (unsigned)FILE_LAST_OPTION, "file.h and tree.h must not share a bit of `how`");

struct tree_entry {
    const char *path;
    const char *within; /* the end of the path after the top: "", "/base", "/base/1" */
    struct stat status;
};

/* Returns 0, an error that ends the walk, or TREE_SKIP to leave out what is in this directory. */
typedef int tree_visit_fn(void *ctx, const struct tree_entry *entry, struct err *err);

/* Visits each directory before its entries. FILE_IF_THERE, which also passes over what goes meanwhile;
 * TREE_INSIDE, TREE_FOLLOW, TREE_READABLE. */
int tree_walk(const char *path, unsigned how, tree_visit_fn *visit, void *ctx, struct err *err);

/* The bytes of all that can be read, also behind links. */
uint64_t tree_size(const char *path);

/* Copies directories, files and links with their modes, into what `to` has. Options as tree_walk() and file_copy(),
 * TREE_KEEP, TREE_SMALL. watch may be NULL. */
int tree_copy(const char *from, const char *to, unsigned how, const struct file_watch *watch, struct err *err);

/* It need not be there. FILE_SYNC, TREE_INSIDE, TREE_ALL. */
int tree_remove(const char *path, unsigned how, struct err *err);

/*
 * Renames the entries of one directory into another one, durably; with `takes`, those that it chooses. If `to` is
 * missing, the first entry makes it, with no more rights than `from` has. FILE_IF_THERE.
 */
int tree_move(const char *from, const char *to, unsigned how, bool (*takes)(const void *ctx, const char *name),
              const void *ctx, struct err *err);

#endif
