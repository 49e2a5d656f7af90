/*
 * status_text.c - the state of the cluster at a glance, in 80 columns. See status_text.h. The details of the verbose
 * output: status_details.c.
 */
#include "cli/show/status_text.h"

#include <ctype.h>

#include "base/text.h"
#include "base/text_list.h"
#include "cli/control.h"
#include "cli/show/status_headline.h"
#include "cli/show/status_parts.h"
#include "cli/table.h"
#include "core/words/units.h"
#include "core/words/update_words.h"

#define NAME_WIDTH 24 /* in the table of members */
#define NAME_HEAD 10
#define NAME_GAP "..."

static bool waits_for_disk(const struct status *status, const struct status_member *member)
{
    EACH (problem, member->problems)
        if (status_name_problem(status, member->node_id, *problem) == PROBLEM_DAEMON_WAITS_FOR_DISK)
            return true;
    return false;
}

/* This node does not know whether the cluster accepts writes: says why, and what it knew last. */
static void print_unknown(const struct status *status, const struct page *page)
{
    int64_t primary = status->primary.node_id;
    const struct status_member *member = status_member_by_id(status, primary);
    bool cut_off = status->has_cut_off_ms;
    bool started = !status->node.hello_applied;

    const struct label name = status_node_name(status, primary);
    const struct label age = duration_text(status->cut_off_ms);
    if (cut_off && status->raft.blocked)
        page_put(page, PAGE_BAD, "",
                 "The cluster accepts no writes: a majority of the members answers, but cannot elect a Raft leader.");
    else if (started && cut_off)
        page_put(page, PAGE_BAD, "",
                 "This node is a member of the cluster. Since it started, it has found no majority of the members for "
                 "%s. Other nodes may know more.",
                 age.text);
    else if (status->outdated && !status->cut_off_since[0])
        page_put(page, PAGE_BAD, "",
                 "This node does not receive the Raft log, so it does not know whether the cluster accepts writes. "
                 "Other nodes may know more.");
    else if (started)
        page_put(page, PAGE_WARNING, "", "This node is a member of the cluster, and has just started.");
    else if (cut_off)
        page_put(page, PAGE_BAD, "", "This node has been cut off from the cluster for %s. Other nodes may know more.",
                 age.text);
    else if (status->source.given)
        page_put(page, PAGE_BAD, "", "This node is cut off from the cluster. Other nodes may know more.");
    else if (primary == status->node.node_id && !waits_for_disk(status, member))
        page_put(page, PAGE_BAD, "",
                 "This node accepts no writes, and cannot reach the other node, which may have been promoted.");
    else if (member->reachable && member->problems.count > 0)
        page_put(page, PAGE_WARNING, "",
                 "The raftmgrd of the primary, %s, waits for a disk. Whether clients can commit is not known.",
                 name.text);
    else if (status->pause_ending)
        page_put(page, PAGE_BAD, "",
                 "The primary's raftmgrd does not answer. Its PostgreSQL may still accept writes, because failover was "
                 "paused: start raftmgrd on %s.",
                 name.text);
    else if (!status->paused && member->daemon_ended && member->has_lease_left_ms)
        page_put(page, PAGE_WARNING, "",
                 "The primary's raftmgrd is stopped. Its PostgreSQL may still accept writes, but a failover follows in "
                 "%s: start raftmgrd on %s.",
                 duration_text(member->lease_left_ms).text, name.text);
    else if (!status->paused &&
             (status->cut_off_since[0] || !status->raft.leader || status->raft.leader == status->node.node_id))
        page_put(page, PAGE_WARNING, "",
                 "This node cannot reach the primary, %s. It may accept writes: run \"rmctl status\" on another node.",
                 name.text);
    else if (!status->paused)
        page_put(page, PAGE_WARNING, "",
                 "This node cannot reach the primary, %s. No failover has begun, so it may accept writes: run \"rmctl "
                 "status\" on %s, the Raft leader.",
                 name.text, status_node_name(status, status->raft.leader).text);
    else
        page_put(page, PAGE_WARNING, "",
                 "The primary's raftmgrd does not answer. Its PostgreSQL may still accept writes, because failover is "
                 "paused: start raftmgrd on %s.",
                 name.text);
    if (primary && (cut_off || started))
        page_put(page, PAGE_PLAIN, "Last known primary: ", "%s", name.text);
}

