/* signal_files.c - standby.signal, recovery.signal and promote. See signal_files.h. */
#include "pg/files/signal_files.h"

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/state_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/wal.h"

#define SIGNATURE "# raftmgr keeps this file\n" /* PostgreSQL does not read it */

static int signal_files_remove(const char *data_directory, const char *name, struct err *err)
{
    return file_remove(path_of("%s/%s", data_directory, name).text, err);
}

bool signal_files_has_standby(const char *data_directory)
{
    return file_exists(path_of("%s/standby.signal", data_directory).text);
}

int signal_files_make_standby(const char *data_directory, struct err *err)
{
    const struct path path = path_of("%s/standby.signal", data_directory);
    if (!file_exists(path.text)) {
        int failed = data_directory_write(data_directory, path.text, SIGNATURE, strlen(SIGNATURE), err);
        if (failed)
            return failed;
    }
    return signal_files_remove(data_directory, "recovery.signal", err);
}

int signal_files_restore_standby(const struct pg_config *config, struct err *err)
{
    struct pg_conf conf;
    struct control control;
    uint64_t written;

    bool promoted = !signal_files_has_standby(config->data_directory) &&
                    settings_file_read(config, &conf, &written, NULL) == 0 && conf.upstream != 0 &&
                    control_read(config->data_directory, &control, NULL) == 0 && control_was_primary(&control);
    int failed = promoted ? settings_file_cut_off(config, err) : 0;
    return failed ? failed : signal_files_make_standby(config->data_directory, err);
}

int signal_files_remove_standby(const char *data_directory, struct err *err)
{
    int failed = signal_files_remove(data_directory, "recovery.signal", err);
    return failed ? failed : signal_files_remove(data_directory, "standby.signal", err);
}

int signal_files_make_recovery(const char *data_directory, struct err *err)
{
    return data_directory_write(data_directory, path_of("%s/recovery.signal", data_directory).text, "", 0, err);
}

int signal_files_remove_promote(const char *data_directory, struct err *err)
{
    return signal_files_remove(data_directory, "promote", err);
}

int signal_files_sign(const struct pg_config *config, uint64_t written, struct err *err)
{
    const struct path path = path_of("%s/standby.signal", config->data_directory);
    const struct path line = text_of("written %" PRIx64 "\n", written);

    int failed = file_size(path.text) == 0
                     ? data_directory_write(config->data_directory, path.text, SIGNATURE, strlen(SIGNATURE), err)
                     : 0;
    return failed
               ? failed
               : state_file_write(our_file_path(OUR_FILE_SIGNED, config->state_directory).text, line.text, NULL, err);
}

uint64_t signal_files_find_replaced(const struct pg_config *config)
{
    uint64_t written = 0;
    AUTO(buf) note = { 0 };

    if (file_size(path_of("%s/standby.signal", config->data_directory).text) != 0)
        return 0;
    const struct path path = our_file_path(OUR_FILE_SIGNED, config->state_directory);
    return state_file_read(path.text, &note, NULL) == 0 && state_file_number(&note, "written", &written) ? written : 0;
}
