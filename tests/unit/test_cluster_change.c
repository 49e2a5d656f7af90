/* test_cluster_change.c - the rules of the log for an upgrade or a restore: it ends in the old data or the new (G9). */
#include "agreed_change.h"
#include "agreed_epoch.h"
#include "core/data/losses.h"

static const struct change_wish upgrade = { .kind = CHANGE_UPGRADE, .major = 18 };
static const struct change_wish restore = { .kind = CHANGE_RESTORE };
static struct cluster cluster;

static const struct part *part_of(int32_t node_id)
{
    return &cluster_member(&cluster, node_id)->part;
}

static void go_to(enum change_phase phase)
{
    while (cluster.change.phase != phase) {
        struct command next = agreed_change_next(&cluster);
        CU_ASSERT_FATAL(agreed_apply(&cluster, &next) == APPLY_OK);
    }
}

static void begin(struct change_wish wish, int32_t without, enum change_phase phase)
{
    agreed_four(&cluster, 1);
    ACCEPTED(&cluster, agreed_open(&cluster, wish, without));
    go_to(phase);
}

/* The rules themselves refuse it, and not only the invariants behind them. */
static void expect_refusal(struct command command, const char *words)
{
    char reason[TEXT_SIZE] = "";

    CU_ASSERT_EQUAL(cluster_apply(&cluster, &command, reason), APPLY_REFUSED);
    CU_ASSERT_PTR_NOT_NULL(strstr(reason, words));
}

static struct command failed_part(int32_t node_id, enum work_task task)
{
    struct command command = agreed_part(&cluster, node_id, task);

    command.part.failed = true;
    (void)text_copy(command.part.result.text, sizeof command.part.result.text, "no room");
    return command;
}

static struct command elect_at_base(int32_t node_id)
{
    struct command command = agreed_elect(&cluster, node_id, (struct requirement){ 0 });

    command.elect.timeline = cluster.generation.made.base.timeline;
    command.elect.position = cluster.generation.made.base.lsn;
    return command;
}

static void commit_replaces_the_data(void)
{
    begin(upgrade, 0, PHASE_BUILDING);
    uint64_t sealed = cluster.token.no;
    CU_ASSERT(cluster.system_identifier == AGREED_SYSTEM && cluster.generation.no == 0);
    go_to(PHASE_COMMITTED);
    CU_ASSERT(cluster.system_identifier == AGREED_NEW_SYSTEM && cluster.generation.no == 1);
    CU_ASSERT(cluster_fenced(&cluster) && cluster.primary.token.no > sealed);
    CU_ASSERT_EQUAL(cluster.generation.seal.lsn.at, AGREED_SEAL);
    CU_ASSERT_EQUAL(cluster.generation.branches[0].system_identifier, AGREED_SYSTEM);
    for (int32_t node = A; node <= C; node++) {
        CU_ASSERT(part_of(node)->data == DATA_TO_SWITCH && part_of(node)->old == OLD_KEPT);
        CU_ASSERT(!directory_is(cluster_member(&cluster, node)->directory, agreed_directory(node)));
    }
    expect_refusal(agreed_directory_is(&cluster, B, agreed_directory(B)), "earlier generation");
    expect_refusal(agreed_change(&cluster, CHANGE_CANCEL), "is open");
    REFUSED(&cluster, elect_at_base(A));
    ACCEPTED(&cluster, agreed_part(&cluster, A, WORK_SWITCH));
    ACCEPTED(&cluster, elect_at_base(A));
    CU_ASSERT(cluster.primary.timeline.no == AGREED_TIMELINE + 1 && generation_begins(&cluster));
}

