/* ini.c - reads the syntax of repmgr.conf, and the included files. See ini.h. */
#include "base/ini.h"

#include "base/file.h"
#include "base/ini_tidy.h"

/* A line with the present position. The file and the number are for error messages. */
struct line {
    const char *at;
    const char *end;
    const char *file;
    uint32_t number;
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\f' || c == '\v';
}

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
}

static bool is_name_part(char c)
{
    return is_letter(c) || (c >= '0' && c <= '9') || c == '.';
}

static void skip_blanks(struct line *line)
{
    while (line->at < line->end && is_blank(*line->at))
        line->at++;
}

/* True when only blanks or a comment are left. */
static bool line_is_over(struct line *line)
{
    skip_blanks(line);
    return line->at == line->end || *line->at == '#';
}

static int line_set_error(const struct line *line, struct err *err, const char *what)
{
    return err_set(err, ERR_CONFIG, "%s:%u: %s", line->file, line->number, what);
}

static int read_name(struct line *line, char *name, struct err *err)
{
    size_t length = 0;

    if (!is_letter(*line->at))
        return line_set_error(line, err, "a line must begin with the name of a parameter, or with # for a comment");
    while (line->at < line->end && is_name_part(*line->at)) {
        if (length + 1 == INI_NAME_SIZE)
            return line_set_error(line, err, "the name of the parameter is too long");
        name[length++] = *line->at++;
    }
    name[length] = '\0';
    return 0;
}

char ini_unescape(const char **at, const char *end)
{
    static const char from[] = "bfnrt";
    static const char to[] = "\b\f\n\r\t";
    char c = *(*at)++;
    const char *found = strchr(from, c);

    if (c && found)
        return to[found - from];
    if (c < '0' || c > '7')
        return c;
    int value = c - '0';
    for (int i = 0; i < 2 && *at < end && **at >= '0' && **at <= '7'; i++)
        value = value * 8 + (*(*at)++ - '0');
    return (char)value;
}

static int read_quoted(struct line *line, char *value, struct err *err)
{
    size_t length = 0;

    line->at++;
    for (;;) {
        if (line->at == line->end)
            return line_set_error(line, err, "the closing quote is missing");
        char c = *line->at++;
        if (c == '\'') {
            if (line->at == line->end || *line->at != '\'')
                break;
            line->at++;
        } else if (c == '\\') {
            if (line->at == line->end)
                return line_set_error(line, err, "the closing quote is missing");
            c = ini_unescape(&line->at, line->end);
        }
        if (!c)
            return line_set_error(line, err, "a value cannot contain a zero byte");
        if (length + 1 == INI_VALUE_SIZE)
            return line_set_error(line, err, "the value is too long: the limit is 4095 bytes");
        value[length++] = c;
    }
    value[length] = '\0';
    return 0;
}

static int read_word(struct line *line, char *value, struct err *err)
{
    size_t length = 0;

    while (line->at < line->end && !is_blank(*line->at) && *line->at != '#') {
        if (*line->at == '\'')
            return line_set_error(line, err, "the value contains a quote: put the whole value in single quotes");
        if (length + 1 == INI_VALUE_SIZE)
            return line_set_error(line, err, "the value is too long: the limit is 4095 bytes");
        value[length++] = *line->at++;
    }
    value[length] = '\0';
    return 0;
}

/* Reads one line that is not empty. */
static int read_entry(struct line *line, char *name, char *value, struct err *err)
{
    int failed = read_name(line, name, err);

    if (failed)
        return failed;
    skip_blanks(line);
    if (line->at < line->end && *line->at == '=') {
        line->at++;
        skip_blanks(line);
    }
    if (line_is_over(line))
        return line_set_error(line, err, "the value is missing");
    failed = *line->at == '\'' ? read_quoted(line, value, err) : read_word(line, value, err);
    if (failed)
        return failed;
    if (!line_is_over(line))
        return line_set_error(line, err, "there is text after the value: put a value with blanks in single quotes");
    return 0;
}

int ini_parse(const char *text, size_t length, const char *file, ini_accept *accept, void *context, struct err *err)
{
    char name[INI_NAME_SIZE];
    char value[INI_VALUE_SIZE] = "";
    const char *end = text + length;
    uint32_t number = 0;

    if (length && memchr(text, '\0', length))
        return err_set(err, ERR_CONFIG, "%s: not a text file", file);
    if (length >= 3 && !memcmp(text, "\xef\xbb\xbf", 3))
        text += 3;
    while (text < end) {
        const char *stop = memchr(text, '\n', (size_t)(end - text));
        number++;
        struct line line = { .at = text, .end = stop ? stop : end, .file = file, .number = number };
        text = stop ? stop + 1 : end;
        if (line_is_over(&line))
            continue;
        int failed = read_entry(&line, name, value, err);
        if (failed)
            return failed;
        struct ini_entry entry = { .name = name, .value = value, .file = file, .line = number };
        failed = accept(context, &entry, err);
        if (failed < 0)
            return failed;
    }
    return 0;
}

struct loader {
    ini_accept *accept;
    void *context;
    bool literal;
    unsigned depth;
    unsigned files; /* opened so far */
};

static int ini_load_file(void *context, const char *path, struct err *err);

static int ini_take_entry(void *context, const struct ini_entry *entry, struct err *err)
{
    struct loader *loader = context;
    bool optional = !strcmp(entry->name, "include_if_exists");
    bool directory = !strcmp(entry->name, "include_dir");

    if (!optional && !directory && strcmp(entry->name, "include") != 0)
        return loader->accept(loader->context, entry, err);
    if (loader->depth == INI_DEPTH_MAX)
        return err_set(err, ERR_CONFIG, "%s:%u: more than %d files include each other", entry->file, entry->line,
                       INI_DEPTH_MAX);
    const struct path path = path_beside(entry->file, entry->value);
    if (optional && !file_exists(path.text))
        return 0;
    int failed =
        directory ? folder_each_conf(path.text, ini_load_file, loader, err) : ini_load_file(loader, path.text, err);
    /* Only the outermost include is named, so that a long chain leaves room for the cause. */
    if (failed && (loader->depth == 1 || failed != -(int)ERR_CONFIG))
        return err_wrap(err, "%s:%u: %s", entry->file, entry->line, entry->name);
    return failed;
}

static const char *ini_text_of(const struct buf *text)
{
    return text->bytes ? (const char *)text->bytes : "";
}

static int ini_load_file(void *context, const char *path, struct err *err)
{
    struct loader *loader = context;
    AUTO(buf) text = { .max = INI_BYTES_MAX };
    AUTO(buf) tidy = { .max = 2 * INI_BYTES_MAX + 2 };

    if (++loader->files > INI_FILES_MAX)
        return err_set(err, ERR_CONFIG, "more than %d files are included: '%s'", INI_FILES_MAX, path);
    int failed = file_read(path, &text, err);
    if (!failed && !loader->literal)
        failed = ini_tidy(ini_text_of(&text), text.length, path, &tidy, err);
    if (failed)
        return failed;
    const struct buf *plain = loader->literal ? &text : &tidy;
    loader->depth++;
    failed = ini_parse(ini_text_of(plain), plain->length, path, ini_take_entry, loader, err);
    loader->depth--;
    return failed;
}

int ini_load(const char *path, ini_accept *accept, void *context, struct err *err)
{
    return ini_load_file(&(struct loader){ .accept = accept, .context = context }, path, err);
}

int ini_load_literally(const char *path, ini_accept *accept, void *context, struct err *err)
{
    return ini_load_file(&(struct loader){ .accept = accept, .context = context, .literal = true }, path, err);
}
