/* cluster_promote.c - makes a standby cluster writable. core/operate/promotion.h decides; this file has the words. */
#include "control/confirm.h"
#include "control/request.h"
#include "core/operate/promotion.h"
#include "core/words/units.h"
#include "member/sight.h"

#define END_US INT64_C(20000000)    /* for the source's last record, while no WAL arrives */
#define DRY_RUN_US INT64_C(3000000) /* a dry run has no hold, so it waits for the next reports and looks */
#define PROMOTE_MS 600000

struct promote {
    char source_end[NAME_SIZE];
    char node_name[NAME_SIZE];
    char confirm[NAME_SIZE];
    bool force;
    bool dry_run;
    bool begun;
    bool holds; /* this request has asked for a hold */
    bool held;  /* and has seen it */
    uint32_t told_missing;
    int32_t told_winner; /* 0: the risks have not been told */
    bool confirmed;
    uint32_t confirmed_missing, confirmed_silent; /* as they were when the code was accepted, */
    struct lsn confirmed_end;                     /* and the WAL that was to be kept then */
    struct promotion_wish wish;
    struct token proposed_under;
    struct command proposed;
    struct lsn reached;
    int64_t reached_us;
};

static const struct argument promote_arguments[] = {
    { ARGUMENT(promote, source_end, TEXT) }, { ARGUMENT(promote, node_name, TEXT) },
    { ARGUMENT(promote, confirm, TEXT) },    { ARGUMENT(promote, force, FLAG) },
    { ARGUMENT(promote, dry_run, FLAG) },    { .name = NULL },
};

static bool promote_read_wish(struct request *request, const struct cluster *cluster)
{
    struct promote *task = request->task;
    const struct member *named = task->node_name[0] ? request_find_node(request, task->node_name) : NULL;

    if (!cluster_follows(cluster))
        request_refuse(request, ERR_REFUSED, "see \"rmctl status\"", "this cluster is not a standby cluster");
    else if (task->node_name[0] && !named)
        request_refuse_node(request, task->node_name);
    else if (task->source_end[0] &&
             (!lsn_from_text(task->source_end, &task->wish.source_end) || task->wish.source_end.at == 0))
        request_refuse(request, ERR_USAGE, NULL, "--source-end needs a WAL position such as 0/3000028, not '%s'",
                       task->source_end);
    else if (task->source_end[0] && cluster->following.link.archive[0])
        request_refuse(request, ERR_REFUSED, "leave out --source-end",
                       "an archive never has the source's shutdown checkpoint");
    task->wish.node_id = named ? named->node_id : 0;
    task->wish.skips_archive = task->force;
    task->begun = true;
    return request->open;
}

/* Names each missing node once. */
static void promote_tell_missing(struct request *request, const struct sight *sight, const struct promotion *promotion)
{
    struct promote *task = request->task;

    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct member *member = &sight->cluster->members[i];
        const struct report *report = sight_recent(sight, member);
        const char *state = report ? "has no consistent data, or its server cannot run" : "does not answer";
        if (report && promotion->left_out >> i & 1)
            state = report_hangs(report) ? "hangs" : "has not reported the end of its WAL in time";
        if ((promotion->missing & ~task->told_missing) >> i & 1)
            request_tell(request, "WARNING", "node \"%s\" %s, so %s", member->name, state,
                         task->source_end[0] ? "it is left out" : "WAL that only it has is not kept");
    }
    task->told_missing |= promotion->missing;
}

static void promote_tell_nodes(struct request *request, const struct sight *sight, const struct promotion *promotion)
{
    promote_tell_missing(request, sight, promotion);
    for (uint32_t i = 0; i < sight->cluster->member_count; i++) {
        const struct member *member = &sight->cluster->members[i];
        const struct report *report = sight_recent(sight, member);
        const bool lost = promotion->differing >> i & 1 && promotion->step != PROMOTION_NEEDS_CHOICE;
        if (!(promotion->missing >> i & 1) && member->kind == NODE_DATA && promotion->differing != 0)
            request_tell(request, "WARNING", "node \"%s\" has WAL up to %s of timeline %" PRIu32 "%s%s", member->name,
                         lsn_to_text(report->end).text, report->timeline.no,
                         report->source.contradicts ? ", which the source lacks in part" : "",
                         lost ? "; its history is given up" : "");
    }
}