static void commit_needs_all(void)
{
    begin(upgrade, 0, PHASE_STOPPING);
    expect_refusal(agreed_advance(&cluster, ADVANCE_COMMIT), "candidate is missing");
    go_to(PHASE_BUILDING);
    ACCEPTED(&cluster, agreed_part(&cluster, B, WORK_BUILD));
    expect_refusal(agreed_advance(&cluster, ADVANCE_COMMIT), "candidate is missing");
    ACCEPTED(&cluster, agreed_part(&cluster, C, WORK_BUILD));
    struct command commit = agreed_advance(&cluster, ADVANCE_COMMIT);
    commit.advance.requirement = REQUIREMENT(1, B);
    expect_refusal(commit, "without a candidate");
    commit.advance.requirement.directories[0] =
        change_directory(&cluster, cluster.change.at, cluster_member(&cluster, B));
    commit.advance.first = W;
    expect_refusal(commit, "without a candidate");
    commit.advance.first = A;
    ACCEPTED(&cluster, commit);
    CU_ASSERT(cluster_requires(&cluster, cluster_member(&cluster, B)));

    begin(restore, 0, PHASE_STOPPING);
    expect_refusal(agreed_advance(&cluster, ADVANCE_COMMIT), "not been fenced");
    begin(restore, 0, PHASE_BUILDING);
    ACCEPTED(&cluster, agreed_rejoin(&cluster, C));
    go_to(PHASE_STOPPING);
    ACCEPTED(&cluster, agreed_advance(&cluster, ADVANCE_SEAL));
    expect_refusal(agreed_advance(&cluster, ADVANCE_COMMIT), "candidate is missing");
}

static void seal_holds_the_election(void)
{
    begin(upgrade, 0, PHASE_STOPPING);
    struct command seal = agreed_advance(&cluster, ADVANCE_SEAL);
    seal.advance.seal.lsn.at = 0;
    expect_refusal(seal, "not been stopped");
    seal = agreed_advance(&cluster, ADVANCE_SEAL);
    ACCEPTED(&cluster, agreed_hello(&cluster, A, 2));
    expect_refusal(seal, "has restarted");
    go_to(PHASE_MAKING);
    expect_refusal(agreed_elect(&cluster, B, REQUIREMENT(1, A, C)), "holds the election back");
    expect_refusal(agreed_override(&cluster, COMMAND_ACCEPT_LOSS, B, 1000), "--cancel");
    REFUSED(&cluster, agreed_restart(&cluster));
}

/* An operator's cancel counts in any phase of the change that was shown. */
static void cancel_leaves_the_data(void)
{
    static const enum change_phase phases[] = { PHASE_CHECKING, PHASE_STOPPING, PHASE_MAKING, PHASE_BUILDING };

    for (size_t i = 0; i < ARRAY_LEN(phases); i++) {
        begin(upgrade, 0, PHASE_CHECKING);
        struct command cancel = agreed_change(&cluster, CHANGE_CANCEL);
        go_to(phases[i]);
        bool sealed = cluster.change.sealed;
        struct command late = agreed_change_next(&cluster);
        ACCEPTED(&cluster, cancel);
        CU_ASSERT(agreed_apply(&cluster, &late) != APPLY_OK);
        CU_ASSERT(cluster.change.phase == PHASE_CANCELED && cluster.system_identifier == AGREED_SYSTEM);
        CU_ASSERT(directory_is(cluster_member(&cluster, B)->directory, agreed_directory(B)));
        CU_ASSERT_EQUAL(part_of(B)->work, sealed ? PART_UNDO : PART_DISCARD);
        if (sealed)
            REFUSED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
        ACCEPTED(&cluster, agreed_part(&cluster, B, WORK_DISCARD));
        if (sealed)
            ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    }
    begin(restore, 0, PHASE_HELD);
    struct command old = agreed_change(&cluster, CHANGE_CANCEL);
    ACCEPTED(&cluster, old);
    ACCEPTED(&cluster, agreed_open(&cluster, restore, 0));
    expect_refusal(old, "has advanced");
}

static void checks_decide_first(void)
{
    begin(upgrade, 0, PHASE_CHECKING);
    ACCEPTED(&cluster, failed_part(B, WORK_CHECK));
    ACCEPTED(&cluster, agreed_part(&cluster, A, WORK_CHECK));
    expect_refusal(agreed_advance(&cluster, ADVANCE_STOP), "not ready");
    ACCEPTED(&cluster, agreed_part(&cluster, C, WORK_CHECK));
    CU_ASSERT(cluster.change.phase == PHASE_CANCELED && cluster.operation.kind == OPERATION_NONE);
    CU_ASSERT_STRING_EQUAL(cluster.change.failure, "on node2: no room");

    begin((struct change_wish){ .major = 18, .dry_run = true }, 0, PHASE_REHEARSED);
    CU_ASSERT(cluster.operation.kind == OPERATION_NONE && part_of(A)->work == PART_DISCARD);

    begin((struct change_wish){ .major = 18, .max_pause_ms = 1000 }, 0, PHASE_CHECKING);
    struct command slow = agreed_part(&cluster, A, WORK_CHECK);
    slow.part.result.pause_ms = 1001;
    ACCEPTED(&cluster, slow);
    go_to(PHASE_CANCELED);
    CU_ASSERT_PTR_NOT_NULL(strstr(cluster.change.failure, "--max-pause"));
}

