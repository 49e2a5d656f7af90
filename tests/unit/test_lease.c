/*
 * test_lease.c - a holder's lease is over before any majority reports so. R10 to R13, R24.
 *
 * These are the rules one by one. test_lease_clocks.c tests them together.
 */
#include "agreed_steps.h"
#include "core/lease/lease.h"

#define SECOND 1000000LL

static struct lease_ask ask_of(const struct cluster *cluster, int32_t node_id)
{
    return (struct lease_ask){
        .token = cluster->token, .node_id = node_id, .start_no = 1, .round = 1, .length_us = 5 * SECOND
    };
}

static bool voter_grants(const struct cluster *cluster, bool hello, struct lease_ask ask)
{
    struct lease_voter voter;

    lease_voter_init(&voter, SECOND);
    return lease_voter_answer(&voter, cluster, W, hello, &ask, 2 * SECOND).granted;
}

static void a_voter_grants_by_its_applied_state(void)
{
    struct cluster cluster;
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    CU_ASSERT(voter_grants(&cluster, true, ask_of(&cluster, A)));
    CU_ASSERT(!voter_grants(&cluster, false, ask_of(&cluster, A))); /* R10: it has forgotten what was committed */
    CU_ASSERT(!voter_grants(&cluster, true, ask_of(&cluster, B)));
    for (int64_t wrong = -1; wrong <= 1; wrong += 2) {
        ask = ask_of(&cluster, A);
        ask.token.no += (uint64_t)wrong;
        CU_ASSERT(!voter_grants(&cluster, true, ask));
    }
    ask = ask_of(&cluster, A);
    agreed_do_fence(&cluster);
    CU_ASSERT(!voter_grants(&cluster, true, ask));
    CU_ASSERT(!voter_grants(&cluster, true, ask_of(&cluster, A)));
    CU_ASSERT_EQUAL(voter_grants(&cluster, true, ask_of(&cluster, B)), cluster.format >= 5); /* in advance */
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(!voter_grants(&cluster, true, ask_of(&cluster, A))); /* R13: a grant is for {token, node} */
    CU_ASSERT(voter_grants(&cluster, true, ask_of(&cluster, B)));
    CU_ASSERT(!voter_grants(&(struct cluster){ 0 }, true, (struct lease_ask){ .length_us = 1 }));
}

static void collect_grants(struct lease_holder *holder, struct lease_voter *voter, const struct cluster *cluster,
                           int32_t node_id, int64_t now_us)
{
    struct lease_ask ask;

    lease_renew(holder, cluster, node_id, 1, false, now_us, &ask);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        struct lease_reply reply = lease_voter_answer(voter, cluster, cluster->members[i].node_id, true, &ask, now_us);
        lease_take(holder, cluster, 1, &reply);
    }
}

static void grants_in_advance_serve_only_the_winner(void)
{
    const int64_t now_us = 100 * SECOND;
    struct lease_holder winner = { 0 }, loser = { 0 };
    struct lease_voter voter;
    struct cluster cluster;

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    struct lease_ask of_a_primary = ask_of(&cluster, B);
    of_a_primary.lsn.at = 1000;
    CU_ASSERT(!voter_grants(&cluster, true, of_a_primary) && !voter_grants(&cluster, true, ask_of(&cluster, W)));
    lease_voter_init(&voter, SECOND);
    collect_grants(&winner, &voter, &cluster, B, now_us);
    collect_grants(&loser, &voter, &cluster, C, now_us);
    CU_ASSERT(!lease_valid(&winner, &cluster, now_us));
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) < now_us); /* they do not delay this election */
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(lease_valid(&winner, &cluster, now_us) && !lease_valid(&loser, &cluster, now_us));
    agreed_do_fence(&cluster);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) >= winner.end_us); /* but the next one */
    collect_grants(&loser, &voter, &cluster, C, now_us + SECOND);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) >= winner.end_us);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) < loser.end_us);
}

/* R21: SWITCHOVER only reserves, the old token stays renewed. */
static void a_switchover_leaves_the_lease(void)
{
    struct cluster cluster;

    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_switchover(&cluster, B));
    CU_ASSERT(voter_grants(&cluster, true, ask_of(&cluster, A)));
}

