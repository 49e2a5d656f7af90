/* config_set.c - changes a setting of the cluster on all members. */
#include "control/request.h"

#include "base/text.h"
#include "control/accepted_losses.h"
#include "control/common_values.h"
#include "control/format_max.h"
#include "core/data/losses.h"
#include "core/settings/manifest.h"
#include "core/settings/timeouts.h"

struct config_set {
    char name[NAME_SIZE];
    char value[SETTING_TEXT_SIZE];
    bool begun;
    uint64_t policy_version; /* the version that the change is based on */
    struct policy policy;    /* the settings after the change */
    struct policy before;
    char old[SETTING_TEXT_SIZE];
    struct command common; /* for a setting that the cluster holds for its nodes */
};

static const struct argument config_set_arguments[] = {
    { ARGUMENT(config_set, name, TEXT), .needed = true },
    { ARGUMENT(config_set, value, TEXT), .needed = true },
    { .name = NULL },
};

static bool config_set_is_timeouts(const struct config_set *set)
{
    return text_is_same(set->name, TIMEOUTS_SETTING);
}

static void config_set_show(const struct config_set *set, const struct policy *policy, char ret[SETTING_TEXT_SIZE])
{
    if (config_set_is_timeouts(set))
        (void)text_copy(ret, SETTING_TEXT_SIZE, timeouts_name(policy));
    else
        (void)settings_policy_get(policy, set->name, ret, SETTING_TEXT_SIZE);
}

static void config_set_tell_timeouts(struct request *request)
{
    const struct config_set *set = request->task;
    char value[NAME_SIZE];
    char old[NAME_SIZE];

    for (size_t i = 0; timeouts_setting(i); i++) {
        (void)settings_policy_get(&set->policy, timeouts_setting(i), value, sizeof value);
        (void)settings_policy_get(&set->before, timeouts_setting(i), old, sizeof old);
        request_tell(request, "NOTICE", "%s is %s (was %s)", timeouts_setting(i), value, old);
    }
}

/* Makes the new settings: those in force, with the new value. False: the request has been refused. */
static bool config_set_begin(struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct config_set *set = request->task;
    const struct setting *row = settings_find(set->name);
    char hint[2 * PATH_SIZE] = "\"rmctl config show\" lists the settings. A parameter of PostgreSQL needs --postgresql";
    char warning[TEXT_SIZE * 2];
    struct err err = { 0 };

    if (row && row->scope == SCOPE_NODE)
        (void)snprintf(hint, sizeof hint, "it is a setting of this node: change it in '%s' and %s raftmgrd",
                       request->control->config_path, row->reload ? "reload" : "restart");
    else if (row || config_set_is_timeouts(set))
        hint[0] = '\0';
    set->policy = set->before = cluster->policy;
    int failed = config_set_is_timeouts(set) ? timeouts_set(&set->policy, set->value, &err)
                                             : settings_policy_set(&set->policy, set->name, set->value, &err);
    if (failed) {
        request_fail(request, &err, hint);
        return false;
    }
    config_set_show(set, &cluster->policy, set->old);
    if (settings_policy_warning(&set->policy, warning, sizeof warning))
        request_tell(request, "WARNING", "%s", warning);
    set->policy_version = cluster->policy_version;
    set->begun = true;
    return true;
}

static void config_set_answer(struct request *request)
{
    const struct config_set *set = request->task;
    char value[SETTING_TEXT_SIZE] = "";

    config_set_show(set, &manager_snapshot(request->control->manager).cluster->policy, value);
    if (config_set_is_timeouts(set))
        config_set_tell_timeouts(request);
    request_answer(request, json_pack("{s:s, s:s, s:s}", "name", set->name, "value", value, "old", set->old));
}

static void config_set_propose(struct request *request)
{
    const struct config_set *set = request->task;
    struct command command = { .kind = COMMAND_POLICY,
                               .policy = { .policy = set->policy, .policy_version = set->policy_version } };
    char value[SETTING_TEXT_SIZE] = "";

    config_set_show(set, &set->policy, value);
    (void)text_print(command.policy.change, sizeof command.policy.change, "%s: %s -> %s", set->name, set->old, value);
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}

static bool config_set_begin_common(struct request *request, enum common_setting which)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct config_set *set = request->task;
    struct command_settings *settings = &set->common.settings;
    struct err err = { 0 };

    set->begun = true;
    set->common.kind = COMMAND_SETTINGS;
    manifest_keep_all(cluster, settings);
    if (common_set(&settings->common, which, set->value, &err) < 0 ||
        common_values_check(request, &settings->common, which, &err) < 0) {
        request_fail(request, &err, NULL);
        return false;
    }
    const char *value = common_get(&settings->common, which);
    (void)text_copy(set->old, sizeof set->old, common_get(&cluster->common, which));
    (void)text_print(settings->change, sizeof settings->change, "%s: %s -> %s", set->name,
                     set->old[0] ? set->old : "(not set)", value[0] ? value : "(not set)");
    for (char *at = strchr(settings->change, '\n'); at; at = strchr(at, '\n'))
        *at = ',';
    return true;
}

static void config_set_common(struct request *request, enum common_setting which)
{
    struct config_set *set = request->task;
    const char *value = common_get(&manager_snapshot(request->control->manager).cluster->common, which);

    if (!set->begun && !config_set_begin_common(request, which))
        return;
    request_wait(request, "the change to be committed");
    if (strcmp(value, common_get(&set->common.settings.common, which)) != 0) {
        (void)request_propose(request, &set->common);
        return;
    }
    int others = common_values_tell_files(request, which);
    request_answer(request, json_pack("{s:s, s:s, s:s, s:i}", "name", set->name, "value", value, "old", set->old,
                                      "nodes_with_own_value", others));
}

static void config_set_step(struct request *request)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct config_set *set = request->task;
    char differs[TEXT_SIZE];

    if (!request_knows_cluster(request))
        return;
    if (text_is_same(set->name, FORMAT_MAX_SETTING)) {
        format_max_step(request, set->value, set->old[0] ? set->old : format_max_text(cluster, set->old));
        return;
    }
    if (text_is_same(set->name, ACCEPTED_LOSSES_SETTING)) {
        if (!set->old[0])
            (void)text_copy(set->old, sizeof set->old, losses_text(losses_accepted_in(&cluster->shared)).text);
        accepted_losses_step(request, set->value, set->old);
        return;
    }
    if (common_find(set->name) != COMMON_COUNT) {
        config_set_common(request, common_find(set->name));
        return;
    }
    if (!set->begun && !config_set_begin(request))
        return;
    if (!settings_policy_diff(&cluster->policy, &set->policy, differs, sizeof differs))
        config_set_answer(request);
    else if (cluster->policy_version != set->policy_version)
        request_refuse(request, ERR_REFUSED, "look at \"rmctl config show\", then try again",
                       "another request changed the settings of the cluster at the same time");
    else
        config_set_propose(request);
}

const struct request_kind requests_config_set[] = {
    { .name = "config_set",
      .timeout_ms = REQUEST_QUICK_MS,
      .arguments = config_set_arguments,
      .task_size = sizeof(struct config_set),
      .step = config_set_step },
    { .name = NULL },
};
