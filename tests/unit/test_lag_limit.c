/*
 * test_lag_limit.c - a majority never knows a lower position of the primary than it reported at its last renewal. G4;
 * the argument stands in core/assess/lag_limit.h.
 *
 * First the rules one by one, then a small world: a holder that writes and renews, and voters that miss renewals,
 * restart, and apply the fence at any time. Any majority that reports later either knows enough or says that it does
 * not.
 */
#include "agreed_steps.h"
#include "core/assess/lag_limit.h"
#include "core/lease/lease.h"
#include "seeded.h"

#define SECOND 1000000LL

static struct lease_ask round_of(const struct cluster *cluster, uint64_t start_no, uint64_t round, uint64_t lsn)
{
    return (struct lease_ask){ .token = cluster->primary.token,
                               .node_id = cluster->primary.node_id,
                               .start_no = start_no,
                               .round = round,
                               .lsn = { lsn } };
}

static void the_newest_renewal_counts(void)
{
    struct cluster cluster;
    struct reported_lsn word = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    lag_limit_applied(&word, &cluster, false);
    ask = round_of(&cluster, 1, 7, 700);
    lag_limit_granted(&word, &ask);
    ask = round_of(&cluster, 1, 6, 600); /* overtaken on the way */
    lag_limit_granted(&word, &ask);
    CU_ASSERT(word.known && word.lsn.at == 700);
    ask = round_of(&cluster, 2, 1, 0); /* its daemon was restarted, and its server is down: nothing new */
    lag_limit_granted(&word, &ask);
    CU_ASSERT(word.known && word.lsn.at == 700);
    ask = round_of(&cluster, 2, 2, LAG_BLIND);
    lag_limit_granted(&word, &ask);
    CU_ASSERT(word.lsn.at == LAG_BLIND);
    ask = round_of(&cluster, 2, 3, 800);
    lag_limit_granted(&word, &ask);
    CU_ASSERT(word.lsn.at == 800);
    ask.token.no++;
    ask.round++;
    ask.lsn.at = 900;
    lag_limit_granted(&word, &ask);
    CU_ASSERT(word.lsn.at == 800);
}

static void a_restarted_voter_does_not_know(void)
{
    struct cluster cluster;
    struct reported_lsn word = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    lag_limit_applied(&word, &cluster, false);
    CU_ASSERT(!word.known);
    lag_limit_applied(&word, &cluster, true);
    CU_ASSERT(!word.known);
    ask = round_of(&cluster, 1, 1, 0);
    lag_limit_granted(&word, &ask);
    CU_ASSERT(!word.known);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    /* The token is newer than its HELLO, so the daemon granted nothing under it before its restart. */
    lag_limit_applied(&word, &cluster, true);
    CU_ASSERT(word.known && word.lsn.at == 0 && token_is(word.token, cluster.token));
}

static void a_new_voter_knows_until_the_voters_change(void)
{
    struct cluster cluster;
    struct reported_lsn word = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 1);
    lag_limit_applied(&word, &cluster, false);
    lag_limit_voted(&word, &cluster);
    CU_ASSERT(word.known && word.lsn.at == 0);
    cluster.version++; /* any other change */
    lag_limit_applied(&word, &cluster, true);
    CU_ASSERT(word.known);
    cluster.config_version = cluster.version;
    lag_limit_applied(&word, &cluster, true);
    CU_ASSERT(!word.known);
    lag_limit_voted(&word, &cluster);
    ask = round_of(&cluster, 1, 7, 700);
    lag_limit_granted(&word, &ask);
    cluster.config_version = ++cluster.version;
    lag_limit_applied(&word, &cluster, true);
    CU_ASSERT(word.known && word.lsn.at == 700);
}