/* R12: no voter grants for longer than the log says may be out. */
static void no_grant_is_longer_than_lease_max(void)
{
    struct cluster cluster;
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    ask = ask_of(&cluster, A);
    ask.length_us = cluster.lease_max_ms * 1000LL + 1;
    CU_ASSERT(!voter_grants(&cluster, true, ask));
    ask.length_us = 0;
    CU_ASSERT(!voter_grants(&cluster, true, ask));
    ask.length_us = -1;
    CU_ASSERT(!voter_grants(&cluster, true, ask));
    cluster.lease_max_ms = 9000; /* the holder still asks by the former, longer setting */
    ask.length_us = 9 * SECOND;
    CU_ASSERT(voter_grants(&cluster, true, ask));
}

static void a_voter_remembers_its_longest_grant(void)
{
    struct cluster cluster;
    struct lease_voter voter;
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    cluster.lease_max_ms = 9000;
    lease_voter_init(&voter, 100 * SECOND);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) == 109 * SECOND);
    ask = ask_of(&cluster, A);
    ask.length_us = 9 * SECOND;
    (void)lease_voter_answer(&voter, &cluster, W, true, &ask, 110 * SECOND);
    ask.length_us = 2 * SECOND;
    (void)lease_voter_answer(&voter, &cluster, W, true, &ask, 111 * SECOND);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) == 119 * SECOND);
    ask.node_id = B; /* a refused request is not remembered */
    ask.length_us = 9 * SECOND;
    (void)lease_voter_answer(&voter, &cluster, W, true, &ask, 112 * SECOND);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) == 119 * SECOND);
}

/*
 * A restarted voter has forgotten its grants. It assumes that it granted the longest lease of the agreed state just
 * before it restarted.
 */
static void a_restarted_voter_assumes_the_longest(void)
{
    struct cluster cluster;
    struct lease_voter voter;

    agreed_four(&cluster, 1);
    lease_voter_init(&voter, 50 * SECOND);
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) == 55 * SECOND);
    cluster.lease_max_ms = 30000;
    CU_ASSERT(lease_voter_over_at(&voter, &cluster) == 80 * SECOND);
}

static struct lease_reply reply_of(int32_t node_id, const struct lease_ask *ask, bool granted)
{
    return (struct lease_reply){
        .node_id = node_id, .start_no = ask->start_no, .round = ask->round, .granted = granted, .token = ask->token
    };
}

static void take_reply(struct lease_holder *holder, const struct cluster *cluster, struct lease_reply reply)
{
    lease_take(holder, cluster, 1, &reply);
}

static void a_lease_needs_a_majority_in_one_renewal(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask ask, next;

    agreed_four(&cluster, 1); /* four voters: three are a majority */
    CU_ASSERT(!lease_valid(&holder, &cluster, 0));
    lease_renew(&holder, &cluster, A, 1, true, 10 * SECOND, &ask);
    CU_ASSERT(ask.length_us == 5 * SECOND && token_is(ask.token, cluster.token) && ask.node_id == A && ask.healthy);
    take_reply(&holder, &cluster, reply_of(A, &ask, true));
    take_reply(&holder, &cluster, reply_of(B, &ask, true));
    take_reply(&holder, &cluster, reply_of(B, &ask, true)); /* the same one twice */
    take_reply(&holder, &cluster, reply_of(E, &ask, true)); /* no voter */
    take_reply(&holder, &cluster, reply_of(W, &ask, false));
    struct lease_reply former = reply_of(C, &ask, true);
    former.start_no = 2;
    take_reply(&holder, &cluster, former); /* for an earlier start of this daemon (R24) */
    CU_ASSERT(!lease_valid(&holder, &cluster, 10 * SECOND));
    lease_renew(&holder, &cluster, A, 1, true, 13 * SECOND, &next);
    CU_ASSERT(next.round > ask.round);
    take_reply(&holder, &cluster, reply_of(A, &next, true));
    take_reply(&holder, &cluster, reply_of(C, &next, true)); /* grants of different renewals do not add up */
    CU_ASSERT(!lease_valid(&holder, &cluster, 13 * SECOND));
    take_reply(&holder, &cluster, reply_of(W, &ask, true)); /* late: it counts from the previous renewal's beginning */
    CU_ASSERT_EQUAL(holder.end_us, 15 * SECOND - 5 * SECOND / LEASE_DRIFT);
    take_reply(&holder, &cluster, reply_of(W, &next, true));
    CU_ASSERT(lease_valid(&holder, &cluster, 13 * SECOND));
    int64_t end_us = 13 * SECOND + 5 * SECOND - 5 * SECOND / LEASE_DRIFT;
    CU_ASSERT(lease_valid(&holder, &cluster, end_us - 1) && !lease_valid(&holder, &cluster, end_us));
}

