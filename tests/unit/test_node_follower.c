/* test_node_follower.c - when a node of a standby cluster connects, when it gives up WAL, and which lag it reports. */
#include "follower_bench.h"

#include "core/node/facts/facts.h"
#include "core/node/memory.h"
#include "core/wal/skipped.h"

/* Each case changes one thing about a source that fits, or about a shallow failover of the source. */
#define JUDGED(state, ...) (bench_begin(), __VA_ARGS__, judged_as(state))
#define REWINDS(...) (bench_begin(), bench_fork(OWN_END - 100), __VA_ARGS__, bench_rewinds())

static bool judged_as(enum source_state state)
{
    const bool connects =
        bench_turn() == ACT_CONFIGURE && plan.action.conf.upstream == UPSTREAM_SOURCE && plan.action.conf.connects_once;

    return source_judge(&view.source.inquiry.question, &look) == state && connects == (state == FOLLOW_STREAMING);
}

static void only_equal_wal_is_continued(void)
{
    CU_ASSERT(JUDGED(FOLLOW_STREAMING, look.end.lsn.at = OWN_END));
    CU_ASSERT(JUDGED(FOLLOW_DIFFERENT, look.end.lsn.at = OWN_END - 1));
    CU_ASSERT(JUDGED(FOLLOW_DIFFERENT, look.match = MATCH_DIFFERENT));
    CU_ASSERT(JUDGED(FOLLOW_UNCOMPARED, look.match = MATCH_UNKNOWN));
    CU_ASSERT(JUDGED(FOLLOW_WAL_GONE, look.lacks_wal = true));
    CU_ASSERT(JUDGED(FOLLOW_STREAMING, bench_fork(OWN_END)));
    CU_ASSERT(JUDGED(FOLLOW_DIVERGED, bench_fork(OWN_END - 1)));
    CU_ASSERT(JUDGED(FOLLOW_OTHER_SYSTEM, look.system_identifier++));
    CU_ASSERT(JUDGED(FOLLOW_REFUSED, look.answer = ANSWER_REFUSES));
    CU_ASSERT(JUDGED(FOLLOW_UNREACHED, look = (struct source_look){ 0 }));
}

static void a_standby_of_the_source_may_lag(void)
{
    CU_ASSERT(JUDGED(FOLLOW_STREAMING, look.primary = false));
    CU_ASSERT(JUDGED(FOLLOW_NO_PRIMARY, look.primary = false, look.end.lsn.at = OWN_END - 1));
    CU_ASSERT(JUDGED(FOLLOW_NO_PRIMARY, look.primary = false, look.end.lsn.at = OWN_END));
    CU_ASSERT(JUDGED(FOLLOW_STREAMING, look.primary = false, look.end.lsn.at = OWN_END, look.receives = true));
}

static void an_automatic_rewind_has_limits(void)
{
    CU_ASSERT(REWINDS(bench_fork(OWN_END - LAG_MAX)));
    CU_ASSERT_FALSE(REWINDS(bench_fork(OWN_END - LAG_MAX - 1)));
    CU_ASSERT(REWINDS(cluster.following.demoted_at.at = OWN_END - 220));
    CU_ASSERT_FALSE(REWINDS(cluster.following.demoted_at.at = OWN_END - 100));
    CU_ASSERT_FALSE(REWINDS(look.match = MATCH_UNKNOWN));
    CU_ASSERT_FALSE(REWINDS(look.can_rewind = false));
    CU_ASSERT(REWINDS(look.has_checksums = true));
    CU_ASSERT_FALSE(REWINDS(look.has_checksums = look.adds_checksums = true));
    CU_ASSERT_FALSE(REWINDS(look.checkpointed = false));
    CU_ASSERT_FALSE(REWINDS(view.rejoin = REJOIN_FOLLOW));
}

static void a_restore_is_no_failover(void)
{
    const uint64_t same_host = node_mix_text(NODE_MIX_BEGIN, "far");

    CU_ASSERT_FALSE(REWINDS(look.recovered_to_target = true));
    CU_ASSERT_FALSE(REWINDS(look.uptime_ms = 1000, look.forks_at_segment = true));
    CU_ASSERT_FALSE(REWINDS(look.uptime_ms = 1000, view.pg.conf.source = same_host));
    CU_ASSERT(REWINDS(look.uptime_ms = 1000));
    CU_ASSERT(REWINDS(look.forks_at_segment = true));
    CU_ASSERT(REWINDS(view.pg.conf.source = same_host)); /* a virtual address */
}

