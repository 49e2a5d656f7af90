/* file.c - the verbs for one file. See file.h. */
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define COPY_STEP_BYTES (4U << 20)
#define MOUNT_ROOT 0x2000 /* STATX_ATTR_MOUNT_ROOT of Linux 5.8 */

void file_close(const int *fd)
{
    int number = errno;

    if (*fd >= 0)
        (void)close(*fd);
    errno = number;
}

/* --- reading --- */

int file_read(const char *path, struct buf *ret_text, struct err *err)
{
    uint8_t chunk[4096];
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "file '%s' does not exist", path);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path);
    while (!ret_text->failed) {
        ssize_t got = TEMP_FAILURE_RETRY(read(fd, chunk, sizeof chunk));
        if (got <= 0)
            return got < 0 ? err_set_errno(err, errno, "could not read file '%s'", path) : 0;
        buf_put(ret_text, chunk, (size_t)got);
    }
    return err_set(err, ERR_TOO_BIG, "file '%s' is larger than %zu bytes", path, ret_text->max);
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
    AUTO_FD fd = openat(directory, path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd < 0 ? -1 : read(fd, text, size - 1);

    text[got > 0 ? got : 0] = '\0';
    return got;
}

ssize_t file_read_end(const char *path, int64_t from, char *text, size_t size)
{
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t end = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
    off_t first = from > end ? 0 : from;
    ssize_t got = end < 0 ? -1 : pread(fd, text, size - 1, end - first < (off_t)size ? first : end - (off_t)size + 1);

    text[got > 0 ? got : 0] = '\0';
    return got;
}

int file_read_at(const char *path, uint64_t at, void *bytes, size_t length, struct err *err)
{
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "file '%s' does not exist", path);
    if (fd < 0)
        return err_set_errno(err, errno, "could not open file '%s'", path);
    ssize_t got = pread(fd, bytes, length, (off_t)at);
    if (got < 0)
        return err_set_errno(err, errno, "could not read file '%s'", path);
    return (size_t)got == length ? 0 : err_set(err, ERR_CORRUPT, "file '%s' is too short", path);
}

struct path file_read_link(const char *path)
{
    char target[PATH_TEXT_SIZE + 1]; /* so that path_of() sees one that is too long */
    ssize_t length = readlink(path, target, sizeof target);

    return path_of("%.*s", length > 0 ? (int)length : 0, length > 0 ? target : "");
}

bool file_host_is_short(void)
{
    AUTO_FD fd = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd < 0 && err_is_shortage(errno);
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

bool file_is_directory(const char *path)
{
    struct stat found;
    return stat(path, &found) == 0 && S_ISDIR(found.st_mode);
}

int64_t file_size(const char *path)
{
    struct stat found;
    return stat(path, &found) == 0 ? found.st_size : -1;
}

int64_t file_changed_us(const char *path)
{
    struct stat found;
    return stat(path, &found) == 0 ? found.st_mtim.tv_sec * INT64_C(1000000) + found.st_mtim.tv_nsec / 1000 : 0;
}

bool file_begins_device(const char *path)
{
    struct stat found;
    struct stat above;

    return lstat(path, &found) == 0 && S_ISDIR(found.st_mode) && stat(path_parent(path).text, &above) == 0 &&
           found.st_dev != above.st_dev;
}

bool file_is_mount_point(const char *path)
{
    struct statx marks;

    return statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, 0, &marks) == 0 && marks.stx_attributes_mask & MOUNT_ROOT
               ? (marks.stx_attributes & MOUNT_ROOT) != 0
               : file_begins_device(path); /* before Linux 5.8 */
}

uint64_t file_room(const char *path, uint64_t unknown)
{
    struct statvfs room;
    return statvfs(path, &room) == 0 ? (uint64_t)room.f_bavail * room.f_frsize : unknown;
}

/* --- syncing --- */

/* After a call that has failed. ENOENT may also be about the directory of the target. */
static bool file_is_excused(const char *source, unsigned how)
{
    return how & FILE_IF_THERE && errno == ENOENT && !file_exists(source);
}

