/*
 * test_patroni_json.c - what the tools that know Patroni read. The files in tests/golden/http hold it exactly, and
 * `make examples` holds these files against the published schemas.
 */
#include "view/patroni_json.h"

#include "status_world.h"

static struct world world;

/* Takes ownership of the value. */
static void compare_with_golden(const char *name, json_t *found)
{
    char path[256];
    json_error_t problem;

    (void)snprintf(path, sizeof path, "tests/golden/http/%s.json", name);
    json_t *expected = json_load_file(path, 0, &problem);
    CU_ASSERT_TRUE(json_equal(found, expected));
    if (!json_equal(found, expected)) {
        printf("\n--- %s is not\n", path);
        (void)json_dumpf(found, stdout, JSON_INDENT(1));
    }
    json_decref(expected);
    json_decref(found);
}

static void apply_at(struct command command, int64_t wall_us)
{
    command.wall_us = wall_us;
    CU_ASSERT_FATAL(agreed_apply(&world.manager.cluster, &command) == APPLY_OK);
}

static void describes_the_members(void)
{
    struct manager *manager = world_be(&world, B);

    (void)text_copy(world.settings.http_listen, sizeof world.settings.http_listen, "0.0.0.0:8008");
    compare_with_golden("cluster", patroni_json_cluster(&world.facts));
    compare_with_golden("patroni-standby", patroni_json_node(&world.facts));
    agreed_do_fence(&manager->cluster);
    json_t *cluster = patroni_json_cluster(&world.facts);
    json_t *first = json_array_get(json_object_get(cluster, "members"), 0);
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(first, "role")), "replica"); /* there is no leader */
    json_decref(cluster);
}

/* Load balancers choose standbys by their tags. A flag that is not set is no tag. */
static void has_tags(void)
{
    struct cluster *cluster = &world_be(&world, B)->cluster;
    struct member *member = &cluster->members[1];

    CU_ASSERT_FALSE(patroni_has_tag(cluster, member, "location", ""));
    (void)text_copy(member->location, sizeof member->location, "north");
    member->replication.nosync = true;
    CU_ASSERT_TRUE(patroni_has_tag(cluster, member, "location", "north"));
    CU_ASSERT_FALSE(patroni_has_tag(cluster, member, "location", "south"));
    CU_ASSERT_TRUE(patroni_has_tag(cluster, member, "nosync", "true"));
    CU_ASSERT_FALSE(patroni_has_tag(cluster, member, "nofailover", "false"));
}

static void a_primary_without_a_lease_is_none(void)
{
    struct manager *manager = world_be(&world, A);

    (void)text_copy(world.settings.node_name, sizeof world.settings.node_name, "node1");
    manager->node.lease.token = manager->cluster.token;
    manager->node.lease.end_us = WORLD_NOW_US + 1;
    manager->node.pg.postmaster_started_us = WORLD_WALL_US;
    compare_with_golden("patroni-primary", patroni_json_node(&world.facts));
    world.facts.now_us += 1;
    json_t *node = patroni_json_node(&world.facts);
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(node, "role")), "demoted");
    CU_ASSERT_TRUE(json_is_true(json_object_get(node, "cluster_unlocked")));
    json_decref(node);
}

static void lists_promotions(void)
{
    struct cluster *cluster = &world.manager.cluster;

    world_make(&world);
    apply_at(agreed_fence(cluster), WORLD_WALL_US);
    apply_at(agreed_elect(cluster, B, REQUIREMENT(1, A, C)), WORLD_WALL_US + 3000000);
    apply_at(agreed_fence(cluster), WORLD_WALL_US + 4000000); /* B fails before it is promoted */
    apply_at(agreed_elect(cluster, C, REQUIREMENT(1, A, B)), WORLD_WALL_US + 5000000);
    apply_at(agreed_promoted(cluster), WORLD_WALL_US + 6000000);
    apply_at(agreed_switchover(cluster, B), WORLD_WALL_US + 70000000);
    apply_at(agreed_elect_over(cluster, B, REQUIREMENT(1, A, C)), WORLD_WALL_US + 71000000);
    apply_at(agreed_promoted(cluster), WORLD_WALL_US + 72000000);
    compare_with_golden("history", patroni_json_history(&world.facts));
    for (uint32_t i = 0; i < RECORDS_MAX; i++)
        if (cluster->records[i].kind == RECORD_FAILOVER_PROMOTE)
            cluster->records[i].kind = 0;
    compare_with_golden("history-old", patroni_json_history(&world.facts)); /* the first record is not kept any more */
}

