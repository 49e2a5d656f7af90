/*
 * failover.c - shows a waiting failover, and takes the operator's overrides: a member is lost for good, a loss is
 * accepted, a host is off (G6; core/log/override.h). Only a person can know these things.
 *
 * An override without a confirmation code gives up nothing. It reports the missing nodes and the possible loss, and
 * returns a code for exactly this situation. If the situation has changed when the operator sends the code, the
 * override is refused twice: here, because the code is different now, and by the log, because the command names the
 * situation.
 */
#include "control/loss.h"

#include "base/text.h"
#include "core/operate/situation.h"
#include "core/words/units.h"

#define LOSS_SIZE (2 * TEXT_SIZE)

struct failover {
    char node_name[NAME_SIZE]; /* name or number of the override's node */
    char confirm[NAME_SIZE];   /* the confirmation code; "": not given */
    bool dry_run;
    bool confirmed;
    struct command command;
    struct token token;      /* of the fence that the override is for */
    uint64_t records_before; /* the override was proposed */
};

static const struct argument failover_arguments[] = {
    { ARGUMENT(failover, node_name, TEXT) },
    /* The name of `confirm` in the first release. */
    { .name = "word", .kind = ARGUMENT_TEXT, .offset = offsetof(struct failover, confirm), .size = NAME_SIZE },
    { ARGUMENT(failover, confirm, TEXT) },
    { ARGUMENT(failover, dry_run, FLAG) },
    { .name = NULL },
};

/* The failover as it is at this moment, and the request that asks. */
struct inquiry {
    struct request *request;
    struct status_facts facts;
    struct sight sight;
    struct leader_plan plan;
    struct situation situation;
    const struct member *target; /* the override's node; NULL: it has none */
};

/* -- missing nodes and possible loss ------------------------------------------------------------------------------ */

/* Describes in one sentence the data that is lost if the missing members never come back. */
static void inquiry_loss_text(const struct inquiry *inquiry, char *text, size_t size)
{
    const struct situation *situation = &inquiry->situation;
    const struct cluster *cluster = situation->cluster;
    const char *name = situation->from ? situation->from->name : "the old primary";
    struct lsn known = situation_last_known(situation);
    char last[64] = "";
    int64_t age_us = 0;

    if (situation->from && status_report(&inquiry->facts, situation->from, &age_us))
        (void)text_print(last, sizeof last, "; it was last heard %s ago", status_duration(age_us).text);
    const struct label from = lsn_to_text(situation->lsn);
    if (situation->timeline.no != cluster->primary.timeline.no)
        (void)snprintf(text, size,
                       "everything that %s wrote on timeline %" PRIu32 ", and on timeline %" PRIu32 " after %s", name,
                       cluster->primary.timeline.no, situation->timeline.no, from.text);
    else if (lsn_cmp(known, situation->lsn) > 0)
        (void)snprintf(text, size, "at least %" PRIu64 " bytes of WAL (%s to %s), and anything that %s wrote later%s",
                       known.at - situation->lsn.at, from.text, lsn_to_text(known).text, name, last);
    else
        (void)snprintf(text, size, "anything that %s wrote after %s (the amount is unknown)%s", name, from.text, last);
}

static void inquiry_tell_missing(const struct inquiry *inquiry, const struct member *member)
{
    const struct situation *situation = &inquiry->situation;
    const struct cluster *cluster = situation->cluster;
    const char *role = member == situation->from ? "the old primary" : "may hold acknowledged commits";
    int64_t age_us = 0;
    const struct report *report = status_report(&inquiry->facts, member, &age_us);
    char last[TEXT_SIZE] = "this node does not know its WAL position";

    if (report && report->end.at != 0)
        (void)snprintf(last, sizeof last, "its WAL reached %s of timeline %" PRIu32 " when last seen",
                       lsn_to_text(report->end).text, report->timeline.no);
    if (status_fresh(&inquiry->facts, member))
        request_tell(inquiry->request, "WARNING", "missing: node \"%s\" (ID: %d), %s: its daemon answers, and %s; %s",
                     member->name, member->node_id, role,
                     verdict_text(inquiry->plan.ranking.verdicts[member - cluster->members]), last);
    else
        request_tell(inquiry->request, "WARNING", "missing: node \"%s\" (ID: %d), %s: no report for %s; %s",
                     member->name, member->node_id, role,
                     report ? status_duration(age_us).text : "as long as this raftmgrd has been running", last);
}

