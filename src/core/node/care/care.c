/*
 * care.c - does the work that a role has left in turn->care.
 *
 * A role never calls the care. It only says what is safe to do now, so its argument holds whatever the care decides.
 * For example, a primary without a lease is stopped and leaves nothing, so no work on its slots can replace that stop.
 */
#include "core/node/care/care.h"

#include "core/node/care/slots.h"
#include "core/node/steps/steps.h"

static enum trouble care_find_trouble(const struct node_turn *turn)
{
    switch (turn->care.trouble) {
    case TELLS_ALL:
        return node_trouble(turn);
    case TELLS_HANG:
        return node_trouble(turn) == TROUBLE_HUNG ? TROUBLE_HUNG : TROUBLE_NONE;
    case TELLS_FULL_DISK:
        return turn->view->service.report.hindered & HINDERED(DISK) ? TROUBLE_NO_SPACE : TROUBLE_NONE;
    case TELLS_NOTHING:
        break;
    }
    return TROUBLE_NONE;
}

static void care_do_chore(struct node_turn *turn)
{
    switch (turn->care.chore) {
    case CHORE_FORMER_SLOT:
    case CHORE_FOLLOWER:
        (void)node_keep_slots(turn, turn->plan->why);
        break;
    case CHORE_PRIMARY:
        node_keep_primary(turn);
        break;
    case CHORE_STAGGER:
        if (node_awaits_other_standbys(turn))
            memset(&turn->plan->action, 0, PG_ACTION_CLEARED);
        break;
    case CHORE_STANDBY:
        node_keep_standby(turn);
        break;
    case CHORE_STUCK:
        node_keep_standby(turn);
        if (turn->plan->action.kind == ACT_NONE)
            node_because_of(turn, WHY_WAL_DAMAGED, PROBLEM_STANDBY_DAMAGED, "a restart has not repaired its WAL");
        break;
    case CHORE_START:
        node_free_start(turn);
        break;
    case CHORE_NOTHING:
        break;
    }
}

void node_care_for_role(struct node_turn *turn)
{
    if (turn->plan->trouble == TROUBLE_NONE)
        turn->plan->trouble = care_find_trouble(turn);
    care_do_chore(turn);
    if (turn->care.catches_up)
        node_catch_up(turn);
    if (turn->plan->module_closed && turn->plan->action.kind == ACT_NONE)
        node_because(turn, WHY_PRIMARY, "its lease is not renewed, so the fence module keeps its clients waiting");
}