int file_sync(const char *path, unsigned how, struct err *err)
{
    AUTO_FD fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 ? file_is_excused(path, how) : (how & FILE_SYSTEM ? syncfs(fd) : fsync(fd)) == 0)
        return 0;
    return err_set_errno(err, errno, "could not sync '%s'", path);
}

int file_sync_dir(const char *path, struct err *err)
{
    return file_sync(path, 0, err);
}

int file_sync_parent(const char *path, struct err *err)
{
    return file_sync(path_parent(path).text, 0, err);
}

/* The last step of a verb. Where this user cannot look or write, he has left nothing unsynced. */
static int file_settle(const char *path, unsigned how, bool changed, struct err *err)
{
    const struct path above = path_parent(path);

    return how & FILE_SYNC && (changed || access(above.text, R_OK | W_OK) == 0) ? file_sync(above.text, 0, err) : 0;
}

/* --- writing --- */

static int file_open_for(const char *path, int access, unsigned how, struct err *err)
{
    unsigned mode = how & FILE_MODE;
    bool makes = how & FILE_NEW || (mode && !file_exists(path));
    int flags = (how & FILE_NEW ? O_CREAT | O_EXCL : 0) | (mode ? O_CREAT : 0) | (how & FILE_APPEND ? O_APPEND : 0);
    int fd = open(path, access | O_CLOEXEC | flags, mode);

    if (fd >= 0 && (!makes || fchmod(fd, mode) == 0))
        return fd;
    file_close(&fd);
    return err_set_errno(err, errno, "could not %s file '%s'", makes ? "create" : "open", path);
}

int file_open(const char *path, unsigned how, struct err *err)
{
    return file_open_for(path, O_WRONLY, how, err);
}

/* Syncs and closes a file. A file system on a network may report a failed write only here. */
static int file_finish(int fd, bool written, const char *path, unsigned how, struct err *err)
{
    if (!written || (how & FILE_SYNC && fsync(fd) < 0))
        file_close(&fd);
    else if (close(fd) == 0)
        return 0;
    return err_set_errno(err, errno, "could not write file '%s'", path);
}

static bool file_put(int fd, const uint8_t *bytes, size_t length)
{
    ssize_t done = 0;

    for (size_t at = 0; at < length && done >= 0; at += (size_t)done)
        done = TEMP_FAILURE_RETRY(write(fd, bytes + at, length - at));
    return done >= 0;
}

static bool file_cut(int fd, uint64_t length)
{
    struct stat found;
    return fstat(fd, &found) == 0 && ((uint64_t)found.st_size <= length || ftruncate(fd, (off_t)length) == 0);
}

/* It is cut last, so a reader never finds it empty, and a full disk does not take its room. */
int file_write(const char *path, const void *bytes, size_t length, unsigned how, struct err *err)
{
    int fd = file_open(path, how, err);

    if (fd < 0)
        return fd;
    return file_finish(fd, file_put(fd, bytes, length) && (how & FILE_APPEND || file_cut(fd, length)), path, how, err);
}

int file_write_at(const char *path, uint64_t at, const void *bytes, size_t length, struct err *err)
{
    int fd = file_open(path, 0, err);

    if (fd < 0)
        return fd;
    bool written = lseek(fd, (off_t)at, SEEK_SET) >= 0 && file_put(fd, bytes, length) && fdatasync(fd) == 0;
    return file_finish(fd, written, path, 0, err);
}

/* Overwrites the file with zeroes from this offset on. It never gets shorter, since PostgreSQL reads no short segment.
 */
static bool file_zero_rest(int fd, uint64_t at)
{
    static const char zeroes[8192];
    struct stat found;

    if (fstat(fd, &found) < 0)
        return false;
    uint64_t size = (uint64_t)found.st_size;
    if (at >= size || fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)at, (off_t)(size - at)) == 0)
        return true;
    while (at < size) {
        ssize_t written = pwrite(fd, zeroes, size - at < sizeof zeroes ? size - at : sizeof zeroes, (off_t)at);
        if (written <= 0)
            return false;
        at += (uint64_t)written;
    }
    return true;
}

