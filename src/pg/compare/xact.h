/* xact.h - which transactions a copy has committed, by its pg_xact and its WAL. */
#ifndef RAFTMGR_PG_COMPARE_XACT_H
#define RAFTMGR_PG_COMPARE_XACT_H

#include "pg/compare/news.h"

/* By the files alone. They are read once, and stay in side->xact_files, which the caller releases. */
bool xact_is_committed(struct side *side, uint32_t xid);
/* The own copy has committed it before the fork. `hinted`: a row says that it was committed. */
bool xact_is_shared(struct side *own, const struct news *news, uint32_t xid, bool hinted);
/* Returns a transaction that the own copy has committed before the fork, and the keeper has not, or 0. */
uint32_t xact_find_lost(struct side *own, struct side *keeper, const struct news *news);

#endif
