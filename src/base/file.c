/* file.c - whole small files, replaced durably. See file.h. */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/blocking.h"

#define PATH_BYTES_MAX 1100
#define PARENTS_BYTES_MAX 4096 /* PATH_MAX */

int file_read(const char *path, struct buf *ret_text, struct err *err)
{
    uint8_t chunk[4096];
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "file '%s' does not exist", path);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path);
    while (!ret_text->failed) {
        ssize_t got = read(fd, chunk, sizeof chunk);
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0) {
            int number = errno;
            (void)close(fd);
            return err_set_errno(err, number, "could not read file '%s'", path);
        }
        if (got == 0)
            break;
        buf_put(ret_text, chunk, (size_t)got);
    }
    (void)close(fd);
    if (ret_text->failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' is larger than %zu bytes", path, ret_text->max);
    return 0;
}

int file_read_text(const char *path, size_t max, struct buf *ret_text, struct err *err)
{
    buf_init(ret_text, max);
    int failed = file_read(path, ret_text, err);
    if (failed)
        return failed;
    buf_put_u8(ret_text, 0);
    return ret_text->failed ? err_set(err, ERR_TOO_BIG, "file '%s' is too large", path) : 0;
}

ssize_t file_read_start(int directory, const char *path, char *text, size_t size)
{
    text[0] = '\0';
    int fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    ssize_t got = read(fd, text, size - 1);
    int number = errno;
    (void)close(fd);
    errno = number;
    text[got > 0 ? got : 0] = '\0';
    return got;
}

static int write_all(int fd, const uint8_t *bytes, size_t length)
{
    while (length > 0) {
        blocking_begin();
        ssize_t done = write(fd, bytes, length);
        blocking_end();
        if (done < 0 && errno == EINTR)
            continue;
        if (done < 0)
            return errno;
        bytes += done;
        length -= (size_t)done;
    }
    return 0;
}

int file_sync_dir(const char *path, struct err *err)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return err_set_errno(err, errno, "could not open directory '%s'", path);
    int number = fsync(fd) < 0 ? errno : 0;
    (void)close(fd);
    return number ? err_set_errno(err, number, "could not sync directory '%s'", path) : 0;
}

int file_sync_parent(const char *path, struct err *err)
{
    char directory[PATH_BYTES_MAX];

    (void)text_copy(directory, sizeof directory, path);
    char *slash = strrchr(directory, '/');
    if (!slash)
        return file_sync_dir(".", err);
    slash[slash == directory] = '\0';
    return file_sync_dir(directory, err);
}

static int write_new(const char *path, const void *bytes, size_t length, unsigned mode, struct err *err)
{
    /* Removes a file that a crash has left. It also removes a link that another user may have made, so that root
     * does not overwrite its target. */
    (void)unlink(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, mode);

    if (fd < 0)
        return err_set_errno(err, errno, "could not create file '%s'", path);
    int number = write_all(fd, bytes, length);
    if (!number && fchmod(fd, mode) < 0)
        number = errno;
    if (!number && fsync(fd) < 0)
        number = errno;
    if (close(fd) < 0 && !number)
        number = errno;
    if (!number)
        return 0;
    (void)unlink(path);
    return err_set_errno(err, number, "could not write file '%s'", path);
}

int file_replace(const char *path, const void *bytes, size_t length, unsigned mode, struct err *err)
{
    char temporary[PATH_BYTES_MAX];

    if (snprintf(temporary, sizeof temporary, "%s.raftmgr-new", path) >= (int)sizeof temporary)
        return err_set(err, ERR_CONFIG, "path '%s' is too long", path);
    int failed = write_new(temporary, bytes, length, mode, err);
    if (failed)
        return failed;
    if (rename(temporary, path) < 0) {
        int number = errno;
        (void)unlink(temporary);
        return err_set_errno(err, number, "could not rename file '%s' to '%s'", temporary, path);
    }
    return file_sync_parent(path, err);
}

int file_remove(const char *path, struct err *err)
{
    struct stat found;

    if (unlink(path) == 0)
        return file_sync_parent(path, err);
    /* A read-only disk refuses this for a missing file too. */
    if (errno == EROFS && lstat(path, &found) == 0)
        errno = EROFS;
    return errno == ENOENT ? 0 : err_set_errno(err, errno, "could not remove file '%s'", path);
}

int file_make_directory(const char *path, unsigned mode, struct err *err)
{
    if (mkdir(path, mode) < 0 && errno != EEXIST)
        return err_set_errno(err, errno, "could not make directory '%s'", path);
    return 0;
}

int file_make_parents(const char *path, unsigned mode, struct err *err)
{
    char parent[PARENTS_BYTES_MAX];
    int failed = 0;

    if (!text_copy(parent, sizeof parent, path))
        return err_set(err, ERR_TOO_BIG, "path '%s' is too long", path);
    for (char *slash = strchr(parent + 1, '/'); slash && !failed; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        failed = file_make_directory(parent, mode, err);
        *slash = '/';
    }
    return failed;
}

bool file_exists(const char *path)
{
    struct stat found;
    return lstat(path, &found) == 0;
}

bool file_is_same(const char *left, const char *right)
{
    struct stat one;
    struct stat two;

    return strcmp(left, right) == 0 ||
           (stat(left, &one) == 0 && stat(right, &two) == 0 && one.st_dev == two.st_dev && one.st_ino == two.st_ino);
}
