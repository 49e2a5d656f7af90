/*
 * test_logical_many.c - no decision about a logical slot depends on how many there are, and each limit is reported
 * (G12).
 *
 * A is the primary and B a standby. The slots take the way that they take in a cluster: from the text of the status
 * query, through a report in its encoding, into the log.
 */
#include "unit.h"

#include "core/assess/slot_outlook.h"
#include "core/epoch.h"
#include "core/log/codec.h"
#include "core/log/rules.h"
#include "core/node/care/care.h"
#include "core/node/care/slots.h"
#include "core/node/decide.h"
#include "core/node/facts/logical_primary.h"
#include "core/node/report/wal_report.h"
#include "core/node/steps/retain.h"
#include "pg/status/wal_watch.h"
#include "standby_view.h"

#define SECOND INT64_C(1000000)
#define MANY 200
#define FORK 9000
#define OWN_SLOTS "\n repmgr_slot_1 5000 - 0\n repmgr_slot_2 5000 - 0\n repmgr_slot_3 5000 - 0"

static struct cluster cluster;
static struct node_view view;
static struct node_plan plan;
static struct message message;
static struct report primary, standby;
static struct problems problems;

static struct label tenant(uint32_t number)
{
    return label_of("tenant_%04" PRIu32, number);
}

/* The server of this node has these physical slots, and the slots of the first `count` tenants with these flags. */
static void become(int32_t node_id, const char *physical, uint32_t count, const char *flags)
{
    AUTO(buf) text = { .max = 1 << 20 };

    view = standby_view(&cluster, node_id, cluster_is_primary(&cluster, node_id) ? NULL : &primary);
    view.pg = (struct pg_status){ .state = view.primary ? PG_STANDBY : PG_PRIMARY, .at_us = 60 * SECOND };
    view.pg.conf = (struct pg_conf){ .upstream = view.primary ? primary.node_id : 0, .token = cluster.token };
    view.pg.conf_present = view.pg.failover_slots = true;
    view.pg.receiver_streaming = view.primary != NULL;
    view.pg.end.at = view.pg.replayed.at = FORK + 1000;
    view.pg.version_number = 180000;
    view.pg.timeline.no = 2;
    view.pg.history = (struct history){ .count = 1, .rows = { { .timeline = { 1 }, .end = { FORK } } } };
    view.primary_since_us = view.primary ? 0 : SECOND;
    buf_print(&text, "on 1073741824 -1 1000%s", physical);
    for (uint32_t i = 0; i < count; i++)
        buf_print(&text, "\n %s 5000 -l%s 6000", tenant(i).text, flags);
    buf_put_u8(&text, 0);
    wal_watch_parse((const char *)text.bytes, &view.pg.wal);
}

/* Returns the report of the present node as its receiver reads it. */
static void report(uint32_t format, struct report *ret)
{
    AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };

    message = (struct message){ .kind = MESSAGE_REPORT, .format = format };
    message.report.node_id = view.node_id;
    message.report.token = cluster.token;
    message.report.pg_state = view.pg.state;
    message.report.timeline = view.pg.timeline;
    message.report.upstream = view.pg.conf.upstream;
    message.report.following = view.primary != NULL;
    message.report.failover_slots = !view.primary;
    wal_report_make(&view.pg, &message.report.wal);
    message_encode(&message, &bytes);
    CU_ASSERT_FATAL(!bytes.failed && message_decode(bytes.bytes, bytes.length, &message, NULL) == 0);
    report_copy(ret, &message.report);
}

/* Commits what the primary proposes, through its encoding. Returns whether there was a proposal. */
static bool list(void)
{
    struct node_turn turn = {
        .cluster = &cluster, .view = &view, .self = cluster_member(&cluster, view.node_id), .plan = &plan
    };
    struct command command = agreed_by(&cluster, view.node_id, COMMAND_SLOTS);
    AUTO(buf) bytes = { .max = COMMAND_BYTES_MAX };

    plan.command_count = 0;
    logical_list_slots(&turn);
    if (plan.command_count == 0)
        return false;
    command.format = cluster.format;
    command.slots = plan.commands[0].slots;
    command_encode(&command, &bytes);
    CU_ASSERT_FATAL(!bytes.failed && command_decode(bytes.bytes, bytes.length, &command, NULL) == 0);
    CU_ASSERT_EQUAL(agreed_apply(&cluster, &command), APPLY_OK);
    return true;
}

