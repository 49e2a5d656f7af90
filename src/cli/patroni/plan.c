/* plan.c - what all hosts of a move must agree on. The leader makes the plan, and the replicas read it from Patroni. */
#include "cli/patroni/move.h"

#include <ctype.h>
#include <stdlib.h>

enum turn { TURN_LEADER, TURN_REPLICA, TURN_SYNCHRONOUS, TURNS };

/* Synchronous standbys come last, because Patroni stops waiting for a member whose key has expired. */
static enum turn plan_turn(const json_t *member)
{
    if (strstr(pick_text(member, "role"), "leader"))
        return TURN_LEADER;
    return pick_is(member, "role", "replica") ? TURN_REPLICA : TURN_SYNCHRONOUS;
}

static int plan_number_in_name(const json_t *member)
{
    const char *name = pick_text(member, "name");
    size_t length = strlen(name);

    while (length > 0 && isdigit((unsigned char)name[length - 1]))
        length--;
    long long number = strtoll(name + length, NULL, 10);
    return number < INT32_MAX ? (int)number : 0;
}

static bool plan_names_have_ids(const json_t *members)
{
    EACH_ITEM (member, members)
        EACH_ITEM (other, members)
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

/* Patroni waits for no more standbys than it has, so the count is limited in the same way. */
static void plan_put_durability(const struct move *move, json_t *plan)
{
    const char *names = pick_text(move->server, "settings.synchronous_standby_names");
    bool has_mode = pick_flag(move->seen, "dynamic.synchronous_mode");
    bool strict = has_mode ? pick_flag(move->seen, "dynamic.synchronous_mode_strict") : names[0] != '\0';
    int64_t count = has_mode ? pick_number(move->seen, "dynamic.synchronous_node_count", 1) : plan_count_in(names);
    int64_t standbys = 0;

    EACH_ITEM (member, pick(move->seen, "cluster.members"))
        standbys += plan_turn(member) != TURN_LEADER && !pick_flag(member, "tags.nosync");
    count = count < standbys ? count : standbys;
    pick_put_text(plan, "durability", strict ? "strict" : has_mode ? "quorum" : "async");
    pick_put(plan, "synchronous_count", json_integer(count > 1 ? count : 1));
}

json_t *plan_make(const struct move *move, const char *id)
{
    const json_t *members = pick(move->seen, "cluster.members");
    json_t *plan =
        json_pack("{s:s, s:b, s:[]}", "id", id, "was_paused", pick_flag(move->seen, "dynamic.pause"), "members");
    bool has_ids = plan_names_have_ids(members);

    for (enum turn turn = TURN_LEADER; turn < TURNS; turn++) {
        EACH_ITEM (member, members) {
            if (plan_turn(member) != turn)
                continue;
            if (turn == TURN_LEADER)
                pick_put_text(plan, "leader", pick_text(member, "name"));
            if (pick(member, "tags.failover_priority"))
                pick_put(plan, "has_priorities", json_true());
            (void)json_array_append_new(pick(plan, "members"),
                                        json_pack("{s:s, s:i, s:s, s:i, s:s, s:s}", "name", pick_text(member, "name"),
                                                  "node_id", has_ids ? plan_number_in_name(member) : (int)member_at + 1,
                                                  "host", pick_text(member, "host"), "port",
                                                  (int)pick_number(member, "port", 5432), "api_url",
                                                  pick_text(member, "api_url"), "slot", pick_text(member, "slot")));
        }
    }
    plan_put_durability(move, plan);
    return plan;
}
