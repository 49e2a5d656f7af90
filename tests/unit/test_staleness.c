/* test_staleness.c - a standby is offered for reads unless a serving primary is known to be far ahead of it. */
#include "core/node/observe/observe.h"
#include "status_world.h"

#define BUSY 100000 /* bytes of WAL per second */
#define IDLE 100

static struct world world;
static struct cluster *cluster;
static struct node_view *view;
static struct report primary, voter;
static int64_t now_us;

/* Returns the first second at which the standby is stale, or -1. The other arguments are bytes per second. */
static int run(int seconds, uint64_t written, uint64_t received, uint64_t replayed)
{
    int first = -1;

    for (int second = 1; second <= seconds; second++) {
        now_us += 1000000;
        primary.end.at += written;
        voter.reported_lsn.lsn = view->source.contact.end.lsn = primary.end;
        view->source.looked_at_us = view->source.contact.at_us = now_us;
        view->pg.end.at = view->pg.end.at + received < primary.end.at ? view->pg.end.at + received : primary.end.at;
        view->pg.replayed.at =
            view->pg.replayed.at + replayed < view->pg.end.at ? view->pg.replayed.at + replayed : view->pg.end.at;
        staleness_observe(view, cluster, now_us);
        first = first < 0 && view->staleness.stale ? second : first;
    }
    return first;
}

static void begin(void)
{
    struct manager *manager = world_be(&world, B);

    cluster = &manager->cluster;
    view = &manager->node;
    primary = world_report(cluster, A);
    voter = world_report(cluster, W);
    voter.reported_lsn.token = cluster->token;
    memset(view->reports, 0, sizeof view->reports);
    view->primary = &primary;
    view->pg = (struct pg_status){ .state = PG_STANDBY, .end = primary.end, .replayed = primary.end };
    view->staleness = (struct staleness){ 0 };
    CU_ASSERT_EQUAL(run(1, 0, 0, 0), -1);
}

static void an_unfed_standby_is_stale_until_it_has_caught_up(void)
{
    begin();
    CU_ASSERT_EQUAL(run(200, BUSY, 0, 0), 1 + STALE_AFTER_S);
    CU_ASSERT_EQUAL(run(100, BUSY, 1000 * BUSY, 2 * BUSY), 1);
    CU_ASSERT_TRUE(view->staleness.stale); /* it has received everything, but its readers do not see that yet */
    (void)run(200, BUSY, 1000 * BUSY, 2 * BUSY);
    CU_ASSERT_FALSE(view->staleness.stale);
}

static void ordinary_lag_changes_nothing(void)
{
    begin();
    CU_ASSERT_EQUAL(run(600, BUSY, BUSY, 0), -1);
    begin();
    CU_ASSERT_EQUAL(run(240, IDLE, 0, 0), -1);
    begin();
    ((struct member *)cluster_member(cluster, B))->replication.apply_delay_ms = 3600000;
    CU_ASSERT_EQUAL(run(600, BUSY, 0, 0), -1);
}

static void reads_go_on_without_a_primary(void)
{
    begin();
    CU_ASSERT_EQUAL(run(10, BUSY, 0, 0), -1);
    view->primary = NULL;
    CU_ASSERT_EQUAL(run(600, 0, 0, 0), -1);
    view->primary = &primary;
    CU_ASSERT_EQUAL(run(60, 0, 0, 0), STALE_AFTER_S);
    primary.pg_state = PG_STOPPED;
    CU_ASSERT_EQUAL(run(5, 0, 0, 0), -1);
    primary.pg_state = PG_PRIMARY;
    CU_ASSERT_EQUAL(run(5, 0, 0, 0), 1);
}

static void a_voter_tells_of_an_unreachable_primary(void)
{
    begin();
    view->primary = NULL;
    view->reports[0] = &voter;
    CU_ASSERT_EQUAL(run(60, BUSY, 0, 0), 1 + STALE_AFTER_S);
    voter.primary_seen_us = 60000000;
    CU_ASSERT_EQUAL(run(5, 0, 0, 0), -1);
}

static void a_standby_cluster_compares_with_its_source(void)
{
    begin();
    cluster->operation.kind = OPERATION_FOLLOW;
    view->primary = NULL;
    view->source.inquiry.token = cluster->token;
    view->source.look.primary = true;
    CU_ASSERT_EQUAL(run(60, BUSY, BUSY, BUSY), -1);
    CU_ASSERT_EQUAL(run(60, BUSY, 0, 0), 1 + STALE_AFTER_S);
    view->source.look.primary = false;
    CU_ASSERT_EQUAL(run(5, 0, 0, 0), -1);
}

static void old_and_abandoned_wal_count_for_nothing(void)
{
    begin();
    view->staleness = (struct staleness){ 0 }; /* a new daemon */
    primary.end.at += 1000 * BUSY;
    CU_ASSERT_EQUAL(run(10, 0, 0, 0), 6);
    begin();
    view->diverged_under = cluster->token;
    CU_ASSERT_EQUAL(run(60, BUSY, BUSY, BUSY), STALE_AFTER_S);
}

static const struct unit_test tests[] = {
    { "an unfed standby is stale until it has caught up", an_unfed_standby_is_stale_until_it_has_caught_up },
    { "late replay, an idle primary and a chosen delay change nothing", ordinary_lag_changes_nothing },
    { "reads go on without a primary", reads_go_on_without_a_primary },
    { "a voter tells of a primary that the standby cannot reach", a_voter_tells_of_an_unreachable_primary },
    { "a standby cluster compares with its source", a_standby_cluster_compares_with_its_source },
    { "old and abandoned WAL count for nothing", old_and_abandoned_wal_count_for_nothing },
};

const struct unit_suite suite_staleness = UNIT_SUITE("staleness", tests);
