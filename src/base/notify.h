/* notify.h - tells systemd that the daemon is ready, as a unit with Type=notify expects it (sd_notify(3)). */
#ifndef RAFTMGR_BASE_NOTIFY_H
#define RAFTMGR_BASE_NOTIFY_H

#include "base/base.h"

/* Sends READY=1 to the socket that NOTIFY_SOCKET names. Then it removes the variable: a later call does nothing, and a
 * program that the daemon starts cannot speak in its name. False: nobody was told. */
bool notify_ready(void);
/* Sends any message, with a descriptor unless that is -1. It leaves the variable alone. */
bool notify_send(const char *message, int passed);

#endif
