/* problems.c - what this member reports for people to repair, most important first. */
#include "member/parts.h"

#include "base/shell.h"
#include "base/text.h"
#include "base/text_list.h"
#include "core/log/generation.h"
#include "core/node/facts/confirmed.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/others_wal.h"
#include "core/node/observe/observe.h"
#include "core/node/report/report.h"
#include "core/node/report/wal_report.h"
#include "core/problems/failures.h"
#include "core/problems/mentions.h"
#include "core/wal/skipped.h"

#define FOREIGN_TOLD_US INT64_C(300000000) /* such a program comes back again and again, each time for a moment */

void manager_problem(struct manager *manager, enum problem_source source, const char *text)
{
    assert(source < SOURCE_COUNT);
    (void)text_copy(manager->problems[source], sizeof manager->problems[source], text);
}

const char *manager_problem_text(const struct manager *manager, enum problem_source source)
{
    assert(source < SOURCE_COUNT);
    return manager->problems[source];
}

void manager_hindrance(struct manager *manager, enum hindrance kind, const char *text)
{
    service_tell(&manager->node.service, kind, text);
}

void manager_spare_disk(struct manager *manager, bool spared)
{
    manager->node.service.disk_is_spared = spared;
}

void manager_has_address(struct manager *manager, bool has)
{
    manager->node.service.report.has_address = has;
}

void manager_logins(struct manager *manager, const struct login_rules *rules)
{
    manager->logins = rules;
    manager_hindrance(manager, HINDRANCE_RULES,
                      rules && rules->shut && !rules->local
                          ? "its pg_hba.conf admits no client of another host: correct the file and reload "
                            "PostgreSQL, or run \"rmctl hba add RULE\""
                          : "");
}

void manager_in_force(struct manager *manager, const struct in_force *in_force)
{
    manager->in_force = in_force;
}

void manager_traits(struct manager *manager, const struct traits *traits)
{
    manager->traits = traits;
    manager_note_lost_databases(manager);
}

void manager_check(struct manager *manager, const struct value_check *check)
{
    manager->check = *check;
}

/* The primary compares itself with each standby that may be elected, and such a standby with the primary. Data
 * checksums are compared with every standby, because each may need a rewind. */
static void problems_of_differences(const struct manager *manager, struct problems *problems)
{
    const struct cluster *cluster = &manager->cluster;
    const struct member *self = cluster_member(cluster, manager->node.node_id);
    bool primary = cluster_is_primary(cluster, manager->node.node_id);
    const struct traits *traits = manager->traits;

    if (!manager->logins || !self)
        return;
    if (manager->traits && manager->traits->known)
        ends_list_problems(&manager->traits->ends, primary, problems);
    if (manager->in_force)
        in_force_list_problems(manager->in_force, &manager->node.pg, cluster_follows(cluster), problems);
    if (primary && manager->traits) /* the standbys have the same roles */
        traits_list_rights(manager->traits, problems);
    if (traits)
        traits_list_own(traits, primary && manager->node.pg.state == PG_PRIMARY,
                        cluster->policy.durability != DURABILITY_ASYNC, module_is_current(&manager->node.pg.module),
                        problems);
    if (primary && manager->logins->shut && manager->logins->local)
        problems_add(problems, PROBLEM_HBA_ADMITS_NOBODY,
                     "its pg_hba.conf admits no client of another host any more. Unless they come through a pooler on "
                     "this host, correct the file and reload PostgreSQL, or run \"rmctl hba add RULE\"");
    if (manager->logins->problem[0])
        problems_add(problems, PROBLEM_HBA_NOT_APPLIED, "%s", manager->logins->problem);
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        const struct member *other = &cluster->members[i];
        const struct member *standby = primary ? other : self;
        if (primary == cluster_is_primary(cluster, other->node_id) || standby->being_removed)
            continue;
        const struct report *report = manager_recent_report(manager, other, manager->turned_at_us);
        if (!report || !report->pg_answering)
            continue;
        if (traits && primary)
            traits_compare_checksums(traits, &report->traits, other->node_id, other->name, problems);
        if (standby->priority == 0)
            continue;
        if (!primary || !manager->shortfalls || !shortfalls_blame_own_rule(manager->shortfalls))
            logins_compare(manager->logins, primary, &report->logins, other->node_id, other->name, problems);
        if (traits)
            traits_compare(traits, primary, &report->traits, other->node_id, other->name, problems);
    }
}

