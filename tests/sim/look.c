/* look.c - one status query of the fake PostgreSQL, filled in as the adapter fills it (core/server/instance.h). */
#include "world.h"

static enum pg_state state_of(const struct server *server)
{
    if (!server->present || server->incomplete || server->lent == LENT_RENAMED)
        return PG_ABSENT;
    switch (server->state) {
    case SERVER_DOWN:
        return server->orphans ? PG_ORPHANS : PG_STOPPED;
    case SERVER_STARTING:
    case SERVER_STOPPING: /* does not accept connections any more */
        return PG_STARTING;
    case SERVER_STANDBY:
        return PG_STANDBY;
    case SERVER_PRIMARY:
        return PG_PRIMARY;
    }
    return PG_UNKNOWN;
}

static void look_at_senders(const struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;

    for (uint32_t i = 0; i < SENDERS_MAX && seen->walsender_count < MEMBERS_MAX; i++) {
        const struct sender *sender = &server->senders[i];
        if (!sender->used)
            continue;
        struct walsender_status *row = &seen->walsenders[seen->walsender_count++];
        (void)text_copy(row->name, sizeof row->name, host->world->hosts[host->world->hosts[sender->to].member].name);
        row->pid = sender->pid;
        row->started_us = sender->started_us;
        row->streaming = sender->streaming;
        row->synchronous = stream_named(host->world, sender);
        row->flushed.at = sender->flushed;
        row->replayed.at = sender->flushed;
        row->whole.at = sender->whole;
        row->replied_us = sender->replied_us;
        row->slot_node = -1;
        (void)sscanf(sender->slot, "repmgr_slot_%" SCNd32 "_%" SCNu64, &row->slot_node, &row->slot_no);
    }
}

static void look_at_standby(const struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;

    seen->replayed.at = server->replayed;
    seen->replay_paused = host->world->now_us < server->replay_stuck_until_us;
    bool held = stream_replay_held(host);
    seen->receiver = seen->receiver_streaming = server->receiver.running && !server->receiver.beside;
    seen->has_received = server->received;
    seen->replay_delayed = held && !seen->replay_paused;
    /* After its delay, a real server replays at once. The model does so only at its next check of the receiver. */
    bool due = server->apply_delay_us != 0 && server->added_from == 0 && server->replayed < server->wal.end;
    seen->replay_starved = !held && !due && !server->replaying && !seen->receiver;
    uint64_t added_from = server->added_from != 0 || seen->receiver ? server->added_from : server->tail_from;
    seen->end_hidden = added_from != 0 || (seen->replay_delayed && !server->received && !seen->receiver);
    /*
     * The flushed position is known if a receiver has run since the start. Otherwise only the replayed position is
     * known.
     */
    seen->end.at = server->received && !server->replaying ? server->wal.end : server->replayed;
    if (added_from != 0)
        seen->end.at = added_from > server->replayed ? added_from : server->replayed;
    seen->end_final = !seen->receiver && !server->replaying && added_from == 0 &&
                      (server->received || server->replayed == server->wal.end);
    seen->torn_end.at = seen->end.at == server->wal.end ? torn_border(server) : 0;
    seen->flushed = seen->end;
    struct wal known = { server->wal.branch, seen->end.at };
    seen->timeline.no = wal_timeline(host->world, known);
    wal_history(host->world, known, &seen->history);
    look_at_senders(host, seen);
}

static void look_at_primary(const struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;

    seen->was_primary = true;
    seen->end.at = torn_flushed(server);
    seen->replayed.at = seen->flushed.at = server->wal.end;
    seen->write_failed = seen->commit_refused = host->world->now_us < server->read_only_until_us;
    if (seen->write_failed)
        (void)text_copy(seen->problem, sizeof seen->problem, "the simulated disk is read-only");
    look_at_senders(host, seen);
}

static void look_at_directory(const struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;
    struct wal known = server->wal;

    seen->clean = server->clean;
    seen->was_primary = server->was_primary;
    seen->end_hidden = server->added_from != 0 || (server->end_read && server->conf.apply_delay_ms != 0);
    if (seen->needs_wal)
        return;
    if (seen->state == PG_STOPPED && !server->was_primary)
        seen->stored = (struct stored_wal){ .timeline = { wal_timeline(host->world, known) }, .end = { known.end } };
    seen->end_final = (server->clean && server->was_primary) || server->end_read;
    if (!server->clean && !server->end_read)
        known.end = server->checkpoint;
    seen->end.at = known.end;
    seen->torn_end.at = server->end_read ? torn_border(server) : 0;
    seen->timeline.no = wal_timeline(host->world, known);
    wal_history(host->world, known, &seen->history);
}

