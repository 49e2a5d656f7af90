/* test_continuity.c - each condition under which missing WAL is evidence, and under which a copy is kept (G3.24,
 * G3.25). */
#include "agreed_following.h"
#include "comparison_bench.h"
#include "core/node/facts/continuity.h"
#include "core/node/facts/high_water.h"
#include "core/node/facts/keeping.h"
#include "core/node/observe/observe.h"
#include "core/node/report/report.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/keep.h"

#define UNCHANGED (void)0
#define SELF bench.cluster.members[1]

static struct cluster *const cluster = &bench.cluster;
static struct continuity *const noted = &view.high_water.continuity;

static void lose_synchrony(void)
{
    cluster->requirements[0].k = 0;
}

/* Each case changes one thing about a node whose server was restarted by hand, and has removed the marked segment. */
#define OBSERVE(node, ...) (begin_recycled(node, true, true), __VA_ARGS__, continuity_observe_status(&view, cluster))
#define BLIND(node, ...) ((void)OBSERVE(node, __VA_ARGS__), noted->blind.no != 0)

static void only_the_marked_record_counts_as_missing(void)
{
    CU_ASSERT(BLIND(B, UNCHANGED) && view.wal.continuity.judged.at == known.end.at);
    CU_ASSERT(!BLIND(B, view.evidence.found.result = LOOKUP_UNKNOWN) && view.wal.continuity.judged.at == 0);
    CU_ASSERT(!BLIND(B, view.evidence.expected.end.at++));
    CU_ASSERT(!BLIND(B, view.pg.timeline.no++));
    CU_ASSERT(!BLIND(B, view.pg.end = known.end));
    CU_ASSERT(!BLIND(B, view.wal.continuity.judged = known.end));
    CU_ASSERT(!BLIND(B, noted->server_us = 0));
    CU_ASSERT(!BLIND(B, agreed_standby_cluster(cluster)));
}

static void run_without_postmaster(void)
{
    view.evidence.found.started_us = 0;
    view.pg.clean = true;
}

static void lose_mark(void)
{
    view.high_water = (struct high_water){ 0 };
}

static void only_a_primary_must_keep_its_marker_and_its_mark(void)
{
    CU_ASSERT(BLIND(A, run_without_postmaster()) && !BLIND(B, run_without_postmaster()));
    CU_ASSERT(!BLIND(A, run_without_postmaster(), view.pg.state = PG_PRIMARY));
    CU_ASSERT(BLIND(A, run_without_postmaster(), view.pg.clean = false));
    CU_ASSERT(BLIND(A, run_without_postmaster(), view.pg.clean = false, view.pg.state = PG_ORPHANS));
    CU_ASSERT(!BLIND(A, run_without_postmaster(), view.stop_watched = true));
    CU_ASSERT(BLIND(A, run_without_postmaster(), lose_synchrony()));
    CU_ASSERT(BLIND(A, run_without_postmaster(), cluster->primary.phase = PRIMARY_ELECTED));
    CU_ASSERT(BLIND(A, lose_mark()) && !noted->needs_proof);
    CU_ASSERT(BLIND(A, lose_mark()) && !BLIND(A, lose_mark(), lose_synchrony()));
    CU_ASSERT(!BLIND(A, lose_mark(), view.pg.state = PG_PRIMARY));
    CU_ASSERT(!BLIND(A, lose_mark(), view.pg.was_primary = false));
    CU_ASSERT(!BLIND(A, lose_mark(), view.stop_watched = true));
    CU_ASSERT(!BLIND(B, lose_mark(), view.pg.was_primary = true));
}

/* The watched server has run until its end. */
static void keep_running(void)
{
    noted->server_us = view.evidence.found.started_us = 1000 * SECOND_US;
    view.evidence.found.has_marker = true;
}

static void a_primary_that_has_only_kept_running_may_lose_its_slots(void)
{
    CU_ASSERT(!BLIND(A, keep_running()) && !BLIND(A, keep_running(), view.pg.clean = true));
    CU_ASSERT(!BLIND(A, keep_running(), cluster->pause = PAUSE_ON));
    CU_ASSERT(!BLIND(A, keep_running(), view.pg.state = PG_ORPHANS));
    CU_ASSERT(!BLIND(A, keep_running(), view.evidence.found.started_us -= 99 * SECOND_US));
    CU_ASSERT(BLIND(A, keep_running(), view.evidence.found.has_marker = false));
    CU_ASSERT(BLIND(A, keep_running(), view.evidence.found.started_us += 9 * SECOND_US));
}

static void watch_stop(uint64_t end)
{
    run_without_postmaster();
    view.stop_watched = true;
    view.wal.continuity.stopped_at.at = end;
}

