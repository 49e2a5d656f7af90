/*
 * test_leader_idle.c - the leader while no operation is open: which members it suspects, which reports it believes, and
 * which changes wait for the end of the previous one. R11, R12, R34.
 */
#include "core/leader/care/care.h"
#include "core/leader/leader.h"
#include "leader_views.h"

static struct bench bench;

/* All is well: A is primary, B and C stream from it, all members report. Of the four members, C does not vote. */
static void begin_healthy(void)
{
    agreed_four(&bench.cluster, 1);
    bench.cluster.members[index_of(&bench, C)].voter = false;
    choose_view(0, &bench);
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        report(&bench, bench.cluster.members[i].node_id)->receiver_streaming = true;
    struct report *primary = &bench.reports[index_of(&bench, A)];
    primary->pg_state = PG_PRIMARY;
    primary->receiver_streaming = primary->following = false;
    primary->lease_valid = true;
    primary->lease_config = bench.cluster.config_version;
    primary->requirement_settled = bench.cluster.requirement_version;
    bench.view.primary_seen_us = NOW - 100;
}

static struct report *report_of(int32_t node_id)
{
    return &bench.reports[index_of(&bench, node_id)];
}

static bool leader_proposes(enum command_kind kind)
{
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    return bench.plan.command_count == 1 && bench.plan.commands[0].kind == kind;
}

static bool proposes_nothing(void)
{
    leader_decide(&bench.cluster, &bench.view, NOW, &bench.plan);
    return bench.plan.command_count == 0;
}

/*
 * Lease renewals go to all voters. One voter's report of a renewal is enough, with its age added. Other members get no
 * renewals.
 */
static void one_voters_sign_is_enough(void)
{
    begin_healthy();
    CU_ASSERT_TRUE(proposes_nothing());
    bench.view.primary_seen_us = NOW - 100 * SECOND;
    report_of(A)->lease_valid = false;
    for (uint32_t i = 0; i < bench.cluster.member_count; i++)
        bench.reports[i].primary_seen_us = -1;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
    report_of(B)->primary_seen_us = SECOND + SECOND / 2;
    CU_ASSERT_TRUE(proposes_nothing());
    bench.view.peers[index_of(&bench, B)].age_us = SECOND / 2;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
    bench.view.peers[index_of(&bench, B)].age_us = 1000;
    bench.cluster.members[index_of(&bench, B)].voter = false;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
}

/*
 * A FENCE causes an outage. So there must be a standby that could be elected: it follows, with the directory that the
 * log knows.
 */
static void a_fence_needs_a_ready_standby(void)
{
    for (int how = 0; how < 4; how++) {
        begin_healthy();
        report_of(A)->pg_state = PG_STOPPED;
        report_of(A)->pg_was_primary = true;
        report_of(A)->trouble = TROUBLE_STOPPED;
        for (int32_t node = B; node <= C; node++) {
            report_of(node)->following = how != 1;
            report_of(node)->directory = how == 2 ? agreed_directory(E) : report_of(node)->directory;
            bench.cluster.members[index_of(&bench, node)].manual = how == 3;
        }
        CU_ASSERT_TRUE(leader_proposes(how == 0 ? COMMAND_FENCE : COMMAND_RESTART));
    }
}

/* A killed postmaster leaves its sessions behind. With primary_start_timeout, the leader waits for their end. */
static void orphans_do_not_prevent_a_start_in_place(void)
{
    for (uint32_t timeout_s = 0; timeout_s <= 10; timeout_s += 5) {
        begin_healthy();
        bench.cluster.policy.primary_start_timeout_ms = timeout_s * 1000;
        bench.view.trouble_since_us = timeout_s > 0 ? NOW - 6 * SECOND : NOW;
        report_of(A)->pg_state = PG_ORPHANS;
        report_of(A)->trouble = TROUBLE_STOPPED;
        report_of(B)->following = report_of(C)->following = true;
        CU_ASSERT_TRUE(timeout_s > 6 ? proposes_nothing() : leader_proposes(COMMAND_FENCE));
    }
    report_of(A)->host_stops = true; /* then no start follows */
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
    report_of(A)->pg_state = PG_STOPPED;
    report_of(A)->pg_was_primary = true;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
}

