/* test_member_steps.c - each condition by which a member fills its report, logs events, and reads or saves WAL. */
#include "core/log/codec.h"
#include "status_world.h"

#define UNCHANGED (void)0
#define NOW WORLD_NOW_US

static struct world world;
static struct manager *const manager = &world.manager;
static struct node_view *const node = &world.manager.node;
static struct pg_status *const pg = &world.manager.node.pg;

/* What the ports have been asked, and what they answer. */
static struct outside {
    enum event awaited;
    unsigned events, reads, saves;
    uint32_t checksum;
    struct err saved;
    bool prepares;
} outside;

static void count_event(void *ctx, enum event event, const char *text)
{
    (void)ctx;
    (void)text;
    outside.events += event == outside.awaited;
}

static void do_nothing(void *ctx)
{
    (void)ctx;
}

static void drop_message(void *ctx, uint64_t raft_id, const struct message *message)
{
    (void)ctx;
    (void)raft_id;
    (void)message;
}

static bool prepares_stop(void *ctx)
{
    (void)ctx;
    return outside.prepares;
}

static struct wal_lookup find_record(void *ctx, struct wal_point end)
{
    (void)ctx;
    outside.reads++;
    return (struct wal_lookup){ .result = outside.checksum ? LOOKUP_FOUND : LOOKUP_MISSING,
                                .record = { end.timeline, outside.checksum, end.lsn } };
}

static void save_wal(void *ctx, enum saving task, struct directory_id directory, struct wal_point end)
{
    (void)ctx;
    (void)task;
    (void)directory;
    (void)end;
    outside.saves++;
}

static const struct err *saving_result(void *ctx)
{
    (void)ctx;
    return &outside.saved;
}

static void begin(int32_t node_id)
{
    (void)world_be(&world, node_id);
    outside = (struct outside){ .prepares = true };
    manager->ports = (struct ports){ .event = count_event,
                                     .send = drop_message,
                                     .query_status = do_nothing,
                                     .prepares_stop = prepares_stop,
                                     .find_record = find_record,
                                     .save_wal = save_wal,
                                     .saving_result = saving_result };
    node->comparison.directory = node->directory = agreed_directory(node_id);
    pg->timeline = manager->cluster.primary.timeline;
}

#define REPORT(...) (begin(B), __VA_ARGS__, manager_build_report(manager, NOW), &manager->report)

static void stream_unproved(void)
{
    pg->receiver = pg->receiver_streaming = pg->from_files = pg->receiver_unproved = true;
}

static void only_a_stream_without_a_session_can_be_unproved(void)
{
    CU_ASSERT(REPORT(stream_unproved())->stream_unproved);
    CU_ASSERT(!REPORT(stream_unproved(), pg->receiver_streaming = false)->stream_unproved);
    CU_ASSERT(!REPORT(stream_unproved(), pg->from_files = false)->stream_unproved);
    CU_ASSERT(!REPORT(stream_unproved(), pg->receiver_unproved = false)->stream_unproved);
}

static void an_update_is_reported_with_its_effect(void)
{
    CU_ASSERT(REPORT(UNCHANGED)->binaries == BINARIES_SAME && REPORT(pg->updated = true)->binaries == BINARIES_UPDATED);
    CU_ASSERT(REPORT(pg->broken_library[0] = 'x')->binaries == BINARIES_INCOMPATIBLE);
}

static void arm_guard(void)
{
    node->guard_alive = true;
    node->guard_mode = WISH_PRIMARY;
    node->guard_kill_at_us = NOW + 1;
    node->guard_grace_us = 7000;
}

static void only_a_living_guard_of_a_primary_is_armed(void)
{
    CU_ASSERT(REPORT(arm_guard())->guard_armed && manager->report.silence.grace_ms == 7);
    CU_ASSERT(!REPORT(arm_guard(), node->guard_mode = WISH_STANDBY)->guard_armed && !manager->report.silence.grace_ms);
    CU_ASSERT(!REPORT(arm_guard(), node->guard_alive = false)->guard_armed);
    CU_ASSERT(!REPORT(arm_guard(), node->guard_kill_at_us = NOW)->guard_armed);
}

static void no_reported_time_is_invented_or_negative(void)
{
    CU_ASSERT(REPORT(node->lease.end_us = NOW - 1)->lease_left_us == 0);
    CU_ASSERT(REPORT(manager->lead.primary_seen_us = NOW - 5)->primary_seen_us == 5);
    CU_ASSERT(REPORT(manager->lead.primary_seen_us = NOW + 5)->primary_seen_us == 0);
    CU_ASSERT(REPORT(manager->lead.primary_seen_us = 0)->primary_seen_us == -1);
}

