/*
 * terminal_filter.h - decides which output of another user's process may reach root's terminal.
 *
 * Some control sequences make a terminal type an answer, which root's shell would then read, and others change its
 * clipboard. So only those pass that move the cursor, erase text, or set colors and modes.
 */
#ifndef RAFTMGR_CLI_RIGHTS_TERMINAL_FILTER_H
#define RAFTMGR_CLI_RIGHTS_TERMINAL_FILTER_H

#include "base/buf.h"

#define TERMINAL_SEQUENCE_SIZE 48

/* A sequence may arrive in several pieces. Begin with all zeroes. */
struct terminal_filter {
    uint8_t held[TERMINAL_SEQUENCE_SIZE]; /* the beginning of a sequence that is not judged yet */
    size_t count;
    unsigned missing; /* bytes of the present UTF-8 character */
};

/* Appends the bytes to `out`, with a question mark in place of each control character that may not pass. */
void terminal_filter_put(struct terminal_filter *filter, const uint8_t *bytes, size_t length, struct buf *out);

#endif