/* The renewals of a slow start count as healthy, but the wait still ends when status says. */
static void a_slow_start_has_a_deadline(void)
{
    begin_healthy();
    bench.cluster.policy.primary_start_timeout_ms = 5000;
    const int64_t limit_us = 5 * SECOND + policy_stall_us(&bench.cluster.policy);
    report_of(A)->pg_state = PG_STARTING;
    report_of(B)->following = report_of(C)->following = true;
    bench.view.leader_since_us = NOW - limit_us;
    bench.view.down_since_us = NOW - limit_us + SECOND;
    CU_ASSERT(proposes_nothing() && bench.plan.wait.kind == WAIT_PRIMARY_STARTS);
    bench.view.down_since_us = NOW - limit_us;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
    report_of(B)->following = report_of(C)->following = false;
    CU_ASSERT_FALSE(leader_proposes(COMMAND_FENCE));
}

/* Neither a pause nor a server whose state is not known uses up the time for a start. */
static void only_a_server_that_is_down_uses_its_time(void)
{
    begin_healthy();
    bench.cluster.policy.primary_start_timeout_ms = 5000;
    report_of(A)->pg_state = PG_UNKNOWN;
    leader_observe_turn(&bench.view, &bench.cluster, NOW);
    CU_ASSERT_EQUAL(bench.view.down_since_us, 0);
    report_of(A)->pg_state = PG_STARTING;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + SECOND);
    report_of(A)->pg_state = PG_UNKNOWN;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 2 * SECOND);
    CU_ASSERT_EQUAL(bench.view.down_since_us, NOW + SECOND);
    report_of(A)->pg_state = PG_STARTING;
    bench.cluster.pause = PAUSE_ON;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 3 * SECOND);
    bench.cluster.pause = PAUSE_ENDING;
    leader_observe_turn(&bench.view, &bench.cluster, NOW + 100 * SECOND);
    CU_ASSERT_EQUAL(bench.view.down_since_us, NOW + 100 * SECOND);
}

/* With the default of 0 there is no time to grant, so the trouble counts from its beginning. */
static void a_crash_in_a_pause_counts_from_its_end(void)
{
    for (uint32_t timeout_ms = 0; timeout_ms <= 5000; timeout_ms += 5000) {
        begin_healthy();
        bench.cluster.policy.primary_start_timeout_ms = timeout_ms;
        bench.cluster.pause = PAUSE_ON;
        report_of(A)->pg_state = PG_STOPPED;
        report_of(A)->trouble = TROUBLE_STOPPED;
        leader_observe_turn(&bench.view, &bench.cluster, NOW);
        bench.cluster.pause = PAUSE_ENDING;
        leader_observe_turn(&bench.view, &bench.cluster, NOW + 100 * SECOND);
        CU_ASSERT_EQUAL(bench.view.trouble_since_us, timeout_ms > 0 ? NOW + 100 * SECOND : NOW);
    }
}

/* The server was started as a standby. An election follows, but in a pause the node judges that itself. */
static void a_former_standby_is_not_restarted(void)
{
    for (int paused = 0; paused < 2; paused++) {
        begin_healthy();
        report_of(A)->pg_state = PG_STOPPED;
        report_of(A)->pg_was_primary = true;
        report_of(A)->trouble = TROUBLE_DOWN;
        bench.cluster.pause = paused ? PAUSE_ON : PAUSE_OFF;
        CU_ASSERT_TRUE(leader_proposes(COMMAND_RESTART));
        report_of(A)->pg_was_primary = false;
        CU_ASSERT_EQUAL(leader_proposes(COMMAND_RESTART), paused != 0);
    }
}

static void a_full_disk_is_not_exchanged_for_another(void)
{
    begin_healthy();
    report_of(A)->trouble = TROUBLE_NO_SPACE;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
    report_of(B)->trouble = report_of(C)->trouble = TROUBLE_NO_SPACE;
    CU_ASSERT_TRUE(proposes_nothing());
    report_of(C)->trouble = TROUBLE_NONE;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
}

