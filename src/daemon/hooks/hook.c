/*
 * hook.c - runs event_notification_command, one at a time, in the order of the records, each with a deadline.
 *
 * The command runs for each record on the node that was the Raft leader when it applied the record. That node finishes
 * its records even if another one leads by then: the leadership moves soon after a failover. If it dies, the command
 * may not run for some records. If the leader changes just when a record is agreed, both leaders may run it. Nothing
 * depends on the command.
 */
#include "daemon/hooks/hook.h"

#include "base/clock.h"
#include "base/memory.h"
#include "daemon/common/event_log.h"
#include "daemon/hooks/shell_run.h"

struct hook {
    struct shell_run *run;
    const struct settings *settings;
    const struct cluster *cluster;
    struct crank *crank;
    uint64_t noted;          /* records that this node has applied so far */
    uint64_t told;           /* records that are done: the command has run for them, or is not needed */
    bool owned[RECORDS_MAX]; /* this node led when it applied this record: the command runs here */
    bool led;
    bool mute;             /* the log says already that this node has no command */
    bool missed;           /* this turn had events, and no command for them */
    int64_t since_wall_us; /* the command does not run for records from before this daemon's start */
    char event[NAME_SIZE];
};

static void hook_log_failure(const struct hook *hook, const char *problem)
{
    event_log(EVENT_HOOK_FAILED, "event=%s error=%s", hook->event, log_quoted(problem).text);
}

static void hook_command_ended(void *context, const char *problem)
{
    struct hook *hook = context;

    if (problem)
        hook_log_failure(hook, problem);
    crank_wake(hook->crank);
}

static void hook_run_command(struct hook *hook, const struct record *record)
{
    const struct settings *settings = hook->settings;
    const struct cluster *cluster = hook->cluster;
    char command[HOOK_COMMAND_SIZE];
    struct shell_variables variables = { 0 };

    if (!hook_wanted(settings->event_notifications, record_name(record->kind)))
        return;
    (void)text_copy(hook->event, sizeof hook->event, record_name(record->kind));
    if (!hook_expand(settings->event_notification_command, cluster, record, command, sizeof command)) {
        hook_log_failure(hook, "the command is too long");
        return;
    }
    hook_variables(cluster, record, &variables);
    shell_run_start(hook->run, command, SHELL_LIMIT_MS, variables.passed, variables.count);
}

struct hook *hook_new(uv_loop_t *loop, const struct settings *settings, const struct cluster *cluster,
                      struct crank *crank)
{
    struct hook *hook = memory_new(sizeof *hook);

    hook->run = shell_run_new(loop, NULL, "", hook_command_ended, hook);
    hook->settings = settings;
    hook->cluster = cluster;
    hook->crank = crank;
    hook->since_wall_us = clock_wall_us();
    return hook;
}

void hook_close(struct hook *hook)
{
    if (hook)
        shell_run_close(hook->run);
    free(hook);
}

void hook_compare(struct hook *hook, struct manager *manager, int64_t now_us)
{
    const struct cluster *cluster = hook->cluster;
    bool missed = hook->missed && !hook->mute;

    manager_notifies(manager, hook->settings->event_notification_command[0] != '\0');
    hook->missed = false;
    for (uint32_t i = 0; i < cluster->member_count && missed && !hook->mute; i++) {
        const struct report *report = manager_recent_report(manager, &cluster->members[i], now_us);
        hook->mute = report && report->notifies;
    }
    if (missed && hook->mute)
        event_log(EVENT_CONFIG_NOTICE, "text=\"this node is Raft leader, but event_notification_command is not set "
                                       "here, so no command is run: set it on every node\"");
}

/* The command is slower than the events. Those before `first` are not kept any more. */
static void hook_log_skipped(const struct hook *hook, uint64_t first)
{
    uint32_t skipped = 0;

    for (uint64_t number = hook->told; number < first && number < hook->noted; number++)
        skipped += hook->owned[number % RECORDS_MAX];
    if (skipped > 0)
        event_log(EVENT_HOOK_FAILED,
                  "event=%s error=\"event_notification_command is too slow, and is not run for %" PRIu32
                  " later events: the table repmgr.events has them\"",
                  hook->event, skipped);
}

/* New records belong to the Raft leader. A new leader takes none from before the start of its daemon. */
static void hook_note_records(struct hook *hook, bool leads)
{
    const struct cluster *cluster = hook->cluster;
    uint64_t first = records_since(cluster, 0).first;
    bool skip_old = leads && !hook->led;

    hook_log_skipped(hook, first);
    hook->led = leads;
    hook->noted = hook->noted < first ? first : hook->noted;
    hook->told = hook->told < first ? first : hook->told;
    for (; hook->noted < cluster->record_count; hook->noted++) {
        skip_old = skip_old && cluster_record(cluster, hook->noted)->wall_us < hook->since_wall_us;
        hook->owned[hook->noted % RECORDS_MAX] = leads && !skip_old;
    }
}

void hook_turn(struct hook *hook, bool leads)
{
    const struct cluster *cluster = hook->cluster;

    hook_note_records(hook, leads);
    if (hook->settings->event_notification_command[0] == '\0') {
        hook->missed = leads && hook->told < cluster->record_count;
        hook->told = cluster->record_count;
    }
    while (!shell_run_is_busy(hook->run) && hook->told < cluster->record_count) {
        uint64_t next = hook->told++;
        if (hook->owned[next % RECORDS_MAX])
            hook_run_command(hook, cluster_record(cluster, next));
    }
}
