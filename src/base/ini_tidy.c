/* ini_tidy.c - see ini_tidy.h. */
#include "base/ini_tidy.h"

#include "base/ini.h"
#include "base/text.h"
#include "base/utf8.h"

#define USE_QUOTES "remove it, or put the value in single quotes if it belongs there"

struct typed_line {
    const char *begin;
    const char *at;
    const char *end;
    const char *file;
    uint32_t number;
    struct buf *out;
};

/* The next character, which stays where it is; 0 at the end of the line. */
static uint32_t typed_peek(const struct typed_line *line)
{
    const char *at = line->at;

    return at < line->end ? utf8_next(&at, line->end) : 0;
}

static void typed_skip(struct typed_line *line)
{
    (void)utf8_next(&line->at, line->end);
}

static void typed_copy(struct typed_line *line)
{
    const char *from = line->at;

    typed_skip(line);
    buf_put(line->out, from, (size_t)(line->at - from));
}

static bool typed_is_blank(uint32_t code)
{
    return code == ' ' || code == '\t' || code == '\f' || code == '\v' || utf8_is_hidden_blank(code);
}

/* Skips blanks. True: at most a comment is left. */
static bool typed_is_over(struct typed_line *line)
{
    while (typed_is_blank(typed_peek(line)))
        typed_skip(line);
    return line->at == line->end || *line->at == '#';
}

/* An error about the next character. */
static int typed_refuse(const struct typed_line *line, const char *advice, struct err *err)
{
    char name[UTF8_NAME_SIZE];
    unsigned column = 1;

    for (const char *at = line->begin; at < line->at; column++)
        (void)utf8_next(&at, line->end);
    return err_set(err, ERR_CONFIG, "%s:%u: the %s in column %u is not understood: %s", line->file, line->number,
                   utf8_name(typed_peek(line), name), column, advice);
}

static bool typed_is_of_name(uint32_t code, bool first)
{
    bool letter = (code >= 'a' && code <= 'z') || (code >= 'A' && code <= 'Z') || code == '_';

    return letter || (!first && ((code >= '0' && code <= '9') || code == '.' || code == '-'));
}

static int typed_name(struct typed_line *line, struct err *err)
{
    static const char *const includes[] = { "include", "include_dir", "include_if_exists" };
    const char *from = line->at;
    char name[INI_NAME_SIZE];

    while (typed_is_of_name(typed_peek(line), line->at == from))
        typed_skip(line);
    if (line->at == from)
        return typed_refuse(line, "a line must begin with the name of a parameter, or with # for a comment", err);
    size_t length = (size_t)(line->at - from);
    (void)snprintf(name, sizeof name, "%.*s", (int)length, from);
    if (memchr(from, '-', length))
        return err_set(err, ERR_CONFIG, "%s:%u: \"%s\" is not a parameter name: write _ in place of -", line->file,
                       line->number, name);
    uint32_t next = typed_peek(line);
    if (next && next != '=' && next != '#' && !typed_is_blank(next) && !utf8_quote_kind(next))
        return typed_refuse(line, "write name = value", err);
    for (size_t i = 0; i < ARRAY_LEN(includes); i++)
        from = text_is_same(name, includes[i]) ? includes[i] : from;
    buf_put(line->out, from, length);
    buf_put_u8(line->out, '=');
    return 0;
}

/* Whether the value ends with the next character. Plain single quotes have PostgreSQL's rule: '' is a quote. */
static bool typed_closes(const struct typed_line *line, uint32_t opening)
{
    if (opening != '\'')
        return utf8_quote_kind(typed_peek(line)) == utf8_quote_kind(opening);
    return *line->at == '\'' && (line->at + 1 == line->end || line->at[1] != '\'');
}

static int typed_quoted(struct typed_line *line, struct err *err)
{
    uint32_t opening = typed_peek(line);
    struct typed_line suspect = { .at = NULL }; /* a quote of another kind, which may be meant as the closing one */

    typed_skip(line);
    buf_put_u8(line->out, '\'');
    while (line->at < line->end && !typed_closes(line, opening)) {
        uint32_t code = typed_peek(line);
        if (utf8_is_hidden_blank(code))
            return typed_refuse(line, "remove it, or type a plain blank", err);
        if (utf8_quote_kind(code))
            suspect = *line;
        if (code == '\'' && opening != '\'')
            buf_put_u8(line->out, '\'');
        typed_copy(line);
        if (line->at < line->end && (code == '\\' || (code == '\'' && opening == '\'')))
            typed_copy(line);
    }
    if (line->at == line->end && suspect.at)
        return typed_refuse(&suspect, "the closing quote is missing, or is of another kind than the opening one", err);
    if (line->at == line->end)
        return err_set(err, ERR_CONFIG, "%s:%u: the closing quote is missing", line->file, line->number);
    typed_skip(line);
    buf_put_u8(line->out, '\'');
    return 0;
}

static int typed_word(struct typed_line *line, struct err *err)
{
    if (*line->at == '=' || *line->at == ':')
        return typed_refuse(line, USE_QUOTES, err);
    for (uint32_t code; (code = typed_peek(line)) && code != '#' && !typed_is_blank(code); typed_copy(line))
        if (code == ';' || code == '`' || utf8_quote_kind(code) || utf8_is_control(code))
            return typed_refuse(line, USE_QUOTES, err);
    return 0;
}

static int typed_entry(struct typed_line *line, struct err *err)
{
    int failed = typed_name(line, err);

    if (!failed && !typed_is_over(line) && *line->at == '=')
        typed_skip(line);
    if (failed || typed_is_over(line))
        return failed;
    failed = utf8_quote_kind(typed_peek(line)) ? typed_quoted(line, err) : typed_word(line, err);
    if (failed || typed_is_over(line))
        return failed;
    return typed_refuse(line, "there is text after the value. Put a value with blanks in single quotes", err);
}

/* Behind the line end at `at`: LF, CR, CR LF, or the CR CR LF of a file that was converted twice. */
static const char *typed_next_line(const char *at, const char *end)
{
    const char *feed = at;

    while (feed < end && feed < at + 2 && *feed == '\r')
        feed++;
    if (feed < end && *feed == '\n')
        return feed + 1;
    return at < end ? at + 1 : end;
}

int ini_tidy(const char *text, size_t length, const char *file, struct buf *ret, struct err *err)
{
    struct typed_line line = { .file = file, .out = ret };
    const char *end = text + length;

    if (length >= 2 && (!memcmp(text, "\xff\xfe", 2) || !memcmp(text, "\xfe\xff", 2)))
        return err_set(err, ERR_CONFIG, "%s: the file is in UTF-16: save it as UTF-8", file);
    if (memchr(text, '\0', length))
        return err_set(err, ERR_CONFIG, "%s: not a text file, or one in UTF-16: save it as UTF-8", file);
    if (length >= 3 && !memcmp(text, "\xef\xbb\xbf", 3))
        text += 3;
    for (; text < end; text = typed_next_line(line.end, end)) {
        line.number++;
        line.begin = line.at = line.end = text;
        while (line.end < end && *line.end != '\n' && *line.end != '\r')
            line.end++;
        int failed = typed_is_over(&line) ? 0 : typed_entry(&line, err);
        if (failed)
            return failed;
        buf_put_u8(ret, '\n');
    }
    return ret->failed ? err_set(err, ERR_MEMORY, "out of memory") : 0;
}