/* The standbys have the same data. Failover after failover would end the VACUUM that helps. */
static void a_primary_without_transaction_ids_stays(void)
{
    begin_healthy();
    report_of(A)->trouble = TROUBLE_NO_XIDS;
    CU_ASSERT_TRUE(proposes_nothing());
}

/*
 * R34: the primary's lease is renewed, but the leader's entries do not reach it. If another voter reaches both, it
 * becomes leader.
 */
static void an_unreachable_primary_is_replaced(void)
{
    begin_healthy();
    bench.view.peers[index_of(&bench, A)].age_us = 3 * SECOND;
    CU_ASSERT(proposes_nothing() && bench.plan.transfer_to != 0 && bench.plan.why == WHY_PRIMARY_UNREACHED);
    for (int32_t node = B; node <= C; node++)
        report_of(node)->primary_seen_us = -1;
    CU_ASSERT(proposes_nothing() && bench.plan.wait.kind == WAIT_PRIMARY_UNREACHED);
    bench.view.peers[index_of(&bench, A)].age_us = 20 * SECOND;
    bench.view.unreached_since_us = NOW - 20 * SECOND;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_FENCE));
    report_of(B)->following = report_of(C)->following = false;
    CU_ASSERT(!leader_proposes(COMMAND_FENCE) && bench.plan.transfer_to == 0); /* no standby could take over */
    report_of(B)->following = report_of(C)->following = true;
    bench.view.primary_seen_us = NOW + SECOND; /* the primary's daemon said goodbye, and its lease is still valid */
    CU_ASSERT(!leader_proposes(COMMAND_FENCE) && bench.plan.transfer_to == 0);
}

static void a_primary_with_a_slow_disk_gets_few_new_terms(void)
{
    static const struct {
        int64_t behind_s, leads_s, report_age_s;
        bool gives_way;
    } rows[] = { { 2, 60, 0, true }, { 5, 3, 0, false }, { 7, 5, 0, true }, { 16, 6, 0, true }, { 5, 3, 3, true } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_healthy();
        bench.view.behind_since_us = NOW - rows[i].behind_s * SECOND;
        bench.view.leader_since_us = bench.view.transfer_at_us = NOW - rows[i].leads_s * SECOND;
        bench.view.peers[index_of(&bench, A)].age_us = rows[i].report_age_s * SECOND;
        report_of(A)->lease_valid = true;
        CU_ASSERT(proposes_nothing() && (bench.plan.why == WHY_PRIMARY_UNREACHED) == rows[i].gives_way);
    }
}

/* Returns whether the leader gives way, if the primary's report and its last attempt to do so have these ages. */
static bool gives_way(int64_t report_age_us, int64_t tried_us)
{
    bench.view.peers[index_of(&bench, A)].age_us = report_age_us;
    bench.view.leader_since_us = bench.view.transfer_at_us = NOW - tried_us;
    bench.view.behind_since_us = 0;
    return proposes_nothing() && bench.plan.why == WHY_PRIMARY_UNREACHED;
}

static void a_leader_gives_way_only_after_its_own_attempt(void)
{
    begin_healthy();
    const int64_t failure_us = bench.cluster.policy.failure_timeout_ms * (SECOND / 1000);
    CU_ASSERT(gives_way(3 * failure_us, failure_us + 1) && !gives_way(3 * failure_us, failure_us));
    CU_ASSERT(gives_way(failure_us * 3 / 4, failure_us + 1));
    bench.view.silence.excused_until_us = NOW + 1;
    CU_ASSERT(!gives_way(3 * failure_us, failure_us + 1));
    bench.view.silence.excused_until_us = 0;
    for (int32_t node = B; node <= C; node++)
        report_of(node)->primary_seen_us = -1;
    CU_ASSERT(!gives_way(3 * failure_us, failure_us + 1));
}

