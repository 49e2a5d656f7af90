/* clone_settings.c - see clone_settings.h. The file has lines as in raftmgr.conf. */
#include "cli/clone/clone_settings.h"

#include "base/file.h"
#include "base/shell.h"
#include "base/state_file.h"
#include "cli/control.h"
#include "cli/say.h"

#define FILE_NAME "clone-settings"

void clone_settings_save(const struct clone_settings *settings, const char *state_directory)
{
    char text[128] = "";
    size_t length = 0;
    struct err err = { 0 };

    const struct path path = path_of("%s/" FILE_NAME, state_directory);
    if (settings->upstream_id)
        length += (size_t)snprintf(text, sizeof text, "upstream_node_id = %d\n", (int)settings->upstream_id);
    if (settings->apply_delay[0])
        length += (size_t)snprintf(text + length, sizeof text - length, "recovery_min_apply_delay = '%s'\n",
                                   settings->apply_delay);
    if (length == 0) {
        (void)file_remove(path.text, &err); /* of an earlier clone */
        return;
    }
    if (state_file_write(path.text, text, "upstream_node_id recovery_min_apply_delay", &err) == 0) {
        say(SAY_HINT, "'rmctl standby register' sets the upstream node and the delay that you have given");
        return;
    }
    say(SAY_WARNING, "the upstream node and the delay that you have given are forgotten: %s", err.text);
    say(SAY_HINT, "after 'rmctl standby register', set them with 'rmctl member set':\n%s", text);
}

struct clone_hand_over {
    struct cli *cli;
    bool cascaded;
};

static int clone_settings_set(void *context, const struct ini_entry *entry, struct err *err)
{
    struct clone_hand_over *task = context;
    struct cli *cli = task->cli;
    const char *node = cli->settings.node_name;
    bool upstream = strcmp(entry->name, "upstream_node_id") == 0;
    char hint[HINT_SIZE] = "";
    json_auto_t *result = NULL;

    if (upstream && cli->options.upstream_id != 0)
        return 0;
    json_t *arguments = json_pack("{s:s, s:s, s:s}", "node_name", node, "name", entry->name, "value", entry->value);
    if (control_ask(cli->settings.control_socket, "member_set", arguments, CONTROL_WAIT_MS, &result, hint, err) < 0) {
        say(SAY_WARNING, "%s = %s, as given to 'rmctl standby clone', is not set: %s", entry->name, entry->value,
            err->text);
        say_advice(SAY_HINT,
                   advice_anywhere("rmctl member set %s %s %s", shell_word(node).text, shell_word(entry->name).text,
                                   shell_word(entry->value).text),
                   "later, run");
        return 0;
    }
    say(SAY_INFO, "%s = %s is set, as given to 'rmctl standby clone'", entry->name, entry->value);
    task->cascaded = task->cascaded || upstream;
    return 0;
}

bool clone_settings_hand_over(struct cli *cli)
{
    struct clone_hand_over task = { .cli = cli };
    struct err err = { 0 };

    const struct path path = path_of("%s/" FILE_NAME, cli->settings.state_directory);
    if (!file_exists(path.text))
        return false;
    int failed = state_file_check(path.text, &err);
    if (!failed)
        failed = ini_load(path.text, clone_settings_set, &task, &err);
    if (!failed)
        failed = file_remove(path.text, &err);
    if (failed)
        say(SAY_WARNING, "the options of 'rmctl standby clone' are not set: %s", err.text);
    return task.cascaded;
}
