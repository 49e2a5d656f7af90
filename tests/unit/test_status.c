/*
 * test_status.c - the status object. People and programs use it when a cluster is in trouble. So each part is compared
 * with reports that are set by hand, and its shape with the golden files of rmctl's tests.
 */
#include "view/status_json.h"

#include <stdlib.h>

#include "status_world.h"

static struct world world;

static const json_t *at(const json_t *object, const char *name)
{
    return json_object_get(object, name);
}

static int64_t number(const json_t *object, const char *name)
{
    CU_ASSERT(json_is_integer(at(object, name)));
    return json_integer_value(at(object, name));
}

static const char *text(const json_t *object, const char *name)
{
    const char *value = json_string_value(at(object, name));

    return value ? value : "(none)";
}

static bool is_true(const json_t *object, const char *name)
{
    CU_ASSERT(json_is_boolean(at(object, name)));
    return json_is_true(at(object, name));
}

static const json_t *of_node(const json_t *list, int32_t node_id)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_integer_value(at(json_array_get(list, i), "node_id")) == node_id)
            return json_array_get(list, i);
    return NULL;
}

/* Every member of the golden object is there, as a value of the same kind where both have one. */
static void same_shape(const json_t *golden, const json_t *made, const char *where)
{
    const char *name;
    json_t *wanted;

    json_object_foreach ((json_t *)golden, name, wanted) {
        const json_t *found = at(made, name);
        bool flags = json_is_boolean(wanted) && json_is_boolean(found);
        bool same = found &&
                    (json_is_null(wanted) || json_is_null(found) || flags || json_typeof(wanted) == json_typeof(found));
        CU_ASSERT(same);
        if (!same)
            printf("\n    %s.%s is missing or of another kind", where, name);
        if (json_is_object(wanted) && json_is_object(found))
            same_shape(wanted, found, name);
        if (json_is_array(wanted) && json_is_object(json_array_get(wanted, 0)) &&
            json_is_object(json_array_get(found, 0)))
            same_shape(json_array_get(wanted, 0), json_array_get(found, 0), name);
    }
}

/* raftmgrd cannot log in. The sessions of clients go on. */
static void a_primary_that_refuses_logins_is_writable(void)
{
    world_make(&world);
    struct report *primary = world_hear(&world, A, 0);
    primary->pg_answering = false;
    json_t *status = status_json(&world.facts);
    CU_ASSERT(is_true(status, "writable"));
    json_decref(status);
    primary->trouble = TROUBLE_HUNG;
    status = status_json(&world.facts);
    CU_ASSERT_FALSE(is_true(status, "writable"));
    json_decref(status);
}

static void has_the_documented_shape(void)
{
    static const char *const names[] = { "healthy", "fenced", "waiting", "unfounded" };
    char path[128];

    world_make(&world);
    json_t *healthy = status_json(&world.facts);
    agreed_do_fence(&world.manager.cluster);
    world_link(&world);
    json_t *fenced = status_json(&world.facts);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        (void)snprintf(path, sizeof path, "tests/golden/status/%s.json", names[i]);
        json_t *golden = json_load_file(path, 0, NULL);
        CU_ASSERT_PTR_NOT_NULL_FATAL(golden);
        same_shape(golden, i == 0 ? healthy : fenced, names[i]);
        json_decref(golden);
    }
    json_decref(healthy);
    json_decref(fenced);
}

