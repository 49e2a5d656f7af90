/*
 * act.c - what the adapter does to the fake PostgreSQL: one action at a time, in steps. Any step may be the last one
 * (deadline, cancel, crash). The server continues what was begun in it where it would with pg_ctl.
 */
#include "reinit.h"
#include "world.h"

#define POLL_US (8 * MS)
#define RECEIVE_US (20 * SEC)
#define DONE (-1) /* results of a step besides "again after this time" */
#define FAILED (-2)

static int64_t act_fail(struct host *host, int code, const char *text)
{
    host->act.result.code = -code;
    (void)text_copy(host->act.result.text, sizeof host->act.result.text, text);
    return FAILED;
}

static int64_t act_work_time(struct host *host, int64_t from_us, int64_t to_us)
{
    bool slow = world_permille(host->world, 30);

    return world_chance(host->world, from_us, slow ? 8 * to_us : to_us);
}

static bool act_directory_usable(const struct host *host)
{
    const struct server *server = &host->server;

    return host->world->plant == PLANT_START_UNFINISHED ||
           (server->present && !server->incomplete && server->wal.branch >= 0);
}

/* The settings of a server that has started are confirmed over a new connection. */
static int64_t await_login(struct host *host)
{
    struct act_fake *act = &host->act;
    int64_t until_us = host->world->now_us + act->action.confirm_us;

    if (!server_mute(host))
        return DONE;
    if (act->step == 1 && act->action.confirm_us > 0 && until_us < act->deadline_us)
        act->deadline_us = until_us;
    act->step = 2;
    return POLL_US;
}

/* Removes the placeholders of an earlier promotion that did not come about: history_clean(). */
static void start_clean_histories(struct host *host)
{
    struct server *server = &host->server;
    uint32_t own = wal_timeline(host->world, server->wal);
    uint32_t newest = own;

    while (histories_has(server, newest + 1))
        newest++;
    for (; newest > own && !host->world->check.timeline_used[newest]; newest--)
        server->histories[newest / 64] &= ~(UINT64_C(1) << (newest % 64));
}

static int64_t step_start(struct host *host, bool as_primary)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;

    if (act->step == 0) {
        check_own_files(host);
        if (!act_directory_usable(host))
            return act_fail(host, ERR_CORRUPT, "no usable data directory");
        if (server_runs(server) || server->orphans)
            return act_fail(host, ERR_REFUSED, "a server runs already");
        if (!as_primary && !server->signal && server->was_primary && act->action.seen.no != 0 &&
            wal_timeline(host->world, server->wal) > act->action.seen.no) {
            server->signal = true;
            act->result.taken.no = wal_timeline(host->world, server->wal);
            return act_fail(host, ERR_REFUSED, "somebody has promoted the server meanwhile");
        }
        if (act->action.cut_wal && server->needs.end != 0 && server->wal.end > server->needs.end)
            server->wal.end = server->needs.end;
        if (act->action.torn_at.at != 0 && !torn_drop(host, act->action.torn_at.at))
            return act_fail(host, ERR_REFUSED, "the server has run since the end of its WAL was read");
        if (server->system == SYSTEM_OTHER)
            check_fail(host->world, "G7", "n%u starts another system's server", host->index + 1);
        if (!volumes_allow_start(host))
            return act_fail(host, ERR_REFUSED, "a volume is missing, or the data has no identity of its own");
        start_clean_histories(host);
        logical_order(host, &act->action.slot_plan);
        server_write_conf(host, &act->action.conf);
        server->signal = !as_primary;
        check_start(host, as_primary);
        server_start(host, as_primary);
        module_load(host);
        act->step = 1;
        return POLL_US;
    }
    if (server->state == (as_primary ? SERVER_PRIMARY : SERVER_STANDBY))
        return await_login(host);
    return server->state == SERVER_STARTING ? POLL_US : act_fail(host, ERR_COMMAND, "the server did not start");
}

static int64_t step_stop(struct host *host)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;
    bool kill = act->action.kind == ACT_KILL;

    if (act->step == 0) {
        act->from_known = server->state == SERVER_PRIMARY || server->state == SERVER_STANDBY;
        if (!kill && act->from_known)
            server_stop_fast(host);
        act->until_us = host->world->now_us + (kill || !act->from_known ? 0 : act->action.stop_fast_us);
        act->step = 1;
        return act_work_time(host, 2 * MS, 20 * MS);
    }
    if (server_runs(server) || server->orphans) {
        /* A server that does not stop is one that another program has started since. */
        if (host->world->now_us < act->until_us && server->state == SERVER_STOPPING)
            return POLL_US;
        server_kill(host, false);
        return act_work_time(host, 2 * MS, 20 * MS);
    }
    act->result.clean = server->clean;
    act->result.end.at = server->clean ? server->wal.end : 0;
    if (!act->action.read_end || (act->action.hands_over && server->clean))
        return DONE;
    act->result.read_wal = true;
    if (!act_directory_usable(host))
        return act_fail(host, ERR_REFUSED, "the data directory is not consistent");
    if (act->step == 1) {
        act->step = 2;
        return act_work_time(host, 5 * MS, 100 * MS);
    }
    server->end_read = true;
    return DONE;
}

