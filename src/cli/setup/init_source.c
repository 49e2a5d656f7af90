/* init_source.c - see init_source.h. */
#include "cli/setup/init_source.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/host_cluster.h"
#include "base/rand.h"
#include "base/shell.h"
#include "cli/say.h"
#include "pg/actions/prepare.h"
#include "pg/actions/prepare_source.h"
#include "pg/clone/clone_follower.h"
#include "pg/connections/source_hosts.h"

#define SCRIPT_FILE "source.sql"
#define SCRIPT_BYTES_MAX 65536

static struct path init_source_rule(const struct init_source *source)
{
    const char *address = source->address;
    const char *mask = strchr(address, ':') ? "/128" : "/32";

    return text_of("host %s,replication %s %s%s scram-sha-256", source->login->dbname, source->login->user, address,
                   conninfo_is_numeric(address) ? mask : "");
}

static void init_source_put_password(struct invitation *login, const char *password)
{
    (void)text_print(login->passfile, sizeof login->passfile, "*:*:*:%s:", login->user);
    for (const char *at = password; *at; at++)
        text_add(login->passfile, sizeof login->passfile, strchr(":\\", *at) ? "\\" : "", "%c", *at);
    (void)text_append(login->passfile, sizeof login->passfile, "\n");
}

/* A repeated init keeps the role of the first, which may exist at the source by now. */
static int init_source_make_role(struct init_source *source, struct err *err)
{
    struct invitation *login = source->login;
    char password[NAME_SIZE];
    char earlier[TEXT_SIZE];

    if (file_read_start(AT_FDCWD, host_cluster_file(source->cli->cluster, "pgpass").text, earlier, sizeof earlier) <=
            0 ||
        sscanf(earlier, "*:*:*:" PREPARE_FOLLOWER "%16[a-z0-9]:%48[a-f0-9]", source->tag, password) != 2)
        (void)snprintf(password, sizeof password, "%016" PRIx64 "%016" PRIx64 "%016" PRIx64, rand_identity(),
                       rand_identity(), rand_identity());
    (void)text_print(login->user, sizeof login->user, PREPARE_FOLLOWER "%s", source->tag);
    (void)text_copy(login->dbname, sizeof login->dbname, login->user);
    init_source_put_password(login, password);
    return prepare_source_role(login->user, password, source->server->major, &source->script, err);
}

static int init_source_take_role(struct init_source *source, const struct conninfo_facts *given, struct err *err)
{
    struct invitation *login = source->login;
    const char *usual = strcmp(given->user, PREPARE_ROLE) == 0 ? PREPARE_ROLE : "postgres";
    struct pg_config config = { 0 };
    struct clone_origin origin = { 0 };

    (void)text_copy(login->user, sizeof login->user, given->user);
    (void)text_copy(login->dbname, sizeof login->dbname, given->dbname[0] ? given->dbname : usual);
    if (!prepare_is_plain(login->user) || !prepare_is_plain(login->dbname) || !text_is_line(given->password))
        return err_set(err, ERR_USAGE, "the user and the database may have only letters, digits, \"_\" and \"-\"");
    (void)text_print(config.conninfo, sizeof config.conninfo, "user=%s dbname=%s", login->user, login->dbname);
    (void)text_copy(config.passfile, sizeof config.passfile, host_cluster_file(source->cli->cluster, "pgpass").text);
    if (given->password[0])
        init_source_put_password(login, given->password);
    else if (!file_exists(config.passfile))
        return err_set(err, ERR_USAGE,
                       "add the password of role \"%s\" to --source, or put it into '%s'. Without a user, "
                       "the cluster gets a role of its own",
                       login->user, config.passfile);
    int failed = clone_follower_ask_source(&config, source->cli->options.source, &origin, err);
    if (failed && strstr(err->text, "pg_hba.conf"))
        (void)text_print(source->cli->hint, HINT_SIZE,
                         "nothing was changed. The source's pg_hba.conf needs a rule such as: %s",
                         init_source_rule(source).text);
    else if (failed)
        (void)text_copy(source->cli->hint, HINT_SIZE, "nothing was changed");
    if (!failed && origin.look.major != source->server->major)
        failed = err_set(err, ERR_REFUSED,
                         "the source runs PostgreSQL %" PRIu32 ", and this host has major version %u: "
                         "install the source's version, and name its programs with --bindir",
                         origin.look.major, source->server->major);
    prepare_source_rights(&origin.rights, &source->script);
    return failed;
}

/* init stops this host's server, and the clone replaces its data. */
static int init_source_check_apart(const struct init_source *source, struct err *err)
{
    char name[ADDRESS_SIZE] = "";
    const char *const own[] = { source->address, name,  "localhost",
                                "127.0.0.1",     "::1", source->server->postmaster.socket_directory };

    (void)gethostname(name, sizeof name - 1);
    for (size_t i = 0; i < ARRAY_LEN(own) && source->server->runs; i++)
        if (clone_follower_names_source(text_of("host='%s' port=%d", own[i], source->server->port).text,
                                        source->conninfo))
            return err_set(err, ERR_REFUSED,
                           "the source is this host's own server, which would be stopped: use another "
                           "host, or name a new directory with --pgdata");
    return 0;
}

