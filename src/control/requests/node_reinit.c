/*
 * node_reinit.c - gives a member an order about its data (core/log/reinit.h), or calls one off.
 *
 * The request ends when the order is in the log. The status shows what becomes of it.
 */
#include "base/shell.h"
#include "control/confirm.h"
#include "control/request.h"
#include "core/operate/reinit.h"

#define ONLY_COPY "the %s of node \"%s\" may be the only copy of %s"

struct node_reinit {
    char node_name[NAME_SIZE];
    char confirm[NAME_SIZE];
    bool dry_run, force, cancel, discard, set_aside_foreign, forget_mounts, all;
    bool recall;            /* no order is given: the refusal of the last one is repeated, with its code */
    struct command command; /* kind 0: not made yet */
};

static const struct argument node_reinit_arguments[] = {
    { ARGUMENT(node_reinit, node_name, TEXT), .needed = true },
    { ARGUMENT(node_reinit, dry_run, FLAG) },
    { ARGUMENT(node_reinit, force, FLAG) },
    { ARGUMENT(node_reinit, cancel, FLAG) },
    { ARGUMENT(node_reinit, discard, FLAG) },
    { ARGUMENT(node_reinit, set_aside_foreign, FLAG) },
    { ARGUMENT(node_reinit, forget_mounts, FLAG) },
    { ARGUMENT(node_reinit, confirm, TEXT) },
    { ARGUMENT(node_reinit, recall, FLAG) },
    { .name = NULL },
};

static const struct argument node_cleanup_arguments[] = {
    { ARGUMENT(node_reinit, node_name, TEXT), .needed = true },
    { ARGUMENT(node_reinit, dry_run, FLAG) },
    { ARGUMENT(node_reinit, force, FLAG) },
    { ARGUMENT(node_reinit, all, FLAG) },
    { ARGUMENT(node_reinit, confirm, TEXT) },
    { ARGUMENT(node_reinit, recall, FLAG) },
    { .name = NULL },
};

static const struct {
    const char *text, *hint;
} refusals[] = {
    [REINIT_IS_WITNESS] = { "is a witness, and has no data", NULL },
    [REINIT_IS_PRIMARY] = { "is the primary", "run \"rmctl switchover\" first" },
    [REINIT_NO_PRIMARY] = { "may hold the only copy of acknowledged commits, because no primary accepts writes now",
                            "wait until \"rmctl status\" shows a primary, and no failover or switchover" },
    [REINIT_IS_SILENT] = { "does not answer", "start raftmgrd there" },
    [REINIT_NO_SOURCE] = { "cannot copy the source now, so its data may be the last copy",
                           "wait until \"rmctl status\" shows that it reaches the source, and no promotion" },
    [REINIT_NO_SERVER] = { "follows only an archive, so there is no server to copy",
                           "stop raftmgrd and PostgreSQL there. Then copy another node with \"rmctl standby clone "
                           "--force "
                           "-h HOST\", or a backup with \"rmctl standby clone --force --archive COMMAND\"" },
    [REINIT_STOPS_COMMITS] = { "is needed for durability = strict: all commits would wait until it is cloned",
                               "add a standby, or run \"rmctl config set durability quorum\" for that time. With "
                               "--force, commits wait" },
    [REINIT_DELETES_WAL] = { "may have commits that the primary lacks, and their only copy would be deleted",
                             "leave out --discard-old-data, or add --force" },
    [REINIT_LACKS_DATA] = { "does not stream, so its old data may still be needed", "--force removes it all the same" },
};

static void reinit_answer(struct request *request, const struct member *member, bool ordered)
{
    request_answer(request, json_pack("{s:o, s:I}", "node", request_node_json(request, member->node_id), "order",
                                      (json_int_t)(ordered ? member->reinit.at : 0)));
}

