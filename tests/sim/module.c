/* module.c - see module.h. */
#include "world.h"

#define GRACE_MS 3600000 /* the default */
#define SLACK_US 2000    /* two events of one moment may come in either order */

/* Chance of its own, so that all else in a run stays as it is. */
static uint64_t draw(const struct world *world, uint64_t what, uint64_t count)
{
    struct rand rand;

    rand_seed(&rand, world->seed * 0x9e3779b97f4a7c15U + 41 + what);
    return rand_below(&rand, count);
}

void module_draw(struct world *world)
{
    static const uint32_t permilles[] = { 500, 800, 1000 };
    static const uint32_t graces_ms[] = { 0, 300, 5000, GRACE_MS, 20000 };

    if (profile_has(world, FAMILY_MODULE, profile_permille(world, FAMILY_MODULE, 500)))
        world->profile.module_permille = permilles[draw(world, 0, ARRAY_LEN(permilles))];
    world->profile.module_grace_ms = world->story ? GRACE_MS : graces_ms[draw(world, 1, ARRAY_LEN(graces_ms))];
}

void module_load(struct host *host)
{
    struct server *server = &host->server;

    server->module =
        draw(host->world, 2 + server->run * HOSTS_MAX + host->index, 1000) < host->world->profile.module_permille;
    if (server->module)
        world_trace(host, "pg: has the fence module");
}

void module_order(struct host *host, enum guard_wish mode, int64_t closes_us, int64_t grace_us)
{
    if (host->world->plant == PLANT_MODULE_LATE)
        closes_us += grace_us;
    if (host->guard.alive)
        host->server.page = (struct module_page){ mode, closes_us, grace_us };
}

bool module_is_closed(const struct host *host)
{
    const struct module_page *page = &host->server.page;
    bool leased = page->mode == WISH_PAUSED || (page->mode == WISH_PRIMARY && clock_of(host) < page->closes_us);

    return host->server.module && (!leased || host->server.orphans);
}

void module_look(const struct host *host, struct pg_status *seen)
{
    bool on = host->server.module || host->world->plant == PLANT_MODULE_UNPROVEN;

    if (host->world->profile.module_permille == 0 || !host->server.session || !server_runs(&host->server))
        return;
    seen->module.state = on ? MODULE_ON : MODULE_PENDING;
    seen->module.grace_ms = host->world->profile.module_grace_ms;
}

void module_check_answer(struct host *host)
{
    struct world *world = host->world;
    const struct check *check = &world->check;
    int64_t end_us = check->lease_end_us[host->index];

    if (!host->server.module || anew_is_waived(host))
        return;
    if (host->server.page.mode != WISH_PAUSED && end_us != 0 && end_us + SLACK_US < world->now_us)
        check_fail(world, "STALE", "n%u answers %" PRId64 " us after its lease's end", host->index + 1,
                   world->now_us - end_us);
    else if (check->present >= 0 && check->present != (int32_t)host->index &&
             !anew_is_waived(&world->hosts[check->present]) && world->profile.policy.fence_wait != FENCE_WAIT_NONE)
        check_fail(world, "STALE", "n%u answers, and n%d has been primary since", host->index + 1, check->present + 1);
}
