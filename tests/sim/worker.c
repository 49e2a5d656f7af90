/* worker.c - see worker.h. */
#include "world.h"

#define DONE (-1) /* results of a step besides "again after this time" */
#define FAILED (-2)
#define RETRY_US (250 * MS)
#define PATIENCE_US (30 * SEC) /* for the source of a parcel */
#define UPGRADE_SEGMENT_BYTES (16U << 20)
#define UPGRADE_WAL_BYTES 228 /* pg_upgrade starts and stops the old server */

static int64_t worker_fail(struct host *host, const char *text)
{
    host->worker.result.code = -ERR_REFUSED;
    (void)text_copy(host->worker.result.text, sizeof host->worker.result.text, text);
    return FAILED;
}

static int64_t worker_takes(struct host *host, int64_t up_to_us)
{
    host->worker.step++;
    return world_chance(host->world, up_to_us / 10, world_permille(host->world, 30) ? 6 * up_to_us : up_to_us);
}

static bool worker_has_data(const struct host *host)
{
    const struct server *server = &host->server;

    return server->present && !server->incomplete && server->wal.branch >= 0 && server->system != SYSTEM_OTHER;
}

/* -- SWITCH ------------------------------------------------------------------------------------------------------- */

static void switch_set_aside(struct host *host)
{
    struct worker *worker = &host->worker;
    struct server *server = &host->server;

    worker->old = worker_has_data(host) ? server->wal : (struct wal){ 0 };
    worker->old_starts =
        worker->has_data && worker->order.wish.kind == CHANGE_UPGRADE && host->world->plant == PLANT_CONTROL_STAYS;
    if (host->world->plant == PLANT_OLD_DATA_STAYS && worker->has_data && worker->order.wish.kind == CHANGE_RESTORE &&
        worker_has_data(host))
        worker->candidate.content = (struct content){ server->system, server->major, server->wal };
    server->present = server->incomplete = server->conf_present = false;
    server->lent = LENT_NO;
    server->wal.branch = -1;
    host->directory.no = 0;
}

static void switch_take_slots(struct server *server, char *slots)
{
    server->slot_count = 0;
    for (const char *slot; slots && slots[0] && (slot = strsep(&slots, ","));)
        (void)text_copy(server->slots[server->slot_count++], NAME_SIZE, slot);
}

/* Any task completes a switch that was cut off. */
static void switch_go_on(struct host *host)
{
    struct worker *worker = &host->worker;
    struct server *server = &host->server;
    const struct content *content = &worker->candidate.content;

    if (!worker->switching)
        return;
    worker->switching = false;
    worker->switched = true;
    if (worker->has_data) {
        server->present = server->clean = server->signal = true;
        server->was_primary = server->by_hand = server->wal_gone = server->needs_clone = server->end_read = false;
        server->system = content->system;
        server->major = content->major;
        server->wal = content->wal;
        server->torn = (struct torn){ 0 };
        server->checkpoint = server->replayed = content->wal.end;
        server->control_timeline = wal_timeline(host->world, content->wal);
        server->needs = (struct wal){ 0 };
        server->oldest = server->added_from = 0;
        server->delayed_until_us = 0;
        memset(server->histories, 0, sizeof server->histories);
        for (int32_t at = content->wal.branch; at >= 0; at = host->world->branches[at].parent)
            histories_add(server, host->world->branches[at].timeline);
        switch_take_slots(server, worker->candidate.slots);
        logical_switch(host, worker->candidate.logical_slots, worker->candidate.is_original);
        server_write_conf(host, &(struct pg_conf){ 0 });
        host->directory = worker->directory;
        check_directory(host, host->directory);
    }
    worker->candidate = (struct candidate){ 0 };
}

static void worker_discard(struct host *host)
{
    if (host->server.lent != LENT_NO && host->world->plant != PLANT_NO_UNDO) {
        server_kill(host, false);
        host->server.lent = LENT_NO;
        server_place_signal(host);
    }
    host->worker.candidate = (struct candidate){ 0 };
}

