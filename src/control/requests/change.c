/*
 * change.c - opens an upgrade or a restore, lets it go on, calls it off, or has the old data removed
 * (core/log/change.h).
 *
 * The request ends when the command is in the log. The status shows what becomes of it.
 */
#include "base/fixed_words.h"
#include "base/moment.h"
#include "base/shell.h"
#include "control/confirm.h"
#include "control/request.h"
#include "core/data/losses.h"
#include "core/log/generation.h"
#include "core/operate/change_conditions.h"
#include "core/operate/reinit.h"
#include "core/words/units.h"

#define POOLER_PAUSE_MS 110000 /* PgBouncer gives a waiting client up after 120 s */
#define MAJOR_MOST 999

struct change_request {
    char step[NAME_SIZE];
    char without[MEMBERS_MAX * NAME_SIZE];
    char confirm[NAME_SIZE];
    char bindir[TEXT_SIZE];
    char accept[TEXT_SIZE];
    int32_t major, max_pause_ms;
    bool dry_run, hold, force, update_extensions;
    char target[TEXT_SIZE], node_name[NAME_SIZE], backup[TEXT_SIZE];
    int32_t timeline;
    bool from_delayed, drill, amcheck, accept_incomplete, name_backup;
    struct command command; /* kind 0: not made yet */
};

#define CHANGE_ARGUMENTS                                                                                               \
    { ARGUMENT(change_request, step, TEXT), .needed = true }, { ARGUMENT(change_request, without, TEXT) },             \
        { ARGUMENT(change_request, bindir, TEXT) },                                                                    \
    {                                                                                                                  \
        ARGUMENT(change_request, dry_run, FLAG)                                                                        \
    }

static const struct argument upgrade_arguments[] = {
    CHANGE_ARGUMENTS,
    { ARGUMENT(change_request, major, NUMBER) },
    { ARGUMENT(change_request, max_pause_ms, NUMBER) },
    { ARGUMENT(change_request, hold, FLAG) },
    { ARGUMENT(change_request, force, FLAG) },
    { ARGUMENT(change_request, accept, TEXT) },
    { ARGUMENT(change_request, update_extensions, FLAG) },
    { .name = NULL },
};

static const struct argument restore_arguments[] = {
    CHANGE_ARGUMENTS,
    { ARGUMENT(change_request, target, TEXT) },
    { ARGUMENT(change_request, node_name, TEXT) },
    { ARGUMENT(change_request, from_delayed, FLAG) },
    { ARGUMENT(change_request, backup, TEXT) },
    { ARGUMENT(change_request, timeline, NUMBER) },
    { ARGUMENT(change_request, confirm, TEXT) },
    { ARGUMENT(change_request, accept_incomplete, FLAG) },
    { ARGUMENT(change_request, drill, FLAG) },
    { ARGUMENT(change_request, amcheck, FLAG) },
    { ARGUMENT(change_request, name_backup, FLAG) },
    { .name = NULL },
};

static const struct {
    const char *text, *hint;
} obstacles[] = {
    [CHANGE_NODE_SILENT] = { "does not answer", "start raftmgrd there. Or accept that its copy of the data is lacking "
                                                "until it is rebuilt, with --without" },
    [CHANGE_NODE_NO_STANDBY] = { "is not a running standby of the primary",
                                 "\"rmctl status\" says why. Or have it rebuilt afterwards, with --without" },
    [CHANGE_NODE_NO_PRIMARY] = { "is the primary, but does not accept writes", "\"rmctl status\" says why" },
    [CHANGE_NODE_HAS_VERSION] = { "runs that version of PostgreSQL already, or a later one",
                                  "for a minor version, install the packages and run \"rmctl restart --all\"" },
    [CHANGE_NODE_NOT_DELAYED] = { "is not a delayed standby", "leave out --from to restore a backup" },
    [CHANGE_NODE_WITNESS] = { "is a witness, and has no data", "specify a data node with --on" },
};

static const struct cluster *change_cluster(const struct request *request)
{
    return manager_snapshot(request->control->manager).cluster;
}

/* Each of these returns false if it has refused the request. */
static bool change_read_without(struct request *request, struct command_change *wanted)
{
    struct change_request *task = request->task;

    for (char *rest = task->without, *name; task->without[0] && (name = strsep(&rest, ","));) {
        const struct member *member = request_find_node(request, name);
        if (!member || member->kind != NODE_DATA) {
            request_refuse(request, ERR_NOT_FOUND, "\"rmctl status\" lists the nodes", "there is no data node '%s'",
                           name);
            return false;
        }
        if (!change_is_without(wanted, member->node_id))
            wanted->without[wanted->without_count++] = member->node_id;
    }
    return true;
}

