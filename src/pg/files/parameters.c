/* parameters.c - see parameters.h. */
#include "pg/files/parameters.h"

#include <stdlib.h>

#include "pg/files/settings_text.h"

static const char *const parameters[PARAMETERS] = { "max_connections", "max_locks_per_transaction",
                                                    "max_prepared_transactions", "max_wal_senders",
                                                    "max_worker_processes" };

void parameters_parse(const char *text, struct parameters *ret)
{
    char *end;

    for (size_t i = 0; i < PARAMETERS; i++) {
        ret->values[i] = (uint32_t)strtoul(text, &end, 0);
        text = end;
    }
}

void parameters_from_settings(const char *text, struct parameters *ret)
{
    char value[32];

    for (size_t i = 0; i < PARAMETERS; i++) {
        settings_text_find(text, parameters[i], value, sizeof value);
        ret->values[i] = (uint32_t)strtoul(value, NULL, 10);
    }
}

uint32_t parameters_get(const struct parameters *values, const char *name)
{
    for (size_t i = 0; i < PARAMETERS; i++)
        if (strcmp(parameters[i], name) == 0)
            return values->values[i];
    return 0;
}

const char *parameters_find_low(const struct parameters *own, const struct parameters *required)
{
    for (size_t i = 0; i < PARAMETERS; i++)
        if (own->values[i] < required->values[i])
            return parameters[i];
    return NULL;
}

void parameters_fill_args(const struct parameters *own, const struct parameters *required, struct parameters_args *ret)
{
    size_t used = 0;

    for (size_t i = 0; i < PARAMETERS; i++) {
        if (own->values[i] >= required->values[i])
            continue;
        (void)snprintf(ret->settings[i], sizeof ret->settings[i], "%s=%" PRIu32, parameters[i], required->values[i]);
        ret->args[used++] = "-c";
        ret->args[used++] = ret->settings[i];
    }
    ret->args[used] = NULL;
}
