/* test_volume.c - which volumes belong to a data directory, and what a node does without one (G7.13, G7.14). */
#include "unit.h"

#include "agreed_steps.h"
#include "core/node/memory.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)
#define ORIGINAL .birth = 10, .data_born = 11
#define COPY .birth = 20, .data_born = 21
#define FILES(count, time) .files = { .filled = (count), .changed_ns = (time) }
#define STAMP(count) .lowest = (count), .highest = (count)

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report primary;

static void each_substitute_is_recognized(void)
{
    static const struct volume_record used = { .id = 1, .count = 5, ORIGINAL, FILES(3, 100) };
    static const struct volume_record empty = { .id = 1, .birth = 10 };
    static const struct volume_record empty_table = { .id = 1, .birth = 10, .files.empty = 1 };
    static const struct volume_record vacant = { .id = 1 };
    static const struct volume_record none = { 0 };
    static const struct {
        const struct volume_record *record;
        struct volume_found found;
        struct volume_context context;
        enum volume_fault fault;
    } cases[] = {
        { &used, { ORIGINAL, STAMP(5) }, { true, true, true }, VOLUME_OK },
        { &used, { ORIGINAL, STAMP(6) }, { 0 }, VOLUME_OK },              /* a crash before the record */
        { &used, { ORIGINAL, .has_survivor = true }, { 0 }, VOLUME_OK },  /* a failed DROP TABLESPACE */
        { &used, { .unlinked = true }, { 0 }, VOLUME_OK },                /* a successful one */
        { &used, { COPY, .lowest = 2, .highest = 5 }, { 0 }, VOLUME_OK }, /* moved in two passes */
        { &used, { ORIGINAL, .lowest = 2, .highest = 5 }, { 0 }, VOLUME_OLDER },
        { &used, { ORIGINAL, STAMP(4) }, { 0 }, VOLUME_OLDER },
        { &used, { ORIGINAL, STAMP(7) }, { 0 }, VOLUME_NEWER },
        { &used, { ORIGINAL }, { 0 }, VOLUME_UNSTAMPED },
        { &used, { COPY, .has_survivor = true }, { 0 }, VOLUME_UNSTAMPED },
        { &used, { ORIGINAL, .foreign = true, .has_survivor = true }, { 0 }, VOLUME_FOREIGN },
        { &used, { ORIGINAL, STAMP(5), .unlinked = true }, { 0 }, VOLUME_UNLINKED },
        { &used, { COPY, STAMP(5) }, { .same_server = true }, VOLUME_EXCHANGED },
        { &used, { COPY, STAMP(5) }, { .checkpointed = true, .crashed = true }, VOLUME_UNPROVED },
        { &used, { .unreadable = true }, { 0 }, VOLUME_UNREADABLE },
        { &used, { 0 }, { 0 }, VOLUME_MISSING },
        { &used, { ORIGINAL, .has_checkpoint = true }, { .same_server = true }, VOLUME_OK },
        { &used, { COPY, .has_checkpoint = true }, { .checkpointed = true, .crashed = true }, VOLUME_OK },
        { &used, { COPY, .has_checkpoint = true }, { .same_server = true }, VOLUME_EXCHANGED },
        { &used, { COPY, FILES(3, 100) }, { 0 }, VOLUME_OK },        /* moved without its stamp */
        { &used, { COPY, FILES(2, 100) }, { 0 }, VOLUME_UNSTAMPED }, /* only in part */
        { &used, { COPY, FILES(3, 99) }, { 0 }, VOLUME_UNSTAMPED },  /* from a backup */
        { &used, { COPY, FILES(3, 100) }, { .checkpointed = true }, VOLUME_UNSTAMPED },
        { &used, { COPY, FILES(3, 100), .is_new = true }, { .checkpointed = true }, VOLUME_OK },
        { &used, { COPY, FILES(3, 101), .is_new = true }, { .crashed = true }, VOLUME_UNSTAMPED },
        { &used, { COPY, FILES(3, 101), .relinked = true }, { .crashed = true }, VOLUME_OK },
        { &used, { ORIGINAL, FILES(3, 101) }, { .same_server = true }, VOLUME_UNSTAMPED },
        { &empty, { 0 }, { .crashed = true }, VOLUME_OK },
        { &empty, { 0 }, { .checkpointed = true }, VOLUME_VACANT },
        { &empty, { .birth = 20 }, { .checkpointed = true, .crashed = true }, VOLUME_OK },
        { &empty, { COPY, .link_born = 19 }, { .same_server = true }, VOLUME_OK }, /* created again by replay */
        { &empty_table, { 0 }, { 0 }, VOLUME_VACANT },
        { &vacant, { 0 }, { .checkpointed = true }, VOLUME_OK },
        { &vacant, { COPY }, { .same_server = true }, VOLUME_OK },
        { &empty, { .birth = 20 }, { 0 }, VOLUME_OK }, /* for temporary files, and created at each boot */
        { &empty, { COPY, .relinked = true }, { .same_server = true }, VOLUME_OK },
        { &empty, { COPY }, { .same_server = true }, VOLUME_EXCHANGED },
        { &none, { ORIGINAL, .foreign = true }, { 0 }, VOLUME_OK },
        { &none, { 0 }, { 0 }, VOLUME_VACANT },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        CU_ASSERT_EQUAL(volume_judge(cases[i].record, &cases[i].found, cases[i].context), cases[i].fault);
    for (enum volume_fault fault = VOLUME_OK; fault <= VOLUME_UNPROVED; fault++)
        CU_ASSERT_PTR_NOT_NULL(volume_fault_text(fault));
}

static void begin(int32_t node_id)
{
    agreed_four(&cluster, 1);
    primary = (struct report){
        .node_id = A, .token = cluster.token, .pg_state = PG_PRIMARY, .timeline = cluster.primary.timeline
    };
    view = standby_view(&cluster, node_id, &primary);
    view.rejoin = REJOIN_CLONE;
}

static enum act_kind decide(struct pg_status seen)
{
    seen.at_us = NOW;
    seen.timeline = cluster.primary.timeline;
    seen.system_identifier = cluster.system_identifier;
    node_observe_status(&view, &cluster, &seen, NOW);
    node_decide(&cluster, &view, NOW, &plan);
    return plan.action.kind;
}

static void data_that_cannot_be_read_is_not_cloned(void)
{
    begin(B);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_ABSENT, .unreadable = true }), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_UNREADABLE);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_ABSENT }), ACT_CLONE);
}

