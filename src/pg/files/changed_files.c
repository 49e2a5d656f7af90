/* changed_files.c - compares two lists of files line by line. See changed_files.h. */
#include "pg/files/changed_files.h"

#include <stdlib.h>

#include "base/tree.h"

#define LIST_BYTES_MAX (1u << 30)

/* pg_rewind never replaces a PG_VERSION either, not even one that it has left empty. A line is what find(1) prints for
 * "%C@,%s %p", by which earlier releases have made their lists. */
static int changed_files_add(void *ctx, const struct tree_entry *entry, struct err *err)
{
    const struct stat *file = &entry->status;
    const char *name = path_name(entry->path);

    (void)err;
    if (!S_ISREG(file->st_mode) || (strspn(name, "0123456789") == 0 && strcmp(name, "PG_VERSION") != 0))
        return 0;
    const struct path line = text_of("%lld.%09ld0,%lld %s\n", (long long)file->st_ctim.tv_sec, file->st_ctim.tv_nsec,
                                     (long long)file->st_size, entry->path);
    buf_add(ctx, line.text);
    return 0;
}

int changed_files_list(const char *data_directory, const char *list, struct err *err)
{
    static const char *const folders[] = { "base", "global", "pg_tblspc" };
    AUTO(buf) text = { .max = LIST_BYTES_MAX };
    int failed = 0;

    for (size_t i = 0; i < ARRAY_LEN(folders) && !failed; i++)
        failed =
            tree_walk(path_of("%s/%s", data_directory, folders[i]).text, TREE_FOLLOW, changed_files_add, &text, err);
    if (!failed && text.failed)
        return err_set(err, ERR_TOO_BIG, "'%s' has too many files for a list", data_directory);
    return failed ? failed : file_write(list, text.bytes, text.length, 0600, err);
}

void changed_files_release(struct changed_files *files)
{
    free(files->paths);
    buf_release(&files->text);
}

/* The paths are whole lines at first. */
static int changed_files_read(struct changed_files *lines, const char *path, struct err *err)
{
    size_t room = 0;

    int failed = file_read_text(path, LIST_BYTES_MAX, &lines->text, err);
    if (failed)
        return failed;
    char *line = (char *)lines->text.bytes;
    for (char *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        if (lines->count == room) {
            room = room ? 2 * room : 1024;
            lines->paths = realloc(lines->paths, room * sizeof *lines->paths);
            assert(lines->paths);
        }
        lines->paths[lines->count++] = line;
    }
    return 0;
}

static int changed_files_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static void changed_files_sort(struct changed_files *files)
{
    if (files->count > 0)
        qsort(files->paths, files->count, sizeof *files->paths, changed_files_compare);
}

bool changed_files_have(const struct changed_files *files, const char *path)
{
    return files->count > 0 &&
           bsearch(&path, files->paths, files->count, sizeof *files->paths, changed_files_compare) != NULL;
}

int changed_files_find(const char *before, const char *now, struct changed_files *ret, struct err *err)
{
    AUTO(changed_files) old = { 0 };
    size_t count = 0;

    int failed = changed_files_read(&old, before, err);
    if (!failed)
        failed = changed_files_read(ret, now, err);
    if (failed)
        return failed;
    changed_files_sort(&old);
    for (size_t i = 0; i < ret->count; i++) {
        const char *path = strchr(ret->paths[i], ' ');
        if (path && !changed_files_have(&old, ret->paths[i]))
            ret->paths[count++] = path + 1;
    }
    ret->count = count;
    changed_files_sort(ret);
    return 0;
}

int changed_files_remove(const char *before, const char *now, struct err *err)
{
    AUTO(changed_files) files = { 0 };

    int failed = changed_files_find(before, now, &files, err);
    for (size_t i = 0; i < files.count && !failed; i++)
        failed = file_drop(files.paths[i], err);
    return failed;
}