static void the_running_action_is_reported_as_all_releases_know_it(void)
{
    CU_ASSERT(REPORT(node->acting = ACT_TAKE_BACK)->acting == ACT_CLONE && !manager->report.prepares_stop);
    CU_ASSERT(REPORT(node->acting = ACT_STOP)->acting == ACT_STOP && manager->report.prepares_stop);
    CU_ASSERT(!REPORT(node->acting = ACT_STOP, outside.prepares = false)->prepares_stop);
    CU_ASSERT(!REPORT(node->acting = ACT_STOP, manager->ports.prepares_stop = NULL)->prepares_stop);
}

static void trials_and_surveys_that_were_put_off_are_reported(void)
{
    static struct traits traits;

    CU_ASSERT(!REPORT(manager->traits = &traits)->checks_put_off);
    CU_ASSERT(REPORT(manager->upstreams.put_off = true)->checks_put_off);
    CU_ASSERT(REPORT(manager->traits = &traits, traits.put_off = true)->checks_put_off);
}

static void the_first_report_is_whole_even_while_a_disk_is_read(void)
{
    begin(B);
    memset(&manager->report, 0, sizeof manager->report);
    manager->observes = true;
    (void)manager_send_report(manager, NOW);
    CU_ASSERT_EQUAL(manager->report.node_id, B);
}

static void a_host_that_reaches_nothing_calls_no_port_blocked(void)
{
    begin(A);
    node->listening.unreached_long = true;
    world_hear(&world, B, 0)->service.shut_out = world_hear(&world, C, 0)->service.shut_out = true;
    manager->port_trials.members[1].state = PORT_BLOCKED;
    manager->port_trials.members[2].state = PORT_OPEN;
    manager_build_report(manager, NOW);
    CU_ASSERT(manager->report.contact.rows[1].port == PORT_UNKNOWN &&
              manager->report.contact.rows[2].port == PORT_OPEN);
}

static void fall_behind(void)
{
    struct report *primary = world_hear(&world, A, 0);

    primary->wal.oldest.at = 5000;
    node->primary = primary;
    node->silent_since_us = 1;
    pg->at_us = NOW;
    pg->end.at = 2000;
    pg->conf.upstream = A;
    pg->replay_starved = true;
}

#define ADVISES_CLONE(...)                                                                                             \
    (problems_named(&REPORT(fall_behind(), __VA_ARGS__)->problems, PROBLEM_STANDBY_WAL_GONE) != NULL)

static void missing_wal_is_told_once_and_without_harmful_advice(void)
{
    CU_ASSERT(ADVISES_CLONE(UNCHANGED) && !ADVISES_CLONE(pg->log_names_wal = true));
    CU_ASSERT(!ADVISES_CLONE(pg->restore_broken = true));
    CU_ASSERT(!ADVISES_CLONE(manager->node_plan.why = WHY_STANDBY_LAST_COPY));
}

static struct pg_status seen;

/* The standby had a logical slot, which the next status lacks. */
static void lose_slot(void)
{
    begin(B);
    outside.awaited = EVENT_PG_SLOT_DROPPED;
    pg->wal.known = true;
    pg->wal.slots[0] = (struct slot_status){ .name = "sales", .kind = SLOT_LOGICAL };
    seen = *pg;
    pg->wal.slot_count = 1;
}

#define LOGS_DROP(...) (lose_slot(), __VA_ARGS__, manager_pg_status(manager, &seen, NOW), outside.events == 1)

static void only_a_logical_slot_that_has_left_a_standby_is_logged(void)
{
    CU_ASSERT(LOGS_DROP(UNCHANGED) && !LOGS_DROP(seen.wal.slot_count = 1));
    CU_ASSERT(!LOGS_DROP(seen.state = PG_STOPPED) && !LOGS_DROP(seen.wal.known = false));
    CU_ASSERT(!LOGS_DROP(seen.wal.more_logical = true));
    CU_ASSERT(!LOGS_DROP(pg->wal.slots[0].kind = SLOT_PHYSICAL) && !LOGS_DROP(pg->wal.slots[0].unfinished = true));
}

static bool is_failed_action(int code, bool source_damaged)
{
    begin(B);
    manager_acted(manager, &(struct pg_result){ .kind = ACT_CONFIGURE, .code = code, .source_damaged = source_damaged },
                  NOW);
    return manager->problems[SOURCE_ACTION][0] != '\0';
}

static void a_damaged_source_is_not_told_as_a_failed_action_too(void)
{
    CU_ASSERT(is_failed_action(-1, false) && !is_failed_action(0, false) && !is_failed_action(-1, true));
}

