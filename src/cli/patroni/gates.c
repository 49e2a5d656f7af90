/*
 * gates.c - decides whether a host may change its manager now.
 *
 * A replica's Patroni promotes its server if somebody resumes it while no Patroni holds the leader's lock. So the
 * primary's Patroni is the last to stop, and the first to return.
 */
#include "cli/patroni/move.h"

/* Returns the member whose Patroni says that it runs a primary with the lock, or an empty row. */
static const struct patroni_probe *gate_find_leader(const struct move *move)
{
    const struct patroni_probe *probe = move->seen.probes.at;

    while (probe->given && !probe->leads)
        probe++;
    return probe;
}

/* Patroni 5 calls the holder of the lock "promoted" until its recovery has ended. */
static const struct patroni_member *gate_find_lock(const struct move *move)
{
    const struct patroni_member *leader = move_member_in_role(move, "leader");

    return leader->given ? leader : move_member_in_role(move, "promoted");
}

/* A paused Patroni demotes nobody, so a promotion that ends after a start here would leave two primaries. */
int gate_nobody_is_promoted(struct move *move, struct err *err)
{
    if (move->cli->options.force)
        return 0;
    EACH (probe, move->seen.probes) {
        if (move_is_self(move, probe->name) || !probe->answers || probe->primary)
            continue;
        if (move_is(gate_find_lock(move)->name, probe->name) || facts_has_text(&move->seen.promoted, probe->name))
            return err_set(err, ERR_REFUSED,
                           "%s is being promoted, so this server must not be a primary too. Use --force only if you "
                           "are sure that it stays a replica",
                           probe->name);
    }
    return 0;
}

int gate_plan_holds(struct move *move, struct err *err)
{
    const struct move_plan *plan = &move->seen.cluster.plan;
    const struct patroni_member *leader = gate_find_lock(move);
    const char *change = NULL;

    EACH (member, move->seen.cluster.members)
        if (!move_member(move, member->name)->given)
            change = "Patroni has a new member";
    if (plan->given && (!move_plan_is_published(move) || plan->returning))
        change = "another host has canceled this move";
    if (leader->given && !move_is(leader->name, move->record.plan.leader))
        change = "Patroni has another leader than when the move began";
    if (!change)
        return 0;
    return err_advise(err, ERR_STALE, advice_here("rmctl migrate --undo"),
                      "%s. Return each host to Patroni, and begin again. First, run", change);
}

/* A Patroni that is merely down could be started again, so each replica must also have declared its block. */
int gate_replicas_have_stopped(struct move *move, struct err *err)
{
    int failed = gate_plan_holds(move, err);

    if (failed)
        return failed;
    EACH (member, move->record.plan.members) {
        const char *name = member->name;
        const struct patroni_probe *probe = move_probe(move, member->name);
        const json_t *port = json_object_get(move->seen.cluster.plan.blocked, name);
        if (move_is_self(move, member->name))
            continue;
        if (!port || probe->answers)
            return move_wait_for(move, "the same command on %s", name);
        if (!probe->daemon)
            return move_wait_for(move, "raftmgrd on %s to be reachable at port %d", name,
                                 (int)pick_number(port, "", 0));
        if (!probe->server)
            return move_wait_for(move, "PostgreSQL on %s, which the same command starts there", name);
    }
    return 0;
}

/* A leader that still follows the plan could stop its Patroni at any moment. */
int gate_primary_has_returned(struct move *move, struct err *err)
{
    const struct patroni_probe *leader = gate_find_leader(move);
    const struct move_plan *plan = &move->seen.cluster.plan;
    bool still_moves = move_plan_is_published(move) && !plan->returning &&
                       (move->record.was_member || move_is(leader->name, plan->leader));

    (void)err;
    return leader->given && !still_moves
               ? 0
               : move_wait_for(move, "the primary's host, which must return to Patroni first");
}

/* Patroni notices a server that another program has started only while it is paused. After that, it would call the
 * server stopped for ever, and neither make it synchronous nor promote it. */
int gate_server_is_noticed(struct move *move, struct err *err)
{
    const struct patroni_probe *probe = move_probe(move, move->record.name);

    (void)err;
    return probe->running ? 0 : move_wait_for(move, "Patroni to notice that PostgreSQL runs");
}

/* A host starts its Patroni only after raftmgr has released its server, so an answer proves both. */
int gate_all_have_returned(struct move *move, struct err *err)
{
    const struct patroni_probe *leader = gate_find_leader(move);

    if (!leader->given || !move->seen.cluster.plan.returning)
        return move_wait_for(move, "%s", move->seen.cluster.plan.leader);
    EACH (member, move->seen.cluster.plan.members) {
        const struct patroni_probe *probe = move_probe(move, member->name);
        if (!probe->answers)
            return move_wait_for(move, "%s", member->name);
        if (probe != leader && probe->primary)
            return err_set(err, ERR_REFUSED, "Patroni stays paused, because %s is a primary besides its leader %s",
                           probe->name, leader->name);
    }
    return 0;
}

bool gate_member_streams(const struct move *move, const char *name)
{
    EACH (probe, move->seen.probes)
        if (facts_has_text(&probe->receivers, name))
            return true;
    return false;
}

bool gate_host_is_silent(const struct move *move, const char *name)
{
    const struct patroni_probe *probe = move_probe(move, name);

    return probe->given && !probe->answers && !probe->is_absent;
}