static void expect_json(const json_t *found, const char *text)
{
    json_auto_t *expected = json_loads(text, JSON_DECODE_ANY, NULL);

    CU_ASSERT_TRUE(json_equal(found, expected));
}

static void keeps_patronis_scope(void)
{
    (void)world_be(&world, B);
    (void)text_copy(world.settings.patroni_scope, sizeof world.settings.patroni_scope, "shop");
    json_auto_t *cluster = patroni_json_cluster(&world.facts);
    json_auto_t *node = patroni_json_node(&world.facts);
    expect_json(json_object_get(cluster, "scope"), "\"shop\"");
    expect_json(json_object_get(json_object_get(node, "patroni"), "scope"), "\"shop\"");
    expect_json(json_object_get(json_object_get(node, "patroni"), "version"), "\"4.1.0\"");
    expect_json(json_object_get(node, "raftmgr"), "{\"version\": \"" RAFTMGR_VERSION "\"}");
}

static void shows_scheduled_jobs(void)
{
    struct schedule *schedule = &world_be(&world, B)->cluster.schedule;

    *schedule = (struct schedule){ .count = 2,
                                   .jobs = { { .kind = JOB_RESTART, .node_id = B, .at_us = WORLD_WALL_US },
                                             { .kind = JOB_SWITCHOVER, .primary = A, .at_us = WORLD_WALL_US } } };
    json_auto_t *cluster = patroni_json_cluster(&world.facts);
    const json_t *members = json_object_get(cluster, "members");
    const json_t *switchover = json_object_get(cluster, "scheduled_switchover");
    expect_json(json_object_get(switchover, "from"), "\"node1\"");
    CU_ASSERT_PTR_NULL(json_object_get(switchover, "to"));
    CU_ASSERT_PTR_NULL(json_object_get(json_array_get(members, 0), "scheduled_restart"));
    CU_ASSERT_PTR_NOT_NULL(json_object_get(json_array_get(members, 1), "scheduled_restart"));
}

static void shows_the_configuration(void)
{
    struct policy *policy = &world_be(&world, B)->cluster.policy;

    settings_policy_init(policy);
    json_auto_t *config = patroni_json_config(&world.facts);
    expect_json(config,
                "{\"ttl\": 3, \"loop_wait\": 1, \"primary_start_timeout\": 0, \"maximum_lag_on_failover\": 1048576,"
                " \"synchronous_mode\": true, \"synchronous_mode_strict\": false, \"synchronous_node_count\": 1}");
    policy->durability = DURABILITY_ASYNC;
    json_auto_t *changed = patroni_json_config(&world.facts);
    expect_json(json_object_get(changed, "synchronous_mode"), "false");
}

static const struct unit_test tests[] = {
    { "patroni_scope gives the scope and a version of Patroni", keeps_patronis_scope },
    { "a scheduled switchover, and a restart only at its node", shows_scheduled_jobs },
    { "the timeouts and the synchronous mode", shows_the_configuration },
    { "the members, and a standby", describes_the_members },
    { "tags, by name and value", has_tags },
    { "a primary, until its lease ends", a_primary_without_a_lease_is_none },
    { "promotions, oldest first, with what is known of each", lists_promotions },
};
const struct unit_suite suite_patroni_json = UNIT_SUITE("patroni_json", tests);
