/*
 * page.h - the page of memory that daemon and guard share: the daemon writes orders, the guard writes its state.
 *
 * The page is an anonymous file in memory (memfd). It is sealed against shrinking, so that neither side can be hit by
 * SIGBUS. It exists as long as one of the two processes holds it. It is never on a disk and never survives a boot
 * (R15). The page names its boot and its data directory, and is refused for any other.
 *
 * The daemon writes an order into the slot that is not in force, and then puts it in force by one atomic exchange of
 * the sequence number. If the daemon is killed while it writes, the old order stays in force. The guard never waits for
 * a writer. Each side writes only its own half. page_layout.h has the bytes.
 */
#ifndef RAFTMGR_GUARD_PAGE_H
#define RAFTMGR_GUARD_PAGE_H

#include <sys/types.h>

#include "base/err.h"
#include "guard/page_layout.h"

/* An order of the daemon. */
struct guard_order {
    enum guard_mode mode;
    int64_t kill_at_us;   /* PRIMARY: CLOCK_BOOTTIME at which the stop begins = lease end - guard_kill_time */
    int64_t kill_time_us; /* how long the stop may take: SIGQUIT at kill_at_us, SIGKILL after half of this time */
    int64_t fast_time_us; /* a fast shutdown begins so long before kill_at_us; 0: none (R47) */
    uint64_t token;       /* the token of the lease; the guard only reports it */
    int64_t grace_us;     /* the stop begins so much later, because the fence module keeps the server silent */
    int64_t patience_us;  /* but its clients are sent away so long after kill_at_us; 0: they are not */
};

/* The guard's report about itself. */
struct guard_state {
    pid_t pid;             /* 0 = not started yet */
    uint64_t started;      /* start time, field 22 of /proc/PID/stat; a later process of this number has another */
    uint64_t seen;         /* sequence number of the last order that the guard acted on */
    int64_t deadline_us;   /* when the guard will begin to stop PostgreSQL; INT64_MAX = never */
    int64_t wake_at_us;    /* when the guard will next read the page by itself; INT64_MAX = only when woken */
    uint64_t wakes;        /* how often the guard woke */
    uint64_t stops;        /* deadlines that passed while PostgreSQL was running */
    uint64_t kills;        /* SIGKILLs sent to PostgreSQL processes */
    enum guard_act act;    /* the last action */
    int64_t act_at_us;     /* the time of the last action, CLOCK_BOOTTIME */
    int32_t left;          /* PostgreSQL processes at the last pass of a stop; -1 = the pass failed */
    bool stopping;         /* a deadline has passed, and no later order has replaced it */
    bool memory_locked;    /* mlockall worked */
    bool real_time;        /* SCHED_FIFO was granted */
    bool own_group;        /* the guard has its own control group */
    int32_t oom_score_adj; /* -1000 = never chosen by the OOM killer */
};

/* Creates a page for this boot and data directory, with the order {STANDBY, kill_time_us}. The caller owns the
 * descriptor (close-on-exec); unmap with page_unmap. ERR_CONFIG when the path is not absolute or too long. */
int page_create(const char *data_directory, int64_t kill_time_us, int *ret_fd, struct guard_page **ret_page,
                struct err *err);

/* Maps an existing page and checks size, seal, magic, version and boot. ERR_CORRUPT when the file is not a page of
 * ours, ERR_STALE when it is of another boot or version. The caller keeps the descriptor. */
int page_map(int fd, struct guard_page **ret_page, struct err *err);

/* Accepts NULL. */
void page_unmap(struct guard_page *page);

/* The data directory that the page is for. */
const char *page_data_directory(const struct guard_page *page);

/* True when the page is for this data directory: the same path or the same directory on disk. */
bool page_is_for(const struct guard_page *page, const char *data_directory);

/* Reads the order in force, never a mix of two orders. Returns its sequence number. */
uint64_t page_read_order(const struct guard_page *page, struct guard_order *ret_order);

/* Puts an order in force if the present order still has the number `expected`. Returns the new number, or 0 if
 * another writer was faster. */
uint64_t page_write_order(struct guard_page *page, uint64_t expected, const struct guard_order *order);

/* The daemon of the guard: its process number and start time. If there is nothing to guard, the guard ends some time
 * after this daemon. */
void page_set_daemon(struct guard_page *page, pid_t pid, uint64_t started);
void page_daemon(const struct guard_page *page, pid_t *ret_pid, uint64_t *ret_started);

/* How long a guard with nothing to guard continues after its daemon's end. A new page has GUARD_LINGER_US. */
#define GUARD_LINGER_US (60 * INT64_C(1000000))
void page_set_linger(struct guard_page *page, int64_t linger_us);
int64_t page_linger(const struct guard_page *page);

/* The guard's half. Fields are written and read one by one: a reader may see a mix of two moments. */
void page_write_state(struct guard_page *page, const struct guard_state *state);
void page_read_state(const struct guard_page *page, struct guard_state *ret_state);

/* Name of a mode, for logs ("primary"). */
const char *guard_mode_name(enum guard_mode mode);

#endif