static void begin(uint32_t format, uint32_t count)
{
    agreed_four(&cluster, 1);
    cluster.format = format;
    become(A, OWN_SLOTS, count, "f");
    CU_ASSERT(list() && !list());
    report(FORMAT_NEWEST, &primary);
}

/* B takes over with copies of the first `kept` slots. */
static void fail_over(uint32_t kept, bool accepted)
{
    agreed_do_fence(&cluster);
    cluster.operation.overrides.accepted = accepted;
    CU_ASSERT_EQUAL(agreed_apply(&cluster, &(struct command[]){ agreed_elect(&cluster, B, REQUIREMENT(1, A, C)) }[0]),
                    APPLY_OK);
    CU_ASSERT_EQUAL(agreed_apply(&cluster, &(struct command[]){ agreed_promoted(&cluster) }[0]), APPLY_OK);
    become(B, OWN_SLOTS, kept, "fs");
    CU_ASSERT(list() && !list());
    report(FORMAT_NEWEST, &primary);
}

static uint32_t count_listed(enum slot_fate fate, bool ahead)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < cluster.slots.count; i++)
        count += cluster.slots.slots[i].fate == fate && cluster.slots.slots[i].ahead == ahead;
    return count;
}

static uint32_t count_orders(enum slot_deed deed)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < plan.action.slot_plan.count; i++)
        count += plan.action.slot_plan.orders[i].deed == deed;
    return count;
}

static uint32_t count_problems(enum problem_name name)
{
    uint32_t count = 0;

    problems.count = problems.unlisted = 0;
    wal_report_problems(&cluster, &view, &problems);
    for (uint32_t i = 0; i < problems.count; i++)
        count += problems.list[i].name == name;
    return count;
}

/* Counts the slots in this state, if B has made the report `standby`. */
static uint32_t count_states(enum slot_state state)
{
    static struct slot_outlook outlook;
    const struct assessment members = {
        .count = 2,
        .members = { { .member = &cluster.members[0], .report = &primary, .verdict = VERDICT_PRIMARY },
                     { .member = &cluster.members[1], .report = &standby, .verdict = VERDICT_READY } },
    };
    uint32_t count = 0;

    slot_outlook_make(&cluster, &members, &outlook);
    for (uint32_t i = 0; i < outlook.count; i++)
        count += outlook.slots[i].state == state;
    return count;
}

static void each_slot_has_a_state(void)
{
    begin(SLOTS_FORMAT, MANY);
    become(B, OWN_SLOTS, MANY - 1, "fs");
    report(SLOTS_FORMAT, &standby);
    CU_ASSERT(count_states(SLOT_STATE_READY) == MANY - 1 && count_states(SLOT_STATE_NO_COPY) == 1);
    report(7, &standby); /* a list that is cut off proves nothing about its rest */
    CU_ASSERT(count_states(SLOT_STATE_READY) == OLDER_REPORT_SLOTS && count_states(SLOT_STATE_NO_COPY) == 0);
}

static void a_failover_names_each_slot_that_it_loses(void)
{
    begin(SLOTS_FORMAT, MANY);
    fail_over(MANY - 1, false);
    CU_ASSERT(count_listed(FATE_LOST, false) == 1 && slot_list_find(&cluster.slots, "tenant_0199")->fate == FATE_LOST);
    begin(SLOTS_FORMAT, MANY);
    const uint64_t records = cluster.record_count;
    fail_over(0, false);
    CU_ASSERT_EQUAL(count_listed(FATE_LOST, false), MANY);
    CU_ASSERT(strstr(rules_last_record(&cluster)->text, ": 165 more, which") != NULL);
    CU_ASSERT(cluster.record_count - records < RECORDS_MAX / 2); /* the failover's own events are still there */
}

