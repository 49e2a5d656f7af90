/* settings_keeper.c - see settings_keeper.h. */
#include "daemon/keepers/settings_keeper.h"

#include "core/settings/member_settings.h"
#include "core/trust/http_protection.h"

#define PROPOSE_AGAIN_US 500000

void settings_keeper_turn(struct settings_keeper *keeper, int64_t now_us)
{
    const struct manager_snapshot seen = manager_snapshot(keeper->manager);
    const struct member *self = cluster_member_by_raft(seen.cluster, seen.node->raft_id);

    /* A restarted daemon applies its log again, and must not go through the values of the past. */
    common_apply(&manager_known_cluster(keeper->manager)->common, keeper->settings);
    struct common_report report = common_of_file(keeper->settings);
    report.http = http_protection_of(keeper->settings) | (*keeper->http_is_new ? HTTP_NEW : 0U);
    manager_common(keeper->manager, report);
    if (!self || !self->given_back || !seen.node->hello || now_us < keeper->propose_at_us)
        return;
    struct command command = { .kind = COMMAND_FILE_VALUES, .file_values = member_settings_of_file(keeper->settings) };
    keeper->propose_at_us = now_us + PROPOSE_AGAIN_US;
    (void)manager_submit(keeper->manager, &command, now_us, NULL);
}
