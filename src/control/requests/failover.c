/*
 * failover.c - shows a waiting failover, and takes the operator's overrides: a member is lost for good, a loss is
 * accepted, a host is off (G6; core/log/override.h). Only a person can know these things.
 *
 * An override without a confirmation code changes nothing. It reports the missing nodes and the possible loss, and
 * returns a code for exactly this situation. If the situation has changed when the operator sends the code, the
 * override is refused twice: here, because the code is different now, and by the log, because the command names the
 * situation.
 */
#include "control/confirm.h"
#include "control/request.h"

#include "base/text.h"
#include "core/assess/lag_limit.h"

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

/* The failover as it is at this moment. */
struct situation {
    struct request *request;
    const struct cluster *cluster;
    struct status_facts facts;
    struct leader_plan plan;
    const struct member *from;   /* the primary that is replaced */
    const struct member *target; /* the override's node; NULL: it has none */
    const struct member *best;   /* the member with the most WAL; NULL: no member has reported */
    struct timeline timeline;    /* end of WAL of `best`: all WAL up to here is kept */
    struct lsn lsn;
};

static const char *lsn_text(struct lsn lsn, char text[32])
{
    (void)snprintf(text, 32, "%" PRIX64 "/%" PRIX64, lsn.at >> 32, lsn.at & UINT32_MAX);
    return text;
}

/* -- missing nodes and possible loss ------------------------------------------------------------------------------ */

/* The member may hold acknowledged commits: a requirement names it, or it is the old primary. */
static bool situation_needs(const struct situation *situation, const struct member *member)
{
    return member == situation->from || cluster_requires(situation->cluster, member);
}

static bool situation_misses(const struct situation *situation, const struct member *member)
{
    enum verdict verdict = situation->plan.ranking.verdicts[member - situation->cluster->members];

    return member->kind == NODE_DATA && situation->plan.ranked && situation_needs(situation, member) &&
           verdict != VERDICT_READY && verdict != VERDICT_REPLACED && verdict != VERDICT_WINNER &&
           verdict != VERDICT_BEHIND;
}

/* The highest position on the old primary's timeline that any member has reported. */
static struct lsn situation_last_known(const struct situation *situation)
{
    const struct cluster *cluster = situation->cluster;
    struct lsn known = { 0 };
    int64_t age_us;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = status_report(&situation->facts, member, &age_us);
        if (report && token_is(report->reported_lsn.token, cluster->primary.token) &&
            report->reported_lsn.lsn.at != LAG_BLIND)
            known = lsn_max(known, report->reported_lsn.lsn);
        if (report && situation_misses(situation, member) && report->timeline.no == cluster->primary.timeline.no)
            known = lsn_max(known, report->end);
    }
    return known;
}

/* Describes in one sentence the data that is lost if the missing members never come back. */
static void situation_loss_text(const struct situation *situation, char *text, size_t size)
{
    const struct cluster *cluster = situation->cluster;
    const char *name = situation->from ? situation->from->name : "the old primary";
    struct lsn known = situation_last_known(situation);
    char from[32];
    char to[32];
    char ago[48];
    char last[64] = "";
    int64_t age_us = 0;

    if (situation->from && status_report(&situation->facts, situation->from, &age_us))
        (void)snprintf(last, sizeof last, ", %s ago", status_duration(age_us, ago, sizeof ago));
    lsn_text(situation->lsn, from);
    if (situation->timeline.no != cluster->primary.timeline.no)
        (void)snprintf(text, size,
                       "everything that %s wrote on timeline %" PRIu32 ", and on timeline %" PRIu32 " after %s", name,
                       cluster->primary.timeline.no, situation->timeline.no, from);
    else if (lsn_cmp(known, situation->lsn) > 0)
        (void)snprintf(text, size,
                       "%" PRIu64
                       " bytes of WAL that are known of, %s to %s, and what %s wrote after its last report%s",
                       known.at - situation->lsn.at, from, lsn_text(known, to), name, last);
    else
        (void)snprintf(text, size, "what %s wrote after %s, which no other member knows of; its last report came%s",
                       name, from, last[0] ? last + 1 : " before this daemon started");
}

