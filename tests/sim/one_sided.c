/*
 * one_sided.c - runs with a lasting fault that only some members see, or that has a look-alike. See lasting.h.
 *
 * Commits may be slow in these runs, so only status is judged. It must name a member that loses packets on all its
 * links, and the operator runs the switchover or the restart that it offers.
 */
#include "core/operate/conditions.h"
#include "member/sight.h"
#include "remedies.h"
#include "view/overview.h"
#include "world.h"

#define STEP_US (500 * MS)
#define NAMED_US (45 * SEC) /* from then on, every status must name a lossy member */
#define WATCH_US (60 * SEC)
#define HELPS_US (60 * SEC)
#define STEADY_US (8 * SEC)
#define STALL_US (12 * SEC)
#define GAP_US SEC
#define SWITCHOVER_MS 60000

#define ONE_SIDED_FAULTS(X)                                                                                            \
    X(LOSES_SENT)                                                                                                      \
    X(LOSES_RECEIVED)                                                                                                  \
    X(LOSES_BOTH)                                                                                                      \
    X(LOSES_FEW)                                                                                                       \
    X(ONE_LINK_LOSES)                                                                                                  \
    X(ALL_LINKS_LOSE)                                                                                                  \
    X(ONE_WAY_CUT)                                                                                                     \
    X(RECEIVER_STOPPED)                                                                                                \
    X(WAL_STALLS)

#define AS_VALUE(name) ONE_SIDED_##name,
#define AS_TEXT(name) #name,
enum one_sided_fault { ONE_SIDED_FAULTS(AS_VALUE) };

struct one_sided_run {
    struct world *world;
    struct host *victim;
    int64_t now_us, gap_at_us;
    int64_t wrong_since_us[HOSTS_MAX];
};

static void one_sided_lose(struct host *victim, enum one_sided_fault fault)
{
    struct world *world = victim->world;
    const uint32_t one =
        (victim->index + (uint32_t)world_chance(world, 1, world->profile.hosts - 1)) % world->profile.hosts;
    const uint32_t permille = fault == ONE_SIDED_LOSES_FEW ? 5 : (uint32_t)world_chance(world, 200, 350);

    victim->lasting.loses_packets = fault <= ONE_SIDED_LOSES_BOTH;
    for (uint32_t from = 0; from < world->profile.hosts; from++) {
        for (uint32_t to = 0; to < world->profile.hosts; to++) {
            const bool sends = from == victim->index && fault != ONE_SIDED_LOSES_RECEIVED;
            const bool receives = to == victim->index && fault != ONE_SIDED_LOSES_SENT;
            if (fault == ONE_SIDED_ONE_LINK_LOSES ? sends && to == one
                                                  : sends || receives || fault == ONE_SIDED_ALL_LINKS_LOSE)
                world->hosts[from].lasting.lost_permille[to] = permille;
        }
    }
}

/* One kind of traffic or all of it, in one direction, with one other host or with all. */
static void one_sided_cut(const struct host *victim)
{
    struct world *world = victim->world;
    const int64_t only = world_chance(world, 0, world->profile.hosts - 1);
    const int64_t kind = world_chance(world, 0, TRAFFIC_COUNT);
    const bool inbound = world_permille(world, 500);

    for (uint32_t i = 1; i < world->profile.hosts; i++) {
        const uint32_t other = (victim->index + i) % world->profile.hosts;
        for (uint32_t traffic = 0; traffic < TRAFFIC_COUNT && (only == 0 || only == i); traffic++)
            if (kind == TRAFFIC_COUNT || kind == traffic)
                world->cut_until_us[inbound ? other : victim->index][inbound ? victim->index : other][traffic] =
                    FOR_GOOD_US;
    }
}

/* The last two faults are those of a standby. They look alike, but only the first one needs a restart. */
static enum one_sided_fault one_sided_draw(const struct host *victim)
{
    struct world *world = victim->world;

    if (victim->server.state == SERVER_STANDBY && world_permille(world, 500))
        return world_permille(world, 500) ? ONE_SIDED_RECEIVER_STOPPED : ONE_SIDED_WAL_STALLS;
    if (world_permille(world, 300))
        return ONE_SIDED_ONE_WAY_CUT;
    return (enum one_sided_fault)rand_below(&world->rand, ONE_SIDED_ONE_WAY_CUT);
}

