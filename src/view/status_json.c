/* status_json.c - writes the overview as JSON, and decides nothing. See status_json.h. */
#include "view/status_json.h"

#include "base/clock.h"
#include "base/moment.h"
#include "core/log/compatibility.h"
#include "core/messages/control_protocol.h"
#include "core/operate/pending.h"
#include "view/backups.h"
#include "view/candidates_json.h"
#include "view/change.h"
#include "view/client_errors_json.h"
#include "view/copies_json.h"
#include "view/json_put.h"
#include "view/overview.h"
#include "view/proxy_json.h"
#include "view/schedule_json.h"
#include "view/silences.h"
#include "view/source_view.h"
#include "view/waits_json.h"

#define VERSION_OF_FORMAT 1

/* -- values ------------------------------------------------------------------------------------------------------- */

static void put_moment(json_t *object, const char *name, int64_t wall_us)
{
    json_put_text(object, name, clock_wall_text(wall_us).text);
}

static void put_notes(json_t *object, const char *name, const struct notes *notes)
{
    json_t *list = json_array();

    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text))
        (void)json_array_append_new(list, json_make_text(text));
    json_put(object, name, list);
}

static void put_nodes(json_t *object, const char *name, const struct node_list *nodes)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < nodes->count; i++)
        (void)json_array_append_new(list, json_integer(nodes->node_ids[i]));
    json_put(object, name, list);
}

/* -- parts -------------------------------------------------------------------------------------------------------- */

static json_t *json_verdict(const struct overview *overview)
{
    const struct headline headline = overview_headline(overview);
    json_t *part = json_object();

    json_put_text(part, "level", headline_level_name(headline.level));
    json_put_text(part, "text", headline.text);
    return part;
}

static json_t *json_cluster(const struct cluster *cluster)
{
    json_t *part = json_object();
    char text[32];

    (void)snprintf(text, sizeof text, "%016" PRIx64, cluster->cluster_id);
    json_put_text(part, "id", text);
    (void)snprintf(text, sizeof text, "%" PRIu64, cluster->system_identifier);
    json_put_text(part, "system_identifier", text);
    json_put_number(part, "epoch", cluster->epoch);
    json_put_number(part, "failure_timeout_ms", cluster->policy.failure_timeout_ms);
    return part;
}

static json_t *json_node(const struct status_facts *facts)
{
    const struct pg_result *failed = manager_snapshot(facts->manager).failed_action;
    json_t *part = json_object();

    json_put_number(part, "node_id", facts->settings->node_id);
    json_put_text(part, "node_name", facts->settings->node_name);
    json_put_text(part, "kind", facts->settings->node_kind == NODE_WITNESS ? "witness" : "data");
    json_put_number(part, "start_no", (int64_t)facts->start_no);
    json_put_flag(part, "hello_applied", manager_snapshot(facts->manager).node->hello);
    json_put_text(part, "daemon_version", RAFTMGR_VERSION);
    json_put_text(part, "failed_action", failed ? act_name(failed->kind) : NULL);
    json_put_text(part, "action_error", failed ? failed->text : NULL);
    return part;
}

static json_t *json_raft(const struct overview_raft *raft)
{
    json_t *part = json_object();

    json_put_number(part, "leader", raft->leader);
    json_put_number(part, "term", (int64_t)raft->term);
    json_put_number(part, "commit_index", (int64_t)raft->commit_index);
    json_put_number(part, "applied_index", (int64_t)raft->applied_index);
    json_put_flag(part, "blocked", raft->blocked);
    put_nodes(part, "voters", &raft->voters);
    put_nodes(part, "learners", &raft->learners);
    return part;
}

static json_t *json_primary(const struct overview_primary *primary)
{
    if (!primary->agreed)
        return NULL;
    json_t *part = json_object();
    json_put_number(part, "node_id", primary->agreed->node_id);
    json_put_text(part, "node_name", primary->name);
    json_put_number(part, "token", (int64_t)primary->agreed->token.no);
    json_put_number(part, "timeline", primary->agreed->timeline.no);
    json_put_text(part, "phase", primary->phase);
    put_moment(part, "since", primary->agreed->since_us);
    json_put_number(part, "since_ms", primary->since_ms);
    return part;
}

