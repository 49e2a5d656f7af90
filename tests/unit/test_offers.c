/* test_offers.c - status offers a command only with evidence, and only while the command would be accepted. */
#include "core/node/report/no_stream.h"
#include "core/operate/offers.h"
#include "core/operate/outage.h"
#include "core/operate/reinit.h"
#include "status_world.h"
#include "view/overview.h"
#include "view/silences.h"

#define REINIT_C "rmctl node reinit node3"
#define RESTART_C "rmctl restart node3"
#define RESTART_ALL "rmctl restart --all"
#define CLEANUP_C "rmctl node cleanup node3"
#define OLD_DATA_ENDING ": \"rmctl node cleanup NODE\" removes it"

static struct world world;
static struct overview overview;

/* Lets the standby C report that it does not stream. */
static struct report *strand(enum problem_name name, enum pg_state state)
{
    world_make(&world);
    struct report *report = world_hear(&world, C, 0);
    report->receiver_streaming = false;
    report->pg_state = state;
    report->no_stream = name;
    (void)text_copy(report->wait.name, sizeof report->wait.name, wait_row(WAIT_STANDBY_COPIES)->name);
    return report;
}

/* The first problem of C has this command, and its wait agrees about a rebuild. */
static bool offers(const char *command)
{
    world_link(&world);
    overview_make(&world.facts, &overview);
    const struct sight sight = status_sight(&world.facts);
    const char *text = notes_next(&overview.members[2].problems, NULL);
    bool rebuilds = strcmp(command, REINIT_C) == 0;

    return text && strcmp(notes_advice(text).command, command) == 0 && (strstr(text, "reinit") != NULL) == rebuilds &&
           (outage_find_standby(&sight, overview.members[2].member).way == WAY_REINIT) == rebuilds;
}

static const char *obstacle_of(const char *command, enum problem_name name)
{
    const struct sight sight = status_sight(&world.facts);

    return offer_judge(&sight, &(struct offer){ command, name, .target = &world.manager.cluster.members[2] }).obstacle;
}

static void a_rebuild_needs_evidence(void)
{
    (void)strand(PROBLEM_STANDBY_REJOINING, PG_STARTING);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_STANDBY_BLOCKED, PG_STOPPED);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_REBUILD_FAILED, PG_STOPPED);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_STANDBY_RECONNECTING, PG_STANDBY);
    CU_ASSERT(offers(""));
    (void)strand(PROBLEM_STANDBY_NOT_REWOUND, PG_STOPPED);
    CU_ASSERT(offers(REINIT_C));
}

static void a_rebuild_needs_a_sound_primary(void)
{
    (void)strand(PROBLEM_STANDBY_DAMAGED, PG_STOPPED);
    CU_ASSERT(offers(REINIT_C));
    world_hear(&world, A, 0)->pg_state = PG_STOPPED;
    CU_ASSERT(offers(""));
    (void)world_hear(&world, A, 30000000);
    CU_ASSERT(offers(""));
    world_hear(&world, A, 0)->comparison.unrecoverable = true;
    CU_ASSERT(offers(""));
}

static bool needs_code(enum reinit_task task, uint32_t permits, bool force)
{
    const struct sight sight = status_sight(&world.facts);

    return reinit_needs_code(&sight, &world.manager.cluster.members[2],
                             (struct reinit){ .task = task, .permits = permits }, force);
}

static void the_last_good_copy_is_not_offered(void)
{
    struct report *report = strand(PROBLEM_STANDBY_WAL_GONE, PG_STANDBY);

    CU_ASSERT(offers(REINIT_C) && !needs_code(REINIT_CLONE, REINIT_DISCARD, false) &&
              !needs_code(REINIT_CLEANUP, 0, false));
    report->comparison.doubts_primary = true;
    CU_ASSERT(offers("") && needs_code(REINIT_CLONE, 0, false) && !needs_code(REINIT_CLEANUP, 0, false));
    report->comparison.doubts_primary = false;
    problems_add(&report->problems, PROBLEM_CLONE_SOURCE_DAMAGED, "a page");
    CU_ASSERT(offers("") && needs_code(REINIT_CLEANUP, 0, false));
    report->problems.count = 0;
    problems_add(&world_hear(&world, A, 0)->problems, PROBLEM_CHECKSUM_FAILURES, "a page");
    CU_ASSERT(offers("") && !needs_code(REINIT_CLONE, 0, false) && needs_code(REINIT_CLONE, REINIT_DISCARD, false));
    CU_ASSERT(needs_code(REINIT_CLEANUP, 0, false) && !needs_code(REINIT_CLEANUP, 0, true));
    CU_ASSERT_STRING_EQUAL(obstacle_of(REINIT_C, PROBLEM_NONE), "the primary has no damaged page");
    strand(PROBLEM_STANDBY_RECONNECTING, PG_STANDBY)->comparison.fragile = true;
    CU_ASSERT_STRING_EQUAL(obstacle_of(RESTART_C, PROBLEM_NONE), "it is known to start again");
}

