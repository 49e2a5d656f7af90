/* repmgr_rows.c - makes the rows of repmgr.nodes and repmgr.events. See repmgr_rows.h. */
#include "view/repmgr_rows.h"

#include "base/text.h"
#include "core/epoch.h"
#include "pg/connections/conninfo.h"

bool repmgr_rows_active(const struct manager *manager, const struct member *member, int64_t now_us)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    const struct report *report = manager_recent_report(manager, member, now_us);

    if (member->node_id == cluster->primary.node_id)
        return true;
    /* A daemon that has just started has not received the first reports yet. */
    if (!report)
        return now_us - manager_snapshot(manager).started_us < assess_current_us(cluster);
    if (member->kind == NODE_WITNESS)
        return true;
    return (report->pg_state == PG_STANDBY || report->pg_state == PG_STARTING) && report->following;
}

/* Appends to a list like "a,b". */
static void repmgr_rows_append_item(char *list, size_t size, const char *item)
{
    text_add(list, size, ",", "%s", item);
}

/* Writes the conninfo with other hosts and ports. name: application_name, or NULL. "": it is too long. */
static void repmgr_rows_redirect(const char *conninfo, const char *hosts, const char *ports, const char *name,
                                 char *ret_text)
{
    const struct conninfo_pair pairs[] = {
        { "host", hosts }, { "hostaddr", NULL }, { "port", ports }, { "application_name", name }
    };
    AUTO(buf) text = { .max = CONNINFO_SIZE - 1 };

    if (conninfo_change(conninfo, pairs, ARRAY_LEN(pairs), &text, NULL) < 0 || text.failed)
        return;
    memcpy(ret_text, text.bytes, text.length);
    ret_text[text.length] = '\0';
}

/* The address of the witness' daemon, which is no server of PostgreSQL. */
static void repmgr_rows_lead_nowhere(const char *conninfo, const struct member *witness, char *ret_text)
{
    const char *colon = strrchr(witness->address, ':');
    const char *host = witness->address + (witness->address[0] == '[');
    size_t length = colon ? (size_t)(colon - host) : 0;
    char text[ADDRESS_SIZE];

    if (length == 0)
        return;
    (void)snprintf(text, sizeof text, "%.*s", (int)(host == witness->address ? length : length - 1), host);
    repmgr_rows_redirect(conninfo, text, colon + 1, NULL, ret_text);
}

void repmgr_rows_witness_conninfo(const struct cluster *cluster, const struct member *witness, int32_t pid,
                                  char *ret_text)
{
    char name[NAME_SIZE];
    char hosts[CONNINFO_SIZE] = "";
    char ports[CONNINFO_SIZE] = "";
    const char *first = NULL;
    bool plain = true;
    uint32_t at = 0; /* the primary: the others may be down, and libpq tries the hosts in their order */

    while (at < cluster->member_count && cluster->members[at].node_id != cluster->primary.node_id)
        at++;
    ret_text[0] = '\0';
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[(at + i) % cluster->member_count];
        struct conninfo_facts facts;
        if (member->kind != NODE_DATA || !member->registered || conninfo_read(member->conninfo, &facts, NULL) < 0)
            continue;
        first = first ? first : member->conninfo;
        repmgr_rows_append_item(hosts, sizeof hosts, facts.host[0] ? facts.host : facts.hostaddr);
        repmgr_rows_append_item(ports, sizeof ports, facts.port[0] ? facts.port : "5432");
        plain = plain && facts.port[0] == '\0';
    }
    (void)snprintf(name, sizeof name, SCHEMA_WITNESS_NAME "%" PRId32, pid);
    if (first && pid)
        repmgr_rows_redirect(first, hosts, plain ? NULL : ports, name, ret_text);
    else if (first)
        repmgr_rows_lead_nowhere(first, witness, ret_text);
}

/* The server from which the member receives WAL, as it says itself. For others it is the primary. */
static int32_t repmgr_rows_upstream(const struct manager *manager, const struct member *member, int64_t now_us)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    int64_t age_us;
    const struct report *report = manager_report_of(manager, member, now_us, &age_us);
    const struct member *upstream = report && report->following ? cluster_member(cluster, report->upstream) : NULL;

    return upstream && upstream->registered ? upstream->node_id : cluster->primary.node_id;
}

static void make_row(const struct manager *manager, const struct member *member, int64_t now_us,
                     struct pg_schema_node *row)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    bool primary = member->node_id == cluster->primary.node_id;
    bool witness = member->kind == NODE_WITNESS;
    const struct report *report = manager_recent_report(manager, member, now_us);
    struct conninfo_facts facts = { 0 };

    row->node_id = member->node_id;
    row->upstream_node_id = primary ? 0 : repmgr_rows_upstream(manager, member, now_us);
    row->active = repmgr_rows_active(manager, member, now_us);
    row->priority = witness ? 0 : member->priority;
    (void)text_copy(row->node_name, sizeof row->node_name, member->name);
    (void)text_copy(row->type, sizeof row->type, primary ? "primary" : witness ? "witness" : "standby");
    (void)text_copy(row->location, sizeof row->location, member->location);
    (void)text_copy(row->config_file, sizeof row->config_file, member->config_file);
    if (witness)
        repmgr_rows_witness_conninfo(cluster, member, report ? report->daemon_pid : 0, row->conninfo);
    else
        (void)text_copy(row->conninfo, sizeof row->conninfo, member->conninfo);
    (void)conninfo_read(row->conninfo, &facts, NULL); /* on failure the user stays unknown */
    (void)text_copy(row->repluser, sizeof row->repluser,
                    member->replication_user[0] ? member->replication_user : facts.user);
    if (!witness)
        (void)text_copy(row->slot_name, NAME_SIZE, member_slot(member).text);
}

