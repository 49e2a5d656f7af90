/* overview_members.c - the members, and the lease. See overview.h. */
#include "view/parts.h"

#include <stdlib.h>

#include "base/path.h"
#include "base/shell.h"
#include "core/log/generation.h"
#include "core/operate/updates.h"
#include "view/repmgr_rows.h"
#include "view/source_view.h"

#define CHECK_HOST "Check its host, its raftmgrd and the network"

/* The index of this member's walsender in the primary's report; -1: there is none. */
static int walsender_of(const struct report *primary, int32_t node_id)
{
    for (uint32_t i = 0; primary && i < primary->walsender_count; i++)
        if (primary->walsenders[i].node_id == node_id)
            return (int)i;
    return -1;
}

static const char *acting_text(enum act_kind kind)
{
    switch (kind) {
    case ACT_START_STANDBY:
    case ACT_START_PRIMARY:
        return "starting";
    case ACT_STOP:
    case ACT_KILL:
        return "stopping";
    case ACT_PROMOTE:
        return "promoting";
    case ACT_REWIND:
        return "rewinding";
    case ACT_CLONE:
        return "cloning";
    default:
        return NULL;
    }
}

/* NULL: it runs. */
static const char *data_state(const struct cluster *cluster, const struct report *report)
{
    const char *acting = acting_text(report->acting);

    if (acting)
        return acting;
    switch (report->pg_state) {
    case PG_STANDBY:
    case PG_PRIMARY:
        if (!report->pg_answering)
            return "not answering";
        return report->pg_state == PG_STANDBY && cluster_fenced(cluster) && !cluster_is_at_rest(cluster) ? "fenced"
                                                                                                         : NULL;
    case PG_STARTING:
        return "starting";
    case PG_STOPPED:
        return "stopped";
    case PG_ORPHANS:
        return "stopping";
    case PG_ABSENT:
        return "no data";
    case PG_UNKNOWN:
        break;
    }
    return "unknown";
}

static const char *member_state(const struct cluster *cluster, const struct member *member, const struct report *report)
{
    if (!report)
        return "unreachable";
    if (member->part.data == DATA_LATE)
        return "old version";
    if (change_has_data_of(cluster, member))
        return cluster->change.wish.kind == CHANGE_UPGRADE ? "upgrading" : "restoring";
    const char *state = member->kind == NODE_WITNESS ? report->hello ? NULL : "starting" : data_state(cluster, report);
    if (state)
        return state;
    if (!member->registered)
        return "not registered";
    return report->pg_state == PG_STANDBY && member->replication.apply_delay_ms != 0 ? "delayed" : "running";
}

static const char *raft_text(const struct manager *manager, const struct member *member)
{
    for (uint32_t i = 0; i < manager_snapshot(manager).raft->server_count; i++) {
        if (manager_snapshot(manager).raft->servers[i].raft_id != member->raft_id)
            continue;
        if (manager_snapshot(manager).raft->servers[i].role == RAFT_ROLE_VOTER)
            return "voter";
        return manager_snapshot(manager).raft->servers[i].role == RAFT_ROLE_LEARNER ? "learner" : "spare";
    }
    return "spare";
}

static const char *trouble_text(enum trouble trouble)
{
    switch (trouble) {
    case TROUBLE_STOPPED:
        return "PostgreSQL has stopped";
    case TROUBLE_DOWN:
        return "PostgreSQL is down";
    case TROUBLE_HUNG:
        return "PostgreSQL hangs";
    case TROUBLE_READ_ONLY:
        return "PostgreSQL cannot write";
    case TROUBLE_GIVING_UP:
        return "no majority renews its lease";
    case TROUBLE_FAILED:
        return "its promotion failed";
    case TROUBLE_NO_SPACE:
        return "no disk space is left in its data directory";
    case TROUBLE_NO_XIDS:
        return "PostgreSQL refuses to write, because its transaction IDs are about to wrap around: end old "
               "transactions, and run \"vacuumdb --all\"";
    case TROUBLE_UNHEARD: /* its problem says more */
    case TROUBLE_NONE:
        break;
    }
    return NULL;
}

