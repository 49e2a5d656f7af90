/*
 * rejoin.h - the tasks that raftmgrd's actions give to the worker: a rewind, a clone, and the removal of old data.
 *
 * They need no raftmgr.conf, and run beside a task of an upgrade or a restore. The daemon keeps the time, and may kill
 * the worker after any line. pg/files/rejoin_order.h has what the two tell each other.
 */
#ifndef RAFTMGR_WORKER_REJOIN_H
#define RAFTMGR_WORKER_REJOIN_H

#include "base/program.h"
#include "pg/clone/give_up.h"
#include "pg/files/rejoin_order.h"

struct rejoin_task {
    struct rejoin_order order;
    FILE *daemon;        /* gets the lines; NULL: nobody listens */
    enum copy_wait wait; /* of the present step */
    struct giving_up giving_up;
};

/* rejoin_task.c: carries the order out. */
int rejoin_run(struct rejoin_task *task, struct err *err);
/* rejoin_clone.c: ACT_CLONE and ACT_CHECK_CLONE, and the base backup that takes the place of pg_rewind. */
int rejoin_clone(struct rejoin_task *task, struct err *err);

/* The order of a comparison of the node's data with the source, which this connection leads to. */
struct compare_order rejoin_compare_order(const struct rejoin_task *task, struct pg_conn *source,
                                          enum compare_scope scope);

/* Gives the daemon a line. It can read it when this returns. */
void rejoin_say(const struct rejoin_task *task, const char *format, ...) PRINTF_LIKE(2, 3);
void rejoin_step(struct rejoin_task *task, const char *name);
void rejoin_waits(struct rejoin_task *task, enum copy_wait wait);
/* Takes a line of a program, which is a sign of life. True: it only reports progress. */
bool rejoin_hear(struct rejoin_task *task, const char *line);

/* Gives the error of program_run() the words with which the daemon reports its own programs, and this code. */
int rejoin_explain(enum err_code code, int status, struct err *err);

#endif
