/*
 * why.c - why a node is the primary, why the others would not be the next one, and what the loss of each host would
 * mean.
 *
 * The deciding code answers: the ranking of an election, and the outlook with one member after the other taken away.
 */
#include "control/request.h"

#include "core/assess/outlook.h"
#include "core/leader/outage.h"
#include "view/change.h"
#include "view/json_put.h"
#include "view/status_json.h"

/* Events that tell how a node became the primary, and how a server went on in its place. */
static bool why_is_about_primary(const struct record *record)
{
    static const enum record_kind events[] = {
        RECORD_CLUSTER_CREATED,  RECORD_FENCE,           RECORD_HOST_OFF,   RECORD_ACCEPT_LOSS,
        RECORD_WRITE_OFF,        RECORD_ELECT,           RECORD_BEGIN_ANEW, RECORD_STANDBY_SWITCHOVER,
        RECORD_FAILOVER_PROMOTE, RECORD_STANDBY_PROMOTE, RECORD_RESTART,    RECORD_RESTORE,
        RECORD_UPGRADE,          RECORD_TAKE_OVER,
    };

    for (size_t i = 0; i < ARRAY_LEN(events); i++)
        if (record->kind == events[i])
            return true;
    return false;
}

/* Other events of an upgrade or a restore have not made the primary. */
static bool why_is_commit(const struct cluster *cluster, const struct record *record)
{
    const struct generation *generation = &cluster->generation;

    return generation->branch_count > 0 &&
           record->wall_us == generation->branches[generation->branch_count - 1].ended_us;
}

/* The switchover that has ended the token before, with its reason; NULL: there was none. */
static const struct record *why_find_switchover(const struct cluster *cluster)
{
    struct records records = records_since(cluster, 0);

    for (const struct record *record; (record = records_take_newest(&records));)
        if (record->token.no + 1 == cluster->token.no &&
            (record->kind == RECORD_SWITCHOVER || record->kind == RECORD_CALL_OFF))
            return record->kind == RECORD_SWITCHOVER ? record : NULL;
    return NULL;
}

/* The events of the newest token, oldest first. */
static json_t *why_changes(const struct cluster *cluster)
{
    struct records records = records_since(cluster, 0);
    const struct record *switchover = why_find_switchover(cluster);
    json_t *list = json_array();
    char text[NOTE_SIZE];

    for (const struct record *record; (record = records_take_newest(&records));) {
        if (record != switchover && (!token_is(record->token, cluster->token) || !why_is_about_primary(record)))
            continue;
        bool changes = record->kind == RECORD_RESTORE || record->kind == RECORD_UPGRADE;
        if (changes && !why_is_commit(cluster, record))
            continue;
        json_t *row = status_record_json(record);
        if (changes)
            json_put_text(row, "text", overview_generation_text(cluster, text));
        (void)json_array_insert_new(list, 0, row);
    }
    return list;
}

/* The events since this became a standby cluster, oldest first. */
static json_t *why_following(const struct cluster *cluster)
{
    struct records records = records_since(cluster, 0);
    json_t *list = json_array();

    for (const struct record *record; (record = records_take_newest(&records));) {
        if (record->kind == RECORD_FOLLOW || record->kind == RECORD_DEMOTE)
            (void)json_array_insert_new(list, 0, status_record_json(record));
        if (record->kind == RECORD_DEMOTE)
            break;
    }
    return list;
}

/* Adds what the loss of these members would mean. */
static json_t *why_loss(const struct request *request, const struct cluster *cluster, const struct assessment *members,
                        uint32_t lost)
{
    struct outlook_loss loss = outlook_lose(cluster, members, lost);
    const struct status_facts facts = request_facts(request);

    loss.keeps_commits = loss.keeps_commits && !status_may_be_outdated(&facts);
    return json_pack("{s:b, s:o, s:o, s:o, s:b}", "primary_stays", loss.primary_stays, "new_primary",
                     loss.winner ? request_node_json(request, loss.winner) : json_null(), "problem",
                     loss.problem ? json_string(loss.problem) : json_null(), "promote_on",
                     loss.survivor ? request_node_json(request, loss.survivor) : json_null(), "keeps_commits",
                     loss.keeps_commits);
}

static json_t *why_losses(const struct request *request, const struct cluster *cluster,
                          const struct assessment *members)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < members->count; i++) {
        json_t *loss = why_loss(request, cluster, members, 1u << i);
        (void)json_object_set_new(loss, "node", request_node_json(request, cluster->members[i].node_id));
        (void)json_object_set_new(loss, "reachable", json_boolean(members->members[i].report != NULL));
        (void)json_array_append_new(list, loss);
    }
    return list;
}

/* The loss of each location. Empty if all nodes are at one. */
static json_t *why_location_losses(const struct request *request, const struct cluster *cluster,
                                   const struct assessment *members)
{
    json_t *list = json_array();
    uint32_t all = 0, told = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        all |= 1u << i;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t there = 0;
        for (uint32_t j = 0; j < cluster->member_count; j++)
            there |= (uint32_t)(strcmp(cluster->members[i].location, cluster->members[j].location) == 0) << j;
        if (told & there || there == all)
            continue;
        told |= there;
        json_t *loss = why_loss(request, cluster, members, there);
        (void)json_object_set_new(loss, "location", json_make_text(cluster->members[i].location));
        (void)json_array_append_new(list, loss);
    }
    return list;
}

/* The steps of the outage that the present primary has ended. Null if this daemon has not seen all of it. */
static json_t *why_outage(const struct cluster *cluster, const struct outage *outage)
{
    if (outage->token.no == 0 || !token_is(outage->token, cluster->token))
        return json_null();
    json_t *steps = json_array();
    for (int step = 0; step < OUTAGE_STEPS; step++)
        (void)json_array_append_new(steps, json_pack("{s:s, s:I, s:s}", "name", outage_steps[step].name, "ms",
                                                     (json_int_t)(outage->step_us[step] / 1000), "text",
                                                     outage_steps[step].text));
    return json_pack("{s:I, s:o}", "ms", (json_int_t)(outage_total_us(outage) / 1000), "steps", steps);
}

static void why_step(struct request *request)
{
    const struct control *control = request->control;
    const struct cluster *cluster = manager_snapshot(control->manager).cluster;
    struct leader_plan plan;

    if (!request_knows_cluster(request))
        return;
    const struct status_facts facts = request_facts(request);
    status_plan(&facts, &plan);
    request_answer(request, json_pack("{s:o, s:o, s:o, s:o, s:o}", "status", status_json(&facts), "outage",
                                      why_outage(cluster, manager_snapshot(control->manager).outage), "changes",
                                      cluster_follows(cluster) ? why_following(cluster) : why_changes(cluster),
                                      "losses", why_losses(request, cluster, &plan.members), "location_losses",
                                      why_location_losses(request, cluster, &plan.members)));
}

const struct request_kind requests_why[] = {
    { .name = "why",
      .timeout_ms = REQUEST_QUICK_MS,
      .only_looks = true,
      .shows_problems = true,
      .from_memory = true,
      .everyone = true,
      .step = why_step },
    { .name = NULL },
};