/* A hindrance is the cause of the server's last error, and of the actions that fail meanwhile. */
static bool problems_are_explained(const struct manager *manager)
{
    return manager->node.service.report.hindered &
           (HINDERED(DISK) | HINDERED(NETWORK) | HINDERED(SESSION) | HINDERED(RULES) | HINDERED(LOGIN) |
            HINDERED(OWN_LOGIN) | HINDERED(CERTIFICATE) | HINDERED(STALL));
}

static enum problem_name problems_name_action(enum act_kind kind)
{
    if (kind == ACT_START_STANDBY || kind == ACT_START_PRIMARY)
        return PROBLEM_START_FAILED;
    return kind == ACT_REWIND  ? PROBLEM_REWIND_FAILED
           : kind == ACT_CLONE ? PROBLEM_CLONE_FAILED
                               : PROBLEM_ACTION_FAILED;
}

static void problems_of_sources(const struct manager *manager, struct problems *problems)
{
    static const enum problem_name names[SOURCE_COUNT] = {
#define SOURCE(source, name) name,
#include "member/sources.def"
#undef SOURCE
    };

    for (uint32_t source = 0; source < SOURCE_COUNT; source++)
        if (manager->problems[source][0] &&
            !((source == SOURCE_ACTION || source == SOURCE_SCHEMA) && problems_are_explained(manager)) &&
            !(source == SOURCE_POOLER && manager->node.service.report.hindered & HINDERED(POOLER)))
            problems_add(problems,
                         source == SOURCE_ACTION ? problems_name_action(manager->failed_action.kind) : names[source],
                         "%s", manager->problems[source]);
}

/* A standby cluster learns of this before its promotion, which would otherwise end with a warning. */
static void problems_of_inherited(const struct manager *manager, struct problems *problems)
{
    const struct pg_status *pg = &manager->node.pg;
    const bool is_noted = manager->in_force && manager->in_force->raised_count > 0;
    char name[NAME_SIZE];

    if (!pg->inherited[0])
        return;
    size_t length = text_print(name, sizeof name, "%.*s", (int)strcspn(pg->inherited, " "), pg->inherited);
    const char *value = pg->inherited + length + (pg->inherited[length] == ' ');
    const struct advice keep =
        advice_anywhere("rmctl config set --postgresql %s %s", shell_word(name).text, shell_word(value).text);
    if (pg->state == PG_PRIMARY)
        problems_advise(problems, PROBLEM_PARAMETER_WOULD_DROP, keep,
                        "its configuration files set a lower %s than the running server uses, so a restart would "
                        "lower it. To keep the value, run",
                        name);
    else if (cluster_follows(&manager->cluster) && !is_noted)
        problems_advise(problems, PROBLEM_SOURCE_PARAMETER_HIGHER, keep,
                        "it runs with a higher %s than its files set, because the source has needed that. To keep the "
                        "value after a promotion, run",
                        name);
}

static void manager_list_pending_names(const struct pg_status *pg, struct problems *problems)
{
    static const char words[] = "needs a restart of PostgreSQL: ";
    char names[TEXT_SIZE - sizeof words] = "";

    text_list_take(names, sizeof names, " ", pg->pending_restart);
    text_list_take(names, sizeof names, " ", pg->pending_parameters);
    problems_add(problems, PROBLEM_RESTART_PENDING, "%s%s", words, names);
}

