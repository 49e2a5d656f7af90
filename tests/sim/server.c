/* server.c - the fake PostgreSQL's processes: start, stop, promotion, reload, clients and their commits. See server.h.
 */
#include "world.h"

#define CLIENT_PATIENCE_US (2 * SEC)

bool server_runs(const struct server *server)
{
    return server->state != SERVER_DOWN;
}

enum listening server_listening(const struct host *host)
{
    if (host->world->now_us < host->server.no_address_until_us)
        return LISTENING_NO_ADDRESS;
    return host->server.deaf ? LISTENING_NOT : LISTENING_YES;
}

bool server_fails_sessions(const struct host *host)
{
    return host->server.memory_broken || host->world->now_us < host->server.no_library_until_us;
}

const char *server_address_problem(const struct host *host)
{
    if (host->world->now_us < host->server.no_link_until_us)
        return "its card has no link";
    return host->server.state == SERVER_PRIMARY && host->world->now_us < host->server.no_announce_until_us
               ? "it cannot be added"
               : "";
}

bool server_mute(const struct host *host)
{
    const struct server *server = &host->server;
    bool repaired = server->state == SERVER_PRIMARY && host->world->now_us >= server->closed_until_us;
    bool closed = ((server->closed && !repaired) || server_fails_sessions(host)) && !server->session;

    return (closed || server_listening(host) != LISTENING_YES) &&
           (server->state == SERVER_STANDBY || server->state == SERVER_PRIMARY);
}

/* Names compare without case. */
static uint32_t host_of_name(const struct world *world, const char *name)
{
    for (uint32_t i = 0; i < world->profile.hosts; i++)
        if (strcasecmp(world->hosts[i].name, name) == 0)
            return i;
    return HOSTS_MAX;
}

void server_write_conf(struct host *host, const struct pg_conf *conf)
{
    struct server *server = &host->server;

    server->conf = *conf;
    server->cut_off = false;
    server->conf_present = true;
    server->conf_no++;
    host->latched_boot = host->boot;
}

void server_restore_signal(struct host *host)
{
    struct server *server = &host->server;

    server->cut_off = server->cut_off || (!server->signal && server->was_primary);
    server_place_signal(host);
}

void server_place_signal(struct host *host)
{
    host->server.signal = host->server.present && host->world->plant != PLANT_NO_SIGNAL;
}

static void take_settings(struct host *host)
{
    struct server *server = &host->server;

    server->loaded_no = server->conf_no;
    server->tried_source = false;
    server->upstream = server->conf_present && !server->cut_off ? server->conf.upstream : 0;
    (void)text_copy(server->slot, sizeof server->slot, server->conf_present ? server->conf.slot : "");
    server->agent_only = server->conf_present && server->conf.agent_only;
    server->apply_delay_us = server->conf_present ? (int64_t)server->conf.apply_delay_ms * MS : 0;
    server->sync = (struct sync_set){ 0 };
    logical_load(host);
    if (!server->conf_present)
        return;
    server->sync.k = server->conf.sync_count;
    for (uint32_t i = 0; i < server->conf.sync_name_count; i++) {
        uint32_t named = host_of_name(host->world, server->conf.sync_names[i]);
        if (named < HOSTS_MAX)
            server->sync.names |= 1u << named;
    }
    if (server->sync.k == 0)
        server->sync.names = 0;
}

void server_load(struct host *host)
{
    struct server *server = &host->server;
    struct world *world = host->world;
    int32_t upstream = server->upstream;
    char slot[NAME_SIZE];

    if (!server_runs(server))
        return;
    (void)text_copy(slot, sizeof slot, server->slot);
    take_settings(host);
    for (uint32_t i = 0; i < SENDERS_MAX; i++) {
        if (!server->senders[i].used)
            continue;
        bool late = world_permille(world, 100);
        server->senders[i].reload_pending = true;
        server->senders[i].replies = 0;
        world_put(host, AT_VIEW, world_chance(world, 0, late ? SEC : 20 * MS), server->senders[i].connection, 0);
    }
    if (server->state == SERVER_PRIMARY) {
        bool late = world_permille(world, 80); /* in a checkpoint's fsync phase */
        world_put(host, AT_DEFINED, world_chance(world, 0, late ? 2 * SEC : 20 * MS), server->run, 0);
    } else {
        server->defined = server->sync.k > 0;
    }
    if (server->receiver.running && (server->upstream != upstream || strcmp(slot, server->slot) != 0))
        world_put(host, AT_RECONNECT, world_chance(world, MS, 20 * MS), server->receiver.connection, 0);
    stream_want(host);
}

