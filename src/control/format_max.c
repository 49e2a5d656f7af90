/* format_max.c - see format_max.h. */
#include "control/format_max.h"

#include "base/text.h"
#include "core/leader/upgrade.h"

const char *format_max_text(const struct cluster *cluster, char *ret_text)
{
    uint32_t held_at = upgrade_held_at(cluster);

    if (held_at == 0)
        (void)text_copy(ret_text, SETTING_TEXT_SIZE, "none");
    else
        (void)text_print(ret_text, SETTING_TEXT_SIZE, "%" PRIu32, held_at);
    return ret_text;
}

int format_max_check(const struct cluster *cluster, const char *value, struct err *err)
{
    char now[SETTING_TEXT_SIZE];

    if (text_is_same(value, "none") || text_is_same(value, format_max_text(cluster, now)))
        return 0;
    return err_set(err, ERR_CONFIG,
                   FORMAT_MAX_SETTING " can only be none: a format can no longer be pinned, and a host can go back to "
                                      "0.9.0 without that");
}

void format_max_step(struct request *request, const char *value, const char *old)
{
    const struct cluster *cluster = manager_snapshot(request->control->manager).cluster;
    struct command removal = {
        .kind = COMMAND_PARAMETER,
        .parameter = { .row.name = FORMAT_MAX_PARAMETER, .remove = true, .version = cluster->shared.version },
    };
    char now[SETTING_TEXT_SIZE];
    struct err err = { 0 };

    if (format_max_check(cluster, value, &err) < 0) {
        request_fail(request, &err, NULL);
    } else if (text_is_same(value, "none") && upgrade_held_at(cluster) != 0) {
        request_wait(request, "the change to be committed");
        (void)request_propose(request, &removal);
    } else {
        request_answer(request, json_pack("{s:s, s:s, s:s}", "name", FORMAT_MAX_SETTING, "value",
                                          format_max_text(cluster, now), "old", old));
    }
}
