/*
 * migrate.c - rmctl migrate: one node of a running repmgr cluster becomes a member of a raftmgr cluster.
 *
 * First it checks everything and writes raftmgr.conf. Root starts raftmgrd then, and the node is registered, while
 * PostgreSQL goes on. Other users start raftmgrd themselves, and run the command again. The primary comes first. Before
 * it founds the cluster, every repmgrd is paused, since it could promote a standby that raftmgr does not know of. There
 * is no automatic failover from then on until a second node has joined. The command can be repeated.
 */
#include "cli/setup/migrate.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/file.h"
#include "cli/choice.h"
#include "cli/control.h"
#include "cli/host/node_claim.h"
#include "cli/patroni/command.h"
#include "cli/say.h"
#include "cli/setup/register.h"
#include "cli/setup/role.h"
#include "pg/node_config.h"

#define END_TRIES 100 /* for the end of repmgrd */
#define END_PAUSE_MS 100

static const char *const sources[] = { "./repmgr.conf", "/etc/repmgr.conf", "/etc/postgresql-common/repmgr.conf" };

/* -- reading ------------------------------------------------------------------------------------------------------ */

static int migrate_find_files(struct migration *migration, struct err *err)
{
    const struct options *options = &migration->cli->options;
    const char *source = options->argument_count > 0 ? options->arguments[0] : NULL;
    const struct path usual = host_cluster_config(migration->cli->cluster);
    const char *target = options->config_file ? options->config_file : usual.text;

    choice_follow_config(migration->cli, target);
    for (size_t i = 0; !source && i < ARRAY_LEN(sources); i++)
        if (file_exists(sources[i]))
            source = sources[i];
    if (!source)
        return err_set(err, ERR_CONFIG, "there is no %s, %s or %s: name your repmgr.conf", sources[0], sources[1],
                       sources[2]);
    char *resolved = realpath(source, NULL);
    if (!resolved)
        return err_set_errno(err, errno, "could not find '%s'", source);
    bool same = !strcmp(resolved, target);
    bool fits = node_config_path(source, migration->source, err) == 0;
    free(resolved);
    const char *slash = strrchr(target, '/');
    int directory = slash ? (int)(slash - target) : 1;
    fits = fits && text_copy(migration->target, sizeof migration->target, target) &&
           snprintf(migration->secret, sizeof migration->secret, "%.*s/secret", directory, slash ? target : ".") <
               (int)sizeof migration->secret;
    if (fits && (same || !strcmp(migration->source, migration->target)))
        return err_set(err, ERR_USAGE, "-f names the new raftmgr.conf: give '%s' without -f", target);
    if (fits && target[0] == '/')
        return 0;
    return err_set(err, ERR_USAGE, "the path of raftmgr.conf must be absolute: '%s'", target);
}

/* The records name the role that repmgr knows. What the servers say counts. */
static int migrate_find_role(struct migration *migration, struct err *err)
{
    struct repmgr_node *self = &migration->self;
    const struct repmgr_node *primary = migration->primary;

    if (self->in_recovery) {
        self->role = REPMGR_ROLE_STANDBY;
    } else if (primary && primary->node_id == migration->settings.node_id) {
        self->role = REPMGR_ROLE_PRIMARY;
    } else if (primary && !primary->problem[0] && primary->system_identifier != self->system_identifier) {
        self->role = REPMGR_ROLE_WITNESS;
    } else {
        return err_set(err, ERR_REFUSED,
                       "the server of this node takes writes, but repmgr.nodes names %s%s as the primary: repair the "
                       "repmgr cluster first",
                       primary ? "node " : "no node", primary ? primary->name : "");
    }
    return 0;
}

static int migrate_look(struct migration *migration, struct err *err)
{
    struct repmgr_cluster *old = &migration->old;

    (void)text_copy(old->conninfo, sizeof old->conninfo, migration->settings.conninfo);
    (void)text_copy(old->passfile, sizeof old->passfile, migration->settings.passfile);
    int failed = repmgr_cluster_read(old, err);
    if (failed)
        return err_wrap(err, "the server of this node");
    (void)repmgr_registered_read(old, &migration->registered, NULL); /* only for advice */
    repmgr_node_look(old, &migration->self);
    if (migration->self.problem[0])
        return err_set(err, ERR_DB_QUERY, "the server of this node: %s", migration->self.problem);
    for (uint32_t i = 0; i < old->count; i++) {
        repmgr_node_look(old, &old->nodes[i]);
        if (old->nodes[i].role == REPMGR_ROLE_PRIMARY && old->nodes[i].active)
            migration->primary = &old->nodes[i];
    }
    return migrate_find_role(migration, err);
}

