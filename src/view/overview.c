/* overview.c - what this node is, and the cluster's parts. Members and lease: overview_members.c; the operation in
 * progress and the next election: overview_outlook.c. See overview.h. */
#include "view/overview.h"
#include "base/moment.h"
#include "base/text_list.h"
#include "core/operate/jobs.h"
#include "core/operate/offers.h"
#include "core/operate/survivor.h"

#include "base/text.h"
#include "core/assess/sync_set.h"
#include "core/log/compatibility.h"
#include "view/change.h"
#include "view/parts.h"
#include "view/silences.h"
#include "view/source_view.h"

#define LOST_CLUSTER_US INT64_C(60000000)
#define FAILOVERS_RECENT_US INT64_C(3600000000)
#define FAILOVERS_REPEATED 3
#define CHANGES_SINCE_0_3                                                                                              \
    "\"restore --to\" uses the server's time zone, synchronous_commit = off or local in postgresql.conf has no "       \
    "effect, an import keeps archiving and durability if its file lacks them, and "

/* -- this node ---------------------------------------------------------------------------------------------------- */

static enum standing overview_standing(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct member *self = cluster_member_by_raft(cluster, manager_snapshot(facts->manager).node->raft_id);

    if (facts->down)
        return STANDING_DAMAGED;
    if (manager_snapshot(facts->manager).node->removed)
        return manager_snapshot(facts->manager).node->stays ? STANDING_JOINING : STANDING_REMOVED;
    if (!facts->member || cluster->cluster_id == 0)
        return facts->founder || (!facts->member && !facts->settings->join[0]) ? STANDING_UNFOUNDED : STANDING_JOINING;
    /* If the raft id is higher than the last known one, this node has not received the entry with its admission yet. */
    if (!self)
        return manager_snapshot(facts->manager).node->raft_id > cluster->raft_id_last ? STANDING_JOINING
                                                                                      : STANDING_REMOVED;
    return self->registered ? STANDING_MEMBER : STANDING_LEARNER;
}

static bool overview_is_missing(const struct status_facts *facts, const struct member *member)
{
    return member->voter && member->raft_id != manager_snapshot(facts->manager).node->raft_id &&
           !status_fresh(facts, member);
}

/* A primary that still runs has all the data, so `rmctl standby promote` works only there. */
static struct advice overview_advise_takeover(const struct status_facts *facts)
{
    const struct member *primary = cluster_member(status_cluster(facts), status_cluster(facts)->primary.node_id);
    const struct report *report = status_fresh(facts, primary);
    const bool runs = report && report->pg_state == PG_PRIMARY;
    const struct advice advice = advice_on(runs ? primary->name : facts->settings->node_name, "rmctl standby promote");
    const struct sight sight = status_sight(facts);

    if ((!runs && facts->settings->node_kind == NODE_WITNESS) ||
        offer_judge(&sight, &(struct offer){ .command = advice.command }).obstacle)
        return (struct advice){ .is_cut = false };
    return advice;
}

/*
 * This member has started, and a majority is missing. The text names the members whose daemons do not answer. So an
 * operator sees that this node belongs to a cluster, and does not found a new one.
 */
