/* clone_checks.c - checks before a clone, with repmgr's words. See clone_call.h. */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/shell.h"
#include "base/text.h"
#include "base/writable.h"
#include "cli/clone/clone_call.h"
#include "cli/control.h"
#include "cli/say.h"
#include "core/words/units.h"
#include "pg/connections/known_servers.h"
#include "pg/connections/programs.h"
#include "pg/files/restored.h"
#include "pg/files/signal_files.h"
#include "pg/files/unfinished.h"

/* --replication-conf-only takes a copy that was made by other means. */
static int clone_checks_finished(const struct clone_call *call, struct err *err)
{
    if (unfinished_is_our_clone(&call->config))
        return err_set(err, ERR_REFUSED, "\"%s\" holds an unfinished copy: clone again", call->config.data_directory);
    /* A new host has the empty data that its package has made. */
    if (call->cli->options.archive && !restored_is_unstarted(&call->config) &&
        !signal_files_has_standby(call->config.data_directory))
        return err_set(err, ERR_REFUSED,
                       "\"%s\" holds no backup of the source: restore one there, or set clone_command",
                       call->config.data_directory);
    return clone_check_copy(call->config.data_directory, 0, err);
}

void clone_call_hint_at_running(const struct clone_call *call, const char *otherwise)
{
    struct cli *cli = call->cli;
    AUTO(status) status = { 0 };
    struct err ignored;

    if (file_is_same(cli->settings.data_directory, call->config.data_directory))
        (void)status_ask(cli, &status, cli->hint, &ignored);
    const bool is_member = status.given && status_own_member(&status)->node_id != 0;
    if (is_member && status.primary.given && status.primary.node_id == status.node.node_id)
        (void)text_copy(cli->hint, sizeof cli->hint, "this node is the primary: is this the right host?");
    else if (is_member)
        (void)text_print(cli->hint, sizeof cli->hint, "to replace this member's data, run \"rmctl node reinit %s\"",
                         shell_word(call->config.node_name).text);
    else
        (void)text_print(cli->hint, sizeof cli->hint, "%s",
                         status.given ? "stop raftmgrd and its server, clone, and start raftmgrd again" : otherwise);
}

int clone_call_check_directory(struct clone_call *call, struct err *err)
{
    struct cli *cli = call->cli;
    const char *directory = call->options.data_directory;
    char what[UNFINISHED_WHAT_SIZE];
    struct token token;

    say(SAY_NOTICE, "destination directory \"%s\" provided", directory);
    int failed = clone_directory(directory, &call->directory, err);
    if (failed)
        return failed;
    if (cli->options.conf_only && call->directory != CLONE_DIRECTORY_RUNNING)
        return clone_checks_finished(call, err);
    if (call->directory != CLONE_DIRECTORY_RUNNING) {
        call->unfinished = unfinished_is_our_clone(&call->config);
        call->goes_on =
            !call->unfinished && clone_is_restore(&call->options.how) && unfinished_has_place(&call->config);
    }
    if (call->unfinished || call->goes_on)
        return 0;
    switch (call->directory) {
    case CLONE_DIRECTORY_ABSENT:
    case CLONE_DIRECTORY_EMPTY:
        return 0;
    case CLONE_DIRECTORY_RUNNING:
        clone_call_hint_at_running(call, "stop that server first");
        return err_set(err, ERR_REFUSED, "a PostgreSQL server runs in directory \"%s\"", directory);
    case CLONE_DIRECTORY_OTHER:
        if (unfinished_read(&call->config, what, &token)) /* its data was being set aside */
            break;
        (void)snprintf(cli->hint, sizeof cli->hint, "empty it, or set data_directory to another one");
        return err_set(err, ERR_REFUSED, "directory \"%s\" is not empty, and is not a data directory of PostgreSQL",
                       directory);
    case CLONE_DIRECTORY_POSTGRES:
        break;
    }
    if (cli->options.force)
        return 0;
    (void)snprintf(cli->hint, sizeof cli->hint, "use -F/--force to move it aside and clone");
    return err_set(err, ERR_REFUSED, "directory \"%s\" holds the data of a PostgreSQL server", directory);
}

