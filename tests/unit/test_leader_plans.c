/*
 * test_leader_plans.c - plans of the leader for rare situations in a failover: locations, slow
 * winners, transfers of the Raft leadership, refused members. G6.
 */
#include "agreed_steps.h"
#include "leader_views.h"

static void active(struct cluster *cluster)
{
    agreed_four(cluster, 1);
}

static void fenced(struct cluster *cluster)
{
    active(cluster);
    agreed_do_fence(cluster);
}

/* The old primary is silent. B and C have reported their ends of WAL, and all other grants are over. */
static void writer_silent(struct bench *bench)
{
    const int32_t voters[] = { B, C, W };

    fenced(&bench->cluster);
    choose_view(0, bench);
    bench->view.peers[index_of(bench, A)].report = NULL;
    bench->view.operation_since_us = NOW - SECOND;
    for (size_t i = 0; i < ARRAY_LEN(voters); i++) {
        struct report *voter = report(bench, voters[i]);
        if (voters[i] != W)
            has_data(voter, &bench->cluster, HELD);
        voter->fence.token = bench->cluster.token;
        voter->fence.grants_over = true;
    }
}

static bool leader_elects(struct bench *bench)
{
    leader_decide(&bench->cluster, &bench->view, NOW, &bench->plan);
    return bench->plan.command_count == 1 && bench->plan.commands[0].kind == COMMAND_ELECT;
}

/* R12: only voters that have applied the FENCE can end the old primary's lease, and only with grants that count. */
static void only_voters_that_applied_the_fence_end_the_lease(void)
{
    static struct bench bench;

    writer_silent(&bench);
    CU_ASSERT_TRUE(leader_elects(&bench));
    struct report *witness = &bench.reports[index_of(&bench, W)], *c = &bench.reports[index_of(&bench, C)];
    witness->fence.grants_over = false;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_WRITER_LIVE);
    witness->fence.grants_over = true;
    witness->token.no--;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_WRITER_LIVE);
    witness->token = bench.cluster.token;
    witness->fence.token.no--;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_WRITER_LIVE);
    witness->fence.token = bench.cluster.token;
    bench.cluster.members[index_of(&bench, W)].voter = false;
    CU_ASSERT_TRUE(leader_elects(&bench)); /* two of three */
    c->fence.grants_over = false;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_WRITER_LIVE);
}

/*
 * The winner's commits do not wait for standbys that cannot follow it: those with diverged WAL, and written-off ones.
 */
static void commits_wait_only_for_standbys_that_can_follow(void)
{
    static struct bench bench;

    writer_silent(&bench);
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B &&
              bench.plan.commands[0].elect.requirement.k == 1);
    agreed_give(&bench.cluster, B, 0);
    struct report *b = &bench.reports[index_of(&bench, B)];
    b->timeline = b->fence.timeline = bench.cluster.timeline_max;
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B &&
              bench.plan.commands[0].elect.requirement.k == 0);

    writer_silent(&bench);
    ACCEPTED(&bench.cluster, agreed_override(&bench.cluster, COMMAND_WRITE_OFF, C, HELD));
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B &&
              bench.plan.commands[0].elect.requirement.k == 0);
}

/*
 * C is at the old primary's location. The report of B, which is elsewhere, is enough for an election. C may have the
 * same WAL, so it has a second to report.
 */
static void a_standby_of_the_location_may_report_first(void)
{
    static struct bench bench;

    writer_silent(&bench);
    (void)text_copy(bench.cluster.members[index_of(&bench, B)].location, NAME_SIZE, "elsewhere");
    bench.cluster.requirements[0] = REQUIREMENT(1, B);
    struct report *c = &bench.reports[index_of(&bench, C)];
    c->fence.data = false;
    bench.view.writer_over_since_us = NOW - SECOND / 2;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_LOCATION_FIRST);
    bench.view.writer_over_since_us = NOW - SECOND;
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B);
    bench.view.writer_over_since_us = NOW - SECOND / 2;
    bench.cluster.members[index_of(&bench, C)].manual = true;
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B);
    bench.cluster.members[index_of(&bench, C)].manual = false;
    has_data(c, &bench.cluster, HELD);
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == C);
}

