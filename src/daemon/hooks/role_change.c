/*
 * role_change.c - the command on_role_change. See role_change.h.
 *
 * A command for an earlier role could undo what the one for the present role has done. So it is killed when the role
 * changes, and the next one begins after its end. The next raftmgrd also ends it.
 */
#include "daemon/hooks/role_change.h"

#include "base/memory.h"
#include "base/path.h"
#include "base/text.h"
#include "daemon/common/event_log.h"
#include "daemon/hooks/shell_variables.h"

enum role { ROLE_UNKNOWN, ROLE_STANDBY, ROLE_PRIMARY };

struct role_change {
    struct shell_run *run;
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    enum role told;     /* the command has run for this role, or runs */
    struct token token; /* of the primary at that time */
};

/*
 * A primary that is cut off does not learn of its successor. It counts as a standby as soon as its server cannot accept
 * writes any more: the server has stopped, and the lease has ended.
 *
 * After its start, the daemon may wait long for a majority. Meanwhile the cluster may have another primary. So a server
 * that the daemon finds stopped counts as a standby at once.
 */
static enum role role_change_find(const struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = manager_known_cluster(manager);
    const struct node_view *node = manager_snapshot(manager).node;

    if (cluster->cluster_id == 0 || node->pg.state == PG_UNKNOWN)
        return ROLE_UNKNOWN;
    if (!node->hello)
        return node->pg.state == PG_STOPPED || node->pg.state == PG_ABSENT ? ROLE_STANDBY : ROLE_UNKNOWN;
    bool agreed = cluster_is_primary(cluster, node->node_id) && cluster->primary.phase == PRIMARY_ACTIVE;
    bool may_write = node->pg.state == PG_PRIMARY || lease_valid(&node->lease, cluster, now_us);
    return agreed && (may_write || cluster->pause != PAUSE_OFF) ? ROLE_PRIMARY : ROLE_STANDBY;
}

static void role_change_start(struct role_change *hook)
{
    const struct cluster *cluster = manager_known_cluster(hook->manager);
    struct shell_variables variables = { 0 };

    shell_variables_add(&variables, "RAFTMGR_EVENT=on_role_change");
    shell_variables_add(&variables, "RAFTMGR_ROLE=%s", hook->told == ROLE_PRIMARY ? "primary" : "standby");
    shell_variables_add(&variables, "RAFTMGR_NODE_ID=%" PRId32, manager_snapshot(hook->manager).node->node_id);
    shell_variables_add_member(&variables, "", cluster_member(cluster, manager_snapshot(hook->manager).node->node_id));
    shell_variables_add(&variables, "RAFTMGR_TOKEN=%" PRIu64, cluster->token.no);
    shell_run_start(hook->run, hook->settings->on_role_change, SHELL_LIMIT_MS, variables.passed, variables.count);
}

static void role_change_ended(void *context, const char *problem)
{
    struct role_change *hook = context;

    crank_wake(hook->crank);
    if (!problem) {
        event_log(EVENT_HOOK_DONE, "event=on_role_change token=%" PRIu64, hook->token.no);
        return;
    }
    event_log(EVENT_HOOK_FAILED, "event=on_role_change error=\"%s\"", problem);
    const struct path told =
        text_of("on_role_change failed (%s): correct it, then reload raftmgrd (SIGHUP), which runs it again", problem);
    manager_problem(hook->manager, SOURCE_ROLE_CHANGE, told.text);
}

void role_change_turn(struct role_change *hook, int64_t now_us)
{
    enum role role = role_change_find(hook->manager, now_us);

    if (role == ROLE_UNKNOWN || role == hook->told)
        return;
    if (shell_run_is_busy(hook->run)) {
        hook->told = ROLE_UNKNOWN; /* it runs again, even if the role has changed back by then */
        shell_run_kill(hook->run);
        return;
    }
    hook->told = role;
    hook->token = manager_known_cluster(hook->manager)->token;
    manager_problem(hook->manager, SOURCE_ROLE_CHANGE, "");
    if (hook->settings->on_role_change[0])
        role_change_start(hook);
}

void role_change_repeat(struct role_change *hook)
{
    if (hook && manager_problem_text(hook->manager, SOURCE_ROLE_CHANGE)[0])
        hook->told = ROLE_UNKNOWN;
}

struct role_change *role_change_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                    struct crank *crank)
{
    struct role_change *hook = memory_new(sizeof *hook);

    hook->run = shell_run_new(loop, settings->runtime_directory, "on_role_change", role_change_ended, hook);
    hook->settings = settings;
    hook->manager = manager;
    hook->crank = crank;
    return hook;
}

void role_change_close(struct role_change *hook)
{
    if (hook)
        shell_run_close(hook->run);
    free(hook);
}