static void tells_of_a_healthy_cluster(void)
{
    world_make(&world);
    json_t *status = status_json(&world.facts);
    const json_t *primary = at(status, "primary");
    const json_t *lease = at(status, "lease");
    const json_t *b = of_node(at(status, "members"), B);
    const json_t *w = of_node(at(status, "members"), W);

    CU_ASSERT_STRING_EQUAL(text(status, "at"), "2026-01-31 12:34:56.789+00");
    CU_ASSERT_STRING_EQUAL(text(status, "state"), "member");
    CU_ASSERT(json_is_null(at(status, "waiting_for")));
    CU_ASSERT(is_true(status, "writable"));
    CU_ASSERT(!is_true(status, "paused"));
    CU_ASSERT_EQUAL(json_array_size(at(status, "problems")), 0);
    CU_ASSERT_STRING_EQUAL(text(at(status, "cluster"), "id"), "000000000000004d");
    CU_ASSERT_EQUAL(number(at(status, "raft"), "leader"), B);
    CU_ASSERT_EQUAL(json_array_size(at(at(status, "raft"), "voters")), 4);
    CU_ASSERT_EQUAL(number(primary, "node_id"), A);
    CU_ASSERT_EQUAL(number(primary, "token"), 1);
    CU_ASSERT_EQUAL(number(primary, "timeline"), AGREED_TIMELINE);
    CU_ASSERT_STRING_EQUAL(text(primary, "phase"), "active");
    CU_ASSERT(is_true(lease, "valid"));
    CU_ASSERT_EQUAL(number(lease, "left_ms"), 3460); /* the reported time, less the report's age */
    CU_ASSERT(json_is_null(at(status, "guard")));    /* of a witness */
    CU_ASSERT_EQUAL(json_array_size(at(status, "members")), 4);
    CU_ASSERT_STRING_EQUAL(text(b, "role"), "standby");
    CU_ASSERT_STRING_EQUAL(text(b, "state"), "running");
    CU_ASSERT_STRING_EQUAL(text(b, "pg"), "standby");
    CU_ASSERT_STRING_EQUAL(text(b, "lsn"), "0/5000148");
    CU_ASSERT_STRING_EQUAL(text(b, "attached"), "streaming");
    CU_ASSERT_STRING_EQUAL(text(b, "slot"), "repmgr_slot_2");
    CU_ASSERT_EQUAL(number(b, "lag_bytes"), 0);
    CU_ASSERT_EQUAL(number(b, "age_ms"), 40);
    CU_ASSERT_EQUAL(number(b, "upstream"), A);
    CU_ASSERT(is_true(b, "synchronous") && is_true(b, "active") && is_true(b, "streaming"));
    CU_ASSERT_EQUAL(json_array_size(at(b, "problems")), 0);
    CU_ASSERT_EQUAL(number(w, "age_ms"), 0);
    CU_ASSERT_STRING_EQUAL(text(w, "role"), "witness");
    CU_ASSERT_STRING_EQUAL(text(w, "state"), "running");
    CU_ASSERT_PTR_NOT_NULL(strstr(text(w, "conninfo"), "host=10.0.0.1,10.0.0.2,10.0.0.3"));
    CU_ASSERT(json_is_null(at(w, "pg")) && json_is_null(at(w, "slot")));
    CU_ASSERT(json_is_null(at(status, "operation")));
    CU_ASSERT_EQUAL(number(of_node(at(status, "candidates"), A), "rank"), 0);
    CU_ASSERT_EQUAL(number(of_node(at(status, "candidates"), B), "rank"), 1);
    CU_ASSERT_EQUAL(number(of_node(at(status, "candidates"), C), "rank"), 2);
    CU_ASSERT(is_true(at(status, "survivable"), "one_more_failure"));
    const json_t *requirement = json_array_get(at(status, "requirements"), 0);
    CU_ASSERT_EQUAL(number(requirement, "k"), 1);
    CU_ASSERT_EQUAL(json_array_size(at(requirement, "members")), 2);
    CU_ASSERT(is_true(requirement, "in_effect"));
    CU_ASSERT(json_array_size(at(status, "history")) > 3);
    json_decref(status);
}

