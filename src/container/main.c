/* main.c - raftmgr-container, which the entry points of both container images start. It is no command for users. */
#include "container/tasks.h"

static const struct task {
    const char *name;
    int (*run)(const struct container_node *node, struct err *err);
} tasks[] = {
    { "supervise", supervisor_run },
    { "prepare", first_start_prepare },
    { "register", first_start_register },
    { "await-primary", password_await_primary },
    { "await-altered-role", password_await_altered_role },
    { "await-correction", correction_await },
    { "follow-log", server_output_follow },
    { "check-unused", data_use_check },
    { "invite", inviter_run },
    { "create-cluster", creation_request },
    { "keep-barrier", way_back_keep_barrier },
    { "print-rules", client_rules_print },
    { "print-rule-kind", client_rules_print_kind },
    { "print-address-rules", client_rules_print_by_address },
};

int main(int argc, char **argv)
{
    static struct container_node node; /* too large for the stack */
    struct err err = { 0 };

    for (const struct task *task = tasks; argc >= 4 && task < tasks + ARRAY_LEN(tasks); task++) {
        if (strcmp(argv[1], task->name) != 0)
            continue;
        node.command = argv;
        if (container_node_load(&node, argv[2], &err) == 0 && task->run(&node, &err) == 0)
            return 0;
        container_say("%s", err.text);
        return err.code == ERR_REFUSED ? 3 : 1;
    }
    (void)fputs("usage: raftmgr-container TASK DESCRIPTION ENTRYPOINT [ARGUMENT...]\n"
                "Only the entry point of the container image runs this program.\n",
                stderr);
    return 2;
}