void status_print_cut_off(const struct status *status, const struct page *page)
{
    if (status->cut_off_since[0] && status->source.given)
        page_put(page, PAGE_WARNING, "", "Cut off since %s. The other members may have promoted this standby cluster.",
                 status->cut_off_since);
    else if (status->cut_off_since[0] && status->writable && status->primary.node_id == status->node.node_id)
        page_put(page, PAGE_WARNING, "", "Cut off since %s, but this node is still the primary.",
                 status->cut_off_since);
    else if (status->cut_off_since[0] && status->node.hello_applied)
        page_put(page, PAGE_WARNING, "", "Cut off since %s. Commits after that may be missing here.",
                 status->cut_off_since);
    else if (status->cut_off_since[0])
        page_put(page, PAGE_WARNING, "",
                 "Cut off since %s, when raftmgrd started, or longer. Commits may be missing here.",
                 status->cut_off_since);
}

/* A plain commit still works on such a server, so the verdict alone would hide what its clients see. */
static void print_broken_libraries(const struct status *status, const struct page *page)
{
    EACH (member, status->members)
        if (member->cannot_load)
            page_put(page, member->is_primary ? PAGE_BAD : PAGE_WARNING, "", LIBRARIES_FAIL, member->node_name);
}

static void print_verdict(const struct status *status, const struct page *page)
{
    struct headline headline = status_headline(status);

    for (size_t i = 0; i < headline.stressed; i++)
        headline.text[i] = (char)toupper((unsigned char)headline.text[i]);
    if (headline.kind == HEADLINE_UNKNOWN)
        print_unknown(status, page);
    else
        page_put(page,
                 headline.tone == TONE_GOOD  ? PAGE_GOOD
                 : headline.tone == TONE_BAD ? PAGE_BAD
                                             : PAGE_WARNING,
                 "", "%s.", headline.text);
    print_broken_libraries(status, page);
    status_print_cut_off(status, page);
    if (status->paused)
        page_put(page, PAGE_WARNING, "", "FAILOVER IS PAUSED. \"rmctl unpause\" ends the pause.");
}

static struct advice status_find_advice(const struct status *status, const char *text)
{
    EACH (advice, status->advice)
        if (strcmp(advice->text, text) == 0)
            return advice_on(advice->run_on, "%s", advice->command);
    return (struct advice){ .is_cut = false };
}

static void print_text(const struct status *status, const char *text, const char *first, const struct page *page)
{
    const struct advice advice = status_find_advice(status, text);

    page_advise(page, first, text, &advice);
}

static void print_list(const struct status *status, const struct reply_texts *texts, const char *first,
                       const struct page *page)
{
    EACH (text, *texts)
        print_text(status, *text, first, page);
}

/* A wait that offers a command has the one next step, so other ways to end the operation are left out. */
static void print_reasons(const struct status *status, const struct page *page)
{
    bool offered = false;

    EACH (wait, status->waits)
        offered = offered || wait->has_command;
    EACH (text, status->operation.why)
        if (!offered || !status_find_advice(status, *text).command[0])
            print_text(status, *text, "  - ", page);
}

static void print_problems(const struct status *status, const struct page *page)
{
    char first[NODE_TEXT_SIZE];
    size_t count = status->problems.count;

    EACH (member, status->members)
        count += member->problems.count;
    if (!count)
        return;
    page_put(page, PAGE_WARNING, "", "Problems:");
    EACH (member, status->members) {
        (void)snprintf(first, sizeof first, "  %s: ", member->node_name);
        print_list(status, &member->problems, first, page);
    }
    print_list(status, &status->problems, "  ", page);
}

