/*
 * test_http_checks.c - what load balancers are told. A wrong 200 for /primary leads clients to a server that may not
 * take writes, so each state is held against each path.
 */
#include "http/checks.h"

#include "status_world.h"

#define LIMIT UINT64_C(1000000)

static const struct check_node primary = { .primary = true, .running = true, .lag_bytes = NOT_KNOWN };
/* It runs, but has no lease. */
static const struct check_node expired = { .running = true, .lag_bytes = NOT_KNOWN };
static const struct check_node synchronous = {
    .running = true, .standby = true, .streaming = true, .synchronous = true, .lag_bytes = 0, .readiness_lag_max = LIMIT
};
static const struct check_node behind = {
    .running = true, .standby = true, .streaming = true, .lag_bytes = 2 * LIMIT, .readiness_lag_max = LIMIT
};
static const struct check_node cut_off = {
    .running = true, .standby = true, .lag_bytes = NOT_KNOWN, .readiness_lag_max = LIMIT
};
static const struct check_node stopped = { .lag_bytes = NOT_KNOWN };

static void answers_each_path(void)
{
    static const struct {
        const char *path, *lag;
        unsigned primary, expired, synchronous, behind, cut_off, stopped;
    } rows[] = {
        { "/", NULL, 200, 503, 503, 503, 503, 503 },
        { "/primary", NULL, 200, 503, 503, 503, 503, 503 },
        { "/primary", "0", 200, 503, 503, 503, 503, 503 },
        { "/read-write", NULL, 200, 503, 503, 503, 503, 503 },
        { "/master", NULL, 200, 503, 503, 503, 503, 503 },
        { "/leader", NULL, 200, 503, 503, 503, 503, 503 },
        { "/replica", NULL, 503, 503, 200, 200, 200, 503 },
        { "/replica", "1MB", 503, 503, 200, 503, 503, 503 },
        { "/replica", "2000000", 503, 503, 200, 200, 503, 503 },
        { "/replica", "1.5MB", 503, 503, 200, 503, 503, 503 },
        { "/replica", "1.95 MB", 503, 503, 200, 200, 503, 503 },
        { "/replica", "much", 503, 503, 200, 200, 200, 503 },
        { "/primary", "1 mile", 200, 503, 503, 503, 503, 503 },
        { "/replica", "", 503, 503, 200, 200, 200, 503 },
        { "/read-only", NULL, 200, 503, 200, 200, 200, 503 },
        { "/read-only", "1MB", 200, 503, 200, 503, 503, 503 },
        { "/synchronous", NULL, 503, 503, 200, 503, 503, 503 },
        { "/sync", NULL, 503, 503, 200, 503, 503, 503 },
        { "/quorum", NULL, 503, 503, 200, 503, 503, 503 },
        { "/read-only-sync", NULL, 200, 503, 200, 503, 503, 503 },
        { "/read-only-quorum", NULL, 200, 503, 200, 503, 503, 503 },
        { "/standby-leader", NULL, 503, 503, 503, 503, 503, 503 },
        { "/asynchronous", NULL, 503, 503, 503, 200, 200, 503 },
        { "/async", "1MB", 503, 503, 503, 503, 503, 503 },
        { "/health", NULL, 200, 200, 200, 200, 200, 503 },
        { "/liveness", NULL, 200, 200, 200, 200, 200, 200 },
        { "/readiness", NULL, 200, 503, 200, 503, 503, 503 },
        { "/readiness", "3MB", 200, 503, 200, 200, 503, 503 },
        { "/primaryx", NULL, 404, 404, 404, 404, 404, 404 },
        { "", NULL, 404, 404, 404, 404, 404, 404 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct check_query query = { .lag = rows[i].lag };
        CU_ASSERT_EQUAL(check_status(&primary, rows[i].path, &query), rows[i].primary);
        CU_ASSERT_EQUAL(check_status(&expired, rows[i].path, &query), rows[i].expired);
        CU_ASSERT_EQUAL(check_status(&synchronous, rows[i].path, &query), rows[i].synchronous);
        CU_ASSERT_EQUAL(check_status(&behind, rows[i].path, &query), rows[i].behind);
        CU_ASSERT_EQUAL(check_status(&cut_off, rows[i].path, &query), rows[i].cut_off);
        CU_ASSERT_EQUAL(check_status(&stopped, rows[i].path, &query), rows[i].stopped);
    }
}

/* A standby that has lost its primary serves old data, and one at another site is far away. */
static void tags_and_states_choose_standbys(void)
{
    const struct check_query streaming = { .replication_state = "streaming" };
    const struct check_query archive = { .replication_state = "in archive recovery" };
    const struct check_query elsewhere = { .other_tags = true };

    CU_ASSERT_EQUAL(check_status(&behind, "/replica", &streaming), 200);
    CU_ASSERT_EQUAL(check_status(&cut_off, "/replica", &streaming), 503);
    CU_ASSERT_EQUAL(check_status(&cut_off, "/replica", &archive), 200);
    CU_ASSERT_EQUAL(check_status(&cut_off, "/read-only", &streaming), 503);
    CU_ASSERT_EQUAL(check_status(&synchronous, "/replica", &elsewhere), 503);
    CU_ASSERT_EQUAL(check_status(&synchronous, "/sync", &elsewhere), 503);
    CU_ASSERT_EQUAL(check_status(&primary, "/primary", &elsewhere), 200);
    CU_ASSERT_EQUAL(check_status(&primary, "/leader", &elsewhere), 200);
    CU_ASSERT_EQUAL(check_status(&primary, "/read-only", &elsewhere), 503); /* readers of another site */
    CU_ASSERT_EQUAL(check_status(&primary, "/read-only-sync", &elsewhere), 503);
    CU_ASSERT_EQUAL(check_status(&primary, "/read-only", &streaming), 200);
    CU_ASSERT_EQUAL(check_status(&synchronous, "/readiness", &elsewhere), 200);
    CU_ASSERT_EQUAL(check_status(&primary, "/primary", &streaming), 200);
}

static void a_drained_standby_offers_no_reads(void)
{
    static const char *const reads[] = { "/replica", "/read-only", "/sync", "/quorum", "/read-only-sync", "/async" };
    static const char *const others[] = { "/health", "/liveness", "/readiness" };
    const struct check_query plain = { 0 };
    struct check_node standby = synchronous;
    struct check_node leader = primary;

    standby.drained = leader.drained = true;
    for (size_t i = 0; i < 2 * ARRAY_LEN(reads); i++) {
        standby.synchronous = i % 2;
        CU_ASSERT_EQUAL(check_status(&standby, reads[i / 2], &plain), 503);
        CU_ASSERT_EQUAL(check_status(&leader, reads[i / 2], &plain), check_status(&primary, reads[i / 2], &plain));
    }
    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        CU_ASSERT_EQUAL(check_status(&standby, others[i], &plain), 200);
    CU_ASSERT_EQUAL(check_status(&leader, "/primary", &plain), 200);
}

static void a_stale_standby_offers_no_reads(void)
{
    static const char *const reads[] = { "/replica", "/read-only", "/sync", "/quorum", "/read-only-sync", "/async" };
    const struct check_query generous = { .lag = "1GB" };
    struct check_node standby = synchronous;

    standby.stale = standby.standby_leader = true;
    for (size_t i = 0; i < 2 * ARRAY_LEN(reads); i++) {
        standby.synchronous = i % 2;
        CU_ASSERT_EQUAL(check_status(&standby, reads[i / 2], &generous), 503);
    }
    CU_ASSERT_EQUAL(check_status(&standby, "/health", &generous), 200);
}

/* A standby whose replay is held has received everything, but its readers see old rows. */
static void readiness_may_ignore_replay(void)
{
    const struct check_query write = { .mode = "write" };
    const struct check_query apply = { .mode = "apply" };
    const struct check_query near = { .mode = "write", .lag = "1MB" };

    CU_ASSERT_EQUAL(check_status(&behind, "/readiness", &write), 200);
    CU_ASSERT_EQUAL(check_status(&behind, "/readiness", &near), 200);
    CU_ASSERT_EQUAL(check_status(&behind, "/readiness", &apply), 503);
    CU_ASSERT_EQUAL(check_status(&behind, "/replica", &near), 503);
    CU_ASSERT_EQUAL(check_status(&expired, "/readiness", &write), 503);
}

/* -- the state, from the facts ------------------------------------------------------------------------------------ */

static struct world world;

static struct check_node state_of_node(void)
{
    struct check_node node;

    check_node_make(&world.facts, &node);
    return node;
}

static void only_a_lease_makes_a_primary(void)
{
    struct manager *manager = world_be(&world, A);

    CU_ASSERT_FALSE(state_of_node().primary); /* its own lease counts, not what it reported a moment ago */
    manager->node.lease.token = manager->cluster.token;
    manager->node.lease.end_us = WORLD_NOW_US + 1;
    CU_ASSERT_TRUE(state_of_node().primary);
    CU_ASSERT_FALSE(state_of_node().standby);
    manager->report.trouble = TROUBLE_READ_ONLY;
    CU_ASSERT_FALSE(state_of_node().primary);
    manager->report.trouble = TROUBLE_NONE;
    world.facts.now_us += 1;
    CU_ASSERT_FALSE(state_of_node().primary);
}

/* A server that was started in place is closed to clients until its standbys have confirmed its WAL (R22). */
static void a_closed_server_is_no_primary(void)
{
    struct manager *manager = world_be(&world, A);

    manager->node.lease.token = manager->cluster.token;
    manager->node.lease.end_us = WORLD_NOW_US + 1;
    manager->node.acting = ACT_CONFIGURE; /* a change of the synchronous standbys closes nothing */
    CU_ASSERT_TRUE(state_of_node().primary);
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_YES);
    manager->node.in_place = true;
    CU_ASSERT_FALSE(state_of_node().primary);
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_NO);
    manager->node.in_place = false;
    manager->node.pg.conf.agent_only = true; /* as a restarted daemon finds it */
    CU_ASSERT_FALSE(state_of_node().primary);
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_NO);
    (void)world_be(&world, B);
    world.manager.node.pg.conf.agent_only = true; /* this standby was the primary once */
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_YES);
}