void server_defined(struct host *host, const struct moment *moment)
{
    struct server *server = &host->server;

    if (moment->a != server->run || server->state != SERVER_PRIMARY)
        return;
    server->defined = server->sync.k > 0;
    if (!server->defined)
        stream_release(host, NULL);
}

/* A server becomes writable: from here on it writes a branch of its own. */
static void open_for_writing(struct host *host, uint32_t timeline)
{
    struct server *server = &host->server;

    /* A recovery in place ends with a checkpoint; one after a promotion takes its time. */
    server->control_timeline = server->starting_primary ? timeline : wal_timeline(host->world, server->wal);
    server->wal.branch = wal_branch(host->world, timeline, server->wal.branch, server->wal.end);
    host->world->branches[server->wal.branch].host = host->index;
    host->world->branches[server->wal.branch].by_hand = server->by_hand;
    host->world->branches[server->wal.branch].bridged = server->bridged;
    if (!server->starting_primary || server->state != SERVER_STARTING)
        server->torn = (struct torn){ 0 };
    torn_append(server, CHECKPOINT_RECORD);
    server->replayed = server->checkpoint = server->wal.end;
    server->state = SERVER_PRIMARY;
    server->closed = server->closed && server->closed_database;
    server->was_primary = true;
    server->clean = false;
    server->defined = server->sync.k > 0;
    histories_add(server, timeline);
    world_trace(host, "pg: writable on timeline %u from %" PRIu64 ", ANY %u of %x", timeline,
                host->world->branches[server->wal.branch].fork, server->sync.k, server->sync.names);
    if (server->by_hand)
        return; /* clients cannot write there */
    check_writable(host);
    for (uint32_t i = 0; i < CLIENTS; i++) {
        server->clients[i] = (struct client){ 0 };
        world_put(host, AT_CLIENT, world_chance(host->world, MS, 20 * MS), i, server->run);
    }
}

void server_start(struct host *host, bool as_primary)
{
    struct server *server = &host->server;
    struct world *world = host->world;
    bool slow = world_permille(world, 50);

    assert(!server_runs(server));
    server->run++;
    server->state = SERVER_STARTING;
    server->starting_primary = as_primary;
    server->module = false;
    server->promoting = server->bridged = false;
    server->by_hand = server->system == SYSTEM_OTHER; /* another database system: our clients do not write there */
    server->orphans = false;
    server->session = server->end_read = server->memory_broken = false;
    server->deaf = server->localhost_only || world->now_us < server->no_address_until_us;
    server->started_us = clock_of(host);
    server->received = false;
    server->tail_from = server->late_tail.end = server->torn.asked.end = 0;
    server->receiver = (struct receiver){ 0 };
    server->attaching = false;
    take_settings(host);
    server->defined = server->sync.k > 0;
    /* Replay begins again at the last restartpoint. */
    if (server->checkpoint < server->replayed)
        server->replayed = server->checkpoint;
    world_put(host, AT_STARTED, world_chance(world, 30 * MS, slow ? 2 * SEC : 150 * MS), server->run, 0);
}

bool server_can_rewind_again(const struct host *host)
{
    return host->server.present && host->server.incomplete && host->server.by_rewind;
}

bool server_needs_wal(const struct host *host)
{
    const struct server *server = &host->server;

    return server->needs.end != 0 && !wal_holds(host->world, server->wal, server->needs);
}

/* A standby that is not consistent yet gets WAL from its upstream, if that has it. Alone it waits for ever. */
static bool server_recovers(struct host *host)
{
    struct server *server = &host->server;
    const struct host *upstream = world_host(host->world, server->upstream);

    if (!server_needs_wal(host))
        return true;
    if (!upstream || !stream_may_connect(host, upstream))
        return false;
    server->lacks_history = false;
    server->wal_gone = server->wal.end < upstream->server.oldest;
    if (!server->wal_gone && wal_holds(host->world, upstream->server.wal, server->needs))
        server->wal = server->needs;
    return !server_needs_wal(host);
}

