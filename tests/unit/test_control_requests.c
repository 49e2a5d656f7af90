/*
 * test_control_requests.c - requests that change the cluster: their proposals, their conditions, and their refusals.
 * The daemon is a leader whose proposals are applied at once, in a cluster of A (primary), B, C and the witness W,
 * itself.
 */
#include "control_leads.h"

static int open_member(void)
{
    open_leads();
    return dial();
}

static void pauses_once(void)
{
    int fd = open_member();

    /* Answered only when the primary's daemon says that it has applied the pause. */
    say(fd, "{\"command\":\"pause\"}\n");
    for (int i = 0; i < 10; i++)
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    served_turn();
    CU_ASSERT_EQUAL(served.manager.cluster.pause, PAUSE_ON);
    CU_ASSERT(served.manager.peers[0].report.applied < served.manager.cluster.version);
    served.manager.peers[0].report.applied = served.manager.cluster.version;
    expect(fd, "");
    say(fd, "{\"command\":\"pause\"}\n");
    json_t *line = hear(fd);
    CU_ASSERT(json_is_false(json_object_get(json_object_get(line, "result"), "changed")));
    json_decref(line);
    CU_ASSERT_EQUAL(proposed, 1);
    say(fd, "{\"command\":\"switchover\",\"ends_pause\":true}\n");
    expect(fd, "REFUSED");
    served.manager.peers[0].report.guard_armed = false; /* it stands by */
    say(fd, "{\"command\":\"switchover\",\"dry_run\":true,\"ends_pause\":true}\n");
    expect(fd, "");
    say(fd, "{\"command\":\"unpause\"}\n");
    for (int i = 0; i < 10; i++)
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    served_turn();
    CU_ASSERT_EQUAL(served.manager.cluster.pause, PAUSE_ENDING);
    served_turn();
    served_now_us += 2500000; /* no primary says that its guard is armed */
    expect(fd, "");
    CU_ASSERT_EQUAL(proposed, 2);
    close_leads(fd);
}

static void sets_what_is_allowed(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"config_set\",\"name\":\"failure_timeout\",\"value\":\"3s\"}\n");
    json_t *line = hear(fd);
    const json_t *result = json_object_get(line, "result");
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(result, "value")), "3s");
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(result, "old")), "2s");
    json_decref(line);
    CU_ASSERT_EQUAL(served.manager.cluster.policy.failure_timeout_ms, 3000);
    say(fd, "{\"command\":\"config_set\",\"name\":\"failure_timeout\",\"value\":\"3000ms\"}\n");
    expect(fd, "");
    CU_ASSERT_EQUAL(proposed, 1);
    say(fd, "{\"command\":\"config_set\",\"name\":\"failure_timeout\",\"value\":\"1h\"}\n");
    expect(fd, "CONFIG");
    say(fd, "{\"command\":\"config_set\",\"name\":\"priority\",\"value\":\"1\"}\n");
    expect(fd, "REFUSED");
    say(fd, "{\"command\":\"config_set\",\"name\":\"no_such\",\"value\":\"1\"}\n");
    expect(fd, "NOT_FOUND");
    CU_ASSERT_EQUAL(proposed, 1);
    close_leads(fd);
}

/* The change counts for the whole cluster, and a daemon that starts with the old file does not take it back. */
static void sets_a_members_settings(void)
{
    static const struct {
        const char *node, *name, *value, *error;
    } changes[] = {
        { "node2", "priority", "7", "" },         { "2", "failover", "manual", "" },
        { "2", "priority", "-1", "CONFIG" },      { "2", "durability", "async", "REFUSED" },
        { "2", "conninfo", "host=a", "REFUSED" }, { "77", "priority", "1", "NOT_FOUND" },
        { "9", "priority", "1", "REFUSED" },
    };
    int fd = open_member();
    const struct member *b = cluster_member(&served.manager.cluster, B);
    char line[256];

    for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
        (void)snprintf(line, sizeof line,
                       "{\"command\":\"member_set\",\"node_name\":\"%s\",\"name\":\"%s\",\"value\":\"%s\"}\n",
                       changes[i].node, changes[i].name, changes[i].value);
        say(fd, line);
        expect(fd, changes[i].error);
    }
    CU_ASSERT(b->priority == 7 && b->manual && proposed == 2);
    close_leads(fd);
}

