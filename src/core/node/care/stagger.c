/*
 * stagger.c - after a failover, lets many standbys connect to the elected node one after the other.
 *
 * Each standby costs that node a login and up to two WAL segments, because streaming starts at the beginning of a
 * segment, once for each timeline. That work competes with the promotion. Therefore only the standbys that the first
 * commits need, and one spare, connect at once. The delay of the others depends on time alone, so they also take over
 * if the first ones fail.
 */
#include "core/node/care/care.h"
#include "core/node/steps/steps.h"

#define SPARE_STANDBYS 1
#define FIRST_DELAY_US INT64_C(400000) /* from the election; a promotion usually takes less */
#define NEXT_DELAY_US INT64_C(60000)

/* Counts the running standbys that go before this one: synchronous ones first, and then in the order of the members. */
static uint32_t stagger_count_ahead(const struct node_turn *turn, const struct requirement *requirement)
{
    const struct cluster *cluster = turn->cluster;
    const bool self_named = requirement_names(requirement, turn->self->directory);
    uint32_t ahead = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = turn->view->reports[i];
        const bool named = requirement_names(requirement, member->directory);
        if (report && report->pg_state == PG_STANDBY && member->node_id != cluster->primary.node_id)
            ahead += named == self_named ? member < turn->self : named;
    }
    return ahead;
}

bool node_awaits_other_standbys(struct node_turn *turn)
{
    const struct requirement *requirement = cluster_requirement(turn->cluster);
    int64_t elected_us = turn->view->elected_since_us;

    if (elected_us == 0 && turn->cluster->primary.phase == PRIMARY_ELECTED)
        elected_us = turn->now_us;
    if (elected_us == 0 || !requirement || turn->view->pg.conf.upstream != 0)
        return false;
    int64_t place = (int64_t)stagger_count_ahead(turn, requirement) - requirement->k - SPARE_STANDBYS;
    int64_t due_us = elected_us + FIRST_DELAY_US + place * NEXT_DELAY_US;
    if (place < 0 || turn->now_us >= due_us)
        return false;
    if (due_us < turn->plan->wake_at_us)
        turn->plan->wake_at_us = due_us;
    node_because(turn, WHY_STANDBY_FOLLOW, "lets other standbys connect to the new primary first");
    return true;
}
