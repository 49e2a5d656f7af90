/* start_file.c - see start_file.h. */
#include "pg/files/start_file.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path.h"
#include "pg/connections/programs.h"
#include "pg/files/data_sync.h"
#include "pg/files/hosts_file.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define SYNC_METHOD_MAJOR 14
#define NAMES_MAIN "Your settings are in "     /* and the path, one more character, and the end of the line */
#define COMMAND_LINE_SIZE (4 * FILE_PATH_SIZE) /* raftmgrd names the start file behind two other paths */
#define ALTER_SYSTEM "%s/postgresql.auto.conf"
#define ALTER_SYSTEM_ASIDE "%s/raftmgr.auto.conf"
#define INCLUDES_ACCEPTED "include 'raftmgr.accepted-"

struct path start_file_path(const struct pg_config *config)
{
    return path_of("%s/" START_FILE, config->data_directory);
}

/* The name has the node id, because a clone brings along the copies of other nodes. */
struct path start_file_accepted_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_ACCEPTED_CONF, config->data_directory, config->node_id);
}

void start_file_leave_out_alter_system(const struct pg_config *config)
{
    const char *data = config->data_directory;

    (void)file_rename(path_of(ALTER_SYSTEM, data).text, path_of(ALTER_SYSTEM_ASIDE, data).text, 0, NULL);
}

void start_file_bring_back_alter_system(const struct pg_config *config)
{
    const struct path path = path_of(ALTER_SYSTEM, config->data_directory);

    if (!file_exists(path.text)) /* else ALTER SYSTEM has written a newer one */
        (void)file_rename(path_of(ALTER_SYSTEM_ASIDE, config->data_directory).text, path.text, 0, NULL);
}

/* A server whose -D names the directory of its configuration finds these files there by default. Then postgresql.conf
 * sets data_directory. raftmgrd's -D names the data directory. */
static void start_file_put_default(const struct pg_config *config, const char *setting, const char *name,
                                   struct buf *text)
{
    const struct path path = path_of("%s/%s", config->config_directory, name);
    char named[PATH_SIZE] = "";
    AUTO(buf) main_conf = { 0 };

    if (!settings_file_config_is_apart(config) ||
        file_read_text(settings_file_main_path(config).text, SETTINGS_BYTES_MAX, &main_conf, NULL) < 0)
        return;
    settings_text_find((const char *)main_conf.bytes, "data_directory", named, sizeof named);
    if ((!named[0] && file_exists(path_of("%s/%s", config->data_directory, name).text)) || !file_exists(path.text))
        return;
    settings_text_put_setting(text, setting, path.text);
}

int start_file_write(const struct pg_config *config, bool accepted, struct err *err)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path main_conf = settings_file_main_path(config);
    const struct path copy = start_file_accepted_path(config);
    const struct path path = start_file_path(config);
    if (accepted && !file_exists(copy.text))
        return err_set(err, ERR_NOT_FOUND, "there is no copy of an earlier configuration");
    if (!accepted)
        start_file_bring_back_alter_system(config); /* a daemon may have died during a start with the copy */
    buf_add(&text, "# Written by raftmgrd, which starts PostgreSQL with this file. " NAMES_MAIN);
    buf_print(&text, "%s%s", main_conf.text,
              accepted ? ",\n# which has an error. Until you correct it, the last configuration that "
                         "PostgreSQL accepted is in effect.\n"
                       : ".\n");
    start_file_put_default(config, "hba_file", "pg_hba.conf", &text);
    start_file_put_default(config, "ident_file", "pg_ident.conf", &text);
    if (programs_major(config->data_directory) >= HOSTS_FILE_MAJOR)
        start_file_put_default(config, "hosts_file", HOSTS_FILE, &text);
    if (programs_major(config->data_directory) >= SYNC_METHOD_MAJOR && data_sync_prefers_syncfs(config->data_directory))
        settings_text_put_setting(&text, "recovery_init_sync_method", "syncfs");
    buf_add(&text, "include ");
    settings_text_put_quoted(&text, accepted ? strrchr(copy.text, '/') + 1 : main_conf.text);
    /* The copy has the shared parameters too, with values that have worked. */
    if (!accepted && file_exists(path_of("%s/" SHARED_FILE, config->data_directory).text))
        buf_add(&text, "\ninclude_if_exists '" SHARED_FILE "'");
    buf_add(&text, "\ninclude '" SETTINGS_FILE "'\n");
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "the path '%s' is too long", main_conf.text);
    if (file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL) == 0 && old.length == text.length + 1 &&
        memcmp(old.bytes, text.bytes, text.length) == 0)
        return 0; /* its time says when it has changed (last_start.h) */
    return data_directory_write(config->data_directory, path.text, text.bytes, text.length, err);
}