static void a_restart_needs_a_running_server(void)
{
    struct report *report = strand(PROBLEM_STANDBY_REJOINING, PG_STANDBY);

    problems_advise(&report->problems, PROBLEM_HINTS_NOT_ACTIVE, advice_anywhere("rmctl restart node3"), "Run");
    CU_ASSERT(offers("rmctl restart node3"));
    report->pg_state = PG_STOPPED;
    CU_ASSERT(offers(""));
    report->pg_state = PG_STANDBY;
    agreed_do_fence(&world.manager.cluster);
    CU_ASSERT(offers(""));
}

static const char *shown;

/* Returns the command that the witness offers for this problem, or "". Its text is then in `shown`. */
static const char *command_for(int32_t node_id, enum problem_name name)
{
    static struct advice advice;
    const struct notes *list =
        problem_row(name)->severity == SEVERITY_NOTE ? &overview.notes : &overview.members[node_id - A].problems;

    world_link(&world);
    overview_make(&world.facts, &overview);
    for (shown = notes_next(list, NULL); shown; shown = notes_next(list, shown))
        if (notes_head(shown).name == name && notes_head(shown).node_id == node_id)
            break;
    CU_ASSERT_PTR_NOT_NULL_FATAL(shown);
    advice = notes_advice(shown);
    return advice.command;
}

/* The problem is shown without any command, and says what that waits for. */
static bool withholds(int32_t node_id, enum problem_name name, const char *condition)
{
    return !command_for(node_id, name)[0] && !strstr(shown, "rmctl") && strstr(shown, condition);
}

static struct report *report_of(int32_t node_id)
{
    return &world.manager.peers[node_id - A].report;
}

static void hear_problem(int32_t node_id, enum problem_name name, const char *text)
{
    world_make(&world);
    problems_add(&world_hear(&world, node_id, 0)->problems, name, "%s", text);
}

/* The endings are spelled out, because released members send these words. */
static const struct {
    enum problem_name name;
    const char *beginning, *ending, *command;
} reported[] = {
    { PROBLEM_TOO_FEW_SENDERS, "raise max_wal_senders by 1, and ", "run \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_ARCHIVE_MODE_OFF, "set archive_mode, and ", "run \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_MODULE_FAILED, "install raftmgr again, and ", "run \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_NOT_REACHABLE, "check listen_addresses and port, and ", "run \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_VIRTUAL_ADDRESS_FAILS, "set listen_addresses = '*', and ", "run \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_SHARED_PARAMETER_OVERRIDDEN, "the cluster's jit: ", "run \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_SHARED_PARAMETER_OVERRIDDEN, "the cluster's jit: ", "run \"rmctl restart --all\"", RESTART_ALL },
    { PROBLEM_SHARED_PARAMETER_OVERRIDDEN, "RESET for it there, ", "or \"rmctl restart NODE\"", RESTART_C },
    { PROBLEM_MODULE_OUTDATED, "an earlier release",
      ": when all nodes are upgraded, \"rmctl restart --all\" loads the new one", RESTART_ALL },
    { PROBLEM_ARCHIVE_FILE_ON_STANDBY, "which the primary lacks",
      ": run \"rmctl switchover NODE\", so that it can archive that", "rmctl switchover node3" },
    { PROBLEM_OLD_DATA_KEPT, "uses disk space in '/old'", OLD_DATA_ENDING, CLEANUP_C },
    { PROBLEM_HISTORY_UNREADABLE, "is missing or damaged: ", "run \"rmctl node reinit NODE\"", REINIT_C },
};

