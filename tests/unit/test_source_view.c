/* test_source_view.c - what status shows of a standby cluster. */
#include "view/source_view.h"

#include <stdlib.h>

#include "cli/show/status_headline.h"
#include "cli/show/status_text.h"
#include "status_world.h"
#include "view/status_json.h"

#define SILENT_US INT64_C(50000000)
#define DAY_US (INT64_C(24) * 3600 * 1000000)

static struct world world;
static struct cluster *const cluster = &world.manager.cluster;
static struct status status;

static void step(enum follow_step kind, uint64_t based_on)
{
    struct command command = agreed_by(cluster, B, COMMAND_FOLLOW);

    command.follow = (struct command_follow){ .step = kind,
                                              .token = cluster->token,
                                              .link = { .conninfo = "host=east password=s3cret", .tag = "west" },
                                              .based_on = based_on,
                                              .checkpoint = { 0x4000028 },
                                              .hold.on = true };
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
}

/* The node follows a timeline that this cluster has never had, and is behind by 1 kB and 1 s for each unit of its ID.
 */
static struct report *follow(int32_t node_id, int64_t age_us)
{
    struct report *report = world_hear(&world, node_id, age_us);

    report->pg_state = PG_STANDBY;
    report->receiver_streaming = report->following = report->timeline_unknown = report->wal.listed = true;
    report->upstream = 0;
    report->timeline.no = 70;
    report->source = (struct source_report){ .state = FOLLOW_STREAMING,
                                             .usable = true,
                                             .fresh = true,
                                             .host = "east:5432",
                                             .end = { report->timeline, report->end },
                                             .contact_ms = 500,
                                             .lag_bytes = node_id * INT64_C(1024),
                                             .lag_ms = node_id * INT64_C(1000) };
    return report;
}

static struct report *lose_source(int32_t node_id)
{
    struct report *report = follow(node_id, 0);

    report->source.state = FOLLOW_UNREACHED;
    report->source.lag_bytes = report->source.lag_ms = -1;
    return report;
}

static void begin_demotion(void)
{
    world_make(&world);
    cluster->format = FORMAT_NEWEST;
    step(STEP_STOP, 0);
}

static void demote(void)
{
    begin_demotion();
    step(STEP_SEAL, cluster_member(cluster, A)->start_no);
    for (int32_t node_id = A; node_id <= C; node_id++)
        (void)follow(node_id, 40000);
}

/* Renews `status`, and returns whether its text or its JSON has these words. */
static bool shows(const char *words)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    world_link(&world);
    json_auto_t *json = status_json(&world.facts);
    status_release(&status);
    status_read(json, &status);
    status_text(&status, true, &(struct page){ .out = out });
    (void)json_dumpf(json, out, 0);
    (void)fclose(out);
    const bool found = strstr(text, words) != NULL;
    free(text);
    return found;
}

static int32_t leader(void)
{
    world_link(&world);
    return source_view_leader(&world.facts);
}

static void following_is_healthy(void)
{
    demote();
    CU_ASSERT(shows("Source: east:5432, timeline 70"));
    CU_ASSERT(shows("demotion: 0/4000028"));
    CU_ASSERT(shows("Lag behind the source: 1"));
    CU_ASSERT(!shows("s3cret"));
    CU_ASSERT_EQUAL(status.source.lag_age_ms, 540);
    CU_ASSERT_EQUAL(status_headline(&status).level, LEVEL_WELL);
    CU_ASSERT(!status.primary.given && !status.lease.given && !status.operation.given && status.waits.count == 0);
    CU_ASSERT(status.has_writable && !status.writable && status.members.at[0].is_standby);
}

static void unknown_lag_is_not_zero(void)
{
    demote();
    (void)lose_source(A);
    (void)follow(B, SILENT_US);
    CU_ASSERT(shows("follows its source") && status.source.lag_bytes == 3072);
    follow(C, 0)->contact.held_up = true;
    CU_ASSERT(shows("Lag behind the source: unknown"));
    CU_ASSERT(shows("does not follow its source") && status_headline(&status).level == LEVEL_CRITICAL);
    EACH (member, status.members)
        CU_ASSERT(!member->has_lag_bytes && !member->has_lag_ms && !member->streaming);
}

