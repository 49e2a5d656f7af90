/*
 * detach.c - rmctl detach: a server that raftmgr does not manage any more.
 *
 * The server of this node goes on running, so it must stay what it is: only during a pause no other node takes its
 * place when raftmgrd ends. The command checks the pause, and notes it in the runtime directory. Root stops raftmgrd
 * then, and the files are changed. Other users stop raftmgrd themselves, and run the command again.
 *
 * The host forgets the cluster at last. Otherwise a raftmgrd that is started later would go on in the old one, whose
 * other nodes are gone.
 */
#include "cli/control.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/our_file.h"
#include "base/path_user.h"
#include "base/shell.h"
#include "cli/await.h"
#include "cli/choice.h"
#include "cli/host/debian.h"
#include "cli/host/neighbours.h"
#include "cli/host/system.h"
#include "cli/host/units.h"
#include "cli/move_record.h"
#include "cli/old_path.h"
#include "cli/rights/apart.h"
#include "cli/rights/given_path.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/detach_host.h"
#include "pg/clone/clone.h"
#include "pg/connections/conninfo.h"
#include "pg/connections/stale_programs.h"
#include "pg/detached_server.h"
#include "pg/files/cluster_file.h"
#include "pg/files/copy_config.h"
#include "pg/files/detached.h"
#include "pg/files/hba.h"
#include "pg/files/named_paths.h"
#include "pg/files/settings_file.h"
#include "pg/files/settings_text.h"
#include "pg/repmgr/repmgr_cluster.h"

/* Takes the lock of raftmgrd until this process ends. False: raftmgrd runs. */
static bool detach_lock(struct cli *cli)
{
    return await_lock(cli, 0, NULL) == 0;
}

static struct path detach_note_path(const struct settings *settings)
{
    return our_file_path(OUR_FILE_DETACH, settings->runtime_directory);
}

/* After a pause, a failover elects no node while the primary's daemon is gone. That primary may have been detached. */
static bool detach_is_stranded(const struct status *status)
{
    return status->pause_ending && status->operation.given &&
           !status_member_by_id(status, status->primary.node_id)->reachable;
}

static int detach_check_cluster(struct cli *cli, struct status *ret_status, struct err *err)
{
    int failed = status_ask(cli, ret_status, cli->hint, err);

    if (!failed && !ret_status->paused && !ret_status->source.given && !detach_is_stranded(ret_status)) {
        (void)snprintf(cli->hint, sizeof cli->hint, "run \"rmctl pause\" first");
        failed = err_set(err, ERR_REFUSED, "the cluster is not paused: another node would take the place of this one");
    }
    if (!failed)
        failed = detach_check_standbys(ret_status, cli->settings.node_id, cli->hint, err);
    return failed;
}

/* The note has the settings with which a standby that the failover has disconnected streams again. */
static int detach_write_note(const struct settings *settings, const struct status *status, const char *path,
                             struct err *err)
{
    AUTO(buf) text = { .max = SETTINGS_BYTES_MAX };
    int failed = 0;

    if (settings->node_kind != NODE_WITNESS && !status->paused && !status->source.given)
        failed = detached_make_upstream(settings, status_member_by_id(status, status->primary.node_id)->conninfo,
                                        status_member_by_id(status, settings->node_id)->slot, &text, err);
    return failed ? failed
                  : file_replace(path, text.length > 0 ? (const char *)text.bytes : "", text.length, 0600, err);
}

/* The other members then refuse to end the pause. The way back must also work without a majority. */
static void detach_tell_members(struct cli *cli)
{
    struct err err = { 0 };
    json_auto_t *result = NULL;

    if (control_ask(cli->settings.control_socket, "detach", NULL, CONTROL_WAIT_MS, &result, cli->hint, &err) < 0) {
        say(SAY_WARNING, "the other nodes do not learn that the primary is detached: %s", err.text);
        say(SAY_HINT, "do not use 'rmctl unpause' there");
        cli->hint[0] = '\0';
    }
}

/* raftmgrd runs, and removes the note when the pause ends. If that has happened just before the note was written, the
 * second check finds it. */