static void a_mention_is_offered_only_while_it_is_possible(void)
{
    char text[TEXT_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(reported); i++) {
        (void)text_print(text, sizeof text, "%s%s", reported[i].beginning, reported[i].ending);
        hear_problem(C, reported[i].name, text);
        CU_ASSERT_STRING_EQUAL(command_for(C, reported[i].name), reported[i].command);
        CU_ASSERT(strstr(shown, reported[i].beginning) && !strchr(shown, '"') && !strstr(shown, "when all"));
        agreed_do_fence(&world.manager.cluster);
        CU_ASSERT(withholds(C, reported[i].name, "run the command that appears here when"));
        CU_ASSERT_PTR_NOT_NULL(strstr(shown, reported[i].beginning));
    }
}

static void other_sentences_stay_as_they_are(void)
{
    hear_problem(C, PROBLEM_MODULE_FAILED, "short");
    CU_ASSERT(!command_for(C, PROBLEM_MODULE_FAILED)[0] && strcmp(shown, "short") == 0);
    hear_problem(C, PROBLEM_MODULE_FAILED, "a file is named run \"rmctl restart node1\"");
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_MODULE_FAILED), "");
    hear_problem(C, PROBLEM_SERVER_ERROR, "run \"rmctl restart NODE\"");
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_SERVER_ERROR), "");
    hear_problem(A, PROBLEM_HISTORY_UNREADABLE, "run \"rmctl switchover\", then \"rmctl node reinit NODE\"");
    CU_ASSERT(!command_for(A, PROBLEM_HISTORY_UNREADABLE)[0] && strstr(shown, "rmctl switchover"));
}

static void a_restart_is_checked_on_the_node_that_it_names(void)
{
    hear_problem(A, PROBLEM_WAL_LEVEL_DIFFERS, "set wal_level = logical there, and run \"rmctl restart node3\"");
    report_of(B)->pg_state = PG_STOPPED;
    CU_ASSERT_STRING_EQUAL(command_for(A, PROBLEM_WAL_LEVEL_DIFFERS), RESTART_C);
    report_of(C)->pg_state = PG_STOPPED;
    CU_ASSERT(withholds(A, PROBLEM_WAL_LEVEL_DIFFERS, "its PostgreSQL is running"));
}

static void a_switchover_is_checked_for_its_target(void)
{
    world_make(&world);
    problems_advise(&report_of(C)->problems, PROBLEM_SLOT_ON_STANDBY, advice_anywhere("rmctl switchover node3"), "Run");
    problems_advise(&report_of(A)->problems, PROBLEM_PRIMARY_KEEPS_FAULT, advice_anywhere("rmctl switchover"), "Run");
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_SLOT_ON_STANDBY), "rmctl switchover node3");
    report_of(C)->receiver_streaming = false;
    CU_ASSERT(withholds(C, PROBLEM_SLOT_ON_STANDBY, "a switchover to it is possible"));
    CU_ASSERT_STRING_EQUAL(command_for(A, PROBLEM_PRIMARY_KEEPS_FAULT), "rmctl switchover");
    report_of(B)->receiver_streaming = false;
    CU_ASSERT(withholds(A, PROBLEM_PRIMARY_KEEPS_FAULT, "a switchover is possible"));
}

static void a_cleanup_needs_a_working_copy(void)
{
    struct member *member = &world.manager.cluster.members[2];

    hear_problem(C, PROBLEM_OLD_DATA_KEPT, "old data" OLD_DATA_ENDING);
    report_of(C)->receiver_streaming = false;
    CU_ASSERT(withholds(C, PROBLEM_OLD_DATA_KEPT, "the node streams"));
    report_of(C)->receiver_streaming = true;
    member->reinit = (struct reinit){ .at = 1, .task = REINIT_CLEANUP, .step = REINIT_ORDERED };
    CU_ASSERT(withholds(C, PROBLEM_OLD_DATA_KEPT, "has ended"));
    member->reinit = (struct reinit){ 0 };
    member->kept.no = member->directory.no + 1;
    CU_ASSERT(withholds(C, PROBLEM_OLD_DATA_KEPT, "the only copy"));
    member->kept.no = 0;
    problems_add(&report_of(B)->problems, PROBLEM_CLEANUP_WOULD_FAIL, "it belongs to root");
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_OLD_DATA_KEPT), CLEANUP_C);
    problems_add(&report_of(C)->problems, PROBLEM_CLEANUP_WOULD_FAIL, "it belongs to root");
    CU_ASSERT(withholds(C, PROBLEM_OLD_DATA_KEPT, "can remove all of it"));
    hear_problem(A, PROBLEM_OLD_DATA_KEPT, "old data" OLD_DATA_ENDING);
    CU_ASSERT_STRING_EQUAL(command_for(A, PROBLEM_OLD_DATA_KEPT), "rmctl node cleanup node1");
}