static void a_consent_covers_one_directory_and_timeline(void)
{
    CU_ASSERT_FALSE(REWINDS(bench_fork(100)));
    CU_ASSERT_EQUAL(bench_report().fork.at, 100);
    ACCEPTED(&cluster, agreed_follow(&cluster, B, STEP_CONSENT));
    CU_ASSERT_FALSE(bench_rewinds());
    ACCEPTED(&cluster, agreed_follow(&cluster, A, STEP_CONSENT));
    look.end.timeline.no++;
    CU_ASSERT_FALSE(bench_rewinds());
    look.end.timeline.no--;
    CU_ASSERT(bench_rewinds());
}

static void another_copy_remains(void)
{
    CU_ASSERT_FALSE(REWINDS(other.source.usable = false));
    CU_ASSERT_FALSE(REWINDS(view.reports[1] = NULL));
    CU_ASSERT_FALSE(REWINDS(other.service.hindered = HINDERED(STALL)));
    CU_ASSERT_FALSE(REWINDS(cluster.following.repairing = C));
    CU_ASSERT_FALSE(REWINDS(other.applied = cluster.version));
    CU_ASSERT_EQUAL(cluster.following.repairing, A);
    other.applied = cluster.version;
    CU_ASSERT(bench_rewinds());
}

static bool lag_is(int64_t bytes, int64_t ms)
{
    (void)bench_turn();
    return bench_report().lag_bytes == bytes && bench_report().lag_ms == ms;
}

static void an_unknown_lag_is_not_zero(void)
{
    bench_begin();
    CU_ASSERT(lag_is(-1, -1));
    look.replayed.at = look.end.lsn.at - 500;
    CU_ASSERT(lag_is(500, -1));
    look.commit_age_ms = 60001;
    CU_ASSERT(lag_is(500, 60000));
    look.replayed = look.end.lsn;
    CU_ASSERT(lag_is(0, 0)); /* the last commit of an idle source is old */
    look.end.lsn.at += 70;
    CU_ASSERT(lag_is(70, 3000));
    now_us += 60 * SECOND;
    CU_ASSERT_EQUAL(bench_report().lag_bytes, -1);
    look = (struct source_look){ 0 };
    CU_ASSERT(lag_is(-1, -1));
    CU_ASSERT_EQUAL(bench_report().contact_ms, 63000);
}

static void a_server_without_logins_is_compared(void)
{
    CU_ASSERT_FALSE(REWINDS(bench_fork(100)));
    view.pg.from_files = true;
    view.pg.end.at = view.pg.timeline.no = 0;
    CU_ASSERT(bench_turn() == ACT_NONE && plan.source == FOLLOW_DIVERGED && bench_report().fork.at == 100);
    bench_fork(OWN_END);
    CU_ASSERT_EQUAL(bench_turn(), ACT_DETACH);
    view.closed_under = cluster.token;
    CU_ASSERT(bench_turn() == ACT_STOP && plan.action.read_end);
    look.lacks_wal = true;
    CU_ASSERT(bench_turn() == ACT_NONE && plan.source == FOLLOW_WAL_GONE);
}

static void an_inconsistent_copy_gets_a_slot(void)
{
    bench_begin();
    (void)bench_turn();
    CU_ASSERT_FALSE(view.source.inquiry.question.prepares_copy);
    view.pg.needs_wal = true;
    view.pg.state = PG_STOPPED;
    CU_ASSERT(bench_turn() == ACT_START_STANDBY && view.source.inquiry.question.prepares_copy);
}

static void the_last_copy_gives_way(void)
{
    CU_ASSERT_FALSE(REWINDS(cluster.following.repairing = A, other.source.usable = false));
    CU_ASSERT_EQUAL(cluster.following.repairing, 0);
}

