/*
 * detached.c - see detached.h.
 *
 * The settings file stays, since postgresql.conf and the command line of a running server name it. Settings in
 * postgresql.auto.conf override it, so other tools can connect the standby to another server.
 */
#include "pg/files/detached.h"

#include "base/file.h"
#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/programs.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

#define CONFIG_OPTION "\"-c\" \"config_file="

static void detached_put_setting(struct buf *text, const char *name, const char *value)
{
    buf_put(text, name, strlen(name));
    buf_put(text, " = ", 3);
    settings_text_put_quoted(text, value);
    buf_put(text, "\n", 1);
}

/* False: it is not set. */
static bool detached_keep_setting(const char *old, const char *name, struct buf *text)
{
    char value[SETTINGS_CONNINFO_MAX];

    settings_text_find(old, name, value, sizeof value);
    if (value[0])
        detached_put_setting(text, name, value);
    return value[0];
}

int detached_make_upstream(const struct settings *settings, const char *conninfo, const char *slot,
                           struct buf *ret_text, struct err *err)
{
    char other[CONNINFO_SIZE];
    AUTO(buf) upstream;

    buf_init(&upstream, SETTINGS_CONNINFO_MAX);
    (void)text_copy(other, sizeof other, conninfo);
    conninfo_take_own_files(other, settings->conninfo);
    int failed = conninfo_for_upstream(other, settings->node_name, settings->replication_user, settings->passfile,
                                       programs_major(settings->data_directory), &upstream, err);
    if (failed)
        return failed;
    buf_put_u8(&upstream, 0);
    detached_put_setting(ret_text, "primary_conninfo", (const char *)upstream.bytes);
    detached_put_setting(ret_text, "primary_slot_name", slot);
    return 0;
}

int detached_write(const char *data_directory, bool standby, const char *upstream, struct err *err)
{
    static const char note[] = "# raftmgr does not manage this server any more (rmctl detach).\n";
    char path[FILE_PATH_SIZE];
    AUTO(buf) old = { 0 };
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    (void)snprintf(path, sizeof path, "%s/" SETTINGS_FILE, data_directory);
    int failed = file_read_text(path, SETTINGS_BYTES_MAX, &old, err);
    if (failed)
        return failed;
    buf_put(&text, note, strlen(note));
    if (standby && detached_keep_setting((const char *)old.bytes, "primary_conninfo", &text))
        (void)detached_keep_setting((const char *)old.bytes, "primary_slot_name", &text);
    else if (standby)
        buf_put(&text, upstream, strlen(upstream));
    failed = data_directory_write(data_directory, path, text.bytes, text.length, err);
    if (!failed && !standby) { /* recovery.signal stays: it asks for a recovery to a point in time */
        (void)snprintf(path, sizeof path, "%s/standby.signal", data_directory);
        failed = file_remove(path, err);
    }
    if (!failed) {
        (void)snprintf(path, sizeof path, "%s/raftmgr.id", data_directory);
        failed = file_remove(path, err);
    }
    return failed;
}

/* The file has the program, and each argument in quotes. raftmgr's own begin with the start file. */
int detached_forget_options(const struct settings *settings, struct err *err)
{
    char path[FILE_PATH_SIZE];
    char own[FILE_PATH_SIZE + 32] = "";
    AUTO(buf) old = { 0 };
    AUTO(buf) text;

    (void)text_print(path, sizeof path, "%s/postmaster.opts", settings->data_directory);
    if (file_read_text(path, SETTINGS_BYTES_MAX, &old, NULL) < 0)
        return 0;
    const char *line = (const char *)old.bytes;
    const char *options = strstr(line, " " CONFIG_OPTION);
    if (!options || !strstr(options, "/" START_FILE "\""))
        return 0;
    if (settings->config_directory[0])
        (void)text_print(own, sizeof own, " " CONFIG_OPTION "%s/postgresql.conf\"", settings->config_directory);
    buf_init(&text, SETTINGS_BYTES_MAX);
    buf_put(&text, line, (size_t)(options - line));
    buf_put(&text, own, strlen(own));
    buf_put_u8(&text, '\n');
    return data_directory_write(settings->data_directory, path, text.bytes, text.length, err);
}