static void overview_wait_for_majority(const struct status_facts *facts, char *ret_text, struct advice *ret_advice)
{
    const struct cluster *cluster = status_cluster(facts);
    uint32_t missing = 0, named = 0;
    char names[NOTE_SIZE / 2] = "";

    for (uint32_t i = 0; i < cluster->member_count; i++)
        missing += overview_is_missing(facts, &cluster->members[i]);
    uint32_t answering = cluster_voters(cluster) - missing;
    const struct sight sight = status_sight(facts);
    const struct member *informed = survivor_find_informed(&sight);
    if (informed) {
        *ret_advice = advice_on(informed->name, "rmctl status");
        advice_print(ret_text, NOTE_SIZE, ret_advice,
                     "the Raft log: the other members have a leader, but its messages do not arrive here. Check the "
                     "firewalls, and whether large packets pass (path MTU). To see the state of the cluster, run");
        return;
    }
    if (survivor_has_majority(&sight)) {
        (void)text_print(ret_text, NOTE_SIZE, "a Raft leader: a majority of the members answers, and is electing one");
        return;
    }
    if (missing == 0) {
        (void)text_print(
            ret_text, NOTE_SIZE,
            "a Raft leader, which the members cannot elect: run \"rmctl standby promote\" on the node with "
            "the newest data");
        return;
    }
    *ret_advice = overview_advise_takeover(facts);
    const char *lost = ret_advice->command[0] ? "; if they are permanently lost, run" : "";
    if (lost[0] && cluster_follows(cluster))
        lost = "; if they and the source are permanently lost, and this cluster must accept writes, run";
    uint32_t needed = answering < cluster_majority(cluster) ? cluster_majority(cluster) - answering : 1;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        if (!overview_is_missing(facts, &cluster->members[i]))
            continue;
        named++;
        text_list_join(names, sizeof names,
                       named < missing ? ", "
                       : needed == 1   ? " or "
                                       : " and ",
                       "%s", cluster->members[i].name);
    }
    if (needed == 1 || needed == missing)
        advice_print(ret_text, NOTE_SIZE, ret_advice,
                     "a majority of the members: check that raftmgrd runs on %s, and can be reached%s", names, lost);
    else
        advice_print(ret_text, NOTE_SIZE, ret_advice,
                     "a majority of the members: check that raftmgrd runs on %" PRIu32 " of %s, and can be reached%s",
                     needed, names, lost);
}

/* What a node waits for that is in no cluster and has not tried to join one. */
static const char *overview_wait_for_cluster(const struct status_facts *facts, char *ret_text,
                                             struct advice *ret_advice)
{
    if (facts->member)
        return "the creation of the cluster, which is being committed";
    if (facts->settings->node_kind == NODE_WITNESS)
        return "the address of a member: set join to host:port of a member and restart raftmgrd";
    *ret_advice = advice_on(facts->settings->node_name, "rmctl primary register");
    advice_print(ret_text, NOTE_SIZE, ret_advice, "a cluster. To create one from the running server of this host, run");
    return ret_text;
}

const char *overview_waiting_for(const struct status_facts *facts, char ret_text[NOTE_SIZE], struct advice *ret_advice)
{
    enum standing standing = overview_standing(facts);
    bool known = standing == STANDING_REMOVED || manager_snapshot(facts->manager).node->hello;

    ret_advice->command[0] = '\0';
    /* This comes first, because the handshake with 0.1.0 fails like that with a wrong secret. */
    if (!facts->down && !known && border_holds(status_cluster(facts))) {
        if (overview_wait_for_conversion(facts, ret_text))
            *ret_advice = overview_advise_takeover(facts);
        if (ret_advice->command[0])
            advice_print(ret_text + strlen(ret_text), NOTE_SIZE - strlen(ret_text), ret_advice,
                         ". If they are permanently lost, run");
        return ret_text;
    }
    if (facts->down || (facts->member && !known && facts->raft_problem[0]))
        return facts->raft_problem;
    if (standing == STANDING_UNFOUNDED && !facts->member && facts->join_problem[0])
        return facts->join_problem;
    if (standing == STANDING_UNFOUNDED)
        return overview_wait_for_cluster(facts, ret_text, ret_advice);
    if (standing == STANDING_JOINING || standing == STANDING_REMOVED)
        return facts->join_problem[0]                         ? facts->join_problem
               : manager_snapshot(facts->manager).node->stays ? "its admission by the node that was promoted by force"
               : status_cut_off_us(facts) == 0                ? "its admission by the members"
               : facts->settings->node_kind == NODE_WITNESS
                   ? "its admission by the members. If this persists, run \"rmctl witness register --force\""
                   : "its admission by the members. If this persists, run \"rmctl standby register --force\"";
    if (manager_snapshot(facts->manager).node->hello && status_cut_off_us(facts) == 0)
        return NULL;
    const struct sight sight = status_sight(facts);
    const struct member *blocker = survivor_find_blocker(&sight);
    if (blocker) {
        (void)text_print(ret_text, NOTE_SIZE,
                         "a Raft leader: the untrusted witness %s has entries of the Raft log that the other nodes "
                         "here lack, and cannot get from it. Start raftmgrd on a node with data that is missing. If "
                         "these are permanently lost, run \"rmctl standby promote\" on the best one that is left",
                         blocker->name);
        return ret_text;
    }
    const struct member *self =
        cluster_member_by_raft(status_cluster(facts), manager_snapshot(facts->manager).node->raft_id);
    if (status_cut_off_us(facts) == 0 || !self || (self->voter && cluster_voters(status_cluster(facts)) == 1))
        return "a Raft leader, which it needs after each start";
    overview_wait_for_majority(facts, ret_text, ret_advice);
    return ret_text;
}

