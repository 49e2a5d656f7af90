/*
 * cluster_follow.c - makes the cluster follow a source: founds it on a copy, changes the source, allows a rewind, or
 * demotes a cluster that has a primary. The source is tried first, so a wrong one changes nothing.
 */
#include "base/rand.h"
#include "base/shell.h"
#include "base/text_list.h"
#include "control/confirm.h"
#include "control/request.h"
#include "control/switchover.h"
#include "core/operate/demotion.h"
#include "core/operate/promotion.h"
#include "core/operate/switchover_losses.h"
#include "core/problems/source_warnings.h"
#include "core/words/units.h"
#include "member/following.h"
#include "member/sight.h"

#define STOP_MS 60000
#define LOGICAL_SLOTS_SQL "SELECT slot_name, database FROM pg_replication_slots WHERE slot_type = 'logical'"
#define FOLLOWS_US INT64_C(45000000) /* so long the answer waits for the nodes */

struct follow {
    char source[CONNINFO_SIZE];
    char archive[CONNINFO_SIZE];
    char confirm[NAME_SIZE];
    char accept[NAME_SIZE];
    uint32_t accepted;
    uint64_t round; /* of the trials, in which the primary looks for unlogged tables */
    bool rewind;
    bool dry_run;
    uint64_t trial;
    bool founds;
    bool source_writable;
    uint32_t rewinds; /* the members whose rewind is allowed, as bits by index */
    struct demotion_archive archiver;
    uint64_t reservation;   /* the trial that creates the slots for a demotion; 0: it has not begun */
    bool prepared;          /* the primary may stop */
    struct command command; /* has no kind before the checks have passed */
};

static const struct argument follow_arguments[] = {
    { ARGUMENT(follow, source, TEXT) },
    { ARGUMENT(follow, archive, TEXT) },
    { ARGUMENT(follow, confirm, TEXT) },
    { ARGUMENT(follow, rewind, FLAG) },
    { ARGUMENT(follow, dry_run, FLAG) },
    { ARGUMENT(follow, accept, TEXT) },
    { .name = NULL },
};

static const struct cluster *follow_cluster(const struct request *request)
{
    return manager_snapshot(request->control->manager).cluster;
}

/* Makes the link of the command from the arguments. False: the request is refused. */
static bool follow_make_link(struct request *request, struct source_link *link)
{
    const struct follow *task = request->task;
    const struct settings *settings = request->control->settings;
    const char *agreed = follow_cluster(request)->following.link.tag;
    const bool from_file = !task->source[0] && !task->archive[0] && follow_cluster(request)->cluster_id == 0;

    (void)text_copy(link->conninfo, sizeof link->conninfo, from_file ? settings->source : task->source);
    (void)text_copy(link->archive, sizeof link->archive, task->archive);
    (void)text_copy(link->tag, sizeof link->tag, agreed[0] ? agreed : settings->source_tag);
    if (!link->tag[0])
        (void)snprintf(link->tag, sizeof link->tag, "%08" PRIx32, (uint32_t)rand_identity());
    if (!link->conninfo[0] == !link->archive[0] || !text_is_line(link->conninfo) || !text_is_line(link->archive))
        request_refuse(request, ERR_USAGE, NULL, "give either --source CONNINFO or --archive COMMAND, on one line");
    else if (!source_tag_is_valid(link->tag))
        request_refuse(request, ERR_CONFIG, NULL, "source_tag may have only lower-case letters and digits");
    else if (settings->node_kind != NODE_DATA)
        request_refuse(request, ERR_REFUSED, "run it on a node with data", "a witness cannot check the source");
    else if (link->archive[0] && !(strstr(link->archive, "%f") && strstr(link->archive, "%p")))
        request_refuse(request, ERR_USAGE, NULL, "--archive needs a restore_command, with %%f and %%p");
    else if (link->archive[0] && request->control->pg_status->programs_major < SOURCE_ARCHIVE_MAJOR)
        request_refuse(request, ERR_REFUSED, "use --source", "following an archive needs PostgreSQL %d or later",
                       SOURCE_ARCHIVE_MAJOR);
    return request->open;
}

