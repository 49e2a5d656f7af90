/* test_problem_names.c - the faults that users alert on appear in status under their public names. */
#include "core/node/observe/observe.h"
#include "status_world.h"
#include "view/overview.h"

static struct world world;

static bool has_name(const struct notes *notes, const char *name)
{
    for (const char *text = notes_next(notes, NULL); text; text = notes_next(notes, text))
        if (strcmp(problem_row(notes_head(text).name)->name, name) == 0)
            return true;
    return false;
}

/* Whether the witness shows this problem about that node, or with 0 about the cluster. */
static bool shows(int32_t node_id, const char *name)
{
    static struct overview overview;

    CU_ASSERT(problem_find_name(name) != PROBLEM_NONE);
    world_link(&world);
    overview_make(&world.facts, &overview);
    if (problem_row(problem_find_name(name))->severity == SEVERITY_NOTE)
        return has_name(&overview.notes, name);
    return has_name(node_id == 0 ? &overview.problems : &overview.members[node_id - A].problems, name);
}

/* The healthy cluster lacks the problem, and the change brings it about. */
#define SHOWS(node_id, name, ...)                                                                                      \
    CU_ASSERT((world_make(&world), !shows(node_id, name)) && (__VA_ARGS__, shows(node_id, name)))
#define HEARD(node_id) world_hear(&world, node_id, 0)

static void refuse_start(struct report *report)
{
    report->trouble = TROUBLE_FAILED;
    report->pg_state = PG_STOPPED;
    report->pg_was_primary = true;
}

static void faults_of_the_primary_have_their_names(void)
{
    SHOWS(A, "postgres_down", HEARD(A)->trouble = TROUBLE_DOWN);
    SHOWS(A, "postgres_down", HEARD(A)->trouble = TROUBLE_STOPPED);
    SHOWS(A, "postgres_hangs", HEARD(A)->trouble = TROUBLE_HUNG);
    SHOWS(A, "postgres_silent", HEARD(A)->pg_answering = false);
    SHOWS(A, "commits_refused", HEARD(A)->trouble = TROUBLE_READ_ONLY);
    SHOWS(A, "promotion_failed", HEARD(A)->trouble = TROUBLE_FAILED);
    SHOWS(A, "disk_failing", HEARD(A)->trouble = TROUBLE_NO_SPACE);
    SHOWS(A, "ids_run_out", HEARD(A)->trouble = TROUBLE_NO_XIDS);
    SHOWS(A, "primary_not_started", refuse_start(HEARD(A)));
    SHOWS(A, "more_problems", HEARD(A)->problems.unlisted = 1);
    SHOWS(A, "no_lease", HEARD(A)->lease_valid = false);
}

static void lose_all_others(void)
{
    for (int32_t node_id = A; node_id <= C; node_id++)
        (void)world_hear(&world, node_id, 30000000);
}

static void call_in_vain(int32_t node_id)
{
    world.facts.failed_calls[world.facts.failed_call_count++] = (struct failed_call){ node_id, "a host", "refused" };
}

static void faults_of_the_cluster_have_their_names(void)
{
    SHOWS(0, "no_majority", lose_all_others());
    SHOWS(0, "no_raft_leader", world.manager.lead.raft.leader_id = 0);
    SHOWS(0, "too_few_synchronous", world.manager.cluster.requirements[0].k = 0);
    SHOWS(0, "pause_ending", world.manager.cluster.pause = PAUSE_ENDING);
    SHOWS(0, "member_call_fails", lose_all_others(), call_in_vain(A));
    SHOWS(B, "module_off", HEARD(B)->module = MODULE_OFF);
    SHOWS(B, "change_node_behind", world.manager.cluster.members[1].part.data = DATA_LEFT);
    SHOWS(0, "change_unfinished", world.manager.cluster.members[1].part.old = OLD_KEPT);
    SHOWS(B, "promoted_by_hand", HEARD(B)->timeline.no += 7);
    SHOWS(B, "timeline_unknown", HEARD(B)->timeline_unknown = true);
}

static struct pg_status *const pg = &world.manager.node.pg;

static bool reports(const char *name)
{
    static struct problems problems;

    CU_ASSERT(problem_find_name(name) != PROBLEM_NONE);
    service_observe(&world.manager.node, &world.manager.cluster, WORLD_NOW_US);
    service_observe(&world.manager.node, &world.manager.cluster, WORLD_NOW_US + 30000000);
    manager_list_problems(&world.manager, &problems);
    return problems_named(&problems, problem_find_name(name)) != NULL;
}

/* The same for what a node finds on its own server. */
#define REPORTS(node_id, name, ...)                                                                                    \
    CU_ASSERT((world_be(&world, node_id), !reports(name)) && (world_be(&world, node_id), __VA_ARGS__, reports(name)))

static void faults_of_a_server_have_their_names(void)
{
    REPORTS(A, "logins_fail", pg->full = true);
    REPORTS(A, "commits_refused", pg->read_only = true);
    REPORTS(A, "disk_failing", manager_hindrance(&world.manager, HINDRANCE_DISK, "full"));
    REPORTS(A, "tablespace_failing", manager_hindrance(&world.manager, HINDRANCE_TABLESPACE, "full"));
    REPORTS(A, "virtual_address_fails", manager_hindrance(&world.manager, HINDRANCE_ADDRESS, "no link"));
    REPORTS(A, "pooler_fails", manager_hindrance(&world.manager, HINDRANCE_POOLER, "refused"));
    REPORTS(A, "hba_admits_nobody", manager_hindrance(&world.manager, HINDRANCE_RULES, "no rule"));
    REPORTS(A, "module_failed", pg->module.state = MODULE_FAILED);
    REPORTS(A, "module_pending", (pg->module.state = MODULE_PENDING, pg->module.renewable = true));
    REPORTS(B, "receiver_fails", pg->no_wal_reason[0] = 'x');
    REPORTS(B, "replay_needs_parameter", pg->low_parameter[0] = 'x');
    REPORTS(B, "standby_not_open", pg->unopened = true);
    REPORTS(B, "change_task_fails", world.manager.node.work.failure[0] = 'x');
    REPORTS(B, "volume_last_copy", pg->volume_way = WAY_OF_VOLUME_ACCEPT,
            memset(world.manager.node.reports, 0, sizeof world.manager.node.reports));
    REPORTS(B, "server_error", pg->problem[0] = 'x');
    REPORTS(B, "other_system", pg->system_identifier = AGREED_SYSTEM + 1);
}