static void a_rewind_ends_the_contradiction(void)
{
    CU_ASSERT(REWINDS(bench_fork(OWN_END - 1)) && bench_report().contradicts);
    view.pg.needs_wal = true;
    bench_fork(OWN_END);
    look.match = MATCH_PENDING;
    (void)bench_turn();
    CU_ASSERT_FALSE(bench_report().contradicts);
}

static void the_sender_under_a_hold_has_slots(void)
{
    bench_begin();
    view.pg.answering = true;
    view.pg.conf.token = cluster.token;
    cluster.following.hold = (struct hold){ .on = true, .from = A };
    CU_ASSERT_EQUAL(bench_turn(), ACT_NONE);
    cluster.following.hold.node_id = B;
    CU_ASSERT_EQUAL(bench_turn(), ACT_SLOTS);
}

static void a_replaced_primary_is_not_marked(void)
{
    bench_begin();
    view.pg.state = PG_PRIMARY;
    CU_ASSERT(bench_turn() == ACT_KILL && plan.mark_unpermitted);
    cluster.primary.timeline.no++;
    CU_ASSERT(bench_turn() == ACT_KILL && !plan.mark_unpermitted);
}

static void an_overtaken_rebuild_ends(void)
{
    bench_begin();
    ACCEPTED(&cluster, agreed_follow(&cluster, B, STEP_HOLD));
    ACCEPTED(&cluster, agreed_take_over(&cluster, B, true));
    ACCEPTED(&cluster, agreed_promoted(&cluster));
    cluster.members[0].reinit = (struct reinit){ .at = 5, .task = REINIT_CLONE, .step = REINIT_CHECKED };
    view.pg.conf.cloned_for = 5;
    node_decide(&cluster, &view, now_us, &plan);
    CU_ASSERT_EQUAL(plan.command_count, 0);
    cluster.members[0].kept = view.directory;
    view.high_water = (struct high_water){ .directory = view.directory, .forked = true };
    node_decide(&cluster, &view, now_us, &plan);
    CU_ASSERT(plan.command_count == 1 && plan.commands[0].reinit.order.step == REINIT_FAILED);
}

static void looks_give_way_to_a_switch(void)
{
    static struct source_inquiry inquiry;

    bench_begin();
    view.operation_since_us = now_us;
    CU_ASSERT(source_inquire(&view, &cluster, now_us, &inquiry));
    cluster.following.demoted_at.at = OWN_END;
    CU_ASSERT(!source_inquire(&view, &cluster, now_us + SECOND / 2, &inquiry));
    CU_ASSERT(source_inquire(&view, &cluster, now_us + SECOND, &inquiry));

    (void)bench_turn();
    view.source.streamed_us = now_us += 3 * SECOND;
    CU_ASSERT(!source_inquire(&view, &cluster, now_us, &inquiry));
    CU_ASSERT(source_inquire(&view, &cluster, now_us + SECOND / 2, &inquiry));
    cluster.token.no++; /* as for a hold, or its end */
    view.operation_since_us = now_us;
    CU_ASSERT(source_inquire(&view, &cluster, now_us, &inquiry));
}

static void a_diverged_node_is_not_stalled(void)
{
    bench_begin();
    view.source.attempts = 5;
    (void)bench_turn();
    CU_ASSERT_EQUAL(plan.source, FOLLOW_STALLED);
    bench_fork(OWN_END - 100);
    (void)bench_turn();
    view.pg.state = PG_STOPPED;
    view.pg.end_final = false;
    (void)bench_turn();
    CU_ASSERT_EQUAL(cluster.following.repairing, A);
}

static void a_promoted_copy_ends_its_rebuild(void)
{
    bench_begin();
    cluster.members[0].reinit = (struct reinit){ .at = 5, .task = REINIT_CLONE, .step = REINIT_CHECKED };
    view.pg.conf.cloned_for = 5;
    (void)bench_turn();
    CU_ASSERT(reinit_is_open(&cluster.members[0].reinit));
    view.directory.no = UINT64_MAX;
    node_decide(&cluster, &view, now_us, &plan);
    CU_ASSERT(plan.command_count > 0 && plan.commands[plan.command_count - 1].reinit.order.step == REINIT_FAILED);
}

