/* data_sync.c - see data_sync.h. */
#include "pg/files/data_sync.h"

#include <sys/utsname.h>

#include "base/file.h"
#include "pg/files/data_place.h"

#define SYNCFS_REPORTS_ERRORS "5.8"

/* Counts the entries that are `depth` directories below this one. It stops early when there are many. */
static void data_sync_count(const char *directory, int depth, unsigned *count)
{
    for (AUTO(folder) entries = folder_of(directory); *count < DATA_SYNC_MANY_FILES && folder_next(&entries);) {
        if (depth > 0)
            data_sync_count(entries.path.text, depth - 1, count);
        else
            ++*count;
    }
}

bool data_sync_prefers_syncfs(const char *data_directory)
{
    struct utsname kernel;
    unsigned count = 0;

    data_sync_count(path_of("%s/base", data_directory).text, 1, &count);
    data_sync_count(path_of("%s/pg_tblspc", data_directory).text, 3, &count);
    return count >= DATA_SYNC_MANY_FILES && uname(&kernel) == 0 &&
           strverscmp(kernel.release, SYNCFS_REPORTS_ERRORS) >= 0;
}

int data_sync_file_systems(const char *data_directory, struct err *err)
{
    int failed = file_sync(data_directory, FILE_SYSTEM, err);

    for (AUTO(data_links) links = data_links_of(data_directory); !failed && data_links_next(&links);)
        failed = file_sync(links.path.text, FILE_SYSTEM, err);
    return failed;
}