static void all_refusals_are_kept(void)
{
    struct change_wish wish = { .major = 18, .force = true };

    CU_ASSERT_EQUAL(losses_read("origins,files", &wish.accepted, NULL), 0);
    CU_ASSERT(loss_is_accepted(&wish, LOSS_ORIGINS) && loss_is_accepted(&wish, LOSS_SLOTS));
    CU_ASSERT(!loss_is_accepted(&wish, LOSS_LIBRARIES));
    CU_ASSERT_EQUAL(losses_read("origin", &wish.accepted, NULL), -ERR_USAGE);
    begin(wish, 0, PHASE_CHECKING);
    struct command refused = agreed_part(&cluster, B, WORK_CHECK);
    refused.part.failed = true;
    (void)text_copy(refused.part.result.refusals, CHANGE_NOTES_SIZE, "one\ntwo\n");
    (void)text_copy(refused.part.result.notes, CHANGE_NOTES_SIZE, "three\n");
    ACCEPTED(&cluster, refused);
    CU_ASSERT_STRING_EQUAL(cluster.change.findings, "!on node2: one\n!on node2: two\n+on node2: three\n");
}

static void opening_is_refused(void)
{
    begin(restore, 0, PHASE_FETCHING);
    expect_refusal(agreed_open(&cluster, upgrade, 0), "a restore is open");
    agreed_four(&cluster, 1);
    expect_refusal(agreed_open(&cluster, upgrade, A), "has to take part");
    cluster.policy.durability = DURABILITY_STRICT;
    cluster.requirements[0].k = 2;
    expect_refusal(agreed_open(&cluster, upgrade, C), "too few standbys");
    agreed_four(&cluster, 1);
    cluster.format = 2;
    expect_refusal(agreed_open(&cluster, restore, 0), "needs format 3");
    agreed_four(&cluster, 1);
    agreed_do_fence(&cluster);
    expect_refusal(agreed_open(&cluster, upgrade, 0), "in progress");
    begin(upgrade, 0, PHASE_COMMITTED);
    expect_refusal(agreed_open(&cluster, restore, 0), "has not ended the last");
}

static void hold_waits(void)
{
    begin((struct change_wish){ .major = 18, .hold = true }, 0, PHASE_BUILDING);
    expect_refusal(agreed_change(&cluster, CHANGE_GO), "does not wait");
    ACCEPTED(&cluster, agreed_part(&cluster, B, WORK_BUILD));
    ACCEPTED(&cluster, agreed_part(&cluster, C, WORK_BUILD));
    REFUSED(&cluster, agreed_advance(&cluster, ADVANCE_COMMIT));
    ACCEPTED(&cluster, agreed_change(&cluster, CHANGE_GO));
    ACCEPTED(&cluster, agreed_advance(&cluster, ADVANCE_COMMIT));
}

static void failover_meets_the_stop(void)
{
    begin(upgrade, 0, PHASE_STOPPING);
    agreed_do_fence(&cluster);
    CU_ASSERT_EQUAL(cluster.change.phase, PHASE_CANCELED);
    begin(upgrade, 0, PHASE_STOPPING);
    ACCEPTED(&cluster, agreed_call_off(&cluster));
    CU_ASSERT_EQUAL(cluster.change.phase, PHASE_CANCELED);
    begin(restore, 0, PHASE_STOPPING);
    agreed_do_fence(&cluster);
    ACCEPTED(&cluster, agreed_elect(&cluster, B, REQUIREMENT(1, A, C)));
    CU_ASSERT(cluster.change.phase == PHASE_BUILDING && part_of(C)->work == PART_BUILT);
    begin(restore, 0, PHASE_FETCHING);
    agreed_do_fence(&cluster);
    go_to(PHASE_COMMITTED);
    CU_ASSERT_EQUAL(cluster.system_identifier, AGREED_SYSTEM);
    begin(upgrade, 0, PHASE_BUILDING);
    ACCEPTED(&cluster, agreed_begin_anew(&cluster, B, epoch_next(0, 1)));
    CU_ASSERT(cluster.change.phase == PHASE_CANCELED && part_of(B)->work == PART_UNDO);
}

