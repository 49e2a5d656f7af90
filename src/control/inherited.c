/* inherited.c - see inherited.h. */
#include "control/inherited.h"

#include "core/shared_rules.h"

static void inherited_tell_settings(struct request *request, const struct inheritance *found)
{
    struct shared_parameter row;
    char value[SETTING_TEXT_SIZE];

    for (const char *at = shared_next(found->settings.text, &row); at; at = shared_next(at, &row)) {
        if (settings_policy_get(&found->policy, row.name, value, sizeof value) == 0 && strcmp(value, row.value) == 0)
            request_tell(request, "NOTICE", "taken over from an earlier cluster: the setting %s = %s", row.name, value);
        else
            request_tell(request, "WARNING",
                         "not taken over, because of this node's raftmgr.conf: rmctl config set %s %s", row.name,
                         row.value);
    }
    for (const char *at = found->members; *at; at += strcspn(at, "\n") + 1)
        request_tell(request, "WARNING", "not taken over; run it when that node is registered: rmctl member set %.*s",
                     (int)strcspn(at, "\n"), at);
}

static void inherited_tell_common(struct request *request, const struct common_settings *common)
{
    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        const char *name = common_name(which);
        if (!common_get(common, which)[0])
            continue;
        if (common_of_file(request->control->settings).named >> which & 1)
            request_tell(request, "WARNING",
                         "not taken over, because of this node's raftmgr.conf: rmctl config set %s '%s'", name,
                         common_get(common, which));
        else if (!inheritance_takes(which))
            request_tell(request, "WARNING",
                         "not taken over, because it would lead the earlier cluster's clients here. If that cluster is "
                         "gone, run: rmctl config set %s '%s'",
                         name, common_get(common, which));
        else
            request_tell(request, "NOTICE", "taken over from an earlier cluster: the setting %s = %s", name,
                         common_get(common, which));
    }
}

void inherited_tell_taken(struct request *request, const struct inheritance *found)
{
    struct shared_parameter row;

    for (const char *at = shared_next(found->shared.text, &row); at; at = shared_next(at, &row)) {
        if (shared_is_rule(row.name))
            request_tell(request, "NOTICE", "taken over from an earlier cluster: the rule '%s'", row.value);
        else
            request_tell(request, "NOTICE", "taken over from an earlier cluster: the parameter %s = '%s'", row.name,
                         row.value);
    }
    for (const char *at = shared_next(found->overridden.text, &row); at; at = shared_next(at, &row))
        request_tell(request, "WARNING",
                     "not taken over, because this server has its own value: the parameter %s = '%s'. \"rmctl config "
                     "set --postgresql\" sets it on all nodes",
                     row.name, row.value);
    inherited_tell_settings(request, found);
    inherited_tell_common(request, &found->common);
}

void inherited_tell_replaced(struct request *request, const struct inheritance *found)
{
    const struct shared_parameters *agreed = &manager_snapshot(request->control->manager).cluster->shared;
    struct shared_parameter row;
    struct shared_parameter own;

    for (const char *at = shared_next(found->shared.text, &row); at; at = shared_next(at, &row)) {
        own = row;
        if (shared_is_rule(row.name) && !shared_find_rule(agreed, &own))
            request_tell(request, "WARNING",
                         "this node had a rule of all nodes that this cluster lacks. To keep it: rmctl hba add '%s'",
                         row.value);
        if (!shared_is_rule(row.name) && (!shared_find(agreed, row.name, &own) || strcmp(own.value, row.value) != 0))
            request_tell(request, "WARNING",
                         "this node had the parameter %s = '%s' for all nodes, which this cluster does not have. "
                         "\"rmctl config set --postgresql\" sets it again",
                         row.name, row.value);
    }
}
