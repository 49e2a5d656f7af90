/* server_signal.h - signals to the PostgreSQL server of a data directory, for commands of rmctl. */
#ifndef RAFTMGR_PG_CONNECTIONS_SERVER_SIGNAL_H
#define RAFTMGR_PG_CONNECTIONS_SERVER_SIGNAL_H

#include <sys/types.h>

#include "base/err.h"

/*
 * Sends a signal to the postmaster; 0: to none. Only a process that belongs to this data directory gets it, whatever a
 * leftover postmaster.pid says. Returns the number of PostgreSQL's processes there, 0 if there are none, or a negative
 * code.
 */
int server_signal(const char *data_directory, int signal, struct err *err);
/* 0: there is none. */
pid_t server_postmaster(const char *data_directory);

#endif