/* Every voter's report under the fence. */
static void all_report(const struct cluster *cluster, struct report reports[MEMBERS_MAX],
                       const struct report *peers[MEMBERS_MAX], uint64_t lsn)
{
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        reports[i] = (struct report){
            .raft_id = cluster->members[i].raft_id,
            .token = cluster->token,
            .reported_lsn = { cluster->primary.token, true, 1, 5 + i, { lsn + i }, 0 },
        };
        peers[i] = &reports[i];
    }
}

static void a_majority_under_the_fence_knows(void)
{
    struct cluster cluster;
    struct report reports[MEMBERS_MAX];
    const struct report *peers[MEMBERS_MAX] = { 0 };
    struct lsn lsn = { 0 };

    agreed_four(&cluster, 1);
    all_report(&cluster, reports, peers, 100);
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn)); /* without a fence the primary may renew at any moment */
    agreed_do_fence(&cluster);
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn)); /* reports of before the fence */
    all_report(&cluster, reports, peers, 100);
    CU_ASSERT(lag_limit_known(&cluster, peers, &lsn) && lsn.at == 103);
    peers[3] = NULL;
    CU_ASSERT(lag_limit_known(&cluster, peers, &lsn) && lsn.at == 102);
    reports[2].reported_lsn.known = false;
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn)); /* two of four */
    all_report(&cluster, reports, peers, 100);
    reports[3].reported_lsn.lsn.at = LAG_BLIND;
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn));
    reports[3].reported_lsn.round = 1; /* and a higher position was reported since */
    CU_ASSERT(lag_limit_known(&cluster, peers, &lsn) && lsn.at == 102);
    peers[0] = NULL;
    CU_ASSERT(lag_limit_known(&cluster, peers, &lsn)); /* any three of four */
    reports[1].raft_id++;
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn)); /* from before the readmission under another raft id */
    reports[1].raft_id--;
    cluster.members[1].voter = false;
    CU_ASSERT(lag_limit_known(&cluster, peers, &lsn)); /* two of the three voters */
    cluster.members[2].voter = false;
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn)); /* one of two: a member that is not a voter grants nothing */
    cluster.members[1].voter = cluster.members[2].voter = true;
    peers[0] = &reports[0];
    for (uint32_t i = 0; i < cluster.member_count; i++)
        reports[i].reported_lsn = (struct reported_lsn){ .token = cluster.primary.token, .known = true };
    CU_ASSERT(!lag_limit_known(&cluster, peers, &lsn)); /* it never reported a position, and was not elected */
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    agreed_do_fence(&cluster);
    all_report(&cluster, reports, peers, 0);
    for (uint32_t i = 0; i < cluster.member_count; i++)
        reports[i].reported_lsn = (struct reported_lsn){ .token = cluster.primary.token, .known = true };
    CU_ASSERT(lag_limit_known(&cluster, peers, &lsn) && lsn.at == 0); /* it had not promoted */
}

static void the_holder_reports_its_position(void)
{
    struct cluster cluster;
    struct lag_holder holder = { 0 };
    struct pg_status pg = { .state = PG_STANDBY, .timeline = { 2 }, .end = { 500 }, .at_us = SECOND };

    agreed_four(&cluster, 1);
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, SECOND).at == 0); /* not promoted */
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND + 1).at ==
              LAG_BLIND); /* it may have promoted unseen */
    pg.state = PG_PRIMARY;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, SECOND).at == 0); /* on another timeline than the log gave out */
    pg.timeline = cluster.primary.timeline;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, SECOND).at == 500);
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND).at == 500);
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND + 1).at ==
              LAG_BLIND); /* two failure_timeouts unseen */
    pg.end.at = 450;      /* a position that was seen once has been written */
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND).at == 500);
    pg.state = PG_ORPHANS; /* the remaining processes may write */
    pg.at_us = 5 * SECOND + 1;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND + 1).at == LAG_BLIND);
    pg.state = PG_STOPPED; /* crashed: the control file's position is a lower bound */
    pg.was_primary = true;
    pg.end.at = 400;
    pg.at_us = 5 * SECOND;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND).at == 500);
    pg.at_us = 9 * SECOND; /* it is still stopped */
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 9 * SECOND).at == 500);
    pg.clean = true;
    pg.end.at = 600;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 9 * SECOND).at == 600);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 9 * SECOND).at == 0);
}