/* Only the link between this node and the primary may be broken: the Raft leader knows more. */
static void a_silent_primary_may_still_write(void)
{
    const int64_t long_ago_us = 30000000;
    struct manager *manager = world_be(&world, C);

    (void)world_hear(&world, A, long_ago_us);
    (void)world_hear(&world, W, 0); /* without a majority, this node would not know */
    world_link(&world);
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_UNKNOWN);
    manager->lead.raft.leader_id = manager->node.raft_id;
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_NO);
    manager->lead.raft.leader_id = cluster_member(&manager->cluster, A)->raft_id;
    CU_ASSERT_EQUAL(status_writes(&world.facts), WRITES_NO);
}

/* In a pause the primary goes on without a majority, and its restarted daemon cannot commit HELLO. */
static void a_pause_needs_no_hello(void)
{
    static struct cluster logged;
    struct manager *manager = world_be(&world, A);

    manager->cluster.pause = PAUSE_ON;
    logged = manager->cluster;
    manager->config.logged = &logged;
    memset(&manager->cluster, 0, sizeof manager->cluster);
    manager->node.hello = false;
    manager->node.guard_alive = true;
    manager->node.guard_mode = WISH_PAUSED;
    CU_ASSERT_TRUE(state_of_node().primary);
    manager->node.guard_mode = WISH_PRIMARY; /* the pause was over when the guard was last told */
    CU_ASSERT_FALSE(state_of_node().primary);
    manager->node.guard_mode = WISH_PAUSED;
    manager->node.guard_alive = false;
    CU_ASSERT_FALSE(state_of_node().primary);
    manager->node.guard_alive = true;
    manager->node.pg.state = PG_STANDBY;
    CU_ASSERT_FALSE(state_of_node().primary);
    manager->node.pg.state = PG_PRIMARY;
    logged.pause = PAUSE_OFF;
    CU_ASSERT_FALSE(state_of_node().primary);
}

