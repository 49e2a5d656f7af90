/* test_rolling.c - `rmctl restart --all` takes the nodes in a safe order, and waits until the next one may go. */
#include "core/operate/rolling.h"

#include "unit.h"

enum { PRIMARY, FIRST, SECOND }; /* indexes; the node ids are 1, 2 and 3 */

static struct rolling_view healthy(void)
{
    struct rolling_view view = { .primary = 1, .survivable = true, .count = 3 };

    for (int32_t i = PRIMARY; i <= SECOND; i++)
        view.nodes[i] = (struct rolling_node){ .node_id = i + 1,
                                               .need = RESTART_NEEDED,
                                               .answering = true,
                                               .streaming = i != PRIMARY,
                                               .attached = i != PRIMARY,
                                               .end = { 1000 },
                                               .replayed = { 1000 } };
    return view;
}

static struct rolling begin(const struct rolling_view *view, bool every)
{
    struct rolling rolling = { .every = every, .survives = view->survivable };

    rolling_begin(&rolling, view);
    return rolling;
}

/* The pass in a cluster that does not change, as "r2 r3 s1 ": restarts and switchovers of these nodes. */
static const char *play(const struct rolling_view *view, bool every)
{
    static char text[64];
    size_t used = 0;

    text[0] = '\0';
    for (struct rolling rolling = begin(view, every); rolling.next < rolling.count; rolling_advance(&rolling)) {
        enum rolling_step step = rolling_decide(&rolling, view);
        CU_ASSERT(step == ROLLING_RESTART || step == ROLLING_SWITCHOVER);
        used += (size_t)snprintf(text + used, sizeof text - used, "%c%d ", step == ROLLING_RESTART ? 'r' : 's',
                                 rolling.order[rolling.next]);
    }
    return text;
}

static void the_primary_goes_last_unless_a_value_was_lowered(void)
{
    struct rolling_view view = healthy();

    CU_ASSERT_STRING_EQUAL(play(&view, false), "r2 r3 s1 ");
    view.strands_slot = true;
    CU_ASSERT_STRING_EQUAL(play(&view, false), "r2 r3 r1 ");
    view.strands_slot = false;
    struct rolling losing = begin(&view, false);
    losing.next = losing.count - 1;
    losing.loses = true;
    CU_ASSERT_EQUAL(rolling_way(&losing), ROLLING_RESTART);
    view.nodes[FIRST].need = RESTART_NOT_NEEDED;
    CU_ASSERT_STRING_EQUAL(play(&view, false), "r3 s1 ");
    CU_ASSERT_EQUAL(begin(&view, false).omitted[0].why, ROLLING_NO_NEED);
    CU_ASSERT_STRING_EQUAL(play(&view, true), "r2 r3 s1 ");
    view.nodes[PRIMARY].need = RESTART_IN_PLACE;
    CU_ASSERT_STRING_EQUAL(play(&view, false), "r1 r2 r3 ");
    view = healthy();
    view.nodes[FIRST].answering = view.nodes[SECOND].answering = false;
    CU_ASSERT_STRING_EQUAL(play(&view, true), "r1 ");
    CU_ASSERT_EQUAL(begin(&view, true).omitted[1].why, ROLLING_SILENT);
}

static void a_standby_first_replays_what_the_primary_had(void)
{
    struct rolling_view view = healthy();
    struct rolling rolling = begin(&view, false);

    view.nodes[PRIMARY].end.at = 2000;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_NEXT);
    view.nodes[FIRST].delayed = true;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_RESTART);
    view.nodes[FIRST].delayed = false;
    view.nodes[FIRST].replayed.at = 2000;
    view.nodes[PRIMARY].end.at = 3000; /* under load it is never level */
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_RESTART);
    view.nodes[FIRST].streaming = false;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_NEXT);
}

static void the_next_node_waits_until_the_last_one_counts_again(void)
{
    struct rolling_view view = healthy();
    struct rolling rolling = begin(&view, false);

    rolling_advance(&rolling);
    view.nodes[FIRST].attached = false;
    view.survivable = false;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_FORMER);
    view.nodes[FIRST].attached = true;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_SURVIVAL);
    rolling.survives = false;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_RESTART);
}

static void a_pass_ends_when_its_order_is_wrong(void)
{
    struct rolling_view view = healthy();
    struct rolling rolling = begin(&view, false);

    view.nodes[PRIMARY].need = RESTART_IN_PLACE;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_AGAIN_LOWERED);
    view.primary = 0;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_PRIMARY);
    view.primary = 2;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_AGAIN_MOVED);
    view.survivable = false;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_SURVIVAL);
}

static void the_nodes_agree_before_it_begins(void)
{
    struct rolling_view view = healthy();
    uint32_t waiting = 0;

    CU_ASSERT(rolling_count_waiting(&view, &waiting) && waiting == 3);
    view.nodes[SECOND].need = RESTART_NOT_NEEDED;
    CU_ASSERT(!rolling_count_waiting(&view, &waiting) && waiting == 2);
    view.nodes[PRIMARY].need = view.nodes[FIRST].need = RESTART_NOT_NEEDED;
    CU_ASSERT(rolling_count_waiting(&view, &waiting) && waiting == 0);
    view.nodes[FIRST].answering = false;
    CU_ASSERT_FALSE(rolling_count_waiting(&view, &waiting));
}

static void a_broken_standby_goes_first_and_is_not_awaited(void)
{
    struct rolling_view view = healthy();

    view.nodes[FIRST].broken = view.nodes[SECOND].broken = true;
    view.nodes[SECOND].streaming = false;
    view.nodes[PRIMARY].need = RESTART_IN_PLACE;
    struct rolling rolling = begin(&view, false);
    CU_ASSERT_EQUAL(rolling.order[0], 3);
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_RESTART);
    rolling_advance(&rolling);
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_FORMER);
    view.nodes[SECOND].streaming = true;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_RESTART);
    rolling_advance(&rolling);
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_AGAIN_LOWERED);
}

static void a_standby_cluster_needs_no_primary(void)
{
    struct rolling_view view = healthy();

    view.primary = 0;
    struct rolling rolling = begin(&view, false);
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_PRIMARY);
    view.follows = true;
    CU_ASSERT_STRING_EQUAL(play(&view, false), "r1 r2 r3 ");
    rolling_advance(&rolling);
    view.nodes[0].answering = false;
    CU_ASSERT_EQUAL(rolling_decide(&rolling, &view), ROLLING_WAIT_FORMER);
}

static const struct unit_test tests[] = {
    { "a broken standby goes first, and is not awaited", a_broken_standby_goes_first_and_is_not_awaited },
    { "the primary goes last, unless a value was lowered", the_primary_goes_last_unless_a_value_was_lowered },
    { "a standby first replays what the primary had", a_standby_first_replays_what_the_primary_had },
    { "the next node waits until the last one counts again", the_next_node_waits_until_the_last_one_counts_again },
    { "a pass ends when its order is wrong", a_pass_ends_when_its_order_is_wrong },
    { "the nodes agree before it begins", the_nodes_agree_before_it_begins },
    { "a standby cluster needs no primary, and restarts one node at a time", a_standby_cluster_needs_no_primary },
};
const struct unit_suite suite_rolling = UNIT_SUITE("rolling", tests);
