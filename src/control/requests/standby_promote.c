/*
 * standby_promote.c - makes this node the primary: `rmctl standby promote`.
 *
 * While a majority answers and no client can commit, this request begins a failover or joins the open one, with this
 * node as the preferred candidate (core/operate/replace.h). After the majority was lost for good, this node
 * goes on alone (R18). Then only the operator can know that the missing servers do not write any more. So the request
 * lists them and the possible loss, and needs a confirmation code.
 */
#include "base/path.h"
#include "base/shell.h"
#include "control/loss.h"
#include "control/unfit.h"

#include "core/operate/replace.h"
#include "core/operate/survivor.h"

struct standby_promote {
    char confirm[NAME_SIZE]; /* the confirmation code; "": not given */
    bool dry_run;
    bool joined;           /* the request has seen a failover, or has begun one, */
    struct token replaces; /* against the primary with this token */
    bool accepts_flaw;     /* the operator has confirmed that this node may give wrong results */
    bool confirmed;
    struct command loss; /* the ACCEPT_LOSS that the operator has confirmed */
};

static const struct argument standby_promote_arguments[] = {
    { ARGUMENT(standby_promote, confirm, TEXT) },
    { ARGUMENT(standby_promote, dry_run, FLAG) },
    { .name = NULL },
};

/* -- a majority answers ------------------------------------------------------------------------------------------- */

static void promote_refuse_code(struct request *request, const char *code)
{
    request_refuse(request, ERR_STALE, "run it without --confirm, and read its new output",
                   "the situation has changed: the confirmation code '%s' is no longer valid", code);
}

/* Shows the loss with its confirmation code, or proposes the loss that the operator has confirmed. */
static void promote_accept_loss(struct request *request)
{
    struct standby_promote *task = request->task;
    char code[CONFIRM_SIZE];

    if (!task->confirmed) {
        if (!failover_offer_loss(request, &task->loss, code))
            return;
        if (!task->confirm[0] || task->dry_run) {
            request_answer(request, json_pack("{s:b, s:b, s:s}", "begun", 0, "by_election", 1, "confirm", code));
            return;
        }
        if (strcmp(task->confirm, code) != 0) {
            promote_refuse_code(request, task->confirm);
            return;
        }
        task->confirmed = true;
    }
    (void)request_propose(request, &task->loss);
}

/* Takes the confirmation code for stopping the primary. False: the request has been answered. */
static bool promote_confirm_fence(struct request *request, const struct cluster *cluster)
{
    struct standby_promote *task = request->task;
    char code[CONFIRM_SIZE];

    confirm_text(confirm_add(confirm_add(CONFIRM_BEGIN, cluster->cluster_id), cluster->token.no), code);
    if (!task->confirm[0] || task->dry_run) {
        request_tell(request, "WARNING",
                     "a failover would end all sessions of the primary, empty unlogged tables, and leave logical slots "
                     "behind. \"rmctl status\" shows why clients cannot commit, and whether that would help");
        request_answer(request, json_pack("{s:b, s:b, s:b, s:s}", "begun", 0, "by_election", 1, "would_begin", 1,
                                          "confirm", code));
        return false;
    }
    if (strcmp(task->confirm, code) != 0) {
        promote_refuse_code(request, task->confirm);
        return false;
    }
    task->confirm[0] = '\0'; /* a loss of commits needs a code of its own */
    return true;
}

/*
 * Takes the confirmation code for a node that may give wrong results. It covers the stop of the primary too. Returns
 * false if the request has been answered.
 */
static bool promote_confirm_flaw(struct request *request, const struct sight *sight, const struct member *self)
{
    struct standby_promote *task = request->task;
    const struct report *report = sight_recent(sight, self);
    char code[CONFIRM_SIZE];

    if (task->accepts_flaw || !fitness_find_bar(report))
        return true;
    unfit_make_code(sight->applied, report, code);
    if (!task->confirm[0] || task->dry_run) {
        unfit_warn(request, self, report);
        if (!task->joined)
            request_tell(request, "WARNING", "a failover would begin, and end all sessions of the primary");
        request_answer(request,
                       json_pack("{s:b, s:b, s:b, s:s}", "begun", 0, "by_election", 1, "unfit", 1, "confirm", code));
        return false;
    }
    if (strcmp(task->confirm, code) != 0) {
        promote_refuse_code(request, task->confirm);
        return false;
    }
    task->confirm[0] = '\0'; /* a loss of commits needs a code of its own */
    task->accepts_flaw = true;
    return true;
}