static int detach_prepare(struct cli *cli, struct err *err)
{
    AUTO(status) status = { 0 };
    AUTO(status) again = { 0 };
    bool standby;

    const struct path path = detach_note_path(&cli->settings);
    int failed = detach_check_cluster(cli, &status, err);
    if (!failed && cli->settings.node_kind != NODE_WITNESS)
        failed = detached_server_look(&cli->settings, &standby, err); /* it is needed after the end of raftmgrd */
    if (!failed && !cli->options.dry_run) {
        if (status.primary.node_id == cli->settings.node_id)
            detach_tell_members(cli);
        failed = detach_write_note(&cli->settings, &status, path.text, err);
        if (!failed)
            failed = detach_check_cluster(cli, &again, err);
        if (failed)
            (void)file_drop(path.text, NULL);
    }
    if (failed)
        return failed;
    const char *reason = status.paused ? "the cluster is paused" : "the primary's raftmgrd is gone";
    say(SAY_NOTICE, "%s, and this node can be detached", status.source.given ? "this is a standby cluster" : reason);
    if (status.source.given && cli->settings.node_kind != NODE_WITNESS)
        say(SAY_WARNING, status_own_member(&status)->streaming
                             ? "the server will keep its slot at the source, and will not follow a failover there"
                             : "the server will get no WAL until you set primary_conninfo or restore_command");
    return 0;
}

/* A slot that no server uses would hold back WAL until the disk is full. The server is detached already. */
static void detach_drop_slots(const struct settings *settings)
{
    struct err err = { 0 };
    char left[MEMBERS_MAX * NAME_SIZE];

    if (detached_server_drop_slots(settings, left, sizeof left, &err) < 0) {
        say(SAY_WARNING, "the replication slots of raftmgr are left, and hold back WAL: %s", err.text);
        say(SAY_HINT, "drop them in psql: SELECT pg_drop_replication_slot('raftmgr_rewind');");
    } else if (left[0]) {
        say(SAY_WARNING, "no standby is connected to some replication slots, which hold back WAL");
        say(SAY_HINT, "if these standbys do not return, run in psql: %s", left);
    }
}

/* raftmgr has replaced the records of repmgr. So repmgr does not know its witness any more. */
static void detach_print_witnesses(const struct settings *settings)
{
    static struct repmgr_cluster cluster; /* too large for the stack */
    struct repmgr_registered registered;
    struct conninfo_facts facts;

    (void)text_copy(cluster.conninfo, sizeof cluster.conninfo, settings->conninfo);
    (void)text_copy(cluster.passfile, sizeof cluster.passfile, settings->passfile);
    if (conninfo_read(settings->conninfo, &facts, NULL) < 0 || repmgr_registered_read(&cluster, &registered, NULL) < 0)
        return;
    for (uint32_t i = 0; i < registered.count; i++)
        if (registered.nodes[i].witness)
            say(SAY_HINT,
                "if node %d was a witness of repmgr, repmgr has to know it again. Run there: \"repmgr witness register "
                "--force -h %s -U %s -d %s\"",
                registered.nodes[i].node_id, facts.host, facts.user, facts.dbname);
}

/* pg_upgrade does not take these files along. */
static void detach_print_inheritance(const struct settings *settings)
{
    static const char *const names[] = { SHARED_FILE, CLUSTER_FILE };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const struct path path = path_of("%s/%s", settings->data_directory, names[i]);
        if (file_exists(path.text))
            say(SAY_HINT, "a new cluster takes over '%s'. After pg_upgrade, copy it into the new data directory",
                path.text);
    }
}

