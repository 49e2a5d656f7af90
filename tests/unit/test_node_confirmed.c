/* test_node_confirmed.c - a node keeps WAL that the election had to keep, and rewinds all other (G3.16). */
#include "unit.h"

#include "agreed_members.h"
#include "agreed_steps.h"
#include "core/log/codec.h"
#include "core/node/decide.h"
#include "core/node/memory.h"
#include "core/node/observe/observe.h"
#include "core/node/steps/keep.h"
#include "standby_view.h"

#define NOW INT64_C(1000000000)
#define FORK 1000
#define END 5000

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct report primary;

static void apply(struct command command)
{
    CU_ASSERT_EQUAL_FATAL(agreed_apply(&cluster, &command), APPLY_OK);
    confirmed_observe_state(&view, &cluster, command.kind);
}

/* A is the primary, and commits wait for k of B and C. This node has its WAL up to END. */
static void begin(int32_t node_id, uint32_t k)
{
    agreed_four(&cluster, k);
    view = standby_view(&cluster, node_id, &primary);
    view.rejoin = REJOIN_REWIND;
    view.pg = (struct pg_status){ .state = PG_STANDBY,
                                  .at_us = NOW,
                                  .timeline = cluster.primary.timeline,
                                  .end = { END },
                                  .replayed = { END },
                                  .end_final = true,
                                  .can_rewind = true,
                                  .conf_present = true,
                                  .conf_loaded = true };
    confirmed_observe_state(&view, &cluster, COMMAND_COUNT);
}

/* The winner's timeline begins at FORK. */
static void promote(int32_t winner)
{
    struct command promoted = agreed_promoted(&cluster);
    promoted.promoted.begin.at = FORK;
    apply(promoted);
    primary = (struct report){ .node_id = winner,
                               .token = cluster.token,
                               .pg_state = PG_PRIMARY,
                               .timeline = cluster.primary.timeline,
                               .history = { 1, { { cluster.primary.from_timeline, { FORK }, 0 } } },
                               .end = { FORK + 100 },
                               .checkpointed = true };
}

static void elect(int32_t winner)
{
    apply(agreed_elect(&cluster, winner, (struct requirement){ 0 }));
    promote(winner);
}

static void fail_over(int32_t winner)
{
    apply(agreed_fence(&cluster));
    elect(winner);
}

/* Otherwise it begins to rewind. */
static bool keeps(void)
{
    node_decide(&cluster, &view, NOW, &plan);
    node_observe_plan(&view, &cluster, &plan, NOW);
    CU_ASSERT_EQUAL(plan.why, plan.keeps_commits ? WHY_STANDBY_KEEPS_COMMITS : WHY_STANDBY_REWIND);
    CU_ASSERT_EQUAL(plan.action.kind == ACT_NONE, plan.keeps_commits);
    return plan.keeps_commits;
}

static void only_a_standby_that_the_election_needed_keeps_all(void)
{
    static const struct {
        int32_t node_id;
        uint32_t k;
        int32_t winner;
        bool keeps;
    } cases[] = { { C, 1, B, true }, { A, 1, B, false }, { C, 2, B, false }, { C, 2, A, true } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].node_id, cases[i].k);
        fail_over(cases[i].winner);
        CU_ASSERT_EQUAL(keeps(), cases[i].keeps);
    }
}

static void what_k_standbys_had_is_kept(void)
{
    static struct report other;

    for (uint64_t replayed = FORK; replayed <= FORK + 8; replayed += 8)
        for (int32_t node_id = A; node_id <= C; node_id += C - A) {
            begin(node_id, node_id == A ? 1 : 2);
            other = (struct report){ .pg_state = PG_STANDBY,
                                     .hello = true,
                                     .following = true,
                                     .directory = agreed_directory(B),
                                     .timeline = cluster.primary.timeline,
                                     .replayed = { replayed } };
            view.reports[cluster_member(&cluster, B) - cluster.members] = &other;
            confirmed_observe_reports(&view, &cluster);
            fail_over(B);
            CU_ASSERT_EQUAL(keeps(), replayed > FORK);
        }
}

/* A gets reports, but no log entries. B is elected, adds A's tail, and is lost. C wins without that tail. */
static void a_tail_confirms_nothing(void)
{
    static const struct {
        int ahead;
        bool hello, following, keeps;
    } cases[] = {
        { 1, true, true, false },  { -1, false, true, false },
        { 0, true, false, false }, /* B is detached, and may have copied that WAL from another standby */
        { 0, true, true, true },   { -1, true, true, true },
    };
    static struct report other;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(A, 1);
        apply(agreed_fence(&cluster));
        other = (struct report){ .pg_state = PG_STANDBY,
                                 .hello = cases[i].hello,
                                 .following = cases[i].following,
                                 .applied = cluster.version + (uint64_t)cases[i].ahead,
                                 .directory = agreed_directory(B),
                                 .timeline = cluster.primary.timeline,
                                 .replayed = { END } };
        view.reports[cluster_member(&cluster, B) - cluster.members] = &other;
        confirmed_observe_reports(&view, &cluster);
        elect(C);
        CU_ASSERT_EQUAL(keeps(), cases[i].keeps);
    }
}

