/*
 * correction.c - ends the container when its configuration has an error and another one is waiting, so that the engine
 * restarts it with that.
 *
 * Kubernetes would not do so: a rollback skips a pod that it regards as unchanged, and waits for it to become ready.
 */
#include <signal.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "container/tasks.h"

/* Fails if the file has a namesake in conf.d, and differs from it. */
static int correction_compare(void *context, const char *path, struct err *err)
{
    const struct path *conf_directory = context;
    AUTO(buf) next = { .max = INI_BYTES_MAX };
    AUTO(buf) current = { .max = INI_BYTES_MAX };

    if (file_read(path, &next, NULL) < 0 ||
        file_read(path_in(conf_directory->text, path_name(path)).text, &current, NULL) < 0)
        return 0;
    if (next.length == current.length && (next.length == 0 || memcmp(next.bytes, current.bytes, next.length) == 0))
        return 0;
    return err_set(err, ERR_REFUSED, "'%s' has changed", path);
}

static bool correction_is_waiting(const struct container_node *node)
{
    struct path conf_directory = path_in(node->volume.text, "conf/conf.d");

    return folder_each_conf(node->next_conf.text, correction_compare, &conf_directory, NULL) == -(int)ERR_REFUSED;
}

static bool correction_says(const json_t *object, const char *name, const char *expected)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text && strcmp(text, expected) == 0;
}

static struct container_member correction_read_member(const json_t *member, const json_t *problems)
{
    struct container_member found = {
        .node_id = json_integer_value(json_object_get(member, "node_id")),
        .primary = correction_says(member, "role", "primary"),
        .serves = correction_says(member, "pg", "primary") ||
                  (correction_says(member, "pg", "standby") && json_is_true(json_object_get(member, "streaming"))),
    };

    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        if (json_integer_value(json_object_get(problem, "node_id")) != found.node_id)
            continue;
        found.start_failed |= correction_says(problem, "name", "start_failed");
        found.config_error |= correction_says(problem, "name", "config_error");
        found.config_error_bypassed |= correction_says(problem, "name", "config_error_bypassed");
    }
    return found;
}

static int correction_checks_before_stop(const struct container_node *node)
{
    struct container_member members[CONTAINER_NODES_MAX];
    size_t count = 0;

    if (!container_has_mark(node, MARK_REGISTERED))
        return 0;
    json_auto_t *status = container_ask_status();
    const json_t *listed = json_object_get(status, "members");
    for (; count < json_array_size(listed) && count < ARRAY_LEN(members); count++)
        members[count] =
            correction_read_member(json_array_get(listed, count), json_object_get(status, "named_problems"));
    const json_t *survivable = json_object_get(json_object_get(status, "survivable"), "one_more_failure");
    return container_checks_before_stop(node->id, members, count, json_is_true(survivable));
}

int correction_await(const struct container_node *node, struct err *err)
{
    (void)err;
    for (int passed = 0;; container_sleep(CONTAINER_SLOW_PAUSE_MS)) {
        int needed = correction_is_waiting(node) ? correction_checks_before_stop(node) : -1;
        if (needed >= 0 && passed >= needed)
            break;
        passed = needed < 0 ? 0 : passed + 1;
    }
    container_say("stopping, so that the next container gets the configuration in %s", node->next_conf.text);
    (void)kill(getppid(), SIGTERM);
    return 0;
}
