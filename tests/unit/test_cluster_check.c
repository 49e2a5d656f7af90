/*
 * test_cluster_check.c - the invariants of the agreed state. Each violation is noticed, no command can cause one, and
 * an honest member never proposes a command that would.
 */
#include "any_command.h"
#include "core/log/check.h"
#include "fill_command.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

/* A, the primary, with B, C and the witness W, in each phase of a primary. */
static void healthy(struct cluster *cluster)
{
    agreed_four(cluster, 1);
}

static void fenced(struct cluster *cluster)
{
    agreed_four(cluster, 1);
    agreed_do_fence(cluster);
}

static void elected(struct cluster *cluster)
{
    fenced(cluster);
    ACCEPTED(cluster, agreed_elect(cluster, B, REQUIREMENT(1, A, C)));
}

static void switching(struct cluster *cluster)
{
    agreed_four(cluster, 1);
    ACCEPTED(cluster, agreed_switchover(cluster, B));
}

#define BROKEN(state, damage)                                                                                          \
    do {                                                                                                               \
        struct cluster cluster;                                                                                        \
        state(&cluster);                                                                                               \
        CU_ASSERT_PTR_NULL(cluster_check(&cluster));                                                                   \
        damage;                                                                                                        \
        CU_ASSERT_PTR_NOT_NULL(cluster_check(&cluster));                                                               \
    } while (0)

/* Each question "is there a member with this number" has exactly one answer. */
static void members_are_distinct(void)
{
    BROKEN(healthy, cluster.member_count = 0);
    BROKEN(healthy, cluster.member_count = MEMBERS_MAX + 1);
    BROKEN(healthy, cluster.members[1].node_id = -2);
    BROKEN(healthy, cluster.members[1].node_id = A);
    BROKEN(healthy, cluster.members[1].raft_id = 0);
    BROKEN(healthy, cluster.members[1].raft_id = cluster.members[2].raft_id);
    BROKEN(healthy, cluster.raft_id_last--);
    BROKEN(healthy, cluster.members[1].name[0] = '\0');
    BROKEN(healthy, (void)text_copy(cluster.members[1].name, NAME_SIZE, "NODE3"));
    BROKEN(healthy, cluster.members[1].directory = cluster.members[2].directory);
    BROKEN(healthy, cluster.members[1].start_no = 0);
    BROKEN(healthy, cluster.members[3].directory.no = 1);
    BROKEN(healthy, cluster.members[1].registered = false);
    BROKEN(healthy, for (int i = 0; i < 4; i++) cluster.members[i].voter = false);
}

static void a_primary_belongs_to_its_token(void)
{
    BROKEN(healthy, cluster.primary.phase = PRIMARY_NONE);
    BROKEN(healthy, cluster.primary.node_id = W);
    BROKEN(healthy, cluster.primary.node_id = E);
    BROKEN(healthy, cluster.primary.token.no++);
    BROKEN(fenced, cluster.token.no++);
    BROKEN(healthy, cluster.primary.directory.no = 0);
    BROKEN(healthy, cluster.members[0].directory.no++);
    BROKEN(healthy, cluster.primary.timeline.no++);
}

static void an_operation_fits_its_phase(void)
{
    BROKEN(fenced, cluster.operation.kind = OPERATION_NONE);
    BROKEN(fenced, cluster.operation.kind = OPERATION_SWITCHOVER);
    BROKEN(elected, cluster.operation.kind = OPERATION_NONE);
    BROKEN(healthy, cluster.operation.kind = OPERATION_FAILOVER);
    BROKEN(elected, cluster.operation.from = E);
    BROKEN(switching, cluster.operation.to = E);
    BROKEN(switching, cluster.pause = PAUSE_ON);
}

static void requirements_can_be_met(void)
{
    BROKEN(healthy, cluster.requirement_count = 0);
    BROKEN(healthy, cluster.requirements[0].k = 3);
    BROKEN(fenced, cluster.requirements[0].k = 3);
    BROKEN(healthy, cluster.requirements[0].directories[0] = agreed_directory(A));
    BROKEN(healthy, cluster.requirements[0].directories[0] = cluster.requirements[0].directories[1]);
    BROKEN(healthy, cluster.requirements[0].directories[0].no = 0);
    BROKEN(healthy, cluster.requirement_version++);
}

/* Two requirements become one when a third comes, and the primary's own directory takes one place. */
static void requirements_fit_into_one(void)
{
    struct cluster cluster;

    healthy(&cluster);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, B)));
    for (uint32_t i = 0; i < REQUIREMENTS_MAX; i++) {
        cluster.requirements[i].count = DIRECTORIES_MAX - 1;
        for (uint32_t j = 0; j < DIRECTORIES_MAX; j++)
            cluster.requirements[i].directories[j].no = 1 + j;
    }
    CU_ASSERT_PTR_NULL(cluster_check(&cluster));
    cluster.requirements[1].directories[0].no = DIRECTORIES_MAX;
    CU_ASSERT_PTR_NOT_NULL(cluster_check(&cluster));
}

static void numbers_are_in_order(void)
{
    BROKEN(elected, cluster.known_timelines[0].timeline = cluster.known_timelines[1].timeline);
    BROKEN(elected, cluster.known_timelines[1].node_id = A);
    BROKEN(elected, cluster.timeline_max.no--);
    BROKEN(healthy, cluster.timeline_old = cluster.timeline_max);
    BROKEN(healthy, cluster.known_timeline_count = 0);
    BROKEN(healthy, cluster.config_version = cluster.version + 1);
    BROKEN(healthy, cluster.lease_max_ms = cluster.policy.lease_ttl_ms - 1);
    struct cluster unfounded = { .version = 3 };
    CU_ASSERT_PTR_NULL(cluster_check(&unfounded));
    unfounded.member_count = 1;
    CU_ASSERT_PTR_NOT_NULL(cluster_check(&unfounded));
}