static enum problem_name trouble_name(enum trouble trouble)
{
    switch (trouble) {
    case TROUBLE_STOPPED:
    case TROUBLE_DOWN:
        return PROBLEM_POSTGRES_DOWN;
    case TROUBLE_HUNG:
        return PROBLEM_POSTGRES_HANGS;
    case TROUBLE_READ_ONLY:
        return PROBLEM_COMMITS_REFUSED;
    case TROUBLE_GIVING_UP:
        return PROBLEM_NO_LEASE;
    case TROUBLE_FAILED:
        return PROBLEM_PROMOTION_FAILED;
    case TROUBLE_NO_SPACE:
        return PROBLEM_DISK_FAILING;
    case TROUBLE_NO_XIDS:
        return PROBLEM_IDS_RUN_OUT;
    case TROUBLE_UNHEARD:
    case TROUBLE_NONE:
        break;
    }
    return PROBLEM_NONE;
}

/* Returns where a problem of a connection to PostgreSQL quotes the server's refusal of a password, or NULL. */
static const char *members_quotes_password(const struct problem *problem)
{
    return problem->kind != PROBLEM_KIND_POOLER ? strstr(problem->text, PASSWORD_FAILED) : NULL;
}

/* These problems are about raftmgrd's own connections, and have the remedy for a refused password. */
static bool members_is_of_login(const struct problem *problem)
{
    enum problem_name name = problem->name;

    return problem->kind == PROBLEM_KIND_LOGIN || name == PROBLEM_SERVER_ERROR || name == PROBLEM_COULD_NOT_FOLLOW ||
           name == PROBLEM_RECONNECT_WOULD_FAIL || name == PROBLEM_PASSWORD_REFUSED;
}

/* A refused password shows in each connection of a node, and is one problem. Returns it, or NULL. */
static const char *members_find_refused_password(const struct problems *problems)
{
    const char *found = NULL;
    const struct problem *first = NULL;

    for (const struct problem *problem = problems->list; problem < problems->list + problems->count; problem++) {
        if (!members_is_of_login(problem) || !members_quotes_password(problem))
            continue;
        found = first ? members_quotes_password(first) : problem->text;
        first = first ? first : problem;
    }
    return found;
}

/* A member ends its text with the command in quotes. That is replaced by one which status can check and offer. */
static void members_add_password(const struct member *member, const char *text, struct notes *list)
{
    const char *remedy = strstr(text, PASSWORD_REMEDY);

    if (!remedy) {
        notes_add(list, PROBLEM_PASSWORD_REFUSED, "%s", text);
        return;
    }
    const bool replication = remedy[strlen(PASSWORD_REMEDY)] == ' ' && member->replication_user[0];
    notes_advise(list, PROBLEM_PASSWORD_REFUSED,
                 advice_anywhere("rmctl role password%s%s", replication ? " -U " : "",
                                 replication ? shell_word(member->replication_user).text : ""),
                 "%.*s. To give the role and all nodes a new one, run", (int)(remedy - text), text);
}

/* It says that a connection fails, and no more than the refused password does. */
static bool members_follows_from_password(const struct problem *problem)
{
    return problem->name == PROBLEM_RECEIVER_FAILS ||
           (problem->kind != PROBLEM_KIND_POOLER && strstr(problem->text, "password authentication"));
}