static void print_operation(const struct status *status, const struct page *page)
{
    const struct status_operation *operation = &status->operation;
    const char *label = operation->needs_operator ? "Waiting: " : "In progress: ";
    int64_t from = operation->from;
    int64_t to = operation->node_id;
    char left[64] = "";

    if (!status->operation.given)
        return;
    const struct label age = duration_text(operation->since_ms);
    if (operation->has_deadline_ms) {
        (void)text_print(left, sizeof left, "%s left, ", duration_text(operation->deadline_ms).text);
    }
    if (operation->part_of[0])
        page_put(page, PAGE_WARNING, label, "%s (begun %s ago)", status->change.text, age.text);
    else
        page_put(page, PAGE_WARNING, label, "%s%s%s%s%s (%s, %sbegun %s ago)", operation->kind,
                 !from                    ? ""
                 : operation->is_demotion ? " of "
                                          : " from ",
                 from ? status_node_name(status, from).text : "",
                 !to    ? ""
                 : from ? " to "
                        : " of ",
                 to ? status_node_name(status, to).text : "", operation->phase, left, age.text);
    if (operation->has_waiting_for)
        page_put(page, PAGE_PLAIN, "  Now: ", "%s", operation->waiting_for);
    print_reasons(status, page);
}

static void print_schedule(const struct status *status, const struct page *page)
{
    EACH (job, status->schedule) {
        page_put(page, PAGE_PLAIN, "Scheduled: ", "%s at %.19s UTC (%s%s)", job->text, job->at,
                 job->running ? "running"
                 : job->in_ms ? "in "
                              : "due",
                 job->in_ms && !job->running ? duration_text(job->in_ms).text : "");
    }
}

static void print_proxies(const struct status *status, const struct page *page)
{
    char list[TEXT_SIZE + 2 * NAME_SIZE] = "";

    EACH (proxy, status->proxies)
        text_list_add(list, sizeof list, "%s (%" PRId64 " writing, %" PRId64 " reading%s%s)", proxy->name,
                      proxy->writing, proxy->reading,
                      proxy->waiting ? label_of(", %" PRId64 " waiting", proxy->waiting).text : "",
                      proxy->pgbouncer ? ", with PgBouncer" : "");
    if (list[0])
        page_put(page, PAGE_PLAIN, "Proxies: ", "%s", list);
}

static void print_copies(const struct status *status, const struct page *page)
{
    EACH (copy, status->copies) {
        page_put(page, PAGE_PLAIN, "In progress: ", "%s %s %s%s%s: %s%s%s", copy->kind,
                 strcmp(copy->kind, "base backup") == 0 ? "to" : "of", copy->to, copy->has_source ? " from " : "",
                 copy->source, copy->text, copy->has_since_ms ? "; running for " : "",
                 copy->has_since_ms ? duration_text(copy->since_ms).text : "");
    }
}

static void print_outlook(const struct status *status, const struct page *page)
{
    const struct status_survivable *survivable = &status->survivable;

    if (!status->survivable.given)
        return;
    if (survivable->one_more_failure && survivable->caveat[0])
        page_put(page, PAGE_WARNING, "", "One more failure: survivable, but %s.", survivable->caveat);
    else if (survivable->one_more_failure)
        page_put(page, PAGE_PLAIN, "", "One more failure: survivable%s.",
                 status->source.given ? ", the cluster could still be promoted" : "");
    else
        page_put(page, PAGE_WARNING, "One more failure: ", "NOT SURVIVABLE: %s", survivable->why);
    status_print_slots(status, page);
}

/* "0 B, 0 ms"; empty for the primary and for a witness. */
static void lag_text(const struct status_member *member, char *text, size_t size)
{
    if (member->source.given) {
        (void)text_copy(text, size, status_source_lag(&member->source).text);
        return;
    }
    text[0] = '\0';
    if (member->has_lag_bytes) {
        (void)text_print(text, size, "%s", bytes_text(member->lag_bytes).text);
    }
    if (member->has_lag_ms) {
        text_add(text, size, ", ", "%s", duration_text(member->lag_ms).text);
    }
}

