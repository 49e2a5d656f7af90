/* program.h - the one way to run a program and wait for it (`make one-way`). The daemon's loop has pg/connections. */
#ifndef RAFTMGR_BASE_PROGRAM_H
#define RAFTMGR_BASE_PROGRAM_H

#include <sys/types.h>

#include "base/buf.h"
#include "base/err.h"

#define PROGRAM_SILENT "/dev/null" /* as a log */

struct program {
    const char *const *argv; /* NULL-terminated; argv[0] is a path, or a name for PATH */
    const char *const *env;  /* "NAME=value", NULL-terminated, added to this process's; may be NULL */
    const char *directory;   /* where it runs; NULL: here */
    const char *name;        /* for errors; NULL: that of argv[0] */

    /* Its standard output goes to these two. Without them it goes where its messages go. */
    struct buf *output;                        /* with a NUL behind it */
    bool (*line)(void *ctx, const char *text); /* each line, also one before a CR. False ends it, as a success */
    bool merged;                               /* they get its messages too */
    const char *log;                           /* the file to which the rest is appended; NULL: our standard error */
    bool in_place;                             /* it has the standard output of this process */

    bool discreet; /* it is an operator's command, whose messages may have secrets: only `log` gets them */
    bool english;  /* LC_ALL=C, unless `env` has another one */
    bool tied;     /* it has no input, and dies with this process. No server that it has started does */
    bool alone;    /* a server: no input, a session of its own, only `env`, and no protection when memory runs out */

    void (*tick)(void *ctx); /* is called while it runs; may be NULL */
    int tick_ms;             /* so often; 0: once a second */
    void *ctx;
    int *ret_status; /* as a shell gives it: 127 if it did not start, 128 + a signal's number; may be NULL */
};

/* Runs a program to its end. ERR_COMMAND, with its name and the first message that names an error, or else its last
 * one. ERR_TOO_BIG for `output`. */
int program_run(const struct program *program, struct err *err);
/* Returns its pid, and does not wait. It has no `output` and no `line`. */
pid_t program_start(const struct program *program, struct err *err);

/* A message of one of PostgreSQL's programs, or of pgBackRest, that says why it fails. */
bool program_names_error(const char *line, size_t length);

#endif
