/*
 * watch.h - the guard's loop: waits for the deadline or a signal of the daemon, follows the rule, and updates the page.
 *
 * The guard sleeps between events. It wakes for a signal of the daemon (SIGUSR1: read the page), for the end of the
 * daemon, and for the deadline that it knows. Usually a later deadline has replaced that one by then. It allocates
 * nothing.
 *
 * A guard that is started on the page of a living guard is its successor. It follows the rule first, and then kills its
 * predecessor. So one of them is armed at every moment, and only one is left, whenever the daemon dies. It writes to
 * the page and takes the lock when the predecessor has ended.
 */
#ifndef RAFTMGR_GUARD_WATCH_H
#define RAFTMGR_GUARD_WATCH_H

#include "guard/instance.h"
#include "guard/page.h"
#include "guard/rule.h"

struct watch {
    struct guard_page *page;
    struct instance instance;
    struct rule rule;
    struct guard_state state;
    enum guard_mode mode;
    uint64_t token;
    int timer;
    int signals;
    int journal;      /* datagrams to the system's log; -1 = none */
    int daemon;       /* pidfd; -1 = gone */
    pid_t daemon_pid; /* from the page, at the last turn */
    uint64_t daemon_started;
    int64_t idle_at_us; /* daemon gone: when to check whether there is still a PostgreSQL to guard */
    int predecessor;    /* pidfd of the guard that this one replaces; -1 = none, or it has ended */
    bool locked;        /* guard.lock is held, and names this process */
    bool dismissed;     /* SIGTERM: the guard ends as soon as its daemon and PostgreSQL have ended */
    char signal_path[GUARD_PATH_SIZE + 16]; /* of standby.signal */
};

/* Opens the descriptors of the loop. All signals must be blocked. state: the data of this process so far. */
int watch_open(struct watch *watch, struct guard_page *page, const struct guard_state *state, struct err *err);

/* Takes guard.lock, and writes into it how a restarted daemon finds this process. */
int watch_lock(struct watch *watch, struct err *err);

/* Reads the page once and acts on it. False when the guard is to end. */
bool watch_turn(struct watch *watch);

/* Sleeps until there is a reason for the next turn. */
void watch_sleep(struct watch *watch);

#endif