/* After a switch the other side has this cluster's role, but usually a rule only for its own network. */
static void follow_refuse_login(struct request *request, const struct source_look *look)
{
    char user[NAME_SIZE];

    /* PostgreSQL names that file in each language if a rule is missing, and not for a wrong password or a missing role.
     */
    if (!strstr(look->error, "pg_hba.conf")) {
        request_refuse(request, ERR_DB_CONN, "nothing was changed", "could not use the source: %s", look->error);
        return;
    }
    request->control->user_of(look->conninfo, user);
    request_refuse_advice(
        request, ERR_DB_CONN,
        advice_on("the other cluster", "rmctl hba add %s",
                  shell_word(label_of("host all,replication %s NETWORK scram-sha-256", user).text).text),
        "nothing was changed. The source's pg_hba.conf needs this rule, with the network of "
        "this cluster's nodes. If raftmgr manages it, run",
        "could not use the source: %s", look->error);
}

static void follow_judge_trial(struct request *request, const struct source_trial *trial)
{
    const struct source_look *look = &trial->look;
    const uint32_t major = request->control->pg_status->programs_major;
    const enum source_state state = source_judge(&trial->question, look);
    struct problems warnings = { 0 };

    if (look->major != 0 && look->major != major)
        request_refuse(request, ERR_REFUSED, "nothing was changed",
                       "the source %s runs PostgreSQL %" PRIu32 ", and this node has major version %" PRIu32,
                       look->host, look->major, major);
    else if (state == FOLLOW_OTHER_SYSTEM)
        request_refuse(request, ERR_REFUSED, "nothing was changed",
                       "the source (%s) is another PostgreSQL system: its system identifier is %" PRIu64
                       ", and not %" PRIu64,
                       look->host, look->system_identifier, trial->question.system_identifier);
    else if (look->answer == ANSWER_REFUSES && look->conninfo[0])
        follow_refuse_login(request, look);
    else if (look->answer != ANSWER_GIVEN)
        request_refuse(request, ERR_DB_CONN, "nothing was changed", "could not use the source: %s", look->error);
    else if (look->own_member)
        request_refuse(request, ERR_REFUSED, "nothing was changed", "the source names a server of this cluster itself");
    else
        source_list_warnings(look, &warnings);
    for (uint32_t i = 0; i < warnings.count; i++)
        request_tell(request, "WARNING", "%s", warnings.list[i].text);
}

/* Returns the look once the source has passed its trial. Otherwise the request waits, or is refused. */
static const struct source_look *follow_try_source(struct request *request)
{
    struct follow *task = request->task;
    const struct control *control = request->control;
    const struct source_trial *trial = manager_source_trial(control->manager);

    request_wait(request, "the source to answer");
    if (task->trial == 0 && follow_make_link(request, &task->command.follow.link)) {
        task->trial = manager_try_source(control->manager, &task->command.follow.link, control->pg_status);
        control->look_at_source(control->ctx, &trial->question);
    }
    if (request->open && trial->no != task->trial)
        request_refuse(request, ERR_STALE, "try again", "another command checks a source at the same time");
    else if (request->open && trial->done)
        follow_judge_trial(request, trial);
    return request->open && trial->done ? &trial->look : NULL;
}

static void follow_prepare(struct request *request, enum follow_step step)
{
    struct follow *task = request->task;

    task->command.kind = COMMAND_FOLLOW;
    task->command.follow.step = step;
    task->command.follow.token = follow_cluster(request)->token;
    task->command.follow.based_on = follow_cluster(request)->following.link_at;
    task->command.follow.timeout_ms = STOP_MS;
    if (request_try(request, &task->command) && task->dry_run)
        request_answer(request, NULL);
}