int clone_call_check_writable(const struct clone_call *call, const char *directory, struct err *err)
{
    if (writable_path(directory, true))
        return 0;
    if (errno != EACCES) { /* another owner does not help, for example on a read-only file system */
        (void)err_set_errno(err, errno, "could not write to '%s'", directory);
        err->code = ERR_REFUSED;
        return -ERR_REFUSED;
    }
    (void)text_print(call->cli->hint, sizeof call->cli->hint, "run as root: install -d -o %u -g %u '%s'",
                     (unsigned)geteuid(), (unsigned)getegid(), directory);
    return err_set(err, ERR_REFUSED, "this user cannot write to '%s'", directory);
}

int clone_call_check_rights(const struct clone_call *call, struct err *err)
{
    const char *directory = call->config.data_directory;
    struct stat found;

    /* Old data is moved aside. An empty directory stays, and only its owner can give it PostgreSQL's mode. */
    if (call->directory == CLONE_DIRECTORY_EMPTY && stat(directory, &found) == 0 && found.st_uid != geteuid()) {
        (void)text_print(call->cli->hint, sizeof call->cli->hint, "run as root: chown %u:%u '%s'", (unsigned)geteuid(),
                         (unsigned)getegid(), directory);
        return err_set(err, ERR_REFUSED, "directory \"%s\" belongs to another user", directory);
    }
    int failed = clone_call_check_writable(call, directory, err);
    for (unsigned i = 0; i < call->places.outside_count && !failed; i++)
        failed = clone_call_check_writable(call, call->places.outside[i].path, err);
    return failed;
}

/* The file of the server's environment may set another PATH, so with such a file any name passes. */
static bool clone_checks_finds(const struct clone_call *call, const char *program)
{
    const char *at = getenv("PATH");

    if (strchr(program, '/'))
        return access(program, X_OK) == 0;
    if (!at || file_exists(call->options.environment_file))
        return true;
    for (; *at; at += strcspn(at, ":"), at += *at == ':') {
        if (access(path_of("%.*s/%s", (int)strcspn(at, ":"), at, program).text, X_OK) == 0)
            return true;
    }
    return false;
}

int clone_call_check_program(const struct clone_call *call, struct err *err)
{
    struct clone_command command;

    int failed = clone_command_make(&command, &call->options, err);
    if (failed || clone_checks_finds(call, command.words.items[0]))
        return failed;
    return err_set(err, ERR_COMMAND, "the program '%s', which would make the copy, is missing or cannot be run",
                   command.words.items[0]);
}

/* If no directory is set, uses the programs of the source's major version. */
static void clone_checks_choose_programs(struct clone_call *call)
{
    char program[PATH_SIZE];

    if (call->options.bindir[0])
        return;
    const struct path directory = path_of("/usr/lib/postgresql/%u/bin", (unsigned)call->facts.version_number / 10000);
    (void)text_print(program, sizeof program, "%.900s/pg_basebackup", directory.text);
    if (file_exists(program))
        (void)text_copy(call->options.bindir, sizeof call->options.bindir, directory.text);
    (void)text_copy(call->config.bindir, sizeof call->config.bindir, call->options.bindir);
}

/* A copy needs the programs of the source's major version, and can stream only from that version. */
static int clone_checks_major(struct clone_call *call, struct err *err)
{
    unsigned source = (unsigned)call->facts.version_number / 10000;
    char bindir[PATH_SIZE];
    unsigned ours = 0;

    int failed = programs_find(call->options.bindir, call->options.data_directory, bindir, err);
    if (!failed)
        failed = programs_version(bindir, &ours, err);
    if (failed || ours == source)
        return failed;
    (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                   "install PostgreSQL %u on this host, or set pg_bindir to its binaries", source);
    return err_set(err, ERR_REFUSED,
                   "the source node runs PostgreSQL %u, and the binaries in \"%s\" are of PostgreSQL %u: physical "
                   "replication is within one major version",
                   source, bindir, ours);
}

/* A standby as the source: the slot of this node is made at the primary. */
static int clone_checks_primary(struct clone_call *call, struct err *err)
{
    struct clone_facts *facts = &call->facts;

    say(SAY_INFO, "the source node is a standby; the primary is node \"%s\" (ID: %d)", facts->primary_name,
        (int)facts->primary_id);
    int failed =
        conninfo_to_server(call->options.source_conninfo, facts->primary_conninfo, call->options.primary_conninfo, err);
    if (!failed)
        failed = clone_read_primary(&call->options, facts, err);
    if (failed)
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "this node connects to the primary too, which keeps WAL for it: check pg_hba.conf there, and "
                       "the password file of this node");
    return failed;
}

