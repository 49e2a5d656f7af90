/* settings_file.c - writes and reads the settings file, and includes it from postgresql.conf. See settings_file.h. */
#include "pg/files/settings_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/our_file.h"
#include "base/path.h"
#include "base/rand.h"
#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/known_servers.h"
#include "pg/connections/programs.h"
#include "pg/files/end_command.h"
#include "pg/files/foreign_timeline.h"
#include "pg/files/named_paths.h"
#include "pg/files/passing_line.h"
#include "pg/files/restore_filter.h"
#include "pg/files/restored.h"
#include "pg/files/settings_text.h"
#include "pg/files/source_order.h"

#define STAND_IN_NOTE "# Written by raftmgrd for pg_rewind, which looks nowhere else.\n"
#define COMMIT "synchronous_commit"
#define LATCH_TEXT "# Written by raftmgrd. While this file is missing, PostgreSQL does not start.\n"

struct path settings_file_latch_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_LATCH_CONF, config->runtime_directory, config->node_id);
}

/* PostgreSQL includes the latch. So a file that another user has put there, or could change, must not stay. */
static bool settings_file_is_own_latch(const char *path)
{
    char text[sizeof LATCH_TEXT + 1];
    struct stat found;

    return lstat(path, &found) == 0 && S_ISREG(found.st_mode) && found.st_uid == geteuid() &&
           !(found.st_mode & (S_IWGRP | S_IWOTH)) && file_read_start(AT_FDCWD, path, text, sizeof text) > 0 &&
           strcmp(text, LATCH_TEXT) == 0;
}

int settings_file_write_latch(const struct pg_config *config, struct err *err)
{
    if (!config->start_latch)
        return 0;
    const struct path path = settings_file_latch_path(config);
    if (settings_file_is_own_latch(path.text))
        return 0;
    return file_replace(path.text, LATCH_TEXT, strlen(LATCH_TEXT), 0600, err);
}

bool settings_file_config_is_apart(const struct pg_config *config)
{
    return config->config_directory[0] && strcmp(config->config_directory, config->data_directory) != 0;
}

struct path settings_file_path(const struct pg_config *config)
{
    return path_of("%s/%s", config->data_directory, SETTINGS_FILE);
}

struct path settings_file_main_path(const struct pg_config *config)
{
    return path_of("%s/postgresql.conf",
                   settings_file_config_is_apart(config) ? config->config_directory : config->data_directory);
}

struct path settings_file_environment_path(const struct pg_config *config)
{
    return path_beside(settings_file_main_path(config).text, "environment");
}

int settings_file_replace(const char *path, const struct buf *text, struct err *err)
{
    char real[PATH_MAX];
    struct stat old;

    if (text->failed)
        return err_set(err, ERR_TOO_BIG, "the new text of '%s' is too large", path);
    if (!realpath(path, real) || stat(real, &old) < 0)
        return err_set_errno(err, errno, "could not look at file '%s'", path);
    return file_replace(real, text->bytes, text->length, old.st_mode & 0777, err);
}

int settings_file_swap(const char *path, const char *old, const struct buf *text, struct err *err)
{
    char real[PATH_MAX];
    struct stat found;
    AUTO(buf) present = { 0 };

    if (text->failed)
        return err_set(err, ERR_TOO_BIG, "the new text of '%s' is too large", path);
    if (!realpath(path, real) || stat(real, &found) < 0)
        return err_set_errno(err, errno, "could not look at file '%s'", path);
    const struct path next = path_of("%s.raftmgr", real);
    int failed = file_replace(next.text, text->bytes, text->length, found.st_mode & 0777, err);
    if (!failed)
        failed = file_read_text(path, SETTINGS_BYTES_MAX, &present, err);
    if (!failed && strcmp((const char *)present.bytes, old) != 0)
        failed = err_set(err, ERR_REFUSED, "another program keeps writing '%s'", path);
    return file_commit(next.text, real, failed, err);
}

/* Returns 1 and both texts if the include lines are not at the end of postgresql.conf, else 0 or an error code. */
static int settings_file_add_include(const struct pg_config *config, struct buf *ret_old, struct buf *ret_new,
                                     struct err *err)
{
    char directory[FILE_PATH_SIZE] = ""; /* relative to the including file */

