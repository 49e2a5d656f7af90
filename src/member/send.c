/* send.c - speaks to each member in a format that its program reads. See core/messages/releases.h. */
#include "member/parts.h"

#include "core/trust/untrusted.h"

#define EXTENSION_FORMAT 7
#define NATIVE_VERSION 170000

/* Earlier releases do not know pg_failover_slots. For its slots, their standbys would run SQL of PostgreSQL 17. */
static bool send_hides_extension(const struct report *report, uint32_t format)
{
    return report->failover_slots && report->version_number < NATIVE_VERSION && format < EXTENSION_FORMAT;
}

void manager_send(struct manager *manager, uint64_t raft_id, struct message *message)
{
    const struct releases *releases = &manager->lead.releases;
    struct message shown;

    if (message->kind == MESSAGE_FORWARD && manager_distrusts(manager, raft_id))
        return; /* it has led until it became untrusted */
    const uint32_t format = releases_format_for(releases, &manager->cluster, raft_id);
    const bool withholds = message->kind == MESSAGE_REPORT && manager_distrusts(manager, raft_id);
    const bool hides = message->kind == MESSAGE_REPORT && send_hides_extension(&message->report, format);
    if (withholds || hides) {
        shown.kind = MESSAGE_REPORT;
        report_copy(&shown.report, &message->report);
        message = &shown;
    }
    if (withholds)
        untrusted_withhold(&shown.report);
    if (hides)
        shown.report.failover_slots = false;
    message->format = format;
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
