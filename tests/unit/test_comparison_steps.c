/* test_comparison_steps.c - each condition by which a node names, looks up, reports and saves records of WAL. */
#include "agreed_following.h"
#include "comparison_bench.h"
#include "core/node/facts/comparison.h"
#include "core/node/facts/damage.h"
#include "core/node/observe/observe.h"
#include "core/node/roles/roles.h"
#include "core/node/steps/await.h"

/* Each case changes something about the running standby B. */
#define WITH(...) (begin_standby(PG_STANDBY), __VA_ARGS__)
#define UNCHANGED (void)0

static struct comparison_memory *const memory = &view.comparison;

static void differ(void)
{
    view.wal.directory = view.directory;
    view.wal.differs = true;
}

static void stream(void)
{
    memory->streamed_by = view.pg.postmaster_started_us = 77;
    view.pg.receiver_streaming = true;
}

/* Replay stood at 1000 in the turn before. */
#define OBSERVED(field, ...)                                                                                           \
    (WITH(memory->replayed.at = view.pg.replayed.at = 1000, view.pg.postmaster_started_us = 77, __VA_ARGS__),          \
     comparison_observe(&view, now_us), field)

static void only_replayed_wal_proves_a_stream(void)
{
    CU_ASSERT(OBSERVED(memory->streamed_by, view.pg.receiver_streaming = true, view.pg.replayed.at++) == 77);
    CU_ASSERT(!OBSERVED(memory->streamed_by, view.pg.receiver_streaming = true));
    CU_ASSERT(!OBSERVED(memory->streamed_by, view.pg.replayed.at++));
    CU_ASSERT(!OBSERVED(memory->streamed_by, view.pg.receiver_streaming = true, memory->replayed.at = 0));
    CU_ASSERT(!OBSERVED(memory->streamed_by, view.pg.receiver_streaming = true, view.pg.replayed.at++,
                        view.pg.state = PG_STARTING));
    CU_ASSERT(WITH(stream(), node_has_streamed(&view)) && !WITH(node_has_streamed(&view)));
    CU_ASSERT(!WITH(stream(), view.pg.state = PG_STOPPED, node_has_streamed(&view)));
    CU_ASSERT(!WITH(stream(), view.pg.postmaster_started_us++, node_has_streamed(&view)));
}

static void it_notes_where_and_since_when_replay_stands(void)
{
    CU_ASSERT(!OBSERVED(memory->idle_since_us, UNCHANGED) && memory->replayed.at == 1000);
    CU_ASSERT(OBSERVED(memory->idle_since_us, view.pg.state = PG_STOPPED) && memory->replayed.at == 0);
    CU_ASSERT(OBSERVED(memory->idle_since_us, view.pg.receiver_streaming = true) == now_us);
    CU_ASSERT(OBSERVED(memory->idle_since_us, view.pg.replayed.at++) == now_us);
    CU_ASSERT(!OBSERVED(memory->replayed.at, view.pg.from_files = true));
    CU_ASSERT(OBSERVED(view.pg.end.at, view.pg.replay_starved = true) == known.end.at);
    CU_ASSERT(OBSERVED(view.pg.end.at, view.high_water.forked = true) == known.end.at);
    CU_ASSERT(OBSERVED(view.pg.end.at, view.high_water.forked = view.pg.replay_starved = view.pg.from_files = true) ==
              known.end.at);
}

static void a_finding_lasts_until_a_stop_or_a_repair(void)
{
    CU_ASSERT(OBSERVED(memory->overwritten, memory->overwritten = true) && !memory->restartable);
    CU_ASSERT(!OBSERVED(memory->overwritten, memory->overwritten = true, view.pg.state = PG_STOPPED));
    CU_ASSERT(!OBSERVED(memory->overwritten, memory->overwritten = true, view.pg.replayed.at++));
    CU_ASSERT(OBSERVED(memory->overwritten, memory->overwritten = view.pg.from_files = true, view.pg.replayed.at++));
    CU_ASSERT(!OBSERVED(memory->overwritten, memory->overwritten = memory->restartable = true) && !memory->restartable);
    CU_ASSERT(OBSERVED(memory->restartable, view.high_water.forked = true, view.pg.state = PG_STOPPED));
    CU_ASSERT(OBSERVED(memory->mend_tried, differ(), memory->mend_tried = true));
}

