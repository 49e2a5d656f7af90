/* test_cluster_cleanup.c - CLEANUP: one event for each cleanup, however often the command comes, in repmgr's words. */
#include "agreed_members.h"
#include "agreed_settings.h"

static const struct record *newest_record(const struct cluster *cluster)
{
    return &cluster->records[(cluster->record_count - 1) % RECORDS_MAX];
}

static void each_cleanup_makes_one_event(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 0);
    struct command command = agreed_cleanup(&cluster, B);
    uint64_t before = cluster.record_count;
    ACCEPTED(&cluster, command);
    CU_ASSERT_EQUAL(cluster.record_count, before + 1);
    CU_ASSERT_EQUAL(cluster_apply(&cluster, &command, NULL), APPLY_NOTHING);
    CU_ASSERT_EQUAL(cluster.record_count, before + 1);
    ACCEPTED(&cluster, agreed_cleanup(&cluster, B));
    CU_ASSERT_EQUAL(cluster.record_count, before + 2);
}

static void the_texts_are_repmgrs(void)
{
    static const struct {
        int32_t standby_id, keep_days;
        const char *text;
    } cleanups[] = {
        { 0, 0, "all monitoring records deleted" },
        { 2, 0, "all monitoring records deleted for node 2" },
        { 0, 3, "monitoring records deleted; records newer than 3 day(s) retained" },
        { 2, 1, "monitoring records deleted for node 2; records newer than 1 day(s) retained" },
    };
    struct cluster cluster;

    agreed_four(&cluster, 0);
    for (size_t i = 0; i < ARRAY_LEN(cleanups); i++) {
        struct command command = agreed_cleanup(&cluster, cleanups[i].standby_id);
        command.cleanup.keep_days = cleanups[i].keep_days;
        ACCEPTED(&cluster, command);
        CU_ASSERT_STRING_EQUAL(record_name(newest_record(&cluster)->kind), "cluster_cleanup");
        CU_ASSERT_STRING_EQUAL(newest_record(&cluster)->text, cleanups[i].text);
        CU_ASSERT_EQUAL(newest_record(&cluster)->node_id, A);
    }
}

static const struct unit_test tests[] = {
    { "each cleanup makes one event", each_cleanup_makes_one_event },
    { "the texts are repmgr's", the_texts_are_repmgrs },
};
const struct unit_suite suite_cluster_cleanup = UNIT_SUITE("cluster_cleanup", tests);