static void inquiry_tell(const struct inquiry *inquiry)
{
    const struct situation *situation = &inquiry->situation;
    const struct cluster *cluster = situation->cluster;
    const struct leader_plan *plan = &inquiry->plan;
    int64_t open_us = inquiry->facts.wall_us - cluster->operation.since_us;
    char loss[LOSS_SIZE];

    request_tell(inquiry->request, "INFO", "the failover with fencing token %" PRIu64 " began %s ago: %s%s%s%s",
                 cluster->token.no, status_duration(open_us > 0 ? open_us : 0).text, why_text(plan->why),
                 plan->waiting[0] ? " (" : "", plan->waiting, plan->waiting[0] ? ")" : "");
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (situation_misses(situation, &cluster->members[i]))
            inquiry_tell_missing(inquiry, &cluster->members[i]);
    if (!situation->best) {
        request_tell(inquiry->request, "INFO", "no member has reported its end of WAL yet");
        return;
    }
    request_tell(inquiry->request, "INFO",
                 "node \"%s\" (ID: %d) has the most WAL of the members that report: %s of timeline %" PRIu32,
                 situation->best->name, situation->best->node_id, lsn_to_text(situation->lsn).text,
                 situation->timeline.no);
    if (!plan->ranking.covered) {
        inquiry_loss_text(inquiry, loss, sizeof loss);
        request_tell(inquiry->request, "WARNING", "without the missing nodes, you would lose: %s", loss);
    }
    if (situation->undoes_restore)
        request_tell(inquiry->request, "WARNING", "the data of node \"%s\" is " LOSS_UNDOES_RESTORE,
                     situation->best->name);
}

/* Fills the inquiry from the current state. False: the request has been answered. */
static bool inquiry_read(struct request *request, enum command_kind kind, const char *node_name,
                         struct inquiry *inquiry)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    *inquiry = (struct inquiry){ .request = request };
    if (!situation_is_open(cluster)) {
        if (kind == COMMAND_COUNT)
            request_answer(request, json_pack("{s:b}", "open", 0));
        else if (kind == COMMAND_HOST_OFF && cluster->pause == PAUSE_ON)
            request_refuse(request, ERR_REFUSED,
                           "run \"rmctl unpause\" first: then the failover begins, and host-off can be used",
                           "failover is paused, so no failover waits");
        else
            request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"", "no failover is waiting");
        return false;
    }
    if (node_name[0]) {
        inquiry->target = request_find_node(request, node_name);
        if (!inquiry->target) {
            request_refuse_node(request, node_name);
            return false;
        }
    }
    request->control->facts(request->control->ctx, request->now_us, &inquiry->facts);
    status_plan(&inquiry->facts, &inquiry->plan);
    inquiry->sight = status_sight(&inquiry->facts);
    inquiry->situation = situation_find(&inquiry->sight, &inquiry->plan);
    return true;
}

/* -- the confirmation code ---------------------------------------------------------------------------------------- */

/* The code is a digest of the override and of the facts that the operator has seen. */
static void code_make(const struct inquiry *inquiry, enum command_kind kind, char code[CONFIRM_SIZE])
{
    const struct situation *situation = &inquiry->situation;
    const struct cluster *cluster = situation->cluster;
    const struct member *target = inquiry->target;
    uint64_t sum = confirm_add(confirm_add(CONFIRM_BEGIN, cluster->cluster_id), (uint64_t)kind);

    sum = confirm_add(confirm_add(sum, cluster->token.no), cluster->requirement_version);
    sum = confirm_add(confirm_add(sum, target ? (uint64_t)target->node_id : 0), target ? target->directory.no : 0);
    if (kind == COMMAND_HOST_OFF)
        sum = confirm_add(sum, target ? target->start_no : 0);
    else
        sum = confirm_add(confirm_add(confirm_add(sum, situation->timeline.no), situation->lsn.at),
                          situation->best ? situation->best->directory.no : 0);
    confirm_text(sum, code);
}

/* -- which override is possible ----------------------------------------------------------------------------------- */

