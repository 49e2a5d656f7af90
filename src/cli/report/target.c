/* target.c - see target.h. */
#include "cli/report/target.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"

struct path report_target_path(const struct options *options, const char *name)
{
    return options->argument_count ? path_of("%s", options->arguments[0]) : path_of("%s.tar.gz", name);
}

static int target_check(const char *path, bool replaces, struct buf *ret_hint, struct err *err)
{
    struct stat file;

    if (!path[0])
        return err_set(err, ERR_USAGE, "the name of the file is empty");
    if (lstat(path, &file) == 0 && !(replaces && S_ISREG(file.st_mode))) {
        buf_add(ret_hint, S_ISREG(file.st_mode) ? "specify another file, or use --force to replace it"
                                                : "specify the name of a new file");
        return err_set(err, ERR_REFUSED, "'%s' exists already", path);
    }
    if (access(path_parent(path).text, W_OK) == 0)
        return 0;
    int number = errno;
    buf_add(ret_hint, "specify a file in a directory that this user can write to, such as /tmp/report.tar.gz");
    return err_set_errno(err, number, "could not create '%s'", path);
}

static int target_write(const char *path, bool replaces, const struct buf *archive, struct err *err)
{
    if (replaces)
        return file_replace(path, archive->bytes, archive->length, 0600, err);
    int failed = file_write(path, archive->bytes, archive->length, 0600 | FILE_NEW | FILE_SYNC, err);
    if (failed && errno != EEXIST)
        (void)file_drop(path, NULL);
    return failed;
}

/* Root enters the directory and then checks where it is, because another user's link could lead into /etc. */
static int target_write_as_root(const char *path, bool replaces, const struct buf *archive, struct err *err)
{
    AUTO_FD before = open(".", O_PATH | O_CLOEXEC);
    const struct path directory = path_in(file_read_link("/proc/self/cwd").text, path_parent(path).text);

    if (chdir(path_parent(path).text) < 0)
        return err_set_errno(err, errno, "could not create '%s'", path);
    int failed = given_path_check(directory.text, file_read_link("/proc/self/cwd").text, err);
    if (!failed)
        failed = target_write(path_name(path), replaces, archive, err);
    (void)!fchdir(before);
    return failed;
}

int report_target_use(const struct options *options, const char *name, const struct buf *archive, struct buf *ret_hint,
                      struct err *err)
{
    const struct path path = report_target_path(options, name);

    int failed = target_check(path.text, options->force, ret_hint, err);
    if (failed || !archive)
        return failed;
    return (rights_must_drop() ? target_write_as_root : target_write)(path.text, options->force, archive, err);
}