/* rmctl has made a time unambiguous, since its zone may differ from this daemon's. */
static bool change_read_target(struct request *request, const struct status_facts *facts, struct change_wish *wish)
{
    const char *text = ((struct change_request *)request->task)->target;
    struct err err = { 0 };

    if (strcmp(text, "latest") == 0) {
        wish->target_kind = TARGET_LATEST;
    } else if (lsn_from_text(text, &wish->target_lsn)) {
        wish->target_kind = TARGET_LSN;
    } else if (moment_is_meant(text)) {
        wish->target_kind = TARGET_TIME;
        if (moment_read_past(text, facts->wall_us, &wish->target_us, &err) < 0)
            request_fail(request, &err, NULL);
    } else if (!text[0] || !text_copy(wish->target_name, sizeof wish->target_name, text)) {
        request_refuse(request, ERR_USAGE, NULL, "'%s' is not a time, a WAL position or a restore point", text);
    } else {
        wish->target_kind = TARGET_NAME;
    }
    return request->open;
}

static bool change_read_wish(struct request *request, const struct status_facts *facts, struct command_change *wanted)
{
    const struct change_request *task = request->task;
    const struct cluster *cluster = change_cluster(request);
    struct change_wish *wish = &wanted->wish;

    (void)text_copy(wish->bindir, sizeof wish->bindir, task->bindir);
    wanted->maker = cluster->primary.node_id;
    if (wish->kind == CHANGE_UPGRADE) {
        wish->major = (uint32_t)task->major;
        wish->dry_run = task->dry_run;
        wish->hold = task->hold;
        wish->force = task->force;
        wish->update_extensions = task->update_extensions;
        wish->max_pause_ms = (uint32_t)task->max_pause_ms;
        if (wish->max_pause_ms == 0 && facts->settings->pgbouncer[0])
            wish->max_pause_ms = POOLER_PAUSE_MS;
        struct err err = { 0 };
        if (task->major > MAJOR_MOST)
            request_refuse(request, ERR_USAGE, NULL, "%" PRId32 " is not a major version of PostgreSQL", task->major);
        else if (losses_read(task->accept, &wish->accepted, &err) < 0)
            request_fail(request, &err, NULL);
        return request->open;
    }
    const struct member *named = task->node_name[0] ? request_find_node(request, task->node_name) : NULL;
    if (task->node_name[0] && !named) {
        request_refuse_node(request, task->node_name);
        return false;
    }
    const struct member *maker = cluster_member(cluster, cluster->change.maker);
    const struct sight sight = status_sight(facts);
    bool again = cluster->change.phase == PHASE_HELD && !named;
    if (named || again || facts->settings->node_kind == NODE_DATA)
        wanted->maker = named ? named->node_id : again ? cluster->change.maker : facts->settings->node_id;
    (void)text_copy(wish->backup, sizeof wish->backup, task->backup);
    if (task->drill) {
        wanted->maker = named ? named->node_id : change_choose_driller(&sight, facts->settings->node_id);
        wish->drill = true;
        wish->amcheck = task->amcheck;
        return request->open;
    }
    /* A source that has failed is not kept. The maker knows of which backup its copy is. */
    wish->from_delayed = task->from_delayed || (again && cluster->change.wish.from_delayed && !task->backup[0] &&
                                                maker && maker->part.work != PART_FAILED);
    wish->timeline.no = (uint32_t)task->timeline;
    wish->dry_run = task->dry_run && task->name_backup && !change_is_open(&cluster->change);
    return change_read_target(request, facts, wish);
}