    const struct path shared = path_of("%s/" SHARED_FILE, config->data_directory);
    if (settings_file_config_is_apart(config))
        (void)snprintf(directory, sizeof directory, "%s/", config->data_directory);
    int failed = file_read_text(settings_file_main_path(config).text, SETTINGS_BYTES_MAX, ret_old, err);
    if (failed)
        return failed;
    buf_init(ret_new, SETTINGS_BYTES_MAX);
    return settings_text_include((const char *)ret_old->bytes, directory, file_exists(shared.text), ret_new);
}

bool settings_file_lacks_include(const struct pg_config *config)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) new = { 0 };

    return settings_file_add_include(config, &old, &new, NULL) != 0;
}

int settings_file_write_include(const struct pg_config *config, bool last, struct err *err)
{
    AUTO(buf) old = { 0 };
    AUTO(buf) new = { 0 };

    const struct path path = settings_file_main_path(config);
    int added = settings_file_add_include(config, &old, &new, err);
    if (added <= 0)
        return added;
    bool only_moved = new.length == strlen((const char *)old.bytes);
    return only_moved && !last ? 0 : settings_file_swap(path.text, (const char *)old.bytes, &new, err);
}

static void settings_file_note_commit(void *ctx, const char *file, const char *name, const char *value)
{
    if (strcmp(name, COMMIT) == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0 &&
        strcmp(path_name(file), "postgresql.auto.conf") != 0)
        (void)text_copy(ctx, NAME_SIZE, value);
}

/* The cluster's value, or else that of postgresql.conf. One that waits for no standby becomes "on". */
static const char *settings_file_choose_commit(const struct pg_config *config, bool *ret_overruled)
{
    static const char *const waiting[] = { "remote_apply", "remote_write", "on", "true", "yes", "1", "" };
    char value[NAME_SIZE] = "";
    AUTO(buf) shared = { 0 };

    if (file_read_text(path_of("%s/" SHARED_FILE, config->data_directory).text, SETTINGS_BYTES_MAX, &shared, NULL) == 0)
        settings_text_find((const char *)shared.bytes, COMMIT, value, sizeof value);
    if (!value[0])
        named_paths_each_setting(config, settings_file_note_commit, value);
    *ret_overruled = false;
    for (size_t i = 0; i < ARRAY_LEN(waiting); i++)
        if (text_is_same(waiting[i], value))
            return value[0] ? waiting[i] : "on";
    *ret_overruled = true;
    return "on";
}

static bool settings_file_is_commit(const void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, COMMIT) == 0;
}

bool settings_file_keep_commit(const struct pg_config *config, bool *ret_overruled, bool *ret_changed)
{
    const char *wanted = settings_file_choose_commit(config, ret_overruled);
    const struct path line = path_of(COMMIT " = '%s'\n", wanted);
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path path = settings_file_path(config);
    if (file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL) < 0)
        return false;
    if (strstr((const char *)old.bytes, line.text))
        return true;
    (void)settings_text_remove((const char *)old.bytes, settings_file_is_commit, NULL, &text);
    buf_add(&text, line.text);
    *ret_changed = settings_file_replace(path.text, &text, NULL) == 0;
    return *ret_changed;
}

int settings_file_include_tls(const struct pg_config *config)
{
    const struct path path = settings_file_path(config);
    const struct path tls = our_file_path(OUR_FILE_TLS_SETTINGS, config->state_directory);
    AUTO(buf) text = { 0 };

    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &text, NULL);
    if (failed || strstr((const char *)text.bytes, path_name(tls.text)))
        return failed;
    text.length = strlen((const char *)text.bytes);
    settings_text_put_setting(&text, "include_if_exists", tls.text);
    return settings_file_replace(path.text, &text, NULL);
}

static bool settings_file_is_restore(const void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, "restore_command") == 0;
}

int settings_file_keep_restore(const struct pg_config *config, bool *ret_changed)
{
    struct auto_conf_edit edit = { .pin = PIN_KEEP, .restore = AUTO_RESTORE_WRAP, .matches = settings_file_is_restore };
    const struct path path = settings_file_path(config);
    AUTO(buf) command = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    int failed = auto_conf_edit(config->data_directory, &edit, NULL);
    *ret_changed = !failed && (edit.restore_rewritten || edit.removed[0]);
    restore_filter_command(config, &command);
    if (!failed)
        failed = command.failed ? -ERR_TOO_BIG : file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL);
    if (failed || !settings_text_renew_restore((const char *)old.bytes, (const char *)command.bytes, &text))
        return failed;
    failed = settings_file_replace(path.text, &text, NULL);
    *ret_changed = *ret_changed || !failed;
    return failed;
}

