/*
 * advice.h - an operator who reads `rmctl status`, and runs the commands that it names.
 *
 * The texts come from view/overview.h, as the real ones do. The operator acts only if the condition that a text states
 * is true, and takes no care that the text does not ask for. The checkers then allow the loss that a command has
 * announced, and no more. A command that the operator does not know fails the run.
 */
#ifndef RAFTMGR_TESTS_SIM_ADVICE_H
#define RAFTMGR_TESTS_SIM_ADVICE_H

#include "core/words/wait.h"
#include "unit/seeded.h"

struct host;
struct overview;
struct world;

struct reader {
    struct rand rand;
    bool acts;
    int64_t patience_us; /* for which the cluster has to be unwell first */
    int64_t unwell_us;   /* since when it is, or since the last command; 0: it is well */
    int64_t fault_us;    /* when the next long fault is due */
    uint32_t faults, commands;
};

void advice_draw(struct world *world);
void advice_moment(struct world *world);
/* The status on this host. NULL: its daemon does not answer. The result is valid until the next call. */
const struct overview *advice_ask_status(struct host *host);
/* Runs the command that the table of waits names, if it is this one. The others also appear among the problems. */
bool advice_read_wait(struct host *host, enum wait_way way);
/* Runs a command that the status on this host names. False: it names none that applies and is accepted. */
bool advice_follow(struct host *host);
/* An upgrade or a restore that waits for the operator is in the status on this host, with its command. */
void advice_check_held(struct host *host);

/* advice_commands.c */

/* What status says, from the word after "rmctl" on. */
struct advised {
    struct host *host;  /* where it says so */
    struct host *about; /* the node of that line */
    const char *text;
};

/* False: the operator does not run it, or it is refused. */
bool advice_run(const struct advised *advised);

#endif
