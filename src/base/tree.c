/* tree.c - the verbs for whole directories, made of one walk and the verbs for one file. See tree.h. */
#include "base/tree.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#define DEPTH_MAX 128

struct walk {
    struct path top;
    unsigned how;
    tree_visit_fn *visit;
    tree_visit_fn *leave; /* for a directory after its entries; may be NULL */
    void *ctx;
};

/* A link into the tree would have its files visited twice, and a link to a directory above it for ever. */
static bool tree_leads_out(const struct walk *walk, const char *link)
{
    char target[PATH_MAX];
    char other[PATH_MAX];

    return realpath(link, target) && realpath(walk->top.text, other) && !path_is_within(target, other) &&
           realpath(path_parent(link).text, other) && !path_is_within(other, target);
}

static bool tree_passes_over(unsigned how, int number)
{
    if (number == ENOENT || number == ENOTDIR)
        return how & FILE_IF_THERE;
    return number == EACCES && how & TREE_READABLE;
}

/* NOLINTNEXTLINE(misc-no-recursion): up to DEPTH_MAX */
static int tree_walk_from(const struct walk *walk, const char *path, unsigned depth, struct err *err)
{
    struct tree_entry entry = { .path = path, .within = path + strlen(walk->top.text) };
    bool visits = depth > 0 || !(walk->how & TREE_INSIDE);

    int result = lstat(path, &entry.status);
    if (result == 0 && S_ISLNK(entry.status.st_mode) &&
        (!visits || (walk->how & TREE_FOLLOW && (depth == 0 || tree_leads_out(walk, path)))))
        result = stat(path, &entry.status);
    if (result < 0)
        return tree_passes_over(walk->how, errno) ? 0 : err_set_errno(err, errno, "could not look at '%s'", path);
    int failed = visits ? walk->visit(walk->ctx, &entry, err) : 0;
    if (failed || !S_ISDIR(entry.status.st_mode))
        return failed == TREE_SKIP ? 0 : failed;
    if (depth == DEPTH_MAX)
        return err_set(err, ERR_TOO_BIG, "directory '%s' lies too deep", path);
    AUTO(folder) folder = folder_of(path);
    while (!failed && folder_next(&folder))
        failed = tree_walk_from(walk, folder.path.text, depth + 1, err);
    if (!tree_passes_over(walk->how, folder.error))
        failed = folder_end(&folder, failed, err);
    return failed || !walk->leave ? failed : walk->leave(walk->ctx, &entry, err);
}

/* With a slash at its end, the kernel would follow a link. */
static int tree_walk_top(struct walk *walk, const char *path, struct err *err)
{
    int length = (int)strlen(path);

    while (length > 1 && path[length - 1] == '/')
        length--;
    walk->top = path_of("%.*s", length, path);
    if (strcmp(walk->top.text, "/") == 0)
        return err_set(err, ERR_REFUSED, "'/' is the whole host: name a directory in it");
    return tree_walk_from(walk, walk->top.text, 0, err);
}

int tree_walk(const char *path, unsigned how, tree_visit_fn *visit, void *ctx, struct err *err)
{
    return tree_walk_top(&(struct walk){ .how = how, .visit = visit, .ctx = ctx }, path, err);
}

static int tree_add_size(void *ctx, const struct tree_entry *entry, struct err *err)
{
    (void)err;
    *(uint64_t *)ctx += (uint64_t)entry->status.st_size;
    return 0;
}

uint64_t tree_size(const char *path)
{
    uint64_t bytes = 0;

    (void)tree_walk(path, FILE_IF_THERE | TREE_FOLLOW | TREE_READABLE, tree_add_size, &bytes, NULL);
    return bytes;
}

/* --- copying --- */

struct copying {
    const char *to;
    unsigned how;
    const struct file_watch *watch;
};

static int tree_copy_entry(void *ctx, const struct tree_entry *entry, struct err *err)
{
    const struct copying *copying = ctx;
    const struct path to = path_of("%s%s", copying->to, entry->within);
    unsigned how = copying->how;
    mode_t mode = entry->status.st_mode;

    if (how & TREE_READABLE && !S_ISLNK(mode) && access(entry->path, R_OK) < 0 && errno == EACCES)
        return TREE_SKIP;
    if (S_ISDIR(mode)) {
        if (entry->within[0] && file_is_same(entry->path, copying->to))
            return err_set(err, ERR_REFUSED, "could not copy a directory into itself, '%s'", copying->to);
        int failed = file_make_directory(to.text, 0700 | (how & FILE_SYNC), err);
        if (!failed) /* this fails for a directory of another user, which has its mode */
            (void)file_set_mode(to.text, (mode & FILE_MODE) | S_IRWXU, NULL);
        return failed;
    }
    if (how & TREE_KEEP && file_exists(to.text))
        return 0;
    if (S_ISLNK(mode))
        return file_symlink(file_read_link(entry->path).text, to.text, how, err);
    if (how & TREE_SMALL && entry->status.st_size > TREE_SMALL_BYTES_MAX)
        return err_set(err, ERR_TOO_BIG, "file '%s' is larger than %u bytes", entry->path, TREE_SMALL_BYTES_MAX);
    return S_ISREG(mode) ? file_copy_part(entry->path, to.text, FILE_WHOLE, how, copying->watch, err) : 0;
}