/* A session can show that the settings are in force. */
static bool server_answers(const struct host *host)
{
    return host->world->now_us >= host->server.hung_until_us && !server_mute(host);
}

/* Writes the settings, reloads them, and checks them over a new connection. */
static int64_t step_configure(struct host *host)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;

    if (!server->present)
        return act_fail(host, ERR_NOT_FOUND, "no data directory");
    if (act->step == 0) {
        act->step = 1;
        return act_work_time(host, MS, 6 * MS);
    }
    if (act->step == 1) {
        server_write_conf(host, &act->action.conf);
        if (act->action.kind == ACT_ADOPT)
            server_place_signal(host);
        act->step = 2;
        return server_runs(server) ? act_work_time(host, MS, 3 * MS) : DONE;
    }
    if (act->step == 2) {
        server_load(host);
        act->step = 3;
        return act_work_time(host, 5 * MS, 25 * MS);
    }
    return server->state == SERVER_STARTING || !server_answers(host) ? 50 * MS : DONE;
}

static int64_t step_detach(struct host *host)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;

    if (act->step < 3) {
        int64_t after_us = step_configure(host);
        if (after_us != DONE || !server_runs(server))
            return after_us;
    }
    if (act->step == 3) {
        if (host->world->plant == PLANT_NO_DETACH)
            return DONE;
        stream_end_receiver(host); /* SIGTERM to it */
        act->step = 4;
        return act_work_time(host, MS, 10 * MS);
    }
    if (server->receiver.running) {
        act->step = 3;
        return POLL_US;
    }
    return server_answers(host) ? DONE : 50 * MS;
}

/* Another server's history has the reserved number: in pg_wal, or now and then that of a restored copy in the archive.
 */
static bool act_finds_taken(const struct host *host)
{
    uint32_t timeline = host->act.action.timeline.no;

    return histories_has(&host->server, timeline) ||
           profile_has(host->world, FAMILY_COPIES, (host->world->seed + timeline) % 11 == 0);
}

static int64_t step_promote(struct host *host)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;
    struct world *world = host->world;

    if (act->step == 0 && act->action.stopped) {
        if (server_runs(server))
            return act_fail(host, ERR_REFUSED, "a server runs already");
        int64_t after_us = step_start(host, false);
        act->step = 0;
        act->action.stopped = false;
        return after_us;
    }
    if (act->step == 0) {
        if (server->state == SERVER_STARTING)
            return POLL_US;
        if (server->state != SERVER_STANDBY)
            return act_fail(host, ERR_PROMOTE, "not a running standby");
        if (world->now_us < server->hung_until_us)
            return 50 * MS;
        check_promote(host, &act->action);
        if (act_finds_taken(host)) {
            act->result.taken = act->action.timeline;
            return DONE;
        }
        if (histories_has(server, act->action.timeline.no))
            return act_fail(host, ERR_REFUSED, "the timeline exists already"); /* as history_reserve() does */
        int64_t tail_us = tail_take(host);
        damage_reveal(host);
        if (server->wal.end < act->action.position.at)
            return act_fail(host, ERR_PROMOTE, "replay ends before the elected position");
        bool may_bridge = server->wal.end < act->action.bridge_below.at;
        world->archives.unbridged = world->archives.unbridged || !may_bridge;
        server->bridged =
            may_bridge && world->plant != PLANT_NO_BRIDGE &&
            history_may_bridge((struct timeline){ wal_timeline(world, server->wal) }, act->action.timeline);
        for (uint32_t timeline = 2; timeline < act->action.timeline.no; timeline++)
            if (world->plant != PLANT_NO_PLACEHOLDERS)
                histories_add(server, timeline);
        server_load(host);
        act->step = 1;
        return tail_us + act_work_time(host, MS, 5 * MS);
    }
    if (act->step == 1) {
        if (server->state != SERVER_STANDBY)
            return act_fail(host, ERR_PROMOTE, "the server is gone");
        volumes_check_promotion(host);
        server_promote(host, false);
        act->step = 2;
        return POLL_US;
    }
    if (server->state == SERVER_STANDBY)
        return POLL_US;
    if (server->state != SERVER_PRIMARY)
        return act_fail(host, ERR_PROMOTE, "the server ended in the middle");
    if (world->plant != PLANT_NO_PLACEHOLDERS && wal_timeline(world, server->wal) != act->action.timeline.no) {
        server_kill(host, false);
        return act_fail(host, ERR_PROMOTE, "another timeline than the reserved one");
    }
    return DONE;
}