static int64_t task_switch(struct host *host)
{
    struct worker *worker = &host->worker;
    const struct work_order *order = &worker->order;

    if (worker->made == order->made.id) {
        bool has_data = worker->has_data && host->server.present;
        worker->result.has_candidate = has_data && directory_is(host->directory, order->directory);
        /* A mount has covered the candidate, and a forced promotion may have given up the other copies since. */
        if (has_data && !worker->result.has_candidate)
            changes_note_mount(host->world);
        return DONE;
    }
    if (server_runs(&host->server) || host->server.orphans)
        return worker_fail(host, "PostgreSQL still runs");
    worker->has_data = worker->candidate.made == order->made.id && order->directory.no != 0;
    if (worker->has_data)
        check_switched(host);
    else
        worker_discard(host);
    worker->made = order->made.id;
    worker->parcel = worker->has_data && order->wish.kind == CHANGE_UPGRADE && !order->none_late ? order->made.id : 0;
    worker->directory = order->directory;
    worker->switching = worker->switched = true;
    switch_set_aside(host);
    return worker_takes(host, 40 * MS);
}

/* -- the candidate ------------------------------------------------------------------------------------------------ */

static void candidate_clear(struct host *host)
{
    struct worker *worker = &host->worker;

    if (worker->candidate.change != worker->order.change)
        worker_discard(host);
    worker->candidate = (struct candidate){ .change = worker->order.change };
}

/* Two steps: it is written, and it is synced. */
static int64_t candidate_complete(struct host *host, uint64_t made)
{
    struct worker *worker = &host->worker;
    struct candidate *candidate = &worker->candidate;

    if (candidate->made != 0) {
        candidate->synced = host->world->plant != PLANT_BUILT_UNSYNCED;
        return DONE;
    }
    candidate->made = made;
    candidate->content = change_image(host->world, made)->content;
    candidate->logical_slots = host->world->changes.made == made ? 0 : change_image(host->world, made)->logical_slots;
    memcpy(candidate->slots, worker->order.slots, sizeof candidate->slots);
    if (host->world->plant == PLANT_WAL_NOT_CUT && worker->order.wish.kind == CHANGE_RESTORE &&
        host->world->branches[candidate->content.wal.branch].acked > candidate->content.wal.end)
        candidate->content.wal.end = host->world->branches[candidate->content.wal.branch].acked;
    return worker_takes(host, 200 * MS);
}

static int64_t candidate_freeze(struct host *host, const struct image *image)
{
    struct world *world = host->world;
    const struct content *content = &image->content;

    if (world->changes.image_count == IMAGES_MAX)
        return worker_fail(host, "too many tries");
    world->changes.images[world->changes.image_count++] = *image;
    host->worker.result.made = (struct made){
        .id = world->changes.image_count,
        .system_identifier = content->system,
        .major = content->major,
        .base = { { wal_timeline(world, content->wal) }, { content->wal.end } },
    };
    host->worker.candidate.is_original = true;
    return candidate_complete(host, world->changes.image_count);
}

static int64_t task_fetch(struct host *host)
{
    struct worker *worker = &host->worker;

    if (worker->step == 0) {
        candidate_clear(host);
        return worker_takes(host, 2 * SEC);
    }
    worker->candidate.content = change_point(host->world, &worker->order.wish);
    return DONE;
}

static int64_t task_make_restore(struct host *host)
{
    struct worker *worker = &host->worker;

    if (worker->candidate.change != worker->order.change || worker->candidate.content.system == 0)
        return worker_fail(host, "the copy is gone");
    if (worker->step == 0) {
        worker->candidate.made = 0;
        worker->candidate.synced = false;
        return worker_takes(host, 500 * MS);
    }
    if (worker->step == 1)
        return candidate_freeze(host, &(struct image){ .kind = CHANGE_RESTORE, .content = worker->candidate.content });
    return candidate_complete(host, 0);
}

