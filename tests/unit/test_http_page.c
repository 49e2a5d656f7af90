/* test_http_page.c - the status page without JavaScript: what a person reads in it, and that no text can leave its
 * place. */
#include "http/page.h"

#include <stdlib.h>

#include "status_world.h"

static struct world world;
static struct lag_history lag;

static void expect_text(const char *text, bool there)
{
    char *page = page_text(&world.facts, &lag);

    CU_ASSERT_PTR_NOT_NULL_FATAL(page);
    CU_ASSERT_EQUAL(strstr(page, text) != NULL, there);
    if ((strstr(page, text) != NULL) != there)
        printf("\n--- %s: '%s' in\n%s", there ? "missing" : "not expected", text, strstr(page, "<main>"));
    free(page);
}

static void sample(int64_t lag_bytes)
{
    struct overview overview;

    overview_make(&world.facts, &overview);
    for (uint32_t i = 0; i < overview.member_count; i++)
        if (overview.members[i].streaming)
            overview.members[i].lag_bytes = lag_bytes;
    lag_history_observe(&lag, &overview);
}

static void shows_a_healthy_cluster(void)
{
    world_make(&world);
    memset(&lag, 0, sizeof lag);
    (void)text_copy(world.settings.http_listen, sizeof world.settings.http_listen, "0.0.0.0:8008");
    expect_text("<a href=\"http://10.0.0.2:8008/ui\">node2</a>", true);
    expect_text("<h1>The cluster accepts writes on node1.</h1>", true);
    expect_text("<b class=\"good-text\">Yes.</b>", true);
    expect_text("<td data-name=\"Lease\">3.4 s left</td>", true);
    expect_text("In progress", false);
    expect_text("<svg viewBox=\"0 0 149", false);
}

static void shows_a_failover(void)
{
    world_make(&world);
    agreed_do_fence(&world.manager.cluster);
    world_link(&world);
    expect_text("<h1>The cluster accepts no writes: a failover is in progress.</h1>", true);
    expect_text("<h2>In progress: failover from node1, for ", true);
    expect_text("a failover begins", true); /* the event, with its reason */
}

static void shows_the_pause_of_an_upgrade(void)
{
    world_make(&world);
    agreed_do_fence(&world.manager.cluster);
    world_link(&world);
    expect_text("<p>Limit: ", true);
    world.manager.cluster.change = (struct change){
        .phase = PHASE_MAKING, .sealed = true, .maker = A, .wish = { .kind = CHANGE_UPGRADE, .major = 17 }
    };
    expect_text("<h1>The cluster accepts no writes: an operator's upgrade is in progress.</h1>", true);
    expect_text("In progress: failover", false);
}

static void plots_the_lag_with_gaps(void)
{
    world_make(&world);
    memset(&lag, 0, sizeof lag);
    sample(0);
    sample(131072);
    sample(NOT_KNOWN);
    sample(65536);
    expect_text("d=\"M146 100.0L147 0.0M149 50.0\"", true);
    expect_text("<span>128 kB</span>", true);
    for (uint32_t i = 0; i < LAG_SAMPLES; i++)
        sample(0);
    expect_text("<span>64 kB</span>", true); /* the old samples are gone */
}

static void writes_texts_as_texts(void)
{
    world_make(&world);
    struct cluster *cluster = &world.manager.cluster;
    (void)text_copy(cluster->records[0].text, sizeof cluster->records[0].text, "<script>\"a\"&b</script>");
    expect_text("&lt;script&gt;&quot;a&quot;&amp;b&lt;/script&gt;", true);
    expect_text("<script>\"a\"", false);
}

static void names_the_node_of_an_event(void)
{
    world_make(&world);
    struct record *record = &world.manager.cluster.records[0];
    *record = (struct record){ .node_id = 2, .kind = RECORD_MEMBER_SET, .text = "location: default -> north" };
    expect_text("<span>node2: location: default -&gt; north", true);
    record->node_id = 77; /* removed since */
    expect_text("<span>node 77: location", true);
    *record = (struct record){ .node_id = 2, .kind = RECORD_SYNC_ENTER, .text = "commits wait for node2" };
    expect_text("<span>commits wait for node2", true);
}

static const struct unit_test tests[] = {
    { "an event names its node once", names_the_node_of_an_event },
    { "shows the pause of an upgrade, and the limit of a wait", shows_the_pause_of_an_upgrade },
    { "a healthy cluster", shows_a_healthy_cluster },
    { "a failover in progress", shows_a_failover },
    { "the lag of the last minutes", plots_the_lag_with_gaps },
    { "texts cannot become markup", writes_texts_as_texts },
};
const struct unit_suite suite_http_page = UNIT_SUITE("http_page", tests);