/* Several nodes get the same command, which restarts them in a safe order. */
static void members_add_restart(const struct status_facts *facts, const struct member *member, struct notes *list,
                                enum problem_name name, const char *text)
{
    const struct cluster *cluster = status_cluster(facts);
    const char *when = updates_cover(cluster, status_fresh(facts, member))
                           ? "raftmgr restarts it automatically. If this persists"
                           : "To restart";
    uint32_t waiting = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct report *report = status_fresh(facts, &cluster->members[i]);
        waiting += report && report->restart_need != RESTART_NOT_NEEDED;
    }
    const struct report *own = status_fresh(facts, member);
    /* The restart would fail at the same error, and fall back to the earlier configuration again. */
    if (name == PROBLEM_RESTART_PENDING && own && problems_named(&own->problems, PROBLEM_CONFIG_ERROR_BYPASSED))
        notes_add(list, name, "%s. Correct the error in its configuration first", text);
    else if (waiting > 1)
        notes_advise(list, name, advice_anywhere("rmctl restart --pending"), "%s. %s, run", text, when);
    else
        notes_advise(list, name, advice_anywhere("rmctl restart %s", shell_word(member->name).text), "%s. %s, run",
                     text, when);
}

/* outdated: the report is from before the last change of the settings, so its advice may have been followed already. */
static void members_add_reported(const struct status_facts *facts, const struct member *member, struct notes *list,
                                 const struct problem *problem, bool outdated)
{
    if (problem->name == PROBLEM_COMMITS_LOST && (member_keeps_commits(member) || member->written_off))
        return; /* the log decides: member_problems() has named it, or an operator has accepted the loss */
    /* The error of a connection over a lossy link is quoted with its likely cause. */
    const int32_t tried = problem->node_id != 0 ? problem->node_id : status_fresh(facts, member)->upstream;
    const struct member *lossy = overview_find_lossy_end(facts, member, tried);
    if (lossy && (problem->name == PROBLEM_COULD_NOT_FOLLOW || problem->name == PROBLEM_RECONNECT_WOULD_FAIL ||
                  problem->name == PROBLEM_RECEIVER_FAILS))
        notes_add(list, problem->name, "%s (%s loses packets)", problem->text, lossy->name);
    else if (problem->name == PROBLEM_COMMITS_WAIT && status_isolated_us(facts) != 0)
        notes_add(list, PROBLEM_COMMITS_WAIT_CUT_OFF,
                  "commits wait for a synchronous standby, which cannot be changed without a majority");
    else if (outdated && problem->name == PROBLEM_COMMITS_WAIT)
        notes_add(list, PROBLEM_COMMITS_WAIT,
                  "commits wait, and it has not reported since the cluster's settings have changed");
    else
        notes_add_problem(list, "", problem, member->name);
}

/* The standby says that it streams from the primary, which may not agree. */
static void members_add_unseen(const struct status_facts *facts, const struct member *member, struct notes *list)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct assessed *row = &manager_snapshot(facts->manager).members->members[member - cluster->members];

    if (row->unseen_us <= assess_current_us(cluster) ||
        overview_add_lossy_stream(facts, member, cluster->primary.node_id, list))
        return;
    const struct report *primary = status_fresh(facts, cluster_member(cluster, cluster->primary.node_id));
    if (primary && problems_name_node(&primary->problems, PROBLEM_REPLAY_HELD_COMMITS, member->node_id)) {
        if (problems_named(&status_fresh(facts, member)->problems, PROBLEM_STANDBY_PROCESS_STOPPED))
            overview_add_broken_stream(facts, member, PROBLEM_STANDBY_UNSEEN, "its replay stands still", list);
    } else if (row->catches_up)
        notes_add(list, PROBLEM_STANDBY_CATCHING_UP,
                  "is catching up with the primary. If its lag does not fall, its link or its disk is too slow");
    else
        overview_add_broken_stream(facts, member, PROBLEM_STANDBY_UNSEEN, "the primary does not see it stream", list);
}

/* age_us: of its last report, or NOT_KNOWN if none has arrived. */
static void members_add_silence(const struct status_facts *facts, const struct member *member, int64_t age_us,
                                struct notes *list)
{
    const struct border_memory *border = manager_snapshot(facts->manager).border;

