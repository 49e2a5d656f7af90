/* file_tree.c - see file_tree.h. */
#include "pg/files/file_tree.h"

#include <errno.h>
#include <ftw.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/path.h"

#define OPEN_DIRECTORIES_MAX 16

static int file_tree_copy_link(const char *from, const char *to, struct err *err)
{
    char target[PATH_MAX];
    ssize_t length = readlink(from, target, sizeof target - 1);

    target[length > 0 ? length : 0] = '\0';
    if (length < 0 || symlink(target, to) < 0)
        return err_set_errno(err, errno, "could not copy link '%s'", from);
    return file_sync_parent(to, err);
}

/* The copy belongs to this user. PostgreSQL lets the group read a private key only if that is root's. */
static int file_tree_copy_file(const char *from, const struct stat *found, const char *to, struct err *err)
{
    bool secret = found->st_uid != geteuid() && !(found->st_mode & S_IROTH);
    AUTO(buf) bytes;

    buf_init(&bytes, FILE_TREE_BYTES_MAX);
    int failed = file_read(from, &bytes, err);
    return failed ? failed : file_replace(to, bytes.bytes, bytes.length, secret ? 0600 : found->st_mode & 0777, err);
}

/* The length of a path bounds the depth. */
static int file_tree_copy_directory(const char *from, const struct stat *found, const char *to, struct err *err)
{
    AUTO(folder) folder = { 0 };

    int failed = file_make_directory(to, 0700, err);
    if (!failed)
        failed = folder_open(&folder, from, err);
    while (!failed && folder_next(&folder))
        failed = file_tree_copy(folder.path.text, path_of("%s/%s", to, folder.name).text, err);
    if (!failed && folder.error)
        failed = err_set_errno(err, folder.error, "could not read directory '%s'", from);
    (void)chmod(to, (found->st_mode & 07777) | S_IRWXU); /* fails for a directory of another user, which has its mode */
    return failed ? failed : file_sync_parent(to, err);
}

int file_tree_copy(const char *from, const char *to, struct err *err)
{
    struct stat found;

    if (lstat(from, &found) < 0)
        return errno == ENOENT || errno == ENOTDIR ? 0 : err_set_errno(err, errno, "could not look at '%s'", from);
    if (!S_ISLNK(found.st_mode) && access(from, R_OK) < 0 && errno == EACCES)
        return 0;
    if (S_ISDIR(found.st_mode))
        return file_tree_copy_directory(from, &found, to, err);
    if (file_exists(to))
        return 0;
    if (S_ISLNK(found.st_mode))
        return file_tree_copy_link(from, to, err);
    return S_ISREG(found.st_mode) ? file_tree_copy_file(from, &found, to, err) : 0;
}

static int file_tree_remove_entry(const char *path, const struct stat *found, int kind, struct FTW *where)
{
    (void)where;
    if (kind == FTW_NS || found->st_uid != geteuid() || remove(path) == 0)
        return 0;
    /* EACCES: it is in another user's directory. EBUSY: it is a mount point. */
    return errno == ENOTEMPTY || errno == EACCES || errno == EBUSY ? 0 : -1;
}

int file_tree_remove(const char *path, struct err *err)
{
    if (!file_exists(path) || nftw(path, file_tree_remove_entry, OPEN_DIRECTORIES_MAX, FTW_DEPTH | FTW_PHYS) == 0)
        return 0;
    return err_set_errno(err, errno, "could not remove '%s'", path);
}