/* The daemon was delayed, and meanwhile the guard stopped the server. The last WAL was never seen. */
static void a_stop_does_not_show_unseen_wal(void)
{
    struct cluster cluster;
    struct lag_holder holder = { 0 };
    struct pg_status pg = { .state = PG_PRIMARY, .end = { 500 }, .at_us = SECOND };

    agreed_four(&cluster, 1);
    pg.timeline = cluster.primary.timeline;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, SECOND).at == 500);
    pg.state = PG_STOPPED;
    pg.was_primary = true;
    pg.at_us = 5 * SECOND + 1; /* two failure_timeouts and more */
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 5 * SECOND + 1).at == LAG_BLIND);
    pg.at_us = 6 * SECOND;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 6 * SECOND).at == LAG_BLIND);
    pg.state = PG_PRIMARY; /* started in place */
    pg.end.at = 700;
    pg.at_us = 7 * SECOND;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 7 * SECOND).at == 700);
}

/* Before its restart the daemon may have seen less WAL than there is now. */
static void a_restarted_holder_is_blind_until_it_sees(void)
{
    struct cluster cluster;
    struct lag_holder holder = { 0 };
    struct pg_status pg = { .state = PG_PRIMARY, .at_us = 100 * SECOND }; /* it takes no new connections */

    agreed_four(&cluster, 1);
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 100 * SECOND).at == LAG_BLIND);
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, SECOND).at == LAG_BLIND); /* the host has just started, too */
    pg.timeline = cluster.primary.timeline;
    pg.end.at = 500;
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 100 * SECOND).at == 500);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 100 * SECOND).at ==
              LAG_BLIND); /* promoted, and that not reported yet */
    holder = (struct lag_holder){ 0 };
    pg = (struct pg_status){ .state = PG_STARTING };
    CU_ASSERT(lag_limit_report(&holder, &cluster, &pg, 100 * SECOND).at ==
              0); /* it cannot have written under this token */
}

/* --- a small world ------------------------------------------------------------------------------------------------ */

#define VOTERS 5

struct world {
    struct rand chance;
    struct cluster before, after;
    struct reported_lsn words[VOTERS];
    bool fenced[VOTERS], hello[VOTERS];
    struct lease_holder lease;
    uint64_t start_no, lsn, renewed_lsn;
    uint64_t round, sent_lsn; /* of the open renewal: the lease counts from its first message */
};

static void renew_lease(struct world *world)
{
    struct lease_ask ask;

    lease_renew(&world->lease, &world->before, A, world->start_no, rand_below(&world->chance, 2), SECOND, &ask);
    ask.lsn.at = world->lsn;
    if (ask.round != world->round)
        world->sent_lsn = world->lsn;
    world->round = ask.round;
    for (int i = 0; i < VOTERS; i++) {
        if (world->fenced[i] || !world->hello[i] || rand_below(&world->chance, 3) == 0)
            continue;
        lag_limit_granted(&world->words[i], &ask);
        struct lease_reply reply = {
            .node_id = world->before.members[i].node_id, .start_no = ask.start_no, .round = ask.round, .granted = true
        };
        int64_t end_us = world->lease.held_length_us;
        world->lease.held_length_us = 0;
        lease_take(&world->lease, &world->before, world->start_no, &reply);
        if (world->lease.held_length_us != 0)
            world->renewed_lsn = world->sent_lsn;
        else
            world->lease.held_length_us = end_us;
    }
}

static void restart_voter(struct world *world, int voter)
{
    world->words[voter] = (struct reported_lsn){ 0 };
    lag_limit_applied(&world->words[voter], &world->before, false);
    world->hello[voter] = false;
    if (voter == 0) {
        world->start_no++;
        world->round = 0;
        world->lease = (struct lease_holder){ 0 };
    }
}