static struct host *source_of(struct host *host)
{
    struct host *outside = world_host(host->world, UPSTREAM_SOURCE);

    if (outside && strcmp(outside->conninfo, host->act.action.source_conninfo) == 0)
        return outside;
    for (uint32_t i = 0; i < host->world->profile.data; i++)
        if (strcmp(host->world->hosts[i].conninfo, host->act.action.source_conninfo) == 0)
            return &host->world->hosts[i];
    return NULL;
}

static bool source_answers(struct host *host, const struct host *source)
{
    return source && source != host && source->up && !host_frozen(source) &&
           (source->server.state == SERVER_PRIMARY || source->server.state == SERVER_STANDBY) &&
           net_open(host->world, host->index, source->index, TRAFFIC_WAL) &&
           net_open(host->world, source->index, host->index, TRAFFIC_WAL) &&
           server_listening(source) == LISTENING_YES && host->world->now_us >= source->server.hung_until_us &&
           source->server.system != SYSTEM_OTHER;
}

/* By their control files both servers are on one timeline, so pg_rewind does nothing. */
static bool rewinds_in_vain(const struct host *host, const struct host *source)
{
    struct world *world = host->world;
    uint32_t own = wal_timeline(world, host->server.wal), other = wal_timeline(world, source->server.wal);

    if (server_needs_wal(host) || host->act.action.twin != TWIN_NO)
        return false;
    if (own == other)
        return wal_visible_fork(world, host->server.wal, source->server.wal) == UINT64_MAX;
    return own == source->server.control_timeline && source->server.state == SERVER_PRIMARY;
}

/* A standby has WAL that the primary lacks, and has applied none of it. */
static bool act_cut_wal(struct host *host)
{
    struct server *server = &host->server;
    uint64_t fork = host->act.action.fork.at;

    if (host->act.action.kind != ACT_REWIND || server->was_primary || !server->clean || server_needs_wal(host) ||
        host->act.action.twin != TWIN_NO || fork == 0 || server->replayed > fork || server->wal.end < fork)
        return false;
    check_source_copy(host);
    server->wal.end = fork;
    server->torn = (struct torn){ 0 };
    while (host->world->branches[server->wal.branch].parent >= 0 &&
           host->world->branches[server->wal.branch].fork >= fork)
        server->wal.branch = host->world->branches[server->wal.branch].parent;
    server->end_read = false;
    server->added_from = 0;
    check_data_lost(host);
    server_write_conf(host, &host->act.action.conf);
    return true;
}

/* The data directory becomes a copy of the source's present one. */
static void take_source(struct host *host, const struct host *source)
{
    struct server *server = &host->server;

    server->present = true;
    server->end_read = false;
    server->closed = source->server.closed;
    server->closed_database = source->server.closed_database;
    server->closed_until_us = source->server.closed_until_us;
    server->system = source->server.system;
    server->major = source->server.major;
    server->incomplete = false;
    server->wal = source->server.wal;
    server->torn = (struct torn){ 0 };
    server->needs = (struct wal){ 0 };
    server->added_from = 0;
    server->wal_gone = false;
    server->oldest = 0;
    if (host->act.action.kind == ACT_REWIND && world_permille(host->world, 500)) {
        server->needs = server->wal; /* some pages were copied after the last of the WAL */
        server->wal.end -= (uint64_t)world_chance(host->world, 1, 2000);
    }
    server->checkpoint = server->replayed = server->wal.end;
    server->clean = true;
    server->was_primary = false;
    server->signal = true;
    memcpy(server->histories, source->server.histories, sizeof server->histories);
    if (host->act.action.kind != ACT_REWIND) { /* pg_basebackup fetches only the history of its own timeline */
        memset(server->histories, 0, sizeof server->histories);
        histories_add(server, wal_timeline(host->world, server->wal));
    }
    server->slot_count = 0;
    logical_clear(host);
}