    if (age_us != NOT_KNOWN) {
        const struct member *lossy = overview_find_lossy_end(facts, member, facts->settings->node_id);
        notes_add(list, PROBLEM_NO_HEARTBEAT, "no heartbeat from its raftmgrd for %s%s", status_duration(age_us).text,
                  lossy ? text_of(", probably because %s loses packets", lossy->name).text : ". " CHECK_HOST);
    } else if (border_find_standing(border, member->raft_id, facts->now_us) == BORDER_EARLIER) {
        notes_add(list, PROBLEM_NO_HEARTBEAT,
                  "its raftmgrd runs an earlier release, whose heartbeats this one cannot read");
    } else {
        notes_add(list, PROBLEM_NO_HEARTBEAT,
                  "no heartbeat from its raftmgrd since the local raftmgrd started. " CHECK_HOST);
    }
}

static void member_problems(const struct status_facts *facts, const struct member *member, const struct report *report,
                            int64_t age_us, struct notes *list)
{
    const struct cluster *cluster = status_cluster(facts);
    bool primary = member->node_id == cluster->primary.node_id;
    char named[NOTE_SIZE];

    if (member_keeps_commits(member))
        notes_add(list, PROBLEM_COMMITS_LOST, "%s", notes_name_node(KEEPS_COMMITS, member->name, named));
    if (!report || !status_fresh(facts, member)) {
        members_add_silence(facts, member, report ? age_us : NOT_KNOWN, list);
        return;
    }
    /* The problem of a hindrance says more. */
    bool explained = assess_is_unheard(report) || problems_find(&report->problems, PROBLEM_KIND_READ_ONLY);
    bool vague = report->trouble == TROUBLE_READ_ONLY || report->trouble == TROUBLE_NO_SPACE ||
                 report->trouble == TROUBLE_NO_XIDS;
    if (report->trouble == TROUBLE_FAILED && report->pg_state == PG_STOPPED && report->pg_was_primary)
        notes_add(list, PROBLEM_PRIMARY_NOT_STARTED, "PostgreSQL is not started: %s",
                  notes_name_node(report->waiting, member->name, named));
    else if (trouble_text(report->trouble) && !(explained && vague))
        notes_add(list, trouble_name(report->trouble), "%s", trouble_text(report->trouble));
    const char *password = members_find_refused_password(&report->problems);
    if (password)
        members_add_password(member, password, list);
    for (uint32_t i = 0; i < report->problems.count; i++)
        if (report->problems.list[i].kind == PROBLEM_KIND_RESTART && report->restart_need != RESTART_NOT_NEEDED)
            members_add_restart(facts, member, list, report->problems.list[i].name,
                                notes_name_node(report->problems.list[i].text, member->name, named));
        else if (report->problems.list[i].kind != PROBLEM_KIND_NOTE &&
                 !overview_is_repeated(facts, member, &report->problems.list[i]) &&
                 !(password && members_follows_from_password(&report->problems.list[i])))
            members_add_reported(facts, member, list, &report->problems.list[i],
                                 report->applied < cluster->policy_version);
    if (report->problems.unlisted > 0)
        notes_add(list, PROBLEM_MORE_PROBLEMS,
                  "has more problems (%" PRIu32 "), which are shown when these are repaired",
                  report->problems.unlisted);
    /* A node of a standby cluster judges its own stream, and its timelines are those of the source. */
    if (!report->hello || cluster_follows(cluster))
        return;
    if (report->timeline_unknown)
        notes_add(list, PROBLEM_TIMELINE_UNKNOWN, "its WAL is on a timeline that its raftmgrd does not know yet");
    else if (!cluster_owns_wal(cluster, &report->history, report->timeline))
        notes_add(list, PROBLEM_PROMOTED_BY_HAND,
                  "was promoted by hand to timeline %" PRIu32 ": raftmgrd repairs it if 'rejoin' allows that",
                  report->timeline.no);
    /* No standby can connect to a primary that takes no client. */
    const struct report *above = status_fresh(facts, cluster_member(cluster, cluster->primary.node_id));
    if (member->kind == NODE_WITNESS || cluster->operation.kind != OPERATION_NONE || password ||
        member->part.data == DATA_LATE ||
        (!primary && (report->service.hindered & HINDERED(DISK) ||
                      (above && above->service.hindered & (HINDERED(NETWORK) | HINDERED(SESSION) | HINDERED(RULES))))))
        return;
    if (!primary && !(report->pg_state == PG_STANDBY && report->following && report_surely_receives(report)))
        overview_add_no_stream(facts, member, report, list);
    else if (!primary && report->upstream == cluster->primary.node_id)
        members_add_unseen(facts, member, list);
    if (primary && report->pg_state == PG_PRIMARY && !report->pg_answering && !explained &&
        !(report->service.hindered & (HINDERED(LOGIN) | HINDERED(OWN_LOGIN) | HINDERED(STALL))))
        notes_add(list, PROBLEM_POSTGRES_SILENT,
                  "its PostgreSQL does not answer raftmgrd, but clients may still write");
    bool own = member->raft_id == manager_snapshot(facts->manager).node->raft_id;
    if (primary && report->pg_state == PG_PRIMARY && (own ? status_refuses_clients(facts->manager) : report->closed) &&
        !assess_is_unheard(report))
        notes_add(list, PROBLEM_PRIMARY_CLOSED,
                  "is up, but refuses clients until enough synchronous standbys have the WAL that it recovered. If "
                  "this persists, bring a standby back%s",
                  cluster->policy.durability == DURABILITY_STRICT ? ", or run \"rmctl config set durability quorum\""
                                                                  : "");
    if (primary && cluster->pause == PAUSE_OFF && !status_leased(facts, NULL))
        notes_add(list, PROBLEM_NO_LEASE,
                  "has no valid lease, so it may not accept writes. Check that it reaches a majority of the members");
}

