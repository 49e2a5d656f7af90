/* migrate_host.c - what rmctl migrate does with the services of this host, if root runs it. */
#include "cli/setup/migrate.h"

#include "cli/await.h"
#include "cli/rights/rights.h"
#include "cli/say.h"

#define START_S 30

int migrate_read_as_user(struct migration *migration, enum node_user_sign sign, struct err *err)
{
    rights_pin(migration->target, NULL);
    entry_begin(migration->source, sign);
    int failed = migrate_read_config(migration, err);
    entry_finish(migration->source, &migration->settings, sign);
    return failed;
}

int migrate_prepare_host(struct migration *migration, struct err *err)
{
    migration->root = rights_of_root();
    int failed = rights_check_owner(migration->settings.data_directory, err);
    if (!failed && migration->root && host_cluster_is_named(migration->cli->cluster) &&
        !migration->cli->options.dry_run)
        failed = root_ask(ROOT_INIT_HOST, NULL, NULL, NULL, err);
    return failed;
}

int migrate_start_daemon(struct migration *migration, struct err *err)
{
    int failed = system_control_daemon("daemon-reload", err);
    if (!failed)
        failed = system_control_daemon("enable", err);
    if (!failed)
        failed = system_control_daemon("start", err);
    if (failed)
        return failed;
    if (await_status(migration->cli, START_S, await_answers, NULL))
        return 0;
    return err_set(err, ERR_DAEMON, "raftmgrd does not answer on this host");
}

bool migrate_disable_repmgrd(struct migration *migration)
{
    if (!migration->root || host_cluster_is_named(migration->cli->cluster)) /* that unit may be another cluster's */
        return false;
    return root_ask(ROOT_END_REPMGRD, NULL, NULL, NULL, NULL) == 0;
}
