/*
 * complete.c - rmctl debug complete: what may follow on a command line, for the completion of the shells.
 *
 * The scripts in packaging/ pass the line up to the cursor and choose among the words that are printed here. The words
 * come from the tables of the commands and options, so the scripts never change.
 */
#include "base/host_cluster.h"
#include "cli/command.h"

#define COMPLETE_LINE_MAX 4096

static const struct command *complete_descend(const struct command *at, const char *word)
{
    for (const struct command *child = at->children; child && child->name; child++)
        if (!strcmp(child->name, word) || (child->alias && !strcmp(child->alias, word)))
            return child;
    return at;
}

static void complete_list(const struct command *at, bool options)
{
    for (const struct command *child = at->children; !options && child && child->name; child++)
        if (!child->hidden)
            printf("%s\t%s\n", child->name, child->brief);
    for (int id = 0; options && id < OPTION_COUNT; id++)
        if (command_takes(at, id) || id == OPTION_CONFIG_FILE)
            printf("--%s\t%s\n", command_option_name(id), command_option_text(id));
}

int run_debug_complete(struct cli *cli, struct err *err)
{
    char line[COMPLETE_LINE_MAX];
    const struct command *at = cli->top;
    char *rest = line;
    char *word;
    bool value = false;
    bool cluster = false;

    if (!text_copy(line, sizeof line, cli->options.arguments[0]))
        return err_set(err, ERR_USAGE, "the line is too long");
    (void)strsep(&rest, " "); /* the program's name */
    /* The last word is the one that is being typed. It may be empty. */
    while ((word = strsep(&rest, " ")) && rest) {
        if (!*word)
            continue;
        cluster = !value && strcmp(word, "--cluster") == 0;
        if (value)
            value = false;
        else if (word[0] == '-')
            value = command_option_wants_word(word);
        else
            at = complete_descend(at, word);
    }
    for (char name[HOST_CLUSTER_SIZE] = ""; cluster && host_cluster_next(name);)
        printf("%s\t%s\n", name, host_cluster_config(name).text);
    if (word && !value)
        complete_list(at, word[0] == '-');
    return 0;
}
