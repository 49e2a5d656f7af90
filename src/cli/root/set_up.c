/* set_up.c - root prepares a host for "rmctl init", and for the move of a named cluster from repmgr. */
#include <pwd.h>

#include "base/path_user.h"
#include "base/secret.h"
#include "cli/root/parts.h"
#include "cli/setup/init_host.h"

/* The server is the one that root has found before the command became its owner. */
int root_init_host(const struct root_call *call, struct err *err)
{
    const struct cli *cli = call->facts->cli;
    const struct host_server *server = call->facts->more;
    struct system_user owner;

    if (cli->command->run != run_init) {
        const struct passwd *entry = getpwuid(call->facts->user);
        if (!host_cluster_is_named(cli->cluster) || !entry || system_find_user(entry->pw_name, &owner, err) < 0)
            return root_refuse(err);
        return init_host_make_directories(cli->cluster, &owner, err);
    }
    int failed = init_host_make_directories(cli->cluster, &server->owner, err);
    if (!failed && !cli->options.witness)
        failed = init_host_make_data_directory(server, err);
    return failed ? failed : init_host_adapt_units(cli->cluster, server, err);
}

int root_init_server(const struct root_call *call, struct err *err)
{
    const struct host_server *server = call->facts->more;
    const char *action = call->words[0];

    int failed = server->unit.name[0] ? root_check_unit(call, server->unit.name, err) : 0;
    if (failed)
        return failed;
    if (strcmp(action, "take") == 0)
        return units_take(&server->unit, server->data_directory, err);
    if (!root_word_is(action, "stop|start|restart") || !servers_need_root(server, action))
        return root_refuse(err);
    return servers_control_as_root(server, action, err);
}

int root_create_secret(const struct root_call *call, struct err *err)
{
    const struct settings *own = root_read_own_config(call);

    if (!own || !own->secret_file[0] || path_user_find(own->secret_file) != 0)
        return 0;
    int failed = secret_create(own->secret_file, err);
    return failed ? failed : 1;
}
