/* source_json.c - writes the parts of the status object that only a standby cluster has. See source_view.h. */
#include "view/json_put.h"
#include "view/source_view.h"

static void source_json_put_answer(json_t *part, const char *host, struct wal_point end, int64_t contact_ms)
{
    json_put_text(part, "host", host && host[0] ? host : NULL);
    json_put_number(part, "timeline", end.timeline.no != 0 ? (int64_t)end.timeline.no : NOT_KNOWN);
    json_put_lsn(part, "lsn", end.lsn);
    json_put_number(part, "contact_ms", contact_ms);
}

static void source_json_put_lag(json_t *part, struct source_lag lag)
{
    json_put_number(part, "lag_bytes", lag.bytes);
    json_put_number(part, "lag_ms", lag.ms);
    json_put_number(part, "lag_age_ms", lag.age_ms);
}

json_t *source_json(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);

    if (!cluster_follows(cluster))
        return NULL;
    const struct source_view view = source_view_make(facts);
    json_t *part = json_object();
    json_put_text(part, "kind", view.archive ? "archive" : "server");
    json_put_flag(part, "following", view.following > 0);
    source_json_put_answer(part, view.host, view.end, view.contact_ms);
    source_json_put_lag(part, view.lag);
    json_put_number(part, "standby_leader", source_view_leader(facts));
    json_put_lsn(part, "shutdown_checkpoint", cluster->following.demoted_at);
    return part;
}

json_t *source_json_member(const struct status_facts *facts, const struct member *member)
{
    static const struct source_report silent;
    const struct cluster *cluster = status_cluster(facts);
    const struct source_link *link = &cluster->following.link;

    if (!cluster_follows(cluster) || member->kind != NODE_DATA)
        return NULL;
    const struct follower_view view = source_view_follower(facts, member);
    const struct source_report *report = view.report ? view.report : &silent;
    const struct label slot = source_slot(link->tag, member->node_id);
    json_t *part = json_object();
    json_put_text(part, "state", view.report ? source_state_name(report->state) : "unknown");
    json_put_flag(part, "following", view.follows);
    source_json_put_answer(part, link->archive[0] ? NULL : report->host, report->end, view.contact_ms);
    source_json_put_lag(part, view.lag);
    json_put_flag(part, "promotable", view.promotable);
    json_put_text(part, "slot", link->archive[0] ? NULL : slot.text);
    return part;
}
