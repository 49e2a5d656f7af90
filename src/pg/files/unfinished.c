/* unfinished.c - writes, reads and clears the mark, and recognises raftmgr's unfinished copies. See unfinished.h. */
#include "pg/files/unfinished.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "pg/files/clone_paths.h"

#define LABEL_LINE "LABEL: " UNFINISHED_CLONE_LABEL "\n"
#define TEXT_BYTES_MAX 4096 /* of a backup_label */

/* The content of the mark. */
struct unfinished {
    char what[UNFINISHED_WHAT_SIZE]; /* empty: the file is there, and cannot be read */
    struct token token;
    bool names_directory; /* the mark names a directory by these numbers */
    uint64_t device;
    uint64_t inode;
};

static struct path unfinished_path(const struct pg_config *config)
{
    return our_file_path(OUR_FILE_UNFINISHED, config->state_directory);
}

static int unfinished_write(const struct pg_config *config, const struct unfinished *mark, struct err *err)
{
    char text[128];
    int length = snprintf(text, sizeof text, "%s %" PRIu64, mark->what, mark->token.no);

    if (mark->names_directory)
        length +=
            snprintf(text + length, sizeof text - (size_t)length, " %" PRIu64 " %" PRIu64, mark->device, mark->inode);
    (void)text_copy(text + length, sizeof text - (size_t)length, "\n");
    return state_file_write(unfinished_path(config).text, text, "rewind clone", err);
}

/* False when there is no mark. */
static bool unfinished_parse(const struct pg_config *config, struct unfinished *ret)
{
    const struct path path = unfinished_path(config);
    AUTO(buf) text = { 0 };

    *ret = (struct unfinished){ 0 };
    if (!file_exists(path.text))
        return false;
    if (state_file_read(path.text, &text, NULL) == 0)
        ret->names_directory = sscanf((const char *)text.bytes, "%15s %" SCNu64 " %" SCNu64 " %" SCNu64, ret->what,
                                      &ret->token.no, &ret->device, &ret->inode) == 4;
    return true;
}

int unfinished_mark(const struct pg_config *config, const char *what, struct token token, struct err *err)
{
    struct unfinished mark = { .token = token };

    (void)text_copy(mark.what, sizeof mark.what, what);
    return unfinished_write(config, &mark, err);
}

int unfinished_clear(const struct pg_config *config, struct err *err)
{
    return file_remove(unfinished_path(config).text, err);
}

int unfinished_check(const struct pg_config *config, struct err *err)
{
    return state_file_check(unfinished_path(config).text, err);
}

bool unfinished_read(const struct pg_config *config, char *ret_what, struct token *ret_token)
{
    struct unfinished mark;

    if (!unfinished_parse(config, &mark))
        return false;
    (void)text_copy(ret_what, UNFINISHED_WHAT_SIZE, mark.what);
    *ret_token = mark.token;
    return true;
}

static int unfinished_write_names(const struct pg_config *config, struct token token, const char *directory,
                                  struct err *err)
{
    struct unfinished mark = { .what = "clone", .token = token, .names_directory = true };
    struct stat found;

    if (stat(directory, &found) < 0)
        return err_set_errno(err, errno, "could not look at directory '%s'", directory);
    mark.device = found.st_dev;
    mark.inode = found.st_ino;
    return unfinished_write(config, &mark, err);
}

int unfinished_begin_clone(const struct pg_config *config, struct token token, struct err *err)
{
    const struct path copy = clone_paths_copy(config->data_directory);

    /* The directory must be durable before the mark that names it: after a crash the mark would name the old data. */
    int failed = file_make_directory(copy.text, 0700 | FILE_SYNC, err);
    return failed ? failed : unfinished_write_names(config, token, copy.text, err);
}

int unfinished_move_mark(const struct pg_config *config, struct err *err)
{
    struct unfinished mark;

    return unfinished_parse(config, &mark) ? unfinished_write_names(config, mark.token, config->data_directory, err)
                                           : 0;
}

bool unfinished_names(const struct pg_config *config, const char *directory)
{
    struct unfinished mark;
    struct stat found;

    return unfinished_parse(config, &mark) && strcmp(mark.what, "clone") == 0 && mark.names_directory &&
           stat(directory, &found) == 0 && S_ISDIR(found.st_mode) && found.st_dev == mark.device &&
           found.st_ino == mark.inode;
}

bool unfinished_has_place(const struct pg_config *config)
{
    return unfinished_names(config, clone_paths_copy(config->data_directory).text);
}

/* True when there is WAL at most. pg_basebackup writes the label before all other files. */
static bool unfinished_has_wal_at_most(const char *path)
{
    AUTO(folder) folder = folder_of(path);

    while (folder_next(&folder))
        if (strcmp(folder.name, "pg_wal") != 0)
            return false;
    return folder.error == 0;
}

/* The copy carries raftmgr's label, or has no more than WAL yet. */
static bool unfinished_is_ours(const char *copy)
{
    AUTO(buf) label = { 0 };

    if (file_read_text(path_of("%s/backup_label", copy).text, TEXT_BYTES_MAX, &label, NULL) == 0)
        return strstr((const char *)label.bytes, LABEL_LINE) != NULL;
    return unfinished_has_wal_at_most(copy);
}

bool unfinished_is_our_clone(const struct pg_config *config)
{
    const struct path copy = clone_paths_copy(config->data_directory);

    if (unfinished_names(config, copy.text))
        return unfinished_is_ours(copy.text);
    /* The copy was being moved up, so the label is in one of the two. */
    return unfinished_names(config, config->data_directory) &&
           (unfinished_is_ours(config->data_directory) || (file_exists(copy.text) && unfinished_is_ours(copy.text)));
}
