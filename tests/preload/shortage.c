/*
 * shortage.c - a host that has reached fs.file-max, for the live tests. A test may not change that setting.
 *
 * While the file RAFTMGR_LIVE_SHORTAGE exists, raftmgrd and PostgreSQL can open no file and no connection.
 */
#undef _FORTIFY_SOURCE
#undef _FILE_OFFSET_BITS
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PUBLIC __attribute__((visibility("default")))

static bool shortage_strikes(void)
{
    const char *path = getenv("RAFTMGR_LIVE_SHORTAGE");
    const char *name = program_invocation_short_name;
    const int saved = errno;
    const bool strikes = path && strcmp(name, "rmctl") != 0 && strcmp(name, "psql") != 0 && access(path, F_OK) == 0;

    errno = strikes ? ENFILE : saved;
    return strikes;
}

static int shortage_open(int directory, const char *path, int flags, va_list rest)
{
    const mode_t mode = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE ? va_arg(rest, mode_t) : 0;

    return shortage_strikes() ? -1 : (int)syscall(SYS_openat, directory, path, flags, mode);
}

#define OPEN(name, directory, ...)                                                                                     \
    PUBLIC int name(__VA_ARGS__, int flags, ...)                                                                       \
    {                                                                                                                  \
        va_list rest;                                                                                                  \
        va_start(rest, flags);                                                                                         \
        const int fd = shortage_open(directory, path, flags, rest);                                                    \
        va_end(rest);                                                                                                  \
        return fd;                                                                                                     \
    }

OPEN(open, AT_FDCWD, const char *path)
OPEN(open64, AT_FDCWD, const char *path)
OPEN(openat, directory, int directory, const char *path)
OPEN(openat64, directory, int directory, const char *path)

PUBLIC int socket(int domain, int type, int protocol)
{
    return shortage_strikes() ? -1 : (int)syscall(SYS_socket, domain, type, protocol);
}