/* Under a fence, the node's WAL grows from `reported` to END. `source`: the leader has ordered a copy from that node.
 */
static void grow_under_fence(uint64_t reported, int32_t source)
{
    apply(agreed_fence(&cluster));
    view.fetch_from = source;
    view.pg.end.at = view.pg.replayed.at = reported;
    confirmed_observe_reports(&view, &cluster);
    view.pg.end.at = view.pg.replayed.at = END;
    confirmed_observe_reports(&view, &cluster);
    view.fetch_from = 0;
    confirmed_observe_reports(&view, &cluster);
}

/* The election of B rests on C's first report, and is committed late. */
static void copied_wal_is_not_kept(void)
{
    static const struct {
        uint64_t reported;
        int32_t source;
        bool keeps;
    } cases[] = { { FORK, A, false }, { FORK + 8, A, true }, { FORK, 0, true } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(C, 1);
        grow_under_fence(cases[i].reported, cases[i].source);
        elect(B);
        confirmed_observe_state(&view, &cluster, COMMAND_COUNT);
        CU_ASSERT_EQUAL(keeps(), cases[i].keeps);
    }
}

static void a_copy_hides_no_loss_on_a_later_timeline(void)
{
    begin(C, 1);
    const struct timeline first = cluster.primary.timeline;
    grow_under_fence(FORK, A);
    elect(B);
    view.pg.timeline = cluster.primary.timeline;
    view.pg.history = primary.history;
    fail_over(B);
    primary.history = (struct history){ 2, { { first, { FORK }, 0 }, { view.pg.timeline, { FORK }, 0 } } };
    CU_ASSERT(keeps());
}

static struct timeline elect_from(int32_t winner, struct timeline timeline)
{
    apply(agreed_fence(&cluster));
    struct command command = agreed_elect(&cluster, winner, (struct requirement){ 0 });
    command.elect.timeline = timeline;
    apply(command);
    return cluster.primary.timeline;
}

/* B is promoted unseen. Then the old primary wins, sends C the rest of its WAL, and dies. B wins again. */
static void what_a_lost_rival_has_sent_is_not_kept(void)
{
    for (int rival = 0; rival <= 1; rival++) {
        begin(C, 1);
        const struct timeline old = cluster.primary.timeline, unseen = elect_from(B, old);
        if (rival)
            (void)elect_from(A, old);
        (void)elect_from(B, unseen);
        promote(B);
        primary.history = (struct history){ 2, { { old, { FORK }, 0 }, { unseen, { FORK }, 0 } } };
        CU_ASSERT_EQUAL(keeps(), !rival);
    }
}

/* The status of a starting server has a timeline, but no end of WAL. */
static void an_unknown_end_is_not_beyond_the_fork(void)
{
    begin(C, 1);
    fail_over(B);
    const struct pg_status started = view.pg;
    view.pg.state = PG_STARTING;
    view.pg.end.at = 0;
    view.pg.end_final = false;
    memset(&plan, 0, sizeof plan);
    struct node_turn turn = { .cluster = &cluster, .view = &view, .plan = &plan, .self = cluster_member(&cluster, C) };
    CU_ASSERT_FALSE(node_keeps_commits(&turn));
    view.pg = started;
    CU_ASSERT(keeps());
}

static void an_accepted_loss_is_none(void)
{
    begin(C, 1);
    apply(agreed_fence(&cluster));
    apply(agreed_override(&cluster, COMMAND_ACCEPT_LOSS, B, FORK));
    elect(B);
    CU_ASSERT_FALSE(keeps());
}

/* The status of a stopped server shows only its last checkpoint. */
static void the_finding_outlasts_its_evidence(void)
{
    begin(C, 1);
    fail_over(B);
    CU_ASSERT_FATAL(keeps() && plan.command_count == 1 && plan.commands[0].kind == COMMAND_KEEP);
    view.primary = NULL;
    CU_ASSERT(keeps());
    apply(agreed_keep(&cluster, C));
    view.confirmed = (struct confirmed){ 0 };
    CU_ASSERT(keeps() && plan.command_count == 0);
    apply(agreed_directory_is(&cluster, C, (struct directory_id){ 4711 }));
    CU_ASSERT_FALSE(member_keeps_commits(cluster_member(&cluster, C)));
}

/* The primary A sees that B has confirmed whole records up to this position. */
static struct pg_status status_with_walsender(uint64_t whole)
{
    struct pg_status seen = view.pg;