static void knows_a_standby(void)
{
    struct manager *manager = world_be(&world, B);

    struct check_node node = state_of_node();
    CU_ASSERT(!node.primary && node.standby && node.streaming && node.synchronous && node.running);
    CU_ASSERT(node.lag_bytes == 0 && node.missing_bytes == 0);
    manager->report.replayed.at -= 500;
    node = state_of_node();
    CU_ASSERT(node.lag_bytes == 500 && node.missing_bytes == 0);
    manager->report.pg_answering = false;
    CU_ASSERT_FALSE(state_of_node().standby);
}

/* Otherwise load balancers would close the sessions of all readers when the primary's host is lost. */
static void a_failover_leaves_standbys_their_lag(void)
{
    struct manager *manager = world_be(&world, B);

    manager->report.replayed.at -= 500;
    (void)world_hear(&world, A, 60000000); /* it has been silent for a minute */
    manager->report.receiver_streaming = false;
    CU_ASSERT_EQUAL(state_of_node().lag_bytes, 500);
    agreed_do_fence(&manager->cluster);
    CU_ASSERT_EQUAL(state_of_node().lag_bytes, 500);
    const struct command elect = agreed_elect(&manager->cluster, C, REQUIREMENT(1, A, B));
    CU_ASSERT_FATAL(agreed_apply(&manager->cluster, &elect) == APPLY_OK);
    CU_ASSERT_EQUAL(state_of_node().lag_bytes, 500);
    world_hear(&world, C, 0)->end.at += 1000; /* the new primary writes, and B does not stream yet */
    CU_ASSERT_EQUAL(state_of_node().lag_bytes, 1500);
    manager->lead.leaderless_since_us = WORLD_NOW_US - 60000000;
    CU_ASSERT_EQUAL(state_of_node().lag_bytes, NOT_KNOWN); /* cut off: the others may have gone on */
    manager->lead.leaderless_since_us = 0;
    manager->report.timeline.no = 99; /* promoted by hand */
    CU_ASSERT_EQUAL(state_of_node().lag_bytes, NOT_KNOWN);
}

