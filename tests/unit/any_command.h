/*
 * any_command.h - random commands: valid ones, and those that an old, confused or hostile member could send. For
 * clusters of agreed_steps.h with the members A, B, C, D and W.
 */
#ifndef RAFTMGR_TEST_ANY_COMMAND_H
#define RAFTMGR_TEST_ANY_COMMAND_H

#include "any_parts.h"

static inline struct command any_slots(const struct cluster *cluster, enum command_kind kind, bool lost)
{
    struct command command = agreed_by(cluster, cluster->primary.node_id, kind);

    if (kind == COMMAND_FORGET_SLOT)
        command.forget_slot = (struct command_forget_slot){ "sales", cluster->slots.version };
    else
        command.slots = (struct slot_list){ .version = cluster->slots.version,
                                            .token = cluster->token,
                                            .count = 1,
                                            .slots = { { .name = "sales", .fate = lost ? FATE_LOST : FATE_PRESENT } } };
    return command;
}

/* The fields fit the present state, though it may be the wrong time for the command. */
static inline struct command any_fields(struct rand *chance, const struct cluster *cluster, enum command_kind kind,
                                        int32_t on)
{
    uint32_t lease_ms = 3000 + 1000 * (uint32_t)rand_below(chance, 3);
    bool coin = rand_below(chance, 2) == 0;

    switch (kind) {
    case COMMAND_FOUND:
        return agreed_founding();
    case COMMAND_HELLO:
        return agreed_hello(cluster, on, cluster_member(cluster, on)->start_no + 1);
    case COMMAND_JOIN:
        return coin ? agreed_rejoin(cluster, on) : agreed_join(cluster, on);
    case COMMAND_REGISTER:
        return agreed_register(cluster, on);
    case COMMAND_VOTER:
        return agreed_voter(cluster, on, coin);
    case COMMAND_DIRECTORY:
        return agreed_directory_is(cluster, on, agreed_directory(on));
    case COMMAND_POLICY:
        return agreed_lease(cluster, lease_ms);
    case COMMAND_LEASE_MAX:
        return any_lease_max(cluster, lease_ms);
    case COMMAND_FENCE:
        return agreed_fence(cluster);
    case COMMAND_ELECT:
        return any_election(chance, cluster, on);
    case COMMAND_PROMOTED:
        return agreed_promoted(cluster);
    case COMMAND_RESTART:
        return agreed_restart(cluster);
    case COMMAND_SWITCHOVER:
        return agreed_switchover(cluster, on);
    case COMMAND_ADD:
        return agreed_add(cluster, any_requirement(chance, cluster));
    case COMMAND_END:
        return agreed_end(cluster);
    case COMMAND_RESERVE:
        return agreed_reserve(cluster, on, cluster->timeline_max.no + coin);
    case COMMAND_PAUSE:
        return agreed_pause(cluster, cluster->primary.node_id, (enum pause_state)rand_below(chance, 3));
    case COMMAND_WRITE_OFF:
    case COMMAND_ACCEPT_LOSS:
        return any_override(chance, cluster, kind, on);
    case COMMAND_REMOVE:
        return agreed_remove(cluster, on, false); /* the other commands here need all members */
    case COMMAND_MEMBER_SET:
        return agreed_member_set(cluster, on, 100 + coin);
    case COMMAND_CALL_OFF:
        return agreed_call_off(cluster);
    case COMMAND_CONNECTION:
        return agreed_connection(cluster, on, coin);
    case COMMAND_RETURN:
        return (struct command){ .kind = kind, .returned = { on + 70, "left", { .end = { cluster->version } } } };
    case COMMAND_TAKE_BACK:
        return (struct command){ .kind = kind, .take_back = cluster->left.version };
    case COMMAND_SLOTS:
    case COMMAND_FORGET_SLOT:
        return any_slots(cluster, kind, coin);
    case COMMAND_LAPSE:
        return (struct command){ .kind = kind, .lapse = cluster->primary.token };
    case COMMAND_KEEP:
        return agreed_keep(cluster, on);
    case COMMAND_NOMINATE:
        return (struct command){ .kind = kind, .nominate = { on, cluster->token } };
    case COMMAND_REPLACE:
        return (struct command){ .kind = kind, .nominate = { on, cluster->primary.token } };
    case COMMAND_FOLLOW:
        return any_follow(chance, cluster, on);
    case COMMAND_TAKE_OVER:
        return agreed_take_over(cluster, on, coin);
    case COMMAND_CLEANUP:
        return agreed_cleanup(cluster, on);
    case COMMAND_RESTART_ORDER:
        return agreed_restart_order(cluster, on);
    case COMMAND_PARAMETER:
        return agreed_parameter(cluster, coin ? "work_mem" : "max_connections", on == A ? NULL : "64");
    case COMMAND_KEY:
        return any_key(chance, cluster, on);
    case COMMAND_PERMIT:
        return any_permit(chance, cluster);
    case COMMAND_SCHEDULE:
        return any_schedule(chance, cluster, on);
    case COMMAND_REINIT: {
        const struct member *node = cluster_member(cluster, on);
        const struct reinit order = { .at = node ? node->reinit.at : 0,
                                      .step = (enum reinit_step)(1 + cluster->version % 4) };
        return (struct command){ .kind = kind, .reinit = { on, node ? node->raft_id : 0, order } };
    }
    case COMMAND_SETTINGS:
        return any_settings(chance, cluster);
    case COMMAND_PASSWORD:
        return any_password(chance, cluster);
    case COMMAND_CHANGE:
    case COMMAND_ADVANCE:
    case COMMAND_PART:
        return any_change(chance, cluster, kind, on);
    case COMMAND_FILE_VALUES:
        return (struct command){ .kind = kind, .file_values.priority = 100 };
    case COMMAND_DISTRUST:
        return (struct command){ .kind = kind, .distrust.raft_id = cluster_member(cluster, coin ? W : on)->raft_id };
    case COMMAND_LOG_KEY:
        return (struct command){ .kind = kind, .log_key = { .no = cluster->log_key.no, .made = true } };
    case COMMAND_FORMAT:
    case COMMAND_DETACH:
        return (struct command){ .kind = kind };
    case COMMAND_HOST_OFF:
    case COMMAND_BEGIN_ANEW: /* it leaves one member: test_cluster_epoch.c */
    case COMMAND_COUNT:
        break;
    }
    return agreed_host_off(cluster, cluster->primary.node_id);
}

