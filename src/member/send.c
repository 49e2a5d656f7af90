/* send.c - speaks to each member in a format that its program reads. See core/releases.h. */
#include "member/parts.h"

#include "core/untrusted.h"

void manager_send(struct manager *manager, uint64_t raft_id, struct message *message)
{
    const struct releases *releases = &manager->lead.releases;
    struct message shown;

    if (message->kind == MESSAGE_FORWARD && manager_distrusts(manager, raft_id))
        return; /* it has led until it became untrusted */
    if (message->kind == MESSAGE_REPORT && manager_distrusts(manager, raft_id)) {
        shown.kind = MESSAGE_REPORT;
        memcpy(&shown.report, &message->report, report_size(&message->report));
        untrusted_withhold(&shown.report);
        message = &shown;
    }
    message->format = releases_format_for(releases, &manager->cluster, raft_id);
    if (message->kind == MESSAGE_REPORT && message->format == 1 && releases->own.format_max > 1) {
        struct message named = { MESSAGE_RELEASE, 1, .named = { manager->node.start_no, releases->own } };
        manager->ports.send(manager->ports.ctx, raft_id, &named);
    }
    manager->ports.send(manager->ports.ctx, raft_id, message);
}

void manager_note_release(struct manager *manager, uint64_t raft_id, uint64_t start_no, const struct release *release)
{
    releases_observe(&manager->lead.releases, manager_known_cluster(manager), raft_id, start_no, release);
}
