/* test_follower_steps.c - each condition of a standby cluster's node: when it detaches, connects, stops or repairs. */
#include "core/node/care/care.h"
#include "core/node/facts/facts.h"
#include "core/node/facts/unpermitted.h"
#include "core/node/roles/roles.h"
#include "follower_bench.h"

/* Each case changes something about the bench, lets the node look at the source, and names its action and its state. */
#define FROM(begin, kind, state, ...) CU_ASSERT((begin(), __VA_ARGS__, look_now(), does(kind, FOLLOW_##state)))
#define DETACHED(...) FROM(bench_begin, __VA_ARGS__)
#define UNCHANGED (void)0

static struct node_turn *new_turn(void)
{
    static struct node_turn turn;

    memset(&plan, 0, sizeof plan);
    turn = (struct node_turn){
        .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, A), .now_us = now_us, .plan = &plan
    };
    return &turn;
}

static void look_now(void)
{
    static struct source_inquiry inquiry;

    view.pg.at_us = now_us += 10 * SECOND;
    source_observe(&view, now_us);
    CU_ASSERT_FATAL(source_inquire(&view, &cluster, now_us, &inquiry));
    source_observe_look(&view, &cluster, &inquiry, &look, now_us);
}

static void follow(void)
{
    struct node_turn *turn = new_turn();

    node_follower(turn);
    node_care_for_role(turn);
}

static bool does(enum act_kind kind, enum source_state state)
{
    follow();
    return plan.action.kind == kind && plan.source == state;
}

static void stop(void)
{
    view.pg.state = PG_STOPPED;
}

static void stop_inconsistent(void)
{
    view.pg.state = PG_STOPPED;
    view.pg.needs_wal = true;
}

static void use_host(void)
{
    view.pg.conf.source = node_mix_text(NODE_MIX_BEGIN, "far");
}

static void name_upstream(int32_t upstream)
{
    view.pg.conf.upstream = upstream;
    view.pg.conf.token = cluster.token;
}

static void order_rebuild(void)
{
    cluster.members[0].reinit = (struct reinit){ .at = 5, .task = REINIT_CLONE, .step = REINIT_ORDERED };
}

#define PROMOTED(...) (bench_begin(), __VA_ARGS__, follower_was_promoted(new_turn()))

static void ran_as_primary(void)
{
    stop();
    view.pg.was_primary = true;
    view.pg.timeline.no++;
}

static void only_its_own_run_as_a_primary_is_a_promotion(void)
{
    CU_ASSERT(PROMOTED(view.pg.state = PG_PRIMARY));
    CU_ASSERT(!PROMOTED(view.pg.state = PG_PRIMARY, view.acting = ACT_REWIND));
    CU_ASSERT(PROMOTED(view.pg.state = PG_PRIMARY, cluster.primary.timeline.no++, view.node_id = B));
    CU_ASSERT(PROMOTED(view.pg.signal_replaced = true));
    CU_ASSERT(!PROMOTED(view.pg.signal_replaced = true, view.acting = ACT_STOP));
    CU_ASSERT(!PROMOTED(view.pg.signal_replaced = true, view.directory.no = cluster.members[0].directory.no = 0));
    CU_ASSERT(!PROMOTED(view.pg.signal_replaced = true, view.directory_at = 1));
    CU_ASSERT(!PROMOTED(view.pg.signal_replaced = true, view.directory.no++));
    CU_ASSERT(PROMOTED(ran_as_primary()));
    CU_ASSERT(!PROMOTED(ran_as_primary(), view.pg.timeline.no--));
    CU_ASSERT(!PROMOTED(ran_as_primary(), view.pg.unstarted_copy = true));
    CU_ASSERT(!PROMOTED(ran_as_primary(), view.pg.was_primary = false));
    CU_ASSERT(!PROMOTED(ran_as_primary(), view.pg.state = PG_STANDBY));
}

static void begin_unreached(void)
{
    bench_begin();
    look = (struct source_look){ 0 };
}

