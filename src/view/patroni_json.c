/* patroni_json.c - see patroni_json.h. */
#include "view/patroni_json.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/text.h"
#include "pg/connections/conninfo.h"
#include "view/json_put.h"
#include "view/last_failover.h"
#include "view/source_view.h"

#define PORT_DEFAULT 5432
#define IMITATED_VERSION "4.1.0" /* the first with receive_lag and replay_lag in /cluster */

/* -- words -------------------------------------------------------------------------------------------------------- */

enum patroni_state patroni_state(const struct overview_member *row)
{
    const struct report *report = row->report;

    if (!report)
        return PATRONI_UNKNOWN;
    if (report->acting == ACT_CLONE)
        return PATRONI_CREATING_REPLICA;
    if (report->acting == ACT_STOP || report->acting == ACT_KILL)
        return PATRONI_STOPPING;
    switch (report->pg_state) {
    case PG_STANDBY:
    case PG_PRIMARY:
        return report->pg_answering ? PATRONI_RUNNING : PATRONI_UNKNOWN;
    case PG_STARTING:
        return PATRONI_STARTING;
    case PG_ORPHANS:
        return PATRONI_STOPPING;
    case PG_STOPPED:
        return report->trouble == TROUBLE_STOPPED ? PATRONI_CRASHED : PATRONI_STOPPED;
    case PG_ABSENT:
        return PATRONI_STOPPED;
    case PG_UNKNOWN:
        break;
    }
    return PATRONI_UNKNOWN;
}

static const char *patroni_state_name(const struct overview_member *row)
{
    switch (patroni_state(row)) {
    case PATRONI_CREATING_REPLICA:
        return "creating replica";
    case PATRONI_RUNNING:
        return "running";
    case PATRONI_STARTING:
        return "starting";
    case PATRONI_STOPPING:
        return "stopping";
    case PATRONI_STOPPED:
        return "stopped";
    case PATRONI_CRASHED:
        return "crashed";
    case PATRONI_UNKNOWN:
        break;
    }
    return "unknown";
}

bool patroni_is_unlocked(const struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;

    if (cluster_follows(cluster))
        return source_view_leader(overview->facts) == 0;
    return cluster->primary.phase != PRIMARY_ACTIVE || cluster_fenced(cluster) ||
           (!overview->lease.valid && cluster->pause == PAUSE_OFF);
}

static bool patroni_is_leader(const struct overview *overview, const struct overview_member *row)
{
    return row->member == status_agreed_primary(overview->facts) && !patroni_is_unlocked(overview);
}

static const char *patroni_standby_role(const struct overview *overview, const struct overview_member *row)
{
    return row->member->node_id == source_view_leader(overview->facts) ? "standby_leader" : "replica";
}

/* NULL: it gets no WAL. */
static const char *patroni_replication_state(const struct overview *overview, const struct overview_member *row)
{
    if (row->streaming)
        return "streaming";
    return source_view_follower(overview->facts, row->member).follows ? "in archive recovery" : NULL;
}

struct label patroni_scope(const struct status_facts *facts)
{
    if (facts->settings->patroni_scope[0])
        return label_of("%s", facts->settings->patroni_scope);
    return label_of("%016" PRIx64, status_cluster(facts)->cluster_id);
}

const char *patroni_version(const struct status_facts *facts)
{
    return facts->settings->patroni_scope[0] ? IMITATED_VERSION : RAFTMGR_VERSION;
}

/* Python's text of a moment: "2026-01-31 12:34:56.789+00:00". */
static json_t *patroni_make_moment(int64_t wall_us, char divider)
{
    char full[56];

    (void)text_print(full, sizeof full, "%s:00", clock_wall_text(wall_us).text);
    if (full[10] == ' ')
        full[10] = divider;
    return json_string(full);
}

/* What an operator has set for this node, under the names of Patroni's tags; NULL: nothing. */
static json_t *patroni_make_tags(const struct cluster *cluster, const struct member *member)
{
    const struct member *upstream = cluster_member(cluster, member->replication.upstream);
    json_t *tags = json_object();

    if (member_may_be_elected(member) != VERDICT_READY)
        json_put_flag(tags, "nofailover", true);
    if (!member_may_confirm(member))
        json_put_flag(tags, "nosync", true);
    if (member->replication.noloadbalance)
        json_put_flag(tags, "noloadbalance", true);
    if (upstream)
        json_put_text(tags, "replicatefrom", upstream->name);
    if (member->location[0])
        json_put_text(tags, "location", member->location);
    if (json_object_size(tags) != 0)
        return tags;
    json_decref(tags);
    return NULL;
}