static void overview_add_guard(struct overview *overview)
{
    const struct status_facts *facts = overview->facts;
    const struct node_view *node = manager_snapshot(facts->manager).node;
    struct overview_guard *guard = &overview->guard;

    guard->armed = facts->guard_armed && node->guard_mode == WISH_PRIMARY;
    guard->pid = facts->guard_pid ? facts->guard_pid : NOT_KNOWN;
    guard->kill_in_ms = guard->armed && node->guard_kill_at_us > facts->now_us
                            ? (node->guard_kill_at_us - facts->now_us) / 1000
                            : NOT_KNOWN;
    guard->problem = facts->guard_attached
                         ? NULL
                         : "the watchdog process (raftmgr-guard) is not running, so this node may not hold the lease";
}

/* -- the cluster -------------------------------------------------------------------------------------------------- */

static void overview_list_servers(const struct overview *overview, enum raft_role role, struct node_list *ret)
{
    const struct raft_status *raft = manager_snapshot(overview->facts->manager).raft;

    for (uint32_t i = 0; i < raft->server_count; i++) {
        const struct member *member = cluster_member_by_raft(overview->cluster, raft->servers[i].raft_id);
        if (member && raft->servers[i].role == role && ret->count < MEMBERS_MAX)
            ret->node_ids[ret->count++] = member->node_id;
    }
}

static void overview_add_raft(struct overview *overview)
{
    const struct status_facts *facts = overview->facts;
    const struct member *leader =
        cluster_member_by_raft(overview->cluster, manager_snapshot(facts->manager).raft->leader_id);

    overview->raft = (struct overview_raft){
        .leader = leader ? leader->node_id : 0,
        .term = facts->term,
        .commit_index = facts->commit_index,
        .applied_index = facts->applied_index,
    };
    overview_list_servers(overview, RAFT_ROLE_VOTER, &overview->raft.voters);
    overview_list_servers(overview, RAFT_ROLE_LEARNER, &overview->raft.learners);
}

static const char *overview_phase(const struct status_facts *facts)
{
    const struct cluster *cluster = status_cluster(facts);
    const struct report *report = status_fresh(facts, cluster_member(cluster, cluster->primary.node_id));

    if (cluster_fenced(cluster))
        return "fenced";
    if (cluster->primary.phase == PRIMARY_ELECTED)
        return "elected";
    if (cluster->operation.kind == OPERATION_SWITCHOVER && report && report->fence.stopped)
        return "stopped";
    if (cluster->operation.kind == OPERATION_SWITCHOVER && report && report->acting == ACT_STOP)
        return "stopping";
    return "active";
}

static void overview_add_primary(struct overview *overview)
{
    const struct primary *primary = &overview->cluster->primary;
    const struct member *member = cluster_member(overview->cluster, primary->node_id);
    int64_t wall_us = overview->facts->wall_us;

    if (primary->phase == PRIMARY_NONE || cluster_follows(overview->cluster))
        return;
    overview->primary = (struct overview_primary){
        .agreed = primary,
        .name = member ? member->name : "",
        .phase = overview_phase(overview->facts),
        .since_ms = wall_us > primary->since_us ? (wall_us - primary->since_us) / 1000 : 0,
    };
}

static void overview_add_requirements(struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);
    int64_t age_us;
    const struct report *report = primary ? status_report(overview->facts, primary, &age_us) : NULL;

    for (uint32_t i = cluster->requirement_count; i > 0; i--) {
        const struct requirement *requirement = &cluster->requirements[i - 1];
        struct overview_requirement *row = &overview->requirements[overview->requirement_count++];
        row->agreed = requirement;
        row->in_effect =
            i < cluster->requirement_count || (report && report->requirement_settled == requirement->version);
        for (uint32_t j = 0; j < requirement->count; j++) {
            const struct member *member = cluster_member_by_directory(cluster, requirement->directories[j]);
            if (member)
                row->members.node_ids[row->members.count++] = member->node_id;
        }
    }
}