static void change_tell_loss(struct request *request, const struct status_facts *facts,
                             const struct command_change *wanted)
{
    char exact[MOMENT_TEXT_SIZE];
    const struct cluster *cluster = change_cluster(request);
    const struct change *change = &cluster->change;
    int64_t kept_us = change->last_commit_us != 0 ? change->last_commit_us : change->wish.target_us;
    const struct sight sight = status_sight(facts);

    for (const char *line = change->notes; *line; line += strspn(line, "\n")) {
        int length = (int)strcspn(line, "\n");
        if (fixed_words_shortfall(line) || strncmp(line, CHANGE_WARNING, strlen(CHANGE_WARNING)) == 0)
            request_tell(request, "WARNING", "%.*s", length - (int)strcspn(line, " ") - 1, strchr(line, ' ') + 1);
        line += length;
    }
    if (kept_us != 0)
        request_tell(
            request, "WARNING",
            "all commits after %s will be lost: those of the last %s, and any that follow until the primary stops",
            moment_exact_text(kept_us, exact),
            status_duration(facts->wall_us > kept_us ? facts->wall_us - kept_us : 0).text);
    else
        request_tell(request, "WARNING",
                     "all commits after the target will be lost, including any that follow until the primary stops");
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        if (member->kind == NODE_DATA &&
            (!part_takes_part(&member->part) || change_is_without(wanted, member->node_id)))
            request_tell(request, "WARNING", "node \"%s\" gets no copy now, and is rebuilt afterwards", member->name);
        const enum last_copy evidence = reinit_find_last_copy(&sight, member, REINIT_CLONE);
        if (member->kind == NODE_DATA && member->node_id != cluster->primary.node_id && evidence != LAST_COPY_NO)
            request_tell(request, "WARNING", "the data of node \"%s\" may be the only copy of %s", member->name,
                         last_copy_text(evidence));
    }
    request_tell(request, "INFO", "each node keeps its current data until \"rmctl restore --finish\"");
}

/* A restore gives commits up, so it needs the code that was printed with what is lost. */
static bool change_is_confirmed(struct request *request, const struct status_facts *facts,
                                const struct command_change *wanted)
{
    const struct change_request *task = request->task;
    uint64_t sum = confirm_add(confirm_add(CONFIRM_BEGIN, change_cluster(request)->cluster_id), wanted->phase_at);
    const char *shortfall = change_shortfall(&change_cluster(request)->change);
    char code[CONFIRM_SIZE];

    if (shortfall && !task->accept_incomplete) {
        request_refuse(
            request, ERR_REFUSED,
            "repair the archive and repeat --to. Or accept the loss of that data with --commit --accept-incomplete",
            "%.*s", (int)strcspn(shortfall, "\n"), shortfall);
        return false;
    }
    for (uint32_t i = 0; i < wanted->without_count; i++)
        sum = confirm_add(sum, (uint64_t)wanted->without[i]);
    confirm_text(sum, code);
    if (!task->confirm[0] || task->dry_run) {
        change_tell_loss(request, facts, wanted);
        request_answer(request, json_pack("{s:b, s:s}", "committed", false, "confirm", code));
    } else if (strcmp(task->confirm, code) != 0) {
        request_refuse(request, ERR_STALE, "run it without --confirm, and read its new output",
                       "the confirmation code '%s' belongs to another restore, or to other nodes", task->confirm);
    }
    return request->open;
}

static bool change_keeps_old_data(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].part.old == OLD_KEPT)
            return true;
    return false;
}

static bool change_is_of_kind(struct request *request, const struct command_change *wanted)
{
    const struct change *change = &change_cluster(request)->change;
    const char *other = change_kind_name(change->wish.kind);
    enum change_kind last = change_cluster(request)->generation.wish.kind;
    const struct change_request *task = request->task;
    bool tries = change_is_open(change) && change_only_tries(change_cluster(request), &change->wish);

    if (!change_is_open(change) && (wanted->step == CHANGE_GO || wanted->step == CHANGE_CANCEL))
        request_refuse(request, ERR_REFUSED,
                       change->phase == PHASE_COMMITTED ? "the last one is committed: only 'rmctl restore' can undo it"
                                                        : NULL,
                       "no %s is in progress", change_kind_name(wanted->wish.kind));
    else if (tries && (wanted->step == CHANGE_GO || (wanted->step == CHANGE_OPEN && (task->drill || task->dry_run))))
        request_refuse(request, ERR_REFUSED, "'rmctl restore' shows it, and --cancel cancels it", "%s is running",
                       change->wish.drill ? "a restore test" : "the dry run of a restore");
    else if (change_is_open(change) && change->wish.kind != wanted->wish.kind &&
             (!tries || wanted->step == CHANGE_CANCEL))
        request_refuse(request, ERR_REFUSED, NULL, "the %s is still in progress: \"rmctl %s\" shows it", other,
                       shell_word(other).text);
    else if ((!change_is_open(change) || tries) && wanted->step == CHANGE_FINISH && last != wanted->wish.kind &&
             change_keeps_old_data(change_cluster(request)))
        request_refuse(request, ERR_REFUSED, NULL,
                       "the last change was the %s: take a new backup, then \"rmctl %s --finish\" removes all old data",
                       change_kind_name(last), change_kind_name(last));
    return request->open;
}

