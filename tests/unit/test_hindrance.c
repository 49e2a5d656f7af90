/* test_hindrance.c - which refusals concern clients, when a handover gains something, and what a load balancer sees. */
#include "core/node/observe/observe.h"
#include "core/node/report/report.h"
#include "core/problems/hindrance.h"
#include "pg/connections/refusal.h"
#include "pg/files/hba_rules.h"
#include "status_world.h"

#define FATAL(code, place) "failed: FATAL:  " code ": text\nLOCATION:  " place ", file.c:1\n"

static void only_known_refusals_concern_raftmgr_alone(void)
{
    static const struct {
        const char *message;
        enum login login;
    } rows[] = {
        { FATAL("28P01", "auth_failed"), LOGIN_OWN },
        { FATAL("28000", "InitializeSessionUserId"), LOGIN_OWN },
        { FATAL("28000", "ClientAuthentication"), LOGIN_NO_RULE },
        { FATAL("3D000", "InitPostgres"), LOGIN_OWN },
        { FATAL("53300", "InitializeSessionUserId"), LOGIN_OWN },
        { FATAL("53300", "InitProcess"), LOGIN_FULL },
        { FATAL("42501", "CheckMyDatabase"), LOGIN_OWN },
        { FATAL("42501", "read_relmap_file"), LOGIN_LACKS },
        { FATAL("58P01", "internal_load_library"), LOGIN_LACKS },
        { FATAL("58P01", "dsm_impl_posix"), LOGIN_NO_SHARED },
        { FATAL("42501", "dsm_impl_posix"), LOGIN_NO_SHARED },
        { FATAL("53100", "dsm_impl_posix"), LOGIN_USED_UP },
        { FATAL("53200", "LockAcquireExtended"), LOGIN_USED_UP },
        { FATAL("58030", "mdread"), LOGIN_BROKEN },
        { FATAL("53000", "BasicOpenFile"), LOGIN_USED_UP },
        { FATAL("P0001", "exec_stmt_raise"), LOGIN_FAILS },
        { "failed: could not fork new process for connection: Resource temporarily unavailable\n", LOGIN_NO_FORK },
        { "failed: fe_sendauth: no password supplied\n", LOGIN_OWN },
        { "failed: words that nobody has thought of\n", LOGIN_FAILS },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(refusal_judge(rows[i].message), rows[i].login);
}

static bool would_end(uint32_t primary, uint32_t standby)
{
    uint32_t asks = primary & ~hindrances_with_remedy(REMEDY_NONE);

    return hindrances_would_end(&(struct service_report){ .hindered = primary, .asks = asks },
                                &(struct service_report){ .hindered = standby });
}

/* Each handover leads to a lower weight, so none leads back. */
static void handovers_have_no_circle(void)
{
    uint32_t of_hosts = ~hindrances_with_remedy(REMEDY_NONE);
    uint32_t circles = 0;

    for (uint32_t primary = 0; primary < 1U << HINDRANCE_COUNT; primary++)
        for (uint32_t standby = 0; !(primary & ~of_hosts) && standby < 1U << HINDRANCE_COUNT; standby++)
            circles += !(standby & ~of_hosts) && would_end(primary, standby) &&
                       hindrances_weigh(standby) >= hindrances_weigh(primary);
    CU_ASSERT_EQUAL(circles, 0);
    CU_ASSERT(would_end(HINDERED(SESSION), HINDERED(ADDRESS)));
    CU_ASSERT(would_end(HINDERED(TABLESPACE) | HINDERED(ADDRESS), HINDERED(ADDRESS)));
    CU_ASSERT_FALSE(would_end(HINDERED(ADDRESS), HINDERED(TABLESPACE)));
    CU_ASSERT_FALSE(would_end(HINDERED(LOGIN), 0));
}

static void a_primary_that_serves_some_stays_in_the_balancer(void)
{
    static const struct {
        uint32_t hindered;
        bool writes, serves;
    } rows[] = {
        { 0, true, true },
        { HINDERED(OWN_FILES), true, true },
        { HINDERED(LOGIN), false, true },
        { HINDERED(ADDRESS), false, true },
        { HINDERED(RULES), false, true },
        { HINDERED(STALL), false, true },
        { HINDERED(WAITING), false, false },
        { HINDERED(SESSION) | HINDERED(ADDRESS), false, false },
        { 1U << 31, false, true }, /* of a later release */
    };
    static struct world world;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        world_make(&world);
        world_hear(&world, A, 0)->service.hindered = rows[i].hindered;
        world_link(&world);
        const struct sight sight = status_sight(&world.facts);
        CU_ASSERT_EQUAL(verdict_on_writes(&sight).writes, rows[i].writes);
        CU_ASSERT_EQUAL(verdict_on_writes(&sight).serves, rows[i].serves);
    }
}