static void a_damaged_copy_ends_its_rebuild(void)
{
    bench_begin();
    cluster.members[0].reinit = (struct reinit){ .at = 5, .task = REINIT_CLONE, .step = REINIT_CHECKED };
    view.pg.conf.cloned_for = 5;
    view.pg.state = PG_STOPPED;
    view.wal = (struct wal_memory){ .directory = agreed_directory(B), .differs = true }; /* of the replaced data */
    view.high_water = (struct high_water){ .directory = view.wal.directory, .end.lsn = { OWN_END } };
    node_decide(&cluster, &view, now_us, &plan);
    CU_ASSERT_EQUAL(plan.command_count, 0);
    view.high_water.directory = view.wal.directory = view.directory;
    node_decide(&cluster, &view, now_us, &plan);
    CU_ASSERT(plan.command_count == 1 && plan.commands[0].reinit.order.step == REINIT_FAILED);
}

static bool rebuild_fails(void)
{
    node_decide(&cluster, &view, now_us, &plan);
    for (uint32_t i = 0; i < plan.command_count; i++)
        if (plan.commands[i].kind == COMMAND_REINIT && plan.commands[i].reinit.order.step == REINIT_FAILED)
            return true;
    return false;
}

static void begin_with_copy(enum pg_state state)
{
    bench_begin();
    cluster.members[0].reinit = (struct reinit){ .at = 5, .task = REINIT_CLONE, .step = REINIT_CHECKED };
    view.pg.conf.cloned_for = 5;
    view.pg.state = state;
    view.wal.directory = view.directory;
}

/* A follower keeps a server with replaced WAL running. A copy that is only short receives the WAL again. */
static void a_running_copy_may_be_damaged(void)
{
    begin_with_copy(PG_STANDBY);
    view.high_water = (struct high_water){ .directory = view.directory, .end.lsn = { OWN_END + 1 } };
    view.wal.short_at.at = OWN_END;
    CU_ASSERT_FALSE(rebuild_fails());
    view.wal.differs = true;
    CU_ASSERT(rebuild_fails());
}

/* Such a copy has no high-water mark. A failed read of its WAL alone proves nothing. */
static void a_copy_may_never_be_consistent(void)
{
    begin_with_copy(PG_STOPPED);
    view.wal.unreadable = true;
    CU_ASSERT_FALSE(rebuild_fails());
    view.wal.broken = true;
    CU_ASSERT(rebuild_fails());
}

/* A node that was promoted by hand is cloned, and the new identity cannot be written. The copy has none on disk. */
static void a_failed_write_of_the_identity_is_repeated(void)
{
    begin_with_copy(PG_STOPPED);
    view.directory.no = DIRECTORY_UNPERMITTED;
    view.acting = ACT_CLONE;
    view.acting_order = 5;
    CU_ASSERT_EQUAL(node_observe_result(&view, &cluster, &(struct pg_result){ .kind = ACT_CLONE }, now_us),
                    IDENTITY_NEW);
    CU_ASSERT_FALSE(rebuild_fails());
    struct pg_status seen = view.pg;
    seen.at_us = now_us;
    seen.identity_read = true;
    node_observe_status(&view, &cluster, &seen, now_us);
    CU_ASSERT_FALSE(rebuild_fails());
    CU_ASSERT(plan.new_identity);
}

static void an_old_comparison_permits_no_connection(void)
{
    bench_begin();
    (void)bench_turn();
    node_decide(&cluster, &view, now_us + 2 * SECOND - 1, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_CONFIGURE);
    node_decide(&cluster, &view, now_us + 2 * SECOND, &plan);
    CU_ASSERT_EQUAL(plan.action.kind, ACT_NONE);
}

