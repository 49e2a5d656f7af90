/*
 * test_ranking.c - an elected standby has every acknowledged commit. R1 to R3, R5, R9, R20, R23, R29, R33, R36.
 *
 * Coverage is compared with its meaning over all small sets: all pairs of requirements, all sets of members that may
 * have a commit acknowledged under one of them, and all sets of members that may have reported.
 */
#include "ranking_bench.h"
#include "requirement_sets.h"

/* --- coverage ----------------------------------------------------------------------------------------------------- */

/*
 * A may have acknowledged a commit that exactly these members have: by one of the requirements, or while its walsenders
 * read the new settings one by one. Each walsender uses its own k, and counts the standbys whose own walsenders name
 * them.
 */
static bool acknowledged_by(const struct cluster *cluster, uint32_t holders)
{
    uint32_t set = 0, least = UINT32_MAX;

    for (uint32_t i = 0; i < cluster->requirement_count; i++) {
        set |= set_of(&cluster->requirements[i]);
        least = cluster->requirements[i].k < least ? cluster->requirements[i].k : least;
    }
    return (holders & BIT(A)) && size_of(holders & set) >= least;
}

/* True if no such commit can exist only on silent members. */
static bool surely_covered(const struct cluster *cluster, uint32_t reported)
{
    for (uint32_t holders = 0; holders < SETS; holders++)
        if (acknowledged_by(cluster, holders) && !(holders & reported))
            return false;
    return true;
}

static void check_reporters(struct bench *bench, uint32_t reported)
{
    bool standbys = surely_covered(&bench->cluster, reported & ~BIT(A));

    for (uint32_t holders = 0; holders < SETS; holders++) {
        if (!acknowledged_by(&bench->cluster, holders))
            continue;
        memset(bench->peers, 0, sizeof bench->peers);
        for (int32_t node = A; node <= D; node++)
            if (reported & BIT(node))
                add_report(bench, node, holders & BIT(node) ? HELD : MISSED);
        make_ranking(bench);
        CU_ASSERT_FATAL(bench->ranking.covered == surely_covered(&bench->cluster, reported));
        CU_ASSERT_FATAL(bench->ranking.want_primary_data == !standbys);
        CU_ASSERT_FATAL((bench->ranking.winner != 0) == (bench->ranking.covered && reported != 0));
        if (bench->ranking.winner == 0)
            continue;
        CU_ASSERT_FATAL((holders & reported & BIT(bench->ranking.winner)) != 0);
        CU_ASSERT_FATAL(bench->ranking.position.at == HELD.at && bench->ranking.furthest == bench->ranking.winner);
        CU_ASSERT_FATAL(!standbys || bench->ranking.winner != A);
        CU_ASSERT_FATAL(verdict_of(bench, bench->ranking.winner) == VERDICT_WINNER);
    }
}

/* All requirements and pairs of them over B, C, D. */
static void the_winner_holds_every_acknowledged_commit(void)
{
    static struct bench bench;
    uint32_t pairs = 0;

    fenced_bench(&bench, 0);
    for (uint32_t pair = 0; pair < 32 * 32; pair++) {
        struct requirement first = requirement_of(pair % 4, pair / 4 % 8 << 1),
                           second = requirement_of(pair / 32 % 4, pair / 128 << 1);
        if (!requirement_sound(&first) || !requirement_sound(&second))
            continue;
        pairs++;
        bench.cluster.requirements[0] = first;
        bench.cluster.requirements[1] = second;
        for (bench.cluster.requirement_count = 1; bench.cluster.requirement_count <= 2;
             bench.cluster.requirement_count++)
            for (uint32_t reported = 0; reported < SETS; reported++)
                check_reporters(&bench, reported);
    }
    CU_ASSERT(pairs == 20 * 20);
}

/* R23: only the primary that wrote under {none; 0} meets it, however many standbys report. */
static void only_the_primary_has_commits_that_it_wrote_alone(void)
{
    static struct bench bench;

    fenced_bench(&bench, 0);
    for (int32_t node = B; node <= D; node++)
        add_report(&bench, node, HELD);
    make_ranking(&bench);
    CU_ASSERT(!bench.ranking.covered && bench.ranking.winner == 0 && bench.ranking.want_primary_data);
    add_report(&bench, A, MISSED);
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.covered && bench.ranking.winner != 0);
}

