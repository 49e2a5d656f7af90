/* test_node_standby.c - how a member that is not the primary treats its data. */
#include "unit.h"

#include "agreed_steps.h"
#include "core/node/decide.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)

/* A copy of another major version would not start here. */
static void another_major_version_is_not_cloned(void)
{
    static const struct {
        uint32_t primary, programs;
        bool clones;
    } cases[] = { { 150018, 15, true }, { 150018, 17, false }, { 0, 17, true }, { 150018, 0, true } };
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    struct report report;

    agreed_four(&cluster, 1);
    report = (struct report){
        .node_id = A, .token = cluster.primary.token, .pg_state = PG_PRIMARY, .timeline = cluster.primary.timeline
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        const struct member *self = cluster_member(&cluster, B);
        view = (struct node_view){ .node_id = B,
                                   .raft_id = self->raft_id,
                                   .start_no = self->start_no,
                                   .hello = true,
                                   .rejoin = REJOIN_CLONE,
                                   .primary = &report,
                                   .guard_alive = true,
                                   .guard_mode = WISH_STANDBY,
                                   .pg = { .state = PG_ABSENT, .at_us = NOW, .programs_major = cases[i].programs } };
        report.version_number = cases[i].primary;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, cases[i].clones ? ACT_CLONE : ACT_NONE);
        CU_ASSERT_EQUAL(plan.why, cases[i].clones ? WHY_STANDBY_CLONE : WHY_STANDBY_MAJOR);
    }
}

/* G6: a server that another program started may not have read the last settings. Nothing is compared before it has. */
static void settings_that_were_not_read_are_brought_in(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    agreed_four(&cluster, 1);
    view = standby_view(&cluster, B, NULL);
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .answering = true,
                                  .answered_at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .conf_present = true };
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_DETACH);
    view.pg.conf_loaded = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
    CU_ASSERT_EQUAL(plan.why, WHY_STANDBY_COMPARE);
}

/* G6: PostgreSQL would end such a server in its promotion, and the next start would fail too. */
static void low_settings_are_raised_by_a_restart(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    agreed_four(&cluster, 1);
    view = standby_view(&cluster, B, NULL);
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .replay_paused = true,
                                  .conf_present = true,
                                  .conf_loaded = true };
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_NOT_EQUAL(plan.action.kind, ACT_STOP); /* an operator has paused replay */
    (void)text_copy(view.pg.low_parameter, sizeof view.pg.low_parameter, "max_connections");
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_STOP);
    CU_ASSERT_EQUAL(plan.why, WHY_STANDBY_PARAMETERS);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_STOP);
}

/*
 * An election compared the WAL that was reported under its fence, up to the elected position. Later or further WAL was
 * not compared.
 */
static void an_election_has_compared_the_reported_wal(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    static const struct {
        uint64_t reported, has;
        bool follows;
    } cases[] = { { 900, 900, true }, { 1000, 1000, true }, { 900, 901, false }, { 1001, 1001, false } };

    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        view = standby_view(&cluster, C, NULL);
        view.pg = (struct pg_status){ .state = PG_STANDBY,
                                      .at_us = NOW,
                                      .answering = true,
                                      .answered_at_us = NOW,
                                      .timeline = cluster.primary.from_timeline,
                                      .end = { cases[i].has },
                                      .end_final = true,
                                      .conf_present = true,
                                      .conf_loaded = true };
        view.fence = (struct fence_report){ .token = cluster.primary.token,
                                            .data = true,
                                            .directory = view.directory,
                                            .timeline = cluster.primary.from_timeline,
                                            .end = { cases[i].reported } };
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind == ACT_CONFIGURE && plan.action.conf.upstream == B, cases[i].follows);
        CU_ASSERT_EQUAL(plan.why, cases[i].follows ? WHY_STANDBY_FOLLOW : WHY_STANDBY_COMPARE);
    }
}

/* R6: a standby's end of WAL is compared only when it is final, and with an equally new end of the primary's WAL. */
static void the_end_is_final_before_it_is_compared(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    agreed_four(&cluster, 1);
    struct report primary = { .node_id = A,
                              .token = cluster.primary.token,
                              .pg_state = PG_PRIMARY,
                              .timeline = cluster.primary.timeline,
                              .checkpointed = true,
                              .end = { 1000 } };
    view = standby_view(&cluster, B, &primary);
    view.rejoin = REJOIN_REWIND;
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .answering = true,
                                  .answered_at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .end = { 1000 },
                                  .end_final = true,
                                  .can_rewind = true,
                                  .conf_present = true,
                                  .conf_loaded = true };
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_CONFIGURE && plan.action.conf.upstream == A);
    view.pg.end.at = 1001; /* the primary's next report will show it */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_STANDBY_COMPARE && plan.diverged_under.no == 0);
    view.pg.end.at = 1000;
    view.rejoin = REJOIN_FOLLOW;
    view.diverged_under = cluster.primary.token; /* known to have diverged, and this setting forbids a repair */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_NONE && plan.why == WHY_STANDBY_DIVERGED && !plan.forget_directory);
    view.rejoin = REJOIN_REWIND;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_STOP);
    view.diverged_under.no = 0;
    view.pg.conf.upstream = C; /* a receiver may come at any moment */
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_DETACH);
    view.pg.conf.upstream = A; /* this was its upstream, and it has been a primary since: its WAL must be checked */
    view.pg.conf.token = cluster.primary.token;
    view.pg.state = PG_STOPPED;
    view.pg.end_final = false;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_START_STANDBY && plan.action.conf.upstream == A);
    view.pg.was_primary = true;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_STOP && plan.action.read_end);
    view.failed_kind = ACT_STOP; /* its WAL cannot be read from disk */
    view.failed_count = 1;
    node_decide(&cluster, &view, NOW, &plan);
    CU_ASSERT(plan.action.kind == ACT_START_STANDBY && plan.action.conf.upstream == 0);
}