static void a_primary_with_suspect_files_displaces_no_copy(void)
{
    (void)strand(PROBLEM_STANDBY_WAL_GONE, PG_STANDBY);
    problems_add(&report_of(A)->problems, PROBLEM_CLIENT_ERRORS, "a library is missing");
    CU_ASSERT(offers(REINIT_C));
    problems_add(&report_of(A)->problems, PROBLEM_DATA_SUSPECT, "damaged");
    CU_ASSERT(offers("") && !needs_code(REINIT_CLONE, REINIT_DISCARD, false));

    hear_problem(C, PROBLEM_OLD_DATA_KEPT, "old data" OLD_DATA_ENDING);
    problems_add(&report_of(C)->problems, PROBLEM_DATA_SUSPECT, "damaged");
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_OLD_DATA_KEPT), CLEANUP_C);
    problems_add(&report_of(A)->problems, PROBLEM_DATA_SUSPECT, "damaged");
    CU_ASSERT(withholds(C, PROBLEM_OLD_DATA_KEPT, "errors from its data files"));
}

static void a_new_module_needs_upgraded_nodes(void)
{
    hear_problem(C, PROBLEM_MODULE_OUTDATED,
                 "old: when all nodes are upgraded, \"rmctl restart --all\" loads the new one");
    report_of(A)->release = report_of(B)->release = report_of(C)->release = release_this;
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_MODULE_OUTDATED), RESTART_ALL);
    report_of(B)->release.format_max--;
    CU_ASSERT(withholds(C, PROBLEM_MODULE_OUTDATED, "all nodes are upgraded"));
    report_of(B)->release = release_this;
    (void)text_copy(report_of(B)->release.version, VERSION_SIZE, "0.0.1");
    CU_ASSERT(withholds(C, PROBLEM_MODULE_OUTDATED, "all nodes are upgraded"));
    (void)world_hear(&world, B, 30000000);
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_MODULE_OUTDATED), RESTART_ALL);
}

static void a_silent_node_gets_no_offer(void)
{
    world_make(&world);
    (void)world_hear(&world, C, 30000000);
    world_link(&world);
    CU_ASSERT_STRING_EQUAL(obstacle_of(CLEANUP_C, PROBLEM_OLD_DATA_KEPT), "the node answers");
    CU_ASSERT_STRING_EQUAL(obstacle_of(RESTART_ALL, PROBLEM_MODULE_OUTDATED), "the node answers");
    CU_ASSERT_PTR_NULL(obstacle_of("rmctl switchover node2", PROBLEM_NONE));
}

static void a_broken_stream_needs_a_stopped_process(void)
{
    struct report *report = strand(PROBLEM_STANDBY_RECONNECTING, PG_STANDBY);

    CU_ASSERT(withholds(C, PROBLEM_STANDBY_RECONNECTING, "It is not known"));
    CU_ASSERT_PTR_NOT_NULL(obstacle_of(RESTART_C, PROBLEM_STANDBY_UNSEEN));
    problems_add(&report->problems, PROBLEM_RECEIVER_FAILS, "no pg_hba.conf entry");
    CU_ASSERT(withholds(C, PROBLEM_STANDBY_RECONNECTING, "the error above"));
    report->problems.count = 0;
    report->service.shut_out = true;
    CU_ASSERT(withholds(C, PROBLEM_STANDBY_SHUT_OUT, "firewalls"));
    report->service.shut_out = false;
    problems_add(&report->problems, PROBLEM_STANDBY_PROCESS_STOPPED, "stopped");
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_STANDBY_RECONNECTING), RESTART_C);
}