/* The time of a record. Records of one command have the same, and clients sort events by it: each gets a microsecond
 * more than the one before it. */
static int64_t record_time(const struct cluster *cluster, uint64_t number)
{
    int64_t wall_us = cluster_record(cluster, number)->wall_us;
    uint64_t first = number;

    while (first > 0 && cluster_record(cluster, first - 1) && cluster_record(cluster, first - 1)->wall_us == wall_us)
        first--;
    return wall_us + (int64_t)(number - first);
}

static bool is_event_of(const struct pg_schema_event *event, const struct cluster *cluster, uint64_t number)
{
    const struct record *record = cluster_record(cluster, number);

    return event->node_id == record->node_id && event->at_us == record_time(cluster, number) &&
           strcmp(event->event, record_name(record->kind)) == 0;
}

/* Number of the first record that `before` does not cover. */
static uint64_t first_new(const struct cluster *cluster, const struct pg_schema *before)
{
    uint64_t oldest = records_since(cluster, 0).first;

    for (uint64_t i = cluster->record_count; before->event_count > 0 && i > oldest; i--)
        if (is_event_of(&before->events[before->event_count - 1], cluster, i - 1))
            return i;
    return oldest;
}

static void add_events(const struct cluster *cluster, const struct pg_schema *before, struct pg_schema *schema)
{
    uint64_t from = first_new(cluster, before);

    if (from == cluster->record_count) {
        memcpy(schema->events, before->events, sizeof schema->events);
        schema->event_count = before->event_count;
        return;
    }
    for (uint64_t i = from; i < cluster->record_count && schema->event_count < SCHEMA_EVENTS_MAX; i++) {
        const struct record *record = cluster_record(cluster, i);
        struct pg_schema_event *event = &schema->events[schema->event_count++];
        event->node_id = record->node_id;
        event->successful = record->successful;
        event->at_us = record_time(cluster, i);
        (void)text_copy(event->event, sizeof event->event, record_name(record->kind));
        (void)text_print(event->details, sizeof event->details, "%s", record_words(record).text);
    }
}

void repmgr_rows_make(const struct manager *manager, const struct pg_schema *before, int64_t now_us,
                      struct pg_schema *ret_schema)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    uint64_t term = epoch_token_count(cluster->token.no);

    memset(ret_schema, 0, sizeof *ret_schema);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        if (cluster->members[i].registered)
            make_row(manager, &cluster->members[i], now_us, &ret_schema->nodes[ret_schema->node_count++]);
    add_events(cluster, before, ret_schema);
    ret_schema->voting_term = term > INT32_MAX ? INT32_MAX : (int32_t)term;
}

/* The position of a standby, as its connection to the primary shows it. NULL: there is none, as of a cascaded standby.
 */
static const struct walsender_status *find_walsender(const struct pg_status *pg, const struct member *member)
{
    for (uint32_t i = 0; i < pg->walsender_count; i++)
        if (pg->walsenders[i].streaming && strcasecmp(pg->walsenders[i].name, member->name) == 0)
            return &pg->walsenders[i];
    return NULL;
}

void repmgr_rows_add_progress(const struct manager *manager, int64_t now_us, struct pg_schema *schema)
{
    const struct cluster *cluster = manager_snapshot(manager).cluster;
    const struct pg_status *pg = &manager_snapshot(manager).node->pg;

    schema->primary_node_id = cluster->primary.node_id;
    schema->primary_end = pg->end;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        struct pg_schema_progress *row = &schema->progress[schema->progress_count];
        const struct walsender_status *walsender = find_walsender(pg, member);
        const struct report *report = manager_recent_report(manager, member, now_us);
        if (!member->registered || member->kind == NODE_WITNESS || member->node_id == cluster->primary.node_id)
            continue;
        if (walsender)
            *row = (struct pg_schema_progress){ member->node_id, walsender->flushed, walsender->replayed,
                                                walsender->lag_us };
        else if (report && report->following && report->receiver_streaming)
            *row = (struct pg_schema_progress){ member->node_id, report->end, report->replayed, report->replay_lag_us };
        else
            continue;
        if (report && report->acting == ACT_RECEIVE) { /* pg_receivewal replays nothing */
            row->replayed = report->replayed;
            row->lag_us = report->replay_lag_us;
        }
        schema->progress_count++;
    }
}

static bool same_node(const struct pg_schema_node *left, const struct pg_schema_node *right)
{
    return left->node_id == right->node_id && left->upstream_node_id == right->upstream_node_id &&
           left->active == right->active && left->priority == right->priority &&
           strcmp(left->node_name, right->node_name) == 0 && strcmp(left->type, right->type) == 0 &&
           strcmp(left->location, right->location) == 0 && strcmp(left->conninfo, right->conninfo) == 0 &&
           strcmp(left->repluser, right->repluser) == 0 && strcmp(left->slot_name, right->slot_name) == 0 &&
           strcmp(left->config_file, right->config_file) == 0;
}

static bool same_event(const struct pg_schema_event *left, const struct pg_schema_event *right)
{
    return left->node_id == right->node_id && left->successful == right->successful && left->at_us == right->at_us &&
           strcmp(left->event, right->event) == 0 && strcmp(left->details, right->details) == 0;
}

bool repmgr_rows_equal(const struct pg_schema *left, const struct pg_schema *right)
{
    bool same = left->node_count == right->node_count && left->event_count == right->event_count &&
                left->voting_term == right->voting_term;

    for (uint32_t i = 0; same && i < left->node_count; i++)
        same = same_node(&left->nodes[i], &right->nodes[i]);
    for (uint32_t i = 0; same && i < left->event_count; i++)
        same = same_event(&left->events[i], &right->events[i]);
    return same;
}
