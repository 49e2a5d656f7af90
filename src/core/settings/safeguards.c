/* safeguards.c - see safeguards.h. */
#include "core/settings/safeguards.h"

#include "base/text.h"

/* As the file has it, or else as the cluster has it. Without either, postgresql.conf may turn it on. */
static bool safeguards_archive_is_off(const struct manifest *manifest, const struct cluster *cluster)
{
    struct shared_parameter row;

    return (shared_find(&manifest->shared, "archive_mode", &row) ||
            shared_find(&cluster->shared, "archive_mode", &row)) &&
           settings_read_flag(row.value) == 0;
}

/* A server archives by a command or by a library, and a file that names one has chosen. */
static bool safeguards_guards(const struct manifest *manifest, const struct cluster *cluster, const char *name)
{
    struct shared_parameter other;

    if (strcmp(name, "synchronous_commit") == 0 || strcmp(name, "wal_sync_method") == 0 ||
        strcmp(name, "summarize_wal") == 0)
        return true;
    if (strcmp(name, "archive_command") == 0 && shared_find(&manifest->shared, "archive_library", &other))
        return !other.value[0] && !safeguards_archive_is_off(manifest, cluster);
    if (strcmp(name, "archive_library") == 0 && shared_find(&manifest->shared, "archive_command", &other))
        return !other.value[0] && !safeguards_archive_is_off(manifest, cluster);
    return (strstr(name, "archive_") || strcmp(name, "restore_command") == 0) && !strstr(name, "max_standby") &&
           !safeguards_archive_is_off(manifest, cluster);
}

/* Without their locations, all standbys would count as near, and none would be waited for at another site. */
static void safeguards_keep_locations(struct manifest *manifest, const struct cluster *cluster,
                                      void (*tell)(void *ctx, const char *name), void *ctx)
{
    for (const struct member *member = cluster->members; member < cluster->members + cluster->member_count; member++) {
        const struct manifest_member *known = manifest_find_member(manifest, member->name);
        if (!(member->set_by_operator & MEMBER_SET_LOCATION) || (known && known->values.which & MEMBER_SET_LOCATION) ||
            (!known && manifest->member_count == MANIFEST_MEMBERS_MAX))
            continue;
        struct manifest_member *named =
            &manifest->members[known ? known - manifest->members : manifest->member_count++];
        named->values.which |= MEMBER_SET_LOCATION;
        (void)text_copy(named->values.location, sizeof named->values.location, member->location);
        (void)text_copy(named->name, sizeof named->name, member->name);
        tell(ctx, label_of("the location of %s", member->name).text);
    }
}

void safeguards_keep(struct manifest *manifest, const struct cluster *cluster,
                     void (*tell)(void *ctx, const char *name), void *ctx)
{
    const struct policy *now = &cluster->policy;
    const struct policy file = manifest->policy;
    const struct {
        const char *name;
        bool falls;
    } settings[] = {
        { "durability", now->durability == DURABILITY_STRICT },
        { "synchronous_count", now->synchronous_count > file.synchronous_count },
        { "synchronous_locations", now->synchronous_locations == SYNCHRONOUS_OTHER },
        { "maximum_lag_on_failover", now->maximum_lag_on_failover_bytes < file.maximum_lag_on_failover_bytes },
    };
    struct shared_parameter row;
    struct shared_parameter named;
    char text[SETTING_TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(settings); i++)
        if (settings[i].falls && !manifest->named[settings_find(settings[i].name) - settings_row(0)] &&
            settings_policy_get(now, settings[i].name, text, sizeof text) == 0 &&
            settings_policy_set(&manifest->policy, settings[i].name, text, NULL) == 0)
            tell(ctx, settings[i].name);
    if (!manifest->named[settings_find("compatibility") - settings_row(0)])
        manifest->policy.compatibility = now->compatibility;
    if (manifest->policy.synchronous_locations == SYNCHRONOUS_OTHER)
        safeguards_keep_locations(manifest, cluster, tell, ctx);
    for (const char *at = cluster->shared.text; (at = shared_next(at, &row)) != NULL;) {
        if (!safeguards_guards(manifest, cluster, row.name) || shared_find(&manifest->shared, row.name, &named))
            continue;
        (void)text_print(text, sizeof text, MANIFEST_PARAMETER "%s", row.name);
        if (shared_set(&manifest->shared, row.name, row.value))
            tell(ctx, text);
    }
}
