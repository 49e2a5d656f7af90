/* log.c - the log of one Raft node: appended, replicated, committed, applied, cut by snapshots. See group.h. */
#include "log.h"

#include "core/log/apply.h"
#include "core/log/codec.h"
#include "world.h"

#define KEPT_BEHIND_SNAPSHOT 8
#define CHANGE_US (20 * SEC)

static uint32_t entry_at(const struct host *host, uint64_t index)
{
    assert(index >= host->raft.first && index <= host->raft.last);
    return host->raft.log[index - host->raft.first];
}

uint64_t log_term(const struct host *host, uint64_t index)
{
    if (index == host->raft.snapshot.index)
        return host->raft.snapshot.term;
    if (index < host->raft.first)
        return 0;
    return host->world->entries[entry_at(host, index)].term;
}

enum raft_role log_role(const struct host *host, uint64_t raft_id)
{
    const struct servers *servers = &host->world->servers[host->raft.servers];

    for (uint32_t i = 0; i < servers->count; i++)
        if (servers->of[i].raft_id == raft_id)
            return servers->of[i].role;
    return RAFT_ROLE_NONE;
}

/* The newest configuration in the log is in force, committed or not. */
static void find_servers(struct host *host)
{
    struct raft_node *raft = &host->raft;

    raft->servers = raft->snapshot.servers;
    raft->servers_at = 0;
    for (uint64_t index = raft->last; index >= raft->first && index > raft->snapshot.index; index--) {
        const struct entry *entry = &host->world->entries[entry_at(host, index)];
        if (entry->kind == ENTRY_SERVERS) {
            raft->servers = entry->at;
            raft->servers_at = index;
            return;
        }
    }
}

static uint32_t make_entry(struct world *world, uint64_t term, enum entry_kind kind, const void *bytes, size_t length)
{
    struct entry *entry = &world->entries[world->entry_count];

    assert(world->entry_count < ENTRIES_MAX && world->store_used + length <= STORE_BYTES);
    *entry = (struct entry){ .term = term, .kind = kind };
    if (kind == ENTRY_SERVERS) {
        assert(world->servers_count < SERVERS_MAX);
        entry->at = world->servers_count;
        memcpy(&world->servers[world->servers_count++], bytes, sizeof(struct servers));
    } else if (length > 0) {
        entry->at = world->store_used;
        entry->length = (uint32_t)length;
        memcpy(world->store + world->store_used, bytes, length);
        world->store_used += (uint32_t)length;
    }
    return world->entry_count++;
}

static bool log_append_entry(struct host *host, uint32_t entry)
{
    struct raft_node *raft = &host->raft;

    if (raft->last + 1 - raft->first >= LOG_MAX)
        return false;
    raft->last++;
    raft->log[raft->last - raft->first] = entry;
    if (host->world->entries[entry].kind == ENTRY_SERVERS) {
        raft->servers = host->world->entries[entry].at;
        raft->servers_at = raft->last;
    }
    return true;
}

static void log_truncate(struct host *host, uint64_t last)
{
    struct raft_node *raft = &host->raft;

    if (last < raft->commit)
        check_fail(host->world, "RAFT", "n%u would cut committed entry %" PRIu64, host->index + 1, last + 1);
    raft->last = last;
    if (raft->durable > last)
        raft->durable = last;
    if (raft->servers_at > last)
        find_servers(host);
}

static void join_log(struct host *host, uint64_t raft_id)
{
    host->raft = (struct raft_node){ .exists = true, .raft_id = raft_id, .first = 1 };
    /* Configuration number 0 of a world is empty. */
    if (host->world->servers_count == 0)
        host->world->servers[host->world->servers_count++] = (struct servers){ 0 };
}

void group_join(struct host *host, uint64_t raft_id)
{
    struct world *world = host->world;

    join_log(host, raft_id);
    /* The host may have had another server before, with another log. */
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        world->hosts[i].raft.match[host->index] = 0;
        world->hosts[i].raft.next[host->index] = world->hosts[i].raft.last + 1;
    }
}

