/* exposed.c - see exposed.h. */
#include "base/exposed.h"

#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/text.h"

/* In a sticky directory above, such as /tmp, nobody can replace what belongs to another user. */
static bool exposed_one(const char *path, bool above, char *ret, size_t size)
{
    struct stat found;

    if (stat(path, &found) < 0)
        return false;
    if (found.st_uid != 0 && found.st_uid != geteuid()) {
        (void)text_print(ret, size, "user %u owns '%s': run \"chown %u\" on it", (unsigned)found.st_uid, path,
                         (unsigned)geteuid());
        return true;
    }
    if (!(found.st_mode & S_IWOTH) || (above && (found.st_mode & S_ISVTX)))
        return false;
    (void)text_print(ret, size, "every user may write '%s': run \"chmod o-w\" on it", path);
    return true;
}

bool exposed_path(const char *path, char *ret, size_t size)
{
    char real[PATH_MAX];

    if (!realpath(path, real))
        return false;
    bool exposed = exposed_one(real, false, ret, size);
    for (char *above = real; !exposed && above[1];) {
        above = dirname(above);
        exposed = exposed_one(above, true, ret, size);
    }
    return exposed;
}
