/* archive_reader.c - see archive_reader.h. */
#include "pg/files/archive_reader.h"

#include "base/file.h"
#include "base/text.h"
#include "pg/files/named_paths.h"
#include "pg/files/restore_filter.h"

#define BLANKS " \t"
#define BETWEEN_WORDS " \t\"';&|<>()="
#define PGBACKREST_PUSH "archive-push %p"
/* For %r, as from a server that needs all WAL. A command may remove what is older than this file. */
#define NO_RESTART_POINT "000000000000000000000000"

const char archive_compare_script[] =
#include "pg/files/archive_compare.sh.inc"
    ;

/* Returns the length of the option here, with its value, if pgBackRest accepts it only for archive-push; or else 0. */
static size_t archive_reader_measure_push_option(const char *word)
{
    static const char with_value[] =
        " compress-type compress-level archive-push-queue-max archive-queue-max archive-push-batch-size ";
    static const char flags[] = " compress archive-check archive-header-check archive-mode-check ";
    size_t length = strcspn(word, BLANKS);

    if (strncmp(word, "--", 2) != 0)
        return 0;
    const bool negated =
        strncmp(word, "--no-", strlen("--no-")) == 0 || strncmp(word, "--reset-", strlen("--reset-")) == 0;
    const char *name = negated ? strchr(word + 2, '-') + 1 : word + 2;
    const struct label key = label_of(" %.*s ", (int)strcspn(name, BLANKS "="), name);
    if (!strstr(with_value, key.text))
        return strstr(flags, key.text) ? length : 0;
    if (negated || memchr(word, '=', length))
        return length;
    length += strspn(word + length, BLANKS);
    return length + strcspn(word + length, BLANKS);
}

static void archive_reader_drop_push_options(char *command)
{
    for (char *word = command; *word; word += strspn(word, BLANKS)) {
        const size_t length = archive_reader_measure_push_option(word);
        const char *next = word + length + strspn(word + length, BLANKS);
        if (length > 0)
            memmove(word, next, strlen(next) + 1);
        else
            word += strcspn(word, BLANKS);
    }
}

void archive_reader_open(struct archive_reader *reader, const struct pg_config *config, const char *archive_command,
                         const char *restore_command)
{
    const char *push = strstr(archive_command, PGBACKREST_PUSH);

    (void)text_copy(reader->archive_command, sizeof reader->archive_command, archive_command);
    restore_filter_unwrap(config->restore_command[0] ? config->restore_command : restore_command,
                          reader->restore_command, sizeof reader->restore_command);
    if (!reader->restore_command[0] && push && strstr(archive_command, "pgbackrest") &&
        !strpbrk(archive_command, ";&|<>`$")) {
        (void)text_print(reader->restore_command, sizeof reader->restore_command, "%.*sarchive-get %%f %%p%s",
                         (int)(push - archive_command), archive_command, push + strlen(PGBACKREST_PUSH));
        archive_reader_drop_push_options(reader->restore_command);
    }
}

bool archive_reader_fill(const char *text, size_t length, const char *name, const char *copy,
                         char ret[ARCHIVE_COMMAND_SIZE])
{
    bool fits = true;

    ret[0] = '\0';
    for (size_t i = 0; i < length && fits; i++) {
        bool placeholder = text[i] == '%' && i + 1 < length && strchr("fpr%", text[i + 1]);
        i += placeholder;
        const char letter[] = { text[i], '\0' };
        const char *value = text[i] == 'f' ? name : NO_RESTART_POINT;
        if (text[i] == 'p')
            value = copy;
        fits = text_append(ret, ARCHIVE_COMMAND_SIZE, placeholder && text[i] != '%' ? value : letter);
    }
    return fits;
}

void archive_reader_find(const struct archive_reader *reader, const char *name, const char *copy,
                         struct archive_file *ret)
{
    ret->path_count = 0;
    if (!archive_reader_fill(reader->restore_command, strlen(reader->restore_command), name, copy, ret->restore))
        ret->restore[0] = '\0';
    const char *at = reader->archive_command + strspn(reader->archive_command, BETWEEN_WORDS);
    while (*at && ret->path_count < ARCHIVE_PATHS_MAX) {
        size_t length = strcspn(at, BETWEEN_WORDS);
        if (memmem(at, length, "%f", 2) && archive_reader_fill(at, length, name, copy, ret->paths[ret->path_count]))
            ret->path_count++;
        at += length;
        at += strspn(at, BETWEEN_WORDS);
    }
}

/* Removes an option from a command, with its value, which may be quoted. `takes_value`: a blank may precede that. */
static void archive_reader_drop_option(char *command, const char *option, bool takes_value)
{
    char *at = strstr(command, option);

    if (!at)
        return;
    const char *end = at + strlen(option);
    end += takes_value ? strspn(end, "= ") : 0;
    const char *closing = takes_value && (*end == '"' || *end == '\'') ? strchr(end + 1, *end) : NULL;
    end = closing ? closing + 1 : end;
    end += strcspn(end, " \t\"';&|)");
    memmove(at, end, strlen(end) + 1);
}

/* The variable overrides pgbackrest.conf, also within a script. The command line would override the variable. */
void archive_reader_make_direct(const char *command, char ret[ARCHIVE_COMMAND_SIZE])
{
    (void)text_print(ret, ARCHIVE_COMMAND_SIZE, "export PGBACKREST_ARCHIVE_ASYNC=n; %s", command);
    archive_reader_drop_option(ret, " --archive-async", false);
    archive_reader_drop_option(ret, " --spool-path", true); /* which pgBackRest refuses without that mode */
}

static void archive_reader_take_setting(void *ctx, const char *file, const char *name, const char *value)
{
    (void)file;
    if (strcmp(name, "archive_command") == 0)
        (void)text_copy(ctx, CONNINFO_SIZE, value);
}

void archive_reader_derive(const struct pg_config *config, char ret[ARCHIVE_COMMAND_SIZE])
{
    char archive_command[CONNINFO_SIZE] = "";
    struct archive_reader reader;
    struct archive_file file;

    named_paths_each_setting(config, archive_reader_take_setting, archive_command);
    archive_reader_open(&reader, config, archive_command, "");
    if (reader.restore_command[0]) {
        archive_reader_make_direct(reader.restore_command, ret);
        return;
    }
    ret[0] = '\0';
    archive_reader_find(&reader, "%f", "%p", &file);
    for (size_t i = file.path_count; i-- > 0;)
        if (file.paths[i][0] == '/' && strcmp(path_name(file.paths[i]), "%f") == 0)
            text_add(ret, ARCHIVE_COMMAND_SIZE, " || ", "cp %s \"%%p\"", file.paths[i]);
}
