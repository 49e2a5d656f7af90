/* test_stall.c - a primary that is slow, or whose clients commit, is left alone. One that makes no progress is not. */
#include "core/leader/flaps.h"
#include "core/log/proposal.h"
#include "core/node/facts/dead_tablespace.h"
#include "core/node/facts/stall.h"
#include "core/node/facts/walsenders.h"
#include "core/node/memory.h"
#include "core/node/observe/observe.h"
#include "node_views.h"

#define LIMIT (20 * SECOND)

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report standby;
static int64_t now_us;

/* What happens in each second. */
enum { NOTHING, CLIENTS_COMMIT = 1, DISK_WORKS = 2, WAL_FLOWS = 4, SLOW_COMMITS = 8, WRITES_FAIL = 16 };

static void serve(void)
{
    active(&cluster);
    choose_view(0, &cluster, A, &view);
    now_us = NOW;
    view.pg.state = PG_PRIMARY;
    view.pg.timeline = cluster.primary.timeline;
    view.pg.answered_at_us = NOW;
    view.primary_since_us = NOW - 60 * SECOND;
    view.directory = agreed_directory(A);
    view.lease.token = cluster.token;
    view.guard_alive = true;
    view.guard_mode = WISH_PRIMARY;
    view.pg.conf_present = view.pg.conf_loaded = true;
    sync_set_conf(&cluster, A, &view.pg.conf);
    view.pg.conf.token = cluster.token;
    view.sync.settled = view.sync.version = cluster.requirement_version;
    standby = (struct report){ .node_id = B, .pg_state = PG_STANDBY, .upstream = A, .end = view.pg.end };
    standby.following = standby.receiver_streaming = true;
    view.reports[1] = &standby;
}

/* Returns whether the primary has asked in this time for anything that ends its sessions. */
static bool pass(int64_t duration_us, unsigned each_second)
{
    bool ends = false;

    for (int64_t end_us = now_us + duration_us; now_us < end_us;) {
        view.pg.committed_at_us = each_second & CLIENTS_COMMIT ? now_us : view.pg.committed_at_us;
        now_us += SECOND;
        view.pg.got_on_at_us = each_second & DISK_WORKS ? now_us : view.pg.got_on_at_us;
        view.pg.failing_at_us = each_second & WRITES_FAIL ? now_us : view.pg.failing_at_us;
        standby.end.at += each_second & WAL_FLOWS ? 100 : 0;
        view.pg.end.at += each_second & SLOW_COMMITS ? 100 : 0;
        view.pg.next_xid += each_second & SLOW_COMMITS ? 1 : 0;
        view.lease.end_us = view.guard_kill_at_us = now_us + 4 * SECOND;
        service_observe(&view, &cluster, now_us);
        node_decide(&cluster, &view, now_us, &plan);
        ends = ends || plan.trouble != TROUBLE_NONE || plan.asks != 0 || plan.restart;
    }
    return ends;
}

static void a_stall_has_its_own_limit(void)
{
    serve();
    view.pg.hung = true;
    CU_ASSERT_FALSE(pass(LIMIT, NOTHING));
    CU_ASSERT(plan.healthy && view.service.report.hindered == HINDERED(STALL));
    CU_ASSERT(pass(SECOND, NOTHING) && plan.trouble == TROUBLE_HUNG);
}

static void a_slow_server_is_not_replaced(void)
{
    for (unsigned sign = DISK_WORKS; sign <= WAL_FLOWS; sign *= 2) {
        serve();
        view.pg.hung = true;
        CU_ASSERT_FALSE(pass(10 * LIMIT, sign | SLOW_COMMITS));
        CU_ASSERT_FALSE(pass(LIMIT, NOTHING));
        CU_ASSERT_TRUE(pass(SECOND, NOTHING));
    }
}

static void progress_without_a_commit_has_a_limit(void)
{
    static const struct {
        unsigned sign;
        enum wait_kind kind;
        int64_t limit_us;
    } rows[] = { { DISK_WORKS, WAIT_PRIMARY_BUSY, 50 * SECOND }, { WAL_FLOWS, WAIT_PRIMARY_SLOW, 180 * SECOND } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        serve();
        view.pg.hung = true;
        CU_ASSERT_FALSE(pass(LIMIT, rows[i].sign));
        const struct wait shown = stall_find_wait(&view, &cluster, now_us);
        CU_ASSERT(shown.kind == rows[i].kind && shown.until_us == NOW + rows[i].limit_us);
        CU_ASSERT_FALSE(pass(rows[i].limit_us - LIMIT, rows[i].sign));
        CU_ASSERT_TRUE(pass(SECOND, rows[i].sign));
    }
}