static void follow_found(struct request *request)
{
    struct follow *task = request->task;
    const struct control *control = request->control;
    const struct pg_status *pg = control->pg_status;
    struct err err = { 0 };

    request_wait(request, "the state of this host's PostgreSQL");
    if (control->settings->join[0] || control->settings->node_kind != NODE_DATA)
        request_refuse(request, ERR_REFUSED, "run \"rmctl standby register\" or \"rmctl witness register\"",
                       "only the first node with data creates the cluster");
    else if (pg->state == PG_ABSENT || (pg->was_primary && !pg->unstarted_copy))
        request_refuse(request, ERR_REFUSED, "copy the source first, with \"rmctl standby clone\"",
                       "'%s' is not the data directory of a standby", control->settings->data_directory);
    if (!request->open || pg->timeline.no == 0 || !follow_try_source(request))
        return;
    if (task->dry_run)
        request_answer(request, NULL);
    else if (control->found(control->ctx, &task->command.follow.link, &err) < 0)
        request_fail(request, &err, NULL);
    else
        task->founds = true;
    control->wake(control->ctx);
}

static void follow_offer_rewind(struct request *request)
{
    struct follow *task = request->task;
    const struct sight sight = manager_sight(request->control->manager, request->now_us);
    const struct consent *consent = &task->command.follow.consent;
    char code[CONFIRM_SIZE];

    if (!promotion_offer_rewind(&sight, &task->command)) {
        request_refuse(request, ERR_REFUSED, "see \"rmctl status\"",
                       "no node has diverged from the source in a way that a rewind repairs");
        return;
    }
    uint64_t sum = confirm_add(confirm_add(CONFIRM_BEGIN, sight.cluster->cluster_id), consent->timeline.no);
    for (uint32_t i = 0; i < consent->count; i++) {
        const struct member *member = cluster_member_by_directory(sight.cluster, consent->directories[i]);
        const struct report *report = sight_recent(&sight, member);
        request_tell(request, "WARNING", "node \"%s\" gives up %s of WAL, from %s to %s, with all commits in it",
                     member->name, bytes_text((int64_t)(report->end.at - report->source.fork.at)).text,
                     lsn_to_text(report->source.fork).text, lsn_to_text(report->end).text);
        task->rewinds |= 1U << (member - sight.cluster->members);
        sum = confirm_add(confirm_add(sum, member->directory.no), report->source.fork.at);
    }
    confirm_text(sum, code);
    if (!task->confirm[0] || task->dry_run)
        request_answer(request, json_pack("{s:s}", "confirm", code));
    else if (strcmp(task->confirm, code) != 0)
        request_refuse(request, ERR_STALE, "run it without --confirm, and read its new output",
                       "the confirmation code '%s' is not valid now", task->confirm);
}

static enum source_state follow_state_of(const struct cluster *cluster, const struct report *report)
{
    return token_is(report->token, cluster->token) ? report->source.state : FOLLOW_STARTING;
}

/* Returns whether each node that answers has come to a lasting state, and counts those that do not follow. */
static bool follow_is_settled(const struct request *request, uint32_t *ret_waiting)
{
    const struct cluster *cluster = follow_cluster(request);
    bool settled = true;

    *ret_waiting = 0;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        if (!report || cluster->members[i].kind != NODE_DATA)
            continue;
        const enum source_state state = follow_state_of(cluster, report);
        settled = settled && state != FOLLOW_STARTING && state != FOLLOW_REPAIRING;
        *ret_waiting += !source_is_followed(state);
    }
    return settled || (!request->timed && request->now_us - request->begun_us > FOLLOWS_US) || request_is_late(request);
}

static bool follow_has_link(const struct cluster *cluster, const char *conninfo, const char *archive)
{
    return strcmp(cluster->following.link.conninfo, conninfo) == 0 &&
           strcmp(cluster->following.link.archive, archive) == 0;
}

/* The nodes never ask a server again that the link does not list. */
static void follow_tell_slots_left(struct request *request)
{
    const struct source_link *link = &follow_cluster(request)->following.link;
    const char *host = manager_snapshot(request->control->manager).node->source.contact.host;

    if (!link->conninfo[0])
        return;
    request_tell(
        request, "WARNING",
        "this cluster's slots stay on the servers that it has used%s%s. They keep WAL, and may hold back VACUUM",
        host[0] ? ", such as " : "", host);
    request_tell(request, "WARNING", "on each server that is no longer a part of the source, run: " SOURCE_DROP_SQL ";",
                 source_slot_prefix(link->tag).text);
}

