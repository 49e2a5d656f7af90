/*
 * test_lease_clocks.c - the rules of the lease hold together, in a small model of a cluster.
 *
 * Its voters have clocks of different rates, lose messages or get them late, restart, and apply the log at any time.
 * Once a majority has applied the fence and reported that its grants are over, the holder's lease must have ended.
 */
#include "agreed_steps.h"
#include "core/lease/lease.h"
#include "seeded.h"

#define SECOND 1000000LL
#define VOTERS 5
#define MAILS 64

struct mail {
    int64_t due_us; /* true time; 0: none */
    bool is_reply;
    int to;
    struct lease_ask ask;
    struct lease_reply reply;
};

struct host {
    double rate;       /* of its clock */
    int64_t offset_us; /* of its clock */
    bool hello;        /* has applied its own HELLO */
    bool fenced;       /* has applied the FENCE */
    bool follows;      /* its HELLO comes behind the FENCE in the log */
    struct lease_voter voter;
};

struct world {
    struct rand chance;
    struct cluster cluster, after; /* before and after the FENCE */
    bool committed;                /* the FENCE */
    struct host hosts[VOTERS];     /* host 0 is the holder's */
    struct lease_holder holder;
    uint64_t start_no;
    int64_t end_us; /* latest end that the holder, at any of its starts, or its guard has used: host 0's clock */
    struct mail mails[MAILS];
    int64_t now_us;
};

static int64_t clock_of(const struct world *world, const struct host *host)
{
    return host->offset_us + (int64_t)(host->rate * (double)world->now_us);
}

static const struct cluster *state_of(const struct world *world, const struct host *host)
{
    return host->fenced ? &world->after : &world->cluster;
}

static void post_mail(struct world *world, struct mail mail)
{
    for (size_t i = 0; i < MAILS; i++) {
        if (world->mails[i].due_us != 0)
            continue;
        mail.due_us = world->now_us + 1 + (int64_t)rand_below(&world->chance, 50000);
        if (rand_below(&world->chance, 6) == 0)
            mail.due_us += (int64_t)rand_below(&world->chance, 7) * SECOND;
        if (rand_below(&world->chance, 8) != 0) /* else it is lost */
            world->mails[i] = mail;
        return;
    }
}

static void deliver_mail(struct world *world, struct mail *mail)
{
    struct host *host = &world->hosts[mail->to];

    mail->due_us = 0;
    if (mail->is_reply) {
        lease_take(&world->holder, state_of(world, host), world->start_no, &mail->reply);
        if (world->holder.end_us > world->end_us)
            world->end_us = world->holder.end_us;
        return;
    }
    struct mail answer = { .is_reply = true };
    answer.reply = lease_voter_answer(&host->voter, state_of(world, host), world->cluster.members[mail->to].node_id,
                                      host->hello, &mail->ask, clock_of(world, host));
    post_mail(world, answer);
}

static void begin_round(struct world *world)
{
    struct lease_ask ask;

    if (world->hosts[0].fenced || !world->hosts[0].hello)
        return;
    world->cluster.policy.lease_ttl_ms = rand_below(&world->chance, 2) ? 5000 : 2000; /* lease_max stays at 5000 */
    lease_renew(&world->holder, &world->cluster, A, world->start_no, true, clock_of(world, &world->hosts[0]), &ask);
    for (int to = 0; to < VOTERS; to++)
        post_mail(world, (struct mail){ .to = to, .ask = ask });
}

/* The daemon restarts. It has forgotten its grants and, until its HELLO is applied, the log. */
static void restart_daemon(struct world *world, struct host *host)
{
    lease_voter_init(&host->voter, clock_of(world, host));
    host->hello = host->fenced = false;
    host->follows = world->committed;
    if (host == &world->hosts[0]) {
        world->start_no++;
        world->holder = (struct lease_holder){ 0 };
    }
}

static void something_happens(struct world *world)
{
    struct host *host = &world->hosts[rand_below(&world->chance, VOTERS)];
    uint64_t what = rand_below(&world->chance, 400);

    if (what == 0)
        restart_daemon(world, host);
    else if (what == 1)
        world->committed = true;
    else if (what < 12 && world->committed)
        host->fenced = true;
    else if (what < 40 && !host->hello) {
        host->hello = true;
        host->fenced = host->fenced || host->follows;
    } else if (what < 140)
        begin_round(world);
}

/* A majority has applied the fence, and each says of itself that its grants are over. */
static bool majority_reports_end(const struct world *world)
{
    uint32_t count = 0;

    for (int i = 0; i < VOTERS; i++)
        count += world->hosts[i].hello && world->hosts[i].fenced &&
                 clock_of(world, &world->hosts[i]) >= lease_voter_over_at(&world->hosts[i].voter, &world->after);
    return count >= cluster_majority(&world->after);
}

/*
 * Runs until a majority reports the end. Returns by how long the holder's lease outlived that. The clocks differ by one
 * in `drift`.
 */
static int64_t outlived_us(uint64_t seed, double drift)
{
    static struct world world;

    memset(&world, 0, sizeof world);
    rand_seed(&world.chance, seed);
    agreed_four(&world.cluster, 1);
    agreed_grow(&world.cluster, D);
    world.after = world.cluster;
    agreed_do_fence(&world.after);
    for (int i = 0; i < VOTERS; i++) {
        world.hosts[i].rate = 1.0 + ((double)rand_below(&world.chance, 3) - 1.0) / 2.0 / drift;
        world.hosts[i].offset_us = (int64_t)rand_below(&world.chance, 1000) * SECOND + SECOND;
        world.hosts[i].hello = true;
        lease_voter_init(&world.hosts[i].voter, clock_of(&world, &world.hosts[i]) - 100 * SECOND);
    }
    for (int i = 0; i < 20000; i++) {
        world.now_us += (int64_t)rand_below(&world.chance, 40000);
        for (size_t j = 0; j < MAILS; j++)
            if (world.mails[j].due_us != 0 && world.mails[j].due_us <= world.now_us)
                deliver_mail(&world, &world.mails[j]);
        something_happens(&world);
        if (majority_reports_end(&world))
            return world.end_us == 0 ? INT64_MIN : world.end_us - clock_of(&world, &world.hosts[0]);
    }
    return INT64_MIN;
}

static void no_lease_outlives_its_majority(void)
{
    int held = 0, close_calls = 0;

    for (uint64_t seed = 1; seed <= 2500; seed++) {
        int64_t us = outlived_us(seed, LEASE_DRIFT * 1.02);
        CU_ASSERT_FATAL(us <= 0);
        held += us != INT64_MIN;
        close_calls += us > -SECOND;
    }
    CU_ASSERT(held > 2000 && close_calls > 20);
}

/* The control for the test above: if clocks differ by more than the allowance, a lease does outlive its end. */
static void clocks_beyond_the_allowance_break_it(void)
{
    int outlived = 0;

    for (uint64_t seed = 1; seed <= 2500; seed++)
        outlived += outlived_us(seed, LEASE_DRIFT / 8.0) > 0;
    CU_ASSERT(outlived > 0);
}

static const struct unit_test tests[] = {
    { "no lease outlives its end by a majority's reports", no_lease_outlives_its_majority },
    { "clocks beyond the allowance would break that", clocks_beyond_the_allowance_break_it },
};
const struct unit_suite suite_lease_clocks = UNIT_SUITE("lease_clocks", tests);
