/* test_high_water.c - a node with less WAL than it had is noticed, and is not elected (G3.19, G3.21). */
#include "core/node/facts/high_water.h"
#include "core/node/memory.h"
#include "daemon/high_water_file.h"
#include "node_states.h"
#include "ranking_bench.h"

#include "base/file.h"

#include <stdlib.h>

#define SECOND_US INT64_C(1000000)

static struct bench bench;
static struct node_view view;

static void begin_standby(void)
{
    active(&bench.cluster);
    view = (struct node_view){ .node_id = B, .directory = agreed_directory(B) };
}

/* The status of a detached standby that has replayed all its WAL. */
static struct pg_status standby_at(uint32_t timeline, uint64_t end)
{
    return (struct pg_status){ .state = PG_STANDBY,
                               .timeline = { timeline },
                               .end = { end },
                               .flushed = { end },
                               .replayed = { end },
                               .end_final = true,
                               .postmaster_started_us = 1 };
}

static bool is_short_after(struct pg_status seen)
{
    node_observe_status(&view, &bench.cluster, &seen, seen.at_us);
    return high_water_check(&view).is_short;
}

static void a_node_is_short_until_it_has_caught_up(void)
{
    struct pg_status replaying = standby_at(1, 500);

    replaying.end_final = false;
    begin_standby();
    CU_ASSERT_FALSE(is_short_after(standby_at(1, 2000)));
    CU_ASSERT_FALSE(is_short_after(replaying));
    CU_ASSERT(is_short_after(standby_at(1, 1992)));
    CU_ASSERT(is_short_after(replaying));
    CU_ASSERT_FALSE(is_short_after(standby_at(1, 2000)));
    CU_ASSERT_FALSE(is_short_after(standby_at(2, 1500)));
    CU_ASSERT(is_short_after(standby_at(1, 3000)));
    view.directory.no++; /* a rewind or a clone */
    CU_ASSERT_FALSE(is_short_after(standby_at(1, 100)));
}

static void a_late_answer_of_a_primary_is_no_loss(void)
{
    struct pg_status seen = standby_at(1, 2000);

    begin_standby();
    seen.state = PG_PRIMARY;
    CU_ASSERT_FALSE(is_short_after(seen));
    seen.end.at = seen.flushed.at = 1000;
    CU_ASSERT_FALSE(is_short_after(seen));
    seen.postmaster_started_us++;
    CU_ASSERT(is_short_after(seen));
}

static void replay_that_cannot_read_on_is_short(void)
{
    struct pg_status seen = standby_at(1, 2000);

    begin_standby();
    seen.replayed.at = 1000;
    for (seen.at_us = 0; seen.at_us < 10 * SECOND_US; seen.at_us += SECOND_US)
        CU_ASSERT_FALSE(is_short_after(seen)); /* a query or a pause holds it up */
    seen.replay_starved = true;
    CU_ASSERT_FALSE(is_short_after(seen));
    seen.at_us += 3 * SECOND_US;
    CU_ASSERT(is_short_after(seen));
    CU_ASSERT_FALSE(is_short_after(standby_at(1, 2000)));
}

static void a_short_node_counts_only_with_an_override(void)
{
    fenced_bench(&bench, 0);
    add_report(&bench, A, HELD);
    report_of(&bench, A)->wal_check.is_short = true;
    make_ranking(&bench);
    CU_ASSERT(!bench.ranking.covered && verdict_of(&bench, A) == VERDICT_DAMAGED);
    bench.cluster.operation.overrides.accepted = true;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == A);
}

static void the_elected_position_replaces_a_winner_that_has_not_served(void)
{
    fenced_bench(&bench, 0);
    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, B, (struct requirement){ 0 }));
    agreed_do_fence(&bench.cluster);
    const struct lsn position = bench.cluster.primary.position;
    add_report(&bench, A, position);
    add_report(&bench, B, (struct lsn){ position.at - 8 });
    make_ranking(&bench);
    CU_ASSERT(!bench.ranking.covered && verdict_of(&bench, B) == VERDICT_DAMAGED);
    report_of(&bench, B)->fence.unserved = true;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == A);
    add_report(&bench, A, (struct lsn){ position.at - 8 });
    make_ranking(&bench);
    CU_ASSERT_FALSE(bench.ranking.covered);
}

static void format_5_refuses_less_than_the_elected_position(void)
{
    struct cluster *cluster = &bench.cluster;

    for (uint32_t format = 4; format <= 5; format++) {
        fenced(cluster);
        cluster->format = format;
        ACCEPTED(cluster, agreed_elect(cluster, B, REQUIREMENT(1, A, C)));
        struct command command = agreed_promoted(cluster);
        command.promoted.begin.at -= 8;
        const struct history early = {
            .count = 1,
            .rows = { { .timeline = cluster->primary.from_timeline, .end = command.promoted.begin } },
        };
        CU_ASSERT(cluster_owns_wal(cluster, &early, cluster->primary.timeline) == (format == 4));
        CU_ASSERT((agreed_apply(cluster, &command) == APPLY_OK) == (format == 4));
    }
    agreed_do_fence(cluster);
    struct command again = agreed_elect(cluster, B, REQUIREMENT(1, A, C));
    again.elect.timeline = cluster->primary.from_timeline;
    again.elect.position.at -= 8;
    CU_ASSERT(agreed_apply(cluster, &again) != APPLY_OK);
    again.elect.position.at += 8;
    ACCEPTED(cluster, again);
}

static void a_damaged_file_gives_no_wrong_mark(void)
{
    const struct high_water mark = { .directory = { 7 }, .end = { { 3 }, { 0x1234568 } }, .wrote = true };
    char directory[] = "/tmp/raftmgr-high-water-XXXXXX";
    AUTO(buf) text = { .max = 512 };

    CU_ASSERT_FATAL(mkdtemp(directory) && high_water_file_write(directory, &mark, NULL) == 0);
    const struct path path = path_of("%s/high-water", directory);
    CU_ASSERT_FATAL(file_read(path.text, &text, NULL) == 0);
    CU_ASSERT(high_water_file_read(directory).directory.no == 7);
    for (size_t i = 0; i < text.length; i++) {
        text.bytes[i] ^= 1;
        CU_ASSERT(file_write(path.text, text.bytes, text.length, 0600, NULL) == 0);
        text.bytes[i] ^= 1;
        const struct high_water found = high_water_file_read(directory);
        CU_ASSERT(found.directory.no == 0 ||
                  (found.end.lsn.at == mark.end.lsn.at && found.end.timeline.no == 3 && found.wrote));
    }
    CU_ASSERT(file_drop(path.text, NULL) == 0 && file_drop_directory(directory, NULL) == 0);
}

static const struct unit_test tests[] = {
    { "a node is short until it has caught up", a_node_is_short_until_it_has_caught_up },
    { "a late answer of a primary is no loss", a_late_answer_of_a_primary_is_no_loss },
    { "replay that cannot read on is short", replay_that_cannot_read_on_is_short },
    { "a short node counts only with an override", a_short_node_counts_only_with_an_override },
    { "the elected position replaces a winner that has not served",
      the_elected_position_replaces_a_winner_that_has_not_served },
    { "format 5 refuses less than the elected position", format_5_refuses_less_than_the_elected_position },
    { "a damaged file gives no wrong mark", a_damaged_file_gives_no_wrong_mark },
};
const struct unit_suite suite_high_water = UNIT_SUITE("high_water", tests);