static void a_series_of_stalls_has_a_limit(void)
{
    for (int64_t calm_s = 1; calm_s <= 6; calm_s += 5) {
        bool ends = false;
        serve();
        for (int i = 0; i < 5; i++) {
            view.pg.hung = true;
            ends = pass(15 * SECOND, NOTHING) || ends;
            view.pg.hung = false;
            (void)pass(calm_s * SECOND, SLOW_COMMITS);
            view.pg.answered_at_us = now_us;
        }
        CU_ASSERT_EQUAL(ends, calm_s == 1);
    }
}

/* Signs that fade within seconds do not end a series, and neither does a stall that holds up the daemon too. */
static void a_series_outlasts_short_interruptions(void)
{
    enum { SHORT_SIGNS, LATE_FLUSH, ABSENCES, LONG_SIGNS };
    static const unsigned signs[] = { DISK_WORKS, SLOW_COMMITS, NOTHING, DISK_WORKS };

    for (int kind = SHORT_SIGNS; kind <= LONG_SIGNS; kind++) {
        bool ends = false;
        serve();
        for (int i = 0; i < 5; i++) {
            view.pg.hung = true;
            if (kind == ABSENCES && i % 2 == 1) {
                now_us += 15 * SECOND;
            } else {
                (void)pass((kind == LONG_SIGNS ? 10 : 4) * SECOND, signs[kind]);
                ends = pass(11 * SECOND, NOTHING) || ends;
            }
            view.pg.hung = false;
            (void)pass(SECOND, SLOW_COMMITS);
            view.pg.answered_at_us = now_us;
        }
        CU_ASSERT_EQUAL(ends, kind != LONG_SIGNS);
    }
}

static enum primary_doubt doubt_after(int64_t duration_us, unsigned each_second)
{
    (void)pass(duration_us, each_second);
    return stall_find_doubt(&view, &cluster, now_us);
}

static void a_primary_doubts_itself(void)
{
    serve();
    view.pg.conf.sync_count = view.pg.walsender_count = 1;
    view.pg.walsenders[0] = (struct walsender_status){ .pid = 7, .streaming = true, .synchronous = true };
    CU_ASSERT_EQUAL(doubt_after(SECOND, SLOW_COMMITS), DOUBT_NONE);
    view.pg.walsender_count = 0;
    view.pg.at_us = now_us;
    CU_ASSERT_EQUAL(doubt_after(SECOND, NOTHING), DOUBT_WRITING);
    CU_ASSERT_EQUAL(doubt_after(SECOND, SLOW_COMMITS), DOUBT_NONE);
    view.pg.hung = true;
    CU_ASSERT_EQUAL(doubt_after(LIMIT, SLOW_COMMITS), DOUBT_NONE);
    CU_ASSERT_EQUAL(doubt_after(15 * SECOND, NOTHING), DOUBT_WRITING);
    view.pg.hung = false;
    CU_ASSERT_EQUAL(doubt_after(SECOND, SLOW_COMMITS), DOUBT_WRITING);
    CU_ASSERT_EQUAL(doubt_after(3 * SECOND, SLOW_COMMITS), DOUBT_NONE);
    view.pg.clients_silent = true;
    CU_ASSERT_EQUAL(doubt_after(SECOND, NOTHING), DOUBT_UNVISITED);
    view.pg.from_files = true;
    view.pg.login = LOGIN_UNREACHED;
    CU_ASSERT_EQUAL(doubt_after(SECOND, NOTHING), DOUBT_SENDING);
}

static void replies_without_confirmations_do_not_count(void)
{
    for (uint64_t confirmed = 0; confirmed < 2; confirmed++) {
        serve();
        view.pg.walsender_count = 1;
        view.pg.walsenders[0] = (struct walsender_status){ .pid = 7, .streaming = true, .flushed = view.pg.end };
        for (int second = 0; second < 5; second++) {
            CU_ASSERT_FALSE(node_walsender_hangs(&view, &cluster, &view.pg.walsenders[0]));
            view.pg.at_us = view.pg.walsenders[0].replied_us = now_us += SECOND;
            view.pg.end.at += 1000;
            view.pg.walsenders[0].flushed.at += confirmed;
            node_observe_walsenders(&view, &cluster, &view.pg, now_us);
        }
        CU_ASSERT_EQUAL(node_walsender_hangs(&view, &cluster, &view.pg.walsenders[0]), !confirmed);
    }
}

static void wal_without_clients_is_no_commit(void)
{
    for (int silent = 0; silent < 2; silent++) {
        serve();
        view.pg.from_files = true;
        view.pg.clients_silent = silent;
        (void)pass(5 * SECOND, WAL_FLOWS);
        CU_ASSERT_EQUAL(stall_clients_commit(&view, &cluster, 0, now_us), !silent);
    }
}