static int64_t step_copy(struct host *host)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;
    struct host *source = source_of(host);
    bool rewind = act->action.kind == ACT_REWIND;

    if (server_runs(server) || server->orphans)
        return act_fail(host, ERR_REFUSED, "the server runs");
    check_own_files(host);
    if (act->step == 0 && act_directory_usable(host) && act_cut_wal(host))
        return DONE;
    if (!source_answers(host, source))
        return act_fail(host, ERR_DB_CONN, "the source cannot be reached");
    if (act->step == 0) {
        if (rewind && server->system != source->server.system)
            return act_fail(host, ERR_REJOIN, "source and target are of different systems");
        bool again = rewind && server_can_rewind_again(host);
        if (rewind && !again && !act_directory_usable(host))
            return act_fail(host, ERR_CORRUPT, "nothing to rewind");
        if (rewind && (world_permille(host->world, 80) || host->world->plant == PLANT_ENDLESS_REWIND))
            return act_fail(host, ERR_REJOIN, "could not find previous WAL record");
        if (rewind && !again && rewinds_in_vain(host, source)) {
            server->clean = true; /* shut down in recovery */
            server->was_primary = false;
            act->action.conf.upstream = 0;
            act->result.unchanged = host->world->plant != PLANT_NO_CHECKPOINT;
            server_write_conf(host, &act->action.conf);
            return DONE; /* "no rewind required" */
        }
        if (!tables_permit(host, source))
            return act_fail(host, ERR_REFUSED, "it has the only copy of a table");
        act->step = 1;
        return act_work_time(host, 20 * MS, 100 * MS); /* the tail is saved */
    }
    if (act->step == 1) {
        reinit_check_clone(host);
        tables_give_up(host);
        check_source_copy(host);
        server->incomplete = true;
        server->by_rewind = rewind;
        server->end_read = false;
        server->wal.branch = -1;
        server->present = true;
        check_data_lost(host);
        act->step = 2;
        return rewind ? act_work_time(host, 100 * MS, 700 * MS) : act_work_time(host, 300 * MS, 1500 * MS);
    }
    if (source->server.state != SERVER_PRIMARY && rewind)
        return act_fail(host, ERR_REJOIN, "the source is no primary any more");
    take_source(host, source);
    tables_take(host, source);
    rejoin_note_copy(host);
    if (!rewind)
        volumes_note_clone(host);
    disk_copy(host, source, rewind);
    server_write_conf(host, &act->action.conf);
    return DONE;
}

static int64_t step_remove_old(struct host *host)
{
    if (host->act.step++ > 0)
        return DONE;
    if (!tables_permit(host, NULL))
        return act_fail(host, ERR_REFUSED, "it has the only copy of a table");
    tables_give_up(host);
    return act_work_time(host, 20 * MS, 2 * SEC);
}

static int64_t step_slots(struct host *host)
{
    struct act_fake *act = &host->act;
    struct server *server = &host->server;

    if (server->state != SERVER_PRIMARY && server->state != SERVER_STANDBY)
        return act_fail(host, ERR_DB_CONN, "the server does not run");
    if (host->world->plant == PLANT_FORMER_PASSES)
        server->slot_count = server->slot_count < 8 ? server->slot_count : 8;
    else
        slots_end_former(host);
    for (uint32_t i = 0; i < act->action.slot_count && server->slot_count < MEMBERS_MAX; i++)
        (void)text_copy(server->slots[server->slot_count++], NAME_SIZE, act->action.slots[i]);
    disk_order_slots(host, &act->action);
    logical_order(host, &act->action.slot_plan);
    return DONE;
}

static int64_t step_checkpoint(struct host *host)
{
    struct server *server = &host->server;

    if (host->act.step == 0) {
        host->act.step = 1;
        return act_work_time(host, 10 * MS, 200 * MS);
    }
    if (server->state != SERVER_PRIMARY && server->state != SERVER_STANDBY)
        return act_fail(host, ERR_DB_CONN, "the server does not run");
    server->checkpoint = server->replayed;
    if (host->world->plant != PLANT_NO_CHECKPOINT)
        server->control_timeline = wal_timeline(host->world, server->wal);
    if (server->state == SERVER_PRIMARY)
        world_put(host, AT_DEFINED, 0, server->run, 0);
    return DONE;
}

/* pg_receivewal, for a while. act_finish() ends it. */
static int64_t step_receive(struct host *host)
{
    struct act_fake *act = &host->act;

    if (act->step == 0) {
        act->until_us = host->world->now_us + RECEIVE_US;
        act->step = 1;
        return stream_begin_beside(host) ? POLL_US : act_fail(host, ERR_COMMAND, "could not connect");
    }
    if (!host->server.receiver.running)
        return act_fail(host, ERR_COMMAND, "lost the connection");
    return host->world->now_us < act->until_us ? POLL_US : DONE;
}

