/* page.c - text for a terminal. See page.h. */
#include "cli/show/page.h"

#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/host_cluster.h"
#include "base/text.h"

#include "base/utf8.h"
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

/* How many bytes of the text fit into a line. Words in double quotes, such as a command, count as one.
 * A longer word gets its own line. */
static size_t line_length(const char *text, size_t columns)
{
    size_t fits = 0;

    if (printable_columns(text, strlen(text)) <= columns)
        return strlen(text);
    for (size_t i = 0; text[i]; i++) {
        const char *close = text[i] == '"' ? strchr(text + i + 1, '"') : NULL;
        i = close ? (size_t)(close - text) : i;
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

void page_put(const struct page *page, enum page_colour colour, const char *first, const char *format, ...)
{
    size_t indent = printable_columns(first, strlen(first));
    bool coloured = page->colour && colour != PAGE_PLAIN;
    char label[TEXT_MAX];
    char text[TEXT_MAX];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    host_cluster_advise_in(text, sizeof text);
    utf8_make_printable(text, "");
    (void)text_copy(label, sizeof label, first);
    utf8_make_printable(label, "");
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
}

/* Returns false if this page has offered the command for this host before. */
static bool page_note_advice(const struct page *page, const struct advice *advice)
{
    char line[sizeof *advice + 4];
    size_t length = text_print(line, sizeof line, "\n%s %s\n", advice->host, advice->command);

    if (!page->advised)
        return true;
    if (page->advised->length > 0 && memmem(page->advised->bytes, page->advised->length, line, length))
        return false;
    buf_add(page->advised, line);
    return true;
}

void page_advise(const struct page *page, const char *first, const char *text, const struct advice *advice)
{
    int length = advice_sentence_length(advice, text);
    size_t indent = printable_columns(first, strlen(first));
    const char *on = length && advice->host[0] ? " on " : "";

    if (!length) {
        page_put(page, PAGE_PLAIN, first, "%s", text);
        return;
    }
    if (!page_note_advice(page, advice)) {
        page_put(page, PAGE_PLAIN, first, "%.*s \"%s\"%s%s", length, text, advice->command, on, advice->host);
        return;
    }
    page_put(page, PAGE_PLAIN, first, "%.*s%s%s:", length, text, on, advice->host);
    char *command = host_cluster_command(advice->command);
    if (command)
        utf8_make_printable(command, "");
    fprintf(page->out, "%*s" ADVICE_INDENT "%s\n", (int)(indent < INDENT_MAX ? indent : INDENT_MAX), "",
            command ? command : "(out of memory)");
    free(command);
}
