/* test_packet_loss.c - a member that loses packets on all its links is named, and its look-alikes are not. */
#include "core/log/codec.h"
#include "status_world.h"
#include "view/overview.h"

#define SAMPLE_US INT64_C(250000)

static struct world world;
static struct overview overview;
static struct link_meter meter;
static struct link_counts counts;
static int64_t meter_us;

static void meter_begin(void)
{
    world_make(&world);
    meter = (struct link_meter){ 0 };
    counts = (struct link_counts){ 0 };
    meter_us = WORLD_NOW_US;
}

/* Sends so many messages, of which each `every`th needs a second attempt; 0: none does. */
static enum link_state meter_send(uint32_t messages, uint32_t every, bool answered)
{
    for (uint32_t i = 1; i <= messages; i++) {
        counts.delivered += answered;
        counts.resent += every != 0 && i % every == 0;
        link_meter_observe(&meter, &world.manager.cluster, counts, meter_us += SAMPLE_US);
    }
    return meter.state;
}

static void a_link_is_lossy_while_the_loss_lasts(void)
{
    meter_begin();
    CU_ASSERT_EQUAL(meter_send(1000, 20, true), LINK_SOUND);
    CU_ASSERT_EQUAL(meter_send(20, 2, true), LINK_LOSSY);
    CU_ASSERT_EQUAL(meter_send(1000, 10, true), LINK_LOSSY);
    CU_ASSERT_EQUAL(meter_send(60, 0, true), LINK_SOUND);
    CU_ASSERT_EQUAL(meter_send(20, 2, true), LINK_LOSSY);
    CU_ASSERT_EQUAL(meter_send(200, 1, false), LINK_UNKNOWN);
}

static void a_host_that_returns_has_lost_nothing(void)
{
    meter_begin();
    CU_ASSERT_EQUAL(meter_send(100, 1, false), LINK_UNKNOWN);
    CU_ASSERT_EQUAL(meter_send(1, 0, true), LINK_SOUND);
    for (int i = 0; i < 10; i++) {
        CU_ASSERT_EQUAL(meter_send(40, 1, false), LINK_SOUND);
        CU_ASSERT_EQUAL(meter_send(20, 0, true), LINK_SOUND);
    }
}

static struct report *report_of(int32_t node_id)
{
    return &world.manager.peers[node_id - A].report;
}

static void say(int32_t from, int32_t about, enum link_state state)
{
    struct reach *reach = &report_of(from)->reach;

    reach->rows[reach->count++] = (struct reach_row){ .node_id = about, .link = state };
}

/* Returns the members that the witness names, as bits by index. The reports have said the same for so long. */
static uint32_t named_after(int64_t for_us)
{
    uint32_t named = 0;

    world_link(&world);
    for (uint32_t i = 0; i < MEMBERS_MAX; i++)
        world.manager.contacts.lossy_since_us[i] = WORLD_NOW_US - for_us;
    world_link(&world);
    overview_make(&world.facts, &overview);
    for (uint32_t i = 0; i < overview.member_count; i++)
        named |=
            (uint32_t)assessment_loses_packets(&world.manager.leader_plan.members, overview.members[i].member->node_id)
            << i;
    return named;
}

