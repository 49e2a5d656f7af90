/* given_path.c - see given_path.h. */
#include "cli/rights/given_path.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path_user.h"
#include "cli/rights/apart.h"
#include "cli/rights/rights.h"

int given_path_check(const char *given, const char *real, struct err *err)
{
    uid_t user = rights_must_drop() ? path_user_find(given) : 0;
    struct stat found;

    if (user == 0 || path_user_find(real) == user || (lstat(real, &found) == 0 && found.st_uid == user))
        return 0;
    return err_set(err, ERR_REFUSED, "user %u can change where '%s' leads: if you mean '%s', name that path instead",
                   (unsigned)user, given, real);
}

static int given_path_is_readable(void *context, struct buf *ret, struct err *err)
{
    (void)ret;
    (void)err;
    return access(context, R_OK) == 0;
}

/* Judges the file that is open, so that a link which changes meanwhile does not matter. */
FILE *given_path_open(const char *given)
{
    uid_t user = rights_must_drop() ? path_user_find(given) : 0;
    FILE *file = fopen(given, "re");
    struct stat found;

    if (!file || user == 0)
        return file;
    struct path real = file_read_link(path_of("/proc/self/fd/%d", fileno(file)).text);
    if ((fstat(fileno(file), &found) == 0 && found.st_uid == user) || path_user_find(real.text) == user ||
        apart_run(user, given_path_is_readable, real.text, NULL, NULL) > 0)
        return file;
    (void)fclose(file);
    errno = EACCES;
    return NULL;
}
