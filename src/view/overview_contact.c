/* overview_contact.c - the problems of a member's Raft log, its links and its replication, each with a remedy. */
#include "view/parts.h"

#include "base/path.h"
#include "base/shell.h"
#include "base/text_list.h"
#include "core/messages/departure.h"
#include "core/node/facts/others_wal.h"

#define NO_STREAM "does not stream from the primary: "

static void contact_add_links(const struct status_facts *facts, const struct assessed *row, struct notes *list)
{
    const struct cluster *applied = manager_snapshot(facts->manager).cluster;
    char names[NOTE_SIZE / 4] = "";

    for (uint32_t i = 0; i < applied->member_count; i++) {
        const struct report *last = manager_snapshot(facts->manager).members->members[i].last;
        if (row->misses >> i & 1 && !(last && report_departs(last)) &&
            !overview_find_lossy_end(facts, row->member, applied->members[i].node_id))
            text_list_add(names, sizeof names, "%s", applied->members[i].name);
    }
    if (names[0])
        notes_add(list, PROBLEM_LINK_DOWN,
                  "gets no reports from %s, although raftmgrd runs there. The link between them is down, or it "
                  "connects and then stalls. Check the firewalls, and whether large packets pass (path MTU)",
                  names);
}

/* While a member loses packets, its reports and its turns as the Raft leader make the log of others look late. */
static bool contact_sees_loss(const struct status_facts *facts)
{
    const struct assessment *members = manager_snapshot(facts->manager).members;

    for (uint32_t i = 0; i < members->count; i++)
        if (members->members[i].loses_packets)
            return true;
    return false;
}

void overview_add_contact(const struct status_facts *facts, const struct member *member, struct notes *list)
{
    const struct report *primary = status_fresh(facts, status_agreed_primary(facts));
    const struct report *report = status_fresh(facts, member);
    const struct assessed *row = status_assessed(facts, member->raft_id);

    if (!row || !report)
        return;
    if (report->contact.held_up)
        notes_add(list, PROBLEM_DAEMON_WAITS_FOR_DISK,
                  "its raftmgrd waits for a disk, and can neither observe PostgreSQL nor take part in a "
                  "failover. Check the disks of that host (\"dmesg\")");
    else if (row->fails_log && !(report->service.hindered & HINDERED(OWN_FILES)) && !contact_sees_loss(facts))
        notes_add(list, PROBLEM_RAFT_LOG_BEHIND,
                  "does not store new entries of the Raft log, so it cannot take part in a failover. Check the "
                  "disk of its state directory (\"df -h\", \"dmesg\"), and whether large packets from the Raft "
                  "leader reach it (path MTU)");
    if (report_departs(report))
        return; /* its links and its port end with it */
    contact_add_links(facts, row, list);
    if (primary && overview_find_lossy_end(facts, member, primary->node_id))
        return; /* the loss explains the connections that fail */
    if (primary && contact_report_find(&primary->contact, member->node_id).port == PORT_BLOCKED &&
        !assess_is_unheard(report))
        notes_add(list, PROBLEM_PORT_BLOCKED,
                  "new connections from the primary's host do not reach its PostgreSQL, so clients may not reach "
                  "it after a failover. Check its firewall (\"nft list ruleset\")");
    if (primary && member->kind == NODE_DATA && report->service.shut_out && report_receives(report) &&
        !(primary->service.hindered & (HINDERED(NETWORK) | HINDERED(LOGIN))))
        notes_add(list, PROBLEM_PRIMARY_PORT_BLOCKED,
                  "streams over an old connection, but its new connections do not reach the primary's "
                  "PostgreSQL. Check the firewalls of both hosts (\"nft list ruleset\")");
}

void overview_add_failed_calls(const struct status_facts *facts, struct notes *list)
{
    bool missing = false;

    for (uint32_t i = 0; i < facts->failed_call_count && status_isolated_us(facts) != 0; i++) {
        const struct failed_call *call = &facts->failed_calls[i];
        const struct member *member = cluster_member(status_cluster(facts), call->node_id);
        if (!member)
            continue;
        notes_add(list, PROBLEM_MEMBER_CALL_FAILS, "this node calls %s at %s without success: %s", member->name,
                  call->address, call->failure);
        missing = true;
    }
    if (missing)
        notes_add(list, PROBLEM_MEMBER_CALL_FAILS,
                  "if raftmgrd runs on those hosts, check the firewalls and the addresses. After a change of address, "
                  "each raftmgr.conf needs its host's new address in \"peer_advertise\", and those of the other "
                  "members in \"join\" (here: '%s'). Restart raftmgrd after you have corrected them",
                  facts->settings->join);
}

