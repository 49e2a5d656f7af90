/*
 * hang_watch.h - a thread that ends the daemon if its loop hangs, so that its supervisor starts it again.
 *
 * The thread takes no lock and allocates nothing, so no deadlock can include it. core/host/hang.h has the rule.
 */
#ifndef RAFTMGR_DAEMON_HANG_WATCH_H
#define RAFTMGR_DAEMON_HANG_WATCH_H

#include "daemon/daemon.h"

/* Call it just before the loop runs. The watch lasts until the process ends, so it also covers the shutdown. */
void hang_watch_begin(struct daemon *daemon);
/* Call it before the loop is closed. */
void hang_watch_close_timer(void);
/* Ends the watch, because the daemon is about to wait on purpose. */
void hang_watch_end(void);

#endif