static void overview_add_history(struct overview *overview)
{
    struct records records = records_since(overview->cluster, 0);
    const struct record *record;

    while (overview->history_count < HISTORY_SHOWN && (record = records_take_newest(&records)) != NULL)
        overview->history[overview->history_count++] = record;
}

/* -- problems of the cluster as a whole --------------------------------------------------------------------------- */

/* The synchronous standbys that there could be: the registered ones, up to synchronous_count. */
static uint32_t overview_count_wanted(const struct cluster *cluster)
{
    uint32_t wanted = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        wanted += cluster->members[i].registered && cluster->members[i].kind == NODE_DATA &&
                  cluster->members[i].node_id != cluster->primary.node_id;
    return wanted < cluster->policy.synchronous_count ? wanted : cluster->policy.synchronous_count;
}

/* What an operator has chosen or done, and what may cost data later. */
static void overview_add_risks(struct overview *overview)
{
    const struct cluster *cluster = overview->cluster;
    const struct requirement *requirement = cluster_requirement(cluster);
    const struct member *primary = cluster_member(cluster, cluster->primary.node_id);

    if (cluster->policy.start_alone == START_ALONE_YES)
        notes_advise(&overview->problems, PROBLEM_START_ALONE_RISK, advice_anywhere("rmctl config set start_alone ask"),
                     "start_alone is yes: a node with the only vote starts as the primary after a boot, even if "
                     "another node was promoted meanwhile. Then there are two primaries (split brain), and "
                     "acknowledged commits are lost. To remove this risk, run");
    if (cluster->policy.durability == DURABILITY_STRICT && requirement && cluster->operation.kind == OPERATION_NONE &&
        requirement->k < cluster->policy.synchronous_count)
        notes_add(&overview->problems, PROBLEM_STRICT_SUSPENDED,
                  "durability = strict is suspended: too few standbys confirm each commit (%" PRIu32
                  " instead of %" PRIu32
                  "), so commits could be lost with the primary. It applies again when enough standbys are registered",
                  requirement->k, cluster->policy.synchronous_count);
    if (cluster->pause == PAUSE_ON && primary && primary->detached)
        notes_add(&overview->problems, PROBLEM_PRIMARY_DETACHED,
                  status_fresh(overview->facts, primary)
                      ? "%s, the primary, is being detached: only its own host can end the pause"
                      : "%s, the primary, was detached, and its PostgreSQL keeps running without raftmgr: run \"rmctl "
                        "detach\" on each other node",
                  primary->name);
}

static void overview_add_returned(struct overview *overview)
{
    const struct left_nodes *left = &overview->cluster->left;
    char names[NOTE_SIZE / 2] = "";

    for (const struct left_node *row = left->nodes; row < left->nodes + left->count; row++) {
        if (row->state != LEFT_RETURNED)
            continue;
        text_list_add(names, sizeof names, "%s", row->name);
    }
    if (names[0])
        notes_advise(
            &overview->problems, PROBLEM_NODES_RETURNED, advice_anywhere("rmctl member take-back"),
            "these hosts have returned since the forced promotion, and are waiting to rejoin: %s. 'rmctl member "
            "remove' forgets one that is permanently gone. To see which data they would lose, and to rejoin them, run",
            names);
}

static void overview_add_too_few(struct notes *problems, uint32_t confirming, uint32_t wanted)
{
    if (confirming == 0)
        notes_add(problems, PROBLEM_TOO_FEW_SYNCHRONOUS,
                  "there is no synchronous standby, so new commits may exist only on the primary. This ends "
                  "when a standby streams again");
    else
        notes_add(problems, PROBLEM_TOO_FEW_SYNCHRONOUS,
                  "too few synchronous standbys confirm each commit (%" PRIu32 " instead of %" PRIu32
                  "). This ends when more standbys stream",
                  confirming, wanted);
}

