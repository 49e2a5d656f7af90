/* page.c - text for a terminal. See page.h. */
#include "cli/show/page.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/host_cluster.h"
#include "base/text.h"
#include "cli/advice.h"
#include "cli/printable.h"

#define INDENT_MAX 20
#define TEXT_MAX 4096

bool page_wants_colour(FILE *out)
{
    const char *refused = getenv("NO_COLOR");
    const char *terminal = getenv("TERM");

    return isatty(fileno(out)) && !(refused && *refused) && terminal && strcmp(terminal, "dumb") != 0;
}

static const char *colour_code(enum page_colour colour)
{
    static const char *const codes[] = {
        [PAGE_PLAIN] = "",
        [PAGE_GOOD] = "\033[1;32m",
        [PAGE_WARNING] = "\033[33m",
        [PAGE_BAD] = "\033[1;31m",
    };

    return codes[colour];
}

/* How many bytes of the text fit into a line. A command counts as one word. A longer word gets its own line. */
static size_t line_length(const char *text, size_t columns)
{
    size_t fits = 0;

    if (printable_columns(text, strlen(text)) <= columns)
        return strlen(text);
    for (size_t i = 0; text[i]; i++) {
        i += advice_length(text, text + i);
        if (!text[i])
            break;
        if (text[i] != ' ')
            continue;
        if (printable_columns(text, i) > columns && fits)
            break;
        fits = i;
        if (printable_columns(text, i) > columns)
            break;
    }
    return fits ? fits : strlen(text);
}

/* Takes the next step out of the text, and adds its host where that matters. Returns whether to print the command. */
static bool page_take_advice(const struct page *page, char text[TEXT_MAX], struct advice *ret)
{
    char line[TEXT_MAX + 2];

    if (!advice_find(text, ret))
        return false;
    char *end = text + ret->sentence_length;
    size_t room = TEXT_MAX - (size_t)ret->sentence_length;
    if (page->node && !advice_suits_any_host(ret)) {
        (void)text_print(end, room, " on %s:", page->node);
        printable_make(end, "");
        return true;
    }
    size_t length = text_print(line, sizeof line, "\n%s\n", ret->command);
    if (page->advised && page->advised->length > 0 && memmem(page->advised->bytes, page->advised->length, line, length))
        return false;
    if (page->advised)
        buf_add(page->advised, line);
    (void)text_copy(end, room, ":");
    return true;
}

void page_put(const struct page *page, enum page_colour colour, const char *first, const char *format, ...)
{
    size_t indent = printable_columns(first, strlen(first));
    bool coloured = page->colour && colour != PAGE_PLAIN;
    char label[TEXT_MAX];
    char text[TEXT_MAX];
    struct advice advice;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    host_cluster_advise_in(text, sizeof text);
    printable_make(text, "\n\t");
    bool advises = page_take_advice(page, text, &advice);
    (void)text_copy(label, sizeof label, first);
    printable_make(label, "");
    fprintf(page->out, "%s%s", coloured ? colour_code(colour) : "", label);
    size_t used = indent;
    indent = indent < INDENT_MAX ? indent : INDENT_MAX;
    for (const char *at = text;;) {
        size_t length = line_length(at, used + 1 < PAGE_COLUMNS ? PAGE_COLUMNS - used : 1);
        fprintf(page->out, "%.*s", (int)length, at);
        at += length;
        while (*at == ' ')
            at++;
        if (!*at)
            break;
        fprintf(page->out, "\n%*s", (int)indent, "");
        used = indent;
    }
    fprintf(page->out, "%s\n", coloured ? "\033[0m" : "");
    if (advises)
        fprintf(page->out, "%*s" ADVICE_INDENT "%s\n", (int)indent, "", advice.command);
}
