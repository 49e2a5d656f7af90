/* cluster_event.c - lists the newest records of the cluster. */
#include "control/request.h"

#include "base/clock.h"
#include "member/protections.h"

#define EVENTS_SHOWN 20 /* as in repmgr */

struct cluster_event {
    int32_t limit; /* 0: all records that the state keeps */
    int32_t node_id;
    char node_name[NAME_SIZE];
    char event[NAME_SIZE];
};

static const struct argument cluster_event_arguments[] = {
    { ARGUMENT(cluster_event, limit, NUMBER), .fallback = EVENTS_SHOWN },
    { ARGUMENT(cluster_event, node_id, NUMBER) },
    { ARGUMENT(cluster_event, node_name, TEXT) },
    { ARGUMENT(cluster_event, event, TEXT) },
    { .name = NULL },
};

static bool cluster_event_matches(const struct cluster_event *wanted, const struct cluster *cluster,
                                  const struct record *record)
{
    const struct member *named = wanted->node_name[0] ? cluster_member_by_name(cluster, wanted->node_name) : NULL;

    if (wanted->event[0] && strcmp(wanted->event, record_name(record->kind)) != 0)
        return false;
    if (wanted->node_id != 0 && wanted->node_id != record->node_id)
        return false;
    return wanted->node_name[0] == '\0' || (named && named->node_id == record->node_id);
}

static json_t *cluster_event_json(const struct request *request, const struct record *record)
{
    json_t *event = request_node_json(request, record->node_id);

    (void)json_object_set_new(event, "event", json_string(record_name(record->kind)));
    (void)json_object_set_new(event, "successful", json_boolean(record->successful));
    (void)json_object_set_new(event, "timestamp", json_string(clock_wall_text(record->wall_us).text));
    (void)json_object_set_new(event, "at_us", json_integer(record->wall_us));
    (void)json_object_set_new(event, "details", json_string(record_words(record).text));
    return event;
}

/* True when no member has the wanted number or name. Of a removed node, only events are left. */
static bool cluster_event_lacks_node(const struct cluster_event *wanted, const struct cluster *cluster)
{
    return (wanted->node_id != 0 && !cluster_member(cluster, wanted->node_id)) ||
           (wanted->node_name[0] && !cluster_member_by_name(cluster, wanted->node_name));
}

/* Where rmctl can read the table repmgr.events. "" for a primary that does not report: rmctl need not wait for it. */
static const char *cluster_event_primary(const struct request *request)
{
    const struct manager *manager = request->control->manager;
    const struct member *primary =
        cluster_member(manager_snapshot(manager).cluster, manager_snapshot(manager).cluster->primary.node_id);

    if (cluster_follows(manager_snapshot(manager).cluster))
        return "";
    return primary && manager_recent_report(manager, primary, request->now_us) ? primary->conninfo : "";
}

/* A witness, and a user who cannot read the state directory, have no other record of this. */
static int cluster_event_demand(const struct request *request, int32_t node_id)
{
    const struct manager *manager = request->control->manager;

    if (!cluster_member(manager_snapshot(manager).cluster, node_id))
        return PROTECTION_UNKNOWN;
    return (int)manager_judge_protection(manager, node_id, PROTECTION_UNKNOWN, request->now_us);
}

static void cluster_event_step(struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    const struct cluster_event *wanted = request->task;
    json_t *events = json_array();
    size_t limit = wanted->limit > 0 ? (size_t)wanted->limit : RECORDS_MAX;
    struct records records = records_since(cluster, 0);

    for (const struct record *record; json_array_size(events) < limit && (record = records_take_newest(&records));) {
        if (cluster_event_matches(wanted, cluster, record))
            (void)json_array_append_new(events, cluster_event_json(request, record));
    }
    if (json_array_size(events) == 0 && cluster_event_lacks_node(wanted, cluster)) {
        json_decref(events);
        request_refuse(request, ERR_NOT_FOUND, "\"rmctl cluster show\" lists the nodes",
                       "no node has this number or name");
        return;
    }
    request_answer(request, json_pack("{s:o, s:b, s:s, s:i, s:i, s:o*}", "events", events, "older",
                                      records.end == records.first && records.first > 0, "primary_conninfo",
                                      cluster_event_primary(request), "primary_demand",
                                      cluster_event_demand(request, cluster->primary.node_id), "own_demand",
                                      cluster_event_demand(request, request->control->settings->node_id),
                                      "standby_cluster", cluster_follows(cluster) ? json_true() : NULL));
}

const struct request_kind requests_cluster_event[] = {
    { .name = "cluster_event",
      .timeout_ms = REQUEST_QUICK_MS,
      .only_looks = true,
      .from_memory = true,
      .everyone = true,
      .arguments = cluster_event_arguments,
      .task_size = sizeof(struct cluster_event),
      .step = cluster_event_step },
    { .name = NULL },
};
