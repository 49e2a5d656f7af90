/*
 * story_watch.c - prints a story's output: after each moment it compares the world with what was last printed. The
 * output shows the true state and not a daemon's belief. Only the reasons are the daemon's, as texts of why.def.
 */
#include "core/words/why.h"
#include "story.h"

#include <stdarg.h>

#define STALLED_US (500 * MS) /* clients commit many times a second */

/* The reasons of plans that a story prints. The others are housekeeping, or follow from the rest of the output. */
static const bool watch_matters[WHY_COUNT] = {
    [WHY_FENCED_DETACH] = true,    [WHY_FENCED_COPY_WAL] = true,     [WHY_PRIMARY_GIVE_UP] = true,
    [WHY_FENCED_RECEIVES] = true,  [WHY_PRIMARY_NO_LEASE] = true,    [WHY_UNPERMITTED_PRIMARY] = true,
    [WHY_STANDBY_REWIND] = true,   [WHY_STANDBY_CLONE] = true,       [WHY_REINIT] = true,
    [WHY_SUSPECT_SILENT] = true,   [WHY_SUSPECT_REPORT] = true,      [WHY_NO_STANDBY_READY] = true,
    [WHY_RESTART_IN_PLACE] = true, [WHY_WRITER_LIVE] = true,         [WHY_REQUIREMENTS_UNMET] = true,
    [WHY_LESS_THAN_AGREED] = true, [WHY_NO_CANDIDATE] = true,        [WHY_COPY_WAL_FIRST] = true,
    [WHY_WINNER_FAILED] = true,    [WHY_SWITCHOVER_STOPPING] = true, [WHY_SWITCHOVER_RECEIVING] = true,
    [WHY_SWITCHOVER_BACK] = true,  [WHY_SWITCHOVER_SILENT] = true,   [WHY_ALONE] = true,
    [WHY_CHANGE_LATE] = true,
};

/* Prints one line: time, place, event. */
static void watch_tell(const struct story *story, const char *where, const char *format, ...) PRINTF_LIKE(3, 4);

static void watch_tell(const struct story *story, const char *where, const char *format, ...)
{
    int64_t tenths = (story->world->now_us - story->zero_us + SEC / 20) / (SEC / 10);
    va_list args;

    printf("  %3" PRId64 ".%" PRId64 " s  %-8s ", tenths / 10, tenths % 10, where);
    va_start(args, format);
    (void)vprintf(format, args);
    va_end(args);
    (void)putchar('\n');
}

static void watch_why(const struct story *story, const struct host *host, enum why why, enum why *shown)
{
    if (why != *shown && watch_matters[why])
        watch_tell(story, host->name, "%s", why_text(why));
    *shown = why;
}

/* -- the cluster's state ------------------------------------------------------------------------------------------ */

static const char *watch_name(const struct story *story, int32_t node_id)
{
    const struct host *host = world_host(story->world, node_id);

    return host ? host->name : "nobody";
}

static void watch_synchronous(struct story *story)
{
    const struct cluster *reference = &story->world->check.reference;
    const struct requirement *requirement = cluster_requirement(reference);
    char text[TEXT_SIZE] = "";
    size_t length = 0;

    /* While it changes, both the older and the newer one count. */
    if (!requirement || reference->requirement_count != 1 || reference->operation.kind != OPERATION_NONE)
        return;
    for (uint32_t i = 0; i < reference->member_count && length < sizeof text; i++)
        if (requirement_names(requirement, reference->members[i].directory))
            length += (size_t)snprintf(text + length, sizeof text - length, "%s%s", length > 0 ? ", " : "",
                                       reference->members[i].name);
    if (strcmp(text, story->shown.synchronous) == 0)
        return;
    (void)text_copy(story->shown.synchronous, sizeof story->shown.synchronous, text);
    if (requirement->k == 0)
        watch_tell(story, "agreed", "commits wait for no standby");
    else if (requirement->k == requirement->count)
        watch_tell(story, "agreed", "each commit waits for %s", text);
    else
        watch_tell(story, "agreed", "each commit waits for %u of: %s", requirement->k, text);
}