static void a_missing_marker_alone_is_no_evidence(void)
{
    /* Together with a missing record it is, whatever the slots look like. */
    CU_ASSERT(BLIND(A, keep_running(), view.evidence.found.has_marker = view.evidence.found.slotless = false) &&
              noted->needs_proof);
    CU_ASSERT(BLIND(B, view.evidence.found.slotless = false) && !noted->needs_proof);
    CU_ASSERT(BLIND(A, watch_stop(5000)) && !BLIND(A, watch_stop(9000)) && !BLIND(B, watch_stop(5000)));
    CU_ASSERT(!BLIND(A, watch_stop(0)) && view.wal.continuity.stopped_at.at == 9000);
    CU_ASSERT(!BLIND(A, watch_stop(5000), view.pg.state = PG_PRIMARY) && view.wal.continuity.stopped_at.at == 0);
    CU_ASSERT(!BLIND(A, keep_running(), view.evidence.found.has_marker = false, view.pg.state = PG_PRIMARY));
    CU_ASSERT(!BLIND(A, keep_running(), view.evidence.found = (struct wal_lookup){ .result = LOOKUP_FOUND }));
}

static void the_mark_does_not_rise_before_the_node_knows_its_role(void)
{
    CU_ASSERT(!OBSERVE(B, view.hello = false) && noted->blind.no == 0);
    CU_ASSERT(!OBSERVE(A, view.hello = false, lose_mark()));
    CU_ASSERT(OBSERVE(B, view.hello = false, view.evidence.found.result = LOOKUP_FOUND));
}

#define UNPROVED(node, ...) ((void)OBSERVE(node, __VA_ARGS__), noted->unproved.at)
#define FAR 5000000

static void the_doubt_begins_at_the_earliest_record_in_question(void)
{
    CU_ASSERT_EQUAL(UNPROVED(B, UNCHANGED), known.end.at - 1);
    CU_ASSERT_EQUAL(UNPROVED(B, noted->unproved.at = 500), 500);
    CU_ASSERT_EQUAL(UNPROVED(B, noted->unproved.at = 5000), known.end.at - 1);
    CU_ASSERT_EQUAL(UNPROVED(A, view.high_water.end.lsn.at = FAR), 1);
    CU_ASSERT_EQUAL(UNPROVED(A, view.high_water.end.lsn.at = FAR, lose_synchrony()), FAR - 1048576);
    CU_ASSERT_EQUAL(UNPROVED(A, lose_synchrony()), 1);
    CU_ASSERT(BLIND(B, noted->needs_proof = true, view.evidence.found.slotless = false) && noted->needs_proof);
}

static void keep_segment(void)
{
    view.evidence.found.result = LOOKUP_FOUND;
}

#define WATCHES(...)                                                                                                   \
    ((void)OBSERVE(B, keep_segment(), view.pg.postmaster_started_us = 77, __VA_ARGS__), view.high_water_unsaved)

static void a_stopped_primary_and_a_new_server_are_noted(void)
{
    CU_ASSERT_EQUAL(UNPROVED(A, keep_segment(), view.pg.end_final = false), 0);
    CU_ASSERT_EQUAL(UNPROVED(A, keep_segment(), view.stop_watched = true), 0);
    CU_ASSERT_EQUAL(UNPROVED(B, keep_segment(), view.pg.was_primary = true), 0);
    CU_ASSERT(WATCHES(view.pg.state = PG_PRIMARY) && WATCHES(view.pg.state = PG_STANDBY) && noted->server_us == 77);
    CU_ASSERT(!WATCHES(UNCHANGED) && !WATCHES(view.pg.state = PG_STANDBY, view.pg.from_files = true));
    CU_ASSERT(!WATCHES(view.pg.state = PG_STANDBY, noted->server_us = 77));
}

static void begin_blind(int32_t node_id)
{
    begin_recycled(node_id, true, true);
    *noted = (struct continuity){ .unproved = { 1 }, .blind = known.timeline, .needs_proof = true };
}

#define PROVED(node, ...)                                                                                              \
    (begin_blind(node), __VA_ARGS__, continuity_observe_others(&view, cluster), noted->unproved.at == 0)

static void send_to(const char *name, uint64_t flushed)
{
    view.pg.state = PG_PRIMARY;
    view.pg.walsender_count = 1;
    view.pg.walsenders[0].flushed.at = flushed;
    (void)text_copy(view.pg.walsenders[0].name, NAME_SIZE, name);
}

static void find_record_of(int32_t node_id, enum wal_match match)
{
    view.reports[0] = &other;
    view.comparison.last = known;
    view.comparison.questions[0].answer = (struct wal_answer){ node_id, match, known };
}

