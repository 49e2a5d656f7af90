/*
 * disk_wraps.c - makes each call of raftmgrd that touches a file a blocking call (base/blocking.h), wherever it stands.
 *
 * A list of such places would never be complete, so the linker leads the calls here: the Makefile gives it --wrap for
 * each row of disk_wraps.def. Only the program raftmgrd has this file.
 */
#undef _FORTIFY_SOURCE /* with it, the C library's header would define read() */

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <signal.h>
#include <stdarg.h>
#include <sys/inotify.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <unistd.h>

#include "base/blocking.h"
#include "base/no_core.h"

/* NOLINTBEGIN: the linker chooses the names, and the macros take lists of parameters. */
#define RETURN_BLOCKING_IF(condition, type, call)                                                                      \
    if (!blocking_is_watched() || !(condition))                                                                        \
        return call;                                                                                                   \
    blocking_begin();                                                                                                  \
    type result = call;                                                                                                \
    blocking_end();                                                                                                    \
    return result

/*
 * A wrapper passes eight machine words on, as syscall() does with six, and so needs no prototype for each function.
 * The real function is weak, because each version of the C library has only some of the names.
 */
#define WORDS long a, long b, long c, long d, long e, long f, long g, long h
#define REAL(name) __real_##name(a, b, c, d, e, f, g, h)
#define WRAPPER(real, wrapper, ...)                                                                                    \
    __attribute__((weak)) long real(__VA_ARGS__);                                                                      \
    long wrapper(__VA_ARGS__);                                                                                         \
    long wrapper(__VA_ARGS__)
#define WRAP_IF(name, condition)                                                                                       \
    WRAPPER(__real_##name, __wrap_##name, WORDS)                                                                       \
    {                                                                                                                  \
        RETURN_BLOCKING_IF(condition, long, REAL(name));                                                               \
    }

/* The mode is there only if a file is made. */
#define WRAP_WITH_MODE(name, call, ...)                                                                                \
    WRAPPER(__real_##name, __wrap_##name, __VA_ARGS__, int flags, ...)                                                 \
    {                                                                                                                  \
        va_list more;                                                                                                  \
        va_start(more, flags);                                                                                         \
        mode_t mode = flags & O_CREAT || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(more, mode_t) : 0;                  \
        va_end(more);                                                                                                  \
        RETURN_BLOCKING_IF(true, long, __real_##name call);                                                            \
    }

/* Housekeeping often removes a file that is not there, and even that would wait for a frozen file system. */
#define WRAP_REMOVAL(name)                                                                                             \
    WRAPPER(__real_##name, __wrap_##name, const char *path)                                                            \
    {                                                                                                                  \
        struct stat found;                                                                                             \
        if (lstat(path, &found) < 0 && errno == ENOENT)                                                                \
            return -1;                                                                                                 \
        RETURN_BLOCKING_IF(true, long, __real_##name(path));                                                           \
    }

#define WRAP(name) WRAP_IF(name, true)
#define WRAP_FD(name) WRAP_IF(name, blocking_is_file((int)a))
#define WRAP_OPEN(name) WRAP_WITH_MODE(name, (path, flags, mode), const char *path)
#define WRAP_OPENAT(name) WRAP_WITH_MODE(name, (at, path, flags, mode), int at, const char *path)
#define WRAP_OWN(name)
#include "daemon/disk_wraps.def"

WRAP_REMOVAL(unlink)
WRAP_REMOVAL(rmdir)
WRAP_IF(connect, ((const struct sockaddr *)b)->sa_family == AF_UNIX)
WRAP_IF(statx, (int)c != (AT_EMPTY_PATH | AT_STATX_DONT_SYNC)) /* blocking_is_file() makes this call */

/* With 32 bits, the result of this function is wider than a machine word. */
__attribute__((weak)) off64_t __real_lseek64(int fd, off64_t offset, int whence);
off64_t __wrap_lseek64(int fd, off64_t offset, int whence);
off64_t __wrap_lseek64(int fd, off64_t offset, int whence)
{
    RETURN_BLOCKING_IF(blocking_is_file(fd), off64_t, __real_lseek64(fd, offset, whence));
}

/*
 * Two functions of libuv wait for files and also change the loop, so the lease thread may run during only a part of
 * them. uv_spawn() reads from a pipe until the kernel has loaded the program, and uv_fs_event_start() looks a path up.
 * --wrap does not reach into a shared library, so this program defines read() and inotify_add_watch() itself.
 */
static _Thread_local bool spawns;

/*
 * Signals wait meanwhile, because libuv's handler calls read() too. It would release and take the loop's lock in the
 * middle of the loop's own use of it, and the loop could then wait for itself. libuv unblocks them in the new program.
 */
WRAPPER(__real_uv_spawn, __wrap_uv_spawn, WORDS)
{
    sigset_t before;

    no_core_block_signals(&before);
    spawns = true;
    long result = REAL(uv_spawn);
    spawns = false;
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return result;
}

#ifdef __SANITIZE_THREAD__
/* This passes reads on to ThreadSanitizer, which would otherwise miss the pipe that locks libuv's signal handler. */
#define __read __interceptor_read
#endif
ssize_t __read(int fd, void *bytes, size_t size);

ssize_t read(int fd, void *bytes, size_t size)
{
    RETURN_BLOCKING_IF(spawns, ssize_t, __read(fd, bytes, size));
}

int inotify_add_watch(int fd, const char *path, uint32_t mask)
{
    RETURN_BLOCKING_IF(true, int, (int)syscall(SYS_inotify_add_watch, fd, path, mask));
}

static long (*_Atomic real_syscall)(long number, ...);

/* libraft's trial of the disk at its start is a plain write, and must pass. */
static bool is_quick_append(const struct iocb *request)
{
    return request->aio_lio_opcode == IOCB_CMD_PWRITEV && request->aio_rw_flags & RWF_NOWAIT;
}

/*
 * libraft submits the writes of its log from the loop, with RWF_NOWAIT. Linux makes them wait for a frozen file system
 * all the same. After EAGAIN libraft leaves a write to its threads. It may be a shared library, which --wrap would
 * miss.
 */
__attribute__((no_sanitize_address)) long syscall(long number, ...)
{
    long words[6];
    va_list more;

    va_start(more, number);
    for (int i = 0; i < 6; i++)
        words[i] = va_arg(more, long);
    va_end(more);
    if (number == SYS_io_submit && words[1] == 1 && blocking_is_watched() &&
        is_quick_append(*(struct iocb **)words[2])) {
        errno = EAGAIN;
        return -1;
    }
#ifdef __SANITIZE_THREAD__
    /* libuv closes by this function. ThreadSanitizer would miss that, and see a race with the number's next owner. */
    if (number == SYS_close)
        return (int)__real_close(words[0], 0, 0, 0, 0, 0, 0, 0);
#endif
    if (!real_syscall)
        real_syscall = __extension__(long (*)(long, ...)) dlsym(RTLD_NEXT, "syscall");
    return real_syscall(number, words[0], words[1], words[2], words[3], words[4], words[5]);
}
/* NOLINTEND */