static void restore_ends_a_pause(void)
{
    begin(restore, 0, PHASE_HELD);
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ON));
    expect_refusal(agreed_change(&cluster, CHANGE_GO), "rmctl unpause");
    ACCEPTED(&cluster, agreed_pause(&cluster, W, PAUSE_ENDING));
    agreed_do_fence(&cluster);
    go_to(PHASE_COMMITTED);
    CU_ASSERT_EQUAL(cluster.pause, PAUSE_OFF);
}

static void restore_keeps_its_copy(void)
{
    begin(restore, 0, PHASE_BUILDING);
    struct command of_first_try = agreed_part(&cluster, A, WORK_BUILD);
    ACCEPTED(&cluster, of_first_try);
    ACCEPTED(&cluster, failed_part(C, WORK_BUILD));
    CU_ASSERT(cluster.change.phase == PHASE_HELD && cluster.change.made.id == 0 && part_of(A)->work == PART_ASKED);
    go_to(PHASE_BUILDING);
    NOTHING(&cluster, of_first_try);
    ACCEPTED(&cluster, agreed_advance(&cluster, ADVANCE_GIVE_UP));
    ACCEPTED(&cluster, agreed_open(&cluster, restore, 0));
    ACCEPTED(&cluster, failed_part(B, WORK_FETCH));
    expect_refusal(agreed_change(&cluster, CHANGE_GO), "has not reached its target");
    begin(restore, 0, PHASE_FETCHING);
    ACCEPTED(&cluster, failed_part(B, WORK_FETCH));
    CU_ASSERT_EQUAL(cluster.change.phase, PHASE_CANCELED);
}

static void others_come_later(void)
{
    begin(upgrade, C, PHASE_COMMITTED);
    CU_ASSERT(part_of(C)->data == DATA_LEFT && cluster_member(&cluster, C)->directory.no == 0);
    ACCEPTED(&cluster, agreed_part(&cluster, C, WORK_SWITCH));
    CU_ASSERT(reinit_clones(&cluster_member(&cluster, C)->reinit) && part_of(C)->old == OLD_KEPT);
    struct command lost = agreed_part(&cluster, B, WORK_SWITCH);
    lost.part.result.has_candidate = false;
    ACCEPTED(&cluster, lost);
    CU_ASSERT(reinit_clones(&cluster_member(&cluster, B)->reinit) && cluster_member(&cluster, B)->directory.no == 0);

    begin(upgrade, 0, PHASE_CHECKING);
    cluster.members[2].replication.apply_delay_ms = 60000;
    go_to(PHASE_COMMITTED);
    CU_ASSERT_EQUAL(part_of(C)->data, DATA_LATE);
    expect_refusal(agreed_change(&cluster, CHANGE_FINISH), "is delayed");
    ACCEPTED(&cluster, agreed_part(&cluster, C, WORK_BUILD));
    ACCEPTED(&cluster, agreed_part(&cluster, C, WORK_SWITCH));
    CU_ASSERT(!reinit_is_open(&cluster_member(&cluster, C)->reinit) && cluster_member(&cluster, C)->directory.no != 0);
}

static void old_data_goes_by_finish(void)
{
    begin(restore, 0, PHASE_BUILDING);
    expect_refusal(agreed_change(&cluster, CHANGE_FINISH), "not committed");
    go_to(PHASE_COMMITTED);
    NOTHING(&cluster, agreed_part(&cluster, B, WORK_FINISH));
    ACCEPTED(&cluster, agreed_part(&cluster, A, WORK_SWITCH));
    ACCEPTED(&cluster, elect_at_base(A));
    expect_refusal(agreed_change(&cluster, CHANGE_FINISH), "no primary yet");
    struct command promoted = agreed_promoted(&cluster);
    promoted.promoted.begin.at = AGREED_BASE;
    ACCEPTED(&cluster, promoted);
    ACCEPTED(&cluster, agreed_change(&cluster, CHANGE_FINISH));
    ACCEPTED(&cluster, agreed_part(&cluster, A, WORK_FINISH));
    CU_ASSERT(part_of(A)->old == OLD_NONE && part_of(B)->old == OLD_TO_REMOVE);
    NOTHING(&cluster, agreed_change(&cluster, CHANGE_FINISH));
}