/* Takes the code that is needed before this node is nominated. Returns false if the request has been answered. */
static bool promote_confirm_start(struct request *request, const struct sight *sight, const struct member *self)
{
    const struct standby_promote *task = request->task;

    if (!promote_confirm_flaw(request, sight, self))
        return false;
    return task->joined || task->accepts_flaw || !replace_needs_code(sight) ||
           promote_confirm_fence(request, sight->applied);
}

/* command: the REPLACE or NOMINATE that is due; NULL: the failover only needs time. */
static void promote_advance(struct request *request, struct command *command)
{
    struct standby_promote *task = request->task;
    bool begins = command && command->kind == COMMAND_REPLACE;

    if (task->dry_run && (command || task->joined)) {
        request_answer(request, json_pack("{s:b, s:b, s:b}", "begun", 0, "by_election", 1, "would_begin", begins));
    } else if (begins && task->confirm[0]) {
        promote_refuse_code(request, task->confirm);
    } else if (command) {
        if (!task->joined)
            request_tell(request, "NOTICE", "no client can commit on the primary, so a failover begins");
        task->joined = true;
        (void)request_propose(request, command);
    } else if (!task->joined) {
        request_wait(request, "the failover to begin");
        (void)text_copy(request->helps, sizeof request->helps,
                        "the primary may still have its lease and accept writes: look at \"rmctl status\" there");
    }
}

static void promote_by_majority(struct request *request, const struct status_facts *facts)
{
    struct standby_promote *task = request->task;
    const struct sight sight = status_sight(facts);
    const struct cluster *cluster = sight.applied;
    struct leader_plan plan;
    struct command command;

    if (!request_knows_cluster(request))
        return;
    const struct member *self = cluster_member_by_raft(cluster, sight.node->raft_id);
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    if (!self || !primary) {
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"", "this node is not a member of the cluster");
        return;
    }
    if (cluster_follows(cluster)) {
        request_refuse_advice(
            request, ERR_REFUSED, advice_anywhere("rmctl cluster promote --node %s", shell_word(self->name).text),
            "to make it writable, run", "this is a standby cluster, and a majority of its members answers");
        return;
    }
    const struct advice switchover = advice_anywhere("rmctl switchover --to=%s", shell_word(self->name).text);
    if (!task->joined && cluster->primary.phase == PRIMARY_ACTIVE)
        task->replaces = cluster->primary.token;
    task->joined = task->joined || cluster->operation.kind == OPERATION_FAILOVER;
    if (cluster->operation.kind == OPERATION_NONE && !token_is(task->replaces, cluster->token) && primary != self) {
        request_refuse_advice(request, ERR_REFUSED, switchover, "to make this node the primary, run",
                              "the failover has ended with node \"%s\" as the primary", primary->name);
        return;
    }
    status_plan(facts, &plan);
    request->helps[0] = '\0';
    request_wait(request, "the failover: %s", why_text(plan.why));
    if (task->joined || status_fresh(facts, primary))
        request_allow_time(request);
    enum replace_step step = replace_next_step(&sight, &plan, self, &command);
    if (step == REPLACE_PROPOSE && !promote_confirm_start(request, &sight, self))
        return;
    switch (step) {
    case REPLACE_PROPOSE:
    case REPLACE_WAIT:
        promote_advance(request, step == REPLACE_PROPOSE ? &command : NULL);
        break;
    case REPLACE_CONFIRM:
        promote_accept_loss(request);
        break;
    case REPLACE_DONE:
        if (task->joined)
            request_answer(request, json_pack("{s:b, s:b}", "begun", !task->dry_run, "by_election", 1));
        else
            request_refuse(request, ERR_REFUSED, NULL, "this node is the primary already");
        break;
    case REPLACE_NEEDLESS:
        request_refuse_advice(request, ERR_REFUSED, switchover, "to make this node the primary, run",
                              "node \"%s\" is the primary and accepts writes", primary->name);
        break;
    case REPLACE_PAUSED:
        request_refuse(request, ERR_REFUSED, "run \"rmctl unpause\": then the failover begins",
                       "failover is paused, and the primary does not answer");
        break;
    case REPLACE_SWITCHOVER:
        request_refuse(request, ERR_REFUSED, "look at \"rmctl status\"", "a switchover is in progress");
        break;
    case REPLACE_UNFIT:
        request_refuse(request, ERR_REFUSED, "\"rmctl status\" reports the node on which to run this command",
                       "this node cannot become primary: %s", verdict_text(replace_judge_node(&sight, self)));
        break;
    }
}

