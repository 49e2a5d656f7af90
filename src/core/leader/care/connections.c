/* connections.c - records in the history that a standby is lost or back. */
#include "core/leader/care/care.h"

/* Makes an event of a standby that is lost or back. All decisions come first. A short restart makes none. */
void leader_record_connections(struct leader_turn *turn)
{
    const struct leader_view *view = turn->view;

    for (uint32_t i = 0; i < turn->cluster->member_count && turn->plan->command_count == 0; i++) {
        const struct member *member = &turn->cluster->members[i];
        if (view->disconnect_after_us == 0 || view->changed_since_us[i] == 0 || member->kind != NODE_DATA ||
            !member->registered || member->being_removed)
            continue;
        if (member->disconnected || turn->now_us - view->changed_since_us[i] >= view->disconnect_after_us)
            leader_propose(turn, COMMAND_CONNECTION)->connection =
                (struct command_connection){ member->node_id, !member->disconnected, turn->cluster->record_count };
    }
}