static void overview_add_problems(struct overview *overview, const struct leader_plan *plan)
{
    const struct status_facts *facts = overview->facts;
    const struct cluster *cluster = overview->cluster;
    const struct requirement *requirement = cluster_requirement(cluster);
    uint32_t wanted = overview_count_wanted(cluster);
    struct notes *problems = &overview->problems;
    uint32_t hindered = manager_snapshot(facts->manager).report->service.hindered;

    if (facts->raft_problem[0] && (facts->down || !(hindered & HINDERED(OWN_FILES))))
        notes_add(problems, PROBLEM_RAFT_FAILED, "Raft on this node: %s", facts->raft_problem);
    if (facts->member && manager_snapshot(facts->manager).raft->leader_id == 0)
        notes_add(problems, PROBLEM_NO_RAFT_LEADER,
                  "this node knows no Raft leader: until there is one, no %s is possible",
                  cluster_follows(cluster) ? "promotion" : "failover");
    overview_add_failed_calls(facts, problems);
    const struct sight sight = status_sight(facts);
    overview->raft.blocked = survivor_find_blocker(&sight) != NULL;
    if (facts->member && status_cut_off_us(facts) > LOST_CLUSTER_US && !overview->raft.blocked &&
        !facts->join_problem[0])
        notes_add(&overview->notes, PROBLEM_MAYBE_LEFT_BEHIND,
                  "if the cluster has continued without this node, run \"rmctl %s register --force --join\" here",
                  facts->settings->node_kind == NODE_WITNESS ? "witness" : "standby");
    if (cluster->cluster_id == 0)
        return;
    if (cluster->policy.durability != DURABILITY_ASYNC && requirement && requirement->k < wanted &&
        cluster->operation.kind == OPERATION_NONE)
        overview_add_too_few(problems, requirement->k, wanted);
    if (cluster->policy.durability != DURABILITY_ASYNC && cluster->operation.kind == OPERATION_NONE &&
        sync_set_names_near(cluster))
        notes_add(problems, PROBLEM_NO_REMOTE_SYNCHRONOUS,
                  "too few standbys at other locations confirm commits, so the loss of the primary's location "
                  "could lose data");
    if (cluster->pause == PAUSE_ENDING)
        notes_add(problems, PROBLEM_PAUSE_ENDING,
                  "the pause ends as soon as the primary reports that its guard is armed");
    if (sight.node->hello && sight_cut_off_us(&sight) == 0 && survivor_is_cut_off(&sight))
        notes_add(problems, PROBLEM_NO_MAJORITY,
                  "no majority of the voters answers, so %s: bring the missing nodes back. If "
                  "they are permanently lost%s, run \"rmctl standby promote\" on the best node that is left",
                  cluster_follows(cluster) ? "the cluster cannot be changed or promoted" : "no node may accept writes",
                  cluster_follows(cluster) ? ", and this cluster must replace its source" : "");
    if (plan->why == WHY_NO_STANDBY_READY)
        notes_add(problems, PROBLEM_NO_SUCCESSOR, "%s (%s)", why_text(plan->why), plan->waiting);
    if (plan->why == WHY_PRIMARY_STALLS &&
        !status_runs_unheard(facts, cluster_member(cluster, cluster->primary.node_id)))
        notes_add(problems, PROBLEM_PRIMARY_DAEMON_SILENT, "%s: start raftmgrd there", why_text(plan->why));
    if (plan->why == WHY_ALONE && plan->waiting[0])
        notes_advise(problems, PROBLEM_WAITS_ALONE, advice_on(facts->settings->node_name, "rmctl failover start-alone"),
                     "%s: start raftmgrd on %s. If %s is lost, and you did not promote it, run", why_text(plan->why),
                     plan->waiting, plan->waiting);
    overview_add_returned(overview);
    overview_add_risks(overview);
}

/*
 * Names the registration once nothing is wrong with the member, because only then is it the next step. It is a note
 * rather than a problem, since a script may wait for a clean status before it registers the node. A node that an
 * emergency promotion has left behind registers by itself.
 */
