/*
 * test_control_promote.c - `rmctl standby promote` on B, after A (primary), C and the witness W were lost for good. It
 * needs the confirmation code of the situation that was shown, and is refused while another node is the better choice.
 */
#include "control_leads.h"

#include "agreed_change.h"
#include "core/log/generation.h"
#include "core/operate/survivor.h"

static uint32_t begun;
static const struct cluster *logged;

static const struct cluster *read_log(void *ctx)
{
    (void)ctx;
    return logged;
}

static int begin_anew(void *ctx, const struct stays *stays, struct err *err)
{
    (void)ctx, (void)stays, (void)err;
    begun++;
    return 0;
}

static struct received_report *received_from(int32_t node_id)
{
    return &served.manager.peers[cluster_member(&served.manager.cluster, node_id) - served.manager.cluster.members];
}

/* B has known no Raft leader for a minute, and no other member answers. */
static int open_cut_off(void)
{
    struct manager *manager = &served.manager;
    const struct member *self;

    open_leads();
    self = cluster_member(&manager->cluster, B);
    begun = 0;
    logged = &manager->cluster;
    served.control.read_log = read_log;
    served.control.begin_anew = begin_anew;
    manager->node.raft_id = manager->lead.raft_id = self->raft_id;
    manager->node.node_id = manager->lead.node_id = B;
    manager->config.self = *self;
    manager->lead.raft.leader = false;
    manager->lead.raft.leader_id = 0;
    manager->lead.leaderless_since_us = served_now_us - 10000000;
    for (uint32_t i = 0; i < manager->cluster.member_count; i++)
        manager->peers[i].at_us = served_now_us - 60000000;
    served.pg_status = (struct pg_status){
        .state = PG_STANDBY, .system_identifier = AGREED_SYSTEM, .timeline = { AGREED_TIMELINE }, .end = { 0x5000148 }
    };
    return dial();
}

/* The error of the answer, or the confirmation code. */
static void ask(int fd, const char *confirm, char said[TEXT_SIZE])
{
    char request[256];

    (void)snprintf(request, sizeof request, "{\"command\":\"standby_promote\",\"confirm\":\"%s\"}\n", confirm);
    say(fd, request);
    json_t *line = hear_answer(fd);
    const json_t *result = json_object_get(line, "result");
    const char *text = json_string_value(result ? json_object_get(result, "confirm") : json_object_get(line, "error"));
    CU_ASSERT_PTR_NOT_NULL_FATAL(text);
    (void)text_copy(said, TEXT_SIZE, text);
    json_decref(line);
}

static void goes_on_alone_by_the_code(void)
{
    char code[TEXT_SIZE];
    char said[TEXT_SIZE];
    int fd = open_cut_off();

    ask(fd, "", code);
    CU_ASSERT_EQUAL(strlen(code), 8);
    CU_ASSERT_EQUAL(begun, 0);
    served.pg_status.end.at++;
    ask(fd, code, said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "the situation has changed"));
    CU_ASSERT_EQUAL(begun, 0);
    served.pg_status.end.at--;
    ask(fd, code, said);
    CU_ASSERT_EQUAL(begun, 1);
    close_leads(fd);
}

static void a_better_choice_is_named(void)
{
    char said[TEXT_SIZE];
    int fd = open_cut_off();

    received_from(C)->at_us = served_now_us;
    received_from(C)->report.end.at = served.pg_status.end.at + 1;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has more data"));
    received_from(C)->report.pg_needs_wal = true; /* it cannot go on itself */
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    received_from(C)->report.pg_needs_wal = false;
    received_from(C)->report.system_identifier = served.manager.cluster.system_identifier + 1; /* another database */
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    received_from(C)->report.system_identifier--;
    received_from(C)->report.end = served.pg_status.end;
    received_from(C)->report.pg_state = PG_PRIMARY;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "may still accept writes"));
    received_from(C)->report.pg_state = PG_STANDBY;
    received_from(C)->report.lease_valid = false;
    received_from(W)->at_us = served_now_us;
    received_from(W)->raft_id = cluster_member(&served.manager.cluster, W)->raft_id;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "a majority of the members answers"));
    received_from(W)->at_us = served_now_us - 60000000;
    served.pg_status.timeline.no = 0;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has no data"));
    served.pg_status.from_files = true; /* it takes no login */
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has more data"));
    received_from(C)->at_us = served_now_us - 60000000;
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    served.pg_status.needs_wal = true;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "was being rewound"));
    served.pg_status.needs_wal = false;
    served.pg_status.receiver_streaming = true;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "another server runs"));
    served.pg_status.receiver_streaming = false;
    served.manager.node.acting = ACT_RECEIVE; /* a delayed standby: raftmgrd receives */
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "another server runs"));
    close_leads(fd);
}

