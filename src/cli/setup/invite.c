/* invite.c - rmctl member invite and member withdraw, and an invitation for a node that has its configuration already.
 */

#include "base/file.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/invitation.h"
#include "cli/setup/passes.h"
#include "pg/actions/prepare.h"
#include "pg/connections/conninfo.h"

#define EXPIRES_DEFAULT "1h"
#define EXPIRES_NEVER "never"
#define EXPIRES_MAX_S (365 * 86400)
#define GIVE_TEXT                                                                                                      \
    "give this line to 'rmctl init --join' on a new host, or to 'rmctl migrate' on a node of repmgr; keep it "         \
    "secret"

static int invite_describe_member(const struct settings *settings, struct invitation *invitation, struct err *err)
{
    struct conninfo_facts server = { 0 };
    int failed = conninfo_read(settings->conninfo, &server, err); /* a witness has none */

    (void)text_copy(invitation->join, sizeof invitation->join, settings->peer_advertise);
    (void)text_copy(invitation->host, sizeof invitation->host, server.host[0] ? server.host : server.hostaddr);
    (void)text_copy(invitation->port, sizeof invitation->port, server.port);
    (void)text_copy(invitation->user, sizeof invitation->user, server.user[0] ? server.user : PREPARE_ROLE);
    (void)text_copy(invitation->dbname, sizeof invitation->dbname, server.dbname[0] ? server.dbname : PREPARE_ROLE);
    return failed;
}

/* An untrusted witness cannot make such an invitation either, so a witness sends the operator to a data node. */
static void invite_advise_expiring(struct cli *cli)
{
    AUTO(status) status = { 0 };
    const char *data_node = NULL;
    struct err ignored;

    if (cli->settings.node_kind == NODE_WITNESS)
        (void)status_ask(cli, &status, cli->hint, &ignored);
    EACH (member, status.members)
        if (!data_node && member->reachable && member->is_data)
            data_node = member->node_name;
    if (data_node)
        cli_advise(cli, advice_on(data_node, "rmctl member invite"), "for an invitation that needs no secret, run");
    else
        (void)text_print(cli->hint, sizeof cli->hint, "use \"rmctl member invite\"%s",
                         cli->settings.node_kind == NODE_WITNESS ? " on a data node" : "");
}

static int invite_for_ever(struct cli *cli, struct invitation *invitation, struct err *err)
{
    const struct options *options = &cli->options;

    if (options->once || options->witness || options->trusted || options->untrusted || options->replace)
        return err_set(err, ERR_USAGE,
                       "an invitation that never expires is the cluster's secret, so no other option can restrict it");
    int failed = secret_read(cli->settings.secret_file, invitation->secret, err);
    if (!failed && (invitation_ends(invitation->secret) || passes_is_outdated(cli, invitation->secret))) {
        invite_advise_expiring(cli);
        return err_set(err, ERR_REFUSED, "this host does not have the cluster's secret");
    }
    if (!failed)
        failed = passwords_read(&cli->settings, invitation->passfile, err);
    if (!failed)
        failed = invitation_print(invitation, NULL, err);
    if (failed)
        return failed;
    say(SAY_HINT, GIVE_TEXT);
    say(SAY_WARNING, "it contains the cluster's secret%s, and admits nodes until \"rmctl secret rotate\"",
        invitation->passfile[0] ? " and the password of raftmgr's role" : "");
    return 0;
}