/* Answers after the change is committed. The request fails if a node that was to be rewound has given that up. */
static void follow_answer(struct request *request, uint32_t waiting)
{
    const struct follow *task = request->task;
    const struct cluster *cluster = follow_cluster(request);
    int rewinding = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        const enum source_state state = report ? follow_state_of(cluster, report) : FOLLOW_UNUSABLE;
        if (!(task->rewinds >> i & 1) || source_is_followed(state))
            continue;
        if (state != FOLLOW_STARTING && state != FOLLOW_REPAIRING) {
            request_refuse(request, ERR_REJOIN, "\"rmctl status\" says why, and what to do",
                           "the rewind has failed: node \"%s\" does not follow the source", cluster->members[i].name);
            return;
        }
        rewinding++;
    }
    request_answer(request, json_pack("{s:b, s:i, s:i, s:b}", "follows", 1, "waiting_nodes", (int)waiting,
                                      "rewinding_nodes", rewinding, "created", task->founds));
}

static void follow_begin(struct request *request)
{
    const struct follow *task = request->task;
    const struct cluster *cluster = follow_cluster(request);
    const bool changes =
        (task->source[0] || task->archive[0]) && !follow_has_link(cluster, task->source, task->archive);
    uint32_t waiting;

    request_wait(request, "the nodes to compare their WAL with the source's");
    if (!cluster_follows(cluster))
        request_refuse(request, ERR_REFUSED,
                       "\"rmctl cluster demote --source CONNINFO\" stops its primary, and follows",
                       "this cluster is not a standby cluster");
    else if (task->rewind && changes)
        request_refuse(request, ERR_USAGE, "change the source first, without --rewind",
                       "what a rewind removes is known only after the nodes have seen the new source");
    else if (changes && follow_try_source(request))
        follow_prepare(request, STEP_SET);
    if (request->open && changes && task->command.kind == COMMAND_FOLLOW)
        follow_tell_slots_left(request);
    if (!request->open || changes || !follow_is_settled(request, &waiting))
        return;
    if (task->rewind)
        follow_offer_rewind(request);
    else
        request_answer(request, json_pack("{s:b, s:i}", "follows", 1, "waiting_nodes", (int)waiting));
}

/* The daemon of a founder may have died before it could propose FOUND. */
static bool follow_has_to_found(const struct request *request)
{
    const struct control *control = request->control;

    if (!request_is_of_member(request))
        return true;
    return follow_cluster(request)->cluster_id == 0 && manager_snapshot(control->manager).raft->leader &&
           control->read_log(control->ctx)->cluster_id == 0;
}

static void follow_step(struct request *request)
{
    struct follow *task = request->task;
    const struct cluster *cluster = follow_cluster(request);
    const struct command_follow *wanted = &task->command.follow;
    uint32_t waiting;

    if (!task->founds && follow_has_to_found(request))
        follow_found(request);
    else if (request_knows_cluster(request) && !task->founds && task->command.kind != COMMAND_FOLLOW)
        follow_begin(request);
    if (!request->open || (task->founds ? !cluster_follows(cluster) : task->command.kind != COMMAND_FOLLOW))
        return;
    const bool applied = wanted->step == STEP_SET
                             ? follow_has_link(cluster, wanted->link.conninfo, wanted->link.archive)
                             : cluster->following.consent.count > 0 && !token_is(wanted->token, cluster->token);
    request_wait(request, applied ? "the nodes to follow the source" : "the change to be committed");
    if (!applied)
        (void)request_propose(request, &task->command);
    else if (follow_is_settled(request, &waiting))
        follow_answer(request, waiting);
}

