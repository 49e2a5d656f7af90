/* copy_config.c - see copy_config.h. */
#include "pg/files/copy_config.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/text.h"
#include "base/text_list.h"
#include "pg/files/control.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"

#define HEAD "# Written by \"rmctl detach\" for a restored copy.\n"
#define SUSPENDED "# not for a restored copy: "

/* By these settings a server reaches beyond its directory. NULL: PostgreSQL's default does not. */
static const struct {
    const char *name;
    const char *line;
} alone[] = {
    { "listen_addresses", "listen_addresses = ''                  # no application can connect" },
    { "port", "port = " COPY_CONFIG_PORT },
    { "unix_socket_directories", "unix_socket_directories = '.'          # this directory" },
    { "unix_socket_permissions", "unix_socket_permissions = 0700         # pg_hba.conf trusts who gets there" },
    { "archive_mode", "archive_mode = off                     # a new timeline would mislead the archive's users" },
    { "max_logical_replication_workers",
      "max_logical_replication_workers = 0    # subscriptions would take the changes of the live server" },
    { "hot_standby", "hot_standby = on" },
    { "archive_cleanup_command", NULL },
    { "external_pid_file", NULL },
    { "hba_file", NULL },
    { "hosts_file", NULL },
    { "ident_file", NULL },
    { "log_directory", NULL },
    { "recovery_end_command", NULL },
    { "ssl", NULL },
    { "stats_temp_directory", NULL },
    { "synchronous_standby_names", NULL },
};

static struct path copy_config_path(const char *data_directory, const char *name)
{
    return path_of("%s/%s", data_directory, name);
}

static void copy_config_put_line(struct buf *text, const char *line)
{
    buf_add(text, line);
    buf_put_u8(text, '\n');
}

static bool copy_config_is_ours(const char *path)
{
    char start[sizeof HEAD];

    return file_read_start(AT_FDCWD, path, start, sizeof start) > 0 && strcmp(start, HEAD) == 0;
}

bool copy_config_exists(const char *data_directory)
{
    return copy_config_is_ours(copy_config_path(data_directory, "postgresql.conf").text);
}

/* Recovery refuses lower values than the server had that wrote the WAL. */
static bool copy_config_put_parameters(const char *data_directory, struct buf *text)
{
    const struct parameters none = { { 0 } };
    struct parameters_args args = { 0 };
    struct control control;

    copy_config_put_line(text,
                         "\n# As on the server that was copied. Add shared_preload_libraries if its data needs them.");
    if (control_read_whole(data_directory, &control, NULL) < 0)
        return false;
    parameters_fill_args(&none, &control.required, &args);
    for (size_t i = 0; args.args[i]; i += 2)
        copy_config_put_line(text, args.args[i + 1]);
    copy_config_put_line(text, text_of("wal_level=%s", control.wal_level).text);
    copy_config_put_line(text, text_of("track_commit_timestamp=%s", control.commit_timestamps ? "on" : "off").text);
    return true;
}

static const char *copy_config_find_reaching(const char *line, size_t length)
{
    char name[NAME_SIZE];
    size_t blanks = strspn(line, " \t");

    (void)text_print(name, sizeof name, "%.*s", blanks < length ? (int)strcspn(line + blanks, " \t=\n") : 0,
                     line + blanks);
    for (size_t i = 0; i < ARRAY_LEN(alone); i++)
        if (text_is_same(alone[i].name, name))
            return alone[i].name;
    return NULL;
}

/* ALTER SYSTEM wins over postgresql.conf. ret_names NULL: the lines come back. Otherwise size TEXT_SIZE. */
static int copy_config_suspend(const char *data_directory, char *ret_names, struct err *err)
{
    const struct path path = copy_config_path(data_directory, "postgresql.auto.conf");
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    if (!file_exists(path.text))
        return 0;
    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &old, err);
    if (failed)
        return failed;
    for (const char *at = (const char *)old.bytes; *at;) {
        if (!ret_names && strncmp(at, SUSPENDED, strlen(SUSPENDED)) == 0)
            at += strlen(SUSPENDED);
        size_t length = strcspn(at, "\n");
        const char *name = ret_names ? copy_config_find_reaching(at, length) : NULL;
        if (name) {
            buf_add(&text, SUSPENDED);
            text_list_add(ret_names, TEXT_SIZE, "%s", name);
        }
        length += at[length] == '\n';
        buf_put(&text, at, length);
        at += length;
    }
    return text.length == strlen((const char *)old.bytes) ? 0 : settings_file_replace(path.text, &text, err);
}

