/*
 * guard.h - the daemon's side of the guard: starts it or takes it over, gives it orders, checks that it is alive.
 *
 * The guard (main.c) stops PostgreSQL before its lease ends, even if the daemon has died (G1). A node may hold a lease
 * only while its guard is alive and armed. There is one guard for each runtime directory: it holds a lock on <runtime
 * directory>/guard.lock, whose text tells a restarted daemon where to find it. There is also only one guard for each
 * data directory, even after that lock file was removed: other.h. Calls block for a moment at most, unless their
 * comment says otherwise.
 */
#ifndef RAFTMGR_GUARD_GUARD_H
#define RAFTMGR_GUARD_GUARD_H

#include "guard/page.h"

#define GUARD_START_MS 2000 /* how long a guard may take to start or to be taken over */
#define GUARD_RENEW_MS 300  /* how long guard_renew waits: the daemon has a lease to renew */

/* One for each data directory. Zeroed storage is a detached guard. */
struct guard {
    struct guard_page *page; /* NULL = detached */
    int page_fd;
    int pidfd;
    int64_t kill_time_us;
    int64_t fast_time_us;
    int64_t grace_us;
    int64_t patience_us;
    uint64_t sequence;       /* the number of our last order */
    uint64_t kicked;         /* the number of the last order that the guard must have seen to be armed */
    struct guard_order last; /* the order in force */
};

/*
 * Takes the running guard over, or starts a new one (blocks up to GUARD_START_MS, usually some milliseconds). If an
 * attached guard is alive, nothing changes. If it has died, it is replaced, and its last order stays in force.
 * *ret_taken_over (may be NULL) is true if the guard ran already: guard_read then returns its order, which stays in
 * force. A new guard begins with STANDBY. After a takeover an earlier daemon, which may only be frozen, can give no
 * more orders. A guard whose page has another version is refused, and goes on with its last order.
 *
 * Forks twice and reaps its own child by its number. The guard becomes a child of init. binary is a path and is not
 * searched for in PATH. The runtime directory must exist. kill_time_us applies from the next guard_set on. Errors:
 * ERR_REFUSED (the guard runs for another data directory, the running guard of this data directory cannot be taken
 * over, or the guard may not signal PostgreSQL), ERR_STALE (the page is from another boot, or of another version),
 * ERR_COMMAND (the guard did not start), ERR_NOT_FOUND (the lock is held, but its process was not found), ERR_TIMEOUT,
 * ERR_SYSTEM. After an error *guard is detached. The one exception is ERR_REFUSED because *guard is attached for
 * another data directory.
 */
int guard_attach(struct guard *guard, const char *binary, const char *runtime_directory, const char *data_directory,
                 int64_t kill_time_us, bool *ret_taken_over, struct err *err);

/* True when the guard is alive, and runs another program than the file `binary` is now. */
bool guard_is_outdated(const struct guard *guard, const char *binary);

/*
 * Replaces the living guard by a new process of `binary`, on the same page. One of the two is armed at every moment.
 * After an error *guard is unchanged. The new process may then still come late, and end the old one: guard_attach
 * finds it. guard_pidfd changes.
 */
int guard_renew(struct guard *guard, const char *binary, const char *runtime_directory, struct err *err);

/* Changes guard_kill_time, and how long before kill_at_us a fast shutdown begins (0: none), from the next guard_set on.
 */
void guard_set_times(struct guard *guard, int64_t kill_time_us, int64_t fast_time_us);

/* From the next guard_set on, the stop begins so long after kill_at_us. A takeover keeps the grace in force. */
void guard_set_grace(struct guard *guard, int64_t grace_us);
/* Likewise, how long clients wait within that grace. */
void guard_set_patience(struct guard *guard, int64_t patience_us);

/*
 * Puts an order in force, atomically. Wakes the guard if it would otherwise see the order too late (another mode, an
 * earlier deadline, another kill time). kill_at_us counts for GUARD_PRIMARY only: lease end - guard_kill_time, on
 * CLOCK_BOOTTIME. Errors: ERR_NOT_FOUND (detached, or the guard is dead), ERR_STALE (another daemon took the guard
 * over; the order was not given).
 */
int guard_set(struct guard *guard, enum guard_mode mode, int64_t kill_at_us, uint64_t token, struct err *err);

/* Reads the order in force, also after a restart of the daemon. False when detached. */
bool guard_read(const struct guard *guard, struct guard_order *ret_order);

/* Reads the guard's report about itself, for status and events. False when detached. */
bool guard_state(const struct guard *guard, struct guard_state *ret_state);

/* Readable (POLLIN) once the guard is dead; -1 when detached. Owned by *guard: stop polling before the next attach
 * or forget. */
int guard_pidfd(const struct guard *guard);

/* True while the guard's process exists. */
bool guard_alive(const struct guard *guard);

/* True when the guard is alive, has seen the last order that it was woken for, and is not late for its own alarm. */
bool guard_answers(const struct guard *guard);

/* True when the guard will stop PostgreSQL at the deadline, and not before: it answers, and is not stopping PostgreSQL
 * now. After a change of mode, or after a new deadline when the old one has passed, this takes some milliseconds to
 * become true. Start no primary before. */
bool guard_armed(const struct guard *guard);

/* Detaches. The guard continues with the order in its page. */
void guard_forget(struct guard *guard);

#endif
