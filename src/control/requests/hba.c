/* hba.c - adds a rule to pg_hba.conf on all nodes, removes one, or lists them. */
#include "control/request.h"

#include "base/shell.h"
#include "core/operate/pending.h"
#include "core/settings/shared_rules.h"
#include "view/json_put.h"

struct hba_set {
    char rule[SHARED_VALUE_SIZE];
    bool remove;
    struct shared_parameter row;
    enum { HBA_BEGIN, HBA_TRY, HBA_PROPOSE, HBA_LOAD } step;
    bool changes;
    uint64_t version; /* of the shared parameters: before the change, and in HBA_LOAD after it */
    int64_t load_until_us;
};

static const struct argument hba_set_arguments[] = {
    { ARGUMENT(hba_set, rule, TEXT), .needed = true },
    { ARGUMENT(hba_set, remove, FLAG) },
    { .name = NULL },
};

/*
 * Names each node whose pg_hba.conf has a line of its own that is equal to this rule. kept: the cluster has the rule,
 * so one such line is the cluster's. Returns their number.
 */
static int hba_tell_equal_lines(struct request *request, const char *rule, bool kept)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    uint32_t digest = request->control->rule_digest(rule);
    int nodes = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        uint32_t lines = 0;
        if (!report || report->logins.loaded < cluster->shared.version)
            continue;
        for (uint32_t line = 0; line < report->logins.count; line++)
            lines += report->logins.digests[line] == digest;
        if (lines <= (kept && shared_rules_are_reported(&cluster->shared) ? 1u : 0u))
            continue;
        nodes++;
        request_tell(request, "WARNING",
                     "pg_hba.conf of node \"%s\" has an equal line of its own, which stays active until you remove it "
                     "there and reload: '%s'",
                     cluster->members[i].name, rule);
    }
    return nodes;
}

static void hba_begin(struct request *request, const struct cluster *cluster)
{
    struct hba_set *set = request->task;
    const char *wrong = shared_tidy_rule(set->rule, set->row.value);

    if (wrong) {
        request_refuse(request, ERR_CONFIG, "an example of a rule is 'host shop app samenet scram-sha-256'",
                       "this is not a rule of pg_hba.conf: %s", wrong);
        return;
    }
    bool kept = shared_find_rule(&cluster->shared, &set->row);
    if (set->remove && !kept) {
        (void)hba_tell_equal_lines(request, set->row.value, false);
        request_refuse(request, ERR_NOT_FOUND, "\"rmctl hba list\" shows the rules", "the cluster has no such rule");
    }
    set->changes = set->remove == kept;
    set->version = cluster->shared.version;
    set->step = set->changes ? HBA_TRY : HBA_PROPOSE;
}

static void hba_try(struct request *request)
{
    struct hba_set *set = request->task;
    struct shared_parameter row = set->row;

    request_allow_time(request);
    if (set->remove)
        row.value[0] = '\0';
    const char *refusal = request->control->try_parameter(request->control->ctx, &row);
    if (!refusal)
        request_wait(request, "PostgreSQL to check the rule");
    else if (refusal[0])
        request_refuse(request, ERR_REFUSED, "nothing has changed", "%s", refusal);
    else
        set->step = HBA_PROPOSE;
}

static void hba_propose(struct request *request, const struct shared_parameters *shared)
{
    struct hba_set *set = request->task;
    struct shared_parameter row = set->row;
    struct command command = { .kind = COMMAND_PARAMETER,
                               .parameter = { .row = row, .remove = set->remove, .version = set->version } };

    if (shared_find_rule(shared, &row) == set->remove) {
        request_wait(request, "the change to be committed");
        (void)request_propose(request, &command);
        return;
    }
    set->version = shared->version;
    set->load_until_us = request->now_us + PENDING_PATIENCE_US;
    set->step = HBA_LOAD;
}

static void hba_await_nodes(struct request *request, const struct cluster *cluster)
{
    const struct hba_set *set = request->task;
    bool waits = request->now_us < set->load_until_us && !request_is_late(request);
    const struct member *behind[MEMBERS_MAX];
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = request_report(request, member->node_id);
        if (member->kind != NODE_DATA || (report && report->logins.loaded >= set->version))
            continue;
        if (waits && pending_rules(cluster, report)) {
            request_allow_time(request);
            request_wait(request, "node \"%s\" to load the change", member->name);
            return;
        }
        behind[count++] = member;
    }
    for (uint32_t i = 0; i < count; i++)
        request_tell(request, "WARNING", "node \"%s\" has not loaded the change yet: \"rmctl status\" shows its state",
                     behind[i]->name);
    int equal = set->remove ? hba_tell_equal_lines(request, set->row.value, false) : 0;
    request_answer(request, json_pack("{s:o, s:b, s:i, s:i}", "rule", json_make_text(set->row.value), "changed",
                                      set->changes, "nodes_behind", (int)count, "nodes_with_equal_line", equal));
}

static void hba_set_step(struct request *request)
{
    const struct hba_set *set = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;

    if (!request_knows_cluster(request))
        return;
    if (set->step == HBA_BEGIN)
        hba_begin(request, cluster);
    if (request->open && set->step == HBA_TRY)
        hba_try(request);
    if (request->open && set->step == HBA_PROPOSE)
        hba_propose(request, &cluster->shared);
    if (request->open && set->step == HBA_LOAD)
        hba_await_nodes(request, cluster);
}

static void hba_tell_earlier_rules(struct request *request)
{
    const struct control *control = request->control;
    struct inheritance found;
    struct shared_parameter row;

    if (control->settings->node_kind == NODE_WITNESS || control->inheritance(control->ctx, &found, NULL) < 0)
        return;
    for (const char *at = shared_next_rule(found.shared.text, &row); at; at = shared_next_rule(at, &row))
        request_tell_advice(request, "WARNING", advice_anywhere("rmctl hba add %s", shell_word(row.value).text),
                            "pg_hba.conf of this node has a rule of an earlier cluster. To take it over, run");
}

static void hba_list_step(struct request *request)
{
    const struct shared_parameters *shared = &manager_snapshot(request->control->manager).cluster->shared;
    struct shared_parameter row;

    if (!request_knows_cluster(request))
        return;
    json_t *rules = json_array();
    for (const char *at = shared_next_rule(shared->text, &row); at; at = shared_next_rule(at, &row)) {
        (void)json_array_append_new(rules, json_make_text(row.value));
        (void)hba_tell_equal_lines(request, row.value, true);
    }
    hba_tell_earlier_rules(request);
    request_answer(request, json_pack("{s:o}", "rules", rules));
}

const struct request_kind requests_hba[] = {
    { .name = "hba_set",
      .timeout_ms = REQUEST_QUICK_MS,
      .may_have_secrets = true,
      .arguments = hba_set_arguments,
      .task_size = sizeof(struct hba_set),
      .step = hba_set_step },
    { .name = "hba_list", .timeout_ms = REQUEST_QUICK_MS, .only_looks = true, .step = hba_list_step },
    { .name = NULL },
};