/* Two answers arrive after the renewal was repeated. They count, and the lease counts from the first message. */
static void voters_far_away_count(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask first, ask;
    int64_t now_us = 10 * SECOND;

    agreed_four(&cluster, 1);
    lease_renew(&holder, &cluster, A, 1, true, now_us, &first);
    take_reply(&holder, &cluster, reply_of(A, &first, true));
    while ((now_us = lease_due_us(&holder, &cluster)) < 11 * SECOND) {
        lease_renew(&holder, &cluster, A, 1, true, now_us, &ask);
        CU_ASSERT_EQUAL(ask.round == first.round, now_us < 10 * SECOND + SECOND / 2);
    }
    take_reply(&holder, &cluster, reply_of(B, &first, true));
    take_reply(&holder, &cluster, reply_of(C, &first, true));
    CU_ASSERT(lease_valid(&holder, &cluster, 11 * SECOND));
    CU_ASSERT_EQUAL(holder.end_us, 10 * SECOND + 5 * SECOND - 5 * SECOND / LEASE_DRIFT);
    CU_ASSERT(lease_due_us(&holder, &cluster) < 11 * SECOND + SECOND / 4);
    lease_renew(&holder, &cluster, A, 1, true, 11 * SECOND, &ask);
    CU_ASSERT(ask.round > first.round);
    lease_renew(&holder, &cluster, A, 1, true, 14 * SECOND, &first); /* no answer for half of the lease */
    CU_ASSERT(first.round > ask.round);
}

/* With the default settings, each answer takes 2.1 s: a full queue of about 1 s, and one retransmission through it. */
static void a_lease_outlasts_a_congested_link(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    static struct lease_ask sent[2000]; /* by the step in which each was sent */
    const int64_t step_us = SECOND / 100;
    const size_t delay = 210;
    uint32_t lapsed = 0;

    agreed_four(&cluster, 1);
    cluster.policy.lease_ttl_ms = 2500;
    cluster.policy.failure_timeout_ms = 1000;
    for (size_t step = 0; step < ARRAY_LEN(sent); step++) {
        int64_t now_us = SECOND + (int64_t)step * step_us;
        if (now_us >= lease_due_us(&holder, &cluster))
            lease_renew(&holder, &cluster, A, 1, true, now_us, &sent[step]);
        for (int32_t voter = A; voter <= C && step >= delay && sent[step - delay].round != 0; voter++)
            take_reply(&holder, &cluster, reply_of(voter, &sent[step - delay], true));
        lapsed += step >= delay && !lease_valid(&holder, &cluster, now_us);
    }
    CU_ASSERT_EQUAL(lapsed, 0);
}

static void granted_by_all(struct lease_holder *holder, const struct cluster *cluster, int64_t now_us)
{
    const int32_t nodes[] = { A, B, C, W };
    struct lease_ask ask;

    lease_renew(holder, cluster, cluster->primary.node_id, 1, true, now_us, &ask);
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++)
        take_reply(holder, cluster, reply_of(nodes[i], &ask, true));
}

static void a_newer_token_ends_the_lease_at_once(void)
{
    struct cluster cluster, fenced;
    struct lease_holder holder = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, 0);
    CU_ASSERT(lease_valid(&holder, &cluster, SECOND));
    fenced = cluster;
    agreed_do_fence(&fenced);
    CU_ASSERT(!lease_valid(&holder, &fenced, SECOND)); /* applied here */
    lease_renew(&holder, &cluster, A, 1, true, SECOND, &ask);
    struct lease_reply refusal = reply_of(W, &ask, false);
    refusal.token.no--;
    take_reply(&holder, &cluster, refusal); /* a voter that lags */
    CU_ASSERT(lease_valid(&holder, &cluster, SECOND));
    refusal.token = fenced.token;
    refusal.round--; /* for an older renewal: the newer token counts all the same */
    take_reply(&holder, &cluster, refusal);
    CU_ASSERT(!lease_valid(&holder, &cluster, SECOND));
    granted_by_all(&holder, &cluster, 2 * SECOND);
    CU_ASSERT(!lease_valid(&holder, &cluster, 2 * SECOND));
}

