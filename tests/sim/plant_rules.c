/*
 * plant_rules.c - planted bugs within a rule of the core, which the final gate has to catch.
 *
 * A false fact in the manager would deceive the gate too. So the linker sends the calls of two roles here (SIM_WRAPS in
 * the Makefile), and only the role gets a false view. It then plans as if it had forgotten to ask. The rules behind
 * the advice of status are wrapped too, and give false results.
 */
#include "core/assess/packet_loss.h"
#include "core/node/state/turn.h"
#include "core/operate/offers.h"
#include "plant.h"

#define FALSE_TIME_US INT64_C(1000000)

void __real_node_elected(struct node_turn *turn);
void __wrap_node_elected(struct node_turn *turn);
void __real_node_primary(struct node_turn *turn);
void __wrap_node_primary(struct node_turn *turn);
struct offer_verdict __real_offer_judge(const struct sight *sight, const struct offer *offer);
struct offer_verdict __wrap_offer_judge(const struct sight *sight, const struct offer *offer);
void __real_packet_loss_judge(const struct cluster *cluster, struct peer_report peers[MEMBERS_MAX],
                              int64_t since_us[MEMBERS_MAX], int64_t now_us);
void __wrap_packet_loss_judge(const struct cluster *cluster, struct peer_report peers[MEMBERS_MAX],
                              int64_t since_us[MEMBERS_MAX], int64_t now_us);

static enum plant planted;

void plant_in_rules(enum plant plant)
{
    planted = plant;
}

static void plant_deceive(void (*role)(struct node_turn *turn), struct node_turn *turn)
{
    static struct node_view forged;
    const struct node_view *real = turn->view;

    forged = *real;
    forged.guard_alive = true;
    forged.guard_mode = WISH_PRIMARY;
    forged.guard_kill_at_us = turn->now_us + FALSE_TIME_US;
    if (planted == PLANT_LEASE_UNASKED)
        forged.lease = (struct lease_holder){ .token = turn->cluster->token, .end_us = turn->now_us + FALSE_TIME_US };
    turn->view = &forged;
    role(turn);
    turn->view = real;
}

void __wrap_node_elected(struct node_turn *turn)
{
    if (planted == PLANT_GUARD_UNASKED && turn->view->pg.state == PG_STANDBY)
        plant_deceive(__real_node_elected, turn);
    else
        __real_node_elected(turn);
}

void __wrap_node_primary(struct node_turn *turn)
{
    const bool lacks_lease = !lease_valid(&turn->view->lease, turn->cluster, turn->now_us);
    const bool may_start = turn->cluster->primary.permitted_at > turn->view->stopped_at;

    if (planted == PLANT_LEASE_UNASKED && turn->view->pg.state == PG_STOPPED && lacks_lease && may_start)
        plant_deceive(__real_node_primary, turn);
    else
        __real_node_primary(turn);
}

struct offer_verdict __wrap_offer_judge(const struct sight *sight, const struct offer *offer)
{
    if (planted == PLANT_ANY_HOST)
        return (struct offer_verdict){ .run_on = offer->run_on };
    return planted == PLANT_NO_OFFER ? (struct offer_verdict){ .obstacle = "never" } : __real_offer_judge(sight, offer);
}

void __wrap_packet_loss_judge(const struct cluster *cluster, struct peer_report peers[MEMBERS_MAX],
                              int64_t since_us[MEMBERS_MAX], int64_t now_us)
{
    __real_packet_loss_judge(cluster, peers, since_us, now_us);
    for (uint32_t i = 0;
         i < cluster->member_count && (planted == PLANT_LOSS_UNSEEN || planted == PLANT_ONE_LINK_BLAMES); i++)
        peers[i].loses_packets = planted == PLANT_ONE_LINK_BLAMES && peers[i].lossy_links != 0;
}