static void an_old_report_means_unreachable(void)
{
    world_make(&world);
    (void)world_hear(&world, A, 4200000);
    world_link(&world);
    json_t *status = status_json(&world.facts);
    const json_t *a = of_node(at(status, "members"), A);

    CU_ASSERT(json_is_null(json_object_get(status, "writable"))); /* the Raft leader may still hear it */
    CU_ASSERT(!is_true(at(status, "lease"), "valid"));            /* it was 3.5 s */
    CU_ASSERT(!is_true(a, "reachable"));
    CU_ASSERT_STRING_EQUAL(text(a, "state"), "unreachable");
    CU_ASSERT_STRING_EQUAL(text(a, "pg"), "unknown");
    CU_ASSERT_STRING_EQUAL(text(a, "lsn"), "0/5000148"); /* the last one known */
    CU_ASSERT_STRING_EQUAL(text(of_node(at(status, "named_problems"), A), "name"), "no_heartbeat");
    CU_ASSERT_STRING_EQUAL(text(of_node(at(status, "candidates"), A), "why"), "is unreachable"); /* no failover yet */
    json_decref(status);
}

/* B and C are silent. B's last report is that of a primary, as after a failover, and C's that of a standby. */
static void a_lost_primary_has_no_lag(void)
{
    world_make(&world);
    struct report *last = world_hear(&world, B, 4200000);
    last->pg_state = PG_PRIMARY;
    last->pg_was_primary = true;
    (void)world_hear(&world, C, 4200000);
    world_link(&world);
    json_t *status = status_json(&world.facts);
    const json_t *b = of_node(at(status, "members"), B);
    const json_t *c = of_node(at(status, "members"), C);

    CU_ASSERT(json_is_null(at(b, "lag_bytes")));
    CU_ASSERT(json_is_true(json_object_get(b, "former_primary")));
    CU_ASSERT_STRING_EQUAL(text(b, "role"), "standby"); /* programs know only three roles */
    CU_ASSERT(json_is_integer(at(c, "lag_bytes")) && !is_true(c, "former_primary"));
    json_decref(status);
}

/* C is silent, and B has fallen behind. */
static void lists_problems_with_their_member(void)
{
    world_make(&world);
    memset(&world.manager.peers[2], 0, sizeof world.manager.peers[2]);
    struct report *b = world_hear(&world, B, 0);
    b->receiver_streaming = false;
    b->end = (struct lsn){ 0x4000000 };
    (void)text_copy(b->waiting, sizeof b->waiting, "its WAL diverged");
    b->no_stream = PROBLEM_STANDBY_DIVERGED;
    struct report *a = world_hear(&world, A, 0);
    a->walsender_count = 0;
    problems_add(&a->problems, PROBLEM_RESTART_PENDING, "needs a restart");
    world_link(&world);
    json_t *status = status_json(&world.facts);
    const json_t *members = at(status, "members");

    CU_ASSERT_EQUAL(number(of_node(members, B), "lag_bytes"), 0x1000148);
    CU_ASSERT(json_is_null(at(of_node(members, B), "attached")));
    CU_ASSERT(!is_true(of_node(members, B), "streaming"));
    CU_ASSERT_STRING_EQUAL(
        json_string_value(json_array_get(at(of_node(members, B), "problems"), 0)),
        "does not stream from the primary: its WAL diverged. To rebuild it, run: rmctl node reinit node2");
    CU_ASSERT(json_is_null(at(of_node(members, C), "age_ms")));
    CU_ASSERT_STRING_EQUAL(json_string_value(json_array_get(at(of_node(members, C), "problems"), 0)),
                           "no heartbeat from its raftmgrd since the local raftmgrd started. Check its host, its "
                           "raftmgrd and the network");
    CU_ASSERT_STRING_EQUAL(json_string_value(json_array_get(at(of_node(members, A), "problems"), 0)),
                           "needs a restart");
    CU_ASSERT_EQUAL(number(of_node(at(status, "candidates"), B), "rank"), 0);
    CU_ASSERT_STRING_EQUAL(text(of_node(at(status, "candidates"), C), "why"), "is unreachable");
    json_decref(status);
}

