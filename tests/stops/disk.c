/*
 * disk.c - see disk.h. The Makefile gives the linker --wrap for each name in a line that begins with WRAP.
 *
 * Nothing is really removed: it moves to an attic beside the host. So a directory comes back with its inode, by which
 * raftmgr knows an unfinished copy.
 */
#include "disk.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/tree.h"

#define CHANGES_MAX 4096

struct name {
    ino_t directory; /* 0: there is none */
    char text[NAME_MAX + 1];
};

/* Without names it is a change of the content. The attic has what was there before, under the number of the change. */
struct change {
    struct name from, to;
    ino_t inode;
    bool synced;
};

/* Is shared with the children, and outlives them. */
static struct journal {
    unsigned calls, count;
    struct path stopped_at;
    struct change changes[CHANGES_MAX];
} *journal;

static struct path top;
static dev_t device;
static struct disk_plan plan;
static pid_t watched; /* 0 also while this file makes calls of its own */
static struct path late_from, late_to;

void disk_begin(const char *directory)
{
    struct stat found = { 0 };

    if (!journal)
        journal = mmap(NULL, sizeof *journal, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    top = path_of("%s", directory);
    bool good = journal != MAP_FAILED && stat(directory, &found) == 0 &&
                file_make_directory(path_of("%s/attic", directory).text, 0700, NULL) == 0 &&
                tree_remove(path_of("%s/attic", directory).text, TREE_INSIDE | TREE_ALL, NULL) == 0;
    assert(good);
    device = found.st_dev;
    journal->count = 0;
}

void disk_watch(const struct disk_plan *given)
{
    plan = *given;
    journal->calls = 0;
    watched = getpid();
}

unsigned disk_calls(void)
{
    return journal->calls;
}

const char *disk_stopped_at(void)
{
    return journal->stopped_at.text;
}

/* --- the journal --- */

static struct path disk_attic(const struct change *change)
{
    return path_of("%s/attic/%td", top.text, change - journal->changes);
}

static ino_t disk_inode(const char *path)
{
    struct stat found;

    return lstat(path, &found) == 0 ? found.st_ino : 0;
}

static struct name disk_name(const char *path)
{
    struct name name = { .directory = disk_inode(path_of("%s/.", path_parent(path).text).text) };

    (void)text_copy(name.text, sizeof name.text, path_name(path));
    return name;
}

/* The next entry of the journal. It counts when disk_done() hears that its call has succeeded. */
static struct change *disk_prepare(const char *from, const char *to)
{
    struct change *change = &journal->changes[journal->count];

    assert(journal->count < CHANGES_MAX);
    *change = (struct change){ .inode = from ? disk_inode(from) : 0 };
    if (from)
        change->from = disk_name(from);
    if (to)
        change->to = disk_name(to);
    (void)unlink(disk_attic(change).text);
    return change;
}

static int disk_done(int result)
{
    journal->count += result >= 0;
    return result;
}

static int disk_made(const char *path, int result)
{
    if (result >= 0) {
        disk_prepare(NULL, path)->inode = disk_inode(path);
        journal->count++;
    }
    return result;
}

static bool disk_is_same(const struct name *left, const struct name *right)
{
    return left->directory && left->directory == right->directory && strcmp(left->text, right->text) == 0;
}

static bool disk_is_in(const struct change *change, ino_t directory)
{
    return change->from.directory == directory || change->to.directory == directory;
}

/* No file system keeps the later one without the earlier one. */
static bool disk_needs(const struct change *later, const struct change *earlier)
{
    return later->inode == earlier->inode || disk_is_same(&later->to, &earlier->from) ||
           disk_is_same(&later->to, &earlier->to) || (!later->to.directory && disk_is_in(earlier, later->inode));
}

static bool disk_is_of_content(const struct change *change)
{
    return !change->from.directory && !change->to.directory;
}

/* inode: of a file or a directory; 0: all. */
static void disk_sync(ino_t inode)
{
    const struct change *end = journal->changes + journal->count;

    for (unsigned i = journal->count; i-- > 0;) {
        struct change *change = &journal->changes[i];
        bool content = disk_is_of_content(change);
        change->synced = change->synced || !inode || (content ? change->inode == inode : disk_is_in(change, inode));
        for (const struct change *later = change + 1; later < end && !content && !change->synced; later++)
            change->synced = later->synced && !disk_is_of_content(later) && disk_needs(later, change);
    }
}

/* --- a power cut --- */

struct search {
    ino_t inode;
    struct path found;
};

static int disk_compare(void *ctx, const struct tree_entry *entry, struct err *err)
{
    struct search *search = ctx;

    (void)err;
    if (entry->status.st_ino != search->inode)
        return 0;
    search->found = path_of("%s", entry->path);
    return -ERR_CANCELED;
}

/* "": another program has removed it. */
static struct path disk_find(ino_t inode, const char *name)
{
    struct search search = { .inode = inode };

    if (tree_walk(path_of("%s/host", top.text).text, 0, disk_compare, &search, NULL) == 0)
        (void)tree_walk(path_of("%s/attic", top.text).text, 0, disk_compare, &search, NULL);
    return search.found.text[0] && name ? path_of("%s/%s", search.found.text, name) : search.found;
}

/* What another program has put in its place since then stays. */
static void disk_take_back(const struct change *change)
{
    const struct path attic = disk_attic(change);
    AUTO(buf) old = { .max = TREE_SMALL_BYTES_MAX };

    if (disk_is_of_content(change)) {
        if (file_read(attic.text, &old, NULL) == 0)
            (void)file_write(disk_find(change->inode, NULL).text, old.bytes, old.length, 0, NULL);
        return;
    }
    const struct path now = change->to.directory ? disk_find(change->to.directory, change->to.text) : attic;
    const struct path before =
        change->from.directory ? disk_find(change->from.directory, change->from.text) : path_of("%s.new", attic.text);
    if (disk_inode(now.text) == change->inode && file_rename(now.text, before.text, FILE_NEW, NULL) == 0 &&
        change->to.directory)
        (void)file_rename(attic.text, now.text, FILE_IF_THERE, NULL);
}

void disk_cut_power(void)
{
    for (unsigned i = journal->count; i-- > 0;) {
        if (!journal->changes[i].synced)
            disk_take_back(&journal->changes[i]);
        journal->changes[i].synced = true;
    }
}

/* --- the calls --- */

static struct path disk_path_of(int fd)
{
    return file_read_link(path_of("/proc/self/fd/%d", fd).text);
}

/* What else a task writes to, such as a pipe, does not count. */
static bool disk_has(const char *path)
{
    struct stat found;

    return watched == getpid() && path[0] == '/' && stat(path_parent(path).text, &found) == 0 && found.st_dev == device;
}

/* Counts a call. False: it fails. */
static bool disk_allows(const char *call, const char *path)
{
    if (++journal->calls != plan.stop_at)
        return true;
    journal->stopped_at = text_of("%s:%s", call, path);
    if (!plan.fails)
        _exit(DISK_KILLED);
    errno = EIO;
    return false;
}

static bool disk_matches(const char *pattern, const char *path)
{
    return pattern && fnmatch(pattern, path, 0) == 0;
}

static int disk_open(const char *path, int flags, mode_t mode)
{
    bool there = file_exists(path);
    struct change *change = disk_prepare(NULL, NULL);

    if (!there || file_copy(path, disk_attic(change).text, 0600, NULL) < 0)
        (void)file_write(disk_attic(change).text, "", 0, 0600, NULL);
    int fd = disk_done(open(path, flags, mode));
    change->inode = fd < 0 ? 0 : disk_inode(disk_path_of(fd).text);
    return there ? fd : disk_made(path, fd);
}

static int disk_move(const char *from, const char *to, unsigned how)
{
    const struct change *change = disk_prepare(from, to);

    (void)!link(to, disk_attic(change).text);
    return disk_done(renameat2(AT_FDCWD, from, AT_FDCWD, to, how));
}

static int disk_rename(const char *from, const char *to, unsigned how)
{
    if (disk_matches(plan.plant.late, to)) {
        late_from = path_of("%s", from);
        late_to = path_of("%s", to);
        return 0;
    }
    int result = disk_move(from, to, how);
    if (late_to.text[0] && disk_matches(plan.plant.until, to) && disk_allows("rename", late_to.text)) {
        (void)disk_move(late_from.text, late_to.text, 0);
        plan.plant.late = plan.plant.until = NULL;
    }
    return result;
}

static int disk_remove(const char *path, bool directory)
{
    struct stat found;
    AUTO(folder) folder = folder_of(path);

    if (lstat(path, &found) < 0 || S_ISDIR(found.st_mode) != directory || (directory && folder_next(&folder)))
        return directory ? rmdir(path) : unlink(path); /* it fails */
    return disk_done(rename(path, disk_attic(disk_prepare(path, NULL)).text));
}

static int disk_sync_fd(int fd, bool all)
{
    const struct path path = disk_path_of(fd);

    if (!disk_matches(plan.plant.unsynced, path.text))
        disk_sync(all ? 0 : disk_inode(path.text));
    return 0;
}

/* NOLINTBEGIN: the linker chooses the names, and the macro takes lists of parameters. */
#define WRAP(name, type, parameters, arguments, path, counts, failure, call)                                           \
    type __real_##name parameters;                                                                                     \
    type __wrap_##name parameters;                                                                                     \
    type __wrap_##name parameters                                                                                      \
    {                                                                                                                  \
        if (!watched || !(counts) || !disk_has(path))                                                                  \
            return __real_##name arguments;                                                                            \
        watched = 0;                                                                                                   \
        type result = disk_allows(#name, path) ? call : failure;                                                       \
        watched = getpid();                                                                                            \
        return result;                                                                                                 \
    }
#define FD disk_path_of(fd).text

/* clang-format off */
/* Each caller gives a mode with O_CREAT, and it is ignored otherwise. */
WRAP(open, int, (const char *path, int flags, mode_t mode), (path, flags, mode), path,
     (flags & O_ACCMODE) != O_RDONLY, -1, disk_open(path, flags, mode))
WRAP(write, ssize_t, (int fd, const void *bytes, size_t size), (fd, bytes, size), FD, true, -1, write(fd, bytes, size))
WRAP(copy_file_range, ssize_t, (int in, off_t *from, int fd, off_t *to, size_t size, unsigned how),
     (in, from, fd, to, size, how), FD, true, -1, copy_file_range(in, from, fd, to, size, how))
WRAP(ftruncate, int, (int fd, off_t size), (fd, size), FD, true, -1, ftruncate(fd, size))
WRAP(posix_fallocate, int, (int fd, off_t at, off_t size), (fd, at, size), FD, true, EIO, posix_fallocate(fd, at, size))
WRAP(fchmod, int, (int fd, mode_t mode), (fd, mode), FD, true, -1, fchmod(fd, mode))
WRAP(chmod, int, (const char *path, mode_t mode), (path, mode), path, true, -1, chmod(path, mode))
WRAP(fsync, int, (int fd), (fd), FD, true, -1, disk_sync_fd(fd, false))
WRAP(fdatasync, int, (int fd), (fd), FD, true, -1, disk_sync_fd(fd, false))
WRAP(syncfs, int, (int fd), (fd), FD, true, -1, disk_sync_fd(fd, true))
WRAP(rename, int, (const char *from, const char *to), (from, to), to, file_exists(from), -1, disk_rename(from, to, 0))
WRAP(renameat2, int, (int a, const char *from, int b, const char *to, unsigned how), (a, from, b, to, how), to,
     file_exists(from), -1, disk_rename(from, to, how))
WRAP(link, int, (const char *from, const char *to), (from, to), to, true, -1, disk_made(to, link(from, to)))
WRAP(linkat, int, (int a, const char *from, int b, const char *to, int how), (a, from, b, to, how), to, true, -1,
     disk_made(to, linkat(a, from, b, to, how)))
WRAP(symlink, int, (const char *target, const char *path), (target, path), path, !file_exists(path), -1,
     disk_made(path, symlink(target, path)))
WRAP(mkdir, int, (const char *path, mode_t mode), (path, mode), path, !file_exists(path), -1,
     disk_made(path, mkdir(path, mode)))
WRAP(unlink, int, (const char *path), (path), path, file_exists(path), -1, disk_remove(path, false))
WRAP(rmdir, int, (const char *path), (path), path, file_exists(path), -1, disk_remove(path, true))
/* clang-format on */
/* NOLINTEND */
