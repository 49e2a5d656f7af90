/* postmaster_process.h - what the probe remembers about the running postmaster, and forgets when that ends. */
#ifndef RAFTMGR_PG_STATUS_POSTMASTER_PROCESS_H
#define RAFTMGR_PG_STATUS_POSTMASTER_PROCESS_H

#include <uv.h>

#include "base/base.h"

struct postmaster_process {
    pid_t pid;        /* 0: there is none */
    int pidfd;        /* -1: there is none */
    uv_poll_t *death; /* fires at its end */
    uv_poll_t *alive; /* fires a moment earlier: see probe_watch_alive_pipe(). NULL: it is not watched */
    int alive_fd;
    bool role_known;     /* a connection has reported the server's state since this postmaster was found */
    bool unopened;       /* see unopened.h */
    bool ready;          /* postmaster.pid has said that it accepts connections */
    int64_t read_all_us; /* since when it has looked like that; 0: it does not */
    bool other_major;    /* the installed binaries are of another major version */
    int64_t update_ns;   /* see update.h: when the files that were last compared with it were installed */
    /* When a detach told it to reload, until it has answered a later greeting; otherwise 0. */
    int64_t detached_at_us;
};

#endif