static json_t *json_lease(const struct overview *overview)
{
    const struct overview_lease *lease = &overview->lease;
    json_t *part = json_object();
    json_t *grants = json_array();

    for (uint32_t i = 0; i < lease->grant_count; i++) {
        json_t *grant = json_object();
        json_put_number(grant, "node_id", lease->grants[i].node_id);
        json_put_flag(grant, "granted", lease->grants[i].granted);
        json_put_number(grant, "left_ms", lease->grants[i].left_ms);
        json_put_text(grant, "why", lease->grants[i].why);
        (void)json_array_append_new(grants, grant);
    }
    json_put_number(part, "node_id", overview->cluster->primary.node_id);
    json_put_number(part, "token", (int64_t)overview->cluster->primary.token.no);
    json_put_flag(part, "valid", lease->valid);
    json_put_number(part, "left_ms", lease->left_ms);
    json_put_flag(part, "endless", overview->cluster->pause != PAUSE_OFF);
    json_put(part, "grants", grants);
    return part;
}

static json_t *json_guard(const struct overview_guard *guard)
{
    json_t *part = json_object();

    json_put_flag(part, "armed", guard->armed);
    json_put_number(part, "pid", guard->pid);
    json_put_number(part, "kill_in_ms", guard->kill_in_ms);
    json_put_text(part, "problem", guard->problem);
    return part;
}

/* -- members ------------------------------------------------------------------------------------------------------ */

static void put_registered(json_t *part, const struct overview_member *row)
{
    const struct member *member = row->member;
    bool witness = member->kind == NODE_WITNESS;

    json_put_number(part, "node_id", member->node_id);
    json_put_text(part, "node_name", member->name);
    json_put_text(part, "kind", witness ? "witness" : "data");
    json_put_flag(part, "untrusted", member->keys.untrusted);
    json_put_text(part, "location", member->location);
    json_put_number(part, "priority", witness ? 0 : member->priority);
    json_put_flag(part, "nosync", member->replication.nosync);
    json_put_flag(part, "noloadbalance", member->replication.noloadbalance);
    json_put_number(part, "apply_delay_ms", member->replication.apply_delay_ms);
    json_put_text(part, "role", row->role);
    json_put_flag(part, "former_primary", row->former_primary);
    json_put_text(part, "raft", row->raft);
    json_put_flag(part, "registered", member->registered);
    json_put_flag(part, "active", row->active);
    json_put_text(part, "address", member->address);
    json_put_text(part, "conninfo", row->conninfo[0] ? row->conninfo : NULL);
}

static void put_postgres(json_t *part, const struct overview_member *row)
{
    json_put_text(part, "pg", row->pg);
    json_put(part, "answering", row->pg ? json_boolean(row->answering) : NULL);
    json_put_number(part, "timeline", row->timeline);
    json_put_lsn(part, "lsn", row->lsn);
    json_put_lsn(part, "replayed_lsn", row->replayed);
    json_put_number(part, "lag_bytes", row->lag_bytes);
    json_put_number(part, "lag_ms", row->lag_ms);
    json_put_number(part, "upstream", row->upstream);
    json_put_flag(part, "cascaded", row->cascaded);
    json_put_flag(part, "streaming", row->streaming);
    json_put_text(part, "attached", row->attached);
    json_put_flag(part, "synchronous", row->synchronous);
    json_put_text(part, "slot", row->slot[0] ? row->slot : NULL);
    json_put_flag(part, "replay_paused", row->replay_paused);
    json_put_number(part, "server_version", row->server_version);
}

/* The nodes from which this one could not stream, if they became the primary. */
static json_t *json_refusals(const struct report *report)
{
    json_t *list = json_array();

    for (uint32_t i = 0; report && i < report->problems.count; i++)
        if (report->problems.list[i].kind == PROBLEM_KIND_UPSTREAM)
            (void)json_array_append_new(list, json_integer(report->problems.list[i].node_id));
    return list;
}