static void without_a_source_the_server_runs_detached(void)
{
    FROM(begin_unreached, ACT_NONE, UNREACHED, UNCHANGED);
    FROM(begin_unreached, ACT_START_STANDBY, UNREACHED, stop());
    FROM(begin_unreached, ACT_NONE, UNREACHED, stop_inconsistent(), view.pg.conf_present = false);
    FROM(begin_unreached, ACT_DETACH, UNREACHED, view.pg.conf_present = false);
    FROM(begin_unreached, ACT_DETACH, UNREACHED, view.pg.conf.upstream = UPSTREAM_SOURCE);
    FROM(begin_unreached, ACT_DETACH, UNREACHED, view.pg.receiver = true);
    FROM(begin_unreached, ACT_DETACH, UNREACHED, view.pg.conf_loaded = false);
    FROM(begin_unreached, ACT_NONE, UNREACHED, view.pg.conf_loaded = false, view.pg.from_files = true);
    FROM(begin_unreached, ACT_NONE, UNREACHED, UNCHANGED);
    view.pg.end.at++;
    CU_ASSERT(does(ACT_NONE, FOLLOW_UNREACHED));
    DETACHED(ACT_NONE, REFUSED, look.answer = ANSWER_REFUSES, view.pg.end_final = false);
    DETACHED(ACT_NONE, OTHER_SYSTEM, look.system_identifier++, view.pg.end_final = false);
    DETACHED(ACT_START_STANDBY, DIVERGED, bench_fork(100), stop());
}

static void a_connection_needs_a_current_comparison(void)
{
    DETACHED(ACT_NONE, STARTING, view.pg.end_final = false);
    DETACHED(ACT_NONE, STARTING, view.pg.replay_starved = false);
    DETACHED(ACT_STOP, STARTING, view.pg.torn_end.at = OWN_END + 50, bench_fork(OWN_END));
    DETACHED(ACT_CONFIGURE, STARTING, UNCHANGED);
    view.pg.end.at++;
    CU_ASSERT(does(ACT_NONE, FOLLOW_STARTING));
    DETACHED(ACT_CONFIGURE, STALLED, view.source.attempts = 3);
    cluster.token.no++;
    CU_ASSERT(does(ACT_NONE, FOLLOW_STALLED));
}

#define STARTS_WITH(from, cuts, ...)                                                                                   \
    do {                                                                                                               \
        DETACHED(ACT_START_STANDBY, STARTING, __VA_ARGS__);                                                            \
        CU_ASSERT(plan.action.conf.upstream == (from) && plan.action.cut_wal == (cuts));                               \
    } while (0)

static void a_server_starts_attached_only_if_it_must(void)
{
    STARTS_WITH(0, false, stop());
    STARTS_WITH(0, false, stop(), view.pg.from_files = true);
    STARTS_WITH(0, false, stop(), name_upstream(UPSTREAM_SOURCE));
    STARTS_WITH(UPSTREAM_SOURCE, false, stop(), view.closed_under = cluster.token);
    STARTS_WITH(UPSTREAM_SOURCE, true, stop_inconsistent(), view.pg.replay_starved = false);
    STARTS_WITH(UPSTREAM_SOURCE, false, stop_inconsistent(), use_host());
    STARTS_WITH(UPSTREAM_SOURCE, true, stop_inconsistent(), name_upstream(UPSTREAM_SOURCE));
}

static void begin_archive(void)
{
    bench_begin();
    cluster.following.link = (struct source_link){ .archive = "fetch", .tag = "dr" };
}

