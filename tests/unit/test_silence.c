/* test_silence.c - a silent host, a daemon that stands still and a member's own absence are told apart, and measured.
 */
#include "core/leader/silence.h"

#include "core/lease/lease.h"
#include "unit.h"

#define MS INT64_C(1000)
#define STEP_US (50 * MS)

enum { PRIMARY, STANDBY, SELF, COUNT };

static struct cluster cluster;
static struct report reports[COUNT];
static struct silence silence;
static int64_t received_us[COUNT];
static int64_t now_us;

/* Time passes. `heard`: the members whose daemons speak, by bit. The primary's server answers knocks, or does not. */
static void pass(int64_t ms, uint32_t heard, bool answers)
{
    struct peer_report peers[MEMBERS_MAX] = { 0 };

    for (int64_t end_us = now_us + ms * MS; now_us < end_us;) {
        now_us += STEP_US;
        for (uint32_t i = 0; i < COUNT; i++) {
            received_us[i] = i == SELF || heard >> i & 1 ? now_us : received_us[i];
            peers[i] = (struct peer_report){ .report = &reports[i], .age_us = now_us - received_us[i] };
        }
        if (silence.knocking)
            silence_observe_answer(&silence, answers, now_us);
        silence_observe(&silence, &cluster, peers, received_us[PRIMARY], now_us);
        if (now_us >= silence_knock_at_us(&silence, &cluster, peers, SELF + 1))
            silence_observe_knock(&silence, now_us);
    }
}

static void pass_well(void)
{
    pass(5000, 1U << PRIMARY | 1U << STANDBY, true);
}

static void begin(uint32_t grace_ms)
{
    memset(&cluster, 0, sizeof cluster);
    memset(&silence, 0, sizeof silence);
    cluster.cluster_id = cluster.token.no = 1;
    cluster.member_count = COUNT;
    cluster.policy = (struct policy){
        .failure_timeout_ms = 1000, .stall_timeout_ms = 20000, .lease_ttl_ms = 2500, .guard_kill_time_ms = 250
    };
    cluster.primary = (struct primary){ .node_id = PRIMARY + 1, .phase = PRIMARY_ACTIVE, .token = cluster.token };
    for (int32_t i = 0; i < COUNT; i++) {
        cluster.members[i] = (struct member){ .node_id = i + 1, .voter = true };
        reports[i] = (struct report){ .token = cluster.token, .hello = true, .primary_seen_us = -1 };
    }
    reports[PRIMARY].pg_state = PG_PRIMARY;
    reports[PRIMARY].lease_valid = true;
    reports[PRIMARY].lease_left_us = 2250 * MS;
    reports[PRIMARY].silence.grace_ms = grace_ms;
    now_us = 100000 * MS;
    pass_well();
}

static bool is_vouched(void)
{
    return now_us < silence_vouched_until_us(&silence, &cluster);
}

static void answers_speak_for_a_server_while_its_guard_lets_it_run(void)
{
    begin(60000);
    CU_ASSERT_EQUAL(silence.knocked_at_us, 0);
    pass(10000, 1U << STANDBY, true);
    CU_ASSERT(is_vouched());
    pass(1000, 1U << STANDBY, false);
    CU_ASSERT_FALSE(is_vouched());

    begin(0);
    pass(1950, 1U << STANDBY, true);
    CU_ASSERT(is_vouched());
    pass(50, 1U << STANDBY, true);
    CU_ASSERT_FALSE(is_vouched());
}

static void the_answer_to_another_member_counts(void)
{
    begin(60000);
    pass(1000, 1U << STANDBY, false);
    CU_ASSERT_FALSE(is_vouched());
    reports[STANDBY].silence.answered = true;
    pass(50, 1U << STANDBY, false);
    CU_ASSERT(is_vouched());
}

static void silences_are_measured_by_their_kind(void)
{
    begin(60000);
    pass(5000, 1U << STANDBY, true);
    pass_well();
    CU_ASSERT(silence.record.daemon_ms == 5050 && silence.record.host_ms < 500);
    pass(700, 1U << STANDBY, false);
    pass(50, 1U << PRIMARY | 1U << STANDBY, false);
    CU_ASSERT(silence.record.daemon_ms == 5050 && silence.record.host_ms == 750);
}

static void a_boot_is_no_pause(void)
{
    struct peer_report peers[MEMBERS_MAX] = { 0 };

    begin(60000);
    pass(6000, 1U << STANDBY, false);
    reports[PRIMARY].start_no++;
    pass_well();
    CU_ASSERT(silence.record.host_ms < 100 && silence.record.daemon_ms == 0);

    pass(6000, 1U << STANDBY, false);
    for (uint32_t i = 0; i < COUNT; i++)
        peers[i] = (struct peer_report){ .report = &reports[i], .age_us = now_us - received_us[i] };
    silence_observe(&silence, &cluster, peers, now_us, now_us); /* a renewal comes before the report */
    reports[PRIMARY].start_no++;
    pass_well();
    CU_ASSERT(silence.record.host_ms < 100);

    pass(6000, 1U << STANDBY, false);
    pass_well();
    CU_ASSERT(silence.record.host_ms >= 6000);
}