/* --- reports that count ------------------------------------------------------------------------------------------- */

/* B's report is invalid in one way. C and D have less and are not enough alone. */
static void expect_not_counted(const char *what, enum verdict expected, void (*spoil)(struct bench *bench))
{
    static struct bench bench;

    fenced_bench(&bench, 1);
    for (int32_t node = B; node <= D; node++)
        add_report(&bench, node, node == B ? HELD : MISSED);
    make_ranking(&bench);
    CU_ASSERT_FATAL(bench.ranking.winner == B);
    spoil(&bench);
    make_ranking(&bench);
    bool right = verdict_of(&bench, B) == expected && bench.ranking.winner == 0 && !bench.ranking.covered;
    if (!right)
        printf("%s: verdict %d, winner %d\n", what, (int)verdict_of(&bench, B), bench.ranking.winner);
    CU_ASSERT(right);
}

static void without_a_report(struct bench *bench)
{
    bench->peers[index_of(bench, B)].report = NULL;
}
static void with_an_old_report(struct bench *bench)
{
    bench->peers[index_of(bench, B)].age_us = 2000001;
}
static void of_an_earlier_start(struct bench *bench)
{
    report_of(bench, B)->start_no--;
}
static void of_a_later_start(struct bench *bench)
{
    report_of(bench, B)->start_no++;
}
static void of_another_raft_id(struct bench *bench)
{
    report_of(bench, B)->raft_id--;
}
static void of_an_older_fence(struct bench *bench)
{
    report_of(bench, B)->fence.token.no--;
}
static void of_no_fence(struct bench *bench)
{
    report_of(bench, B)->fence.token.no = 0;
}
static void without_its_end(struct bench *bench)
{
    report_of(bench, B)->fence.data = false;
}
static void of_another_directory(struct bench *bench)
{
    report_of(bench, B)->fence.directory = agreed_directory(E);
}
static void of_no_directory(struct bench *bench)
{
    report_of(bench, B)->fence.directory.no = 0;
}
static void of_another_system(struct bench *bench)
{
    /* Another cluster's volume, or a fresh initdb: on the same timeline, and with the highest position. */
    report_of(bench, B)->system_identifier++;
    report_of(bench, B)->fence.end.at *= 2;
}
static void of_no_known_system(struct bench *bench)
{
    report_of(bench, B)->system_identifier = 0;
}
static void on_a_timeline_that_it_does_not_know(struct bench *bench)
{
    report_of(bench, B)->timeline_unknown = true;
}
static void of_an_unknown_timeline(struct bench *bench)
{
    report_of(bench, B)->fence.timeline.no++;
}

static void of_a_foreign_timeline(struct bench *bench)
{
    bench->cluster.timeline_max.no++;
    report_of(bench, B)->fence.timeline.no++;
}

/* The newest timeline was given out, and reported to begin at 1000. This report shows another beginning. */
static void of_a_timeline_that_begins_elsewhere(struct bench *bench)
{
    struct report *report = report_of(bench, B);

    agreed_give(&bench->cluster, C, 1000);
    report->timeline = report->fence.timeline = bench->cluster.timeline_max;
    report->history = (struct history){ 1, { { { AGREED_TIMELINE }, { 999 }, 0 } } };
}

static void of_no_known_directory(struct bench *bench)
{
    bench->cluster.members[index_of(bench, B)].directory.no = 0;
    report_of(bench, B)->fence.directory.no = 0;
}

static void written_off(struct bench *bench)
{
    bench->cluster.members[index_of(bench, B)].written_off = true;
}