/* Each of these alone forbids a switchover to B, and nothing is proposed. */
static void checks_before_it_changes(void)
{
    static const char request[] = "{\"command\":\"switchover\",\"to\":\"node2\"}\n";
    int fd = open_member();
    struct report *a = &served.manager.peers[0].report;
    struct report *b = &served.manager.peers[1].report;

    say(fd, "{\"command\":\"switchover\",\"to\":\"2\",\"dry_run\":true}\n");
    expect(fd, "");
    for (int i = 0; i < 13; i++) {
        const struct report a_before = *a;
        const struct report b_before = *b;
        const struct cluster before = served.manager.cluster;
        const int64_t received_us = served.manager.peers[1].at_us;
        switch (i) {
        case 0:
            a->lease_valid = false;
            break;
        case 1:
            a->guard_armed = false;
            break;
        case 2:
            a->pg_answering = false;
            break;
        case 3:
            a->walsenders[0].streaming = false;
            break;
        case 4:
            b->receiver_streaming = false;
            break;
        case 5:
            b->timeline.no++;
            break;
        case 6:
            a->walsenders[0].flushed.at -= 0x4000000;
            break;
        case 7:
            b->directory.no++;
            break;
        case 8:
            served.manager.peers[1].at_us -= 10000000;
            break;
        case 9:
            served.manager.cluster.members[1].registered = false;
            break;
        case 10:
            served.manager.cluster.primary.phase = PRIMARY_ELECTED;
            break;
        case 11:
            b->start_no++;
            break;
        case 12: /* the old primary could not follow B */
            problems_add(&a->problems, PROBLEM_COULD_NOT_FOLLOW, "could not stream from node2");
            a->problems.list[0].node_id = B;
            break;
        default:
            break;
        }
        say(fd, request);
        expect(fd, "REFUSED");
        *a = a_before;
        *b = b_before;
        served.manager.cluster = before;
        served.manager.peers[1].at_us = received_us;
    }
    say(fd, "{\"command\":\"switchover\",\"to\":\"node9\"}\n");
    expect(fd, "REFUSED");
    say(fd, "{\"command\":\"switchover\",\"to\":\"node1\"}\n");
    expect(fd, "SWITCHOVER");
    say(fd, "{\"command\":\"switchover\",\"to\":\"node77\"}\n");
    expect(fd, "NOT_FOUND");
    CU_ASSERT_EQUAL(proposed, 0);
    close_leads(fd);
}

static void a_new_walsender_is_no_lag(void)
{
    int fd = open_member();

    served.manager.peers[0].report.walsenders[0].flushed.at = 0;
    say(fd, "{\"command\":\"switchover\",\"to\":\"2\",\"dry_run\":true}\n");
    expect(fd, "");
    close_leads(fd);
}

/* The table repmgr.events has the events that the agreed state has forgotten. */
static void says_that_older_events_are_missing(void)
{
    static const struct {
        uint64_t records;
        int limit;
        bool older;
    } cases[] = { { RECORDS_MAX, 0, false },
                  { RECORDS_MAX + 1, 0, true },
                  { RECORDS_MAX + 1, RECORDS_MAX, true },
                  { RECORDS_MAX + 1, 20, false } };
    char request[64];
    int fd = open_member();

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        served.manager.cluster.record_count = cases[i].records;
        (void)snprintf(request, sizeof request, "{\"command\":\"cluster_event\",\"limit\":%d}\n", cases[i].limit);
        say(fd, request);
        json_t *line = hear(fd);
        CU_ASSERT_EQUAL(json_is_true(json_object_get(json_object_get(line, "result"), "older")), cases[i].older);
        json_decref(line);
    }
    close_leads(fd);
}

static void lists_events_of_known_nodes(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"cluster_event\",\"node_id\":2}\n");
    expect(fd, "");
    say(fd, "{\"command\":\"cluster_event\",\"node_id\":77}\n");
    expect(fd, "NOT_FOUND");
    say(fd, "{\"command\":\"cluster_event\",\"node_name\":\"node77\"}\n");
    expect(fd, "NOT_FOUND");
    close_leads(fd);
}

static void run_socket(void)
{
    for (int i = 0; i < 10; i++)
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
    hear_all();
    served_turn();
}

/* Proposes, sees the old primary stop, and elects this node as the leader would. */
static void switch_to(int32_t winner)
{
    struct cluster *cluster = &served.manager.cluster;

    run_socket();
    CU_ASSERT_EQUAL_FATAL(proposed, 1);
    CU_ASSERT_EQUAL_FATAL(last_proposed, COMMAND_SWITCHOVER);
    CU_ASSERT_EQUAL(cluster->operation.timeout_ms, 50000); /* some is kept for the way back */
    run_socket();
    served.manager.peers[0].report.pg_state = PG_STOPPED;
    run_socket();
    struct requirement requirement;
    const struct directory_id others[] = { agreed_directory(winner == A ? B : A) };
    elect_requirement(cluster, agreed_directory(winner), others, 1, &requirement);
    ACCEPTED(cluster, agreed_elect_over(cluster, winner, requirement));
    run_socket();
    ACCEPTED(cluster, agreed_promoted(cluster));
    run_socket();
}