/* The checks need some of the rights: the server names its postgresql.conf only to a role that may monitor it. */
static void migrate_give_rights(struct migration *migration)
{
    const struct options *options = &migration->cli->options;

    if (migration->self.role != REPMGR_ROLE_PRIMARY || (!options->superuser && !options->dry_run))
        return;
    role_give_rights(migration->cli, &migration->settings);
    repmgr_node_look(&migration->old, &migration->self);
}

/* -- the end of repmgrd ------------------------------------------------------------------------------------------- */

/* repmgr's extension names the process, which may have ended since. A zombie has no program any more. */
static bool is_repmgrd(int32_t pid)
{
    const struct path program = file_read_link(path_of("/proc/%d/exe", (int)pid).text);

    if (!program.text[0])
        return errno == EACCES; /* it runs as another user */
    return strstr(program.text, "/repmgrd") != NULL;
}

static int migrate_end_repmgrd(int32_t pid, struct err *err)
{
    if (kill(pid, SIGTERM) < 0)
        return err_set_errno(err, errno, "could not stop repmgrd (process %d)", (int)pid);
    for (int i = 0; i < END_TRIES && is_repmgrd(pid); i++)
        (void)poll(NULL, 0, END_PAUSE_MS);
    if (is_repmgrd(pid))
        return err_set(err, ERR_TIMEOUT, "repmgrd (process %d) does not end: stop it yourself", (int)pid);
    say(SAY_NOTICE, "repmgrd is stopped on this host");
    return 0;
}

/* Its service may be enabled though repmgrd does not run now. */
static int migrate_stop_repmgrd(struct migration *migration, struct err *err)
{
    int32_t pid = migration->self.repmgrd_pid;
    int failed = is_repmgrd(pid) ? migrate_end_repmgrd(pid, err) : 0;

    if (!failed && !migrate_disable_repmgrd(migration))
        say_advice(SAY_HINT, advice_here("sudo systemctl disable --now repmgrd"),
                   "to keep repmgrd from starting at the next boot, run");
    return failed;
}

static int migrate_pause_all(struct migration *migration, struct err *err)
{
    for (uint32_t i = 0; i < migration->old.count; i++) {
        struct repmgr_node *node = &migration->old.nodes[i];
        if (node->problem[0] || node->paused)
            continue;
        int failed = repmgr_node_pause(&migration->old, node, err);
        if (failed)
            return err_wrap(err, "could not pause repmgrd of node \"%s\"", node->name);
    }
    say(SAY_NOTICE, "repmgrd is paused on all nodes: it promotes no standby any more");
    return 0;
}

/* -- the steps ---------------------------------------------------------------------------------------------------- */

static void migrate_print_start(const struct migration *migration)
{
    say_advice(SAY_HINT, advice_here("sudo systemctl enable --now raftmgrd"), "to start raftmgrd, run");
    say(SAY_HINT, "then repeat 'rmctl migrate' here, with the same arguments");
    say(SAY_HINT, "to roll back: stop and disable raftmgrd, and remove '%s'", migration->target);
}

/* Only new files: nothing else changes yet. */
static int migrate_prepare(struct migration *migration, struct err *err)
{
    int failed = migrate_make_secret(migration, err);

    if (!failed)
        failed = migrate_write_config(migration, err);
    if (failed)
        return failed;
    if (migration->cli->options.dry_run) {
        say(SAY_INFO, "would write '%s'", migration->target);
        migrate_print_plan(migration, &migration->settings);
        say(SAY_INFO, "prerequisites for moving this node to raftmgr are met");
        return 0;
    }
    say(SAY_NOTICE, "'%s' is written", migration->target);
    if (!(migration->mode & S_IROTH))
        say(SAY_NOTICE, "others cannot read it, as with repmgr.conf: only root and its owner can run \"rmctl status\"");
    if (!migration->root)
        migrate_print_start(migration);
    return 0;
}