static void finds_whom_the_rules_admit(void)
{
    static const struct hba_owner owner = { .user = "repmgr" };
    static const struct {
        const char *text;
        enum hba_entry entry;
    } rows[] = {
        { "host all repmgr all trust\n", HBA_NOBODY },
        { "local all all peer\nhost all all 127.0.0.1/32 md5\nhost replication all all md5\n", HBA_LOCAL },
        { "host all all all reject\nhost app app all md5\n", HBA_BARRED },
        { "hostnossl all all all reject\nhost app app all md5\nhost all all all reject\n", HBA_OPEN },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(hba_rules_find_entry(&owner, rows[i].text), rows[i].entry);
}

static void a_copy_is_cut_after_a_word(void)
{
    char text[20];

    CU_ASSERT_FALSE(text_copy(text, sizeof text, "password retrieved from a file"));
    CU_ASSERT_STRING_EQUAL(text, "password...");
    CU_ASSERT_FALSE(text_copy(text, sizeof text, "/one/long/path/of/a/file"));
    CU_ASSERT_STRING_EQUAL(text, "/one/long/path/of/a");
}

static void a_wait_that_flickers_follows_the_settings(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A, .hello = true };
    const struct finding *finding = &view.service.findings[HINDRANCE_WAITING];

    agreed_four(&cluster, 1);
    view.pg = (struct pg_status){ .state = PG_PRIMARY, .from_files = true, .conf_present = true, .conf.sync_count = 1 };
    service_observe(&view, &cluster, WORLD_NOW_US);
    CU_ASSERT_PTR_NOT_NULL(strstr(finding->text, "config set durability async"));
    cluster.policy.durability = DURABILITY_ASYNC;
    view.pg.conf.sync_count = 0;
    service_observe(&view, &cluster, WORLD_NOW_US + 1);
    CU_ASSERT(finding->since_us != 0 && !strstr(finding->text, "config set"));
}

static void an_attempt_to_connect_confirms_no_commit(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A, .hello = true };
    static struct report standby;

    agreed_four(&cluster, 1);
    standby = world_report(&cluster, B);
    standby.pg_from_files = true;
    view.reports[1] = &standby;
    view.pg = (struct pg_status){ .state = PG_PRIMARY, .from_files = true, .conf_present = true, .conf.sync_count = 1 };
    for (int64_t second = 0; second < 60; second++) {
        standby.stream_unproved = second >= 30;
        service_observe(&view, &cluster, WORLD_NOW_US + second * 1000000);
        if (second == 29 || second == 59)
            CU_ASSERT_EQUAL(view.service.report.hindered, second == 59 ? HINDERED(WAITING) : 0);
    }
}

static void a_cascaded_stream_confirms_no_commit(void)
{
    static struct cluster cluster;
    static struct node_view view = { .node_id = A, .hello = true };
    static struct report standby;

    agreed_four(&cluster, 1);
    standby = world_report(&cluster, B);
    standby.upstream = C;
    view.reports[1] = &standby;
    view.pg = (struct pg_status){ .state = PG_PRIMARY, .from_files = true, .conf_present = true, .conf.sync_count = 1 };
    for (int64_t second = 0; second < 30; second++)
        service_observe(&view, &cluster, WORLD_NOW_US + second * 1000000);
    CU_ASSERT_EQUAL(view.service.report.hindered, HINDERED(WAITING));
}

