/* blocking.c - see blocking.h. */
#include "base/blocking.h"

#include <errno.h>
#include <stddef.h>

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
