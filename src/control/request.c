/* request.c - begins, answers and ends requests, and proposes their commands. See request.h. */
#include "control/request.h"

#include <errno.h>
#include <stdlib.h>

#include "base/text.h"
#include "base/text_list.h"
#include "core/log/proposal.h"
#include "core/messages/control_protocol.h"
#include "view/json_put.h"
#include "view/overview.h"

#define TIMEOUT_MS_MIN 1000
#define TIMEOUT_MS_MAX SWITCHOVER_MS_MAX
#define SIGN_OF_LIFE_US 8000000 /* less than the 15 s that a client waits for the next line */
#define PROPOSE_AGAIN_US 500000
#define LINE_TEXT_MAX 2048

static const char *const code_names[ERR_COUNT] = {
    [ERR_OK] = "OK",
#define ERR(name, status, text) [ERR_##name] = #name,
#include "base/err.def"
#undef ERR
};

/* -- answering ---------------------------------------------------------------------------------------------------- */

static void request_send(struct request *request, json_t *line)
{
    request->told_us = request->now_us;
    request->send(request->client, line);
}

void request_tell(struct request *request, const char *level, const char *format, ...)
{
    char text[LINE_TEXT_MAX];

    TEXT_PRINT_ARGUMENTS(text, sizeof text, format);
    request_send(request, json_pack("{s:o, s:s}", "progress", json_make_text(text), "level", level));
}

void request_tell_advice(struct request *request, const char *level, struct advice advice, const char *format, ...)
{
    char text[LINE_TEXT_MAX];

    ADVICE_PRINT_ARGUMENTS(text, sizeof text, &advice, format);
    json_t *line = json_pack("{s:o, s:s}", "progress", json_make_text(text), "level", level);
    (void)json_put_advice(line, text, &advice, request->control->settings->node_name);
    request_send(request, line);
}

void request_tell_passed(struct request *request, const char *text)
{
    request_send(request, json_pack("{s:o, s:s, s:b}", "progress", json_make_text(text), "level", "INFO", "passed", 1));
}

bool request_tell_held_stop(struct request *request, int32_t node_id, uint64_t *told_no)
{
    const struct member *member = cluster_member(manager_snapshot(request->control->manager).cluster, node_id);
    const struct report *report = request_report(request, node_id);

    if (!member || !report || report->held_stop.no == 0 || report->held_stop.no == *told_no)
        return false;
    *told_no = report->held_stop.no;
    request_tell(request, "WARNING", "node \"%s\" was held up: %s", member->name, report->held_stop.by);
    return report->held_stop.crashed;
}

bool request_saw_failover(const struct request *request, uint64_t record_count)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct records records = records_since(cluster, record_count);

    for (const struct record *record; (record = records_take_oldest(&records));)
        if (record->kind == RECORD_FENCE)
            return true;
    return cluster->operation.kind == OPERATION_FAILOVER;
}

void request_warn_no_rewind(struct request *request)
{
    if (!manager_snapshot(request->control->manager).node->pg.can_rewind)
        request_tell(request, "WARNING",
                     "this node has no data checksums, and wal_log_hints takes effect with the next restart of "
                     "PostgreSQL. Until then, pg_rewind cannot repair the node after a failure. \"rmctl status\" "
                     "reports the command for a restart");
}

void request_answer(struct request *request, json_t *result)
{
    json_t *before = request->kind && request->kind->harmless && request->proposed_us == 0 ? NULL : request->before;

    request->open = false;
    request_send(request,
                 json_pack("{s:b, s:o, s:O*}", "ok", 1, "result", result ? result : json_object(), "before", before));
}

void request_fail(struct request *request, const struct err *err, const char *hint)
{
    enum err_code code = err->code > ERR_OK && err->code < ERR_COUNT ? err->code : ERR_INTERNAL;
    json_t *line = json_pack("{s:b, s:s, s:o, s:i}", "ok", 0, "code", code_names[code], "error",
                             json_make_text(err->text), "revision", CONTROL_REVISION);

    request->open = false;
    if (hint && hint[0])
        (void)json_object_set_new(line, "hint", json_make_text(hint));
    if (!json_put_advice(line, err->text, &err->advice, request->control->settings->node_name) && hint)
        (void)json_put_advice(line, hint, &err->advice, request->control->settings->node_name);
    request_send(request, line);
}

