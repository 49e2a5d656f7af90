/*
 * migrate_advice.c - what rmctl migrate tells people about the steps of the move.
 *
 * raftmgr replaces the records of repmgr when the primary moves, so the standbys do not find the other nodes there.
 * They find them in the events of repmgr.
 */
#include "cli/setup/migrate.h"

#include "base/file.h"
#include "base/shell.h"
#include "cli/say.h"
#include "cli/setup/first_restart.h"

const char *migrate_role_name(enum repmgr_role role)
{
    static const char *const names[] = { "primary", "standby", "witness" };

    return names[role];
}

void migrate_print_plan(const struct migration *migration, const struct settings *settings)
{
    enum repmgr_role role = migration->self.role;

    const struct path path = path_of("%s/start.conf", settings->config_directory);
    if (role != REPMGR_ROLE_WITNESS && settings->config_directory[0] && file_exists(path.text))
        say(SAY_INFO, "would write \"manual\" into '%s', because only raftmgrd may start PostgreSQL then", path.text);
    if (role == REPMGR_ROLE_PRIMARY)
        say(SAY_INFO, "would pause repmgrd on all nodes: no standby is promoted until a second node has moved");
    say(SAY_INFO, "would stop repmgrd on this host, and register this node as a %s of raftmgr",
        migrate_role_name(role));
    if (role == REPMGR_ROLE_PRIMARY && settings->policy.durability != DURABILITY_ASYNC)
        say(SAY_INFO, "commits will wait for a standby as soon as one has moved, and until then for the present "
                      "synchronous standbys; "
                      "\"rmctl config set durability async\" changes that");
}

void migrate_print_cascade(const struct migration *migration)
{
    const struct repmgr_node *self = &migration->self;
    const struct repmgr_node *primary = migration->primary;

    if (self->role != REPMGR_ROLE_STANDBY || !self->upstream_host[0] || !primary ||
        (!strcmp(self->upstream_host, primary->host) && !strcmp(self->upstream_port, primary->port)))
        return;
    say(SAY_WARNING,
        "this standby streams from %s:%s, and the primary is %s:%s. After the move it streams from the primary",
        self->upstream_host, self->upstream_port, primary->host, primary->port);
    say(SAY_HINT,
        "to let it stream from another standby again, set upstream_node_id when both have moved: \"rmctl member set %s "
        "upstream_node_id ID\"",
        shell_word(migration->settings.node_name).text);
}

/* raftmgrd may manage the server already. A repmgrd beside it could promote the server of another node. */
void migrate_print_failed(const struct migration *migration)
{
    say(SAY_WARNING, "this node is not registered, and its repmgrd may have been stopped or paused already");
    say(SAY_HINT, "run this command again. Do not start repmgrd while raftmgrd runs");
    say(SAY_HINT,
        "to roll back: \"rmctl pause\", then \"rmctl detach\". If this node has not joined the cluster, stop and "
        "disable raftmgrd instead, and remove '%s'",
        migration->target);
}

static bool migrate_node_follows(const struct migration *migration, const struct repmgr_registration *node)
{
    return !node->recorded && node->node_id != migration->settings.node_id;
}

bool migrate_has_followers(const struct migration *migration)
{
    for (uint32_t i = 0; i < migration->registered.count; i++)
        if (migrate_node_follows(migration, &migration->registered.nodes[i]))
            return true;
    return false;
}

static void migrate_print_nodes_of_primary(const struct migration *migration)
{
    unsigned active = 0;

    for (uint32_t i = 0; i < migration->old.count; i++)
        active += migration->old.nodes[i].active;
    if (active == 2)
        say(SAY_WARNING, "two nodes have no majority when one is lost: for automatic failover, add a witness "
                         "afterwards (" MIGRATING_PAGE ")");
    for (uint32_t i = 0; i < migration->old.count; i++) {
        const struct repmgr_node *node = &migration->old.nodes[i];
        if (node->node_id == migration->settings.node_id || !node->active)
            continue;
        say(SAY_HINT, "next, on \"%s\": 'rmctl migrate', with the invitation that \"rmctl member invite\" prints here",
            node->name);
    }
}

static void migrate_print_followers(const struct migration *migration)
{
    for (uint32_t i = 0; i < migration->registered.count; i++) {
        const struct repmgr_registration *node = &migration->registered.nodes[i];
        if (migrate_node_follows(migration, node))
            say(SAY_HINT, "next, on the %s with the ID %d: 'rmctl migrate', with the same invitation",
                node->witness ? "witness" : "standby", node->node_id);
    }
}

void migrate_print_next(const struct migration *migration)
{
    if (migration->self.role == REPMGR_ROLE_PRIMARY)
        migrate_print_nodes_of_primary(migration);
    else
        migrate_print_followers(migration);
    if (migration->self.role == REPMGR_ROLE_WITNESS) {
        say(SAY_HINT, "a witness of raftmgr has no PostgreSQL: you may stop this host's server now");
        return;
    }
    first_restart_announce(migration->cli);
    say(SAY_WARNING, "use rmctl from now on, also in scripts: while the extension repmgr is installed, \"repmgr "
                     "service pause\" does not pause failover, and \"repmgr service status\" shows no daemon");
    say(SAY_WARNING,
        "do not remove the packages repmgr and postgresql-%d-repmgr yet: PostgreSQL does not start without them while "
        "shared_preload_libraries contains repmgr",
        migration->self.version / 10000);
    say(SAY_HINT, MIGRATING_PAGE " has the order in which to remove them, and how to return to repmgr");
}
