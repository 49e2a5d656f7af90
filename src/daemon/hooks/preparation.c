/*
 * preparation.c - see preparation.h. The command pre_demote runs on the old primary, once for each switchover.
 *
 * The server accepts writes meanwhile, and the lease is renewed. Only a switchover waits for the command, and only for
 * a limited time. A failover does not run it.
 */
#include "daemon/hooks/preparation.h"

#include "base/memory.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "daemon/hooks/shell_variables.h"

#define PRE_DEMOTE_LIMIT_MS 15000

struct preparation {
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    struct shell_run *run;
    uint64_t begun_for; /* operation.at of the switchover for which the command has begun */
    char refusal[TEXT_SIZE];
    struct poolers *poolers;
    uint64_t hold_for;
};

static void pre_demote_ended(void *context, const char *problem)
{
    struct preparation *hook = context;

    crank_wake(hook->crank);
    if (!problem) {
        event_log(EVENT_HOOK_DONE, "event=pre_demote token=%" PRIu64,
                  manager_snapshot(hook->manager).cluster->token.no);
        return;
    }
    event_log(EVENT_HOOK_FAILED, "event=pre_demote error=\"%s\"", problem);
    if (hook->settings->pre_demote_failure == PRE_DEMOTE_REFUSE)
        (void)text_print(hook->refusal, sizeof hook->refusal, "the command pre_demote %s", problem);
}

static void pre_demote_start(struct preparation *hook)
{
    const struct cluster *cluster = manager_snapshot(hook->manager).cluster;
    uint32_t quarter_ms = cluster->operation.timeout_ms / 4;
    struct shell_variables variables = { 0 };

    shell_variables_add(&variables, "RAFTMGR_EVENT=pre_demote");
    shell_variables_add(&variables, "RAFTMGR_NODE_ID=%" PRId32, cluster->operation.from);
    shell_variables_add_member(&variables, "", cluster_member(cluster, cluster->operation.from));
    shell_variables_add_member(&variables, "NEW_", cluster_member(cluster, cluster->operation.to));
    shell_run_start(hook->run, hook->settings->pre_demote,
                    quarter_ms < PRE_DEMOTE_LIMIT_MS ? quarter_ms : PRE_DEMOTE_LIMIT_MS, variables.passed,
                    variables.count);
}

/* True when the command has ended, or there is none. *ret_refusal: why the server must not stop; NULL: it may. */
static bool pre_demote_is_over(struct preparation *hook, const char **ret_refusal)
{
    uint64_t switchover_at = manager_snapshot(hook->manager).cluster->operation.at;

    *ret_refusal = NULL;
    /* The command for an earlier switchover, which has become a failover, may still run. */
    if (shell_run_is_busy(hook->run)) {
        if (hook->begun_for != switchover_at)
            shell_run_kill(hook->run);
        return false;
    }
    if (hook->begun_for != switchover_at) {
        hook->begun_for = switchover_at;
        hook->refusal[0] = '\0';
        if (hook->settings->pre_demote[0]) {
            pre_demote_start(hook);
            return false;
        }
    }
    *ret_refusal = hook->refusal[0] ? hook->refusal : NULL;
    return true;
}

struct preparation *preparation_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                    struct crank *crank)
{
    struct preparation *preparation = memory_new(sizeof *preparation);

    preparation->settings = settings;
    preparation->manager = manager;
    preparation->crank = crank;
    preparation->run = shell_run_new(loop, settings->runtime_directory, "pre_demote", pre_demote_ended, preparation);
    preparation->poolers = poolers_new(loop, settings, manager, crank);
    return preparation;
}

/* The restart that stops the primary, by the time at which its server was started; 0: none. */
static uint64_t preparation_restart(const struct node_view *node)
{
    bool stops = node->restart == RESTART_PREPARE || node->restart == RESTART_STOP;

    return stops ? (uint64_t)node->pg.postmaster_started_us : 0;
}

struct client_hold preparation_turn(struct preparation *preparation, struct client_holders proxies, int64_t now_us)
{
    struct manager *manager = preparation->manager;
    uint64_t pause_for = preparation_restart(manager_snapshot(manager).node);
    bool asked = manager_snapshot(manager).node->restart == RESTART_PREPARE;
    const char *refusal = NULL;

    manager_await_preparations(manager, proxies.pooled || preparation->settings->pgbouncer[0] ||
                                            preparation->settings->pre_demote[0]);
    if (manager_snapshot(manager).prepare_stop) {
        asked = pre_demote_is_over(preparation, &refusal);
        pause_for = asked && !refusal ? manager_snapshot(manager).cluster->operation.at : 0;
    }
    bool paused = poolers_turn(preparation->poolers, pause_for, now_us);
    if (asked && paused && (!proxies.any || pause_for == 0 || proxies.held == pause_for)) {
        manager_prepared(manager, refusal, now_us);
        crank_wake(preparation->crank);
    }
    /* The hold outlasts the preparation: the server still accepts connections until its stop has begun. */
    const struct operation *operation = &manager_snapshot(manager).cluster->operation;
    if (pause_for != 0 || operation->kind != OPERATION_SWITCHOVER || operation->at != preparation->hold_for)
        preparation->hold_for = pause_for;
    return (struct client_hold){ preparation->hold_for, (uint32_t)poolers_pause_ms(preparation->poolers) };
}

void preparation_close(struct preparation *preparation)
{
    if (!preparation)
        return;
    shell_run_close(preparation->run);
    poolers_close(preparation->poolers);
    free(preparation);
}
