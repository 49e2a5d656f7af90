/*
 * advice.h - the one command that a message gives as the next step, which rmctl prints on a line of its own.
 *
 * A message marks that command by ending with "run" and the command (base/shell.h). Any other command is only
 * mentioned. Texts quote what others have written, and may be cut. So only plain words and closed single quotes make a
 * command.
 */
#ifndef RAFTMGR_CLI_ADVICE_H
#define RAFTMGR_CLI_ADVICE_H

#include "base/base.h"

#define ADVICE_INDENT "    "

struct advice {
    char command[8192];
    int sentence_length; /* of the message, up to and including "run" */
};

/* The length of the command that begins at `at` within `text`, without its quotes. 0: none begins there. */
size_t advice_length(const char *text, const char *at);

/* Returns false if the message has no next step, or one in which the user must replace a word such as NODE. */
bool advice_find(const char *text, struct advice *ret);

/* Whether the command has the same effect on every host of the cluster. */
bool advice_suits_any_host(const struct advice *advice);

#endif