bool patroni_has_tag(const struct cluster *cluster, const struct member *member, const char *name, const char *value)
{
    json_auto_t *tags = patroni_make_tags(cluster, member);
    const json_t *tag = json_object_get(tags, name);
    const char *text = json_is_true(tag) ? "true" : json_string_value(tag);
    bool has = text && strcmp(text, value) == 0;

    return has;
}

/* Returns the next scheduled restart of this member, or without one the next switchover. NULL: there is none. */
static const struct job *patroni_find_job(const struct cluster *cluster, const struct member *restarted)
{
    for (uint32_t i = 0; i < cluster->schedule.count; i++) {
        const struct job *job = &cluster->schedule.jobs[i];
        if (!restarted
                ? job->kind == JOB_SWITCHOVER
                : job->kind == JOB_RESTART_ALL || (job->kind == JOB_RESTART && job->node_id == restarted->node_id))
            return job;
    }
    return NULL;
}

/* These keys are there only if they have a value. */
static void patroni_put_extras(json_t *part, const struct overview *overview, const struct overview_member *row)
{
    const struct job *restart = patroni_find_job(overview->cluster, row->member);
    json_t *tags = patroni_make_tags(overview->cluster, row->member);

    if (restart)
        json_put(part, "scheduled_restart", json_pack("{s:o}", "schedule", patroni_make_moment(restart->at_us, 'T')));
    if (tags)
        json_put(part, "tags", tags);
    if (row->report && row->report->restart_need != RESTART_NOT_NEEDED)
        json_put_flag(part, "pending_restart", true);
}

/* -- /patroni ----------------------------------------------------------------------------------------------------- */

static const char *patroni_role(const struct overview *overview, const struct overview_member *row)
{
    if (!row->report || row->report->pg_state == PG_ABSENT)
        return "uninitialized";
    if (row->report->pg_state != PG_PRIMARY)
        return patroni_standby_role(overview, row);
    return patroni_is_leader(overview, row) ? "primary" : "demoted";
}

/* Positions are numbers here. */
static json_t *patroni_make_positions(const struct overview_member *row)
{
    json_t *part = json_object();

    if (row->report && row->report->pg_state == PG_PRIMARY) {
        json_put_number(part, "location", (int64_t)row->lsn.at);
        return part;
    }
    json_put_number(part, "received_location", (int64_t)row->lsn.at);
    json_put_number(part, "replayed_location", (int64_t)row->replayed.at);
    json_put_flag(part, "paused", row->replay_paused);
    return part;
}

static json_t *patroni_make_replication(const struct cluster *cluster, const struct report *report)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < report->walsender_count; i++) {
        const struct member *member = cluster_member(cluster, report->walsenders[i].node_id);
        if (!member)
            continue;
        json_t *part = json_object();
        json_put_text(part, "application_name", member->name);
        json_put_text(part, "state", report->walsenders[i].streaming ? "streaming" : "catchup");
        json_put_text(part, "sync_state", report->walsenders[i].synchronous ? "quorum" : "async");
        json_put_number(part, "sync_priority", report->walsenders[i].synchronous);
        (void)json_array_append_new(list, part);
    }
    return list;
}

static void patroni_put_server(json_t *part, const struct overview *overview, const struct overview_member *row)
{
    const struct pg_status *pg = &manager_snapshot(overview->facts->manager).node->pg;

    json_put_text(part, "state", patroni_state_name(row));
    json_put_text(part, "role", patroni_role(overview, row));
    if (pg->postmaster_started_us != 0)
        json_put(part, "postmaster_start_time", patroni_make_moment(pg->postmaster_started_us, ' '));
    if (row->server_version != NOT_KNOWN)
        json_put_number(part, "server_version", row->server_version);
    if (row->timeline != NOT_KNOWN)
        json_put_number(part, "timeline", row->timeline);
    json_put(part, "xlog", patroni_make_positions(row));
    if (patroni_replication_state(overview, row))
        json_put_text(part, "replication_state", patroni_replication_state(overview, row));
    if (row->synchronous)
        json_put_flag(part, "sync_standby", true);
    if (row->report && row->report->walsender_count != 0)
        json_put(part, "replication", patroni_make_replication(overview->cluster, row->report));
    patroni_put_extras(part, overview, row);
}