/* What PostgreSQL's state would do to a failover, although nothing has failed yet. */
static void problems_of_server(const struct pg_status *pg, const char *node_name, bool follows,
                               struct problems *problems)
{
    /* Data checksums serve pg_rewind as well as wal_log_hints, so this restart has a problem of its own or is none. */
    bool hints_only = strcmp(pg->pending_restart, "wal_log_hints") == 0 && !pg->pending_parameters[0];
    bool known = (pg->state == PG_PRIMARY || pg->state == PG_STANDBY) && !pg->from_files;
    const char *kept = pg->state == PG_STOPPED ? "the configuration of PostgreSQL has an error"
                                               : "PostgreSQL keeps its earlier configuration because of an error";

    if (pg->config_error[0] && pg->config_culprit[0])
        problems_advise(problems, PROBLEM_SHARED_PARAMETER_ERROR,
                        advice_anywhere("rmctl config reset %s", shell_word(pg->config_culprit).text),
                        "%s: %s; to undo it, run", kept, pg->config_error);
    else if (pg->config_error[0] && pg->config_kept)
        problems_add(problems, PROBLEM_CONFIG_ERROR_BYPASSED, "%s: %s", kept, pg->config_error);
    else if (pg->config_error[0])
        problems_add(problems, PROBLEM_CONFIG_ERROR,
                     "PostgreSQL loads no settings, not even raftmgr's, until you correct an error: %s",
                     pg->config_error);
    if (pg->low_parameter[0])
        problems_add(problems, PROBLEM_REPLAY_NEEDS_PARAMETER,
                     "replay has stopped, because %s is lower than on the primary: PostgreSQL is being restarted with "
                     "the primary's value",
                     pg->low_parameter);
    else if (pg->state == PG_STANDBY && pg->replay_paused)
        problems_add(problems, PROBLEM_REPLAY_PAUSED,
                     "replay is paused: run \"SELECT pg_wal_replay_resume()\" on this server");
    if (pg->archive_hangs)
        problems_add(problems, PROBLEM_ARCHIVE_COMMAND_HANGS,
                     "archive_command (process %" PRId32 ") does not return: repair the archive, or end the process",
                     pg->archive_hangs);
    if (pg->summarizer_failed_at_us - pg->summarizer_fails_since_us > HOLDERS_SUMMARIZER_US)
        problems_add(problems, PROBLEM_SUMMARIZER_STUCK,
                     "its WAL summarizer is stuck, so pg_wal grows and incremental backups fail: the server's log has "
                     "the error. If WAL is missing, turn summarize_wal off until two checkpoints have passed, then "
                     "take a full backup");
    if (pg->module.state == MODULE_FAILED || pg->module.problem[0])
        problems_add(problems, PROBLEM_MODULE_FAILED, "%s", pg->module.problem);
    /* In a standby cluster only the setting at the source counts, which has a note of its own. */
    if (known && !pg->can_rewind && !follows)
        problems_advise(problems, PROBLEM_HINTS_NOT_ACTIVE,
                        advice_anywhere("rmctl restart %s", shell_word(node_name).text),
                        "pg_rewind could not repair it after a failover, because it has no data checksums and "
                        "wal_log_hints is not active yet. To activate that, run");
    if (pg->broken_library[0])
        problems_add(problems, PROBLEM_LIBRARY_BROKEN,
                     "needs a restart of PostgreSQL: since an update, it cannot load the library %s, so functions, "
                     "triggers and replication can fail in new sessions",
                     pg->broken_library);
    else if ((pg->pending_restart[0] || pg->pending_parameters[0]) && !hints_only)
        manager_list_pending_names(pg, problems);
    if (pg->missing_library[0] && strstr(pg->pending_restart, "shared_preload_libraries"))
        problems_add(problems, PROBLEM_LIBRARY_MISSING,
                     "shared_preload_libraries names \"%s\", which is not installed on this host: install it, or "
                     "correct the setting",
                     pg->missing_library);
}

