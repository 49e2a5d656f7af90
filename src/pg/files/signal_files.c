/* signal_files.c - standby.signal, recovery.signal and promote. See signal_files.h. */
#include "pg/files/signal_files.h"

#include "base/file.h"

static int signal_files_remove(const char *data_directory, const char *name, struct err *err)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/%s", data_directory, name);
    return file_remove(path, err);
}

bool signal_files_has_standby(const char *data_directory)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/standby.signal", data_directory);
    return file_exists(path);
}

int signal_files_make_standby(const char *data_directory, struct err *err)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/standby.signal", data_directory);
    if (!file_exists(path)) {
        int failed = data_directory_write(data_directory, path, "", 0, err);
        if (failed)
            return failed;
    }
    return signal_files_remove(data_directory, "recovery.signal", err);
}

int signal_files_remove_standby(const char *data_directory, struct err *err)
{
    int failed = signal_files_remove(data_directory, "recovery.signal", err);
    return failed ? failed : signal_files_remove(data_directory, "standby.signal", err);
}

int signal_files_make_recovery(const char *data_directory, struct err *err)
{
    char path[FILE_PATH_SIZE];

    (void)snprintf(path, sizeof path, "%s/recovery.signal", data_directory);
    return data_directory_write(data_directory, path, "", 0, err);
}

int signal_files_remove_promote(const char *data_directory, struct err *err)
{
    return signal_files_remove(data_directory, "promote", err);
}