/* Where a file system cannot reserve room, the C library writes the zeroes, and reads the file for that. */
int file_fill(const char *path, uint64_t keep, uint64_t size, unsigned how, struct err *err)
{
    int fd = file_open_for(path, O_RDWR, how, err);

    assert(size > 0);
    if (fd < 0)
        return fd;
    bool filled =
        file_cut(fd, keep > size ? keep : size) && file_zero_rest(fd, keep) &&
        (how & FILE_SPARSE ? ftruncate(fd, (off_t)size) == 0 : (errno = posix_fallocate(fd, 0, (off_t)size)) == 0);
    return file_finish(fd, filled, path, how, err);
}

/* Removes what a failed verb has made, and keeps its reason. */
static int file_give_up(const char *path, int failed)
{
    int number = errno;

    (void)unlink(path);
    errno = number;
    return failed;
}

int file_commit(const char *draft, const char *path, int failed, struct err *err)
{
    if (!failed)
        failed = file_rename(draft, path, FILE_SYNC, err);
    return failed ? file_give_up(draft, failed) : 0;
}

int file_replace(const char *path, const void *bytes, size_t length, unsigned mode, struct err *err)
{
    const struct path draft = path_of("%s" FILE_DRAFT, path);

    /* Removes a file that a crash has left. It also removes a link that another user may have made, so that root
     * does not overwrite its target. */
    (void)unlink(draft.text);
    return file_commit(draft.text, path, file_write(draft.text, bytes, length, mode | FILE_NEW | FILE_SYNC, err), err);
}

/* copy_file_range() shares the blocks where the file system can. Not every pair of file systems has it. */
static ssize_t file_copy_step(int in, int out, uint64_t left)
{
    size_t bytes = left < COPY_STEP_BYTES ? left : COPY_STEP_BYTES;
    ssize_t done = copy_file_range(in, NULL, out, NULL, bytes, 0);

    return done > 0 || (done < 0 && (errno == EIO || errno == ENOSPC)) ? done : sendfile(out, in, NULL, bytes);
}

static int file_copy_anew(int in, const char *from, const char *to, uint64_t bytes, unsigned how,
                          const struct file_watch *watch, struct err *err)
{
    struct stat source;

    if (fstat(in, &source) < 0)
        return err_set_errno(err, errno, "could not look at '%s'", from);
    if (!(how & FILE_MODE))
        how |= source.st_uid != geteuid() && !(source.st_mode & S_IROTH) ? 0600 : source.st_mode & 0777;
    int out = file_open(to, how | FILE_NEW, err);
    int failed = out < 0 ? out : 0;
    for (ssize_t done = 1; !failed && done > 0 && bytes > 0; bytes -= (uint64_t)done) {
        done = file_copy_step(in, out, bytes);
        if (done < 0)
            failed = err_set_errno(err, errno, "could not copy '%s' to '%s'", from, to);
        else if (watch)
            failed = watch->step(watch->ctx, err);
    }
    if (failed) {
        file_close(&out);
        return failed;
    }
    const struct timespec times[] = { source.st_atim, source.st_mtim };
    return file_finish(out, !(how & FILE_TIMES) || futimens(out, times) == 0, to, how, err);
}

int file_copy_part(const char *from, const char *to, uint64_t bytes, unsigned how, const struct file_watch *watch,
                   struct err *err)
{
    const struct path draft = path_of("%s%s", to, how & FILE_SYNC ? FILE_DRAFT : "");
    AUTO_FD in = open(from, O_RDONLY | O_CLOEXEC);

    assert(strcmp(from, draft.text) != 0 && (bytes == FILE_WHOLE || !(how & FILE_LINK)));
    if (in < 0)
        return file_is_excused(from, how) ? 0 : err_set_errno(err, errno, "could not open file '%s'", from);
    (void)unlink(draft.text);
    bool linked = how & FILE_LINK && linkat(AT_FDCWD, from, AT_FDCWD, draft.text, AT_SYMLINK_FOLLOW) == 0;
    int failed = linked ? 0 : file_copy_anew(in, from, draft.text, bytes, how, watch, err);
    if (!(how & FILE_SYNC))
        return failed ? file_give_up(to, failed) : 0;
    failed = file_commit(draft.text, to, linked ? file_sync(draft.text, 0, err) : failed, err);
    return linked ? file_give_up(draft.text, failed) : failed; /* a rename between names of one file leaves both */
}

