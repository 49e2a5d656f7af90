/* migrate_host.c - what rmctl migrate does with the services of this host, if root runs it. */
#include "cli/setup/init_host.h"
#include "cli/setup/migrate.h"

#include <unistd.h>

#include "cli/await.h"
#include "cli/say.h"

#define START_S 30

int migrate_act_as_owner(struct migration *migration, struct err *err)
{
    migration->root = geteuid() == 0;
    if (!migration->root)
        return 0;
    int failed = system_find_owner(migration->settings.data_directory, &migration->owner, err);
    if (!failed && host_cluster_is_named(migration->cli->cluster) && !migration->cli->options.dry_run)
        failed = init_host_make_directories(migration->cli->cluster, &migration->owner, err);
    return failed ? failed : system_act_as(&migration->owner, err);
}

int migrate_start_daemon(struct migration *migration, struct err *err)
{
    system_act_as_root();
    int failed = system_control("daemon-reload", NULL, err);
    if (!failed)
        failed = system_control("enable", system_service(migration->target).text, err);
    if (!failed)
        failed = system_control("start", system_service(migration->target).text, err);
    int lost = system_act_as(&migration->owner, failed ? NULL : err);
    if (failed || lost)
        return failed ? failed : lost;
    if (await_status(migration->cli, START_S, await_answers, NULL))
        return 0;
    return err_set(err, ERR_DAEMON, "raftmgrd does not answer on this host");
}

bool migrate_disable_repmgrd(struct migration *migration)
{
    if (!migration->root || host_cluster_is_named(migration->cli->cluster)) /* that unit may be another cluster's */
        return false;
    system_act_as_root();
    int failed = system_control("disable", "repmgrd", NULL);
    if (!failed)
        (void)system_control("stop", "repmgrd", NULL); /* or systemd takes it for active, and an upgrade restarts it */
    return system_act_as(&migration->owner, NULL) == 0 && !failed;
}
