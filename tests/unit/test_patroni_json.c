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

static const struct unit_test tests[] = {
    { "the members, and a standby", describes_the_members },
    { "tags, by name and value", has_tags },
    { "a primary, until its lease ends", a_primary_without_a_lease_is_none },
    { "promotions, oldest first, with what is known of each", lists_promotions },
};
const struct unit_suite suite_patroni_json = UNIT_SUITE("patroni_json", tests);
