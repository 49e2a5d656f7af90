/* register.c - rmctl primary register, standby register and witness register, with repmgr's messages. */

#include "cli/setup/register.h"
#include "base/file.h"
#include "base/last_error.h"
#include "base/shell.h"
#include "base/text.h"
#include "cli/await.h"
#include "cli/clone/clone_settings.h"
#include "cli/control.h"
#include "cli/host/node_claim.h"
#include "cli/host/system.h"
#include "cli/rights/rights.h"
#include "cli/say.h"
#include "cli/setup/first_restart.h"
#include "cli/setup/first_use.h"
#include "cli/setup/invitation.h"
#include "cli/setup/role.h"
#include "cli/warnings.h"

#define RESTARTS_MAX 2
#define RESTART_S 30

static int register_load_settings(struct cli *cli, enum repmgr_role role, struct err *err)
{
    enum node_kind kind = role == REPMGR_ROLE_WITNESS ? NODE_WITNESS : NODE_DATA;
    const char *instead = kind == NODE_WITNESS ? "standby" : "witness";

    cli->makes_node = cli->options.force && role != REPMGR_ROLE_PRIMARY;
    int failed = first_use_load_settings(cli, role, err);
    if (failed)
        return failed;
    if (cli->settings.node_kind == (uint32_t)kind)
        return 0;
    (void)text_print(cli->hint, sizeof cli->hint, "use \"rmctl %s register\", or set node_kind",
                     shell_word(instead).text);
    return err_set(err, ERR_CONFIG, "configuration file '%s' is that of a %s node", cli->config_path,
                   cli->settings.node_kind == NODE_WITNESS ? "witness" : "data");
}

/* A first dry run has not written raftmgr.conf, so no daemon can be started yet. */
static void register_name_start(struct cli *cli)
{
    char start[SYSTEM_START_SIZE];

    (void)system_start_command(cli->config_path, start);
    if (cli->options.dry_run && system_can_start_daemon(cli->config_path))
        (void)text_copy(cli->hint, sizeof cli->hint,
                        "raftmgrd makes the other checks. Without --dry-run, this command starts it");
    else if (!file_exists(cli->config_path))
        (void)text_print(cli->hint, sizeof cli->hint,
                         "raftmgrd makes the other checks. Without --dry-run, this command asks you to run \"%s\"",
                         start);
    else
        cli_advise(cli, advice_here("%s", start), "start raftmgrd, then repeat this command. To start it, run");
}

/* The daemon may refuse to start, because its state is damaged. This file lets it set that state aside. */
static void register_leave_wish(const char *directory)
{
    const struct path path = path_of("%s/" JOIN_ANEW_FILE, directory);

    if (rights_check_owner(directory, NULL) == 0)
        (void)(file_exists(path.text) || file_replace(path.text, "", 0, 0600, NULL));
}

/* On a new host the daemon does not run yet. Root's command starts it. */
static int register_ask(struct cli *cli, const char *name, json_t *arguments, int wait_ms, json_t **ret_result,
                        struct err *err)
{
    bool anew = cli->options.force && !cli->options.dry_run && strcmp(name, "primary_register") != 0;
    bool ran = anew && await_status(cli, 0, await_answers, NULL);
    int failed = control_command(cli, name, json_incref(arguments), wait_ms, ret_result, err);

    /* A daemon that sets its state aside starts itself again. */
    for (int i = 0;
         ran && i < RESTARTS_MAX && failed == -(int)ERR_DAEMON && await_status(cli, RESTART_S, await_answers, NULL);
         i++) {
        cli->hint[0] = '\0';
        failed = control_command(cli, name, json_incref(arguments), wait_ms, ret_result, err);
    }
    if (anew && failed == -(int)ERR_DAEMON)
        register_leave_wish(cli->settings.state_directory);
    if (failed == -(int)ERR_DAEMON && !cli->options.dry_run && system_start_daemon(cli->config_path))
        failed = control_command(cli, name, json_incref(arguments), wait_ms, ret_result, err);
    json_decref(arguments);
    if (failed == -(int)ERR_DAEMON && cli->hint[0] &&
        (anew || last_error_read(cli->settings.control_socket).wall_us == 0))
        register_name_start(cli);
    return failed;
}

/*
 * Sends the request. Returns 0 after a dry run, too, and then *ret_result is NULL. repmgr gives the server of a standby
 * --wait-start seconds; here that is part of the whole time.
 */
