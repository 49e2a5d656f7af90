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

struct lines {
    struct buf text;
    const char **at;
    size_t count;
};

static void lines_release(struct lines *lines)
{
    free(lines->at);
    buf_release(&lines->text);
}

static int lines_read(struct lines *lines, const char *path, struct err *err)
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
            lines->at = realloc(lines->at, room * sizeof *lines->at);
            assert(lines->at);
        }
        lines->at[lines->count++] = line;
    }
    return 0;
}

static int lines_compare(const void *left, const void *right)
{
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

static bool lines_have(const struct lines *lines, const char *line)
{
    return lines->count > 0 && bsearch(&line, lines->at, lines->count, sizeof *lines->at, lines_compare) != NULL;
}

int changed_files_remove(const char *before, const char *now, struct err *err)
{
    AUTO(lines) old = { 0 };
    AUTO(lines) new = { 0 };

    int failed = lines_read(&old, before, err);
    if (!failed)
        failed = lines_read(&new, now, err);
    if (failed)
        return failed;
    if (old.count > 0)
        qsort(old.at, old.count, sizeof *old.at, lines_compare);
    for (size_t i = 0; i < new.count && !failed; i++) {
        const char *path = strchr(new.at[i], ' ');
        failed = path && !lines_have(&old, new.at[i]) ? file_drop(path + 1, err) : 0;
    }
    return failed;
}
