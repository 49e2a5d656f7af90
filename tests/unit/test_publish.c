/*
 * test_publish.c - the rows of the repmgr schema. Tools read them and act on them. A wrong type or upstream, or an
 * event that is written twice or never, would be noticed very late.
 */
#include "view/repmgr_rows.h"

#include "status_world.h"

static struct world world;

static void makes_the_rows(void)
{
    static struct pg_schema schema;
    static const struct pg_schema nothing;

    world_make(&world);
    world.manager.node.raft_id = cluster_member(&world.manager.cluster, A)->raft_id; /* seen by the primary */
    world_hear(&world, W, 0)->daemon_pid = 71;
    repmgr_rows_make(&world.manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT_EQUAL_FATAL(schema.node_count, 4);
    const struct pg_schema_node *a = &schema.nodes[0];
    const struct pg_schema_node *b = &schema.nodes[1];
    const struct pg_schema_node *w = &schema.nodes[3];
    CU_ASSERT(a->node_id == A && b->node_id == B && w->node_id == W);
    CU_ASSERT_STRING_EQUAL(a->type, "primary");
    CU_ASSERT_STRING_EQUAL(b->type, "standby");
    CU_ASSERT_STRING_EQUAL(w->type, "witness");
    CU_ASSERT(a->upstream_node_id == 0 && b->upstream_node_id == A && w->upstream_node_id == A);
    CU_ASSERT(a->active && b->active && w->active);
    CU_ASSERT(a->priority == 100 && w->priority == 0);
    CU_ASSERT_STRING_EQUAL(b->slot_name, "repmgr_slot_2");
    CU_ASSERT_STRING_EQUAL(w->slot_name, "");
    CU_ASSERT_STRING_EQUAL(b->conninfo, "host=10.0.0.2");
    CU_ASSERT_STRING_EQUAL(w->conninfo, "host=10.0.0.1,10.0.0.2,10.0.0.3 application_name=raftmgr_witness_71");
    CU_ASSERT_EQUAL(schema.voting_term, 1);

    /* An unregistered node has no row. */
    world.manager.cluster.members[2].registered = false;
    repmgr_rows_make(&world.manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT_EQUAL(schema.node_count, 3);
    CU_ASSERT_STRING_EQUAL(schema.nodes[2].conninfo, "host=10.0.0.1,10.0.0.2 application_name=raftmgr_witness_71");

    /* The hosts begin with the primary. */
    world.manager.cluster.primary.node_id = B;
    repmgr_rows_make(&world.manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT_STRING_EQUAL(schema.nodes[2].conninfo, "host=10.0.0.2,10.0.0.1 application_name=raftmgr_witness_71");
}

static void a_dead_witness_is_not_reachable(void)
{
    static struct pg_schema schema;
    static const struct pg_schema nothing;
    struct manager *manager = &world.manager;

    world_make(&world);
    manager->node.raft_id = cluster_member(&manager->cluster, A)->raft_id; /* seen by the primary */
    (void)text_copy(manager->cluster.members[3].address, ADDRESS_SIZE, "10.0.0.9:7654");
    (void)world_hear(&world, W, 1000);
    repmgr_rows_make(manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT(schema.nodes[3].active);
    (void)world_hear(&world, W, 3000000);
    repmgr_rows_make(manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT(!schema.nodes[3].active);
    CU_ASSERT_STRING_EQUAL(schema.nodes[3].conninfo, "host=10.0.0.9 port=7654");
    (void)text_copy(manager->cluster.members[3].address, ADDRESS_SIZE, "[fd00::9]:7654");
    repmgr_rows_make(manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT_STRING_EQUAL(schema.nodes[3].conninfo, "host=fd00::9 port=7654");
}

/* The primary's own connections show the positions of B. C is a cascaded standby, which only reports. */
static void standbys_that_stream_have_progress(void)
{
    static struct pg_schema schema;
    struct manager *manager = &world.manager;
    struct pg_status *pg = &manager->node.pg;

    world_make(&world);
    const struct member *b = cluster_member(&manager->cluster, B);
    pg->end = (struct lsn){ 0x5000200 };
    pg->walsender_count = 1;
    pg->walsenders[0] = (struct walsender_status){ .streaming = true, .flushed = { 0x5000180 }, .lag_us = 2000 };
    (void)text_copy(pg->walsenders[0].name, NAME_SIZE, b->name);
    memset(&schema, 0, sizeof schema);
    repmgr_rows_add_progress(manager, WORLD_NOW_US, &schema);
    CU_ASSERT_EQUAL_FATAL(schema.progress_count, 2);
    CU_ASSERT(schema.primary_node_id == A && schema.primary_end.at == 0x5000200);
    CU_ASSERT(schema.progress[0].node_id == B && schema.progress[0].received.at == 0x5000180);
    CU_ASSERT(schema.progress[0].lag_us == 2000);
    CU_ASSERT(schema.progress[1].node_id == C && schema.progress[1].received.at == 0x5000148);

    /* raftmgrd receives for the server of a delayed standby, and only the server knows what it has replayed. */
    struct report *delayed = world_hear(&world, B, 0);
    delayed->acting = ACT_RECEIVE;
    delayed->replayed.at = 0x5000100;
    memset(&schema, 0, sizeof schema);
    repmgr_rows_add_progress(manager, WORLD_NOW_US, &schema);
    CU_ASSERT(schema.progress[0].received.at == 0x5000180 && schema.progress[0].replayed.at == 0x5000100);

    /* A standby that does not stream, or is silent, has none. */
    world_hear(&world, C, 0)->receiver_streaming = false;
    pg->walsender_count = 0;
    (void)world_hear(&world, B, 3000000);
    memset(&schema, 0, sizeof schema);
    repmgr_rows_add_progress(manager, WORLD_NOW_US, &schema);
    CU_ASSERT_EQUAL(schema.progress_count, 0);
}

static void ports_and_users_are_kept(void)
{
    static struct pg_schema schema;
    static const struct pg_schema nothing;

    world_make(&world);
    struct cluster *cluster = &world.manager.cluster;
    (void)text_copy(cluster->members[0].conninfo, CONNINFO_SIZE, "host=n1 port=6001 user=repmgr dbname=repmgr");
    (void)text_copy(cluster->members[1].conninfo, CONNINFO_SIZE, "host=n2 user=repmgr dbname=repmgr");
    (void)text_copy(cluster->members[1].replication_user, NAME_SIZE, "copier");
    cluster->members[2].registered = false;
    repmgr_rows_make(&world.manager, &nothing, WORLD_NOW_US, &schema);
    CU_ASSERT_STRING_EQUAL(schema.nodes[0].repluser, "repmgr");
    CU_ASSERT_STRING_EQUAL(schema.nodes[1].repluser, "copier");
    CU_ASSERT_PTR_NOT_NULL(strstr(schema.nodes[2].conninfo, "host=n1,n2"));
    CU_ASSERT_PTR_NOT_NULL(strstr(schema.nodes[2].conninfo, "port=6001,5432"));
    CU_ASSERT_PTR_NOT_NULL(strstr(schema.nodes[2].conninfo, "dbname=repmgr"));
}

static void a_stopped_standby_is_not_active(void)
{
    world_make(&world);
    const struct cluster *cluster = &world.manager.cluster;
    const struct member *b = cluster_member(cluster, B);

    CU_ASSERT(repmgr_rows_active(&world.manager, b, WORLD_NOW_US));
    world_hear(&world, B, 0)->following = false;
    CU_ASSERT(!repmgr_rows_active(&world.manager, b, WORLD_NOW_US));
    world_hear(&world, B, 0)->pg_state = PG_STOPPED;
    CU_ASSERT(!repmgr_rows_active(&world.manager, b, WORLD_NOW_US));
    (void)world_hear(&world, B, 0);
    CU_ASSERT(repmgr_rows_active(&world.manager, b, WORLD_NOW_US));
    (void)world_hear(&world, B, 3000000);
    CU_ASSERT(!repmgr_rows_active(&world.manager, b, WORLD_NOW_US));
    /* It has never reported. It counts as active only while this daemon is young. */
    memset(&world.manager.peers[1], 0, sizeof world.manager.peers[1]);
    CU_ASSERT(!repmgr_rows_active(&world.manager, b, WORLD_NOW_US));
    CU_ASSERT(repmgr_rows_active(&world.manager, b, world.manager.started_us + 1000));
    CU_ASSERT(repmgr_rows_active(&world.manager, cluster_member(cluster, A), WORLD_NOW_US));
    CU_ASSERT(repmgr_rows_active(&world.manager, cluster_member(cluster, W), WORLD_NOW_US));
}

static void add_record(int number)
{
    struct cluster *cluster = &world.manager.cluster;
    struct record *next = &cluster->records[cluster->record_count++ % RECORDS_MAX];

    *next = (struct record){ .wall_us = number, .node_id = A, .successful = true };
    next->kind = RECORD_CONFIG;
    (void)snprintf(next->text, sizeof next->text, "event%d", number);
}

/* Every event once, in order, in as many steps as it takes; then nothing changes any more. */
static void each_event_once(void)
{
    static struct pg_schema before, after;
    int next = 0;

    world_make(&world);
    world.manager.cluster.record_count = 0;
    memset(&before, 0, sizeof before);
    for (int i = 0; i < SCHEMA_EVENTS_MAX + 5; i++)
        add_record(i);
    for (int step = 0; step < 2; step++) {
        repmgr_rows_make(&world.manager, &before, WORLD_NOW_US, &after);
        for (uint32_t i = 0; i < after.event_count; i++)
            CU_ASSERT_EQUAL(after.events[i].at_us, next++);
        before = after;
    }
    CU_ASSERT_EQUAL(next, SCHEMA_EVENTS_MAX + 5);
    repmgr_rows_make(&world.manager, &before, WORLD_NOW_US, &after);
    CU_ASSERT(repmgr_rows_equal(&before, &after));
    add_record(next);
    repmgr_rows_make(&world.manager, &before, WORLD_NOW_US, &after);
    CU_ASSERT(!repmgr_rows_equal(&before, &after));
    CU_ASSERT_EQUAL_FATAL(after.event_count, 1);
    CU_ASSERT_STRING_EQUAL(after.events[0].details, "event21");

    /* More records than the log's state keeps: only the kept ones are written. */
    before = after;
    for (int i = 0; i < RECORDS_MAX + 3; i++)
        add_record(100 + i);
    repmgr_rows_make(&world.manager, &before, WORLD_NOW_US, &after);
    CU_ASSERT_EQUAL(after.event_count, SCHEMA_EVENTS_MAX);
    CU_ASSERT_EQUAL(after.events[0].at_us, 103);
}

/* Two records of one command: clients that sort by time have to show them in their order. */
static void events_have_an_order(void)
{
    static struct pg_schema before, after;

    world_make(&world);
    world.manager.cluster.record_count = 0;
    memset(&before, 0, sizeof before);
    for (int i = 0; i < 3; i++) {
        add_record(i);
        world.manager.cluster.records[i].wall_us = i < 2 ? 1000 : 2000;
    }
    repmgr_rows_make(&world.manager, &before, WORLD_NOW_US, &after);
    CU_ASSERT_EQUAL_FATAL(after.event_count, 3);
    CU_ASSERT(after.events[0].at_us == 1000 && after.events[1].at_us == 1001);
    before = after;
    repmgr_rows_make(&world.manager, &before, WORLD_NOW_US, &after);
    CU_ASSERT(repmgr_rows_equal(&before, &after));
}

static const struct unit_test tests[] = {
    { "rows are repmgr's, column for column", makes_the_rows },
    { "a witness' conninfo names every data node's host and port", ports_and_users_are_kept },
    { "a standby that is down or astray is not active", a_stopped_standby_is_not_active },
    { "a witness that is silent has a conninfo that leads to no server", a_dead_witness_is_not_reachable },
    { "monitoring_history has the standbys that stream", standbys_that_stream_have_progress },
    { "events of one command have an order", events_have_an_order },
    { "each event is published once, in order", each_event_once },
};
const struct unit_suite suite_publish = UNIT_SUITE("publish", tests);
