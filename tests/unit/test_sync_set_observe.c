/*
 * test_sync_set_observe.c - which status queries of the primary's walsenders end a change of the synchronous set, and
 * which connections count in them. R1, R7.
 */
#include "agreed_steps.h"
#include "core/assess/sync_set.h"

static struct walsender_status *walsender(struct pg_status *seen, int32_t node_id, bool synchronous, uint64_t flushed)
{
    struct walsender_status *made = &seen->walsenders[seen->walsender_count++];

    *made = (struct walsender_status){
        .pid = 100 + node_id, .streaming = true, .synchronous = synchronous, .flushed = { flushed }, .replied_us = 1
    };
    (void)snprintf(made->name, sizeof made->name, "node%d", node_id);
    return made;
}

/* G6: standbys whose connections break again and again must not delay the end of a change for ever. */
static void broken_connections_are_forgotten(void)
{
    struct cluster cluster;
    static struct pg_status seen;
    struct sync_progress progress = { 0 };

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(2, B, C)));
    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = true };
    seen.conf.requirement_version = cluster.requirement_version;
    (void)walsender(&seen, B, true, 400);
    (void)walsender(&seen, C, true, 400);
    for (int i = 0; i < 3 * MEMBERS_MAX; i++) {
        seen.walsenders[0].pid = 1000 + i;
        sync_set_observe(&progress, &cluster, &seen);
    }
    CU_ASSERT(progress.settled != cluster.requirement_version);
    for (int i = 0; i < 6; i++) {
        seen.walsenders[0].replied_us++;
        seen.walsenders[1].replied_us++;
        seen.end.at += 10;
        seen.walsenders[0].flushed = seen.walsenders[1].flushed = seen.end;
        sync_set_observe(&progress, &cluster, &seen);
    }
    CU_ASSERT(progress.settled == cluster.requirement_version);
}

/* ALTER SYSTEM took the standbys out for a while. What was acknowledged then may be on no standby. */
static void an_override_begins_anew(void)
{
    struct cluster cluster;
    static struct pg_status seen;
    struct sync_progress progress = { 0 };

    agreed_four(&cluster, 1);
    progress.version = progress.settled = cluster.requirement_version;
    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = true };
    seen.conf.requirement_version = cluster.requirement_version;
    (void)walsender(&seen, B, true, 400);
    (void)walsender(&seen, C, true, 400);
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT_EQUAL(progress.settled, cluster.requirement_version);
    (void)text_copy(seen.overridden, sizeof seen.overridden, "synchronous_standby_names");
    seen.conf_loaded = false;
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT_EQUAL(progress.settled, 0);
    seen.overridden[0] = '\0';
    seen.conf_loaded = true;
    for (int i = 0; i < 5; i++) {
        seen.walsenders[0].replied_us++;
        seen.walsenders[1].replied_us++;
        sync_set_observe(&progress, &cluster, &seen);
        CU_ASSERT_EQUAL(progress.settled, 0);
    }
    seen.walsenders[0].flushed.at = 500;
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT_EQUAL(progress.settled, cluster.requirement_version);
}

/* A change of k alone is seen by two replies since a new connection saw the settings of this very requirement in force.
 */
static void only_the_newest_settings_show_a_change(void)
{
    struct cluster cluster;
    static struct pg_status seen;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(2, B, C)));
    for (int right = 0; right < 3; right++) {
        struct sync_progress progress = { 0 };
        seen =
            (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = right != 1 };
        seen.conf.requirement_version = cluster.requirement_version - (right == 0);
        (void)walsender(&seen, B, true, 400);
        (void)walsender(&seen, C, true, 400);
        for (int i = 0; i < 8; i++) {
            seen.walsenders[0].replied_us++;
            seen.walsenders[1].replied_us++;
            seen.walsenders[0].flushed = seen.walsenders[1].flushed = seen.end = (struct lsn){ 500 };
            sync_set_observe(&progress, &cluster, &seen);
        }
        CU_ASSERT_EQUAL(progress.settled == cluster.requirement_version, right == 2);
    }
}

