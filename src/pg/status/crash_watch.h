/* crash_watch.h - finds out whether the server has crashed, and why (pg_status.crash). */
#ifndef RAFTMGR_PG_STATUS_CRASH_WATCH_H
#define RAFTMGR_PG_STATUS_CRASH_WATCH_H

#include "pg/status/probe.h"

/* The postmaster is ending. Call this before it is reaped and forgotten. */
void crash_watch_note_end(struct probe *probe);
/* Takes the reason that a search of the server's log has found meanwhile. */
void crash_watch_take_log(struct probe *probe);

#endif
