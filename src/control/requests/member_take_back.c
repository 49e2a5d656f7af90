/*
 * member_take_back.c - lets the hosts join again that have returned after a forced promotion: `rmctl member take-back`.
 *
 * The request lists what they would give up, and needs a confirmation code. The rest goes on without it
 * (core/joining/returning.h). On a host that has returned, list and order travel with its requests for admission.
 */
#include "control/confirm.h"
#include "control/request.h"

#include "base/shell.h"
#include "base/text.h"
#include "core/joining/returning.h"
#include "view/notes.h"

#define CANNOT_FOLLOW "node \"%s\" is a member again, but cannot follow: %s"
#define JOIN_PATIENCE_US INT64_C(120000000)
#define TAKE_BACK_AGAIN "run the command again without --confirm, and read its new output"

struct member_take_back {
    char confirm[NAME_SIZE]; /* "": not given */
    bool dry_run;
    uint64_t version; /* of the list that the operator has confirmed; 0: none yet */
};

static const struct argument member_take_back_arguments[] = {
    { ARGUMENT(member_take_back, confirm, TEXT) },
    { ARGUMENT(member_take_back, dry_run, FLAG) },
    { .name = NULL },
};

static void take_back_ask(struct request *request, const char *list, uint64_t version)
{
    struct member_take_back *task = request->task;
    char code[CONFIRM_SIZE];

    confirm_text(confirm_add(CONFIRM_BEGIN, version), code);
    if (!list[0]) {
        request_answer(request, json_pack("{s:b, s:n}", "taken", 0, "confirm"));
    } else if (!task->confirm[0] || task->dry_run) {
        for (const char *line = list, *end; (end = strchr(line, '\n')) != NULL; line = end + 1)
            request_tell(request, "NOTICE", "%.*s", (int)(end - line), line);
        request_tell(request, "WARNING",
                     "any commits in WAL that the primary lacks will be lost. Each node saves such WAL in diverged/ of "
                     "its state directory before it is rewound, and keeps its whole data directory if it is cloned");
        request_answer(request, json_pack("{s:b, s:s}", "taken", 0, "confirm", code));
    } else if (strcmp(task->confirm, code) != 0) {
        request_refuse(request, ERR_STALE, TAKE_BACK_AGAIN,
                       "the situation has changed: the confirmation code '%s' is no longer valid", task->confirm);
    } else {
        task->version = version;
    }
}

/* A node leaves the list when it is registered. */
static void take_back_await(struct request *request, const struct left_nodes *left)
{
    const struct member_take_back *task = request->task;
    const struct left_node *waiting = NULL;
    char named[NOTE_SIZE];

    for (const struct left_node *row = left->nodes; row < left->nodes + left->count; row++) {
        const struct report *report = request_report(request, row->node_id);
        waiting = row->state == LEFT_RETURNED ? row : waiting;
        if (row->state != LEFT_TAKEN || row->taken_at != task->version)
            continue;
        if (report && problem_row(report->no_stream)->offer == OFFER_REINIT)
            request_refuse_advice(
                request, ERR_REJOIN, advice_anywhere("rmctl node reinit %s", shell_word(row->name).text),
                "to rebuild it, run", CANNOT_FOLLOW, row->name, notes_name_node(report->waiting, row->name, named));
        else if (report && problem_row(report->no_stream)->course == COURSE_STRANDED)
            request_refuse(request, ERR_REJOIN, NULL, CANNOT_FOLLOW, row->name,
                           notes_name_node(report->waiting, row->name, named));
        else if (!report && request->now_us - request->begun_us > JOIN_PATIENCE_US)
            request_refuse(request, ERR_TIMEOUT, "start its raftmgrd, or remove the node if it is permanently gone",
                           "node \"%s\" has not joined", row->name);
        request_wait(request, "node \"%s\" to come back: %s", row->name,
                     report ? report->waiting : "it has not joined");
        (void)text_copy(request->helps, sizeof request->helps,
                        "that continues by itself, and status shows the progress");
        return;
    }
    if (waiting)
        request_refuse(request, ERR_STALE, TAKE_BACK_AGAIN, "the code does not cover node \"%s\"", waiting->name);
    else
        request_answer(request, json_pack("{s:b, s:s}", "taken", 1, "confirm", task->confirm));
}

static void member_take_back_step(struct request *request)
{
    const struct member_take_back *task = request->task;
    const struct control *control = request->control;
    const struct cluster *cluster = manager_snapshot(control->manager).cluster;
    char list[RETURNING_TEXT_SIZE];
    uint64_t version = 0;

    const char *heard =
        request_is_of_member(request) ? NULL : control->take_back(control->ctx, task->version, &version);
    if (heard && task->version == 0) {
        take_back_ask(request, heard, version);
    } else if (heard && version != task->version) {
        request_refuse(request, ERR_STALE, TAKE_BACK_AGAIN, "the situation has changed");
    } else if (heard) {
        request_wait(request, "the cluster to admit this node");
    } else if (request_knows_cluster(request) && task->version == 0) {
        returning_list(cluster, list);
        take_back_ask(request, list, cluster->left.version);
    } else if (request->open && manager_snapshot(control->manager).node->hello) {
        struct command command = { .kind = COMMAND_TAKE_BACK, .take_back = task->version };
        request_wait(request, "the members to agree");
        if (cluster->left.version == task->version)
            (void)request_propose(request, &command);
        else
            take_back_await(request, &cluster->left);
    }
}

const struct request_kind requests_member_take_back[] = {
    { .name = "member_take_back",
      .timeout_ms = REQUEST_LONG_MS,
      .arguments = member_take_back_arguments,
      .task_size = sizeof(struct member_take_back),
      .step = member_take_back_step },
    { .name = NULL },
};
