/* text.c - formats texts, and marks where they were cut. See text.h. */
#include "base/text.h"

#define CUT_MARK "..."

/* Finds the end of the last word that leaves room for the mark, in a text that was too long. */
static size_t text_word_end(const char *text, size_t room)
{
    size_t end = room;

    while (end > 0 && text[end] != ' ')
        end--;
    /* One long word, such as a path: it ends in the middle, but between two characters of UTF-8. */
    if (end < room / 2)
        for (end = room; end > 0 && ((unsigned char)text[end] & 0xC0) == 0x80;)
            end--;
    while (end > 0 && strchr(" ,;:(", text[end - 1]))
        end--;
    return end;
}

size_t text_vprint(char *to, size_t size, const char *format, va_list args)
{
    assert(size > 0);
    int printed = vsnprintf(to, size, format, args);
    size_t length = (size_t)printed;

    if (printed >= 0 && length < size)
        return length;
    if (size < 2 * sizeof CUT_MARK) {
        to[0] = '\0';
        return 0;
    }
    length = printed < 0 ? 0 : text_word_end(to, size - sizeof CUT_MARK);
    memcpy(to + length, CUT_MARK, sizeof CUT_MARK);
    return length + strlen(CUT_MARK);
}

size_t text_print(char *to, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    size_t length = text_vprint(to, size, format, args);
    va_end(args);
    return length;
}

void text_add(char *to, size_t size, const char *between, const char *format, ...)
{
    if (to[0])
        (void)text_append(to, size, between);
    size_t used = strlen(to);
    TEXT_PRINT_ARGUMENTS(to + used, size - used, format);
}

struct label label_of(const char *format, ...)
{
    struct label label;

    TEXT_PRINT_ARGUMENTS(label.text, sizeof label.text, format);
    return label;
}
