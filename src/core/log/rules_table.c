/* rules_table.c - finds the rule of a command in commands.def. */
#include "core/log/rules.h"

rule_fn rules_of(enum command_kind kind)
{
    static const rule_fn rules[COMMAND_COUNT] = {
#define COMMAND(number, kind, name, fields, rule) [number] = (rule),
#include "core/log/commands.def"
#undef COMMAND
    };

    return kind < COMMAND_COUNT ? rules[kind] : NULL;
}