static const char *binaries_name(const struct report *report)
{
    static const char *const names[] = { [BINARIES_UPDATED] = "updated", [BINARIES_INCOMPATIBLE] = "incompatible" };

    return report ? names[report->binaries] : NULL;
}

/* Whether PostgreSQL waits for a restart. */
static const char *restart_name(const struct report *report)
{
    static const char *const names[] = { [RESTART_NEEDED] = "needed", [RESTART_IN_PLACE] = "in place" };

    return report ? names[report->restart_need] : NULL;
}

/* NULL: not known. */
static const char *module_name(const struct report *report)
{
    static const char *const names[] = {
        [MODULE_OFF] = "off", [MODULE_PENDING] = "pending", [MODULE_FAILED] = "failed", [MODULE_ON] = "on"
    };

    return report ? names[report->module] : NULL;
}

static const char *parameters_name(const struct status_facts *facts, const struct report *report)
{
    if (pending_parameters(status_cluster(facts), report))
        return "loading";
    return report && report->pg_answering && report->differing.count > 0 ? "differing" : NULL;
}

static json_t *json_member(const struct status_facts *facts, const struct overview_member *row)
{
    json_t *part = json_object();

    put_registered(part, row);
    json_put_text(part, "state", row->state);
    json_put_flag(part, "reachable", row->report != NULL);
    json_put_number(part, "age_ms", row->age_ms);
    put_postgres(part, row);
    json_put(part, "source", source_json_member(facts, row->member));
    json_put_number(part, "start_no", row->last ? (int64_t)row->last->start_no : NOT_KNOWN);
    json_put_number(part, "applied_index", row->last ? (int64_t)row->last->applied : NOT_KNOWN);
    json_put_text(part, "daemon_version", row->release ? row->release->version : NULL);
    json_put_number(part, "format_max", row->release ? (int64_t)row->release->format_max : NOT_KNOWN);
    json_put_number(part, "daemon_pid", row->daemon_pid);
    json_put_flag(part, "daemon_ended", row->daemon_ended);
    json_put_number(part, "primary_seen_ms", row->primary_seen_ms);
    if (row->reaches_known)
        put_nodes(part, "reaches", &row->reaches);
    else
        json_put(part, "reaches", NULL);
    json_put_number(part, "reaches_from", row->reaches_from);
    json_put_number(part, "lease_left_ms", row->lease_left_ms);
    json_put(part, "guard_armed", row->pg && row->report ? json_boolean(row->report->guard_armed) : NULL);
    json_put_text(part, "restart", restart_name(row->report));
    json_put_text(part, "shared_parameters", parameters_name(facts, row->report));
    json_put_text(part, "binaries", binaries_name(row->report));
    json_put_text(part, "fence_module", module_name(row->report));
    json_put_text(part, "action", row->action);
    json_put(part, "order", copies_json_order(row->member));
    json_put(part, "cannot_stream_from", json_refusals(row->report));
    put_notes(part, "problems", &row->problems);
    return part;
}

static json_t *json_members(const struct overview *overview)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < overview->member_count; i++)
        (void)json_array_append_new(list, json_member(overview->facts, &overview->members[i]));
    return list;
}

/* -- what is required, what happens, what comes next -------------------------------------------------------------- */

static json_t *json_requirements(const struct overview *overview)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < overview->requirement_count; i++) {
        const struct overview_requirement *row = &overview->requirements[i];
        json_t *part = json_object();
        json_put_number(part, "version", (int64_t)row->agreed->version);
        json_put_number(part, "token", (int64_t)row->agreed->token.no);
        json_put_number(part, "k", row->agreed->k);
        put_nodes(part, "members", &row->members);
        json_put_flag(part, "in_effect", row->in_effect);
        (void)json_array_append_new(list, part);
    }
    return list;
}

