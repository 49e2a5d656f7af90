/*
 * hang.c - real deadlocks and crashes for raftmgrd, and their harmless twins. The tests preload it.
 *
 * RAFTMGR_LIVE_HANG names a file, which holds the name of a fault. The daemon removes the file when it takes the fault,
 * so the next daemon is sound. A harmless delay lasts for as long as the file names it.
 */
#undef _FORTIFY_SOURCE /* with it, the C library's header would define open() */

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

#include "base/base.h"

#define EXPORTED __attribute__((visibility("default")))
#define NEXT(name) (__extension__(__typeof__(name) *) dlsym(RTLD_NEXT, #name))
#define SLOW_CALL_MS 1000 /* the lease thread stands in after 100 ms */

static const char *order; /* NULL: this program is no raftmgrd */
static pid_t daemon_pid;
static _Atomic bool spoils_backtrace;
static uv_prepare_t *first_prepare; /* it runs the daemon's turns */
static uv_prepare_cb turn;
static bool in_turn;

__attribute__((constructor)) static void hang_find(void)
{
    order = strcmp(program_invocation_short_name, "raftmgrd") == 0 ? getenv("RAFTMGR_LIVE_HANG") : NULL;
    daemon_pid = getpid();
}

static bool hang_file_names(const char *fault)
{
    char text[64] = "";
    int error = errno;
    int fd = order ? openat(AT_FDCWD, order, O_RDONLY | O_CLOEXEC) : -1;

    if (fd >= 0) {
        (void)!pread(fd, text, sizeof text - 1, 0);
        (void)close(fd);
    }
    errno = error;
    return strcmp(text, fault) == 0;
}

static bool hang_is_ordered(const char *fault)
{
    return getpid() == daemon_pid && hang_file_names(fault);
}

/* Stops one child of the daemon until the test continues it, as if it closed a file on a stalled mount. */
static void hang_stop_child(const char *fault)
{
    if (getppid() == daemon_pid && hang_file_names(fault) && unlink(order) == 0)
        (void)kill(getpid(), SIGSTOP);
}

static bool hang_takes(const char *fault)
{
    return hang_is_ordered(fault) && unlink(order) == 0;
}

static void hang_deadlock(void)
{
    pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

    (void)pthread_mutex_lock(&lock);
    (void)pthread_mutex_lock(&lock);
}

static void hang_spin(void)
{
    for (volatile bool again = true; again;)
        ;
}

static int hang_overflow(volatile const char *above) /* NOLINT(misc-no-recursion): this is its purpose */
{
    volatile char room[1024] = { above[0] };

    return room[0] ? 0 : hang_overflow(room) + room[1];
}

static void hang_fault(void)
{
    static int *volatile nowhere;

    *nowhere = 1; /* NOLINT: this is its purpose */
}

static void hang_delay(const char *name)
{
    while (hang_is_ordered(name))
        (void)poll(NULL, 0, 100);
}

static void hang_in_turn(void)
{
    sigset_t all;

    (void)sigfillset(&all);
    if (hang_takes("deadlock"))
        hang_deadlock();
    if (hang_takes("deadlock without signals") && pthread_sigmask(SIG_SETMASK, &all, NULL) == 0)
        hang_deadlock();
    if (hang_takes("spin"))
        hang_spin();
    if (hang_takes("bad pointer"))
        hang_fault();
    if (hang_takes("overflow"))
        (void)hang_overflow("");
    if (hang_takes("bad pointer, and the handler hangs")) {
        spoils_backtrace = true;
        hang_fault();
    }
    if (hang_takes("deadlock, and the handler hangs")) {
        spoils_backtrace = true;
        hang_deadlock();
    }
    assert(!hang_takes("assertion"));
    while (hang_is_ordered("long turn"))
        ;
}

static void hang_run_turn(uv_prepare_t *prepare)
{
    in_turn = true;
    turn(prepare);
    in_turn = false;
}