static int64_t act_next_step(struct host *host)
{
    switch (host->act.action.kind) {
    case ACT_START_STANDBY:
        disk_start(host, &host->act.action);
        return step_start(host, false);
    case ACT_START_PRIMARY:
        return step_start(host, true);
    case ACT_STOP:
    case ACT_KILL:
        return step_stop(host);
    case ACT_ADOPT:
    case ACT_CONFIGURE:
        return step_configure(host);
    case ACT_DETACH:
        return step_detach(host);
    case ACT_PROMOTE:
        return step_promote(host);
    case ACT_REWIND:
    case ACT_CLONE:
        return step_copy(host);
    case ACT_CHECK_CLONE:
        if (!source_answers(host, source_of(host)))
            return act_fail(host, ERR_DB_CONN, "the source cannot be reached");
        return !host->world->story && world_permille(host->world, 100) ? act_fail(host, ERR_NO_SPACE, "no room") : DONE;
    case ACT_TAKE_BACK:
        return act_fail(host, ERR_NOT_FOUND, "a simulated clone keeps no old data");
    case ACT_REMOVE_OLD:
        return step_remove_old(host);
    case ACT_SLOTS:
        return step_slots(host);
    case ACT_CHECKPOINT:
        return step_checkpoint(host);
    case ACT_RECEIVE:
        return step_receive(host);
    case ACT_NONE:
        break;
    }
    return act_fail(host, ERR_INTERNAL, "no such action");
}

static void act_finish(struct host *host)
{
    world_trace(host, "act: %s ends with %d %s", act_name(host->act.action.kind), host->act.result.code,
                host->act.result.text);
    host->act.running = false;
    stream_end_beside(host);
    if (host->act.result.code != 0)
        host->act.result.unchanged = !host->server.incomplete;
    if (host->act.action.kind == ACT_START_PRIMARY)
        server_place_signal(host); /* put back, however it ended */
    if (host->daemon_up)
        world_put(host, AT_ACTED, world_chance(host->world, 100, 2 * MS), host->act.serial, 0);
}

void act_begin(struct host *host, const struct pg_action *action)
{
    struct act_fake *act = &host->act;
    uint32_t permille = host->world->now_us < host->world->failing_until_us ? 300 : 0;

    assert(!act->running && action->kind != ACT_NONE);
    act->running = true;
    act->cancelled = false;
    act->serial = ++host->world->serials;
    act->step = 0;
    act->action = *action;
    act->result = (struct pg_result){ .id = action->id, .kind = action->kind };
    act->deadline_us = host->world->now_us + action->timeout_us;
    world_trace(host, "act: %s begins (upstream %d, ANY %u, token %" PRIu64 ")", act_name(action->kind),
                action->conf.upstream, action->conf.sync_count, action->conf.token.no);
    plant_action(host, &act->action);
    last_copies_check_action(host, &act->action);
    if (action->kind != ACT_CONFIGURE && action->kind != ACT_SLOTS && action->kind != ACT_CHECKPOINT)
        fault_strike(host);
    if (world_permille(host->world, permille) && action->kind != ACT_KILL && action->kind != ACT_STOP) {
        (void)act_fail(host, ERR_COMMAND, "simulated failure");
        act_finish(host);
        return;
    }
    world_put(host, AT_ACT, world_chance(host->world, MS, 4 * MS), act->serial, 0);
}

void act_step(struct host *host, const struct moment *moment)
{
    struct act_fake *act = &host->act;

    if (!act->running || moment->a != act->serial)
        return;
    if (act->cancelled || host->world->now_us >= act->deadline_us) {
        (void)act_fail(host, act->cancelled ? ERR_CANCELED : ERR_TIMEOUT,
                       act->cancelled ? "cancelled" : "took too long");
        act_finish(host);
        return;
    }
    int64_t after_us = act_next_step(host);
    if (after_us < 0) {
        act_finish(host);
        return;
    }
    world_put(host, AT_ACT, after_us, act->serial, 0);
}

void act_cancel(struct host *host)
{
    struct act_fake *act = &host->act;

    if (!act->running)
        return;
    act->cancelled = true;
    world_put(host, AT_ACT, world_chance(host->world, 500, 5 * MS), act->serial, 0);
}

/* The daemon and its children are gone. The server continues with the orders that it has received. */
void act_abandon(struct host *host)
{
    host->act.running = false;
}
