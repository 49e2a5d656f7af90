/* clone_options.c - what `rmctl standby clone` copies, and to where: the command line and the settings. See
 * clone_call.h. */
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "cli/clone/clone_call.h"
#include "cli/say.h"
#include "cli/setup/invitation.h"
#include "pg/connections/conninfo.h"
#include "pg/files/data_directory.h"

static int clone_options_refuse_no_host(struct cli *cli, struct err *err)
{
    (void)snprintf(cli->hint, sizeof cli->hint, "specify the server to clone: -h HOST, and -p, -U and -d where needed");
    return err_set(err, ERR_USAGE, "host name of the source node must be provided");
}

/* As in repmgr, -d is a connection string or the name of a database. */
static bool clone_options_is_conninfo(const char *text)
{
    return strchr(text, '=') || !strncmp(text, "postgres://", 11) || !strncmp(text, "postgresql://", 13);
}

/* A new node takes the port of its invitation, and a member of a named cluster its own: 5432 may be another's. */
static bool clone_options_guess_port(const struct cli *cli, const char *own, char *ret, size_t size)
{
    const char *state = cli->settings.state_directory;

    if (getenv("PGPORT"))
        return false;
    if (!file_exists(path_of("%s/member", state).text))
        return file_read_start(AT_FDCWD, path_of("%s/" INVITED_PORT_FILE, state).text, ret, size) > 0;
    return host_cluster_is_named(cli->cluster) && own[0] && text_copy(ret, size, own);
}

/* Makes the source's conninfo from the command line. A missing user or database comes from this node's conninfo. */
static int clone_options_make_source(struct clone_call *call, struct err *err)
{
    const struct options *options = &call->cli->options;
    bool whole = options->dbname && clone_options_is_conninfo(options->dbname);
    const char *base = whole ? options->dbname : "";
    struct conninfo_facts own;
    struct conninfo_facts given;
    struct conninfo_pair pairs[4];
    size_t count = 0;
    AUTO(buf) text = { .max = CONNINFO_SIZE };

    int failed = conninfo_read(call->cli->settings.conninfo, &own, err);
    if (failed)
        return err_wrap(err, "conninfo of '%s'", call->cli->config_path);
    failed = conninfo_read(base, &given, err);
    if (failed)
        return failed;
    if (!options->host && !given.host[0] && !given.hostaddr[0])
        return clone_options_refuse_no_host(call->cli, err);
    if (given.password[0]) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint, "put it into a password file: passfile, or ~/.pgpass");
        return err_set(err, ERR_USAGE, "a password on the command line can be read by everybody on this host");
    }
    if (options->host)
        pairs[count++] = (struct conninfo_pair){ "host", options->host };
    if (options->port)
        pairs[count++] = (struct conninfo_pair){ "port", options->port };
    else if (!given.port[0] && clone_options_guess_port(call->cli, own.port, given.port, sizeof given.port))
        pairs[count++] = (struct conninfo_pair){ "port", given.port };
    if (options->username || !given.user[0])
        pairs[count++] = (struct conninfo_pair){ "user", options->username ? options->username : own.user };
    if (!whole || !given.dbname[0])
        pairs[count++] = (struct conninfo_pair){ "dbname", options->dbname && !whole ? options->dbname : own.dbname };
    failed = conninfo_change(base, pairs, count, &text, err);
    buf_put_u8(&text, 0);
    if (failed || text.failed)
        return failed ? failed : err_set(err, ERR_USAGE, "the connection string is too long");
    (void)text_copy(call->options.source_conninfo, CONNINFO_SIZE, (const char *)text.bytes);
    return 0;
}

/* Options of the command line replace the settings. raftmgrd knows only the settings, and clones by them. */
static int clone_options_read_places(struct clone_call *call, struct err *err)
{
    const struct options *given = &call->cli->options;
    struct clone_config *how = &call->options.how;
    struct settings *settings = &call->cli->settings;

    if (given->waldir && settings_put(settings, settings_find("waldir"), given->waldir, err) < 0)
        return -(int)err->code;
    if (given->tablespace_mapping[0])
        settings->tablespace_mapping[0] = '\0';
    for (size_t i = 0; i < OPTION_LIST_MAX && given->tablespace_mapping[i]; i++) {
        if (settings_put(settings, settings_find("tablespace_mapping"), given->tablespace_mapping[i], err) < 0)
            return -(int)err->code;
    }
    if (strcmp(how->waldir, settings->waldir) != 0 ||
        strcmp(how->tablespace_mapping, settings->tablespace_mapping) != 0)
        say(SAY_HINT, "set waldir and tablespace_mapping in '%s' too, so that raftmgrd clones in the same way",
            call->cli->config_path);
    (void)text_copy(how->waldir, sizeof how->waldir, settings->waldir);
    (void)text_copy(how->tablespace_mapping, sizeof how->tablespace_mapping, settings->tablespace_mapping);
    return 0;
}