static void an_accepted_loss_doubts_each_consumer(void)
{
    begin(SLOTS_FORMAT, MANY);
    fail_over(MANY, true);
    CU_ASSERT_EQUAL(count_listed(FATE_PRESENT, true), MANY);
    struct command command = agreed_by(&cluster, W, COMMAND_FORGET_SLOT);
    command.forget_slot = (struct command_forget_slot){ .name = "tenant_0150", .version = cluster.slots.version };
    CU_ASSERT(agreed_apply(&cluster, &command) == APPLY_OK && !list() && count_listed(FATE_PRESENT, false) == 1);
    command.forget_slot = (struct command_forget_slot){ .name = "older", .version = cluster.slots.version };
    CU_ASSERT(agreed_apply(&cluster, &command) == APPLY_OK && slot_list_find(&cluster.slots, "older"));
}

/* The primary has a copy that its log does not list. */
static bool doubts_unlisted(uint32_t epoch, const char *flags, uint64_t elected_at)
{
    agreed_four(&cluster, 1);
    cluster.epoch = epoch;
    cluster.primary.position.at = elected_at;
    cluster.token.no = cluster.primary.token.no = epoch_token(epoch, cluster.token.no);
    become(A, OWN_SLOTS, 1, flags);
    if (elected_at != 0)
        view.logical.elected = cluster.token;
    struct node_turn turn = { .cluster = &cluster, .view = &view, .self = &cluster.members[0], .plan = &plan };
    plan.command_count = 0;
    logical_list_slots(&turn);
    return plan.command_count == 1 && plan.commands[0].slots.slots[0].ahead;
}

static void a_forced_promotion_doubts_a_copy_that_the_log_lacks(void)
{
    CU_ASSERT(doubts_unlisted(1, "fs", 1) && !doubts_unlisted(0, "fs", FORK));
    CU_ASSERT(doubts_unlisted(1, "f", FORK) && !doubts_unlisted(1, "f", 1)); /* that one was created since */
    CU_ASSERT(!doubts_unlisted(1, "fs", 0));  /* the promotion was before the start of this daemon */
    CU_ASSERT(!doubts_unlisted(1, "", FORK)); /* its consumer has read only from this server */
}

static void plan_start(void)
{
    plan.action.slot_plan.count = 0;
    plan.action.slot_plan.others = SLOT_KEEP;
    logical_plan_start(&cluster, &view, &plan.action.slot_plan);
}

static void a_former_primary_keeps_each_slot(void)
{
    begin(SLOTS_FORMAT, MANY);
    fail_over(MANY - 20, false);
    become(A, OWN_SLOTS, MANY, "f");
    plan_start();
    CU_ASSERT(count_orders(SLOT_MARK_COPY) == MANY - 20 && count_orders(SLOT_MARK_OWN) == 20);
    CU_ASSERT_EQUAL(plan.action.slot_plan.others, SLOT_KEEP);
    CU_ASSERT_EQUAL(count_problems(PROBLEM_SLOT_ON_STANDBY), NAMED_SLOTS + 1);
    CU_ASSERT(strstr(problems.list[NAMED_SLOTS].text, "has 12 more logical slots") != NULL);
}

static void the_same_holds_if_the_successor_runs_an_earlier_release(void)
{
    begin(7, MANY);
    fail_over(MANY, false);
    report(7, &primary);
    become(A, OWN_SLOTS, MANY, "f");
    plan_start();
    CU_ASSERT(count_orders(SLOT_MARK_OWN) == 0 && plan.action.slot_plan.others == SLOT_MARK_COPY);
    CU_ASSERT_EQUAL(count_problems(PROBLEM_SLOT_ON_STANDBY), 0);
}

static void each_limit_is_reported(void)
{
    begin(7, FEW_SLOTS);
    CU_ASSERT_EQUAL(count_problems(PROBLEM_SLOTS_NEED_FORMAT), 0);
    begin(7, FEW_SLOTS + 1);
    CU_ASSERT(count_problems(PROBLEM_SLOTS_NEED_FORMAT) == 1 && count_problems(PROBLEM_TOO_MANY_SLOTS) == 0);
    cluster.format = SLOTS_FORMAT;
    CU_ASSERT(list() && count_problems(PROBLEM_SLOTS_NEED_FORMAT) == 0);
    begin(SLOTS_FORMAT, LOGICAL_SLOTS_MAX);
    CU_ASSERT(cluster.slots.count == LOGICAL_SLOTS_MAX && count_problems(PROBLEM_TOO_MANY_SLOTS) == 0);
    begin(SLOTS_FORMAT, LOGICAL_SLOTS_MAX + 1);
    CU_ASSERT(count_problems(PROBLEM_TOO_MANY_SLOTS) == 1 && primary.wal.more_logical && !primary.wal.more_slots);
}