/* Neither a restart nor a rebuild of C would bring its stream back after any of these. */
static void a_fault_elsewhere_withholds_the_command(void)
{
    static struct problems refusal;

    for (int fault = 0; fault <= 6; fault++) {
        world_make(&world);
        report_of(C)->service.shut_out = fault == 1;
        report_of(A)->service.hindered = fault == 2 ? HINDERED(DISK) : 0;
        report_of(A)->trouble = fault == 3 ? TROUBLE_HUNG : TROUBLE_NONE;
        report_of(A)->reach = (struct reach){ 1, { { .node_id = C, .link = fault == 4 ? LINK_LOSSY : LINK_SOUND } } };
        if (fault == 5)
            problems_add(&report_of(C)->problems, PROBLEM_RECONNECT_WOULD_FAIL, "password authentication failed");
        refusal.count = 0;
        problems_add(&refusal, PROBLEM_COULD_NOT_FOLLOW, "no pg_hba.conf entry");
        problems_add_about(&report_of(C)->problems, &refusal, fault == 6 ? A : B);
        world_link(&world);
        CU_ASSERT_EQUAL(obstacle_of(RESTART_C, PROBLEM_RESTART_PENDING) != NULL, fault != 0);
        CU_ASSERT_EQUAL(obstacle_of(REINIT_C, PROBLEM_STANDBY_WAL_GONE) != NULL, fault != 0);
    }
}

static void a_switchover_needs_a_better_standby(void)
{
    world_make(&world);
    report_of(A)->service.hindered = report_of(B)->service.hindered = HINDERED(CERTIFICATE);
    world_link(&world);
    CU_ASSERT_PTR_NOT_NULL(obstacle_of("rmctl switchover --to=node2", PROBLEM_PRIMARY_KEEPS_FAULT));
    CU_ASSERT_PTR_NULL(obstacle_of("rmctl switchover --to=node3", PROBLEM_PRIMARY_KEEPS_FAULT));
}

static void a_command_of_the_cluster_passes_its_checks(void)
{
    world_make(&world);
    world.manager.cluster.policy.durability = DURABILITY_QUORUM;
    CU_ASSERT_PTR_NULL(obstacle_of("rmctl config set durability async", PROBLEM_COMMITS_WAIT));
    CU_ASSERT_PTR_NOT_NULL(obstacle_of("rmctl config set durability quorum", PROBLEM_COMMITS_WAIT));
    CU_ASSERT_PTR_NULL(obstacle_of("rmctl member remove node3", PROBLEM_WITNESS_MISBEHAVES));
    CU_ASSERT_PTR_NOT_NULL(obstacle_of("rmctl member remove node1", PROBLEM_WITNESS_MISBEHAVES));
    CU_ASSERT_PTR_NULL(obstacle_of("rmctl role password", PROBLEM_PASSWORD_REFUSED));
    (void)world_hear(&world, B, 30000000);
    CU_ASSERT_PTR_NOT_NULL(obstacle_of("rmctl role password", PROBLEM_PASSWORD_REFUSED));
}

static void a_mentioned_command_gets_its_host(void)
{
    hear_problem(A, PROBLEM_COMMITS_WAIT, "bring it back, or run \"rmctl config set durability async\". Then wait");
    (void)command_for(A, PROBLEM_COMMITS_WAIT);
    CU_ASSERT_PTR_NOT_NULL(strstr(shown, "async\". Then wait"));
    /* The Raft leader does not hear this node. */
    report_of(B)->contact = (struct contact_report){ .count = 1, .rows = { { .node_id = W, .silent = true } } };
    (void)command_for(A, PROBLEM_COMMITS_WAIT);
    CU_ASSERT_PTR_NOT_NULL(strstr(shown, "async\" on node1. Then wait"));
    report_of(B)->contact.count = 0;
    world.manager.cluster.members[3].keys.untrusted = true;
    (void)command_for(A, PROBLEM_COMMITS_WAIT);
    CU_ASSERT_PTR_NOT_NULL(strstr(shown, "async\" on node1. Then wait"));
    report_of(A)->contact.held_up = true;
    CU_ASSERT(withholds(A, PROBLEM_COMMITS_WAIT, "waits for a disk. Then wait"));
}

