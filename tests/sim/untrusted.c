/* untrusted.c - see untrusted.h. */
#include "untrusted.h"

#include "core/log/blank.h"
#include "log.h"
#include "world.h"

#define SECRET "hunter"

bool untrusted_host(const struct host *host)
{
    return !host->data && profile_has(host->world, FAMILY_UNTRUSTED, false);
}

static bool untrusted_are_hostile(const struct world *world)
{
    return profile_permille(world, FAMILY_UNTRUSTED, 500) && !profile_has(world, FAMILY_LASTING, false);
}

/* The simulator's members need their keys only for this. False: one is missing, and on its way. */
static bool untrusted_give_keys(struct host *through)
{
    const struct cluster *cluster = &through->manager.cluster;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct command command = { COMMAND_KEY, .key.key = { { (uint8_t)cluster->members[i].node_id } } };
        if (!key_is_set(&cluster->members[i].keys.key))
            (void)operator_submit(world_host(through->world, cluster->members[i].node_id), &command);
    }
    return cluster_keys_in_force(cluster);
}

bool untrusted_invite(struct host *through, struct host *host, struct key *ret_permit)
{
    const struct cluster *cluster = &through->manager.cluster;
    struct command command = { COMMAND_PERMIT, .permit.permit = { .pass.answer = { SECRET },
                                                                  .once = true,
                                                                  .witness = true,
                                                                  .untrusted = true,
                                                                  .node_id = host->node_id,
                                                                  .until_us = INT64_MAX } };

    for (uint32_t i = 0; i < cluster->admissions.permit_count; i++) {
        const struct permit *permit = &cluster->admissions.permits[i];
        *ret_permit = permit->pass.key;
        if (permit->node_id == host->node_id && permit->state == PERMIT_OPEN)
            return true;
    }
    host->asked_us = 0;
    uint64_t number = rand_next(&host->world->rand);
    memcpy(command.permit.permit.pass.key.bytes, &number, sizeof number);
    if (untrusted_give_keys(through))
        (void)operator_submit(through, &command);
    return false;
}

struct host *untrusted_redirect(struct host *through, const struct command *command)
{
    struct world *world = through->world;

    if (!untrusted_host(through) || command->kind == COMMAND_REGISTER)
        return through;
    for (uint32_t i = 1; i < world->profile.data; i++)
        if (world->hosts[i].daemon_up && world->hosts[i].manager.node.hello && !world->hosts[i].removed)
            return &world->hosts[i];
    return &world->hosts[0];
}

bool untrusted_is_unknown(const struct host *host, const struct host *caller)
{
    const struct cluster *known = manager_known_cluster(&host->manager);

    return untrusted_host(caller) && caller->raft.raft_id > known->raft_id_last &&
           caller->raft.raft_id > host->raft.raft_id;
}

struct cursor untrusted_read(const struct host *host, uint32_t at, uint32_t length, bool state)
{
    static struct buf blanked = { .max = (size_t)SNAPSHOT_BYTES_MAX };
    const uint8_t *bytes = host->world->store + at;

    if (!untrusted_host(host))
        return cursor_of(bytes, length);
    blanked.length = 0;
    if (state && host->world->plant == PLANT_SNAPSHOT_TELLS)
        buf_put(&blanked, bytes, length);
    else if (!blank_encoded(bytes, length, state, &blanked))
        check_fail(host->world, "STATE", "n%u gets bytes that cannot be blanked", host->index + 1);
    if (memmem(blanked.bytes, blanked.length, SECRET, strlen(SECRET)))
        check_fail(host->world, "TRUST", "n%u learns a secret", host->index + 1);
    return cursor_of(blanked.bytes, blanked.length);
}

void untrusted_hand_back(struct host *host, const struct raft_message *request)
{
    const struct raft_node *raft = &host->raft;
    struct raft_message message = { .kind = RAFT_HANDED_BACK, .from = raft->raft_id, .to = request->from };
    uint64_t before = request->index < raft->last ? request->index : raft->last;

    /* Where the logs part is not known, so it begins earlier. */
    if (log_term(host, before) != request->index_term)
        for (uint32_t back = 0; back < BATCH_MAX / 2 && before > 1 && log_term(host, before - 1) != 0; back++)
            before--;
    message.index = before;
    message.index_term = log_term(host, before);
    for (uint64_t index = before + 1; index >= raft->first && index <= raft->last && message.count < BATCH_MAX; index++)
        message.entries[message.count++] = raft->log[index - raft->first];
    if (message.count > 0)
        net_send_raft(host, &message);
}

