/* parameter_set.c - sets a parameter of PostgreSQL on all nodes, or removes it. */
#include "control/request.h"

#include "base/text.h"
#include "control/parameter_room.h"
#include "core/operate/pending.h"
#include "core/settings/in_force.h"
#include "core/settings/shared_rules.h"

struct parameter_set {
    char name[NAME_SIZE];
    char value[SHARED_VALUE_SIZE];
    bool reset;
    bool begun;
    struct shared_parameter row; /* as the log has it: the name in lower case */
    struct shared_parameter old;
    bool had_old;
    bool tried;
    uint64_t version; /* of the parameters that it changes */
    int64_t committed_us;
};

static const struct argument parameter_set_arguments[] = {
    { ARGUMENT(parameter_set, name, TEXT), .needed = true },
    { ARGUMENT(parameter_set, value, TEXT) },
    { ARGUMENT(parameter_set, reset, FLAG) },
    { .name = NULL },
};

static bool parameter_begin(struct request *request)
{
    struct parameter_set *set = request->task;
    const struct shared_parameters *shared = &manager_snapshot(request->control->manager).cluster->shared;
    struct shared_parameter *row = &set->row;
    struct err err = { 0 };

    for (size_t i = 0; set->name[i]; i++)
        row->name[i] = text_lower_letter(set->name[i]);
    (void)text_copy(row->value, sizeof row->value, set->value);
    if (!shared_name_is_valid(row->name) || shared_is_rule(row->name) || !shared_value_is_valid(row->value)) {
        request_refuse(request, ERR_CONFIG, NULL, "'%s' is not a parameter name, or its value has a line break",
                       set->name);
        return false;
    }
    set->had_old = shared_find(shared, row->name, &set->old) != NULL;
    if (set->reset && !set->had_old) {
        request_refuse(request, ERR_NOT_FOUND, "\"rmctl config show\" lists them", "%s is not set for all nodes",
                       row->name);
        return false;
    }
    set->version = shared->version;
    set->begun = true;
    if (!set->reset && parameter_room_check(manager_snapshot(request->control->manager).cluster, row, &err) < 0)
        request_fail(request, &err, NULL);
    return request->open;
}

/* False: the request waits for PostgreSQL's answer, or has been refused. */
static bool parameter_try(struct request *request)
{
    struct parameter_set *set = request->task;
    const struct control *control = request->control;

    if (set->reset || set->tried)
        return true;
    request_allow_time(request);
    const char *refusal = control->try_parameter(control->ctx, &set->row);
    if (!refusal)
        request_wait(request, "PostgreSQL to check the value");
    else if (refusal[0])
        request_refuse(request, ERR_REFUSED, "nothing has changed", "%s", refusal);
    set->tried = refusal && !refusal[0];
    return set->tried;
}

/* Lists the data nodes that do not say that they run with the value. False: one that can has not told yet. */
static bool parameter_list_lacking(const struct request *request, json_t *lacking)
{
    const struct parameter_set *set = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    bool all_told = true;

    for (uint32_t i = 0; i < cluster->member_count && !set->reset; i++) {
        const struct member *member = &cluster->members[i];
        const struct report *report = request_report(request, member->node_id);
        bool told = report && report->compared == cluster->shared.version;
        all_told = all_told && !pending_parameters(cluster, report);
        if (member->kind == NODE_DATA &&
            (!told || in_force_differs(&report->differing, &cluster->shared, set->row.name)))
            (void)json_array_append_new(lacking, json_string(member->name));
    }
    return all_told;
}

enum parameter_effect { EFFECT_UNKNOWN, EFFECT_ACTIVE, EFFECT_UNEXPLAINED, EFFECT_AFTER_RESTART };

/* Judges by the nodes that have compared the new value. A node reports its need of a restart a moment after that. */
static enum parameter_effect parameter_find_effect(const struct request *request)
{
    const struct parameter_set *set = request->task;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    enum parameter_effect effect = EFFECT_UNKNOWN;

    for (uint32_t i = 0; i < cluster->member_count && !set->reset; i++) {
        const struct report *report = request_report(request, cluster->members[i].node_id);
        if (cluster->members[i].kind != NODE_DATA || !report || report->compared != cluster->shared.version)
            continue;
        bool differs = in_force_differs(&report->differing, &cluster->shared, set->row.name);
        if (differs && report->restart_need != RESTART_NOT_NEEDED)
            return EFFECT_AFTER_RESTART;
        effect = differs || effect == EFFECT_UNEXPLAINED ? EFFECT_UNEXPLAINED : EFFECT_ACTIVE;
    }
    /* The parameter of a library that is not loaded yet shows no difference. */
    return effect == EFFECT_ACTIVE && strchr(set->row.name, '.') ? EFFECT_UNKNOWN : effect;
}

static void parameter_answer(struct request *request)
{
    struct parameter_set *set = request->task;
    json_t *lacking = json_array();
    enum parameter_effect effect = parameter_find_effect(request);
    bool settled = parameter_list_lacking(request, lacking) && effect != EFFECT_UNEXPLAINED;

    if (set->committed_us == 0)
        set->committed_us = request->now_us;
    if (!settled && request->now_us - set->committed_us < PENDING_PATIENCE_US && !request_is_late(request)) {
        json_decref(lacking);
        request_allow_time(request);
        request_wait(request, "the nodes to load the value");
        return;
    }
    bool known = effect == EFFECT_AFTER_RESTART || (settled && effect == EFFECT_ACTIVE);
    request_answer(request,
                   json_pack("{s:s, s:o, s:o, s:o, s:o}", "name", set->row.name, "value",
                             set->reset ? json_null() : json_string(set->row.value), "old",
                             set->had_old ? json_string(set->old.value) : json_null(), "not_in_force", lacking,
                             "needs_restart", known ? json_boolean(effect == EFFECT_AFTER_RESTART) : json_null()));
}

static void parameter_set_step(struct request *request)
{
    struct parameter_set *set = request->task;
    const struct shared_parameters *shared = &manager_snapshot(request->control->manager).cluster->shared;
    struct shared_parameter now;

    if (!request_knows_cluster(request) || (!set->begun && !parameter_begin(request)) || !parameter_try(request))
        return;
    const char *value = shared_find(shared, set->row.name, &now);
    if (set->committed_us != 0 || (set->reset ? !value : value && strcmp(value, set->row.value) == 0)) {
        parameter_answer(request);
        return;
    }
    struct command command = { .kind = COMMAND_PARAMETER,
                               .parameter = { .row = set->row, .remove = set->reset, .version = set->version } };
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}

const struct request_kind requests_parameter_set[] = {
    { .name = "parameter_set",
      .timeout_ms = REQUEST_QUICK_MS,
      .may_have_secrets = true,
      .arguments = parameter_set_arguments,
      .task_size = sizeof(struct parameter_set),
      .step = parameter_set_step },
    { .name = NULL },
};