static void only_fitting_reports_count(void)
{
    static const struct {
        const char *what;
        enum verdict expected;
        void (*spoil)(struct bench *bench);
    } cases[] = {
        { "never heard", VERDICT_SILENT, without_a_report },
        { "heard long ago", VERDICT_SILENT, with_an_old_report },
        { "of a former life", VERDICT_SILENT, of_an_earlier_start },
        { "of a life that has not said HELLO", VERDICT_SILENT, of_a_later_start },
        { "of another raft id", VERDICT_SILENT, of_another_raft_id },
        { "of an older fence", VERDICT_SILENT, of_an_older_fence },
        { "of no fence", VERDICT_SILENT, of_no_fence },
        { "without its end of WAL", VERDICT_NO_DATA, without_its_end },
        { "of another directory (R20)", VERDICT_DIRECTORY, of_another_directory },
        { "of no directory", VERDICT_DIRECTORY, of_no_directory },
        { "of a directory that the log does not know", VERDICT_DIRECTORY, of_no_known_directory },
        { "of a directory that was written off", VERDICT_WRITTEN_OFF, written_off },
        { "of another PostgreSQL system", VERDICT_SYSTEM, of_another_system },
        { "of a system that was not read", VERDICT_NO_DATA, of_no_known_system },
        { "on a timeline that it does not know (R26)", VERDICT_TIMELINE_UNKNOWN, on_a_timeline_that_it_does_not_know },
        { "of an unknown timeline (R26)", VERDICT_TIMELINE_UNKNOWN, of_an_unknown_timeline },
        { "of a timeline made by hand (R36)", VERDICT_FOREIGN, of_a_foreign_timeline },
        { "of a timeline that begins elsewhere", VERDICT_FOREIGN, of_a_timeline_that_begins_elsewhere },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        expect_not_counted(cases[i].what, cases[i].expected, cases[i].spoil);
}

/* The history beside a report may come from a later status query, with a timeline that the report does not mention. */
static void a_report_is_not_judged_by_a_newer_history(void)
{
    static struct bench bench;

    fenced_bench(&bench, 1);
    for (int32_t node = B; node <= D; node++)
        add_report(&bench, node, node == B ? HELD : MISSED);
    struct report *report = report_of(&bench, B);
    report->history =
        (struct history){ 2, { { { AGREED_TIMELINE }, { 1500 }, 0 }, { { AGREED_TIMELINE + 1 }, { 1600 }, 0 } } };
    report->timeline.no = AGREED_TIMELINE + 2;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == B);
    report->timeline.no = AGREED_TIMELINE;
    make_ranking(&bench);
    CU_ASSERT_EQUAL(verdict_of(&bench, B), VERDICT_FOREIGN);
}

/* R29: the primary's host was wiped and cloned from a lagging standby, and now "the primary itself" reports. */
static void a_wiped_primary_is_not_the_primary(void)
{
    static struct bench bench;

    fenced_bench(&bench, 1);
    add_report(&bench, A, HELD);
    add_report(&bench, C, MISSED);
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.covered && bench.ranking.winner == A);
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, A, agreed_directory(E)));
    add_report(&bench, A, HELD);
    make_ranking(&bench);
    CU_ASSERT(!bench.ranking.covered && bench.ranking.winner == 0);
    /* Nor does a new identity stand for the old one that a requirement names (R37). */
    ACCEPTED(&bench.cluster, agreed_directory_is(&bench.cluster, B, (struct directory_id){ 0x99 }));
    for (int32_t node = B; node <= D; node++)
        add_report(&bench, node, HELD);
    make_ranking(&bench);
    CU_ASSERT(!bench.ranking.covered); /* the old directory may have been the only holder */
    bench.cluster.requirements[0].k = 2;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.covered);
}

/* --- preferences -------------------------------------------------------------------------------------------------- */