/* A return to the primary's role under a newer token begins from nothing. */
static void a_new_token_begins_from_nothing(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask ask, old;

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, 0);
    lease_renew(&holder, &cluster, A, 1, true, 0, &old);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, A, REQUIREMENT(1, B, C)));
    CU_ASSERT(!lease_valid(&holder, &cluster, 1));
    lease_renew(&holder, &cluster, A, 1, true, SECOND, &ask);
    CU_ASSERT(token_is(ask.token, cluster.token) && ask.round > old.round);
    CU_ASSERT(!lease_valid(&holder, &cluster, SECOND));
    for (int32_t node = A; node <= W; node++)
        take_reply(&holder, &cluster, reply_of(node, &old, true));
    CU_ASSERT(!lease_valid(&holder, &cluster, SECOND));
    granted_by_all(&holder, &cluster, SECOND);
    CU_ASSERT(lease_valid(&holder, &cluster, SECOND));
    lease_drop(&holder);
    CU_ASSERT(!lease_valid(&holder, &cluster, SECOND));
    lease_renew(&holder, &cluster, A, 1, true, SECOND, &old);
    CU_ASSERT(old.round > ask.round); /* replies to what was asked before cannot be taken for new ones */
}

/* R11: grants of one set of voters do not count under another set. */
static void a_change_of_voters_begins_a_new_renewal(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    lease_renew(&holder, &cluster, A, 1, true, 0, &ask);
    take_reply(&holder, &cluster, reply_of(A, &ask, true));
    take_reply(&holder, &cluster, reply_of(B, &ask, true));
    ACCEPTED(&cluster, agreed_voter(&cluster, C, false));
    take_reply(&holder, &cluster, reply_of(W, &ask, true));
    CU_ASSERT(!lease_valid(&holder, &cluster, 1));
    CU_ASSERT(lease_due_us(&holder, &cluster) <= 0); /* at once */
    uint64_t config = cluster.config_version;
    lease_renew(&holder, &cluster, A, 1, true, 1, &ask);
    take_reply(&holder, &cluster, reply_of(C, &ask, true));
    take_reply(&holder, &cluster, reply_of(A, &ask, true));
    CU_ASSERT(!lease_valid(&holder, &cluster, 1));
    take_reply(&holder, &cluster, reply_of(B, &ask, true));
    CU_ASSERT(lease_valid(&holder, &cluster, 1) && holder.held_config == config);
}

/* R11: the next change of the voters has to wait for as long as the lease's end is one that earlier voters granted. */
static void a_short_renewal_does_not_settle_the_voters(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };

    agreed_four(&cluster, 1);
    uint64_t before = cluster.config_version;
    granted_by_all(&holder, &cluster, 10 * SECOND);
    ACCEPTED(&cluster, agreed_voter(&cluster, C, false));
    holder.wanted_us = SECOND;
    granted_by_all(&holder, &cluster, 11 * SECOND);
    CU_ASSERT(holder.held_length_us == SECOND && holder.held_config == before);
    granted_by_all(&holder, &cluster, 14 * SECOND);
    CU_ASSERT_EQUAL(holder.held_config, cluster.config_version);
}

/* The answers of voters far away may be under way, and a new renewal would need a whole round trip. */
static void a_longer_lease_follows_the_open_renewal(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask first, ask;

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, SECOND);
    holder.wanted_us = SECOND;
    lease_renew(&holder, &cluster, A, 1, true, 10 * SECOND, &first);
    holder.wanted_us = 0;
    lease_renew(&holder, &cluster, A, 1, true, 10 * SECOND + SECOND / 5, &ask);
    for (int32_t voter = A; voter <= C; voter++)
        take_reply(&holder, &cluster, reply_of(voter, &first, true));
    CU_ASSERT(lease_valid(&holder, &cluster, 10 * SECOND + SECOND / 2));
    CU_ASSERT(ask.round > first.round && ask.length_us == 5 * SECOND);

    /* After a shorter renewal has begun, lease_max may fall. So a late grant of the longer one must not count. */
    holder.wanted_us = SECOND;
    lease_renew(&holder, &cluster, A, 1, true, 10 * SECOND + SECOND / 2, &first);
    for (int32_t voter = A; voter <= C; voter++)
        take_reply(&holder, &cluster, reply_of(voter, &ask, true));
    CU_ASSERT(!lease_valid(&holder, &cluster, 11 * SECOND));
}

static void the_holder_stops_in_time(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, 10 * SECOND);
    int64_t end_us = 10 * SECOND + 5 * SECOND - 5 * SECOND / LEASE_DRIFT;
    CU_ASSERT(lease_kill_at_us(&holder) == end_us - SECOND);
    CU_ASSERT(lease_give_up_at_us(&holder) < lease_kill_at_us(&holder));
    CU_ASSERT(lease_due_us(&holder, &cluster) + SECOND < lease_give_up_at_us(&holder));
    CU_ASSERT(holder.held_length_us == 5 * SECOND);
}