static int copy_config_add(const char *data_directory, const char *name, const char *text, struct err *err)
{
    const struct path path = copy_config_path(data_directory, name);

    if (file_exists(path.text))
        return 0;
    return data_directory_write(data_directory, path.text, text, strlen(text), err);
}

static void copy_config_find_other_data(const char *data_directory, const char *text, struct copy_config *ret)
{
    settings_text_find(text, "data_directory", ret->other_data, sizeof ret->other_data);
    if (file_is_same(data_directory, ret->other_data))
        ret->other_data[0] = '\0';
}

/* postgresql.conf comes last: no server starts before all is in place. */
int copy_config_write(const char *data_directory, struct copy_config *ret, struct err *err)
{
    const struct path path = copy_config_path(data_directory, "postgresql.conf");
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    *ret = (struct copy_config){ 0 };
    if (file_exists(path.text)) {
        if (file_read_text(path.text, SETTINGS_BYTES_MAX, &old, NULL) < 0)
            return 0;
        copy_config_find_other_data(data_directory, (const char *)old.bytes, ret);
        if (!settings_file_is_stand_in((const char *)old.bytes))
            return 0;
    }
    buf_add(&text, HEAD);
    for (size_t i = 0; i < ARRAY_LEN(alone); i++)
        if (alone[i].line)
            copy_config_put_line(&text, alone[i].line);
    ret->has_parameters = copy_config_put_parameters(data_directory, &text);
    int failed = text.failed ? err_set(err, ERR_MEMORY, "out of memory") : 0;
    if (!failed)
        failed = copy_config_suspend(data_directory, ret->suspended, err);
    if (!failed)
        failed = copy_config_add(data_directory, "pg_hba.conf", HEAD "local all all trust\n", err);
    if (!failed)
        failed = copy_config_add(data_directory, "pg_ident.conf", HEAD, err);
    if (!failed)
        failed = data_directory_write(data_directory, path.text, text.bytes, text.length, err);
    ret->written = !failed;
    return failed;
}

int copy_config_remove(const char *data_directory, struct err *err)
{
    static const char *const names[] = { "postgresql.conf", "pg_hba.conf", "pg_ident.conf" };
    int failed = 0;

    for (size_t i = 0; i < ARRAY_LEN(names) && !failed; i++) {
        const struct path path = copy_config_path(data_directory, names[i]);
        failed = copy_config_is_ours(path.text) ? file_remove(path.text, err) : 0;
    }
    return failed ? failed : copy_config_suspend(data_directory, NULL, err);
}

static bool copy_config_is_of_target(const void *ctx, const char *name)
{
    (void)ctx;
    return strncmp(name, "recovery_target", strlen("recovery_target")) == 0;
}

static int copy_config_note_target(void *ctx, const char *name, const char *value, struct err *err)
{
    bool *found = ctx;
    bool usual = !value[0] || (strcmp(name, "recovery_target_timeline") == 0 && strcmp(value, "latest") == 0);

    (void)err;
    *found = *found || (copy_config_is_of_target(NULL, name) && !usual);
    return 0;
}

int copy_config_forget_target(const struct pg_config *config, struct err *err)
{
    bool changed = false;
    bool found = false;
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path path = settings_file_main_path(config);
    int failed = settings_file_edit_auto_conf(config, copy_config_is_of_target, NULL, &changed, err);
    if (!failed)
        failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &old, err);
    if (!failed)
        failed = settings_text_each((const char *)old.bytes, copy_config_note_target, &found, err);
    if (failed || !found)
        return failed;
    (void)settings_text_remove((const char *)old.bytes, copy_config_is_of_target, NULL, &text);
    return settings_file_replace(path.text, &text, err);
}
