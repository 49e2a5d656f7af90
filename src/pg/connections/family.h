/* family.h - a postmaster, its children, and the programs that these run, as /proc shows them at one moment. */
#ifndef RAFTMGR_PG_CONNECTIONS_FAMILY_H
#define RAFTMGR_PG_CONNECTIONS_FAMILY_H

#include <sys/types.h>

#include "base/buf.h"

struct relative {
    pid_t pid;
    char state;         /* R, S, D or T */
    int64_t program_us; /* the age of its oldest program; 0: it runs none */
    char title[160];
};

struct family {
    struct buf all; /* the processes of the host */
    size_t count;
    struct relative *list; /* the postmaster and its children */
};

/* *family has to be zeroed. */
void family_read(struct family *family, pid_t postmaster);
void family_release(struct family *family);

/* The programs of a child are its children, and all else in its session. A daemon has left that. */
void family_signal_programs(const struct family *family, pid_t child, int signal);
/* The process waits until its socket takes more bytes. */
bool family_waits_to_send(pid_t pid);

#endif