void group_bootstrap(struct host *host, uint64_t raft_id)
{
    struct servers alone = { .count = 1, .of = { { raft_id, RAFT_ROLE_VOTER } } };

    join_log(host, raft_id);
    host->raft.term = 1;
    (void)log_append_entry(host, make_entry(host->world, 1, ENTRY_SERVERS, &alone, sizeof alone));
    host->raft.durable = 1;
}

void group_make_alone(struct host *host)
{
    struct servers alone = { .count = 1, .of = { { host->raft.raft_id, RAFT_ROLE_VOTER } } };

    host->alone = false;
    (void)log_append_entry(host, make_entry(host->world, host->raft.term, ENTRY_SERVERS, &alone, sizeof alone));
    host->raft.durable = host->raft.last;
    check_made_alone(host);
}

void log_read(const struct host *host, struct cluster *ret_cluster)
{
    const struct world *world = host->world;
    const struct raft_node *raft = &host->raft;
    struct command command;
    char reason[TEXT_SIZE];

    memset(ret_cluster, 0, sizeof *ret_cluster);
    if (raft->snapshot.index > 0)
        (void)cluster_decode(world->store + raft->snapshot.at, raft->snapshot.length, ret_cluster, NULL);
    for (uint64_t index = raft->snapshot.index + 1; index <= raft->last; index++) {
        const struct entry *entry = &world->entries[entry_at(host, index)];
        if (entry->kind == ENTRY_COMMAND &&
            command_decode(world->store + entry->at, entry->length, &command, NULL) == 0)
            (void)cluster_apply(ret_cluster, &command, reason);
    }
}

void group_close(struct host *host)
{
    if (host->raft.exists) {
        host->raft.commit = 0;
        log_truncate(host,
                     host->raft.durable > host->raft.snapshot.index ? host->raft.durable : host->raft.snapshot.index);
    }
}

static void log_restore_snapshot(struct host *host)
{
    const struct raft_snapshot *snapshot = &host->raft.snapshot;
    struct err err = { 0 };

    struct cursor state = untrusted_read(host, snapshot->at, snapshot->length, true);
    if (manager_restore(&host->manager, state.bytes, state.length, clock_of(host), &err) < 0) {
        versions_stop(host, err.text);
        return;
    }
    check_restored(host, snapshot->index);
}

void log_open(struct host *host)
{
    find_servers(host);
    if (host->raft.snapshot.index > 0)
        log_restore_snapshot(host);
}

static void take_snapshot(struct host *host)
{
    struct raft_node *raft = &host->raft;
    struct world *world = host->world;
    uint64_t keep_from = raft->applied - KEPT_BEHIND_SNAPSHOT + 1;
    static struct buf buf; /* kept between snapshots */

    if (raft->applied - raft->snapshot.index < world->profile.snapshot_every || raft->applied < KEPT_BEHIND_SNAPSHOT ||
        world->versions.stopped[host->index])
        return;
    if (buf.max == 0)
        buf_init(&buf, SNAPSHOT_BYTES_MAX);
    buf.length = 0;
    cluster_encode(&host->manager.cluster, &buf);
    assert(!buf.failed && world->store_used + buf.length <= STORE_BYTES);
    uint32_t servers = raft->snapshot.servers;
    for (uint64_t index = raft->snapshot.index + 1; index <= raft->applied; index++)
        if (index >= raft->first && world->entries[entry_at(host, index)].kind == ENTRY_SERVERS)
            servers = world->entries[entry_at(host, index)].at;
    raft->snapshot = (struct raft_snapshot){
        .index = raft->applied,
        .term = log_term(host, raft->applied),
        .at = world->store_used,
        .length = (uint32_t)buf.length,
        .servers = servers,
    };
    memcpy(world->store + world->store_used, buf.bytes, buf.length);
    world->store_used += (uint32_t)buf.length;
    if (keep_from > raft->first) {
        memmove(raft->log, raft->log + (keep_from - raft->first), (raft->last + 1 - keep_from) * sizeof raft->log[0]);
        raft->first = keep_from;
    }
}