#define NAMES(...) (WITH(view.pg.replayed.at = 1500, __VA_ARGS__), comparison_choose_last(&view, &bench.cluster).end.at)

static void only_the_clusters_wal_is_compared(void)
{
    CU_ASSERT_EQUAL(NAMES(UNCHANGED), 2000);
    CU_ASSERT_EQUAL(NAMES(view.pg.state = PG_PRIMARY), 0);
    CU_ASSERT_EQUAL(NAMES(view.pg.state = PG_ABSENT), 0);
    CU_ASSERT_EQUAL(NAMES(view.pg.needs_wal = true), 0);
    CU_ASSERT_EQUAL(NAMES(view.pg.timeline.no = 0), 0);
    CU_ASSERT_EQUAL(NAMES(view.pg.unstarted_copy = true), 0);
    CU_ASSERT_EQUAL(NAMES(view.pg.timeline.no += 7), 0);
}

static void fork_primary(uint32_t timeline, uint64_t at)
{
    other.history = (struct history){ .count = 1, .rows = { { .timeline = { timeline }, .end = { at } } } };
}

static void begin_own_timeline_at(uint64_t at)
{
    view.pg.history =
        (struct history){ .count = 1, .rows = { { .timeline = { AGREED_TIMELINE - 1 }, .end = { at } } } };
}

static void a_node_names_the_last_record_that_the_primary_can_have(void)
{
    CU_ASSERT_EQUAL(NAMES(view.pg.replay_starved = true), 1500);
    CU_ASSERT_EQUAL(NAMES(view.wal.stuck.lasts = true), 1500);
    CU_ASSERT_EQUAL(NAMES(view.pg.replay_starved = view.pg.from_files = true), 2000);
    CU_ASSERT_EQUAL(NAMES(view.pg.replay_starved = true, view.pg.state = PG_STOPPED), 2000);
    CU_ASSERT_EQUAL(NAMES(view.pg.replay_starved = true, differ()), 2000);
    CU_ASSERT_EQUAL(NAMES(view.pg.replay_starved = view.high_water.strayed = true), 1500);
    CU_ASSERT_EQUAL(NAMES(view.wal.directory = view.directory, view.wal.end.lsn.at = 2500), 2500);
    CU_ASSERT_EQUAL(NAMES(fork_primary(AGREED_TIMELINE, 1800)), 1800);
    CU_ASSERT_EQUAL(comparison_choose_last(&view, &bench.cluster).checksum, 0);
    CU_ASSERT_EQUAL(NAMES(fork_primary(AGREED_TIMELINE, 2200)), 2000);
    CU_ASSERT_EQUAL(NAMES(fork_primary(AGREED_TIMELINE - 1, 1800)), 2000);
    CU_ASSERT_EQUAL(NAMES(fork_primary(AGREED_TIMELINE, 1800), begin_own_timeline_at(1900)), 2000);
    CU_ASSERT_EQUAL(NAMES(fork_primary(AGREED_TIMELINE, 1800), other.pg_state = PG_STOPPED), 2000);
    CU_ASSERT_EQUAL(NAMES(view.primary = NULL), 2000);
    view.wal = (struct wal_memory){ .directory = view.directory, .end = { { AGREED_TIMELINE - 1 }, known.end } };
    CU_ASSERT_EQUAL(comparison_choose_last(&view, &bench.cluster).checksum, 0);
}

static bool is_overwritten(uint64_t replayed, uint64_t end, enum lookup_result result)
{
    begin_standby(PG_STANDBY);
    memory->replayed.at = replayed;
    comparison_take_last(&view, (struct wal_record){ .end = { end } },
                         (struct wal_lookup){ .result = result, .record = { .checksum = 5, .end = { end + 8 } } });
    CU_ASSERT_EQUAL(memory->last.checksum, 0);
    return memory->overwritten;
}