static void situation_tell_missing(const struct situation *situation, const struct member *member)
{
    const struct cluster *cluster = situation->cluster;
    const char *role = member == situation->from ? "the old primary" : "may hold acknowledged commits";
    int64_t age_us = 0;
    const struct report *report = status_report(&situation->facts, member, &age_us);
    char ago[48];
    char end[32];
    char last[TEXT_SIZE] = "its WAL position is unknown";

    if (report && report->end.at != 0)
        (void)snprintf(last, sizeof last, "its WAL reached %s of timeline %" PRIu32 " when last seen",
                       lsn_text(report->end, end), report->timeline.no);
    if (status_fresh(&situation->facts, member))
        request_tell(situation->request, "WARNING", "missing: node \"%s\" (ID: %d), %s: its daemon answers, and %s; %s",
                     member->name, member->node_id, role,
                     verdict_text(situation->plan.ranking.verdicts[member - cluster->members]), last);
    else
        request_tell(situation->request, "WARNING", "missing: node \"%s\" (ID: %d), %s: no report for %s; %s",
                     member->name, member->node_id, role,
                     report ? status_duration(age_us, ago, sizeof ago) : "as long as this daemon runs", last);
}

static void situation_tell(const struct situation *situation)
{
    const struct cluster *cluster = situation->cluster;
    const struct leader_plan *plan = &situation->plan;
    int64_t open_us = situation->facts.wall_us - cluster->operation.since_us;
    char open[48];
    char end[32];
    char loss[LOSS_SIZE];

    request_tell(situation->request, "INFO", "the failover with token %" PRIu64 " began %s ago: %s%s%s%s",
                 cluster->token.no, status_duration(open_us > 0 ? open_us : 0, open, sizeof open), why_text(plan->why),
                 plan->waiting[0] ? " (" : "", plan->waiting, plan->waiting[0] ? ")" : "");
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (situation_misses(situation, &cluster->members[i]))
            situation_tell_missing(situation, &cluster->members[i]);
    if (!situation->best) {
        request_tell(situation->request, "INFO", "no member has reported its end of WAL yet");
        return;
    }
    request_tell(situation->request, "INFO",
                 "node \"%s\" (ID: %d) has the most WAL of the members that report: %s of timeline %" PRIu32,
                 situation->best->name, situation->best->node_id, lsn_text(situation->lsn, end),
                 situation->timeline.no);
    if (!plan->ranking.covered) {
        situation_loss_text(situation, loss, sizeof loss);
        request_tell(situation->request, "WARNING", "lost without the missing nodes: %s", loss);
    }
}