static void old_wal_does_not_rank(void)
{
    static const struct {
        struct wal_point end;
        bool disowned;
    } rows[] = {
        { { { 2 }, { AGREED_BASE } }, false },
        { { { 2 }, { AGREED_BASE + 1 } }, true },
        { { { AGREED_TIMELINE }, { AGREED_BASE } }, true },
        { { { AGREED_TIMELINE + 1 }, { AGREED_SEAL } }, false },
    };

    begin(restore, C, PHASE_COMMITTED);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        CU_ASSERT_EQUAL(generation_disowns(&cluster, cluster_member(&cluster, C), rows[i].end), rows[i].disowned);
    struct member first = *cluster_member(&cluster, cluster.primary.node_id);
    const struct wal_point old = { { AGREED_TIMELINE }, { AGREED_BASE } };
    first.directory.no++; /* its old data has come back */
    CU_ASSERT(generation_disowns(&cluster, &first, old));
    cluster.primary.directory = first.directory; /* and goes on alone */
    CU_ASSERT_FALSE(generation_disowns(&cluster, &first, old));
}

static void make_with_note(const char *note)
{
    go_to(PHASE_MAKING);
    struct command made = agreed_part(&cluster, B, WORK_MAKE);
    (void)text_copy(made.part.result.notes, sizeof made.part.result.notes, note);
    ACCEPTED(&cluster, made);
}

static void notes_of_make_are_added(void)
{
    begin(restore, 0, PHASE_FETCHING);
    struct command fetched = agreed_part(&cluster, B, WORK_FETCH);
    (void)text_copy(fetched.part.result.notes, sizeof fetched.part.result.notes, "first\n");
    ACCEPTED(&cluster, fetched);
    make_with_note("second\n");
    CU_ASSERT(strstr(cluster.change.notes, "first\n") && strstr(cluster.change.notes, "\nsecond\n"));
    ACCEPTED(&cluster, failed_part(A, WORK_BUILD));
    make_with_note("");
    CU_ASSERT_STRING_EQUAL(cluster.change.notes, "first\n");
    ACCEPTED(&cluster, failed_part(A, WORK_BUILD));
    memset(cluster.change.notes, 'x', sizeof cluster.change.notes - 1);
    make_with_note("second\n");
    CU_ASSERT_PTR_NOT_NULL(strstr(cluster.change.notes, "\nsecond\n"));
}

static const struct change_wish drill = { .kind = CHANGE_RESTORE, .drill = true };

static void end_drill(struct command part, int64_t wall_us)
{
    part.wall_us = wall_us;
    ACCEPTED(&cluster, part);
    CU_ASSERT(!change_is_open(&cluster.change) && part_of(B)->work == PART_DISCARD && cluster.generation.no == 0);
    ACCEPTED(&cluster, agreed_part(&cluster, B, WORK_DISCARD));
}

static void a_drill_leaves_its_verdict(void)
{
    begin(drill, 0, PHASE_FETCHING);
    CU_ASSERT(change_count_parts(&cluster) == 1 && part_of(B)->work == PART_ASKED);
    expect_refusal(agreed_open(&cluster, drill, 0), "is open");
    int64_t passed_us = cluster.change.since_us + 7000;
    end_drill(agreed_part(&cluster, B, WORK_FETCH), passed_us);
    CU_ASSERT(cluster.drills.proved_us == passed_us && cluster.drills.took_us == 7000 && !cluster.drills.failure[0]);
    CU_ASSERT_EQUAL(cluster.drills.reached.at, AGREED_BASE);

    ACCEPTED(&cluster, agreed_open(&cluster, drill, 0));
    end_drill(failed_part(B, WORK_FETCH), passed_us + 1);
    CU_ASSERT(cluster.drills.failure[0] && cluster.drills.proved_us == passed_us);
    ACCEPTED(&cluster, agreed_open(&cluster, drill, 0));
    ACCEPTED(&cluster, agreed_change(&cluster, CHANGE_CANCEL));
    CU_ASSERT(cluster.drills.failure[0] && cluster.drills.ended_us == passed_us + 1);
    ACCEPTED(&cluster, agreed_open(&cluster, (struct change_wish){ .kind = CHANGE_RESTORE, .dry_run = true }, 0));
    end_drill(agreed_part(&cluster, B, WORK_FETCH), passed_us + 2);
    CU_ASSERT(cluster.drills.failure[0] && cluster.change.phase == PHASE_REHEARSED);
    ACCEPTED(&cluster, agreed_open(&cluster, drill, 0));
    end_drill(agreed_part(&cluster, B, WORK_FETCH), passed_us + 3);
    CU_ASSERT(!cluster.drills.failure[0] && cluster.drills.proved_us == passed_us + 3);
}