/* Explains a standby that runs with the right settings. Returns whether the cause is unknown. */
static bool contact_explain_receiver(const struct status_facts *facts, const struct report *report, char *ret_cause)
{
    const struct member *upstream = cluster_member(status_cluster(facts), report->upstream);
    const struct report *above = status_fresh(facts, upstream);
    const char *name = upstream ? upstream->name : "its upstream";
    const struct label end = label_of("%" PRIX64 "/%" PRIX64 " on timeline %" PRIu32, report->end.at >> 32,
                                      report->end.at & UINT32_MAX, report->timeline.no);

    if (above && !report->pg_from_files && wal_report_lacks(above, report->end)) {
        (void)text_print(ret_cause, NOTE_SIZE, "%s no longer has the WAL after %s", name, end.text);
        return false; /* restore_command may still bring it, and the standby reports if it does not */
    }
    const bool paused = problems_find(&report->problems, PROBLEM_KIND_REPLAY_PAUSED);
    const bool fails = problems_named(&report->problems, PROBLEM_RECEIVER_FAILS);
    if (paused)
        (void)text_copy(ret_cause, NOTE_SIZE, "it requests no WAL while its replay is paused");
    else if (fails)
        (void)text_copy(ret_cause, NOTE_SIZE,
                        "its WAL receiver fails with the error above, so correct that first. After a timeout, check "
                        "whether the link stalls on large packets (path MTU)");
    else
        (void)text_print(ret_cause, NOTE_SIZE, "its recovery has reached %s, and no WAL receiver is connected to %s",
                         end.text, name);
    return !paused && !fails && !problems_named(&report->problems, PROBLEM_STANDBY_WAL_GONE);
}

/* Finds a cause outside the standby. A rebuild would then only endanger the copy that a failover needs. */
static bool contact_blame_upstream(const struct status_facts *facts, const struct member *member,
                                   const struct report *report, struct notes *list)
{
    const struct member *upstream = cluster_member(status_cluster(facts), report->upstream);
    const struct report *above = status_fresh(facts, upstream);

    if (!upstream || report->pg_state != PG_STANDBY || !report->following)
        return false;
    if (problem_row(report->no_stream)->course != COURSE_STRANDED &&
        overview_add_lossy_stream(facts, member, upstream->node_id, list))
        return true;
    if (!above || (above->pg_state != PG_PRIMARY && above->pg_state != PG_STANDBY) || above->contact.held_up ||
        above->trouble == TROUBLE_HUNG || above->service.hindered & (HINDERED(STALL) | HINDERED(DISK)))
        notes_add(
            list, PROBLEM_UPSTREAM_DOWN,
            NO_STREAM
            "%s is down, hangs or cannot be reached. %s reconnects by itself when that node is repaired or replaced",
            upstream->name, member->name);
    else if (report->service.shut_out)
        notes_add(list, PROBLEM_STANDBY_SHUT_OUT,
                  NO_STREAM "its connections do not reach PostgreSQL on %s. Check the firewalls of both hosts (\"nft "
                            "list ruleset\") and the network between them. It then reconnects by itself",
                  upstream->name);
    else
        return false;
    return true;
}

void overview_add_broken_stream(const struct status_facts *facts, const struct member *member, enum problem_name name,
                                const char *symptom, struct notes *list)
{
    const struct report *report = status_fresh(facts, member);
    const struct problem *refusal = problems_upstream(&report->problems, report->upstream);

    if (problems_named(&report->problems, PROBLEM_STANDBY_PROCESS_STOPPED))
        notes_advise(list, name, advice_anywhere("rmctl restart %s", shell_word(member->name).text),
                     "%s, because that process is stopped. Let it continue, or run", symptom);
    else if (refusal || problems_named(&report->problems, PROBLEM_RECONNECT_WOULD_FAIL))
        notes_add(list, name, "%s. New connections to its upstream fail with the error above", symptom);
    else
        notes_add(list, name,
                  "%s. It is not known whether the cause is in this node, in its upstream or in the link between them. "
                  "If this persists, check the logs and the disks of both servers, and whether large packets pass "
                  "(path MTU)",
                  symptom);
}

void overview_add_no_stream(const struct status_facts *facts, const struct member *member, const struct report *report,
                            struct notes *list)
{
    enum problem_name name = report->no_stream != PROBLEM_NONE ? report->no_stream : PROBLEM_STANDBY_REJOINING;
    char named[NOTE_SIZE];
    char cause[NOTE_SIZE];

    if (contact_blame_upstream(facts, member, report, list))
        return;
    (void)text_copy(cause, sizeof cause, notes_name_node(report->waiting, member->name, named));
    if (name == PROBLEM_STANDBY_NOT_REWOUND)
        (void)text_copy(cause, sizeof cause, "it needs a rewind, which fails at each attempt with the error above");
    /* A node that was updated has its own advice. */
    if (name == PROBLEM_STANDBY_RECONNECTING && contact_explain_receiver(facts, report, cause) &&
        report->binaries != BINARIES_INCOMPATIBLE)
        overview_add_broken_stream(facts, member, name, text_of(NO_STREAM "%s", cause).text, list);
    else if (problem_row(name)->offer == OFFER_REINIT)
        notes_advise(list, name, advice_anywhere("rmctl node reinit %s", shell_word(member->name).text),
                     NO_STREAM "%s. To rebuild it, run", cause);
    else if (name == PROBLEM_REBUILD_FAILED && reinit_has_failed(&member->reinit))
        notes_add(list, name, NO_STREAM "%s. Its rebuild has failed, so correct the cause before you repeat that: %s",
                  cause, notes_name_node(member->reinit.failure, member->name, named));
    else
        notes_add(list, name, NO_STREAM "%s", cause);
}