/* During a failover the standbys are disconnected on purpose. This is not a problem. */
static const char *receives_text(const struct status *status, const struct status_member *member)
{
    bool expected = status->operation.given;

    if (!member->is_standby || status->has_cut_off_ms)
        return "";
    if (member->source.following && status->source.is_archive)
        return "from archive";
    /* A server streams without its raftmgrd too. Only its upstream can tell then. */
    const bool streams = member->streaming || (!member->reachable && member->upstream_sends);
    if (member->synchronous)
        return streams ? "synchronous" : expected ? "no" : "DISCONNECTED";
    return streams ? "yes" : "no";
}

static bool has_several_locations(const struct status *status)
{
    EACH (member, status->members)
        if (strcmp(member->location, status->members.at[0].location) != 0)
            return true;
    return false;
}

static bool continues_character(char byte)
{
    return ((unsigned char)byte & 0xC0) == 0x80; /* in UTF-8 */
}

/* Leaves out the middle of a long name. Host names usually differ at their beginning, and the names of pods at their
 * end. */
static struct label shorten_name(const char *name)
{
    const size_t length = strlen(name);

    if (length <= NAME_WIDTH)
        return label_of("%s", name);
    const char *gap = name + NAME_HEAD, *tail = name + length - (NAME_WIDTH - NAME_HEAD - strlen(NAME_GAP));
    while (gap > name && continues_character(*gap))
        gap--;
    while (continues_character(*tail))
        tail++;
    return label_of("%.*s" NAME_GAP "%s", (int)(gap - name), name, tail);
}

static const char *name_in_column(const struct status_member *member, bool location)
{
    return location ? member->location : member->node_name;
}

/* A member's name or location for the table. It stays whole if its short form would look like another one. */
static struct label name_text(const struct status *status, const struct status_member *member, bool location)
{
    const char *name = name_in_column(member, location);
    const struct label shortened = shorten_name(name);

    EACH (other, status->members)
        if (strcmp(name_in_column(other, location), name) != 0 &&
            strcmp(shorten_name(name_in_column(other, location)).text, shortened.text) == 0)
            return label_of("%s", name);
    return shortened;
}

/* The location comes last, so that the other columns have the same position in every cluster. */
static void print_members(const struct status *status, const struct page *page)
{
    bool locations = has_several_locations(status);
    const char *const headings[] = {
        "ID", "Node", "Role", "State", "Receives WAL", "Lag", locations ? "Location" : NULL, NULL
    };
    AUTO(table) table;
    char lag[96];

    table_init(&table, headings);
    EACH (member, status->members) {
        lag_text(member, lag, sizeof lag);
        table_put(&table, "%" PRId64, member->node_id);
        table_put(&table, "%s", name_text(status, member, false).text);
        table_put(&table, "%s", member->former_primary ? "former primary" : member->role);
        table_put(&table, "%s", member->reachable ? member->state : "UNREACHABLE");
        table_put(&table, "%s", receives_text(status, member));
        table_put(&table, "%s", lag);
        if (locations)
            table_put(&table, "%s", name_text(status, member, true).text);
    }
    if (!table.count)
        return;
    fputc('\n', page->out);
    table_draw(&table, TABLE_TRIMMED, page->out);
    fputc('\n', page->out);
}

/* The candidates by rank, then the nodes that cannot be elected, with the reason. A working primary is not listed. */
/* An estimate has no more digits than it can keep. */
static void estimate_text(int64_t ms, char *text, size_t size)
{
    (void)text_copy(text, size, duration_text(ms - ms % (ms < 10000 ? 100 : 1000)).text);
}

