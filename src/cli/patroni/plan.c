/* plan.c - what all hosts of a move must agree on. The leader makes the plan, and the replicas read it from Patroni. */
#include "cli/patroni/move.h"

#include <ctype.h>
#include <stdlib.h>

#include "base/text.h"

enum turn { TURN_LEADER, TURN_REPLICA, TURN_SYNCHRONOUS, TURNS };

/* Synchronous standbys come last, because Patroni stops waiting for a member whose key has expired. */
static enum turn plan_turn(const struct patroni_member *member)
{
    if (strstr(member->role, "leader"))
        return TURN_LEADER;
    return move_is(member->role, "replica") ? TURN_REPLICA : TURN_SYNCHRONOUS;
}

static int plan_number_in_name(const struct patroni_member *member)
{
    const char *name = member->name;
    size_t length = strlen(name);

    while (length > 0 && isdigit((unsigned char)name[length - 1]))
        length--;
    long long number = strtoll(name + length, NULL, 10);
    return number < INT32_MAX ? (int)number : 0;
}

static bool plan_names_have_ids(const struct patroni_cluster *cluster)
{
    EACH (member, cluster->members)
        EACH (other, cluster->members)
            if (plan_number_in_name(member) == (other == member ? 0 : plan_number_in_name(other)))
                return false;
    return true;
}

/* Returns how many standbys a value of synchronous_standby_names asks for, such as 2 for "ANY 2 (a, b)". */
static int64_t plan_count_in(const char *names)
{
    const char *list = strchr(names, '(');
    const char *number = strpbrk(names, "123456789");

    return list && number && number < list ? strtoll(number, NULL, 10) : 1;
}

/*
 * Whether somebody has decided that commits wait for no standby. A missing synchronous_mode is no decision. Patroni
 * ignores that key in its local file, but it shows the operator's wish there too.
 */
static bool plan_finds_async_chosen(const struct move *move, int64_t standbys)
{
    const json_t *mode = pick(move->seen.cluster.dynamic, "synchronous_mode");

    if (!mode || json_is_null(mode))
        mode = pick(move->seen.local, "synchronous_mode");
    return (mode && !json_is_null(mode) && !pick_flag(mode, "")) ||
           move_matches("@(off|local)", move->server.synchronous_commit) ||
           (standbys == 0 && move->seen.cluster.members.count > 1);
}

/* Patroni waits for no more standbys than it has, so the count is limited in the same way. */
static void plan_put_durability(const struct move *move, struct move_plan *plan)
{
    const char *names = move->server.synchronous_standby_names;
    bool has_mode = pick_flag(move->seen.cluster.dynamic, "synchronous_mode");
    bool strict = has_mode ? pick_flag(move->seen.cluster.dynamic, "synchronous_mode_strict") : names[0] != '\0';
    int64_t count =
        has_mode ? pick_number(move->seen.cluster.dynamic, "synchronous_node_count", 1) : plan_count_in(names);
    int64_t standbys = 0;

    EACH (member, move->seen.cluster.members)
        standbys += plan_turn(member) != TURN_LEADER && !pick_flag(member->tags, "nosync");
    count = count < standbys ? count : standbys;
    plan->durability = strict ? "strict" : has_mode || !plan_finds_async_chosen(move, standbys) ? "quorum" : "async";
    plan->synchronous_count = count > 1 ? count : 1;
}

/* raftmgr takes each different location for another one, while Patroni passes over a member without a site. */
static bool plan_crosses_sites(const struct move *move)
{
    const json_t *dynamic = move->seen.cluster.dynamic;
    const char *mode = pick_text(dynamic, "synchronous_cross_site");
    const char *own = move_member_in_role(move, "leader")->site;
    bool has_remote = false;

    EACH (member, move->seen.cluster.members) {
        if (!member->site[0])
            return false;
        has_remote = has_remote || (!move_is(member->site, own) && !pick_flag(member->tags, "nosync"));
    }
    return has_remote && pick_flag(dynamic, "synchronous_mode") &&
           (text_is_same(mode, "remote_only") || text_is_same(mode, "prefer_remote"));
}

struct move_plan plan_make(struct move *move, const char *id)
{
    const struct patroni_cluster *cluster = &move->seen.cluster;
    struct move_plan plan = { .given = true, .id = move_keep(move, id), .leader = "", .was_paused = cluster->paused };
    bool has_ids = plan_names_have_ids(cluster);

    plan.members.at = facts_allocate(&move->store, (cluster->members.count + 1) * sizeof *plan.members.at);
    for (enum turn turn = TURN_LEADER; turn < TURNS; turn++) {
        EACH (member, cluster->members) {
            if (plan_turn(member) != turn)
                continue;
            if (turn == TURN_LEADER)
                plan.leader = move_keep(move, member->name);
            plan.has_priorities = plan.has_priorities || pick(member->tags, "failover_priority");
            plan.members.at[plan.members.count++] = (struct plan_member){
                .given = true,
                .name = move_keep(move, member->name),
                .node_id = has_ids ? plan_number_in_name(member) : member - cluster->members.at + 1,
                .host = move_keep(move, member->host),
                .port = member->port,
                .api_url = move_keep(move, member->api_url),
                .slot = move_keep(move, member->slot),
            };
        }
    }
    (void)plan_member_decode(NULL, &move->store, &plan.members.at[plan.members.count], NULL);
    plan_put_durability(move, &plan);
    plan.crosses_sites = plan_crosses_sites(move);
    return plan;
}