static void settle_pending(struct host *host, uint64_t index, uint32_t entry)
{
    struct raft_node *raft = &host->raft;

    for (uint32_t i = 0; i < raft->pending_count; i++) {
        if (raft->pending[i].index != index)
            continue;
        uint64_t ticket = raft->pending[i].ticket;
        bool committed = raft->pending[i].entry == entry;
        raft->pending[i] = raft->pending[--raft->pending_count];
        manager_proposed(&host->manager, ticket, committed, clock_of(host));
        return;
    }
}

static void log_apply_committed(struct host *host)
{
    struct raft_node *raft = &host->raft;
    struct world *world = host->world;
    bool news = false;

    while (raft->applied < raft->commit && !world->check.failed && !world->versions.stopped[host->index]) {
        uint64_t index = ++raft->applied;
        uint32_t number = entry_at(host, index);
        const struct entry *entry = &world->entries[number];
        if (entry->kind == ENTRY_COMMAND) {
            check_before_apply(host, index, number);
            struct err err;
            struct cursor command = untrusted_read(host, entry->at, entry->length, false);
            if (manager_apply(&host->manager, command.bytes, command.length, clock_of(host), &err) < 0) {
                versions_stop(host, err.text);
                return;
            }
            check_applied(host, index);
            news = true;
        }
        settle_pending(host, index, number);
    }
    take_snapshot(host);
    group_tell(host);
    if (news)
        host_turn(host);
}

void log_forget_pending(struct host *host)
{
    struct raft_node *raft = &host->raft;

    for (uint32_t i = 0; i < raft->pending_count; i++)
        world_put(host, AT_PROPOSED, 10, raft->pending[i].ticket, 0);
    raft->pending_count = 0;
}

static void send_append(struct host *host, struct host *to, uint64_t raft_id)
{
    struct raft_node *raft = &host->raft;
    uint64_t next = raft->next[to->index];
    struct raft_message message = {
        .kind = RAFT_APPEND, .from = raft->raft_id, .to = raft_id, .term = raft->term, .commit = raft->commit
    };

    raft->sent_us[to->index] = host->world->now_us;
    raft->sent[to->index] = raft->last;
    if (next < raft->first || (next == raft->first && next > 1 && next - 1 != raft->snapshot.index)) {
        message.kind = RAFT_INSTALL;
        message.snapshot = raft->snapshot;
        net_send_raft(host, &message);
        return;
    }
    message.index = next - 1;
    message.index_term = log_term(host, next - 1);
    for (uint64_t index = next; index <= raft->last && message.count < BATCH_MAX; index++)
        message.entries[message.count++] = entry_at(host, index);
    net_send_raft(host, &message);
}

/* All entries are on their way to this host, and its answer cannot be here yet. A heartbeat repeats what was lost. */
static bool log_is_under_way(const struct host *host, const struct host *to)
{
    const struct raft_node *raft = &host->raft;
    int64_t round_trip_us = 2 * host->world->profile.distance_us[host->index][to->index];

    return raft->sent[to->index] == raft->last && host->world->now_us < raft->sent_us[to->index] + round_trip_us;
}

void log_send_all(struct host *host, bool heartbeat)
{
    struct raft_node *raft = &host->raft;
    const struct servers *servers = &host->world->servers[raft->servers];

    for (uint32_t i = 0; i < servers->count; i++) {
        struct host *to = world_host_by_raft(host, servers->of[i].raft_id);
        if (!to || to == host || servers->of[i].role == RAFT_ROLE_SPARE)
            continue;
        if (raft->transfer_id == to->raft.raft_id && raft->match[to->index] == raft->last) {
            struct raft_message now = {
                .kind = RAFT_TIMEOUT_NOW, .from = raft->raft_id, .to = to->raft.raft_id, .term = raft->term
            };
            net_send_raft(host, &now);
        }
        if (heartbeat || (raft->next[to->index] <= raft->last && !log_is_under_way(host, to)))
            send_append(host, to, servers->of[i].raft_id);
    }
}