/* Fills the situation from the current state. False: the request has been answered. */
static bool situation_read(struct request *request, enum command_kind kind, struct situation *situation)
{
    const struct failover *failover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    *situation = (struct situation){ .request = request, .cluster = cluster };
    situation->from = cluster_member(cluster, cluster->primary.node_id);
    if (cluster->operation.kind != OPERATION_FAILOVER || !cluster_fenced(cluster)) {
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
    if (failover->node_name[0]) {
        situation->target = request_find_node(request, failover->node_name);
        if (!situation->target) {
            request_refuse(request, ERR_NOT_FOUND, "\"rmctl cluster show\" lists the nodes", "there is no node '%s'",
                           failover->node_name);
            return false;
        }
    }
    request->control->facts(request->control->ctx, request->now_us, &situation->facts);
    status_plan(&situation->facts, &situation->plan);
    situation->best = cluster_member(
        cluster, ranking_most_advanced(cluster, &situation->plan.members, &situation->timeline, &situation->lsn));
    return true;
}

/* -- the confirmation code ---------------------------------------------------------------------------------------- */

/* The code is a digest of the override and of the facts that the operator has seen. */
static void code_make(const struct situation *situation, enum command_kind kind, char code[CONFIRM_SIZE])
{
    const struct cluster *cluster = situation->cluster;
    const struct member *target = situation->target;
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

/* Whether write-off or accept-loss is possible now. False: the request has been refused. */
static bool override_may_lose(const struct situation *situation, enum command_kind kind)
{
    struct request *request = situation->request;
    const struct member *target = situation->target;

    if (situation->plan.why == WHY_WRITER_LIVE) {
        request_refuse(request, ERR_REFUSED,
                       situation->cluster->pause != PAUSE_OFF
                           ? "if its host is certainly off, say so: \"rmctl failover host-off\""
                           : "wait until its lease has ended",
                       "the old primary may still accept writes, so the loss is not known yet");
        return false;
    }
    if (situation->plan.ranking.covered) {
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"",
                       "nothing is missing: the members that report have all acknowledged commits");
        return false;
    }
    if (!situation->best) {
        request_refuse(request, ERR_REFUSED, "start raftmgrd on a node that has data",
                       "no member has reported its end of WAL under token %" PRIu64 ": none could become primary",
                       situation->cluster->token.no);
        return false;
    }
    if (kind == COMMAND_WRITE_OFF && !situation_misses(situation, target) && situation_needs(situation, target)) {
        request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" has reported: it is not missing", target->name);
        return false;
    }
    if (kind == COMMAND_WRITE_OFF && status_fresh(&situation->facts, target))
        request_tell(request, "WARNING", "the daemon of node \"%s\" answers: it may still report", target->name);
    return true;
}

static bool override_may_be_off(const struct situation *situation)
{
    struct request *request = situation->request;

    if (situation->target != situation->from) {
        request_refuse(request, ERR_REFUSED, NULL, "node \"%s\" is not the old primary, \"%s\" is",
                       situation->target->name, situation->from ? situation->from->name : "");
        return false;
    }
    if (status_fresh(&situation->facts, situation->target)) {
        request_refuse(request, ERR_REFUSED, "its PostgreSQL stops automatically; if it does not, switch the host off",
                       "the daemon of node \"%s\" answers: its host is not off", situation->target->name);
        return false;
    }
    if (situation->plan.why != WHY_WRITER_LIVE) {
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"", "nothing waits for node \"%s\" to stop",
                       situation->target->name);
        return false;
    }
    request_tell(
        request, "WARNING",
        "if PostgreSQL runs on the host of node \"%s\" after all, there will be two primaries, and what the old "
        "one acknowledges is lost",
        situation->target->name);
    return true;
}

static void override_make_command(const struct situation *situation, enum command_kind kind, struct command *command)
{
    const struct cluster *cluster = situation->cluster;
    const struct member *about = kind == COMMAND_ACCEPT_LOSS ? situation->best : situation->target;
    char end[32];
    char loss[LOSS_SIZE];

    memset(command, 0, sizeof *command);
    command->kind = kind;
    if (kind == COMMAND_HOST_OFF) {
        command->host_off = (struct command_host_off){ about->node_id, cluster->token, about->start_no };
        return;
    }
    struct command_override *override = &command->override;
    override->node_id = about->node_id;
    override->directory = about->directory;
    override->token = cluster->token;
    override->requirement_version = cluster->requirement_version;
    override->timeline = situation->timeline;
    override->position = situation->lsn;
    situation_loss_text(situation, loss, sizeof loss);
    (void)text_print(override->loss, sizeof override->loss, "kept to %s by %s; lost: %s", lsn_text(situation->lsn, end),
                     situation->best->name, loss);
}

/* -- the requests ------------------------------------------------------------------------------------------------- */

