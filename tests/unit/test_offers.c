/* test_offers.c - status offers a command only with evidence, and only while the command would be accepted. */
#include "core/node/no_stream.h"
#include "core/operate/outage.h"
#include "core/operate/reinit.h"
#include "status_world.h"
#include "view/overview.h"

#define REINIT_C "rmctl node reinit node3"

static struct world world;
static struct overview overview;

/* Lets the standby C report that it does not stream. */
static struct report *strand(enum problem_name name, enum pg_state state)
{
    world_make(&world);
    struct report *report = world_hear(&world, C, 0);
    report->receiver_streaming = false;
    report->pg_state = state;
    report->no_stream = name;
    (void)text_copy(report->wait.name, sizeof report->wait.name, wait_row(WAIT_STANDBY_COPIES)->name);
    return report;
}

/* The first problem of C has this command, and its wait agrees about a rebuild. */
static bool offers(const char *command)
{
    world_link(&world);
    overview_make(&world.facts, &overview);
    const struct sight sight = status_sight(&world.facts);
    const char *text = notes_next(&overview.members[2].problems, NULL);
    bool rebuilds = strcmp(command, REINIT_C) == 0;

    return text && strcmp(notes_advice(text).command, command) == 0 && (strstr(text, "reinit") != NULL) == rebuilds &&
           (outage_find_standby(&sight, overview.members[2].member).way == WAY_REINIT) == rebuilds;
}

static void a_rebuild_needs_evidence(void)
{
    (void)strand(PROBLEM_STANDBY_REJOINING, PG_STARTING);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_STANDBY_BLOCKED, PG_STOPPED);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_REBUILD_FAILED, PG_STOPPED);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_STANDBY_RECONNECTING, PG_STANDBY);
    CU_ASSERT(offers("rmctl restart node3"));
    (void)strand(PROBLEM_STANDBY_NOT_REWOUND, PG_STOPPED);
    CU_ASSERT(offers(REINIT_C));
}

static void a_rebuild_needs_a_sound_primary(void)
{
    (void)strand(PROBLEM_STANDBY_DAMAGED, PG_STOPPED);
    CU_ASSERT(offers(REINIT_C));
    world_hear(&world, A, 0)->pg_state = PG_STOPPED;
    CU_ASSERT(offers(""));
    (void)world_hear(&world, A, 30000000);
    CU_ASSERT(offers(""));
    world_hear(&world, A, 0)->comparison.unrecoverable = true;
    CU_ASSERT(offers(""));
}

static bool needs_code(enum reinit_task task, uint32_t permits, bool force)
{
    const struct sight sight = status_sight(&world.facts);

    return reinit_needs_code(&sight, &world.manager.cluster.members[2],
                             (struct reinit){ .task = task, .permits = permits }, force);
}

static void the_last_good_copy_is_not_offered(void)
{
    struct report *report = strand(PROBLEM_STANDBY_WAL_GONE, PG_STANDBY);

    CU_ASSERT(offers(REINIT_C) && !needs_code(REINIT_CLONE, REINIT_DISCARD, false) &&
              !needs_code(REINIT_CLEANUP, 0, false));
    report->comparison.doubts_primary = true;
    CU_ASSERT(offers("") && needs_code(REINIT_CLONE, 0, false) && !needs_code(REINIT_CLEANUP, 0, false));
    report->comparison.doubts_primary = false;
    problems_add(&report->problems, PROBLEM_CLONE_SOURCE_DAMAGED, "a page");
    CU_ASSERT(offers("") && needs_code(REINIT_CLEANUP, 0, false));
    report->problems.count = 0;
    risks_list_pages(&(struct page_failures){ .count = 1 }, &world_hear(&world, A, 0)->problems);
    CU_ASSERT(offers("") && !needs_code(REINIT_CLONE, 0, false) && needs_code(REINIT_CLONE, REINIT_DISCARD, false));
    CU_ASSERT(needs_code(REINIT_CLEANUP, 0, false) && !needs_code(REINIT_CLEANUP, 0, true));
    strand(PROBLEM_STANDBY_RECONNECTING, PG_STANDBY)->comparison.fragile = true;
    CU_ASSERT(offers(""));
}