/* The daemon knows of a lease that has ended also when no session of its own answers. */
static void problems_of_module(const struct manager *manager, struct problems *problems)
{
    enum module_output output = manager->node.pg.module.output;

    if (output == MODULE_OUTPUT_NO_LEASE || manager->node_plan.module_closed)
        problems_add(problems, PROBLEM_FENCE_CLOSED,
                     "the fence is closed, because this node has no lease: clients get no answer until a majority of "
                     "the members grants one");
    else if (output == MODULE_OUTPUT_UNCONFIRMED)
        problems_add(problems, PROBLEM_FENCE_CLOSED,
                     "the fence is closed, because a shutdown has ended the wait of a commit: clients get no answer "
                     "until a standby has that commit");
    if (manager->node.pg.module.renewable && manager->node.pg.module.state == MODULE_PENDING)
        problems_add(problems, PROBLEM_MODULE_PENDING,
                     "its server needs one restart to load the fence module. Until then, a failover can lose rows that "
                     "clients have seen");
    else if (manager->node.pg.module.renewable)
        problems_add(problems, PROBLEM_MODULE_OUTDATED,
                     "its server has the fence module of an earlier release" MENTION_NEW_MODULE_LATER);
}

static void problems_of_timelines(const struct manager *manager, struct problems *problems)
{
    const struct pg_status *pg = &manager->node.pg;
    struct timeline last = skipped_last(&manager->cluster, &pg->history, pg->timeline);

    if (last.no > skipped_repaired(&manager->cluster).no && skipped_find_receiver(pg) && pg->state == PG_PRIMARY)
        problems_add(problems, PROBLEM_ARCHIVE_LACKS_TIMELINE,
                     "the archive that %s streams lacks the skipped timeline %" PRIu32
                     ", so a restore from it stops early: run \"rmctl archive repair DIRECTORY\" (or HOST:DIRECTORY)",
                     skipped_find_receiver(pg), last.no);
}

static void problems_of_backups(const struct pg_status *pg, struct problems *problems)
{
    if (pg->unlisted_backups > 0)
        problems_add(problems, PROBLEM_BACKUPS_NOT_SHOWN,
                     "sends %" PRIu32 " base backups, of which status shows %d: see pg_stat_progress_basebackup there",
                     BACKUPS_MAX + pg->unlisted_backups, BACKUPS_MAX);
}

static void problems_of_room(const struct manager *manager, struct problems *problems)
{
    const struct standby_room *room = &manager->node.pg.room;
    int32_t least = room->slots < room->walsenders ? room->slots : room->walsenders;
    int32_t others = 0;

    if (manager->node.pg.state != PG_STANDBY || !room->known)
        return;
    for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
        const struct member *member = &manager->cluster.members[i];
        others += member->kind == NODE_DATA && !member->being_removed && member->node_id != manager->node.node_id;
    }
    if (least < others)
        problems_add(problems, PROBLEM_TOO_FEW_SENDERS,
                     "could not accept all standbys if it became the primary: raise %s by %" PRId32
                     ", and " MENTION_RESTART,
                     least == room->slots ? "max_replication_slots" : "max_wal_senders", others - least);
}

static void problems_of_membership(const struct manager *manager, struct problems *problems)
{
    const struct node_view *node = &manager->node;
    const struct member *self = cluster_member_by_raft(&manager->cluster, node->raft_id);

    if (node->foreign_last_us != 0 && node->pg.at_us - node->foreign_last_us < FOREIGN_TOLD_US)
        problems_add(problems, PROBLEM_STANDBY_NAME_MISUSED,
                     "another program (process %" PRId32
                     ") uses a standby's application_name: its connection is terminated. It came from %s as \"%s\", "
                     "within the last 5 minutes",
                     node->foreign_last.pid, node->foreign_last.address[0] ? node->foreign_last.address : "this host",
                     node->foreign_last.name);
    if (manager->contacts.line_is_full)
        problems_add(problems, PROBLEM_LINE_FULL,
                     "its links lose packets while its host moves much more data than usual, so a backup or another "
                     "transfer probably fills its line. Limit the rate of that transfer");
    if (self && self->start_no > node->start_no)
        problems_advise(problems, PROBLEM_STATE_OUTDATED,
                        advice_here("rmctl %s register --force", node->kind == NODE_WITNESS ? "witness" : "standby"),
                        "its state directory is an old copy. To register the node again, run");
}

