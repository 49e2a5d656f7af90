/* old_data.h - finds what clones and rewinds have kept, and what `rmctl node cleanup` removes. */
#ifndef RAFTMGR_PG_CLONE_OLD_DATA_H
#define RAFTMGR_PG_CLONE_OLD_DATA_H

#include "pg/clone/give_up.h"

#define OLD_DATA_MAX 32 /* of one search: the next one finds the rest */

struct old_data {
    unsigned count;
    unsigned large; /* the first ones are data directories, tablespaces and WAL; the rest is in the state directory */
    char paths[OLD_DATA_MAX][PATH_SIZE];
};

/* with_diverged: also the WAL that rewinds have saved. */
void old_data_find(const struct pg_config *config, bool with_diverged, struct old_data *ret);
/* ERR_REFUSED if somebody runs a server in one of these directories. */
int old_data_check_unused(const struct old_data *old, struct err *err);
/* ERR_REFUSED if permissions or a mount point would make the removal fail. The search is bounded, and may miss one. */
int old_data_check_removable(const struct old_data *old, struct err *err);
/* ERR_REFUSED if it may be the only copy of something (give_up.h). */
int old_data_check_copies(const struct pg_config *config, const struct old_data *old, struct giving_up *step,
                          struct err *err);
/* Removes all of it, unless it is in use or the only copy. After an interruption it goes on. removes() may be NULL. */
int old_data_remove(const struct pg_config *config, bool with_diverged, struct giving_up *step,
                    void (*removes)(const char *path), struct err *err);

#endif