static void follows_a_switchover_to_its_end(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"switchover\"}\n"); /* the best: B */
    switch_to(B);
    struct report *a = &served.manager.peers[0].report;
    *a = world_report(&served.manager.cluster, A);
    served.manager.outage = (struct outage){ .token = { 2 }, .step_us = { 250000, [OUTAGE_CONFIRM] = 70000 } };
    run_socket();
    json_t *line = hear_answer(fd);
    const json_t *result = json_object_get(line, "result");
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(json_object_get(result, "to"), "node_id")), B);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(result, "token")), 2);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(result, "timeline")), AGREED_TIMELINE + 1);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(result, "outage_ms")), 250);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(result, "no_commits_ms")), 320);
    json_decref(line);
    CU_ASSERT_EQUAL(proposed, 1);
    close_leads(fd);
}

/* Without a target, the standby is chosen that an election would choose: not B, which is never elected by itself. */
static void chooses_as_an_election_would(void)
{
    int fd = open_member();

    served.manager.cluster.members[1].manual = true;
    say(fd, "{\"command\":\"switchover\",\"dry_run\":true}\n");
    json_t *line = hear_answer(fd);
    const json_t *to = json_object_get(json_object_get(line, "result"), "to");
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(to, "node_id")), C);
    json_decref(line);
    close_leads(fd);
}

/* Asks for a dry run to this location. expected: "to" of the answer, or 0. */
static json_t *ask_location(int fd, const char *location, int32_t expected)
{
    char request[128];

    (void)snprintf(request, sizeof request, "{\"command\":\"switchover\",\"to_location\":\"%s\",\"dry_run\":true}\n",
                   location);
    say(fd, request);
    json_t *line = hear_answer(fd);
    const json_t *to = json_object_get(json_object_get(line, "result"), "to");
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(to, "node_id")), expected);
    return line;
}

/* B would be elected. C and the witness are at another site, and the primary A at a third one. */
static void chooses_the_best_standby_of_a_location(void)
{
    int fd = open_member();
    struct member *members = served.manager.cluster.members;

    (void)text_copy(members[2].location, NAME_SIZE, "north");
    (void)text_copy(members[3].location, NAME_SIZE, "north");
    json_decref(ask_location(fd, "north", C));
    (void)text_copy(members[0].location, NAME_SIZE, "west");
    json_t *line = ask_location(fd, "west", 0); /* the primary is there already */
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(line, "code")), "REFUSED");
    json_decref(line);
    (void)text_copy(members[1].location, NAME_SIZE, "east");
    json_decref(ask_location(fd, "east", B));
    line = ask_location(fd, "south", 0);
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(line, "code")), "NOT_FOUND");
    json_decref(line);
    members[2].priority = 0;
    say(fd, "{\"command\":\"switchover\",\"to_location\":\"north\",\"dry_run\":true}\n");
    line = hear(fd);
    CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "progress")), "node3"));
    json_decref(line);
    line = hear(fd);
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(line, "code")), "REFUSED");
    CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "error")), "'north'"));
    json_decref(line);
    close_leads(fd);
}

static void says_how_a_switchover_failed(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"switchover\",\"to\":\"node2\"}\n");
    switch_to(A); /* back to the old primary */
    expect(fd, "SWITCHOVER");
    close_leads(fd);

    fd = open_member();
    say(fd, "{\"command\":\"switchover\",\"to\":\"node2\"}\n");
    switch_to(B);
    served_now_us += 61000000; /* the old primary never comes back */
    expect(fd, "INCOMPLETE");
    close_leads(fd);

    fd = open_member();
    say(fd, "{\"command\":\"switchover\",\"to\":\"node2\"}\n");
    run_socket();
    run_socket();
    agreed_do_fence(&served.manager.cluster);
    run_socket();
    struct requirement requirement;
    struct cluster *cluster = &served.manager.cluster;
    elect_requirement(cluster, agreed_directory(C), NULL, 0, &requirement);
    ACCEPTED(cluster, agreed_elect(cluster, C, requirement));
    ACCEPTED(cluster, agreed_promoted(cluster));
    expect(fd, "SWITCHOVER");
    close_leads(fd);
}

