/* test_http_metrics.c - the metrics of a primary and of a standby, as Prometheus reads them. */
#include "http/metrics.h"

#include <stdlib.h>

#include "status_world.h"

static struct world world;

/* The value of a metric of this node; "" if it is left out. */
static const char *value_of(const char *name)
{
    static char value[32];
    char line[64];
    char *text = metrics_text(&world.facts);

    CU_ASSERT_PTR_NOT_NULL_FATAL(text);
    (void)snprintf(line, sizeof line, "\n%s{scope=\"", name);
    const char *at = strstr(text, line);
    at = at ? strstr(at, "} ") : NULL;
    (void)snprintf(value, sizeof value, "%.*s", at ? (int)strcspn(at + 2, "\n") : 0, at ? at + 2 : "");
    free(text);
    return value;
}

static void describes_a_primary(void)
{
    struct manager *manager = world_be(&world, A);

    manager->node.lease.token = manager->cluster.token;
    manager->node.lease.end_us = WORLD_NOW_US + 2050000;
    CU_ASSERT_STRING_EQUAL(value_of("patroni_primary"), "1");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_replica"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_cluster_unlocked"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_failsafe_member"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_xlog_location"), "83886408"); /* 0/5000148 */
    CU_ASSERT_STRING_EQUAL(value_of("patroni_xlog_replayed_location"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_postgres_state"), "5");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_version"), "1000"); /* 0.10.0 */
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_lease_left_seconds"), "2.050");
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_cluster_writable"), "1");
    world.facts.now_us += 2050000;
    CU_ASSERT_STRING_EQUAL(value_of("patroni_primary"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_cluster_unlocked"), "1");
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_lease_left_seconds"), "");
}

static void describes_a_standby(void)
{
    (void)world_be(&world, B);
    CU_ASSERT_STRING_EQUAL(value_of("patroni_primary"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_replica"), "1");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_sync_standby"), "1");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_xlog_location"), "0");
    CU_ASSERT_STRING_EQUAL(value_of("patroni_xlog_replayed_timestamp"), "1769862896.789"); /* level with the primary */
    CU_ASSERT_STRING_EQUAL(value_of("patroni_xlog_replayed_location"), "83886408");
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_lag_bytes"), "0");
}

static void a_witness_describes_the_cluster_alone(void)
{
    world_make(&world);
    CU_ASSERT_STRING_EQUAL(value_of("patroni_primary"), "");
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_cluster_writable"), "1");
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_survives_one_more_failure"), "1");
}

static void apply_at(struct command command, int64_t wall_us)
{
    command.wall_us = wall_us;
    CU_ASSERT_FATAL(agreed_apply(&world.manager.cluster, &command) == APPLY_OK);
}

static void has_the_phases_of_the_last_failover(void)
{
    struct cluster *cluster = &world.manager.cluster;

    world_make(&world);
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_last_failover_timestamp_seconds"), "");
    apply_at(agreed_fence(cluster), 10000000);
    apply_at(agreed_elect(cluster, B, REQUIREMENT(1, A, C)), 12000000);
    apply_at(agreed_fence(cluster), 13000000); /* B fails before it is promoted */
    apply_at(agreed_elect(cluster, C, REQUIREMENT(1, A, B)), 14500000);
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_last_failover_timestamp_seconds"), "");
    apply_at(agreed_promoted(cluster), 14750000);
    apply_at(agreed_switchover(cluster, B), 20000000);
    apply_at(agreed_elect_over(cluster, B, REQUIREMENT(1, A, C)), 21000000);
    apply_at(agreed_promoted(cluster), 22000000); /* a switchover is no failover */
    CU_ASSERT_STRING_EQUAL(value_of("raftmgr_last_failover_timestamp_seconds"), "14.750");
    char *text = metrics_text(&world.facts);
    CU_ASSERT_PTR_NOT_NULL(strstr(text, ",phase=\"election\"} 4.500\n"));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, ",phase=\"promotion\"} 0.250\n"));
    free(text);
}

/* promtool is in Debian's package prometheus. */
static void is_accepted_by_promtool(void)
{
    struct manager *manager = world_be(&world, A);

    if (system("command -v promtool >/dev/null") != 0) {
        unit_skip("promtool is missing (make deps-all)");
        return;
    }
    agreed_do_fence(&manager->cluster);
    char *text = metrics_text(&world.facts);
    FILE *promtool = popen("promtool check metrics", "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(promtool);
    CU_ASSERT(fputs(text, promtool) >= 0);
    CU_ASSERT_EQUAL(pclose(promtool), 0);
    free(text);
}

static const struct unit_test tests[] = {
    { "a primary, until its lease ends", describes_a_primary },
    { "a standby", describes_a_standby },
    { "a witness describes the cluster alone", a_witness_describes_the_cluster_alone },
    { "the phases of the last failover", has_the_phases_of_the_last_failover },
    { "promtool accepts the metrics", is_accepted_by_promtool },
};
const struct unit_suite suite_http_metrics = UNIT_SUITE("http_metrics", tests);