static void a_postmaster_that_stands_is_a_stall(void)
{
    serve();
    view.pg.hung = true;
    view.pg.stands_since_us = NOW;
    CU_ASSERT_FALSE(pass(LIMIT, WAL_FLOWS | CLIENTS_COMMIT));
    CU_ASSERT_TRUE(pass(SECOND, WAL_FLOWS | CLIENTS_COMMIT));
}

/* The postmaster runs, but answers no greeting. The test commit follows each greeting, and so comes late. */
static void short_stalls_do_not_hide_failing_logins(void)
{
    static const enum login logins[] = { LOGIN_HANGS, LOGIN_NO_FILES };

    for (size_t i = 0; i < ARRAY_LEN(logins); i++) {
        const bool named = logins[i] == LOGIN_NO_FILES;
        serve();
        view.pg.hung = true;
        view.pg.login = logins[i];
        for (int second = 0; second < 60; second++) {
            view.pg.stands_since_us = now_us;
            view.pg.answered_at_us = second % 4 == 0 ? now_us : view.pg.answered_at_us;
            CU_ASSERT_FALSE(pass(SECOND, NOTHING));
            const uint32_t shown = view.service.report.hindered & (HINDERED(LOGIN) | HINDERED(STALL));
            CU_ASSERT(named ? shown == HINDERED(LOGIN)
                            : second < 13 || shown == HINDERED(LOGIN) || shown == HINDERED(STALL));
        }
        CU_ASSERT(pass(2 * LIMIT, NOTHING) && view.service.report.hindered & HINDERED(STALL));
    }
}

static void the_daemons_own_absence_proves_nothing(void)
{
    serve();
    view.pg.hung = true;
    (void)pass(SECOND, NOTHING);
    now_us += 2 * LIMIT;
    CU_ASSERT_FALSE(pass(3 * SECOND, NOTHING));
    CU_ASSERT_TRUE(pass(SECOND, NOTHING));
}

static void bring(enum hindrance kind, enum login login)
{
    if (kind == HINDRANCE_NETWORK)
        view.listening = (struct listening_memory){ .last = LISTENING_NOT, .since_us = now_us };
    else if (login == LOGIN_WORKS)
        service_tell(&view.service, kind, "a fault");
    view.pg.login = login;
}

