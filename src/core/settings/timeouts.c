/* timeouts.c - see timeouts.h. */
#include "core/settings/timeouts.h"

#include "base/text.h"

#define VIRTUAL_MACHINE "vm"

/* A live migration or a snapshot can pause a virtual machine for seconds. */
static const struct {
    const char *setting;
    const char *for_vm;
} rows[] = {
    { "lease_ttl", "10s" },
    { "failure_timeout", "5s" },
    { "raft_election_timeout", "1s" },
};

const char *timeouts_setting(size_t index)
{
    return index < ARRAY_LEN(rows) ? rows[index].setting : NULL;
}

const char *timeouts_for_vm(size_t index)
{
    return rows[index].for_vm;
}

int timeouts_set(struct policy *policy, const char *name, struct err *err)
{
    struct policy changed = *policy;
    bool for_vm = text_is_same(name, VIRTUAL_MACHINE);

    if (!for_vm && !text_is_same(name, TIMEOUTS_DEFAULT))
        return err_set(err, ERR_CONFIG, "timeouts must be %s or %s, not '%s'", VIRTUAL_MACHINE, TIMEOUTS_DEFAULT, name);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *value = for_vm ? timeouts_for_vm(i) : settings_find(rows[i].setting)->fallback;
        int failed = settings_policy_set(&changed, rows[i].setting, value, err);
        if (failed)
            return failed;
    }
    *policy = changed;
    return 0;
}

const char *timeouts_name(const struct policy *policy)
{
    static const char *const names[] = { TIMEOUTS_DEFAULT, VIRTUAL_MACHINE };
    char difference[TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct policy changed = *policy;
        if (timeouts_set(&changed, names[i], NULL) == 0 &&
            !settings_policy_diff(policy, &changed, difference, sizeof difference))
            return names[i];
    }
    return "custom";
}
