/* poolers.c - carries out what core/host/pooler.h decides for each PgBouncer. See poolers.h. */
#include "daemon/hooks/poolers.h"

#include "base/clock.h"
#include "base/memory.h"
#include "base/text.h"
#include "core/host/pooler.h"
#include "core/node/facts/facts.h"
#include "daemon/common/event_log.h"
#include "pg/pgbouncer.h"
#include "view/status.h"

#define RESTART_PAUSE_MS 15000u /* a quarter of the time that `rmctl restart` has */
#define SHORT_GAP_US 200000     /* so long after the lease, the fence module still lets a login wait */

struct poolers_entry {
    struct poolers *owner;
    struct pgbouncer *bouncer; /* NULL: its connection string is wrong */
    struct pooler memory;
    int64_t begun_us; /* of the task that runs */
    int32_t primary;  /* when that began: meanwhile the role may name none */
    char problem[TEXT_SIZE];
    const char *blocked; /* why none of its clients gets through; NULL: some may */
};

struct poolers {
    uv_loop_t *loop;
    const struct settings *settings;
    struct manager *manager;
    struct crank *crank;
    struct pooler_role role;
    char opened[CONNINFO_SIZE]; /* the setting that the entries were made from */
    uint32_t count;
    struct poolers_entry entries[POOLERS_MAX];
};

/* -- the end of a task -------------------------------------------------------------------------------------------- */

static void poolers_set_problem(struct poolers_entry *entry, const char *name, const char *problem)
{
    if (problem[0] && strcmp(problem, entry->problem) != 0)
        event_log(EVENT_POOLER_FAILED, "pooler=%s error=%s", name, log_quoted(problem).text);
    (void)text_copy(entry->problem, sizeof entry->problem, problem);
}

static void poolers_log_success(const struct poolers_entry *entry, enum pooler_task task, bool resumed, int64_t now_us)
{
    const char *name = pgbouncer_name(entry->bouncer);

    if (task == POOLER_PAUSE)
        event_log(EVENT_POOLER_PAUSED, "pooler=%s ms=%" PRId64, name, (now_us - entry->begun_us) / 1000);
    else if (task == POOLER_LEAD || resumed)
        event_log(EVENT_POOLER_MOVED, "pooler=%s node=%" PRId32 " token=%" PRIu64, name, entry->primary,
                  entry->memory.led_under.no);
}

static void poolers_task_ended(void *context, const struct pgbouncer_end *end)
{
    struct poolers_entry *entry = context;
    struct poolers *poolers = entry->owner;
    enum pooler_task task = entry->memory.task;
    int64_t now_us = clock_boot_us();
    bool done = end->problem[0] == '\0';

    pooler_observe_end(&entry->memory, end->connected, done, now_us);
    if (end->config[0] && (task == POOLER_CHECK || task == POOLER_LEAD)) {
        pooler_observe_config(&entry->memory, &poolers->role, end->config, end->mark, now_us);
        pooler_observe_settings(&entry->memory, end->shared, end->hurried);
    }
    if (end->shut)
        pooler_observe_outage(&entry->memory);
    if (task != POOLER_CONNECT || !done)
        entry->blocked = end->blocked;
    if (done)
        poolers_log_success(entry, task, end->resumed, now_us);
    /* A new connection does not prove that the command which failed before works now. */
    if (!done || task != POOLER_CONNECT)
        poolers_set_problem(entry, pgbouncer_name(entry->bouncer), done ? end->warning : end->problem);
    crank_wake(poolers->crank);
}

/* -- the list ----------------------------------------------------------------------------------------------------- */

static void poolers_close_all(struct poolers *poolers)
{
    for (uint32_t i = 0; i < poolers->count; i++)
        pgbouncer_close(poolers->entries[i].bouncer);
    poolers->count = 0;
}

static void poolers_open(struct poolers *poolers, const char *conninfo)
{
    struct poolers_entry *entry = &poolers->entries[poolers->count++];
    struct err err = { 0 };

    *entry = (struct poolers_entry){ .owner = poolers };
    if (pgbouncer_new(&entry->bouncer, poolers->loop, conninfo, poolers->settings->passfile, poolers_task_ended, entry,
                      &err) < 0)
        poolers_set_problem(entry, "?", err.text);
}

/* The setting may have changed. A switchover that has begun is over first. */
static void poolers_take_setting(struct poolers *poolers)
{
    const char *setting = poolers->settings->pgbouncer;
    char conninfo[CONNINFO_SIZE];

    if (strcmp(poolers->opened, setting) == 0 ||
        manager_snapshot(poolers->manager).cluster->operation.kind != OPERATION_NONE)
        return;
    poolers_close_all(poolers);
    (void)text_copy(poolers->opened, sizeof poolers->opened, setting);
    for (const char *at = setting; *at && poolers->count < POOLERS_MAX; at += *at == '\n') {
        size_t length = strcspn(at, "\n");
        (void)snprintf(conninfo, sizeof conninfo, "%.*s", (int)length, at);
        poolers_open(poolers, conninfo);
        at += length;
    }
}

/* -- the turn ----------------------------------------------------------------------------------------------------- */

