/* lasting.c - plays and judges a run with a fault that is never repaired. See lasting.h. The limits are the soak's. */
#include "core/settings/settings.h"
#include "remedies.h"
#include "view/overview.h"
#include "waits.h"
#include "world.h"

#define STEP_US (500 * MS)
#define LIMIT_US (90 * SEC)    /* from a fault until clients keep committing, including the operator's commands */
#define WATCH_US (35 * SEC)    /* the effect of a fault may come only after stall_timeout */
#define STEADY_US (8 * SEC)    /* so long clients must have kept committing, */
#define GAP_US (2 * SEC)       /* without a longer gap */
#define OPERATOR_US (25 * SEC) /* the operator acts after an outage of this length, */
#define COMMAND_US (5 * SEC)   /* and gives each command so much time */
#define PROMISE_US (20 * SEC)  /* so long status may promise writes in vain, */
#define DENIAL_US (10 * SEC)   /* or deny them wrongly */
#define HANG_US (15 * SEC)     /* of a disk that hangs now and then */
#define ANSWERS_US (100 * MS)
#define GRACE_MS 3600000 /* the default of fence_module_grace */

struct lasting_run {
    struct world *world;
    struct host *victim;
    bool on_links;
    int64_t now_us;
    int64_t commits_since_us;                             /* 0: clients do not commit now */
    int64_t promised_us[HOSTS_MAX], denied_us[HOSTS_MAX]; /* for how long each host's status has been wrong */
    struct shown_wait waits[HOSTS_MAX];
    bool has_one_fault;
    int64_t wrong_since_us[HOSTS_MAX]; /* see remedies_judge() */
};

void lasting_draw(struct world *world)
{
    static const uint32_t shapes[][2] = { { 3, 2 }, { 3, 2 }, { 3, 2 }, { 3, 3 }, { 4, 3 }, { 5, 3 }, { 5, 4 } };
    struct profile *profile = &world->profile;
    uint32_t durability = profile->policy.durability;

    if (!profile_has(world, FAMILY_LASTING, false))
        return;
    /* The sequences of adjacent seeds differ only by a shift, so runs with so few choices would often be equal. */
    rand_seed(&world->rand, rand_next(&world->rand) ^ world->seed);
    const uint32_t *shape = shapes[rand_below(&world->rand, ARRAY_LEN(shapes))];
    *profile = (struct profile){ .hosts = world->named->hosts ? world->named->hosts : shape[0],
                                 .data = world->named->data ? world->named->data : shape[1],
                                 .rejoin = REJOIN_REWIND,
                                 .snapshot_every = profile->snapshot_every,
                                 .module_permille = world_permille(world, 800) ? 1000 : 0,
                                 .module_grace_ms = GRACE_MS };
    settings_policy_init(&profile->policy);
    profile->policy.durability = durability;
    int64_t failover = world_chance(world, 1, 20);
    for (uint32_t i = 1; i < profile->data; i++) {
        profile->manual[i] = failover <= 5;
        profile->barred[i] = failover == 6;
    }
    world->heal_us = world->end_us = FOR_GOOD_US;
}

static void lasting_play(struct lasting_run *run, int64_t for_us)
{
    run->now_us += for_us;
    while (world_next(run->world, run->now_us))
        continue;
}

/* No change of a setting reaches a primary without a Raft leader, and other members print what it reports. */
static void lasting_judge_remedy(struct host *host, const struct overview *overview)
{
    const struct problems *problems = &host->manager.report.problems;

    for (uint32_t i = 0; i < problems->count && overview->cut_off_ms > DENIAL_US / MS; i++)
        if (problems->list[i].name == PROBLEM_COMMITS_WAIT)
            check_fail(host->world, "ADVICE", "%s has no Raft leader, and reports: %s", host->name,
                       problems->list[i].text);
}

/* Compares the first line of status on each host with the clients. */
static void lasting_judge_status(struct lasting_run *run)
{
    struct world *world = run->world;

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct overview *overview = advice_ask_status(&world->hosts[i]);
        enum writes writes = overview ? overview->writes : WRITES_UNKNOWN;
        bool commit = run->commits_since_us != 0;
        bool there =
            commit && overview && overview->cluster->primary.node_id == (int32_t)world->check.last_ack_host + 1;
        if (overview)
            lasting_judge_remedy(&world->hosts[i], overview);
        if (overview && run->has_one_fault)
            remedies_judge(&world->hosts[i], overview, run->victim,
                           commit && run->now_us - run->commits_since_us > STEADY_US, &run->wrong_since_us[i]);
        waits_judge(&run->waits[i], &world->hosts[i], overview && !commit);
        if (world->plant == PLANT_VAIN_PROMISE && overview)
            writes = WRITES_YES;
        run->promised_us[i] = writes == WRITES_YES && !there ? run->promised_us[i] + STEP_US : 0;
        run->denied_us[i] = writes == WRITES_NO && commit ? run->denied_us[i] + STEP_US : 0;
        if (run->promised_us[i] > PROMISE_US)
            check_fail(world, "TRUTH", "status on n%u keeps promising writes that no client gets", i + 1);
        if (run->denied_us[i] > DENIAL_US)
            check_fail(world, "TRUTH", "status on n%u keeps denying writes, while clients commit", i + 1);
    }
}

