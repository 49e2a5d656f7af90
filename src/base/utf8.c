/* utf8.c - see utf8.h. */
#include "base/utf8.h"

uint32_t utf8_next(const char **at, const char *end)
{
    static const uint32_t least[] = { 0, 0x80, 0x800, 0x10000 };
    const unsigned char *bytes = (const unsigned char *)(*at)++;
    size_t more = (size_t)(bytes[0] >= 0xC0) + (bytes[0] >= 0xE0) + (bytes[0] >= 0xF0);

    if (bytes[0] < 0x80)
        return bytes[0];
    if (more == 0 || bytes[0] > 0xF4 || more > (size_t)(end - *at))
        return UTF8_INVALID;
    uint32_t code = bytes[0] & (0x3Fu >> more);
    for (size_t i = 1; i <= more; i++) {
        if ((bytes[i] & 0xC0) != 0x80)
            return UTF8_INVALID;
        code = code << 6 | (bytes[i] & 0x3Fu);
    }
    if (code < least[more] || code > 0x10FFFF || (code >= 0xD800 && code <= 0xDFFF))
        return UTF8_INVALID;
    *at += more;
    return code;
}

bool utf8_is_control(uint32_t code)
{
    bool direction = (code >= 0x202A && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);

    return code < 0x20 || (code >= 0x7F && code <= 0x9F) || direction;
}

void utf8_make_printable(char *text, const char *kept)
{
    const char *end = text + strlen(text);
    char *to = text;

    for (const char *at = text; at < end;) {
        const char *from = at;
        uint32_t code = utf8_next(&at, end);
        if (utf8_is_control(code) && !strchr(kept, *from)) {
            *to++ = code == '\t' || code == '\n' ? ' ' : '?';
            continue;
        }
        memmove(to, from, (size_t)(at - from));
        to += at - from;
    }
    *to = '\0';
}

bool utf8_is_hidden_blank(uint32_t code)
{
    static const uint32_t others[] = { 0xA0, 0x200E, 0x200F, 0x202F, 0x205F, 0x2060, 0x3000, 0xFEFF };

    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        if (code == others[i])
            return true;
    return code >= 0x2000 && code <= 0x200B;
}

int utf8_quote_kind(uint32_t code)
{
    if (code == '\'' || (code >= 0x2018 && code <= 0x201B) || code == 0x2039 || code == 0x203A)
        return 1;
    return code == '"' || (code >= 0x201C && code <= 0x201F) || code == 0xAB || code == 0xBB ? 2 : 0;
}

const char *utf8_name(uint32_t code, char text[UTF8_NAME_SIZE])
{
    static const struct {
        uint32_t code;
        const char *name;
    } names[] = {
        { ';', "semicolon" },
        { ':', "colon" },
        { '"', "double quote" },
        { '\'', "single quote" },
        { '`', "backquote" },
        { 0xA0, "no-break space (U+00A0)" },
        { UTF8_INVALID, "byte that is not UTF-8" },
    };
    const char *kind = utf8_quote_kind(code)        ? "typographic quote"
                       : utf8_is_hidden_blank(code) ? "unusual blank"
                       : utf8_is_control(code)      ? "control character"
                                                    : "character";

    if (code > ' ' && code < 0x7F)
        (void)snprintf(text, UTF8_NAME_SIZE, "'%c'", (char)code);
    else
        (void)snprintf(text, UTF8_NAME_SIZE, "%s (U+%04" PRIX32 ")", kind, code);
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        if (code == names[i].code)
            (void)text_copy(text, UTF8_NAME_SIZE, names[i].name);
    return text;
}
