/* config.c - translates Patroni's configuration into raftmgr.conf. settings.def tells the operator about each key. */
#include "cli/patroni/move.h"

#include "base/memory.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/setup/host_address.h"
#include "core/settings/timeouts.h"
#include "pg/actions/prepare.h"
#include "pg/connections/conninfo.h"
#include "pg/files/settings_text.h"

#define START_TIMEOUT_MAX_S 600

static void config_put(json_t *config, const char *name, const char *value)
{
    if (value[0])
        pick_put_text(config, name, value);
}

static void config_put_number(json_t *config, const char *name, int64_t number, const char *unit)
{
    if (number >= 0)
        config_put(config, name, label_of("%" PRId64 "%s", number, unit).text);
}

/* Patroni resolves a relative path against its working directory. */
static void config_put_path(const struct move *move, json_t *config, const char *name, const char *path)
{
    if (path[0])
        config_put(config, name, path_in(move->record.directory, path).text);
}

/* Returns the pairs as a connection string, with libpq's quotes. One that is too long becomes invalid. */
static struct path config_quote(const struct conninfo_pair *pairs, size_t count)
{
    AUTO(buf) text = { .max = CONNINFO_SIZE };

    if (conninfo_change("", pairs, count, &text, NULL) < 0)
        return (struct path){ "too_long" };
    return text_of("%.*s", (int)text.length, text.length ? (const char *)text.bytes : "");
}

struct path config_encryption(const json_t *login)
{
    struct conninfo_pair pairs[] = { { "sslmode", "" },   { "sslrootcert", "" },    { "sslcrl", "" },
                                     { "sslcrldir", "" }, { "sslnegotiation", "" }, { "channel_binding", "" },
                                     { "gssencmode", "" } };

    for (size_t i = 0; i < ARRAY_LEN(pairs); i++)
        pairs[i].value = pick_text(login, pairs[i].key);
    const struct path text = config_quote(pairs, ARRAY_LEN(pairs));
    return text.text[0] ? text_of(" %s", text.text) : text;
}

/* The host comes from Patroni's store. Without quotes, whoever can write there could add keywords such as sslkey. */
struct path config_conninfo(const struct move *move, const struct plan_member *member)
{
    const struct conninfo_pair host = { "host", member->host };

    return text_of("%s port=%d user=" PREPARE_ROLE " dbname=" PREPARE_ROLE " connect_timeout=2%s",
                   config_quote(&host, 1).text, (int)member->port, move->record.encryption);
}

struct path config_conninfo_of(const struct patroni_login *login, const struct plan_member *member)
{
    const struct conninfo_pair pairs[] = { { "host", member->host },
                                           { "user", pick_text(login->options, "user") },
                                           { "password", pick_text(login->options, "password") },
                                           { "dbname", pick_text(login->options, "dbname") },
                                           { "sslcert", pick_text(login->options, "sslcert") },
                                           { "sslkey", pick_text(login->options, "sslkey") } };

    return text_of("%s port=%d connect_timeout=2%s", config_quote(pairs, ARRAY_LEN(pairs)).text, (int)member->port,
                   config_encryption(login->options).text);
}

static void config_put_node(const struct move *move, json_t *config)
{
    const struct plan_member *self = move_member(move, move->record.name);
    const char *cluster = move->cli->cluster;
    int port = (int)move->record.peer_port;
    char address[ADDRESS_SIZE + 8];

    config_put_number(config, "node_id", self->node_id, "");
    config_put(config, "node_name", move->record.name);
    config_put(config, "location", move->seen.site);
    config_put(config, "conninfo", config_conninfo(move, self).text);
    config_put(config, "passfile", host_cluster_file(cluster, "pgpass").text);
    config_put(config, "data_directory", move->record.data_directory);
    if (!move_is(move->record.config_directory, move->record.data_directory))
        config_put(config, "config_directory", move->record.config_directory);
    config_put(config, "pg_bindir", move->record.bindir);
    host_address_for_peers(self->host, port, address, sizeof address);
    config_put(config, "peer_listen", label_of("*:%d", port).text);
    config_put(config, "peer_advertise", address);
    config_put(config, "join", move->invitation.join);
    config_put(config, "secret_file", host_cluster_file(cluster, "secret").text);
    if (host_cluster_is_named(cluster)) {
        config_put(config, "state_directory", host_cluster_state(cluster).text);
        config_put(config, "runtime_directory", host_cluster_runtime(cluster).text);
    }
}

/* Patroni's default priority is 1 and raftmgr's is 100, so all members get a value as soon as one has the tag. */
static void config_put_tags(const struct move *move, json_t *config)
{
    const json_t *tags = pick(move->seen.config, "tags");
    const struct plan_member *upstream = move_member(move, pick_text(tags, "replicatefrom"));
    int64_t priority = pick_number(tags, "failover_priority", 1);

    if (pick(tags, "nofailover") ? pick_flag(tags, "nofailover") : priority <= 0)
        config_put(config, "priority", "0");
    else if (move->record.plan.has_priorities)
        config_put_number(config, "priority", priority > 0 ? priority : 1, "");
    if (pick(tags, "nosync") ? pick_flag(tags, "nosync") : pick_number(tags, "sync_priority", 1) <= 0)
        config_put(config, "nosync", "on");
    config_put(config, "noloadbalance", pick_flag(tags, "noloadbalance") ? "on" : "");
    if (upstream->given && !move_is_self(move, upstream->name))
        config_put_number(config, "upstream_node_id", upstream->node_id, "");
}