static bool problems_sees_other_data(const struct manager *manager)
{
    for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
        const struct report *report = manager->node.reports[i];
        if (report && report->node_id != manager->node.node_id && manager->cluster.members[i].kind == NODE_DATA &&
            report->pg_state != PG_ABSENT)
            return true;
    }
    return false;
}

/* A command that may lose rows is only mentioned, and only while no other node can be cloned. */
static void problems_of_volume_way(const struct manager *manager, struct problems *problems)
{
    const struct pg_status *pg = &manager->node.pg;

    if (pg->volume_way == WAY_OF_VOLUME_NONE)
        return;
    const struct advice advice = advice_here("%s", pg->volume_command);
    if (pg->volume_way == WAY_OF_VOLUME_CREATE && pg->volumes == VOLUMES_COMPLETE)
        problems_advise(problems, PROBLEM_VOLUME_REPAIRABLE, advice,
                        "an empty tablespace is missing: mount it, or run");
    else if (pg->volume_way == WAY_OF_VOLUME_CREATE)
        problems_advise(problems, PROBLEM_VOLUME_REPAIRABLE, advice, "if that tablespace has no tables, run");
    else if (pg->volume_way == WAY_OF_VOLUME_REPAIR)
        problems_advise(problems, PROBLEM_VOLUME_REPAIRABLE, advice,
                        "PostgreSQL can start with its volumes after you run");
    else if (!problems_sees_other_data(manager))
        problems_add(problems, PROBLEM_VOLUME_LAST_COPY,
                     "if the volume is complete, or no other node has the data, \"%s\" on that host accepts it. Rows "
                     "that it lacks are then lost",
                     pg->volume_command);
}