/* The role does not exist yet, so a refused login is the best answer that the source can give. */
static int init_source_check_address(const struct init_source *source, struct err *err)
{
    AUTO(source_hosts) hosts = { 0 };

    int failed = source_hosts_split(&hosts, source->conninfo, text_of("user=%s", source->login->user).text, err);
    if (failed)
        return failed;
    const struct source_look *look = &source_hosts_ask(&hosts, "", "", 0)->look;
    if (look->answer != ANSWER_NONE)
        return 0;
    (void)text_copy(source->cli->hint, HINT_SIZE,
                    "nothing was changed. Check the address, the firewall, and listen_addresses at the source");
    return err_set(err, ERR_DB_CONN, "could not reach the source: %s", look->error);
}

/* Everybody may read raftmgr.conf, so the password is left out. The role and the database are those of conninfo. */
static int init_source_read(struct init_source *source, struct conninfo_facts *ret_given, struct err *err)
{
    static const struct conninfo_pair left_out[] = { { "password", NULL }, { "user", NULL }, { "dbname", NULL } };
    const char *conninfo = source->cli->options.source;
    AUTO(buf) text = { .max = CONNINFO_SIZE - 1 };

    if (conninfo_read(conninfo, ret_given, NULL) < 0 || !(ret_given->host[0] || ret_given->hostaddr[0]) ||
        conninfo_change(conninfo, left_out, ARRAY_LEN(left_out), &text, NULL) < 0)
        return err_set(err, ERR_USAGE, "--source needs a connection string with a host, such as \"host=db1,db2\"");
    if (ret_given->password[0] && !ret_given->user[0])
        return err_set(err, ERR_USAGE, "--source has a password, but no user");
    (void)snprintf(source->conninfo, sizeof source->conninfo, "%.*s", (int)text.length, (const char *)text.bytes);
    return init_source_check_apart(source, err);
}

int init_source_look(struct init_source *source, struct err *err)
{
    const struct options *options = &source->cli->options;
    struct conninfo_facts given = { 0 };

    if (options->join || options->witness || (options->source && options->archive))
        return err_set(err, ERR_USAGE,
                       "give either --source or --archive, and only on the first host: the others use --join");
    if (options->archive && !(strstr(options->archive, "%f") && strstr(options->archive, "%p")))
        return err_set(err, ERR_USAGE, "--archive needs a restore_command, with %%f and %%p");
    if (options->archive && source->server->major < SOURCE_ARCHIVE_MAJOR)
        return err_set(err, ERR_REFUSED, "following an archive needs PostgreSQL %d or later", SOURCE_ARCHIVE_MAJOR);
    buf_init(&source->script, SCRIPT_BYTES_MAX);
    (void)snprintf(source->tag, sizeof source->tag, "%08" PRIx32, (uint32_t)rand_identity());
    int failed = options->source ? init_source_read(source, &given, err) : 0;
    if (!failed)
        failed = given.user[0] ? init_source_take_role(source, &given, err) : init_source_make_role(source, err);
    return failed || !options->source || given.user[0] ? failed : init_source_check_address(source, err);
}

int init_source_write(const struct init_source *source, struct err *err)
{
    if (source->script.failed)
        return err_set(err, ERR_MEMORY, "out of memory");
    if (source->script.length == 0)
        return 0;
    return file_replace(host_cluster_file(source->cli->cluster, SCRIPT_FILE).text, source->script.bytes,
                        source->script.length, 0600, err);
}

void init_source_tell(const struct init_source *source, int32_t node_id)
{
    if (source->script.length > 0) {
        (void)fwrite(source->script.bytes, 1, source->script.length, stdout);
        (void)fflush(stdout);
        say(SAY_HINT, "run this SQL with psql, as a superuser on the source's primary. It is also in '%s'",
            host_cluster_file(source->cli->cluster, SCRIPT_FILE).text);
    }
    if (!source->conninfo[0]) {
        say(SAY_HINT, "then back the source up. Restore that backup into '%s', or set clone_command",
            source->server->data_directory);
        say_advice(
            SAY_HINT,
            advice_here("rmctl standby clone --force --archive %s", shell_word(source->cli->options.archive).text),
            "next, run");
        return;
    }
    say(SAY_HINT,
        "on all servers of the source, pg_hba.conf needs such a rule for each data node of this cluster. "
        "A host name works there only with reverse DNS; otherwise write the nodes' network:\n    %s",
        init_source_rule(source).text);
    say(SAY_HINT,
        "Patroni drops slots that it does not know. If it manages the source, declare one for each data node's "
        "ID:\n    patronictl edit-config --set slots.%s.type=physical",
        source_slot(source->tag, node_id).text);
    say_advice(SAY_HINT, advice_here("rmctl standby clone --force"),
               "next, copy the source, and then use \"rmctl cluster follow\". To copy it, run");
}
