/* priority.h - the daemon gets a processor before PostgreSQL's processes do. */
#ifndef RAFTMGR_DAEMON_PRIORITY_H
#define RAFTMGR_DAEMON_PRIORITY_H

#include <stdbool.h>

/* Does what the privileges allow, and leaves a priority alone that the operator has chosen. No program that the daemon
 * starts inherits it. */
void priority_raise(void);

/* Starts a thread for the life of the process, with the daemon's priority and without signals. False: that has failed.
 */
bool priority_start_thread(void (*run)(void *argument), void *argument);

#endif
