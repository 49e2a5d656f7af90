/* last_start.c - see last_start.h. */
#include "pg/files/last_start.h"

#include <fcntl.h>

#include "base/file.h"
#include "base/our_file.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_text.h"
#include "pg/files/start_file.h"

/* The name has the node id, because a clone brings along the copies of other nodes. */
static struct path last_start_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_STARTED_CONF, config->data_directory, config->node_id);
}

static void last_start_note_change(void *context, const char *setting, const char *path)
{
    int64_t *newest_us = context;

    /* raftmgr's own settings and the latch change with the cluster, and are no part of the copy. */
    if (strncmp(setting, "include", strlen("include")) != 0 || strstr(path, "/" SETTINGS_FILE) ||
        strstr(path, "/latch-"))
        return;
    int64_t changed_us = file_changed_us(path);
    if (changed_us > *newest_us)
        *newest_us = changed_us;
}

/* The start file changes when a server that has fallen back goes over to the operator's files. */
static int64_t last_start_changed_us(const struct pg_config *config)
{
    int64_t newest_us = 0;

    named_paths_visit(config, last_start_note_change, &newest_us);
    last_start_note_change(&newest_us, "include", start_file_path(config).text);
    last_start_note_change(&newest_us, "include", path_of("%s/postgresql.auto.conf", config->data_directory).text);
    return newest_us;
}

/* True when it has replaced a different file. */
static bool last_start_copy(const struct pg_config *config, const char *from, const char *to)
{
    AUTO(buf) text = { 0 };
    AUTO(buf) old = { 0 };

    if (file_read_text(from, SETTINGS_BYTES_MAX, &text, NULL) < 0 ||
        (file_read_text(to, SETTINGS_BYTES_MAX, &old, NULL) == 0 &&
         strcmp((const char *)old.bytes, (const char *)text.bytes) == 0))
        return false;
    return data_directory_write(config->data_directory, to, text.bytes, text.length - 1, NULL) == 0;
}

void last_start_save(const struct pg_config *config, int64_t started_us)
{
    const struct path accepted = start_file_accepted_path(config);
    const struct path started = last_start_path(config);
    if (!file_exists(started.text) || last_start_changed_us(config) <= started_us)
        (void)last_start_copy(config, accepted.text, started.text); /* if that fails, an older copy stays */
}

bool last_start_restore(const struct pg_config *config)
{
    return last_start_copy(config, last_start_path(config).text, start_file_accepted_path(config).text);
}

/* The lines of a copy are sorted, so equal settings give equal texts. */
static void last_start_read_tls(const char *path, struct buf *ret)
{
    AUTO(buf) text = { 0 };

    buf_init(ret, SETTINGS_BYTES_MAX);
    const char *at = file_read_text(path, SETTINGS_BYTES_MAX, &text, NULL) == 0 ? (const char *)text.bytes : "";
    while ((at = strstr(at, "\nssl")) != NULL) {
        size_t length = 1 + strcspn(at + 1, "\n");
        buf_put(ret, at, length);
        at += length;
    }
}

bool last_start_has_other_tls(const struct pg_config *config)
{
    AUTO(buf) accepted;
    AUTO(buf) started;

    last_start_read_tls(start_file_accepted_path(config).text, &accepted);
    last_start_read_tls(last_start_path(config).text, &started);
    return accepted.length != started.length ||
           (accepted.length > 0 && memcmp(accepted.bytes, started.bytes, accepted.length) != 0);
}

static struct path last_start_error_path(const struct pg_config *config)
{
    return our_file_numbered(OUR_FILE_START_ERROR, config->runtime_directory, config->node_id);
}

void last_start_note_error(const struct pg_config *config, const char *error)
{
    const struct path path = last_start_error_path(config);
    if (error[0]) /* if this fails, status asks for a restart only */
        (void)file_replace(path.text, error, strlen(error), 0600, NULL);
    else
        (void)file_drop(path.text, NULL);
}

bool last_start_read_error(const struct pg_config *config, char *ret_error)
{
    return file_read_start(AT_FDCWD, last_start_error_path(config).text, ret_error, TEXT_SIZE) > 0;
}
