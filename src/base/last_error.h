/*
 * last_error.h - the error with which raftmgrd has last ended, in a file beside its control socket.
 *
 * A daemon that cannot start has no socket, and its log may lie on the file system that has failed. So it leaves its
 * error where rmctl looks for the socket. The runtime directory is in memory, and is empty after a boot.
 */
#ifndef RAFTMGR_BASE_LAST_ERROR_H
#define RAFTMGR_BASE_LAST_ERROR_H

#include "base/err.h"

struct last_error {
    int64_t wall_us;         /* when it was written; 0: there is none */
    char text[ERR_TEXT_MAX]; /* "": this user may not read it. It may quote the configuration */
};

/* Allocates nothing, so that a daemon can call it after a crash. A failure is ignored, because the log has the text. */
void last_error_write(const char *control_socket, const char *text);
void last_error_remove(const char *control_socket);
struct last_error last_error_read(const char *control_socket);

#endif