void request_refuse(struct request *request, enum err_code code, const char *hint, const char *format, ...)
{
    struct err err = { .code = code };

    TEXT_PRINT_ARGUMENTS(err.text, sizeof err.text, format);
    request_fail(request, &err, hint);
}

void request_refuse_advice(struct request *request, enum err_code code, struct advice advice, const char *hint,
                           const char *format, ...)
{
    struct err err = { .code = code, .advice = advice };
    char whole[ERR_TEXT_MAX];

    TEXT_PRINT_ARGUMENTS(err.text, sizeof err.text, format);
    advice_print(whole, sizeof whole, &advice, "%s", hint);
    request_fail(request, &err, whole);
}

void request_wait(struct request *request, const char *format, ...)
{
    TEXT_PRINT_ARGUMENTS(request->waits, sizeof request->waits, format);
    /* Requests wait for changes that come through the Raft log. If the log cannot be written, this is the reason. */
    const struct status_facts facts = request_facts(request);
    if (facts.raft_problem[0]) {
        (void)text_append(request->waits, sizeof request->waits, "; ");
        (void)text_append(request->waits, sizeof request->waits, facts.raft_problem);
    }
}

/* -- proposing and finding ---------------------------------------------------------------------------------------- */

struct status_facts request_facts(const struct request *request)
{
    struct status_facts facts;

    request->control->facts(request->control->ctx, request->now_us, &facts);
    return facts;
}

bool request_is_of_member(const struct request *request)
{
    return request_facts(request).member;
}

/* This node is a member, and has not received the agreed state since it started. */
static void request_wait_for_state(struct request *request)
{
    char text[NOTE_SIZE];
    struct advice advice;

    const struct status_facts facts = request_facts(request);
    const char *waiting_for = overview_waiting_for(&facts, text, &advice);
    request_wait(request, "%s", waiting_for ? waiting_for : "the state of the cluster");
}

bool request_knows_cluster(struct request *request)
{
    const struct manager *manager = request->control->manager;
    bool member = request_is_of_member(request);

    if (member && manager_snapshot(manager).cluster->cluster_id != 0 && manager_snapshot(manager).node->hello)
        return true;
    if (!member)
        request_refuse(request, ERR_REFUSED, "register it first: \"rmctl status\" says what it waits for",
                       "this node is not part of a cluster yet");
    else
        request_wait_for_state(request);
    return false;
}

bool request_is_trusted(struct request *request)
{
    const struct manager *manager = request->control->manager;
    const struct cluster *cluster = manager_known_cluster(manager);
    char hint[TEXT_SIZE] = "";

    if (!manager_distrusts(manager, manager_snapshot(manager).node->raft_id))
        return true;
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].kind == NODE_DATA)
            text_list_join(hint, sizeof hint, " or ", "%s%s", hint[0] ? "" : "run this command on ",
                           cluster->members[i].name);
    request_refuse(request, ERR_REFUSED, hint,
                   "this node is an untrusted witness: it changes nothing, and knows no secrets");
    return false;
}

bool request_try(struct request *request, const struct command *command)
{
    struct err err = { 0 };

    if (manager_try(request->control->manager, command, &err) == 0)
        return true;
    request_refuse(request, ERR_REFUSED, NULL, "%s", err.text);
    return false;
}

bool request_propose(struct request *request, struct command *command)
{
    if (request->proposed_us != 0 && request->now_us - request->proposed_us < PROPOSE_AGAIN_US)
        return true;
    if (!request_try(request, command))
        return false;
    /* Without a leader, the request tries again until the deadline. Then the answer says that there was no leader. */
    if (manager_submit(request->control->manager, command, request->now_us, NULL) == 0)
        request->proposed_us = request->now_us;
    return true;
}