/* The token stays the same, so the second order must not take the records of the first one for its own. */
static void says_why_the_old_primary_refuses(void)
{
    int fd = open_member();

    for (uint32_t i = 1; i <= 2; i++) {
        say(fd, "{\"command\":\"switchover\",\"to\":\"node2\"}\n");
        run_socket();
        run_socket();
        CU_ASSERT_EQUAL(proposed, i);
        ACCEPTED(&served.manager.cluster, agreed_call_off(&served.manager.cluster));
        json_t *line = hear_answer(fd);
        CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(line, "code")), "REFUSED");
        CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "error")), "refused: test"));
        json_decref(line);
    }
    close_leads(fd);
}

/* Two operators order a switchover at once, to B and to C. Both pass the checks, and the log has C's first. */
static void says_that_another_switchover_won(void)
{
    for (int ended = 0; ended < 2; ended++) {
        int fd = open_member();
        struct cluster *cluster = &served.manager.cluster;
        proposals_wait = true;
        say(fd, "{\"command\":\"switchover\",\"to\":\"node2\"}\n");
        run_socket();
        CU_ASSERT_EQUAL(proposed, 1);
        ACCEPTED(cluster, agreed_switchover(cluster, C));
        if (ended) {
            struct requirement requirement;
            elect_requirement(cluster, agreed_directory(C), NULL, 0, &requirement);
            ACCEPTED(cluster, agreed_elect_over(cluster, C, requirement));
            ACCEPTED(cluster, agreed_promoted(cluster));
        }
        run_socket();
        json_t *line = hear_answer(fd);
        CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(line, "code")), "REFUSED");
        CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "error")), "to node \"node3\""));
        json_decref(line);
        close_leads(fd);
    }
}

/* Its server does not stream while it has WAL that it may not apply yet. */
static void registers_a_delayed_standby(void)
{
    int fd = open_member();
    struct manager *manager = &served.manager;
    const struct member *self = cluster_member(&manager->cluster, B);

    served.settings.node_kind = NODE_DATA;
    manager->node.raft_id = self->raft_id;
    manager->node.node_id = B;
    manager->node.pg.state = PG_STANDBY;
    manager->report = (struct report){
        .node_id = B, .pg_state = PG_STANDBY, .upstream = A, .following = true, .acting = ACT_RECEIVE
    };
    say(fd, "{\"command\":\"standby_register\",\"force\":true,\"dry_run\":true}\n");
    expect(fd, "");
    (void)close(fd);

    fd = dial(); /* its receiver runs for a moment, and the primary sends nothing */
    manager->report.upstream = C;
    manager->node.pg.history_gone = manager->node.pg.log_names_wal = true;
    say(fd, "{\"command\":\"standby_register\",\"force\":true,\"dry_run\":true}\n");
    expect(fd, "REFUSED");
    close_leads(fd);
}

/* A witness whose disk is full: the others keep the log, and it needs no vote. */
static void a_registration_is_on_disk(void)
{
    int fd = open_member();

    served.unwritten = true;
    say(fd, "{\"command\":\"witness_register\",\"force\":true,\"timeout_ms\":1000}\n");
    run_socket();
    served_now_us += 1500000;
    json_t *line = hear(fd);
    CU_ASSERT(json_is_false(json_object_get(line, "ok")));
    CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "error")), "the Raft log to be written"));
    json_decref(line);
    served.unwritten = false;
    say(fd, "{\"command\":\"witness_register\",\"force\":true}\n");
    expect(fd, "");
    close_leads(fd);
}

/* "primary unregister" is for a former primary that is lost, as in repmgr. */
static void primary_unregister_spares_a_standby(void)
{
    int fd = open_member();

    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"2\",\"kind\":\"primary\",\"dry_run\":true}\n");
    expect(fd, "REFUSED");
    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"2\",\"kind\":\"data\",\"dry_run\":true}\n");
    expect(fd, "");
    served.manager.peers[1].at_us -= 10000000;
    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"2\",\"kind\":\"primary\",\"dry_run\":true}\n");
    expect(fd, "");
    close_leads(fd);
}

/* repmgr deletes only a row: its users do not expect that readers lose their server. */
static void readers_are_spared_without_force(void)
{
    static const char spare[] =
        "{\"command\":\"member_remove\",\"node_name\":\"2\",\"kind\":\"data\",\"spare_readers\":true}\n";
    int fd = open_member();

    say(fd, spare);
    json_t *line = hear(fd);
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(line, "code")), "REFUSED");
    CU_ASSERT_PTR_NOT_NULL(strstr(json_string_value(json_object_get(line, "hint")), "--force"));
    json_decref(line);
    CU_ASSERT_EQUAL(proposed, 0);
    served.manager.peers[1].report.pg_state = PG_STOPPED;
    say(fd, spare);
    run_socket();
    CU_ASSERT_EQUAL(last_proposed, COMMAND_REMOVE);
    close_leads(fd);
}

