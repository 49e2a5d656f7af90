/* test_logical_upgrade.c - which consumers the first primary after an upgrade or a restore names (G12.2). */
#include "unit.h"

#include "agreed_change.h"
#include "core/node/care/care.h"
#include "core/node/decide.h"
#include "standby_view.h"

#define LISTED cluster.slots.slots[0]

enum slot_shape { ABSENT, NATIVE, BY_EXTENSION };

static struct cluster cluster;

static void apply(struct command command)
{
    char reason[TEXT_SIZE] = "";

    (void)cluster_apply(&cluster, &command, reason);
    if (reason[0])
        printf("\n    %s\n", reason);
    CU_ASSERT_FATAL(!reason[0]);
}

/* Lets the primary list its slots. */
static void list(enum slot_shape shape)
{
    static struct node_view view;
    static struct node_plan plan;
    const int32_t node_id = cluster.primary.node_id;
    struct node_turn turn = {
        .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, node_id), .plan = &plan
    };
    struct command command = agreed_by(&cluster, node_id, COMMAND_SLOTS);

    view = standby_view(&cluster, node_id, NULL);
    view.pg = (struct pg_status){ .state = PG_PRIMARY, .at_us = 1, .failover_slots = shape != ABSENT };
    view.pg.wal.known = true;
    view.pg.wal.slot_count = shape != ABSENT;
    view.pg.wal.slots[0] = (struct slot_status){
        .name = "sales", .kind = SLOT_LOGICAL, .failover = true, .by_extension = shape == BY_EXTENSION
    };
    plan.command_count = 0;
    logical_list_slots(&turn);
    CU_ASSERT_EQUAL_FATAL(plan.command_count, 1);
    command.slots = plan.commands[0].slots;
    apply(command);
}

static void begin(void)
{
    agreed_four(&cluster, 1);
    list(NATIVE);
}

static void elect(int32_t node_id)
{
    struct command command = agreed_elect(&cluster, node_id, (struct requirement){ 0 });

    if (cluster.primary.phase == PRIMARY_ELECTED)
        command.elect.timeline = cluster.primary.from_timeline;
    command.elect.position.at = AGREED_BASE;
    apply(command);
    command = agreed_promoted(&cluster);
    command.promoted.begin.at = AGREED_BASE;
    apply(command);
}

static void change(enum change_kind kind, int32_t first)
{
    apply(agreed_open(&cluster, (struct change_wish){ .kind = kind, .major = kind == CHANGE_UPGRADE ? 18 : 0 }, 0));
    for (int i = 0; i < 20 && change_is_open(&cluster.change); i++)
        apply(agreed_change_next(&cluster));
    CU_ASSERT_EQUAL_FATAL(cluster.change.phase, PHASE_COMMITTED);
    for (int32_t node_id = A; node_id <= C; node_id++)
        apply(agreed_part(&cluster, node_id, WORK_SWITCH));
    elect(first);
}

static void accept_loss(int32_t winner)
{
    agreed_do_fence(&cluster);
    cluster.operation.overrides.accepted = true;
    elect(winner);
}

static bool has_event(enum record_kind kind)
{
    return cluster_find_record(&cluster, cluster.primary.node_id, kind, 0) != NULL;
}

static void an_upgrade_raises_no_doubt_about_a_preserved_slot(void)
{
    for (int32_t first = A; first <= B; first++) {
        for (enum slot_shape shape = NATIVE; shape <= BY_EXTENSION; shape++) {
            begin();
            change(CHANGE_UPGRADE, first);
            list(shape);
            CU_ASSERT(LISTED.fate == FATE_PRESENT && !LISTED.ahead && !has_event(RECORD_SLOT_AHEAD));
        }
    }
}

static void an_upgrade_names_a_slot_that_it_has_lost(void)
{
    begin();
    change(CHANGE_UPGRADE, A);
    list(ABSENT);
    CU_ASSERT(LISTED.fate == FATE_LOST && !LISTED.ahead && has_event(RECORD_SLOT_LOST));
}

static void a_restore_names_the_consumer(void)
{
    begin();
    change(CHANGE_RESTORE, A);
    list(NATIVE);
    CU_ASSERT(LISTED.ahead && has_event(RECORD_SLOT_AHEAD));
}

static void a_loss_before_the_upgrade_is_still_named(void)
{
    for (int listed = 0; listed < 2; listed++) {
        begin();
        accept_loss(A);
        if (listed)
            list(NATIVE);
        change(CHANGE_UPGRADE, A);
        list(NATIVE);
        CU_ASSERT(LISTED.ahead);
    }
}

static void a_loss_after_the_upgrade_is_named(void)
{
    for (int listed = 0; listed < 2; listed++) {
        begin();
        change(CHANGE_UPGRADE, A);
        if (listed)
            list(NATIVE);
        accept_loss(B);
        list(NATIVE);
        CU_ASSERT(LISTED.ahead && has_event(RECORD_SLOT_AHEAD));
    }
}

static void three_failovers_are_not_taken_for_an_upgrade(void)
{
    for (int upgraded = 0; upgraded < 2; upgraded++) {
        begin();
        if (upgraded) {
            change(CHANGE_UPGRADE, A);
            list(NATIVE);
        }
        for (int i = 0; i < 3; i++)
            accept_loss(A);
        list(NATIVE);
        CU_ASSERT(LISTED.ahead);
    }
}

static const struct unit_test tests[] = {
    { "an upgrade raises no doubt about a preserved slot", an_upgrade_raises_no_doubt_about_a_preserved_slot },
    { "an upgrade names a slot that it has lost", an_upgrade_names_a_slot_that_it_has_lost },
    { "a restore names the consumer", a_restore_names_the_consumer },
    { "a loss before the upgrade is still named", a_loss_before_the_upgrade_is_still_named },
    { "a loss after the upgrade is named", a_loss_after_the_upgrade_is_named },
    { "three failovers are not taken for an upgrade", three_failovers_are_not_taken_for_an_upgrade },
};
const struct unit_suite suite_logical_upgrade = UNIT_SUITE("logical_upgrade", tests);
