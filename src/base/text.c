/* text.c - formats texts, and marks where they were cut. See text.h. */
#include "base/text.h"

#define CUT_MARK "..."
#define ADVICE "run: rmctl " /* and the rest of the text is a command */
#define WHOLE_BYTES_MAX 4096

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

/* The last clause of a text, from its mark on, if that advises a command and has at most `room` bytes. Otherwise "". */
static const char *text_find_advice(const char *text, size_t room)
{
    const char *at = strstr(text, ADVICE);

    while (at && at > text && !(at[1] == ' ' && (at[0] == ';' || at[0] == '.')))
        at--;
    return at && strlen(at) <= room ? at + (at[0] == '.') : "";
}

/* A command that is cut is of no use, so the words before it give way. */
static size_t text_cut(char *to, size_t size, const char *format, va_list args)
{
    char whole[WHOLE_BYTES_MAX];
    int length = vsnprintf(whole, sizeof whole, format, args);
    const char *advice = length > 0 && (size_t)length < sizeof whole ? text_find_advice(whole, size / 2) : "";
    size_t end = length < 0 ? 0 : text_word_end(to, size - sizeof CUT_MARK - strlen(advice));

    return end + (size_t)snprintf(to + end, size - end, CUT_MARK "%s", advice);
}

size_t text_vprint(char *to, size_t size, const char *format, va_list args)
{
    va_list again;

    assert(size > 0);
    va_copy(again, args);
    int printed = vsnprintf(to, size, format, args);
    size_t length = (size_t)printed;
    if (printed < 0 || length >= size)
        length = size < 2 * sizeof CUT_MARK ? 0 : text_cut(to, size, format, again);
    va_end(again);
    to[length] = '\0';
    return length;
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