static void only_a_primary_shows_the_lag(void)
{
    bench_begin();
    look.replayed = look.end.lsn;
    look.commit_age_ms = 501;
    look.incomplete = true;
    CU_ASSERT(lag_is(0, 0));
    look.primary = false;
    look.receives = true;
    CU_ASSERT(lag_is(-1, -1));
    look.incomplete = false; /* the operator has listed only standbys */
    CU_ASSERT(lag_is(-1, 500));
    look.incomplete = true; /* and one of them is down */
    CU_ASSERT(lag_is(-1, 500));
    look.primary = true;
    CU_ASSERT(lag_is(0, 0));
    look.primary = false;
    CU_ASSERT(lag_is(-1, -1));
    look.incomplete = false;
    CU_ASSERT(lag_is(-1, 500));
    look.incomplete = true;
    (void)text_copy(view.source.inquiry.question.link.conninfo, CONNINFO_SIZE, "host=earlier");
    CU_ASSERT(lag_is(-1, -1));

    look.incomplete = false; /* neither a primary nor silence shows that only standbys are listed */
    look.primary = true;
    CU_ASSERT(lag_is(0, 0) && !view.source.only_standbys && !view.source.look.incomplete);
    look.primary = false;
    look.answer = ANSWER_NONE;
    (void)lag_is(-1, -1);
    CU_ASSERT_FALSE(view.source.only_standbys);
}

static void wal_is_kept_before_the_stop(void)
{
    CU_ASSERT_FALSE(REWINDS(view.pg.answering = view.pg.wal.known = true));
    CU_ASSERT(plan.action.kind == ACT_SLOTS && plan.action.slot_plan.keeps_wal);
    view.keeps_wal = true;
    view.acting = ACT_SLOTS;
    CU_ASSERT(bench_turn() == ACT_NONE && !plan.cancel);
    view.acting = ACT_NONE;
    CU_ASSERT(bench_rewinds());
    CU_ASSERT(REWINDS(view.pg.answering = view.pg.wal.known = view.slots_failed = true));
}

static void only_a_detached_node_keeps_all_wal(void)
{
    bench_begin();
    view.source.streamed_us = now_us;
    CU_ASSERT_FALSE(source_keeps_wal(&view, &cluster, now_us + SECOND));
    now_us += 3 * SECOND;
    CU_ASSERT(source_keeps_wal(&view, &cluster, now_us));
    view.pg.wal.room = (struct wal_room){ .total_bytes = 1U << 30, .segment_bytes = 1U << 24 }; /* the disk is full */
    CU_ASSERT_FALSE(source_keeps_wal(&view, &cluster, now_us));
    view.source.contradicts = true;
    CU_ASSERT(source_keeps_wal(&view, &cluster, now_us));
    view.pg.conf.upstream = UPSTREAM_SOURCE;
    CU_ASSERT_FALSE(source_keeps_wal(&view, &cluster, now_us));
}

static bool usable_after_ends(bool replays_all, enum act_kind by)
{
    bench_begin();
    view.pg.replay_starved = replays_all;
    for (int i = 0; i <= 8; i++) {
        view.pg.state = i % 2 ? PG_STOPPED : PG_STANDBY;
        view.acting = i % 2 ? by : ACT_NONE;
        source_observe(&view, now_us += SECOND);
    }
    return bench_report().usable;
}

static void a_server_that_keeps_crashing_is_unusable(void)
{
    CU_ASSERT(usable_after_ends(true, ACT_NONE));
    CU_ASSERT(usable_after_ends(false, ACT_STOP));
    CU_ASSERT_FALSE(usable_after_ends(false, ACT_NONE));
    source_observe(&view, now_us += 30 * SECOND);
    CU_ASSERT(bench_report().usable);
}

static enum source_state state_of_stream(uint64_t behind, uint64_t step, uint64_t unreplayed)
{
    bench_begin();
    (void)bench_turn();
    view.pg.conf = plan.action.conf;
    view.pg.receiver = view.pg.receiver_streaming = true;
    view.pg.replay_starved = false;
    view.pg.end.at = look.end.lsn.at - behind;
    look.replayed.at = view.pg.end.at - unreplayed;
    for (int i = 0; i < 12; i++, look.replayed.at += step, view.pg.end.at += step)
        (void)bench_turn();
    return plan.source;
}

static void a_stream_without_wal_is_stalled(void)
{
    CU_ASSERT_EQUAL(state_of_stream(500, 0, 0), FOLLOW_STALLED);
    CU_ASSERT_EQUAL(state_of_stream(0, 0, 0), FOLLOW_STREAMING);
    CU_ASSERT_EQUAL(state_of_stream(500, 1, 0), FOLLOW_STREAMING);
    CU_ASSERT_EQUAL(state_of_stream(500, 0, 100), FOLLOW_STREAMING); /* as on a delayed node */
}