/* -- the majority is lost ----------------------------------------------------------------------------------------- */

/* Refuses the request if another node, or the cluster itself, is the better choice. */
static bool promote_may_go_on(struct request *request, const struct survivor *survivor, enum survivor_obstacle obstacle)
{
    static const struct {
        const char *text, *hint;
    } refusals[] = {
        [SURVIVOR_UNREGISTERED] = { "this node was never registered, so it may lack most of the data",
                                    "if no other data is left, stop raftmgrd, run \"rmctl detach\" with the data "
                                    "directory, and start PostgreSQL: it comes up as an ordinary server" },
        [SURVIVOR_WITNESS] = { "a witness has no data", "run this command on a node with data" },
        [SURVIVOR_NO_DATA] = { "this node has no data of the cluster", "look at \"rmctl status\"" },
        [SURVIVOR_FORMER_DATA] = { "the Raft log of this node commits an upgrade or a restore, and this node has only "
                                   "the data from before it",
                                   "run this command on a node that has the new data. If none is left, stop raftmgrd, "
                                   "run \"rmctl detach\" with the data directory, and start the old PostgreSQL: it "
                                   "comes up as an ordinary server" },
        [SURVIVOR_UNFINISHED] = { "the data of this node was being rewound, and lacks WAL of a server that is lost",
                                  "run this command on another node, or bring back a host with data" },
        [SURVIVOR_COPYING] = { "this node is being rewound or cloned",
                               "wait until \"rmctl status\" shows the end of that. Without a source it takes 30 s" },
        [SURVIVOR_RECEIVES] = { "this standby still receives data, so another server runs",
                                "if that server is lost, wait 10 s. If not, start raftmgrd on its host, stop its "
                                "PostgreSQL, or repair the connections between the raftmgrd of the members" },
        [SURVIVOR_MORE_DATA] = { "has more data, or was the last primary",
                                 "run this command there. If its PostgreSQL cannot run any more, stop its raftmgrd. "
                                 "Then this node can be promoted, without the commits that it lacks" },
        [SURVIVOR_WRITER] = { "may still accept writes",
                              "run this command there, or stop all processes of its PostgreSQL" },
        [SURVIVOR_MAJORITY] = { "a majority of the members answers, and elects a Raft leader by itself",
                                "wait 30 s. If there is no Raft leader then, run this command again" },
    };

    if (obstacle == SURVIVOR_MAY_GO_ON)
        return true;
    if (obstacle == SURVIVOR_READING) {
        request_wait(request, "node \"%s\" to find the end of its WAL",
                     (survivor->other ? survivor->other : survivor->self)->name);
        (void)text_copy(request->helps, sizeof request->helps,
                        "it is delayed or still replays, and may have the most data: run this command again later. To "
                        "continue without the other node's data, stop its raftmgrd");
        return false;
    }
    const char *text = refusals[obstacle].text;
    if (survivor->other)
        request_refuse(request, ERR_REFUSED, refusals[obstacle].hint, "node \"%s\" (ID: %d) %s", survivor->other->name,
                       survivor->other->node_id, text);
    else
        request_refuse(request, ERR_REFUSED, refusals[obstacle].hint, "%s", text);
    return false;
}

