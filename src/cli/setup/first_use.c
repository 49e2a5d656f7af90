/*
 * first_use.c - see first_use.h.
 *
 * This is `rmctl migrate` for a node that repmgr has never used. The secret comes by an invitation here too: the
 * connection to the primary's PostgreSQL need not be encrypted.
 */
#include "cli/setup/first_use.h"

#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/host/debian.h"
#include "cli/old_path.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/migrate.h"
#include "pg/connections/conninfo.h"

/* A repmgrd could promote a standby that raftmgr does not know of. `rmctl migrate` cares for that. */
static int first_use_check_server(struct migration *migration, struct err *err)
{
    struct repmgr_cluster *old = &migration->old;

    (void)text_copy(old->conninfo, sizeof old->conninfo, migration->settings.conninfo);
    (void)text_copy(old->passfile, sizeof old->passfile, migration->settings.passfile);
    int failed = repmgr_cluster_read(old, err);
    if (failed == -(int)ERR_DB_CONN) /* only the primary needs a server */
        return migration->self.role == REPMGR_ROLE_PRIMARY ? failed : 0;
    if (failed == -(int)ERR_NOT_FOUND || (!failed && old->count == 0))
        return 0;
    if (failed)
        return failed;
    cli_advise(migration->cli, advice_here("rmctl migrate %s", shell_word(migration->source).text), "run");
    return err_set(err, ERR_REFUSED, "the server of this node belongs to a repmgr cluster");
}

/* The node joins at the host that the command line names. */
static int first_use_find_member(struct migration *migration, struct err *err)
{
    const struct options *options = &migration->cli->options;
    struct repmgr_node *member = &migration->old.nodes[0];
    struct conninfo_facts given = { 0 };

    if (options->dbname)
        (void)conninfo_read(options->dbname, &given, NULL); /* it may be a plain name */
    const char *host = options->host ? options->host : given.host;
    *member = (struct repmgr_node){ .active = true };
    migration->old.count = 1;
    if (!host[0] || !text_copy(member->host, sizeof member->host, host))
        return err_set(err, ERR_USAGE, "specify the host of the primary with -h");
    return 0;
}

static int first_use_write_files(struct migration *migration, struct err *err)
{
    struct settings *settings = &migration->settings;
    struct debian_server server;

    int failed = first_use_check_server(migration, err);
    if (!failed && migration->self.role != REPMGR_ROLE_PRIMARY)
        failed = first_use_find_member(migration, err);
    if (failed)
        return failed;
    if (!settings->config_directory[0] && debian_find_server(settings->data_directory, &server, NULL) == 0)
        (void)text_copy(settings->config_directory, sizeof settings->config_directory, server.config_directory);
    migration->self.apply_delay_ms = settings->recovery_min_apply_delay;
    failed = migrate_make_secret(migration, err);
    return failed ? failed : migrate_write_config(migration, err);
}

static int first_use_run(struct migration *migration, struct err *err)
{
    struct cli *cli = migration->cli;

    int failed = cli_find_config(cli, err);
    (void)text_copy(migration->source, sizeof migration->source, cli->config_given);
    (void)text_copy(migration->target, sizeof migration->target, SYSTEM_SERVICE_CONFIG);
    (void)text_copy(migration->secret, sizeof migration->secret, SYSTEM_CONFIG_DIRECTORY "/secret");
    if (!failed)
        failed = migrate_read_as_user(migration, NODE_USER_BY_STATE, err);
    if (!failed)
        failed = rights_check_owner(SYSTEM_CONFIG_DIRECTORY, err);
    if (!failed)
        failed = first_use_write_files(migration, err);
    if (failed)
        return failed;
    cli->settings = migration->written;
    (void)text_copy(cli->config_given, sizeof cli->config_given, migration->target);
    (void)text_copy(cli->config_path, sizeof cli->config_path, migration->target);
    if (cli->options.dry_run)
        say(SAY_INFO, "would write '%s'", migration->target);
    else
        say(SAY_NOTICE, "'%s' is written. Make later changes there, not in '%s'", migration->target, migration->source);
    return 0;
}

bool first_use_applies(const struct cli *cli)
{
    const char *path = cli->options.config_file;

    return path && file_exists(SYSTEM_CONFIG_DIRECTORY) && !file_exists(SYSTEM_SERVICE_CONFIG) &&
           old_path_stands_alone(path);
}

int first_use_load_settings(struct cli *cli, enum repmgr_role role, struct err *err)
{
    if (cli->config_path[0] || !first_use_applies(cli))
        return cli_load_settings(cli, err);
    struct migration *migration = migrate_new(cli, err);
    if (!migration)
        return -ERR_MEMORY;
    migration->self.role = role;
    int failed = first_use_run(migration, err);
    migrate_free(migration);
    return failed;
}