static void the_longest_names_fit_into_each_encoding(void)
{
    AUTO(buf) bytes = { .max = SNAPSHOT_BYTES_MAX };
    static struct cluster decoded;

    agreed_four(&cluster, 1);
    cluster.format = SLOTS_FORMAT;
    become(A, OWN_SLOTS, LOGICAL_SLOTS_MAX, "f");
    for (struct slot_status *slot = view.pg.wal.slots + 3; slot < view.pg.wal.slots + view.pg.wal.slot_count; slot++)
        memset(slot->name + strlen(slot->name), 'x', NAME_SIZE - 1 - strlen(slot->name));
    CU_ASSERT(list());
    report(SLOTS_FORMAT, &primary);
    cluster_encode(&cluster, &bytes);
    CU_ASSERT(!bytes.failed && cluster_decode(bytes.bytes, bytes.length, &decoded, NULL) == 0);
    CU_ASSERT(primary.wal.slot_count == LOGICAL_SLOTS_MAX && decoded.slots.count == LOGICAL_SLOTS_MAX);
}

static bool orders(const char *name, enum slot_deed deed)
{
    const struct slot_plan *slots = &plan.action.slot_plan;

    (void)slots_plan(&cluster, &view, view.pg.at_us, &plan.action.slot_plan);
    for (uint32_t i = 0; i < slots->count; i++)
        if (strcmp(slots->orders[i].name, name) == 0)
            return slots->orders[i].deed == deed;
    return false;
}

static void physical_slots_are_still_cared_for(void)
{
    begin(SLOTS_FORMAT, LOGICAL_SLOTS_MAX + 1);
    become(A, OWN_SLOTS "\n barman 5000 - 0", LOGICAL_SLOTS_MAX + 1, "f");
    report(SLOTS_FORMAT, &primary);
    become(B, OWN_SLOTS "\n dropped 5000 - 0", LOGICAL_SLOTS_MAX + 1, "fs");
    view.pg.wal.slots[3].shared = true;
    view.pg.wal.archive.mark.wal.at = 5000;
    CU_ASSERT(orders(ARCHIVE_SLOT, SLOT_PLACE) && orders("barman", SLOT_PLACE) && orders("dropped", SLOT_DROP));
    view.pg.wal.slots_max = view.pg.wal.slot_count + view.pg.wal.unlisted;
    CU_ASSERT(!orders(ARCHIVE_SLOT, SLOT_PLACE) && !orders("barman", SLOT_PLACE));
}

/* B has taken over. The consumer of the last slot had confirmed more on A, which is a standby now. */
static void begin_with_later_copy(void)
{
    begin(SLOTS_FORMAT, MANY);
    fail_over(MANY, false);
    become(A, OWN_SLOTS, MANY, "fs");
    view.pg.wal.slots[view.pg.wal.slot_count - 1].confirmed.at = FORK;
    report(SLOTS_FORMAT, &standby);
    become(B, OWN_SLOTS, MANY, "fs");
    view.reports[0] = &standby;
}

#define SLOT view.pg.wal.slots[view.pg.wal.slot_count - 1]
#define COPY standby.wal.slots[MANY - 1]
#define ADVANCES(...) (begin_with_later_copy(), __VA_ARGS__, orders("tenant_0199", SLOT_CONFIRM))

