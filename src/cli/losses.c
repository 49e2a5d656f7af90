/* losses.c - see losses.h. */
#include "cli/losses.h"

#include "base/text.h"

struct path losses_given(const struct options *options)
{
    struct path names = { "" };

    for (size_t i = 0; i < OPTION_LIST_MAX && options->accept[i]; i++)
        text_add(names.text, sizeof names.text, ",", "%s", options->accept[i]);
    return names;
}

int losses_ask(struct cli *cli, json_t **ret_result, struct err *err)
{
    char path[PATH_SIZE];
    json_t *arguments = json_pack("{s:s}", "accept", losses_given(&cli->options).text);

    if (!arguments)
        return err_set(err, ERR_USAGE, "the arguments are not valid text (UTF-8)");
    return control_ask(control_socket_path(&cli->settings, path), "switchover_losses", arguments, 2 * CONTROL_WAIT_MS,
                       ret_result, cli->hint, err);
}