static void promote_describe_loss(const struct promotion *promotion, bool archive, char ret[TEXT_SIZE])
{
    const struct lsn kept = promotion->end.lsn;
    const struct lsn known = promotion->source.end.lsn;

    if (kept.at == 0)
        (void)text_copy(ret, TEXT_SIZE, "anything that the nodes have not received (the amount is unknown)");
    else if (lsn_cmp(known, kept) > 0)
        (void)text_print(ret, TEXT_SIZE, "at least %s of WAL (%s to %s), and anything that the source wrote later",
                         bytes_text((int64_t)(known.at - kept.at)).text, lsn_to_text(kept).text,
                         lsn_to_text(known).text);
    else
        (void)text_print(ret, TEXT_SIZE, "anything that the source wrote after %s%s (the amount is unknown)",
                         lsn_to_text(kept).text, archive ? ", such as WAL that it has not archived" : "");
}

static void promote_tell_risks(struct request *request, const struct sight *sight, const struct promotion *promotion,
                               const char *loss)
{
    const struct promote *task = request->task;
    const struct source_report *source = &promotion->source;

    if (source->contact_ms < 0)
        request_tell(request, "INFO", "no node has reached the source since its raftmgrd started");
    else
        request_tell(request, "INFO", "the last contact with the source (%s) was %s ago", source->host,
                     status_duration(source->contact_ms * 1000).text);
    if (source->writable)
        request_tell(
            request, "WARNING",
            "the source accepted writes at that contact: if it still runs, there will be two primaries. "
            "Both then run its scheduled jobs and subscriptions, and the source loses what a publisher sends here");
    else
        request_tell(request, "WARNING", "this cluster cannot stop the source: make sure that no client writes to it");
    if (task->force && sight->cluster->following.link.archive[0])
        request_tell(request, "WARNING", "with --force, WAL that is still in the archive is not replayed");
    request_tell(request, "INFO", "a node that makes no progress for %d s is left out", PROMOTION_PATIENCE_S);
    request_tell(request, "WARNING", "node \"%s\" becomes the primary%s, and you lose %s", promotion->winner->name,
                 task->wish.node_id != 0 ? "" : " unless another one catches up", loss);
}

enum { RISK_SOURCE_WRITES = 1, RISK_FORGOES_WAL = 2, RISKS_ALL = 3 };

/*
 * Returns whether the operator's code covers the present risks, and makes the code that does. A code also holds once a
 * risk has ended. It covers no position, because WAL may keep arriving, which only makes the loss smaller.
 */
static bool promote_check_code(const struct promote *task, const struct cluster *cluster,
                               const struct promotion *promotion, char ret_code[CONFIRM_SIZE])
{
    const bool shrinks = task->confirmed && (promotion->missing & ~task->confirmed_missing) != 0 &&
                         lsn_cmp(promotion->end.lsn, task->confirmed_end) < 0;
    const uint32_t silent = task->confirmed && !shrinks ? task->confirmed_silent : promotion->silent;
    const uint32_t risks = (promotion->source.writable ? RISK_SOURCE_WRITES : 0) |
                           (promotion->forgoes_wal || shrinks ? RISK_FORGOES_WAL : 0);
    uint64_t sum = confirm_add(confirm_add(CONFIRM_BEGIN, cluster->cluster_id), cluster->following.link_at);

    sum = confirm_add(confirm_add(confirm_add(sum, silent), (uint64_t)task->wish.node_id), task->force);
    for (uint32_t ended = RISKS_ALL + 1; ended-- > 0;) {
        confirm_text(confirm_add(sum, risks | ended), ret_code);
        if (strcmp(task->confirm, ret_code) == 0)
            return true;
    }
    return false;
}