static void only_a_valid_record_over_the_replayed_end_is_evidence(void)
{
    CU_ASSERT(is_overwritten(2000, 2000, LOOKUP_FOUND) && !is_overwritten(1000, 2000, LOOKUP_FOUND));
    CU_ASSERT(!is_overwritten(2000, 2000, LOOKUP_INVALID) && !is_overwritten(8192 + 24, 8192 + 24, LOOKUP_FOUND));
}

static bool looks_up(void)
{
    return comparison_take_question(&view, &bench.cluster, 0, now_us);
}

/* The primary names its last record. */
#define LOOKS_UP(...)                                                                                                  \
    (WITH(view.reports[0] = &other, other.comparison.last = known, view.pg.at_us = now_us, __VA_ARGS__), looks_up())

static void only_a_record_of_its_own_history_is_looked_up(void)
{
    CU_ASSERT(LOOKS_UP(view.pg.receiver_streaming = true));
    CU_ASSERT(!LOOKS_UP(view.pg.receiver_streaming = true, other.node_id = C));
    CU_ASSERT(LOOKS_UP(other.node_id = C));
    CU_ASSERT(!LOOKS_UP(view.reports[0] = NULL));
    CU_ASSERT(!LOOKS_UP(other.comparison.last.end.at = 0));
    CU_ASSERT(!LOOKS_UP(view.pg.needs_wal = true));
    CU_ASSERT(!LOOKS_UP(differ()));
    CU_ASSERT(!LOOKS_UP(other.system_identifier++));
    CU_ASSERT(!LOOKS_UP(begin_own_timeline_at(2500)));
}

static void a_record_is_looked_up_once_for_each_status(void)
{
    CU_ASSERT(LOOKS_UP(UNCHANGED) && !looks_up());
    CU_ASSERT((other.node_id = C, looks_up()));
    CU_ASSERT((other.comparison.last.checksum++, looks_up()));
    CU_ASSERT((other.comparison.stuck = true, looks_up()));
    memory->questions[0].answer.match = MATCH_SAME;
    CU_ASSERT((view.pg.at_us++, looks_up()));
    /* The record of a node that streams has to stand still first, and is not looked up again once it was found. */
    CU_ASSERT(!LOOKS_UP(other.receiver_streaming = true));
    CU_ASSERT((view.pg.at_us++, looks_up()));
    memory->questions[0].answer.match = MATCH_SAME;
    CU_ASSERT((view.pg.at_us++, !looks_up()));
}

static enum wal_match judge(struct wal_lookup at, enum lookup_result next)
{
    struct wal_question question = { .answer = { A, MATCH_PENDING, known }, .of_standby = true };

    comparison_answer(&view, &question, at, (struct wal_lookup){ .result = next });
    return question.answer.match;
}

static void be_primary(uint64_t end, uint32_t segment_bytes)
{
    begin_standby(PG_PRIMARY);
    view.pg.end.at = view.pg.flushed.at = end;
    view.pg.at_us = now_us;
    view.pg.wal.room.segment_bytes = segment_bytes;
}

static void only_a_running_primary_judges_what_it_does_not_find(void)
{
    const struct wal_lookup invalid = { .result = LOOKUP_INVALID };

    CU_ASSERT((be_primary(1500, 0), judge(invalid, LOOKUP_UNKNOWN) == MATCH_UNKNOWN));
    CU_ASSERT((be_primary(3000, 0), judge(invalid, LOOKUP_UNKNOWN) == MATCH_DAMAGED));
    CU_ASSERT((be_primary(3000, 1000), judge(invalid, LOOKUP_UNKNOWN) == MATCH_UNKNOWN));
    CU_ASSERT(judge(found(11), LOOKUP_FOUND) == MATCH_SAME && judge(found(12), LOOKUP_INVALID) == MATCH_DIFFERENT);
    CU_ASSERT((be_primary(1500, 4096), view.pg.timeline.no++, judge(invalid, LOOKUP_UNKNOWN) == MATCH_UNKNOWN));
    CU_ASSERT((be_primary(1500, 4096), view.pg.from_files = true, judge(invalid, LOOKUP_UNKNOWN) == MATCH_UNKNOWN));
    view.acting = ACT_START_PRIMARY;
    CU_ASSERT(judge(invalid, LOOKUP_UNKNOWN) == MATCH_PENDING && judge(found(11), LOOKUP_UNKNOWN) == MATCH_SAME);
}