static void an_archive_has_only_a_time(void)
{
    demote();
    cluster->following.link = (struct source_link){ .archive = "fetch s3cret", .tag = "west" };
    for (int32_t node_id = A; node_id <= C; node_id++) {
        struct report *report = follow(node_id, 0);
        report->source.state = FOLLOW_ARCHIVE;
        report->source.lag_bytes = -1;
        report->receiver_streaming = false;
    }
    CU_ASSERT(shows("Lag behind the source: at most 1") && shows("from archive") && !shows("s3cret"));
    CU_ASSERT_EQUAL(status_headline(&status).level, LEVEL_WELL);
}

static void one_node_is_the_standby_leader(void)
{
    world_make(&world);
    CU_ASSERT_EQUAL(leader(), 0);
    demote();
    CU_ASSERT_EQUAL(leader(), A);
    (void)lose_source(A);
    CU_ASSERT_EQUAL(leader(), B);
    (void)lose_source(B);
    (void)lose_source(C);
    CU_ASSERT_EQUAL(leader(), A);
    (void)follow(A, SILENT_US);
    CU_ASSERT_EQUAL(leader(), B);
    follow(B, 0)->contact = (struct contact_report){ .count = 1, .rows = { { .node_id = A } } };
    CU_ASSERT_EQUAL(leader(), 0); /* B still hears A */
    (void)follow(B, SILENT_US);
    CU_ASSERT_EQUAL(leader(), 0); /* no majority */
}

static void a_promotion_needs_a_second_copy(void)
{
    demote();
    follow(A, 0)->source.usable = false;
    CU_ASSERT(shows("the cluster could still be promoted"));
    follow(B, 0)->source.usable = false;
    CU_ASSERT(shows("if node3 fails, no node is left that can be promoted"));
}

static void a_rewind_is_offered_when_possible(void)
{
    demote();
    struct report *report = lose_source(B);
    problems_advise(&report->problems, PROBLEM_SOURCE_DIVERGED, advice_anywhere("rmctl cluster follow --rewind"),
                    "run");
    CU_ASSERT(!shows("--rewind"));
    report->source.fork.at = 0x5000000;
    CU_ASSERT(shows("--rewind"));
    report->token.no--;
    CU_ASSERT(!shows("--rewind"));
}

static void each_step_has_its_name_and_note(void)
{
    begin_demotion();
    CU_ASSERT(shows("In progress: demotion of node1 ("));
    demote();
    CU_ASSERT(shows("no_own_archive") && !shows("backup_after_promotion"));
    step(STEP_HOLD, 0);
    for (int32_t node_id = A; node_id <= C; node_id++)
        follow(node_id, 0)->wal.archives = true;
    CU_ASSERT(shows("In progress: promotion (") && !shows("no_own_archive"));
    struct command command = agreed_by(cluster, B, COMMAND_TAKE_OVER);
    command.wall_us = WORLD_WALL_US;
    command.take_over = (struct command_take_over){ .token = cluster->token,
                                                    .node_id = B,
                                                    .directory = cluster_member(cluster, B)->directory,
                                                    .end = { { 70 }, { 1000 } },
                                                    .seen = { 70 } };
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    CU_ASSERT(shows("In progress: promotion of node2 ("));
    command = agreed_promoted(cluster);
    CU_ASSERT_FATAL(agreed_apply(cluster, &command) == APPLY_OK);
    CU_ASSERT(shows("backup_after_promotion") && !status.source.given);
    world.facts.wall_us += DAY_US;
    CU_ASSERT(!shows("backup_after_promotion"));
    agreed_do_fence(cluster);
    CU_ASSERT_STRING_EQUAL(source_view_operation(cluster), "failover");
}

static const struct unit_test tests[] = {
    { "following is healthy", following_is_healthy },
    { "unknown lag is not zero", unknown_lag_is_not_zero },
    { "an archive has only a time", an_archive_has_only_a_time },
    { "one node is the standby leader", one_node_is_the_standby_leader },
    { "a promotion needs a second copy", a_promotion_needs_a_second_copy },
    { "a rewind is offered when possible", a_rewind_is_offered_when_possible },
    { "each step has its name and note", each_step_has_its_name_and_note },
};
const struct unit_suite suite_source_view = UNIT_SUITE("source_view", tests);