/* Bytes behind the primary's last reported position. The walsender's position comes from the same report. */
static int64_t lag_bytes(const struct report *primary, const struct report *own, int walsender)
{
    if (!primary || primary->end.at == 0)
        return NOT_KNOWN;
    uint64_t end = primary->end.at;
    uint64_t at = walsender >= 0 ? primary->walsenders[walsender].flushed.at : 0;
    at = at ? at : own->end.at;
    if (at == 0)
        return NOT_KNOWN;
    return end > at ? (int64_t)(end - at) : 0;
}

/* The server's own state, as its daemon has said it last. */
static void member_add_postgres(const struct overview *overview, struct overview_member *row)
{
    const struct member *member = row->member;
    const struct report *report = row->report;

    row->pg = pg_state_name(report ? report->pg_state : PG_UNKNOWN);
    row->answering = report && report->pg_answering;
    if (row->last) {
        row->timeline = row->last->timeline.no ? row->last->timeline.no : NOT_KNOWN;
        row->lsn = row->last->end;
        row->server_version = row->last->version_number ? row->last->version_number : NOT_KNOWN;
        if (row->last->pg_state == PG_STANDBY || row->last->pg_state == PG_STARTING)
            row->replayed = row->last->replayed;
    }
    (void)text_copy(row->slot, NAME_SIZE, member_slot(member).text);
    row->replay_paused = member->raft_id == manager_snapshot(overview->facts->manager).node->raft_id &&
                         manager_snapshot(overview->facts->manager).node->pg.replay_paused;
}

