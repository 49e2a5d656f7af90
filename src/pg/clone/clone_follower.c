/* clone_follower.c - see clone_follower.h. */
#include "pg/clone/clone_follower.h"

#include "pg/clone/clone_connection.h"
#include "pg/connections/source_hosts.h"

static int clone_follower_ask_role(PGconn *connection, const struct pg_config *config, struct clone_origin *ret,
                                   struct err *err)
{
    struct conninfo_facts own = { 0 };
    const char *const names[] = { own.user, own.dbname };
    AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };

    (void)conninfo_read(config->conninfo, &own, NULL);
    rights_query("current_user", &sql);
    AUTO_ROWS rights = clone_query(connection, (const char *)sql.bytes, 0, NULL, err);
    if (!rights)
        return -ERR_DB_QUERY;
    (void)rights_read(rights, &ret->rights);
    AUTO_ROWS rows = clone_query(connection,
                                 "SELECT ($1::name = '' OR $1 IN (SELECT rolname FROM pg_roles))"
                                 " AND ($2::name = '' OR $2 IN (SELECT datname FROM pg_database)),"
                                 " (SELECT setting FROM pg_settings WHERE name = 'hba_file') <>"
                                 " (SELECT setting || '/pg_hba.conf' FROM pg_settings WHERE name = 'data_directory')",
                                 2, names, err);
    if (!rows)
        return -ERR_DB_QUERY;
    ret->rules_apart = value_is_true(rows, 0, 1);
    if (!value_is_true(rows, 0, 0))
        return err_set(err, ERR_CONFIG,
                       "this node's conninfo needs role \"%s\" and database \"%s\": create them at the source",
                       own.user, own.dbname);
    return 0;
}

int clone_follower_ask_source(const struct pg_config *config, const char *conninfo, struct clone_origin *ret,
                              struct err *err)
{
    AUTO(source_hosts) hosts = { 0 };

    int failed = source_hosts_split(&hosts, conninfo, config->conninfo, err);
    if (failed)
        return failed;
    const struct source_host *best = source_hosts_ask(&hosts, config->passfile, "", 0);
    if (best->look.answer != ANSWER_GIVEN)
        return err_set(err, ERR_DB_CONN, "could not use the source: %s", best->look.error);
    for (const struct source_host *host = hosts.list; host < hosts.list + hosts.count; host++)
        if (host->look.answer == ANSWER_GIVEN && host->look.system_identifier != best->look.system_identifier)
            return err_set(err, ERR_CONFIG, "the source's hosts %s and %s have different system identifiers",
                           best->look.host, host->look.host);
    ret->look = best->look;
    ret->look.counts_us = strchr(best->synchronous_names, '*') != NULL;
    return clone_follower_ask_role(best->connection, config, ret, err);
}

bool clone_follower_names_source(const char *conninfo, const char *source)
{
    AUTO(source_hosts) named = { 0 };
    AUTO(source_hosts) hosts = { 0 };

    if (source_hosts_split(&named, conninfo, "", NULL) < 0 || source_hosts_split(&hosts, source, "", NULL) < 0)
        return false;
    for (size_t i = 0; i < hosts.count; i++)
        if (strcmp(hosts.list[i].look.host, named.list[0].look.host) == 0)
            return true;
    return false;
}

bool clone_follower_ask_member(struct clone_options *options, int32_t node_id, bool likely)
{
    struct pg_conf conf = { 0 };
    uint64_t written;
    char upstream[SETTINGS_CONNINFO_MAX];
    char tag[SOURCE_TAG_SIZE];
    AUTO_CONNECTION member = clone_connect(options, CLONE_LOGIN_USER, NULL);
    AUTO_ROWS rows = PQexec(member, "SELECT encode(pg_read_binary_file('" SETTINGS_FILE "'), 'escape')");

    if (PQntuples(rows) != 1 || !settings_text_read(PQgetvalue(rows, 0, 0), &conf, &written) || conf.upstream > 0 ||
        (conf.upstream == 0 && !likely))
        return false;
    settings_text_find(PQgetvalue(rows, 0, 0), "primary_conninfo", upstream, sizeof upstream);
    options->slot[0] = '\0';
    if (conf.upstream == UPSTREAM_SOURCE && sscanf(conf.slot, SOURCE_SLOT_START "%16[a-z0-9]", tag) == 1 &&
        conninfo_to_server(options->source_conninfo, upstream, options->primary_conninfo, NULL) == 0)
        (void)text_copy(options->slot, sizeof options->slot, source_slot(tag, node_id).text);
    return true;
}