static struct path settings_file_stand_in_path(const struct pg_config *config)
{
    return path_of("%s/postgresql.conf", config->data_directory);
}

int settings_file_add_stand_in(const struct pg_config *config, const char *included, struct err *err)
{
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path path = settings_file_stand_in_path(config);
    if (!settings_file_config_is_apart(config) || file_exists(path.text))
        return 0;
    buf_add(&text, STAND_IN_NOTE "include ");
    settings_text_put_quoted(&text, included);
    buf_put(&text, "\n", 1);
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "the path '%s' is too long", included);
    return data_directory_write(config->data_directory, path.text, text.bytes, text.length, err);
}

bool settings_file_is_stand_in(const char *text)
{
    return strncmp(text, STAND_IN_NOTE, strlen(STAND_IN_NOTE)) == 0;
}

int settings_file_remove_stand_in(const struct pg_config *config, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = settings_file_stand_in_path(config);
    if (!settings_file_config_is_apart(config) || !file_exists(path.text))
        return 0;
    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &text, err);
    if (failed || !settings_file_is_stand_in((const char *)text.bytes))
        return failed;
    return file_remove(path.text, err);
}

static void settings_file_note_extension(void *ctx, const char *file, const char *name, const char *value)
{
    struct settings_extra *extra = ctx;

    if (strcmp(name, "shared_preload_libraries") == 0)
        extra->has_extension = strstr(value, SLOTS_EXTENSION) != NULL;
    else if (strcmp(name, SLOTS_EXTENSION ".primary_dsn") == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0)
        extra->has_extension_dsn = value[0] != '\0';
}

static int settings_file_note_sslmode(void *ctx, const struct ini_entry *entry, struct err *err)
{
    (void)err;
    if (strcmp(entry->name, "PGSSLMODE") == 0)
        (void)text_copy(ctx, NAME_SIZE, entry->value);
    return 0;
}

/* The server's own environment may ask for more than raftmgr's demands, which would override that. */
static void settings_file_protect(const struct pg_config *config, const char *conninfo, char *ret)
{
    char mode[NAME_SIZE] = "";
    AUTO(buf) text = { .max = CONNINFO_SIZE - 1 };

    conninfo_value(conninfo, "sslmode", mode, sizeof mode);
    (void)text_copy(ret, CONNINFO_SIZE, conninfo);
    if (!mode[0] &&
        ini_load(settings_file_environment_path(config).text, settings_file_note_sslmode, mode, NULL) == 0 && mode[0] &&
        conninfo_change(conninfo, &(struct conninfo_pair){ "sslmode", mode }, 1, &text, NULL) == 0)
        (void)text_print(ret, CONNINFO_SIZE, "%.*s", (int)text.length, (const char *)text.bytes);
    known_server_add_demands(ret);
}

static int settings_file_write_as(const struct pg_config *config, const struct pg_conf *conf, bool keep_restore,
                                  uint64_t *ret_written, struct err *err)
{
    struct settings_extra extra = { .fence_module = config->fence_module,
                                    .written = rand_identity(),
                                    .keep_restore = keep_restore,
                                    .archive_cleanup_command = config->archive_cleanup_command,
                                    .major = programs_major(config->data_directory) };
    bool overruled;
    AUTO(buf) conninfo = { .max = SETTINGS_CONNINFO_MAX };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };
    AUTO(buf) restore = { .max = SETTINGS_BYTES_MAX };

    extra.no_archive = conf->upstream > 0 && foreign_timeline_noted(config, conf->token).no != 0;
    if (conf->upstream == UPSTREAM_ARCHIVE) {
        restore_filter_wrap(conf->upstream_conninfo, &restore);
        buf_put_u8(&restore, 0);
    } else if (keep_restore || (conf->upstream && !conf->no_archive)) {
        restore_filter_command(config, &restore);
    }
    extra.restore_command = restore.failed ? NULL : (const char *)restore.bytes;
    if (conf->upstream && conf->upstream != UPSTREAM_ARCHIVE) {
        const char *user = conf->upstream == UPSTREAM_SOURCE ? source_replication_user(config, conf->upstream_conninfo)
                                                             : config->replication_user;
        char upstream[CONNINFO_SIZE];
        settings_file_protect(config, conf->upstream_conninfo, upstream);
        int failed = conninfo_for_upstream(upstream, conf->name[0] ? conf->name : config->node_name, user,
                                           config->passfile, extra.major, &conninfo, err);
        if (failed)
            return failed;
    }
    buf_put_u8(&conninfo, 0);
    extra.primary_conninfo = (const char *)conninfo.bytes;
    const struct path latch = settings_file_latch_path(config);
    extra.latch = config->start_latch ? latch.text : NULL;
    const struct path tls = our_file_path(OUR_FILE_TLS_SETTINGS, config->state_directory);
    extra.tls = tls.text;
    extra.synchronous_commit = conf->sync_count > 0 ? settings_file_choose_commit(config, &overruled) : NULL;
    if (extra.major < FAILOVER_SLOTS_MAJOR)
        named_paths_each_setting(config, settings_file_note_extension, &extra);
    settings_text_write(conf, &extra, &text);
    if (conninfo.failed || text.failed)
        return err_set(err, ERR_TOO_BIG, "the settings of node '%s' are too long", config->node_name);
    const struct path path = settings_file_path(config);
    int failed = settings_file_write_latch(config, err);
    if (!failed)
        failed = data_directory_write(config->data_directory, path.text, text.bytes, text.length, err);
    if (failed)
        return failed;
    (void)settings_file_write_include(config, true, NULL); /* the start file or the pin includes it anyway */
    *ret_written = extra.written;
    return 0;
}