/* How a standby receives WAL. */
static void member_add_replication(const struct overview *overview, struct overview_member *row)
{
    const struct cluster *cluster = overview->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    const struct requirement *requirement = cluster_requirement(cluster);
    int64_t age_us;
    const struct report *last = primary ? status_report(overview->facts, primary, &age_us) : NULL;
    row->cascaded = row->report && row->report->following && row->report->upstream != cluster->primary.node_id;
    const struct member *upstream = row->cascaded ? cluster_member(cluster, row->report->upstream) : primary;
    const struct report *above = status_fresh(overview->facts, upstream);
    int walsender = walsender_of(above, row->member->node_id);

    /* The position of a replaced primary may be on an abandoned timeline, so its distance is no lag. */
    row->former_primary = !row->report && row->last && row->last->pg_was_primary;
    if (row->last && !row->former_primary)
        row->lag_bytes = lag_bytes(last, row->last, row->cascaded ? -1 : walsender);
    if (row->report) {
        row->upstream = row->report->upstream;
        row->streaming = report_surely_receives(row->report);
        row->lag_ms = row->streaming ? row->report->replay_lag_us / 1000 : NOT_KNOWN;
    }
    if (walsender >= 0)
        row->attached = above->walsenders[walsender].streaming ? "streaming" : "catchup";
    row->synchronous = requirement && requirement->k > 0 && row->member->directory.no != 0 &&
                       requirement_names(requirement, row->member->directory);
}

/* Takes the row of a member from a report. False: the report does not know it. */
static bool member_take_reached(const struct report *report, struct overview_member *row)
{
    const struct reach *reach = &report->reach;

    for (uint32_t i = 0; i < reach->count; i++) {
        if (reach->rows[i].node_id != row->member->node_id || !reach->rows[i].known)
            continue;
        for (uint32_t j = 0; j < reach->count; j++)
            if (reach->rows[i].reached & 1u << j)
                row->reaches.node_ids[row->reaches.count++] = reach->rows[j].node_id;
        return true;
    }
    return false;
}

/* The member's own list, or else what another member passes on. */
static void member_add_reached(const struct overview *overview, struct overview_member *row)
{
    const struct cluster *cluster = overview->cluster;

    row->reaches_known = row->report && member_take_reached(row->report, row);
    for (uint32_t i = 0; i < cluster->member_count && !row->reaches_known; i++) {
        const struct report *report = status_fresh(overview->facts, &cluster->members[i]);
        row->reaches_known = report && member_take_reached(report, row);
        row->reaches_from = row->reaches_known ? cluster->members[i].node_id : 0;
    }
}

static void overview_add_member(struct overview *overview, const struct member *member)
{
    const struct status_facts *facts = overview->facts;
    struct overview_member *row = &overview->members[overview->member_count++];
    bool witness = member->kind == NODE_WITNESS;
    bool primary = member == status_agreed_primary(facts);
    int64_t age_us = 0;
    int64_t left_us = 0;

    row->member = member;
    row->problems.about = member->node_id;
    row->last = status_report(facts, member, &age_us);
    row->report = status_fresh(facts, member);
    row->age_ms = row->last ? age_us / 1000 : NOT_KNOWN;
    row->role = witness ? "witness" : primary ? "primary" : "standby";
    row->state = member_state(overview->cluster, member, row->report);
    row->raft = raft_text(facts->manager, member);
    row->active =
        !manager_snapshot(facts->manager).node->hello || repmgr_rows_active(facts->manager, member, facts->now_us);
    (void)text_copy(row->conninfo, sizeof row->conninfo, member->conninfo);
    if (witness)
        repmgr_rows_witness_conninfo(overview->cluster, member, row->report ? row->report->daemon_pid : 0,
                                     row->conninfo);
    row->timeline = row->lag_bytes = row->lag_ms = row->server_version = NOT_KNOWN;
    if (!witness)
        member_add_postgres(overview, row);
    if (!witness && cluster_follows(overview->cluster))
        source_view_add_member(facts, row);
    else if (!witness && !primary)
        member_add_replication(overview, row);
    member_add_reached(overview, row);
    row->daemon_pid = row->report && row->report->daemon_pid ? row->report->daemon_pid : NOT_KNOWN;
    row->daemon_ended = row->last && row->last->leaving;
    row->primary_seen_ms = row->report && row->report->primary_seen_us >= 0 && !cluster_follows(overview->cluster)
                               ? (row->report->primary_seen_us + age_us) / 1000
                               : NOT_KNOWN;
    row->lease_left_ms = primary && status_leased(facts, &left_us) ? left_us / 1000 : NOT_KNOWN;
    row->action = row->report && row->report->acting != ACT_NONE ? act_name(row->report->acting) : NULL;
    overview_add_loss(facts, member, &row->problems);
    member_problems(facts, member, row->last, age_us, &row->problems);
    overview_add_contact(facts, member, &row->problems);
}