static void a_restart_needs_a_running_server(void)
{
    struct report *report = strand(PROBLEM_STANDBY_REJOINING, PG_STANDBY);

    problems_advise(&report->problems, PROBLEM_HINTS_NOT_ACTIVE, advice_anywhere("rmctl restart node3"), "Run");
    CU_ASSERT(offers("rmctl restart node3"));
    report->pg_state = PG_STOPPED;
    CU_ASSERT(offers(""));
    report->pg_state = PG_STANDBY;
    agreed_do_fence(&world.manager.cluster);
    CU_ASSERT(offers(""));
}

static enum problem_name name_for(enum why why)
{
    world.manager.node_plan.why = why;
    return no_stream_find(&world.manager.node, &world.manager.cluster, &world.manager.node_plan, WORLD_NOW_US);
}

static void only_a_lasting_error_needs_an_operator(void)
{
    struct node_view *node = &world_be(&world, C)->node;

    node->failed_kind = ACT_REWIND;
    node->failed_code = -(int)ERR_REJOIN;
    node->failed_count = 1;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_REJOINING);
    node->failed_count = 9;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_NOT_REWOUND);
    node->failed_code = -(int)ERR_DB_CONN;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_BLOCKED);
    node->acting = ACT_REWIND;
    node->acting_since_us = WORLD_NOW_US - 60000000;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_REJOINING);
}

static void a_failed_rebuild_is_not_repeated(void)
{
    struct manager *manager = world_be(&world, C);
    struct reinit *order = &manager->cluster.members[2].reinit;

    *order = (struct reinit){ .at = manager->cluster.version, .step = REINIT_FAILED, .failure = REINIT_CANCELED };
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_STANDBY_DAMAGED);
    (void)text_copy(order->failure, sizeof order->failure, "an error");
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_STANDBY_DAMAGED); /* an earlier daemon has refused it */
    manager->node.pg.conf.cloned_for = order->at;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_REBUILD_FAILED);
    manager->node.pg.conf.cloned_for = 0;
    manager->node.order.at = order->at;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_REBUILD_FAILED);

    struct pg_status seen = manager->node.pg;
    seen.receiver_streaming = true;
    node_observe_status(&manager->node, &manager->cluster, &seen, WORLD_NOW_US);
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_STANDBY_DAMAGED);
    manager->node.repair.tried = ACT_CLONE;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_REBUILD_FAILED);
}

static bool offers_restore(void)
{
    world_link(&world);
    overview_make(&world.facts, &overview);
    for (const char *text = NULL; (text = notes_next(&overview.operation.why, text));)
        if (strcmp(notes_advice(text).command, "rmctl restore --to latest") == 0)
            return true;
    return false;
}

static void a_restore_needs_lost_data(void)
{
    struct cluster *cluster = &world.manager.cluster;

    world_make(&world);
    agreed_do_fence(cluster);
    for (int32_t node_id = A; node_id <= C; node_id++)
        world_hear(&world, node_id, 0)->pg_state = PG_ABSENT;
    CU_ASSERT(offers_restore());
    problems_add(&world.manager.peers[0].report.problems, PROBLEM_VOLUME_MISSING, "not mounted");
    CU_ASSERT(!offers_restore());
    world.manager.peers[0].report.problems.count = 0;
    cluster->change = (struct change){
        .phase = PHASE_CANCELED, .wish.kind = CHANGE_RESTORE, .maker = A, .since_us = cluster->operation.since_us
    };
    CU_ASSERT(offers_restore());
    (void)text_copy(cluster->members[0].part.failure, TEXT_SIZE, "no backup");
    CU_ASSERT(!offers_restore());
}

static const struct unit_test tests[] = {
    { "the last good copy is not offered", the_last_good_copy_is_not_offered },
    { "a rebuild needs evidence", a_rebuild_needs_evidence },
    { "a rebuild needs a sound primary", a_rebuild_needs_a_sound_primary },
    { "a restart needs a running server", a_restart_needs_a_running_server },
    { "only a lasting error needs an operator", only_a_lasting_error_needs_an_operator },
    { "a failed rebuild is not repeated", a_failed_rebuild_is_not_repeated },
    { "a restore needs lost data", a_restore_needs_lost_data },
};
const struct unit_suite suite_offers = UNIT_SUITE("offers", tests);
