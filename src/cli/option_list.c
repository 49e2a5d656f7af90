/* option_list.c - looks options up in their table, and in the lists that OPTIONS() makes. See command.h. */
#include "cli/option_rows.h"

const struct option_row option_rows[OPTION_COUNT] = {
#define OPTION(id, long_name, short_name, from, type, field, argument, what)                                           \
    [OPTION_##id] = { .name = (long_name),                                                                             \
                      .arg = (argument),                                                                               \
                      .text = (what),                                                                                  \
                      .offset = offsetof(struct options, field),                                                       \
                      .letter = (short_name),                                                                          \
                      .origin = ORIGIN_##from,                                                                         \
                      .kind = (type) },
#include "cli/options.def"
#undef OPTION
};

const char *command_option_name(int id)
{
    return option_rows[id].name;
}

const char *command_option_text(int id)
{
    return option_rows[id].text;
}

bool command_option_wants_word(const char *option)
{
    for (int id = 0; option[1] && id < OPTION_COUNT; id++) {
        const struct option_row *row = &option_rows[id];
        bool named = option[1] == '-' ? !strcmp(option + 2, row->name) : option[1] == row->letter && !option[2];
        if (named)
            return row->kind == TEXT || row->kind == NUMBER || row->kind == ID || row->kind == SECONDS;
    }
    return false;
}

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
