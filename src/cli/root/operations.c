/*
 * operations.c - which command may ask root for which operation.
 *
 * The command comes from root's own command line. So a library in "rmctl cluster event" cannot use what "rmctl init"
 * needs, and most commands leave no process of root behind at all.
 */
#include "cli/root/operations.h"

#include "cli/root/parts.h"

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

/* These connect to no server, and run no program of the node's user. A hardened monitoring agent may need them. */
static bool operations_only_use_socket(const struct cli *cli)
{
    static int (*const commands[])(struct cli *, struct err *) = {
        run_status,
        run_why,
        run_dsn,
        run_failover_status,
        run_config_show,
        run_config_export,
        run_hba_list,
        run_member_keys,
        run_node_status,
        run_node_check,
        run_service_status,
        run_cluster_show,
        run_cluster_matrix,
        run_cluster_crosscheck,
        run_pause,
        run_unpause,
        run_switchover,
        run_restart,
        run_report,
    };

    for (size_t i = 0; i < ARRAY_LEN(commands); i++)
        if (cli->command->run == commands[i])
            return true;
    return false;
}

static int operations_perform(const struct root_facts *facts, const struct root_request *request,
                              const struct buf *data, struct buf *ret, struct err *err)
{
    const struct root_call call = { facts, request->words, data, ret };

    if (request->operation >= ROOT_OPERATIONS || !(operations_of(facts->cli) & (1U << request->operation)))
        return root_refuse(err);
    return functions[request->operation](&call, err);
}

const struct root_side root_operations = { operations_exist, operations_only_use_socket, operations_perform };
