/* printable.h - users' text on a terminal: it gives the terminal no orders, and its width is known. */
#ifndef RAFTMGR_CLI_PRINTABLE_H
#define RAFTMGR_CLI_PRINTABLE_H

#include "base/base.h"

/* Replaces each control character by '?', except those in `kept`. Other tabs and line feeds become blanks. */
void printable_make(char *text, const char *kept);

/* The columns that a terminal needs for these bytes of UTF-8: two for each Chinese character, none for an accent. */
size_t printable_columns(const char *text, size_t length);

#endif
