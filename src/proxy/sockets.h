/* sockets.h - the proxy's sockets and their options. None of them blocks. */
#ifndef RAFTMGR_PROXY_SOCKETS_H
#define RAFTMGR_PROXY_SOCKETS_H

#include "proxy/place.h"

/* Listens on host:port, or on the Unix socket with this path. Returns the descriptor, or a negative code. */
int sockets_listen(const char *address, struct err *err);
/* Begins to connect. Returns the descriptor, or -1. */
int sockets_connect(const struct endpoint *to);
/* proxy_target_for() this client. */
struct proxy_ip sockets_guard_loopback(int client_fd, const struct proxy_ip *server);

#endif