/*
 * Commits released before the settings were in force may lie up to the end of this status query. So k of S must have
 * flushed the position that a later query found.
 */
static void the_position_is_of_a_later_query(void)
{
    struct cluster cluster;
    static struct pg_status seen;
    struct sync_progress progress = { 0 };

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, C)));
    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = true };
    seen.conf.requirement_version = cluster.requirement_version;
    (void)walsender(&seen, B, false, 500);
    (void)walsender(&seen, C, true, 500);
    for (int i = 0; i < 8 && !progress.effective; i++) {
        seen.walsenders[1].replied_us++;
        sync_set_observe(&progress, &cluster, &seen);
    }
    CU_ASSERT_FATAL(progress.effective);
    seen.end.at = 600;
    sync_set_observe(&progress, &cluster, &seen);
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT(progress.settled != cluster.requirement_version); /* it has 500 */
    seen.walsenders[1].flushed.at = 600;
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT(progress.settled == cluster.requirement_version);
}

/* R7: one standby with two connections is one holder. */
static void two_connections_are_one_holder(void)
{
    struct cluster cluster;
    static struct pg_status seen;
    struct sync_progress progress = { 0 };

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(2, B, C)));
    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = true };
    seen.conf.requirement_version = cluster.requirement_version;
    (void)walsender(&seen, B, true, 900);
    walsender(&seen, B, true, 900)->pid++;
    (void)walsender(&seen, C, true, 400);
    for (int i = 0; i < 6; i++) {
        progress.checkpoint_done = i > 0;
        sync_set_observe(&progress, &cluster, &seen);
        CU_ASSERT(progress.settled != cluster.requirement_version);
    }
    seen.walsenders[2].flushed.at = 900;
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT(progress.settled == cluster.requirement_version);
}

/*
 * R7: a foreign connection acknowledges commits that the member lacks. The member's own connection uses the member's
 * slot.
 */
static void a_borrowed_name_is_foreign(void)
{
    struct cluster cluster;
    static struct pg_status seen;

    agreed_four(&cluster, 1);
    seen = (struct pg_status){ .state = PG_PRIMARY };
    walsender(&seen, B, true, 400)->slot_node = B;
    struct walsender_status *other = walsender(&seen, B, true, 900);
    (void)text_copy(other->name, sizeof other->name, "NODE2");
    CU_ASSERT_PTR_NULL(sync_set_foreign(&cluster, &seen)); /* not known which slot, if any */
    other->slot_node = -1;
    CU_ASSERT_PTR_EQUAL(sync_set_foreign(&cluster, &seen), other);
    other->slot_node = C;
    CU_ASSERT_PTR_EQUAL(sync_set_foreign(&cluster, &seen), other);
    other->streaming = false; /* it has not come to its slot yet */
    CU_ASSERT_PTR_NULL(sync_set_foreign(&cluster, &seen));
    other->streaming = true;
    other->synchronous = false; /* it counts nowhere */
    CU_ASSERT_PTR_NULL(sync_set_foreign(&cluster, &seen));
    other->synchronous = true;
    (void)text_copy(other->name, sizeof other->name, "somebody");
    CU_ASSERT_PTR_NULL(sync_set_foreign(&cluster, &seen));
    (void)text_copy(other->name, sizeof other->name, "node2");
    seen.state = PG_STANDBY;
    CU_ASSERT_PTR_NULL(sync_set_foreign(&cluster, &seen));
}

/* The position that a foreign connection has flushed says nothing about the member. */
static void a_foreign_connection_confirms_no_commit(void)
{
    struct cluster cluster;
    static struct pg_status seen;
    struct sync_progress progress = { 0 };

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, B)));
    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = true };
    seen.conf.requirement_version = cluster.requirement_version;
    walsender(&seen, B, true, 900)->slot_node = -1;
    walsender(&seen, B, true, 400)->slot_node = B;
    for (int i = 0; i < 6; i++) {
        progress.checkpoint_done = i > 0;
        sync_set_observe(&progress, &cluster, &seen);
        CU_ASSERT(progress.settled != cluster.requirement_version);
    }
    seen.walsenders[1].flushed.at = 900;
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT(progress.settled == cluster.requirement_version);
}

