/*
 * init.c - rmctl init: makes this host ready for a cluster, and writes its raftmgr.conf.
 *
 * It finds out what it can, and asks for the rest. First it looks and asks, then it changes. It may be interrupted and
 * run again: raftmgr.conf comes last, and a host that has one is refused.
 */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/rand.h"
#include "cli/command.h"
#include "cli/host/debian.h"
#include "cli/host/system.h"
#include "cli/say.h"
#include "cli/setup/host_address.h"
#include "cli/setup/invitation.h"
#include "pg/actions/prepare.h"
#include "pg/files/fence_module.h"

#define CONFIG_DIRECTORY "/etc/raftmgr"
#define CONFIG_FILE CONFIG_DIRECTORY "/raftmgr.conf"
#define SECRET_FILE CONFIG_DIRECTORY "/secret"
#define PASSFILE CONFIG_DIRECTORY "/pgpass"
#define PASSFILE_START "*:*:*:" PREPARE_ROLE ":"
#define CONFIG_BYTES_MAX 16384
#define PORT_DEFAULT 5432

struct init {
    struct cli *cli;
    struct system_user owner; /* of PostgreSQL and of the daemon */
    struct debian_server server;
    struct prepare_facts facts;   /* of the server, if it runs */
    struct invitation invitation; /* the founder has only user and dbname */
    char address[ADDRESS_SIZE];   /* of this host, as the other hosts see it */
    char node_name[NAME_SIZE];
    int32_t node_id;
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

static int init_refuse_early(struct cli *cli, struct err *err)
{
    if (geteuid() != 0)
        return err_set(err, ERR_REFUSED, "run this command as root: it prepares this host, and PostgreSQL on it");
    if (!file_exists(CONFIG_FILE))
        return 0;
    (void)snprintf(cli->hint, sizeof cli->hint, "edit the file, or move it away to begin again");
    return err_set(err, ERR_REFUSED, "this host has a '%s' already", CONFIG_FILE);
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
        return err_set(err, ERR_USAGE, "this host has no address that other hosts could use: name one with --address");
    host[strcspn(host, ".")] = '\0';
    if (!text_copy(init->node_name, sizeof init->node_name, options->node_name ? options->node_name : host))
        return err_set(err, ERR_USAGE, "the name of a node has at most %d bytes: name another with --node-name",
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
    return init->node_id > 0 ? 0 : err_set(err, ERR_USAGE, "name the number of this node with --node-id");
}

static int init_find_witness_user(struct init *init, struct err *err)
{
    int failed = system_find_user("postgres", &init->owner, err);

    if (failed)
        (void)text_copy(init->cli->hint, sizeof init->cli->hint,
                        "raftmgrd runs as this user. After \"make install\", \"systemd-sysusers\" makes it; so does "
                        "\"useradd --system --user-group postgres\"");
    return failed;
}

static int init_find_server(struct init *init, struct err *err)
{
    const struct options *options = &init->cli->options;

    if (options->witness)
        return init_find_witness_user(init, err);
    int failed = debian_find_server(options->pgdata, &init->server, err);
    if (failed == -(int)ERR_NOT_FOUND)
        (void)snprintf(init->cli->hint, sizeof init->cli->hint,
                       "on Debian, install the package postgresql; elsewhere, write %s by hand: raftmgr.conf(5). For a "
                       "witness, use --witness",
                       CONFIG_FILE);
    return failed ? failed : system_find_user(init->server.owner, &init->owner, err);
}

static int init_take_invitation(struct init *init, struct err *err)
{
    (void)text_copy(init->invitation.user, NAME_SIZE, PREPARE_ROLE);
    (void)text_copy(init->invitation.dbname, NAME_SIZE, PREPARE_ROLE);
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
    if (isatty(STDIN_FILENO) && init_ask("Go on? (yes/no)", answer, sizeof answer) && !strcmp(answer, "yes"))
        return 0;
    (void)snprintf(init->cli->hint, sizeof init->cli->hint, "--force goes on all the same");
    return err_set(err, ERR_REFUSED, "nothing was changed");
}

static const char *init_superuser(const struct init *init)
{
    return init->cli->options.superuser ? init->cli->options.superuser : init->owner.name;
}

static int init_look_at_server(struct init *init, struct err *err)
{
    bool joins = init->cli->options.join;

    if (init->server.runs) {
        int failed = prepare_read(init->server.port, init_superuser(init), &init->facts, err);
        if (failed)
            return failed;
    } else if (!joins) {
        (void)snprintf(init->cli->hint, sizeof init->cli->hint, "start it: pg_ctlcluster %s %s start",
                       init->server.version, init->server.name);
        return err_set(err, ERR_REFUSED, "PostgreSQL does not run: its data becomes the cluster's");
    }
    if (!joins && init->facts.is_standby)
        return err_set(err, ERR_REFUSED, "PostgreSQL is a standby here: begin on the host of its primary");
    if (!joins && init->facts.has_role && !file_exists(PASSFILE))
        return err_set(err, ERR_REFUSED,
                       "PostgreSQL has a role " PREPARE_ROLE " already: put its password into " PASSFILE
                       ", owned by %s and with mode 0600, in a line " PASSFILE_START "PASSWORD",
                       init->owner.name);
    if (joins && (init->facts.clients || init->facts.databases))
        return init_confirm(init, "it will be stopped, and replaced by a copy of the primary", err);
    if (!joins && init->facts.needs_restart && init->facts.clients)
        return init_confirm(init, "it has to be restarted once, for settings that the cluster needs", err);
    return 0;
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

/* As in packaging/raftmgr.tmpfiles, which a package has put into effect. */
static int init_make_directories(const struct init *init, struct err *err)
{
    static const struct {
        const char *path;
        mode_t mode;
    } rows[] = { { CONFIG_DIRECTORY, 0755 }, { "/run/raftmgr", 0755 }, { "/var/lib/raftmgr", 0700 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (mkdir(rows[i].path, rows[i].mode) < 0 ? errno != EEXIST
                                                  : lchown(rows[i].path, init->owner.uid, init->owner.gid) < 0)
            return err_set_errno(err, errno, "could not make '%s'", rows[i].path);
    }
    return 0;
}

/* Returns the password in ret: that of the file, or a new one. */
static int init_make_password(char *ret, size_t size, struct err *err)
{
    AUTO(buf) text = { 0 };
    int failed = 0;

    if (!file_exists(PASSFILE)) {
        int length = snprintf(ret, size, PASSFILE_START "%016" PRIx64 "%016" PRIx64 "%016" PRIx64 "\n", rand_identity(),
                              rand_identity(), rand_identity());
        failed = init_tell_file(file_replace(PASSFILE, ret, (size_t)length, 0600, err), "a new password", PASSFILE);
    }
    if (!failed)
        failed = file_read_text(PASSFILE, PASSFILE_BYTES_MAX, &text, err);
    if (failed)
        return failed;
    if (!invitation_find_password((const char *)text.bytes, PASSFILE_START, ret, size))
        return err_set(err, ERR_CONFIG, PASSFILE " has no line " PASSFILE_START "PASSWORD");
    return 0;
}

static int init_write_secrets(const struct init *init, struct err *err)
{
    const struct invitation *invitation = &init->invitation;

    if (!init->cli->options.join)
        return invitation_leaves_secret(SECRET_FILE, false)
                   ? 0
                   : init_tell_file(secret_create(SECRET_FILE, err), "the cluster's secret", SECRET_FILE);
    int failed =
        init_tell_file(file_replace(SECRET_FILE, invitation->secret, strlen(invitation->secret), 0600, err),
                       invitation_ends(invitation->secret) ? "the invitation" : "the cluster's secret", SECRET_FILE);
    if (!failed && !init->cli->options.witness && invitation->passfile[0])
        failed = init_tell_file(file_replace(PASSFILE, invitation->passfile, strlen(invitation->passfile), 0600, err),
                                "the password", PASSFILE);
    return failed;
}

static int init_change_files(const struct init *init, struct err *err)
{
    const struct debian_server *server = &init->server;
    int added = prepare_hba(server->hba_file, init->invitation.dbname, init->invitation.user, err);

    if (added > 0)
        say(SAY_NOTICE,
            "added a rule at the top of '%s': role \"%s\" may log in with its password from the networks of this host",
            server->hba_file, init->invitation.user);
    if (added < 0 || !init->cli->options.join)
        return added < 0 ? added : 0;
    int failed = debian_keep_from_starting(server->config_directory, err);
    if (!failed)
        say(SAY_NOTICE, "Debian does not start this PostgreSQL at a boot any more: see '%s/start.conf'",
            server->config_directory);
    return failed;
}

/* On the first host, Debian starts the server at a boot until "rmctl primary register" has handed it over. */
static int init_change_server(const struct init *init, struct err *err)
{
    const struct debian_server *server = &init->server;
    bool joins = init->cli->options.join;
    char password[PASSFILE_SIZE];

    int failed = joins ? 0 : init_make_password(password, sizeof password, err);
    if (!failed && !joins)
        failed = prepare_server(server->port, init_superuser(init), password, init_tell_sql, err);
    if (!failed && !joins && init->facts.has_role && init->cli->options.superuser)
        failed = prepare_rights(server->port, init_superuser(init), init_tell_sql, err);
    if (!failed)
        failed = init_change_files(init, err);
    if (failed)
        return failed;
    system_act_as_root();
    const char *action = joins ? "stop" : init->facts.needs_restart ? "restart" : "reload";
    if (server->runs)
        failed = debian_control(server, action, err);
    if (!failed && server->runs)
        say(SAY_NOTICE, "ran \"pg_ctlcluster %s %s %s\"", server->version, server->name, action);
    if (!failed)
        failed = system_control("daemon-reload", NULL, err);
    return failed ? failed : system_act_as(&init->owner, err);
}

static void init_put(struct buf *text, const char *name, const char *value)
{
    char quoted[2 * CONNINFO_SIZE];
    size_t used = 0;

    for (const char *at = value; *at && used + 3 < sizeof quoted; at++) {
        if (*at == '\'' || *at == '\\')
            quoted[used++] = *at;
        quoted[used++] = *at;
    }
    quoted[used] = '\0';
    if (!*value)
        return;
    buf_put(text, name, strlen(name));
    buf_put(text, " = '", 4);
    buf_put(text, quoted, used);
    buf_put(text, "'\n", 2);
}

static int init_find_module(const struct init *init, struct err *err)
{
    char path[PATH_SIZE];

    return fence_module_find((unsigned)strtoul(init->server.version, NULL, 10), path, err);
}

static void init_make_config(const struct init *init, struct buf *text)
{
    static const char heading[] = "# Written by rmctl init. raftmgr.conf(5) describes all settings.\n";
    const struct invitation *invitation = &init->invitation;
    char conninfo[CONNINFO_SIZE];
    char address[ADDRESS_SIZE + 8];
    char number[32];
    char port[32] = "";

    if (init->server.port != PORT_DEFAULT)
        (void)snprintf(port, sizeof port, " port=%d", init->server.port);
    (void)snprintf(conninfo, sizeof conninfo, "host=%s%s user=%s dbname=%s connect_timeout=2", init->address, port,
                   invitation->user, invitation->dbname);
    (void)snprintf(number, sizeof number, "%" PRId32, init->node_id);
    buf_put(text, heading, strlen(heading));
    init_put(text, "node_id", number);
    init_put(text, "node_name", init->node_name);
    if (init->cli->options.witness) {
        init_put(text, "node_kind", "witness");
    } else {
        init_put(text, "conninfo", conninfo);
        init_put(text, "passfile", invitation->join[0] && !invitation->passfile[0] ? "" : PASSFILE);
        init_put(text, "data_directory", init->server.data_directory);
        init_put(text, "config_directory", init->server.config_directory);
        init_put(text, "fence_module", init_find_module(init, NULL) == 0 ? "on" : "");
    }
    host_address_for_peers(init->address, address, sizeof address);
    init_put(text, "peer_listen", "*"); /* the default is IPv4 alone, which this host may not have */
    init_put(text, "peer_advertise", address);
    init_put(text, "join", invitation->join);
    init_put(text, "secret_file", SECRET_FILE);
}

/* Names come from options and from the host: raftmgrd has to accept them before anything is changed. */
static int init_check_config(const struct buf *text, struct err *err)
{
    struct settings_reader *reader = calloc(1, sizeof *reader);
    struct settings *settings = calloc(1, sizeof *settings);

    int failed = reader && settings && !text->failed ? 0 : err_set(err, ERR_MEMORY, "out of memory");
    if (!failed) {
        settings_begin(reader, settings);
        failed = ini_parse((const char *)text->bytes, text->length, CONFIG_FILE, settings_accept, reader, err);
    }
    if (!failed)
        failed = settings_finish(reader, err);
    free(reader);
    free(settings);
    return failed;
}

static void init_say_next(const struct init *init)
{
    const struct options *options = &init->cli->options;
    char command[INVITED_COMMAND_SIZE];
    const char *force = init->invitation.replaces ? " --force" : "";
    struct err absent = { 0 };

    system_act_as_root();
    if (!system_can_start_daemon(CONFIG_FILE) || system_control("enable", "raftmgrd", NULL) < 0)
        say(SAY_WARNING, "raftmgrd will not start at a boot: this host has no unit for it");
    else
        say(SAY_NOTICE, "enabled the service raftmgrd, which starts at a boot");
    if (options->join && !options->witness && !init->invitation.passfile[0])
        say(SAY_WARNING, "put the password of role \"%s\" into ~%s/.pgpass, as on the other hosts",
            init->invitation.user, init->owner.name);
    if (!options->witness && init_find_module(init, &absent) < 0)
        say(SAY_NOTICE, "PostgreSQL will run without the fence module: %s", absent.text);
    say(SAY_NOTICE, "this host is ready as node \"%s\" (ID: %d), at the address %s", init->node_name,
        (int)init->node_id, init->address);
    if (options->witness)
        say(SAY_HINT, "next: \"rmctl witness register%s\"", force);
    else if (options->join)
        say(SAY_HINT, "next: \"%s\", then \"rmctl standby register%s\"",
            invitation_clone_command(&init->invitation, command), force);
    else
        say(SAY_HINT, "next: \"rmctl primary register\"");
}

int run_init(struct cli *cli, struct err *err)
{
    struct init *init = calloc(1, sizeof *init);
    AUTO(buf) config;

    buf_init(&config, CONFIG_BYTES_MAX);
    if (!init)
        return err_set(err, ERR_MEMORY, "out of memory");
    init->cli = cli;
    int failed = init_refuse_early(cli, err);
    if (!failed)
        failed = init_find_names(init, err);
    if (!failed)
        failed = init_find_server(init, err);
    if (!failed)
        failed = init_take_invitation(init, err);
    if (!failed)
        init_make_config(init, &config);
    if (!failed)
        failed = init_check_config(&config, err);
    if (!failed)
        failed = init_make_directories(init, err);
    if (!failed)
        failed = system_act_as(&init->owner, err);
    if (!failed && !cli->options.witness)
        failed = init_look_at_server(init, err);
    if (!failed)
        failed = init_write_secrets(init, err);
    if (!failed && !cli->options.witness)
        failed = init_change_server(init, err);
    if (!failed)
        failed = init_tell_file(file_replace(CONFIG_FILE, config.bytes, config.length, 0644, err), "the configuration",
                                CONFIG_FILE);
    if (!failed)
        init_say_next(init);
    explicit_bzero(init, sizeof *init);
    free(init);
    return failed;
}