/* Only the primary has the complete list. Any other node knows the slots that the agreed state has room for. */
static void demote_warn_of_slots(struct request *request)
{
    const struct slot_list *agreed = &follow_cluster(request)->slots;
    const struct pg_status *pg = request->control->pg_status;
    const bool own = pg->state == PG_PRIMARY && pg->wal.known;
    char names[TEXT_SIZE] = "";
    uint32_t count = 0;

    for (uint32_t i = 0; i < (own ? pg->wal.slot_count : agreed->count); i++) {
        const char *name = own ? pg->wal.slots[i].name : agreed->slots[i].name;
        const bool stays = own ? slot_has_consumer(&pg->wal.slots[i]) : agreed->slots[i].fate == FATE_PRESENT;
        count += stays;
        if (stays)
            text_list_add(names, sizeof names, "%s", name);
    }
    if (count == 0)
        return;
    request_tell(request, "WARNING",
                 "%s%" PRIu32 " logical %s behind: %s. Unless the other side has copies of its own, their consumers "
                 "have to be initialized again there",
                 own && !pg->wal.more_logical ? "" : "at least ", count, count == 1 ? "slot stays" : "slots stay",
                 names);
    request_tell(request, "WARNING", "to list them, run on this cluster's primary: " LOGICAL_SLOTS_SQL ";");
}

/* False: the request waits, or is refused. */
static bool demote_knows_losses(struct request *request)
{
    struct follow *task = request->task;

    if (task->trial != 0)
        return true;
    if (!switchover_read_accepted(request, task->accept, &task->accepted))
        return false;
    if (task->round == 0) {
        task->round = manager_ask_for_trials(request->control->manager);
        request->control->wake(request->control->ctx);
    }
    return !switchover_awaits_search(request, task->round, task->accepted);
}

/* The primary restarts as a standby. Logical slots stay on this side, so they only get a warning. */
static bool demote_refuse_losses(struct request *request)
{
    const struct follow *task = request->task;
    const struct report *primary = request_report(request, follow_cluster(request)->primary.node_id);

    if (!(switchover_losses_find(primary, NULL, false) & ~task->accepted & 1U << LOSS_UNLOGGED))
        return false;
    request_refuse(request, ERR_REFUSED,
                   "\"rmctl status\" names their databases. To accept that, add --accept unlogged",
                   "the demotion was not started, because it would empty unlogged tables");
    return true;
}

/* Beside another primary, nothing is refused for a loss: each further commit is one. */
static void demote_begin(struct request *request)
{
    struct follow *task = request->task;

    if (!demote_knows_losses(request))
        return;
    const struct source_look *look = follow_try_source(request);
    task->source_writable = look && look->primary;
    if (look && look->conninfo[0] && !look->primary && !look->receives)
        request_tell(request, "WARNING",
                     "the source %s is a standby that receives no WAL, so it may not be ready to take over",
                     look->host);
    if (task->source_writable)
        request_tell(
            request, "WARNING",
            "the source %s accepts writes already. What only this cluster has stays until you confirm a rewind",
            look->host);
    if (!look || (!task->source_writable && demote_refuse_losses(request)))
        return;
    demote_warn_of_slots(request);
    follow_prepare(request, STEP_STOP);
}

/* Returns true once the new source has been asked for slots, so that it keeps WAL even if this cluster is then away. */
static bool demote_reserve_slots(struct request *request)
{
    struct follow *task = request->task;
    const struct control *control = request->control;
    const struct source_trial *trial = manager_source_trial(control->manager);

    request_wait(request, "the source to create this cluster's slots");
    if (task->reservation == 0) {
        task->reservation = manager_try_source(control->manager, &task->command.follow.link, control->pg_status);
        manager_reserve_slots(control->manager);
        control->look_at_source(control->ctx, &trial->question);
    }
    if (!trial->done)
        return false;
    if (trial->no != task->reservation || trial->look.answer != ANSWER_GIVEN || trial->look.unreserved[0])
        request_tell(
            request, "WARNING",
            "could not create slots on %s. If that server is promoted, it keeps no WAL for a node until that connects",
            trial->look.unreserved[0] ? trial->look.unreserved : "the source");
    return true;
}

