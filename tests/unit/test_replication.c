/* test_replication.c - delayed and nosync members in an election. */
#include "ranking_bench.h"

/* A delayed standby never leads, and no failover waits for its WAL unless that may hold acknowledged commits. */
static void a_delayed_standby_neither_leads_nor_hinders(void)
{
    static struct bench bench;

    all_report(&bench);
    report_of(&bench, B)->fence.end.at++;
    bench.cluster.members[index_of(&bench, B)].replication.apply_delay_ms = 1000;
    bench.cluster.requirements[0].k = 2;
    make_ranking(&bench);
    CU_ASSERT(verdict_of(&bench, B) == VERDICT_DELAYED && bench.ranking.winner == C);
    CU_ASSERT(bench.ranking.position.at == HELD.at);
    bench.cluster.requirements[0].k = 1; /* a commit may be on B alone */
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.covered && bench.ranking.furthest == B && bench.ranking.winner == 0);
    bench.cluster.requirements[0].k = 2;
    bench.cluster.operation.overrides.accepted = true; /* an operator was shown the position of B */
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.furthest == B);
}

/* Each override keeps the WAL of the most advanced standby, and the next FENCE still does. */
static void a_delayed_standby_ranks_for_wal_that_is_kept(void)
{
    static struct bench bench;
    struct overrides *overrides = &bench.cluster.operation.overrides;

    all_report(&bench);
    report_of(&bench, B)->fence.end.at++;
    bench.cluster.members[index_of(&bench, B)].replication.apply_delay_ms = 1000;
    bench.cluster.requirements[0].k = 2;
    overrides->timeline = report_of(&bench, B)->fence.timeline;
    overrides->lsn = report_of(&bench, B)->fence.end;
    make_ranking(&bench);
    CU_ASSERT(!bench.ranking.less && bench.ranking.covered && bench.ranking.furthest == B);
    overrides->lsn = HELD;
    make_ranking(&bench);
    CU_ASSERT(verdict_of(&bench, B) == VERDICT_DELAYED && bench.ranking.winner == C);
}

/* nosync and cascaded members may lead, but equal ones go first. */
static void nosync_and_cascaded_members_are_elected_last(void)
{
    static struct bench bench;

    all_report(&bench);
    bench.cluster.members[index_of(&bench, B)].replication.nosync = true;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == C);
    bench.cluster.members[index_of(&bench, C)].replication.upstream = D;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == D);
    report_of(&bench, B)->fence.end.at++;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == B);
}

static const struct unit_test tests[] = {
    { "a delayed standby neither leads nor hinders", a_delayed_standby_neither_leads_nor_hinders },
    { "a delayed standby ranks for WAL that is kept", a_delayed_standby_ranks_for_wal_that_is_kept },
    { "nosync and cascaded members are elected last", nosync_and_cascaded_members_are_elected_last },
};
const struct unit_suite suite_replication = UNIT_SUITE("replication", tests);
