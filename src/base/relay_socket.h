/*
 * relay_socket.h - how a local process asks its raftmgrd for a stream to another node.
 *
 * It sends one datagram to a socket in the runtime directory: the other node's id, and one end of a pair of sockets.
 * So raftmgrd keeps nothing for a caller that is slow or silent. net_relay() says what arrives at the other end.
 */
#ifndef RAFTMGR_BASE_RELAY_SOCKET_H
#define RAFTMGR_BASE_RELAY_SOCKET_H

#include "base/err.h"

/* Returns raftmgrd's socket, which does not block and is closed to other users. ERR_SYSTEM. */
int relay_socket_listen(const char *runtime_directory, int32_t own_id, struct err *err);
/* Returns the stream of the next caller; -1: none waits, or its datagram was no call. */
int relay_socket_take(int listener, int32_t *ret_node_id, bool *ret_aside);

/* Returns the caller's end of the stream. ERR_DAEMON, ERR_SYSTEM. */
int relay_socket_call(const char *runtime_directory, int32_t own_id, int32_t node_id, struct err *err);
/* The same for a stream that must not end another one: see net_relay(). */
int relay_socket_call_aside(const char *runtime_directory, int32_t own_id, int32_t node_id, struct err *err);

#endif
