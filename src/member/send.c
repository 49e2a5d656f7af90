/* send.c - speaks to each member in a format that its program reads. See core/messages/releases.h. */
#include "member/parts.h"

#include "core/trust/untrusted.h"

void manager_send(struct manager *manager, uint64_t raft_id, struct message *message)
{
    struct message shown;

    if (message->kind == MESSAGE_FORWARD && manager_distrusts(manager, raft_id))
        return; /* it has led until it became untrusted */
    if (message->kind == MESSAGE_REPORT && manager_distrusts(manager, raft_id)) {
        shown.kind = MESSAGE_REPORT;
        report_copy(&shown.report, &message->report);
        untrusted_withhold(&shown.report);
        message = &shown;
    }
    message->format = releases_format_for(&manager->lead.releases, &manager->cluster, raft_id);
    manager->ports.send(manager->ports.ctx, raft_id, message);
}

void manager_note_release(struct manager *manager, uint64_t raft_id, uint64_t start_no, const struct release *release)
{
    releases_observe(&manager->lead.releases, manager_known_cluster(manager), raft_id, start_no, release);
}