static void an_archive_is_read_while_it_has_the_next_segment(void)
{
    FROM(begin_archive, ACT_CONFIGURE, STARTING, UNCHANGED);
    CU_ASSERT_EQUAL(plan.action.conf.upstream, UPSTREAM_ARCHIVE);
    FROM(begin_archive, ACT_NONE, WAL_GONE, look.lacks_wal = true);
    FROM(begin_archive, ACT_START_STANDBY, STARTING, stop(), name_upstream(UPSTREAM_ARCHIVE));
    CU_ASSERT_EQUAL(plan.action.conf.upstream, 0);
    FROM(begin_archive, ACT_START_STANDBY, STARTING, stop_inconsistent());
    CU_ASSERT_EQUAL(plan.action.conf.upstream, UPSTREAM_ARCHIVE);
    FROM(begin_archive, ACT_NONE, ARCHIVE, name_upstream(UPSTREAM_ARCHIVE), look.has_more = true);
    for (int i = 0; i < 3; i++) {
        look_now();
        CU_ASSERT(does(ACT_NONE, i < 2 ? FOLLOW_ARCHIVE : FOLLOW_STALLED));
    }
    look.lacks_wal = true;
    look_now();
    CU_ASSERT(does(ACT_NONE, FOLLOW_WAL_GONE));
}

static void begin_stream(void)
{
    DETACHED(ACT_CONFIGURE, STARTING, UNCHANGED);
    view.pg.conf = plan.action.conf;
    view.pg.receiver = view.pg.receiver_streaming = true;
}

static void ask_other_host(bool primary)
{
    look.host[0] = 'x';
    look.primary = primary;
}

static void a_stream_is_left_only_for_a_better_one(void)
{
    FROM(begin_stream, ACT_NONE, STREAMING, UNCHANGED);
    FROM(begin_stream, ACT_DETACH, STARTING, look.match = MATCH_DIFFERENT);
    FROM(begin_stream, ACT_DETACH, STARTING, bench_fork(OWN_END - 100));
    FROM(begin_stream, ACT_DETACH, STARTING, ask_other_host(true));
    FROM(begin_stream, ACT_NONE, STREAMING, ask_other_host(false));
    FROM(begin_stream, ACT_NONE, NO_PRIMARY, ask_other_host(false), bench_fork(OWN_END - 100));
    FROM(begin_stream, ACT_NONE, NO_PRIMARY, ask_other_host(true), view.pg.timeline.no++);
    FROM(begin_stream, ACT_NONE, REFUSED, look.answer = ANSWER_REFUSES);
    view.source.stands_since_us = 1;
    CU_ASSERT(does(ACT_NONE, FOLLOW_REFUSED));
}

static void outdated_settings_are_renewed_at_the_same_host(void)
{
    FROM(begin_stream, ACT_CONFIGURE, STREAMING, view.pg.conf.connects_once = false);
    FROM(begin_stream, ACT_NONE, STREAMING, view.pg.conf.connects_once = false, view.pg.from_files = true);
    FROM(begin_stream, ACT_CONFIGURE, STREAMING, view.pg.conf.apply_delay_ms = 1);
    FROM(begin_stream, ACT_NONE, REFUSED, view.pg.conf.apply_delay_ms = 1, look.answer = ANSWER_REFUSES);
    FROM(begin_stream, ACT_NONE, STREAMING, view.pg.conf.apply_delay_ms = 1, ask_other_host(false));
}