/* The older requirement ends when the primary with this token has put the newest one into effect, not before. */
static void a_requirement_ends_when_the_newest_is_seen_through(void)
{
    begin_healthy();
    ACCEPTED(&bench.cluster, agreed_add(&bench.cluster, REQUIREMENT(2, B, C)));
    bench.cluster.policy.synchronous_count = 2;
    CU_ASSERT(proposes_nothing() && bench.plan.why == WHY_REQUIREMENT_SETTLING);
    report_of(A)->requirement_settled = bench.cluster.requirement_version;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_END));
    report_of(A)->token.no--;
    CU_ASSERT_TRUE(proposes_nothing());
}

static bool voters_are_settled(void)
{
    struct assessment members;

    assess(&bench.cluster, bench.view.peers, &members);
    return leader_voters_settled(&bench.cluster, &members);
}

/* R11: the next change of the voters waits for a renewal by those of the last one. */
static void voters_are_settled_by_a_renewal(void)
{
    begin_healthy();
    CU_ASSERT_TRUE(voters_are_settled());
    report_of(A)->lease_valid = false;
    CU_ASSERT_FALSE(voters_are_settled());
    report_of(A)->lease_valid = true;
    report_of(A)->lease_config--;
    CU_ASSERT_FALSE(voters_are_settled());
    report_of(A)->lease_config++;
    bench.cluster.lease_max_ms++;
    CU_ASSERT_FALSE(voters_are_settled());
}

/* A learner that is silent would make a majority harder to reach, without any gain in safety. */
static void a_silent_learner_does_not_become_a_voter(void)
{
    begin_healthy();
    ACCEPTED(&bench.cluster, agreed_join(&bench.cluster, D));
    ACCEPTED(&bench.cluster, agreed_hello(&bench.cluster, D, 1));
    ACCEPTED(&bench.cluster, agreed_register(&bench.cluster, D));
    uint64_t raft_id = cluster_member(&bench.cluster, D)->raft_id;
    bench.view.raft.servers[bench.view.raft.server_count++] =
        (struct raft_server_status){ .raft_id = raft_id, .role = RAFT_ROLE_LEARNER };
    bench.view.peers[index_of(&bench, D)].report = NULL;
    CU_ASSERT(proposes_nothing() && bench.plan.raft_change == 0);
    (void)report(&bench, D);
    bench.cluster.members[index_of(&bench, C)].voter = true;
    bench.view.raft.servers[index_of(&bench, C)].role = RAFT_ROLE_VOTER;
    (void)proposes_nothing();
    CU_ASSERT(bench.plan.raft_change == raft_id && bench.plan.raft_role == RAFT_ROLE_VOTER);
    /* The same holds for a learner that only the primary does not hear, or that does not store the log. */
    bench.view.peers[index_of(&bench, A)].misses = 1U << index_of(&bench, D);
    CU_ASSERT(proposes_nothing() && bench.plan.raft_change == 0);
    bench.view.peers[index_of(&bench, A)].misses = 0;
    bench.view.peers[index_of(&bench, D)].lacks_log = true;
    CU_ASSERT(proposes_nothing() && bench.plan.raft_change == 0);
}

/* R50: C has lost its vote in the members table, and leads Raft. */
static void a_leader_without_a_vote_hands_over(void)
{
    begin_healthy();
    uint32_t at = index_of(&bench, C);
    bench.view.raft.servers[at].role = RAFT_ROLE_VOTER;
    CU_ASSERT(proposes_nothing() && bench.plan.raft_change == bench.cluster.members[at].raft_id);
    CU_ASSERT_EQUAL(bench.plan.raft_role, RAFT_ROLE_LEARNER);
    bench.view.node_id = C;
    bench.view.raft_id = bench.cluster.members[at].raft_id;
    CU_ASSERT(proposes_nothing() && bench.plan.raft_change == 0);
    CU_ASSERT(bench.plan.transfer_to != 0 && bench.plan.transfer_to != bench.view.raft_id);
}