/*
 * B was readmitted from another host. Its former server still streams under its name, and would take its slot as soon
 * as the new server restarts.
 */
static void a_former_server_confirms_no_commit(void)
{
    struct cluster cluster;
    static struct pg_status seen;
    struct sync_progress progress = { 0 };

    agreed_four(&cluster, 0);
    ACCEPTED(&cluster, agreed_rejoin(&cluster, B));
    ACCEPTED(&cluster, agreed_hello(&cluster, B, 1));
    ACCEPTED(&cluster, agreed_directory_is(&cluster, B, agreed_directory(E)));
    ACCEPTED(&cluster, agreed_add(&cluster, REQUIREMENT(1, E)));
    seen = (struct pg_status){ .state = PG_PRIMARY, .end = { 500 }, .conf_present = true, .conf_loaded = true };
    seen.conf.requirement_version = cluster.requirement_version;
    struct walsender_status *former = walsender(&seen, B, true, 900);
    former->slot_node = B;
    CU_ASSERT_PTR_EQUAL(sync_set_foreign(&cluster, &seen), former);
    CU_ASSERT(sync_set_names_former(&cluster, &seen));
    for (int i = 0; i < 6; i++) {
        progress.checkpoint_done = i > 0;
        sync_set_observe(&progress, &cluster, &seen);
        CU_ASSERT(progress.settled != cluster.requirement_version);
    }
    former->slot_no = cluster_member(&cluster, B)->slot_no; /* its own, after all */
    CU_ASSERT(!sync_set_names_former(&cluster, &seen));
    CU_ASSERT_PTR_NULL(sync_set_foreign(&cluster, &seen));
    sync_set_observe(&progress, &cluster, &seen);
    CU_ASSERT(progress.settled == cluster.requirement_version);
}

static void the_founder_keeps_its_synchronous_standbys(void)
{
    static struct pg_status seen = {
        .conf.sync_count = 3,
        .walsender_count = 3,
        .walsenders = { { .name = "a", .synchronous = true }, { .name = "b" }, { .name = "c", .synchronous = true } },
    };
    struct pg_conf conf = { 0 }, again = { 0 };

    sync_set_inherit(&seen, &conf);
    CU_ASSERT(conf.sync_count == 2 && conf.sync_name_count == 2);
    CU_ASSERT_STRING_EQUAL(conf.sync_names[1], "c");
    seen.walsender_count = 0;
    sync_set_inherit(&seen, &again); /* commits would wait for ever */
    CU_ASSERT_EQUAL(again.sync_count, 0);
    seen.conf = conf;
    seen.conf_present = true;
    sync_set_inherit(&seen, &again); /* they have left after the adoption */
    CU_ASSERT_EQUAL(again.sync_count, 2);
    CU_ASSERT_STRING_EQUAL(again.sync_names[0], "a");
}

static const struct unit_test tests[] = {
    { "the founder keeps its synchronous standbys", the_founder_keeps_its_synchronous_standbys },
    { "after an override the requirement is met anew", an_override_begins_anew },
    { "broken connections are forgotten", broken_connections_are_forgotten },
    { "only the newest requirement's settings show a change", only_the_newest_settings_show_a_change },
    { "the position to be flushed is of a later status query", the_position_is_of_a_later_query },
    { "two connections are one holder", two_connections_are_one_holder },
    { "a connection under another member's name is foreign", a_borrowed_name_is_foreign },
    { "a foreign connection confirms no commit", a_foreign_connection_confirms_no_commit },
    { "a former server confirms no commit", a_former_server_confirms_no_commit },
};
const struct unit_suite suite_sync_set_observe = UNIT_SUITE("sync_set_observe", tests);