/* B would win by its node ID. C gets some time to report or to copy the last WAL, and then B is elected. */
static void a_standby_with_a_flaw_comes_last(void)
{
    static struct bench bench;

    writer_silent(&bench);
    struct report *b = &bench.reports[index_of(&bench, B)];
    struct report *c = &bench.reports[index_of(&bench, C)];
    problems_add(&b->problems, PROBLEM_CLIENT_ERRORS, "statements fail");
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B);
    problems_add(&b->problems, PROBLEM_CHECKSUM_FAILURES, "has read a damaged page");
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == C);
    bench.cluster.requirements[0] = REQUIREMENT(1, B);
    c->fence.data = false;
    bench.view.writer_over_since_us = NOW - SECOND / 2;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_SOUNDER_FIRST);
    has_data(c, &bench.cluster, MISSED);
    c->fence.grants_over = true;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.fetch.node_id == C && bench.plan.fetch.from == B);
    bench.view.writer_over_since_us = NOW - 3 * SECOND;
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B);
}

static void an_unfit_standby_needs_an_operator(void)
{
    static const enum problem_name bars[] = { PROBLEM_DATABASE_FILES_MISSING, PROBLEM_COLLATION_DIFFERS };
    static struct bench bench;

    for (size_t i = 0; i < ARRAY_LEN(bars); i++) {
        writer_silent(&bench);
        struct report *c = &bench.reports[index_of(&bench, C)];
        problems_add(&bench.reports[index_of(&bench, B)].problems, bars[i], "is unfit");
        CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == C);
        has_data(c, &bench.cluster, MISSED);
        c->fence.grants_over = true;
        bench.view.writer_over_since_us = NOW - 100 * SECOND;
        CU_ASSERT(!leader_elects(&bench) && bench.plan.fetch.node_id == C && bench.plan.fetch.from == B);
        problems_add(&c->problems, bars[i], "is unfit");
        CU_ASSERT(!leader_elects(&bench) && bench.plan.fetch.node_id == 0);
        bench.cluster.members[index_of(&bench, B)].nominated = true;
        CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B);
    }
}

/* B has more WAL than C, and its daemon has not seen where that came from. */
static struct report *begin_comparison(struct bench *bench)
{
    writer_silent(bench);
    struct report *b = &bench->reports[index_of(bench, B)];
    struct report *c = &bench->reports[index_of(bench, C)];
    has_data(c, &bench->cluster, MISSED);
    c->fence.grants_over = true;
    c->comparison = (struct comparison_report){ .last = { c->fence.timeline, 11, c->fence.end }, .watched = true };
    b->comparison.answers[0] = (struct wal_answer){ C, MATCH_SAME, c->comparison.last };
    return b;
}

static void the_longest_wal_is_compared_before_it_wins(void)
{
    static struct bench bench;

    struct report *b = begin_comparison(&bench);
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_COMPARE_FIRST);
    leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW - 5 * SECOND + 1);
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_COMPARE_FIRST);
    leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW);
    bench.view.compares_since_us--;
    CU_ASSERT(leader_elects(&bench) && bench.plan.compares);
    struct report *a = report(&bench, A); /* the old primary stops, and is a new question */
    a->comparison.last = b->comparison.answers[0].record;
    a->fence.token = bench.cluster.token;
    CU_ASSERT(leader_elects(&bench));
    a->fence.stopped = true;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_COMPARE_FIRST);
    leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW);
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_COMPARE_FIRST);

    for (enum wal_match match = MATCH_UNKNOWN; match <= MATCH_DIFFERENT; match++) {
        b = begin_comparison(&bench);
        b->comparison.count = 1;
        b->comparison.answers[0].match = match;
        CU_ASSERT_EQUAL(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B, match != MATCH_DIFFERENT);
        bench.view.compared = 1;
        leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW);
        CU_ASSERT_EQUAL(bench.view.compared, 0);
    }

    b = begin_comparison(&bench); /* its WAL is not copied either */
    bench.cluster.members[index_of(&bench, B)].manual = true;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_COMPARE_FIRST && bench.plan.fetch.node_id == 0);
    b = begin_comparison(&bench);
    (void)text_copy(bench.cluster.members[index_of(&bench, B)].location, NAME_SIZE, "elsewhere");
    bench.cluster.requirements[0] = REQUIREMENT(1, B);
    bench.view.writer_over_since_us = NOW - 1;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_COMPARE_FIRST && bench.plan.fetch.node_id == 0);
    b->comparison.watched = true;
    CU_ASSERT(!leader_elects(&bench) && bench.plan.fetch.node_id == C);
}

