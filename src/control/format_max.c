/* format_max.c - see format_max.h. */
#include "control/format_max.h"

#include "base/text.h"
#include "core/leader/upgrade.h"

#include <stdlib.h>

const char *format_max_text(const struct cluster *cluster, char *ret_text)
{
    uint32_t held_at = upgrade_held_at(cluster);

    if (held_at == 0)
        (void)text_copy(ret_text, SETTING_TEXT_SIZE, "none");
    else
        (void)text_print(ret_text, SETTING_TEXT_SIZE, "%" PRIu32, held_at);
    return ret_text;
}

static void format_max_propose(struct request *request, const struct cluster *cluster, unsigned long format)
{
    struct command command = {
        .kind = COMMAND_PARAMETER,
        .parameter = { .row.name = FORMAT_MAX_PARAMETER, .remove = format == 0, .version = cluster->shared.version },
    };

    (void)text_print(command.parameter.row.value, sizeof command.parameter.row.value, "%lu", format);
    request_wait(request, "the change to be committed");
    (void)request_propose(request, &command);
}

void format_max_step(struct request *request, const char *value, const char *old)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    char now[SETTING_TEXT_SIZE];
    char *end = NULL;
    bool none = text_is_same(value, "none");
    unsigned long format = strtoul(value, &end, 10);

    if (!none && (*end || format < FORMAT_OLDEST || format > FORMAT_NEWEST))
        request_refuse(request, ERR_CONFIG, NULL, FORMAT_MAX_SETTING " must be none, or a format from %u to %u",
                       FORMAT_OLDEST, FORMAT_NEWEST);
    else if (!none && format < cluster->format)
        request_refuse(request, ERR_REFUSED, NULL,
                       "the cluster has format %" PRIu32 " already, and cannot be downgraded", cluster->format);
    else if (format != upgrade_held_at(cluster))
        format_max_propose(request, cluster, format);
    else
        request_answer(request, json_pack("{s:s, s:s, s:s}", "name", FORMAT_MAX_SETTING, "value",
                                          format_max_text(cluster, now), "old", old));
}
