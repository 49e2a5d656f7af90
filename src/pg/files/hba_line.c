/* hba_line.c - see hba_line.h. */
#include "pg/files/hba_line.h"

#define DIGEST_PRIME 16777619u

bool hba_next_line(const char **at, bool continues, struct buf *line)
{
    bool more = true;

    if (!**at)
        return false;
    line->length = 0;
    while (more && **at) {
        size_t whole = strcspn(*at, "\n");
        size_t length = whole;
        while (length > 0 && (*at)[length - 1] == '\r')
            length--;
        more = continues && length > 0 && (*at)[length - 1] == '\\';
        buf_put(line, *at, more ? length - 1 : length);
        *at += whole + ((*at)[whole] == '\n');
    }
    buf_put_u8(line, 0);
    return !line->failed;
}

struct hba_span hba_span_of(const char *text)
{
    return (struct hba_span){ text, text + strlen(text) };
}

static bool hba_line_separates(char letter)
{
    return letter == ' ' || letter == '\t' || letter == '\r' || letter == ',';
}

/* Takes the next name off as it is written. */
static bool hba_line_next_token(struct hba_span *line, struct hba_span *ret)
{
    bool quoted = false;

    while (line->at < line->end && hba_line_separates(*line->at))
        line->at++;
    ret->at = line->at;
    for (; line->at < line->end && (quoted || (!hba_line_separates(*line->at) && *line->at != '#')); line->at++)
        quoted = quoted != (*line->at == '"');
    ret->end = line->at;
    return ret->end > ret->at;
}

bool hba_next_field(struct hba_span *line, struct hba_span *ret)
{
    struct hba_span more;

    if (!hba_line_next_token(line, ret))
        return false;
    while (line->at < line->end && *line->at == ',' && hba_line_next_token(line, &more))
        ret->end = more.end;
    return true;
}

bool hba_next_name(struct hba_span *list, struct hba_name *ret)
{
    struct hba_span token;
    size_t used = 0;
    bool inside = false;

    if (!hba_line_next_token(list, &token))
        return false;
    ret->quoted = *token.at == '"';
    for (const char *at = token.at; at < token.end && used + 1 < sizeof ret->text; at++) {
        bool doubled = inside && at[0] == '"' && at + 1 < token.end && at[1] == '"';
        if (*at == '"' && !doubled)
            inside = !inside;
        else
            ret->text[used++] = *at;
        at += doubled;
    }
    ret->text[used] = '\0';
    return true;
}

bool hba_is(struct hba_span field, const char *word)
{
    return (size_t)(field.end - field.at) == strlen(word) && memcmp(field.at, word, strlen(word)) == 0;
}

bool hba_lists(struct hba_span list, const char *word, bool keyword)
{
    struct hba_name name;

    while (hba_next_name(&list, &name))
        if (strcmp(name.text, word) == 0 && !(keyword && name.quoted))
            return true;
    return false;
}

const char *hba_file_of(const struct hba_name *name)
{
    return !name->quoted && name->text[0] == '@' && name->text[1] ? name->text + 1 : NULL;
}

const char *hba_directive_of(struct hba_span line, struct hba_name *ret)
{
    static const char *const directives[] = { "include", "include_if_exists", "include_dir" };
    struct hba_span first;
    struct hba_span second;
    struct hba_span third;

    if (!hba_next_field(&line, &first) || !hba_next_field(&line, &second) || hba_next_field(&line, &third))
        return NULL;
    for (size_t i = 0; i < ARRAY_LEN(directives); i++)
        if (hba_lists(first, directives[i], false) && hba_next_name(&second, ret))
            return directives[i];
    return NULL;
}

int hba_each_file(const char *text, settings_text_fn *visit, void *ctx, struct err *err)
{
    struct hba_name name;
    int failed = 0;
    AUTO(buf) joined = { .max = SETTINGS_BYTES_MAX };

    while (!failed && hba_next_line(&text, true, &joined)) {
        struct hba_span line = hba_span_of((const char *)joined.bytes);
        const char *directive = hba_directive_of(line, &name);
        if (directive)
            failed = visit(ctx, directive, name.text, err);
        while (!directive && !failed && hba_next_name(&line, &name))
            failed = hba_file_of(&name) ? visit(ctx, "include", hba_file_of(&name), err) : 0;
    }
    return failed;
}

uint32_t hba_digest(uint32_t digest, const char *bytes, size_t length)
{
    for (size_t i = 0; i < length; i++)
        digest = (digest ^ (uint8_t)bytes[i]) * DIGEST_PRIME;
    return digest;
}