bool request_check_upstream(struct request *request, const struct member *member, int32_t *upstream)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *wanted = cluster_member(cluster, *upstream);

    if (*upstream != 0 && cluster_follows(cluster)) {
        request_refuse(request, ERR_REFUSED, NULL, "each node of a standby cluster streams from the source");
        return false;
    }
    if (*upstream == cluster->primary.node_id)
        *upstream = 0;
    if (*upstream == 0)
        return true;
    if (!wanted || wanted == member || wanted->kind != NODE_DATA || !wanted->registered) {
        request_refuse(request, ERR_REFUSED, "\"rmctl cluster show\" lists the nodes",
                       "node %d is not another registered node with data", *upstream);
        return false;
    }
    if (wanted->replication.upstream != 0) {
        request_refuse(request, ERR_REFUSED, "choose a standby that streams from the primary",
                       "node \"%s\" (ID: %d) streams from a standby itself", wanted->name, wanted->node_id);
        return false;
    }
    return true;
}

const struct member *request_find_node(struct request *request, const char *text)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct member *member = cluster_member_by_name(cluster, text);
    char *end;

    errno = 0;
    long number = strtol(text, &end, 10);
    if (errno || *end || end == text || number <= 0 || number > INT32_MAX)
        return member;
    const struct member *numbered = cluster_member(cluster, (int32_t)number);
    if (member && numbered && member != numbered)
        request_tell(request, "WARNING", "'%s' is taken as the name of node %d. Node %s has the name \"%s\"", text,
                     member->node_id, text, numbered->name);
    return member ? member : numbered;
}

void request_refuse_node(struct request *request, const char *text)
{
    request_refuse(request, ERR_NOT_FOUND, "\"rmctl cluster show\" lists the nodes", "there is no node '%s'", text);
}

json_t *request_node_json(const struct request *request, int32_t node_id)
{
    const struct member *member = cluster_member(manager_snapshot(request->control->manager).cluster, node_id);

    return json_pack("{s:i, s:o}", "node_id", (int)node_id, "node_name", json_make_text(member ? member->name : ""));
}

const struct report *request_report(const struct request *request, int32_t node_id)
{
    const struct manager *manager = request->control->manager;
    const struct member *member = cluster_member(manager_snapshot(manager).cluster, node_id);

    const struct status_facts facts = request_facts(request);
    return status_fresh(&facts, member);
}

/* -- begin and end ------------------------------------------------------------------------------------------------ */

static const struct request_kind *request_find_kind(const struct request_kind *const *files, const char *name)
{
    for (; *files; files++)
        for (const struct request_kind *kind = *files; kind->name; kind++)
            if (strcmp(kind->name, name) == 0)
                return kind;
    return NULL;
}

static int request_read(struct request *request, const json_t *line, struct err *err)
{
    const char *name = json_string_value(json_object_get(line, "command"));
    int64_t protocol = CONTROL_PROTOCOL;

    int failed = arguments_read_number(line, "protocol", 0, INT32_MAX, &protocol, err);
    if (failed)
        return failed;
    if (protocol != CONTROL_PROTOCOL)
        return err_set(err, ERR_USAGE, "protocol %" PRId64 " is not supported, only %d: %s", protocol, CONTROL_PROTOCOL,
                       protocol > CONTROL_PROTOCOL ? "raftmgrd is older than its client, so restart or upgrade it"
                                                   : "the client is older than raftmgrd, so upgrade it");
    if (!name)
        return err_set(err, ERR_USAGE, "the request has no command");
    request->kind = request_find_kind(request->control->files, name);
    if (!request->kind)
        return err_set(err, ERR_USAGE, "there is no command '%.64s'", name);
    if (request->everyone && !request->kind->everyone)
        return err_set(err, ERR_REFUSED, "this user may ask for the status only");
    request->timeout_ms = request->kind->timeout_ms;
    request->timed = json_is_integer(json_object_get(line, "timeout_ms"));
    request->at_once = json_is_true(json_object_get(line, "at_once"));
    failed = arguments_read_number(line, "timeout_ms", TIMEOUT_MS_MIN, TIMEOUT_MS_MAX, &request->timeout_ms, err);
    if (failed || request->kind->task_size == 0)
        return failed;
    request->task = calloc(1, request->kind->task_size);
    if (!request->task)
        return err_set(err, ERR_MEMORY, "out of memory");
    return arguments_read(request->kind->arguments, line, request->task, err);
}

