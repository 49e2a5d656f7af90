/*
 * migrate_checks.c - what must be true before a node moves: rmctl migrate refuses what could end without a standby, or
 * with two primaries.
 */
#include "cli/setup/migrate.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/say.h"

#define VERSION_MIN 130000

int migrate_check_self(struct migration *migration, struct err *err)
{
    const struct settings *settings = &migration->settings;
    struct stat found;

    if (migration->self.version < VERSION_MIN)
        return err_set(err, ERR_REFUSED, "raftmgr needs PostgreSQL 13 or newer");
    if (migration->self.role == REPMGR_ROLE_WITNESS)
        return 0;
    if (stat(settings->data_directory, &found) < 0)
        return err_set_errno(err, errno, "could not look at data_directory '%s'", settings->data_directory);
    if (found.st_uid != geteuid())
        return err_set(err, ERR_REFUSED, "run this command as the owner of '%s'", settings->data_directory);
    return migrate_find_config_directory(migration, err);
}

/*
 * Prints what is known of each other node. Returns one that cannot be asked, or NULL. An inactive one counts, too: its
 * repmgrd may run, and could promote its server later.
 */
static const struct repmgr_node *migrate_print_nodes(const struct migration *migration)
{
    const struct repmgr_node *silent = NULL;

    for (uint32_t i = 0; i < migration->old.count; i++) {
        const struct repmgr_node *node = &migration->old.nodes[i];
        if (node->node_id == migration->settings.node_id)
            continue;
        if (!node->problem[0])
            say(SAY_INFO, "node \"%s\" (ID: %d) is a %s; repmgrd %s there", node->name, node->node_id,
                migrate_role_name(node->role),
                !node->repmgrd_pid ? "does not run"
                : node->paused     ? "is paused"
                                   : "runs");
        else
            say(SAY_WARNING, "node \"%s\" (ID: %d): %s", node->name, node->node_id, node->problem);
        if (node->problem[0])
            silent = node;
    }
    return silent;
}

/* Each standby gets a replication slot on the primary when it has moved. */
static int migrate_check_slots(const struct migration *migration, struct err *err)
{
    const struct repmgr_node *primary = migration->primary;
    uint32_t needed = migration->self.role == REPMGR_ROLE_STANDBY;

    if (!primary || primary->problem[0] || migration->self.role == REPMGR_ROLE_WITNESS)
        return 0;
    for (uint32_t i = 0; i < migration->old.count; i++) {
        const struct repmgr_node *node = &migration->old.nodes[i];
        needed += node->active && node->role == REPMGR_ROLE_STANDBY && node->node_id != migration->settings.node_id;
    }
    if (needed <= primary->slots_max)
        return 0;
    (void)snprintf(migration->cli->hint, HINT_SIZE,
                   "drop unused slots there, or increase \"max_replication_slots\" and restart that server");
    return err_set(err, ERR_REFUSED,
                   "the primary \"%s\" has too few free replication slots: its standbys need %u, and only %u are free",
                   primary->name, (unsigned)needed, (unsigned)primary->slots_max);
}

int migrate_check_others(const struct migration *migration, struct err *err)
{
    const struct repmgr_node *silent = migrate_print_nodes(migration);
    struct cli *cli = migration->cli;

    for (uint32_t i = 0; i < migration->old.count; i++) {
        const struct repmgr_node *node = &migration->old.nodes[i];
        if (!node->problem[0] && !node->in_recovery && node->node_id != migration->settings.node_id &&
            migration->self.role == REPMGR_ROLE_PRIMARY && node->system_identifier == migration->self.system_identifier)
            return err_set(err, ERR_REFUSED, "node \"%s\" takes writes too: repair the repmgr cluster first",
                           node->name);
    }
    if (!silent || migration->self.role != REPMGR_ROLE_PRIMARY || cli->options.force)
        return migrate_check_slots(migration, err);
    (void)snprintf(cli->hint, sizeof cli->hint,
                   "start node \"%s\". If it is permanently gone, remove its record: \"repmgr %s unregister "
                   "--node-id=%d\". With --force, rmctl continues: stop repmgrd there yourself then",
                   silent->name, migrate_role_name(silent->role), silent->node_id);
    return err_set(err, ERR_REFUSED, "a repmgrd that cannot be paused could promote its standby");
}
