/* member_settings.c - see member_settings.h. */
#include "core/settings/member_settings.h"
#include "base/text_list.h"

static const struct {
    const char *name;
    enum member_setting bit;
} member_settings[] = {
    { "priority", MEMBER_SET_PRIORITY },           { "failover", MEMBER_SET_FAILOVER },
    { "location", MEMBER_SET_LOCATION },           { "nosync", MEMBER_SET_NOSYNC },
    { "noloadbalance", MEMBER_SET_NOLOADBALANCE }, { "recovery_min_apply_delay", MEMBER_SET_APPLY_DELAY },
    { "upstream_node_id", MEMBER_SET_UPSTREAM },   { "vote", MEMBER_SET_VOTE },
    { "peer_advertise", MEMBER_SET_ADDRESS },
};

static uint32_t member_settings_find(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(member_settings); i++)
        if (strcmp(member_settings[i].name, name) == 0)
            return member_settings[i].bit;
    return 0;
}

static struct replication member_settings_replication(const struct settings *settings)
{
    return (struct replication){ .nosync = settings->nosync,
                                 .noloadbalance = settings->noloadbalance,
                                 .apply_delay_ms = settings->recovery_min_apply_delay,
                                 .upstream = settings->upstream_node_id,
                                 .vote = settings->vote };
}

int member_settings_read(const char *name, const char *value, struct command_member_set *ret, struct err *err)
{
    const struct setting *row = settings_find(name);
    struct settings settings = { 0 };

    if (!row)
        return err_set(err, ERR_NOT_FOUND, "there is no setting '%s'", name);
    if (row->scope == SCOPE_CLUSTER)
        return err_set(err, ERR_REFUSED, "'%s' is a setting of the cluster: use 'rmctl config set'", name);
    ret->which = member_settings_find(row->name);
    if (ret->which == 0)
        return err_set(err, ERR_REFUSED, "'%s' can only be changed in the raftmgr.conf of the node", name);
    int failed = settings_put(&settings, row, value, err);
    if (!failed)
        failed = settings_doubt(row, value, err);
    if (failed)
        return failed;
    ret->priority = settings.priority;
    ret->manual = settings.failover == FAILOVER_MANUAL;
    ret->replication = member_settings_replication(&settings);
    (void)text_copy(ret->address, sizeof ret->address, settings.peer_advertise);
    (void)text_copy(ret->location, sizeof ret->location, settings.location);
    return 0;
}

void member_settings_get(const struct member *member, const char *name, char *ret_text, size_t size)
{
    struct settings settings = { .priority = member->priority,
                                 .failover = member->manual ? FAILOVER_MANUAL : FAILOVER_AUTOMATIC,
                                 .nosync = member->replication.nosync,
                                 .noloadbalance = member->replication.noloadbalance,
                                 .recovery_min_apply_delay = member->replication.apply_delay_ms,
                                 .upstream_node_id = member->replication.upstream,
                                 .vote = member->replication.vote };

    (void)text_copy(settings.peer_advertise, sizeof settings.peer_advertise, member->address);
    (void)text_copy(settings.location, sizeof settings.location, member->location);
    ret_text[0] = '\0';
    if (member_settings_find(name) != 0)
        settings_get(&settings, settings_find(name), ret_text, size);
}

bool member_settings_set(const struct member *member, const char *name, char *ret_text, size_t size)
{
    bool set = (member->set_by_operator & member_settings_find(name)) != 0;

    if (set)
        member_settings_get(member, name, ret_text, size);
    return set;
}

struct member_values member_settings_of_file(const struct settings *file)
{
    struct member_values values = {
        .priority = file->priority,
        .manual = file->failover == FAILOVER_MANUAL,
        .replication = member_settings_replication(file),
    };

    (void)text_copy(values.location, sizeof values.location, file->location);
    return values;
}

bool member_settings_diff(const struct member *member, const struct settings *file, char *ret_text, size_t size)
{
    char agreed[SETTING_TEXT_SIZE], own[SETTING_TEXT_SIZE];

    ret_text[0] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(member_settings); i++) {
        const char *name = member_settings[i].name;
        if (!member_settings_set(member, name, agreed, sizeof agreed))
            continue;
        settings_get(file, settings_find(name), own, sizeof own);
        if (strcmp(agreed, own) != 0)
            text_list_add(ret_text, size, "%s is %s in the cluster and %s in the file", name, agreed, own);
    }
    return ret_text[0] != '\0';
}