static void take_step(struct world *world, bool may_fence)
{
    int voter = (int)rand_below(&world->chance, VOTERS);
    uint64_t what = rand_below(&world->chance, 20);

    world->lsn += rand_below(&world->chance, 100);
    if (what < 1)
        restart_voter(world, voter);
    else if (what < 6)
        world->hello[voter] = true;
    else if (what < 9 && may_fence && world->hello[voter])
        world->fenced[voter] = true;
    else
        renew_lease(world);
}

/* Asks some of the voters that have applied the fence. */
static bool too_little(struct world *world, bool *ret_known)
{
    struct report reports[VOTERS];
    const struct report *peers[MEMBERS_MAX] = { 0 };
    struct lsn lsn = { 0 };

    for (int i = 0; i < VOTERS; i++) {
        reports[i] = (struct report){ .raft_id = world->after.members[i].raft_id,
                                      .token = world->fenced[i] ? world->after.token : world->before.token,
                                      .reported_lsn = world->words[i] };
        peers[i] = rand_below(&world->chance, 4) ? &reports[i] : NULL;
    }
    *ret_known = lag_limit_known(&world->after, peers, &lsn);
    return *ret_known && lsn.at < world->renewed_lsn;
}

static void a_majority_never_knows_too_little(void)
{
    static struct world world;
    uint32_t known_count = 0, wrong = 0;

    for (uint64_t seed = 1; seed <= 4000; seed++) {
        memset(&world, 0, sizeof world);
        rand_seed(&world.chance, seed);
        agreed_four(&world.before, 1);
        agreed_grow(&world.before, D);
        world.after = world.before;
        agreed_do_fence(&world.after);
        world.start_no = 1;
        for (int i = 0; i < VOTERS; i++) {
            world.hello[i] = true;
            lag_limit_applied(&world.words[i], &world.before, true);
        }
        for (int i = 0; i < 60; i++) {
            bool known;
            take_step(&world, i > 20);
            wrong += too_little(&world, &known);
            known_count += known;
        }
    }
    CU_ASSERT(wrong == 0 && known_count > 1000);
}

static void only_a_renewal_with_a_position_settles_the_voters(void)
{
    struct cluster cluster;
    struct lease_holder holder = { 0 };
    struct lease_ask ask;

    agreed_four(&cluster, 0);
    cluster.policy.durability = DURABILITY_ASYNC;
    for (uint64_t position = 0; position <= 1; position++) {
        lease_renew(&holder, &cluster, A, 1, true, 1, &ask);
        lease_add_position(&holder, (struct lsn){ position }, &ask);
        struct lease_reply reply = { .token = ask.token, .start_no = 1, .round = ask.round, .granted = true };
        for (reply.node_id = A; reply.node_id <= C; reply.node_id++)
            lease_take(&holder, &cluster, 1, &reply);
        CU_ASSERT(lease_valid(&holder, &cluster, 2));
        CU_ASSERT_EQUAL(holder.held_config == cluster.config_version, position != 0);
    }
}

static const struct unit_test tests[] = {
    { "the newest lease renewal counts", the_newest_renewal_counts },
    { "a restarted voter does not know", a_restarted_voter_does_not_know },
    { "a new voter knows until the voters change", a_new_voter_knows_until_the_voters_change },
    { "a majority under the fence knows", a_majority_under_the_fence_knows },
    { "the holder reports its position, or that it is unknown", the_holder_reports_its_position },
    { "a stop does not show WAL written since the last status query", a_stop_does_not_show_unseen_wal },
    { "a restarted holder is blind until it sees its server", a_restarted_holder_is_blind_until_it_sees },
    { "a majority never knows too little", a_majority_never_knows_too_little },
    { "only a renewal with a position settles the voters", only_a_renewal_with_a_position_settles_the_voters },
};
const struct unit_suite suite_lag_limit = UNIT_SUITE("lag_limit", tests);
