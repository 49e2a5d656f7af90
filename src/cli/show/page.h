/*
 * page.h - text for a terminal: lines of at most 80 columns, wrapped between words, with optional colour.
 */
#ifndef RAFTMGR_CLI_PAGE_H
#define RAFTMGR_CLI_PAGE_H

#include "base/advice.h"
#include "base/buf.h"

#define PAGE_COLUMNS 80

enum page_colour { PAGE_PLAIN, PAGE_GOOD, PAGE_WARNING, PAGE_BAD };

struct page {
    FILE *out;
    bool colour;
    struct buf *advised; /* the commands that were printed, so that none is repeated; may be NULL */
};

/* Only terminals get colour. NO_COLOR in the environment turns it off (no-color.org). */
bool page_wants_colour(FILE *out);

/*
 * Prints `first`, which may be empty, and then the text. Further lines are indented by the length of `first`, but by 20
 * columns at most.
 */
void page_put(const struct page *page, enum page_colour colour, const char *first, const char *format, ...)
    PRINTF_LIKE(4, 5);

/* Prints a text that may end with this advice. The command then follows on a line of its own, however long it is. */
void page_advise(const struct page *page, const char *first, const char *text, const struct advice *advice);

#endif
