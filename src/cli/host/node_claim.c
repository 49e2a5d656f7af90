/* node_claim.c - rmctl node claim. See node_claim.h. Root's part is in cli/root/claim.c. */
#include "cli/host/node_claim.h"

#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "cli/command.h"
#include "cli/host/debian.h"
#include "cli/host/units.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "pg/files/package.h"

int node_claim_start(const struct settings *settings, struct err *err)
{
    if (!settings->config_directory[0])
        return 0;
    int failed = rights_check_owner(settings->data_directory, err);
    return failed ? failed : debian_keep_from_starting(settings->config_directory, err);
}

int node_claim_server(const char *data_directory, struct err *err)
{
    struct server_unit other;

    if (rights_of_root())
        return root_ask(ROOT_CLAIM, ROOT_WORDS_OF(data_directory), NULL, NULL, err);
    bool active =
        units_find(data_directory, geteuid(), &other) ? other.active : package_find_unit(data_directory, other.name);
    if (!active && !other.enabled)
        return 0;
    return err_set(err, ERR_REFUSED, "only root can take the server out of %s: run \"rmctl node claim\" as root",
                   other.name);
}

int run_node_claim(struct cli *cli, struct err *err)
{
    int failed = cli_load_settings(cli, err);
    if (failed)
        return failed;
    if (cli->settings.node_kind == NODE_WITNESS)
        return err_set(err, ERR_REFUSED, "a witness has no PostgreSQL");
    if (!file_exists(our_file_path(OUR_FILE_MEMBER, cli->settings.state_directory).text))
        return err_set(err, ERR_REFUSED, "this node is not a member of a cluster: register it first");
    struct err problem = { 0 };
    if (node_claim_start(&cli->settings, &problem) < 0)
        say(SAY_WARNING, "could not update Debian's start.conf: %s", problem.text);
    return node_claim_server(cli->settings.data_directory, err);
}

void node_claim_all(const struct settings *settings)
{
    struct err err = { .text = "" };

    if (node_claim_start(settings, &err) < 0)
        say(SAY_WARNING, "Debian still starts PostgreSQL at a boot: %s", err.text);
    if (node_claim_server(settings->data_directory, &err) < 0)
        say(SAY_WARNING, "an upgrade of PostgreSQL's package would stop the server: %s", err.text);
}