static bool promote_is_confirmed(struct request *request, const struct sight *sight, const struct promotion *promotion)
{
    struct promote *task = request->task;
    char code[CONFIRM_SIZE];
    char loss[TEXT_SIZE];
    const bool valid = promote_check_code(task, sight->cluster, promotion, code);

    promote_describe_loss(promotion, sight->cluster->following.link.archive[0], loss);
    if (task->told_winner == 0 || !valid) {
        promote_tell_nodes(request, sight, promotion);
        promote_tell_risks(request, sight, promotion, loss);
    } else if (task->told_winner != promotion->winner->node_id) {
        request_tell(request, "INFO", "by the last reports, node \"%s\" becomes the primary instead",
                     promotion->winner->name);
    }
    task->told_winner = promotion->winner->node_id;
    if (!task->confirm[0] || task->dry_run) {
        request_answer(request,
                       json_pack("{s:s, s:s, s:s, s:b, s:o}", "confirm", code, "loss", loss, "kept_lsn",
                                 lsn_to_text(promotion->end.lsn).text, "source_writable", promotion->source.writable,
                                 "node", request_node_json(request, promotion->winner->node_id)));
    } else if (!valid && task->confirmed) {
        /* Only the hold shows that a node is late, so a new run without a code would print the old one again. */
        request_refuse(request, ERR_STALE, label_of("to accept that, repeat the command with --confirm=%s", code).text,
                       "more is at risk than you have confirmed; the cluster keeps following");
    } else if (!valid) {
        request_refuse(request, ERR_STALE, "run it without --confirm, and read its new output",
                       "the confirmation code '%s' is not valid now", task->confirm);
    } else if (!task->confirmed) {
        task->confirmed = true;
        task->confirmed_missing = promotion->missing;
        task->confirmed_silent = promotion->silent;
        task->confirmed_end = promotion->end.lsn;
    }
    return request->open;
}

static void promote_refuse(struct request *request, const struct sight *sight, const struct promotion *promotion)
{
    static const struct {
        const char *text, *hint;
    } refusals[] = {
        [PROMOTION_LACKS_END] = { "the source's shutdown checkpoint has not arrived",
                                  "check the position. If it is right, start the source as a standby, so that it can "
                                  "send the rest" },
        [PROMOTION_NO_NODE] = { "no node, or not the one that you named, can be promoted",
                                "it must be registered, not delayed, and have consistent data with which its server "
                                "runs: see \"rmctl status\"" },
        [PROMOTION_NEEDS_CHOICE] = { "the histories of the nodes differ", "choose the data to keep with --node NAME" },
        [PROMOTION_OTHER_END] = { "the last record here is not a shutdown checkpoint at --source-end",
                                  "stop the source cleanly, and use its \"Latest checkpoint location\" from "
                                  "pg_controldata" },
        [PROMOTION_OWN_END] = { "--source-end is this cluster's own shutdown checkpoint",
                                "run the command on the other cluster. To take a demotion back, leave out "
                                "--source-end" },
        [PROMOTION_SOURCE_WRITES] = { "the source accepts writes, or has WAL after --source-end",
                                      "stop or demote the source first" },
        [PROMOTION_SOURCE_REFUSES] = { "a server of the source runs and refuses raftmgr, so it may be a primary",
                                       "see \"rmctl status\"" },
        [PROMOTION_UNDRAINED] = { "the archive may have WAL that could not be replayed",
                                  "\"rmctl status\" says why. If that WAL is lost, add --force" },
        [PROMOTION_PAUSED] = { "replay is paused",
                               "run \"SELECT pg_wal_replay_resume()\" on the nodes that \"rmctl status\" names" },
    };

    promote_tell_nodes(request, sight, promotion);
    if (promotion->step == PROMOTION_LACKS_END || promotion->step == PROMOTION_OTHER_END)
        request_tell(request, "INFO", "the WAL of this cluster ends at %s", lsn_to_text(promotion->end.lsn).text);
    request_refuse(request, ERR_REFUSED, refusals[promotion->step].hint, "%s; the cluster keeps following",
                   refusals[promotion->step].text);
}

static void promote_propose(struct request *request, const struct cluster *cluster, struct command *command)
{
    struct promote *task = request->task;

    if (!token_is(task->proposed_under, cluster->token))
        request->proposed_us = 0;
    task->proposed_under = cluster->token;
    task->proposed = *command;
    task->holds = true;
    (void)request_propose(request, command);
}

/* The hold came too early. The nodes follow again until the checkpoint is there, or no more WAL arrives. */
static bool promote_awaits_end(struct request *request, const struct cluster *cluster, struct promotion *promotion)
{
    struct promote *task = request->task;

    if (lsn_cmp(promotion->end.lsn, task->reached) > 0) {
        task->reached = promotion->end.lsn;
        task->reached_us = request->now_us;
    }
    task->wish.awaits_end = true;
    task->held = false;
    request_wait(request, "the source's last WAL; this cluster has it up to %s", lsn_to_text(task->reached).text);
    promotion_end_hold(cluster, &promotion->command);
    if (cluster->following.hold.on && !task->dry_run)
        promote_propose(request, cluster, &promotion->command);
    return !request->open || (!task->dry_run && request->now_us - task->reached_us < END_US);
}

