/* wal_care.h - the rules for the steps in pg_wal. state/wal_care.h explains them. */
#ifndef RAFTMGR_CORE_NODE_CARE_WAL_CARE_H
#define RAFTMGR_CORE_NODE_CARE_WAL_CARE_H

#include "core/node/state/view.h"
#include "core/node/state/wal_care.h"

/* Returns whether a crash has taken the note of this finished file, so that the mark must wait for it (G8.1). */
bool wal_care_note_is_lost(const struct pg_status *pg, const struct wal_care *care, const struct wal_file *file);
void wal_care_decide(const struct node_view *view, const struct wal_care *care, bool serves_writes, int64_t now_us,
                     struct care_plan *ret_plan);
/* When the next plan is due, after the steps of this one. */
int64_t wal_care_due_us(const struct node_view *view, const struct wal_care *care, int64_t now_us);
/* MAKE_ROOM may remove this segment. */
bool wal_care_may_remove(const struct pg_status *pg, const struct care_plan *plan, const struct wal_file *file);
/* The next history file may leave the queue. `hurries`: the one before it has left a moment ago. */
bool wal_care_releases_history(const struct care_tally *tally, bool hurries);

#endif