/* The server goes on, and its files do not name raftmgr any more. */
static int detach_server(const struct settings *settings, const char *note, bool dry_run, struct err *err)
{
    AUTO(buf) upstream = { 0 };
    bool standby;
    pid_t postmaster;

    int failed = detached_server_look(settings, &standby, err);
    if (!failed)
        failed = detach_find_postmaster(settings->data_directory, &postmaster, err);
    if (failed)
        return failed;
    if (dry_run) {
        say(SAY_INFO, "would detach this %s", standby ? "standby" : "primary");
        return 0;
    }
    failed = file_read_text(note, SETTINGS_BYTES_MAX, &upstream, err);
    if (!failed)
        failed = detached_write(settings->data_directory, settings->state_directory, standby,
                                (const char *)upstream.bytes, err);
    if (!failed)
        failed = detached_forget_options(settings, err);
    if (failed)
        return failed;
    if (kill(postmaster, SIGHUP) < 0)
        return err_set_errno(err, errno, "could not reload PostgreSQL");
    stale_programs_end_guard(settings->runtime_directory);
    detach_drop_slots(settings);
    if (settings->config_directory[0])
        failed = debian_let_start(settings->config_directory, err);
    if (failed)
        return failed;
    say(SAY_NOTICE, "raftmgr does not manage this %s any more; PostgreSQL keeps running",
        standby ? "standby" : "primary");
    if (!standby) {
        say(SAY_HINT, "commits wait for no standby from now on, unless you set synchronous_standby_names");
        detach_print_inheritance(settings);
        detach_print_witnesses(settings);
    }
    struct inheritance left = { 0 };
    (void)cluster_file_read(settings->data_directory, &left, NULL);
    if (!standby && (settings->virtual_address[0] || left.common.virtual_address[0])) {
        say(SAY_WARNING, "the virtual address stays on this host until PostgreSQL stops or raftmgr is uninstalled, and "
                         "then no host has it");
        say(SAY_HINT, "point the clients at the primary's own address. Before another program moves the primary or the "
                      "address, run "
                      "\"systemctl disable --now raftmgr-address\"");
    }
    if (hba_is_in_use(postmaster))
        say(SAY_WARNING, "this server reads a copy of pg_hba.conf: edits of the file take effect only after a restart");
    if (detach_is_started_by_daemon(postmaster))
        say(SAY_HINT,
            "raftmgrd has started this server, so systemd does not know it: \"systemctl stop\" leaves it running. "
            "Restart it once, as \"Stop using raftmgr\" in " OPERATIONS_PAGE " says");
    return 0;
}

/* raftmgrd does not run any more. */
static int detach_finish(struct cli *cli, struct err *err)
{
    const struct settings *settings = &cli->settings;
    bool witness = settings->node_kind == NODE_WITNESS;

    const struct path path = detach_note_path(settings);
    if (!file_exists(path.text)) {
        (void)snprintf(cli->hint, sizeof cli->hint, "start raftmgrd, and run \"rmctl pause\" and \"rmctl detach\"");
        return err_set(err, ERR_REFUSED, "raftmgrd was stopped before 'rmctl detach' had checked the pause");
    }
    int failed = witness ? 0 : detach_server(settings, path.text, cli->options.dry_run, err);
    if (failed || cli->options.dry_run)
        return failed;
    if (!witness && rights_of_root())
        failed = root_ask(ROOT_GIVE_BACK, ROOT_WORDS_OF(settings->data_directory), NULL, NULL, err);
    else if (!witness)
        units_give_back(settings->data_directory, geteuid());
    if (!failed)
        failed = detach_forget_cluster(settings->state_directory, err);
    if (!failed)
        failed = file_remove(path.text, err);
    if (failed)
        return failed;
    move_record_mention_return(cli);
    bool was_of_repmgr = old_path_was_migrated(cli->config_path);
    detach_set_config_aside(cli->config_path);
    if (witness && was_of_repmgr)
        say(SAY_HINT, "to return to repmgr, run on the primary: \"repmgr witness unregister --node-id=%d\"",
            (int)settings->node_id);
    return 0;
}