static int migrate_register(struct migration *migration, struct err *err)
{
    struct cli *cli = migration->cli;
    enum repmgr_role role = migration->self.role;

    cli->options.force = false; /* it was meant for nodes that do not answer */
    cli->members_follow = role != REPMGR_ROLE_PRIMARY && migrate_has_followers(migration);
    int failed = role == REPMGR_ROLE_PRIMARY ? migrate_pause_all(migration, err) : 0;
    if (!failed)
        failed = migrate_stop_repmgrd(migration, err);
    if (!failed)
        failed = role == REPMGR_ROLE_PRIMARY   ? register_primary(cli, false, err)
                 : role == REPMGR_ROLE_STANDBY ? run_standby_register(cli, err)
                                               : run_witness_register(cli, err);
    if (failed) {
        migrate_print_failed(migration);
        return failed;
    }
    failed = migrate_await_configured(migration, err);
    if (failed)
        return failed;
    migrate_print_next(migration);
    return 0;
}

static int migrate_reach_daemon(struct migration *migration, struct err *err)
{
    struct cli *cli = migration->cli;
    AUTO(status) status = { 0 };

    int failed = migration->root && !cli->options.dry_run && system_has_service(cli->config_path)
                     ? migrate_start_daemon(migration, err)
                     : status_ask(cli, &status, cli->hint, err);
    if (failed) {
        cli->hint[0] = '\0';
        migrate_print_start(migration);
    }
    return failed;
}

/* raftmgr.conf is there: the node moves. */
static int migrate_finish(struct migration *migration, struct err *err)
{
    struct cli *cli = migration->cli;

    cli->options.config_file = migration->target;
    int failed = cli_load_settings(cli, err);
    if (failed)
        return failed;
    if (cli->settings.node_id != migration->settings.node_id ||
        (migration->self.role != REPMGR_ROLE_WITNESS &&
         strcmp(cli->settings.data_directory, migration->settings.data_directory) != 0))
        return err_set(err, ERR_CONFIG, "'%s' is the file of node %d, and '%s' that of node %d", migration->target,
                       (int)cli->settings.node_id, migration->source, (int)migration->settings.node_id);
    failed = cli->options.dry_run ? 0 : migrate_renew_invitation(migration, err);
    if (!failed)
        failed = migrate_reach_daemon(migration, err);
    if (failed)
        return failed;
    if (cli->options.dry_run) {
        migrate_print_plan(migration, &cli->settings);
        return 0;
    }
    return migrate_register(migration, err);
}

static int migrate_run(struct migration *migration, struct err *err)
{
    int failed = migrate_find_files(migration, err);

    if (!failed)
        failed = migrate_read_as_user(migration, NODE_USER_BY_DATA, err);
    if (!failed)
        failed = migrate_prepare_host(migration, err);
    if (!failed && migrate_is_registered(migration)) {
        if (!migration->cli->options.dry_run)
            node_claim_all(&migration->cli->settings); /* the first run may have ended before it did */
        failed = migrate_await_configured(migration, err);
        if (!failed)
            say(SAY_NOTICE, "this node has moved already: raftmgr manages it");
        return failed;
    }
    if (!failed)
        failed = migrate_look(migration, err);
    if (!failed)
        migrate_give_rights(migration);
    if (!failed)
        failed = migrate_check_self(migration, err);
    if (failed)
        return failed;
    say(SAY_INFO, "this node \"%s\" (ID: %d) is a %s", migration->settings.node_name, (int)migration->settings.node_id,
        migrate_role_name(migration->self.role));
    migrate_print_cascade(migration);
    failed = migrate_check_others(migration, err);
    if (failed)
        return failed;
    bool prepared = file_exists(migration->target);
    if (!prepared)
        failed = migrate_prepare(migration, err);
    if (failed || (!prepared && (!migration->root || migration->cli->options.dry_run)))
        return failed;
    return migrate_finish(migration, err);
}

int run_migrate(struct cli *cli, struct err *err)
{
    if (patroni_is_meant(&cli->options))
        return patroni_migrate(cli, err);
    if (cli->options.json || cli->options.accept[0] || cli->options.no_wait)
        return err_set(err, ERR_USAGE, "--json, --accept and --no-wait need Patroni's configuration as the argument");
    struct migration *migration = migrate_new(cli, err);
    if (!migration)
        return -ERR_MEMORY;
    int failed = migrate_run(migration, err);
    migrate_free(migration);
    return failed;
}
