/* option_rows.h - the rows of options.def, for the parser and the help. option_list.c has them. */
#ifndef RAFTMGR_CLI_OPTION_ROWS_H
#define RAFTMGR_CLI_OPTION_ROWS_H

#include "cli/command.h"

enum option_kind { FLAG, TEXT, NUMBER, ID, SECONDS, MAYBE, MAYBE_TEXT, LIST };
enum option_origin { ORIGIN_REPMGR, ORIGIN_OWN, ORIGIN_STEERS, ORIGIN_MINOR };

struct option_row {
    const char *name;
    const char *arg;
    const char *text;
    size_t offset;
    char letter;
    enum option_origin origin;
    enum option_kind kind;
};

extern const struct option_row option_rows[OPTION_COUNT];

#endif
