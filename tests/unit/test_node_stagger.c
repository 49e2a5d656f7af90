/* test_node_stagger.c - after a failover, the standbys that commits need connect at once, and all others soon after. */
#include "core/node/memory.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)
#define MS INT64_C(1000)
#define LAST 7

static struct cluster cluster;
static struct report reports[MEMBERS_MAX];

static struct report *report_of(int32_t node_id)
{
    return &reports[cluster_member(&cluster, node_id) - cluster.members];
}

/* A has failed and B is elected. Commits wait for k of the nodes 4 to 7; node C is not synchronous. */
static void elect(uint32_t k)
{
    agreed_four(&cluster, 0);
    for (int32_t node_id = 4; node_id <= LAST; node_id++)
        agreed_grow(&cluster, node_id);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(k, B, 4, 5, 6, 7)));
    ACCEPTED(&cluster, agreed_end(&cluster));
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(k, A, 4, 5, 6, 7)));
    for (int32_t node_id = B; node_id <= LAST; node_id++)
        *report_of(node_id) =
            (struct report){ .pg_state = PG_STANDBY, .pg_answering = true, .replayed = cluster.primary.position };
}

/* Runs the node's turns at the times that its plans ask for. Returns the milliseconds until it connects to B. */
static int64_t delay_ms(int32_t node_id)
{
    static struct node_view view;
    static struct node_plan plan;

    view = standby_view(&cluster, node_id, report_of(B));
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .conf_present = true,
                                  .conf_loaded = true,
                                  .end_final = true,
                                  .timeline = cluster.primary.from_timeline,
                                  .end = cluster.primary.position };
    view.fence = (struct fence_report){ .token = cluster.token, .data = true, .directory = view.directory };
    view.fence.timeline = view.pg.timeline;
    view.fence.end = view.pg.end;
    for (uint32_t i = 0; i < cluster.member_count; i++)
        view.reports[i] = &reports[i];
    for (int64_t now_us = NOW; now_us < NOW + 5000 * MS; now_us = plan.wake_at_us) {
        node_decide(&cluster, &view, now_us, &plan);
        if (plan.action.kind == ACT_CONFIGURE && plan.action.conf.upstream == B)
            return (now_us - NOW) / MS;
        node_observe_plan(&view, &cluster, &plan, now_us);
    }
    return -1;
}

static void needed_standbys_go_first(void)
{
    elect(1);
    CU_ASSERT(delay_ms(4) == 0 && delay_ms(5) == 0);
    CU_ASSERT(delay_ms(6) == 400 && delay_ms(7) == 460 && delay_ms(C) == 520);
    elect(3);
    CU_ASSERT(delay_ms(7) == 0 && delay_ms(C) == 400);
}

static void a_stopped_standby_gives_its_place_up(void)
{
    elect(1);
    report_of(4)->pg_state = PG_STOPPED;
    CU_ASSERT(delay_ms(6) == 0 && delay_ms(7) == 400);
}

static void a_node_that_missed_the_election_does_not_wait(void)
{
    elect(1);
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    CU_ASSERT(delay_ms(7) == 0);
}

static const struct unit_test tests[] = {
    { "the standbys that commits need go first", needed_standbys_go_first },
    { "a stopped standby gives its place up", a_stopped_standby_gives_its_place_up },
    { "a node that missed the election does not wait", a_node_that_missed_the_election_does_not_wait },
};

const struct unit_suite suite_node_stagger = UNIT_SUITE("node_stagger", tests);