/* R12: by a renewal with the shorter length, and only after the longer lease has ended. */
static void lease_max_comes_down_late(void)
{
    begin_healthy();
    bench.cluster.lease_max_ms = 9000;
    report_of(A)->lease_length_us = 5 * SECOND;
    bench.view.shorter_since_us = NOW - 9 * SECOND;
    CU_ASSERT_TRUE(leader_proposes(COMMAND_LEASE_MAX));
    bench.view.shorter_since_us++;
    CU_ASSERT_TRUE(proposes_nothing());
    bench.view.shorter_since_us = NOW - 9 * SECOND;
    report_of(A)->lease_length_us++;
    CU_ASSERT_TRUE(proposes_nothing());
    report_of(A)->lease_length_us--;
    report_of(A)->lease_valid = false;
    CU_ASSERT_TRUE(proposes_nothing());
}

static void a_proposal_is_waited_for(void)
{
    begin_healthy();
    bench.cluster.lease_max_ms = 9000;
    report_of(A)->lease_length_us = 5 * SECOND;
    bench.view.shorter_since_us = NOW - 9 * SECOND;
    bench.view.proposed_at_us = NOW - SECOND / 2;
    bench.view.proposed_version = bench.cluster.version;
    CU_ASSERT(proposes_nothing() && bench.plan.wake_at_us == NOW + SECOND / 2);
    bench.view.proposed_version--; /* it shows */
    CU_ASSERT_TRUE(leader_proposes(COMMAND_LEASE_MAX));
    bench.view.proposed_version++;
    bench.view.proposed_at_us = NOW - SECOND; /* it has had its time */
    CU_ASSERT_TRUE(leader_proposes(COMMAND_LEASE_MAX));
}

/* A, and under {B, C; 1} a third standby. The primary sees those stream whose bit is set, from B on. */
static bool set_changes(unsigned streaming, int64_t changed_at_us, bool names_all)
{
    begin_healthy();
    agreed_grow(&bench.cluster, D);
    struct requirement *set = &bench.cluster.requirements[0];
    if (names_all)
        set->directories[set->count++] = agreed_directory(D);
    bench.cluster.members[index_of(&bench, C)].voter = true;
    lead(&bench, NOW - 500 * SECOND);
    (void)report(&bench, D);
    struct report *primary = report_of(A);
    primary->lease_config = bench.cluster.config_version;
    primary->applied = bench.cluster.version;
    const int32_t standbys[] = { B, C, D };
    for (size_t i = 0; i < ARRAY_LEN(standbys); i++) {
        report_of(standbys[i])->receiver_streaming = streaming >> i & 1;
        primary->walsenders[i].node_id = standbys[i];
        primary->walsenders[i].streaming = streaming >> i & 1;
        primary->walsenders[i].flushed = primary->end;
        primary->walsender_count++;
    }
    leader_observe_state(&bench.view, &bench.cluster, true, COMMAND_ADD, changed_at_us);
    return leader_proposes(COMMAND_ADD);
}

static void changes_of_a_large_set_are_gathered(void)
{
    CU_ASSERT_FALSE(set_changes(7, NOW - 1000, false));
    CU_ASSERT_TRUE(set_changes(7, NOW - assess_current_us(&bench.cluster), false));
    CU_ASSERT_TRUE(set_changes(5, NOW - 1000, false)); /* only one of the set is left */
    CU_ASSERT_TRUE(set_changes(0, NOW - 1000, false));
    CU_ASSERT_TRUE(set_changes(3, NOW - 1000, true)); /* one of three is lost */
}

/* B and C have reported their WAL in the failover, and are not connected to the new primary yet. */
static void standbys_that_wait_their_turn_stay_synchronous(void)
{
    begin_healthy();
    for (int32_t node_id = B; node_id <= C; node_id++) {
        has_data(report_of(node_id), &bench.cluster, HELD);
        report_of(node_id)->following = report_of(node_id)->receiver_streaming = false;
    }
    bench.view.promoted_at_us = NOW - SECOND / 4;
    CU_ASSERT(proposes_nothing());
    bench.view.promoted_at_us = NOW - SECOND / 2;
    struct peer_report *primary = &bench.view.peers[cluster_member(&bench.cluster, A) - bench.cluster.members];
    primary->age_us = SECOND / 4; /* it may have been lost before they were due */
    CU_ASSERT(proposes_nothing());
    primary->age_us = SECOND / 20;
    CU_ASSERT(leader_proposes(COMMAND_ADD) && bench.plan.commands[0].add.requirement.k == 0);
}

