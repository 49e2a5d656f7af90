/*
 * advice.h - puts each command that a text advises on a line of its own, ready to paste. base/shell.h says how a text
 * names one.
 *
 * Texts quote what others have written, and may be cut. So only plain words and closed single quotes make a command.
 */
#ifndef RAFTMGR_CLI_ADVICE_H
#define RAFTMGR_CLI_ADVICE_H

#include "base/base.h"

#define ADVICE_INDENT "    "

struct advice {
    char lines[8192]; /* each command, with a line feed after it */
};

/* The length of the command that begins at `at` within `text`, without its quotes. 0: none begins there. */
size_t advice_length(const char *text, const char *at);

/* Collects the commands. One that ends the text is taken out of it; the others stay in their sentences too. */
void advice_take(char *text, struct advice *ret);

void advice_print(const struct advice *advice, int indent, FILE *out);

#endif
