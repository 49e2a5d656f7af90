/* writable.c - see writable.h. */
#include "base/writable.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <unistd.h>

bool writable_path(const char *path, bool parents)
{
    char copy[PATH_MAX];
    char *above = copy;

    if (access(path, W_OK) == 0)
        return true;
    if (errno != ENOENT || !text_copy(copy, sizeof copy, path))
        return false;
    do
        above = dirname(above);
    while (parents && above[1] && access(above, F_OK) < 0 && errno == ENOENT);
    return access(above, W_OK | X_OK) == 0;
}
