/* end_command.c - see end_command.h. */
#include "pg/files/end_command.h"

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"

#define MARK ": raftmgr; "
#define LINE "recovery_end_command = "
#define RESTART_POINT_ROOM 64 /* for what %r becomes */

/* False: it would be too long, and runs without a limit. */
static bool end_command_wrap(const char *command, char ret[END_COMMAND_SIZE])
{
    size_t size = END_COMMAND_SIZE - RESTART_POINT_ROOM;
    bool fits = text_print(ret, size, MARK "timeout -k 1 %d sh -c '", END_COMMAND_S) > 0;

    for (const char *at = command; *at && fits; at++)
        fits = text_append(ret, size, *at == '\'' ? "'\\''" : (const char[]){ *at, '\0' });
    return fits && text_append(ret, size, "' || exit 1");
}

int end_command_limit(const struct pg_config *config, const char *command, struct err *err)
{
    char wrapped[END_COMMAND_SIZE];
    AUTO(buf) old = { 0 };
    AUTO(buf) text;

    buf_init(&text, SETTINGS_BYTES_MAX);
    const struct path path = path_of("%s/postgresql.auto.conf", config->data_directory);
    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &old, err);
    if (failed && failed != -ERR_NOT_FOUND)
        return failed;
    const char *at = failed ? "" : (const char *)old.bytes;
    bool adds = command[0] && end_command_wrap(command, wrapped);
    if (!adds && !strstr(at, LINE "'" MARK))
        return 0;
    for (size_t length; *at; at += length + (at[length] == '\n')) {
        length = strcspn(at, "\n");
        if (strncmp(at, LINE "'" MARK, strlen(LINE "'" MARK)) == 0)
            continue;
        buf_put(&text, at, length);
        buf_put_u8(&text, '\n');
    }
    if (adds) {
        buf_put(&text, LINE, strlen(LINE));
        settings_text_put_quoted(&text, wrapped);
        buf_put_u8(&text, '\n');
    }
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' is too large", path.text);
    return data_directory_write(config->data_directory, path.text, text.bytes, text.length, err);
}