static void a_witness_has_no_server(void)
{
    world_make(&world);
    const struct check_node node = state_of_node();
    CU_ASSERT(!node.primary && !node.standby && !node.running);
}

static void a_read_only_primary_serves_readers_only(void)
{
    const struct check_query query = { 0 };
    struct check_node node;

    struct manager *manager = world_be(&world, A);
    manager->cluster.pause = PAUSE_ON; /* it needs no lease */
    check_node_make(&world.facts, &node);
    CU_ASSERT_EQUAL(check_status(&node, "/primary", &query), 200);
    problems_add(&manager->report.problems, PROBLEM_FENCE_CLOSED, "read-only");
    check_node_make(&world.facts, &node);
    CU_ASSERT_EQUAL(check_status(&node, "/primary", &query), 503);
    CU_ASSERT_EQUAL(check_status(&node, "/read-only", &query), 200);
}

static unsigned answer_to(const char *path)
{
    const struct check_query query = { 0 };
    const struct report own = world.manager.report;

    world_link(&world);
    world.manager.report = own; /* the link has rebuilt it from a node without a server */
    const struct check_node node = state_of_node();
    return check_status(&node, path, &query);
}

static void an_update_waits_for_a_possible_failover(void)
{
    const int32_t nodes[] = { B, W };

    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        struct manager *manager = world_be(&world, nodes[i]);
        for (uint32_t at = 0; at < manager->cluster.member_count; at++)
            (void)world_hear(&world, manager->cluster.members[at].node_id, 0);
        CU_ASSERT_EQUAL(answer_to("/failover-readiness"), 200);
        manager->cluster.pause = PAUSE_ON;
        CU_ASSERT_EQUAL(answer_to("/failover-readiness"), 503);
        CU_ASSERT_EQUAL(answer_to("/readiness"), nodes[i] == W ? 503 : 200);
    }
    const struct check_query query = { 0 };
    struct check_node node = synchronous;
    CU_ASSERT_EQUAL(check_status(&primary, "/failover-readiness", &query), 200);
    CU_ASSERT_EQUAL(check_status(&expired, "/failover-readiness", &query), 503);
    node.backs_failover = node.drained = true;
    CU_ASSERT_EQUAL(check_status(&node, "/failover-readiness", &query), 200);
    node.lag_bytes = 2 * LIMIT;
    CU_ASSERT_EQUAL(check_status(&node, "/failover-readiness", &query), 503);
}