static struct comparison_report report;

static void make_report(void)
{
    report = (struct comparison_report){ 0 };
    comparison_report(&view, &bench.cluster, &report);
}

/* The standby has found the record of the running primary. */
#define ANSWERS(...)                                                                                                   \
    (WITH(view.reports[0] = &other, memory->questions[0].answer = (struct wal_answer){ A, MATCH_SAME, known },         \
          __VA_ARGS__),                                                                                                \
     make_report(), report.count == 1)

static void answer_as_primary(void)
{
    view.node_id = A;
    other.node_id = memory->questions[0].answer.node_id = B;
}

static void an_answer_is_sent_if_it_is_bad_or_awaited(void)
{
    CU_ASSERT(!ANSWERS(UNCHANGED) && ANSWERS(other.pg_state = PG_STOPPED));
    CU_ASSERT(!ANSWERS(other.pg_state = PG_STOPPED, other.node_id = memory->questions[0].answer.node_id = C));
    CU_ASSERT(!ANSWERS(other.pg_state = PG_STOPPED, memory->questions[0].answer.node_id = C));
    CU_ASSERT(!ANSWERS(other.pg_state = PG_STOPPED, memory->questions[0].answer.match = MATCH_PENDING));
    CU_ASSERT(ANSWERS(other.comparison.suspect = true) && ANSWERS(memory->questions[0].answer.match = MATCH_DIFFERENT));
    CU_ASSERT(ANSWERS(answer_as_primary()) && !ANSWERS(answer_as_primary(), other.receiver_streaming = true));
    CU_ASSERT(!ANSWERS(answer_as_primary(), agreed_do_fence(&bench.cluster)));
    CU_ASSERT(ANSWERS(agreed_do_fence(&bench.cluster), memory->streamed_by = 0));
    CU_ASSERT(!ANSWERS(agreed_do_fence(&bench.cluster), memory->streamed_by = view.pg.postmaster_started_us = 5));
    CU_ASSERT(!ANSWERS(agreed_standby_cluster(&bench.cluster)) && !ANSWERS(bench.cluster.following.hold.on = true));
    CU_ASSERT(ANSWERS(agreed_standby_cluster(&bench.cluster), bench.cluster.following.hold.on = true));
}

static void a_report_tells_what_is_known_about_its_own_wal(void)
{
    CU_ASSERT(WITH(make_report(), report.stuck && !report.foreign && report.last.end.at != 0));
    CU_ASSERT(
        WITH(view.pg.replayed.at++, memory->last.checksum = 0, make_report(), !report.stuck && !report.last.end.at));
    CU_ASSERT(WITH(view.pg.state = PG_STOPPED, make_report(), !report.stuck));
    CU_ASSERT(WITH(differ(), make_report(), report.foreign));
    CU_ASSERT(WITH(memory->overwritten = true, make_report(), report.foreign));
    CU_ASSERT(WITH(view.wal.continuity.suspect = true, view.high_water.continuity.blind.no = 1, make_report(),
                   report.foreign));
    CU_ASSERT(WITH(comparison_ask(&view, NULL) == MATCH_PENDING));
    CU_ASSERT(WITH(memory->last.checksum = 0, comparison_ask(&view, &other) == MATCH_UNKNOWN));
}

#define DISAGREES(...) (WITH(view.reports[0] = &other, __VA_ARGS__), comparison_disagrees(&view, 0))

static void either_node_may_find_the_difference(void)
{
    struct wal_answer *own = &memory->questions[0].answer;

    CU_ASSERT(DISAGREES(answer(&other, B, MATCH_DIFFERENT)) && !DISAGREES(view.reports[0] = NULL));
    CU_ASSERT(DISAGREES(own->node_id = A, own->match = MATCH_DIFFERENT));
    CU_ASSERT(!DISAGREES(own->node_id = C, own->match = MATCH_DIFFERENT) && !DISAGREES(own->node_id = A));
}