/* An earlier action of this kind has failed, and ACT_RECEIVE runs now. */
static bool still_fails(enum act_kind kind, bool streams)
{
    static struct report primary;

    begin(B);
    manager_acted(manager, &(struct pg_result){ .kind = kind, .code = -1 }, NOW);
    primary = (struct report){ .walsender_count = 1, .walsenders = { { .node_id = B, .streaming = streams } } };
    manager->node.primary = &primary;
    manager->node.acting = ACT_RECEIVE;
    manager->node.acted_at_us = 0;
    seen = *pg;
    manager_pg_status(manager, &seen, NOW);
    return manager->problems[SOURCE_ACTION][0] != '\0';
}

static void a_failure_to_receive_ends_with_the_next_stream(void)
{
    CU_ASSERT(!still_fails(ACT_RECEIVE, true) && still_fails(ACT_RECEIVE, false) && still_fails(ACT_CONFIGURE, true));
}

static bool notes_higher_value(bool follows, const char *inherited)
{
    static struct problems problems;

    begin(B);
    if (follows)
        manager->cluster.operation.kind = OPERATION_FOLLOW;
    (void)text_copy(pg->inherited, sizeof pg->inherited, inherited);
    problems.count = 0;
    manager_list_problems(manager, &problems);
    return problems_named(&problems, PROBLEM_SOURCE_PARAMETER_HIGHER) != NULL;
}

static void a_standby_cluster_notes_a_value_that_only_its_source_has_set(void)
{
    CU_ASSERT(notes_higher_value(true, "max_connections 150") && !notes_higher_value(true, ""));
    CU_ASSERT(!notes_higher_value(false, "max_connections 150"));
}

static bool reads(void)
{
    outside.reads = 0;
    manager_compare_wal(manager, NOW);
    return outside.reads > 0;
}

static void the_last_record_is_read_once_for_each_status_until_it_is_found(void)
{
    begin(B);
    pg->replay_starved = true;
    pg->replayed.at = 2000;
    CU_ASSERT(reads() && !reads());
    CU_ASSERT((pg->replayed.at += 8, reads()));
    CU_ASSERT((pg->at_us++, outside.checksum = 11, reads()));
    CU_ASSERT((pg->at_us++, !reads()));
}

static bool logs_unsaved(enum err_code code)
{
    begin(B);
    outside.awaited = EVENT_WAL_UNSAVED;
    outside.saved.code = code;
    node->comparison.saving = SAVING_WRITE;
    manager_compare_wal(manager, NOW);
    manager_compare_wal(manager, NOW); /* the port still has that result */
    return outside.events == 1;
}

static void only_a_failure_to_save_wal_is_logged(void)
{
    CU_ASSERT(logs_unsaved(ERR_NO_SPACE) && !logs_unsaved(ERR_OK) && !logs_unsaved(ERR_CANCELED));
}

#define SAVES(node_id, ...) (begin(node_id), __VA_ARGS__, manager_compare_wal(manager, NOW), outside.saves == 1)

static void the_worker_is_asked_only_for_a_task(void)
{
    CU_ASSERT(SAVES(A, UNCHANGED) && !SAVES(B, UNCHANGED));
    CU_ASSERT(!SAVES(A, manager->ports.save_wal = NULL) && node->comparison.saving == SAVING_NOTHING);
}

static const struct unit_test tests[] = {
    { "a failure to receive ends with the next stream", a_failure_to_receive_ends_with_the_next_stream },
    { "a standby cluster notes a value that only its source has set",
      a_standby_cluster_notes_a_value_that_only_its_source_has_set },
    { "only a stream without a session can be unproved", only_a_stream_without_a_session_can_be_unproved },
    { "an update is reported with its effect", an_update_is_reported_with_its_effect },
    { "only a living guard of a primary is armed", only_a_living_guard_of_a_primary_is_armed },
    { "no reported time is invented or negative", no_reported_time_is_invented_or_negative },
    { "the running action is reported as all releases know it",
      the_running_action_is_reported_as_all_releases_know_it },
    { "trials and surveys that were put off are reported", trials_and_surveys_that_were_put_off_are_reported },
    { "the first report is whole even while a disk is read", the_first_report_is_whole_even_while_a_disk_is_read },
    { "a host that reaches nothing calls no port blocked", a_host_that_reaches_nothing_calls_no_port_blocked },
    { "missing WAL is told once and without harmful advice", missing_wal_is_told_once_and_without_harmful_advice },
    { "only a logical slot that has left a standby is logged", only_a_logical_slot_that_has_left_a_standby_is_logged },
    { "a damaged source is not told as a failed action too", a_damaged_source_is_not_told_as_a_failed_action_too },
    { "the last record is read once for each status until it is found",
      the_last_record_is_read_once_for_each_status_until_it_is_found },
    { "only a failure to save WAL is logged", only_a_failure_to_save_wal_is_logged },
    { "the worker is asked only for a task", the_worker_is_asked_only_for_a_task },
};
const struct unit_suite suite_member_steps = UNIT_SUITE("member_steps", tests);