static void override_refuse(const struct inquiry *inquiry, enum override_obstacle obstacle)
{
    struct request *request = inquiry->request;
    const struct situation *situation = &inquiry->situation;
    const char *name = inquiry->target ? inquiry->target->name : "";

    switch (obstacle) {
    case OVERRIDE_POSSIBLE:
        break;
    case OVERRIDE_WRITER:
        request_refuse(request, ERR_REFUSED,
                       situation->cluster->pause != PAUSE_OFF
                           ? "if its host is certainly off, say so: \"rmctl failover host-off NODE\""
                           : "wait until its lease has ended",
                       "the old primary may still accept writes, so the loss is not known yet");
        break;
    case OVERRIDE_COVERED:
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"",
                       "nothing is missing: the members that report have all acknowledged commits");
        break;
    case OVERRIDE_NO_DATA:
        request_refuse(request, ERR_REFUSED, "start raftmgrd on a node that has data",
                       "no member has reported its end of WAL under token %" PRIu64 ": none could become primary",
                       situation->cluster->token.no);
        break;
    case OVERRIDE_REPORTED:
        request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" has reported: it is not missing", name);
        break;
    case OVERRIDE_OTHER_HOST:
        request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" is not the old primary, \"%s\" is", name,
                       situation->from ? situation->from->name : "");
        break;
    case OVERRIDE_HOST_ANSWERS:
        request_refuse(request, ERR_REFUSED, "its PostgreSQL stops automatically; if it does not, switch the host off",
                       "the daemon of node \"%s\" answers: its host is not off", name);
        break;
    case OVERRIDE_NOT_AWAITED:
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"", "nothing waits for node \"%s\" to stop", name);
        break;
    }
}

/* False: the request has been refused. */
static bool override_make_command(const struct inquiry *inquiry, enum command_kind kind, struct command *command)
{
    const struct situation *situation = &inquiry->situation;
    const struct member *target = inquiry->target;
    enum override_obstacle obstacle = situation_override(situation, kind, target, command);
    char loss[LOSS_SIZE];

    if (obstacle != OVERRIDE_POSSIBLE) {
        override_refuse(inquiry, obstacle);
        return false;
    }
    if (kind == COMMAND_HOST_OFF) {
        request_tell(inquiry->request, "WARNING",
                     "if PostgreSQL runs on the host of node \"%s\" after all, there will be two primaries (split "
                     "brain), and what the old one acknowledges is lost",
                     target->name);
        return true;
    }
    if (kind == COMMAND_WRITE_OFF && sight_recent(&inquiry->sight, target))
        request_tell(inquiry->request, "WARNING", "the daemon of node \"%s\" answers: it may still report",
                     target->name);
    inquiry_loss_text(inquiry, loss, sizeof loss);
    (void)text_print(command->override.loss, sizeof command->override.loss, "WAL is kept up to %s on %s; lost: %s",
                     lsn_to_text(situation->lsn).text, situation->best->name, loss);
    return true;
}

bool failover_offer_loss(struct request *request, struct command *ret_command, char ret_code[CONFIRM_SIZE])
{
    struct inquiry inquiry;

    if (!inquiry_read(request, COMMAND_ACCEPT_LOSS, "", &inquiry))
        return false;
    inquiry.situation = situation_find_for(&inquiry.sight, &inquiry.plan, inquiry.sight.node->node_id);
    inquiry_tell(&inquiry);
    code_make(&inquiry, COMMAND_ACCEPT_LOSS, ret_code);
    return override_make_command(&inquiry, COMMAND_ACCEPT_LOSS, ret_command) && request_try(request, ret_command);
}

/* -- the requests ------------------------------------------------------------------------------------------------- */

static void failover_answer_situation(const struct inquiry *inquiry, const char *code)
{
    const struct situation *situation = &inquiry->situation;
    const struct cluster *cluster = situation->cluster;
    char end[32] = "";
    char loss[LOSS_SIZE] = "";

    if (situation->best) {
        (void)text_copy(end, sizeof end, lsn_to_text(situation->lsn).text);
        if (!inquiry->plan.ranking.covered)
            inquiry_loss_text(inquiry, loss, sizeof loss);
    }
    json_t *result =
        json_pack("{s:b, s:I, s:s, s:s, s:i, s:s, s:s, s:s}", "open", 1, "token", (json_int_t)cluster->token.no,
                  "waiting_for", why_text(inquiry->plan.why), "kept_lsn", end, "kept_timeline",
                  (int)situation->timeline.no, "loss", loss, "confirm", code, "word", code);
    if (result && situation->best)
        (void)json_object_set_new(result, "kept_by", request_node_json(inquiry->request, situation->best->node_id));
    if (result && inquiry->target)
        (void)json_object_set_new(result, "node", request_node_json(inquiry->request, inquiry->target->node_id));
    request_answer(inquiry->request, result);
}