#define FRAGILE(...) (WITH(__VA_ARGS__), comparison_is_fragile(&view))

static void only_a_standby_that_has_received_other_wal_is_fragile(void)
{
    CU_ASSERT(FRAGILE(differ()) && !FRAGILE(differ(), view.high_water.wrote = true));
    CU_ASSERT(!FRAGILE(differ(), view.pg.state = PG_STOPPED));
    CU_ASSERT(!FRAGILE(differ(), view.evidence.found.result = LOOKUP_RESET));
}

#define SAVES(task, ...)                                                                                               \
    CU_ASSERT((WITH(__VA_ARGS__), comparison_plan_saving(&view, &bench.cluster, now_us) == SAVING_##task))

static void stand(void)
{
    memory->replayed = view.pg.replayed = known.end;
    view.pg.replay_starved = true;
}

static void stand_detached_with_other_wal(void)
{
    stand();
    differ();
    view.pg.conf.upstream = 0;
    view.pg.conf_loaded = true;
}

static void wal_is_saved_while_it_may_be_received_again(void)
{
    SAVES(WRITE, stand());
    SAVES(NOTHING, stand(), view.pg.needs_wal = true);
    SAVES(NOTHING, stand(), agreed_do_fence(&bench.cluster));
    SAVES(NOTHING, stand(), memory->saving = SAVING_MEND);
    SAVES(NOTHING, stand(), memory->replayed.at = 0);
    SAVES(NOTHING, stand(), view.pg.replay_starved = false);
    SAVES(NOTHING, stand(), view.pg.conf.upstream = 0);
    SAVES(NOTHING, stand(), memory->saved = known.end);
    SAVES(NOTHING, stand(), memory->idle_since_us = now_us);
    SAVES(WRITE, stand(), memory->idle_since_us = now_us, view.wal.stuck.at = known.end);
    SAVES(DROP, view.pg.state = PG_PRIMARY);
    SAVES(NOTHING, view.pg.state = PG_PRIMARY, memory->tidy = true);
    SAVES(DROP, stand(), stream());
    SAVES(WRITE, stand(), stream(), memory->streamed_by = 0);
    SAVES(WRITE, stand(), stream(), view.pg.receiver_streaming = false);
    SAVES(NOTHING, stand(), stream(), memory->saved = known.end);
}

static void saved_wal_is_put_back_only_without_a_receiver(void)
{
    SAVES(MEND, stand_detached_with_other_wal());
    SAVES(NOTHING, stand_detached_with_other_wal(), memory->replayed.at = 0);
    SAVES(NOTHING, stand_detached_with_other_wal(), view.pg.conf.upstream = A);
    SAVES(NOTHING, stand_detached_with_other_wal(), view.pg.conf_loaded = false);
    SAVES(NOTHING, stand_detached_with_other_wal(), view.pg.receiver = true);
    SAVES(NOTHING, stand_detached_with_other_wal(), view.pg.has_received = false);
    SAVES(NOTHING, stand_detached_with_other_wal(), memory->saving = SAVING_WRITE);
    comparison_end_saving(&view, true);
    CU_ASSERT(!memory->restartable);
    memory->restartable = true;
    comparison_end_saving(&view, false);
    CU_ASSERT(memory->restartable);
}

#define HOLDS_START(...)                                                                                               \
    (WITH(stand(), comparison_begin_saving(&view, SAVING_WRITE), __VA_ARGS__), comparison_holds_start(&view))

static void a_start_waits_for_the_copy_after_a_sign_of_damage(void)
{
    CU_ASSERT(HOLDS_START(differ()) && HOLDS_START(memory->saving = SAVING_MEND));
    CU_ASSERT(HOLDS_START(view.failed_kind = ACT_START_STANDBY, view.failed_count = 1));
    CU_ASSERT(!HOLDS_START(view.failed_kind = ACT_START_STANDBY) && !HOLDS_START(view.failed_count = 1));
}

static void only_known_damage_is_described(void)
{
    struct wal_answer *own = &memory->questions[0].answer;
    char text[TEXT_SIZE];

    CU_ASSERT(WITH(own->node_id = A, own->match = MATCH_DAMAGED, comparison_describe(&view, text)));
    CU_ASSERT(!WITH(own->match = MATCH_DAMAGED, comparison_describe(&view, text)));
    CU_ASSERT(!WITH(own->node_id = A, comparison_describe(&view, text)));
}

#define AWAITS(...) (WITH(__VA_ARGS__), node_awaits_comparison(new_turn()))

static void a_standby_waits_for_the_answer_before_it_acts(void)
{
    const int64_t timeout_us = (active(&bench.cluster), assess_current_us(&bench.cluster));

    CU_ASSERT(AWAITS(UNCHANGED) && !AWAITS(view.acting = ACT_START_STANDBY));
    CU_ASSERT(!AWAITS(view.acting = ACT_REWIND) && !AWAITS(view.acting = ACT_CLONE));
    CU_ASSERT(AWAITS(stream()) && AWAITS(agreed_do_fence(&bench.cluster)));
    CU_ASSERT(!AWAITS(stream(), agreed_do_fence(&bench.cluster)));
    CU_ASSERT(!AWAITS(answer(&other, B, MATCH_SAME), view.pg.stored.reading = true));
    CU_ASSERT(AWAITS(answer(&other, B, MATCH_SAME), view.pg.stored.reading = true, view.pg.state = PG_STOPPED));
    CU_ASSERT(AWAITS(memory->waits_since_us = now_us - timeout_us));
    CU_ASSERT(!AWAITS(memory->waits_since_us = now_us - timeout_us, view.primary = NULL));
}

/* The node has followed a source, its cluster was promoted, and the usual wait for the primary's answer is over. */
static void is_promoted_from_source(bool contradicts)
{
    memory->directory = view.directory;
    view.pg.conf.upstream = 0;
    view.source.observed = true;
    view.source.contradicts = contradicts;
    comparison_observe(&view, now_us);
    view.source = (struct source_memory){ 0 };
    memory->waits_since_us = 1;
}

#define AWAITS_AFTER_SOURCE(...) AWAITS(is_promoted_from_source(true), __VA_ARGS__, comparison_observe(&view, now_us))

static void wal_beyond_the_source_waits_for_a_silent_primary(void)
{
    CU_ASSERT(AWAITS_AFTER_SOURCE(view.primary = NULL) && !plan.awaits_answer);
    CU_ASSERT(!AWAITS_AFTER_SOURCE(UNCHANGED));
    CU_ASSERT(!AWAITS_AFTER_SOURCE(view.primary = NULL, view.pg.conf.upstream = A));
    CU_ASSERT(!AWAITS_AFTER_SOURCE(view.primary = NULL, view.pg.state = PG_PRIMARY));
    CU_ASSERT(AWAITS_AFTER_SOURCE(view.primary = NULL, stream(), agreed_do_fence(&bench.cluster)));
    CU_ASSERT(!AWAITS(is_promoted_from_source(false), view.primary = NULL));
}

#define KEEPS_AWAY(act, ...)                                                                                           \
    CU_ASSERT((WITH(__VA_ARGS__), node_keeps_own_wal(new_turn()) && plan.action.kind == ACT_##act))
#define MAY_FOLLOW(...) CU_ASSERT((WITH(__VA_ARGS__), !node_keeps_own_wal(new_turn())))

static void a_standby_is_cut_off_from_wal_that_differs(void)
{
    KEEPS_AWAY(STOP, differ(), view.pg.state = PG_STARTING);
    KEEPS_AWAY(NONE, differ(), view.pg.state = PG_STARTING, view.pg.conf.upstream = 0);
    KEEPS_AWAY(DETACH, differ(), view.pg.conf.upstream = 0, view.pg.receiver = true);
    MAY_FOLLOW(differ(), view.pg.state = PG_ORPHANS);
    MAY_FOLLOW(differ(), view.pg.needs_wal = true);
    MAY_FOLLOW(answer(&other, B, MATCH_DIFFERENT), bench.cluster.members[1].written_off = true);
    MAY_FOLLOW(view.primary = NULL);
    KEEPS_AWAY(DETACH, memory->overwritten = true, answer(&other, B, MATCH_SAME));
    CU_ASSERT(!plan.forked);
    /* The verdict of a primary that does not run is not final. */
    KEEPS_AWAY(DETACH, answer(&other, B, MATCH_DIFFERENT), other.pg_state = PG_STOPPED);
    CU_ASSERT(!plan.forked);
    KEEPS_AWAY(DETACH, memory->overwritten = true, memory->last.checksum = 0, other.pg_state = PG_STOPPED);
    CU_ASSERT(!plan.forked);
}

static void a_working_stream_is_not_left_for_damage_on_the_primary(void)
{
    MAY_FOLLOW(answer(&other, B, MATCH_DAMAGED), view.pg.receiver_streaming = true);
    KEEPS_AWAY(DETACH, answer(&other, B, MATCH_DAMAGED), view.pg.receiver_streaming = view.wal.stuck.lasts = true);
    CU_ASSERT_EQUAL(plan.problem, PROBLEM_STANDBY_WAL_GONE);
}

static bool rescues(int64_t at_us, int64_t last_us)
{
    struct node_turn *turn = new_turn();

    turn->now_us = at_us;
    memory->rescued_at_us = last_us;
    return node_rescues_commits(turn, &view.pg.conf) && plan.action.kind == ACT_CHECKPOINT;
}

static void lost_wal_is_answered_by_a_checkpoint_every_ten_seconds(void)
{
    begin_standby(PG_PRIMARY);
    CU_ASSERT(!rescues(now_us, 0));
    view.pg.unrecoverable.at = 1;
    CU_ASSERT(rescues(SECOND_US, 0) && rescues(now_us, now_us - 10 * SECOND_US) &&
              !rescues(now_us, now_us - SECOND_US));
}

static const struct unit_test tests[] = {
    { "only replayed WAL proves a stream", only_replayed_wal_proves_a_stream },
    { "it notes where and since when replay stands", it_notes_where_and_since_when_replay_stands },
    { "a finding lasts until a stop or a repair", a_finding_lasts_until_a_stop_or_a_repair },
    { "only the clusters WAL is compared", only_the_clusters_wal_is_compared },
    { "a node names the last record that the primary can have",
      a_node_names_the_last_record_that_the_primary_can_have },
    { "only a valid record over the replayed end is evidence", only_a_valid_record_over_the_replayed_end_is_evidence },
    { "only a record of its own history is looked up", only_a_record_of_its_own_history_is_looked_up },
    { "a record is looked up once for each status", a_record_is_looked_up_once_for_each_status },
    { "only a running primary judges what it does not find", only_a_running_primary_judges_what_it_does_not_find },
    { "an answer is sent if it is bad or awaited", an_answer_is_sent_if_it_is_bad_or_awaited },
    { "a report tells what is known about its own WAL", a_report_tells_what_is_known_about_its_own_wal },
    { "either node may find the difference", either_node_may_find_the_difference },
    { "only a standby that has received other WAL is fragile", only_a_standby_that_has_received_other_wal_is_fragile },
    { "WAL is saved while it may be received again", wal_is_saved_while_it_may_be_received_again },
    { "saved WAL is put back only without a receiver", saved_wal_is_put_back_only_without_a_receiver },
    { "a start waits for the copy after a sign of damage", a_start_waits_for_the_copy_after_a_sign_of_damage },
    { "only known damage is described", only_known_damage_is_described },
    { "a standby waits for the answer before it acts", a_standby_waits_for_the_answer_before_it_acts },
    { "WAL that the source lacked waits for a silent primary", wal_beyond_the_source_waits_for_a_silent_primary },
    { "a standby is cut off from WAL that differs", a_standby_is_cut_off_from_wal_that_differs },
    { "a working stream is not left for damage on the primary",
      a_working_stream_is_not_left_for_damage_on_the_primary },
    { "lost WAL is answered by a checkpoint every ten seconds",
      lost_wal_is_answered_by_a_checkpoint_every_ten_seconds },
};
const struct unit_suite suite_comparison_steps = UNIT_SUITE("comparison_steps", tests);