static bool change_make_command(struct request *request, enum change_kind kind)
{
    static const char *const steps[] = {
        [CHANGE_OPEN] = "open", [CHANGE_GO] = "commit", [CHANGE_CANCEL] = "cancel", [CHANGE_FINISH] = "finish"
    };
    struct change_request *task = request->task;
    struct command_change *wanted = &task->command.change;
    const struct member *member = NULL;

    task->command.kind = COMMAND_CHANGE;
    wanted->wish.kind = kind;
    wanted->phase_at = change_cluster(request)->change.phase_at;
    while (wanted->step < CHANGE_FINISH && strcmp(task->step, steps[wanted->step]) != 0)
        wanted->step++;
    if (strcmp(task->step, steps[wanted->step]) != 0) {
        request_refuse(request, ERR_USAGE, NULL, "step must be open, commit, cancel or finish");
        return false;
    }
    const struct status_facts facts = request_facts(request);
    if (!change_is_of_kind(request, wanted) || !change_read_without(request, wanted) ||
        (wanted->step == CHANGE_OPEN && !change_read_wish(request, &facts, wanted)))
        return false;
    const struct sight sight = status_sight(&facts);
    enum change_obstacle obstacle =
        wanted->step <= CHANGE_GO ? change_find_obstacle(&sight, wanted, &member) : CHANGE_MAY_BEGIN;
    if (obstacle != CHANGE_MAY_BEGIN) {
        request_refuse(request, ERR_REFUSED, obstacles[obstacle].hint, "node \"%s\" %s", member->name,
                       obstacles[obstacle].text);
        return false;
    }
    return request_try(request, &task->command) &&
           (kind != CHANGE_RESTORE || wanted->step != CHANGE_GO || change_is_confirmed(request, &facts, wanted));
}

/* Another operator's command that came first has another wish, or does the same. */
static bool change_is_logged(const struct cluster *cluster, const struct command_change *wanted)
{
    const struct change *change = &cluster->change;
    const struct change_wish *has = &change->wish, *wish = &wanted->wish;

    switch (wanted->step) {
    case CHANGE_OPEN:
        return change->phase_at != wanted->phase_at && has->kind == wish->kind && has->major == wish->major &&
               has->dry_run == wish->dry_run && has->drill == wish->drill && has->target_us == wish->target_us &&
               has->target_lsn.at == wish->target_lsn.at && strcmp(has->target_name, wish->target_name) == 0;
    case CHANGE_GO:
        return change->phase_at != wanted->phase_at && change->phase != PHASE_FETCHING;
    case CHANGE_CANCEL:
        return change->phase == PHASE_CANCELED || change->phase == PHASE_REHEARSED;
    default:
        return !change_keeps_old_data(cluster);
    }
}

static void change_step(struct request *request, enum change_kind kind)
{
    struct change_request *task = request->task;

    if (!request_knows_cluster(request) || (!task->command.kind && !change_make_command(request, kind)))
        return;
    const struct cluster *cluster = change_cluster(request);
    bool only_asks = task->dry_run && !task->command.change.wish.dry_run;
    if (only_asks || change_is_logged(cluster, &task->command.change)) {
        request_answer(request,
                       json_pack("{s:b, s:I}", "committed", !only_asks, "number", (json_int_t)cluster->change.at));
        return;
    }
    request_wait(request, "the request to be committed");
    (void)request_propose(request, &task->command);
}

static void upgrade_step(struct request *request)
{
    change_step(request, CHANGE_UPGRADE);
}

static void restore_step(struct request *request)
{
    change_step(request, CHANGE_RESTORE);
}

#define CHANGE_REQUEST .timeout_ms = REQUEST_QUICK_MS, .task_size = sizeof(struct change_request)

const struct request_kind requests_change[] = {
    { .name = "upgrade",
      .needs_primary = true,
      .keeps_safety = true,
      CHANGE_REQUEST,
      .arguments = upgrade_arguments,
      .step = upgrade_step },
    { .name = "restore",
      .needs_primary = true,
      .keeps_safety = true,
      CHANGE_REQUEST,
      .arguments = restore_arguments,
      .step = restore_step },
    { .name = NULL },
};