static json_t *patroni_make_program(const struct overview *overview)
{
    json_t *part = json_object();

    json_put_text(part, "version", patroni_version(overview->facts));
    json_put_text(part, "scope", patroni_scope(overview->facts).text);
    json_put_text(part, "name", overview->facts->settings->node_name);
    return part;
}

json_t *patroni_json_node(const struct status_facts *facts)
{
    struct overview overview;
    json_t *node = json_object();

    overview_make(facts, &overview);
    for (uint32_t i = 0; i < overview.member_count; i++)
        if (overview.members[i].member->raft_id == manager_snapshot(facts->manager).node->raft_id &&
            overview.members[i].member->kind == NODE_DATA)
            patroni_put_server(node, &overview, &overview.members[i]);
    if (overview.cluster->pause != PAUSE_OFF)
        json_put_flag(node, "pause", true);
    if (patroni_is_unlocked(&overview))
        json_put_flag(node, "cluster_unlocked", true);
    if (manager_snapshot(facts->manager).node->hello)
        json_put_number(node, "dcs_last_seen", (facts->wall_us - status_cut_off_us(facts)) / 1000000);
    json_put_text(node, "database_system_identifier", label_of("%" PRIu64, overview.cluster->system_identifier).text);
    json_put(node, "patroni", patroni_make_program(&overview));
    if (facts->settings->patroni_scope[0])
        json_put(node, "raftmgr", json_pack("{s:s}", "version", RAFTMGR_VERSION));
    return node;
}

/* -- /cluster ----------------------------------------------------------------------------------------------------- */

/* Where clients reach the member's PostgreSQL. */
static void patroni_put_host(json_t *part, const struct member *member)
{
    struct conninfo_facts facts;
    struct err err;
    uint64_t port = PORT_DEFAULT;

    if (conninfo_read(member->conninfo, &facts, &err) != 0)
        return;
    const char *host = facts.host[0] ? facts.host : facts.hostaddr;
    if (!host[0])
        return;
    if (facts.port[0])
        port = strtoull(facts.port, NULL, 10);
    json_put_text(part, "host", host);
    json_put_number(part, "port", (int64_t)port);
}

/* A position of a standby, and how many bytes of the primary's WAL come after it. */
static void patroni_put_position(json_t *part, const char *prefix, struct lsn at, struct lsn primary)
{
    char lsn_name[32];
    char lag_name[32];
    int64_t lag = primary.at > at.at ? (int64_t)(primary.at - at.at) : 0;

    (void)snprintf(lsn_name, sizeof lsn_name, "%slsn", prefix);
    (void)snprintf(lag_name, sizeof lag_name, "%slag", prefix);
    if (at.at != 0)
        json_put_lsn(part, lsn_name, at);
    else
        json_put_text(part, lsn_name, "unknown");
    json_put(part, lag_name, at.at != 0 && primary.at != 0 ? json_integer(lag) : json_string("unknown"));
}

static json_t *patroni_make_member(const struct overview *overview, const struct overview_member *row,
                                   struct lsn primary)
{
    json_t *part = json_object();
    bool leader = patroni_is_leader(overview, row);
    const char *replication = patroni_replication_state(overview, row);
    char url[2 * ADDRESS_SIZE];

    status_http_url(overview->facts, row->member, "/patroni", url, sizeof url);
    json_put_text(part, "name", row->member->name);
    json_put_text(part, "role",
                  leader             ? "leader"
                  : row->synchronous ? "sync_standby"
                                     : patroni_standby_role(overview, row));
    json_put_text(part, "state", replication ? replication : patroni_state_name(row));
    if (url[0])
        json_put_text(part, "api_url", url);
    patroni_put_host(part, row->member);
    if (row->timeline != NOT_KNOWN)
        json_put_number(part, "timeline", row->timeline);
    patroni_put_extras(part, overview, row);
    if (leader)
        return part;
    const struct follower_view follower = source_view_follower(overview->facts, row->member);
    if (follower.lag.bytes != NOT_KNOWN)
        primary = follower.report->end.lsn;
    patroni_put_position(part, "", row->lsn, primary);
    patroni_put_position(part, "receive_", row->lsn, primary);
    patroni_put_position(part, "replay_", row->replayed, primary);
    return part;
}

