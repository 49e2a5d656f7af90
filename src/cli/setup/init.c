/*
 * init.c - rmctl init: makes this host ready for a cluster, and writes its raftmgr.conf.
 *
 * It finds out what it can, and asks for the rest. First it looks and asks, then it changes. It may be interrupted and
 * run again: raftmgr.conf comes last, and a host that has one is refused.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"
#include "cli/choice.h"
#include "cli/command.h"
#include "cli/host/neighbours.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/host_address.h"
#include "cli/setup/init_checksums.h"
#include "cli/setup/init_host.h"
#include "cli/setup/init_source.h"
#include "cli/setup/invitation.h"
#include "cli/setup/virtual_machine.h"
#include "pg/actions/prepare.h"
#include "pg/files/fence_module.h"
#include "pg/files/settings_text.h"

#define LOCK_FILE "/run/raftmgr.init.lock"
#define CONFIG_BYTES_MAX 16384
#define PORT_DEFAULT 5432
#define PORT_MIN 1024 /* lower ones are for root */

struct init {
    struct cli *cli;
    struct path config_file, secret_file, passfile;
    struct path pgdata, bindir;   /* of the options, made absolute; links stay */
    struct host_server server;    /* a witness has only the owner */
    struct prepare_facts facts;   /* of the server, if it runs */
    struct invitation invitation; /* the founder has only user and dbname */
    struct init_source source;    /* has a tag on the first host of a standby cluster */
    char address[ADDRESS_SIZE];   /* of this host, as the other hosts see it */
    char node_name[NAME_SIZE];
    int32_t node_id;
    int port, peer_port;
    bool enables_checksums;
};

/* -- looking and asking ------------------------------------------------------------------------------------------- */

/* Reads a line from standard input; on a terminal, prints the question first. False: there is no answer. */
static bool init_ask(const char *question, char *answer, size_t size)
{
    if (isatty(STDIN_FILENO))
        fprintf(stderr, "%s: ", question);
    if (!fgets(answer, (int)size, stdin))
        return false;
    answer[strcspn(answer, "\r\n")] = '\0';
    return answer[0] != '\0';
}

static int init_read_options(struct init *init, struct err *err)
{
    struct options *options = &init->cli->options;
    const char *bindir = options->new_bindir ? options->new_bindir : options->bindir;
    char *end = NULL;
    long port = options->port ? strtol(options->port, &end, 10) : PORT_DEFAULT;

    if ((end && *end) || port < PORT_MIN || port > UINT16_MAX || options->peer_port > UINT16_MAX ||
        (options->peer_port && options->peer_port < PORT_MIN))
        return err_set(err, ERR_USAGE, "a port is a number from %d to %d", PORT_MIN, UINT16_MAX);
    if ((options->pgdata && !options->pgdata[0]) || (bindir && !bindir[0]))
        return err_set(err, ERR_USAGE, "--pgdata and --bindir each need a directory");
    if (options->witness && (options->port || options->new_bindir))
        return err_set(err, ERR_USAGE,
                       "a witness has no PostgreSQL: --port and --bindir are not for it. See --peer-port");
    if (options->data_checksums && options->no_data_checksums)
        return err_set(err, ERR_USAGE, "only one of --data-checksums and --no-data-checksums can be used");
    if ((options->data_checksums || options->no_data_checksums) && (options->witness || servers_get_clone(init->cli)))
        return err_set(err, ERR_USAGE, "data checksums are chosen on the first host, and its clones inherit them");
    if (options->pgdata) {
        init->pgdata = path_in(system_real_path(".").text, options->pgdata);
        options->pgdata = init->pgdata.text;
    }
    if (bindir) { /* a link stays: it may lead to a later minor version one day */
        init->bindir = bindir[0] == '/' ? path_of("%s", bindir) : system_real_path(bindir);
        options->new_bindir = init->bindir.text;
    }
    init->config_file = host_cluster_config(init->cli->cluster);
    init->secret_file = host_cluster_file(init->cli->cluster, "secret");
    init->passfile = host_cluster_file(init->cli->cluster, "pgpass");
    return 0;
}