/* pg_upgrade's start of the old server writes WAL beyond the seal, which no standby has. */
static void make_lend_directory(struct host *host)
{
    struct server *server = &host->server;

    server->lent = LENT_RUNS;
    server->signal = false;
    server->clean = server->was_primary = true;
    server->wal.branch =
        wal_branch(host->world, wal_timeline(host->world, server->wal), server->wal.branch, server->wal.end);
    host->world->branches[server->wal.branch].host = host->index;
    server->wal.end += UPGRADE_WAL_BYTES;
    server->checkpoint = server->replayed = server->wal.end;
}

static int64_t task_make_upgrade(struct host *host)
{
    struct world *world = host->world;
    struct worker *worker = &host->worker;
    struct server *server = &host->server;

    if (worker->step == 0) {
        worker_discard(host);
        candidate_clear(host);
        if (!worker_has_data(host) || server_runs(server) || server->orphans)
            return worker_fail(host, "the old data is gone, or its server runs");
        make_lend_directory(host);
        return worker_takes(host, 1500 * MS);
    }
    if (worker->step == 1) {
        server->lent = LENT_RENAMED;
        return worker_takes(host, 300 * MS);
    }
    if (worker->step > 2)
        return candidate_complete(host, 0);
    struct image image = { .kind = CHANGE_UPGRADE, .sealed = { server->wal.branch, worker->order.seal.lsn.at } };
    while (world->branches[image.sealed.branch].fork >= image.sealed.end)
        image.sealed.branch = world->branches[image.sealed.branch].parent;
    image.content = (struct content){ SYSTEM_OTHER + 1 + world->branch_count, worker->order.wish.major, { 0 } };
    image.content.wal.end = (server->wal.end / UPGRADE_SEGMENT_BYTES + 2) * UPGRADE_SEGMENT_BYTES + UPGRADE_WAL_BYTES;
    image.content.wal.branch = wal_branch(world, 1, -1, 0);
    image.logical_slots = logical_find_drained(host, image.sealed.end);
    worker->candidate.linked = server->wal;
    return candidate_freeze(host, &image);
}

static bool build_is_at_seal(const struct host *host)
{
    const struct server *server = &host->server;
    const struct wal_point *seal = &host->worker.order.seal;

    if (!worker_has_data(host) || server_runs(server) || server->orphans)
        return false;
    return host->world->plant == PLANT_LAGGING_BUILDS ||
           (server->clean && !server->was_primary && server->checkpoint == seal->lsn.at &&
            wal_timeline(host->world, server->wal) == seal->timeline.no);
}

static int64_t build_fetch_parcel(struct host *host)
{
    struct world *world = host->world;
    struct worker *worker = &host->worker;
    const struct host *source = world_host(world, worker->order.source);
    uint64_t id = worker->order.made.id;

    if (source && source != host && source->daemon_up && !host_frozen(source) &&
        net_open(world, host->index, source->index, TRAFFIC_PEER) &&
        net_open(world, source->index, host->index, TRAFFIC_PEER))
        return source->worker.candidate.made == id || source->worker.parcel == id
                   ? worker_takes(host, 500 * MS)
                   : worker_fail(host, "the source does not have these files any more");
    return world->now_us - worker->since_us < PATIENCE_US ? RETRY_US : worker_fail(host, "no source answers");
}

static int64_t task_build(struct host *host)
{
    struct worker *worker = &host->worker;
    bool upgrade = worker->order.wish.kind == CHANGE_UPGRADE;

    if (worker->step == 0) {
        if (upgrade && !build_is_at_seal(host))
            return worker_fail(host, "the old server has not stopped cleanly at the seal");
        candidate_clear(host);
        return host->world->plant == PLANT_BUILT_UNSEEN ? DONE : worker_takes(host, 20 * MS);
    }
    if (worker->step <= 2)
        return build_fetch_parcel(host);
    if (upgrade && worker->step == 3) {
        worker->candidate.linked = (struct wal){ host->server.wal.branch, host->server.checkpoint };
        check_linked(host);
    }
    return candidate_complete(host, worker->order.made.id);
}

/* -- the process -------------------------------------------------------------------------------------------------- */