/* raftmgrd knows the delay of raftmgr.conf. `rmctl standby register` hands over another one. */
static int clone_options_read_delay(struct clone_call *call, struct err *err)
{
    const struct setting *row = settings_find("recovery_min_apply_delay");
    const struct settings *settings = &call->cli->settings;
    struct settings wanted = *settings;
    const char *delay = call->cli->options.apply_delay;

    int failed = delay ? settings_put(&wanted, row, delay, err) : 0;
    if (!failed && wanted.recovery_min_apply_delay != settings->recovery_min_apply_delay)
        settings_get(&wanted, row, call->later.apply_delay, sizeof call->later.apply_delay);
    return failed;
}

/* Which program makes the copy, and whether the source is asked at all. */
static int clone_options_read_method(struct clone_call *call, struct err *err)
{
    const struct options *given = &call->cli->options;
    struct clone_config *how = &call->options.how;

    if (given->without_barman)
        how->barman_host[0] = '\0';
    call->offline = given->no_upstream;
    if (given->no_upstream) /* `rmctl standby register` checks it */
        call->later.upstream_id = given->upstream_id;
    if (given->no_upstream && given->upstream_conninfo)
        return err_set(err, ERR_USAGE, "--no-upstream-connection needs --upstream-node-id, not --upstream-conninfo");
    if (given->no_upstream && !clone_is_restore(how) && !given->conf_only)
        return err_set(err, ERR_USAGE, "--no-upstream-connection needs barman_host or clone_command in raftmgr.conf");
    if (given->verify_backup && (clone_is_restore(how) || given->conf_only))
        return err_set(err, ERR_USAGE, "--verify-backup needs a copy that pg_basebackup makes");
    int failed = given->conf_only ? 0 : clone_check_method(how, err);
    if (failed)
        (void)text_copy(call->cli->hint, sizeof call->cli->hint, "--without-barman clones from the server");
    return failed;
}

int clone_call_read_options(struct clone_call *call, struct err *err)
{
    const struct settings *settings = &call->cli->settings;
    const struct options *given = &call->cli->options;
    struct clone_options *options = &call->options;
    struct pg_config *config = &call->config;

    if (settings->node_kind == NODE_WITNESS) {
        (void)snprintf(call->cli->hint, sizeof call->cli->hint,
                       "start raftmgrd on it, then use \"rmctl witness register\"");
        return err_set(err, ERR_CONFIG, "a witness has no data to clone");
    }
    pg_config_take(config, settings);
    config->start_latch = false; /* its directory may not exist yet: raftmgrd sets it */
    data_directory_follow_links(config->data_directory);
    if (given->bindir && !text_copy(config->bindir, PATH_SIZE, given->bindir))
        return err_set(err, ERR_USAGE, "the value of --pg_bindir is too long");
    if (given->replication_user && !text_copy(config->replication_user, NAME_SIZE, given->replication_user))
        return err_set(err, ERR_USAGE, "the value of --replication-user is too long");
    if (given->replication_user && strcmp(given->replication_user, settings->replication_user) != 0)
        say(SAY_HINT, "set replication_user in '%s' too, so that the standby also streams as this user",
            call->cli->config_path);
    clone_options_take(options, config);
    (void)snprintf(options->slot, sizeof options->slot, "repmgr_slot_%d", (int)settings->node_id);
    (void)stale_programs_mark(settings->state_directory, options->mark, NULL); /* no mark: raftmgrd never ran here */
    (void)snprintf(call->suffix, sizeof call->suffix, "%lld", (long long)time(NULL));
    options->fast_checkpoint = given->fast_checkpoint;
    if (given->superuser && !text_copy(options->superuser, NAME_SIZE, given->superuser))
        return err_set(err, ERR_USAGE, "the value of --superuser is too long");
    int failed = clone_options_read_places(call, err);
    if (!failed)
        failed = clone_call_read_origin(call, err);
    if (!failed)
        failed = clone_options_read_method(call, err);
    if (!failed)
        failed = clone_options_read_delay(call, err);
    if (failed)
        return failed;
    clone_places_init(&call->places, config->data_directory, options->how.waldir);
    call->places.moves_foreign = call->cli->options.set_aside_foreign;
    call->places.forgets_mounts = call->cli->options.forget_mounts;
    return call->offline || call->foreign ? 0 : clone_options_make_source(call, err);
}
