/*
 * socket.h - the control socket and the status socket: they carry lines between rmctl and the requests (request.h), and
 * do not interpret them.
 *
 * Only the owner and root can connect to the control socket. Every local user can connect to the status socket, which
 * only serves requests that change nothing (request_kind.everyone). The two sockets share no queue and no limit, so
 * other users cannot keep the operator out. The limits of the status socket are in socket.c.
 */
#ifndef RAFTMGR_CONTROL_SOCKET_H
#define RAFTMGR_CONTROL_SOCKET_H

#include <uv.h>

#include "control/control.h"

#define CONTROL_CLIENTS_MAX 32                 /* of each socket; one user has at most half of the status socket's */
#define CONTROL_LINE_BYTES_MAX (1024u << 10)   /* limit for one request, */
#define CONTROL_READER_BYTES_MAX (64u << 10)   /* and on the socket that every user may open */
#define CONTROL_UNSENT_BYTES_MAX (4096u << 10) /* a client with more unread output is disconnected */

struct control_socket;

/* Listens on the control socket, or for everyone on the status socket. `control` is borrowed until it is closed. */
int control_socket_open(struct control_socket **ret_socket, uv_loop_t *loop, const struct control *control,
                        bool everyone, struct err *err);

/* Call after every turn of the crank: begins new requests, and makes the next step of each open one. Accepts NULL. */
void control_socket_turn(struct control_socket *socket, int64_t now_us);

/* The same for the lease thread, while the loop waits for a disk. Only requests that are answered from memory make a
 * step, and the others wait for the loop. Accepts NULL. */
void control_socket_keep_up(struct control_socket *socket, int64_t now_us);

/* Disconnects all clients. The memory is freed when the loop has closed the handles. Accepts NULL. */
void control_socket_close(struct control_socket *socket);

/* How many clients are connected. */
uint32_t control_socket_clients(const struct control_socket *socket);

#endif