static void watch_change(struct story *story)
{
    const struct cluster *reference = &story->world->check.reference;

    for (uint64_t *seen = &story->shown.record_count; *seen < reference->record_count; ++*seen) {
        const struct record *record = &reference->records[*seen % RECORDS_MAX];
        if (record->kind == RECORD_UPGRADE || record->kind == RECORD_RESTORE)
            watch_tell(story, "agreed", "%s", record->text);
    }
}

static void watch_agreed(struct story *story)
{
    const struct cluster *reference = &story->world->check.reference;
    const struct operation *operation = &reference->operation;
    struct shown *shown = &story->shown;
    bool fenced = cluster_fenced(reference);

    if (operation->kind != shown->operation && operation->kind == OPERATION_SWITCHOVER &&
        operation->from != operation->to)
        watch_tell(story, "agreed", "switchover from %s to %s", watch_name(story, operation->from),
                   watch_name(story, operation->to));
    const struct record *last = &reference->records[(reference->record_count - 1) % RECORDS_MAX];
    if (operation->kind == OPERATION_NONE && shown->operation == OPERATION_SWITCHOVER && !last->successful)
        watch_tell(story, "agreed", "%s", last->text);
    if (reference->epoch != shown->epoch)
        watch_tell(story, "agreed", "%s goes on alone, and the others have to join it",
                   watch_name(story, reference->primary.node_id));
    else if (fenced && !shown->fenced)
        watch_tell(story, "agreed", "%s is not the primary any more: %s", watch_name(story, operation->from),
                   operation->reason);
    if (reference->primary.node_id != shown->primary && reference->epoch == shown->epoch)
        watch_tell(story, "agreed", "%s becomes the primary", watch_name(story, reference->primary.node_id));
    else if (!fenced && shown->fenced)
        watch_tell(story, "agreed", "%s becomes the primary%s", watch_name(story, shown->primary),
                   shown->begun ? "" : " again");
    if (reference->pause != shown->pause)
        watch_tell(story, "agreed", "the cluster is %s",
                   reference->pause == PAUSE_OFF  ? "not paused any more"
                   : reference->pause == PAUSE_ON ? "paused"
                                                  : "paused until the guard of the primary is armed");
    shown->operation = operation->kind;
    shown->fenced = fenced;
    shown->primary = reference->primary.node_id;
    shown->begun = reference->epoch != shown->epoch || (shown->begun && fenced);
    shown->epoch = reference->epoch;
    shown->pause = reference->pause;
    watch_synchronous(story);
}

/* -- the Raft leader and its reasons ------------------------------------------------------------------------------ */

static void watch_leader(struct story *story)
{
    struct shown *shown = &story->shown;
    const struct host *leader = operator_through(story->world, true);

    if (!leader)
        return;
    if ((int32_t)leader->index != shown->leader)
        watch_tell(story, leader->name, "is the Raft leader");
    shown->leader = (int32_t)leader->index;
    watch_why(story, leader, leader->manager.leader_plan.why, &shown->why);
}

/* -- a host ------------------------------------------------------------------------------------------------------- */

static void watch_stop(struct story *story, const struct host *host, enum server_state before)
{
    if (!host->up)
        return;
    if (host->guard.stopping)
        watch_tell(story, host->name, "the guard has stopped PostgreSQL");
    else if (before == SERVER_STOPPING)
        watch_tell(story, host->name, "PostgreSQL has stopped in good order");
    else
        watch_tell(story, host->name, "PostgreSQL is down");
}

