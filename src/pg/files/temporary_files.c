/* temporary_files.c - see temporary_files.h. */
#include "pg/files/temporary_files.h"

#include <sys/stat.h>

#include "base/path.h"

#define BLOCK_BYTES 512

static uint64_t temporary_files_add_up(const char *path)
{
    AUTO(folder) files = folder_of(path);
    struct stat file;
    uint64_t bytes = 0;

    while (folder_next(&files))
        if (lstat(files.path.text, &file) == 0)
            bytes += (uint64_t)file.st_blocks * BLOCK_BYTES;
    return bytes;
}

/* The workers of a parallel query share a folder in pgsql_tmp. */
static uint64_t temporary_files_below(const char *parent, dev_t device)
{
    struct path path = path_of("%s/pgsql_tmp", parent);
    AUTO(folder) files = { 0 };
    struct stat found;

    if (stat(path.text, &found) < 0 || found.st_dev != device || folder_open(&files, path.text, NULL) < 0)
        return 0;
    uint64_t bytes = temporary_files_add_up(path.text);
    while (folder_next(&files))
        if (strstr(files.name, "fileset"))
            bytes += temporary_files_add_up(files.path.text);
    return bytes;
}

static uint64_t temporary_files_of_tablespace(const char *link, dev_t device)
{
    AUTO(folder) versions = { 0 };
    uint64_t bytes = 0;

    if (folder_open(&versions, link, NULL) == 0)
        while (folder_next(&versions))
            bytes += temporary_files_below(versions.path.text, device);
    return bytes;
}

bool temporary_files_may_exist(const char *data_directory)
{
    AUTO(folder) files = folder_of(path_of("%s/base/pgsql_tmp", data_directory).text);
    AUTO(folder) links = folder_of(path_of("%s/pg_tblspc", data_directory).text);

    return folder_next(&files) || folder_next(&links);
}

uint64_t temporary_files_size(const char *data_directory)
{
    AUTO(folder) links = { 0 };
    struct stat wal;

    if (stat(path_of("%s/pg_wal", data_directory).text, &wal) < 0)
        return 0;
    uint64_t bytes = temporary_files_below(path_of("%s/base", data_directory).text, wal.st_dev);
    if (folder_open(&links, path_of("%s/pg_tblspc", data_directory).text, NULL) == 0)
        while (folder_next(&links))
            bytes += temporary_files_of_tablespace(links.path.text, wal.st_dev);
    return bytes;
}