/* Renewals show that the primary is alive. One lost message must not cost a fifth of the lease. */
static void renewals_come_often_enough(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, 10 * SECOND);
    CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 10 * SECOND + SECOND / 2); /* four times a failure_timeout */
    cluster.policy.failure_timeout_ms = 60000;
    CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 11 * SECOND); /* five times a lease */
    lease_renew(&holder, &cluster, A, 1, true, 11 * SECOND, &ask);
    CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 11 * SECOND + SECOND / 4); /* no voter has answered yet */
    take_reply(&holder, &cluster, reply_of(A, &ask, true));
    take_reply(&holder, &cluster, reply_of(B, &ask, true));
    CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 11 * SECOND + SECOND / 4);
    take_reply(&holder, &cluster, reply_of(C, &ask, true));
    CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 12 * SECOND);
    lease_drop(&holder); /* a promotion waits for the first lease of a token: sooner still, but not for ever */
    for (int64_t soon_ms = 20; soon_ms <= 80; soon_ms *= 2) {
        lease_renew(&holder, &cluster, A, 1, true, 20 * SECOND, &ask);
        CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 20 * SECOND + soon_ms * 1000);
    }
    lease_renew(&holder, &cluster, A, 1, true, 20 * SECOND, &ask);
    CU_ASSERT_EQUAL(lease_due_us(&holder, &cluster), 20 * SECOND + SECOND / 4);
}

/* A lease was granted by the settings of its renewal. New settings neither extend it nor end it early. */
static void settings_count_from_the_next_renewal(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, 10 * SECOND);
    int64_t kill_at_us = lease_kill_at_us(&holder);
    int64_t give_up_us = lease_give_up_at_us(&holder);
    CU_ASSERT(give_up_us > 12 * SECOND && lease_due_us(&holder, &cluster) > 10 * SECOND);
    cluster.policy.lease_ttl_ms = cluster.lease_max_ms = 60000;
    CU_ASSERT(lease_due_us(&holder, &cluster) == 0);
    cluster.policy.guard_kill_time_ms = 9000;
    CU_ASSERT(lease_kill_at_us(&holder) == kill_at_us && lease_give_up_at_us(&holder) == give_up_us);
    granted_by_all(&holder, &cluster, 11 * SECOND);
    CU_ASSERT(lease_due_us(&holder, &cluster) > 11 * SECOND);
    CU_ASSERT(lease_kill_at_us(&holder) == holder.end_us - 9 * SECOND && holder.end_us > 60 * SECOND);
}

/* A renewal by a shorter lease does not shorten what holds. */
static void a_lease_only_grows(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };

    agreed_four(&cluster, 1);
    granted_by_all(&holder, &cluster, 10 * SECOND);
    cluster.policy.lease_ttl_ms = 2000;
    granted_by_all(&holder, &cluster, 11 * SECOND);
    CU_ASSERT(holder.end_us == 10 * SECOND + 5 * SECOND - 5 * SECOND / LEASE_DRIFT);
    CU_ASSERT(holder.held_length_us == 2 * SECOND); /* but it is known by what it renewed last (R12) */
}

static const struct unit_test tests[] = {
    { "a voter grants by its applied state", a_voter_grants_by_its_applied_state },
    { "grants in advance serve only the winner", grants_in_advance_serve_only_the_winner },
    { "a switchover leaves the lease as it is", a_switchover_leaves_the_lease },
    { "no grant is longer than lease_max", no_grant_is_longer_than_lease_max },
    { "a voter remembers its longest grant", a_voter_remembers_its_longest_grant },
    { "a restarted voter assumes the longest lease", a_restarted_voter_assumes_the_longest },
    { "a lease needs a majority in one renewal", a_lease_needs_a_majority_in_one_renewal },
    { "voters that are far away count", voters_far_away_count },
    { "a lease outlasts a congested link", a_lease_outlasts_a_congested_link },
    { "a newer token ends the lease at once", a_newer_token_ends_the_lease_at_once },
    { "a new token begins from nothing", a_new_token_begins_from_nothing },
    { "a short renewal does not settle the voters", a_short_renewal_does_not_settle_the_voters },
    { "a longer lease follows the open renewal", a_longer_lease_follows_the_open_renewal },
    { "a change of the voters begins a new renewal", a_change_of_voters_begins_a_new_renewal },
    { "the holder stops in time", the_holder_stops_in_time },
    { "a lease only grows", a_lease_only_grows },
    { "renewals come often enough", renewals_come_often_enough },
    { "settings that change count from the next renewal", settings_count_from_the_next_renewal },
};
const struct unit_suite suite_lease = UNIT_SUITE("lease", tests);
