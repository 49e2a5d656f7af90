/*
 * gates.c - decides whether a host may change its manager now.
 *
 * A replica's Patroni promotes its server if somebody resumes it while no Patroni holds the leader's lock. So the
 * primary's Patroni is the last to stop, and the first to return.
 */
#include "cli/patroni/move.h"

static const json_t *gate_probe(const struct move *move, const json_t *member)
{
    return pick_row(pick(move->seen, "members"), "name", pick_text(member, "name"));
}

/* Returns the member whose Patroni says that it runs a primary with the lock, or NULL. */
static const json_t *gate_find_leader(const struct move *move)
{
    EACH_ITEM (probe, pick(move->seen, "members"))
        if (pick_flag(probe, "leads"))
            return probe;
    return NULL;
}

int gate_plan_holds(struct move *move, struct err *err)
{
    const json_t *plan = pick(move->seen, SEEN_PLAN);
    const json_t *leader = pick_row(pick(move->seen, "cluster.members"), "role", "leader");
    const char *change = NULL;

    EACH_ITEM (member, pick(move->seen, "cluster.members"))
        if (!move_member(move, pick_text(member, "name")))
            change = "Patroni has a new member";
    if (pick(plan, "id") && (!pick_is(plan, "id", move_fact(move, "plan.id")) || pick_flag(plan, "returning")))
        change = "another host has canceled this move";
    if (leader && !pick_is(leader, "name", move_fact(move, "plan.leader")))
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
    EACH_ITEM (member, pick(move->record, "plan.members")) {
        const char *name = pick_text(member, "name");
        const json_t *probe = gate_probe(move, member);
        const json_t *port = json_object_get(pick(move->seen, SEEN_PLAN ".blocked"), name);
        if (move_is_self(move, member))
            continue;
        if (!port || pick_is(probe, "patroni", "answers"))
            return move_wait_for(move, "the same command on %s", name);
        if (!pick_flag(probe, "daemon"))
            return move_wait_for(move, "raftmgrd on %s to be reachable at port %d", name,
                                 (int)pick_number(port, "", 0));
        if (!pick_flag(probe, "server"))
            return move_wait_for(move, "PostgreSQL on %s, which the same command starts there", name);
    }
    return 0;
}

/* A leader that still follows the plan could stop its Patroni at any moment. */
int gate_primary_has_returned(struct move *move, struct err *err)
{
    const json_t *leader = gate_find_leader(move);
    const json_t *plan = pick(move->seen, SEEN_PLAN);
    bool still_moves = pick_is(plan, "id", move_fact(move, "plan.id")) && !pick_flag(plan, "returning") &&
                       (pick_flag(move->record, "was_member") || pick_is(leader, "name", pick_text(plan, "leader")));

    (void)err;
    return leader && !still_moves ? 0 : move_wait_for(move, "the primary's host, which must return to Patroni first");
}

/* Patroni notices a server that another program has started only while it is paused. After that, it would call the
 * server stopped for ever, and neither make it synchronous nor promote it. */
int gate_server_is_noticed(struct move *move, struct err *err)
{
    const json_t *probe = pick_row(pick(move->seen, "members"), "name", move_fact(move, "name"));

    (void)err;
    return pick_flag(probe, "running") ? 0 : move_wait_for(move, "Patroni to notice that PostgreSQL runs");
}

/* A host starts its Patroni only after raftmgr has released its server, so an answer proves both. */
int gate_all_have_returned(struct move *move, struct err *err)
{
    const json_t *leader = gate_find_leader(move);

    if (!leader || !pick_flag(move->seen, SEEN_PLAN ".returning"))
        return move_wait_for(move, "%s", pick_text(move->seen, SEEN_PLAN ".leader"));
    EACH_ITEM (member, pick(move->seen, SEEN_PLAN ".members")) {
        const json_t *probe = gate_probe(move, member);
        if (!pick_is(probe, "patroni", "answers"))
            return move_wait_for(move, "%s", pick_text(member, "name"));
        if (probe != leader && pick_flag(probe, "primary"))
            return err_set(err, ERR_REFUSED, "Patroni stays paused, because %s is a primary besides its leader %s",
                           pick_text(probe, "name"), pick_text(leader, "name"));
    }
    return 0;
}

bool gate_member_streams(const struct move *move, const char *name)
{
    EACH_ITEM (probe, pick(move->seen, "members"))
        if (pick_row(pick(probe, "receivers"), "", name))
            return true;
    return false;
}

bool gate_host_is_silent(const struct move *move, const char *name)
{
    return pick_is(pick_row(pick(move->seen, "members"), "name", name), "patroni", "unknown");
}