static void only_a_member_can_end_the_doubt(void)
{
    CU_ASSERT(PROVED(A, send_to("node2", 8500)) && !PROVED(A, send_to("barman", 8500)));
    CU_ASSERT(!PROVED(A, send_to("node2", 9001)) && !PROVED(B, send_to("node3", 8500), view.pg.state = PG_STANDBY));
    CU_ASSERT(PROVED(B, find_record_of(A, MATCH_SAME)) && !PROVED(B, find_record_of(C, MATCH_SAME)));
    CU_ASSERT(
        PROVED(B, find_record_of(A, MATCH_UNKNOWN), answer(&other, B, MATCH_SAME), view.evidence.expected.end.at = 1));
    CU_ASSERT(PROVED(B, find_record_of(A, MATCH_UNKNOWN), answer(&other, B, MATCH_SAME),
                     view.evidence.found.result = LOOKUP_FOUND));
    /* The other node has the record that this one has lost, which proves nothing. */
    CU_ASSERT(!PROVED(B, find_record_of(A, MATCH_UNKNOWN), answer(&other, B, MATCH_SAME)));
    CU_ASSERT(!PROVED(B, find_record_of(A, MATCH_SAME), noted->blind.no = 0));
    CU_ASSERT(PROVED(A, send_to("node2", 8500), noted->unproved.at = 0) && !view.high_water_unsaved);
}

#define SUSPECT(node, ...) ((void)PROVED(node, __VA_ARGS__), continuity_is_suspect(&view))

static void hide_record_of(uint32_t index, int32_t node_id)
{
    noted->needs_proof = false;
    view.comparison.questions[index] = (struct wal_question){ .answer.node_id = node_id, .hidden = true };
}

static void a_blind_spot_makes_a_suspect_only_where_a_slot_should_have_kept_the_wal(void)
{
    CU_ASSERT(SUSPECT(B, UNCHANGED) && SUSPECT(A, UNCHANGED));
    noted->blind.no = 0;
    CU_ASSERT(!continuity_is_suspect(&view));
    CU_ASSERT(!SUSPECT(B, view.pg.timeline.no++) && !SUSPECT(A, view.pg.state = PG_PRIMARY));
    CU_ASSERT(!SUSPECT(B, agreed_standby_cluster(cluster)));
    CU_ASSERT(!SUSPECT(A, hide_record_of(1, B), view.comparison.questions[1].hidden = false));
    CU_ASSERT(SUSPECT(B, cluster->pause = PAUSE_ON, view.high_water.wrote = true));
    CU_ASSERT(!SUSPECT(A, cluster->primary.phase = PRIMARY_ELECTED) && !SUSPECT(A, lose_synchrony()));
    CU_ASSERT(SUSPECT(A, hide_record_of(1, B)) && !SUSPECT(A, hide_record_of(1, 0)) &&
              !SUSPECT(A, hide_record_of(3, W)));
}

#define OWN_START(...) ((void)PROVED(B, __VA_ARGS__), view.wal.continuity.own_start)

static void a_start_by_the_daemon_lasts_until_a_session_shows_the_server(void)
{
    bool *own_start = &view.wal.continuity.own_start;

    CU_ASSERT(OWN_START(view.acting = ACT_START_STANDBY) && OWN_START(view.acting = ACT_START_PRIMARY));
    CU_ASSERT(OWN_START(view.acting = ACT_PROMOTE) && !OWN_START(*own_start = true));
    CU_ASSERT(OWN_START(*own_start = true, view.pg.state = PG_STARTING) &&
              OWN_START(*own_start = view.pg.from_files = true));
}

static void only_records_within_the_blind_spot_are_hidden(void)
{
    CU_ASSERT((begin_blind(B), continuity_hides(&view, known)));
    CU_ASSERT((begin_blind(B), noted->unproved = known.end, !continuity_hides(&view, known)));
    CU_ASSERT((begin_blind(B), view.pg.end = known.end, !continuity_hides(&view, known)));
    struct wal_question question = { .answer.record = known, .of_standby = true };
    begin_blind(B);
    comparison_answer(&view, &question, found(11), found(11));
    CU_ASSERT(!question.hidden && question.answer.match == MATCH_SAME);
}

/* The primary was started without a comparison, and has removed the WAL in which this standby's last record lies. */
static void begin_uncompared(void)
{
    begin_standby(PG_STOPPED);
    other.comparison.unproved.at = 1;
    other.wal.oldest.at = 4096;
    view.high_water.confirmed = view.high_water.end;
}

