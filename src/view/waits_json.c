/* waits_json.c - see waits_json.h. */
#include "view/waits_json.h"

#include "core/operate/outage.h"
#include "view/json_put.h"
#include "view/overview.h"

static int64_t waits_left_ms(const struct status_facts *facts, struct wait wait)
{
    const struct manager_snapshot seen = manager_snapshot(facts->manager);
    int64_t until_us = wait.kind == WAIT_OLD_LEASE ? lease_voter_over_at(seen.voter, seen.cluster) : wait.until_us;

    return until_us > facts->now_us && until_us != INT64_MAX ? (until_us - facts->now_us) / 1000 : NOT_KNOWN;
}

static void waits_append(json_t *list, const struct status_facts *facts, struct outage_wait outage)
{
    const struct wait_row *row = wait_row(outage.wait.kind);
    char limit[TEXT_SIZE];
    char command[TEXT_SIZE];

    if (outage.wait.kind == WAIT_NONE || !outage.about)
        return;
    const char *subject =
        outage.way == WAY_CANCEL ? change_kind_name(status_cluster(facts)->change.wish.kind) : outage.about->name;
    if (outage.way == WAY_SWITCHOVER)
        subject = outage.run_on->name;
    wait_describe_limit(outage.wait.kind, limit, sizeof limit);
    wait_describe_command(outage.way, subject, command, sizeof command);

    json_t *part = json_object();
    json_put_text(part, "name", row->name);
    json_put_number(part, "node_id", outage.about->node_id);
    json_put_text(part, "text", row->text);
    json_put_text(part, "limit", row->base == WAIT_BY_OPERATOR ? NULL : limit);
    json_put_number(part, "left_ms", waits_left_ms(facts, outage.wait));
    json_put_text(part, "then", row->then);
    json_put_flag(part, "needs_operator", outage.needs_operator);
    json_put_text(part, "command", command[0] ? command : NULL);
    json_put_text(part, "run_on", command[0] && outage.run_on ? outage.run_on->name : NULL);
    (void)json_array_append_new(list, part);
}

/* Following is no outage, so it is left out. Nodes that wait for the source for the same reason share one row. */
static void waits_append_following(json_t *list, const struct status_facts *facts, struct outage_wait outage)
{
    const struct cluster *cluster = status_cluster(facts);

    outage.about = cluster_member(cluster, facts->settings->node_id);
    if (outage.wait.kind != WAIT_FOLLOWING)
        waits_append(list, facts, outage);
    for (enum wait_kind kind = WAIT_SOURCE_UNREACHED; kind <= WAIT_SOURCE_LACKS_WAL; kind++) {
        struct outage_wait shared = { .wait.kind = kind, .needs_operator = true };
        for (uint32_t i = 0; i < cluster->member_count && !shared.about; i++) {
            const struct report *report = status_fresh(facts, &cluster->members[i]);
            if (report && wait_find(report->wait.name) == kind)
                shared.about = &cluster->members[i];
        }
        waits_append(list, facts, shared);
    }
}

json_t *waits_json(const struct status_facts *facts)
{
    const struct sight sight = status_sight(facts);
    json_t *list = json_array();
    struct leader_plan plan;

    if (!facts->member || sight.cluster->cluster_id == 0 || sight.node->removed)
        return list;
    /* It cannot read the reports of earlier releases, so a sound primary would look lost. */
    if (!sight.node->hello && border_holds(sight.cluster))
        return list;
    status_plan(facts, &plan);
    if (cluster_follows(sight.cluster)) {
        waits_append_following(list, facts, outage_find(&sight, &plan));
        return list;
    }
    waits_append(list, facts, outage_find(&sight, &plan));
    for (uint32_t i = 0; i < sight.cluster->member_count; i++)
        waits_append(list, facts, outage_find_standby(&sight, &sight.cluster->members[i]));
    return list;
}
