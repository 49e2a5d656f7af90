/*
 * clone_origin.c - `rmctl standby clone` for a standby cluster: what is copied, and which slot keeps the WAL.
 *
 * No repmgr.nodes is read here. If the data has that table, it lists the nodes of the source.
 */
#include "base/file.h"
#include "base/our_file.h"
#include "base/state_file.h"
#include "cli/clone/clone_call.h"
#include "cli/say.h"
#include "core/problems/source_warnings.h"
#include "pg/clone/clone_follower.h"
#include "pg/files/source_order.h"

bool clone_call_is_member(const struct clone_call *call)
{
    return file_exists(our_file_path(OUR_FILE_MEMBER, call->config.state_directory).text);
}

bool clone_call_is_founder(const struct clone_call *call)
{
    return !call->cli->settings.join[0] && !clone_call_is_member(call);
}

int clone_call_read_origin(struct clone_call *call, struct err *err)
{
    const struct settings *settings = &call->cli->settings;
    struct options *given = &call->cli->options;
    const bool names_server = given->host || given->dbname || given->port || given->username;

    if ((given->source != NULL) + (given->archive != NULL) + names_server > 1)
        return err_set(err, ERR_USAGE, "give only one of --source, --archive, and the options -h, -p, -U and -d");
    if (given->archive) {
        if (!strstr(given->archive, "%f") || !strstr(given->archive, "%p") ||
            !text_copy(call->config.restore_command, CONNINFO_SIZE, given->archive))
            return err_set(err, ERR_USAGE, "--archive needs a restore_command, with %%f and %%p");
        given->no_upstream = true;
        given->conf_only = given->conf_only || !clone_is_restore(&call->options.how);
    }
    call->foreign = given->source || given->archive ||
                    (settings->source[0] && !names_server && !clone_call_is_member(call)) ||
                    (settings->source_tag[0] && given->no_upstream && clone_call_is_founder(call));
    if (call->foreign &&
        !text_copy(call->options.source_conninfo, CONNINFO_SIZE, given->source ? given->source : settings->source))
        return err_set(err, ERR_USAGE, "the connection string is too long");
    return 0;
}

/* Without these three rights, no node could stream or compare its WAL with the source's. */
static int clone_origin_check_rights(const struct rights *rights, struct err *err)
{
    AUTO(buf) sql = { .max = RIGHTS_SQL_MAX };
    static const enum right needed[] = { RIGHT_REPLICATION, RIGHT_MONITOR, RIGHT_REWIND };
    struct lacking_rights lacking;
    int failed = 0;

    for (size_t i = 0; i < ARRAY_LEN(needed); i++) {
        if (!rights->lacks[needed[i]])
            continue;
        sql.length = 0;
        rights_statement(rights, needed[i], &sql);
        say(SAY_HINT, "at the source, as a superuser in database %s: %s;", rights->database, (const char *)sql.bytes);
        failed = err_set(err, ERR_REFUSED, "role %s lacks rights at the source", rights->role);
    }
    rights_tell(rights, &lacking);
    for (uint32_t i = 0; i < lacking.count && !failed; i++)
        say(SAY_WARNING, "at the source, %s", lacking.list[i].text);
    return failed;
}

static int clone_origin_check_system(const struct clone_call *call, uint64_t found, struct err *err)
{
    uint64_t own = 0;
    AUTO(buf) text = { 0 };

    if (state_file_read(our_file_path(OUR_FILE_MEMBER, call->config.state_directory).text, &text, NULL) < 0 ||
        !state_file_number(&text, "system", &own) || own == 0 || own == found)
        return 0;
    return err_set(err, ERR_REFUSED,
                   "the source is another PostgreSQL system: its system identifier is %" PRIu64
                   ", and that of this node's cluster is %" PRIu64,
                   found, own);
}

int clone_call_find_origin(struct clone_call *call, struct err *err)
{
    const struct settings *settings = &call->cli->settings;
    struct clone_options *options = &call->options;
    struct clone_origin origin = { 0 };
    struct problems warnings = { 0 };

    call->foreign = call->foreign || clone_follower_names_source(options->source_conninfo, settings->source);
    /* The host may be the source under another name, where an ordinary clone could take the slot of a member. */
    if (!call->foreign && settings->source[0] && clone_call_is_founder(call))
        return err_set(
            err, ERR_USAGE,
            "the setting source does not name this host: use --source for a source, or set join in '%s' for a member",
            call->cli->config_path);
    if (!call->foreign)
        return 0;
    if (!source_tag_is_valid(settings->source_tag))
        return err_set(err, ERR_CONFIG,
                       "set source_tag in '%s': up to 16 lower-case letters and digits, the same on all "
                       "nodes of this cluster",
                       call->cli->config_path);
    int failed = clone_follower_ask_source(&call->config, options->source_conninfo, &origin, err);
    if (failed == -(int)ERR_DB_CONN)
        (void)text_print(call->cli->hint, sizeof call->cli->hint,
                         "nothing was changed. Check the setting source in '%s', "
                         "the role and pg_hba.conf at the source, and this node's password file",
                         call->cli->config_path);
    if (!failed)
        failed = clone_origin_check_system(call, origin.look.system_identifier, err);
    if (!failed)
        failed = clone_origin_check_rights(&origin.rights, err);
    if (failed)
        return failed;
    say(SAY_INFO, "copying from the source's %s %s", origin.look.primary ? "primary" : "standby", origin.look.host);
    source_list_warnings(&origin.look, &warnings);
    for (uint32_t i = 0; i < warnings.count; i++)
        say(SAY_WARNING, "%s", warnings.list[i].text);
    call->rules_apart = origin.rules_apart;
    (void)text_copy(options->source_conninfo, sizeof options->source_conninfo, origin.look.conninfo);
    (void)text_copy(options->slot, sizeof options->slot, source_slot(settings->source_tag, settings->node_id).text);
    (void)text_copy(options->node_name, sizeof options->node_name, options->slot);
    (void)text_copy(options->replication_user, sizeof options->replication_user,
                    source_replication_user(&call->config, options->source_conninfo));
    return 0;
}

void clone_call_find_member(struct clone_call *call)
{
    const struct settings *settings = &call->cli->settings;
    struct clone_options *options = &call->options;
    struct clone_facts *facts = &call->facts;
    struct err why = { .text = "that node does not stream from the source" };

    call->of_follower =
        !call->foreign && facts->in_recovery &&
        clone_follower_ask_member(options, settings->node_id, settings->source_tag[0] || !facts->primary_id);
    if (!call->of_follower)
        return;
    say(SAY_INFO, "the source node is a member of a standby cluster");
    conninfo_value(options->primary_conninfo, "host", facts->primary_name, sizeof facts->primary_name);
    if (options->slot[0] && clone_read_primary(options, facts, &why) == 0)
        return;
    say(options->slot[0] ? SAY_WARNING : SAY_INFO,
        "no replication slot keeps WAL for this node until it is registered: %s", why.text);
    options->slot[0] = options->primary_conninfo[0] = '\0';
}
