/* data_place.c - see data_place.h. */
#include "pg/files/data_place.h"

#include <errno.h>

#include "base/tree.h"
#include "guard/instance.h"
#include "pg/files/clone_paths.h"
#include "pg/files/unfinished.h"

struct data_links data_links_of(const char *data_directory)
{
    return (struct data_links){ .path = path_of("%s/pg_wal", data_directory),
                                .spaces = folder_of(path_of("%s/pg_tblspc", data_directory).text) };
}

bool data_links_next(struct data_links *links)
{
    if (!links->begun)
        return links->begun = true;
    if (!folder_next(&links->spaces))
        return false;
    links->path = links->spaces.path;
    return true;
}

void data_links_release(struct data_links *links)
{
    folder_release(&links->spaces);
}

int data_place_has_entries(const char *place, bool of_data, struct err *err)
{
    AUTO(folder) folder = folder_of(place);

    while (folder_next(&folder))
        if (!of_data || !clone_paths_is_foreign(folder.name))
            return 1;
    return folder.error == ENOENT ? 0 : folder_end(&folder, 0, err);
}

uint64_t data_place_room(const char *place, const char *data_directory, bool with_wal)
{
    AUTO(buf) seen = { .max = SIZE_MAX / 2 }; /* dev_t */
    uint64_t room = 0;
    AUTO(data_links) links = data_links_of(data_directory);

    links.begun = !with_wal;
    for (; place; place = data_links_next(&links) ? links.path.text : NULL) {
        struct stat found;
        bool counts = stat(place, &found) == 0;
        for (size_t at = 0; at < seen.length && counts; at += sizeof found.st_dev)
            counts = memcmp(seen.bytes + at, &found.st_dev, sizeof found.st_dev) != 0;
        if (counts) {
            buf_put(&seen, &found.st_dev, sizeof found.st_dev);
            room += file_room(place, 0);
        }
    }
    return room;
}

int data_place_count_processes(const char *data_directory, struct err *err)
{
    AUTO(instance) instance = { 0 };

    int failed = instance_open(&instance, data_directory, err);
    return failed ? failed : instance_count(&instance, err);
}

int data_place_check_stopped(const char *data_directory, struct err *err)
{
    int left = data_place_count_processes(data_directory, err);

    return left > 0 ? err_set(err, ERR_REFUSED, "%d PostgreSQL processes are left in '%s'", left, data_directory)
                    : left;
}

int data_place_read_stopped(const struct pg_config *config, bool unfinished_too, struct control *ret, struct err *err)
{
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    int failed = data_place_check_stopped(config->data_directory, err);
    if (!failed && !unfinished_too && unfinished_read(config, what, &token))
        return err_set(err, ERR_REFUSED, "an earlier %s was not finished: " RUN_REINIT, what);
    if (!failed)
        failed = control_read(config->data_directory, ret, err);
    return failed ? failed : data_directory_check_wal(config->data_directory, err);
}

static bool data_place_takes(const void *ctx, const char *name)
{
    const struct data_move *how = ctx;

    return !clone_paths_is_foreign(name) && (!how->takes || how->takes(how->ctx, name));
}

int data_place_move(const char *from, const char *to, struct data_move how, struct err *err)
{
    assert(from[0] && to[0]);
    return how.by_entries ? tree_move(from, to, FILE_IF_THERE, data_place_takes, &how, err)
                          : file_rename(from, to, FILE_IF_THERE | FILE_SYNC, err);
}

int data_place_relink(const char *data_directory, const char *(*choose)(const void *ctx, const char *link),
                      const void *ctx, struct err *err)
{
    int failed = 0;

    (void)file_drop(path_of("%s/pg_tblspc/" FILE_LINK_DRAFT, data_directory).text, NULL);
    for (AUTO(data_links) links = data_links_of(data_directory); !failed && data_links_next(&links);) {
        const char *target = file_read_link(links.path.text).text[0] ? choose(ctx, links.path.text) : NULL;
        failed = target ? file_symlink(target, links.path.text, FILE_SYNC, err) : 0;
    }
    return failed;
}

int data_place_remove(const char *place, struct err *err)
{
    assert(place[0] == '/');
    return tree_remove(place, TREE_ALL | FILE_SYNC, err);
}

/* Such as /var/lib/postgresql/15. Only an empty one goes. */
static bool data_place_is_holder(const char *name)
{
    return strcmp(name, CLONE_OLD) == 0 || strspn(name, "0123456789") == strlen(name);
}

int data_place_remove_own(const char *place, struct err *err)
{
    const struct path above = path_parent(place);

    int failed = tree_remove(place, FILE_SYNC, err);
    if (failed || !data_place_is_holder(path_name(above.text)))
        return failed;
    (void)file_drop_directory(above.text, NULL);
    return file_exists(above.text) ? 0 : tree_remove(above.text, FILE_SYNC, err); /* it only syncs */
}
