/* csv.c - comma-separated values. See csv.h. */
#include "cli/show/csv.h"

void csv_text(const char *text, FILE *out)
{
    fputc('"', out);
    for (; *text; text++) {
        if (*text == '"')
            fputc('"', out);
        fputc(*text, out);
    }
    fputc('"', out);
}

void csv_row(const char *name, const char *value, FILE *out)
{
    csv_text(name, out);
    fputc(',', out);
    csv_text(value, out);
    fputc('\n', out);
}