#define BROKEN_STEP(damage)                                                                                            \
    do {                                                                                                               \
        struct cluster before, cluster;                                                                                \
        elected(&before);                                                                                              \
        cluster = before;                                                                                              \
        CU_ASSERT_PTR_NULL(cluster_check_step(&before, &cluster));                                                     \
        damage;                                                                                                        \
        CU_ASSERT_PTR_NOT_NULL(cluster_check_step(&before, &cluster));                                                 \
    } while (0)

/* Numbers and identities are never given out twice. */
static void nothing_goes_back(void)
{
    BROKEN_STEP(cluster.cluster_id++);
    BROKEN_STEP(cluster.token.no--);
    BROKEN_STEP(cluster.primary.token.no--);
    BROKEN_STEP(cluster.timeline_max.no--);
    BROKEN_STEP(cluster.raft_id_last--);
    BROKEN_STEP(cluster.requirement_version--);
    BROKEN_STEP(cluster.record_count--);
    BROKEN_STEP(cluster.member_count--);
    BROKEN_STEP(cluster.members[1].voter = false);
    BROKEN_STEP(cluster.members[1].voter = cluster.members[2].voter = false; cluster.config_version = cluster.version);
    BROKEN_STEP(cluster.primary.node_id = C);
    BROKEN_STEP(cluster.primary.token.no++); /* another election, under the timeline of this one */
}

/* The command's own rule accepts each of these. Only its result is wrong, so the old state stays. */
static void a_broken_result_is_refused(void)
{
    struct cluster cluster;
    struct requirement all = { .k = 1, .count = DIRECTORIES_MAX };
    char reason[TEXT_SIZE];

    fenced(&cluster);
    for (uint32_t i = 0; i < DIRECTORIES_MAX; i++)
        all.directories[i].no = agreed_directory(A).no + (i == 1 ? 1000 : i); /* all but the winner's */
    struct command elect = agreed_elect(&cluster, B, all);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &elect, reason), APPLY_UNSOUND);
    CU_ASSERT_PTR_NOT_NULL(strstr(reason, "too many data directories"));
    REFUSED(&cluster, elect);
    struct command found = agreed_founding();
    found.found.node_id = 0;
    struct cluster none = { 0 };
    REFUSED(&none, found);
}

/* Random fields under the name of a running member: more than a hostile member can send. */
static struct command hostile_command(const struct cluster *cluster)
{
    const struct member *by = &cluster->members[rand_below(&chance, cluster->member_count)];
    struct command command;

    fill_command(&command, (enum command_kind)(1 + rand_below(&chance, COMMAND_COUNT - 1)));
    command.raft_id = by->raft_id;
    command.start_no = by->start_no + (command.kind == COMMAND_HELLO);
    return command;
}

/*
 * Random commands on the states that they lead to. An assertion of cluster_apply() would end this run. No invariant is
 * so strict that a command which fits the state meets it.
 */
static void no_command_breaks_the_state(void)
{
    uint32_t accepted = 0, caught = 0;

    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct cluster cluster;
        rand_seed(&chance, seed);
        agreed_four(&cluster, (uint32_t)(seed % 3));
        agreed_grow(&cluster, D);
        for (int i = 0; i < 1000; i++) {
            struct command fitting = any_fitting_command(&chance, &cluster);
            enum apply_result result = cluster_apply(&cluster, &fitting, NULL);
            accepted += result == APPLY_OK;
            CU_ASSERT_NOT_EQUAL_FATAL(result, APPLY_UNSOUND);
            struct command hostile = i % 2 ? hostile_command(&cluster) : any_command(&chance, &cluster);
            struct cluster before = cluster;
            result = cluster_apply(&cluster, &hostile, NULL);
            if (result != APPLY_OK)
                CU_ASSERT_FATAL(agreed_same(&before, &cluster));
            caught += result == APPLY_UNSOUND;
            CU_ASSERT_PTR_NULL_FATAL(cluster_check(&cluster));
            if (cluster.member_count < before.member_count)
                cluster = before; /* any_fitting_command() needs all members */
        }
    }
    CU_ASSERT(accepted > 10000 && caught > 20);
}

/* Damage that no command has caused is this member's own. It must not make decisions from such a state. */
static void a_damaged_memory_stops_the_member(void)
{
    struct cluster cluster;
    int status = 0;

    healthy(&cluster);
    cluster.primary.token.no += 5;
    pid_t child = fork();
    if (child == 0) {
        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){ 0 });
        (void)signal(SIGABRT, SIG_DFL);
        (void)close(STDERR_FILENO);
        struct command command = agreed_hello(&cluster, B, 2);
        (void)cluster_apply(&cluster, &command, NULL);
        _exit(0);
    }
    CU_ASSERT_FATAL(child > 0 && waitpid(child, &status, 0) == child);
    CU_ASSERT(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

static const struct unit_test tests[] = {
    { "members are distinct", members_are_distinct },
    { "a primary belongs to its token", a_primary_belongs_to_its_token },
    { "an operation fits the phase of the primary", an_operation_fits_its_phase },
    { "requirements can be met", requirements_can_be_met },
    { "requirements fit into one", requirements_fit_into_one },
    { "numbers are in order", numbers_are_in_order },
    { "nothing that was given out goes back", nothing_goes_back },
    { "a command with a broken result is refused", a_broken_result_is_refused },
    { "no command breaks the state", no_command_breaks_the_state },
    { "a member with a damaged memory stops", a_damaged_memory_stops_the_member },
};
const struct unit_suite suite_cluster_check = UNIT_SUITE("cluster_check", tests);
