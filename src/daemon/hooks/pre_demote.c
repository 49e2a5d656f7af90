/*
 * pre_demote.c - the command pre_demote: on the old primary, once for each switchover. See pre_demote.h.
 *
 * The server accepts writes meanwhile, and the lease is renewed. Only a switchover waits for the command, and only for
 * a limited time. A failover does not run it.
 */
#include "daemon/hooks/pre_demote.h"

#include <stdlib.h>

#include "base/text.h"
#include "daemon/common/event_log.h"
#include "daemon/hooks/shell_variables.h"

struct pre_demote {
    struct shell_run *run;
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    uint64_t begun_for; /* operation.at of the switchover for which the command has begun */
    char refusal[TEXT_SIZE];
};

static void pre_demote_ended(void *context, const char *problem)
{
    struct pre_demote *hook = context;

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

static void pre_demote_start(struct pre_demote *hook)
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

bool pre_demote_is_over(struct pre_demote *hook, const char **ret_refusal)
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

struct pre_demote *pre_demote_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                  struct crank *crank)
{
    struct pre_demote *hook = calloc(1, sizeof *hook);

    assert(hook);
    hook->run = shell_run_new(loop, settings->runtime_directory, "pre_demote", pre_demote_ended, hook);
    hook->settings = settings;
    hook->manager = manager;
    hook->crank = crank;
    return hook;
}

void pre_demote_close(struct pre_demote *hook)
{
    if (hook)
        shell_run_close(hook->run);
    free(hook);
}