static void an_election_waits_for_no_needless_answer(void)
{
    static struct bench bench;

    begin_comparison(&bench)->comparison.watched = true;
    CU_ASSERT(leader_elects(&bench));
    (void)begin_comparison(&bench);
    bench.reports[index_of(&bench, C)].comparison.last.end.at = 0;
    CU_ASSERT(leader_elects(&bench));
    struct report *b = begin_comparison(&bench); /* nobody asks it about its own record */
    b->comparison.count = 1;
    b->comparison.last = (struct wal_record){ b->fence.timeline, 12, b->fence.end };
    CU_ASSERT(leader_elects(&bench));
    (void)begin_comparison(&bench); /* the record of a node that has not reported may still change */
    bench.cluster.requirements[0] = REQUIREMENT(1, B);
    bench.reports[index_of(&bench, C)].fence.data = false;
    bench.reports[index_of(&bench, C)].fence.stopped = true;
    CU_ASSERT(leader_elects(&bench));
    (void)begin_comparison(&bench);
    bench.cluster.operation.overrides.accepted = true;
    CU_ASSERT(leader_elects(&bench));

    b = begin_comparison(&bench); /* the answer ends a wait that has begun */
    CU_ASSERT(!leader_elects(&bench));
    leader_observe_plan(&bench.view, &bench.cluster, &bench.plan, NOW);
    b->comparison.count = 1;
    CU_ASSERT(leader_elects(&bench));
    struct report *a = report(&bench, A); /* the old primary has stopped under an earlier fence */
    a->comparison.last = b->comparison.answers[0].record;
    a->fence.token.no = bench.cluster.token.no - 1;
    a->fence.stopped = true;
    CU_ASSERT(leader_elects(&bench));
    has_data(a, &bench.cluster, HELD + 1); /* it has the most WAL, and has written that itself */
    a->fence.stopped = true;
    (void)leader_elects(&bench);
    CU_ASSERT_EQUAL(ranking_lacks_answer(&bench.cluster, &bench.plan.members, &(struct ranking){ .furthest = A }), 0);
}

/* C is at the old primary's location and lacks a little WAL. It copies that from B unless the election needs its
 * report. */
static void a_standby_of_the_location_copies_what_it_lacks(void)
{
    static struct bench bench;
    struct member *members = bench.cluster.members;

    writer_silent(&bench);
    (void)text_copy(members[index_of(&bench, B)].location, NAME_SIZE, "elsewhere");
    struct report *c = &bench.reports[index_of(&bench, C)];
    has_data(c, &bench.cluster, MISSED);
    c->fence.grants_over = true;
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B); /* the requirement names C */
    bench.cluster.requirements[0] = REQUIREMENT(1, B);
    CU_ASSERT(!leader_elects(&bench) && bench.plan.why == WHY_LOCATION_FIRST);
    CU_ASSERT(bench.plan.fetch.node_id == C && bench.plan.fetch.from == B && bench.plan.fetch.position.at == HELD);
    bench.view.fetch = bench.plan.fetch;
    c->fence.data = false; /* it copies */
    CU_ASSERT(!leader_elects(&bench) && bench.plan.fetch.node_id == C);
    bench.view.writer_over_since_us = NOW - SECOND;
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B && bench.plan.fetch.node_id == 0);
    bench.view.writer_over_since_us = NOW - 1;
    has_data(c, &bench.cluster, HELD);
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == C);
    bench.view.fetch = (struct fetch){ 0 };
    has_data(c, &bench.cluster, MISSED);
    has_data(&bench.reports[index_of(&bench, B)], &bench.cluster, MISSED + (17u << 20));
    CU_ASSERT(leader_elects(&bench) && bench.plan.commands[0].elect.node_id == B); /* it lacks too much */
}

/* A winner has time to promote while it has a lease, and less time if it gets none. */
static void a_winner_gets_its_time(void)
{
    static struct bench bench;

    fenced(&bench.cluster);
    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, B, REQUIREMENT(1, A, C)));
    for (int leased = 0; leased < 2; leased++) {
        int64_t patience_us = (leased ? 70 : 20) * SECOND;
        for (int late = 0; late < 2; late++) {
            choose_view(0, &bench);
            report(&bench, B)->lease_valid = leased;
            bench.view.operation_since_us = NOW - patience_us + (late ? -1 : 1);
            leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
            CU_ASSERT_EQUAL(bench.plan.why, late ? WHY_WINNER_FAILED : WHY_WINNER_WORKS);
            CU_ASSERT_EQUAL(bench.plan.command_count, (uint32_t)late);
        }
    }
}