static void promote_tell_present(struct request *request, const struct survivor *survivor, const struct member *member,
                                 const struct report *report)
{
    const char *then = "but is not registered or has no data: it stops, and has to be taken back";

    for (uint32_t i = 0; i < survivor->stays.count; i++)
        if (survivor->stays.raft_ids[i] == member->raft_id)
            then = "and stays a member";
    request_tell(request, "INFO", "node \"%s\" (ID: %d) answers, %s", member->name, member->node_id, then);
    if (member->kind == NODE_DATA && survivor_shows_too_little(report))
        request_tell(request, "WARNING",
                     "node \"%s\" (ID: %d) may have more data than this node: it cannot tell where its WAL ends. "
                     "Repair what \"rmctl status\" reports there, and run this command again",
                     member->name, member->node_id);
}

static void promote_tell_missing(struct request *request, const struct status_facts *facts, const struct member *member)
{
    const struct cluster *cluster = status_cluster(facts);
    int64_t age_us = 0;
    const struct report *report = status_report(facts, member, &age_us);

    request_tell(request, "WARNING", "missing: node \"%s\" (ID: %d)%s: no heartbeat from its raftmgrd %s%s",
                 member->name, member->node_id,
                 member->node_id == cluster->primary.node_id && !cluster_follows(cluster) ? ", the last known primary"
                                                                                          : "",
                 report ? "for " : "since the local raftmgrd started", report ? status_duration(age_us).text : "");
}

/* The restore and the settings whose promise the promotion breaks. */
static void promote_tell_risks(struct request *request, const struct survivor *survivor)
{
    const struct policy *policy = &survivor->cluster->policy;

    if (survivor->undoes_restore)
        request_tell(request, "WARNING", "the data of this node %s " LOSS_UNDOES_RESTORE,
                     survivor->wal.timeline.no != 0 ? "is" : "may be");
    if (policy->durability == DURABILITY_STRICT)
        request_tell(request, "WARNING",
                     "durability = strict is suspended until enough standbys are registered again: this node "
                     "acknowledges commits that no standby has");
    if (policy->start_alone == START_ALONE_YES)
        request_tell(request, "WARNING",
                     "start_alone is yes: if the host of the old primary boots and cannot reach this node, it accepts "
                     "writes by itself, and these are lost. Make sure that it stays off, also when its power returns");
}

static void promote_tell_source(struct request *request, const struct source_link *link)
{
    if (request->control->pg_status->receiver_streaming)
        request_tell(request, "WARNING", "the source still runs, and sends WAL to this node");
    request_tell(request, "WARNING",
                 "this is a standby cluster, which cannot stop its source. Make sure that no client "
                 "writes there, or there are two primaries: remove its hosts from all connection strings before they "
                 "boot. Commits that have not arrived here are lost");
    if (link->archive[0])
        request_tell(
            request, "WARNING",
            "this command does not replay the rest of the archive: repeat it until the position below stays the same");
    else
        request_tell(request, "INFO", "afterwards, drop the slots on each server of the source: " SOURCE_DROP_SQL ";",
                     source_slot_prefix(link->tag).text);
}