static void config_put_copy_options(json_t *config, const json_t *options)
{
    int64_t rate = pick_number(options, "max-rate", 0);

    config_put(config, "waldir", pick_text(options, "waldir"));
    if (pick_flag(options, "max-rate"))
        config_put(config, "pg_basebackup_options",
                   text_of("--max-rate=%s",
                           rate ? label_of("%" PRId64, rate).text : shell_word(pick_text(options, "max-rate")).text)
                       .text);
}

static void config_put_recovery(const struct move *move, json_t *config)
{
    const json_t *server = pick(move->seen.config, "postgresql");
    const json_t *recovery = pick(server, "recovery_conf");

    config_put(config, "restore_command", pick_text(recovery, "restore_command"));
    config_put(config, "archive_cleanup_command", pick_text(recovery, "archive_cleanup_command"));
    config_put(config, "recovery_min_apply_delay", pick_text(recovery, "recovery_min_apply_delay"));
    config_put_number(config, "recovery_min_apply_delay", pick_number(recovery, "recovery_min_apply_delay", -1), "ms");
    if (!pick(config, "recovery_min_apply_delay") && move->server.recovery_min_apply_delay)
        config_put_number(config, "recovery_min_apply_delay", move->server.recovery_min_apply_delay, "ms");
    if ((pick_flag(server, "use_pg_rewind") && pick_flag(server, "remove_data_directory_on_rewind_failure")) ||
        pick_flag(server, "remove_data_directory_on_diverged_timelines"))
        config_put(config, "rejoin", "clone");
    else if (pick(server, "use_pg_rewind") && !pick_flag(server, "use_pg_rewind"))
        config_put(config, "rejoin", "follow");
    config_put_copy_options(config, pick(server, "basebackup"));
    EACH_ITEM (option, pick(server, "basebackup"))
        config_put_copy_options(config, option);
}

static void config_put_http(const struct move *move, json_t *config)
{
    const json_t *restapi = pick(move->seen.config, "restapi");
    const char *listen = pick_text(restapi, "listen");
    const char *colon = strrchr(listen, ':');

    if (colon == listen)
        config_put(config, "http_listen", text_of("*%s", listen).text);
    else if (colon != strchr(listen, ':') && listen[0] != '[')
        config_put(config, "http_listen", text_of("[%.*s]%s", (int)(colon - listen), listen, colon).text);
    else
        config_put(config, "http_listen", listen);
    if (pick_flag(restapi, "certfile")) {
        config_put_path(move, config, "http_cert_file", pick_text(restapi, "certfile"));
        config_put_path(move, config, "http_key_file",
                        pick_text(restapi, pick_flag(restapi, "keyfile") ? "keyfile" : "certfile"));
    }
    config_put(config, "patroni_scope", pick_text(move->seen.config, "scope"));
}

/* The cluster takes these from the first node's file, and the other daemons warn if theirs differs. */
static void config_put_cluster(const struct move *move, json_t *config)
{
    const json_t *dynamic = move->seen.cluster.dynamic;
    int64_t start_s = pick_number(dynamic, "primary_start_timeout", pick_number(dynamic, "master_start_timeout", -1));

    config_put(config, "durability", move->record.plan.durability);
    config_put_number(config, "synchronous_count", move->record.plan.synchronous_count, "");
    config_put(config, "synchronous_locations", move->record.plan.crosses_sites ? "other" : "");
    config_put_number(config, "maximum_lag_on_failover", pick_number(dynamic, "maximum_lag_on_failover", -1), "B");
    config_put_number(config, "primary_start_timeout", start_s < START_TIMEOUT_MAX_S ? start_s : START_TIMEOUT_MAX_S,
                      "s");
    for (size_t i = 0; timeouts_setting(i); i++)
        config_put(config, timeouts_setting(i), timeouts_for_vm(i));
}

json_t *config_make(const struct move *move)
{
    json_t *config = json_object();

    config_put_node(move, config);
    config_put_tags(move, config);
    config_put_recovery(move, config);
    config_put_http(move, config);
    config_put_cluster(move, config);
    return config;
}

int config_print(const json_t *config, struct buf *ret_text, struct settings *ret, struct err *err)
{
    const char *name;
    json_t *value;

    buf_init(ret_text, SETTINGS_BYTES_MAX);
    buf_add(ret_text, "# Written by rmctl migrate, from Patroni's settings. raftmgr.conf(5) describes all settings.\n");
    json_object_foreach ((json_t *)config, name, value)
        settings_text_put_setting(ret_text, name, json_string_value(value));
    if (ret_text->failed)
        return err_set(err, ERR_MEMORY, "out of memory");
    struct settings_reader *reader = memory_new(sizeof *reader);
    settings_begin(reader, ret);
    int failed =
        ini_parse((const char *)ret_text->bytes, ret_text->length, "raftmgr.conf", settings_accept, reader, err);
    if (!failed)
        failed = settings_finish(reader, err);
    free(reader);
    return failed;
}
