/* own_folders.c - lists the files of the own copy that may hold rows. See parts.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "pg/compare/parts.h"

#define DIGITS "0123456789"

struct visit {
    const struct side *own;
    own_folder_fn *visit;
    void *ctx;
};

static void own_folder_release(struct own_folder *folder)
{
    free(folder->files);
}

static bool is_number(const char *name)
{
    return name[0] && !name[strspn(name, DIGITS)];
}

/* What is not there cannot be lost. That includes a tablespace whose volume is gone. */
static int own_folders_end(const struct folder *entries, int failed, struct err *err)
{
    return entries->error == ENOENT || entries->error == ENOTDIR ? failed : folder_end(entries, failed, err);
}

static void own_folder_add(struct own_folder *folder, struct own_file file)
{
    if ((folder->count & (folder->count - 1)) == 0)
        folder->files = reallocarray(folder->files, folder->count ? folder->count * 2 : 1, sizeof file);
    assert(folder->files);
    folder->files[folder->count++] = file;
}

/* No standby has the rows of an unlogged relation, which is known by its fork "init". */
static void own_folder_drop_unlogged(struct own_folder *folder, const struct map *unlogged)
{
    size_t kept = 0;

    for (size_t i = 0; i < folder->count; i++)
        if (!map_find(unlogged, relation_key(folder->files[i].relation, 0)))
            folder->files[kept++] = folder->files[i];
    folder->count = kept;
}

static int own_folders_visit_one(const struct visit *visit, const char *path, uint32_t space, uint32_t database,
                                 struct err *err)
{
    const uint32_t block_bytes = visit->own->control.block_bytes;
    AUTO(own_folder) folder = { .space = space, .database = database, .path = path_of("%s", path) };
    AUTO(folder) entries = folder_of(path_of("%s/%s", visit->own->directory, path).text);
    AUTO(map) unlogged = { .value_bytes = 1 };
    struct stat found;
    char *rest;

    while (folder_next(&entries)) {
        const struct relation relation = { space, database, (uint32_t)strtoul(entries.name, &rest, 10) };
        folder.has_map = folder.has_map || strcmp(entries.name, "pg_filenode.map") == 0;
        if (relation.file != 0 && strcmp(rest, "_init") == 0)
            (void)map_add(&unlogged, relation_key(relation, 0));
        if (relation.file == 0 || (rest[0] && (rest[0] != '.' || !is_number(rest + 1))))
            continue;
        if (fstatat(dirfd(entries.handle), entries.name, &found, 0) < 0) {
            if (errno == ENOENT)
                continue;
            return err_set_errno(err, errno, "could not look at '%s'", entries.path.text);
        }
        if (S_ISREG(found.st_mode) && found.st_size >= block_bytes)
            own_folder_add(&folder, (struct own_file){ relation, rest[0] ? (uint32_t)strtoul(rest + 1, NULL, 10) : 0,
                                                       (uint32_t)(found.st_size / block_bytes), found.st_nlink > 1 });
    }
    own_folder_drop_unlogged(&folder, &unlogged);
    int failed = own_folders_end(&entries, 0, err);
    return failed || folder.count == 0 ? failed : visit->visit(visit->ctx, &folder, err);
}

static int own_folders_visit_space(const struct visit *visit, const char *path, uint32_t space, struct err *err)
{
    AUTO(folder) entries = folder_of(path_of("%s/%s", visit->own->directory, path).text);
    int failed = 0;

    while (!failed && folder_next(&entries))
        if (is_number(entries.name))
            failed = own_folders_visit_one(visit, path_of("%s/%s", path, entries.name).text, space,
                                           (uint32_t)strtoul(entries.name, NULL, 10), err);
    return own_folders_end(&entries, failed, err);
}

/* Several major versions may share the directory of a tablespace. */
static int own_folders_visit_versions(const struct visit *visit, const char *name, struct err *err)
{
    const struct path prefix = visit->own->major ? text_of("PG_%u_", visit->own->major) : text_of("PG_");
    AUTO(folder) entries = folder_of(path_of("%s/pg_tblspc/%s", visit->own->directory, name).text);
    int failed = 0;

    while (!failed && folder_next(&entries))
        if (strncmp(entries.name, prefix.text, strlen(prefix.text)) == 0)
            failed = own_folders_visit_space(visit, path_of("pg_tblspc/%s/%s", name, entries.name).text,
                                             (uint32_t)strtoul(name, NULL, 10), err);
    return own_folders_end(&entries, failed, err);
}

int own_folders_visit(const struct side *own, own_folder_fn *visit, void *ctx, struct err *err)
{
    const struct visit how = { own, visit, ctx };
    AUTO(folder) spaces = folder_of(path_of("%s/pg_tblspc", own->directory).text);

    int failed = own_folders_visit_one(&how, "global", OID_OF_GLOBAL_SPACE, 0, err);
    if (!failed)
        failed = own_folders_visit_space(&how, "base", OID_OF_DEFAULT_SPACE, err);
    while (!failed && folder_next(&spaces))
        if (is_number(spaces.name))
            failed = own_folders_visit_versions(&how, spaces.name, err);
    return own_folders_end(&spaces, failed, err);
}
