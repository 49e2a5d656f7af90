/* overview_loss.c - names a member that loses packets, and keeps its symptoms from being charged to the others. */
#include "view/parts.h"

#include "base/shell.h"
#include "core/operate/offers.h"

void overview_add_loss(const struct status_facts *facts, const struct member *member, struct notes *list)
{
    const struct sight sight = status_sight(facts);

    if (!assessment_loses_packets(sight.members, member->node_id))
        return;
    /* Nothing is broken then, and the next backup would fill the line of the next primary. */
    const struct report *last = assessment_member(sight.members, member->node_id)->last;
    if (last && problems_named(&last->problems, PROBLEM_LINE_FULL))
        return;
    notes_add(
        list, PROBLEM_PACKET_LOSS,
        "its network loses packets on all its links, while the links between other members are sound. Check the "
        "network card, the cable and the switch port of %s (\"ip -s link\"), and whether traffic saturates its line",
        member->name);
    if (member != status_agreed_primary(facts) || sight.cluster->operation.kind != OPERATION_NONE)
        return;
    const struct member *successor = offer_find_successor(&sight);
    /* A server that archives fills its last segment at the shutdown, which can take minutes to send. */
    const bool archives = last && last->wal.archives;
    if (successor)
        notes_advise(list, PROBLEM_PRIMARY_LOSES_PACKETS,
                     advice_on(successor->name, "rmctl switchover %s%s", shell_word(successor->name).text,
                               archives ? " --timeout=600" : ""),
                     "is the primary, so its standbys and probably its clients wait for lost packets. A switchover "
                     "loses no commit, but writes pause until the last WAL has crossed that network. Unless its "
                     "own traffic fills the line, move the primary: run");
    else
        notes_add(list, PROBLEM_PRIMARY_LOSES_PACKETS,
                  "is the primary, so its standbys and probably its clients wait for lost packets. This node knows no "
                  "standby that is ready for a switchover");
}

const struct member *overview_find_lossy_end(const struct status_facts *facts, const struct member *member,
                                             int32_t other_id)
{
    const struct assessment *members = manager_snapshot(facts->manager).members;

    if (assessment_loses_packets(members, other_id))
        return cluster_member(status_cluster(facts), other_id);
    return assessment_loses_packets(members, member->node_id) ? member : NULL;
}

bool overview_add_lossy_stream(const struct status_facts *facts, const struct member *member, int32_t upstream_id,
                               struct notes *list)
{
    const struct member *upstream = cluster_member(status_cluster(facts), upstream_id);
    const struct member *cause = overview_find_lossy_end(facts, member, upstream_id);

    if (!upstream || !assessment_link_is_lossy(manager_snapshot(facts->manager).members, member->node_id, upstream_id))
        return false;
    if (!cause)
        notes_add(list, PROBLEM_UPSTREAM_DOWN,
                  "its stream from %s is interrupted, because the link between them loses packets. It is not known "
                  "which end is at fault",
                  upstream->name);
    else
        notes_add(list, PROBLEM_UPSTREAM_DOWN, "its stream from %s is interrupted, because %s loses packets",
                  upstream->name, cause->name);
    return true;
}