EXPORTED int uv_prepare_start(uv_prepare_t *prepare, uv_prepare_cb callback)
{
    if (prepare == first_prepare)
        turn = callback;
    return NEXT(uv_prepare_start)(prepare, prepare == first_prepare ? hang_run_turn : callback);
}

/* The end of each turn calls this. */
EXPORTED void uv_update_time(uv_loop_t *loop)
{
    if (gettid() == daemon_pid && in_turn)
        hang_in_turn();
    NEXT(uv_update_time)(loop);
}

/* The lease thread calls this while it has the loop's lock. */
EXPORTED uint64_t uv_hrtime(void)
{
    if (gettid() != daemon_pid && hang_takes("deadlock of the lease thread"))
        hang_deadlock();
    if (gettid() != daemon_pid && hang_takes("overflow of the lease thread"))
        (void)hang_overflow("");
    return NEXT(uv_hrtime)();
}

/* A reload calls this between the marks of a blocking call. */
EXPORTED int open(const char *path, int flags, ...) /* NOLINT(readability-inconsistent-*) */
{
    va_list more;

    va_start(more, flags);
    mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;
    va_end(more);
    if (gettid() == daemon_pid) {
        if (hang_takes("deadlock in a call"))
            hang_deadlock();
        if (hang_is_ordered("deadlock of the lease thread") || hang_is_ordered("overflow of the lease thread"))
            (void)poll(NULL, 0, SLOW_CALL_MS);
        hang_delay("slow call");
    }
    return openat(AT_FDCWD, path, flags, mode);
}

/* The check of old data calls this. So does the search for a library, with a path from the programs' directory. */
EXPORTED int access(const char *path, int mode) /* NOLINT(readability-inconsistent-*) */
{
    if (strstr(path, "/../lib"))
        hang_delay("slow libraries");
    if (strstr(path, ".old-"))
        hang_delay("slow old data");
    return faccessat(AT_FDCWD, path, mode, 0);
}

/* Holds the loop up after each refused connection, as a busy host may. */
EXPORTED int connect(int fd, __CONST_SOCKADDR_ARG to, socklen_t size) /* NOLINT(readability-inconsistent-*) */
{
    const int result = NEXT(connect)(fd, to, size);
    const int error = errno;
    struct pollfd opened = { .fd = fd, .events = POLLOUT };

    if (gettid() == daemon_pid && hang_is_ordered("late refusals") && poll(&opened, 1, 0) > 0 &&
        opened.revents & POLLERR)
        (void)poll(NULL, 0, SLOW_CALL_MS);
    errno = error;
    return result;
}

EXPORTED int uv_prepare_init(uv_loop_t *loop, uv_prepare_t *prepare)
{
    if (!first_prepare)
        first_prepare = prepare;
    hang_delay("slow start");
    return NEXT(uv_prepare_init)(loop, prepare);
}

EXPORTED int uv_loop_close(uv_loop_t *loop)
{
    if (hang_takes("deadlock at the end"))
        hang_deadlock();
    return NEXT(uv_loop_close)(loop);
}

#if __GLIBC_PREREQ(2, 34)
/* Until this call, a child that writes for the daemon has copies of all its sockets. */
EXPORTED int close_range(unsigned first, unsigned last, int flags) /* NOLINT(readability-inconsistent-*) */
{
    hang_stop_child("slow child");
    return (int)syscall(SYS_close_range, first, last, flags);
}
#endif

/* Of the children that end without a program of their own, only the guard's parent leads a session. */
EXPORTED void _exit(int status)
{
    if (getsid(0) == getpid())
        hang_stop_child("slow parent of the guard");
    _Exit(status);
}

EXPORTED int backtrace(void **addresses, int size);

int backtrace(void **addresses, int size)
{
    if (spoils_backtrace)
        hang_deadlock();
    return NEXT(backtrace)(addresses, size);
}