static void data_ranks_before_preferences(void)
{
    static struct bench bench;
    struct member *members = bench.cluster.members;

    all_report(&bench);
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == B); /* node id */
    CU_ASSERT(verdict_of(&bench, C) == VERDICT_READY && verdict_of(&bench, W) == VERDICT_WITNESS);
    (void)text_copy(members[index_of(&bench, A)].location, NAME_SIZE, "here");
    (void)text_copy(members[index_of(&bench, D)].location, NAME_SIZE, "here");
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == D); /* the old primary's location */
    members[index_of(&bench, C)].priority = 101;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == D); /* the location comes before the priority */
    (void)text_copy(members[index_of(&bench, D)].location, NAME_SIZE, "there");
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == C); /* priority */
    (void)text_copy(members[index_of(&bench, D)].location, NAME_SIZE, "here");
    members[index_of(&bench, D)].priority = 0;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == C); /* no standby of the location may become primary */
    members[index_of(&bench, D)].priority = 100;
    ranking_make(&bench.cluster, assess_reports(&bench), bench.cluster.token, 0, 1u << index_of(&bench, D),
                 (struct lsn){ 0 }, &bench.ranking);
    CU_ASSERT(bench.ranking.winner == C); /* the standby of the location has just failed */
    ranking_make(&bench.cluster, assess_reports(&bench), bench.cluster.token, B, 0, (struct lsn){ 0 }, &bench.ranking);
    CU_ASSERT(bench.ranking.winner == B); /* the wanted successor */
    ranking_make(&bench.cluster, assess_reports(&bench), bench.cluster.token, B, 1u << index_of(&bench, B),
                 (struct lsn){ 0 }, &bench.ranking);
    CU_ASSERT(bench.ranking.winner == D); /* it has just failed */
    report_of(&bench, D)->fence.end.at++;
    ranking_make(&bench.cluster, assess_reports(&bench), bench.cluster.token, B, 1u << index_of(&bench, D),
                 (struct lsn){ 0 }, &bench.ranking);
    CU_ASSERT(bench.ranking.winner == D); /* but more data comes before all preferences */
    CU_ASSERT(verdict_of(&bench, B) == VERDICT_BEHIND && bench.ranking.position.at == HELD.at + 1);
    agreed_give(&bench.cluster, B, 0);
    report_of(&bench, B)->fence.timeline = bench.cluster.timeline_max;
    report_of(&bench, B)->fence.end = MISSED;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == B && bench.ranking.timeline.no == AGREED_TIMELINE + 2); /* R9: timeline first */
    CU_ASSERT(bench.ranking.position.at == MISSED.at);
}

/*
 * The most advanced standby counts for coverage even if it may not lead. No standby with less data leads instead of it
 * (R28).
 */
static void the_most_advanced_standby_is_not_passed_over(void)
{
    static struct bench bench;

    all_report(&bench);
    report_of(&bench, B)->fence.end.at++;
    bench.cluster.members[index_of(&bench, B)].priority = 0;
    make_ranking(&bench);
    CU_ASSERT(verdict_of(&bench, B) == VERDICT_PRIORITY && bench.ranking.furthest == B && bench.ranking.winner == 0);
    CU_ASSERT(bench.ranking.covered && bench.ranking.want_primary_data);
    bench.cluster.members[index_of(&bench, B)].registered = false;
    make_ranking(&bench);
    CU_ASSERT(verdict_of(&bench, B) == VERDICT_UNREGISTERED && bench.ranking.winner == 0);
    report_of(&bench, B)->fence.end.at--;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == C); /* it holds the same */
}

/*
 * The operator was shown which WAL is kept. If the reporting members have less, there is no winner, and nothing is
 * covered.
 */
static void less_than_the_override_keeps_covers_nothing(void)
{
    static struct bench bench;

    all_report(&bench);
    bench.cluster.operation.overrides.timeline.no = AGREED_TIMELINE;
    bench.cluster.operation.overrides.lsn.at = HELD.at;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == B && !bench.ranking.less);
    bench.cluster.operation.overrides.lsn.at = HELD.at + 1;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == 0 && bench.ranking.furthest == 0);
    CU_ASSERT(bench.ranking.less && !bench.ranking.covered);
}

/*
 * The member shown to operators: the most advanced of those that count, or of the written-off ones if there is no
 * other.
 */
static void the_most_advanced_may_be_written_off(void)
{
    static struct bench bench;
    struct timeline timeline;
    struct lsn end;

    fenced_bench(&bench, 1);
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), 0, &timeline, &end), 0);
    add_report(&bench, B, HELD);
    add_report(&bench, C, MISSED);
    bench.cluster.members[index_of(&bench, B)].written_off = true;
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), 0, &timeline, &end), C);
    CU_ASSERT(timeline.no == AGREED_TIMELINE && end.at == MISSED.at);
    bench.cluster.members[index_of(&bench, C)].written_off = true;
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), 0, &timeline, &end), B);
    CU_ASSERT_EQUAL(end.at, HELD.at);
}