static void reinit_warn(struct request *request, const struct sight *sight, const struct member *member)
{
    const struct node_reinit *task = request->task;
    const struct cluster *cluster = sight->cluster;
    const struct report *primary = sight_recent(sight, cluster_member(cluster, cluster->primary.node_id));
    const struct requirement *newest = cluster_requirement(cluster);

    if (reinit_clones(&member->reinit))
        request_tell(request, "NOTICE", "node \"%s\" is already being rebuilt", member->name);
    else if (task->discard)
        request_tell(request, "WARNING", "the current data of node \"%s\" is deleted before the copy begins",
                     member->name);
    else
        request_tell(request, "INFO",
                     "the current data of node \"%s\" is kept beside the copy, until \"rmctl node cleanup %s\"",
                     member->name, shell_word(member->name).text);
    if (reinit_has_own_wal(cluster, sight_recent(sight, member), primary))
        request_tell(request, "WARNING", "that data may have commits that the %s lacks",
                     cluster_follows(cluster) ? "source" : "primary");
    if (reinit_find_last_copy(sight, member, REINIT_CLONE) == LAST_COPY_OF_PAGES)
        request_tell(request, "WARNING", "the source has had a damaged page. Unless that is repaired, the copy fails");
    if (task->command.reinit.order.permits & REINIT_COMMITS_WAIT)
        request_tell(request, "WARNING", "durability is strict, so commits wait until the copy streams");
    else if (newest->count == 1 && requirement_names(newest, member->directory))
        request_tell(request, "WARNING",
                     "it is the only synchronous standby: meanwhile, commits may be on the primary alone");
    if (member->replication.apply_delay_ms != 0)
        request_tell(request, "WARNING", "it is a delayed standby, and the copy has the present data");
}

static struct advice reinit_advise_code(const struct node_reinit *task, const struct member *member, bool cleans,
                                        const char *code)
{
    if (cleans)
        return advice_anywhere("rmctl node cleanup %s --confirm=%s%s%s", shell_word(member->name).text,
                               shell_word(code).text, task->force ? " --force" : "", task->all ? " --all" : "");
    return advice_anywhere(
        "rmctl node reinit %s --confirm=%s%s%s%s%s", shell_word(member->name).text, shell_word(code).text,
        task->force ? " --force" : "", task->discard ? " --discard-old-data" : "",
        task->set_aside_foreign ? " --set-aside-foreign" : "", task->forget_mounts ? " --forget-mounts" : "");
}

/* Refuses the request unless it has the code for this data and these options. A dry run only warns. */
static void reinit_check_code(struct request *request, const struct member *member, struct reinit order,
                              enum last_copy evidence)
{
    const struct node_reinit *task = request->task;
    const bool cleans = order.task == REINIT_CLEANUP;
    const char *data = cleans ? "old data" : "data";
    char code[CONFIRM_SIZE];

    confirm_text(confirm_add(confirm_add(confirm_add(CONFIRM_BEGIN, member->directory.no), cleans), order.permits),
                 code);
    if (task->dry_run)
        request_tell(request, "WARNING", ONLY_COPY ", so this needs --confirm=%s", data, member->name,
                     last_copy_text(evidence), code);
    else if (strcmp(task->confirm, code) != 0)
        request_refuse_advice(request, ERR_REFUSED, reinit_advise_code(task, member, cleans, code),
                              evidence == LAST_COPY_OF_PAGES
                                  ? "nothing was changed. If you do not need it, run"
                                  : "nothing was changed. When you have saved these commits, run",
                              ONLY_COPY, data, member->name, last_copy_text(evidence));
}

/* The member's last comparison has closed the gate before this kind of order (core/data/data_loss.h). */
static const struct problem *reinit_find_loss(struct request *request, const struct member *member,
                                              enum reinit_task kind)
{
    const struct report *report = request_report(request, member->node_id);

    if (!report)
        return NULL;
    return kind == REINIT_CLEANUP ? problems_named(&report->problems, PROBLEM_OLD_SOLE_COPY)
                                  : problems_named(&report->problems, PROBLEM_SOLE_COPY);
}

static void reinit_refuse_loss(struct request *request, const struct member *member, enum reinit_task kind,
                               const struct problem *loss)
{
    request_refuse_advice(
        request, ERR_REFUSED,
        reinit_advise_code(request->task, member, kind == REINIT_CLEANUP, data_loss_code_text(loss->repair).text),
        "nothing was changed. If you do not need that data, run", "node \"%s\": %s", member->name, loss->text);
}

/* Returns whether the operator has given a code for the data. Only the node can find out whether it needs one. */
static bool reinit_takes_code(struct request *request, const struct sight *sight, const struct member *member,
                              struct reinit order)
{
    const struct node_reinit *task = request->task;
    const struct problem *loss = reinit_find_loss(request, member, order.task);
    const enum last_copy evidence = reinit_find_last_copy(sight, member, order.task);
    const bool names_loss = loss && strcmp(task->confirm, data_loss_code_text(loss->repair).text) == 0;

