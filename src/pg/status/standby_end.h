/* standby_end.h - where the WAL of a running standby ends: at its last whole record, on that record's timeline (R5). */
#ifndef RAFTMGR_PG_STATUS_STANDBY_END_H
#define RAFTMGR_PG_STATUS_STANDBY_END_H

#include "pg/status/probe.h"

/* Fills `end` and `end_final`. That record lies on the history of probe->newest_timeline. */
void standby_end_find(struct probe *probe, const struct status_answer *answer, struct pg_status *status);

#endif