static json_t *json_operation(const struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct overview_operation *operation = &overview->operation;
    const struct operation *agreed = operation->agreed;

    if (!agreed)
        return NULL;
    json_t *part = json_object();
    json_put_text(part, "kind", operation->kind);
    json_put_text(part, "part_of",
                  overview_change_pauses(cluster) ? change_kind_name(cluster->change.wish.kind) : NULL);
    json_put_text(part, "phase", operation->phase);
    json_put_number(part, "node_id", operation->node_id);
    json_put_number(part, "from", operation->from);
    put_moment(part, "since",
               cluster_follows(cluster) ? overview->facts->wall_us - operation->since_ms * 1000 : agreed->since_us);
    json_put_number(part, "since_ms", operation->since_ms);
    json_put_number(part, "deadline_ms", operation->deadline_ms);
    json_put_text(part, "waiting_for", operation->waiting_for);
    put_notes(part, "why", &operation->why);
    json_put_flag(part, "needs_operator", operation->needs_operator);
    return part;
}

static json_t *json_removed(const struct cluster *cluster)
{
    json_t *ids = json_array();

    for (uint64_t i = 0; i < cluster->removed_count && i < REMOVED_MAX; i++)
        (void)json_array_append_new(ids, json_integer(cluster->removed[i].node_id));
    return ids;
}

static json_t *json_lost_slots(const struct lost_slots *lost)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < lost->count; i++) {
        json_t *slot = json_object();
        json_put_text(slot, "name", lost->list[i].name);
        json_put_flag(slot, "logical", lost->list[i].logical);
        json_put_text(slot, "missing_on", lost->list[i].missing_on[0] ? lost->list[i].missing_on : NULL);
        (void)json_array_append_new(list, slot);
    }
    return list;
}

static json_t *json_logical_slots(const struct cluster *cluster, const struct slot_outlook *outlook)
{
    json_t *list = json_array();

    for (const struct slot_prospect *slot = outlook->slots; slot < outlook->slots + outlook->count; slot++) {
        json_t *part = json_object();
        json_t *missing = json_array();
        char statement[TEXT_SIZE];
        for (uint32_t i = 0; i < cluster->member_count; i++)
            if (slot->missing_on >> i & 1)
                (void)json_array_append_new(missing, json_make_text(cluster->members[i].name));
        const char *quote = slot->name[0] <= '9' ? "\"" : "";
        (void)text_print(statement, sizeof statement, "ALTER_REPLICATION_SLOT %s%s%s (FAILOVER true)", quote,
                         slot->name, quote);
        json_put_text(part, "name", slot->name);
        json_put_flag(part, "failover", slot->failover);
        json_put_flag(part, "ready", slot->state == SLOT_STATE_READY);
        json_put_text(part, "state", slot_state_name(slot->state));
        json_put(part, "missing_on", missing);
        json_put_text(part, "conversion", slot->convertible ? statement : NULL);
        (void)json_array_append_new(list, part);
    }
    return list;
}

static json_t *json_survivable(const struct overview *overview)
{
    json_t *part = json_object();

    json_put_flag(part, "one_more_failure", overview->survives_one_more);
    json_put_text(part, "why", overview->survives_one_more ? NULL : overview->survives_why);
    json_put_text(part, "caveat",
                  overview->survives_one_more && overview->survives_caveat[0] ? overview->survives_caveat : NULL);
    json_put_flag(part, "awaits_slot", overview->awaits_slot);
    json_put_text(part, "lost_slot", overview->lost_slot[0] ? overview->lost_slot : NULL);
    (void)json_object_set_new(part, "lost_slots", json_lost_slots(&overview->lost_slots));
    json_put_number(part, "crash_failover_ms", overview->crash_failover_ms);
    json_put_number(part, "host_failover_ms", overview->host_failover_ms);
    json_put_number(part, "failover_replay_bytes", (int64_t)overview->failover_replay_bytes);
    return part;
}

static json_t *json_replaced(const struct cluster *cluster, const struct silent_primary *replaced)
{
    json_t *part = json_object();
    uint32_t value_s = 0;
    char text[NOTE_SIZE];

    silences_explain(cluster, replaced, text);
    json_put_number(part, "node_id", replaced->node_id);
    json_put_number(part, "silent_ms", replaced->silent_ms);
    json_put_text(part, "setting", silences_find_remedy(replaced, &value_s));
    json_put_number(part, "value_ms", value_s != 0 ? value_s * INT64_C(1000) : NOT_KNOWN);
    json_put_text(part, "text", text);
    return part;
}