static struct command part_without_backups(void)
{
    struct command part = failed_part(B, WORK_FETCH);

    (void)text_copy(part.part.result.refusals, sizeof part.part.result.refusals, "no backup is known here\n");
    return part;
}

static void a_drill_without_backups_leaves_no_verdict(void)
{
    begin(drill, 0, PHASE_FETCHING);
    int64_t now_us = cluster.change.since_us;
    cluster.policy.compatibility = COMPATIBILITY_0_6;
    end_drill(part_without_backups(), now_us + 1);
    CU_ASSERT(cluster.change.failure[0] && cluster.drills.ended_us == 0 && !cluster.drills.failure[0]);

    ACCEPTED(&cluster, agreed_open(&cluster, drill, 0));
    end_drill(agreed_part(&cluster, B, WORK_FETCH), now_us + 2);
    ACCEPTED(&cluster, agreed_open(&cluster, drill, 0));
    end_drill(part_without_backups(), now_us + 3);
    CU_ASSERT(cluster.drills.ended_us == now_us + 3 && cluster.drills.failure[0]);

    begin(drill, 0, PHASE_FETCHING);
    cluster.format = 4;
    end_drill(part_without_backups(), now_us + 4);
    CU_ASSERT(cluster.drills.failure[0]);
}

static void a_drill_gives_way(void)
{
    begin(drill, 0, PHASE_FETCHING);
    const struct command late = agreed_part(&cluster, B, WORK_FETCH);
    ACCEPTED(&cluster, agreed_open(&cluster, restore, 0));
    CU_ASSERT(agreed_apply(&cluster, &late) != APPLY_OK);
    CU_ASSERT(cluster.change.phase == PHASE_FETCHING && !cluster.change.wish.drill && cluster.drills.ended_us == 0);
    go_to(PHASE_HELD);
    expect_refusal(agreed_open(&cluster, drill, 0), "a restore is open");
}

static const struct unit_test tests[] = {
    { "a drill has one node, and leaves its verdict until the next one", a_drill_leaves_its_verdict },
    { "a drill without backups fails only after one has passed", a_drill_without_backups_leaves_no_verdict },
    { "a drill gives way to a restore, and never takes its place", a_drill_gives_way },
    { "the notes of MAKE are added, and go with what it has made", notes_of_make_are_added },
    { "COMMIT replaces system and directories, and timelines go on", commit_replaces_the_data },
    { "COMMIT needs the seal, and a candidate on each node that takes part", commit_needs_all },
    { "SEAL needs a clean stop, and holds the election back", seal_holds_the_election },
    { "a cancel leaves the old data, whose server waits for the discard", cancel_leaves_the_data },
    { "the checks of all nodes come before the stop", checks_decide_first },
    { "a change does not open beside other work, or with too few nodes", opening_is_refused },
    { "a held upgrade waits for the operator", hold_waits },
    { "a failover ends an upgrade, and a restore goes on", failover_meets_the_stop },
    { "losses are accepted by name, and all refusals of a node are kept", all_refusals_are_kept },
    { "a restore goes on after `unpause`, though no primary has armed its guard", restore_ends_a_pause },
    { "a restore that fails keeps its copy, and forgets the others", restore_keeps_its_copy },
    { "a node without a candidate is cloned, and a delayed one builds later", others_come_later },
    { "old data goes only by FINISH, after the new data has had a primary", old_data_goes_by_finish },
    { "WAL from before a restore counts only up to the base", old_wal_does_not_rank },
};

const struct unit_suite suite_cluster_change = UNIT_SUITE("cluster_change", tests);