static void advance_commit(struct host *host)
{
    struct raft_node *raft = &host->raft;
    const struct servers *servers = &host->world->servers[raft->servers];

    for (uint64_t index = raft->last; index > raft->commit && log_term(host, index) == raft->term; index--) {
        uint32_t all = 0, have = 0;
        for (uint32_t i = 0; i < servers->count; i++) {
            if (servers->of[i].role != RAFT_ROLE_VOTER)
                continue;
            const struct host *one = world_host_by_raft(host, servers->of[i].raft_id);
            all++;
            if (one)
                have += (one == host ? raft->durable : raft->match[one->index]) >= index;
        }
        if (have >= all / 2 + 1) {
            raft->commit = index;
            log_apply_committed(host);
            return;
        }
    }
}

void group_durable(struct host *host, uint64_t index, uint32_t entry)
{
    struct raft_node *raft = &host->raft;

    if (index < raft->first || index > raft->last || entry_at(host, index) != entry)
        return;
    if (index > raft->durable)
        raft->durable = index;
    if (raft->state == RAFT_LEADER)
        advance_commit(host);
}

void group_propose(struct host *host, enum entry_kind kind, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    struct raft_node *raft = &host->raft;
    struct world *world = host->world;
    bool slow = world->now_us < host->slow_disk_until_us;

    if (raft->state != RAFT_LEADER || raft->transfer_id != 0 || raft->pending_count >= PENDING_MAX ||
        raft->last + 1 - raft->first >= LOG_MAX) {
        if (ticket != 0)
            world_put(host, AT_PROPOSED, 10, ticket, 0);
        return;
    }
    uint32_t entry = make_entry(world, raft->term, kind, bytes, length);
    (void)log_append_entry(host, entry);
    if (ticket != 0) {
        raft->pending[raft->pending_count].index = raft->last;
        raft->pending[raft->pending_count].ticket = ticket;
        raft->pending[raft->pending_count++].entry = entry;
    }
    int64_t disk_us = slow ? world_chance(world, 20 * MS, 600 * MS) : world_chance(world, 200, 2500);
    world_put(host, AT_DURABLE, disk_us, raft->last, entry);
    log_send_all(host, false);
}

static void log_install_snapshot(struct host *host, const struct raft_message *message)
{
    struct raft_node *raft = &host->raft;

    /* Entries may have overtaken the snapshot. They are acknowledged, so a log that agrees with the snapshot stays. */
    if (message->snapshot.index <= raft->commit ||
        (message->snapshot.index <= raft->last && log_term(host, message->snapshot.index) == message->snapshot.term))
        return;
    raft->snapshot = message->snapshot;
    raft->first = raft->snapshot.index + 1;
    raft->last = raft->durable = raft->commit = raft->applied = raft->snapshot.index;
    find_servers(host);
    log_restore_snapshot(host);
    host_turn(host);
}

static bool log_take_entries(struct host *host, const struct raft_message *message)
{
    struct raft_node *raft = &host->raft;

    for (uint32_t i = 0; i < message->count; i++) {
        uint64_t index = message->index + 1 + i;
        if (index < raft->first || index <= raft->snapshot.index ||
            (index <= raft->last && entry_at(host, index) == message->entries[i]))
            continue;
        if (index <= raft->last)
            log_truncate(host, index - 1);
        if (!log_append_entry(host, message->entries[i]))
            return false;
        raft->durable = raft->last;
    }
    return true;
}

bool log_take_back(struct host *host, const struct raft_message *message)
{
    const struct raft_node *raft = &host->raft;
    uint64_t term = host->world->entries[message->entries[message->count - 1]].term;
    uint64_t own = log_term(host, raft->last);

    if (message->index > raft->last ||
        (message->index >= raft->first && log_term(host, message->index) != message->index_term))
        return false;
    return (term != own ? term > own : message->index + message->count > raft->last) && log_take_entries(host, message);
}