#define DOUBTS(...) (begin_uncompared(), __VA_ARGS__, continuity_doubts(&view, cluster))

static void a_sound_standby_doubts_a_primary_that_has_removed_its_record(void)
{
    CU_ASSERT(DOUBTS(UNCHANGED) && !DOUBTS(view.primary = NULL) && !DOUBTS(other.comparison.unproved.at = 0));
    CU_ASSERT(!DOUBTS(other.wal.oldest.at = 0) && !DOUBTS(view.high_water.strayed = true));
    CU_ASSERT(!DOUBTS(view.wal.continuity.suspect = true, noted->blind.no = 1));
    CU_ASSERT(DOUBTS(view.high_water.confirmed.lsn.at = 0, cluster->policy.durability = DURABILITY_ASYNC));
}

static struct comparison_report own;

#define EVIDENCE(evidence, what, ...)                                                                                  \
    CU_ASSERT((begin_standby(PG_STANDBY), own = (struct comparison_report){ 0 }, __VA_ARGS__,                          \
               last_copy_find(GIVE_UP_##what, &SELF, &own, &other) == LAST_COPY_##evidence))

static void each_evidence_protects_only_what_it_is_about(void)
{
    EVIDENCE(FORKED, DATA, own.foreign = true, SELF.kept = SELF.directory);
    EVIDENCE(NO, OLD_DATA, own.foreign = true, SELF.kept = SELF.directory);
    EVIDENCE(NO, DATA, own.foreign = true);
    EVIDENCE(OF_COMMITS, DATA, SELF.kept = SELF.directory);
    EVIDENCE(OF_COMMITS, OLD_DATA, SELF.kept.no = 99);
    EVIDENCE(NO, DATA, SELF.kept.no = 99);
    EVIDENCE(NO, WAL, other.comparison.unrecoverable = true);
    EVIDENCE(NO, DATA, own.doubts_primary = SELF.written_off = true);
    CU_ASSERT_EQUAL(last_copy_find(GIVE_UP_SERVER, &SELF, NULL, NULL), LAST_COPY_NO);
    CU_ASSERT_EQUAL(last_copy_find(GIVE_UP_DATA, &SELF, NULL, NULL), LAST_COPY_NO);
    CU_ASSERT_STRING_EQUAL(last_copy_text(LAST_COPY_FORKED), "acknowledged commits");
}

static void order_rebuild(void)
{
    SELF.reinit = (struct reinit){ .at = 1, .step = REINIT_CHECKED };
}

#define LAST_COPY(what, ...) (begin_standby(PG_STANDBY), __VA_ARGS__, node_is_last_copy(new_turn(), GIVE_UP_##what))

static void the_log_protects_only_the_data_that_it_describes(void)
{
    CU_ASSERT(LAST_COPY(DATA, SELF.kept = SELF.directory));
    CU_ASSERT(!LAST_COPY(DATA, SELF.kept = SELF.directory, order_rebuild()));
    CU_ASSERT(!LAST_COPY(DATA, SELF.kept = SELF.directory, view.directory.no++));
    CU_ASSERT(LAST_COPY(DATA, SELF.kept = SELF.directory, view.directory.no = DIRECTORY_UNPERMITTED));
    CU_ASSERT(LAST_COPY(SERVER, view.comparison.overwritten = true, SELF.directory.no++));
}

static void shun_source(void)
{
    view.damaged_source = (struct damaged_source){ .under = cluster->token };
}

#define REFUSES(kind, ...) (begin_standby(PG_STOPPED), __VA_ARGS__, node_refuses_copy(new_turn(), ACT_##kind))

static void a_damaged_source_is_not_cloned_again_without_an_order(void)
{
    CU_ASSERT(REFUSES(CLONE, shun_source()) && !REFUSES(REWIND, shun_source()) && plan.why != WHY_STANDBY_LAST_COPY);
    CU_ASSERT(!REFUSES(CLONE, shun_source(), view.damaged_source.under.no++));
    CU_ASSERT(!REFUSES(CLONE, shun_source(), order_rebuild()));
    keeping_observe_result(&view, &(struct pg_result){ .kind = ACT_REWIND }, now_us);
    keeping_observe_result(&view, &(struct pg_result){ .kind = ACT_CLONE, .code = -(int)ERR_BACKUP }, now_us);
    CU_ASSERT(token_is(view.damaged_source.under, cluster->token));
}

static bool lists(enum problem_name name)
{
    static struct problems problems;

    problems.count = 0;
    keeping_list_problems(&view, cluster, &problems);
    return problems_named(&problems, name) != NULL;
}

static void status_names_a_damaged_source_and_a_fragile_server(void)
{
    begin_standby(PG_STANDBY);
    CU_ASSERT(!lists(PROBLEM_CLONE_SOURCE_DAMAGED) && !lists(PROBLEM_RESTART_WOULD_LOSE_DATA));
    shun_source();
    view.pg.receiver_streaming = view.comparison.overwritten = true;
    CU_ASSERT(lists(PROBLEM_CLONE_SOURCE_DAMAGED) && lists(PROBLEM_RESTART_WOULD_LOSE_DATA));
    view.pg.at_us = 86400 * SECOND_US;
    CU_ASSERT(!lists(PROBLEM_CLONE_SOURCE_DAMAGED));
    view.pg.receiver_streaming = false;
    CU_ASSERT(lists(PROBLEM_CLONE_SOURCE_DAMAGED));
}

static bool takes_back(enum act_kind planned)
{
    struct node_turn *turn = new_turn();

    plan.action.kind = planned;
    node_take_data_back(turn);
    return plan.action.kind == ACT_TAKE_BACK;
}

/* An automatic clone has set the data aside, and rejoin allows no other one. */
#define TAKES_BACK(planned, ...)                                                                                       \
    (begin_standby(PG_ABSENT), view.pg.set_aside = SET_ASIDE_AUTOMATICALLY, view.rejoin = REJOIN_REWIND, __VA_ARGS__,  \
     takes_back(ACT_##planned))

static void fail_over_long_ago(void)
{
    view.rejoin = REJOIN_CLONE;
    agreed_do_fence(cluster);
    view.operation_seen = cluster->operation.at;
}

static void data_is_taken_back_once_no_clone_can_follow(void)
{
    CU_ASSERT(TAKES_BACK(CLONE, UNCHANGED) && plan.why == WHY_STANDBY_START && !TAKES_BACK(KILL, UNCHANGED));
    CU_ASSERT(!TAKES_BACK(NONE, view.pg.state = PG_STOPPED));
    CU_ASSERT(!TAKES_BACK(NONE, fail_over_long_ago(), view.operation_since_us = now_us - 59 * SECOND_US));
    CU_ASSERT(TAKES_BACK(NONE, fail_over_long_ago()) && !TAKES_BACK(NONE, fail_over_long_ago(), view.operation_seen++));
    CU_ASSERT(TAKES_BACK(CLONE, view.failed_kind = ACT_CLONE, view.failed_count = 3));
    CU_ASSERT(TAKES_BACK(CLONE, view.failed_kind = ACT_TAKE_BACK, view.failed_count = 2));
    view.failed_count++;
    CU_ASSERT(!takes_back(ACT_CLONE) && takes_back(ACT_NONE) && plan.why != WHY_STANDBY_START);
}

static const struct unit_test tests[] = {
    { "only the marked record counts as missing", only_the_marked_record_counts_as_missing },
    { "only a primary must keep its marker and its mark", only_a_primary_must_keep_its_marker_and_its_mark },
    { "the mark does not rise before the node knows its role", the_mark_does_not_rise_before_the_node_knows_its_role },
    { "the doubt begins at the earliest record in question", the_doubt_begins_at_the_earliest_record_in_question },
    { "a stopped primary and a new server are noted", a_stopped_primary_and_a_new_server_are_noted },
    { "only a member can end the doubt", only_a_member_can_end_the_doubt },
    { "a primary that has only kept running may lose its slots",
      a_primary_that_has_only_kept_running_may_lose_its_slots },
    { "a missing marker alone is no evidence", a_missing_marker_alone_is_no_evidence },
    { "a blind spot makes a suspect only where a slot should have kept the WAL",
      a_blind_spot_makes_a_suspect_only_where_a_slot_should_have_kept_the_wal },
    { "a start by the daemon lasts until a session shows the server",
      a_start_by_the_daemon_lasts_until_a_session_shows_the_server },
    { "only records within the blind spot are hidden", only_records_within_the_blind_spot_are_hidden },
    { "a sound standby doubts a primary that has removed its record",
      a_sound_standby_doubts_a_primary_that_has_removed_its_record },
    { "each evidence protects only what it is about", each_evidence_protects_only_what_it_is_about },
    { "the log protects only the data that it describes", the_log_protects_only_the_data_that_it_describes },
    { "a damaged source is not cloned again without an order", a_damaged_source_is_not_cloned_again_without_an_order },
    { "status names a damaged source and a fragile server", status_names_a_damaged_source_and_a_fragile_server },
    { "data is taken back once no clone can follow", data_is_taken_back_once_no_clone_can_follow },
};
const struct unit_suite suite_continuity = UNIT_SUITE("continuity", tests);