void manager_list_problems(const struct manager *manager, struct problems *ret_problems)
{
    const struct pg_status *pg = &manager->node.pg;
    struct problems *problems = ret_problems;
    const struct member *self = cluster_member_by_raft(&manager->cluster, manager->node.raft_id);
    const char *node_name = self ? self->name : manager->config.self.name;

    problems->count = problems->unlisted = 0;
    if (!manager->node.hello && border_holds(manager_known_cluster(manager)))
        problems_add(problems, PROBLEM_MEMBERS_TOO_OLD,
                     "its raftmgrd takes no part until the cluster of the earlier release has been converted");
    /* Reports lost commits even when the log has KEEP, because another member may not have applied that yet. */
    if (confirmed_are_missed(&manager->node) && self)
        problems_add(problems, PROBLEM_COMMITS_LOST, KEEPS_COMMITS);
    keeping_list_problems(&manager->node, &manager->cluster, problems);
    manager_list_distrust(manager, problems);
    if (manager->node.work.failure[0])
        problems_add(problems, PROBLEM_CHANGE_TASK_FAILS, WORK_FAILS ": %s", manager->node.work.failure);
    /* What its old data directory looks like meanwhile is nothing to repair. */
    if (self && change_has_data_of(&manager->cluster, self)) {
        problems_of_sources(manager, problems);
        return;
    }
    if (pg->state == PG_STOPPED && manager->node.stopped_for_lease &&
        cluster_is_primary(&manager->cluster, manager->node.node_id))
        problems_add(problems, PROBLEM_NO_LEASE,
                     "raftmgr stopped PostgreSQL, because no majority of the members renewed the lease in time");
    problems_of_module(manager, problems);
    manager_list_lost_databases(manager, problems);
    manager_list_differences(manager, problems);
    manager_list_source_problems(manager, problems);
    if (pg->restore_broken && (pg->log_names_wal || wal_report_shows_gone(&manager->node, pg)))
        problems_add(problems, PROBLEM_RESTORE_COMMAND_NEEDED,
                     "needs WAL from the archive, but its restore_command cannot run. Repair that command, or remove "
                     "the setting if the archive is lost");
    else if (pg->no_wal_reason[0])
        problems_add(problems, PROBLEM_RECEIVER_FAILS, "receives no WAL: %s%s", pg->no_wal_reason,
                     pg->log_names_wal && wal_report_shows_gone(&manager->node, pg) ? " (the primary no longer has it)"
                                                                                    : "");
    if (manager->node.staleness.stale)
        problems_add(problems, PROBLEM_STANDBY_STALE,
                     "its data is more than %d s behind the primary's, so it fails the health checks for reads until "
                     "it has caught up",
                     STALE_AFTER_S);
    else if (manager->node.staleness.given_up)
        problems_add(problems, PROBLEM_STANDBY_STALE,
                     "its replay has held commits up, so it fails the health checks for reads until it has caught up");
    if (pg->state == PG_STANDBY && pg->replay_blocked)
        problems_add(problems, PROBLEM_REPLAY_AWAITS_QUERY, "its replay waits for a query that conflicts");
    if (manager->stopped_pid != 0)
        problems_add(problems, PROBLEM_STANDBY_PROCESS_STOPPED,
                     "its WAL receiver or startup process (%" PRId32 ") was stopped by a signal or a debugger",
                     manager->stopped_pid);
    if (!pg->log_names_wal && !pg->restore_broken && manager->node_plan.why != WHY_STANDBY_LAST_COPY &&
        wal_report_shows_gone(&manager->node, pg))
        problems_advise(problems, PROBLEM_STANDBY_WAL_GONE,
                        advice_anywhere("rmctl node reinit %s", shell_word(node_name).text),
                        "needs WAL that the primary no longer has. To rebuild it, run");
    service_list_problems(&manager->node, &manager->cluster, problems);
    if (pg->misled)
        problems_add(problems, PROBLEM_OWN_LOGIN_FAILS, MISLED_TEXT);
    else if (pg->unopened)
        problems_add(problems, PROBLEM_STANDBY_NOT_OPEN,
                     "PostgreSQL accepts no read-only connections yet. A standby that starts during a transaction with "
                     "more than 64 subtransactions opens only after that transaction has ended on the primary");
    else if (pg->login_refused && !problems_are_explained(manager))
        problems_add(problems, PROBLEM_OWN_LOGIN_FAILS, "PostgreSQL refuses new connections of raftmgrd: %s",
                     pg->problem);
    else if (pg->problem[0] && !pg->commit_refused && !(pg->hung && pg->state == PG_PRIMARY) &&
             !problems_are_explained(manager))
        problems_add(problems, PROBLEM_SERVER_ERROR, "%s", pg->problem);
    if (pg->login_ms != 0)
        problems_add(problems, PROBLEM_OWN_LOGIN_SLOW,
                     "raftmgrd's login takes %" PRIu32 " s: check the name service (log_hostname), LDAP and the load",
                     pg->login_ms / 1000);
    problems_of_sources(manager, problems);
    problems_of_timelines(manager, problems);
    if (node_other_system(&manager->cluster, pg))
        problems_add(problems, PROBLEM_OTHER_SYSTEM,
                     "its data directory belongs to another PostgreSQL system (%" PRIu64 "; the cluster's is %" PRIu64
                     "), and is not used",
                     pg->system_identifier, manager->cluster.system_identifier);
    else if (pg->volumes != VOLUMES_COMPLETE)
        problems_add(problems, PROBLEM_VOLUME_MISSING, "%s", pg->volume_problem);
    else
        problems_of_server(pg, node_name, cluster_follows(&manager->cluster), problems);
    if (!node_other_system(&manager->cluster, pg) && pg->volumes == VOLUMES_COMPLETE)
        problems_of_inherited(manager, problems);
    problems_of_volume_way(manager, problems);
    problems_of_room(manager, problems);
    problems_of_backups(pg, problems);
    wal_report_problems(&manager->cluster, &manager->node, problems);
    problems_of_membership(manager, problems);
    manager_list_refusals(manager, problems);
    problems_of_differences(manager, problems);
    crashes_list_problems(&manager->crashes, pg->at_us, problems);
    if (pg->module.failures)
        failures_list_problems(pg->module.failures, problems);
    manager_list_client_errors(manager, problems);
}
