/*
 * shell_quotes.h - in which quotes a place in a shell command stands.
 *
 * event_notification_command has placeholders for texts from other nodes. Such a text must never become a part of the
 * command itself, because the shell would run a `$(...)` in it. So a reference to an environment variable replaces the
 * placeholder. The shell puts in the text for the reference, and does not interpret it again. The quotes around the
 * reference decide how it must be written.
 */
#ifndef RAFTMGR_SHELL_QUOTES_H
#define RAFTMGR_SHELL_QUOTES_H

#include "base/err.h"

#define SHELL_DEPTH_MAX 16 /* quotes and $(...) within each other */

enum shell_quotes {
    SHELL_BARE,
    SHELL_SINGLE,
    SHELL_DOUBLE,
};

/* Reads a command as sh does, one character after the other. Begins as { 0 }. */
struct shell_reader {
    uint8_t open[SHELL_DEPTH_MAX]; /* enum shell_quotes, outermost first; [0] is SHELL_BARE */
    uint32_t depth;                /* of the innermost */
    bool escaped;                  /* the next character follows a backslash */
    bool dollar;                   /* the next character follows a $ that stands for itself or begins something */
    bool in_word;                  /* a # here is a letter and begins no comment */
    const char *problem;           /* the first thing that this reader cannot follow; NULL: none */
};

void shell_reader_take(struct shell_reader *reader, const char *at);
enum shell_quotes shell_reader_quotes(const struct shell_reader *reader);

/*
 * Checks that a reference can replace each %d, %c and %a. Returns 0, or -ERR_CONFIG with the necessary change. A
 * command without these placeholders is always accepted.
 */
int shell_template_check(const char *command, struct err *err);

#endif
