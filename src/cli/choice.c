/* choice.c - see choice.h. */
#include "cli/choice.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/text.h"
#include "base/text_list.h"

int choice_read(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    const char *name = options->cluster ? options->cluster : getenv(HOST_CLUSTER_VARIABLE);

    host_cluster_use("");
    if (options->cluster && options->config_file)
        return err_set(err, ERR_USAGE, "--cluster and -f each name a configuration: give only one of them");
    if (!options->cluster && (!name || !name[0] || options->config_file || options->help))
        return 0;
    if (host_cluster_check_name(name, err) < 0)
        return options->cluster ? -(int)ERR_USAGE : err_wrap(err, HOST_CLUSTER_VARIABLE);
    (void)text_copy(cli->cluster, sizeof cli->cluster, name);
    host_cluster_use(name);
    return 0;
}

static bool choice_only_reads(const struct cli *cli)
{
    return cli->command->only_reads || cli->options.dump_config;
}

/* Returns their number. Beside the default cluster's file, a mere copy does not count. Size TEXT_SIZE. */
static unsigned choice_list(char *ret_names)
{
    bool has_default = file_exists(host_cluster_config("").text) || file_exists("/etc/raftmgr.conf");
    char name[HOST_CLUSTER_SIZE] = "";
    unsigned count = 0;

    ret_names[0] = '\0';
    while (host_cluster_next(name)) {
        if (has_default && host_cluster_is_named(name) && !host_cluster_is_set_up(name))
            continue;
        text_list_add(ret_names, TEXT_SIZE, "%s", name);
        count++;
    }
    return count;
}

int choice_make(struct cli *cli, struct err *err)
{
    const struct path config = host_cluster_config(cli->cluster);
    bool exists = access(config.text, F_OK) == 0 || errno == EACCES;
    char names[TEXT_SIZE] = "";

    if (exists && (cli->cluster[0] || choice_only_reads(cli)))
        return 0;
    unsigned count = choice_list(names);
    if (cli->cluster[0]) {
        (void)text_print(cli->hint, sizeof cli->hint, "it has %s", count ? names : "none: \"rmctl init\" prepares one");
        return err_set(err, ERR_CONFIG, "this host has no cluster \"%s\": there is no %s", cli->cluster, config.text);
    }
    if (count > 1) {
        (void)text_copy(cli->hint, sizeof cli->hint,
                        "specify one with --cluster NAME or " HOST_CLUSTER_VARIABLE
                        "; \"rmctl clusters\" shows them all");
        return err_set(err, ERR_USAGE, "this host has %u clusters: %s", count, names);
    }
    if (!file_exists("/etc/raftmgr.conf"))
        (void)text_copy(cli->cluster, sizeof cli->cluster, names);
    return 0;
}

void choice_follow_config(struct cli *cli, const char *path)
{
    char names[TEXT_SIZE];

    (void)host_cluster_of_config(path, cli->cluster);
    bool needed = host_cluster_is_named(cli->cluster) || choice_list(names) > file_exists(path);
    host_cluster_use(needed ? cli->cluster : "");
}