static int64_t worker_next_step(struct host *host)
{
    struct worker *worker = &host->worker;
    enum work_task task = worker->order.task;

    switch_go_on(host);
    if (task == WORK_FETCH)
        return task_fetch(host);
    if (task == WORK_MAKE)
        return worker->order.wish.kind == CHANGE_UPGRADE ? task_make_upgrade(host) : task_make_restore(host);
    if (task == WORK_BUILD)
        return task_build(host);
    if (task == WORK_SWITCH)
        return task_switch(host);
    if (worker->step == 0)
        return worker_takes(host, task == WORK_DISCARD ? 100 * MS : 500 * MS);
    if (task == WORK_CHECK) {
        candidate_clear(host);
        worker->result.pause_ms = 1000;
    } else if (task == WORK_DISCARD) {
        worker_discard(host);
    } else if (task == WORK_FINISH || (task == WORK_SETTLE && host->world->plant == PLANT_EARLY_FINISH)) {
        worker->old = (struct wal){ 0 };
        worker->old_starts = false;
        worker->parcel = 0;
    }
    bool needs_server = task == WORK_CHECK || task == WORK_CHORES;
    return needs_server && !server_runs(&host->server) ? worker_fail(host, "the server does not run") : DONE;
}

/* pg_upgrade may leave the old server running. No client reaches it. */
static void worker_end_process(struct host *host)
{
    host->worker.running = false;
    if (host->server.lent != LENT_RUNS || server_runs(&host->server) || !world_permille(host->world, 500))
        return;
    server_start(host, true);
    host->server.by_hand = true;
}

static void worker_end(struct host *host)
{
    struct worker *worker = &host->worker;

    worker_end_process(host);
    if (worker->order.task != WORK_SWITCH || worker->result.code != 0 || !worker->switched) {
        world_put(host, AT_WORKED, world_chance(host->world, 100, 2 * MS), 0, 0);
        return;
    }
    host_daemon_crash(host);
    world_put(host, AT_DAEMON, world_chance(host->world, 10 * MS, 100 * MS), 0, 0);
}

void worker_begin(void *ctx, const struct work_order *order, bool owns)
{
    struct host *host = ctx;
    struct worker *worker = &host->worker;

    assert(!worker->running && host->data);
    worker->running = true;
    worker->owns = owns;
    worker->canceled = false;
    worker->serial = ++host->world->serials;
    worker->step = 0;
    worker->since_us = host->world->now_us;
    worker->order = *order;
    worker->result = (struct work_result){ 0 };
    check_work(host);
    fault_strike(host);
    world_put(host, AT_WORK, world_chance(host->world, 2 * MS, 10 * MS), worker->serial, 0);
}

void worker_cancel(void *ctx)
{
    struct host *host = ctx;

    host->worker.canceled = true;
    world_put(host, AT_WORK, world_chance(host->world, 500, 5 * MS), host->worker.serial, 0);
}

void worker_step(struct host *host, const struct moment *moment)
{
    struct world *world = host->world;
    struct worker *worker = &host->worker;

    if (!worker->running || moment->a != worker->serial)
        return;
    bool fails = !world->healed && world_permille(world, world->now_us < world->failing_until_us ? 150 : 5);
    int64_t after_us =
        worker->canceled || fails ? worker_fail(host, fails ? "simulated failure" : "killed") : worker_next_step(host);
    if (after_us < 0)
        worker_end(host);
    else
        world_put(host, AT_WORK, after_us, worker->serial, 0);
}

void worker_abandon(struct host *host)
{
    if (host->worker.running)
        worker_end_process(host);
    host->worker.owns = host->worker.switched = false;
}

void worker_lose_power(struct host *host)
{
    struct worker *worker = &host->worker;

    if (!worker->candidate.synced)
        worker->candidate.made = 0;
}

void worker_lose_data(struct host *host)
{
    struct server *server = &host->server;

    assert(!host->daemon_up && !server_runs(server));
    server->present = server->conf_present = false;
    server->wal.branch = -1;
    server->lent = LENT_NO;
    host->directory.no = 0;
    host->worker = (struct worker){ 0 };
    check_forget_host(host);
}