int settings_file_write(const struct pg_config *config, const struct pg_conf *conf, uint64_t *ret_written,
                        struct err *err)
{
    return settings_file_write_as(config, conf, false, ret_written, err);
}

int settings_file_write_for_rewind(const struct pg_config *config, const struct pg_conf *conf, uint64_t *ret_written,
                                   struct err *err)
{
    struct pg_conf detached = *conf;

    detached.upstream = 0;
    return settings_file_write_as(config, &detached, true, ret_written, err);
}

int settings_file_cut_off(const struct pg_config *config, struct err *err)
{
    static const char lines[] = "primary_conninfo = ''\nrestore_command = ''\n";

    return file_write(settings_file_path(config).text, lines, strlen(lines), FILE_APPEND | FILE_SYNC, err);
}

int settings_file_read(const struct pg_config *config, struct pg_conf *ret_conf, uint64_t *ret_written, struct err *err)
{
    AUTO(buf) text = { 0 };

    const struct path path = settings_file_path(config);
    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &text, err);
    if (failed)
        return failed;
    if (!settings_text_read((const char *)text.bytes, ret_conf, ret_written))
        return err_set(err, ERR_CORRUPT, "file '%s' was changed by another program", path.text);
    return 0;
}

void settings_file_read_conninfo(const struct pg_config *config, char *conninfo)
{
    AUTO(buf) text = { 0 };

    conninfo[0] = '\0';
    if (file_read_text(settings_file_path(config).text, SETTINGS_BYTES_MAX, &text, NULL) == 0)
        settings_text_find((const char *)text.bytes, "primary_conninfo", conninfo, SETTINGS_CONNINFO_MAX);
}

int settings_file_edit_auto_conf(const struct pg_config *config, bool (*matches)(const void *ctx, const char *name),
                                 const void *ctx, bool *ret_changed, struct err *err)
{
    struct auto_conf_edit edit = { .pin = PIN_REMOVE, .matches = matches, .ctx = ctx };

    int failed = auto_conf_edit(config->data_directory, &edit, err);
    *ret_changed = *ret_changed || (!failed && edit.removed[0]);
    return failed;
}

int settings_file_keep_auto_conf(const struct pg_config *config, enum pin pin, bool is_new, char *ret_first,
                                 struct err *err)
{
    struct auto_conf_edit edit = { .pin = pin,
                                   .restore = is_new ? AUTO_RESTORE_IF_WRAPPED : AUTO_RESTORE_WRAP,
                                   .matches = settings_text_owns_any };

    (void)end_command_limit(config, "", NULL);
    (void)passing_line_put(config, &passing_no_summaries, NULL, NULL);
    int failed = auto_conf_edit(config->data_directory, &edit, err);
    if (ret_first)
        (void)text_copy(ret_first, NAME_SIZE, edit.removed);
    return failed;
}

int settings_file_strip_auto_conf(const struct pg_config *config, struct err *err)
{
    return settings_file_keep_auto_conf(config, PIN_REMOVE, restored_is_unstarted(config), NULL, err);
}
