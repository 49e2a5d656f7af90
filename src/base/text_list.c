/* text_list.c - see text_list.h. */
#include "base/text_list.h"

#include <stdlib.h>

#include "base/text.h"
#include "base/utf8.h"

#define COMMA ", "
#define END_BEFORE " and "
#define END_AFTER " more"
#define COUNT_MAX 9999999UL
#define ENTRY_SIZE 2048

static bool list_ends_with_more(const char *text)
{
    return strlen(text) >= strlen(END_AFTER) && strcmp(text + strlen(text) - strlen(END_AFTER), END_AFTER) == 0;
}

/* Returns the length of the text without its end, and in `ret_count` what that counts. */
static size_t list_find_end(const char *list, unsigned long *ret_count)
{
    const size_t length = strlen(list);

    *ret_count = 0;
    if (!list_ends_with_more(list))
        return length;
    size_t number = length - strlen(END_AFTER);
    while (number > 0 && list[number - 1] >= '0' && list[number - 1] <= '9')
        number--;
    if (number >= strlen(END_BEFORE) &&
        strncmp(list + number - strlen(END_BEFORE), END_BEFORE, strlen(END_BEFORE)) == 0)
        *ret_count = strtoul(list + number, NULL, 10);
    return *ret_count > 0 ? number - strlen(END_BEFORE) : length;
}

static void list_count(char *list, size_t size, unsigned long more)
{
    unsigned long count;
    const size_t used = list_find_end(list, &count);

    count = count < COUNT_MAX && more < COUNT_MAX - count ? count + more : COUNT_MAX;
    (void)text_print(list + used, size - used, END_BEFORE "%lu" END_AFTER, count);
}

static void list_put(char *list, size_t size, const char *between, char *entry)
{
    unsigned long count;
    const size_t used = list_find_end(list, &count);

    assert(size > TEXT_LIST_END_SIZE);
    utf8_make_printable(entry, "");
    const char *quote = list_ends_with_more(entry) ? "\"" : ""; /* a database may have the name "shop and 2 more" */
    const size_t room = size - TEXT_LIST_END_SIZE + 1;
    if (list[0] && (count > 0 || used + strlen(between) + strlen(entry) + 2 * strlen(quote) >= room))
        list_count(list, size, 1);
    else
        (void)text_print(list + used, room - used, "%s%s%s%s", list[0] ? between : "", quote, entry, quote);
}

void text_list_add(char *list, size_t size, const char *format, ...)
{
    char entry[ENTRY_SIZE];

    TEXT_PRINT_ARGUMENTS(entry, sizeof entry, format);
    list_put(list, size, COMMA, entry);
}

void text_list_join(char *list, size_t size, const char *between, const char *format, ...)
{
    char entry[ENTRY_SIZE];

    TEXT_PRINT_ARGUMENTS(entry, sizeof entry, format);
    list_put(list, size, between, entry);
}

/* Returns the length of the entry at this place. */
static size_t list_measure(const char *at, const char *end, const char *between)
{
    const char *next = strstr(at, between);

    return (size_t)((next && next < end ? next : end) - at);
}

void text_list_take(char *list, size_t size, const char *between, const char *other)
{
    unsigned long count;
    const size_t used = list_find_end(other, &count);

    for (size_t at = 0, length; at < used; at += length + strlen(between)) {
        length = list_measure(other + at, other + used, between);
        text_list_join(list, size, between, "%.*s", (int)length, other + at);
    }
    if (count > 0)
        list_count(list, size, count);
}

bool text_list_has(const char *list, const char *entry)
{
    unsigned long count;
    const size_t used = list_find_end(list, &count);

    for (size_t at = 0, length; at < used; at += length + strlen(COMMA)) {
        length = list_measure(list + at, list + used, COMMA);
        if (length == strlen(entry) && strncmp(list + at, entry, length) == 0)
            return true;
    }
    return false;
}