/* Only root's command can stop the service. */
static int detach_node(struct cli *cli, struct err *err)
{
    int failed = rights_check_owner(cli->settings.state_directory, err);

    if (failed || detach_lock(cli))
        return failed ? failed : detach_finish(cli, err);
    failed = detach_prepare(cli, err);
    if (failed || cli->options.dry_run)
        return failed;
    if (getenv("RAFTMGR_CONTAINER")) {
        say(SAY_HINT, "stop the containers, and run this node's service once with the command \"detach\"");
        return 0;
    }
    if (rights_of_root() && system_has_service(cli->config_path)) {
        (void)system_control_daemon("disable", NULL);
        (void)system_control_daemon("stop", NULL);
        if (detach_lock(cli))
            return detach_finish(cli, err);
        (void)text_copy(cli->hint, sizeof cli->hint, "stop it, then run \"rmctl detach\" again");
        return err_set(err, ERR_COMMAND, "this node is not detached: raftmgrd still runs after \"systemctl stop\"");
    }
    say_advice(SAY_HINT, advice_here("sudo systemctl disable --now raftmgrd"), "to stop raftmgrd, run");
    say(SAY_HINT, "then run \"rmctl detach\" again");
    return 0;
}

/* A restored copy may be on a host that has no node. But a file that cannot be read may name this directory. */
static int detach_find_node(struct cli *cli, struct err *err)
{
    int failed = cli_load_settings(cli, err);

    if (failed && (cli->options.config_file || cli->config_path[0] || cli->cluster[0] || failed == -(int)ERR_USAGE))
        return failed;
    cli->hint[0] = '\0';
    return 0;
}

struct detach_copy_check {
    struct cli *cli;
    const char *directory;
};

static int detach_check_copy(struct cli *cli, const char *directory, struct err *err)
{
    int failed = detach_find_node(cli, err);

    return !failed && cli->cluster[0] ? neighbours_check_directory(cli->cluster, directory, err) : failed;
}

struct detach_node_found {
    struct settings settings;
    char config_given[PATH_SIZE];
    char hint[HINT_SIZE];
};

static int detach_check_copy_apart(const void *context, void *ret, struct err *err)
{
    const struct detach_copy_check *check = context;
    struct detach_node_found *found = ret;

    int failed = detach_check_copy(check->cli, check->directory, err);
    found->settings = check->cli->settings;
    (void)text_copy(found->config_given, sizeof found->config_given, check->cli->config_given);
    (void)text_copy(found->hint, sizeof found->hint, check->cli->hint);
    rights_end();
    return failed;
}

/* The copy may belong to another user than the node. So a child becomes the node's user, and this process the copy's.
 */
static int detach_enter_copy(struct cli *cli, const char *directory, struct err *err)
{
    static struct detach_node_found found; /* too large for the stack */
    struct system_user owner;

    int failed =
        apart_fill(detach_check_copy_apart, &(struct detach_copy_check){ cli, directory }, &found, sizeof found, err);
    cli->settings = found.settings;
    (void)text_copy(cli->hint, sizeof cli->hint, found.hint);
    if (found.config_given[0])
        choice_follow_config(cli, found.config_given);
    say_name_node(cli->settings.node_name);
    if (!failed)
        failed = system_find_owner(directory, &owner, err);
    if (!failed)
        failed = given_path_check(cli->options.arguments[0], directory, err);
    if (!failed && path_user_owner(directory) != owner.uid)
        failed = err_set(err, ERR_REFUSED, "'%s' has changed meanwhile", directory);
    if (!failed)
        rights_drop(owner.uid);
    return failed;
}

/* Finds the files with which this directory will start. Returns whether the host keeps them in another place. */
static bool detach_find_config(const struct settings *settings, const char *directory, struct pg_config *ret)
{
    struct debian_server server;

    pg_config_take(ret, settings);
    if (file_is_same(settings->data_directory, directory) && settings_file_config_is_apart(ret))
        return true;
    bool of_debian = debian_find_server(directory, &server, NULL) == 0;
    (void)text_copy(ret->data_directory, sizeof ret->data_directory, directory);
    (void)text_copy(ret->config_directory, sizeof ret->config_directory, of_debian ? server.config_directory : "");
    return of_debian;
}

/* Which of the settings for archiving are on, or not empty. */
struct archiving {
    bool mode, command, library;
};

static void detach_note_archiving(void *context, const char *file, const char *name, const char *value)
{
    struct archiving *archiving = context;

    (void)file;
    if (strcmp(name, "archive_mode") == 0)
        archiving->mode = settings_read_flag(value) != 0;
    else if (strcmp(name, "archive_command") == 0)
        archiving->command = value[0] != '\0';
    else if (strcmp(name, "archive_library") == 0)
        archiving->library = value[0] != '\0';
}

