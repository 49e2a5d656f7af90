/*
 * blocking.h - marks calls that wait for a disk. A thread that has duties meanwhile has them done by another one.
 *
 * Between the two marks a thread may only work on files and on memory of its own. Marks may nest, and keep errno.
 */
#ifndef RAFTMGR_BLOCKING_H
#define RAFTMGR_BLOCKING_H

#include <stdbool.h>

/* Is called at the outermost two marks. */
typedef void blocking_watcher(void *context, bool begins);

/* For the marks of this thread. NULL: they have no effect. */
void blocking_set_watcher(blocking_watcher *watcher, void *context);
bool blocking_is_watched(void);
/* Returns whether this descriptor is a file or a directory, without asking its file system. */
bool blocking_is_file(int fd);

void blocking_begin(void);
void blocking_end(void);

#endif