static void one_sided_strike(struct host *victim)
{
    static const char *const names[] = { ONE_SIDED_FAULTS(AS_TEXT) };
    const enum one_sided_fault fault = one_sided_draw(victim);

    world_trace(victim, "fault for good: %s", names[fault]);
    check_disturbed(victim->world);
    if (fault == ONE_SIDED_RECEIVER_STOPPED)
        victim->lasting.stopped_run = victim->server.run;
    else if (fault == ONE_SIDED_WAL_STALLS)
        victim->lasting.small_only = 1U << victim->world->check.last_ack_host;
    else if (fault == ONE_SIDED_ONE_WAY_CUT)
        one_sided_cut(victim);
    else
        one_sided_lose(victim, fault);
}

/* Returns the text of the victim's problem with this name, or NULL. */
static const char *one_sided_find(const struct overview *overview, const struct host *victim, enum problem_name name)
{
    for (uint32_t i = 0; overview && i < overview->member_count; i++) {
        const struct notes *notes = &overview->members[i].problems;
        for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text))
            if (notes_head(text).name == name && notes_head(text).node_id == victim->node_id)
                return text;
    }
    return NULL;
}

static void one_sided_step(struct one_sided_run *run, bool must_name)
{
    struct world *world = run->world;

    run->now_us += STEP_US;
    while (world_next(world, run->now_us))
        continue;
    if (run->now_us - world->check.last_ack_us > GAP_US)
        run->gap_at_us = run->now_us;
    for (uint32_t i = 0; i < world->profile.hosts && !world->check.failed; i++) {
        const struct overview *overview = advice_ask_status(&world->hosts[i]);
        if (!overview)
            continue;
        if (must_name && !one_sided_find(overview, run->victim, PROBLEM_PACKET_LOSS))
            check_fail(world, "CAUSE", "status on n%u does not say that %s loses packets", i + 1, run->victim->name);
        remedies_judge(&world->hosts[i], overview, run->victim, run->now_us - run->gap_at_us > STEADY_US,
                       &run->wrong_since_us[i]);
    }
}

/* Does what one turn of the request does: it begins the switchover if all conditions are met. */
static void one_sided_switch_over(struct host *asked, const struct host *victim)
{
    const char *text = one_sided_find(advice_ask_status(asked), victim, PROBLEM_PRIMARY_LOSES_PACKETS);
    const struct member *to = text ? cluster_member_by_name(&asked->manager.cluster, notes_advice(text).host) : NULL;
    struct host *host = to ? world_host(asked->world, to->node_id) : NULL;
    struct conditions conditions;

    if (!host || !advice_ask_status(host) || host->manager.cluster.primary.node_id != victim->node_id)
        return;
    const struct sight sight = manager_sight(&host->manager, clock_of(host));
    conditions_check(&sight, cluster_member(sight.applied, host->node_id), false, &conditions);
    struct command command = { .kind = COMMAND_SWITCHOVER,
                               .switchover =
                                   conditions_make_command(host->node_id, sight.applied->token, SWITCHOVER_MS) };
    if (conditions.failed != 0 || !operator_submit(host, &command))
        return;
    world_trace(host, "operator: has followed the advice to switch over");
    /* A run of losses stalls the stream until its timeout, just when it should carry the last WAL. */
    if (world_permille(host->world, 500))
        host->world->cut_until_us[victim->index][host->index][TRAFFIC_WAL] = host->world->now_us + STALL_US;
}

static bool one_sided_needs_command(const struct host *victim)
{
    return lasting_receiver_is_stopped(victim) ||
           (victim->lasting.loses_packets && victim->world->check.last_ack_host == victim->index);
}

void one_sided_run(struct host *victim)
{
    struct world *world = victim->world;
    struct one_sided_run run = { .world = world, .victim = victim, .now_us = world->now_us };
    const int64_t begun_us = world->now_us;

    one_sided_strike(victim);
    while (run.now_us < begun_us + WATCH_US && !world->check.failed)
        one_sided_step(&run, victim->lasting.loses_packets && run.now_us > begun_us + NAMED_US);
    while (one_sided_needs_command(victim) && !world->check.failed) {
        struct host *asked = &world->hosts[rand_below(&world->rand, world->profile.hosts)];
        if (victim->lasting.loses_packets)
            one_sided_switch_over(asked, victim);
        else
            (void)advice_follow(asked);
        one_sided_step(&run, false);
        if (run.now_us > begun_us + WATCH_US + HELPS_US)
            check_fail(world, "REMEDY", "status offers no command that ends the fault of %s", victim->name);
    }
}