/* A fence: the missing reports, the reporting members and the next primary, as seen by a member that does not lead. */
static void tells_what_a_failover_waits_for(void)
{
    struct report *report;

    world_make(&world);
    world.manager.voter.granted_at_us = WORLD_NOW_US - 3700000;
    world.manager.voter.granted_until_us = WORLD_NOW_US + 1300000;
    agreed_do_fence(&world.manager.cluster);
    (void)world_hear(&world, A, 5000000);
    report = world_hear(&world, B, 0);
    report->following = report->receiver_streaming = false;
    report->fence = (struct fence_report){ .token = world.manager.cluster.token,
                                           .data = true,
                                           .directory = report->directory,
                                           .timeline = report->timeline,
                                           .end = report->end };
    report = world_hear(&world, C, 0);
    report->following = report->receiver_streaming = false;
    (void)text_copy(report->waiting, sizeof report->waiting, RUN_REINIT);
    world_link(&world);
    json_t *status = status_json(&world.facts);
    const json_t *operation = at(status, "operation");
    char *why = json_dumps(at(operation, "why"), 0);

    CU_ASSERT(!is_true(status, "writable"));
    CU_ASSERT_STRING_EQUAL(text(at(status, "primary"), "phase"), "fenced");
    CU_ASSERT_STRING_EQUAL(text(operation, "kind"), "failover");
    CU_ASSERT_STRING_EQUAL(text(operation, "phase"), "fenced");
    CU_ASSERT_EQUAL(number(operation, "from"), A);
    CU_ASSERT(!is_true(operation, "needs_operator"));
    CU_ASSERT_EQUAL(number(operation, "node_id"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(operation, "waiting_for"), "(1.3 s left)"));
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "node2 has reported 0/5000148 on timeline 3"));
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "node1 has not answered for 5.0 s"));
    CU_ASSERT(!strstr(why, "rmctl node reinit") && strstr(why, "when another node runs as the primary"));
    CU_ASSERT_STRING_EQUAL(text(of_node(at(status, "members"), B), "state"), "fenced");
    CU_ASSERT_EQUAL(number(of_node(at(status, "candidates"), C), "rank"), 0);
    free(why);
    json_decref(status);
}

/* C says that it receives WAL, and has confirmed none to the primary for a minute. */
static void names_a_standby_that_hangs(void)
{
    world_make(&world);
    world.manager.leader_plan.members.members[2].unseen_us = 60000000;
    problems_add(&world.manager.peers[2].report.problems, PROBLEM_STANDBY_PROCESS_STOPPED, "a process is stopped");
    json_t *status = status_json(&world.facts);
    const json_t *members = at(status, "members");
    const char *problem = json_string_value(json_array_get(at(of_node(members, C), "problems"), 1));

    CU_ASSERT(problem && strstr(problem, ": rmctl restart node3"));
    CU_ASSERT_EQUAL(json_array_size(at(of_node(members, B), "problems")), 0);
    json_decref(status);
}

/* A missing member may be gone for good. The status names the commands for this case (G6). */
static void names_the_commands_that_can_end_it(void)
{
    world_make(&world);
    agreed_do_fence(&world.manager.cluster);
    struct report *report = world_hear(&world, A, 0);
    report->pg_state = PG_STOPPED;
    report->fence = (struct fence_report){ .token = world.manager.cluster.token, .stopped = true };
    (void)world_hear(&world, C, 5000000);
    world_link(&world);
    json_t *status = status_json(&world.facts);
    char *why = json_dumps(at(at(status, "operation"), "why"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "rmctl failover accept-loss"));
    CU_ASSERT(!strstr(why, "host-off") && !strstr(why, "standby promote"));
    free(why);
    json_decref(status);

    /* All members report, and one has lost its data. */
    report = world_hear(&world, A, 0);
    report->pg_state = PG_ABSENT;
    report->fence = (struct fence_report){ .token = world.manager.cluster.token, .stopped = true };
    (void)world_hear(&world, B, 0);
    (void)world_hear(&world, C, 0);
    world_link(&world);
    status = status_json(&world.facts);
    why = json_dumps(at(at(status, "operation"), "why"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "rmctl failover accept-loss"));
    free(why);
    json_decref(status);

    world.manager.cluster.pause = PAUSE_ENDING;
    (void)world_hear(&world, A, 5000000);
    world_link(&world);
    status = status_json(&world.facts);
    why = json_dumps(at(at(status, "operation"), "why"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "rmctl failover host-off node1"));
    free(why);
    json_decref(status);

    /* Raft has a leader, and yet too few voters are left for a lease. */
    (void)world_hear(&world, B, 5000000);
    (void)world_hear(&world, C, 5000000);
    world_link(&world);
    status = status_json(&world.facts);
    why = json_dumps(at(status, "problems"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "standby promote"));
    free(why);
    json_decref(status);
}