static void promote_tell(struct request *request, const struct status_facts *facts, const struct survivor *survivor)
{
    const struct cluster *cluster = survivor->cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member == survivor->self)
            continue;
        const struct report *report = status_fresh(facts, member);
        if (report)
            promote_tell_present(request, survivor, member, report);
        else
            promote_tell_missing(request, facts, member);
    }
    request_tell(request, "WARNING",
                 "on each missing host, raftmgrd and PostgreSQL must be stopped, or the host must be off. Hosts that "
                 "are only cut off could keep accepting writes, and then there are two primaries (split brain)");
    request_tell(request, "WARNING",
                 "this also applies to hosts that joined while this node was down, which it cannot list");
    request_tell(request, "INFO",
                 "keep raftmgrd off on a host that comes back until it can reach this node. Then \"rmctl status\" "
                 "shows how to rejoin it");
    request_tell(
        request, "INFO",
        "if you have promoted a missing node before, run \"rmctl node forget\" there before its raftmgrd starts. "
        "Otherwise it may replace this node, and what this node has written is lost");
    promote_tell_risks(request, survivor);
    unfit_warn(request, survivor->self, manager_snapshot(request->control->manager).report);
    if (cluster_follows(cluster))
        promote_tell_source(request, &cluster->following.link);
    if (survivor->wal.timeline.no == 0)
        request_tell(request, "WARNING",
                     "where the data of this node ends is not known, because its PostgreSQL accepts no login: any "
                     "later commits are lost, even if clients were told that they succeeded");
    else if (survivor->wal.wrote)
        request_tell(request, "WARNING",
                     "this node was the primary, and keeps all that it wrote. If a missing node took over from it, the "
                     "later commits are lost, even if clients were told that they succeeded");
    else
        request_tell(request, "WARNING",
                     "the data of this node ends at %" PRIX64 "/%" PRIX64 " of timeline %" PRIu32
                     ": later commits are lost, even if clients were told that they succeeded",
                     survivor->wal.end.at >> 32, survivor->wal.end.at & UINT32_MAX, survivor->wal.timeline.no);
}

/* The situation that the operator has read: which members answer, and where the data of this node ends. */
static uint64_t promote_digest(const struct status_facts *facts, const struct pg_status *pg,
                               const struct survivor *survivor)
{
    const struct cluster *cluster = survivor->cluster;
    uint64_t sum = CONFIRM_BEGIN;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (&cluster->members[i] != survivor->self && status_fresh(facts, &cluster->members[i]))
            sum = confirm_add(sum, (uint64_t)cluster->members[i].node_id);
    sum = confirm_add(confirm_add(confirm_add(sum, cluster->cluster_id), cluster->epoch), survivor->wal.timeline.no);
    sum = unfit_add_to_code(sum, manager_snapshot(facts->manager).report);
    if (survivor->undoes_restore)
        sum = confirm_add(sum, cluster->generation.no);
    /* A primary of a paused cluster still writes: it loses nothing, and its end moves on. So does the end of a node
     * that streams from a source. */
    return confirm_add(sum, pg->state == PG_PRIMARY || pg->receiver_streaming ? 0 : survivor->wal.end.at);
}

static void promote_alone(struct request *request, const struct status_facts *facts)
{
    const struct standby_promote *task = request->task;
    const struct pg_status *pg = request->control->pg_status;
    const struct sight sight = status_sight(facts);
    struct survivor survivor;
    struct err err = { 0 };
    char code[CONFIRM_SIZE];

    enum survivor_obstacle obstacle =
        survivor_find(&sight, request->control->read_log(request->control->ctx), pg, &survivor);
    if (!promote_may_go_on(request, &survivor, obstacle))
        return;
    confirm_text(promote_digest(facts, pg, &survivor), code);
    if (!task->confirm[0] || task->dry_run) {
        promote_tell(request, facts, &survivor);
        request_answer(request, json_pack("{s:b, s:s}", "begun", 0, "confirm", code));
    } else if (strcmp(task->confirm, code) != 0) {
        promote_refuse_code(request, task->confirm);
    } else if (request->control->begin_anew(request->control->ctx, &survivor.stays, &err) < 0) {
        request_fail(request, &err, NULL);
    } else {
        promote_tell_risks(request, &survivor);
        request_answer(request,
                       json_pack("{s:b, s:s, s:i}", "begun", 1, "confirm", code, "staying", (int)survivor.stays.count));
    }
}

static void standby_promote_step(struct request *request)
{
    if (!request_is_of_member(request)) {
        (void)request_knows_cluster(request); /* refuses */
        return;
    }
    const struct status_facts facts = request_facts(request);
    const struct sight sight = status_sight(&facts);
    if (survivor_is_cut_off(&sight))
        promote_alone(request, &facts);
    else
        promote_by_majority(request, &facts);
}

const struct request_kind requests_standby_promote[] = {
    { .name = "standby_promote",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = standby_promote_arguments,
      .task_size = sizeof(struct standby_promote),
      .step = standby_promote_step },
    { .name = NULL },
};