/* A switchover with a short time limit does not wait longer for clients than for everything else. */
int64_t poolers_pause_ms(const struct poolers *poolers)
{
    const struct operation *operation = &manager_snapshot(poolers->manager).cluster->operation;
    uint32_t limit_ms = operation->kind == OPERATION_NONE ? RESTART_PAUSE_MS : operation->timeout_ms / 4;
    uint32_t wanted_ms = poolers->settings->pgbouncer_pause_timeout;

    return wanted_ms < limit_ms ? wanted_ms : limit_ms;
}

/* A server that opens to clients has done so when ACT_CONFIGURE has ended. */
static bool poolers_can_serve(const struct manager *manager, int64_t now_us)
{
    return manager_serves_writes(manager, now_us) && !status_refuses_clients(manager) &&
           !node_acts(manager_snapshot(manager).node, ACT_CONFIGURE);
}

static bool poolers_logins_fail(const struct manager *manager, int64_t now_us)
{
    const struct node_view *node = manager_snapshot(manager).node;

    return node->pg.state != PG_PRIMARY ||
           (!manager_serves_writes(manager, now_us) && now_us - node->lease.end_us >= SHORT_GAP_US);
}

static const char *poolers_primary(const struct poolers *poolers)
{
    const struct member *member = cluster_member(manager_snapshot(poolers->manager).cluster, poolers->role.primary);

    return member ? member->conninfo : "";
}

static void poolers_begin_task(struct poolers_entry *entry, enum pooler_task task, int64_t now_us)
{
    const struct poolers *poolers = entry->owner;

    if (task == POOLER_REST)
        return;
    pooler_observe_begin(&entry->memory, &poolers->role, task, now_us);
    entry->begun_us = now_us;
    entry->primary = poolers->role.primary;
    if (task == POOLER_CONNECT)
        pgbouncer_connect(entry->bouncer);
    else if (task == POOLER_CHECK)
        pgbouncer_check(entry->bouncer);
    else if (task == POOLER_PAUSE)
        pgbouncer_pause(entry->bouncer, poolers_pause_ms(poolers));
    else if (task == POOLER_RESTORE)
        pgbouncer_restore(entry->bouncer);
    else if (task == POOLER_RESUME)
        pgbouncer_resume(entry->bouncer, pooler_mark_is_stale(&entry->memory, now_us));
    else
        pgbouncer_lead(entry->bouncer, poolers->role.config, poolers_primary(poolers));
}

/* Clients have no way in if no PgBouncer lets them through. During a planned stop, that is meant. */
static void poolers_tell_problem(struct poolers *poolers)
{
    bool shut = poolers->role.own && poolers->count > 0;
    char told[TEXT_SIZE] = "";

    for (uint32_t i = 0; i < poolers->count; i++) {
        const struct poolers_entry *entry = &poolers->entries[i];
        const char *blocked = poolers->role.own && entry->blocked ? entry->blocked : "";
        shut = shut && blocked[0];
        if (!told[0] && (entry->problem[0] || blocked[0]))
            (void)text_print(told, TEXT_SIZE, "PgBouncer %s: %s%s%s",
                             entry->bouncer ? pgbouncer_name(entry->bouncer) : "(setting pgbouncer)", blocked,
                             blocked[0] && entry->problem[0] ? ". " : "", entry->problem);
    }
    manager_problem(poolers->manager, SOURCE_POOLER, told);
    manager_hindrance(poolers->manager, HINDRANCE_POOLER, shut ? told : "");
}

bool poolers_turn(struct poolers *poolers, uint64_t pause_for, int64_t now_us)
{
    struct manager *manager = poolers->manager;
    bool ready = true;

    poolers_take_setting(poolers);
    if (poolers->count == 0) {
        poolers_tell_problem(poolers);
        return true;
    }
    if (cluster_demotes(manager_snapshot(manager).cluster)) /* no primary would follow to end the pause */
        pause_for = 0;
    pooler_find_role(manager_snapshot(manager).cluster, manager_snapshot(manager).node->node_id, pause_for,
                     poolers_can_serve(manager, now_us), poolers->settings->pgbouncer_config, &poolers->role);
    for (uint32_t i = 0; i < poolers->count; i++) {
        struct poolers_entry *entry = &poolers->entries[i];
        if (!entry->bouncer)
            continue;
        if (entry->memory.connected && pgbouncer_is_lost(entry->bouncer))
            pooler_observe_loss(&entry->memory);
        if (poolers_logins_fail(manager, now_us))
            pooler_observe_outage(&entry->memory);
        poolers_begin_task(entry, pooler_decide(&entry->memory, &poolers->role, now_us), now_us);
        ready = ready && pooler_is_ready(&entry->memory, &poolers->role);
    }
    poolers_tell_problem(poolers);
    return pause_for == 0 || ready;
}

struct poolers *poolers_new(uv_loop_t *loop, const struct settings *settings, struct manager *manager,
                            struct crank *crank)
{
    struct poolers *poolers = memory_new(sizeof *poolers);

    poolers->loop = loop;
    poolers->settings = settings;
    poolers->manager = manager;
    poolers->crank = crank;
    return poolers;
}

void poolers_close(struct poolers *poolers)
{
    if (poolers)
        poolers_close_all(poolers);
    free(poolers);
}