/* The status shows a commit in transit. Then the daemon waits for its disk, and turns before it has a newer status. */
static void an_old_status_proves_no_wait(void)
{
    static struct cluster cluster;
    static struct node_view view;

    agreed_four(&cluster, 1);
    for (int repeated = 0; repeated <= 1; repeated++) {
        view = (struct node_view){ .node_id = A, .hello = true };
        view.pg = (struct pg_status){ .state = PG_PRIMARY, .conf.sync_count = 1, .end.at = 2000, .walsender_count = 1 };
        view.pg.walsenders[0] = (struct walsender_status){ .synchronous = true, .streaming = true, .flushed.at = 1900 };
        view.pg.at_us = WORLD_NOW_US;
        service_observe(&view, &cluster, WORLD_NOW_US);
        service_observe(&view, &cluster, WORLD_NOW_US + 1);
        const int64_t later_us = WORLD_NOW_US + assess_current_us(&cluster) + 2000000;
        if (repeated)
            view.pg.at_us = later_us;
        service_observe(&view, &cluster, later_us);
        CU_ASSERT_EQUAL(view.service.report.hindered, repeated ? HINDERED(WAITING) : 0);
    }
}

static void a_primary_that_is_closed_or_has_no_lease_serves_nobody(void)
{
    static struct world world;

    for (int fault = 0; fault <= 2; fault++) {
        world_make(&world);
        struct report *primary = world_hear(&world, A, 0);
        primary->closed = fault == 1;
        primary->lease_valid = fault != 2;
        world_link(&world);
        const struct sight sight = status_sight(&world.facts);
        CU_ASSERT_EQUAL(verdict_on_writes(&sight).serves, fault == 0);
    }
}

#define CLOSED(...)                                                                                                    \
    (node = (struct node_view){ .in_place = true, .pg = { .from_files = true, .conf_present = true } }, __VA_ARGS__,   \
     sight_is_closed(&node))

static void a_server_without_a_session_is_as_open_as_its_settings(void)
{
    static struct node_view node;

    CU_ASSERT(!CLOSED(node.pg.conf.sync_count = 0) && CLOSED(node.pg.conf.sync_count = 1));
    CU_ASSERT(CLOSED(node.pg.from_files = false) && CLOSED(node.pg.conf_present = false));
    CU_ASSERT(!CLOSED(node.pg.from_files = node.in_place = false) && CLOSED(node.pg.conf.agent_only = true));
}

static bool says_that_it_stays(uint32_t hindered, uint32_t held)
{
    static const struct cluster empty;
    static struct node_view node;
    static struct problems problems;

    node.service.report.hindered = hindered;
    node.service.held = held;
    problems.count = 0;
    service_list_problems(&node, &empty, &problems);
    return problems_named(&problems, PROBLEM_PRIMARY_KEEPS_FAULT);
}

static void a_primary_stays_only_without_a_grave_fault(void)
{
    const uint32_t both = HINDERED(OWN_FILES) | HINDERED(SESSION);

    CU_ASSERT(says_that_it_stays(HINDERED(OWN_FILES), HINDERED(OWN_FILES)) && says_that_it_stays(both, both));
    CU_ASSERT_FALSE(says_that_it_stays(both, HINDERED(OWN_FILES)));
}

static const struct unit_test tests[] = {
    { "a primary is said to stay only without a grave fault", a_primary_stays_only_without_a_grave_fault },
    { "an old status proves no wait", an_old_status_proves_no_wait },
    { "an attempt to connect confirms no commit", an_attempt_to_connect_confirms_no_commit },
    { "a wait that flickers follows the settings", a_wait_that_flickers_follows_the_settings },
    { "only known refusals concern raftmgr alone", only_known_refusals_concern_raftmgr_alone },
    { "handovers have no circle", handovers_have_no_circle },
    { "a primary that serves some clients stays in the balancer", a_primary_that_serves_some_stays_in_the_balancer },
    { "it finds whom the rules of pg_hba.conf admit", finds_whom_the_rules_admit },
    { "a copy is cut after a word", a_copy_is_cut_after_a_word },
    { "a cascaded stream confirms no commit", a_cascaded_stream_confirms_no_commit },
    { "a primary that is closed or has no lease serves nobody",
      a_primary_that_is_closed_or_has_no_lease_serves_nobody },
    { "a server without a session is as open as its settings", a_server_without_a_session_is_as_open_as_its_settings },
};

const struct unit_suite suite_hindrance = UNIT_SUITE("hindrance", tests);
