/* server.h - what postmaster.pid and the kernel tell of the local PostgreSQL. */
#ifndef RAFTMGR_ADDRESS_SERVER_H
#define RAFTMGR_ADDRESS_SERVER_H

#include "base/ip.h"

/* A pidfd of the postmaster, or -1. */
int server_open_postmaster(const char *data_directory);
bool server_runs(const char *data_directory);
/* ERR_CONFIG if a server runs that listens at another address, and would refuse connections to this one. */
int server_check_listening(const char *data_directory, const struct ip *ip, struct err *err);

#endif
