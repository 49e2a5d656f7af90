/* shell_variables.c - see shell_variables.h. */
#include "daemon/hooks/shell_variables.h"

#include <stdarg.h>

void shell_variables_add(struct shell_variables *variables, const char *format, ...)
{
    char *text = variables->texts[variables->count];
    va_list args;

    assert(variables->count < SHELL_VARIABLES_MAX);
    va_start(args, format);
    (void)vsnprintf(text, SHELL_VARIABLE_SIZE, format, args);
    va_end(args);
    variables->passed[variables->count++] = text;
}

void shell_variables_add_member(struct shell_variables *variables, const char *which, const struct member *member)
{
    shell_variables_add(variables, "RAFTMGR_%sNAME=%s", which, member ? member->name : "");
    shell_variables_add(variables, "RAFTMGR_%sCONNINFO=%s", which, member ? member->conninfo : "");
}