static void failover_status_step(struct request *request)
{
    struct inquiry inquiry;

    if (!request_knows_cluster(request) || !inquiry_read(request, COMMAND_COUNT, "", &inquiry))
        return;
    inquiry_tell(&inquiry);
    failover_answer_situation(&inquiry, "");
}

/* Reports the situation, and compares it with the situation that the operator has confirmed. */
static void failover_consider(struct request *request, enum command_kind kind)
{
    struct failover *failover = request->task;
    struct inquiry inquiry;
    char code[CONFIRM_SIZE];

    if (!inquiry_read(request, kind, failover->node_name, &inquiry))
        return;
    inquiry_tell(&inquiry);
    if (!override_make_command(&inquiry, kind, &failover->command) || !request_try(request, &failover->command))
        return;
    code_make(&inquiry, kind, code);
    if (!failover->confirm[0] || failover->dry_run) {
        failover_answer_situation(&inquiry, code);
    } else if (strcmp(failover->confirm, code) != 0) {
        request_refuse(request, ERR_STALE, "run it without --confirm, and read its new output",
                       "the situation has changed: the confirmation code '%s' is no longer valid", failover->confirm);
    } else {
        failover->token = inquiry.situation.cluster->token;
        failover->records_before = inquiry.situation.cluster->record_count;
        failover->confirmed = true;
    }
}

/* The override is committed when the state has a record of it. */
static bool failover_is_committed(const struct request *request, enum record_kind event)
{
    const struct failover *failover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct records records = records_since(cluster, failover->records_before);

    for (const struct record *record; (record = records_take_newest(&records));) {
        if (record->kind == event && token_is(record->token, failover->token) &&
            record->node_id == command_about(&failover->command))
            return true;
    }
    return false;
}

static void failover_override(struct request *request, enum command_kind kind, enum record_kind event)
{
    struct failover *failover = request->task;

    if (!request_knows_cluster(request))
        return;
    if (!failover->confirmed)
        failover_consider(request, kind);
    if (!request->open || !failover->confirmed)
        return;
    if (failover_is_committed(request, event)) {
        request_answer(request, json_pack("{s:b, s:I, s:o}", "committed", 1, "token", (json_int_t)failover->token.no,
                                          "node", request_node_json(request, command_about(&failover->command))));
        return;
    }
    request_wait(request, "the override to be committed");
    (void)request_propose(request, &failover->command);
}

/* write-off and host-off need a node. */
static bool failover_names_node(struct request *request)
{
    const struct failover *failover = request->task;

    if (!failover->node_name[0])
        request_refuse(request, ERR_USAGE, NULL, "the request needs 'node_name'");
    return failover->node_name[0];
}

static void accept_loss_step(struct request *request)
{
    failover_override(request, COMMAND_ACCEPT_LOSS, RECORD_ACCEPT_LOSS);
}

static void write_off_step(struct request *request)
{
    if (failover_names_node(request))
        failover_override(request, COMMAND_WRITE_OFF, RECORD_WRITE_OFF);
}

static void host_off_step(struct request *request)
{
    if (failover_names_node(request))
        failover_override(request, COMMAND_HOST_OFF, RECORD_HOST_OFF);
}

#define OVERRIDE .timeout_ms = REQUEST_QUICK_MS, .arguments = failover_arguments, .task_size = sizeof(struct failover)

const struct request_kind requests_failover[] = {
    { .name = "failover_status", OVERRIDE, .only_looks = true, .step = failover_status_step },
    { .name = "accept_loss", .needs_primary = true, OVERRIDE, .step = accept_loss_step },
    { .name = "write_off", .needs_primary = true, OVERRIDE, .step = write_off_step },
    { .name = "host_off", .needs_primary = true, OVERRIDE, .step = host_off_step },
    { .name = NULL },
};