/* Warns if the copy will archive. Even its promotion would put a history file into the archive of the live cluster. */
static void detach_warn_of_archive(const struct pg_config *config)
{
    struct archiving archiving = { 0 };

    named_paths_each_setting(config, detach_note_archiving, &archiving);
    if (archiving.mode && (archiving.command || archiving.library))
        say(SAY_WARNING,
            "this server will write to the archive of its cluster. If that cluster is still running, first put "
            "'archive_mode = off' at the end of '%s/postgresql.auto.conf'",
            config->data_directory);
}

static int detach_configure_copy(const char *directory, struct err *err)
{
    struct copy_config copy;

    int failed = copy_config_write(directory, &copy, err);
    if (failed)
        return failed;
    if (copy.other_data[0])
        say(SAY_WARNING, "its postgresql.conf sets data_directory to '%s': a start would use that directory",
            copy.other_data);
    if (!copy.written)
        return 0;
    say(SAY_NOTICE, "wrote a postgresql.conf for the copy: no network, no archiving, no subscriptions");
    if (copy.suspended[0])
        say(SAY_NOTICE, "these lines of its postgresql.auto.conf are comments now: %s", copy.suspended);
    if (!copy.has_parameters)
        say(SAY_WARNING, "its control file cannot be read: set max_connections and the like as on the primary");
    say_advice(SAY_HINT, advice_here("psql -h %s -p %s", shell_word(directory).text, shell_word(COPY_CONFIG_PORT).text),
               "to connect to it, run");
    return 0;
}

/* directory: an absolute path. If root runs this command, rmctl goes on as the user who owns the copy, and in the
 * directory "/". */
static int detach_copy(struct cli *cli, const char *directory, struct err *err)
{
    enum clone_directory found;

    int failed = rights_must_drop() ? detach_enter_copy(cli, directory, err) : detach_check_copy(cli, directory, err);
    if (!failed)
        failed = clone_directory(directory, &found, err);
    if (failed)
        return failed;
    if (file_is_same(cli->settings.data_directory, directory) && !detach_lock(cli))
        return err_set(err, ERR_REFUSED, "raftmgrd runs on this host, and '%s' is the data directory of its node",
                       directory);
    if (found == CLONE_DIRECTORY_RUNNING)
        return err_set(err, ERR_REFUSED, "a server runs in '%s'", directory);
    if (found != CLONE_DIRECTORY_POSTGRES)
        return err_set(err, ERR_NOT_FOUND, "there is no data directory at '%s'", directory);
    if (cli->options.dry_run) {
        say(SAY_INFO, "would detach '%s'", directory);
        return 0;
    }
    struct pg_config config = { 0 };
    failed = detach_find_config(&cli->settings, directory, &config) ? copy_config_remove(directory, err)
                                                                    : detach_configure_copy(directory, err);
    if (!failed)
        failed = detached_write(directory, NULL, false, "", err);
    if (failed)
        return failed;
    detach_warn_of_archive(&config);
    say(SAY_NOTICE, "'%s' does not belong to a cluster any more", directory);
    if (detached_is_replica(directory))
        say(SAY_HINT,
            "PostgreSQL starts there as a standby, by postgresql.auto.conf. For a primary, remove standby.signal");
    else
        say(SAY_HINT, "PostgreSQL starts there as a primary, or recovers first if there is a recovery.signal");
    return 0;
}

int run_detach(struct cli *cli, struct err *err)
{
    if (cli->options.argument_count > 0) {
        char *copy = realpath(cli->options.arguments[0], NULL);
        int failed = copy ? detach_copy(cli, copy, err)
                          : err_set(err, ERR_NOT_FOUND, "there is no data directory at '%s': %s",
                                    cli->options.arguments[0], strerror(errno));
        free(copy);
        return failed;
    }
    int failed = cli_load_settings(cli, err);
    return failed ? failed : detach_node(cli, err);
}
