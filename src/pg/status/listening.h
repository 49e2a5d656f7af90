/* listening.h - finds out whether clients can reach the server at the address of `conninfo` (pg_status.listening). */
#ifndef RAFTMGR_PG_STATUS_LISTENING_H
#define RAFTMGR_PG_STATUS_LISTENING_H

#include "pg/status/probe.h"

/* To be called while a postmaster runs. Looks again when that is due. */
void listening_watch(struct probe *probe, int64_t now_us);
/* The server has ended. */
void listening_forget(struct probe *probe);

#endif
