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

/* Counts the words with %f that do not occur earlier in the command too, and lists as many as there is room for. */
static size_t archive_reader_list_paths(const char *command, const char *ret_words[ARCHIVE_PATHS_MAX])
{
    size_t count = 0;

    for (const char *at = command; *(at += strspn(at, BETWEEN_WORDS)); at += strcspn(at, BETWEEN_WORDS)) {
        const size_t length = strcspn(at, BETWEEN_WORDS);
        bool is_new = memmem(at, length, "%f", 2) != NULL;
        for (size_t i = 0; i < count && i < ARCHIVE_PATHS_MAX && is_new; i++)
            is_new = strcspn(ret_words[i], BETWEEN_WORDS) != length || memcmp(ret_words[i], at, length) != 0;
        if (is_new && count < ARCHIVE_PATHS_MAX)
            ret_words[count] = at;
        count += is_new;
    }
    return count;
}

void archive_reader_open(struct archive_reader *reader, const struct pg_config *config, const char *archive_command,
                         const char *restore_command)
{
    reader->has_library = false;
    reader->archive_too_long = strlen(archive_command) >= ARCHIVE_SETTING_SIZE;
    if (reader->archive_too_long)
        archive_command = "";
    (void)text_copy(reader->archive_command, sizeof reader->archive_command, archive_command);
    reader->restore_too_long =
        !restore_filter_unwrap(config->restore_command[0] ? config->restore_command : restore_command,
                               reader->restore_command, ARCHIVE_SETTING_SIZE);

    const char *push = strstr(archive_command, PGBACKREST_PUSH);
    if (!reader->restore_command[0] && !reader->restore_too_long && push && strstr(archive_command, "pgbackrest") &&
        !strpbrk(archive_command, ";&|<>`$")) {
        (void)text_print(reader->restore_command, sizeof reader->restore_command, "%.*sarchive-get %%f %%p%s",
                         (int)(push - archive_command), archive_command, push + strlen(PGBACKREST_PUSH));
        archive_reader_drop_push_options(reader->restore_command);
    }
}

/* The last values in the configuration files, of any length. A buffer is empty if the files have none. */
struct archive_settings {
    struct buf archive, restore, directory;
    bool has_library;
};

static void archive_settings_release(struct archive_settings *settings)
{
    buf_release(&settings->archive);
    buf_release(&settings->restore);
    buf_release(&settings->directory);
}

static void archive_settings_put(struct buf *setting, const char *value, const char *ending)
{
    buf_release(setting);
    buf_init(setting, strlen(value) + strlen(ending) + 1);
    buf_add(setting, value);
    buf_put(setting, ending, strlen(ending) + 1);
}

static const char *archive_settings_get(const struct buf *setting, const char *by_default)
{
    return setting->length > 0 && !setting->failed ? (const char *)setting->bytes : by_default;
}

/* raftmgr's own file empties restore_command on a primary. */
static void archive_settings_take(void *ctx, const char *file, const char *name, const char *value)
{
    struct archive_settings *settings = ctx;

    if (strcmp(name, "archive_command") == 0)
        archive_settings_put(&settings->archive, value, "");
    else if (strcmp(name, "archive_library") == 0)
        settings->has_library = value[0] != '\0';
    else if (strcmp(name, "basic_archive.archive_directory") == 0)
        archive_settings_put(&settings->directory, value, "/%f");
    else if (strcmp(name, "restore_command") == 0 && strcmp(path_name(file), SETTINGS_FILE) != 0)
        archive_settings_put(&settings->restore, value, "");
}

void archive_reader_read(struct archive_reader *reader, const struct pg_config *config, const char *archive_command,
                         const char *restore_command)
{
    AUTO(archive_settings) found = { 0 };

    named_paths_each_setting(config, archive_settings_take, &found);
    archive_reader_open(reader, config,
                        found.has_library ? archive_settings_get(&found.directory, "")
                                          : archive_settings_get(&found.archive, archive_command),
                        archive_settings_get(&found.restore, restore_command));
    reader->has_library = found.has_library;
}

int archive_reader_check(const struct archive_reader *reader, struct err *err)
{
    const char *words[ARCHIVE_PATHS_MAX];

    if (reader->archive_too_long || reader->restore_too_long)
        return err_set(err, ERR_TOO_BIG, "%s has more than %d bytes, so raftmgr cannot use it: move it into a script",
                       reader->archive_too_long ? "archive_command" : "restore_command", ARCHIVE_SETTING_SIZE - 1);
    if (!reader->restore_command[0] && archive_reader_list_paths(reader->archive_command, words) > ARCHIVE_PATHS_MAX)
        return err_set(err, ERR_TOO_BIG,
                       "archive_command has more than %d paths with %%f, and raftmgr reads no further ones: set "
                       "restore_command",
                       ARCHIVE_PATHS_MAX);
    return 0;
}

bool archive_reader_fill(const char *text, size_t length, const char *name, const char *copy,
                         char ret[ARCHIVE_COMMAND_SIZE])
{
    size_t used = 0;

    for (size_t i = 0; i < length; i++) {
        bool placeholder = text[i] == '%' && i + 1 < length && strchr("fpr%", text[i + 1]);
        i += placeholder;
        const char letter[] = { text[i], '\0' };
        const char *value = text[i] == 'f' ? name : NO_RESTART_POINT;
        if (text[i] == 'p')
            value = copy;
        if (!placeholder || text[i] == '%')
            value = letter;
        if (used + strlen(value) >= ARCHIVE_COMMAND_SIZE) {
            ret[0] = '\0';
            return false;
        }
        used = (size_t)(stpcpy(ret + used, value) - ret);
    }
    ret[used] = '\0';
    return true;
}

void archive_reader_find(const struct archive_reader *reader, const char *name, const char *copy,
                         struct archive_file *ret)
{
    const char *words[ARCHIVE_PATHS_MAX];
    const size_t count = archive_reader_list_paths(reader->archive_command, words);
    char path[ARCHIVE_COMMAND_SIZE];
    size_t used = 0;

    ret->path_count = 0;
    (void)archive_reader_fill(reader->restore_command, strlen(reader->restore_command), name, copy, ret->restore);
    for (size_t i = 0; i < count && i < ARCHIVE_PATHS_MAX; i++) {
        if (!archive_reader_fill(words[i], strcspn(words[i], BETWEEN_WORDS), name, copy, path) ||
            used + strlen(path) >= sizeof ret->path_texts)
            continue; /* it is longer than any path */
        ret->paths[ret->path_count++] = memcpy(ret->path_texts + used, path, strlen(path) + 1);
        used += strlen(path) + 1;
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

void archive_reader_derive(const struct pg_config *config, char ret[ARCHIVE_COMMAND_SIZE])
{
    AUTO(archive_settings) found = { 0 };
    struct archive_reader reader;
    struct archive_file file;

    named_paths_each_setting(config, archive_settings_take, &found);
    archive_reader_open(&reader, config, archive_settings_get(&found.archive, ""), "");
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