/* It may have received hours of WAL that it has not replayed yet. */
static void a_winner_has_time_while_it_replays(void)
{
    static struct bench bench;
    int64_t now_us = NOW;

    fenced(&bench.cluster);
    ACCEPTED(&bench.cluster, agreed_elect(&bench.cluster, B, REQUIREMENT(1, A, C)));
    choose_view(0, &bench);
    struct report *winner = report(&bench, B);
    winner->lease_valid = true;
    winner->replayed.at += 1000000; /* its old end: after a restart, recovery begins lower */
    leader_observe_turn(&bench.view, &bench.cluster, now_us);
    winner->pg_state = PG_STOPPED;
    leader_observe_turn(&bench.view, &bench.cluster, now_us);
    winner->pg_state = PG_STARTING;
    winner->replayed.at -= 1000000;
    leader_observe_turn(&bench.view, &bench.cluster, now_us);
    for (int minutes = 0; minutes < 60; minutes++, now_us += 60 * SECOND) {
        winner->replayed.at++;
        leader_observe_turn(&bench.view, &bench.cluster, now_us);
        leader_decide(&bench.cluster, &bench.view, now_us, &bench.plan);
        CU_ASSERT_EQUAL(bench.plan.why, WHY_WINNER_WORKS);
    }
    now_us += 11 * SECOND; /* 71 s after the last progress */
    leader_observe_turn(&bench.view, &bench.cluster, now_us);
    leader_decide(&bench.cluster, &bench.view, now_us, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.why, WHY_WINNER_FAILED);
}

/* The leadership leaves the primary's host. If a witness can lead, it also leaves hosts that may become primary. */
static void leadership_goes_to_a_witness(void)
{
    static struct bench bench;
    const int32_t hosts[] = { A, B };

    agreed_four(&bench.cluster, 0);
    bench.cluster.members[index_of(&bench, C)].voter = false;
    bench.cluster.policy.durability = DURABILITY_ASYNC;
    const struct member *witness = cluster_member(&bench.cluster, W);
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        for (int deaf = 0; deaf < 2; deaf++) {
            choose_view(0, &bench);
            struct report *primary = report(&bench, A);
            primary->pg_state = PG_PRIMARY;
            primary->lease_valid = true;
            report(&bench, B);
            report(&bench, C);
            report(&bench, W)->primary_seen_us = deaf ? 3 * SECOND : 100;
            bench.view.node_id = hosts[i];
            bench.view.raft_id = cluster_member(&bench.cluster, hosts[i])->raft_id;
            bench.view.primary_seen_us = NOW - 100;
            leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
            bool other = bench.plan.transfer_to != 0 && bench.plan.transfer_to != witness->raft_id;
            CU_ASSERT_EQUAL(bench.plan.transfer_to == witness->raft_id, !deaf);
            CU_ASSERT_EQUAL(other, deaf && hosts[i] == A);
            if (bench.plan.transfer_to != 0) { /* the pause doubles after a member hands it back */
                bench.view.transfer_at_us = NOW - 3 * bench.cluster.policy.failure_timeout_ms * 1000LL;
                bench.view.transfers = 1;
                leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
                CU_ASSERT_EQUAL(bench.plan.transfer_to, 0);
                bench.view.transfers = 0;
                leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
                CU_ASSERT(bench.plan.transfer_to != 0);
            }
        }
    }
    choose_view(0, &bench);
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.transfer_to, 0);
}