    seen.state = PG_PRIMARY;
    seen.conf.requirement_version = cluster.requirement_version;
    seen.walsender_count = 1;
    seen.walsenders[0] = (struct walsender_status){
        .streaming = true, .synchronous = true, .flushed = { END }, .whole = { whole }, .slot = "slot"
    };
    (void)text_copy(seen.walsenders[0].name, NAME_SIZE, cluster_member(&cluster, B)->name);
    return seen;
}

static void begin_as_primary(uint32_t k, uint64_t whole)
{
    begin(A, k);
    const struct pg_status seen = status_with_walsender(whole);
    confirmed_observe_status(&view, &cluster, &seen);
}

/* A new daemon has only the file with the high-water mark, and a snapshot. */
static void restart_from_snapshot(void)
{
    AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };

    cluster_encode(&cluster, &bytes);
    CU_ASSERT_EQUAL_FATAL(cluster_decode(bytes.bytes, bytes.length, &cluster, NULL), 0);
    view.confirmed = (struct confirmed){ 0 };
    confirmed_observe_state(&view, &cluster, COMMAND_COUNT);
}

static void the_old_primary_keeps_what_it_has_acknowledged(void)
{
    for (uint32_t k = 1; k <= 2; k++)
        for (uint64_t whole = FORK; whole <= FORK + 8; whole += 8) {
            begin_as_primary(k, whole);
            fail_over(B);
            restart_from_snapshot();
            CU_ASSERT_EQUAL(keeps(), k == 1 && whole > FORK);
        }
}

static void a_slot_shows_the_last_confirmation(void)
{
    for (int streamed = 0; streamed <= 1; streamed++) {
        begin_as_primary(1, FORK);
        struct pg_status seen = view.pg = status_with_walsender(FORK);
        view.pg.walsender_count = (uint32_t)streamed;
        seen.walsender_count = 0;
        seen.wal.slot_count = 1;
        seen.wal.slots[0] = (struct slot_status){ .name = "slot", .whole = true, .from = { END } };
        confirmed_observe_status(&view, &cluster, &seen);
        view.pg.state = PG_STANDBY;
        fail_over(B);
        CU_ASSERT_EQUAL(keeps(), streamed);
    }
}

/* The second election accepts a loss. That includes the first timeline only if its winner goes on from there. */
static void a_later_election_hides_no_earlier_loss(void)
{
    for (int32_t node_id = A; node_id <= C; node_id += C - A)
        for (int from_first = 0; from_first <= 1; from_first++) {
            if (node_id == A)
                begin_as_primary(1, END);
            else
                begin(C, 1);
            const struct timeline first = cluster.primary.timeline;
            fail_over(B);
            const struct timeline second = cluster.primary.timeline;
            apply(agreed_fence(&cluster));
            cluster.operation.overrides.accepted = true;
            struct command command = agreed_elect(&cluster, B, (struct requirement){ 0 });
            command.elect.timeline = from_first ? first : second;
            apply(command);
            promote(B);
            primary.history = (struct history){ 2, { { first, { FORK }, 0 }, { second, { FORK }, 0 } } };
            restart_from_snapshot();
            CU_ASSERT_EQUAL(keeps(), !from_first);
        }
}

/* Its last checkpoint is before the fork, so the status does not show that it has diverged. */
static void a_server_that_does_not_start_is_not_replaced(void)
{
    for (int wal_gone = 0; wal_gone <= 1; wal_gone++) {
        begin_as_primary(1, END);
        fail_over(B);
        view.rejoin = REJOIN_CLONE;
        view.pg.state = PG_STOPPED;
        view.pg.end.at = FORK - 8;
        view.pg.end_final = false;
        view.repair.ended = wal_gone ? 0 : REPAIR_TRIES;
        view.wal_gone_under.no = wal_gone ? cluster.token.no : 0;
        CU_ASSERT(keeps());
    }
}

static const struct unit_test tests[] = {
    { "only a standby that the election needed keeps all", only_a_standby_that_the_election_needed_keeps_all },
    { "what k standbys had is kept", what_k_standbys_had_is_kept },
    { "a tail confirms nothing", a_tail_confirms_nothing },
    { "copied WAL is not kept", copied_wal_is_not_kept },
    { "a copy hides no loss on a later timeline", a_copy_hides_no_loss_on_a_later_timeline },
    { "what a lost rival has sent is not kept", what_a_lost_rival_has_sent_is_not_kept },
    { "an unknown end is not beyond the fork", an_unknown_end_is_not_beyond_the_fork },
    { "an accepted loss is none", an_accepted_loss_is_none },
    { "the finding outlasts its evidence", the_finding_outlasts_its_evidence },
    { "the old primary keeps what it has acknowledged", the_old_primary_keeps_what_it_has_acknowledged },
    { "a slot shows the last confirmation", a_slot_shows_the_last_confirmation },
    { "a later election hides no earlier loss", a_later_election_hides_no_earlier_loss },
    { "a server that does not start is not replaced", a_server_that_does_not_start_is_not_replaced },
};
const struct unit_suite suite_node_confirmed = UNIT_SUITE("node_confirmed", tests);
