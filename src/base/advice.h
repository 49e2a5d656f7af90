/*
 * advice.h - the command that is the next step after a message, and the host on which it must run.
 *
 * The code that knows the next step passes it beside the message, and rmctl prints it on a line of its own. The text of
 * the message also ends with the command, so that it is complete in a log and for a script. A command that is only
 * mentioned stands in double quotes within the text, and is never offered for pasting.
 */
#ifndef RAFTMGR_BASE_ADVICE_H
#define RAFTMGR_BASE_ADVICE_H

#include <stdarg.h>

#include "base/base.h"

#define ADVICE_HERE "this host" /* the host that made the message. A receiver on another host puts in its name */
#define ADVICE_INDENT "    "

struct advice {
    char host[64];      /* the name of a node, or ADVICE_HERE; "": the command has the same effect on every host */
    char command[1024]; /* "": there is no next step */
    bool is_cut;        /* the command was too long, so it must not be offered */
};

/* A name in the command goes through shell_word(). `make advice` pastes each of these commands into a shell. */
struct advice advice_on(const char *host, const char *format, ...) PRINTF_LIKE(2, 3);
#define advice_anywhere(...) advice_on("", __VA_ARGS__)
#define advice_here(...) advice_on(ADVICE_HERE, __VA_ARGS__)

/*
 * Prints a sentence that ends with the word "run", and then the host and the command: "To restart, run on db2: rmctl
 * restart". If the text is too long, the sentence is cut, because a part of a command is of no use.
 */
void advice_vprint(char *to, size_t size, const struct advice *advice, const char *format, va_list args)
    PRINTF_LIKE(4, 0);
void advice_print(char *to, size_t size, const struct advice *advice, const char *format, ...) PRINTF_LIKE(4, 5);

/* In a function with "...": prints its arguments. */
#define ADVICE_PRINT_ARGUMENTS(to, size, advice, format)                                                               \
    do {                                                                                                               \
        va_list args;                                                                                                  \
        va_start(args, format);                                                                                        \
        advice_vprint(to, size, advice, format, args);                                                                 \
        va_end(args);                                                                                                  \
    } while (0)

/* Returns the length of the text without host and command. 0: it does not end with this advice, or that is NULL. */
int advice_sentence_length(const struct advice *advice, const char *text);

#endif