static void a_receiver_gets_time_to_connect_once(void)
{
    static const struct {
        int64_t attached_s, streamed_s; /* so long ago */
        bool receiver, streaming, detaches;
    } rows[] = {
        { 1, 99, false, false, false }, { 2, 99, false, false, true }, { 7, 99, true, false, false },
        { 8, 99, true, false, true },   { 20, 1, false, false, true }, { 20, 1, true, false, false },
        { 20, 99, true, true, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        begin_stream();
        view.source.attached_us = now_us - rows[i].attached_s * SECOND;
        view.source.streamed_us = now_us - rows[i].streamed_s * SECOND;
        view.pg.receiver = rows[i].receiver;
        view.pg.receiver_streaming = rows[i].streaming;
        CU_ASSERT(
            does(rows[i].detaches ? ACT_DETACH : ACT_NONE, rows[i].streaming ? FOLLOW_STREAMING : FOLLOW_STARTING));
    }
}

static void begin_start(void)
{
    bench_begin();
    view.pg.state = PG_STARTING;
    view.pg_started_standby = view.pg.needs_wal = true;
}

static void a_start_that_waits_for_the_wrong_upstream_is_ended(void)
{
    FROM(begin_start, ACT_NONE, STARTING, name_upstream(UPSTREAM_SOURCE), use_host());
    FROM(begin_start, ACT_STOP, STARTING, name_upstream(UPSTREAM_SOURCE));
    FROM(begin_start, ACT_STOP, STARTING, use_host());
    FROM(begin_start, ACT_NONE, STARTING, view.pg.needs_wal = false);
    FROM(begin_start, ACT_NONE, UNREACHED, look.answer = ANSWER_NONE);
    FROM(begin_start, ACT_NONE, STARTING, look.answer = ANSWER_NONE, view.pg.needs_wal = false);
    FROM(begin_start, ACT_STOP, DIVERGED, bench_fork(100));
    view.pg.end.at++;
    CU_ASSERT(does(ACT_NONE, FOLLOW_DIVERGED));
}

static void a_server_that_may_write_is_killed(void)
{
    FROM(begin_start, ACT_KILL, STARTING, view.pg_started_standby = false);
    CU_ASSERT_EQUAL(plan.why, WHY_STANDBY_START);
    DETACHED(ACT_KILL, STARTING, view.acting = ACT_PROMOTE);
    CU_ASSERT_EQUAL(plan.why, WHY_UNPERMITTED_PRIMARY);
    FROM(begin_start, ACT_NONE, REPAIRING, view.pg_started_standby = false, view.acting = ACT_REWIND);
    FROM(begin_start, ACT_NONE, STARTING, view.pg_started_standby = view.pg.needs_wal = false,
         view.acting = ACT_START_STANDBY);
}

static void the_state_of_the_data_comes_first(void)
{
    DETACHED(ACT_NONE, REPAIRING, view.acting = ACT_CLONE);
    DETACHED(ACT_NONE, UNUSABLE, view.pg.state = PG_ABSENT);
    DETACHED(ACT_NONE, REPAIRING, view.pg.state = PG_ABSENT, view.rejoin = REJOIN_CLONE);
    DETACHED(ACT_KILL, STARTING, view.pg.state = PG_ORPHANS);
    DETACHED(ACT_START_STANDBY, UNUSABLE, stop(), cluster.members[0].written_off = true);
    DETACHED(ACT_NONE, UNUSABLE, stop(), view.wal = (struct wal_memory){ .directory = view.directory, .broken = true });
    DETACHED(ACT_STOP, STARTING, view.pg.low_parameter[0] = 'm');
}

static void begin_hold(void)
{
    bench_begin();
    view.pg.conf.token = cluster.token;
    cluster.following.hold.on = true;
}

static void begin_hold_with_backlog(void)
{
    begin_hold();
    cluster.following.link = (struct source_link){ .archive = "fetch", .tag = "dr" };
    look.has_more = true;
}

static bool copies_from(int32_t node_id, uint64_t until)
{
    begin_hold();
    cluster.following.hold = (struct hold){ true, false, node_id, B, { { AGREED_TIMELINE }, { until } } };
    follow();
    return plan.source == FOLLOW_HELD && plan.action.conf.upstream == B;
}

static void a_hold_waits_only_for_the_archive(void)
{
    FROM(begin_hold_with_backlog, ACT_CONFIGURE, STARTING, UNCHANGED);
    FROM(begin_hold_with_backlog, ACT_NONE, HELD, cluster.following.hold.skips_archive = true);
    FROM(begin_hold_with_backlog, ACT_NONE, HELD, look.has_more = false);
    FROM(begin_hold_with_backlog, ACT_NONE, HELD, look.answer = ANSWER_NONE);
    CU_ASSERT((begin_hold_with_backlog(), does(ACT_NONE, FOLLOW_STARTING)));
    CU_ASSERT((begin_hold(), does(ACT_NONE, FOLLOW_HELD)));
    FROM(begin_hold, ACT_NONE, HELD, stop_inconsistent(), view.pg.end_final = false);
    CU_ASSERT(copies_from(A, OWN_END + 1) && !copies_from(A, OWN_END) && !copies_from(C, OWN_END + 1));
}

static void slots_are_kept_when_nothing_else_is_due(void)
{
    FROM(begin_unreached, ACT_SLOTS, UNREACHED, view.pg.answering = true);
    FROM(begin_unreached, ACT_DETACH, UNREACHED, view.pg.answering = view.pg.receiver = true);
    FROM(begin_unreached, ACT_NONE, UNREACHED, view.pg.answering = true, stop_inconsistent());
    DETACHED(ACT_NONE, STARTING, view.pg.answering = true, view.pg.replay_starved = false);
    FROM(begin_hold, ACT_NONE, HELD, view.pg.answering = true, cluster.following.hold.node_id = B,
         cluster.following.hold.from = C);
}

#define HAS_SOURCE(...) (bench_begin(), __VA_ARGS__, look_now(), follower_has_source(new_turn()))

static void only_a_server_of_the_same_system_is_copied(void)
{
    CU_ASSERT(HAS_SOURCE(UNCHANGED));
    now_us += 30 * SECOND;
    CU_ASSERT(!follower_has_source(new_turn()));
    CU_ASSERT(!HAS_SOURCE(look.answer = ANSWER_REFUSES));
    CU_ASSERT(!HAS_SOURCE(look.conninfo[0] = '\0'));
    CU_ASSERT(!HAS_SOURCE(cluster.following.hold.on = true));
    CU_ASSERT(!HAS_SOURCE(look.system_identifier++));
}

/* The node has claimed the repair, and has looked at the source since. */
#define REPLACES(...)                                                                                                  \
    (bench_begin(), cluster.following.repairing = A, look_now(), __VA_ARGS__, follower_may_replace_data(new_turn()))

static void usable_data_is_replaced_only_beside_another_copy(void)
{
    CU_ASSERT(REPLACES(UNCHANGED) && plan.command_count == 0);
    CU_ASSERT(!REPLACES(other.pg_state = PG_STOPPED) && plan.commands[0].follow.step == STEP_RELEASE);
    CU_ASSERT(!REPLACES(cluster.members[1].registered = false));
    CU_ASSERT(!REPLACES(cluster.members[1].being_removed = true));
    CU_ASSERT(!REPLACES(cluster.members[1].kind = NODE_WITNESS));
    CU_ASSERT(!REPLACES(view.reports[0] = &other, view.reports[1] = NULL));
    CU_ASSERT(REPLACES(cluster.members[1].being_removed = cluster.members[2].being_removed = true));
    CU_ASSERT(REPLACES(view.reports[1] = NULL, view.pg.needs_wal = true));
    CU_ASSERT(!REPLACES(view.source.inquiry.question.prepares_copy = false));
    CU_ASSERT(!REPLACES(cluster.following.repairing = C) && plan.command_count == 0);
    CU_ASSERT(!REPLACES(cluster.following.repairing = C, view.reports[1] = NULL) && plan.command_count == 0);
    CU_ASSERT(!REPLACES(cluster.following.repairing_at = 5, other.applied = 4) && plan.command_count == 0);
}

static bool releases(int32_t repairing, enum source_state state)
{
    struct node_turn *turn = new_turn();

    cluster.following.repairing = repairing;
    plan.source = state;
    follower_end_repair(turn);
    return plan.command_count == 1 && plan.commands[0].follow.step == STEP_RELEASE;
}

static void the_claim_is_released_after_the_repair(void)
{
    bench_begin();
    CU_ASSERT(releases(A, FOLLOW_STREAMING) && !releases(C, FOLLOW_STREAMING));
    CU_ASSERT(!releases(A, FOLLOW_REPAIRING) && !releases(A, FOLLOW_STARTING));
    order_rebuild();
    CU_ASSERT(!releases(A, FOLLOW_STREAMING));
}

/* Each case changes one thing about a shallow failover of the source. */
#define REWINDS(...)                                                                                                   \
    (bench_begin(), bench_fork(OWN_END - 100), cluster.following.repairing = A, __VA_ARGS__, look_now(),               \
     follower_rewinds(new_turn()))

static void fail_rewinds(uint32_t count)
{
    view.source.rewinds_under = cluster.token;
    view.source.failed_rewinds = count;
}

/* The node has followed a later timeline than the source has now. */
static void be_ahead_of_the_source(void)
{
    view.pg.timeline = look.end.timeline;
    view.pg.history = look.history;
    look.end.timeline.no = AGREED_TIMELINE;
    look.history.count = 0;
}

static void a_rewind_needs_each_of_its_conditions(void)
{
    CU_ASSERT(REWINDS(UNCHANGED) && plan.action.kind == ACT_STOP);
    CU_ASSERT(REWINDS(stop_inconsistent(), look.match = MATCH_UNKNOWN, view.pg.end_final = false) &&
              plan.action.kind == ACT_REWIND);
    CU_ASSERT(!REWINDS(be_ahead_of_the_source()));
    CU_ASSERT(!REWINDS(cluster.members[1].being_removed = cluster.members[2].being_removed = true));
    CU_ASSERT(!REWINDS(cluster.members[0].kept = view.directory));
    CU_ASSERT(!REWINDS(order_rebuild()));
    CU_ASSERT(REWINDS(fail_rewinds(2)) && !REWINDS(fail_rewinds(3)));
    CU_ASSERT(REWINDS(fail_rewinds(3), view.source.rewinds_under.no++));
    CU_ASSERT(REWINDS(view.pg.wal.known = true) && REWINDS(view.pg.answering = true));
    /* A daemon that has never seen a stream cannot tell whether the source was restored, however long that runs. */
    CU_ASSERT(!REWINDS(view.source.streamed_us = 0, look.uptime_ms = 1000 * (uint64_t)now_us / SECOND + 99000,
                       look.forks_at_segment = true));
    DETACHED(ACT_NONE, DIFFERENT, bench_fork(100), look.match = MATCH_DIFFERENT,
             cluster.following.consent = (struct consent){ look.end.timeline, 1, { view.directory } });
}

static enum act_kind complete_data(bool other_system)
{
    look_now();
    struct node_turn *turn = new_turn();
    turn->other_system = other_system;
    (void)follower_completes_data(turn);
    return plan.action.kind;
}

static void begin_without_data(void)
{
    bench_begin();
    view.pg.state = PG_ABSENT;
    cluster.following.repairing = A;
}

#define CLONES(...) (begin_without_data(), view.rejoin = REJOIN_CLONE, __VA_ARGS__, complete_data(false) == ACT_CLONE)
#define RESUMES(...)                                                                                                   \
    (begin_without_data(), view.pg.can_rewind_again = true, __VA_ARGS__, complete_data(false) == ACT_REWIND)

static void missing_data_is_completed_only_if_that_is_allowed(void)
{
    CU_ASSERT(CLONES(UNCHANGED) && CLONES(look.checkpointed = false) && complete_data(true) == ACT_NONE);
    CU_ASSERT(!CLONES(view.rejoin = REJOIN_REWIND));
    CU_ASSERT(!CLONES(view.pg.volumes = VOLUMES_COMPLETE + 1));
    CU_ASSERT(!CLONES(look.system_identifier++));
    CU_ASSERT(!CLONES(order_rebuild()));
    CU_ASSERT(!CLONES(cluster.following.repairing = C));
    CU_ASSERT(!CLONES(view.damaged_source.under = cluster.token));
    CU_ASSERT(RESUMES(UNCHANGED) && RESUMES(view.damaged_source.under = cluster.token));
    CU_ASSERT(!RESUMES(look.primary = false));
    CU_ASSERT(!RESUMES(look.checkpointed = false));
    CU_ASSERT(!RESUMES(fail_rewinds(3)));
}

static void only_own_names_are_slots_and_tags(void)
{
    static const char *const foreign[] = { "rmctl_followed_dr_1", "rmctl_follower__1", "rmctl_follower_dr-1",
                                           "rmctl_follower_dr_", "rmctl_follower_dr_1x" };

    CU_ASSERT(source_is_slot(source_slot("dr", 12).text));
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++)
        CU_ASSERT(!source_is_slot(foreign[i]));
    CU_ASSERT(source_tag_is_valid("0123456789abcdef") && !source_tag_is_valid("0123456789abcdefg"));
    CU_ASSERT(!source_tag_is_valid("") && !source_tag_is_valid("d-r"));
}

