/* csv.c - comma-separated values. See csv.h. */
#include "cli/show/csv.h"

#include "base/utf8.h"

#define FIELD_SIZE 4096

static void csv_put(const char *given, bool quoted, FILE *out)
{
    char text[FIELD_SIZE];

    (void)text_copy(text, sizeof text, given);
    utf8_make_printable(text, "");
    const char *first = text + strspn(text, " ");
    bool number = *first == '-' && first[1 + strspn(first + 1, "0123456789")] == '\0';
    fputs(quoted ? "\"" : "", out);
    fputs(*first && strchr("=+-@", *first) && !number ? "'" : "", out);
    for (const char *at = text; *at; at++) {
        if (*at == '"')
            fputc('"', out);
        fputc(*at, out);
    }
    fputs(quoted ? "\"" : "", out);
}

void csv_text(const char *text, FILE *out)
{
    csv_put(text, true, out);
}

void csv_field(const char *text, FILE *out)
{
    csv_put(text, strpbrk(text, ",\"") != NULL, out);
}

void csv_row(const char *name, const char *value, FILE *out)
{
    csv_text(name, out);
    fputc(',', out);
    csv_text(value, out);
    fputc('\n', out);
}