/* The notes of the open failover contain this text. */
static bool failover_says(const char *words)
{
    json_t *status = status_json(&world.facts);
    char *why = json_dumps(at(at(status, "operation"), "why"), 0);
    bool found = strstr(why, words) != NULL;

    free(why);
    json_decref(status);
    return found;
}

static bool failover_needs_operator(void)
{
    json_t *status = status_json(&world.facts);
    bool needs = is_true(at(status, "operation"), "needs_operator");

    json_decref(status);
    return needs;
}

/* The old primary has lost its data. B has more WAL than C, and priority 0. C can copy it while both servers run. */
static void names_the_setting_that_a_failover_waits_for(void)
{
    static const char command[] = "rmctl member set node2 priority 100";
    struct report *reports[2];

    world_make(&world);
    agreed_do_fence(&world.manager.cluster);
    world.manager.cluster.members[1].priority = 0;
    struct report *old = world_hear(&world, A, 0);
    old->pg_state = PG_ABSENT;
    old->fence = (struct fence_report){ .token = world.manager.cluster.token, .stopped = true };
    for (int i = 0; i < 2; i++) {
        struct report *report = reports[i] = world_hear(&world, i ? C : B, 0);
        report->following = report->receiver_streaming = false;
        report->end.at -= i ? 0x100 : 0;
        report->fence = (struct fence_report){ .token = world.manager.cluster.token,
                                               .data = true,
                                               .directory = report->directory,
                                               .timeline = report->timeline,
                                               .end = report->end };
    }
    world_link(&world);
    CU_ASSERT(failover_says("node3 has reported"));
    CU_ASSERT(!failover_says("rmctl member set") && !failover_needs_operator());
    for (int i = 0; i < 2; i++) {
        reports[i]->pg_state = PG_STOPPED;
        world_link(&world);
        CU_ASSERT(failover_says(command) && failover_needs_operator());
        reports[i]->pg_state = PG_STANDBY;
    }
}

/* All nodes are at one location. */
static void tells_that_no_other_location_confirms(void)
{
    for (int other = 0; other < 2; other++) {
        world_make(&world);
        world.manager.cluster.policy.synchronous_locations = other ? SYNCHRONOUS_OTHER : SYNCHRONOUS_ANY;
        json_t *status = status_json(&world.facts);
        char *problems = json_dumps(at(status, "named_problems"), 0);
        CU_ASSERT_EQUAL(strstr(problems, "no_remote_synchronous") != NULL, other);
        free(problems);
        json_decref(status);
    }
}

static void tells_that_commits_wait(void)
{
    world_make(&world);
    world_hear(&world, A, 0)->service.hindered = HINDERED(WAITING) | HINDERED(POOLER);
    world_link(&world);
    json_t *status = status_json(&world.facts);
    CU_ASSERT(json_is_false(json_object_get(status, "writable")));
    CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(status, "hindrance")), "waiting");
    json_decref(status);
}

