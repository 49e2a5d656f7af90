/*
 * node_claim.c - rmctl node claim. See node_claim.h.
 *
 * An upgrade of PostgreSQL's package stops its active units, which would be a failover. So the unit is stopped now,
 * with settings under which that ends no process. They lie in /run, and are removed at once.
 */
#include "cli/host/node_claim.h"

#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/text.h"
#include "cli/command.h"
#include "cli/host/debian.h"
#include "cli/host/system.h"
#include "cli/host/units.h"
#include "cli/say.h"
#include "pg/files/package.h"

/* With PIDFile, systemd would remove the file by which Debian's tools know that the server runs. */
static const char harmless_stop[] =
    "[Service]\nExecStop=\nExecStopPost=\nPIDFile=\nKillMode=none\nRuntimeDirectoryPreserve=yes\n";

static int node_claim_stop_unit(const char *unit, struct err *err)
{
    char path[PATH_SIZE];

    const struct path directory = path_of("/run/systemd/system/%s.d", unit);
    (void)text_print(path, sizeof path, "%s/zz-raftmgr.conf", directory.text); /* the last one wins */
    int failed = file_make_directory(directory.text, 0755, err);
    if (!failed)
        failed = file_replace(path, harmless_stop, strlen(harmless_stop), 0644, err);
    if (!failed)
        failed = system_control("daemon-reload", NULL, err);
    if (!failed)
        failed = system_control("stop", unit, err);
    (void)file_drop(path, NULL);
    (void)file_drop_directory(directory.text, NULL);
    (void)system_control("daemon-reload", NULL, NULL);
    return failed;
}

/* Root that acts as the owner of the data directory, as in `rmctl migrate`, has only its saved id left. */
static bool node_claim_may_be_root(void)
{
    uid_t real;
    uid_t effective;
    uid_t saved;

    return getresuid(&real, &effective, &saved) == 0 && saved == 0;
}

int node_claim_start(const struct settings *settings, struct err *err)
{
    struct system_user owner;
    bool root = geteuid() == 0;

    if (!settings->config_directory[0])
        return 0;
    int failed = root ? system_find_owner(settings->data_directory, &owner, err) : 0;
    if (!failed && root)
        failed = system_act_as(&owner, err);
    if (!failed)
        failed = debian_keep_from_starting(settings->config_directory, err);
    if (root)
        system_act_as_root();
    return failed;
}

int node_claim_server(const char *data_directory, struct err *err)
{
    struct system_user owner;
    struct server_unit other;
    const char *unit = other.name;
    bool as_root = geteuid() == 0;

    bool active = units_find(data_directory, &other) ? other.active : package_find_unit(data_directory, other.name);
    if (!active && !other.enabled && !node_claim_may_be_root())
        return 0;
    if (!node_claim_may_be_root())
        return err_set(err, ERR_REFUSED, "only root can take the server out of %s: run \"rmctl node claim\" as root",
                       unit);
    int failed = as_root ? 0 : system_find_owner(data_directory, &owner, err);
    if (failed)
        return failed;
    system_act_as_root();
    failed = units_take(&other, data_directory, err);
    if (!failed && active)
        failed = node_claim_stop_unit(unit, err);
    if (!failed)
        failed = units_protect(data_directory, err);
    int lost = as_root ? 0 : system_act_as(&owner, failed ? NULL : err);
    if (!failed && active)
        say(SAY_INFO, "PostgreSQL keeps running outside of %s, so an upgrade of its package does not stop it", unit);
    return failed ? failed : lost;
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
