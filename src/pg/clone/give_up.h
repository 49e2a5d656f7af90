/*
 * give_up.h - brings each step that deletes or overwrites data before the gate (core/data/data_loss.h), with a
 * comparison that is made for this step.
 */
#ifndef RAFTMGR_PG_CLONE_GIVE_UP_H
#define RAFTMGR_PG_CLONE_GIVE_UP_H

#include "pg/compare/compare.h"
#include "pg/files/config.h"

/* What the caller of a step passes on, and gets back. */
struct giving_up {
    uint32_t accepted;       /* see data_loss_permits() */
    struct data_loss loss;   /* the reason of a refusal */
    const char *primary;     /* old data: its conninfo, if the node has no data of its own to compare with; or NULL */
    void (*tick)(void *ctx); /* as in struct compare_order */
    void *ctx;
};

/* The node's data. ERR_REFUSED: the gate is closed, and step->loss says why. ERR_DB_CONN. */
int give_up_data(struct giving_up *step, struct compare_order order, struct err *err);
/* Directories that were set aside, of which only data directories count. `replaced` is as in struct compare_order. */
int give_up_old_data(struct giving_up *step, const struct pg_config *config, const char *const *paths, unsigned count,
                     bool replaced, struct err *err);

/*
 * Before a clone sets the data aside: notes the relations of which the source lacks pages, and returns that in
 * step->loss. The WAL that proves it may be gone by the time of the cleanup, and inserts may have hidden it.
 */
void give_up_note_doubts(struct giving_up *step, const struct pg_config *config, struct compare_order order);
/* When no old data is left. */
int give_up_forget_doubts(const struct pg_config *config, struct err *err);

#endif