static void tells_where_a_node_stands(void)
{
    world_make(&world);
    world.facts.member = false;
    world.settings.node_kind = NODE_DATA;
    json_t *status = status_json(&world.facts);
    CU_ASSERT_STRING_EQUAL(text(status, "state"), "unfounded");
    CU_ASSERT_PTR_NOT_NULL(strstr(text(status, "waiting_for"), "rmctl primary register"));
    CU_ASSERT(json_is_null(at(status, "cluster")) && json_is_null(at(status, "survivable")));
    json_decref(status);

    (void)text_copy(world.settings.join, sizeof world.settings.join, "10.0.0.1");
    world.facts.join_problem = "the secret is another";
    status = status_json(&world.facts);
    CU_ASSERT_STRING_EQUAL(text(status, "state"), "joining");
    CU_ASSERT_STRING_EQUAL(text(status, "waiting_for"), "the secret is another");
    json_decref(status);

    world.facts.member = true;
    world.manager.node.raft_id = world.manager.cluster.raft_id_last + 1; /* its admission is not read yet */
    status = status_json(&world.facts);
    CU_ASSERT_STRING_EQUAL(text(status, "state"), "joining");
    json_decref(status);

    world.manager.node.raft_id = world.manager.cluster.raft_id_last;
    world.manager.cluster.members[3].raft_id = 99;
    status = status_json(&world.facts);
    CU_ASSERT_STRING_EQUAL(text(status, "state"), "removed");
    json_decref(status);

    world.facts.down = true;
    (void)text_copy(world.facts.raft_problem, sizeof world.facts.raft_problem, "the log is damaged");
    status = status_json(&world.facts);
    CU_ASSERT_STRING_EQUAL(text(status, "state"), "damaged");
    CU_ASSERT_STRING_EQUAL(text(status, "waiting_for"), "the log is damaged");
    json_decref(status);
}

/*
 * After a power cut this node starts alone. It knows from its Raft log that it is a member, and who was primary. It
 * must not look like a new node, since an operator might found a second cluster.
 */
static void a_member_that_starts_alone_says_so(void)
{
    static struct cluster logged;

    world_make(&world);
    logged = world.manager.cluster;
    memset(&world.manager.cluster, 0, sizeof world.manager.cluster);
    memset(world.manager.peers, 0, sizeof world.manager.peers);
    world.manager.node.hello = false;
    world.manager.lead.leaderless_since_us = WORLD_NOW_US - 60000000;
    world.manager.config.logged = &logged;
    json_t *status = status_json(&world.facts);

    CU_ASSERT_STRING_EQUAL(text(status, "state"), "member");
    CU_ASSERT(json_is_null(at(status, "writable")));
    CU_ASSERT(json_is_null(at(status, "survivable")));
    CU_ASSERT_EQUAL(number(status, "cut_off_ms"), 60000);
    CU_ASSERT_EQUAL(number(at(status, "primary"), "node_id"), A);
    CU_ASSERT_EQUAL(json_array_size(at(status, "members")), 4);
    CU_ASSERT_STRING_EQUAL(text(status, "waiting_for"),
                           "a majority of the members: check that raftmgrd runs on 2 of node1, node2 and node3, and "
                           "can be reached");
    json_decref(status);

    /* All hosts have come back, and yet no leader is elected. */
    for (uint32_t i = 0; i < logged.member_count; i++) {
        world.manager.peers[i].raft_id = logged.members[i].raft_id;
        world.manager.peers[i].at_us = WORLD_NOW_US;
    }
    status = status_json(&world.facts);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(status, "waiting_for"), "the members cannot elect"));
    json_decref(status);
    memset(world.manager.peers, 0, sizeof world.manager.peers);

    /* Another host has come back. */
    world.manager.peers[0].raft_id = cluster_member(&logged, B)->raft_id;
    world.manager.peers[0].at_us = WORLD_NOW_US;
    status = status_json(&world.facts);
    CU_ASSERT_STRING_EQUAL(text(status, "waiting_for"),
                           "a majority of the members: check that raftmgrd runs on node1 or node3, and can be reached");
    json_decref(status);
}