/* "standby unregister --node-id=2" must not remove a node 1 that has the name "2". */
static void a_number_is_no_name(void)
{
    int fd = open_member();

    (void)text_copy(served.manager.cluster.members[0].name, NAME_SIZE, "2");
    say(fd, "{\"command\":\"member_remove\",\"node_name\":\"2\",\"number\":2,\"dry_run\":true}\n");
    json_t *line = hear(fd);
    CU_ASSERT_EQUAL(json_integer_value(json_object_get(json_object_get(line, "result"), "node_id")), 2);
    json_decref(line);
    close_leads(fd);
}

static void proposals_are_repeated_and_bounded(void)
{
    int fd = open_member();

    served.manager.lead.raft.leader = false;
    served.manager.lead.raft.leader_id = 0;
    say(fd, "{\"command\":\"pause\"}\n");
    run_socket();
    served_now_us += 9000000;
    run_socket();
    json_t *line = hear(fd); /* it has just reported */
    CU_ASSERT_PTR_NOT_NULL(json_object_get(line, "progress"));
    json_decref(line);
    served_now_us += 2000000;
    expect(fd, "NOT_LEADER");
    CU_ASSERT_EQUAL(proposed, 0);
    close_leads(fd);
}

static void a_dry_pause_needs_a_leader(void)
{
    int fd = open_member();

    served.manager.lead.leaderless_since_us = 0;
    say(fd, "{\"command\":\"pause\",\"dry_run\":true}\n");
    expect(fd, "");
    served.manager.lead.leaderless_since_us = served_now_us;
    say(fd, "{\"command\":\"pause\",\"dry_run\":true}\n");
    run_socket();
    served_now_us += 11000000;
    expect(fd, "TIMEOUT");
    CU_ASSERT(proposed == 0 && served.manager.cluster.pause == PAUSE_OFF);
    close_leads(fd);
}

static uint32_t turns_without_leader;

static void elect_later(void)
{
    if (turns_without_leader > 0 && --turns_without_leader == 0)
        served.manager.lead.raft.leader_id = served.manager.node.raft_id;
    leads_assess();
}

static void a_switchover_waits_for_a_new_leader(void)
{
    int fd = open_member();

    served.manager.lead.raft.leader_id = 0;
    served.manager.lead.leaderless_since_us = served_now_us;
    served.before_turn = elect_later;
    turns_without_leader = 20;
    say(fd, "{\"command\":\"switchover\",\"to\":\"2\",\"dry_run\":true}\n");
    expect(fd, "");
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "pause and unpause propose once, and wait for the state", pauses_once },
    { "a dry run of pause changes nothing, and fails without a Raft leader", a_dry_pause_needs_a_leader },
    { "settings are proposed when they are allowed and new", sets_what_is_allowed },
    { "settings of a member change for the whole cluster", sets_a_members_settings },
    { "each condition of a switchover is asked for before anything is changed", checks_before_it_changes },
    { "a WAL sender without a position does not prevent a switchover", a_new_walsender_is_no_lag },
    { "a switchover waits while the Raft leader changes", a_switchover_waits_for_a_new_leader },
    { "a switchover is followed to its end, and its outage measured", follows_a_switchover_to_its_end },
    { "a switchover without a target goes to the node that an election would choose", chooses_as_an_election_would },
    { "a switchover to a location goes to the best standby there", chooses_the_best_standby_of_a_location },
    { "a switchover that failed says how", says_how_a_switchover_failed },
    { "events of a node that the cluster does not know are not found", lists_events_of_known_nodes },
    { "a switchover that the old primary refuses says why", says_why_the_old_primary_refuses },
    { "a switchover that came second names the one that came first", says_that_another_switchover_won },
    { "a delayed standby is registered while raftmgrd receives for it", registers_a_delayed_standby },
    { "a registration succeeds only when the Raft log is on disk", a_registration_is_on_disk },
    { "primary unregister spares a running standby", primary_unregister_spares_a_standby },
    { "standby unregister spares readers without --force", readers_are_spared_without_force },
    { "older events than those of the answer are mentioned", says_that_older_events_are_missing },
    { "the number of a node to remove is not taken for a name", a_number_is_no_name },
    { "without a leader a request ends at its deadline and says so", proposals_are_repeated_and_bounded },
};
const struct unit_suite suite_control_requests = UNIT_SUITE("control_requests", tests);