static void watch_server(struct story *story, const struct host *host, struct shown_host *shown)
{
    enum server_state state = host->server.state, before = shown->state;

    if (state == before)
        return;
    shown->state = state;
    if (state == SERVER_DOWN) {
        watch_stop(story, host, before);
    } else if (state == SERVER_STANDBY) {
        watch_tell(story, host->name, "PostgreSQL runs as a standby");
    } else if (state == SERVER_PRIMARY) {
        bool first = story->commits.count == 0;
        uint32_t lost = host->server.by_hand ? 0 : story_lost_commits(story, host);
        watch_tell(story, host->name, "PostgreSQL accepts writes, on timeline %u",
                   wal_timeline(story->world, host->server.wal));
        if (lost > 0)
            watch_tell(story, host->name, "%u acknowledged commits are lost", lost);
        else if (!host->server.by_hand && !first)
            watch_tell(story, host->name, "has every acknowledged commit");
    }
}

static void watch_stream(struct story *story, const struct host *host, struct shown_host *shown)
{
    const struct receiver *receiver = &host->server.receiver;
    int32_t upstream = receiver->running ? (int32_t)receiver->from : -1;

    if (upstream != shown->upstream && upstream >= 0)
        watch_tell(story, host->name, "streams from %s", story->world->hosts[upstream].name);
    shown->upstream = upstream;
}

static void watch_lease(struct story *story, const struct host *host, struct shown_host *shown)
{
    bool lease = story->world->check.lease_until_us[host->index] > story->world->now_us;

    if (lease != shown->lease)
        watch_tell(story, host->name, lease ? "has the lease" : "its lease has ended");
    shown->lease = lease;
}

static void watch_host(struct story *story, const struct host *host, struct shown_host *shown)
{
    if (host->daemon_up != shown->daemon_up && host->up)
        watch_tell(story, host->name, host->daemon_up ? "raftmgrd runs" : "raftmgrd is down");
    shown->daemon_up = host->daemon_up;
    if (host->removed != shown->removed && host->removed)
        watch_tell(story, host->name,
                   host->spared ? "learns that it stays, and keeps its server" : "learns that it was removed");
    shown->removed = host->removed;
    if (shown->frozen && !host_frozen(host) && host->up)
        watch_tell(story, host->name, "thaws");
    shown->frozen = host_frozen(host);
    if (!host->data)
        return;
    bool stale = host->server.stale_read_us != 0 && story->world->now_us - host->server.stale_read_us < STALLED_US;
    if (stale && !shown->stale)
        watch_tell(story, host->name, "answers a reader on an open connection, and lacks acknowledged commits");
    shown->stale = stale;
    if (host->daemon_up)
        watch_why(story, host, host->manager.node_plan.why, &shown->why);
    if (host->worker.running && host->worker.serial != shown->task)
        watch_tell(story, host->name, "its worker begins the task %s", work_name(host->worker.order.task));
    shown->task = host->worker.serial;
    watch_lease(story, host, shown);
    watch_server(story, host, shown);
    watch_stream(story, host, shown);
}

static void watch_clients(struct story *story)
{
    int64_t last_us = story->world->check.last_ack_us;
    int64_t gap_us = last_us - story->shown.last_ack_us;

    if (gap_us > STALLED_US)
        watch_tell(story, "clients", "commits succeed again, after %" PRId64 ".%" PRId64 " s", gap_us / SEC,
                   gap_us % SEC / (SEC / 10));
    story->shown.last_ack_us = last_us;
}

void story_watch_begin(struct story *story)
{
    const struct world *world = story->world;

    story->shown = (struct shown){ .leader = -1,
                                   .why = WHY_HEALTHY,
                                   .primary = world->check.reference.primary.node_id,
                                   .last_ack_us = world->now_us };
    for (uint32_t i = 0; i < story->profile.hosts; i++)
        story->shown.hosts[i] = (struct shown_host){ .daemon_up = true, .upstream = -1, .state = SERVER_STANDBY };
    story_watch(story);
}

void story_watch(struct story *story)
{
    watch_change(story);
    watch_agreed(story);
    watch_leader(story);
    for (uint32_t i = 0; i < story->profile.hosts; i++)
        watch_host(story, &story->world->hosts[i], &story->shown.hosts[i]);
    watch_clients(story);
    story_note_commits(story);
}
