/* config_show.c - the settings of the cluster and of this node. */
#include "control/request.h"

#include "control/format_max.h"
#include "core/data/losses.h"
#include "core/leader/upgrade.h"
#include "core/settings/manifest.h"
#include "core/settings/member_settings.h"
#include "view/json_put.h"

/*
 * The settings contain no secrets, only the names of the files with secrets. `member`: this node; NULL before it has
 * joined. Where an operator has set another value than the file has, the file's goes into `differs`.
 */
static json_t *config_show_node(const struct settings *settings, const struct member *member, json_t *differs)
{
    json_t *object = json_object();
    char agreed[SETTING_TEXT_SIZE];
    char text[SETTING_TEXT_SIZE];

    for (size_t i = 0; settings_row(i); i++) {
        const struct setting *row = settings_row(i);
        if (row->scope != SCOPE_NODE)
            continue;
        settings_get(settings, row, text, sizeof text);
        if (member && member_settings_set(member, row->name, agreed, sizeof agreed) && strcmp(agreed, text) != 0) {
            (void)json_object_set_new(differs, row->name, json_string(text));
            (void)text_copy(text, sizeof text, agreed);
        }
        (void)json_object_set_new(object, row->name, json_string(text));
    }
    return object;
}

static json_t *config_show_shared(const struct shared_parameters *shared)
{
    json_t *object = json_object();
    struct shared_parameter row;

    for (const char *at = shared->text; (at = shared_next(at, &row)) != NULL;)
        if (manifest_is_parameter(row.name))
            (void)json_object_set_new(object, row.name, json_make_text(row.value));
    return object;
}

/* Where each value in force comes from: "cluster", "member", "file" or "default". */
static json_t *config_show_sources(const struct settings *settings, const struct cluster *cluster)
{
    const struct member *self = cluster_member(cluster, settings->node_id);
    json_t *object = json_pack("{s:s, s:s}", FORMAT_MAX_SETTING, upgrade_held_at(cluster) ? "cluster" : "default",
                               ACCEPTED_LOSSES_SETTING, losses_accepted_in(&cluster->shared) ? "cluster" : "default");
    struct policy defaults;
    char text[SETTING_TEXT_SIZE];
    char other[SETTING_TEXT_SIZE];
    const struct setting *row;

    settings_policy_init(&defaults);
    for (size_t i = 0; (row = settings_row(i)); i++) {
        enum common_setting which = common_find(row->name);
        const char *source = settings_in_file(settings, row) ? "file" : "default";
        if (cluster->cluster_id != 0 && settings_policy_get(&cluster->policy, row->name, text, sizeof text) == 0) {
            (void)settings_policy_get(&defaults, row->name, other, sizeof other);
            source = strcmp(text, other) != 0 ? "cluster" : "default";
        } else if (self && member_settings_set(self, row->name, text, sizeof text)) {
            source = "member";
        } else if (which != COMMON_COUNT && !settings_in_file(settings, row) &&
                   common_get(&cluster->common, which)[0]) {
            source = "cluster";
        }
        (void)json_object_set_new(object, row->name, json_string(source));
    }
    return object;
}

static json_t *config_show_common(const struct common_settings *common)
{
    json_t *object = json_object();

    for (enum common_setting which = 0; which < COMMON_COUNT; which++)
        if (common_get(common, which)[0])
            (void)json_object_set_new(object, common_name(which), json_make_text(common_get(common, which)));
    return object;
}

static void config_show_step(struct request *request)
{
    const struct settings *settings = request->control->settings;
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    bool founded = cluster->cluster_id != 0;
    json_t *agreed = json_object();
    json_t *differs = json_object();
    char own[SETTING_TEXT_SIZE];
    char text[SETTING_TEXT_SIZE];

    for (size_t i = 0; settings_row(i); i++) {
        const struct setting *row = settings_row(i);
        if (row->scope != SCOPE_CLUSTER || settings_policy_get(&settings->policy, row->name, own, sizeof own) < 0)
            continue;
        if (!founded || settings_policy_get(&cluster->policy, row->name, text, sizeof text) < 0)
            (void)text_copy(text, sizeof text, own);
        (void)json_object_set_new(agreed, row->name, json_string(text));
        bool by_upgrade = row == settings_find("compatibility") && !settings_in_file(settings, row);
        if (strcmp(own, text) != 0 && !by_upgrade)
            (void)json_object_set_new(differs, row->name, json_string(own));
    }
    (void)json_object_set_new(agreed, FORMAT_MAX_SETTING, json_string(format_max_text(cluster, text)));
    (void)json_object_set_new(agreed, ACCEPTED_LOSSES_SETTING,
                              json_string(losses_text(losses_accepted_in(&cluster->shared)).text));
    json_t *node = config_show_node(settings, cluster_member(cluster, settings->node_id), differs);
    request_answer(request,
                   json_pack("{s:o, s:o, s:o, s:o, s:o, s:o}", "cluster", agreed, "file", differs, "node", node,
                             "postgresql", config_show_shared(&cluster->shared), "all_nodes",
                             config_show_common(&cluster->common), "sources", config_show_sources(settings, cluster)));
}

const struct request_kind requests_config_show[] = {
    { .name = "config_show", .harmless = true, .timeout_ms = REQUEST_QUICK_MS, .step = config_show_step },
    { .name = NULL },
};