static void overview_note_unregistered(struct overview *overview, const struct overview_member *row)
{
    const struct member *member = row->member;

    if (member->registered || member->being_removed || left_find(&overview->cluster->left, member->node_id) ||
        row->problems.count > 0 || !row->report || !row->report->hello)
        return;
    notes_advise(&overview->notes, PROBLEM_NOT_REGISTERED,
                 advice_on(member->name, "rmctl %s register", member->kind == NODE_WITNESS ? "witness" : "standby"),
                 "%s is not registered, so it has no vote. To register it, run", member->name);
}

/* Names the changes that a script would not notice by an error. */
static void overview_note_compatibility(struct overview *overview)
{
    static const char *const changes[] = {
        [COMPATIBILITY_0_3] = CHANGES_SINCE_0_3 "\"role password\" leaves lines with * in a shared password file",
        [COMPATIBILITY_0_3_AND_0_5] = CHANGES_SINCE_0_3 "\"failover accept-loss\" begins no failover",
        [COMPATIBILITY_0_4] = "\"standby promote\" may begin a failover without a code, and \"role password\" leaves "
                              "lines with * in a shared password file",
        [COMPATIBILITY_0_5] = "an import keeps archiving and durability if its file lacks them, and \"failover "
                              "accept-loss\" begins no failover",
    };
    const enum compatibility value = compatibility_of(overview->cluster);

    if (manager_snapshot(overview->facts->manager).node->hello && compatibility_is_old(overview->cluster))
        notes_add(&overview->notes, PROBLEM_COMPATIBILITY_OLD,
                  "compatibility %s is no longer supported: %s. The manual lists all changes under \"Scripts for "
                  "earlier releases\". Check yours, and run \"rmctl config set compatibility 0.6\"",
                  compatibility_name(value), changes[value]);
}

static void overview_note_failovers(struct overview *overview)
{
    struct records records = records_since(overview->cluster, 0);
    int64_t first_us = 0;
    uint32_t count = 0;

    for (const struct record *record; (record = records_take_newest(&records));) {
        if (record->kind != RECORD_FAILOVER_PROMOTE || overview->facts->wall_us - record->wall_us > FAILOVERS_RECENT_US)
            continue;
        first_us = record->wall_us;
        count++;
    }
    if (count >= FAILOVERS_REPEATED)
        notes_add(&overview->notes, PROBLEM_FAILOVERS_REPEAT,
                  "repeated failovers: there were %" PRIu32 " since %s. The cluster's events have their reasons", count,
                  moment_text(first_us).text);
}

/* Two notes travel in reports for the sake of a decision. */
static bool overview_shows_note(const struct overview *overview, const struct problem *problem)
{
    if (problem->name != PROBLEM_REPLAY_AWAITS_QUERY)
        return problem->kind == PROBLEM_KIND_NOTE && problem->name != PROBLEM_RUNNING_WORK;
    const struct member *member = cluster_member(overview->cluster, overview->cluster->primary.node_id);
    const struct report *primary = status_fresh(overview->facts, member);
    return primary && primary->service.hindered & HINDERED(REPLAY);
}

static void overview_add_notes(struct overview *overview)
{
    const struct record *failure = jobs_find_failure(overview->cluster, overview->facts->wall_us);

    if (failure)
        notes_add(&overview->notes, PROBLEM_SCHEDULED_JOB_FAILED, "%s: %s", moment_text(failure->wall_us).text,
                  failure->text);
    if (!cluster_follows(overview->cluster))
        silences_add_notes(overview->facts, &overview->notes);
    overview_note_failovers(overview);
    source_view_add_notes(overview);
    overview_note_compatibility(overview);
    for (uint32_t i = 0; i < overview->member_count; i++) {
        const struct overview_member *row = &overview->members[i];
        overview->notes.about = row->member->node_id;
        overview_note_unregistered(overview, row);
        uint32_t count = row->last && status_fresh(overview->facts, row->member) ? row->last->problems.count : 0;
        if (row->report && row->report->module == MODULE_OFF)
            notes_add(&overview->notes, PROBLEM_MODULE_OFF,
                      "%s: without the fence module, readers may see rows that a failover loses, and another "
                      "program can confirm commits in a standby's name. Set \"fence_module = on\" in its raftmgr.conf",
                      row->member->name);
        for (uint32_t at = 0; at < count; at++)
            if (overview_shows_note(overview, &row->last->problems.list[at]) &&
                !overview_is_repeated(overview->facts, row->member, &row->last->problems.list[at]))
                notes_add_problem(&overview->notes, label_of("%s: ", row->member->name).text,
                                  &row->last->problems.list[at], row->member->name);
    }
    overview->notes.about = 0;
}

