/* blank_value.c - finds and blanks a secret in the value of a shared parameter. See blank.h. */
#include "core/log/blank.h"
#include "core/settings/shared_rules.h"

bool blank_value(const struct shared_parameter *row, char *value)
{
    size_t length = strlen(row->value);
    size_t shown = length;

    if (shared_is_rule(row->name))
        shown = strcspn(row->value, "=") + 1;
    else if (shared_may_be_secret(row->name) && strncmp(row->name, SHARED_OWN_PREFIX, strlen(SHARED_OWN_PREFIX)) != 0)
        shown = 0;
    if (shown < length)
        memset(value + shown, '*', length - shown);
    return shown < length;
}

bool blank_finds_secret(const struct shared_parameters *shared)
{
    struct shared_parameter row;

    for (const char *at = shared->text; (at = shared_next(at, &row)) != NULL;)
        if (shared_value_is_valid(row.value) && blank_value(&row, row.value))
            return true;
    return false;
}