/* A 0.6.0 member would offer a reported command without a check, so today's members must only mention it. */
static void a_member_reports_the_released_sentence(void)
{
    static struct problems problems;
    struct manager *manager = world_be(&world, C);

    manager->node.pg.room = (struct standby_room){ .known = true, .slots = 1, .walsenders = 9 };
    manager_list_problems(manager, &problems);
    const struct problem *problem = problems_named(&problems, PROBLEM_TOO_FEW_SENDERS);
    CU_ASSERT_PTR_NOT_NULL_FATAL(problem);
    CU_ASSERT_EQUAL(problem->command_at, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(problem->text, "raise max_replication_slots by 1, and run \"rmctl restart NODE\""));
}

static enum problem_name name_for(enum why why)
{
    world.manager.node_plan.why = why;
    return no_stream_find(&world.manager.node, &world.manager.cluster, &world.manager.node_plan, WORLD_NOW_US);
}

static void only_a_lasting_error_needs_an_operator(void)
{
    struct node_view *node = &world_be(&world, C)->node;

    node->failed_kind = ACT_REWIND;
    node->failed_code = -(int)ERR_REJOIN;
    node->failed_count = 1;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_REJOINING);
    node->failed_count = 9;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_NOT_REWOUND);
    node->failed_code = -(int)ERR_DB_CONN;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_BLOCKED);
    node->acting = ACT_REWIND;
    node->acting_since_us = WORLD_NOW_US - 60000000;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_REWIND), PROBLEM_STANDBY_REJOINING);
}

static void a_failed_rebuild_is_not_repeated(void)
{
    struct manager *manager = world_be(&world, C);
    struct reinit *order = &manager->cluster.members[2].reinit;

    *order = (struct reinit){ .at = manager->cluster.version, .step = REINIT_FAILED, .failure = REINIT_CANCELED };
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_STANDBY_DAMAGED);
    (void)text_copy(order->failure, sizeof order->failure, "an error");
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_STANDBY_DAMAGED); /* an earlier daemon has refused it */
    manager->node.pg.conf.cloned_for = order->at;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_REBUILD_FAILED);
    manager->node.pg.conf.cloned_for = 0;
    manager->node.order.at = order->at;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_REBUILD_FAILED);

    struct pg_status seen = manager->node.pg;
    seen.receiver_streaming = true;
    node_observe_status(&manager->node, &manager->cluster, &seen, WORLD_NOW_US);
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_STANDBY_DAMAGED);
    manager->node.repair.tried = ACT_CLONE;
    CU_ASSERT_EQUAL(name_for(WHY_STANDBY_BROKEN), PROBLEM_REBUILD_FAILED);
}

static bool offers_restore(void)
{
    world_link(&world);
    overview_make(&world.facts, &overview);
    for (const char *text = NULL; (text = notes_next(&overview.operation.why, text));)
        if (strcmp(notes_advice(text).command, "rmctl restore --to latest") == 0)
            return true;
    return false;
}

static void a_restore_needs_lost_data(void)
{
    struct cluster *cluster = &world.manager.cluster;

    world_make(&world);
    agreed_do_fence(cluster);
    for (int32_t node_id = A; node_id <= C; node_id++)
        world_hear(&world, node_id, 0)->pg_state = PG_ABSENT;
    CU_ASSERT(offers_restore());
    problems_add(&world.manager.peers[0].report.problems, PROBLEM_VOLUME_MISSING, "not mounted");
    CU_ASSERT(!offers_restore());
    world.manager.peers[0].report.problems.count = 0;
    cluster->change = (struct change){
        .phase = PHASE_CANCELED, .wish.kind = CHANGE_RESTORE, .maker = A, .since_us = cluster->operation.since_us
    };
    CU_ASSERT(offers_restore());
    (void)text_copy(cluster->members[0].part.failure, TEXT_SIZE, "no backup");
    CU_ASSERT(!offers_restore());
}

