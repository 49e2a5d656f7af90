/*
 * test_problems.c - a member reports everything that a person should repair, and which of it would hinder a failover.
 * An early problem must not hide a later one.
 */
#include "status_world.h"

#define SECOND_US INT64_C(1000000)

static struct world world;

static const struct problems *list(void)
{
    manager_list_problems(&world.manager, &world.manager.report.problems);
    return &world.manager.report.problems;
}

static struct pg_status *healthy(void)
{
    world_make(&world);
    struct pg_status *pg = &world.manager.node.pg;
    const struct member *self = cluster_member_by_raft(&world.manager.cluster, world.manager.node.raft_id);
    (void)text_copy(world.manager.config.self.name, NAME_SIZE, self->name);
    *pg = (struct pg_status){ .state = PG_STANDBY, .answering = true, .can_rewind = true };
    CU_ASSERT_EQUAL(list()->count, 0);
    return pg;
}

static void several_at_once(void)
{
    struct pg_status *pg = healthy();

    pg->replay_paused = true;
    (void)text_copy(pg->pending_restart, sizeof pg->pending_restart, "max_connections");
    (void)text_copy(world.manager.problems[SOURCE_ACTION], sizeof world.manager.problems[SOURCE_ACTION],
                    "configure: time is up");
    CU_ASSERT_EQUAL(list()->count, 3);
    CU_ASSERT_STRING_EQUAL(list()->list[0].text, "configure: time is up");
    CU_ASSERT_EQUAL(problems_obstacle(list())->kind, PROBLEM_REPLAY_PAUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(problems_obstacle(list())->text, "pg_wal_replay_resume()"));
    CU_ASSERT_STRING_EQUAL(list()->list[2].text, "needs a restart of PostgreSQL (\"rmctl restart\"): max_connections");
}

/* "PostgreSQL has stopped" alone would sound like a crash. */
static void says_who_stopped_it(void)
{
    struct pg_status *pg = healthy();
    struct manager *manager = &world.manager;
    struct pg_status seen;

    manager->node.node_id = manager->cluster.primary.node_id;
    for (int late = 0; late <= 1; late++) {
        pg->state = PG_PRIMARY;
        seen = *pg;
        seen.state = PG_STOPPED;
        manager->node.lease = (struct lease_holder){ .end_us = WORLD_NOW_US + SECOND_US };
        node_observe_status(&manager->node, &manager->cluster, &seen, WORLD_NOW_US + late * SECOND_US);
        CU_ASSERT_EQUAL(manager->node.stopped_for_lease, late);
    }
    CU_ASSERT_PTR_NOT_NULL(strstr(list()->list[0].text, "no majority of the members renewed the lease"));
}

static void refused_login(void)
{
    struct pg_status *pg = healthy();

    (void)text_copy(pg->problem, sizeof pg->problem, "role \"repmgr\" is not permitted to log in");
    CU_ASSERT_EQUAL(list()->list[0].kind, PROBLEM_OTHER);
    CU_ASSERT_PTR_NULL(problems_obstacle(list()));
    pg->login_refused = true;
    CU_ASSERT_EQUAL(list()->count, 1);
    CU_ASSERT_EQUAL(list()->list[0].kind, PROBLEM_LOGIN);
    CU_ASSERT_PTR_NULL(problems_obstacle(list()));
    /* Clients could not log in after a failover either. */
    (void)text_copy(pg->problem, sizeof pg->problem,
                    "could not open file \"global/pg_filenode.map\": Permission denied");
    CU_ASSERT_PTR_NOT_NULL(problems_obstacle(list()));
}

/* A switchover is refused, because the old primary could not stop. A failover does not depend on it. */
static void hanging_archive(void)
{
    struct pg_status *pg = healthy();

    pg->archive_hangs = 4711;
    CU_ASSERT_PTR_NOT_NULL_FATAL(problems_find(list(), PROBLEM_ARCHIVE));
    CU_ASSERT_PTR_NOT_NULL(strstr(list()->list[0].text, "(process 4711)"));
    CU_ASSERT_PTR_NULL(problems_obstacle(list()));
}

/* Data checksums serve pg_rewind as well as wal_log_hints. */
static void hints_only_without_checksums(void)
{
    struct pg_status *pg = healthy();

    (void)text_copy(pg->pending_restart, sizeof pg->pending_restart, "wal_log_hints");
    CU_ASSERT_EQUAL(list()->count, 0);
    CU_ASSERT_FALSE(pg_waits_for_restart(pg)); /* "rmctl restart --all" would restart this node alone */
    pg->can_rewind = false;
    CU_ASSERT_TRUE(pg_waits_for_restart(pg));
    CU_ASSERT_EQUAL(list()->count, 1);
    CU_ASSERT_EQUAL(list()->list[0].kind, PROBLEM_NO_REWIND);
    CU_ASSERT_PTR_NOT_NULL(strstr(list()->list[0].text, "rmctl restart"));
}

static void full_list(void)
{
    struct problems problems = { 0 };

    for (int i = 0; i <= PROBLEMS_MAX; i++)
        problems_add(&problems, PROBLEM_OTHER, "%d", i);
    CU_ASSERT_EQUAL(problems.count, PROBLEMS_MAX);
    CU_ASSERT_STRING_EQUAL(problems.list[0].text, "0");
}

static void too_few_walsenders(void)
{
    healthy()->room = (struct standby_room){ .known = true, .slots = 10, .walsenders = 3 };
    CU_ASSERT_PTR_NULL(problems_find(list(), PROBLEM_ROOM));
    world.manager.node.pg.room.walsenders = 1;
    const struct problem *room = problems_find(list(), PROBLEM_ROOM);
    CU_ASSERT(room && strstr(room->text, "raise max_wal_senders by 2"));
}

static const struct unit_test tests[] = {
    { "too few WAL senders for the other nodes are named", too_few_walsenders },
    { "a primary without a lease says who stopped it", says_who_stopped_it },
    { "several problems at once are all reported", several_at_once },
    { "a refused login is named, and hinders no failover unless a file cannot be read", refused_login },
    { "an archive_command that hangs is named", hanging_archive },
    { "wal_log_hints does not matter with data checksums", hints_only_without_checksums },
    { "a full list keeps the first problems", full_list },
};

const struct unit_suite suite_problems = UNIT_SUITE("problems", tests);
