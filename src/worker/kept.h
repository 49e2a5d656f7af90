/* kept.h - what switches have left of earlier generations, until FINISH. The list is the file "kept" in work->home. */
#ifndef RAFTMGR_WORKER_KEPT_H
#define RAFTMGR_WORKER_KEPT_H

#include "worker/layout.h"

/* Adds what the switch of this layout sets aside or leaves, and takes its final places off the list. */
int kept_add(const struct work *work, const struct layout *layout, struct err *err);
bool kept_has(const struct work *work, const char *path);
/* Where that switch puts the copies of WAL that the archive has refused. */
struct path kept_doubted(const struct work *work, const struct layout *layout);

/* Removes a directory of raftmgr's with all that is in it, and then what was made only to hold it. */
int kept_remove_tree(const char *path, struct err *err);

#endif