/* The lock lasts until this process ends. Two calls at once would take the same port or server. */
static int init_begin(struct init *init, struct err *err)
{
    struct cli *cli = init->cli;

    if (geteuid() != 0)
        return err_set(err, ERR_REFUSED, "run this command as root: it prepares this host, and PostgreSQL on it");
    (void)umask(022);
    int lock = open(LOCK_FILE, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (lock >= 0 && flock(lock, LOCK_EX | LOCK_NB) < 0)
        say(SAY_INFO, "waiting for another rmctl init on this host");
    if (lock < 0 || flock(lock, LOCK_EX) < 0 || chdir("/") < 0)
        return err_set_errno(err, errno, "could not lock '" LOCK_FILE "'");
    if (!host_cluster_is_named(cli->cluster))
        choice_follow_config(cli, init->config_file.text);
    if (!file_exists(init->config_file.text))
        return 0;
    (void)text_copy(cli->hint, sizeof cli->hint,
                    "edit the file, or move it away to begin again. --cluster with a new name adds a further cluster");
    return err_set(err, ERR_REFUSED, "this host has a '%s' already", init->config_file.text);
}

/* The number is the one at the end of the host's name, as in "db2". */
static int init_find_names(struct init *init, struct err *err)
{
    const struct options *options = &init->cli->options;
    char host[ADDRESS_SIZE] = "";
    char answer[16];
    const char *address = options->address;

    (void)gethostname(host, sizeof host - 1);
    if (address && host_address_read(address, init->address, sizeof init->address, err) < 0)
        return -(int)ERR_USAGE;
    if (!address && !host_address_find(host, init->address, sizeof init->address))
        return err_set(err, ERR_USAGE,
                       "this host has no address that other hosts could use: specify one with --address");
    host[strcspn(host, ".")] = '\0';
    if (!text_copy(init->node_name, sizeof init->node_name, options->node_name ? options->node_name : host))
        return err_set(err, ERR_USAGE, "the name of a node has at most %d bytes: specify another with --node-name",
                       NAME_SIZE - 1);
    size_t length = strlen(host);
    while (length > 0 && host[length - 1] >= '0' && host[length - 1] <= '9')
        length--;
    init->node_id = options->node_id ? options->node_id : (int32_t)strtol(host + length, NULL, 10);
    if (init->node_id <= 0 && !options->join)
        init->node_id = 1;
    if (init->node_id <= 0 && isatty(STDIN_FILENO) &&
        init_ask("Number of this node, unique in the cluster", answer, sizeof answer))
        init->node_id = (int32_t)strtol(answer, NULL, 10);
    return init->node_id > 0 ? 0 : err_set(err, ERR_USAGE, "specify the number of this node with --node-id");
}

static int init_find_witness_user(struct init *init, struct err *err)
{
    const char *name = init->cli->options.owner;
    int failed = system_find_user(name ? name : "postgres", &init->server.owner, err);

    if (failed && !name)
        (void)text_copy(init->cli->hint, sizeof init->cli->hint,
                        "raftmgrd runs as this user. After \"make install\", \"systemd-sysusers\" makes it; so does "
                        "\"useradd --system --user-group postgres\"");
    return failed;
}

static int init_find_server(struct init *init, struct err *err)
{
    int failed =
        init->cli->options.witness ? init_find_witness_user(init, err) : servers_find(init->cli, &init->server, err);

    if (!failed && init->server.owner.uid == 0)
        return err_set(err, ERR_USAGE, "raftmgrd does not run as root");
    if (failed)
        return failed;
    rights_pin(init->config_file.text, &init->server);
    rights_drop(init->server.owner.uid);
    return init->cli->options.witness ? 0 : servers_ask_programs(init->cli, &init->server, err);
}

/* A clone gets the port of conninfo, so a host that joins is free to choose. */
static int init_choose_server_port(struct init *init, struct err *err)
{
    const struct cli *cli = init->cli;
    const struct host_server *server = &init->server;
    bool has_port = server->runs || server->is_debian;

    init->port = cli->options.port ? (int)strtol(cli->options.port, NULL, 10) : server->port;
    if (cli->options.witness)
        return 0;
    if (has_port && init->port == server->port)
        return neighbours_check_port(cli->cluster, init->port, err);
    if (!servers_get_clone(cli))
        return err_set(err, ERR_USAGE, "PostgreSQL has port %d, which --port does not change", server->port);
    if (cli->options.port)
        return neighbours_check_free_port(cli->cluster, init->port, err);
    int wish = server->port ? server->port : (int)strtol(init->invitation.port, NULL, 10);
    init->port = neighbours_find_port(cli->cluster, wish, PORT_DEFAULT, err);
    return init->port < 0 ? init->port : 0;
}

/* One port for all members makes rules for a firewall simple. The usual one is kept for the default cluster. */
static int init_choose_peer_port(struct init *init, struct err *err)
{
    const struct cli *cli = init->cli;
    int wish = host_cluster_is_named(cli->cluster) ? neighbours_port_of(init->invitation.join) : PEER_PORT_DEFAULT;

    init->peer_port = cli->options.peer_port ? cli->options.peer_port
                                             : neighbours_find_port(cli->cluster, wish, PEER_PORT_DEFAULT + 1, err);
    if (init->peer_port == init->port)
        return err_set(err, ERR_REFUSED, "PostgreSQL has port %d: specify another with --peer-port", init->port);
    return init->peer_port < 0 ? init->peer_port : neighbours_check_free_port(cli->cluster, init->peer_port, err);
}

static int init_take_invitation(struct init *init, struct err *err)
{
    (void)text_copy(init->invitation.user, NAME_SIZE, PREPARE_ROLE);
    (void)text_copy(init->invitation.dbname, NAME_SIZE, PREPARE_ROLE);
    init->source = (struct init_source){ init->cli, &init->server, init->address, .login = &init->invitation };
    if (init->cli->options.source || init->cli->options.archive)
        return init_source_look(&init->source, err);
    if (!init->cli->options.join)
        return 0;
    int failed = invitation_ask(&init->invitation, err);
    return failed
               ? failed
               : invitation_redeem(&init->invitation, init->node_id, init->node_name, !init->cli->options.witness, err);
}

/* An operator has to agree to what disturbs users: on a terminal, or by --force. */
static int init_confirm(struct init *init, const char *consequence, struct err *err)
{
    char answer[16];

    if (init->cli->options.force)
        return 0;
    say(SAY_WARNING, "the PostgreSQL server of this host is in use: it has %u clients and %u databases of its users",
        init->facts.clients, init->facts.databases);
    say(SAY_DETAIL, "%s", consequence);
    if (isatty(STDIN_FILENO) && init_ask("Continue? (yes/no)", answer, sizeof answer) && !strcmp(answer, "yes"))
        return 0;
    (void)snprintf(init->cli->hint, sizeof init->cli->hint, "--force continues anyway");
    return err_set(err, ERR_REFUSED, "nothing was changed");
}

static const char *init_superuser(const struct init *init)
{
    return init->cli->options.superuser ? init->cli->options.superuser : init->server.owner.name;
}

/* Root's environment must not lead to another server. Only one that Debian does not know is asked for its places. */
static int init_ask_server(struct init *init, struct err *err)
{
    struct host_server *server = &init->server;
    const char *socket = server->postmaster.socket_directory;
    const char *address = server->postmaster.listen_address;

    (void)unsetenv("PGSERVICE");
    (void)unsetenv("PGHOSTADDR");
    (void)setenv("PGHOST", socket[0] ? socket : address[0] == '*' ? "localhost" : address, 1);
    int failed = prepare_read(server->port, init_superuser(init), &init->facts, err);
    if (failed == -(int)ERR_DB_CONN)
        (void)text_print(
            init->cli->hint, HINT_SIZE,
            "user %s has to log in as a superuser: --superuser names the role, and PGPASSWORD its password",
            server->owner.name);
    if (failed)
        return failed;
    if (!file_is_same(init->facts.data_directory, server->data_directory))
        return err_set(err, ERR_REFUSED, "the server that answers is that of '%s'", init->facts.data_directory);
    if (server->is_debian)
        return 0;
    const struct path directory = path_parent(init->facts.config_file);
    const char *name = path_name(init->facts.config_file);
    if (strcmp(name, "postgresql.conf") != 0 && strncmp(name, "raftmgr.", strlen("raftmgr.")) != 0)
        return err_set(err, ERR_REFUSED, "PostgreSQL runs with '%s': that file must be named postgresql.conf",
                       init->facts.config_file);
    if (!file_is_same(directory.text, server->data_directory))
        (void)text_copy(server->config_directory, sizeof server->config_directory, directory.text);
    return 0;
}

static int init_look_at_server(struct init *init, struct err *err)
{
    bool joins = servers_get_clone(init->cli);

    if (init->server.runs) {
        int failed = init_ask_server(init, err);
        if (failed)
            return failed;
    } else if (!joins) {
        cli_advise(init->cli, servers_advise_start(&init->server), "to start it, run");
        return err_set(err, ERR_REFUSED, "PostgreSQL does not run: its data becomes the cluster's");
    }
    if (!joins && init->facts.is_standby)
        return err_set(err, ERR_REFUSED, "PostgreSQL is a standby here: begin on the host of its primary");
    if (!joins && init->facts.has_role && !file_exists(init->passfile.text))
        return err_set(err, ERR_REFUSED,
                       "PostgreSQL has a role " PREPARE_ROLE
                       " already: put its password into %s, owned by %s and with mode 0600, in a line " PASSFILE_START
                       "PASSWORD",
                       init->passfile.text, init->server.owner.name);
    if (joins && (init->facts.clients || init->facts.databases))
        return init_confirm(init, "it will be stopped, and replaced by a copy of the primary", err);
    if (joins)
        return 0;
    int failed = init_checksums_choose(init->cli, &init->server, &init->facts, &init->enables_checksums, err);
    if (failed || !init->facts.clients)
        return failed;
    if (init->enables_checksums)
        return init_confirm(init, "it has to be stopped once, to turn on data checksums", err);
    return init->facts.needs_restart
               ? init_confirm(init, "it has to be restarted once, for settings that the cluster needs", err)
               : 0;
}

/* -- changing ----------------------------------------------------------------------------------------------------- */

/* Each change is told at once: the command may fail after it. */
static void init_tell_sql(const char *change)
{
    say(SAY_NOTICE, "changed in PostgreSQL: %s", change);
}

static int init_tell_file(int failed, const char *what, const char *path)
{
    if (!failed)
        say(SAY_NOTICE, "wrote %s: '%s'", what, path);
    return failed;
}

static int init_write_secrets(const struct init *init, struct err *err)
{
    const struct invitation *invitation = &init->invitation;
    int failed = init_source_write(&init->source, err);

    if (!failed && !init->cli->options.join && !invitation_leaves_secret(init->secret_file.text, false))
        failed =
            init_tell_file(secret_create(init->secret_file.text, err), "the cluster's secret", init->secret_file.text);
    if (!failed && init->cli->options.join)
        failed = init_tell_file(
            file_replace(init->secret_file.text, invitation->secret, strlen(invitation->secret), 0600, err),
            invitation_ends(invitation->secret) ? "the invitation" : "the cluster's secret", init->secret_file.text);
    if (!failed && !init->cli->options.witness && invitation->passfile[0])
        failed = init_tell_file(
            file_replace(init->passfile.text, invitation->passfile, strlen(invitation->passfile), 0600, err),
            "the password", init->passfile.text);
    return failed;
}

static int init_change_files(const struct init *init, struct err *err)
{
    const struct host_server *server = &init->server;
    const char *hba_file = server->is_debian ? server->debian.hba_file : init->facts.hba_file;
    const struct prepare_rule rule = { init->invitation.dbname, init->invitation.user, "scram-sha-256",
                                       init->facts.has_tls };
    int added = !hba_file[0] ? 0 : prepare_hba(hba_file, &rule, err);

    if (added > 0)
        say(SAY_NOTICE,
            "added a rule at the top of '%s': role \"%s\" may log in with its password from the networks of this host",
            hba_file, init->invitation.user);
    if (added < 0 || !servers_get_clone(init->cli) || !server->is_debian)
        return added < 0 ? added : 0;
    int failed = debian_keep_from_starting(server->config_directory, err);
    if (!failed)
        say(SAY_NOTICE, "Debian does not start this PostgreSQL at a boot any more: see '%s/start.conf'",
            server->config_directory);
    return failed;
}

static void init_tell_lost(const char *name)
{
    say(SAY_WARNING, "the empty %s of the server's command line is not kept: set it in postgresql.conf", name);
}

/* On the first host, the system starts the server at a boot until "rmctl primary register" has handed it over. */
static int init_change_server(const struct init *init, struct err *err)
{
    const struct host_server *server = &init->server;
    bool joins = servers_get_clone(init->cli);
    char password[PASSFILE_SIZE];

    int failed = joins ? 0 : init_host_make_password(init->passfile.text, password, err);
    if (!failed && !joins && !server->is_debian)
        failed = prepare_keep_options(server->port, init_superuser(init), init_tell_sql, init_tell_lost, err);
    if (!failed && !joins)
        failed = prepare_server(server->port, init_superuser(init), password, init_tell_sql, err);
    if (!failed && !joins && init->facts.has_role && init->cli->options.superuser)
        failed = prepare_rights(server->port, init_superuser(init), init_tell_sql, err);
    if (!failed)
        failed = init_change_files(init, err);
    if (failed)
        return failed;
    if (joins)
        failed = root_ask(ROOT_INIT_SERVER, ROOT_WORDS_OF("take"), NULL, NULL, err);
    if (!failed && init->enables_checksums)
        failed = init_checksums_enable(server, err);
    else if (!failed && server->runs)
        failed = servers_control(server, joins ? "stop" : init->facts.needs_restart ? "restart" : "reload", err);
    if (!failed && server->is_debian)
        failed = system_control_daemon("daemon-reload", err);
    return failed;
}

static void init_put(struct buf *text, const char *name, const char *value)
{
    if (*value)
        settings_text_put_setting(text, name, value);
}

static int init_find_module(const struct init *init, struct err *err)
{
    char path[PATH_SIZE];

    return fence_module_find(init->server.major, path, err);
}

static void init_make_config(const struct init *init, struct buf *text)
{
    static const char heading[] = "# Written by rmctl init. raftmgr.conf(5) describes all settings.\n";
    const struct invitation *invitation = &init->invitation;
    char conninfo[CONNINFO_SIZE];
    char address[ADDRESS_SIZE + 8];
    char port[32] = "";

    if (init->port != PORT_DEFAULT)
        (void)snprintf(port, sizeof port, " port=%d", init->port);
    (void)snprintf(conninfo, sizeof conninfo, "host=%s%s user=%s dbname=%s connect_timeout=2", init->address, port,
                   invitation->user, invitation->dbname);
    const struct label number = label_of("%" PRId32, init->node_id);
    buf_add(text, heading);
    init_put(text, "node_id", number.text);
    init_put(text, "node_name", init->node_name);
    if (init->cli->options.witness) {
        init_put(text, "node_kind", "witness");
    } else {
        init_put(text, "conninfo", conninfo);
        init_put(text, "passfile", invitation->join[0] && !invitation->passfile[0] ? "" : init->passfile.text);
        init_put(text, "data_directory", init->server.data_directory);
        init_put(text, "config_directory", init->server.config_directory);
        init_put(text, "pg_bindir", init->server.bindir);
    }
    host_address_for_peers(init->address, init->peer_port, address, sizeof address);
    /* The default is IPv4 alone, which this host may not have. */
    init_put(text, "peer_listen", init->peer_port == PEER_PORT_DEFAULT ? "*" : text_of("*:%d", init->peer_port).text);
    init_put(text, "peer_advertise", address);
    init_put(text, "join", invitation->join);
    init_put(text, "source", init->source.conninfo);
    init_put(text, "source_tag", init->source.tag);
    init_put(text, "secret_file", init->secret_file.text);
    if (host_cluster_is_named(init->cli->cluster)) {
        init_put(text, "state_directory", host_cluster_state(init->cli->cluster).text);
        init_put(text, "runtime_directory", host_cluster_runtime(init->cli->cluster).text);
    }
}

/* Names come from options and from the host: raftmgrd has to accept them before anything is changed. */
static int init_check_config(const struct init *init, const struct buf *text, struct err *err)
{
    struct settings_reader *reader = calloc(1, sizeof *reader);
    struct settings *settings = calloc(1, sizeof *settings);

    int failed = reader && settings && !text->failed ? 0 : err_set(err, ERR_MEMORY, "out of memory");
    if (!failed) {
        settings_begin(reader, settings);
        failed =
            ini_parse((const char *)text->bytes, text->length, init->config_file.text, settings_accept, reader, err);
    }
    if (!failed)
        failed = settings_finish(reader, err);
    if (!failed)
        failed = neighbours_check(init->cli->cluster, settings, err);
    free(reader);
    free(settings);
    return failed;
}

static void init_say_next(const struct init *init)
{
    const struct options *options = &init->cli->options;
    char command[INVITED_COMMAND_SIZE];
    const struct path unit = host_cluster_unit(init->cli->cluster, "raftmgrd");
    struct err absent = { 0 };

    if (!system_can_start_daemon(init->config_file.text) || system_control_daemon("enable", NULL) < 0)
        say(SAY_WARNING, "raftmgrd will not start at a boot: this host has no unit for it");
    else
        say(SAY_NOTICE, "enabled the service %s, which starts at a boot", unit.text);
    if (!say_shows_checks())
        say(SAY_NOTICE, "wrote '%s'%s", init->config_file.text,
            options->witness               ? ""
            : servers_get_clone(init->cli) ? ", and prepared pg_hba.conf"
            : init->enables_checksums
                ? ", turned on data checksums, and prepared raftmgr's role, pg_hba.conf and the settings of PostgreSQL"
                : ", and prepared raftmgr's role, pg_hba.conf and the settings of PostgreSQL");
    if (options->join && !options->witness && !init->invitation.passfile[0])
        say(SAY_WARNING, "put the password of role \"%s\" into ~%s/.pgpass, as on the other hosts",
            init->invitation.user, init->server.owner.name);
    if (!options->witness && init_find_module(init, &absent) < 0)
        say(SAY_WARNING, "PostgreSQL will run without the fence module: %s", absent.text);
    if (!options->witness)
        say(SAY_NOTICE, "PostgreSQL %u has its data in '%s', and port %d", init->server.major,
            init->server.data_directory, init->port);
    if (init->peer_port != PEER_PORT_DEFAULT)
        say(SAY_NOTICE, "the other members must reach raftmgrd at port %d", init->peer_port);
    virtual_machine_mention_timeouts(options->witness);
    say(SAY_NOTICE, "this host is ready as node \"%s\" (ID: %d), at the address %s", init->node_name,
        (int)init->node_id, init->address);
    if (options->witness)
        say_advice(SAY_HINT, advice_here("rmctl witness register%s", init->invitation.replaces ? " --force" : ""),
                   "next, run");
    else if (init->source.tag[0])
        init_source_tell(&init->source, init->node_id);
    else if (options->join)
        say_advice(SAY_HINT, advice_here("%s", invitation_clone_command(&init->invitation, command)),
                   "next, copy the data, and then use \"rmctl standby register%s\". To copy it, run",
                   init->invitation.replaces ? " --force" : "");
    else
        say_advice(SAY_HINT, advice_here("rmctl primary register"), "next, run");
}

/* Changes nothing. */
static int init_look(struct init *init, struct buf *config, struct err *err)
{
    int failed = init_read_options(init, err);

    if (!failed)
        failed = init_begin(init, err);
    if (!failed)
        failed = init_find_names(init, err);
    if (!failed)
        failed = init_find_server(init, err);
    if (!failed)
        failed = init_take_invitation(init, err);
    if (!failed && !init->cli->options.witness)
        failed = init_look_at_server(init, err);
    if (!failed)
        failed = init_choose_server_port(init, err);
    if (!failed)
        failed = init_choose_peer_port(init, err);
    if (!failed)
        init_make_config(init, config);
    return failed ? failed : init_check_config(init, config, err);
}

static int init_note_inviter(const struct init *init, struct err *err)
{
    const struct path path = path_of("%s/" INVITED_PORT_FILE, host_cluster_state(init->cli->cluster).text);
    const char *port = init->invitation.port;

    return port[0] ? file_replace(path.text, port, strlen(port), 0600, err) : file_remove(path.text, err);
}

static int init_change(const struct init *init, const struct buf *config, struct err *err)
{
    bool has_data = !init->cli->options.witness;

    int failed = root_ask(ROOT_INIT_HOST, NULL, NULL, NULL, err);
    if (!failed)
        failed = init_write_secrets(init, err);
    if (!failed && has_data)
        failed = init_note_inviter(init, err);
    if (!failed && has_data)
        failed = init_change_server(init, err);
    if (failed)
        return failed;
    return init_tell_file(file_replace(init->config_file.text, config->bytes, config->length, 0644, err),
                          "the configuration", init->config_file.text);
}

int run_init(struct cli *cli, struct err *err)
{
    static struct init init; /* too large for the stack */
    AUTO(buf) config = { .max = CONFIG_BYTES_MAX };

    init.cli = cli;
    int failed = init_look(&init, &config, err);
    say_be_brief(true);
    if (!failed)
        failed = init_change(&init, &config, err);
    say_be_brief(false);
    if (!failed)
        init_say_next(&init);
    buf_release(&init.source.script);
    explicit_bzero(&init, sizeof init);
    return failed;
}