    /* A comparison finds the damaged pages, but not the commits after a fork. */
    if (reinit_needs_code(sight, member, order, task->force) && !(names_loss && evidence == LAST_COPY_OF_PAGES)) {
        reinit_check_code(request, member, order, evidence);
        return true;
    }
    /* No order repeats the comparison of the data from before an upgrade or a restore. */
    if (loss && !names_loss && order.task == REINIT_CLEANUP && member->part.old == OLD_TO_REMOVE)
        reinit_refuse_loss(request, member, order.task, loss);
    return names_loss;
}

/* Makes the command. False: the request has ended. */
static bool reinit_make_command(struct request *request, const struct member *member, enum reinit_task kind)
{
    struct node_reinit *task = request->task;
    struct reinit order = { .task = kind,
                            .permits = (task->discard ? REINIT_DISCARD : 0) | (task->all ? REINIT_DIVERGED : 0) |
                                       (task->set_aside_foreign ? REINIT_FOREIGN : 0) |
                                       (task->forget_mounts ? REINIT_UNMOUNTED : 0) };

    if (task->cancel && !reinit_is_open(&member->reinit)) {
        request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" is not being rebuilt", member->name);
        return false;
    }
    if (task->cancel) {
        order = (struct reinit){ .at = member->reinit.at, .step = REINIT_FAILED, .failure = REINIT_CANCELED };
        task->command =
            (struct command){ .kind = COMMAND_REINIT, .reinit = { member->node_id, member->raft_id, order } };
        return true;
    }
    const struct status_facts facts = request_facts(request);
    const struct sight sight = status_sight(&facts);
    enum reinit_obstacle obstacle = reinit_prepare(&sight, member, order, task->force, &task->command);
    if (obstacle != REINIT_MAY_BEGIN)
        request_refuse(request, ERR_REFUSED, refusals[obstacle].hint, "node \"%s\" %s", member->name,
                       refusals[obstacle].text);
    else if (reinit_takes_code(request, &sight, member, order))
        task->command.reinit.order.permits |= reinit_loss_permit(kind);
    if (request->open && kind != REINIT_CLEANUP)
        reinit_warn(request, &sight, member);
    return request->open;
}

/* The order is in the log, or another operator's that does the same. */
static bool reinit_is_logged(const struct reinit *wanted, const struct reinit *order)
{
    if (wanted->step == REINIT_FAILED)
        return order->at != wanted->at || !reinit_is_open(order);
    return order->task == wanted->task && (order->at != wanted->at || reinit_clones(order)) &&
           (order->permits & wanted->permits) == wanted->permits;
}

static void reinit_step(struct request *request, enum reinit_task kind)
{
    struct node_reinit *task = request->task;

    if (!request_knows_cluster(request))
        return;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *member = task->command.kind ? cluster_member(cluster, task->command.reinit.node_id)
                                                     : request_find_node(request, task->node_name);
    if (!member) {
        request_refuse_node(request, task->node_name);
        return;
    }
    if (task->recall) {
        const struct problem *loss = reinit_find_loss(request, member, kind);
        if (loss && strcmp(loss->text, member->reinit.failure) == 0)
            reinit_refuse_loss(request, member, kind, loss);
        else
            reinit_answer(request, member, false);
        return;
    }
    if (!task->command.kind && !reinit_make_command(request, member, kind))
        return;
    const struct report *report = request_report(request, member->node_id);
    bool busy =
        reinit_is_open(&member->reinit) || (report && (report->acting == ACT_CLONE || report->acting == ACT_REWIND));
    if (task->dry_run && request->proposed_us == 0 && (kind != REINIT_DRY_RUN || busy || task->cancel)) {
        reinit_answer(request, member, false);
    } else if (reinit_is_logged(&task->command.reinit.order, &member->reinit)) {
        reinit_answer(request, member, true);
    } else {
        request_wait(request, "the request to be committed");
        (void)request_propose(request, &task->command);
    }
}

static void node_reinit_step(struct request *request)
{
    const struct node_reinit *task = request->task;

    reinit_step(request, task->dry_run ? REINIT_DRY_RUN : REINIT_CLONE);
}

static void node_cleanup_step(struct request *request)
{
    reinit_step(request, REINIT_CLEANUP);
}

#define NODE_ORDER .timeout_ms = REQUEST_QUICK_MS, .task_size = sizeof(struct node_reinit)

const struct request_kind requests_node_reinit[] = {
    { .name = "node_reinit",
      .keeps_safety = true,
      NODE_ORDER,
      .arguments = node_reinit_arguments,
      .step = node_reinit_step },
    { .name = "node_cleanup", NODE_ORDER, .arguments = node_cleanup_arguments, .step = node_cleanup_step },
    { .name = NULL },
};
