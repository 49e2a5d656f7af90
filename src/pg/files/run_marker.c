/* run_marker.c - see run_marker.h. */
#include "pg/files/run_marker.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/our_file.h"
#include "pg/files/data_directory.h"

static struct path run_marker_path(const char *data_directory, int64_t server_us)
{
    return path_of("%s/%" PRId64, our_file_path(OUR_FILE_RUN_MARKER, data_directory).text, server_us);
}

/*
 * Writes the file only if the server has answered after the directory was made. A slow disk could otherwise delay the
 * marker until after the next start. In this order, that start removes the directory, and the write fails.
 */
bool run_marker_advance(struct run_marking *marking, const char *data_directory, int64_t server_us, int64_t asked_at_us)
{
    const struct path folder = our_file_path(OUR_FILE_RUN_MARKER, data_directory);

    if (marking->server_us != server_us || marking->prepared_at_us == 0) {
        const bool made =
            data_directory_make(data_directory, folder.text, NULL) == 0 && file_sync_parent(folder.text, NULL) == 0;
        *marking = (struct run_marking){ server_us, made ? clock_boot_us() : 0 };
        return false;
    }
    if (asked_at_us <= marking->prepared_at_us)
        return false;
    marking->prepared_at_us = 0;
    return data_directory_touch(data_directory, run_marker_path(data_directory, server_us).text, NULL) == 0 &&
           file_sync_dir(folder.text, NULL) == 0;
}

bool run_marker_exists(const char *data_directory, int64_t server_us)
{
    return file_exists(run_marker_path(data_directory, server_us).text);
}