static void lasting_step(struct lasting_run *run)
{
    struct host *victim = run->victim;
    bool answers = victim->lasting.hangs_again && run->now_us % HANG_US < STEP_US;

    if (answers)
        victim->server.hung_until_us = 0;
    lasting_play(run, ANSWERS_US);
    if (answers)
        victim->server.hung_until_us = FOR_GOOD_US;
    lasting_play(run, STEP_US - ANSWERS_US);
    if (run->now_us - run->world->check.last_ack_us > GAP_US)
        run->commits_since_us = 0;
    else if (run->commits_since_us == 0)
        run->commits_since_us = run->now_us;
    lasting_judge_status(run);
}

/*
 * The operator runs only the command of the block "Waiting". Behind a broken link, status may not know whether the
 * cluster accepts writes, and refers to another node. The operator then asks at the other end of that link. If
 * status names the node on which to ask, the operator goes there.
 */
static bool lasting_follow_status(const struct lasting_run *run, struct host *host)
{
    const struct overview *overview = advice_ask_status(host);

    if (!overview)
        return false;
    if (strcmp(overview->waiting_advice.command, "rmctl status") == 0)
        host =
            world_host(run->world, cluster_member_by_name(overview->cluster, overview->waiting_advice.host)->node_id);
    if (overview->writes == WRITES_UNKNOWN && run->on_links && advice_ask_status(run->victim) &&
        advice_read_wait(run->victim, WAY_QUORUM))
        return true;
    return advice_ask_status(host) && (advice_read_wait(host, WAY_PROMOTE) || advice_read_wait(host, WAY_QUORUM));
}

/* Runs the command that status names on a healthy data node, if a documented rule leaves the outage to the operator. */
static bool lasting_operate(const struct lasting_run *run)
{
    struct world *world = run->world;
    const struct profile *profile = &world->profile;
    bool none_elected = (profile->manual[1] || profile->barred[1]) && (run->victim->index == 0 || run->on_links);
    bool none_confirms = world->check.reference.policy.durability == DURABILITY_STRICT && run->victim->data &&
                         (profile->data == 2 || run->on_links || run->victim->lasting.senders_hang);
    /* A primary whose daemon cannot see its server reports no position, so the lag limit cannot be checked (G4.2). */
    bool lag_unknown =
        profile->policy.durability == DURABILITY_ASYNC && run->victim->index == 0 &&
        (absence_waits_for_disk(run->victim) || server_mute(run->victim) || server_hangs(run->victim, HANG_WHOLLY));
    /* Confirms the loss that the operator's own promotion asks about. The stopped server shows no fault by then. */
    bool begun = world_awaits_nominee(world);

    if (world->plant == PLANT_NO_WAY_OUT || !(none_elected || none_confirms || lag_unknown || begun))
        return false;
    for (uint32_t i = 0; i < profile->data; i++)
        if (i != run->victim->index && lasting_follow_status(run, &world->hosts[i]))
            return true;
    return false;
}

/* Plays until clients keep committing. Returns false if they do not begin to within the limit. */
static bool lasting_await_commits(struct lasting_run *run, int64_t watch_us, bool attended)
{
    int64_t begun_us = run->now_us;
    int64_t operator_at_us = begun_us + OPERATOR_US;

    run->commits_since_us = 0;
    while (!run->world->check.failed) {
        lasting_step(run);
        bool commit = run->commits_since_us != 0;
        if (commit && run->world->check.last_ack_us >= run->commits_since_us + STEADY_US &&
            run->now_us >= begun_us + watch_us)
            return true;
        if (!commit && run->now_us > begun_us + LIMIT_US)
            return false;
        if (!commit && attended && run->now_us >= operator_at_us && lasting_operate(run))
            operator_at_us = run->now_us + COMMAND_US;
    }
    return false;
}

/* The primary in half of the draws. */
static struct host *lasting_choose_host(struct world *world)
{
    if (world_permille(world, 350))
        return &world->hosts[world->check.last_ack_host];
    return &world->hosts[rand_below(&world->rand, world->profile.hosts)];
}

/* If any member says "survivable", one more host is lost while the fault lasts. */
static void lasting_test_claim(struct lasting_run *run)
{
    struct world *world = run->world;

    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        const struct overview *overview = advice_ask_status(&world->hosts[i]);
        if (!overview || !overview->takes_part || !overview->survives_one_more)
            continue;
        struct host *lost = lasting_choose_host(world);
        run->has_one_fault = false;
        host_power_off(lost);
        if (!lasting_await_commits(run, 0, false))
            check_fail(world, "CLAIM", "n%u has said \"survivable\", and no commit returns since %s is lost", i + 1,
                       lost->name);
        return;
    }
}

static void lasting_play_fault(struct lasting_run *run)
{
    run->on_links = lasting_strike(run->victim);
    run->has_one_fault = true;
    if (lasting_await_commits(run, WATCH_US, true))
        lasting_test_claim(run);
    else
        check_fail(run->world, "OUTAGE", "the fault of %s lasts, and clients do not commit again", run->victim->name);
}

void lasting_run(struct world *world)
{
    struct lasting_run run = { .world = world };
    struct wal lost;

    while (!world->complete && !world->check.failed)
        lasting_play(&run, STEP_US);
    /* As if the founder's server had been restarted, which loads the fence module. */
    module_load(&world->hosts[0]);
    lasting_play(&run, world_chance(world, 2 * SEC, 8 * SEC));
    check_whole_claims(world);
    if (world->check.failed)
        return;
    run.now_us = world->now_us;
    run.victim = lasting_choose_host(world);
    if (world->named->is_one_sided)
        one_sided_run(run.victim);
    else
        lasting_play_fault(&run);
    if (!world->check.async && !wal_holds_all_acked(world, world->hosts[world->check.last_ack_host].server.wal, &lost))
        check_fail(world, "G3", "at the end the commit acknowledged at %" PRIu64 " is lost", lost.end);
}