static void an_own_absence_is_nobodys_silence(void)
{
    begin(60000);
    pass(10000, 0, false);
    pass(2500, 1U << STANDBY, false);
    CU_ASSERT(now_us < silence.excused_until_us);
    pass_well();
    CU_ASSERT(now_us > silence.excused_until_us && now_us < silence.streams_due_us);
    now_us += 5000 * MS;
    pass(500, 1U << STANDBY, false);
    CU_ASSERT(now_us < silence.excused_until_us);
    pass_well();
    CU_ASSERT(silence.record.host_ms == 50 && silence.record.daemon_ms == 0);
}

static void a_replaced_primary_was_only_silent_if_the_same_daemon_returns(void)
{
    for (uint64_t start_no = 0; start_no < 2; start_no++) {
        begin(60000);
        pass(1000, 1U << STANDBY, false);
        cluster.token.no++;
        cluster.operation = (struct operation){ .kind = OPERATION_FAILOVER, .from = PRIMARY + 1 };
        pass(2000, 1U << STANDBY, false);
        CU_ASSERT_EQUAL(silence.record.replaced.silent_ms, 0);
        reports[PRIMARY].start_no = start_no;
        pass_well();
        CU_ASSERT_EQUAL(silence.record.replaced.silent_ms, start_no == 0 ? 3050 : 0);
    }
}

static void renewals_in_vain_are_no_signs_of_health_for_ever(void)
{
    struct lease_holder holder = { 0 };
    struct lease_ask ask = { .healthy = true };
    int64_t begun_us = (begin(60000), now_us);

    for (; ask.healthy && now_us < begun_us + 60000 * MS; now_us = lease_due_us(&holder, &cluster))
        lease_renew(&holder, &cluster, PRIMARY + 1, 0, true, now_us, &ask);
    CU_ASSERT(now_us > begun_us + 3000 * MS && now_us < begun_us + 5000 * MS);
    for (int32_t voter = 1; voter <= 2; voter++)
        lease_take(&holder, &cluster, 0,
                   &(struct lease_reply){ .node_id = voter, .round = ask.round, .granted = true });
    lease_renew(&holder, &cluster, PRIMARY + 1, 0, true, now_us, &ask);
    CU_ASSERT(ask.healthy);
}

static void another_members_word_ends_no_measured_silence(void)
{
    begin(60000);
    pass(700, 1U << STANDBY, false);
    reports[STANDBY].primary_seen_us = 0;
    pass(50, 1U << STANDBY, false);
    CU_ASSERT(silence.heard_at_us == now_us && silence.record.host_ms < 100);
}

static int64_t first_answer_ms(uint32_t standby_ms, uint32_t witness_ms)
{
    begin(60000);
    cluster.members[STANDBY].kind = NODE_DATA;
    cluster.members[SELF].kind = NODE_WITNESS;
    reports[PRIMARY].contact.count = 2;
    reports[PRIMARY].contact.rows[0] = (struct contact_row){ .node_id = STANDBY + 1, .round_trip_ms = standby_ms };
    reports[PRIMARY].contact.rows[1] = (struct contact_row){ .node_id = SELF + 1, .round_trip_ms = witness_ms };
    pass_well();
    return silence_first_answer_us(&silence, &cluster) / MS;
}

static void only_a_distant_server_gets_more_time_to_answer(void)
{
    CU_ASSERT(first_answer_ms(150, 150) <= cluster.policy.failure_timeout_ms);
    CU_ASSERT(first_answer_ms(0, 300) <= cluster.policy.failure_timeout_ms);
    CU_ASSERT_EQUAL(first_answer_ms(300, 300), 1375);
    CU_ASSERT_EQUAL(first_answer_ms(UINT32_MAX, 0), 2125);
    CU_ASSERT_EQUAL(first_answer_ms(300, 0), 1375); /* a near witness may have no access to PostgreSQL */
    CU_ASSERT_EQUAL(first_answer_ms(100, 900), 1275);
    cluster.members[SELF].voter = false;
    pass_well();
    CU_ASSERT_EQUAL(silence_first_answer_us(&silence, &cluster), 875 * MS);
}

static void a_server_that_has_never_answered_is_not_vouched_for(void)
{
    begin(60000);
    silence.answered_at_us = 0;
    now_us = STEP_US; /* the host has just booted */
    CU_ASSERT_FALSE(is_vouched());
}

static const struct unit_test tests[] = {
    { "another member's word ends no measured silence", another_members_word_ends_no_measured_silence },
    { "answers speak for a server while its guard lets it run",
      answers_speak_for_a_server_while_its_guard_lets_it_run },
    { "the answer to another member counts", the_answer_to_another_member_counts },
    { "silences are measured by their kind", silences_are_measured_by_their_kind },
    { "a boot is no pause", a_boot_is_no_pause },
    { "an own absence is nobody's silence", an_own_absence_is_nobodys_silence },
    { "a replaced primary was only silent if the same daemon returns",
      a_replaced_primary_was_only_silent_if_the_same_daemon_returns },
    { "renewals in vain are no signs of health for ever", renewals_in_vain_are_no_signs_of_health_for_ever },
    { "only a distant server gets more time to answer", only_a_distant_server_gets_more_time_to_answer },
    { "a server that has never answered is not vouched for", a_server_that_has_never_answered_is_not_vouched_for },
};
const struct unit_suite suite_silence = UNIT_SUITE("silence", tests);
