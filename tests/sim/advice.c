/*
 * advice.c - see advice.h. It also has the faults that last long enough for an operator to come.
 *
 * The draws of this file have a random source of their own.
 */
#include "advice.h"

#include "core/log/generation.h"
#include "core/operate/outage.h"
#include "core/settings/settings.h"
#include "member/sight.h"
#include "view/change.h"
#include "view/overview.h"
#include "world.h"

#define COMMANDS_MAX 16 /* in one run */
#define STALLED_US (300 * MS)
#define PROGRAM "rmctl "

void advice_draw(struct world *world)
{
    struct reader *advice = &world->advice;

    *advice = (struct reader){ .acts = false };
    rand_seed(&advice->rand, world->seed * 0x9e3779b97f4a7c15U + 11);
    /* The other operators break the rules on purpose. */
    if (world->story || world->anew.errs || world->misuse.acts || world->planned.quiet)
        return;
    advice->acts = profile_has(world, FAMILY_ADVICE, rand_below(&advice->rand, 4) != 0);
    advice->patience_us = rand_between(&advice->rand, 400 * MS, 3 * SEC);
    advice->fault_us = rand_between(&advice->rand, 2 * SEC, 8 * SEC);
}

/* -- reading status ----------------------------------------------------------------------------------------------- */

static bool advice_read_text(struct host *host, struct host *about, const char *text)
{
    for (const char *at = text ? strstr(text, PROGRAM) : NULL; at; at = strstr(at + 1, PROGRAM)) {
        const struct advised advised = { host, about, plant_advice(host->world, at + strlen(PROGRAM)) };
        /* A text may offer a choice. */
        bool passes_over = strstr(at + 1, PROGRAM) && !host->world->story && rand_below(&host->world->advice.rand, 2);
        if (!passes_over && advice_run(&advised))
            return true;
    }
    return false;
}

static bool advice_read_notes(struct host *host, struct host *about, const struct notes *notes)
{
    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text))
        if (advice_read_text(host, about, text))
            return true;
    return false;
}

const struct overview *advice_ask_status(struct host *host)
{
    static struct settings settings;
    static struct overview overview; /* large */

    if (!host->daemon_up || host_frozen(host) || host->world->now_us < host->paused_until_us)
        return NULL;
    host_turn(host); /* requests make their steps after a turn */
    if (!host->daemon_up)
        return NULL;
    settings.node_kind = host->data ? NODE_DATA : NODE_WITNESS;
    (void)text_copy(settings.join, sizeof settings.join, "others");
    const struct status_facts facts = { .settings = &settings,
                                        .manager = &host->manager,
                                        .member = !host->removed,
                                        .join_problem = "",
                                        .now_us = clock_of(host) };
    overview_make(&facts, &overview);
    return &overview;
}

void advice_check_held(struct host *host)
{
    const struct overview *overview = advice_ask_status(host);
    const char *kind = change_kind_name(host->manager.cluster.change.wish.kind);
    const struct member *maker = cluster_member(&host->manager.cluster, host->manager.cluster.change.maker);
    /* The rules refuse --commit for a copy that has failed. */
    const char *option = plant_advice(host->world, maker && maker->part.work == PART_FAILED ? "--to" : "--commit");
    char program[NAME_SIZE];
    char text[NOTE_SIZE];

    (void)snprintf(program, sizeof program, PROGRAM "%s", kind);
    if (overview && change_is_held(overview->cluster) &&
        (!strstr(overview_change_text(overview->cluster, text), program) || !strstr(text, option)))
        check_fail(host->world, "ADVICE", "the %s waits for the operator, and status on n%u does not name %s", kind,
                   host->index + 1, option);
}

bool advice_read_wait(struct host *host, enum wait_way way)
{
    static struct leader_plan plan; /* large */
    const struct sight sight = manager_sight(&host->manager, clock_of(host));
    char command[TEXT_SIZE];

    if (!host->manager.node.hello || host->removed)
        return false;
    manager_plan_as_leader(&host->manager, clock_of(host), &plan);
    const struct outage_wait outage = outage_find(&sight, &plan);
    struct host *chosen = outage.run_on ? world_host(host->world, outage.run_on->node_id) : host;
    wait_describe_command(outage.way, "", command, sizeof command);
    return outage.way == way && chosen && advice_ask_status(chosen) && chosen->manager.lead.raft.leader_id != 0 &&
           advice_read_text(chosen, chosen, command);
}

bool advice_follow(struct host *host)
{
    const struct overview *overview = advice_ask_status(host);

    if (!overview)
        return false;
    if (advice_read_wait(host, WAY_QUORUM) || advice_read_text(host, host, overview->waiting_for) ||
        advice_read_notes(host, host, &overview->problems) ||
        advice_read_text(host, host, overview->operation.waiting_for) ||
        advice_read_notes(host, host, &overview->operation.why) ||
        advice_read_text(host, host, overview->upgrade_waits_for))
        return true;
    for (uint32_t i = 0; i < overview->member_count; i++)
        if (advice_read_notes(host, world_host(host->world, overview->members[i].member->node_id),
                              &overview->members[i].problems))
            return true;
    return advice_read_wait(host, WAY_PROMOTE);
}

/* -- faults ------------------------------------------------------------------------------------------------------- */

static void advice_switch_off(struct host *host, int64_t from_us, int64_t to_us)
{
    struct world *world = host->world;
    int64_t off_us = rand_between(&world->advice.rand, from_us, to_us);

    if (!host->up)
        return;
    host_power_off(host);
    world_put(host, AT_POWER, world->now_us + off_us < world->heal_us ? off_us : world->heal_us - world->now_us, 0, 0);
}

/* In turn: the power fails everywhere and the primary's host returns first, and the primary's host is lost. */
static void advice_cause_fault(struct world *world)
{
    struct reader *advice = &world->advice;
    struct host *primary = world_host(world, world->check.reference.primary.node_id);

    check_disturbed(world);
    advice->fault_us = world->now_us + rand_between(&advice->rand, 8 * SEC, 14 * SEC);
    if ((advice->faults++ + world->seed / 2) % 2 == 0) {
        world_trace(primary, "fault: off for long");
        advice_switch_off(primary, 6 * SEC, 12 * SEC);
        return;
    }
    world_trace(primary, "fault: the power fails everywhere");
    for (uint32_t i = 0; i < world->profile.hosts; i++) {
        bool first = &world->hosts[i] == primary || (i >= world->profile.data && rand_below(&advice->rand, 2) == 0);
        advice_switch_off(&world->hosts[i], first ? 300 * MS : 4 * SEC, first ? SEC : 8 * SEC);
    }
}

void advice_moment(struct world *world)
{
    struct reader *advice = &world->advice;
    char why[128];

    if (!advice->acts || !world->complete || world->healed)
        return;
    bool commits = world->now_us - world->check.last_ack_us < STALLED_US;
    if (commits && world->now_us >= advice->fault_us && world->anew.step != ANEW_LOST)
        advice_cause_fault(world);
    if (commits && check_at_rest(world, why, sizeof why))
        advice->unwell_us = 0;
    else if (advice->unwell_us == 0)
        advice->unwell_us = world->now_us;
    if (advice->unwell_us == 0 || world->now_us - advice->unwell_us < advice->patience_us ||
        advice->commands == COMMANDS_MAX)
        return;
    if (advice_follow(&world->hosts[rand_below(&advice->rand, world->profile.hosts)])) {
        advice->commands++;
        advice->unwell_us = world->now_us;
    }
}
