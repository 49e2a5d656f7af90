/*
 * rules_parameters.c - PARAMETER: an operator sets a parameter of PostgreSQL on all nodes, or removes it.
 *
 * The proposer's server has accepted the value before. A node whose server cannot start with it nevertheless uses the
 * configuration of its last start (pg/files/start_file.h).
 */
#include "core/log/rules.h"

#include "core/settings/shared_rules.h"

bool rules_shared_fit(const struct cluster *cluster)
{
    if (cluster->format < SHARED_ROOM_FORMAT)
        return strlen(cluster->shared.text) < SHARED_TEXT_SIZE_OLD;
    return shared_has_room(&cluster->shared);
}

const char *rules_shared_room(const struct cluster *cluster)
{
    if (cluster->format < SHARED_ROOM_FORMAT)
        return "the parameters and rules of all nodes may have 4096 bytes together, until each node has a release "
               "with format 4";
    return SHARED_ROOM_TEXT;
}

void fields_parameter(struct walk *walk, struct command *command)
{
    struct command_parameter *parameter = &command->parameter;

    walk_text(walk, parameter->row.name, sizeof parameter->row.name);
    walk_text(walk, parameter->row.value, sizeof parameter->row.value);
    walk_bool(walk, &parameter->remove);
    walk_u64(walk, &parameter->version);
}

/* Every user of a host may read the events, and these values may contain a password. */
static const char *parameter_shown(const char *name, const char *value)
{
    if (!value)
        return "(each node's own value)";
    return shared_may_be_secret(name) ? "(not shown)" : value;
}

/* The same holds for the options of a rule. */
static void parameter_record_rule(struct cluster *cluster, const struct command *command, const char *rule)
{
    size_t shown = strcspn(rule, "=");

    rules_record(cluster, command, 0, RECORD_PARAMETER, "pg_hba.conf: %s %.*s%s",
                 command->parameter.remove ? "removed" : "added", (int)shown, rule, rule[shown] ? "=..." : "");
}

enum apply_result rules_parameter(struct cluster *cluster, const struct command *command, char *reason)
{
    const struct command_parameter *parameter = &command->parameter;
    const char *name = parameter->row.name;
    const char *value = parameter->remove ? NULL : parameter->row.value;
    struct shared_parameter old;
    const char *before = shared_find(&cluster->shared, name, &old);

    if (cluster->shared.version != parameter->version)
        return rules_refuse(reason, "another operator has changed a parameter at the same time: try again");
    if (!value && !before)
        return APPLY_NOTHING;
    if (!shared_name_is_valid(name) || !shared_value_is_valid(parameter->row.value))
        return rules_refuse(reason, "a parameter has no valid name or value");
    if (!shared_set(&cluster->shared, name, value) || (value && !rules_shared_fit(cluster)))
        return rules_refuse(reason, "%s: remove one first", rules_shared_room(cluster));
    cluster->shared.version = cluster->version;
    if (cluster->format >= SHARED_RULES_FORMAT && shared_is_rule(name))
        parameter_record_rule(cluster, command, value ? value : before);
    else
        rules_record(cluster, command, 0, RECORD_PARAMETER, "%s: %s -> %s", name, parameter_shown(name, before),
                     parameter_shown(name, value));
    return APPLY_OK;
}