static void patroni_put_switchover(json_t *part, const struct cluster *cluster)
{
    const struct job *job = patroni_find_job(cluster, NULL);

    if (!job)
        return;
    const struct member *from = cluster_member(cluster, job->primary);
    const struct member *to = cluster_member(cluster, job->node_id);
    json_put(part, "scheduled_switchover",
             json_pack("{s:o, s:s*, s:s*}", "at", patroni_make_moment(job->at_us, 'T'), "from",
                       from ? from->name : NULL, "to", to ? to->name : NULL));
}

json_t *patroni_json_cluster(const struct status_facts *facts)
{
    struct overview overview;
    json_t *cluster = json_object();
    json_t *members = json_array();
    struct lsn primary = { 0 };

    overview_make(facts, &overview);
    for (uint32_t i = 0; i < overview.member_count; i++)
        if (overview.members[i].member == status_agreed_primary(facts))
            primary = overview.members[i].lsn;
    for (uint32_t i = 0; i < overview.member_count; i++)
        if (overview.members[i].member->kind == NODE_DATA)
            (void)json_array_append_new(members, patroni_make_member(&overview, &overview.members[i], primary));
    json_put(cluster, "members", members);
    if (overview.cluster->pause != PAUSE_OFF)
        json_put_flag(cluster, "pause", true);
    patroni_put_switchover(cluster, overview.cluster);
    json_put_text(cluster, "scope", patroni_scope(facts).text);
    return cluster;
}

/* -- /config ------------------------------------------------------------------------------------------------------ */

/* Patroni's times are whole seconds. */
static int64_t patroni_seconds(uint32_t ms)
{
    return ((int64_t)ms + 999) / 1000;
}

json_t *patroni_json_config(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct policy *policy = &cluster->policy;
    json_t *config = json_object();

    json_put_number(config, "ttl", patroni_seconds(policy->lease_ttl_ms));
    json_put_number(config, "loop_wait", patroni_seconds(policy->failure_timeout_ms));
    json_put_number(config, "primary_start_timeout", patroni_seconds(policy->primary_start_timeout_ms));
    json_put_number(config, "maximum_lag_on_failover", (int64_t)policy->maximum_lag_on_failover_bytes);
    json_put_flag(config, "synchronous_mode", policy->durability != DURABILITY_ASYNC);
    json_put_flag(config, "synchronous_mode_strict", policy->durability == DURABILITY_STRICT);
    json_put_number(config, "synchronous_node_count", policy->synchronous_count);
    if (cluster->pause != PAUSE_OFF)
        json_put_flag(config, "pause", true);
    return config;
}

/* -- /history ----------------------------------------------------------------------------------------------------- */

/*
 * Takes the record of the last promotion; NULL: none is kept. PROMOTED writes one record, and the
 * beginning of one timeline, so both lists have the same order.
 */
static const struct record *patroni_next_promotion(struct records *records)
{
    for (const struct record *record; (record = records_take_newest(records));) {
        if (record_is_promotion(record))
            return record;
    }
    return NULL;
}

static json_t *patroni_make_promotion(const struct cluster *cluster, const struct known_timeline *known,
                                      const struct record *record)
{
    const struct member *member = cluster_member(cluster, known->node_id);
    json_t *row = json_array();

    (void)json_array_append_new(row, json_integer(known->parent.no));
    (void)json_array_append_new(row, json_integer((json_int_t)known->begin.at));
    /* The reason that PostgreSQL writes into its history file after each promotion. */
    (void)json_array_append_new(row, json_make_text(record ? record->text : "no recovery target specified"));
    if (!record)
        return row;
    (void)json_array_append_new(row, patroni_make_moment(record->wall_us, 'T'));
    if (member)
        (void)json_array_append_new(row, json_make_text(member->name));
    return row;
}

json_t *patroni_json_history(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    json_t *history = json_array();
    struct records records = records_since(cluster, 0);

    for (uint32_t i = cluster->known_timeline_count; i > 0; i--) {
        const struct known_timeline *known = &cluster->known_timelines[i - 1];
        if (known->begin.at == 0 || known->parent.no == 0)
            continue;
        const struct record *record = patroni_next_promotion(&records);
        (void)json_array_insert_new(history, 0, patroni_make_promotion(cluster, known, record));
    }
    return history;
}