/* After an immediate shutdown, a primary shows the position of its last checkpoint. */
static void the_last_primary_goes_before_its_standbys(void)
{
    char said[TEXT_SIZE];
    int fd = open_cut_off();
    struct report *other = &received_from(C)->report;

    received_from(C)->at_us = served_now_us;
    other->end.at = served.pg_status.end.at - 1;
    other->pg_state = PG_STOPPED;
    other->pg_was_primary = true;
    other->lease_valid = false;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "was the last primary"));
    other->timeline.no--;
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    other->pg_state = PG_ORPHANS;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "may still accept writes"));

    other->timeline.no++;
    other->end.at = served.pg_status.end.at + 1;
    other->pg_state = PG_STANDBY;
    other->pg_was_primary = false;
    served.pg_status.state = PG_STOPPED;
    served.pg_status.was_primary = true;
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    served.pg_status.unstarted_copy = true;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has more data"));
    other->pg_state = PG_ABSENT; /* lost, or half rewound: the rest of its report is old */
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    served.pg_status.state = PG_ABSENT;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has no data"));
    close_leads(fd);
}

/* The control file of a stopped standby shows its last restartpoint, which says nothing about its WAL. */
static void stopped_standbys_are_compared_by_their_wal(void)
{
    char said[TEXT_SIZE];
    int fd = open_cut_off();
    struct report *other = &received_from(C)->report;
    struct pg_status *own = &served.pg_status;

    received_from(C)->at_us = served_now_us;
    own->state = other->pg_state = PG_STOPPED;
    other->end.at = own->end.at - 100;
    own->stored = (struct stored_wal){ .timeline = own->timeline, .end = { own->end.at + 100 } };
    other->stored.reading = true;
    say(fd, "{\"command\":\"standby_promote\"}\n");
    for (int i = 0; i < 10; i++) {
        (void)uv_run(&served.loop, UV_RUN_NOWAIT);
        served_turn();
    }
    other->stored = (struct stored_wal){ .timeline = own->timeline, .end = { own->end.at + 200 } };
    expect(fd, "REFUSED");

    other->end.at = own->end.at + 200;
    own->stored.end.at += 200;
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    other->stored.timeline.no++;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has more data"));
    close_leads(fd);
}

static void a_node_may_have_more_than_it_shows(void)
{
    struct report report = { .pg_state = PG_STANDBY };

    CU_ASSERT_FALSE(survivor_shows_too_little(&report));
    report.pg_from_files = true;
    CU_ASSERT_TRUE(survivor_shows_too_little(&report));
    report = (struct report){ .pg_state = PG_STARTING };
    CU_ASSERT_TRUE(survivor_shows_too_little(&report));
    report.pg_state = PG_STOPPED; /* pg_waldump has failed */
    CU_ASSERT_TRUE(survivor_shows_too_little(&report));
    report.stored.timeline.no = 1;
    CU_ASSERT_FALSE(survivor_shows_too_little(&report));
    report = (struct report){ .pg_state = PG_ABSENT };
    CU_ASSERT_FALSE(survivor_shows_too_little(&report));
}

/* While votes change, the Raft group has more voters than the members table, and too few of them may be left. */
static void the_raft_group_needs_a_majority_too(void)
{
    char said[TEXT_SIZE];
    int fd = open_cut_off();
    struct manager *manager = &served.manager;

    for (uint32_t i = 0; i < manager->cluster.member_count; i++) {
        const struct member *member = &manager->cluster.members[i];
        manager->lead.raft.servers[i] =
            (struct raft_server_status){ .raft_id = member->raft_id, .role = RAFT_ROLE_VOTER };
        if (member->node_id == A || member->node_id == C)
            manager->cluster.members[i].voter = false;
    }
    manager->lead.raft.server_count = manager->cluster.member_count;
    received_from(W)->at_us = served_now_us;
    received_from(W)->raft_id = cluster_member(&manager->cluster, W)->raft_id;
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    manager->lead.raft.server_count = 0;
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "a majority of the members answers"));
    manager->lead.leaderless_since_us = served_now_us - 60000000; /* it cannot elect a leader */
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    close_leads(fd);
}

/* The Raft group has a leader, and a failover waits for voters that are gone for good. */
static void a_failover_without_voters_ends_by_the_code(void)
{
    char said[TEXT_SIZE];
    int fd = open_cut_off();

    served.manager.lead.leaderless_since_us = 0;
    agreed_do_fence(&served.manager.cluster);
    ask(fd, "", said);
    CU_ASSERT_EQUAL(strlen(said), 8);
    close_leads(fd);
}

