/* printable.h - the width of users' text on a terminal. */
#ifndef RAFTMGR_CLI_PRINTABLE_H
#define RAFTMGR_CLI_PRINTABLE_H

#include "base/base.h"

/* The columns that a terminal needs for these bytes of UTF-8: two for each Chinese character, none for an accent. */
size_t printable_columns(const char *text, size_t length);

#endif