/* The primary's first report after a partition lacks its standbys, whose own reports have not arrived yet. */
static void standbys_are_excused_from_the_first_report_on(void)
{
    for (int was_away = 0; was_away < 2; was_away++) {
        begin_healthy();
        report_of(A)->walsender_count = 0;
        bench.view.peers[index_of(&bench, B)].report = bench.view.peers[index_of(&bench, C)].report = NULL;
        leader_observe_turn(&bench.view, &bench.cluster, NOW);
        bench.view.silence.excused_until_us = bench.view.silence.streams_due_us = was_away ? NOW + SECOND : 0;
        CU_ASSERT_EQUAL(leader_proposes(COMMAND_ADD), !was_away);
    }
}

static void only_the_wait_for_a_distant_answer_keeps_the_leader(void)
{
    begin_healthy();
    bench.cluster.policy.failure_timeout_ms = 200;
    bench.cluster.policy.stall_timeout_ms = 1000;
    bench.view.silence.knock_trip_us = 3 * SECOND / 2;
    bench.view.peers[index_of(&bench, A)].age_us = 3 * SECOND / 2;
    bench.view.unreached_since_us = NOW - 20 * SECOND;
    CU_ASSERT(proposes_nothing() && bench.plan.wait.kind == WAIT_PRIMARY_SILENT && bench.plan.transfer_to != 0);
    for (int32_t node = B; node <= C; node++)
        report_of(node)->primary_seen_us = -1;
    CU_ASSERT(proposes_nothing() && bench.plan.why == WHY_PRIMARY_LATE && bench.plan.transfer_to == 0);
    report_of(B)->following = report_of(C)->following = false;
    (void)proposes_nothing();
    CU_ASSERT(bench.plan.wait.kind == WAIT_NO_SUCCESSOR && bench.plan.why != WHY_PRIMARY_LATE);
}

static const struct unit_test tests[] = {
    { "only a server that is down uses its time", only_a_server_that_is_down_uses_its_time },
    { "a crash in a pause counts from its end", a_crash_in_a_pause_counts_from_its_end },
    { "a slow start has a deadline", a_slow_start_has_a_deadline },
    { "orphans do not prevent a start in place", orphans_do_not_prevent_a_start_in_place },
    { "standbys are excused from the first report on", standbys_are_excused_from_the_first_report_on },
    { "a primary with a slow disk gets few new terms", a_primary_with_a_slow_disk_gets_few_new_terms },
    { "a leader gives way only after its own attempt", a_leader_gives_way_only_after_its_own_attempt },
    { "standbys that wait their turn stay synchronous", standbys_that_wait_their_turn_stay_synchronous },
    { "one voter's sign is enough", one_voters_sign_is_enough },
    { "a FENCE needs a standby that can take over", a_fence_needs_a_ready_standby },
    { "a server that last ran as a standby is not restarted", a_former_standby_is_not_restarted },
    { "a full disk is not exchanged for another", a_full_disk_is_not_exchanged_for_another },
    { "a primary without transaction IDs stays", a_primary_without_transaction_ids_stays },
    { "an unreachable primary is replaced by a reachable standby", an_unreachable_primary_is_replaced },
    { "a requirement ends when the newest is seen through", a_requirement_ends_when_the_newest_is_seen_through },
    { "voters are settled by a renewal", voters_are_settled_by_a_renewal },
    { "a silent learner does not become a voter", a_silent_learner_does_not_become_a_voter },
    { "a leader without a vote hands over", a_leader_without_a_vote_hands_over },
    { "lease_max comes down late", lease_max_comes_down_late },
    { "changes of a large set are gathered", changes_of_a_large_set_are_gathered },
    { "a proposal is waited for", a_proposal_is_waited_for },
    { "only the wait for a distant answer keeps the leader", only_the_wait_for_a_distant_answer_keeps_the_leader },
};
const struct unit_suite suite_leader_idle = UNIT_SUITE("leader_idle", tests);
