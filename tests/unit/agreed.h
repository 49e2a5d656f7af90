/*
 * agreed.h - agreed states for tests of the core: a cluster is founded and grows by commands alone, as a real one.
 *
 * Data nodes are A to E with node ids 1 to 5, the witness is W with 9. Node n's data directory has the identity 0xD0 +
 * n unless it is changed. agreed_apply() also checks the rules that hold for every command.
 */
#ifndef RAFTMGR_TEST_AGREED_H
#define RAFTMGR_TEST_AGREED_H

#include "core/log/apply.h"
#include "core/log/codec.h"
#include "unit.h"

enum { A = 1, B, C, D, E, W = 9 };

#define AGREED_SYSTEM 0x5151
#define AGREED_TIMELINE 3

static inline struct directory_id agreed_directory(int32_t node_id)
{
    return (struct directory_id){ 0xD0 + (uint64_t)node_id };
}

/* The states are equal, except for the version, which counts every command. */
static inline bool agreed_same(const struct cluster *left, const struct cluster *right)
{
    struct cluster same = *right;
    AUTO(buf) one = { .max = SNAPSHOT_BYTES_MAX };
    AUTO(buf) two = { .max = SNAPSHOT_BYTES_MAX };

    same.version = left->version;
    cluster_encode(left, &one);
    cluster_encode(&same, &two);
    return !one.failed && one.length == two.length && memcmp(one.bytes, two.bytes, one.length) == 0;
}

static inline enum apply_result agreed_apply(struct cluster *cluster, const struct command *command)
{
    struct cluster before = *cluster;
    char reason[TEXT_SIZE] = "?";
    enum apply_result result = cluster_apply(cluster, command, reason);

    CU_ASSERT_EQUAL_FATAL(cluster->version, before.version + 1);
    CU_ASSERT_FATAL(result == APPLY_OK || agreed_same(&before, cluster));
    CU_ASSERT_FATAL((result >= APPLY_REFUSED) == (reason[0] != '\0'));
    return result;
}

/* A command as this member's present daemon would propose it; the caller fills in the fields of its kind. */
static inline struct command agreed_by(const struct cluster *cluster, int32_t node_id, enum command_kind kind)
{
    const struct member *member = cluster_member(cluster, node_id);
    struct command command;

    assert(member);
    memset(&command, 0, sizeof command);
    command.kind = kind;
    command.raft_id = member->raft_id;
    command.start_no = member->start_no;
    command.wall_us = 1000;
    return command;
}

static inline struct node_profile agreed_profile(int32_t node_id)
{
    struct node_profile profile = { .priority = 100 };

    (void)snprintf(profile.address, sizeof profile.address, "10.0.0.%d:7654", node_id);
    (void)snprintf(profile.conninfo, sizeof profile.conninfo, "host=10.0.0.%d", node_id);
    return profile;
}

static inline struct command agreed_founding(void)
{
    struct command command = {
        .kind = COMMAND_FOUND,
        .raft_id = 1,
        .start_no = 1,
        .found = {
            .cluster_id = 77,
            .system_identifier = AGREED_SYSTEM,
            .timeline = { AGREED_TIMELINE },
            .directory = agreed_directory(A),
            .policy = {
                .failure_timeout_ms = 2000,
                .stall_timeout_ms = STALL_MS_DEFAULT,
                .lease_ttl_ms = 5000,
                .guard_kill_time_ms = 1000,
                .raft_election_timeout_ms = 500,
                .raft_heartbeat_ms = 50,
                .durability = DURABILITY_QUORUM,
                .synchronous_count = 1,
                .voters_max = 5,
                .voter_replace_after_ms = 60000,
            },
            .node_id = A,
            .name = "node1",
            .profile = agreed_profile(A),
        },
    };

    return command;
}

static inline void agreed_found(struct cluster *cluster)
{
    struct command command = agreed_founding();

    *cluster = (struct cluster){ 0 };
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
}

static inline struct command agreed_join(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_by(cluster, A, COMMAND_JOIN);
    struct command_join *join = &command.join;

    join->node_id = node_id;
    join->kind = node_id == W ? NODE_WITNESS : NODE_DATA;
    (void)snprintf(join->name, sizeof join->name, "node%d", node_id);
    join->profile = agreed_profile(node_id);
    join->system_identifier = AGREED_SYSTEM;
    join->config_version = cluster->config_version;
    return command;
}

static inline struct command agreed_hello(const struct cluster *cluster, int32_t node_id, uint64_t start_no)
{
    struct command command = agreed_by(cluster, node_id, COMMAND_HELLO);

    command.start_no = start_no;
    command.hello.profile = agreed_profile(node_id);
    return command;
}

static inline struct command agreed_register(const struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_by(cluster, A, COMMAND_REGISTER);

    command.registration.node_id = node_id;
    return command;
}

static inline struct command agreed_voter(const struct cluster *cluster, int32_t node_id, bool votes)
{
    struct command command = agreed_by(cluster, A, COMMAND_VOTER);

    command.voter = (struct command_voter){ node_id, votes, cluster->config_version };
    return command;
}

static inline struct command agreed_directory_is(const struct cluster *cluster, int32_t node_id,
                                                 struct directory_id directory)
{
    struct command command = agreed_by(cluster, node_id, COMMAND_DIRECTORY);

    command.directory.directory = directory;
    return command;
}

/* Joins, says hello, is registered and votes. */
static inline void agreed_grow(struct cluster *cluster, int32_t node_id)
{
    struct command command = agreed_join(cluster, node_id);

    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    command = agreed_hello(cluster, node_id, 1);
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    if (node_id != W) {
        command = agreed_directory_is(cluster, node_id, agreed_directory(node_id));
        CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    }
    command = agreed_register(cluster, node_id);
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    command = agreed_voter(cluster, node_id, true);
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
}

#define ACCEPTED(cluster, ...)                                                                                         \
    do {                                                                                                               \
        struct command command_ = __VA_ARGS__;                                                                         \
        CU_ASSERT(agreed_apply(cluster, &command_) == APPLY_OK);                                                       \
    } while (0)
#define NOTHING(cluster, ...)                                                                                          \
    do {                                                                                                               \
        struct command command_ = __VA_ARGS__;                                                                         \
        CU_ASSERT(agreed_apply(cluster, &command_) == APPLY_NOTHING);                                                  \
    } while (0)
#define REFUSED(cluster, ...)                                                                                          \
    do {                                                                                                               \
        struct command command_ = __VA_ARGS__;                                                                         \
        CU_ASSERT(agreed_apply(cluster, &command_) >= APPLY_REFUSED);                                                  \
    } while (0)

#endif