/* Returns how many problems the witness shows for B, whose heartbeat names lost commits. */
static uint32_t count_alarms(bool applied, bool written_off)
{
    static struct overview overview;
    struct member *member = &world.manager.cluster.members[1];

    world_make(&world);
    member->kept.no = applied ? member->directory.no : 0;
    member->written_off = written_off;
    problems_add(&HEARD(B)->problems, PROBLEM_COMMITS_LOST, KEEPS_COMMITS);
    world_link(&world);
    overview_make(&world.facts, &overview);
    return has_name(&overview.members[1].problems, "commits_lost") ? overview.members[1].problems.count : 0;
}

static void lost_commits_are_shown_once_whoever_applies_keep_first(void)
{
    struct member *self = &world.manager.cluster.members[1];

    REPORTS(B, "commits_lost", world.manager.node.confirmed.missed = world.manager.node.directory = self->directory);
    self->kept = self->directory;
    CU_ASSERT(reports("commits_lost"));
    CU_ASSERT_EQUAL(count_alarms(false, false), 1);
    CU_ASSERT_EQUAL(count_alarms(true, false), 1);
    CU_ASSERT_EQUAL(count_alarms(true, true), 0);
}

static void fail_action(enum act_kind kind)
{
    world.manager.failed_action.kind = kind;
    manager_problem(&world.manager, SOURCE_ACTION, "an error");
}

static void failed_actions_have_their_names(void)
{
    REPORTS(B, "rewind_failed", fail_action(ACT_REWIND));
    REPORTS(B, "clone_failed", fail_action(ACT_CLONE));
    REPORTS(B, "action_failed", fail_action(ACT_CONFIGURE));
}

#define TELLS(source, name) REPORTS(B, name, manager_problem(&world.manager, source, "an error"))

static void faults_of_the_daemon_have_their_names(void)
{
    TELLS(SOURCE_COPY, "member_duplicated");
    TELLS(SOURCE_WAL_FOLDER, "wal_directory_missing");
    TELLS(SOURCE_WAL_DAMAGE, "wal_damaged");
    TELLS(SOURCE_HIGH_WATER, "high_water_unsaved");
    TELLS(SOURCE_PASSWORD, "password_change_stuck");
    TELLS(SOURCE_CERTIFICATE, "member_certificate");
    TELLS(SOURCE_POST_PROMOTE, "post_promote_failed");
    TELLS(SOURCE_ROLE_CHANGE, "role_change_failed");
    TELLS(SOURCE_HTTP, "http_fails");
    TELLS(SOURCE_HTTP_EXPIRY, "expires_soon");
    TELLS(SOURCE_CONFIG, "own_config_error");
    TELLS(SOURCE_UNREADABLE, "copy_would_fail");
    TELLS(SOURCE_NO_BACKUP, "backup_would_fail");
    TELLS(SOURCE_TIMELINE, "archive_foreign_timeline");
    TELLS(SOURCE_CONTROL, "control_file_unknown");
    TELLS(SOURCE_BRIDGE, "archive_segment_missing");
    TELLS(SOURCE_ENVIRONMENT, "environment_error");
    TELLS(SOURCE_UNIT, "foreign_unit");
    TELLS(SOURCE_NAME, "certificate_unnamed");
    TELLS(SOURCE_EXPOSED, "files_exposed");
    TELLS(SOURCE_FORMER_PATHS, "former_paths");
}

static struct traits traits;

/* Gives the node a survey of its server that has found nothing. */
static struct traits *survey(void)
{
    static const struct login_rules rules;

    traits = (struct traits){ .known = true };
    manager_logins(&world.manager, &rules);
    manager_traits(&world.manager, &traits);
    return &traits;
}

static void findings_of_a_survey_have_their_names(void)
{
    REPORTS(A, "locale_missing", survey()->locale_error[0] = 'x');
    REPORTS(A, "limits_would_drop", survey()->limits[0] = 'x');
    REPORTS(A, "some_read_only", survey()->read_only[0] = 'x');
    REPORTS(A, "subscription_unconfirmed", survey()->subscriptions[0] = 'x');
    REPORTS(A, "privilege_advised", survey()->rights.count = 1);
    REPORTS(A, "privilege_missing", survey()->rights.count = 1, traits.rights.list[0].needed = true);
}

static const struct unit_test tests[] = {
    { "faults of the primary have their names", faults_of_the_primary_have_their_names },
    { "faults of the cluster have their names", faults_of_the_cluster_have_their_names },
    { "faults of a server have their names", faults_of_a_server_have_their_names },
    { "faults of the daemon have their names", faults_of_the_daemon_have_their_names },
    { "findings of a survey have their names", findings_of_a_survey_have_their_names },
    { "lost commits are shown once, whoever applies KEEP first",
      lost_commits_are_shown_once_whoever_applies_keep_first },
    { "failed actions have their names", failed_actions_have_their_names },
};
const struct unit_suite suite_problem_names = UNIT_SUITE("problem_names", tests);
