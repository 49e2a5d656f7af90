/*
 * child.h - runs a program beside the loop, with a deadline and the ends of its output.
 *
 * The program gets a session of its own. It is killed at the deadline and by child_kill, with its
 * process group where asked.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_CHILD_H
#define RAFTMGR_PG_CONNECTIONS_CHILD_H

#include "base/buf.h"
#include "base/path.h"
#include "pg/connections/pool.h"

#define CHILD_OUTPUT_MAX 16384 /* bytes of standard output kept (the first), and of standard error (the last) */
#define CHILD_ENV_MAX 4

struct child;

struct child_spec {
    const char *const *argv;        /* NULL-terminated; argv[0] is the program's path, or a name for PATH */
    const char *env[CHILD_ENV_MAX]; /* "NAME=value", added to the environment of this process; unused ones NULL */
    const char *environment_file;   /* more variables (environment.h); NULL: none */
    int64_t timeout_ms;             /* 0: no limit */
    const struct buf *input;        /* its standard input; NULL: none */
    /* Gets each line of its standard output, in place of child_end.output: all of them before done(), or within
     * child_kill(). May be NULL. */
    void (*line)(void *ctx, const char *text);
    bool group; /* kill its process group and not only the process, also if another one has killed it */
};

struct child_end {
    int status; /* exit status, or -1 */
    int signal; /* that has ended it, or 0 */
    bool timed_out;
    const char *output; /* borrowed until return */
    const char *errors;
    char problem[512]; /* empty when it exited with 0: "pg_rewind: exited with status 1: <the reason>" */
};

typedef void (*child_done_fn)(void *ctx, const struct child_end *end);

/* Starts the program. done() comes exactly once, never from within this call, also when the program could not be
 * started. */
struct child *child_run(struct pool *pool, const struct child_spec *spec, child_done_fn done, void *ctx);

/* Its process number; 0: it could not be started. */
pid_t child_pid(const struct child *child);

/* raftmgr-worker lies beside this program. */
struct path child_worker_path(void);

/* Kills the program. done() follows. */
void child_stop(struct child *child);
/* Kills the program without calling done(). Accepts NULL. */
void child_kill(struct child *child);
/* The same, for a process that is about to end itself: the loop does not wait for the program. */
void child_abandon(struct child *child);
/* Lets the program run to its end, without calling done() and without waiting for it. */
void child_let_go(struct child *child);

#endif