/* A node that may have missed decisions promises nothing. */
static void overview_add_survival(struct overview *overview, const struct leader_plan *plan)
{
    const struct status_facts *facts = overview->facts;
    struct outlook_time time = { .crash_ms = -1, .host_ms = -1 };

    if (overview->takes_part)
        overview->survives_one_more =
            outlook_survives_one_more(overview->cluster, &plan->members, overview->survives_why);
    const struct assessed *own = status_assessed(facts, manager_snapshot(facts->manager).node->raft_id);
    bool outdated = overview->takes_part ? status_may_be_outdated(facts) : own && own->lacks_log;
    if (outdated && !overview->survives_why[0]) {
        overview->survives_one_more = false;
        (void)text_print(overview->survives_why, sizeof overview->survives_why,
                         "%s does not receive or store the Raft log, so it cannot tell what a failure would cause",
                         facts->settings->node_name);
    } else if (overview->takes_part && !outdated && !cluster_follows(overview->cluster)) {
        time = outlook_time(overview->cluster, &plan->members);
    }
    overview->crash_failover_ms = time.crash_ms < 0 ? NOT_KNOWN : time.crash_ms;
    overview->host_failover_ms = time.host_ms < 0 ? NOT_KNOWN : time.host_ms;
    overview->failover_replay_bytes = time.replay_bytes;
}

/* During a failover, the candidates come from the election itself, which the outlook does not follow step by step. */
static void overview_demand_candidate(struct overview *overview)
{
    if (!overview->survives_one_more || overview_next_primary(overview, NULL) != 0)
        return;
    overview->survives_one_more = false;
    (void)text_copy(overview->survives_why, sizeof overview->survives_why, "no node is ready to become the primary");
}

/* What the next election would do. */
static void overview_add_election(struct overview *overview, const struct leader_plan *plan)
{
    const struct report *primary = assessment_report(&plan->members, overview->cluster->primary.node_id);

    overview_add_candidates(overview, plan);
    overview_demand_candidate(overview);
    (void)text_copy(overview->lost_slot, sizeof overview->lost_slot, primary ? primary->lost_slot : "");
    wal_report_find_lost(overview->cluster, &plan->members, &overview->lost_slots);
    overview_await_slots(overview, &plan->members);
}

void overview_make(const struct status_facts *facts, struct overview *ret)
{
    const struct cluster *cluster = status_cluster(facts);
    struct leader_plan plan;

    status_plan(facts, &plan);
    memset(ret, 0, sizeof *ret);
    ret->facts = facts;
    ret->cluster = cluster;
    ret->standing = overview_standing(facts);
    ret->waiting_for = overview_waiting_for(facts, ret->waiting_text, &ret->waiting_advice);
    ret->founded = facts->member && cluster->cluster_id != 0;
    overview_add_raft(ret);
    overview_add_problems(ret, &plan);
    if (!ret->founded)
        return;
    const struct sight sight = status_sight(facts);
    ret->writes = status_writes(facts);
    if (ret->writes != WRITES_UNKNOWN)
        ret->verdict = verdict_on_writes(&sight);
    ret->cut_off_ms = status_cut_off_us(facts) != 0 ? status_cut_off_us(facts) / 1000 : NOT_KNOWN;
    overview_add_guard(ret);
    overview_add_primary(ret);
    overview_add_members(ret);
    overview_add_notes(ret);
    overview_add_change(ret);
    if (!cluster_follows(cluster)) {
        overview_add_lease(ret);
        overview_add_requirements(ret);
        overview_add_slots(ret, &plan.members);
    }
    overview_add_operation(ret, &plan);
    overview_add_history(ret);
    overview_add_upgrade(ret, &plan);
    ret->takes_part = manager_snapshot(facts->manager).node->hello;
    overview_add_survival(ret, &plan);
    if (ret->takes_part)
        overview_add_keys(ret);
    if (ret->takes_part && !cluster_follows(cluster))
        overview_add_election(ret, &plan);
    overview_check_offers(ret);
}