/* A paused primary goes on writing. It loses nothing, so its code does not grow old. */
static void a_paused_primary_needs_one_code(void)
{
    char code[TEXT_SIZE];
    char said[TEXT_SIZE];
    int fd = open_cut_off();

    served.pg_status.state = PG_PRIMARY;
    ask(fd, "", code);
    served.pg_status.end.at += 1000;
    ask(fd, code, said);
    CU_ASSERT_EQUAL(begun, 1);
    close_leads(fd);
}

/* Whether the request warns that the restore is undone. It must end in a code. */
static bool warns_of_restore(int fd)
{
    bool warned = false;
    json_t *line;

    say(fd, "{\"command\":\"standby_promote\"}\n");
    while (json_object_get(line = hear(fd), "progress")) {
        char *text = json_dumps(line, 0);
        warned = warned || strstr(text, "undoes the restore");
        free(text);
        json_decref(line);
    }
    CU_ASSERT_PTR_NOT_NULL(json_object_get(json_object_get(line, "result"), "confirm"));
    json_decref(line);
    return warned;
}

/* A restore has gone back to a point before B's end of WAL, and B has joined again with its old data. */
static void old_data_needs_a_word(void)
{
    char code[TEXT_SIZE];
    char said[TEXT_SIZE];
    int fd = open_cut_off();
    struct cluster *cluster = &served.manager.cluster;
    struct pg_status *own = &served.pg_status;
    struct report *other = &received_from(C)->report;
    const struct pg_status old = *own;
    const struct lsn base = { own->end.at - 100 };

    CU_ASSERT_FALSE(warns_of_restore(fd));
    ask(fd, "", code);
    cluster->generation = (struct generation){
        .no = 1, .wish.kind = CHANGE_RESTORE, .made.base = { own->timeline, base }, .timeline_before = own->timeline
    };
    CU_ASSERT_TRUE(warns_of_restore(fd));
    ask(fd, code, said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "the situation has changed"));
    own->end.at = base.at - 100; /* a stopped server shows its last checkpoint */
    CU_ASSERT_TRUE(warns_of_restore(fd));
    own->timeline.no++; /* by hand */
    own->history = (struct history){ 1, { { .timeline = old.timeline, .end = old.end } } };
    CU_ASSERT_TRUE(warns_of_restore(fd));
    own->history.rows[0].end = base; /* by an election that this log lacks */
    CU_ASSERT_FALSE(warns_of_restore(fd));

    /* The restored data goes first, though it has less WAL. */
    *own = old;
    received_from(C)->at_us = served_now_us;
    other->end = base;
    other->directory = change_directory(cluster, 0, cluster_member(cluster, C));
    ask(fd, "", said);
    CU_ASSERT_PTR_NOT_NULL(strstr(said, "has more data"));
    own->end = base;
    other->end = old.end;
    other->directory = agreed_directory(C);
    CU_ASSERT_FALSE(warns_of_restore(fd));

    *own = old;
    ask(fd, "", code);
    ask(fd, code, said);
    CU_ASSERT_EQUAL(begun, 1);
    close_leads(fd);
}

static void an_unapplied_commit_needs_a_candidate(void)
{
    static struct cluster whole;
    char code[TEXT_SIZE];
    char said[TEXT_SIZE];
    int fd = open_cut_off();

    ask(fd, "", code);
    logged = &whole;
    for (enum change_kind kind = CHANGE_UPGRADE; kind <= CHANGE_RESTORE; kind++) {
        whole = served.manager.cluster;
        struct command next = agreed_open(&whole, (struct change_wish){ .kind = kind, .major = 18 }, B);
        for (next.change.maker = A; whole.generation.no == 0; next = agreed_change_next(&whole))
            CU_ASSERT_FATAL(agreed_apply(&whole, &next) == APPLY_OK);
        ask(fd, code, said);
        CU_ASSERT_PTR_NOT_NULL(strstr(said, "only the data from before it"));
    }
    CU_ASSERT_EQUAL(begun, 0);
    close_leads(fd);
}

static const struct unit_test tests[] = {
    { "an unapplied COMMIT needs a candidate", an_unapplied_commit_needs_a_candidate },
    { "data from before a restore needs a word", old_data_needs_a_word },
    { "the Raft group needs a majority, too", the_raft_group_needs_a_majority_too },
    { "a failover without voters ends by the code, too", a_failover_without_voters_ends_by_the_code },
    { "the last primary goes before its standbys", the_last_primary_goes_before_its_standbys },
    { "stopped standbys are compared by their WAL", stopped_standbys_are_compared_by_their_wal },
    { "a node may have more than it shows", a_node_may_have_more_than_it_shows },
    { "a paused primary needs one code only", a_paused_primary_needs_one_code },
    { "a node goes on alone by the code of the situation", goes_on_alone_by_the_code },
    { "while there is a better choice, the request names it", a_better_choice_is_named },
};
const struct unit_suite suite_control_promote = UNIT_SUITE("control_promote", tests);