int request_begin(struct request *request, const char *line, size_t length, int64_t now_us, struct err *err)
{
    json_error_t where;
    json_t *object = json_loadb(line, length, JSON_REJECT_DUPLICATES, &where);
    int failed;

    request_release(request);
    *request = (struct request){ .control = request->control,
                                 .everyone = request->everyone,
                                 .send = request->send,
                                 .client = request->client,
                                 .now_us = now_us,
                                 .begun_us = now_us,
                                 .told_us = now_us };
    if (json_is_object(object))
        failed = request_read(request, object, err);
    else
        failed = err_set(err, ERR_USAGE, "the request is not one JSON object%s%s", object ? "" : ": ",
                         object ? "" : where.text);
    json_decref(object);
    request->open = !failed;
    return failed;
}

void request_release(struct request *request)
{
    free(request->task);
    json_decref(request->before);
    request->task = request->before = NULL;
    request->open = false;
}

void request_allow_time(struct request *request)
{
    int64_t limit_ms = (request->now_us - request->begun_us) / 1000 + REQUEST_QUICK_MS;

    if (!request->timed && limit_ms > request->timeout_ms && limit_ms <= REQUEST_LONG_MS)
        request->timeout_ms = limit_ms;
}

bool request_is_late(const struct request *request)
{
    return request->now_us - request->begun_us >= request->timeout_ms * 1000;
}

static void request_give_up(struct request *request)
{
    const char *hint = request->helps[0] ? request->helps : "look at \"rmctl status\"";
    int64_t waited_s = request->timeout_ms / 1000;

    if (request->proposed_us != 0)
        request_refuse(request, ERR_UNKNOWN, hint,
                       "the request was accepted, but is not in effect after %" PRId64 " s; it waits for %s", waited_s,
                       request->waits);
    else if (request_is_of_member(request) && manager_snapshot(request->control->manager).raft->leader_id == 0)
        request_refuse(request, ERR_NOT_LEADER, hint,
                       "no Raft leader is known to this node; waited %" PRId64 " s for %s", waited_s, request->waits);
    else
        request_refuse(request, ERR_TIMEOUT, hint, "waited %" PRId64 " s for %s", waited_s, request->waits);
}

/* A daemon that has just started may still apply entries from before a promotion. */
static bool request_finds_follower(const struct request *request)
{
    if (!request_is_of_member(request))
        return false;
    const struct manager_snapshot seen = manager_snapshot(request->control->manager);
    return seen.node->hello && cluster_follows(seen.cluster);
}

/* Any request makes the members catch up on their comparisons, which the next turn tells them. */
static bool request_awaits_checks(const struct request *request)
{
    const struct control *control = request->control;

    if (!control->manager)
        return false;
    if (!manager_is_watched(control->manager, request->now_us) && control->wake)
        control->wake(control->ctx);
    return manager_watch(control->manager, request->now_us) && request->kind->shows_problems && !request->at_once &&
           !request_is_late(request);
}

void request_turn(struct request *request, int64_t now_us)
{
    request->now_us = now_us;
    if (request_awaits_checks(request))
        return;
    if (!request->before && !request->kind->only_looks && request->control->describe)
        request->before = request->control->describe(request);
    if (request->kind->needs_primary && request_finds_follower(request))
        request_refuse(request, ERR_REFUSED,
                       "nothing was changed. \"rmctl cluster promote\" makes it an ordinary cluster",
                       "this is a standby cluster, and this command needs a cluster with a primary");
    else if (request->kind->only_looks || request->kind->harmless || request_is_trusted(request))
        request->kind->step(request);
    if (!request->open)
        return;
    if (request_is_late(request))
        request_give_up(request);
    else if (now_us - request->told_us >= SIGN_OF_LIFE_US)
        request_tell(request, "INFO", "waits for %s", request->waits);
}