static json_t *json_silence(const struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    struct silence_record longest = silences_find(overview->facts);
    json_t *part = json_object();

    json_put_number(part, "longest_ms", longest.host_ms);
    json_put_number(part, "limit_ms", cluster->policy.failure_timeout_ms);
    json_put_number(part, "longest_stall_ms", longest.daemon_ms);
    json_put_number(part, "stall_limit_ms", policy_stall_us(&cluster->policy) / 1000);
    json_put(part, "replaced", longest.replaced.silent_ms != 0 ? json_replaced(cluster, &longest.replaced) : NULL);
    return part;
}

json_t *status_record_json(const struct record *record)
{
    json_t *part = json_object();

    put_moment(part, "at", record->wall_us);
    json_put_text(part, "event", record_name(record->kind));
    json_put_number(part, "node_id", record->node_id);
    json_put_number(part, "token", (int64_t)record->token.no);
    json_put_text(part, "text", record->text[0] ? record_words(record).text : NULL);
    return part;
}

static json_t *json_history(const struct overview *overview)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < overview->history_count; i++)
        (void)json_array_append_new(list, status_record_json(overview->history[i]));
    return list;
}

static json_t *json_format(const struct overview *overview)
{
    json_t *part = json_object();
    uint32_t held_at = upgrade_held_at(overview->cluster);

    json_put_number(part, "agreed", overview->cluster->origin == ORIGIN_FORMAT0_OPEN ? 0 : overview->cluster->format);
    json_put_number(part, "newest", overview->upgrade.wanted);
    json_put_number(part, "held_at", held_at != 0 ? (int64_t)held_at : NOT_KNOWN);
    json_put_text(part, "waiting_for", overview->upgrade_waits_for[0] ? overview->upgrade_waits_for : NULL);
    return part;
}

static json_t *json_keys(const struct overview_keys *keys)
{
    json_t *part = json_object();

    json_put_flag(part, "in_force", keys->lacking.count == 0);
    json_put_text(part, "kind", keys->certificates ? "certificate" : "key");
    put_nodes(part, "lacking", &keys->lacking);
    json_put_text(part, "weakness", keys->weakness[0] ? keys->weakness : NULL);
    return part;
}

static void append_advice(json_t *list, const struct overview *overview, const char *text, struct advice advice)
{
    json_auto_t *part = json_object();

    json_put_text(part, "text", text);
    if (text && json_put_advice(part, text, &advice, overview->facts->settings->node_name))
        (void)json_array_append(list, part);
}

static void append_advice_of(json_t *list, const struct overview *overview, const struct notes *notes)
{
    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text))
        append_advice(list, overview, text, notes_advice(text));
}

/* The next steps of all texts in the status. */
static json_t *json_advice(const struct overview *overview)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < overview->member_count; i++)
        append_advice_of(list, overview, &overview->members[i].problems);
    append_advice_of(list, overview, &overview->problems);
    append_advice(list, overview, overview->waiting_for, overview->waiting_advice);
    append_advice_of(list, overview, &overview->operation.why);
    append_advice_of(list, overview, &overview->notes);
    return list;
}

static void append_named(json_t *list, const struct overview *overview, const struct notes *notes)
{
    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text)) {
        const struct note_head head = notes_head(text);
        const struct problem_row *row = problem_row(head.name);
        const struct advice advice = notes_advice(text);
        json_t *part = json_object();
        json_put_text(part, "name", row->name);
        json_put_number(part, "node_id", head.node_id);
        json_put_text(part, "severity", problem_severity_name(row->severity));
        json_put_flag(part, "passes", row->course == COURSE_PASSES);
        json_put_text(part, "text", text);
        if (!json_put_advice(part, text, &advice, overview->facts->settings->node_name)) {
            json_put(part, "command", NULL);
            json_put(part, "run_on", NULL);
        }
        (void)json_array_append_new(list, part);
    }
}

static json_t *json_named_problems(const struct overview *overview)
{
    json_t *list = json_array();

    append_named(list, overview, &overview->problems);
    for (uint32_t i = 0; i < overview->member_count; i++)
        append_named(list, overview, &overview->members[i].problems);
    append_named(list, overview, &overview->notes);
    return list;
}