static inline struct command any_fitting_command(struct rand *chance, const struct cluster *cluster)
{
    static const int32_t nodes[] = { A, B, C, D, W };
    enum command_kind kind = (enum command_kind)(1 + rand_below(chance, COMMAND_COUNT - 1));
    if (cluster_demotes(cluster) && rand_below(chance, 4) == 0)
        kind = COMMAND_FOLLOW; /* many other commands would end the demotion first */
    const struct member *by = cluster_member(cluster, nodes[rand_below(chance, 5)]);
    struct command command = any_fields(chance, cluster, kind, nodes[rand_below(chance, 5)]);

    /* The other kinds are proposed by the member that they change. */
    if (kind != COMMAND_FOUND && kind != COMMAND_HELLO && kind != COMMAND_DIRECTORY && kind != COMMAND_PROMOTED &&
        kind != COMMAND_PAUSE && kind != COMMAND_CALL_OFF && kind != COMMAND_KEEP) {
        command.raft_id = by->raft_id;
        command.start_no = by->start_no;
    }
    return command;
}

/* One byte of it is changed, so that something in it is wrong or old. */
static inline void any_byte_changed(struct rand *chance, struct command *command)
{
    static uint8_t kept[COMMAND_BYTES_MAX]; /* the command borrows from it */
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    command_encode(command, &bytes);
    memcpy(kept, bytes.bytes, bytes.length);
    uint8_t *byte = &kept[2 + rand_below(chance, bytes.length - 2)]; /* behind version and kind */
    const uint64_t others[] = { *byte + 1u, *byte - 1u, rand_next(chance) };
    *byte = (uint8_t)others[rand_below(chance, ARRAY_LEN(others))];
    (void)command_decode(kept, bytes.length, command, NULL); /* unchanged if the bytes are no command */
}

/* One in four is not quite right. */
static inline struct command any_command(struct rand *chance, const struct cluster *cluster)
{
    struct command command = any_fitting_command(chance, cluster);

    if (rand_below(chance, 4) == 0)
        any_byte_changed(chance, &command);
    if (command.kind == COMMAND_REMOVE)
        command.remove.finish = false; /* the byte may have been this one */
    return command;
}

#endif
