/*
 * post_promote.c - the command post_promote: on the new primary, at least once for each promotion. See post_promote.h.
 *
 * It begins after the cluster has agreed on the promotion, so nothing waits for it. The token of the promotion is
 * written into the state directory after the command has succeeded. If the daemon or the host dies before that, the
 * next daemon runs the command again, provided that this node is still the primary.
 *
 * A late command could undo what the command of a newer primary has done. So it is killed as soon as this node has no
 * valid lease: a node that is cut off does not learn of its successor. It runs again if the node gets its lease back.
 * The next raftmgrd also ends it.
 *
 * A disk that hangs must not stop the loop, so a thread of libuv writes the file.
 */
#include "daemon/hooks/post_promote.h"

#include "base/memory.h"
#include "base/path.h"
#include "base/state_file.h"
#include "daemon/common/event_log.h"
#include "daemon/hooks/hook.h"
#include "daemon/hooks/shell_variables.h"

#define FILE_BYTES_MAX 64

struct post_promote {
    struct shell_run *run;
    uv_loop_t *loop;
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    char path[PATH_SIZE + 16];
    uint64_t done;    /* token of the newest promotion that needs nothing more, or whose command has failed */
    uint64_t running; /* token of the promotion that the command runs for; 0: none */
    bool cancelled;   /* the running command was killed, because this node may not accept writes any more */
};

/* -- what survives a restart -------------------------------------------------------------------------------------- */

struct post_promote_note {
    uv_work_t work;
    char path[PATH_SIZE + 16];
    char text[FILE_BYTES_MAX];
    struct err err;
};

static void post_promote_write(uv_work_t *work)
{
    struct post_promote_note *note = work->data;

    (void)state_file_write(note->path, note->text, NULL, &note->err);
}

static void post_promote_written(uv_work_t *work, int status)
{
    struct post_promote_note *note = work->data;

    if (status == 0 && note->err.code != ERR_OK)
        event_log(EVENT_HOOK_FAILED, "event=post_promote error=%s", log_quoted(note->err.text).text);
    free(note);
}

/* If this fails, the next daemon runs the command again. */
static void post_promote_save(struct post_promote *hook, uint64_t token)
{
    struct post_promote_note *note = calloc(1, sizeof *note);

    hook->done = token;
    if (!note)
        return;
    note->work.data = note;
    (void)text_copy(note->path, sizeof note->path, hook->path);
    (void)snprintf(note->text, sizeof note->text, "%" PRIu64 "\n", token);
    if (uv_queue_work(hook->loop, &note->work, post_promote_write, post_promote_written) < 0)
        free(note);
}

static uint64_t post_promote_read(const char *path)
{
    AUTO(buf) text = { 0 };

    return state_file_read(path, &text, NULL) < 0 ? 0 : strtoull((const char *)text.bytes, NULL, 10);
}

/* -- the command -------------------------------------------------------------------------------------------------- */

/* The record of the promotion, which names the former primary; NULL: it is too old. */
static const struct record *post_promote_record(const struct cluster *cluster)
{
    struct records records = records_since(cluster, 0);

    for (const struct record *record; (record = records_take_newest(&records));) {
        if (record->token.no == cluster->primary.token.no && record->former_primary != 0)
            return record;
    }
    return NULL;
}

static void post_promote_start(struct post_promote *hook, uint64_t token)
{
    const struct cluster *cluster = manager_snapshot(hook->manager).cluster;
    const struct record *record = post_promote_record(cluster);
    struct shell_variables variables = { 0 };

    shell_variables_add(&variables, "RAFTMGR_EVENT=post_promote");
    shell_variables_add(&variables, "RAFTMGR_NODE_ID=%" PRId32, cluster->primary.node_id);
    shell_variables_add_member(&variables, "", cluster_member(cluster, cluster->primary.node_id));
    shell_variables_add_member(&variables, "OLD_", record ? cluster_member(cluster, record->former_primary) : NULL);
    shell_variables_add(&variables, HOOK_DETAILS "=%s", record ? record->text : "");
    shell_variables_add(&variables, "RAFTMGR_TOKEN=%" PRIu64, cluster->primary.token.no);
    hook->running = token;
    hook->cancelled = false;
    shell_run_start(hook->run, hook->settings->post_promote, SHELL_LIMIT_MS, variables.passed, variables.count);
}

static void post_promote_ended(void *context, const char *problem)
{
    struct post_promote *hook = context;
    uint64_t token = hook->running;

    hook->running = 0;
    crank_wake(hook->crank);
    if (hook->cancelled && problem) {
        event_log(EVENT_HOOK_FAILED, "event=post_promote error=\"killed, because this node has no valid lease\"");
        return;
    }
    if (!problem) {
        event_log(EVENT_HOOK_DONE, "event=post_promote token=%" PRIu64, token);
        post_promote_save(hook, token);
        return;
    }
    hook->done = token;
    event_log(EVENT_HOOK_FAILED, "event=post_promote error=\"%s\"", problem);
    const struct path told =
        text_of("post_promote failed (%s), so clients may not reach the new primary: correct it, then reload "
                "raftmgrd (SIGHUP), which runs it again",
                problem);
    manager_problem(hook->manager, SOURCE_POST_PROMOTE, told.text);
}

/* -- the parts of the daemon -------------------------------------------------------------------------------------- */

struct post_promote *post_promote_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                                      struct crank *crank)
{
    struct post_promote *hook = memory_new(sizeof *hook);

    hook->run = shell_run_new(loop, settings->runtime_directory, "post_promote", post_promote_ended, hook);
    hook->loop = loop;
    hook->settings = settings;
    hook->manager = manager;
    hook->crank = crank;
    (void)snprintf(hook->path, sizeof hook->path, "%.*s/post_promote", PATH_SIZE - 1, settings->state_directory);
    hook->done = post_promote_read(hook->path);
    return hook;
}

void post_promote_turn(struct post_promote *hook, int64_t now_us)
{
    const struct primary *primary = &manager_snapshot(hook->manager).cluster->primary;

    if (!cluster_is_primary(manager_snapshot(hook->manager).cluster, manager_snapshot(hook->manager).node->node_id))
        manager_problem(hook->manager, SOURCE_POST_PROMOTE, "");
    if (!manager_serves_writes(hook->manager, now_us)) {
        hook->cancelled = true;
        shell_run_kill(hook->run);
        return;
    }
    /* The founder's server was a primary before, so there was no promotion. */
    if (shell_run_is_busy(hook->run) || primary->position.at == 0 || primary->token.no <= hook->done)
        return;
    manager_problem(hook->manager, SOURCE_POST_PROMOTE, "");
    if (hook->settings->post_promote[0])
        post_promote_start(hook, primary->token.no);
    else
        post_promote_save(hook, primary->token.no);
}

void post_promote_repeat(struct post_promote *hook)
{
    if (hook && manager_problem_text(hook->manager, SOURCE_POST_PROMOTE)[0])
        hook->done = 0;
}

void post_promote_close(struct post_promote *hook)
{
    if (hook)
        shell_run_close(hook->run);
    free(hook);
}