/* Renewals come a quarter of failure_timeout apart. A renewal by the old settings is not late by the new ones. */
static void silence_counts_from_settings_and_pause(void)
{
    static struct bench bench;

    for (int new_settings = 0; new_settings < 2; new_settings++) {
        agreed_four(&bench.cluster, 0);
        bench.cluster.policy.durability = DURABILITY_ASYNC;
        bench.cluster.policy.failure_timeout_ms = 300;
        choose_view(0, &bench);
        report(&bench, A)->pg_state = PG_PRIMARY;
        for (uint32_t i = 0; i < bench.cluster.member_count; i++)
            bench.reports[i].primary_seen_us = SECOND / 2;
        bench.view.primary_seen_us = NOW - SECOND / 2;
        bench.view.policy_since_us = new_settings ? NOW - SECOND / 10 : 0;
        leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
        bool fences = bench.plan.command_count == 1 && bench.plan.commands[0].kind == COMMAND_FENCE;
        CU_ASSERT_EQUAL(fences, !new_settings);
    }
    /* Only a change of failure_timeout restarts the primary's time. */
    bench.cluster.policy.failure_timeout_ms++;
    leader_observe_state(&bench.view, &bench.cluster, true, COMMAND_SETTINGS, NOW - 9 * SECOND);
    bench.cluster.policy_version++;
    leader_observe_state(&bench.view, &bench.cluster, true, COMMAND_SETTINGS, NOW - 8 * SECOND);
    CU_ASSERT_EQUAL(bench.view.policy_since_us, NOW - 9 * SECOND);
    bench.cluster.policy.failure_timeout_ms--;
    leader_observe_state(&bench.view, &bench.cluster, true, COMMAND_SETTINGS, NOW - 7 * SECOND);
    CU_ASSERT_EQUAL(bench.view.policy_since_us, NOW - 7 * SECOND);
    /* An operator starts the primary's daemon, and ends the pause before the leader has heard that daemon. */
    bench.cluster.pause = PAUSE_ENDING;
    bench.view.policy_since_us = 0;
    leader_observe_state(&bench.view, &bench.cluster, true, COMMAND_PAUSE, NOW - SECOND / 10);
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.command_count, 0);
}

/* A requested change of the Raft group, and its result. */
static void ask_raft(struct bench *bench, bool done)
{
    struct leader_view *view = &bench->view;

    view->asked = (struct asked_change){ bench->plan.raft_change, bench->plan.raft_role, NOW };
    if (done)
        view->raft.servers[view->raft.server_count++] =
            (struct raft_server_status){ .raft_id = bench->plan.raft_change, .role = bench->plan.raft_role };
}

/* G6: D's admission is refused by Raft, at every try. C's synchronous standing and E's admission do not wait for it. */
static void a_refused_member_does_not_delay_others(void)
{
    static struct bench bench;
    uint64_t raft_ids[2];

    active(&bench.cluster);
    ACCEPTED(&bench.cluster, agreed_join(&bench.cluster, D));
    raft_ids[0] = bench.cluster.raft_id_last;
    ACCEPTED(&bench.cluster, agreed_join(&bench.cluster, E));
    raft_ids[1] = bench.cluster.raft_id_last;
    choose_view(0, &bench);
    bench.view.raft.server_count = 4;
    bench.view.primary_seen_us = NOW;
    struct report *primary = report(&bench, A);
    primary->pg_state = PG_PRIMARY;
    primary->requirement_settled = bench.cluster.requirement_version;
    ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(1, B)));
    primary->requirement_settled = bench.cluster.requirement_version;
    for (int32_t node = B; node <= W; node = node == C ? W : node + 1)
        (void)report(&bench, node);
    primary->applied = bench.cluster.version;
    leader_observe_turn(&bench.view, &bench.cluster, NOW);

    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.raft_change, raft_ids[0]);
    ask_raft(&bench, false);
    leader_decide(&bench.cluster, &bench.view, NOW + 1, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.raft_change, 0);
    CU_ASSERT_FATAL(bench.plan.command_count == 1);
    CU_ASSERT(bench.plan.commands[0].kind == COMMAND_END || bench.plan.commands[0].kind == COMMAND_ADD);
    leader_decide(&bench.cluster, &bench.view, NOW + 2 * SECOND, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.raft_change, raft_ids[1]);
    ask_raft(&bench, true);
    leader_decide(&bench.cluster, &bench.view, NOW + 1, &bench.plan);
    CU_ASSERT_EQUAL(bench.plan.raft_change, raft_ids[0]); /* at once, since the last one came about */
}

/* A reports that its server is down. No standby can replace it. */
static struct report *down_alone(struct bench *bench, uint32_t k)
{
    agreed_four(&bench->cluster, k);
    choose_view(0, bench);
    struct report *primary = report(bench, A);
    primary->pg_state = PG_STOPPED;
    primary->pg_was_primary = true;
    primary->trouble = TROUBLE_STOPPED;
    primary->lease_valid = true;
    report(bench, B)->pg_state = PG_STOPPED;
    report(bench, C)->pg_state = PG_STOPPED;
    bench->view.primary_seen_us = NOW - 1000;
    return primary;
}

