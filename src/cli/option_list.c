/* option_list.c - looks options up in the lists that OPTIONS() makes. See command.h. */
#include "cli/command.h"

bool option_is_in(int id, const enum option_id *list)
{
    for (; list && *list != OPTION_COUNT; list++)
        if ((int)*list == id)
            return true;
    return false;
}

int options_count_given(const struct options *options, const enum option_id *list)
{
    int count = 0;

    for (; list && *list != OPTION_COUNT; list++)
        count += options->given[*list];
    return count;
}

bool command_takes(const struct command *command, int id)
{
    return option_is_in(id, command->takes) || option_is_in(id, OPTIONS(TAKES_ALWAYS));
}

bool command_has_no_use_for(const struct command *command, int id)
{
    return !command_takes(command, id) &&
           (option_is_in(id, command->unneeded) || option_is_in(id, OPTIONS(UNNEEDED_ALWAYS)));
}