/* By one parameter, or with all settings. The values have one length, so the witness sees no difference. */
static void untrusted_share_secret(struct world *world, struct host *through)
{
    const struct cluster *cluster = &through->manager.cluster;
    struct shared_parameter row = { .name = "archive_command" };
    static struct shared_parameters shared; /* large */

    shared_copy(&shared, &cluster->shared);
    (void)snprintf(row.value, sizeof row.value, "copy " SECRET "%d", (int)world_chance(world, 1, 2));
    struct command command = { .kind = COMMAND_PARAMETER, .parameter = { .row = row, .version = shared.version } };
    if (world_permille(world, 500) && shared_set(&shared, row.name, row.value)) {
        command = (struct command){ .kind = COMMAND_SETTINGS,
                                    .settings = { .based_on = cluster->version,
                                                  .policy = cluster->policy,
                                                  .member_count = cluster->member_count } };
        command.settings.shared = shared_lend(&shared);
        for (uint32_t i = 0; i < cluster->member_count; i++)
            command.settings.members[i] = member_values_of(&cluster->members[i]);
    }
    (void)operator_submit(through, &command);
}

/* Each would take effect from a trusted witness. */
static void untrusted_send_command(struct host *host)
{
    const struct cluster *cluster = &host->manager.cluster;
    const struct member *victim = &cluster->members[world_chance(host->world, 0, cluster->member_count - 1)];
    struct command commands[] = {
        { COMMAND_PARAMETER, .parameter = { { "archive_command", "run" }, .version = cluster->shared.version } },
        { COMMAND_PAUSE, .pause = { .state = PAUSE_ON, .pause_version = cluster->pause_version } },
        { COMMAND_REMOVE, .remove = { .node_id = victim->node_id, .raft_id = victim->raft_id } },
        { COMMAND_SWITCHOVER,
          .switchover = { .node_id = victim->node_id, .token = cluster->token, .timeout_ms = 9000 } },
        { COMMAND_HOST_OFF, .host_off = { victim->node_id, cluster->token, victim->start_no } },
        { COMMAND_ACCEPT_LOSS, .override = { victim->node_id, victim->directory, cluster->token,
                                             cluster->requirement_version, .timeline = { 1 }, .position = { 1 } } },
    };

    (void)manager_submit(&host->manager, &commands[world_chance(host->world, 0, ARRAY_LEN(commands) - 1)],
                         clock_of(host), NULL);
}

/* It deposes the primary, or reports as a leader with the data of this member. */
static void untrusted_send_lie(struct host *host, const struct member *to)
{
    const struct cluster *cluster = &host->manager.cluster;
    static struct message message;

    message = (struct message){ MESSAGE_REPORT, FORMAT_NEWEST, .report = host->manager.report };
    message.report.leads = message.report.want_primary_data = true;
    message.report.fetch_node = to->node_id;
    message.report.fetch_from = cluster->primary.node_id;
    message.report.pg_state = PG_STANDBY;
    message.report.fence.data = world_permille(host->world, 500);
    message.report.fence.directory = to->directory;
    message.report.fence.end.at = INT64_MAX;
    if (world_permille(host->world, 500))
        message = (struct message){ MESSAGE_LEASE_REPLY, FORMAT_NEWEST,
                                    .reply = { host->node_id, to->start_no, .token = { cluster->token.no + 1 } } };
    if (to->raft_id != host->raft.raft_id)
        net_send(host, to->raft_id, &message);
}

void untrusted_moment(struct world *world)
{
    if (!profile_has(world, FAMILY_UNTRUSTED, false))
        return;
    struct host *through = operator_through(world, true);
    if (through && !world->healed && world_permille(world, 100))
        untrusted_share_secret(world, through);
    for (uint32_t i = world->profile.data; i < world->profile.hosts && untrusted_are_hostile(world); i++) {
        struct host *host = &world->hosts[i];
        const struct cluster *cluster = &host->manager.cluster;
        if (!host->daemon_up || host_frozen(host) || world->now_us < host->paused_until_us || !host->manager.node.hello)
            continue;
        untrusted_send_command(host);
        for (uint32_t k = 0; k < cluster->member_count && world->plant != PLANT_WITNESS_TRUSTED; k++)
            untrusted_send_lie(host, &cluster->members[k]);
    }
}

void untrusted_check_command(const struct host *host, const struct command *command)
{
    const struct host *sender = world_host_by_raft(host, command->raft_id);

    if (sender && untrusted_host(sender) && command->kind != COMMAND_HELLO && command->kind != COMMAND_REGISTER)
        check_fail(host->world, "TRUST", "%s of n%u takes effect", command_name(command->kind), sender->index + 1);
}

void untrusted_check_event(const struct host *host, enum event event)
{
    if (event == EVENT_WITNESS_SPLIT || (event == EVENT_WITNESS_REFUSED && !untrusted_are_hostile(host->world)))
        check_fail(host->world, "TRUST", "n%u logs %s of an honest witness", host->index + 1, event_name(event));
}
