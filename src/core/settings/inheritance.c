/* inheritance.c - see inheritance.h. */
#include "core/settings/inheritance.h"

#include "base/text.h"
#include "core/settings/member_settings.h"

void inheritance_add_member(struct inheritance *inheritance, const char *arguments)
{
    if (strlen(inheritance->members) + strlen(arguments) + 1 >= sizeof inheritance->members)
        return;
    (void)text_append(inheritance->members, sizeof inheritance->members, arguments);
    (void)text_append(inheritance->members, sizeof inheritance->members, "\n");
}

static void inheritance_add_setting(struct inheritance *inheritance, const struct cluster *cluster, const char *name)
{
    struct policy defaults;
    char value[SETTING_TEXT_SIZE];
    char other[SETTING_TEXT_SIZE];

    settings_policy_init(&defaults);
    if (settings_policy_get(&cluster->policy, name, value, sizeof value) == 0 &&
        settings_policy_get(&defaults, name, other, sizeof other) == 0 && strcmp(value, other) != 0)
        (void)shared_set(&inheritance->settings, name, value);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (!member_settings_set(&cluster->members[i], name, value, sizeof value))
            continue;
        (void)text_print(other, sizeof other, "%s %s %s", cluster->members[i].name, name, value);
        inheritance_add_member(inheritance, other);
    }
}

void inheritance_of_settings(const struct cluster *cluster, struct inheritance *ret)
{
    ret->shared.text[0] = ret->overridden.text[0] = ret->settings.text[0] = ret->members[0] = '\0';
    ret->common = cluster->common;
    for (size_t i = 0; settings_row(i); i++)
        if (settings_row(i) != settings_find("compatibility"))
            inheritance_add_setting(ret, cluster, settings_row(i)->name);
}