/* The source must be a server of a cluster with a primary. This node needs its own name, and not the primary's id. */
static int clone_checks_cluster(struct clone_call *call, struct err *err)
{
    const struct settings *settings = &call->cli->settings;
    const struct clone_facts *facts = &call->facts;
    bool taken = false;

    if (!facts->has_nodes || !facts->primary_id) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "register the primary first: \"rmctl primary register\" on its host; is -d its database?");
        return err_set(err, ERR_REFUSED, "no registered primary in database \"%s\" of the source node",
                       facts->database);
    }
    if (facts->primary_id == settings->node_id) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint, "give this node a number of its own");
        return err_set(err, ERR_CONFIG, "node_id %d is that of the primary, \"%s\"", (int)settings->node_id,
                       facts->primary_name);
    }
    int failed = facts->in_recovery ? clone_checks_primary(call, err) : 0;
    if (!failed)
        failed = clone_name_is_taken(&call->options, settings->node_name, settings->node_id, &taken, err);
    if (!failed && taken)
        return err_set(err, ERR_CONFIG, "another active node has the name \"%s\": give this one a name of its own",
                       settings->node_name);
    return failed;
}

/* One connection for the WAL, and one for the copy if the source makes it. */
static unsigned clone_checks_connections(const struct clone_call *call)
{
    return clone_is_restore(&call->options.how) || call->cli->options.conf_only ? 1 : 2;
}

static int clone_checks_settings(struct clone_call *call, struct err *err)
{
    const struct clone_facts *facts = &call->facts;
    bool dry_run = call->cli->options.dry_run;
    unsigned needed = clone_checks_connections(call);
    const char *keeper = call->options.primary_conninfo[0] ? "primary" : "source node"; /* has the slot */

    if (strcmp(facts->wal_level, "replica") != 0 && strcmp(facts->wal_level, "logical") != 0)
        return err_set(err, ERR_CONFIG, "parameter \"wal_level\" of the source node is \"%s\": set it to \"replica\"",
                       facts->wal_level);
    if (!facts->max_replication_slots)
        return err_set(err, ERR_CONFIG, "parameter \"max_replication_slots\" of the %s is 0: raise it", keeper);
    if (!facts->has_slot && !facts->free_replication_slots) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "drop unused slots of the %s, or increase \"max_replication_slots\" (%u)", keeper,
                       (unsigned)facts->max_replication_slots);
        return err_set(err, ERR_CONFIG, "no free replication slot on the %s", keeper);
    }
    if (dry_run) {
        say(SAY_INFO, "parameter \"max_replication_slots\" set to %u", (unsigned)facts->max_replication_slots);
        say(SAY_INFO, "parameter \"max_wal_senders\" set to %u", (unsigned)facts->max_wal_senders);
    }
    if (!facts->data_checksums && !facts->wal_log_hints && !call->foreign) {
        say(SAY_WARNING, "data checksums are not enabled and \"wal_log_hints\" is \"off\"");
        say(SAY_DETAIL, "pg_rewind needs one of them; \"rmctl status\" on the primary names what waits for a restart");
    }
    say(SAY_NOTICE, "checking for available walsenders on the source node (%u required)", needed);
    if (facts->free_wal_senders < needed) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "increase \"max_wal_senders\" of the source node (%u) by at least %u",
                       (unsigned)facts->max_wal_senders, needed - facts->free_wal_senders);
        return err_set(err, ERR_CONFIG, "insufficient free walsenders on the source node: %u required, %u available",
                       needed, (unsigned)facts->free_wal_senders);
    }
    if (dry_run) {
        say(SAY_INFO, "sufficient walsenders available on the source node");
        say(SAY_DETAIL, "%u required, %u available", needed, (unsigned)facts->free_wal_senders);
    }
    return 0;
}