void server_started(struct host *host, const struct moment *moment)
{
    struct server *server = &host->server;
    struct world *world = host->world;

    if (moment->a != server->run || server->state != SERVER_STARTING)
        return;
    if (host->lasting.start_fails) {
        server_kill(host, false);
        return;
    }
    server->answered_us = clock_of(host);
    if (server->incomplete || server->wal.branch < 0) {
        check_fail(world, "G7", "n%u: PostgreSQL was started on an unfinished data directory", host->index + 1);
        return;
    }
    if (server->starting_primary) {
        if (!server->by_hand || server->system == SYSTEM_OTHER)
            server_place_signal(host); /* put back beside the running primary */
        open_for_writing(host, wal_timeline(world, server->wal));
    } else if (!server_recovers(host)) {
        world_put(host, AT_STARTED, 100 * MS, server->run, 0);
        return;
    } else {
        server->needs.end = 0;
        server->state = SERVER_STANDBY;
        server->was_primary = false;
        server->clean = false;
        server->replaying = true;
        bool slow = world_permille(world, 100);
        world_put(host, AT_REPLAYED, world_chance(world, 0, slow ? 2 * SEC : 100 * MS), server->run, 0);
        world_put(host, AT_RECEIVER, 500 * MS, server->run, 0);
    }
    world_put(host, AT_SENDERS, 300 * MS, server->run, 0);
}

void server_replayed(struct host *host, const struct moment *moment)
{
    struct server *server = &host->server;

    if (moment->a != server->run || server->state != SERVER_STANDBY)
        return;
    if (stream_replay_held(host)) {
        world_put(host, AT_REPLAYED, 50 * MS, server->run, 0);
        return;
    }
    server->replayed = server->wal.end;
    server->replaying = false;
    stream_want(host);
}

/* The processes are gone. */
static void server_processes_ended(struct host *host, bool orphans)
{
    struct server *server = &host->server;
    bool standby = server->state == SERVER_STANDBY || (server->state == SERVER_STARTING && !server->starting_primary) ||
                   (server->state == SERVER_STOPPING && server->stopping_from == SERVER_STANDBY) ||
                   (server->orphans && !server->orphans_write);

    logical_end(host);
    server->run++;
    server->state = SERVER_DOWN;
    server->orphans = orphans;
    server->orphans_write = !standby;
    server->promoting = false;
    stream_end_all(host);
    damage_reveal(host);
    if (!orphans)
        for (uint32_t i = 0; i < CLIENTS; i++)
            server->clients[i].waits_for = 0;
    if (!standby) /* a server that was started by hand and not seen has written nothing */
        check_stopped(host);
    if (host->daemon_up)
        host_look(host); /* pidfd of the postmaster */
}

void server_kill(struct host *host, bool leave_orphans)
{
    struct server *server = &host->server;

    if (!server_runs(server) && !server->orphans)
        return;
    bool orphans =
        leave_orphans && ((server->state == SERVER_PRIMARY && !server->by_hand) || server->state == SERVER_STANDBY);
    world_trace(host, "pg: killed%s", orphans ? ", orphans go on" : "");
    if (server->state == SERVER_STANDBY && server->replayed > server->checkpoint + 4000)
        server->checkpoint = server->replayed - 4000;
    server_processes_ended(host, orphans);
}

void server_stop_fast(struct host *host)
{
    struct server *server = &host->server;

    if (server->state == SERVER_STARTING || server->state == SERVER_DOWN) {
        server_kill(host, false);
        return;
    }
    if (server->state == SERVER_STOPPING)
        return;
    server->stopping_from = server->state;
    server->state = SERVER_STOPPING;
    server->run++;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        struct client *client = &server->clients[i];
        if (client->waits_for != 0)
            check_shown(host, (struct wal){ client->branch, client->waits_for });
        client->waits_for = 0;
    }
    stream_end_receiver(host);
    if (server->stopping_from == SERVER_PRIMARY) {
        torn_append(server, CHECKPOINT_RECORD);
        host->world->branches[server->wal.branch].shutdown_end = server->wal.end;
        stream_pump(host);
        world_put(host, AT_SENDERS, 100 * MS, server->run, 0);
    }
    server->shutdown_end = server->wal.end;
    world_put(host, AT_STOPPING, world_chance(host->world, 5 * MS, 60 * MS), server->run, 0);
}

bool server_hangs(const struct host *host, enum hang hang)
{
    return host->world->now_us < host->server.hung_until_us && host->server.hang == hang;
}

