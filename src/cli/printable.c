/* printable.c - see printable.h. */
#include "cli/printable.h"

#include <locale.h>
#include <wchar.h>

#include "base/utf8.h"

/* The C library knows widths only in a locale with UTF-8. Without one, each character counts as one column. */
static size_t printable_width(uint32_t code)
{
    static locale_t utf8;
    static bool asked;

    if (code < 0x80 || code == UTF8_INVALID)
        return 1;
    if (!asked)
        utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", NULL);
    asked = true;
    if (!utf8)
        return 1;
    locale_t before = uselocale(utf8);
    int width = wcwidth((wchar_t)code);
    (void)uselocale(before);
    return width < 0 ? 1 : (size_t)width;
}

size_t printable_columns(const char *text, size_t length)
{
    const char *end = text + length;
    size_t columns = 0;

    while (text < end)
        columns += printable_width(utf8_next(&text, end));
    return columns;
}
