/*
 * apart.h - runs a function in a child process, and returns only what it has put into a buffer.
 *
 * Root uses this for two purposes. The child can become another user for good, while the caller stays root. And what
 * the child has read as root is gone with it, so it is not in the memory of a process that later becomes another user.
 */
#ifndef RAFTMGR_CLI_RIGHTS_APART_H
#define RAFTMGR_CLI_RIGHTS_APART_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"

/* Returns 0 or more, or a negative code. Changes of `context` stay in the child. */
typedef int apart_fn(void *context, struct buf *ret, struct err *err);

/* Returns what the function returns. The child becomes `user` first, unless that is 0. `ret` may be NULL. */
int apart_run(uid_t user, apart_fn *work, void *context, struct buf *ret, struct err *err);

/* The same for a function that fills a struct without pointers, which comes back also after an error. */
typedef int apart_fill_fn(const void *context, void *ret, struct err *err);
int apart_fill(apart_fill_fn *work, const void *context, void *ret, size_t size, struct err *err);

#endif