static void print_failover_time(const struct status_survivable *outlook, const struct page *page)
{
    char crash[48];
    char figure[48];
    char host[96] = "";
    char replay[96] = "";

    if (!outlook->has_crash_failover_ms)
        return;
    estimate_text(outlook->crash_failover_ms, crash, sizeof crash);
    estimate_text(outlook->host_failover_ms, figure, sizeof figure);
    if (outlook->has_host_failover_ms)
        (void)snprintf(host, sizeof host, ", %s if its host is lost", figure);
    (void)text_copy(figure, sizeof figure, bytes_text(outlook->failover_replay_bytes).text);
    if (outlook->failover_replay_bytes > 0)
        (void)snprintf(replay, sizeof replay, "; the next primary has %s of WAL to replay", figure);
    page_put(page, PAGE_PLAIN, "Failover time: ", "about %s if PostgreSQL fails%s%s", crash, host, replay);
}

static void print_silence(const struct status_silence *silence, const struct page *page)
{
    char stall[160] = "";

    if (silence->longest_ms == 0)
        return;
    if (silence->longest_stall_ms > 0)
        (void)text_print(stall, sizeof stall, "; of raftmgrd alone %s (stall_timeout: %s)",
                         duration_text(silence->longest_stall_ms).text, duration_text(silence->stall_limit_ms).text);
    page_put(page, PAGE_PLAIN, "Longest heartbeat gap: ", "%s (failure_timeout: %s)%s",
             duration_text(silence->longest_ms).text, duration_text(silence->limit_ms).text, stall);
}

static void print_candidates(const struct status *status, const struct page *page)
{
    size_t count = status->candidates.count;
    int64_t working = status->writable ? status->primary.node_id : 0;
    char names[1024] = "";

    for (size_t rank = 1; rank <= count; rank++)
        for (size_t i = 0; i < count; i++) {
            const struct status_candidate *one = &status->candidates.at[i];
            if (one->rank == (int64_t)rank)
                text_list_join(names, sizeof names, ", then ", "%s", status_node_name(status, one->node_id).text);
        }
    if (count)
        page_put(page, PAGE_PLAIN, "Next primary: ", "%s", names[0] ? names : "no node");
    for (size_t i = 0; i < count; i++) {
        const struct status_candidate *one = &status->candidates.at[i];
        int64_t id = one->node_id;
        if (one->rank == 1 && one->has_warm_percent)
            page_put(page, PAGE_PLAIN, "  cache of ", "%s: %" PRId64 "%% of the primary's hot pages%s",
                     status_node_name(status, id).text, one->warm_percent,
                     strcmp(one->cache, "memory_full") == 0 ? "; no more fit into its memory" : "");
        if (!one->rank && id != working)
            page_put(page, PAGE_PLAIN, "  not ", "%s: %s", status_node_name(status, id).text, one->why);
    }
    print_failover_time(&status->survivable, page);
}

/* The names for a list of node ids: "node1, node2". */
static void names_of(const struct status *status, const struct reply_numbers *ids, char *text, size_t size)
{
    text[0] = '\0';
    for (size_t i = 0; i < ids->count; i++)
        text_list_add(text, size, "%s", status_node_name(status, ids->at[i]).text);
}

/* The newest durability requirement, and an older one while it is still in effect. */
static void print_synchronous(const struct status *status, const struct page *page)
{
    char names[1024];
    const struct status_requirement *newest = status->requirements.at;

    for (const struct status_requirement *requirement = newest; requirement->given; requirement++) {
        int64_t k = requirement->k;
        const char *state = status->outdated ? "; as last known" : requirement->in_effect ? "" : "; not yet active";
        const char *label = requirement == newest ? "Synchronous standbys: " : "  previously: ";
        names_of(status, &requirement->members, names, sizeof names);
        if (k)
            page_put(page, PAGE_PLAIN, label, "%s (%" PRId64 " must confirm each commit%s)", names, k, state);
        else
            page_put(page, PAGE_PLAIN, label, "none (the primary alone confirms commits%s)", state);
    }
}

static void print_drained(const struct status *status, const struct page *page)
{
    char names[1024] = "";

    EACH (member, status->members)
        if (member->noloadbalance)
            text_list_add(names, sizeof names, "%s%s", member->node_name,
                          member->is_primary ? " when it is a standby again" : "");
    if (names[0])
        page_put(page, PAGE_PLAIN, "Drained: ", "%s (noloadbalance = on, so not in the read pool)", names);
}