static void promote_advance(struct request *request, const struct sight *sight)
{
    struct promote *task = request->task;
    const struct cluster *cluster = sight->cluster;
    struct promotion promotion;

    /* TAKE_OVER may be committed at any moment, so no later report may turn it into a refusal. */
    if (task->proposed.kind == COMMAND_TAKE_OVER && token_is(task->proposed_under, cluster->token)) {
        (void)request_propose(request, &task->proposed);
        return;
    }
    if (task->held && !cluster->following.hold.on && !task->wish.awaits_end) {
        request_refuse(request, ERR_TIMEOUT, "see \"rmctl status\"", "the promotion was given up while waiting for %s",
                       request->waits);
        return;
    }
    task->held = task->holds && cluster->following.hold.on;
    task->wish.awaits_end = task->wish.awaits_end || task->dry_run;
    promotion_observe(sight, &task->wish);
    promotion_assess(sight, &task->wish, &promotion);
    if (promotion.step == PROMOTION_AWAITS_NODE) {
        request_wait(request, "node \"%s\" to replay the WAL that it can get, and to report its end",
                     promotion.other->name);
    } else if (promotion.step != PROMOTION_PROPOSES && task->dry_run && task->source_end[0] &&
               request->now_us - request->begun_us < DRY_RUN_US && !request_is_late(request)) {
        request_wait(request, "the nodes to see the end of the source");
    } else if (promotion.step != PROMOTION_PROPOSES) {
        if (promotion.step != PROMOTION_LACKS_END || !promote_awaits_end(request, cluster, &promotion))
            promote_refuse(request, sight, &promotion);
    } else if (task->source_end[0] && task->dry_run) {
        request_answer(request, json_pack("{s:o}", "node", request_node_json(request, promotion.winner->node_id)));
    } else if (task->source_end[0] || promote_is_confirmed(request, sight, &promotion)) {
        promote_tell_missing(request, sight, &promotion);
        request_wait(request, "the promotion to be committed");
        promote_propose(request, cluster, &promotion.command);
    }
}

static void promote_await_primary(struct request *request, const struct sight *sight)
{
    const struct cluster *cluster = sight->cluster;
    const struct source_link *link = &cluster->following.link;

    request_wait(request, "the elected node to accept writes");
    if (cluster->operation.kind == OPERATION_NONE && sight_shows_writes(sight))
        request_answer(request, json_pack("{s:b, s:o, s:I, s:s}", "promoted", 1, "node",
                                          request_node_json(request, cluster->primary.node_id), "timeline",
                                          (json_int_t)cluster->primary.timeline.no, "slot_prefix",
                                          link->conninfo[0] ? source_slot_prefix(link->tag).text : ""));
}

static void promote_step(struct request *request)
{
    const struct promote *task = request->task;
    struct command resume;

    if (!request_knows_cluster(request))
        return;
    const struct sight sight = manager_sight(request->control->manager, request->now_us);
    if (!task->begun && !promote_read_wish(request, sight.cluster))
        return;
    if (!cluster_follows(sight.cluster)) {
        promote_await_primary(request, &sight);
        return;
    }
    if (!task->holds && sight_isolated_us(&sight) > 0)
        request_refuse(request, ERR_REFUSED,
                       "bring the other members back. If they are lost, run \"rmctl standby promote\"",
                       "this node reaches no majority");
    else
        promote_advance(request, &sight);
    /* If this command is lost, the leader ends the hold later. */
    promotion_end_hold(sight.cluster, &resume);
    if ((!request->open || request_is_late(request)) && task->holds && sight.cluster->following.hold.on)
        (void)manager_submit(request->control->manager, &resume, request->now_us, NULL);
}

const struct request_kind requests_cluster_promote[] = {
    { .name = "cluster_promote",
      .timeout_ms = PROMOTE_MS,
      .arguments = promote_arguments,
      .task_size = sizeof(struct promote),
      .step = promote_step },
    { .name = NULL },
};