static int register_send_request(struct cli *cli, const char *name, json_t **ret_result, struct err *err)
{
    const struct options *options = &cli->options;
    int32_t wait_s = options->wait_start_s > options->timeout_s ? options->wait_start_s : options->timeout_s;
    char inviter[ADDRESS_SIZE] = "";

    int failed = options->join ? invitation_install(cli, inviter, err) : 0;
    if (failed)
        return failed;
    json_t *arguments = json_pack("{s:b, s:b, s:i, s:s*}", "force", options->force, "dry_run", options->dry_run,
                                  "timeout_ms", wait_s * 1000, "join", inviter[0] ? inviter : NULL);
    if (options->upstream_id != 0)
        (void)json_object_set_new(arguments, "upstream_node_id", json_integer(options->upstream_id));
    if (cli->members_follow)
        (void)json_object_set_new(arguments, "members_follow", json_true());
    failed = register_ask(cli, name, arguments, wait_s * 1000 + CONTROL_WAIT_EXTRA_MS, ret_result, err);
    if (!failed)
        warnings_of_node(&cli->settings);
    if (failed || !options->dry_run)
        return failed;
    json_decref(*ret_result);
    *ret_result = NULL;
    say(SAY_INFO, "all prerequisites for \"%.7s register\" are met", name);
    return 0;
}

int register_primary(struct cli *cli, bool may_restart, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = register_load_settings(cli, REPMGR_ROLE_PRIMARY, err);

    if (failed)
        return failed;
    say(SAY_INFO, "connecting to primary database...");
    role_give_rights(cli, &cli->settings);
    failed = register_send_request(cli, "primary_register", &result, err);
    if (failed || !result)
        return failed;
    const char *schema = result_text(result, "schema");
    bool updated = result_true(result, "updated");
    if (!strcmp(schema, "created"))
        say(SAY_NOTICE, "schema \"repmgr\" created");
    else if (!strcmp(schema, "extension"))
        say(SAY_NOTICE, "the tables of the installed \"repmgr\" extension are used");
    say(SAY_NOTICE, "primary node record (ID: %" PRId64 ") %s", result_number(result, "node_id", cli->settings.node_id),
        updated ? "updated" : "registered");
    node_claim_all(&cli->settings);
    if (may_restart && !updated)
        first_restart(cli);
    return 0;
}

int run_primary_register(struct cli *cli, struct err *err)
{
    return register_primary(cli, true, err);
}

int run_standby_register(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = register_load_settings(cli, REPMGR_ROLE_STANDBY, err);

    if (failed)
        return failed;
    say(SAY_INFO, "connecting to local node \"%s\" (ID: %d)", cli->settings.node_name, (int)cli->settings.node_id);
    say(SAY_INFO, "connecting to primary database");
    failed = register_send_request(cli, "standby_register", &result, err);
    if (failed || !result)
        return failed;
    bool cascaded = clone_settings_hand_over(cli);
    if (cli->options.upstream_id == 0 && !cascaded && json_is_object(json_object_get(result, "upstream")))
        say(cli->as_repmgr ? SAY_WARNING : SAY_INFO,
            "--upstream-node-id not supplied, assuming upstream node is primary (node ID: %" PRId64 ")",
            result_number(json_object_get(result, "upstream"), "node_id", 0));
    say(SAY_INFO, "standby registration complete");
    say(SAY_NOTICE, "standby node \"%s\" (ID: %d) successfully registered", cli->settings.node_name,
        (int)cli->settings.node_id);
    if (!result_true(result, "updated"))
        say(SAY_HINT, "the connection string of \"rmctl dsn\" now names this node too: give it to your clients");
    node_claim_all(&cli->settings);
    return 0;
}

int run_witness_register(struct cli *cli, struct err *err)
{
    json_auto_t *result = NULL;
    int failed = register_load_settings(cli, REPMGR_ROLE_WITNESS, err);

    if (failed)
        return failed;
    say(SAY_INFO, "connecting to witness node \"%s\" (ID: %d)", cli->settings.node_name, (int)cli->settings.node_id);
    say(SAY_INFO, "connecting to primary node");
    failed = register_send_request(cli, "witness_register", &result, err);
    if (failed || !result)
        return failed;
    say(SAY_INFO, "witness registration complete");
    say(SAY_NOTICE, "witness node \"%s\" (ID: %d) successfully registered", cli->settings.node_name,
        (int)cli->settings.node_id);
    return 0;
}
