/* config_file.c - rmctl config export and config import. The daemon makes the text, and judges it. */
#include <errno.h>

#include "base/ini_tidy.h"
#include "base/utf8.h"
#include "cli/control.h"
#include "cli/operate/config.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "core/settings/manifest.h"

#define STANDARD_INPUT "standard input"

int run_config_export(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = control_command(cli, "config_export", NULL, CONTROL_WAIT_MS, &result, err);

    if (!failed && !cli->options.json && (fputs(result_text(result, "text"), stdout) < 0 || fflush(stdout) != 0))
        failed = err_set_errno(err, errno, "could not write the settings");
    return failed;
}

/* It may be a pipe. */
static int import_read(const char *path, const char *name, struct buf *text, struct err *err)
{
    FILE *file = path ? given_path_open(path) : stdin;
    char bytes[BUFSIZ];

    if (!file)
        return err_set_errno(err, errno, "could not open '%s'", path);
    while (!feof(file) && !ferror(file) && !text->failed)
        buf_put(text, bytes, fread(bytes, 1, sizeof bytes, file));
    int failed = ferror(file) ? err_set_errno(err, errno, "could not read '%s'", name) : 0;
    if (path)
        (void)fclose(file);
    buf_put_u8(text, 0);
    return !failed && text->failed ? err_set(err, ERR_CONFIG, "%s: the file is too large for settings", name) : failed;
}

static struct {
    bool is_done;
    struct buf text;
    struct err err; /* is reported when the import begins */
} ahead = { .text.max = INI_BYTES_MAX };

void config_import_read_ahead(const char *path)
{
    ahead.is_done = rights_must_drop() && strcmp(path, "-") != 0;
    if (ahead.is_done)
        (void)import_read(path, path, &ahead.text, &ahead.err);
}

static int import_take_ahead(struct buf *ret, struct err *err)
{
    *ret = ahead.text;
    *err = ahead.err;
    ahead.is_done = false;
    return -(int)err->code;
}

struct import_copy {
    struct cli *cli;
    struct buf *text;
    uint32_t lines;
};

/* Each line keeps its number. Only libpq can judge a connection string. */
static int import_copy_line(void *context, const struct ini_entry *entry, struct err *err)
{
    struct import_copy *copy = context;

    while (++copy->lines < entry->line)
        buf_put_u8(copy->text, '\n');
    manifest_write_line(copy->text, entry->name, entry->value);
    return config_check_value(copy->cli, entry->name, entry->value, err) < 0
               ? err_wrap(err, "%s:%u", entry->file, entry->line)
               : 0;
}

/* A file in another encoding would bring other values. An export writes such bytes as escapes. */
static int import_check_encoding(const struct buf *tidy, const char *name, struct err *err)
{
    const char *end = (const char *)tidy->bytes + tidy->length;
    uint32_t line = 1;

    for (const char *at = (const char *)tidy->bytes; at < end;) {
        uint32_t code = utf8_next(&at, end);
        if (code == UTF8_INVALID)
            return err_set(err, ERR_CONFIG, "%s:%u: this line is not UTF-8: save the file in that encoding", name,
                           line);
        line += code == '\n';
    }
    return 0;
}

static int import_prepare(struct cli *cli, const char *path, const char *name, struct buf *plain, struct err *err)
{
    AUTO(buf) text = { .max = INI_BYTES_MAX };
    AUTO(buf) tidy = { .max = 2 * INI_BYTES_MAX + 2 };
    struct import_copy copy = { .cli = cli, .text = plain };

    int failed = ahead.is_done ? import_take_ahead(&text, err) : import_read(path, name, &text, err);
    if (!failed)
        failed = ini_tidy((const char *)text.bytes, text.length - 1, name, &tidy, err);
    buf_put_u8(&tidy, '\n');
    if (!failed)
        failed = import_check_encoding(&tidy, name, err);
    if (!failed)
        failed = ini_parse((const char *)tidy.bytes, tidy.length, name, import_copy_line, &copy, err);
    buf_put_u8(plain, 0);
    return !failed && plain->failed ? err_set(err, ERR_CONFIG, "%s: the file is too large for settings", name) : failed;
}

static void import_tell(const struct cli *cli, const json_t *result)
{
    const json_t *changes = json_object_get(result, "changes");
    bool parameters = false;

    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *line = json_string_value(json_array_get(changes, i));
        if (line && !cli->options.json)
            (void)puts(line);
        parameters = parameters || (line && strstr(line, " " MANIFEST_PARAMETER) == line + 1);
    }
    (void)fflush(stdout);
    if (json_array_size(changes) == 0)
        say(SAY_NOTICE, "the cluster has these settings already: nothing has changed");
    else if (!result_true(result, "applied"))
        say(SAY_NOTICE, "the file is valid, and an import would make these changes");
    else
        say(SAY_NOTICE, "the cluster has the settings of the file");
    if (parameters && result_true(result, "applied") && cli->options.import)
        say(SAY_HINT, "do not restart PostgreSQL, even if status asks for it: the restore does that");
    else if (parameters && result_true(result, "applied"))
        say(SAY_HINT, "if a parameter needs a restart, \"rmctl status\" says so, and prints the command");
}

int run_config_import(struct cli *cli, struct err *err)
{
    const char *path = strcmp(cli->options.arguments[0], "-") != 0 ? cli->options.arguments[0] : NULL;
    AUTO(buf) plain = { .max = MANIFEST_BYTES_MAX };
    char name[TEXT_SIZE / 2];
    json_auto_t *result = NULL;

    (void)snprintf(name, sizeof name, "%s",
                   !path                        ? STANDARD_INPUT
                   : strlen(path) < sizeof name ? path
                                                : basename(path));
    int failed = import_prepare(cli, path, name, &plain, err);
    if (failed)
        return failed;
    json_t *shown = json_string(name);
    json_t *arguments = json_pack("{s:s, s:o, s:b, s:i}", "text", (const char *)plain.bytes, "file",
                                  shown ? shown : json_string("file"), "dry_run", cli->options.dry_run, "timeout_ms",
                                  cli->options.timeout_s * 1000);
    failed = control_command(cli, "config_import", arguments, CONTROL_WAIT_MS, &result, err);
    if (!failed)
        import_tell(cli, result);
    return failed;
}