/* The server does not answer. Only the last status is known, and whether there is a postmaster. */
static void look_in_vain(struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;

    if (seen->state != state_of(server) || seen->postmaster_started_us != server->started_us) {
        memset(seen, 0, sizeof *seen);
        seen->state = PG_STARTING;
        seen->at_us = clock_of(host);
        seen->postmaster_started_us = server->started_us;
    }
    seen->conf_present = server->conf_present;
    seen->conf = server->conf;
    seen->conf.upstream_conninfo[0] = '\0';
    seen->conf_loaded = false;
    seen->answering = false;
    seen->hung = true;
    (void)text_copy(seen->problem, sizeof seen->problem, "no answer");
}

/* No session answers. postmaster.pid and the control file show the state, a primary's timeline, and no more. */
static void look_at_files(const struct host *host, struct pg_status *seen)
{
    const struct server *server = &host->server;

    seen->from_files = true;
    seen->postmaster_started_us = server->started_us;
    if (seen->state == PG_PRIMARY) {
        seen->was_primary = true;
        seen->end.at = server->checkpoint;
    } else {
        seen->timeline.no = 0;
        seen->history = (struct history){ 0 };
        seen->receiver = seen->receiver_streaming = server->receiver.running;
    }
    (void)text_copy(seen->problem, sizeof seen->problem, "no new connection");
}

void server_look(struct host *host, struct pg_status *ret_seen)
{
    struct server *server = &host->server;
    bool refuses = server_hangs(host, HANG_LOGINS);

    if (server_hangs(host, HANG_WHOLLY) && (server->state == SERVER_PRIMARY || server->state == SERVER_STANDBY)) {
        look_in_vain(host, ret_seen);
        return;
    }
    memset(ret_seen, 0, sizeof *ret_seen);
    ret_seen->state = state_of(server);
    ret_seen->at_us = clock_of(host);
    ret_seen->can_rewind_again = ret_seen->state == PG_ABSENT && server_can_rewind_again(host);
    if (ret_seen->state == PG_ABSENT)
        return;
    ret_seen->log_names_wal = server->wal_gone && server_runs(server);
    ret_seen->log_segment.at = ret_seen->log_names_wal && !server->lacks_history ? server->wal.end : 0;
    ret_seen->history_gone = ret_seen->log_names_wal && server->lacks_history;
    ret_seen->system_identifier = server->system;
    ret_seen->version_number = server->major * 10000 + 18;
    ret_seen->conf_present = server->conf_present;
    ret_seen->conf = server->conf;
    ret_seen->conf.upstream_conninfo[0] = '\0';
    ret_seen->can_rewind = true;
    ret_seen->needs_wal = server_needs_wal(host);
    struct wal belongs = ret_seen->needs_wal ? server->needs : server->wal;
    wal_history(host->world, belongs, &ret_seen->history);
    ret_seen->timeline.no = wal_timeline(host->world, belongs);
    ret_seen->end.at = ret_seen->needs_wal ? belongs.end : 0;
    if (ret_seen->state == PG_STOPPED || ret_seen->state == PG_ORPHANS) {
        look_at_directory(host, ret_seen);
        return;
    }
    ret_seen->listening = server_listening(host);
    ret_seen->login = server->memory_broken ? LOGIN_BROKEN : server_fails_sessions(host) ? LOGIN_LACKS : LOGIN_WORKS;
    if (server_mute(host)) {
        look_at_files(host, ret_seen);
        return;
    }
    ret_seen->postmaster_started_us = server->started_us;
    ret_seen->answered_at_us = server->answered_us;
    ret_seen->hung = server_hangs(host, HANG_DISK) &&
                     (ret_seen->state == PG_PRIMARY ||
                      (server->state == SERVER_STOPPING && server->stopping_from == SERVER_PRIMARY));
    ret_seen->got_on_at_us = ret_seen->hung && server->disk_works ? clock_of(host) : 0;
    if (ret_seen->state == PG_STARTING) {
        ret_seen->from_files = ret_seen->log_names_wal; /* it waits for WAL, and admits no session before it has that */
        return;
    }
    if (!ret_seen->hung)
        server->answered_us = clock_of(host);
    server->session = server->session || !refuses;
    ret_seen->answering = !refuses;
    if (ret_seen->state == PG_PRIMARY && !refuses && host->world->check.last_ack_host == host->index &&
        host->world->check.last_ack_us > host->world->now_us - 100 * MS)
        ret_seen->committed_at_us = clock_of(host) - 100 * MS;
    ret_seen->answered_at_us = server->answered_us;
    ret_seen->conf_loaded = server->conf_present && server->loaded_no == server->conf_no;
    if (refuses || ret_seen->hung)
        (void)text_copy(ret_seen->problem, sizeof ret_seen->problem,
                        refuses ? "no new connection" : "a commit does not return");
    if (ret_seen->state == PG_STANDBY)
        look_at_standby(host, ret_seen);
    else
        look_at_primary(host, ret_seen);
}
