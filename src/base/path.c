/* path.c - see path.h. */
#include "base/path.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>

static void path_spoil(struct path *path)
{
    memset(path->text, '?', sizeof path->text - 1);
    path->text[sizeof path->text - 1] = '\0';
}

struct path path_of(const char *format, ...)
{
    struct path path;
    va_list args;

    va_start(args, format);
    int length = vsnprintf(path.text, sizeof path.text, format, args);
    va_end(args);
    if (length < 0 || (size_t)length >= sizeof path.text)
        path_spoil(&path);
    return path;
}

struct path text_of(const char *format, ...) __attribute__((alias("path_of")));

struct path path_in(const char *directory, const char *name)
{
    return name[0] == '/' ? path_of("%s", name) : path_of("%s/%s", directory, name);
}

struct path path_beside(const char *file, const char *name)
{
    return path_of("%.*s%s", name[0] == '/' ? 0 : (int)(path_name(file) - file), file, name);
}

struct path path_parent(const char *path)
{
    const char *slash = strrchr(path, '/');

    if (!slash)
        return path_of("%s", strlen(path) < PATH_TEXT_SIZE - 1 ? "." : path);
    return path_of("%.*s", slash == path ? 1 : (int)(slash - path), path);
}

const char *path_name(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash ? slash + 1 : path;
}

bool path_is_within(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    while (length > 0 && directory[length - 1] == '/')
        length--;
    return directory[0] && strncmp(path, directory, length) == 0 && (path[length] == '\0' || path[length] == '/');
}

struct folder folder_of(const char *path)
{
    struct folder folder = { .path = path_of("%s/", path) };

    folder.length = strlen(folder.path.text);
    folder.handle = opendir(path);
    folder.error = folder.handle ? 0 : errno;
    return folder;
}

int folder_open(struct folder *folder, const char *path, struct err *err)
{
    *folder = folder_of(path);
    if (folder->handle)
        return 0;
    if (errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "directory '%s' does not exist", path);
    return err_set_errno(err, errno, "could not open directory '%s'", path);
}

bool folder_next(struct folder *folder)
{
    const struct dirent *entry;
    struct stat status;

    if (!folder->handle)
        return false;
    do {
        errno = 0;
        entry = readdir(folder->handle);
    } while (entry && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    folder->error = errno;
    if (!entry)
        return false;
    char *name = folder->path.text + folder->length;
    if (!text_copy(name, sizeof folder->path.text - folder->length, entry->d_name)) {
        folder->error = ENAMETOOLONG;
        return false;
    }
    folder->name = name;
    folder->type = entry->d_type;
    if (folder->type == DT_UNKNOWN && fstatat(dirfd(folder->handle), name, &status, AT_SYMLINK_NOFOLLOW) == 0)
        folder->type = IFTODT(status.st_mode);
    return true;
}

int folder_end(const struct folder *folder, int failed, struct err *err)
{
    if (failed || !folder->error)
        return failed;
    return err_set_errno(err, folder->error, "could not read directory '%.*s'", (int)folder->length - 1,
                         folder->path.text);
}

void folder_release(struct folder *folder)
{
    if (folder->handle)
        (void)closedir(folder->handle);
    folder->handle = NULL;
}

static int folder_is_conf(const struct dirent *entry)
{
    size_t length = strlen(entry->d_name);

    return entry->d_name[0] != '.' && length > 5 && strcmp(entry->d_name + length - 5, ".conf") == 0;
}

/* No program sets a locale, so alphasort() compares bytes. */
int folder_each_conf(const char *path, path_visit_fn *visit, void *context, struct err *err)
{
    struct dirent **entries = NULL;
    int count = scandir(path, &entries, folder_is_conf, alphasort);
    int failed = count < 0 ? err_set_errno(err, errno, "could not read directory '%s'", path) : 0;

    for (int i = 0; i < count; i++) {
        if (!failed)
            failed = visit(context, path_of("%s/%s", path, entries[i]->d_name).text, err);
        free(entries[i]);
    }
    free(entries);
    return failed;
}

struct path path_brief(const char *path, size_t most)
{
    const size_t length = strlen(path);
    size_t head = most / 3;

    if (length <= most)
        return text_of("%s", path);
    const char *tail = path + length - (most - head - strlen("..."));
    while (head > 0 && ((unsigned char)path[head] & 0xC0) == 0x80)
        head--;
    while (((unsigned char)*tail & 0xC0) == 0x80)
        tail++;
    return text_of("%.*s...%s", (int)head, path, tail);
}
