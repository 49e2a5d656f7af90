/* inherited.c - see inherited.h. */
#include "control/inherited.h"

#include "base/shell.h"
#include "core/settings/shared_rules.h"

static void inherited_tell_settings(struct request *request, const struct inheritance *found)
{
    struct shared_parameter row;
    char value[SETTING_TEXT_SIZE];

    for (const char *at = shared_next(found->settings.text, &row); at; at = shared_next(at, &row)) {
        if (strcmp(row.name, "compatibility") == 0) /* an earlier release has noted an old value */
            request_tell(request, "WARNING", "not taken over, because it is no longer supported: compatibility = %s",
                         row.value);
        else if (settings_policy_get(&found->policy, row.name, value, sizeof value) == 0 &&
                 strcmp(value, row.value) == 0)
            request_tell(request, "NOTICE", "taken over from an earlier cluster: the setting %s = %s", row.name, value);
        else
            request_tell_advice(
                request, "WARNING",
                advice_anywhere("rmctl config set %s %s", shell_word(row.name).text, shell_word(row.value).text),
                "not taken over, because of this node's raftmgr.conf. To set it, run");
    }
    for (const char *at = found->members; *at; at += strcspn(at, "\n") + 1) {
        char node[SETTING_TEXT_SIZE], name[SETTING_TEXT_SIZE];
        if (sscanf(at, "%63s %63s %63[^\n]", node, name, value) == 3)
            request_tell_advice(request, "WARNING",
                                advice_anywhere("rmctl member set %s %s %s", shell_word(node).text,
                                                shell_word(name).text, shell_word(value).text),
                                "not taken over. When that node is registered, run");
    }
}

static void inherited_tell_common(struct request *request, const struct common_settings *common)
{
    for (enum common_setting which = 0; which < COMMON_COUNT; which++) {
        const char *name = common_name(which);
        if (!common_get(common, which)[0])
            continue;
        if (common_of_file(request->control->settings).named >> which & 1)
            request_tell_advice(request, "WARNING",
                                advice_anywhere("rmctl config set %s %s", shell_word(name).text,
                                                shell_word(common_get(common, which)).text),
                                "not taken over, because of this node's raftmgr.conf. To set it, run");
        else if (!inheritance_takes(which))
            request_tell_advice(request, "WARNING",
                                advice_anywhere("rmctl config set %s %s", shell_word(name).text,
                                                shell_word(common_get(common, which)).text),
                                "not taken over, because it would redirect the earlier cluster's clients here. If that "
                                "cluster is gone, run");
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
        request_tell_advice(request, "WARNING",
                            advice_anywhere("rmctl config set --postgresql %s %s", shell_word(row.name).text,
                                            shell_word(row.value).text),
                            "not taken over, because this server has its own value: the parameter %s = '%s'. To set it "
                            "on all nodes, run",
                            row.name, row.value);
    if (shared_find(&found->overridden, "archive_command", &row) ||
        shared_find(&found->overridden, "archive_library", &row))
        request_tell(request, "WARNING", "set the earlier cluster's archive only if that cluster is gone");
    else if (shared_find(&found->shared, "archive_command", &row))
        request_tell_advice(
            request, "WARNING", advice_anywhere("rmctl config set --postgresql archive_command true"),
            "this server writes to the earlier cluster's archive. If that cluster is still running, run");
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
            request_tell_advice(request, "WARNING", advice_anywhere("rmctl hba add %s", shell_word(row.value).text),
                                "this node had a rule of all nodes that this cluster lacks. To keep it, run");
        if (!shared_is_rule(row.name) && (!shared_find(agreed, row.name, &own) || strcmp(own.value, row.value) != 0))
            request_tell_advice(request, "WARNING",
                                advice_anywhere("rmctl config set --postgresql %s %s", shell_word(row.name).text,
                                                shell_word(row.value).text),
                                "this node had the parameter %s = '%s' for all nodes, which this cluster does not "
                                "have. To set it again, run",
                                row.name, row.value);
    }
}