void log_receive(struct host *host, const struct raft_message *message)
{
    struct raft_node *raft = &host->raft;
    struct raft_message reply = {
        .kind = RAFT_APPEND_REPLY,
        .from = raft->raft_id,
        .to = message->from,
        .term = raft->term,
        .asked = message->index,
    };

    if (message->term < raft->term) {
        net_send_raft(host, &reply);
        return;
    }
    if (message->kind == RAFT_INSTALL) {
        log_install_snapshot(host, message);
        reply.ok = true;
        reply.index = message->snapshot.index;
        net_send_raft(host, &reply);
        return;
    }
    if (message->index > raft->last ||
        (message->index >= raft->first && log_term(host, message->index) != message->index_term)) {
        reply.index = message->index > raft->last ? raft->last : message->index - 1;
        net_send_raft(host, &reply);
        return;
    }
    if (!log_take_entries(host, message))
        return;
    reply.ok = true;
    reply.index = message->index + message->count;
    net_send_raft(host, &reply);
    uint64_t known = message->commit < reply.index ? message->commit : reply.index;
    if (known > raft->commit) {
        raft->commit = known;
        log_apply_committed(host);
    }
}

void log_reply(struct host *host, const struct raft_message *message, uint32_t from)
{
    struct raft_node *raft = &host->raft;
    struct host *to = &host->world->hosts[from];

    if (message->ok) {
        if (message->index > raft->match[from])
            raft->match[from] = message->index;
        if (raft->match[from] >= raft->next[from])
            raft->next[from] = raft->match[from] + 1;
        advance_commit(host);
        if (raft->state == RAFT_LEADER && (raft->next[from] <= raft->last || raft->transfer_id == message->from))
            log_send_all(host, false);
        log_watch_change(host);
        return;
    }
    if (message->asked + 1 != raft->next[from])
        return;
    uint64_t next = message->index + 1 < raft->next[from] ? message->index + 1 : raft->next[from] - 1;
    raft->next[from] = next > raft->match[from] ? next : raft->match[from] + 1;
    send_append(host, to, message->from);
}

static void propose_role(struct host *host, uint64_t raft_id, enum raft_role role)
{
    struct servers servers = host->world->servers[host->raft.servers];
    uint32_t at = 0;

    while (at < servers.count && servers.of[at].raft_id != raft_id)
        at++;
    if (role == RAFT_ROLE_NONE) {
        if (at < servers.count)
            servers.of[at] = servers.of[--servers.count];
    } else {
        if (at == servers.count)
            servers.count++;
        servers.of[at].raft_id = raft_id;
        servers.of[at].role = role;
    }
    group_propose(host, ENTRY_SERVERS, (const uint8_t *)&servers, sizeof servers, 0);
    host->raft.change_index = host->raft.last;
}

void log_watch_change(struct host *host)
{
    struct raft_node *raft = &host->raft;
    struct world *world = host->world;

    if (!raft->changing || raft->state != RAFT_LEADER)
        return;
    if (world->now_us >= raft->change_until_us) {
        raft->changing = false;
        return;
    }
    if (raft->commit < raft->change_index)
        return;
    if (log_role(host, raft->change_id) == raft->change_role) {
        raft->changing = false;
        fault_strike(host);
        /* A leader that removed itself steps down by falling silent; the others elect. */
        return;
    }
    const struct host *one = world_host_by_raft(host, raft->change_id);
    if (one && raft->match[one->index] + 2 >= raft->last)
        propose_role(host, raft->change_id, raft->change_role);
}

void group_change(struct host *host, uint64_t raft_id, enum raft_role role)
{
    struct raft_node *raft = &host->raft;

    /*
     * Until the leader has committed an entry of its own term, a change could be lost together with an earlier entry.
     */
    if (raft->state != RAFT_LEADER || raft->changing || raft->transfer_id != 0 || raft->applied < raft->barrier ||
        raft->servers_at > raft->commit || log_role(host, raft_id) == role)
        return;
    raft->changing = true;
    raft->change_id = raft_id;
    raft->change_role = role;
    raft->change_until_us = host->world->now_us + CHANGE_US;
    bool learner_first = role == RAFT_ROLE_VOTER && log_role(host, raft_id) == RAFT_ROLE_NONE;
    propose_role(host, raft_id, learner_first ? RAFT_ROLE_LEARNER : role);
}
