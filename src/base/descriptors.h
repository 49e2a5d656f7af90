/* descriptors.h - sends open files through a Unix socket (unix(7)). */
#ifndef RAFTMGR_BASE_DESCRIPTORS_H
#define RAFTMGR_BASE_DESCRIPTORS_H

#include <sys/types.h>

#include "base/base.h"

#define DESCRIPTORS_MAX 253 /* in one message: Linux's limit */

/* Sends the text, which must not be empty, as one message with copies of the descriptors. False: see errno. */
bool descriptors_send(int socket, const char *text, const int *fds, size_t count);
/* Takes the next message without waiting, and drops its text. Returns the number of its descriptors, or -1. */
ssize_t descriptors_receive(int socket, int ret_fds[DESCRIPTORS_MAX]);

#endif