/* An operator has looked at the loss on B, whose WAL has another origin, and then chooses C. */
static void the_most_advanced_follows_the_choice(void)
{
    static struct bench bench;
    struct timeline timeline;
    struct lsn end;

    fenced_bench(&bench, 1);
    add_report(&bench, B, HELD);
    add_report(&bench, C, MISSED);
    bench.cluster.members[index_of(&bench, B)].nominated = true;
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), C, &timeline, &end), B);
    bench.reports[index_of(&bench, B)].comparison.foreign = true;
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), C, &timeline, &end), C);
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), B, &timeline, &end), B);
    CU_ASSERT_EQUAL(ranking_most_advanced(&bench.cluster, assess_reports(&bench), 0, &timeline, &end), B);
}

/*
 * Write-offs have emptied the requirement, and only the old primary still counts. If it is away, or has less than was
 * to be kept, the operator must be able to accept that loss: so it is not covered.
 */
static void written_off_members_cover_nothing(void)
{
    static struct bench bench;

    fenced_bench(&bench, 1);
    bench.cluster.requirements[0].count = 0;
    bench.cluster.operation.overrides.written_off = true;
    bench.cluster.operation.overrides.timeline.no = AGREED_TIMELINE;
    bench.cluster.operation.overrides.lsn = HELD;
    add_report(&bench, B, HELD);
    bench.cluster.members[index_of(&bench, B)].written_off = true;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == 0 && !bench.ranking.covered && !bench.ranking.less);
    add_report(&bench, A, MISSED);
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == 0 && !bench.ranking.covered && bench.ranking.less);
    bench.cluster.operation.overrides.lsn = MISSED;
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == A && bench.ranking.covered);
}

/* G6: the old primary comes back, and no standby may lead. Its priority does not matter. */
static void the_old_primary_leads_if_no_standby_may(void)
{
    static struct bench bench;

    all_report(&bench);
    report_of(&bench, B)->fence.end.at++;
    bench.cluster.members[index_of(&bench, B)].priority = 0;
    bench.cluster.members[index_of(&bench, A)].priority = 0;
    add_report(&bench, A, (struct lsn){ HELD.at + 7 });
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == A && bench.ranking.position.at == HELD.at + 7);
}

/* The replaced primary's unacknowledged WAL is not needed while the standbys cover all commits. */
static void the_old_primary_does_not_rank_without_need(void)
{
    static struct bench bench;

    all_report(&bench);
    add_report(&bench, A, (struct lsn){ HELD.at + 7 });
    make_ranking(&bench);
    CU_ASSERT(bench.ranking.winner == B && verdict_of(&bench, A) == VERDICT_REPLACED);
    CU_ASSERT(!bench.ranking.want_primary_data && bench.ranking.position.at == HELD.at);
}

/* --- async -------------------------------------------------------------------------------------------------------- */

static void rank_async(struct bench *bench, uint64_t primary_at)
{
    ranking_make(&bench->cluster, assess_reports(bench), bench->cluster.token, 0, 0, (struct lsn){ primary_at },
                 &bench->ranking);
}

static void async_elects_within_the_limit(void)
{
    static struct bench bench;

    fenced_bench(&bench, 0);
    bench.cluster.policy.maximum_lag_on_failover_bytes = 500;
    add_report(&bench, B, MISSED);
    add_report(&bench, C, (struct lsn){ 1500 });
    rank_async(&bench, 2000);
    CU_ASSERT(bench.ranking.covered && bench.ranking.winner == C);
    CU_ASSERT(verdict_of(&bench, B) == VERDICT_BEHIND);
    rank_async(&bench, 2001);
    CU_ASSERT(bench.ranking.winner == 0 && verdict_of(&bench, C) == VERDICT_LAG_LIMIT);
    CU_ASSERT(bench.ranking.want_primary_data);
    bench.cluster.members[cluster_member(&bench.cluster, C) - bench.cluster.members].priority = 0;
    rank_async(&bench, 2001);
    CU_ASSERT_FALSE(bench.ranking.covered);      /* a copy of its WAL would not help */
    add_report(&bench, A, (struct lsn){ 2100 }); /* and there it is: nothing is lost */
    rank_async(&bench, 2001);
    CU_ASSERT(bench.ranking.winner == A);
}

/* --- what ELECT leaves -------------------------------------------------------------------------------------------- */

