/*
 * operations.c - which command may ask root for which operation.
 *
 * The command comes from root's own command line. So a library in "rmctl cluster event" cannot use what "rmctl init"
 * needs, and most commands leave no process of root behind at all.
 */
#include "cli/root/operations.h"

#include <fnmatch.h>

#include "cli/root/parts.h"
#include "cli/setup/first_use.h"

#define OP(name) (1U << ROOT_##name)
#define REGISTERING (OP(DAEMON_UNIT) | OP(CLAIM) | OP(NEIGHBOUR))
#define MOVING (OP(MOVE_RECORD) | OP(MOVE_HOST) | OP(MOVE_UNIT) | OP(MOVE_SERVER))
#define READING (OP(NEIGHBOUR) | OP(PROCESS) | OP(PASSWORDS) | OP(JOURNAL) | OP(THREADS))
/* These change nothing in a dry run, or are needed there. */
#define IN_DRY_RUN (READING | OP(DAEMON_COMMAND) | OP(ARCHIVE) | OP(STORE_REPORT))

static root_fn *const functions[ROOT_OPERATIONS] = {
    [ROOT_DAEMON_UNIT] = root_daemon_unit,
    [ROOT_DAEMON_COMMAND] = root_daemon_command,
    [ROOT_CLAIM] = root_claim,
    [ROOT_GIVE_BACK] = root_give_back,
    [ROOT_END_REPMGRD] = root_end_repmgrd,
    [ROOT_CREATE_SECRET] = root_create_secret,
    [ROOT_NEIGHBOUR] = root_neighbour,
    [ROOT_PROCESS] = root_process,
    [ROOT_PASSWORDS] = root_passwords,
    [ROOT_INIT_HOST] = root_init_host,
    [ROOT_INIT_SERVER] = root_init_server,
    [ROOT_ARCHIVE] = root_archive,
    [ROOT_JOURNAL] = root_journal,
    [ROOT_THREADS] = root_threads,
    [ROOT_STORE_REPORT] = root_store_report,
    [ROOT_MOVE_RECORD] = root_move_record,
    [ROOT_MOVE_HOST] = root_move_host,
    [ROOT_MOVE_UNIT] = root_move_unit,
    [ROOT_MOVE_SERVER] = root_move_server,
};

static const struct {
    int (*command)(struct cli *cli, struct err *err);
    uint32_t operations;
} permitted[] = {
    { run_init, OP(INIT_HOST) | OP(INIT_SERVER) | OP(DAEMON_UNIT) | OP(NEIGHBOUR) | OP(PROCESS) },
    { run_migrate, REGISTERING | MOVING | OP(INIT_HOST) | OP(END_REPMGRD) | OP(PROCESS) },
    { run_primary_register, REGISTERING },
    { run_standby_register, REGISTERING },
    { run_witness_register, OP(DAEMON_UNIT) | OP(NEIGHBOUR) },
    { run_cluster_follow, OP(DAEMON_UNIT) | OP(CLAIM) },
    { run_node_claim, OP(CLAIM) },
    { run_detach, OP(DAEMON_UNIT) | OP(GIVE_BACK) | OP(NEIGHBOUR) },
    { run_daemon_start, OP(DAEMON_COMMAND) },
    { run_daemon_stop, OP(DAEMON_COMMAND) },
    { run_node_service, OP(DAEMON_COMMAND) },
    { run_secret_create, OP(CREATE_SECRET) },
    { run_config_check, OP(NEIGHBOUR) },
    { run_config_set, OP(NEIGHBOUR) },
    { run_config_import, OP(NEIGHBOUR) },
    { run_cluster_event, OP(PASSWORDS) },
    { run_cluster_cleanup, OP(PASSWORDS) },
    { run_archive_repair, OP(ARCHIVE) },
    { run_report, OP(JOURNAL) | OP(THREADS) | OP(STORE_REPORT) },
};

static uint32_t operations_of(const struct cli *cli)
{
    uint32_t operations = cli->options.import ? OP(NEIGHBOUR) : 0;

    for (size_t i = 0; i < ARRAY_LEN(permitted); i++)
        if (cli->command->run == permitted[i].command)
            operations |= permitted[i].operations;
    return cli->options.dry_run ? operations & IN_DRY_RUN : operations;
}

static bool operations_exist(const struct cli *cli)
{
    return operations_of(cli) != 0;
}

typedef int command_fn(struct cli *cli, struct err *err);

static bool operations_list_has(command_fn *const *list, const struct cli *cli)
{
    while (*list && *list != cli->command->run)
        list++;
    return *list != NULL;
}

/* These read an invitation, an answer or settings, or run psql or the operator's backup tool. */
static bool operations_read_input(const struct cli *cli)
{
    static command_fn *const reading[] = { run_init, run_migrate, run_standby_clone, NULL };
    static command_fn *const joining[] = { run_standby_register, run_witness_register, NULL };
    const struct options *options = &cli->options;

    return operations_list_has(reading, cli) || options->join || options->look ||
           (operations_list_has(joining, cli) && first_use_applies(cli)) ||
           (options->import && strcmp(options->import, "-") == 0) ||
           fnmatch("@(/dev/stdin|*/fd/0)", cli->config_given, FNM_EXTMATCH) == 0;
}

/* A hardened agent or service may run these as a root that cannot change its user. */
static enum rights_need operations_find_need(const struct cli *cli)
{
    /* clang-format off */
    static command_fn *const asking[] = {
        run_status, run_why, run_dsn, run_failover_status, run_node_status, run_node_check, run_service_status,
        run_cluster_show, run_cluster_matrix, run_cluster_crosscheck, run_config_show, run_config_export, run_hba_list,
        run_member_keys, run_pause, run_unpause, run_switchover, run_standby_switchover, run_restart, run_hba_add,
        run_hba_remove, run_member_set, run_member_remove, run_member_new_key, run_member_take_back,
        run_primary_unregister, run_standby_unregister, run_witness_unregister, run_standby_promote, run_standby_follow,
        run_node_rejoin, run_cluster_demote, run_cluster_promote, run_write_off, run_accept_loss, run_slot_forget,
        run_confirm_backup, run_role_password, run_proxy_invite, NULL,
    };
    static command_fn *const reading[] = {
        run_report, run_cluster_event, run_config_set, run_config_reset, run_config_import, run_daemon_start,
        run_daemon_stop, run_node_reinit, run_node_cleanup, run_restore, run_upgrade, NULL,
    };
    /* clang-format on */

    if (cli->options.dump_config || operations_list_has(reading, cli))
        return RIGHTS_NEEDS_FILES;
    return operations_list_has(asking, cli) ? RIGHTS_NEEDS_SOCKET : RIGHTS_NEEDS_USER;
}

static int operations_perform(const struct root_facts *facts, const struct root_request *request,
                              const struct buf *data, struct buf *ret, struct err *err)
{
    const struct root_call call = { facts, request->words, data, ret };

    if (request->operation >= ROOT_OPERATIONS || !(operations_of(facts->cli) & (1U << request->operation)))
        return root_refuse(err);
    return functions[request->operation](&call, err);
}

const struct root_side root_operations = { operations_exist, operations_read_input, operations_find_need,
                                           operations_perform };