int tree_copy(const char *from, const char *to, unsigned how, const struct file_watch *watch, struct err *err)
{
    assert(to[0]);
    return tree_walk(from, how, tree_copy_entry, &(struct copying){ to, how, watch }, err);
}

/* --- removing --- */

struct removal {
    unsigned how;
    struct err first; /* why something stays */
};

/* EACCES: it is in another user's directory. EBUSY: it is a mount point. */
static int tree_take(struct removal *removal, const struct tree_entry *entry, struct err *err)
{
    bool is_directory = S_ISDIR(entry->status.st_mode);
    struct err *first = removal->first.code == ERR_OK ? &removal->first : NULL;

    if ((removal->how & TREE_ALL || entry->status.st_uid == geteuid()) &&
        !(removal->how & TREE_INSIDE && !entry->within[0])) {
        if ((is_directory ? file_drop_directory(entry->path, first) : file_drop(entry->path, first)) == 0)
            return 0;
        if (errno != ENOTEMPTY && errno != EACCES && errno != EBUSY)
            return err_set_errno(err, errno, "could not remove '%s'", entry->path);
        /* The walk has passed over a directory that it may not read, which is why that is not empty. */
        if (first && errno == ENOTEMPTY && access(entry->path, R_OK | X_OK) < 0)
            (void)err_set_errno(first, errno, "could not empty directory '%s'", entry->path);
    }
    return is_directory && removal->how & FILE_SYNC && access(entry->path, R_OK | W_OK) == 0
               ? file_sync_dir(entry->path, err)
               : 0;
}

static int tree_remove_directory(void *ctx, const struct tree_entry *entry, struct err *err)
{
    return tree_take(ctx, entry, err);
}

static int tree_remove_entry(void *ctx, const struct tree_entry *entry, struct err *err)
{
    struct removal *removal = ctx;

    if (!S_ISDIR(entry->status.st_mode))
        return tree_take(removal, entry, err);
    if (!entry->within[0] || !file_is_mount_point(entry->path))
        return 0;
    if (removal->first.code == ERR_OK)
        (void)err_set(&removal->first, ERR_SYSTEM, "could not remove '%s': it is a mount point", entry->path);
    return TREE_SKIP;
}

int tree_remove(const char *path, unsigned how, struct err *err)
{
    struct removal removal = { .how = how };
    struct walk walk = { .how = how | FILE_IF_THERE | TREE_READABLE,
                         .visit = tree_remove_entry,
                         .leave = tree_remove_directory,
                         .ctx = &removal };

    assert(!(how & TREE_FOLLOW));
    int failed = tree_walk_top(&walk, path, err);
    if (!failed && how & FILE_SYNC && path[0] && access(path_parent(walk.top.text).text, R_OK | W_OK) == 0)
        failed = file_sync_parent(walk.top.text, err);
    if (failed || !(how & TREE_ALL) || removal.first.code == ERR_OK)
        return failed;
    return err_set(err, removal.first.code, "%s", removal.first.text);
}

/* --- moving --- */

int tree_move(const char *from, const char *to, unsigned how, bool (*takes)(const void *ctx, const char *name),
              const void *ctx, struct err *err)
{
    struct stat found = { .st_mode = 0700 };
    AUTO(folder) folder = folder_of(from);
    int failed = 0;

    assert(to[0]);
    if (folder.error == ENOENT && how & FILE_IF_THERE)
        return 0;
    (void)stat(from, &found);
    while (!failed && folder_next(&folder)) {
        if (takes && !takes(ctx, folder.name))
            continue;
        if (!file_exists(to))
            failed = file_make_parents(to, 0700 | FILE_SYNC, err);
        if (!failed && !file_exists(to))
            failed = file_make_directory(to, (found.st_mode & 0750) | S_IRWXU | FILE_EXACT | FILE_SYNC, err);
        if (!failed)
            failed = file_rename(folder.path.text, path_of("%s/%s", to, folder.name).text, 0, err);
    }
    failed = folder_end(&folder, failed, err);
    if (failed || !file_exists(to))
        return failed;
    failed = file_sync_dir(to, err);
    return failed ? failed : file_sync_dir(from, err);
}