static void no_server_runs_without_a_volume(void)
{
    begin(B);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_STOPPED, .volumes = VOLUMES_MISSING }), ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_NO_VOLUME);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_STOPPED }), ACT_START_STANDBY);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_STANDBY, .volumes = VOLUMES_LOST }), ACT_KILL);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_STOPPED, .volumes = VOLUMES_LOST }), ACT_CLONE);
    begin(A);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_PRIMARY, .volumes = VOLUMES_LOST }), ACT_KILL);
    CU_ASSERT_TRUE(plan.trouble == TROUBLE_STOPPED && !plan.healthy);
}

static void the_identity_on_disk_counts(void)
{
    begin(B);
    const struct directory_id own = view.directory;
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_STOPPED, .identity_read = true }), ACT_NONE);
    CU_ASSERT_TRUE(plan.new_identity);
    CU_ASSERT_EQUAL(decide((struct pg_status){ .state = PG_STOPPED, .identity_read = true, .identity = own }),
                    ACT_START_STANDBY);
    CU_ASSERT_FALSE(plan.new_identity);
}

static const struct unit_test tests[] = {
    { "data that cannot be read is not cloned", data_that_cannot_be_read_is_not_cloned },
    { "each substitute is recognized", each_substitute_is_recognized },
    { "no server runs without a volume", no_server_runs_without_a_volume },
    { "the identity on disk counts", the_identity_on_disk_counts },
};
const struct unit_suite suite_volume = UNIT_SUITE("volume", tests);