/* G6: its upstream was promoted by hand, and it takes no login. So only its files can show that its WAL has diverged.
 */
static void a_standby_without_a_login_is_read_from_disk(void)
{
    static const struct {
        bool receives, reports;
        uint32_t failed;
        enum act_kind kind;
    } cases[] = { { false, true, 2, ACT_STOP },
                  { true, true, 2, ACT_CONFIGURE },
                  { false, false, 2, ACT_CONFIGURE },
                  { false, true, 1, ACT_CONFIGURE } };
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    struct report report;

    agreed_four(&cluster, 1);
    report = (struct report){
        .node_id = A, .token = cluster.primary.token, .pg_state = PG_PRIMARY, .timeline = cluster.primary.timeline
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        view = standby_view(&cluster, B, cases[i].reports ? &report : NULL);
        view.failed_kind = ACT_CONFIGURE;
        view.failed_count = cases[i].failed;
        view.failed_at_us = NOW - 100000000;
        view.pg = (struct pg_status){ .state = PG_STANDBY,
                                      .at_us = NOW,
                                      .from_files = true,
                                      .receiver = cases[i].receives,
                                      .receiver_streaming = cases[i].receives,
                                      .system_identifier = AGREED_SYSTEM,
                                      .conf_present = true,
                                      .conf = { .token = cluster.primary.token, .upstream = A } };
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, cases[i].kind);
        CU_ASSERT_EQUAL(plan.action.read_end, cases[i].kind == ACT_STOP);
    }
}

/* A subscription goes on after a failover only if the standbys have copied its slot. */
static void copies_logical_slots_while_the_primary_has_some(void)
{
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;
    struct report report;

    agreed_four(&cluster, 1);
    report = (struct report){
        .node_id = A, .token = cluster.primary.token, .pg_state = PG_PRIMARY, .timeline = cluster.primary.timeline
    };
    view = standby_view(&cluster, B, &report);
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .answering = true,
                                  .answered_at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .receiver = true,
                                  .conf = { .upstream = A, .token = cluster.primary.token },
                                  .conf_present = true,
                                  .conf_loaded = true };
    view.pg.wal.known = view.pg.receiver_streaming = report.wal.listed = true;
    for (int slots = 1; slots >= 0; slots--) {
        report.failover_slots = slots;
        view.primary = &report;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL_FATAL(plan.action.kind, ACT_CONFIGURE);
        CU_ASSERT_EQUAL(plan.action.conf.copy_slots, slots);
        view.pg.conf = plan.action.conf;
        view.primary = NULL; /* the primary is silent: nothing changes */
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_NOT_EQUAL(plan.action.kind, ACT_CONFIGURE);
    }
}

/* G5.4: it needs neither a detach nor the promotion, but the target must have replayed its WAL (G3.19). */
static void follows_the_target_of_a_switchover_at_once(void)
{
    enum flaw { NO_FLAW, ELECTED_BACK, OTHER_UPSTREAM, OLDER_TOKEN, NOT_LOADED, OTHER_DIRECTORY, FLAWS };
    static struct report target;
    static struct cluster cluster;
    static struct node_view view;
    static struct node_plan plan;

    for (int flaw = NO_FLAW; flaw < FLAWS; flaw++) {
        agreed_four(&cluster, 1);
        struct token before = cluster.token;
        ACCEPTED(&cluster, agreed_switchover(&cluster, B));
        ACCEPTED(&cluster, flaw == ELECTED_BACK ? agreed_elect_over(&cluster, A, REQUIREMENT(1, B, C))
                                                : agreed_elect_over(&cluster, B, REQUIREMENT(1, A, C)));
        view = standby_view(&cluster, C, NULL);
        view.directory.no += flaw == OTHER_DIRECTORY;
        view.pg = (struct pg_status){
            .state = PG_STANDBY,
            .at_us = NOW,
            .answering = true,
            .answered_at_us = NOW,
            .timeline = cluster.primary.from_timeline,
            .receiver = true,
            .conf_present = true,
            .conf_loaded = flaw != NOT_LOADED,
            .conf = { .upstream = flaw == OTHER_UPSTREAM ? B : A, .token = { before.no - (flaw == OLDER_TOKEN) } },
        };
        target = (struct report){ .pg_answering = true, .replayed = { cluster.primary.position.at - 1 } };
        view.primary = &target;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_NOT_EQUAL(plan.action.kind, ACT_CONFIGURE);
        target.replayed = cluster.primary.position;
        node_decide(&cluster, &view, NOW, &plan);
        CU_ASSERT_EQUAL(plan.action.kind, flaw == NO_FLAW ? ACT_CONFIGURE : ACT_DETACH);
        CU_ASSERT_EQUAL(plan.action.conf.upstream, flaw == NO_FLAW ? B : 0);
    }
}

static const struct unit_test tests[] = {
    { "a standby follows the target of a switchover at once", follows_the_target_of_a_switchover_at_once },
    { "a standby without a login is read from disk", a_standby_without_a_login_is_read_from_disk },
    { "a primary of another major version is not cloned", another_major_version_is_not_cloned },
    { "the end is final before it is compared", the_end_is_final_before_it_is_compared },
    { "an election has already compared the reported WAL", an_election_has_compared_the_reported_wal },
    { "a standby restarts if its settings are too low for replay", low_settings_are_raised_by_a_restart },
    { "settings that the server has not read are brought in force", settings_that_were_not_read_are_brought_in },
    { "a standby copies logical slots while the primary has some", copies_logical_slots_while_the_primary_has_some },
};

const struct unit_suite suite_node_standby = UNIT_SUITE("node_standby", tests);
