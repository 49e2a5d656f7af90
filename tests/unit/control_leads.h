/*
 * control_leads.h - a control socket of a member that leads a cluster of A (primary), B, C and the witness W, itself.
 * Its proposals are applied at once.
 */
#ifndef RAFTMGR_TEST_CONTROL_LEADS_H
#define RAFTMGR_TEST_CONTROL_LEADS_H

#include "control_served.h"
#include "status_world.h"

static uint32_t proposed; /* how many commands so far */
static enum command_kind last_proposed;
static bool proposals_wait; /* they are not applied yet */

static inline void leads_propose(void *ctx, const uint8_t *bytes, size_t length, uint64_t ticket)
{
    struct command command;

    (void)ctx;
    (void)ticket;
    CU_ASSERT_EQUAL_FATAL(command_decode(bytes, length, &command, NULL), 0);
    proposed++;
    last_proposed = command.kind;
    if (!proposals_wait)
        (void)cluster_apply(&served.manager.cluster, &command, NULL);
}

static inline int64_t leads_wall_us(void *ctx)
{
    (void)ctx;
    return WORLD_WALL_US;
}

/* What each turn of the daemon does before it serves the requests. */
static inline void leads_assess(void)
{
    struct manager *manager = &served.manager;
    const struct report own = manager->report; /* as the test has set it */

    manager_link_leader(manager, served_now_us);
    manager->report = own;
    assess(&manager->cluster, manager->lead.peers, &manager->leader_plan.members);
}

/* All members have just reported. */
static inline void hear_all(void)
{
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        if (served.manager.peers[i].at_us != 0)
            served.manager.peers[i].at_us = served_now_us;
}

static inline void open_leads(void)
{
    static struct world world;
    struct err err;

    CU_ASSERT_EQUAL_FATAL(open_served(&err), 0);
    served_now_us = clock_boot_us();
    world_make(&world);
    served.manager = world.manager;
    served.manager.ports = (struct ports){ .propose = leads_propose, .wall_us = leads_wall_us };
    served.manager.lead.raft.leader = true;
    served.before_turn = leads_assess;
    served.member = true;
    served.settings.node_id = W;
    served.settings.node_kind = NODE_WITNESS;
    proposed = 0;
    proposals_wait = false;
    hear_all();
}

static inline void close_leads(int fd)
{
    (void)close(fd);
    close_served();
}

#endif
