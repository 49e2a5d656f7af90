/* wire.h - messages between the processes of one rmctl. The receiver relies on no length or terminator of the sender.
 */
#ifndef RAFTMGR_CLI_RIGHTS_WIRE_H
#define RAFTMGR_CLI_RIGHTS_WIRE_H

#include "base/buf.h"
#include "base/err.h"

#define WIRE_BYTES_MAX (80U << 20)

/* Sends a header of a fixed size, and further bytes, which may be NULL. False: the other process has ended. */
bool wire_send(int socket, const void *header, size_t size, const struct buf *bytes);
/* Appends the further bytes to `ret`, with a zero behind them. False also if they do not fit. */
bool wire_receive(int socket, void *ret_header, size_t size, struct buf *ret);

/* The same for the result of a function with its error. `ret` and `err` may be NULL for the receiver. */
bool wire_send_result(int socket, int result, const struct err *err, const struct buf *bytes);
int wire_receive_result(int socket, struct buf *ret, struct err *err);

/* Notes the socket on which this process owes its parent an answer. */
void wire_set_parent(int socket);
/* Closes all descriptors but the standard ones, that socket, and this one, which may be -1. */
void wire_close_others(int kept);

#endif