static void nothing_ends_sessions_that_commit(void)
{
    static const struct {
        enum hindrance kind;
        enum login login;
        bool while_they_commit, afterwards;
    } rows[] = {
        { HINDRANCE_DISK, LOGIN_WORKS, false, true },         { HINDRANCE_NETWORK, LOGIN_WORKS, false, true },
        { HINDRANCE_SESSION, LOGIN_LACKS, false, true },      { HINDRANCE_SESSION, LOGIN_BROKEN, false, true },
        { HINDRANCE_SESSION, LOGIN_NO_SHARED, true, true },   { HINDRANCE_LOGIN, LOGIN_NO_FORK, false, false },
        { HINDRANCE_LOGIN, LOGIN_USED_UP, false, false },     { HINDRANCE_ADDRESS, LOGIN_WORKS, false, true },
        { HINDRANCE_CERTIFICATE, LOGIN_WORKS, false, false }, { HINDRANCE_TABLESPACE, LOGIN_WORKS, false, false },
        { HINDRANCE_OWN_FILES, LOGIN_WORKS, false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        serve();
        (void)pass(SECOND, CLIENTS_COMMIT);
        bring(rows[i].kind, rows[i].login);
        CU_ASSERT_EQUAL(pass(5 * LIMIT, CLIENTS_COMMIT), rows[i].while_they_commit);
        CU_ASSERT(view.service.report.hindered >> rows[i].kind & 1);
        uint32_t hidden = view.service.report.hindered & ~view.service.report.spared & hindrances_with_harm(HARM_ALL);
        CU_ASSERT_EQUAL(hidden >> rows[i].kind & 1, rows[i].while_they_commit);
        CU_ASSERT_EQUAL(pass(LIMIT + SECOND, NOTHING), rows[i].afterwards);
    }
}

static bool advises_restart(enum login login)
{
    serve();
    bring(HINDRANCE_SESSION, login);
    (void)pass(5 * LIMIT, NOTHING);
    CU_ASSERT(view.service.report.hindered & HINDERED(SESSION));
    return strstr(view.service.findings[HINDRANCE_SESSION].text, "rmctl restart") != NULL;
}

static void a_restart_is_advised_only_for_lost_shared_memory(void)
{
    CU_ASSERT(advises_restart(LOGIN_NO_SHARED) && !advises_restart(LOGIN_BROKEN) && !advises_restart(LOGIN_LACKS));
}

static void a_switchover_by_hand_is_not_undone(void)
{
    for (int by_hand = 0; by_hand < 2; by_hand++) {
        serve();
        cluster.records[cluster.record_count++ % RECORDS_MAX] =
            (struct record){ .kind = RECORD_STANDBY_SWITCHOVER, .node_id = A, .former_primary = B };
        struct command command = { .kind = COMMAND_SWITCHOVER, .switchover.reason = "its host has a fault (address)" };
        if (by_hand)
            command.switchover.reason[0] = '\0';
        service_observe_command(&view.service, &command);
        view.primary_since_us = NOW;
        bring(HINDRANCE_ADDRESS, LOGIN_WORKS);
        CU_ASSERT_EQUAL(pass(5 * LIMIT, NOTHING), !by_hand);
        bring(HINDRANCE_TABLESPACE, LOGIN_WORKS);
        CU_ASSERT_TRUE(pass(2 * LIMIT, WRITES_FAIL));
    }
}

/* The primary is at `end`, and its walsender shows `flushed`. */
static bool is_on_probation(struct flaps *flaps, int64_t after_us, bool replies, uint64_t flushed, uint64_t end)
{
    static struct report primary;

    now_us += after_us;
    primary = (struct report){ .pg_state = PG_PRIMARY, .token = cluster.token, .end = { end }, .walsender_count = 1 };
    primary.walsenders[0].node_id = B;
    primary.walsenders[0].streaming = replies;
    primary.walsenders[0].hangs = !replies;
    primary.walsenders[0].flushed.at = flushed;
    return flaps_observe(flaps, &cluster, cluster_member(&cluster, B), &primary, now_us);
}

static void a_standby_that_flaps_proves_itself(void)
{
    struct flaps flaps = { 0 };

    serve();
    CU_ASSERT_FALSE(is_on_probation(&flaps, 0, true, 50, 100));
    (void)is_on_probation(&flaps, SECOND, false, 100, 200);
    CU_ASSERT_TRUE(is_on_probation(&flaps, 8 * SECOND, true, 100, 300));
    CU_ASSERT_FALSE(is_on_probation(&flaps, SECOND, true, 300, 400));
    (void)is_on_probation(&flaps, 5 * SECOND, false, 400, 500);
    CU_ASSERT_TRUE(is_on_probation(&flaps, 8 * SECOND, true, 600, 600));
    CU_ASSERT_TRUE(is_on_probation(&flaps, 9 * SECOND, true, 700, 700));
    CU_ASSERT_FALSE(is_on_probation(&flaps, SECOND, true, 800, 800));
    CU_ASSERT_FALSE(is_on_probation(&flaps, 60 * SECOND, true, 900, 900));
    (void)is_on_probation(&flaps, SECOND, false, 900, 1000);
    CU_ASSERT_FALSE(is_on_probation(&flaps, SECOND, true, 1000, 1000));
}

static void a_tablespace_that_hangs_everywhere_is_not_left(void)
{
    serve();
    CU_ASSERT_TRUE(dead_tablespace_is_local(&view, &cluster));
    standby.service.unsure = true;
    CU_ASSERT_FALSE(dead_tablespace_is_local(&view, &cluster));
    standby.service = (struct service_report){ .hindered = HINDERED(TABLESPACE) };
    CU_ASSERT_FALSE(dead_tablespace_is_local(&view, &cluster));
    view.reports[1] = NULL;
    CU_ASSERT_FALSE(dead_tablespace_is_local(&view, &cluster));
}

static const struct unit_test tests[] = {
    { "a restart is advised only for lost shared memory", a_restart_is_advised_only_for_lost_shared_memory },
    { "a tablespace that hangs everywhere is not left", a_tablespace_that_hangs_everywhere_is_not_left },
    { "short stalls do not hide failing logins", short_stalls_do_not_hide_failing_logins },
    { "a stall has its own limit", a_stall_has_its_own_limit },
    { "a slow server is not replaced", a_slow_server_is_not_replaced },
    { "progress without a commit has a limit", progress_without_a_commit_has_a_limit },
    { "a series of stalls has a limit", a_series_of_stalls_has_a_limit },
    { "a series outlasts short interruptions", a_series_outlasts_short_interruptions },
    { "a primary doubts itself", a_primary_doubts_itself },
    { "replies without confirmations do not count", replies_without_confirmations_do_not_count },
    { "WAL without clients is no commit", wal_without_clients_is_no_commit },
    { "a postmaster that stands is a stall", a_postmaster_that_stands_is_a_stall },
    { "the daemon's own absence proves nothing", the_daemons_own_absence_proves_nothing },
    { "nothing ends sessions that commit", nothing_ends_sessions_that_commit },
    { "a switchover by hand is not undone", a_switchover_by_hand_is_not_undone },
    { "a standby that flaps proves itself", a_standby_that_flaps_proves_itself },
};

const struct unit_suite suite_stall = UNIT_SUITE("stall", tests);