static int by_node_id(const void *left, const void *right)
{
    const struct member *const *a = left;
    const struct member *const *b = right;

    return (*a)->node_id < (*b)->node_id ? -1 : (*a)->node_id > (*b)->node_id;
}

void overview_add_members(struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct member *members[MEMBERS_MAX];

    for (uint32_t i = 0; i < cluster->member_count; i++)
        members[i] = &cluster->members[i];
    qsort(members, cluster->member_count, sizeof members[0], by_node_id);
    for (uint32_t i = 0; i < cluster->member_count; i++)
        overview_add_member(overview, members[i]);
}

/* -- lease -------------------------------------------------------------------------------------------------------- */

static void lease_add_grant(struct overview_lease *lease, int32_t node_id, bool granted, int64_t left_us,
                            const char *why)
{
    uint32_t at = lease->grant_count++;

    lease->grants[at].node_id = node_id;
    lease->grants[at].granted = granted;
    lease->grants[at].left_ms = left_us > 0 ? left_us / 1000 : NOT_KNOWN;
    lease->grants[at].why = why;
}

/* The holder of the lease knows which voters have granted it. */
static void lease_add_held(struct overview *overview, const struct overview_member *row)
{
    const struct lease_holder *holder = &manager_snapshot(overview->facts->manager).node->lease;
    int32_t node_id = row->member->node_id;
    int64_t end_us = 0;

    /* The answers of a distant voter may always arrive after the next renewal has begun. */
    for (const struct lease_round *round = holder->earlier; row->report && round < holder->earlier + LEASE_EARLIER;
         round++)
        for (uint32_t i = 0; i < round->grant_count; i++)
            if (round->grants[i] == node_id && round->sent_us + round->length_us > end_us)
                end_us = round->sent_us + round->length_us;
    for (uint32_t i = 0; i < holder->grant_count; i++)
        if (holder->grants[i] == node_id)
            end_us = holder->sent_us + holder->length_us;
    if (end_us > overview->facts->now_us)
        lease_add_grant(&overview->lease, node_id, true, end_us - overview->facts->now_us, NULL);
    else
        lease_add_grant(&overview->lease, node_id, false, 0,
                        row->report ? "has not answered the last renewal" : "unreachable");
}

/* During a fence, each voter says when its grants to the old primary have ended. */
static void lease_add_fenced(struct overview *overview, const struct overview_member *row)
{
    const struct manager *manager = overview->facts->manager;
    bool own = row->member->raft_id == manager_snapshot(manager).node->raft_id;
    int64_t over_us = lease_voter_over_at(manager_snapshot(manager).voter, overview->cluster) - overview->facts->now_us;

    lease_add_grant(&overview->lease, row->member->node_id, false, own ? over_us : 0,
                    !row->report                     ? "unreachable"
                    : row->report->fence.grants_over ? "its grants have ended"
                                                     : "a failover is in progress; earlier grants may still be valid");
}

void overview_add_lease(struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct lease_holder *holder = &manager_snapshot(overview->facts->manager).node->lease;
    bool holds = holder->token.no != 0 && token_is(holder->token, cluster->primary.token);
    int64_t left_us = 0;

    overview->lease.valid = status_leased(overview->facts, &left_us);
    overview->lease.left_ms = left_us / 1000;
    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct overview_member *row = &overview->members[i];
        if (row->member->voter && holds)
            lease_add_held(overview, row);
        else if (row->member->voter && cluster_fenced(cluster))
            lease_add_fenced(overview, row);
    }
}