void server_stopping(struct host *host, const struct moment *moment)
{
    struct server *server = &host->server;

    if (moment->a != server->run || server->state != SERVER_STOPPING)
        return;
    /* Walsenders delay a shutdown until the standbys have received everything. */
    for (uint32_t i = 0; i < SENDERS_MAX; i++) {
        const struct sender *sender = &server->senders[i];
        if (sender->used && server->stopping_from == SERVER_PRIMARY && sender->flushed < server->shutdown_end) {
            world_put(host, AT_STOPPING, 10 * MS, server->run, 0);
            return;
        }
    }
    if (server_hangs(host, HANG_DISK) || server_hangs(host, HANG_WHOLLY)) {
        world_put(host, AT_STOPPING, 50 * MS, server->run, 0);
        return;
    }
    server->clean = true;
    server->was_primary = server->stopping_from == SERVER_PRIMARY;
    server->checkpoint = server->was_primary ? server->wal.end : server->replayed;
    server->control_timeline = wal_timeline(host->world, server->wal);
    world_trace(host, "pg: stopped cleanly at %" PRIu64, server->wal.end);
    server_processes_ended(host, false);
}

void server_promote(struct host *host, bool by_hand)
{
    struct server *server = &host->server;
    bool slow = world_permille(host->world, 60);

    server->by_hand = by_hand;
    if (server->promoting)
        return;
    server->promoting = true;
    world_put(host, AT_PROMOTED, world_chance(host->world, 20 * MS, slow ? 3 * SEC : 120 * MS), server->run, 0);
}

/* PostgreSQL's choice, whoever asks for the promotion: one above the newest of the consecutive history files. */
static uint32_t next_timeline(const struct server *server, uint32_t timeline)
{
    while (histories_has(server, timeline + 1))
        timeline++;
    return timeline + 1;
}

void server_promoted(struct host *host, const struct moment *moment)
{
    struct server *server = &host->server;
    uint32_t timeline = next_timeline(server, wal_timeline(host->world, server->wal));

    if (moment->a != server->run || server->state != SERVER_STANDBY)
        return;
    server->promoting = false;
    if (server->by_hand && !fault_may_promote(host))
        return; /* a failover has begun since */
    damage_reveal(host);
    stream_end_all(host);
    logical_promote(host);
    server->replayed = server->wal.end;
    server->replaying = false;
    server->signal = false;
    if (!server->by_hand)
        server_place_signal(host); /* the action puts it back */
    if (!server->by_hand)
        check_promoted(host, timeline);
    open_for_writing(host, timeline);
}

bool server_writable(const struct host *host)
{
    const struct server *server = &host->server;

    return (server->state == SERVER_PRIMARY && !server->by_hand) || (server->orphans && server->orphans_write);
}

static void begin_commit(struct host *host, struct client *client)
{
    struct server *server = &host->server;

    torn_append(server, (uint64_t)world_chance(host->world, 60, 400));
    server->replayed = server->wal.end;
    client->waits_for = server->wal.end;
    client->branch = server->wal.branch;
    client->since_us = host->world->now_us;
    check_wrote(host);
    if (!server->defined || host->world->plant == PLANT_EARLY_ACK)
        stream_release(host, NULL);
    stream_pump(host);
}

/* A local client: one session that writes again and again, wherever it is allowed to. */
void server_client(struct host *host, const struct moment *moment)
{
    struct server *server = &host->server;
    struct world *world = host->world;
    struct client *client = &server->clients[moment->a];

    /* Orphans keep their session; b is the run in which the session began. */
    if (!server_writable(host) || (moment->b != server->run && !server->orphans))
        return;
    bool refused = server->agent_only || server_hangs(host, HANG_DISK) || server_hangs(host, HANG_WHOLLY) ||
                   world->now_us < server->read_only_until_us || server_listening(host) != LISTENING_YES ||
                   module_is_closed(host) || server_fails_sessions(host) || server_address_problem(host)[0];
    if (!module_is_closed(host))
        module_check_answer(host);
    if (client->waits_for != 0 && world->now_us - client->since_us > CLIENT_PATIENCE_US)
        client->waits_for = 0;
    bool behind_record = server->state == SERVER_PRIMARY && torn_flushed(server) != server->wal.end;
    if (client->waits_for == 0 && !refused && !behind_record)
        begin_commit(host, client);
    world_put(host, AT_CLIENT, world_chance(world, 10 * MS, 40 * MS), moment->a, moment->b);
}