static void a_slot_moves_only_to_what_its_consumer_has_confirmed(void)
{
    CU_ASSERT(ADVANCES((void)0) && count_orders(SLOT_CONFIRM) == 1);
    CU_ASSERT_EQUAL(logical_find_confirmed(&cluster, &view, &SLOT).at, FORK);
    CU_ASSERT(!ADVANCES(COPY.confirmed.at = FORK + 1) && !ADVANCES(COPY.confirmed = SLOT.confirmed));
    CU_ASSERT(!ADVANCES(COPY.failover = false) && !ADVANCES(view.reports[0] = NULL));
    CU_ASSERT(!ADVANCES(standby.timeline.no = 1) && !ADVANCES(standby.following = false));
    CU_ASSERT(!ADVANCES(standby.upstream = C) && !ADVANCES(view.pg.history.count = 0));
    CU_ASSERT(!ADVANCES(SLOT.active = true) && !ADVANCES(SLOT.synced = false) && !ADVANCES(SLOT.lost = true));
    CU_ASSERT(!ADVANCES(SLOT.failover = false) && !ADVANCES(view.primary_since_us = 0));
    CU_ASSERT(!ADVANCES(view.primary_since_us = view.pg.at_us - 9 * SECOND)); /* its consumer may still reconnect */
}

static void the_first_copy_of_a_table_is_no_loss(void)
{
    static struct lost_slots lost;
    const struct assessment members = {
        .count = 2,
        .members = { { .member = &cluster.members[0], .report = &primary, .verdict = VERDICT_PRIMARY },
                     { .member = &cluster.members[1], .report = &standby, .verdict = VERDICT_READY } },
    };

    begin(7, 1);
    become(A, OWN_SLOTS "\n pg_1_sync_2_3 5000 -lft 6000\n pg_1_sync_4_3 5000 -lt 6000", 1, "f");
    report(7, &primary);
    become(B, OWN_SLOTS, 0, "");
    report(7, &standby);
    wal_report_find_lost(&cluster, &members, &lost);
    CU_ASSERT(lost.count == 1 && strcmp(lost.list[0].name, "tenant_0000") == 0);
    become(A, OWN_SLOTS "\n pg_1_sync_2_3 5000 -lf 6000\n pg_1_sync_4_3 5000 -la 6000", 1, "f");
    report(7, &primary);
    wal_report_find_lost(&cluster, &members, &lost);
    CU_ASSERT_EQUAL(lost.count, 3); /* their rows may be complete */
    become(B, OWN_SLOTS "\n pg_1_sync_5_3 5000 -lf 6000", 0, "");
    CU_ASSERT(count_problems(PROBLEM_SLOT_ON_STANDBY) == 1 && count_problems(PROBLEM_SLOT_UNUSED) == 0);
}

static void dropped_slots_fill_the_list_of_format_7(void)
{
    begin(7, FEW_SLOTS);
    become(A, OWN_SLOTS "\n new 5000 -lf 6000", FEW_SLOTS - 2, "f");
    CU_ASSERT(list() && cluster.slots.count == FEW_SLOTS); /* no standby reports, so the dropped rows stay */
    report(FORMAT_NEWEST, &primary);
    CU_ASSERT_EQUAL(count_problems(PROBLEM_SLOTS_NEED_FORMAT), 1);
}

static const struct unit_test tests[] = {
    { "dropped slots fill the list of format 7", dropped_slots_fill_the_list_of_format_7 },
    { "each slot has a state", each_slot_has_a_state },
    { "a failover names each slot that it loses", a_failover_names_each_slot_that_it_loses },
    { "an accepted loss doubts each consumer", an_accepted_loss_doubts_each_consumer },
    { "a forced promotion doubts a copy that the log lacks", a_forced_promotion_doubts_a_copy_that_the_log_lacks },
    { "a former primary keeps each slot", a_former_primary_keeps_each_slot },
    { "the same holds if the successor runs an earlier release",
      the_same_holds_if_the_successor_runs_an_earlier_release },
    { "each limit is reported", each_limit_is_reported },
    { "the longest names fit into each encoding", the_longest_names_fit_into_each_encoding },
    { "physical slots are still cared for", physical_slots_are_still_cared_for },
    { "a slot moves only to what its consumer has confirmed", a_slot_moves_only_to_what_its_consumer_has_confirmed },
    { "the first copy of a table is no loss", the_first_copy_of_a_table_is_no_loss },
};
const struct unit_suite suite_logical_many = UNIT_SUITE("logical_many", tests);