static int clone_checks_replication(struct clone_call *call, struct err *err)
{
    unsigned needed = clone_checks_connections(call);
    unsigned made = 0;

    say(SAY_NOTICE, "checking replication connections can be made to the source server (%u required)", needed);
    int failed = clone_try_replication(&call->options, needed, &made, err);
    if (failed) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "pg_hba.conf of the source node and the password file of this one must let this host in, to the "
                       "database \"replication\" as the replication user");
        return err_wrap(err, "%u of %u replication connections could be made", made, needed);
    }
    if (call->cli->options.dry_run) {
        say(SAY_INFO, "required number of replication connections could be made to the source server");
        say(SAY_DETAIL, "%u replication connections required", needed);
    }
    return 0;
}

/* The node from which the new standby is to stream. The primary needs no setting. */
static int clone_checks_upstream(struct clone_call *call, struct err *err)
{
    const struct options *given = &call->cli->options;
    int32_t upstream = call->facts.primary_id;

    if (given->upstream_id == 0 && !given->upstream_conninfo)
        return 0;
    int failed = clone_find_upstream(&call->options, given->upstream_id, given->upstream_conninfo, &upstream, err);
    if (!failed && upstream == call->cli->settings.node_id)
        failed = err_set(err, ERR_REFUSED, "node %d is this node: it cannot stream from itself", (int)upstream);
    if (failed)
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "without this option the node streams from the primary; 'rmctl standby follow "
                       "--upstream-node-id' changes that later");
    call->later.upstream_id = upstream == call->facts.primary_id ? 0 : upstream;
    return failed;
}

/* The operator has named the source, so a nearer one is only suggested. */
static void clone_checks_distance(const struct clone_call *call)
{
    const struct settings *settings = &call->cli->settings;
    char names[TEXT_SIZE];

    if (call->facts.in_recovery || clone_is_restore(&call->options.how) || call->cli->options.conf_only ||
        !clone_name_near_standbys(&call->options, settings->location, settings->node_id, names))
        return;
    say(SAY_NOTICE, "the source node is at another location");
    say(SAY_HINT, "to copy within \"%s\", give -h the host of a standby there: %s", settings->location, names);
}

static int clone_checks_nodes(struct clone_call *call, struct err *err)
{
    const struct options *given = &call->cli->options;

    clone_call_find_member(call);
    if (call->foreign || call->of_follower) {
        call->facts.has_node = clone_call_is_member(call);
        if (given->upstream_id != 0 || given->upstream_conninfo)
            return err_set(err, ERR_USAGE, "each node of a standby cluster streams from the source: name no upstream");
        return 0;
    }
    int failed = clone_checks_cluster(call, err);
    if (!failed)
        clone_checks_distance(call);
    return failed ? failed : clone_checks_upstream(call, err);
}

int clone_call_check_source(struct clone_call *call, struct err *err)
{
    say(SAY_INFO, "connecting to source node");
    int failed = clone_call_find_origin(call, err);
    if (failed)
        return failed;
    if (!call->foreign) /* the string of a source may have a password */
        say(SAY_DETAIL, "connection string is: %s", call->options.source_conninfo);
    call->options.meets_servers = !call->foreign && !known_server_is_exempt(call->config.conninfo);
    failed = clone_read_source(&call->options, &call->facts, &call->places, err);
    if (failed && err->code == ERR_REFUSED && call->options.meets_servers && failed == -(int)ERR_DB_CONN)
        (void)text_copy(call->cli->hint, sizeof call->cli->hint,
                        "the password was not sent. Check the address, and the notes of \"rmctl status\" on that node. "
                        "To trust this server anyway, add -d 'channel_binding=prefer'");
    else if (failed == -(int)ERR_DB_CONN)
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "check -h, -p, -U and -d, listen_addresses and pg_hba.conf of the source node, and the password "
                       "file of this one (passfile, or ~/.pgpass)");
    if (failed)
        return failed;
    say(SAY_DETAIL, "current installation size is %s", size_pretty(call->facts.size_bytes).text);
    clone_checks_choose_programs(call);
    failed = clone_checks_major(call, err);
    if (!failed)
        failed = clone_checks_nodes(call, err);
    if (!failed)
        failed = clone_checks_settings(call, err);
    if (!failed && call->cli->options.conf_only)
        failed = clone_check_copy(call->config.data_directory, call->facts.system_identifier, err);
    return failed ? failed : clone_checks_replication(call, err);
}
