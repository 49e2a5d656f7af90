/*
 * child.h - runs a program beside the loop, with a deadline and the ends of its output.
 *
 * The program gets a session of its own and no standard input. It is killed at the deadline and by child_kill, with its
 * process group where asked.
 */
#ifndef RAFTMGR_PG_CONNECTIONS_CHILD_H
#define RAFTMGR_PG_CONNECTIONS_CHILD_H

#include "pg/connections/pool.h"

#define CHILD_OUTPUT_MAX 16384 /* bytes of standard output kept (the first), and of standard error (the last) */
#define CHILD_ENV_MAX 4

struct child;

struct child_spec {
    const char *const *argv;        /* NULL-terminated; argv[0] is the program's path, or a name for PATH */
    const char *env[CHILD_ENV_MAX]; /* "NAME=value", added to the environment of this process; unused ones NULL */
    const char *environment_file;   /* more variables (environment.h); NULL: none */
    int64_t timeout_ms;
    bool while_silent; /* timeout_ms counts from its last output */
    const char *until; /* borrowed until its end: once it has written this, it is killed, as if it had exited with 0 */
    bool group;        /* kill its process group and not only the process */
};

struct child_end {
    int status; /* exit status, or -1 */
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

/* The last line that it has written to standard error so far; "": none. Borrowed until the next turn of the loop. */
const char *child_last_error_line(const struct child *child);

/* How long the program has written nothing. */
int64_t child_silent_us(struct child *child);
/* From now on, output is also that the file system of this directory gets fuller. The path is borrowed. */
void child_watch_growth(struct child *child, const char *directory);

/* Kills the program without calling done(). Accepts NULL. */
void child_kill(struct child *child);

#endif
