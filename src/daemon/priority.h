/* priority.h - the daemon gets a processor before PostgreSQL's processes do. */
#ifndef RAFTMGR_DAEMON_PRIORITY_H
#define RAFTMGR_DAEMON_PRIORITY_H

/* Does what the privileges allow, and leaves a priority alone that the operator has chosen. No program that the daemon
 * starts inherits it. */
void priority_raise(void);

#endif