/* Nothing while no node has asked for the module. */
static void print_module(const struct status *status, const struct page *page)
{
    static const struct {
        const char *state, *words;
    } rows[] = { { "on", "active on" },
                 { "pending", "waits for a restart on" },
                 { "failed", "NOT LOADED on" },
                 { "off", "off on" },
                 { "", "unknown on" } };
    char text[2048] = "";
    bool wanted = false;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char names[sizeof text / 2] = "";
        EACH (member, status->members) {
            if (!member->is_data || strcmp(member->fence_module, rows[i].state) != 0)
                continue;
            text_list_add(names, sizeof names, "%s", member->node_name);
            wanted = wanted || (member->fence_module[0] && strcmp(member->fence_module, "off") != 0);
        }
        if (names[0])
            text_add(text, sizeof text, "; ", "%s %s", rows[i].words, names);
    }
    if (wanted)
        page_put(page, PAGE_PLAIN, "Fence module: ", "%s", text);
}

static void print_drill(const struct status *status, const struct page *page)
{
    const struct label age = label_of(" that is now %s old", duration_text(status->drill.backup_age_ms).text);

    if (status->drill.has_proved)
        page_put(page, PAGE_PLAIN, "Last successful restore test: ", "%.19s UTC (it took %s)%s%s", status->drill.proved,
                 duration_text(status->drill.duration_ms).text, status->drill.has_backup_age_ms ? ", of a backup" : "",
                 status->drill.has_backup_age_ms ? age.text : "");
    else if (status->archiving && !status->drill.given)
        page_put(page, PAGE_PLAIN, "Backups: ", "never tested. \"rmctl restore --drill\" tests a restore");
}

/* Only while the members differ, or the format is not the newest. --verbose always shows the versions. */
static void print_upgrade(const struct status *status, const struct page *page)
{
    char versions[2048] = "";
    bool mixed = false;

    EACH (member, status->members) {
        mixed |= member->has_daemon_version && strcmp(member->daemon_version, status->node.daemon_version) != 0;
        text_list_add(versions, sizeof versions, "%s %s", member->node_name,
                      member->has_daemon_version ? member->daemon_version : "(not known)");
    }
    if (mixed || status->format.has_waiting_for)
        page_put(page, PAGE_PLAIN, "Versions: ", "%s", versions);
    if (status->format.has_waiting_for)
        page_put(page, PAGE_PLAIN, "Upgrade: ", "the cluster has format %" PRId64 ". Format %" PRId64 " waits for %s",
                 status->format.agreed, status->format.newest, status->format.waiting_for);
}

void status_text(const struct status *status, bool verbose, const struct page *to)
{
    AUTO(buf) advised = { .max = UINT16_MAX };
    const struct page *page = &(struct page){ .out = to->out, .colour = to->colour, .advised = &advised };

    print_verdict(status, page);
    print_problems(status, page);
    if (status->has_waiting_for)
        print_text(status, status->waiting_for, status->is_removed ? "Reason: " : "This node waits for: ", page);
    if (status->cluster.given) {
        print_operation(status, page);
        status_waits(status, page);
        print_schedule(status, page);
        print_copies(status, page);
        print_outlook(status, page);
        print_members(status, page);
        status_print_source(status, page);
        print_synchronous(status, page);
        print_drained(status, page);
        print_candidates(status, page);
        print_proxies(status, page);
        print_silence(&status->silence, page);
        print_module(status, page);
        if (status->backups.given)
            page_put(page, PAGE_PLAIN, "Last backup: ", "%s", status->backups.text);
        print_drill(status, page);
        print_upgrade(status, page);
        if (status->keys.has_weakness)
            page_put(page, PAGE_PLAIN, "Keys: ", "%s", status->keys.weakness);
        if (status->notes.count)
            page_put(page, PAGE_PLAIN, "", "Notes:");
        print_list(status, &status->notes, "  ", page);
    }
    if (verbose)
        status_details(status, page);
}