static void failover_answer_situation(const struct situation *situation, const char *code)
{
    const struct cluster *cluster = situation->cluster;
    char end[32] = "";
    char loss[LOSS_SIZE] = "";

    if (situation->best) {
        lsn_text(situation->lsn, end);
        if (!situation->plan.ranking.covered)
            situation_loss_text(situation, loss, sizeof loss);
    }
    json_t *result =
        json_pack("{s:b, s:I, s:s, s:s, s:i, s:s, s:s, s:s}", "open", 1, "token", (json_int_t)cluster->token.no,
                  "waiting_for", why_text(situation->plan.why), "kept_lsn", end, "kept_timeline",
                  (int)situation->timeline.no, "loss", loss, "confirm", code, "word", code);
    if (result && situation->best)
        (void)json_object_set_new(result, "kept_by", request_node_json(situation->request, situation->best->node_id));
    if (result && situation->target)
        (void)json_object_set_new(result, "node", request_node_json(situation->request, situation->target->node_id));
    request_answer(situation->request, result);
}

static void failover_status_step(struct request *request)
{
    struct situation situation;

    if (!request_knows_cluster(request) || !situation_read(request, COMMAND_COUNT, &situation))
        return;
    situation_tell(&situation);
    failover_answer_situation(&situation, "");
}

/* Reports the situation, and compares it with the situation that the operator has confirmed. */
static void failover_consider(struct request *request, enum command_kind kind)
{
    struct failover *failover = request->task;
    struct situation situation;
    char code[CONFIRM_SIZE];

    if (!situation_read(request, kind, &situation))
        return;
    situation_tell(&situation);
    if (kind == COMMAND_HOST_OFF ? !override_may_be_off(&situation) : !override_may_lose(&situation, kind))
        return;
    override_make_command(&situation, kind, &failover->command);
    if (!request_try(request, &failover->command))
        return;
    code_make(&situation, kind, code);
    if (!failover->confirm[0] || failover->dry_run) {
        failover_answer_situation(&situation, code);
    } else if (strcmp(failover->confirm, code) != 0) {
        request_refuse(request, ERR_STALE, "run it without --confirm, and read what it says now",
                       "the situation has changed: the confirmation code '%s' belongs to another one",
                       failover->confirm);
    } else {
        failover->token = situation.cluster->token;
        failover->records_before = situation.cluster->record_count;
        failover->confirmed = true;
    }
}

/* The override is committed when the state has a record of it. */
static bool failover_is_committed(const struct request *request, const char *event)
{
    const struct failover *failover = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    for (uint64_t i = cluster->record_count; i > failover->records_before && i + RECORDS_MAX > cluster->record_count;
         i--) {
        const struct record *record = &cluster->records[(i - 1) % RECORDS_MAX];
        if (strcmp(record->event, event) == 0 && token_is(record->token, failover->token) &&
            record->node_id == command_about(&failover->command))
            return true;
    }
    return false;
}

static void failover_override(struct request *request, enum command_kind kind, const char *event)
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
    failover_override(request, COMMAND_ACCEPT_LOSS, "raftmgr_accept_loss");
}

static void write_off_step(struct request *request)
{
    if (failover_names_node(request))
        failover_override(request, COMMAND_WRITE_OFF, "raftmgr_write_off");
}

static void host_off_step(struct request *request)
{
    if (failover_names_node(request))
        failover_override(request, COMMAND_HOST_OFF, "raftmgr_host_off");
}

#define OVERRIDE .timeout_ms = REQUEST_QUICK_MS, .arguments = failover_arguments, .task_size = sizeof(struct failover)

const struct request_kind requests_failover[] = {
    { .name = "failover_status", OVERRIDE, .only_looks = true, .step = failover_status_step },
    { .name = "accept_loss", OVERRIDE, .step = accept_loss_step },
    { .name = "write_off", OVERRIDE, .step = write_off_step },
    { .name = "host_off", OVERRIDE, .step = host_off_step },
    { .name = NULL },
};