int file_copy(const char *from, const char *to, unsigned how, struct err *err)
{
    return file_copy_part(from, to, FILE_WHOLE, how, NULL, err);
}

/* --- names --- */

int file_rename(const char *from, const char *to, unsigned how, struct err *err)
{
    int result = how & FILE_NEW ? renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) : rename(from, to);

    if (result < 0 && how & FILE_NEW && (errno == EINVAL || errno == ENOSYS)) { /* as on NFS */
        errno = EEXIST;
        result = file_exists(to) ? -1 : rename(from, to);
    }
    if (result < 0 && !file_is_excused(from, how))
        return err_set_errno(err, errno, "could not rename '%s' to '%s'", from, to);
    int failed = file_settle(to, how, result == 0, err);
    if (failed || strcmp(path_parent(from).text, path_parent(to).text) == 0)
        return failed;
    return file_settle(from, how, false, err);
}

int file_link(const char *from, const char *to, unsigned how, struct err *err)
{
    bool made = link(from, to) == 0;

    if (!made && !file_is_excused(from, how))
        return err_set_errno(err, errno, "could not link '%s' to '%s'", from, to);
    return file_settle(to, how, made, err);
}

int file_symlink(const char *target, const char *path, unsigned how, struct err *err)
{
    const struct path draft = path_of("%s/" FILE_LINK_DRAFT, path_parent(path).text);

    if (symlink(target, path) == 0)
        return file_settle(path, how, true, err);
    if (errno != EEXIST || how & FILE_NEW)
        return err_set_errno(err, errno, "could not make link '%s'", path);
    if (strcmp(file_read_link(path).text, target) == 0)
        return file_settle(path, how, false, err);
    (void)unlink(draft.text);
    int failed = symlink(target, draft.text) < 0 ? err_set_errno(err, errno, "could not make link '%s'", draft.text)
                                                 : file_rename(draft.text, path, how, err);
    return failed ? file_give_up(draft.text, failed) : 0;
}

int file_drop(const char *path, struct err *err)
{
    /* A read-only disk refuses this for a missing file too. */
    if (unlink(path) == 0 || errno == ENOENT || (errno == EROFS && !file_exists(path)))
        return 0;
    return err_set_errno(err, errno, "could not remove file '%s'", path);
}

int file_remove(const char *path, struct err *err)
{
    bool there = file_exists(path);
    int failed = file_drop(path, err);

    return failed || !there ? failed : file_sync_parent(path, err);
}

int file_drop_directory(const char *path, struct err *err)
{
    return rmdir(path) < 0 ? err_set_errno(err, errno, "could not remove directory '%s'", path) : 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): each call is for a shorter path */
int file_make_directory(const char *path, unsigned how, struct err *err)
{
    const struct path above = path_parent(path);

    if (how & FILE_PARENTS && !file_exists(above.text) && strlen(above.text) < strlen(path)) {
        int failed = file_make_directory(above.text, how & ~(unsigned)(FILE_NEW | FILE_EXACT), err);
        if (failed)
            return failed;
    }
    /* No chmod(): a process that died before it would leave another mode for good. Other threads ask for 0600. */
    mode_t mask = how & FILE_EXACT ? umask(0) : 0;
    bool made = mkdir(path, how & FILE_MODE) == 0;
    if (how & FILE_EXACT)
        (void)umask(mask);
    if (!made && (errno != EEXIST || how & FILE_NEW))
        return err_set_errno(err, errno, "could not make directory '%s'", path);
    return file_settle(path, how, made, err);
}

int file_make_parents(const char *path, unsigned how, struct err *err)
{
    return file_make_directory(path_parent(path).text, how | FILE_PARENTS, err);
}

int file_set_mode(const char *path, unsigned mode, struct err *err)
{
    return chmod(path, mode) < 0 ? err_set_errno(err, errno, "could not change the mode of '%s'", path) : 0;
}

int file_set_time(const char *path, int64_t seconds, struct err *err)
{
    const struct timespec times[] = { { .tv_nsec = UTIME_OMIT }, { .tv_sec = seconds } };

    return utimensat(AT_FDCWD, path, times, 0) < 0 ? err_set_errno(err, errno, "could not set the time of '%s'", path)
                                                   : 0;
}