bool start_file_text_find_main(const char *text, char *ret_path, size_t size)
{
    const char *path = strstr(text, NAMES_MAIN);
    const char *end = path ? strchr(path, '\n') : NULL;

    if (!end)
        return false;
    path += strlen(NAMES_MAIN);
    (void)snprintf(ret_path, size, "%.*s", (int)(end - path) - 1, path);
    return true;
}

bool start_file_text_uses_accepted(const char *text)
{
    return strstr(text, INCLUDES_ACCEPTED) != NULL;
}

int start_file_find_main(const char *start_file, char *ret_path, struct err *err)
{
    AUTO(buf) text = { 0 };

    int failed = file_read_text(start_file, SETTINGS_BYTES_MAX, &text, err);
    if (failed)
        return failed;
    if (!start_file_text_find_main((const char *)text.bytes, ret_path, FILE_PATH_SIZE))
        return err_set(err, ERR_CORRUPT, "'%s' does not name postgresql.conf", start_file);
    return 0;
}

struct path start_file_or_main(const struct pg_config *config)
{
    const struct path path = start_file_path(config);

    return file_exists(path.text) ? path : settings_file_main_path(config);
}

int start_file_ensure(const struct pg_config *config, struct err *err)
{
    return file_exists(start_file_path(config).text) ? 0 : start_file_write(config, false, err);
}

bool start_file_is_bypassed(pid_t postmaster)
{
    char line[COMMAND_LINE_SIZE];

    ssize_t length = file_read_start(AT_FDCWD, path_of("/proc/%d/cmdline", (int)postmaster).text, line, sizeof line);
    return length > 0 && !memmem(line, (size_t)length, "/" START_FILE, sizeof "/" START_FILE);
}

bool start_file_uses_accepted(const struct pg_config *config)
{
    AUTO(buf) text = { 0 };

    return file_read_text(start_file_path(config).text, SETTINGS_BYTES_MAX, &text, NULL) == 0 &&
           start_file_text_uses_accepted((const char *)text.bytes);
}

/* A new node has no copy yet. The cluster's parameters came with its data directory. */
static void start_file_read_shared(const struct pg_config *config, struct parameters *ret)
{
    AUTO(buf) text = { 0 };

    if (file_read_text(path_of("%s/" SHARED_FILE, config->data_directory).text, SETTINGS_BYTES_MAX, &text, NULL) == 0)
        parameters_from_settings((const char *)text.bytes, ret);
}

void start_file_read_parameters(const struct pg_config *config, struct parameters *ret)
{
    AUTO(buf) text = { 0 };

    *ret = (struct parameters){ 0 };
    const struct path path = start_file_accepted_path(config);
    if (!file_exists(path.text)) {
        start_file_read_shared(config, ret);
        return;
    }
    if (file_read_text(path.text, SETTINGS_BYTES_MAX, &text, NULL) < 0)
        return;
    const char *at = strstr((const char *)text.bytes, START_FILE_PARAMETERS);
    if (at)
        parameters_parse(at + strlen(START_FILE_PARAMETERS), ret);
}

int start_file_save_accepted(const struct pg_config *config, const char *lines, struct err *err)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path path = start_file_accepted_path(config);
    buf_print(&text, "# The last configuration that PostgreSQL accepted, copied by raftmgrd: do not edit.\n%s", lines);
    buf_put(&text, "\n", sizeof "\n");
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "the configuration of PostgreSQL is too large to be copied");
    if (file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL) == 0 &&
        strcmp((const char *)old.bytes, (const char *)text.bytes) == 0)
        return 0;
    return data_directory_write(config->data_directory, path.text, text.bytes, text.length - 1, err);
}