static void only_the_common_end_is_named(void)
{
    static const struct {
        enum link_state b_a, c_a, b_c;
        uint32_t named;
    } rows[] = {
        { LINK_LOSSY, LINK_LOSSY, LINK_SOUND, 1 },   { LINK_LOSSY, LINK_SOUND, LINK_LOSSY, 2 },
        { LINK_LOSSY, LINK_SOUND, LINK_SOUND, 0 },   /* one bad link */
        { LINK_LOSSY, LINK_UNKNOWN, LINK_SOUND, 0 }, /* two members that measure */
        { LINK_LOSSY, LINK_LOSSY, LINK_UNKNOWN, 0 }, /* nothing to compare with */
        { LINK_LOSSY, LINK_LOSSY, LINK_LOSSY, 0 },   { LINK_LOSSY, LINK_LOSSY, LINK_DOUBTFUL, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        world_make(&world);
        say(B, A, rows[i].b_a);
        say(C, A, rows[i].c_a);
        say(B, C, rows[i].b_c);
        CU_ASSERT_EQUAL(named_after(1000000), 0);
        CU_ASSERT_EQUAL(named_after(60000000), rows[i].named);
    }
}

static const char *find(int32_t node_id, enum problem_name name)
{
    const struct notes *list = &overview.members[node_id - A].problems;

    CU_ASSERT_EQUAL(named_after(60000000), 1);
    for (const char *text = notes_next(list, NULL); text; text = notes_next(list, text))
        if (notes_head(text).name == name)
            return text;
    return NULL;
}

static void a_lossy_primary_gets_a_switchover(void)
{
    world_make(&world);
    say(B, A, LINK_LOSSY);
    say(C, A, LINK_LOSSY);
    say(B, C, LINK_SOUND);
    report_of(B)->receiver_streaming = report_of(C)->receiver_streaming = false;
    CU_ASSERT(find(A, PROBLEM_PACKET_LOSS) && find(B, PROBLEM_UPSTREAM_DOWN) && !find(B, PROBLEM_STANDBY_RECONNECTING));
    struct advice advice = notes_advice(find(A, PROBLEM_PRIMARY_LOSES_PACKETS));
    CU_ASSERT(strcmp(advice.command, "rmctl switchover node2") == 0 && strcmp(advice.host, "node2") == 0);
    problems_add(&report_of(B)->problems, PROBLEM_REPLAY_PAUSED, "paused");
    advice = notes_advice(find(A, PROBLEM_PRIMARY_LOSES_PACKETS));
    CU_ASSERT_STRING_EQUAL(advice.command, "rmctl switchover node3");
    report_of(C)->pg_state = PG_STOPPED;
    CU_ASSERT_PTR_NULL(strstr(find(A, PROBLEM_PRIMARY_LOSES_PACKETS), "rmctl"));
}

/* The host moves so many bytes per second, with these lossy links. Returns whether its line counts as full then. */
static bool moves(struct traffic_meter *traffic, int64_t seconds, uint64_t rate, uint32_t lossy_links)
{
    const struct peer_report self = { .lossy_links = lossy_links };

    for (int64_t us = 0; us < seconds * 1000000; us += TRAFFIC_EVERY_US)
        traffic_meter_observe(traffic, &self, traffic->bytes + rate * (TRAFFIC_EVERY_US / 1000000),
                              traffic->at_us + TRAFFIC_EVERY_US);
    return traffic_meter_is_full(traffic, &self, traffic->at_us);
}

static void a_full_line_is_no_broken_one(void)
{
    struct traffic_meter traffic = { 0 };

    CU_ASSERT_FALSE(moves(&traffic, 600, 50000, 0));
    CU_ASSERT_FALSE(moves(&traffic, 60, 500000, 6)); /* a broken card, and a standby that catches up */
    CU_ASSERT_FALSE(moves(&traffic, 15, 2500000, 0));
    CU_ASSERT_FALSE(moves(&traffic, 15, 2500000, 2)); /* the fault may be at the other end of that link */
    CU_ASSERT(moves(&traffic, 7200, 2500000, 6));
    CU_ASSERT(moves(&traffic, 60, 50000, 6));
    CU_ASSERT_FALSE(moves(&traffic, 60, 50000, 6));
    CU_ASSERT_FALSE(moves(&traffic, 3600, 20000000, 0));
    CU_ASSERT_FALSE(moves(&traffic, 15, 5000000, 6)); /* the card of a busy host breaks */

    world_make(&world);
    say(B, A, LINK_LOSSY);
    say(C, A, LINK_LOSSY);
    say(B, C, LINK_SOUND);
    CU_ASSERT(find(A, PROBLEM_PACKET_LOSS) && find(A, PROBLEM_PRIMARY_LOSES_PACKETS));
    problems_add(&report_of(A)->problems, PROBLEM_LINE_FULL, "full");
    CU_ASSERT(!find(A, PROBLEM_PACKET_LOSS) && !find(A, PROBLEM_PRIMARY_LOSES_PACKETS));
}

static void the_state_travels_in_spare_bits(void)
{
    static struct message sent;
    static struct message received;

    for (uint32_t format = FORMAT_OPERABLE; format <= FORMAT_NEWEST; format++) {
        AUTO(buf) plain = { .max = MESSAGE_BYTES_MAX };
        AUTO(buf) bytes = { .max = MESSAGE_BYTES_MAX };
        sent = (struct message){ MESSAGE_REPORT, format,
                                 .report.reach = { 1, { { A, true, UINT16_MAX, LINK_UNKNOWN } } } };
        message_encode(&sent, &plain);
        sent.report.reach.rows[0].link = LINK_LOSSY;
        message_encode(&sent, &bytes);
        CU_ASSERT_FATAL(bytes.length == plain.length &&
                        message_decode(bytes.bytes, bytes.length, &received, NULL) == 0);
        CU_ASSERT(received.report.reach.rows[0].link == LINK_LOSSY &&
                  received.report.reach.rows[0].reached == UINT16_MAX);
    }
}

static const struct unit_test tests[] = {
    { "a link is lossy while the loss lasts", a_link_is_lossy_while_the_loss_lasts },
    { "a host that returns has lost nothing", a_host_that_returns_has_lost_nothing },
    { "only the common end is named", only_the_common_end_is_named },
    { "a lossy primary gets a switchover", a_lossy_primary_gets_a_switchover },
    { "a full line is no broken one", a_full_line_is_no_broken_one },
    { "the state travels in spare bits", the_state_travels_in_spare_bits },
};
const struct unit_suite suite_packet_loss = UNIT_SUITE("packet_loss", tests);
