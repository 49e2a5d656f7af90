/*
 * disk.c - a disk that hangs, for the servers of the live tests. It is preloaded into every program of a host.
 *
 * RAFTMGR_LIVE_DISK names a file. As long as a test holds a lock on that file, PostgreSQL's writes and syncs do not
 * return. The caller waits as it would for a dead disk: it uses no processor time, ps shows it in uninterruptible sleep
 * (D), and SIGQUIT has no effect. SIGKILL still ends it, which a real disk may prevent.
 *
 * While a file of that name with ".slow" exists, each sync of raftmgrd takes as many milliseconds as the file has
 * bytes. With RAFTMGR_LIVE_NO_SYNC set, syncs do nothing: for a host whose files are thrown away after one use.
 *
 * With RAFTMGR_LIVE_SIGNALS and RAFTMGR_MARK_CALLS set, raftmgrd gets SIGCHLD at the end of each blocking call.
 *
 * With RAFTMGR_LIVE_NO_WCHAN set to a file, raftmgrd reads that in place of each /proc/PID/wchan.
 *
 * Each shared memory segment that a server creates is listed in the file RAFTMGR_LIVE_SEGMENTS. A killed server leaves
 * its segments in /dev/shm, where nothing else shows to which test they belong.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/base.h"

static const char *disk; /* NULL: this program is no PostgreSQL server */
static char slow[4096];  /* "": it is no raftmgrd */
static bool no_sync;

__attribute__((constructor)) static void disk_find(void)
{
    static char path[4096];
    char program[4096] = "";
    const char *name = getenv("RAFTMGR_LIVE_DISK");

    no_sync = getenv("RAFTMGR_LIVE_NO_SYNC") != NULL;
    if (!name || readlink("/proc/self/exe", program, sizeof program - 1) <= 0)
        return;
    const char *slash = strrchr(program, '/');
    if (slash && strcmp(slash, "/postgres") == 0 && text_copy(path, sizeof path, name))
        disk = path;
    if (slash && strcmp(slash, "/raftmgrd") == 0)
        (void)snprintf(slow, sizeof slow, "%s.slow", name);
}

/* A process that waits for a child of vfork() is in uninterruptible sleep. */
static void disk_wait(void)
{
    int error = errno;
    sigset_t all;
    sigset_t before;
    int fd = disk ? open(disk, O_RDONLY | O_CLOEXEC) : -1;

    if (fd < 0 || flock(fd, LOCK_SH | LOCK_NB) == 0) {
        if (fd >= 0)
            (void)close(fd);
        errno = error;
        return;
    }
    (void)sigfillset(&all);
    (void)sigprocmask(SIG_SETMASK, &all, &before);
    pid_t child = vfork(); /* NOLINT: this is its purpose */
    if (child == 0) {
        (void)flock(fd, LOCK_SH);
        _exit(0);
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    (void)close(fd);
    errno = error;
}

static void disk_sync(void)
{
    int error = errno;
    struct stat found;

    if (slow[0] && stat(slow, &found) == 0)
        (void)usleep((useconds_t)found.st_size * 1000);
    errno = error;
    disk_wait();
}

static void *disk_next(const char *name)
{
    void *found = dlsym(RTLD_NEXT, name);

    if (!found)
        abort();
    return found;
}

__attribute__((visibility("default"))) int shm_open(const char *name, int flags, mode_t mode)
{
    int (*next)(const char *, int, mode_t);
    const char *listing = getenv("RAFTMGR_LIVE_SEGMENTS");
    struct stat made;

    *(void **)&next = disk_next("shm_open");
    int fd = next(name, flags, mode);
    if (fd < 0 || !disk || !listing || !(flags & O_EXCL) || fstat(fd, &made) < 0)
        return fd;
    int list = open(listing, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (list >= 0) {
        (void)dprintf(list, "%s %" PRIu64 " %" PRIu64 "\n", name, (uint64_t)made.st_dev, (uint64_t)made.st_ino);
        (void)close(list);
    }
    return fd;
}

/* This is the mark of src/daemon/disk_calls.c. A call within the signal's handler raises no further signal. */
__attribute__((visibility("default"))) pid_t getppid(void)
{
    static volatile sig_atomic_t raises;
    pid_t (*next)(void);

    if (slow[0] && !raises && getenv("RAFTMGR_LIVE_SIGNALS")) {
        raises = true;
        (void)raise(SIGCHLD);
        raises = false;
    }
    *(void **)&next = disk_next("getppid");
    return next();
}

__attribute__((visibility("default"))) int openat(int directory, const char *path, int flags, ...)
{
    static int (*_Atomic next)(int, const char *, int, ...);
    const char *other = slow[0] && strstr(path, "/wchan") ? getenv("RAFTMGR_LIVE_NO_WCHAN") : NULL;
    int (*found)(int, const char *, int, ...) = next;
    va_list rest;

    if (!found) {
        *(void **)&found = disk_next("openat64");
        next = found;
    }
    va_start(rest, flags);
    const mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;
    va_end(rest);
    return found(directory, other ? other : path, flags, mode);
}

#define DISK_CALL(wait, skip, type, name, parameters, arguments)                                                       \
    __attribute__((visibility("default"))) type name parameters;                                                       \
    type name parameters                                                                                               \
    {                                                                                                                  \
        static type(*next) parameters;                                                                                 \
        if (!next)                                                                                                     \
            *(void **)&next = disk_next(#name);                                                                        \
        wait();                                                                                                        \
        return (skip) ? 0 : next arguments;                                                                            \
    }

DISK_CALL(disk_sync, no_sync, int, fsync, (int fd), (fd))
DISK_CALL(disk_sync, no_sync, int, fdatasync, (int fd), (fd))
DISK_CALL(disk_wait, false, ssize_t, pwrite, (int fd, const void *bytes, size_t count, off_t at),
          (fd, bytes, count, at))
DISK_CALL(disk_wait, false, ssize_t, pwrite64, (int fd, const void *bytes, size_t count, off64_t at),
          (fd, bytes, count, at))