static struct source_question question;

#define JUDGED(state, ...)                                                                                             \
    CU_ASSERT((bench_begin(), source_make_question(&view.pg, &cluster.following.link, &question), __VA_ARGS__,         \
               source_judge(&question, &look) == FOLLOW_##state))

static void an_inexact_end_proves_no_difference(void)
{
    JUDGED(STREAMING, look.end.lsn.at = OWN_END - 1, look.match = MATCH_UNKNOWN);
    JUDGED(DIFFERENT, question.end.timeline.no += 5);
    JUDGED(STREAMING, question.end = (struct wal_point){ .lsn = { OWN_END } });
    CU_ASSERT_EQUAL(source_find_fork(&question, &look).at.at, 0);
    JUDGED(NO_PRIMARY, bench_fork(8000), look.end.lsn.at = 8000, look.primary = false, look.receives = true);
    /* Both have the next timeline's number, but have begun it at different positions. */
    JUDGED(DIFFERENT, bench_fork(7000), question.history = look.history, question.end.timeline.no++, bench_fork(8000));
}

static const struct unit_test tests[] = {
    { "only its own run as a primary is a promotion", only_its_own_run_as_a_primary_is_a_promotion },
    { "without a source, the server runs detached", without_a_source_the_server_runs_detached },
    { "a connection needs a current comparison", a_connection_needs_a_current_comparison },
    { "a server starts attached only if it must", a_server_starts_attached_only_if_it_must },
    { "an archive is read while it has the next segment", an_archive_is_read_while_it_has_the_next_segment },
    { "a stream is left only for a better one", a_stream_is_left_only_for_a_better_one },
    { "outdated settings are renewed at the same host", outdated_settings_are_renewed_at_the_same_host },
    { "a receiver gets time to connect once", a_receiver_gets_time_to_connect_once },
    { "a start that waits for the wrong upstream is ended", a_start_that_waits_for_the_wrong_upstream_is_ended },
    { "a server that may write is killed", a_server_that_may_write_is_killed },
    { "the state of the data comes first", the_state_of_the_data_comes_first },
    { "a hold waits only for the archive", a_hold_waits_only_for_the_archive },
    { "slots are kept when nothing else is due", slots_are_kept_when_nothing_else_is_due },
    { "only a server of the same system is copied", only_a_server_of_the_same_system_is_copied },
    { "usable data is replaced only beside another copy", usable_data_is_replaced_only_beside_another_copy },
    { "the claim is released after the repair", the_claim_is_released_after_the_repair },
    { "a rewind needs each of its conditions", a_rewind_needs_each_of_its_conditions },
    { "missing data is completed only if that is allowed", missing_data_is_completed_only_if_that_is_allowed },
    { "only its own names are slots and tags", only_own_names_are_slots_and_tags },
    { "an inexact end proves no difference", an_inexact_end_proves_no_difference },
};
const struct unit_suite suite_follower_steps = UNIT_SUITE("follower_steps", tests);
