/* kept.h - what switches have left of earlier generations, until FINISH. The list is the file "kept" in work->home. */
#ifndef RAFTMGR_WORKER_KEPT_H
#define RAFTMGR_WORKER_KEPT_H

#include "worker/layout.h"

/* Adds what the switch of this layout sets aside or leaves, and takes its final places off the list. */
int kept_add(const struct work *work, const struct layout *layout, struct err *err);
bool kept_has(const struct work *work, const char *path);
/* Where that switch puts the copies of WAL that the archive has refused. They stay. */
struct path kept_doubted(const struct work *work, const struct layout *layout);

/* Archives what the old data directories still owe: see backlog.h. */
int kept_archive(const struct work *work, struct err *err);
/* Does so, and then removes the data of all generations before order.generation, if the gate permits
 * (core/data/data_loss.h). */
int kept_finish(struct work *work, struct err *err);

/* replaced.c: PostgreSQL or raftmgr makes an entry of exactly this name at the top of a data directory. */
bool kept_is_of_server(const char *name);
/* Removes an old directory of data, WAL, tablespaces or configuration, but for what may be nowhere else. */
int kept_remove_replaced(const struct work *work, const char *path, struct err *err);

#endif