json_t *status_json(const struct status_facts *facts)
{
    struct overview overview;
    json_t *status = json_object();

    overview_make(facts, &overview);
    bool founded = overview.founded;
    bool follows = cluster_follows(overview.cluster);
    json_put_number(status, "version", VERSION_OF_FORMAT);
    json_put_number(status, "revision", CONTROL_REVISION);
    put_moment(status, "at", facts->wall_us);
    json_put_text(status, "state", standing_name(overview.standing));
    json_put_text(status, "waiting_for", overview.waiting_for);
    json_put(status, "writable",
             overview.writes == WRITES_UNKNOWN ? NULL : json_boolean(overview.writes == WRITES_YES));
    json_put(status, "verdict", json_verdict(&overview));
    json_put_text(status, "hindrance", overview.verdict.hindrance ? overview.verdict.hindrance->name : NULL);
    json_put_number(status, "cut_off_ms", founded ? overview.cut_off_ms : NOT_KNOWN);
    int64_t isolated_us = founded ? status_isolated_us(facts) : 0;
    json_put_text(status, "cut_off_since", isolated_us ? moment_text(facts->wall_us - isolated_us).text : NULL);
    json_put_flag(status, "outdated", founded && status_may_be_outdated(facts));
    json_put_flag(status, "paused", founded && overview.cluster->pause == PAUSE_ON);
    json_put_flag(status, "pause_ending", founded && overview.cluster->pause == PAUSE_ENDING);
    json_put_number(status, "seen_by", founded ? facts->settings->node_id : 0);
    put_notes(status, "problems", &overview.problems);
    put_notes(status, "notes", &overview.notes);
    json_put(status, "named_problems", json_named_problems(&overview));
    json_put(status, "advice", json_advice(&overview));
    json_put(status, "client_errors", client_errors_json(manager_snapshot(facts->manager).node->pg.module.errors));
    json_put(status, "cluster", founded ? json_cluster(overview.cluster) : NULL);
    json_put(status, "format", founded ? json_format(&overview) : NULL);
    json_put(status, "keys", overview.takes_part ? json_keys(&overview.keys) : NULL);
    json_put(status, "node", json_node(facts));
    json_put(status, "raft", facts->member ? json_raft(&overview.raft) : NULL);
    json_put(status, "primary", json_primary(&overview.primary));
    json_put(status, "source", founded ? source_json(facts) : NULL);
    json_put(status, "lease", founded && !follows ? json_lease(&overview) : NULL);
    json_put(status, "guard", founded && facts->settings->node_kind == NODE_DATA ? json_guard(&overview.guard) : NULL);
    json_put(status, "members", json_members(&overview));
    json_put(status, "requirements", json_requirements(&overview));
    json_put(status, "demands", json_requirements(&overview)); /* their name in the first release */
    json_put(status, "operation", json_operation(&overview));
    json_put(status, "waits", waits_json(facts));
    json_put(status, "schedule",
             schedule_json(overview.cluster, overview.cluster->schedule.jobs, overview.cluster->schedule.count,
                           facts->wall_us));
    json_put(status, "change", founded ? change_json(&overview) : NULL);
    json_put_text(status, "compatibility", founded ? compatibility_name(compatibility_of(overview.cluster)) : NULL);
    json_put_flag(status, "archiving", founded && overview_archives(&overview));
    if (overview.cluster->removed_count > 0)
        json_put(status, "removed_node_ids", json_removed(overview.cluster));
    json_put(status, "drill", founded ? change_json_drill(facts) : NULL);
    json_put(status, "backups", backups_json(&overview));
    json_put(status, "proxies", proxy_json(facts));
    json_put(status, "copies", copies_json(&overview));
    json_put(status, "candidates", candidates_json(&overview));
    json_put(status, "survivable", overview.takes_part || overview.survives_why[0] ? json_survivable(&overview) : NULL);
    json_put(status, "logical_slots", json_logical_slots(overview.cluster, &overview.logical_slots));
    json_put(status, "silence", overview.takes_part && !follows ? json_silence(&overview) : NULL);
    json_put(status, "history", json_history(&overview));
    return status;
}