static bool gap_is_found(uint64_t missing, uint64_t later, uint32_t looks)
{
    for (uint32_t i = 0; i < looks * SOURCE_GAP_PROBES; i++)
        if (source_gap_distance(77 + i / SOURCE_GAP_PROBES, i % SOURCE_GAP_PROBES) - missing < later)
            return true;
    return false;
}

static void each_gap_is_found(void)
{
    for (uint32_t missing = 1; missing < 200; missing++)
        CU_ASSERT(gap_is_found(missing, 1, missing < 32 ? missing : 5 * missing));
    for (uint64_t missing = 1; missing <= 16384; missing += missing / 2 + 1)
        CU_ASSERT(gap_is_found(missing, 3 * missing, missing <= 16 ? 1 : 5));
}

static void a_follower_streams_no_archive(void)
{
    bench_begin();
    view.pg.wal.slots[0] = (struct slot_status){ .name = "rmctl_follower_dr_1", .kind = SLOT_PHYSICAL };
    view.pg.wal.slots[1] = (struct slot_status){ .name = "barman", .kind = SLOT_PHYSICAL };
    view.pg.wal.slot_count = 1;
    CU_ASSERT_PTR_NULL(skipped_find_receiver(&view.pg));
    view.pg.wal.slot_count = 2;
    CU_ASSERT_PTR_EQUAL(skipped_find_receiver(&view.pg), view.pg.wal.slots[1].name);
}

static const struct unit_test tests[] = {
    { "its slot is not taken for that of a streamed archive", a_follower_streams_no_archive },
    { "an old comparison permits no connection", an_old_comparison_permits_no_connection },
    { "only a primary shows the lag", only_a_primary_shows_the_lag },
    { "WAL is kept before the stop for a rewind", wal_is_kept_before_the_stop },
    { "only a detached node keeps all WAL", only_a_detached_node_keeps_all_wal },
    { "a server that keeps crashing is unusable", a_server_that_keeps_crashing_is_unusable },
    { "a stream that brings no WAL is stalled", a_stream_without_wal_is_stalled },
    { "the looks find each gap in an archive", each_gap_is_found },
    { "a damaged copy ends its rebuild while its server runs", a_running_copy_may_be_damaged },
    { "a copy that never was consistent ends its rebuild", a_copy_may_never_be_consistent },
    { "a good copy of a promoted node survives a failed write", a_failed_write_of_the_identity_is_repeated },
    { "a copy that is damaged ends its rebuild", a_damaged_copy_ends_its_rebuild },
    { "a copy that is promoted by hand ends its rebuild", a_promoted_copy_ends_its_rebuild },
    { "failed connections do not cost a diverged node its turn", a_diverged_node_is_not_stalled },
    { "the looks at the source give way to a planned switch", looks_give_way_to_a_switch },
    { "only equal WAL is continued", only_equal_wal_is_continued },
    { "a standby of the source may lag", a_standby_of_the_source_may_lag },
    { "an automatic rewind has limits", an_automatic_rewind_has_limits },
    { "a restore is not taken for a failover", a_restore_is_no_failover },
    { "a consent covers one directory and timeline", a_consent_covers_one_directory_and_timeline },
    { "another copy remains during a rewind", another_copy_remains },
    { "an unknown lag is not zero", an_unknown_lag_is_not_zero },
    { "a server without logins is compared too", a_server_without_logins_is_compared },
    { "an inconsistent copy gets a slot", an_inconsistent_copy_gets_a_slot },
    { "the last copy lets the others be repaired first", the_last_copy_gives_way },
    { "a rewind ends the contradiction", a_rewind_ends_the_contradiction },
    { "the node that sends WAL under a hold has slots", the_sender_under_a_hold_has_slots },
    { "a replaced primary is stopped, but not marked", a_replaced_primary_is_not_marked },
    { "a rebuild that a promotion has overtaken ends", an_overtaken_rebuild_ends },
};
const struct unit_suite suite_node_follower = UNIT_SUITE("node_follower", tests);