static void elect_requirement_is_always_allowed(void)
{
    static struct bench bench;
    uint32_t kept = 0;

    fenced_bench(&bench, 0);
    bench.cluster.requirement_count = 2;
    for (uint32_t pair = 0; pair < 32 * 32; pair++) {
        struct requirement first = requirement_of(pair % 4, pair / 4 % 8 << 1),
                           second = requirement_of(pair / 32 % 4, pair / 128 << 1);
        if (!requirement_sound(&first) || !requirement_sound(&second))
            continue;
        bench.cluster.requirements[0] = first;
        bench.cluster.requirements[1] = second;
        for (uint32_t i = 0; i < 4 * SETS * 3; i++) {
            int32_t winner = A + (int32_t)(i % 4);
            struct requirement answering = requirement_of(0, i / 4 % SETS & ~BIT(winner)), requirement;
            uint32_t least = first.k < second.k ? first.k : second.k;
            bench.cluster.policy.durability = i / 64;
            elect_requirement(&bench.cluster, agreed_directory(winner), answering.directories, answering.count,
                              &requirement);
            CU_ASSERT_FATAL(elect_requirement_allowed(&bench.cluster, agreed_directory(winner), &requirement));
            CU_ASSERT_FATAL(bench.cluster.policy.durability == DURABILITY_STRICT || requirement.k <= answering.count);
            CU_ASSERT_FATAL(requirement.k == 0 || (set_of(&requirement) & set_of(&answering)) == set_of(&answering));
            if (bench.cluster.policy.durability == DURABILITY_STRICT)
                CU_ASSERT_FATAL(requirement.k == least);
            kept += requirement.k > 0;
        }
    }
    CU_ASSERT(kept > 1000);
}

static void every_verdict_has_a_text(void)
{
    for (int i = VERDICT_WINNER; i <= VERDICT_WRITTEN_OFF; i++)
        CU_ASSERT(verdict_text((enum verdict)i)[0] != '\0');
}

static void of_equal_standbys_the_quickest_wins(void)
{
    static struct bench bench;
    const struct lsn end = { HELD.at + (1u << 30) };

    all_report(&bench);
    for (int32_t node = B; node <= D; node++) {
        add_report(&bench, node, end);
        struct report *report = &bench.reports[index_of(&bench, node)];
        report->pg_state = node == B ? PG_STOPPED : PG_STANDBY;
        report->end = end;
        report->replayed.at = node == D ? end.at - (1u << 28) : HELD.at;
    }
    make_ranking(&bench);
    CU_ASSERT_EQUAL(bench.ranking.winner, D);
}

static const struct unit_test tests[] = {
    { "of equal standbys, a running one with least to replay wins", of_equal_standbys_the_quickest_wins },
    { "the winner holds every acknowledged commit, over all small sets", the_winner_holds_every_acknowledged_commit },
    { "only the primary has commits that it wrote alone", only_the_primary_has_commits_that_it_wrote_alone },
    { "only fitting reports count", only_fitting_reports_count },
    { "a report is not judged by a newer history", a_report_is_not_judged_by_a_newer_history },
    { "a wiped primary is not the primary", a_wiped_primary_is_not_the_primary },
    { "data ranks first, then preferences", data_ranks_before_preferences },
    { "the most advanced standby is not passed over", the_most_advanced_standby_is_not_passed_over },
    { "less WAL than the override keeps covers nothing", less_than_the_override_keeps_covers_nothing },
    { "the most advanced member may be a written-off one", the_most_advanced_may_be_written_off },
    { "WAL of another origin is shown only for the node that is chosen", the_most_advanced_follows_the_choice },
    { "written-off members cover nothing", written_off_members_cover_nothing },
    { "the old primary leads if no standby may lead", the_old_primary_leads_if_no_standby_may },
    { "the old primary does not rank without need", the_old_primary_does_not_rank_without_need },
    { "async elects within its limit, or the old primary", async_elects_within_the_limit },
    { "the requirement after an election is always allowed", elect_requirement_is_always_allowed },
    { "every verdict has a text", every_verdict_has_a_text },
};
const struct unit_suite suite_ranking = UNIT_SUITE("ranking", tests);