static void all_members_know_of_a_closed_server(void)
{
    static struct overview overview;

    world_make(&world);
    world_hear(&world, A, 0)->closed = true;
    world_link(&world);
    overview_make(&world.facts, &overview);
    CU_ASSERT_EQUAL(overview.writes, WRITES_NO);
    CU_ASSERT_EQUAL(notes_head(notes_next(&overview.members[0].problems, NULL)).name, PROBLEM_PRIMARY_CLOSED);

    /* Without a session, the daemon never sees the end of the start. Its settings tell whether clients get in. */
    struct manager *manager = world_be(&world, A);
    manager->cluster.pause = PAUSE_ON; /* it needs no lease */
    manager->node.in_place = manager->node.pg.from_files = true;
    CU_ASSERT_TRUE(state_of_node().primary);
    manager->node.pg.conf.sync_count = 1;
    CU_ASSERT_FALSE(state_of_node().primary);
}

static void an_update_may_stop_at_a_configuration_error(void)
{
    static const struct {
        enum problem_name problem;
        bool stops;
    } rows[] = {
        { PROBLEM_CONFIG_ERROR_BYPASSED, true },
        { PROBLEM_CONFIG_ERROR, true },
        { PROBLEM_SHARED_PARAMETER_ERROR, false },
        { PROBLEM_RESTART_PENDING, false },
    };
    const struct check_query plain = { 0 }, valid = { .config = "valid" }, other = { .config = "any" };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct manager *manager = world_be(&world, A);
        manager->cluster.pause = PAUSE_ON; /* it needs no lease */
        problems_add(&world_hear(&world, B, 0)->problems, PROBLEM_CONFIG_ERROR_BYPASSED, "of another node");
        problems_add(&manager->report.problems, rows[i].problem, "of this node");
        const struct check_node node = state_of_node();
        CU_ASSERT_EQUAL(check_status(&node, "/failover-readiness", &valid), rows[i].stops ? 503 : 200);
        CU_ASSERT_EQUAL(check_status(&node, "/readiness", &valid), rows[i].stops ? 503 : 200);
        CU_ASSERT_EQUAL(check_status(&node, "/failover-readiness", &plain), 200);
        CU_ASSERT_EQUAL(check_status(&node, "/failover-readiness", &other), 200);
        CU_ASSERT_EQUAL(check_status(&node, "/primary", &valid), 200);
    }
}

static const struct unit_test tests[] = {
    { "an update may stop at a configuration error", an_update_may_stop_at_a_configuration_error },
    { "all members know that a primary is closed", all_members_know_of_a_closed_server },
    { "a rolling update waits until a failover is possible", an_update_waits_for_a_possible_failover },
    { "a drained standby offers no reads", a_drained_standby_offers_no_reads },
    { "a stale standby offers no reads", a_stale_standby_offers_no_reads },
    { "a read-only primary serves readers only", a_read_only_primary_serves_readers_only },
    { "each path has its answer in each state", answers_each_path },
    { "a standby is chosen by its tags and its state", tags_and_states_choose_standbys },
    { "readiness may count received WAL instead of replayed WAL", readiness_may_ignore_replay },
    { "a primary is one only while its lease is valid and it can write", only_a_lease_makes_a_primary },
    { "a server that refuses clients is no primary", a_closed_server_is_no_primary },
    { "a primary that only this node misses may still write", a_silent_primary_may_still_write },
    { "in a pause, a primary needs no HELLO", a_pause_needs_no_hello },
    { "a standby's state and lag are known", knows_a_standby },
    { "a failover leaves standbys their lag", a_failover_leaves_standbys_their_lag },
    { "a witness has no server to offer", a_witness_has_no_server },
};
const struct unit_suite suite_http_checks = UNIT_SUITE("http_checks", tests);