/* Returns true when the primary may stop. Beside another primary that is at once, since each further commit is lost. */
static bool demote_prepare(struct request *request, const struct report *primary)
{
    struct follow *task = request->task;
    const uint64_t segment_bytes = request->control->pg_status->wal.room.segment_bytes;
    const bool has_time = request->now_us - request->begun_us < request->timeout_ms * 1000 / 2;

    if (task->prepared || task->source_writable)
        return true;
    if (task->reservation == 0 && primary && has_time &&
        demotion_awaits_archiver(&task->archiver, primary->end, segment_bytes, request->now_us)) {
        request_wait(request, "the archiver to finish its backlog; clients can still write");
        return false;
    }
    task->prepared = !task->source[0] || demote_reserve_slots(request);
    return task->prepared;
}

static void demote_answer(struct request *request, struct lsn checkpoint)
{
    const struct follow *task = request->task;
    const uint64_t backlog =
        demotion_count_backlog(&task->archiver, checkpoint, request->control->pg_status->wal.room.segment_bytes);

    if (backlog > 0)
        request_tell(request, "WARNING",
                     "the archiver has not finished, so a restore from this cluster's archive may end at %s. Take a "
                     "base backup of the other side as soon as it is promoted",
                     lsn_to_text(task->archiver.archived).text);
    request_answer(request,
                   json_pack("{s:s, s:b, s:I}", "shutdown_checkpoint", lsn_to_text(checkpoint).text, "source_writable",
                             task->source_writable, "unarchived_segments", (json_int_t)backlog));
}

/* Proposes the stop. If the demotion fails, its slots remain at the source. */
static void demote_propose(struct request *request, const struct cluster *cluster)
{
    struct follow *task = request->task;
    const bool undone = cluster->following.link_at != task->command.follow.based_on;

    if (task->reservation != 0 && (undone || !token_is(cluster->token, task->command.follow.token)))
        request_tell(request, "WARNING", "drop the new slots on each server of the other side: " SOURCE_DROP_SQL ";",
                     source_slot_prefix(task->command.follow.link.tag).text);
    if (undone)
        request_refuse(request, ERR_REFUSED, "\"rmctl cluster event\" says why. Do not promote the other cluster",
                       "the primary did not stop cleanly, so this cluster keeps accepting writes");
    else
        (void)request_propose(request, &task->command);
}

/* A repeated request gets the same checkpoint, so a script can continue after an interruption. */
static void demote_step(struct request *request)
{
    struct follow *task = request->task;
    const struct cluster *cluster = follow_cluster(request);

    if (!request_knows_cluster(request))
        return;
    const struct report *primary = request_report(request, cluster->primary.node_id);
    demotion_observe(&task->archiver, primary, request->now_us);
    request_wait(request, "the primary to stop");
    if (cluster_follows(cluster) && cluster->following.demoted_at.at != 0 &&
        follow_has_link(cluster, task->source, task->archive))
        demote_answer(request, cluster->following.demoted_at);
    else if (cluster_follows(cluster))
        request_refuse(request, ERR_REFUSED, "\"rmctl cluster follow --source CONNINFO\" changes its source",
                       "this is a standby cluster already");
    else if (task->command.kind != COMMAND_FOLLOW && !cluster_demotes(cluster))
        demote_begin(request);
    if (request->open && task->command.kind == COMMAND_FOLLOW && !cluster_demotes(cluster) &&
        demote_prepare(request, primary))
        demote_propose(request, cluster);
}

#define FOLLOW .may_have_secrets = true, .arguments = follow_arguments, .task_size = sizeof(struct follow)

const struct request_kind requests_cluster_follow[] = {
    { .name = "cluster_follow", FOLLOW, .timeout_ms = REQUEST_LONG_MS, .step = follow_step },
    { .name = "cluster_demote", FOLLOW, .timeout_ms = REQUEST_LONG_MS + STOP_MS, .step = demote_step },
    { .name = NULL },
};
