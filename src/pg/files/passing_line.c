/* passing_line.c - see passing_line.h. */
#include "pg/files/passing_line.h"

#include "base/file.h"
#include "base/path.h"
#include "base/text.h"
#include "pg/files/data_directory.h"
#include "pg/files/settings_text.h"

const struct passing_line passing_no_summaries = { "summarize_wal", "oFF" };

int passing_line_put(const struct pg_config *config, const struct passing_line *line, const char *value,
                     struct err *err)
{
    char begin[TEXT_SIZE];
    AUTO(buf) old = { 0 };
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };

    const struct path path = path_of("%s/postgresql.auto.conf", config->data_directory);
    int failed = file_read_text(path.text, SETTINGS_BYTES_MAX, &old, err);
    if (failed && failed != -ERR_NOT_FOUND)
        return failed;
    const char *at = failed ? "" : (const char *)old.bytes;
    (void)text_print(begin, sizeof begin, "%s = '%s", line->setting, line->mark);
    if (!value && !strstr(at, begin))
        return 0;
    for (size_t length; *at; at += length + (at[length] == '\n')) {
        length = strcspn(at, "\n");
        if (strncmp(at, begin, strlen(begin)) == 0)
            continue;
        buf_put(&text, at, length);
        buf_put_u8(&text, '\n');
    }
    if (value) {
        buf_put(&text, begin, strcspn(begin, "'"));
        settings_text_put_quoted(&text, value);
        buf_put_u8(&text, '\n');
    }
    if (text.failed)
        return err_set(err, ERR_TOO_BIG, "file '%s' is too large", path.text);
    failed = data_directory_write(config->data_directory, path.text, text.bytes, text.length, err);
    return failed ? failed : 1;
}