/* A primary that answers and cannot write (its disk has failed) accepts no writes. */
static void a_primary_that_cannot_write_accepts_none(void)
{
    world_make(&world);
    json_t *status = status_json(&world.facts);
    CU_ASSERT(json_is_true(json_object_get(status, "writable")));
    json_decref(status);

    world_hear(&world, A, 0)->trouble = TROUBLE_READ_ONLY;
    status = status_json(&world.facts);
    CU_ASSERT(json_is_false(json_object_get(status, "writable")));
    json_decref(status);
}

/* Texts of other programs need not be UTF-8. The object must still be valid JSON. */
static void takes_any_text(void)
{
    world_make(&world);
    struct report *b = world_hear(&world, B, 0);
    problems_add(&b->problems, PROBLEM_OTHER,
                 "Verbindung \xfc"
                 "ber");
    json_t *status = status_json(&world.facts);
    char *dumped = json_dumps(status, JSON_COMPACT);

    CU_ASSERT_PTR_NOT_NULL_FATAL(dumped);
    CU_ASSERT_PTR_NOT_NULL(strstr(dumped, "Verbindung ?ber"));
    free(dumped);
    json_decref(status);
}

static void expect_keys(const char *kind, size_t lacking, const char *weakness)
{
    json_t *status = status_json(&world.facts);
    const json_t *keys = at(status, "keys");

    CU_ASSERT_EQUAL(is_true(keys, "in_force"), lacking == 0);
    CU_ASSERT_STRING_EQUAL(text(keys, "kind"), kind);
    CU_ASSERT_EQUAL(json_array_size(at(keys, "lacking")), lacking);
    CU_ASSERT_PTR_NOT_NULL(strstr(text(keys, "weakness"), weakness));
    json_decref(status);
}

static void tells_who_has_no_key(void)
{
    struct cluster *cluster = &world.manager.cluster;

    world_make(&world);
    cluster->members[0].keys.key.bytes[0] = cluster->members[3].keys.key.bytes[0] = 1;
    expect_keys("key", 2, "node2, node3 are known only by the secret");
    cluster->members[1].keys.key.bytes[0] = 1;
    expect_keys("key", 1, "rmctl member remove");
    cluster->members[2].keys.key.bytes[0] = 1;
    expect_keys("key", 0, "(none)");
    (void)text_copy(world.settings.tls_cert_file, sizeof world.settings.tls_cert_file, "/node.crt");
    expect_keys("certificate", 4, "systemctl reload raftmgrd");
    for (uint32_t i = 0; i < cluster->member_count; i++)
        cluster->members[i].keys.named = true;
    expect_keys("certificate", 0, "(none)");
}

static const struct unit_test tests[] = {
    { "it names the members that have no key of their own", tells_who_has_no_key },
    { "the object has the documented shape", has_the_documented_shape },
    { "a primary that refuses logins is writable", a_primary_that_refuses_logins_is_writable },
    { "a healthy cluster is described member by member", tells_of_a_healthy_cluster },
    { "a node with an old report is unreachable, and its lease has run out", an_old_report_means_unreachable },
    { "a lost primary is not shown as a standby with a lag", a_lost_primary_has_no_lag },
    { "wording: each problem is listed with its member", lists_problems_with_their_member },
    { "a standby that hangs is named, with the command that helps", names_a_standby_that_hangs },
    { "an open failover shows its missing reports, on any node", tells_what_a_failover_waits_for },
    { "a waiting failover names the commands that can end it", names_the_commands_that_can_end_it },
    { "a failover that waits for a setting names it", names_the_setting_that_a_failover_waits_for },
    { "commits that no other location confirms are a problem", tells_that_no_other_location_confirms },
    { "with strict, it says that commits wait", tells_that_commits_wait },
    { "a node that is no member says where it stands", tells_where_a_node_stands },
    { "a member that starts alone says who is missing", a_member_that_starts_alone_says_so },
    { "a primary that cannot write accepts no writes", a_primary_that_cannot_write_accepts_none },
    { "texts that are not UTF-8 leave the object valid", takes_any_text },
};
const struct unit_suite suite_status = UNIT_SUITE("status", tests);