static int invite_for_a_while(struct cli *cli, struct invitation *invitation, struct err *err)
{
    const struct options *options = &cli->options;
    const char *expires = options->expires ? options->expires : EXPIRES_DEFAULT;
    /* A daemon of an earlier release does not have this default. */
    const bool untrusted = options->untrusted || (options->witness && !options->trusted && !options->replace);
    uint64_t expires_ms = 0;
    json_auto_t *result = NULL;

    if (!settings_read_duration(expires, &expires_ms) || expires_ms < 1000 || expires_ms / 1000 > EXPIRES_MAX_S)
        return err_set(err, ERR_USAGE,
                       "--expires needs a time from 1s to 365d with its unit (s, min, h, d), or \"never\", not '%s'",
                       expires);
    passes_make_secret(KEY_INVITATION_PREFIX, invitation->secret);
    json_t *arguments = passes_arguments(invitation->secret);
    if (json_object_update_new(arguments,
                               json_pack("{s:i, s:b, s:b, s:b, s:b, s:s*}", "expires_s", (int)(expires_ms / 1000),
                                         "once", options->once, "witness", options->witness, "untrusted", untrusted,
                                         "trusted", options->trusted, "replace", options->replace)) < 0) {
        json_decref(arguments);
        return err_set(err, ERR_USAGE, "the name of the node is not valid (UTF-8)");
    }
    int failed = control_command(cli, "member_invite", arguments, CONTROL_WAIT_MS, &result, err);
    if (!failed)
        failed = invitation_print(invitation, result_text(result, "expires"), err);
    if (!failed) {
        say(SAY_NOTICE, "invitation %s admits %s until %s", result_text(result, "id"),
            result_true(result, "untrusted")        ? "one untrusted witness"
            : options->trusted && !options->replace ? (options->once ? "one trusted witness" : "trusted witnesses")
            : result_true(result, "once")           ? "one node"
                                                    : "new nodes",
            result_text(result, "expires"));
        if (options->replace)
            say(SAY_HINT,
                "give this line to 'rmctl %s register --force --join' on that node, or to 'rmctl init --join' on "
                "its new host; keep it secret",
                result_true(result, "witness") ? "witness" : "standby");
        else
            say(SAY_HINT, GIVE_TEXT);
    }
    return failed;
}

int run_member_invite(struct cli *cli, struct err *err)
{
    const struct options *options = &cli->options;
    struct invitation invitation = { .secret = "" };

    int failed = passes_begin(cli, err);
    if (!failed)
        failed = invite_describe_member(&cli->settings, &invitation, err);
    if (!failed && options->expires && text_is_same(options->expires, EXPIRES_NEVER))
        failed = invite_for_ever(cli, &invitation, err);
    else if (!failed)
        failed = invite_for_a_while(cli, &invitation, err);
    explicit_bzero(&invitation, sizeof invitation);
    return failed;
}

int run_member_withdraw(struct cli *cli, struct err *err)
{
    const char *id = cli->options.arguments[0];
    json_auto_t *result = NULL;

    if (!id == !cli->options.all)
        return err_set(err, ERR_USAGE, "specify one invitation of \"rmctl member keys\", or use --all");
    int failed = control_command(cli, "member_withdraw", json_pack("{s:s*, s:b}", "id", id, "all", cli->options.all),
                                 CONTROL_WAIT_MS, &result, err);
    int64_t count = result_number(result, "withdrawn", 0);
    if (!failed && count == 0)
        say(SAY_NOTICE, "%s",
            id ? "this invitation has already expired, or was used or revoked" : "no invitation is open");
    else if (!failed)
        say(SAY_NOTICE, "%" PRId64 " invitation%s withdrawn; nodes that have joined stay members", count,
            count == 1 ? "" : "s");
    return failed;
}

int invitation_install(struct cli *cli, char ret_inviter[ADDRESS_SIZE], struct err *err)
{
    const char *path = cli->settings.secret_file;
    struct invitation invitation = { .secret = "" };

    if (!path[0])
        return err_set(err, ERR_CONFIG, "this node has a certificate, and needs no invitation");
    int failed = invitation_ask(&invitation, err);
    if (!failed)
        failed = invitation_redeem(&invitation, cli->settings.node_id, cli->settings.node_name, false, err);
    if (!failed)
        failed = rights_check_owner(cli->settings.state_directory, err);
    if (!failed && !cli->options.dry_run)
        failed = file_replace(path, invitation.secret, strlen(invitation.secret), 0600, err);
    (void)text_copy(ret_inviter, ADDRESS_SIZE, invitation.join);
    explicit_bzero(&invitation, sizeof invitation);
    return failed;
}