static enum command_kind proposed_command(struct bench *bench)
{
    leader_decide(&bench->cluster, &bench->view, NOW, &bench->plan);
    return bench->plan.command_count == 1 ? bench->plan.commands[0].kind : COMMAND_COUNT;
}

/*
 * G6: a start in place could not bring anything back. During a failover the reason is shown, and the operator can
 * decide.
 */
static void a_primary_without_its_data_is_fenced(void)
{
    static struct bench bench;

    for (uint32_t k = 0; k < 2; k++) {
        struct report *primary = down_alone(&bench, k);
        CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_RESTART);
        primary->directory = agreed_directory(E); /* restored from somewhere else */
        CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_FENCE);
        primary->directory.no = 0;
        primary->pg_state = PG_ABSENT;
        primary->pg_was_primary = false;
        CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_FENCE);
        primary->pg_state = PG_ORPHANS; /* they are being ended */
        CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_COUNT);
        CU_ASSERT_EQUAL(bench.plan.why, WHY_NO_STANDBY_READY);
    }
}

/* R12: a standby may delay the end of a change. The longer lease must still end, because no voter can change before. */
static void a_longer_lease_ends_while_a_requirement_settles(void)
{
    static struct bench bench;

    agreed_four(&bench.cluster, 1);
    ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(2, B, C)));
    bench.cluster.policy.durability = DURABILITY_STRICT;
    bench.cluster.policy.synchronous_count = 2;
    bench.cluster.lease_max_ms = 2 * bench.cluster.policy.lease_ttl_ms;
    choose_view(0, &bench);
    struct report *primary = report(&bench, A);
    primary->pg_state = PG_PRIMARY;
    primary->lease_valid = true;
    (void)report(&bench, B);
    bench.view.primary_seen_us = NOW - 1000;
    bench.view.shorter_since_us = NOW - 60 * SECOND;
    CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_LEASE_MAX);
    bench.cluster.lease_max_ms = bench.cluster.policy.lease_ttl_ms;
    CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_COUNT);
    CU_ASSERT_EQUAL(bench.plan.why, WHY_REQUIREMENT_SETTLING);
}

/* R20: the target is useless if its directory is not the one that the log knows: it could never promote. */
static void a_switchover_elects_the_directory_that_is_known(void)
{
    static struct bench bench;

    active(&bench.cluster);
    ACCEPTED(&bench.cluster, agreed_switchover(&bench.cluster, B));
    choose_view(3, &bench); /* A has stopped in good order */
    struct report *target = report(&bench, B);
    bench.view.operation_since_us = NOW - SECOND;
    target->directory.no = DIRECTORY_UNPERMITTED;
    CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_COUNT);
    target->directory = agreed_directory(B);
    CU_ASSERT_EQUAL(proposed_command(&bench), COMMAND_ELECT);
    CU_ASSERT_EQUAL(bench.plan.commands[0].elect.node_id, B);
}

static const struct unit_test tests[] = {
    { "silence counts from the settings that say how long it may be", silence_counts_from_settings_and_pause },
    { "a member that Raft refuses does not delay others", a_refused_member_does_not_delay_others },
    { "leadership goes to a witness that hears the primary, and stays there", leadership_goes_to_a_witness },
    { "only voters that applied the fence end the lease", only_voters_that_applied_the_fence_end_the_lease },
    { "commits wait only for standbys that can follow", commits_wait_only_for_standbys_that_can_follow },
    { "a winner gets its time", a_winner_gets_its_time },
    { "a winner has time as long as it replays WAL", a_winner_has_time_while_it_replays },
    { "a standby of the old primary's location may report first", a_standby_of_the_location_may_report_first },
    { "a standby with a flaw comes last, and is not barred", a_standby_with_a_flaw_comes_last },
    { "a standby that would give wrong results needs an operator", an_unfit_standby_needs_an_operator },
    { "a standby of the old primary's location copies what it lacks", a_standby_of_the_location_copies_what_it_lacks },
    { "the longest WAL is compared before it wins", the_longest_wal_is_compared_before_it_wins },
    { "an election waits for no needless answer", an_election_waits_for_no_needless_answer },
    { "a primary without its data is fenced", a_primary_without_its_data_is_fenced },
    { "a longer lease ends while a requirement settles", a_longer_lease_ends_while_a_requirement_settles },
    { "a switchover elects the directory that is known", a_switchover_elects_the_directory_that_is_known },
};
const struct unit_suite suite_leader_plans = UNIT_SUITE("leader_plans", tests);