static void the_offered_timeout_ends_its_note(void)
{
    static const uint32_t rows[][2] = { { 1900, 5 }, { 2300, 4 }, { 2400, 5 }, { 2900, 5 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct notes before = { 0 };
        struct notes after = { 0 };
        world_make(&world);
        world_hear(&world, C, 0)->silence.record.host_ms = rows[i][0];
        world_link(&world);
        world.manager.cluster.policy.failure_timeout_ms = 3000;
        silences_add_notes(&world.facts, &before);
        CU_ASSERT_PTR_NOT_NULL_FATAL(notes_next(&before, NULL));
        CU_ASSERT_STRING_EQUAL(notes_advice(notes_next(&before, NULL)).command,
                               label_of("rmctl config set failure_timeout %" PRIu32 "s", rows[i][1]).text);
        world.manager.cluster.policy.failure_timeout_ms = rows[i][1] * 1000;
        silences_add_notes(&world.facts, &after);
        CU_ASSERT_PTR_NULL(notes_next(&after, NULL));
    }
}

static void a_standby_with_the_locale_is_offered(void)
{
    hear_problem(A, PROBLEM_LOCALE_MISSING, "lacks the locale");
    problems_add(&report_of(B)->problems, PROBLEM_LOCALE_MISSING, "lacks the locale");
    CU_ASSERT_STRING_EQUAL(command_for(0, PROBLEM_LOCALE_ON_STANDBY), "rmctl switchover node3");
    problems_add(&report_of(C)->problems, PROBLEM_LOCALE_MISSING, "lacks the locale");
    (void)command_for(A, PROBLEM_LOCALE_MISSING);
    for (const char *text = notes_next(&overview.notes, NULL); text; text = notes_next(&overview.notes, text))
        CU_ASSERT(notes_head(text).name != PROBLEM_LOCALE_ON_STANDBY);
}

static void no_restart_is_offered_with_a_bypassed_error(void)
{
    hear_problem(C, PROBLEM_RESTART_PENDING, "needs a restart of PostgreSQL: shared_preload_libraries");
    report_of(C)->restart_need = RESTART_NEEDED;
    CU_ASSERT_STRING_EQUAL(command_for(C, PROBLEM_RESTART_PENDING), RESTART_C);
    problems_add(&report_of(C)->problems, PROBLEM_CONFIG_ERROR_BYPASSED, "could not access file");
    CU_ASSERT(withholds(C, PROBLEM_RESTART_PENDING, "Correct the error"));
}

static const struct unit_test tests[] = {
    { "a broken stream needs a stopped process", a_broken_stream_needs_a_stopped_process },
    { "a fault elsewhere withholds the command", a_fault_elsewhere_withholds_the_command },
    { "a switchover needs a better standby", a_switchover_needs_a_better_standby },
    { "a command of the cluster passes its checks", a_command_of_the_cluster_passes_its_checks },
    { "a mentioned command gets its host", a_mentioned_command_gets_its_host },
    { "no restart is offered with a bypassed error", no_restart_is_offered_with_a_bypassed_error },
    { "a standby with the locale is offered", a_standby_with_the_locale_is_offered },
    { "the offered timeout ends its note", the_offered_timeout_ends_its_note },
    { "the last good copy is not offered", the_last_good_copy_is_not_offered },
    { "a silent node gets no offer", a_silent_node_gets_no_offer },
    { "a rebuild needs evidence", a_rebuild_needs_evidence },
    { "a rebuild needs a sound primary", a_rebuild_needs_a_sound_primary },
    { "a restart needs a running server", a_restart_needs_a_running_server },
    { "a mention is offered only while it is possible", a_mention_is_offered_only_while_it_is_possible },
    { "other sentences stay as they are", other_sentences_stay_as_they_are },
    { "a restart is checked on the node that it names", a_restart_is_checked_on_the_node_that_it_names },
    { "a switchover is checked for its target", a_switchover_is_checked_for_its_target },
    { "a cleanup needs a working copy", a_cleanup_needs_a_working_copy },
    { "a primary with suspect files displaces no copy", a_primary_with_suspect_files_displaces_no_copy },
    { "a new module needs upgraded nodes", a_new_module_needs_upgraded_nodes },
    { "a member reports the released sentence", a_member_reports_the_released_sentence },
    { "only a lasting error needs an operator", only_a_lasting_error_needs_an_operator },
    { "a failed rebuild is not repeated", a_failed_rebuild_is_not_repeated },
    { "a restore needs lost data", a_restore_needs_lost_data },
};
const struct unit_suite suite_offers = UNIT_SUITE("offers", tests);
