/* blocking.c - see blocking.h. */
#include "base/blocking.h"

#include <errno.h>
#include <fcntl.h>
#include <stddef.h>
#include <sys/stat.h>

static _Thread_local blocking_watcher *own_watcher;
static _Thread_local void *own_context;
static _Thread_local unsigned depth;

void blocking_set_watcher(blocking_watcher *watcher, void *context)
{
    own_watcher = watcher;
    own_context = context;
}

bool blocking_is_watched(void)
{
    return own_watcher != NULL;
}

/* fstat() would ask the server of a network file system. It is used only where a sandbox refuses statx(). */
bool blocking_is_file(int fd)
{
    int number = errno;
    struct statx cached = { 0 };
    struct stat asked = { 0 };

    if (statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_TYPE, &cached) < 0 && errno != EBADF) {
        blocking_watcher *watcher = own_watcher;
        own_watcher = NULL; /* the daemon's wrapper of fstat() calls this function */
        (void)fstat(fd, &asked);
        own_watcher = watcher;
    }
    errno = number;
    const mode_t mode = cached.stx_mode | asked.st_mode;
    return S_ISREG(mode) || S_ISDIR(mode);
}

static void blocking_tell(bool begins)
{
    int number = errno;

    if (own_watcher)
        own_watcher(own_context, begins);
    errno = number;
}

void blocking_begin(void)
{
    if (depth++ == 0)
        blocking_tell(true);
}

void blocking_end(void)
{
    if (--depth == 0)
        blocking_tell(false);
}
